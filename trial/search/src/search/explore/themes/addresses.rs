//! A broker or a service comes back at another address, as a pod does.

use super::dns::{applies, hosts};
use crate::{
    scenario::{
        file::{Action, OnNode},
        values::Selector,
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { weight: 5, applies, ..Theme::new(ThemeName::Addresses, draw) };

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let Some((_, node)) = dice.pick(&hosts(program, schedule.scenario())).cloned() else { return };
    let down = dice.duration(millis(200), secs(5));
    // A broker can register again only when its former session has ended.
    let begins = if matches!(node, Selector::Broker(_)) {
        schedule.claim_broker(secs(11))
    } else {
        schedule.may_kill().then(|| schedule.now())
    };
    let Some(begins) = begins else { return };
    schedule.at(begins, Action::ChangeAddress(OnNode { node: node.clone() }), down);
    schedule.wait_until(begins + secs(12));
    // The broker has lost its partitions. The program needs it again when the others have restarted.
    if let Selector::Broker(moved) = node {
        for other in (1..=schedule.scenario().topology.brokers).filter(|it| *it != moved).take(2) {
            let Some(at) = schedule.claim_broker(secs(10)) else { return };
            schedule.at(at, Action::Shutdown(OnNode { node: Selector::Broker(other) }), secs(1));
        }
    }
}
