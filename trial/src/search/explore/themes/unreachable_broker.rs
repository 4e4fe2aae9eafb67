//! The program cannot reach one broker. The cluster sees nothing wrong, so its metadata keeps naming that broker.

use crate::{
    scenario::{
        file::{Action, Cut, OnNode},
        values::Selector,
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme::new(ThemeName::UnreachableBroker, draw);

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let (instance, lasts) = (schedule.instance(program, dice), schedule.length(program, dice) + secs(1));
    let coordinator = schedule.coordinator(program, dice).filter(|_| dice.one_in(3));
    let broker = coordinator.unwrap_or_else(|| schedule.leader(program, dice));
    let cut = |from: Selector, one_way| Action::Cut(Cut { sides: vec![vec![from], vec![instance]], one_way });
    let shutdown = Action::Shutdown(OnNode { node: broker.clone() });
    let can_move = schedule.scenario().topology.brokers > 2;
    let moves = (can_move && dice.one_in(2)).then(|| schedule.claim_broker(lasts + secs(7))).flatten();
    let Some(begins) = moves else {
        schedule.at(schedule.now(), cut(broker, dice.one_in(3)), lasts);
        return;
    };
    // The role moves to a broker that is out of reach, or away from one, or both. So the program misses a leader epoch.
    let moves_there = match &broker {
        Selector::Leader(partition) if !dice.one_in(3) => Some(Selector::Follower(partition.clone())),
        _ => None,
    };
    if moves_there.is_some() {
        schedule.at(begins + millis(10), shutdown.clone(), secs(1));
    }
    if moves_there.is_none() || !dice.one_in(3) {
        schedule.at(begins + secs(4) + lasts / 2, shutdown, secs(1));
    }
    schedule.at(begins, cut(moves_there.unwrap_or(broker), false), lasts + secs(5));
}
