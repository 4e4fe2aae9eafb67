//! More instances of a consumer join its group, and leave or die.
//!
//! Only a group shares its work out. A second instance of a program that only writes would write everything twice.

use std::time::Duration;

use trial_model::protocol::ApiKey;

use super::{Applies, aim::late, needs};
use crate::{
    scenario::{
        Scenario,
        file::{Action, Crash, OnNode},
        values::Selector,
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { weight: 16, applies, ..Theme::new(ThemeName::Instances, draw) };

/// An instance may take so long to end after SIGTERM.
const LEAVING: Duration = secs(3);

pub fn applies(program: &ProgramUsage, scenario: &Scenario) -> Applies {
    let entry = scenario.programs().find(|it| it.name == program.name && it.max_count > Some(it.count));
    let (entry, peers) = (entry.ok_or("it needs a `max_count` above `count`")?, &program.peers);
    needs(program.is_member(), "no program is a member of a group")?;
    needs(entry.from.0.is_zero() && entry.until.is_none(), "the program has `from` or `until`")?;
    // Its results may be in the memory of one instance, or on its disk.
    needs(!peers.is_server, "the program is a server")?;
    let has_state = entry.has_own_disk() && program.writes_files_every.or(program.syncs_every).is_some();
    needs(!has_state, "the program keeps files on a disk of its own")?;
    let (own, spare) = (&peers.identity, &peers.spare_identity);
    needs(
        own.is_distinct_from(spare),
        "two instances may share a `transactional.id` or `group.instance.id`",
    )?;
    needs(
        !spare.groups.is_empty() && spare.groups.is_subset(&own.groups),
        "a second instance did not join the same group",
    )
}

/// Adds a spare instance, if that is safe and one is free.
pub fn add(
    program: &ProgramUsage,
    at: Duration,
    lasts: Duration,
    schedule: &mut Schedule<'_>,
) -> Option<Selector> {
    let scenario = schedule.scenario();
    applies(program, scenario).ok()?;
    let is_free = |node: &Selector| {
        let mut own = scenario
            .faults
            .iter()
            .filter(|it| matches!(&it.act, Action::AddInstance(of) if of.node == *node));
        own.all(|it| it.when.at.zip(it.lasts).is_some_and(|(from, lasts)| from.0 + lasts.0 + LEAVING <= at))
    };
    let spares =
        scenario.spares().into_iter().filter(|it| scenario.workload[it.actor].name() == program.name);
    let node = spares.map(|it| Selector::Client(it.name)).find(is_free)?;
    schedule.at(at, Action::AddInstance(OnNode { node: node.clone() }), lasts);
    Some(node)
}

/// Lets the last spare instance stay for good, if it is added from this time on.
pub fn keep_from(time: Duration, schedule: &mut Schedule<'_>) {
    let last = schedule.scenario.faults.iter_mut().rfind(|it| matches!(it.act, Action::AddInstance(_)));
    if let Some(fault) = last.filter(|it| it.when.at.is_some_and(|at| at.0 >= time)) {
        fault.lasts = None;
    }
}

/// Adds an instance to a classic group, and draws the rebalance out for most of a session. Timers then fire in its midst.
pub fn add_slowly(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) -> Option<()> {
    program.request(ApiKey::JoinGroup).filter(|_| schedule.allows(ThemeName::Requests))?;
    let (now, session) = (schedule.now(), program.session_timeout().min(secs(45)));
    let by = dice.duration(session / 2, session * 4 / 5).min(schedule.nemesis.longest_fault());
    add(program, now, by + secs(8), schedule)?;
    let member = schedule.instance(program, dice);
    schedule.at(now, late(&member, ApiKey::JoinGroup, dice.one_in(2), by), by);
    Some(())
}

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let (now, before, lasts) = (schedule.now(), schedule.ends, dice.duration(secs(5), secs(15)));
    let variant = dice.below(6);
    let lasts = match variant {
        // It leaves in the middle of its own rebalance.
        0 => dice.duration(millis(300), secs(4)),
        1 | 2 => lasts + secs(20),
        _ => lasts,
    };
    let Some(node) = add(program, now, lasts, schedule) else { return };
    schedule.wait_until(now + lasts + program.lingers());
    match variant {
        // The next episodes meet two members.
        1 | 2 => {
            schedule.ends = before.max(now + dice.duration(millis(500), secs(6)));
        }
        3 => drop(add(program, now + dice.duration(millis(50), secs(4)), lasts, schedule)),
        4 if schedule.may_kill() => {
            let left = dice.duration(millis(100), lasts - millis(500));
            schedule.at(
                now + lasts - left,
                Action::Crash(Crash { node, lose_unsynced: false }),
                left + secs(1),
            );
            schedule.wait_until(now + lasts + program.session_timeout());
        }
        _ => {}
    }
}
