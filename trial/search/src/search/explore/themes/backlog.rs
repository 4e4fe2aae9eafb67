//! Records pile up while the program is away. It then gets full fetches, and the next episode may hit it meanwhile.

use std::time::Duration;

use super::{Applies, bursts, needs};
use crate::{
    scenario::{
        Scenario,
        file::{Action, OnNode, SlowNode},
        values::{Selector, Span, Spread},
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { weight: 8, applies, ..Theme::new(ThemeName::Backlog, draw) };

fn applies(program: &ProgramUsage, scenario: &Scenario) -> Applies {
    needs(!program.reads.is_empty(), "no program reads records")?;
    bursts::applies(program, scenario)
}

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let (now, feed) = (schedule.now(), dice.one(&bursts::feeds(program, schedule.scenario())));
    let Some(ends) = bursts::add(feed, now + millis(500), dice.duration(secs(40), secs(70)), dice, schedule)
    else {
        return;
    };
    let node = OnNode { node: schedule.instances(program) };
    let restarts = schedule.allows(ThemeName::Kills) && program.lingers().is_zero() && dice.one_in(2);
    schedule.at(now, if restarts { Action::Shutdown(node) } else { Action::Pause(node) }, ends - now);
}

/// Gives an instance unfinished work from now on. A slow disk does so at no cost in CPU time; otherwise the input speeds up.
pub fn keep_busy(
    program: &ProgramUsage,
    node: &Selector,
    lasts: Duration,
    dice: &mut Dice,
    schedule: &mut Schedule<'_>,
) {
    let (now, theme) = (schedule.now(), schedule.theme);
    if let Some(every) = program.syncs_every.filter(|_| schedule.allows(ThemeName::Files)) {
        let by = Spread::fixed(Span(dice.duration(every, every * 2).min(millis(500))));
        schedule.theme = ThemeName::Files;
        schedule.at(now, Action::SlowDisk(SlowNode { node: node.clone(), by }), lasts);
    } else if schedule.allows(ThemeName::Bursts)
        && let Some(feed) = dice.pick(&bursts::feeds(program, schedule.scenario())).cloned()
    {
        schedule.theme = ThemeName::Bursts;
        bursts::add_for(feed, now, lasts * 6, lasts, schedule);
    }
    schedule.theme = theme;
}
