//! The program's connections to the brokers are reset, slow or lossy.

use std::time::Duration;

use crate::{
    scenario::{
        file::{Action, BetweenNodes, LossyLink, SlowLink},
        values::{Chance, NodeKind, Selector, Span, Spread},
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme::new(ThemeName::Connections, draw);

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let from = schedule.instance(program, dice);
    let to = if dice.one_in(3) { schedule.leader(program, dice) } else { Selector::All(NodeKind::Brokers) };
    let reset = Action::Reset(BetweenNodes { from: from.clone(), to: to.clone() });
    let (now, lasts) = (schedule.now(), dice.duration(secs(2), secs(8)));
    match dice.below(6) {
        0 => {
            let loss = Chance::percent(dice.between(5, 40));
            schedule.at(now, Action::LossyLink(LossyLink { from, to, one_way: false, loss }), lasts);
        }
        1 | 2 => drop(schedule.add_ambush(schedule.ambush(program, &from, dice), reset, Duration::ZERO)),
        // On a slow link, a reset finds several requests in flight.
        _ => {
            let by = Spread::fixed(Span(dice.duration(millis(30), secs(2))));
            schedule.at(now, Action::SlowLink(SlowLink { from, to, one_way: false, by }), lasts);
            for _ in 0..dice.below(4) {
                schedule.at(now + dice.duration(millis(500), lasts), reset.clone(), Duration::ZERO);
            }
        }
    }
}
