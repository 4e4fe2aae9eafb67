//! In a planned start, the request for a topic waits at the controller until the brokers of its first ISR are unfenced.
//!
//! Suppose broker 1 has registered, and is still fenced. Kafka accepts the assignment `[1, 2]`, and makes broker 2 the leader.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    protocol::ApiKey,
    time::Instant,
    units::{NodeId, NodeRole},
};

use crate::{
    scenario::Scenario,
    world::network::{Arrival, MessageSide, Segment},
};

/// Requests wait for a broker at most so long after its first registration.
const LONGEST_WAIT: Duration = Duration::from_secs(2);
/// How often a waiting request is looked at.
pub const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// Which brokers the new topics wait for.
pub struct NewTopics {
    first_isr: BTreeMap<String, Vec<u32>>,
    /// When the first registration of each broker has reached a controller.
    registered: BTreeMap<NodeId, Instant>,
}

impl NewTopics {
    pub fn of(scenario: &Scenario) -> NewTopics {
        let first_isr = scenario.planned_start().map(|it| it.first_isr.clone()).unwrap_or_default();
        NewTopics { first_isr, registered: BTreeMap::new() }
    }

    /// Whether a segment has to wait. A broker sends nothing more on its connection meanwhile.
    pub fn holds(&mut self, now: Instant, arrival: &Arrival, is_unfenced: impl Fn(NodeId) -> bool) -> bool {
        let Segment::Frame(Some((api, MessageSide::Request)), frame) = &arrival.segment else { return false };
        match api {
            ApiKey::BrokerRegistration => {
                self.registered.entry(arrival.from).or_insert(now);
                false
            }
            ApiKey::CreateTopics if arrival.to.role() == NodeRole::Controller => {
                self.awaited(now, frame).into_iter().any(|it| !is_unfenced(it))
            }
            _ => false,
        }
    }

    /// The brokers that a request may wait for. The controller rejects an assignment with an unregistered broker by itself.
    fn awaited(&self, now: Instant, frame: &[u8]) -> Vec<NodeId> {
        let named = self.first_isr.iter().filter(|it| trial_kafka::names_topic(frame, it.0));
        let brokers = named.flat_map(|it| it.1).copied().map(NodeId::broker);
        brokers.filter(|it| self.registered.get(it).is_some_and(|at| now < *at + LONGEST_WAIT)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_waits_only_for_its_own_brokers_that_have_just_registered() {
        let topics = NewTopics {
            first_isr: BTreeMap::from([("orders".to_string(), vec![1, 2])]),
            registered: BTreeMap::from([1, 3].map(|it| (NodeId::broker(it), Instant::ZERO))),
        };
        assert_eq!(topics.awaited(Instant::ZERO, b"\x02\x07orders\xff"), [NodeId::broker(1)]);
        assert!(topics.awaited(Instant::ZERO, b"\x02\x08orders2\xff").is_empty());
        assert!(topics.awaited(Instant::ZERO + LONGEST_WAIT, b"\x02\x07orders\xff").is_empty());
    }
}
