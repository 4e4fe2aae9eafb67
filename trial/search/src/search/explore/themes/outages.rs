//! The program is cut off from the brokers, or paused, for longer than one of its timeouts.

use crate::{
    scenario::{
        file::{Action, Cut, OnNode},
        values::{NodeKind, Selector},
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, secs},
};

pub const THEME: Theme = Theme::new(ThemeName::Outages, draw);

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let (node, brokers) = (schedule.instance(program, dice), Selector::All(NodeKind::Brokers));
    let (lasts, ambush) =
        (schedule.beyond_timeout(program, dice, secs(600)), schedule.ambush(program, &node, dice));
    // A paused program costs no CPU time. With `one_way`, its requests take effect and it gets no response.
    let act = match lasts > secs(100) || dice.one_in(3) {
        true => Action::Pause(OnNode { node }),
        false => Action::Cut(Cut { sides: vec![vec![brokers], vec![node]], one_way: dice.one_in(3) }),
    };
    schedule.add_ambush(ambush, act, lasts);
}
