//! A deployment restarts the instances of a program in turn, with or without one more instance meanwhile.

use trial_sim::scenario::faults::Roll;

use super::{Applies, instances, needs};
use crate::{
    scenario::{Scenario, file::Action, values::Span},
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { weight: 6, applies, ..Theme::new(ThemeName::ProgramRolls, draw) };

fn applies(program: &ProgramUsage, scenario: &Scenario) -> Applies {
    let has_several = scenario.programs().any(|it| it.name == program.name && it.count > 1);
    needs(has_several || instances::applies(program, scenario).is_ok(), "each program runs alone")
}

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let (now, count) = (schedule.now(), schedule.entry(program).map_or(1, |it| it.count));
    let (down, lead) = (dice.duration(millis(100), secs(2)), dice.duration(millis(500), secs(6)));
    let every = down + dice.duration(millis(500), secs(6));
    let lasts = lead + every * count;
    // It leaves just before its own turn, which is the last.
    if count == 1 || dice.one_in(2) {
        instances::add(program, now, lasts - millis(1), schedule);
    }
    let roll = Roll { node: schedule.instances(program), every: Some(Span(every)), wait_for_isr: false };
    schedule.at(now + lead, Action::Roll(roll), down);
    schedule.wait_until(now + lasts + secs(3) + program.lingers());
}
