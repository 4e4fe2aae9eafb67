//! The configs of a program's clients, as their requests show them.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
};

use trial_model::{event::Exchange, protocol::ApiKey, units::NodeId};

use crate::setup::JudgeSetup;

/// For each program, the values of each config by its name in Java. Several clients of a program may differ.
pub type ClientSettings = BTreeMap<String, BTreeMap<String, BTreeSet<String>>>;

/// A library may compute a timeout for each request. Only so many values are kept.
const VALUES: usize = 3;

#[derive(Default)]
pub struct SeenSettings(BTreeMap<(NodeId, &'static str), BTreeSet<String>>);

impl SeenSettings {
    fn set(&mut self, node: NodeId, key: &'static str, value: Option<impl Display>) {
        let Some(value) = value else { return };
        let values = self.0.entry((node, key)).or_default();
        if values.len() < VALUES {
            values.insert(value.to_string());
        }
    }

    pub(super) fn request(&mut self, node: NodeId, request: &Exchange) {
        let it = &request.fields;
        match request.api {
            ApiKey::Produce => {
                self.set(
                    node,
                    "acks",
                    it.acks.map(|acks| if acks < 0 { "all".into() } else { acks.to_string() }),
                );
                self.set(node, "enable.idempotence", it.acks.map(|_| it.producer_id.is_some()));
                self.set(node, "request.timeout.ms", it.timeout_ms);
            }
            ApiKey::InitProducerId => {
                self.set(node, "transactional.id", it.transactional_id.as_ref());
                self.set(node, "transaction.timeout.ms", it.timeout_ms);
            }
            // A fetch without partitions only closes a session.
            ApiKey::Fetch if !request.partitions.is_empty() => {
                let level = |committed| if committed { "read_committed" } else { "read_uncommitted" };
                self.set(node, "isolation.level", it.read_committed.map(level));
                self.set(node, "fetch.max.wait.ms", it.max_wait_ms);
            }
            ApiKey::JoinGroup => {
                self.set(node, "group.protocol", Some("classic"));
                self.set(node, "session.timeout.ms", it.session_timeout_ms);
            }
            ApiKey::ConsumerGroupHeartbeat => {
                self.set(node, "group.protocol", Some("consumer"));
                self.set(node, "group.remote.assignor", it.assignor.as_ref());
            }
            ApiKey::ShareGroupHeartbeat => self.set(node, "group.protocol", Some("share")),
            _ => {}
        }
        // Java and librdkafka send `max.poll.interval.ms` here. aiokafka and Go's libraries have a config of their own for it.
        self.set(node, "rebalance.timeout.ms", it.rebalance_timeout_ms);
    }

    /// Of the assignors that a member offers, the chosen one counts.
    pub(super) fn response(&mut self, node: NodeId, response: &Exchange) {
        self.set(node, "partition.assignment.strategy", response.fields.assignor.as_ref());
    }

    pub fn by_program(&self, setup: &JudgeSetup) -> ClientSettings {
        let mut all = ClientSettings::new();
        for ((node, key), values) in &self.0 {
            let Some(client) = setup.client(*node) else { continue };
            let known = all.entry(client.application.clone()).or_default().entry((*key).into()).or_default();
            known.extend(values.iter().cloned());
        }
        all
    }
}
