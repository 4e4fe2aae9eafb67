//! Partitions that will take no records again, and the clients that need them. Several excuses lead there.

use trial_model::units::NodeId;

use super::{
    late_eligible_leaders::{self, WithoutLastLeader},
    removed_replicas::{self, Removals},
};
use crate::{history::SendOutcome, scene::Scene, state::Partition};

impl Scene<'_> {
    /// Whether a partition takes no records with `acks=all`, and Kafka will not mend that before the run ends.
    pub(crate) fn is_stranded(&self, partition: &Partition) -> bool {
        let lacks_isr =
            || partition.truth.as_ref().is_some_and(|it| it.isr.len() < partition.needed_insync());
        !partition.deleted
            && (self.grants(&removed_replicas::EXCUSE, self.waits_for_removed_replica(partition))
                || self.grants(&late_eligible_leaders::EXCUSE, self.has_lost_last_candidate(partition))
                || self.waits_for_shut_out(partition.id)
                || self.is_stranded_by_damage(partition)
                || lacks_isr() && self.lacks_failed_followers(partition)
                || lacks_isr() && self.is_copied_slowly(partition.id))
    }

    /// Whether a partition has no leader because of a bug of Kafka, whether or not that is excused.
    pub(crate) fn gets_no_leader(&self, partition: &Partition) -> bool {
        partition.truth.as_ref().is_some_and(|it| it.leader.is_none())
            && Scene { hearing: None, ..*self }.is_stranded(partition)
    }

    /// Whether a client needs a stranded partition: its coordinator is there, or its records wait for it. These hold up its
    /// transaction, and fill its memory.
    pub(super) fn needs_stranded_partition(&self, node: NodeId) -> bool {
        let Some(client) = self.setup.client(node) else { return false };
        let is_needed = |partition: &Partition| match self.cluster.topic_name(partition.id.topic) {
            Some("__consumer_offsets") => client.member.as_ref().is_some_and(|member| {
                self.cluster
                    .groups
                    .group(&member.group)
                    .is_none_or(|group| group.coordinator.0 == partition.id)
            }),
            Some("__transaction_state") => {
                client.transactions.is_some()
                    && self.transactional_id_of(node).is_none_or(|it| it.by == partition.id)
            }
            _ => self.history.place_of(partition.id).is_some_and(|place| {
                let last = self.history.records.iter().rfind(|sent| (sent.node, sent.place) == (node, place));
                last.is_some_and(|sent| sent.outcome != SendOutcome::Acked || sent.transaction.is_some())
            }),
        };
        self.may_have_stranded_partitions()
            && self.cluster.partitions.iter().any(|it| self.is_stranded(it) && is_needed(it))
    }

    /// Every client asks often, and a cluster may have thousands of partitions.
    fn may_have_stranded_partitions(&self) -> bool {
        self.is_over()
            || self.state::<Removals>().has_any
            || !self.state::<WithoutLastLeader>().0.is_empty()
            || self.cluster.brokers().any(|(_, broker)| broker.is_shut_out())
    }
}
