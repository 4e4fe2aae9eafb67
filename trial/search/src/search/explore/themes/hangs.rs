//! The application hangs in a write or a sync beyond a timeout, while the threads of its library go on.

use std::time::Duration;

use super::{Applies, bursts, needs, uses_kafka};
use crate::{
    scenario::{
        Scenario,
        file::{Action, SlowNode},
        values::{Selector, Span, Spread},
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, secs},
};

pub const THEME: Theme = Theme { weight: 5, applies, ..Theme::new(ThemeName::Hangs, draw) };

/// The input of a longer hang stops. A correct program might not catch up before `verify` runs.
const LONGEST_BACKLOG: Duration = secs(70);
const LONGEST: Duration = secs(610);

fn applies(program: &ProgramUsage, scenario: &Scenario) -> Applies {
    uses_kafka(program, scenario)?;
    needs(program.writes_files_every.is_some(), "no client of Kafka writes files")?;
    needs(scenario.programs().all(|it| it.until.is_none()), "a program has `until`")
}

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let (node, lasts) = (schedule.instance(program, dice), schedule.beyond_timeout(program, dice, secs(60)));
    add(program, &node, lasts, schedule);
}

/// Lets the next write of an instance take so long. Returns whether the scenario allows that.
pub fn add(program: &ProgramUsage, node: &Selector, lasts: Duration, schedule: &mut Schedule<'_>) -> bool {
    // The fault ends before the write does, so the sync behind it is fast.
    let window = secs(program.writes_files_every.unwrap_or_default().as_secs() + 2).min(lasts);
    let now = schedule.now();
    let is_allowed = lasts <= schedule.nemesis.longest_fault().min(LONGEST)
        && (lasts <= LONGEST_BACKLOG
            || bursts::silence(program, now + window, lasts.saturating_sub(window + secs(5)), schedule));
    if is_allowed {
        schedule.theme = ThemeName::Hangs;
        schedule.at(
            now,
            Action::SlowDisk(SlowNode { node: node.clone(), by: Spread::fixed(Span(lasts)) }),
            window,
        );
        // The delays of two faults would add up.
        schedule.now += window;
        schedule.wait_until(now + window + lasts);
    }
    is_allowed
}
