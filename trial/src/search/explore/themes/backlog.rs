//! Records pile up while the program is away. It then gets full fetches, and the next episode may hit it meanwhile.

use super::{Applies, bursts, needs};
use crate::{
    scenario::{
        Scenario,
        file::{Action, OnNode},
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
