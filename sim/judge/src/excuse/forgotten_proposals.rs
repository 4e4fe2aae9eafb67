//! A leader forgets that it has proposed a follower for the ISR, and the controller accepts the proposal.

use trial_model::units::NodeId;

use super::{Excuse, KafkaBug, OnKafka};
use crate::{findings::Finding, scene::Scene, state::Partition};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "forgotten_proposals",
    is_bug: true,
    lasts: false,
    happens: "metadata repeats the partition epoch of a leader whose ISR expansion is in flight",
    then: "the leader may commit without that follower. If the follower is elected before it has caught up, acknowledged records are lost",
    ticket: "",
    on_kafka: OnKafka::Seen("kafka/leader-forgets-its-proposal"),
};

impl Scene<'_> {
    /// Whether a leader that had forgotten `node` has committed the newest records without it.
    pub(crate) fn has_passed_forgotten(&self, partition: &Partition, node: NodeId) -> bool {
        self.grants(&EXCUSE, partition.has_passed_forgotten(node))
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

    use crate::testing::*;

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
