//! The log of a follower ends inside the first batch of its leader.

use trial_model::units::NodeId;

use super::{Excuse, OnKafka};
use crate::{scene::Scene, state::Partition};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "failed_followers",
    is_bug: true,
    lasts: false,
    happens: "DeleteRecords moves the log start of a leader into a batch, and a follower with older records truncates to that offset",
    then: "the follower marks the partition as failed, and stays out of the ISR, which may then be too small for writes",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/follower-truncates-into-a-batch"),
};

impl Partition {
    fn has_failed_on(&self, node: NodeId) -> bool {
        let leader = self.truth.as_ref().and_then(|state| self.replica(state.leader?));
        let Some((own, leader)) = self.replica(node).zip(leader) else { return false };
        let batch = |offset| self.committed_log.at(offset);
        own.start < own.end
            && own.end <= leader.start
            && own.end.before().and_then(batch).is_some_and(|last| Some(last) == batch(own.end))
    }
}

impl Scene<'_> {
    /// Whether the follower on `node` copies no more: for this reason, a rewrite of offsets or a misread epoch.
    pub(crate) fn has_failed_follower(&self, partition: &Partition, node: NodeId) -> bool {
        self.grants(&EXCUSE, partition.has_failed_on(node))
            || self.stops_at_rewrite(partition, node)
            || self.keeps_truncating(partition, node)
    }

    /// Whether such followers leave too few replicas for `acks=all`.
    pub(super) fn lacks_failed_followers(&self, partition: &Partition) -> bool {
        let replicas = partition.truth.as_ref().map_or(&[][..], |state| &state.replicas);
        let failed = replicas.iter().filter(|node| self.has_failed_follower(partition, **node)).count();
        failed > 0 && replicas.len() - failed < partition.needed_insync()
    }
}
