//! The followers that a leader has proposed for the ISR and then forgotten. Their election may lose committed records.

use trial_model::{
    event::{PartitionState, ReplicaRole},
    units::{LeaderEpoch, NodeId, NodeSet, PartitionEpoch},
};

use super::{HighWatermarkAdvance, Partition};

/// The follower of a forgotten proposal.
#[derive(Clone, Copy, Debug)]
pub(super) struct ForgottenFollower {
    node: NodeId,
    leader: NodeId,
    epoch: LeaderEpoch,
    /// The partition epoch that the proposal is based on.
    based_on: PartitionEpoch,
    /// Whether the leader has adopted no newer ISR since.
    is_unknown: bool,
    /// Whether the leader has committed records meanwhile that the follower lacked.
    is_passed: bool,
}

impl Partition {
    /// A leader forgets that it has proposed to add these followers.
    pub(super) fn forgets_proposal(&mut self, leader: NodeId, based_on: PartitionEpoch, added: &NodeSet) {
        let Some(epoch) = self.replica(leader).map(|it| it.epoch) else { return };
        let follower =
            |node| ForgottenFollower { node, leader, epoch, based_on, is_unknown: true, is_passed: false };
        self.forgotten.extend(added.iter().map(follower));
    }

    /// A leader learns what has become of its proposals.
    pub(super) fn adopts_isr(&mut self, leader: NodeId) {
        self.forgotten.iter_mut().filter(|it| it.leader == leader).for_each(|it| it.is_unknown = false);
    }

    /// The excuse ends if the controller has not added the follower, or has removed it again.
    pub(super) fn keep_forgotten_in(&mut self, state: &PartitionState) {
        self.forgotten.retain(|it| {
            state.partition_epoch <= it.based_on || state.isr.contains(it.node) || state.elr.contains(it.node)
        });
    }

    /// It also ends with the first commit that should wait for the follower again, once the leader knows the outcome.
    pub(super) fn pass_forgotten(&mut self, moved: &HighWatermarkAdvance) {
        let mut forgotten = std::mem::take(&mut self.forgotten);
        forgotten.retain(|it| it.is_unknown && it.epoch == moved.epoch);
        for it in &mut forgotten {
            let lacks = self.replica(it.node).is_none_or(|own| !own.holds(&self.committed_log, moved.to));
            it.is_passed = lacks && !moved.counted.contains(it.node);
        }
        self.forgotten = forgotten;
    }

    /// `node` begins to lead. Returns the former leader if that has committed without it, or still may.
    pub(super) fn take_forgotten(&mut self, node: NodeId) -> Option<NodeId> {
        let may_pass = |it: &ForgottenFollower| {
            let leader = self.replica(it.leader).filter(|_| it.is_unknown);
            leader.is_some_and(|own| own.role == Some(ReplicaRole::Leader) && own.epoch == it.epoch)
        };
        let found =
            self.forgotten.iter().find(|it| it.node == node && (it.is_passed || may_pass(it))).copied();
        self.forgotten.retain(|it| it.node != node);
        found.map(|it| it.leader)
    }

    /// Whether the leader of `epoch` has forgotten `node`, but has committed only records that `node` has.
    pub(crate) fn is_forgotten_without_harm(&self, epoch: LeaderEpoch, node: NodeId) -> bool {
        self.forgotten.iter().any(|it| (it.node, it.epoch) == (node, epoch) && it.is_unknown && !it.is_passed)
    }

    /// Whether a leader that had forgotten `node` has committed the newest records without it.
    pub(crate) fn has_passed_forgotten(&self, node: NodeId) -> bool {
        self.forgotten.iter().any(|it| it.node == node && it.is_passed)
    }
}
