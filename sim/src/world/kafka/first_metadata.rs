//! In a planned start, a producer's Metadata request waits until the model's producer found its topic.
//!
//! A producer asks for a missing topic about once a second. Suppose it asked 10 ms after the creation in the model, and 10 ms
//! before it on Kafka. Without the wait, all its records would be a second late.

use std::collections::BTreeMap;

use trial_model::{machine::Input, protocol::ApiKey, time::Instant, units::NodeId};

use crate::{
    scenario::{Scenario, kafka::PlannedStart},
    world::network::client_of,
};

/// When each producer is to find its topic.
pub struct FirstMetadata(BTreeMap<NodeId, Instant>);

impl FirstMetadata {
    pub fn of(scenario: &Scenario) -> FirstMetadata {
        let planned = scenario.clients().into_iter().filter_map(|client| {
            let at = scenario.planned_start()?.first_metadata.get(&client.name)?;
            Some((client.id, Instant::ZERO + at.0))
        });
        FirstMetadata(planned.collect())
    }

    /// Whether an input has to wait. It never overtakes a `held` one of its client.
    pub fn holds(&self, now: Instant, input: &Input, held: &[Input]) -> bool {
        let Some((client, at)) = sender(input).and_then(|it| self.0.get_key_value(&it)) else { return false };
        let is_metadata =
            matches!(input, Input::Request { request, .. } if request.api() == ApiKey::Metadata);
        (is_metadata && now < *at && at.since(now) <= PlannedStart::METADATA_WAIT)
            || held.iter().any(|it| sender(it) == Some(*client))
    }
}

fn sender(input: &Input) -> Option<NodeId> {
    match input {
        Input::Request { from, .. } => Some(*from),
        Input::Closed { connection } => Some(client_of(*connection)),
        _ => None,
    }
}
