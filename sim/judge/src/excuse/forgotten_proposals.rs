//! A leader forgets that it has proposed a follower for the ISR, and the controller accepts the proposal.

use trial_model::{
    event::{PartitionState, ReplicaRole},
    units::{LeaderEpoch, NodeId, NodeSet, PartitionEpoch},
};

use super::{Excuse, KafkaBug, OnKafka};
use crate::judge::{
    findings::Finding,
    scene::Scene,
    state::{HighWatermarkAdvance, Partition},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "forgotten_proposals",
    is_bug: true,
    lasts: false,
    happens: "metadata repeats the partition epoch of a leader whose ISR expansion is in flight",
    then: "the leader may commit without that follower. If the follower is elected before it has caught up, acknowledged records are lost",
    ticket: "",
    on_kafka: OnKafka::Seen("kafka/leader-forgets-its-proposal"),
};

/// The follower of a forgotten proposal.
#[derive(Clone, Copy, Debug)]
pub struct ForgottenFollower {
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
    pub(crate) fn forgets_proposal(&mut self, leader: NodeId, based_on: PartitionEpoch, added: &NodeSet) {
        let Some(epoch) = self.replica(leader).map(|it| it.epoch) else { return };
        let follower =
            |node| ForgottenFollower { node, leader, epoch, based_on, is_unknown: true, is_passed: false };
        self.forgotten.extend(added.iter().map(follower));
    }

    /// A leader learns what has become of its proposals.
    pub(crate) fn adopts_isr(&mut self, leader: NodeId) {
        self.forgotten.iter_mut().filter(|it| it.leader == leader).for_each(|it| it.is_unknown = false);
    }

    /// The excuse ends if the controller has not added the follower, or has removed it again.
    pub(crate) fn keep_forgotten_in(&mut self, state: &PartitionState) {
        self.forgotten.retain(|it| {
            state.partition_epoch <= it.based_on || state.isr.contains(it.node) || state.elr.contains(it.node)
        });
    }

    /// It also ends with the first commit that should wait for the follower again, once the leader knows the outcome.
    pub(crate) fn pass_forgotten(&mut self, moved: &HighWatermarkAdvance) {
        let mut forgotten = std::mem::take(&mut self.forgotten);
        forgotten.retain(|it| it.is_unknown && it.epoch == moved.epoch);
        for it in &mut forgotten {
            let lacks = self.replica(it.node).is_none_or(|own| !own.holds(&self.committed_log, moved.to));
            it.is_passed = lacks && !moved.counted.contains(it.node);
        }
        self.forgotten = forgotten;
    }

    /// `node` begins to lead. Returns the former leader if that has committed without it, or still may.
    pub(crate) fn take_forgotten(&mut self, node: NodeId) -> Option<NodeId> {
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
}

impl Scene<'_> {
    /// Whether a leader that had forgotten `node` has committed the newest records without it.
    pub(crate) fn has_passed_forgotten(&self, partition: &Partition, node: NodeId) -> bool {
        self.grants(&EXCUSE, partition.forgotten.iter().any(|it| it.node == node && it.is_passed))
    }

    /// The records that the election of such a follower has lost.
    pub(super) fn forgotten_proposal_of(&self, partition: &Partition) -> Option<KafkaBug> {
        let mut losses = partition.losses.iter().filter(|it| it.from < it.to || it.strayed.is_some());
        let (loss, former) = losses.find_map(|it| Some((it, it.forgotten_by?)))?;
        let broker = loss.by.node;
        Some(KafkaBug {
            finding: Finding::KafkaElectsLaggingReplica,
            partition: partition.id,
            offset: Some(loss.from),
            what: format!(
                "{broker} leads {} without all committed records",
                self.cluster.called(partition.id)
            ),
            why: format!("{former} had proposed {broker} for the ISR, forgot that, and committed without it"),
            is_seen: true,
        })
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        units::{LeaderEpoch, PartitionEpoch},
    };

    use crate::judge::testing::*;

    /// Broker 1 has the ISR {1, 3}, and forgets that it has proposed broker 2.
    fn forgetful(check: &'static str) -> Bench {
        let mut bench = Bench::of(check).begun();
        bench.shrink(1, 1, &[1, 3]);
        let truth = bench.judge.cluster().partition(P).and_then(|it| it.truth.as_ref());
        let (partition_epoch, from, to) = (truth.unwrap().partition_epoch, set(&[1, 3]), set(&[1, 2, 3]));
        bench.say(b(1), Event::IsrProposalForgotten { partition: P, partition_epoch, from, to });
        bench
    }

    #[test]
    fn only_the_forgotten_follower_may_lack_records_while_it_is_not_counted() {
        for (has, counted, fired) in [(3, &[1, 3][..], 0), (2, &[1, 2], 1), (3, &[1, 2, 3], 1)] {
            let mut bench = forgetful("candidates_have_all_committed");
            bench.expand(1, 1, &[1, 2, 3]).replicated(0, 1, 7, &[has]).hw(1, 1, 1, counted);
            assert_eq!(bench.fired(), fired, "{counted:?}");
        }
    }

    #[test]
    fn a_later_expansion_is_not_excused() {
        for is_later in [false, true] {
            let mut bench = forgetful("candidates_have_all_committed");
            bench.replicated(0, 1, 7, &[3]).hw(1, 1, 1, &[1, 3]);
            if is_later {
                bench.shrink(1, 1, &[1]);
            }
            assert_eq!(bench.expand(1, 1, &[1, 2]).fired(), u64::from(is_later));
        }
    }

    #[test]
    fn the_excuse_ends_when_the_leader_learns_the_isr() {
        let mut bench = forgetful("maximal_isr_covers_isr");
        bench.expand(1, 1, &[1, 2, 3]).replicated(0, 1, 7, &[3]).hw(1, 1, 1, &[1, 3]);
        assert_eq!(bench.fired(), 0);
        let (epoch, partition_epoch) = (LeaderEpoch(1), PartitionEpoch(3));
        bench.say(b(1), Event::IsrAdopted { partition: P, epoch, partition_epoch, isr: set(&[1, 2, 3]) });
        assert_eq!(bench.replicated(1, 1, 8, &[3]).hw(1, 1, 2, &[1, 3]).fired(), 1);
    }
}
