//! In a planned start, a client's Metadata request waits until the model's client found its topic.
//!
//! A client asks for a missing topic about once a second. Suppose it asked 10 ms after the creation in the model, and 10 ms
//! before it on Kafka. Without the wait, all its records would be a second late.

use std::collections::BTreeMap;

use trial_model::{
    machine::{ConnectionId, Input},
    protocol::ApiKey,
    time::Instant,
    units::NodeId,
};
use trial_scenario::{Scenario, kafka::PlannedStart};
use trial_world::network::client_of;

/// When each client is to find its topic.
pub struct FirstMetadata(BTreeMap<NodeId, Instant>);

impl FirstMetadata {
    pub fn of(scenario: &Scenario) -> FirstMetadata {
        let planned = scenario.clients().into_iter().filter_map(|client| {
            let at = scenario.planned_start()?.first_metadata.get(&client.name)?;
            Some((client.id, Instant::ZERO + at.0))
        });
        FirstMetadata(planned.collect())
    }

    /// Whether an input has to wait. It never overtakes a `held` one of its connection.
    pub fn holds(&self, now: Instant, input: &Input, held: &[Input]) -> bool {
        let connection = connection_of(input);
        let Some(at) = connection.and_then(|it| self.0.get(&client_of(it))) else { return false };
        let is_metadata =
            matches!(input, Input::Request { request, .. } if request.api() == ApiKey::Metadata);
        (is_metadata && now < *at && at.since(now) <= PlannedStart::METADATA_WAIT)
            || held.iter().any(|it| connection_of(it) == connection)
    }
}

fn connection_of(input: &Input) -> Option<ConnectionId> {
    match input {
        Input::Request { connection, .. } | Input::Closed { connection } => Some(*connection),
        _ => None,
    }
}
