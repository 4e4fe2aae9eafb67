//! In a planned start, the request for a topic waits at the controller until its brokers are as far as in the model.
//!
//! Suppose broker 1 has registered, and is still fenced. Kafka accepts the assignment `[1, 2]`, and makes broker 2 the leader.
//! Before the registration it rejects the assignment, and the client backs off.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    protocol::ApiKey,
    time::Instant,
    units::{NodeId, NodeRole},
};
use trial_scenario::Scenario;
use trial_world::network::{Arrival, MessageSide, Segment};

/// Requests wait for a broker at most so long after its first request to a controller.
const LONGEST_WAIT: Duration = Duration::from_secs(3);
/// How often a waiting request is looked at.
pub const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// How far a broker has come in its start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Readiness {
    Unregistered,
    Fenced,
    Unfenced,
}

/// Which brokers the new topics wait for.
#[derive(Default)]
pub struct NewTopics {
    needs: BTreeMap<String, BTreeMap<NodeId, Readiness>>,
    /// Until when requests may wait for each broker that has started.
    until: BTreeMap<NodeId, Instant>,
}

impl NewTopics {
    pub fn of(scenario: &Scenario) -> NewTopics {
        let mut topics = NewTopics::default();
        let Some(start) = scenario.planned_start() else { return topics };
        for (name, isr) in &start.first_isr {
            let declared = scenario.topology.topics.iter().find(|it| it.name == *name);
            let assignment = declared.and_then(|it| it.assignment.as_ref()).or(start.assignments.get(name));
            let need = |nth: &u32| {
                (
                    NodeId::broker(*nth),
                    if isr.contains(nth) { Readiness::Unfenced } else { Readiness::Fenced },
                )
            };
            topics.needs.insert(
                name.clone(),
                assignment.into_iter().flatten().flatten().chain(isr).map(need).collect(),
            );
        }
        topics
    }

    /// Whether a segment has to wait. A broker sends nothing more on its connection meanwhile.
    pub fn holds(
        &mut self,
        now: Instant,
        arrival: &Arrival,
        readiness: impl Fn(NodeId) -> Readiness,
    ) -> bool {
        if self.needs.is_empty() || arrival.to.role() != NodeRole::Controller {
            return false;
        }
        let until = self.until.entry(arrival.from).or_insert(now + LONGEST_WAIT);
        // Once a broker has served, its later outages delay no topic.
        if now < *until && readiness(arrival.from) == Readiness::Unfenced {
            *until = now;
        }
        match &arrival.segment {
            Segment::Frame(Some((ApiKey::CreateTopics, MessageSide::Request)), frame) => {
                self.is_early(now, frame, readiness)
            }
            _ => false,
        }
    }

    fn is_early(&self, now: Instant, frame: &[u8], readiness: impl Fn(NodeId) -> Readiness) -> bool {
        let named = self.needs.iter().filter(|it| trial_kafka::names_topic(frame, it.0));
        named.flat_map(|it| it.1).any(|(broker, need)| {
            self.until.get(broker).is_some_and(|until| now < *until) && readiness(*broker) < *need
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{Readiness::*, *};

    #[test]
    fn a_topic_waits_for_its_own_brokers_while_they_start() {
        let (one, two, end) = (NodeId::broker(1), NodeId::broker(2), Instant::ZERO + LONGEST_WAIT);
        let topics = NewTopics {
            needs: BTreeMap::from([("orders".to_string(), BTreeMap::from([(one, Unfenced), (two, Fenced)]))]),
            until: BTreeMap::from([(one, end), (two, end)]),
        };
        let waits = |now: Instant, frame: &[u8], both: [Readiness; 2]| {
            topics.is_early(now, frame, |it| both[usize::from(it == two)])
        };
        assert!(waits(Instant::ZERO, b"\x07orders", [Fenced, Unfenced]));
        assert!(waits(Instant::ZERO, b"\x07orders", [Unfenced, Unregistered]));
        assert!(!waits(Instant::ZERO, b"\x07orders", [Unfenced, Fenced]));
        assert!(!waits(Instant::ZERO, b"\x08orders2", [Fenced, Fenced]));
        assert!(!waits(end, b"\x07orders", [Fenced, Fenced]));
    }
}
