//! A broker or a service loses the program's connections without a word. New connections work.

use super::{Applies, uses_kafka};
use crate::{
    scenario::{
        Scenario,
        file::{Action, BetweenNodes},
        values::{NodeKind, Selector},
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, secs},
};

pub const THEME: Theme = Theme { weight: 6, applies, ..Theme::new(ThemeName::HalfOpen, draw) };

fn applies(program: &ProgramUsage, scenario: &Scenario) -> Applies {
    if program.peers.requests.is_empty() { uses_kafka(program, scenario) } else { Ok(()) }
}

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let mut peers =
        Vec::from_iter(dice.pick(&program.peers.requests).map(|it| Selector::Client(it.to.clone())));
    if !program.requests.is_empty() {
        peers.extend([Selector::All(NodeKind::Brokers), schedule.leader(program, dice)]);
        peers.extend(schedule.coordinator(program, dice));
    }
    let (from, to) = (schedule.instance(program, dice), dice.one(&peers));
    let lasts = if dice.one_in(2) {
        schedule.beyond_timeout(program, dice, secs(60))
    } else {
        dice.duration(secs(2), secs(13))
    };
    let ambush = schedule.ambush(program, &from, dice);
    schedule.add_ambush(ambush, Action::HalfOpen(BetweenNodes { from, to }), lasts);
}
