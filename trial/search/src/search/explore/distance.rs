//! The latency between the programs and the brokers.
//!
//! A client without a backoff retries once per round trip. On the default network, a second of that costs seconds of CPU time.

use std::time::Duration;

use trial_model::protocol::ApiKey;

use super::{ProgramUsage, Usage, learn, millis, secs};
use crate::scenario::{
    Scenario,
    file::{Link, Network, Requirement},
    values::{NodeKind, Selector, Span, Spread},
};

/// Moves the programs away from the brokers, unless the user has set the network or a requirement depends on it.
pub fn add(scenario: &mut Scenario, usage: &Usage) {
    use Requirement::{Lag, NoBusyRetries, NoClientFindings, Wait};
    let is_timed =
        scenario.require.iter().any(|it| matches!(it, Wait(_) | Lag(_) | NoBusyRetries | NoClientFindings));
    if is_timed || scenario.topology.network != Network::default() {
        return;
    }
    for (_, instance, program) in learn::instances(scenario) {
        let Some(mean) = usage.programs.iter().find(|it| it.name == program).and_then(latency) else {
            continue;
        };
        scenario.topology.network.links.push(Link {
            from: Selector::Client(instance),
            to: Selector::All(NodeKind::Brokers),
            one_way: false,
            latency: Some(Spread { min: Span(mean / 2), mean: Span(mean), max: Span(mean * 4) }),
            bandwidth: None,
            loss: None,
        });
    }
}

/// One way. A program that waits for each response must still keep up, so round trips take about a fifth of its time at most.
fn latency(program: &ProgramUsage) -> Option<Duration> {
    let awaited = program.requests.iter().filter(|it| it.api != ApiKey::Fetch).filter_map(|it| it.every);
    let per_minute: u128 = awaited.map(|every| secs(60).as_micros() / every.as_micros().max(1)).sum();
    let wanted = if program.retries_at_once { 15 } else { 2 };
    let affordable = (6_000 / per_minute.max(1)).min(wanted) as u64;
    (affordable > 0 && !program.requests.is_empty()).then(|| millis(affordable))
}
