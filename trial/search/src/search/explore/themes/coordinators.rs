//! The coordinator of the program's group or transactions moves, or dies and stays away.

use super::{Applies, can_fail_over, needs};
use crate::{
    scenario::Scenario,
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { weight: 12, applies, ..Theme::new(ThemeName::Coordinators, draw) };

fn applies(program: &ProgramUsage, scenario: &Scenario) -> Applies {
    can_fail_over(program, scenario)?;
    let has_one = !program.groups.is_empty() || !program.transactional_ids.is_empty();
    needs(has_one, "no program has a group or transactions")
}

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let Some(coordinator) = schedule.coordinator(program, dice) else { return };
    let lasts = match dice.one_in(3) {
        true => schedule.beyond_timeout(program, dice, secs(60)).max(secs(35)),
        false => dice.duration(millis(300), secs(5)),
    };
    schedule.fail_over(coordinator, lasts, dice);
}
