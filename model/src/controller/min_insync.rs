//! The cluster's `min.insync.replicas`, for topics that do not set their own.
//!
//! With eligible leader replicas (KIP-966), the metadata log contains one value for the whole cluster.
//! Controllers need it to choose the eligible replicas. Brokers need it to accept acks=all writes and to
//! advance the high watermark.
//!
//! Suppose controllers used 2 and brokers used 1: broker-2 leaves the ISR and stays eligible, while broker-1
//! acknowledges records alone. If broker-1 then fails, broker-2 may be elected without these records.
//!
//! The first active controller writes the value from its own configuration. The values in the brokers'
//! configurations are ignored. If the controller's configuration does not set the key, there is no record,
//! and the default, 1, applies to all nodes. (Kafka writes a record for the default, too.)
//!
//! If eligible leader replicas are disabled, the first active controller writes a record without a value
//! instead. Then each broker uses its own value, as in Kafka.

use alloc::{string::ToString, vec::Vec};

use super::{
    decide::View,
    image::{Image, PartitionImage},
    record::{ClusterConfigRecord, PartitionChangeRecord, Record},
};
use crate::{
    config::MinInsyncReplicas,
    museum::{Bug, Museum},
    units::{NodeSet, TopicId, TopicPartition},
};

/// The only key of a cluster-wide configuration record.
pub(super) const KEY: &str = "min.insync.replicas";

/// The state of the cluster-wide `min.insync.replicas` in the metadata log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) enum ClusterMinInsync {
    /// No record yet: Kafka's default applies.
    #[default]
    Unwritten,
    /// This value applies to all nodes.
    Value(u32),
    /// The value was removed: each broker uses its own.
    Removed,
}

impl ClusterMinInsync {
    /// The state after a record. `None` if the record has another key, or a value that this version cannot
    /// read.
    pub(super) fn of(record: &ClusterConfigRecord) -> Option<ClusterMinInsync> {
        if record.key != KEY {
            return None;
        }
        match &record.value {
            Some(value) => value.parse().ok().map(ClusterMinInsync::Value),
            None => Some(ClusterMinInsync::Removed),
        }
    }

    /// The record that produces this state. `None` for `Unwritten`.
    pub(super) fn record(self) -> Option<Record> {
        let value = match self {
            ClusterMinInsync::Unwritten => return None,
            ClusterMinInsync::Value(value) => Some(value.to_string()),
            ClusterMinInsync::Removed => None,
        };
        Some(Record::ClusterConfig(ClusterConfigRecord { key: KEY.into(), value }))
    }
}

impl Image {
    /// The cluster's `min.insync.replicas`. `None` if each broker uses its own value.
    pub fn cluster_min_insync_replicas(&self) -> Option<u32> {
        match self.min_insync() {
            ClusterMinInsync::Unwritten => Some(MinInsyncReplicas::DEFAULT),
            ClusterMinInsync::Value(value) => Some(value),
            ClusterMinInsync::Removed => None,
        }
    }

    /// `min.insync.replicas` for topics that do not set it. `own` is the value in this node's configuration.
    pub fn min_insync_replicas(&self, own: u32, museum: Museum) -> u32 {
        // BUG(min-isr-per-node, Trial f28eb1f): each node uses its own `min.insync.replicas`, not the value
        // of the cluster.
        if museum.has(Bug::MinIsrPerNode) {
            return own;
        }
        self.cluster_min_insync_replicas().unwrap_or(own)
    }
}

/// The records that a controller writes when it becomes active, or when an operator enables eligible leader replicas: its own
/// value if the log has none, and the changes of eligible leader replicas that follow from it.
pub(super) fn activate(view: View<'_>, keeps_eligible: bool) -> Vec<Record> {
    let own = view.config.min_insync_replicas;
    let value = match (view.image.min_insync(), keeps_eligible) {
        (ClusterMinInsync::Unwritten, false) => ClusterMinInsync::Removed,
        (ClusterMinInsync::Unwritten, true) if own.0.is_none() => return Vec::new(),
        // The eligible leader replicas were chosen while the log had no shared value, so they are revised
        // below.
        (ClusterMinInsync::Unwritten | ClusterMinInsync::Removed, true) => ClusterMinInsync::Value(own.get()),
        (ClusterMinInsync::Value(_), _) | (ClusterMinInsync::Removed, false) => return Vec::new(),
    };
    let mut records: Vec<Record> = value.record().into_iter().collect();
    for topic in view.image.topics().map(|(id, _)| id) {
        records.extend(revise_eligible(view, topic, |state| (certainly_complete(state), None)));
    }
    records
}

/// The eligible leader replicas of a partition that certainly have every acknowledged record, even if the
/// brokers used a lower `min.insync.replicas` than the controllers. This can be the case in logs that Trial
/// f28eb1f wrote.
///
/// While the ISR has members, only they are certain to have all records. If the ISR is empty, only the last
/// leader is certain to have them. If the last leader is no longer eligible, the other eligible replicas are
/// the best choice left.
fn certainly_complete(state: &PartitionImage) -> NodeSet {
    if !state.isr.is_empty() {
        return NodeSet::new();
    }
    let last: NodeSet = state.elr.iter().filter(|replica| state.last_known_elr.contains(*replica)).collect();
    if last.is_empty() { state.elr.clone() } else { last }
}

/// Clears the eligible leader replicas and last known leaders of a topic, as Kafka does at every change of
/// `min.insync.replicas`: they were chosen by the old value (KAFKA-16540).
///
/// A partition with an empty ISR then has no leader until an unclean election. Either the topic's settings
/// permit it, or an operator requests it.
pub(super) fn forget_eligible(view: View<'_>, topic: TopicId) -> impl Iterator<Item = Record> {
    let enabled = view.keeps_eligible();
    let forget = |_: &PartitionImage| (NodeSet::new(), Some(NodeSet::new()));
    enabled.then(|| revise_eligible(view, topic, forget)).into_iter().flatten()
}

/// Changes the eligible leader replicas of each partition of a topic. Also changes the last known leader if
/// `to` returns one.
fn revise_eligible(
    view: View<'_>,
    topic: TopicId,
    to: impl Fn(&PartitionImage) -> (NodeSet, Option<NodeSet>),
) -> impl Iterator<Item = Record> {
    let partitions = view.image.topic(topic).map_or(&[][..], |topic| topic.partitions.as_slice());
    (0u32..).zip(partitions).filter_map(move |(number, state)| {
        let (elr, last_known_elr) = to(state);
        let change = PartitionChangeRecord {
            elr: (elr != state.elr).then_some(elr),
            last_known_elr: last_known_elr.filter(|last| *last != state.last_known_elr),
            ..PartitionChangeRecord::unchanged(TopicPartition::new(topic, number))
        };
        (!change.changes_nothing()).then_some(Record::PartitionChange(change))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controller::{decide::ControllerTask, fixture::Cluster};

    fn started_with(cluster: &mut Cluster, min_insync: Option<u32>) {
        cluster.config.min_insync_replicas = MinInsyncReplicas(min_insync);
        cluster.ask(ControllerTask::Activated);
    }

    fn on_a_broker_set_to(cluster: &Cluster, own: u32) -> u32 {
        cluster.image.min_insync_replicas(own, cluster.museum)
    }

    #[test]
    fn the_first_active_controller_sets_the_value_for_every_node() {
        let mut cluster = Cluster::of(0);
        started_with(&mut cluster, Some(2));
        assert_eq!(cluster.records.len(), 1);
        started_with(&mut cluster, Some(3));
        assert!(cluster.records.is_empty(), "the log has a value");
        assert_eq!((on_a_broker_set_to(&cluster, 1), on_a_broker_set_to(&cluster, 3)), (2, 2));
    }

    #[test]
    fn a_controller_writes_the_default_only_if_it_was_set() {
        let mut cluster = Cluster::of(0);
        started_with(&mut cluster, None);
        assert!(cluster.records.is_empty());
        assert_eq!(on_a_broker_set_to(&cluster, 2), 1);
        started_with(&mut cluster, Some(1));
        started_with(&mut cluster, Some(2));
        assert_eq!(on_a_broker_set_to(&cluster, 3), 1);
    }

    #[test]
    fn without_eligible_leader_replicas_each_broker_has_its_own_value() {
        let mut cluster = Cluster::of(0);
        cluster.config.eligible_leader_replicas_enable = false;
        started_with(&mut cluster, None);
        assert_eq!((on_a_broker_set_to(&cluster, 1), on_a_broker_set_to(&cluster, 3)), (1, 3));
        started_with(&mut cluster, Some(2));
        assert!(cluster.records.is_empty());
        cluster.config.eligible_leader_replicas_enable = true;
        started_with(&mut cluster, Some(2));
        assert_eq!((on_a_broker_set_to(&cluster, 1), on_a_broker_set_to(&cluster, 3)), (2, 2));
        cluster.config.eligible_leader_replicas_enable = false;
        started_with(&mut cluster, Some(3));
        assert_eq!(on_a_broker_set_to(&cluster, 1), 2, "the topic keeps its own value");
    }

    /// Trial f28eb1f wrote no value. Suppose its controllers used 2 and its brokers 1: broker-1 went on alone
    /// while broker-2 stayed eligible.
    #[cfg(feature = "museum")]
    #[test]
    fn in_a_log_without_a_value_only_the_last_leader_stays_eligible() {
        use crate::controller::fixture::{broker, set};
        let mut cluster = Cluster::of(3).planted(Bug::MinIsrPerNode);
        cluster.config.min_insync_replicas = MinInsyncReplicas(Some(2));
        let (led, left) = (cluster.topic("led", &[3, 2], &[]), cluster.topic("left", &[1, 2], &[]));
        [2, 1].into_iter().for_each(|nth| cluster.expire(nth));
        assert_eq!((&cluster.state(led).isr, &cluster.state(led).elr), (&set(&[3]), &set(&[2])));
        assert_eq!((&cluster.state(left).isr, &cluster.state(left).elr), (&set(&[]), &set(&[1, 2])));

        cluster.museum = Museum::CLOSED;
        started_with(&mut cluster, Some(2));
        assert_eq!((&cluster.state(led).isr, &cluster.state(led).elr), (&set(&[3]), &set(&[])));
        assert_eq!(cluster.state(left).elr, set(&[1]));
        cluster.beat(2).expect("the controller accepts the broker's heartbeat");
        assert_eq!(cluster.state(left).leader, None);
        cluster.beat(1).expect("the controller accepts the broker's heartbeat");
        assert_eq!(cluster.state(left).leader, Some(broker(1)));
    }
}
