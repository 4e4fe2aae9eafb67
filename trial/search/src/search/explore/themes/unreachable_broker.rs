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
    let now = schedule.now();
    if schedule.scenario().topology.brokers < 3 || dice.one_in(2) {
        schedule.at(now, cut(broker, dice.one_in(3)), lasts);
        return;
    }
    // The role moves away from a broker that is out of reach. Or it moves to one, and perhaps on: the program then misses
    // a leader epoch.
    let (unreachable, moves, wait) = match &broker {
        Selector::Leader(it) if !dice.one_in(3) => {
            (Selector::Follower(it.clone()), dice.one(&[1, 2, 2]), millis(10))
        }
        _ => (broker.clone(), 1, lasts / 2),
    };
    let away = wait + schedule.broker_session();
    let turns: Vec<_> = (0..moves).filter_map(|_| schedule.claim_broker(away)).collect();
    let [first, last] = [turns.first(), turns.last()].map(|it| it.copied().unwrap_or(now));
    schedule.at(first, cut(unreachable, false), last - first + lasts);
    for turn in turns {
        schedule.at(turn + wait, Action::Shutdown(OnNode { node: broker.clone() }), secs(1));
    }
}
