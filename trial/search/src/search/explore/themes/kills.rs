//! The program is killed, or gets SIGTERM, right after a request, a response or a write.

use trial_model::protocol::ApiKey;

use super::backlog;
use crate::{
    scenario::{
        file::{Action, Crash, EventPattern, OnNode},
        values::Selector,
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, schedule::Ambush, secs},
};

pub const THEME: Theme = Theme { weight: 24, applies: |_, _| Ok(()), ..Theme::new(ThemeName::Kills, draw) };

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let node = schedule.instance(program, dice);
    add(program, schedule.ambush(program, &node, dice), action(node, dice.one_in(5)), dice, schedule);
}

/// Kills a busy instance right after a commit, or else at any ambush. An idle one has finished all that it commits.
pub fn after_commit(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let node = schedule.instance(program, dice);
    let commits = [ApiKey::OffsetCommit, ApiKey::EndTxn, ApiKey::ShareAcknowledge];
    let commit = commits.into_iter().find_map(|api| Some((api, program.request(api)?.every?)));
    let wait = commit.map_or(0, |it| it.1.as_secs().min(10));
    backlog::keep_busy(program, &node, secs(wait + 3), dice, schedule);
    schedule.now += secs(1);
    let ambush = match commit {
        Some((api, every)) => schedule.ambush_at(EventPattern::response(api), every, &node, dice),
        None => schedule.ambush(program, &node, dice),
    };
    add(program, ambush, action(node, false), dice, schedule);
}

/// SIGTERM or SIGKILL.
pub fn action(node: Selector, is_graceful: bool) -> Action {
    match is_graceful {
        true => Action::Shutdown(OnNode { node }),
        false => Action::Crash(Crash { node, lose_unsynced: false }),
    }
}

fn add(program: &ProgramUsage, ambush: Ambush, act: Action, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let down = dice.duration(millis(200), secs(5));
    // The new process gets no work until its group has dropped the old one.
    schedule.wait_until(ambush.by + down.max(program.session_timeout()));
    schedule.add_ambush(ambush, act, down);
}
