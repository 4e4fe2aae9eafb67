//! All brokers go down at once, or one after the other. They keep their page caches, so no record is lost.

use std::time::Duration;

use super::{Applies, needs, spare_brokers, uses_kafka};
use crate::{
    scenario::{
        Scenario,
        file::{Action, Crash, OnNode},
        values::{NodeKind, Selector},
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { weight: 22, applies, ..Theme::new(ThemeName::AllBrokersDown, draw) };

fn applies(program: &ProgramUsage, scenario: &Scenario) -> Applies {
    uses_kafka(program, scenario)?;
    let is_allowed =
        scenario.nemesis.iter().any(|it| spare_brokers(it, scenario) >= scenario.topology.brokers);
    needs(is_allowed, r#"it needs "keep": { "brokers": "nothing" }"#)
}

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    // Some libraries retry a refused connection at once, so each second is dear.
    let lasts = match dice.below(6) {
        0 => schedule.beyond_timeout(program, dice, secs(60)),
        1 | 2 => dice.duration(secs(15), secs(35)),
        _ => dice.duration(secs(1), secs(15)),
    };
    if dice.one_in(3) { at_once(lasts, schedule) } else { cascade(lasts, dice, schedule) }
}

/// No broker is left to tell the clients.
pub fn at_once(lasts: Duration, schedule: &mut Schedule<'_>) {
    let Some(begins) = schedule.claim_broker(lasts) else { return };
    schedule.at(
        begins,
        Action::Crash(Crash { node: Selector::All(NodeKind::Brokers), lose_unsynced: false }),
        lasts,
    );
    schedule.wait_until(schedule.brokers_return);
}

/// Elections follow each other, and the ISR falls below its minimum. The last broker may survive.
fn cascade(lasts: Duration, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let mut up: Vec<u32> = (1..=schedule.scenario().topology.brokers).collect();
    let count = up.len() as u32 - u32::from(up.len() > 2 && dice.one_in(2));
    let gap = dice.duration(millis(50), secs(10));
    let Some(begins) = schedule.claim_broker(gap * count + lasts.max(schedule.broker_session())) else {
        return;
    };
    for nth in 0..count {
        let node = Selector::Broker(up.remove(dice.below(up.len() as u64) as usize));
        let act = match dice.below(4) {
            0 => Action::Crash(Crash { node, lose_unsynced: false }),
            1 => Action::Pause(OnNode { node }),
            _ => Action::Shutdown(OnNode { node }),
        };
        schedule.at(begins + gap * nth, act, gap * (count - 1 - nth) + lasts);
    }
}
