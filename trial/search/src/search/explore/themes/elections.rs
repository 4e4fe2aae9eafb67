//! A partition that the program uses gets a new leader.

use super::can_fail_over;
use crate::search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs};

pub const THEME: Theme =
    Theme { weight: 14, applies: can_fail_over, ..Theme::new(ThemeName::Elections, draw) };

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let leader = schedule.leader(program, dice);
    // A client that relies on the old leader's return shows only in a long absence.
    let lasts = if dice.one_in(8) { secs(dice.between(35, 50)) } else { dice.duration(millis(300), secs(5)) };
    schedule.fail_over(leader.clone(), lasts, dice);
    if dice.one_in(4) {
        schedule.fail_over(leader, secs(1), dice);
    }
}
