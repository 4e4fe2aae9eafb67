//! All brokers restart, one after the other. Every leader and every coordinator moves.

use super::can_fail_over;
use crate::search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs};

pub const THEME: Theme =
    Theme { weight: 6, applies: can_fail_over, ..Theme::new(ThemeName::BrokerRolls, draw) };

fn draw(_: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    schedule.roll_brokers(dice.duration(millis(300), secs(6)));
}
