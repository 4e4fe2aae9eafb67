//! Which replicas are in the ISR, and which join or leave it (KIP-497, KIP-841, KIP-903).
//!
//! The leader proposes a change here, and the controller decides in `controller/alter_partition.rs`. Until the
//! controller's response arrives, the leader does not know which ISR is in force. So it works with the union of
//! the confirmed and the proposed ISR: the maximal ISR.

use core::time::Duration;

use super::leader::{Leader, RemoteReplica};
use crate::{
    museum::{Bug, Museum},
    time::Instant,
    units::{NodeSet, Offset, PartitionEpoch},
};

/// The in-sync replicas as the leader knows them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Isr {
    committed: NodeSet,
    proposed: Option<NodeSet>,
    maximal: NodeSet,
    is_forgotten: bool,
}

impl Isr {
    /// The ISR that the controller has confirmed, without a proposal.
    pub fn confirmed(committed: NodeSet) -> Isr {
        Isr { maximal: committed.clone(), proposed: None, is_forgotten: false, committed }
    }

    /// The ISR that the controller has confirmed.
    pub fn committed(&self) -> &NodeSet {
        &self.committed
    }

    /// The proposed ISR that the controller has not answered yet.
    pub fn proposed(&self) -> Option<&NodeSet> {
        self.proposed.as_ref()
    }

    /// The union of the confirmed and the proposed ISR. The high watermark waits for all of these, because
    /// the controller may have accepted the proposal already.
    pub fn maximal(&self) -> &NodeSet {
        &self.maximal
    }

    /// Whether the proposal is still in flight, but no longer part of the maximal ISR.
    pub(crate) fn is_forgotten(&self) -> bool {
        self.is_forgotten
    }

    /// Takes the proposal out of the maximal ISR, and returns it. Its request still keeps other proposals back.
    pub(super) fn forget(&mut self) -> Option<NodeSet> {
        let proposed = self.proposed.clone().filter(|_| !self.is_forgotten)?;
        (self.maximal, self.is_forgotten) = (self.committed.clone(), true);
        Some(proposed)
    }

    fn propose(&mut self, isr: NodeSet) {
        self.is_forgotten = false;
        self.maximal = self.committed.union(&isr);
        self.proposed = Some(isr);
    }
}

/// What a leader has done with an ISR from the controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Adoption {
    /// The leader uses it now.
    Adopted,
    /// It is older than the leader's, and was ignored.
    Stale,
}

impl Leader {
    /// The ISR to propose if `replica` may join it, otherwise `None`.
    ///
    /// The follower must have everything below the high watermark and everything from before this leader
    /// epoch. It must also be `eligible`: its broker is not fenced and not shutting down, and it fetches with
    /// the broker epoch of its current registration. Only one proposal is made at a time.
    pub fn propose_expand(
        &self,
        replica: &RemoteReplica,
        high_watermark: Offset,
        eligible: impl Fn(&RemoteReplica) -> bool,
        museum: Museum,
    ) -> Option<NodeSet> {
        if self.has_proposal_in_flight(museum) || self.isr.committed.contains(replica.id) {
            return None;
        }
        let end = replica.log_end?;
        // After an election, the high watermark here may be lower than the previous leader's. Suppose records
        // up to 10 were committed, but the high watermark of this new leader is still 8. A follower whose log
        // ends at 8 lacks committed records and must not become electable.
        //
        // BUG(isr-expand-before-epoch-start, KAFKA-7128): lets a follower join that has reached the high
        // watermark but not the start of this leader epoch.
        let has_old_epochs = museum.has(Bug::IsrExpandBeforeEpochStart) || end >= self.epoch_start;
        if end < high_watermark || !has_old_epochs {
            return None;
        }
        // BUG(fenced-broker-joins-isr, KAFKA-13916): adds followers on brokers that are fenced or shutting
        // down.
        if !museum.has(Bug::FencedBrokerJoinsIsr) && !eligible(replica) {
            return None;
        }
        Some(self.isr.committed.with(replica.id))
    }

    /// The ISR to propose without the followers that have lagged behind `log_end` for longer than `max_lag`.
    /// `None` if no follower lags, or if a proposal is in flight.
    pub fn propose_shrink(
        &self,
        log_end: Offset,
        now: Instant,
        max_lag: Duration,
        museum: Museum,
    ) -> Option<NodeSet> {
        if self.has_proposal_in_flight(museum) {
            return None;
        }
        let lagging = |replica: &&RemoteReplica| {
            self.isr.committed.contains(replica.id) && !replica.is_caught_up(log_end, now, max_lag)
        };
        let out: NodeSet = self.remotes().iter().filter(lagging).map(|replica| replica.id).collect();
        if out.is_empty() { None } else { Some(self.isr.committed.minus(&out)) }
    }

    /// Whether a proposal is in flight, so that no other may be made.
    fn has_proposal_in_flight(&self, museum: Museum) -> bool {
        // BUG(alterpartition-inflight-cleared, KAFKA-12686): makes another proposal before the first is
        // answered.
        self.isr.proposed.is_some() && !museum.has(Bug::AlterpartitionInflightCleared)
    }

    /// Notes that `isr` has been proposed.
    pub fn proposed(&mut self, isr: NodeSet, museum: Museum) {
        assert!(
            !self.has_proposal_in_flight(museum),
            "a leader has at most one AlterPartition request in flight"
        );
        assert!(isr.contains(self.me()), "a leader must propose an ISR that contains itself");
        self.isr.propose(isr);
    }

    /// Takes over an ISR from the controller, unless it is older than the current one.
    pub fn adopt(&mut self, isr: NodeSet, partition_epoch: PartitionEpoch) -> Adoption {
        if partition_epoch < self.partition_epoch {
            return Adoption::Stale;
        }
        self.partition_epoch = partition_epoch;
        self.isr = Isr::confirmed(isr);
        Adoption::Adopted
    }

    /// The controller has refused the proposal: the confirmed ISR stays in force.
    pub fn abandon_proposal(&mut self) {
        self.isr = Isr::confirmed(self.isr.committed.clone());
    }

    /// Whether the ISR has fewer than [`effective_min_isr`](Self::effective_min_isr) members.
    pub fn is_under_min_isr(&self, min_isr: u32) -> bool {
        self.isr.committed.len() < self.effective_min_isr(min_isr)
    }

    /// `min.insync.replicas`, but not more than the number of replicas.
    pub fn effective_min_isr(&self, min_isr: u32) -> usize {
        (min_isr as usize).min(self.remotes().len() + 1)
    }
}

/// A set of brokers, by number.
#[cfg(test)]
pub(super) fn nodes<const N: usize>(ids: [u32; N]) -> NodeSet {
    ids.into_iter().map(crate::units::NodeId::broker).collect()
}

#[cfg(test)]
mod tests {
    use super::{super::leader::tests::leader, *};
    use crate::units::{LeaderEpoch, NodeId};

    const LAG: Duration = Duration::from_secs(30);

    #[test]
    fn a_follower_joins_only_with_everything_from_earlier_epochs() {
        let mut leader = leader([1, 2], Offset(10), LeaderEpoch(5));
        leader.fetched_for_test(3, Offset(8), Instant(1), Offset(10));
        let remote = leader.remote(NodeId(3)).expect("the leader knows the replica");
        let all = |_: &RemoteReplica| true;
        assert_eq!(leader.propose_expand(remote, Offset(8), all, Museum::CLOSED), None);
        #[cfg(feature = "museum")]
        assert_eq!(
            leader.propose_expand(
                remote,
                Offset(8),
                all,
                Museum::CLOSED.with(Bug::IsrExpandBeforeEpochStart)
            ),
            Some(nodes([1, 2, 3]))
        );
        leader.fetched_for_test(3, Offset(10), Instant(2), Offset(10));
        let remote = leader.remote(NodeId(3)).expect("the leader knows the replica");
        assert_eq!(leader.propose_expand(remote, Offset(8), all, Museum::CLOSED), Some(nodes([1, 2, 3])));
        assert_eq!(leader.propose_expand(remote, Offset(8), |_| false, Museum::CLOSED), None);
    }

    #[test]
    fn a_lagging_follower_is_proposed_for_removal_once() {
        let mut leader = leader([1, 2, 3], Offset(0), LeaderEpoch(1));
        leader.fetched_for_test(2, Offset(4), Instant(5), Offset(4));
        let late = Instant(5) + LAG;
        // Broker 3 has never fetched, so it was last caught up when the epoch began.
        assert_eq!(leader.propose_shrink(Offset(4), late, LAG, Museum::CLOSED), Some(nodes([1, 2])));
        leader.proposed(nodes([1, 2]), Museum::CLOSED);
        assert_eq!(leader.propose_shrink(Offset(4), late, LAG, Museum::CLOSED), None);
        assert_eq!(leader.isr.maximal(), &nodes([1, 2, 3]));
        assert_eq!(leader.adopt(nodes([1, 2]), PartitionEpoch(1)), Adoption::Adopted);
        assert_eq!(leader.isr.maximal(), &nodes([1, 2]));
    }

    #[test]
    fn an_older_isr_is_not_adopted() {
        let mut leader = leader([1, 2, 3], Offset(0), LeaderEpoch(1));
        assert_eq!(leader.adopt(nodes([1, 2]), PartitionEpoch(7)), Adoption::Adopted);
        assert_eq!(leader.adopt(nodes([1, 2, 3]), PartitionEpoch(6)), Adoption::Stale);
        assert_eq!(leader.isr.committed(), &nodes([1, 2]));
    }

    #[test]
    fn min_isr_is_limited_by_the_number_of_replicas() {
        let leader = leader([1, 2], Offset(0), LeaderEpoch(1));
        assert!(!leader.is_under_min_isr(2));
        assert!(leader.is_under_min_isr(3));
        assert_eq!(leader.effective_min_isr(9), 3);
    }
}
