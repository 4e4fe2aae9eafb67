//! A reassignment removes a replica, and its broker stays in the ELR.

use trial_model::{
    event::{Event, PartitionState},
    time::Instant,
    units::{NodeId, NodeSet},
};

use super::{Excuse, KafkaBug, OnKafka};
use crate::judge::{
    findings::Finding,
    scene::Scene,
    state::{Cluster, Partition},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "removed_replicas",
    is_bug: true,
    lasts: true,
    happens: "a reassignment ends or is cancelled, and without the replicas that go the ISR is smaller than `min.insync.replicas`. Then the members of the ISR crash",
    then: "the brokers that went are still in the ELR, so the last known leader does not lead again. The partition has no leader until an unclean election, or until they crash, too. If such a broker gets the replica back, it may be elected with an empty log",
    ticket: "KIP-966",
    on_kafka: OnKafka::Seen("regressions/move-to-one-replica-then-a-crash"),
};

/// What a partition's ELR has of brokers whose replicas were deleted.
#[derive(Clone, Debug, Default)]
pub struct RemovedReplicas {
    /// The members of the ELR whose replicas were removed, even if they have a new one.
    pub(crate) eligible: NodeSet,
    /// All brokers that have ever had a replica.
    pub(crate) were_replicas: NodeSet,
    /// The brokers whose replicas the last cancellation has removed.
    cancelled: NodeSet,
    /// The last such member that was elected.
    pub(crate) elected: Option<NodeId>,
    /// Since when the partition has no leader.
    leaderless_since: Option<Instant>,
}

impl RemovedReplicas {
    /// Takes the next state of the partition. Returns whether it elects a broker whose replica was deleted.
    pub(crate) fn apply(&mut self, at: Instant, state: &PartitionState) -> bool {
        let elected = state.leader.filter(|leader| self.eligible.contains(*leader));
        let is_removed = |node: &NodeId| self.eligible.contains(*node) || !state.replicas.contains(node);
        self.eligible = state.elr.iter().filter(is_removed).collect();
        self.were_replicas = self.were_replicas.iter().chain(state.replicas.iter().copied()).collect();
        self.elected = elected.or(self.elected);
        self.leaderless_since = state.leader.is_none().then(|| self.leaderless_since.unwrap_or(at));
        elected.is_some()
    }
}

impl Partition {
    /// Notes the replicas that a cancellation removes. `replicas` are those after the end of its move.
    pub(crate) fn ends_move_with(&mut self, replicas: &[NodeId]) {
        let added = self.moving.iter().flat_map(|it| it.adding.iter());
        self.removed.cancelled = added.filter(|it| !replicas.contains(it)).collect();
    }

    /// Whether it has no leader, and only brokers without its records in the ELR.
    pub(super) fn waits_for_removed_replica(&self) -> bool {
        !self.removed.eligible.is_empty()
            && !self.rules.stays_unclean()
            && !self.deleted
            && self.removed.leaderless_since.is_some()
            && self.candidates().next().is_none()
    }

    /// `orders-0 has no leader since 26.0s`, if that is so.
    pub(super) fn without_leader(&self, cluster: &Cluster) -> Option<String> {
        let since = self.removed.leaderless_since?;
        Some(format!("{} has no leader since {since}s, and will get none", cluster.called(self.id)))
    }
}

/// Whether an event leaves a broker in the ELR that has no replica.
pub(crate) fn keeps_removed_replica(event: &Event) -> bool {
    let (Event::LeaderElected { state, .. }
    | Event::IsrShrunk { state, .. }
    | Event::PartitionChanged { state, .. }) = event
    else {
        return false;
    };
    state.elr.iter().any(|it| !state.replicas.contains(&it))
}

impl Scene<'_> {
    pub(super) fn removed_replica_of(&self, partition: &Partition) -> Option<KafkaBug> {
        let broker =
            partition.removed.eligible.iter().next().filter(|_| partition.waits_for_removed_replica())?;
        let is_seen = partition.removed.cancelled.contains(broker);
        let by = if is_seen { "a cancelled move" } else { "a move" };
        Some(KafkaBug {
            finding: Finding::KafkaElectsNoLeader,
            partition: partition.id,
            offset: None,
            what: partition.without_leader(self.cluster)?,
            why: format!(
                "{by} took the replica from {broker}, and left it in the ELR. The last known leader may lead only if the ELR is empty. An unclean election ends the wait"
            ),
            is_seen,
        })
    }

    pub(super) fn removed_leader_of(&self, partition: &Partition) -> Option<KafkaBug> {
        let broker = partition.removed.elected?;
        let loss = partition.losses.iter().find(|loss| loss.by.node == broker)?;
        Some(KafkaBug {
            finding: Finding::KafkaElectsEmptyReplica,
            partition: partition.id,
            offset: Some(loss.from),
            what: format!(
                "{broker} leads {} without its committed records",
                self.cluster.called(partition.id)
            ),
            why: format!(
                "a move took the replica from {broker}, and left it in the ELR. Another move gave it an empty one"
            ),
            is_seen: false,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{judge::testing::*, trace::world_event::Phase};

    #[test]
    fn a_write_may_wait_only_while_the_elr_has_nothing_but_removed_replicas() {
        for (elr, open) in [(&[3][..], 0), (&[2, 3], 1), (&[], 1)] {
            let mut bench = Bench::of("writes_complete").begun();
            let state =
                PartitionState { replicas: vec![b(1), b(2)], elr: set(elr), ..bench.state(None, 2, &[]) };
            let (state, at) = (Box::new(state), bench.next_record());
            bench.say(c(1), Event::PartitionChanged { partition: P, state, at, active: true });
            bench.phase(Phase::Settle).send(P1, 0).wait(10);
            assert_eq!(bench.unsettled().len(), open, "the ELR is {elr:?}");
        }
    }
}
