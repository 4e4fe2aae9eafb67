//! The program is paused right after a request, a response or a write, as by a long garbage collection.

use crate::{
    scenario::file::{Action, OnNode},
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName},
};

pub const THEME: Theme = Theme { weight: 6, applies: |_, _| Ok(()), ..Theme::new(ThemeName::Pauses, draw) };

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let node = schedule.instance(program, dice);
    let (ambush, lasts) = (schedule.ambush(program, &node, dice), schedule.length(program, dice));
    schedule.add_ambush(ambush, Action::Pause(OnNode { node }), lasts);
}
