//! Faults of the files that the program writes.
//!
//! Only a program that syncs claims to survive a power loss. An exit is a correct reaction to an I/O error, so only a program
//! with `may_fail` gets one.

use trial_model::event::EventKind;

use super::{Applies, needs};
use crate::{
    scenario::{
        Scenario,
        file::{Action, Crash, DiskErrorKind, EventPattern, FailDisk, OnNode, SlowNode},
        values::{Chance, Span, Spread},
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { weight: 8, applies, ..Theme::new(ThemeName::Files, draw) };

fn applies(program: &ProgramUsage, _: &Scenario) -> Applies {
    needs(program.writes_files_every.or(program.syncs_every).is_some(), "no program writes files")
}

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let (node, lasts) = (schedule.instance(program, dice), dice.duration(millis(300), secs(5)));
    let (may_fail, syncs) =
        (schedule.entry(program).is_some_and(|it| it.may_fail), program.syncs_every.is_some());
    let may_die = !schedule.nemesis.except.contains(&ThemeName::Kills);
    let act = match dice.below(6) {
        0 if may_fail => Action::FullDisk(OnNode { node }),
        1 if may_fail => {
            let kind = if syncs && dice.one_in(2) { DiskErrorKind::Flush } else { DiskErrorKind::Write };
            Action::DiskError(FailDisk { node, kind, chance: Chance::percent(dice.one(&[20, 100])) })
        }
        2..5 if may_die => {
            let ambush = match program.writes_files_every.filter(|_| !syncs || dice.one_in(2)) {
                Some(every) => {
                    schedule.ambush_at(EventPattern::of(EventKind::ProgramWrote), every, &node, dice)
                }
                None => schedule.ambush(program, &node, dice),
            };
            schedule.wait_until(ambush.by + program.session_timeout());
            schedule.add_ambush(ambush, Action::Crash(Crash { node, lose_unsynced: syncs }), lasts);
            return;
        }
        _ => Action::SlowDisk(SlowNode {
            node,
            by: Spread::fixed(Span(dice.duration(millis(5), millis(500)))),
        }),
    };
    schedule.at(schedule.now(), act, lasts);
}
