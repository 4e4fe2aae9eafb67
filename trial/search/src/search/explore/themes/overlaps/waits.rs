//! A change comes while the application waits: for input, for a partition, or for its disk.
//!
//! No poll or commit then repairs what the library's background work has missed.

use std::time::Duration;

use super::{Overlap, allowed, interruptions::DISCONNECTS, stalls};
use crate::search::explore::{
    Dice, ProgramUsage, Schedule, ThemeName, millis, secs,
    themes::{bursts, hangs, instances, kills},
};

/// A group has taken its new members in after this time.
const REBALANCE: Duration = secs(7);

/// The input stops for longer than a session.
pub fn for_input(program: &ProgramUsage, themes: &[ThemeName], dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let lasts = program.session_timeout().clamp(secs(10), secs(60)) + REBALANCE * 2;
    if bursts::silence(program, schedule.now(), lasts, schedule) {
        schedule.now += dice.duration(secs(2), REBALANCE);
        if themes.contains(&ThemeName::Instances) && dice.one_in(2) {
            schedule.theme = ThemeName::Instances;
            instances::add(program, schedule.now(), dice.duration(secs(4), lasts), schedule);
        }
        disconnect(program, themes, dice, schedule);
    }
}

/// The group has more members than partitions. Then the spare instances leave, and the others must take over.
pub fn for_partition(
    program: &ProgramUsage,
    themes: &[ThemeName],
    dice: &mut Dice,
    schedule: &mut Schedule<'_>,
) {
    let partitions = program.reads.iter().map(|it| it.partition + 1).max().unwrap_or(0);
    let Some((count, most)) = schedule.entry(program).and_then(|it| Some((it.count, it.max_count?))) else {
        return;
    };
    let members = most.min(partitions + 2);
    if members <= partitions.max(count) || !themes.contains(&ThemeName::Instances) {
        return;
    }
    // A sticky assignor gives nothing to the member that joins last.
    let joins_last = themes.contains(&ThemeName::Kills) && program.lingers().is_zero() && dice.one_in(2);
    let (now, lead) = (schedule.now(), if joins_last { REBALANCE } else { Duration::ZERO });
    let idles = if dice.one_in(3) { program.session_timeout().min(secs(45)) } else { Duration::ZERO };
    let lasts = lead + REBALANCE + idles + secs(3);
    schedule.theme = ThemeName::Instances;
    for _ in count..members {
        instances::add(program, now + millis(dice.between(1, 200)), lasts, schedule);
    }
    schedule.wait_until(now + lasts + program.lingers());
    if joins_last {
        schedule.theme = ThemeName::Kills;
        schedule.at(now, kills::action(schedule.instances(program), true), lead);
    }
    schedule.now += lead + REBALANCE;
    if !dice.one_in(3) {
        disconnect(program, themes, dice, schedule);
    }
}

/// The application hangs beyond `max.poll.interval.ms`. The changes come shortly before that time is over.
pub fn for_disk(program: &ProgramUsage, themes: &[ThemeName], dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let timeout = program.timeouts.get("rebalance.timeout.ms").filter(|_| themes.contains(&ThemeName::Hangs));
    let Some(&timeout) = timeout else { return };
    let (overlap, lasts) =
        (Overlap::draw(program, dice, schedule), timeout + dice.duration(secs(2), secs(8)));
    if !hangs::add(program, &overlap.node, lasts, schedule) {
        return;
    }
    schedule.now += timeout.saturating_sub(dice.duration(secs(6), secs(12)));
    if themes.contains(&ThemeName::Instances) && !dice.one_in(3) {
        schedule.theme = ThemeName::Instances;
        instances::add(program, schedule.now(), dice.duration(secs(8), secs(24)), schedule);
    }
    if dice.one_in(3) {
        overlap.add_one(&allowed(&DISCONNECTS, themes), dice, schedule);
    }
    if themes.contains(&ThemeName::Races) && dice.one_in(3) {
        schedule.theme = ThemeName::Races;
        stalls(&overlap, dice, schedule);
    }
}

fn disconnect(program: &ProgramUsage, themes: &[ThemeName], dice: &mut Dice, schedule: &mut Schedule<'_>) {
    Overlap::draw(program, dice, schedule).add_one(&allowed(&DISCONNECTS, themes), dice, schedule);
}
