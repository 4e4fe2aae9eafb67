//! The program is killed, or gets SIGTERM, right after a request, a response or a write.

use crate::{
    scenario::file::{Action, Crash, OnNode},
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { weight: 24, applies: |_, _| Ok(()), ..Theme::new(ThemeName::Kills, draw) };

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let node = schedule.instance(program, dice);
    let (ambush, down) = (schedule.ambush(program, &node, dice), dice.duration(millis(200), secs(5)));
    let act = match dice.one_in(5) {
        true => Action::Shutdown(OnNode { node }),
        false => Action::Crash(Crash { node, lose_unsynced: false }),
    };
    // The new process gets no work until its group has dropped the old one.
    schedule.wait_until(ambush.by + down.max(program.session_timeout()));
    schedule.add_ambush(ambush, act, down);
}
