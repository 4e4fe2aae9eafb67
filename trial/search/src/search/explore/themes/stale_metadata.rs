//! A broker learns of an election late, or not at all. The program gets old and new leader epochs in turn.

use std::time::Duration;

use trial_model::protocol::ApiKey;

use super::{Applies, can_fail_over, needs};
use crate::{
    scenario::{
        Scenario,
        file::{Action, Cut, DelayMessages, OnNode},
        values::{Api, Chance, NodeKind, Selector, Span, Spread},
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { weight: 14, applies, ..Theme::new(ThemeName::StaleMetadata, draw) };

fn applies(program: &ProgramUsage, scenario: &Scenario) -> Applies {
    can_fail_over(program, scenario)?;
    let topology = &scenario.topology;
    needs(!topology.has_zookeeper() && topology.combined == 0, "it needs dedicated KRaft controllers")
}

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let coordinator = schedule.coordinator(program, dice).filter(|_| dice.one_in(3));
    let node = coordinator.unwrap_or_else(|| schedule.leader(program, dice));
    let stale = dice.duration(secs(2), secs(8));
    let lasts = schedule.broker_session() + stale;
    let Some(at) = schedule.claim_broker(lasts) else { return };
    if dice.one_in(3) {
        // It is fenced, and still serves its clients as their leader.
        let sides = vec![vec![node], vec![Selector::All(NodeKind::Controllers)]];
        schedule.at(at, Action::Cut(Cut { sides, one_way: false }), lasts);
    } else {
        lag(&node, at, stale, schedule);
        schedule.at(at + millis(100), Action::Shutdown(OnNode { node }), secs(1));
    }
}

/// Holds the metadata log back from a broker that may succeed `leader`. Its heartbeats go on.
pub fn lag(leader: &Selector, at: Duration, lasts: Duration, schedule: &mut Schedule<'_>) {
    let to = match leader {
        Selector::Leader(partition) => Selector::Follower(partition.clone()),
        _ => Selector::Any(NodeKind::Brokers),
    };
    let (from, api) = (Selector::All(NodeKind::Controllers), Some(Api(ApiKey::Fetch)));
    let by = Spread::fixed(Span(lasts.min(schedule.nemesis.longest_fault())));
    let delay = DelayMessages { from, to, api, response: true, chance: Chance::ALWAYS, by };
    schedule.at(at, Action::Delay(delay), lasts);
}
