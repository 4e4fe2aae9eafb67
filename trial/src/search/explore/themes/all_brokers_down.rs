//! All brokers are down at once. They keep their page caches, so no record is lost.

use super::{Applies, needs, spare_brokers, uses_kafka};
use crate::{
    scenario::{
        Scenario,
        file::{Action, Crash},
        values::{NodeKind, Selector},
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, secs},
};

pub const THEME: Theme = Theme { weight: 8, applies, ..Theme::new(ThemeName::AllBrokersDown, draw) };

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
    let Some(begins) = schedule.claim_broker(lasts) else { return };
    schedule.at(
        begins,
        Action::Crash(Crash { node: Selector::All(NodeKind::Brokers), lose_unsynced: false }),
        lasts,
    );
    schedule.wait_until(schedule.brokers_return);
}
