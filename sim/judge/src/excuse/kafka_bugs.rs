//! The bugs of Kafka that have done harm in a run. No check fails because of them, but the report tells them.

use trial_model::units::{Offset, TopicPartition};

use crate::{findings::Finding, scene::Scene};

/// A promise that Kafka has broken in one partition.
pub(crate) struct KafkaBug {
    /// The kind of harm.
    pub(crate) finding: Finding,
    /// The partition.
    pub partition: TopicPartition,
    /// The first record that shows it, if one does.
    pub(crate) offset: Option<Offset>,
    /// The harm: `orders-0 has no leader since 26.0s, although its replicas run`.
    pub(crate) what: String,
    /// How Kafka comes to do it.
    pub(crate) why: String,
    /// Whether this case was seen on Apache Kafka 4.3.1. The others follow from its source.
    pub(crate) is_seen: bool,
}

impl Scene<'_> {
    /// All of them at the end of a run, the worst kinds first.
    pub(crate) fn kafka_bugs(&self) -> Vec<KafkaBug> {
        let partitions = || self.cluster.partitions.iter().filter(|it| !it.deleted);
        let mut all: Vec<KafkaBug> = partitions().filter_map(|it| self.removed_leader_of(it)).collect();
        all.extend(partitions().filter_map(|it| self.forgotten_proposal_of(it)));
        all.extend(
            partitions().filter_map(|it| self.removed_replica_of(it).or_else(|| self.lost_leader_of(it))),
        );
        all.extend(self.renumbered_records());
        all.extend(partitions().filter_map(|it| self.replaced_move_of(it)));
        all
    }
}
