//! A topic is created again while a group commits.

use trial_model::units::NodeId;

use super::{Excuse, OnKafka};
use crate::{scene::Scene, state::Partition};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "former_epochs",
    is_bug: true,
    lasts: false,
    happens: "a topic is deleted and created again while a group commits, and the committed offset has a leader epoch that the new topic has not reached",
    then: "the consumer reads nothing there while that offset is committed",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/commit-has-the-epoch-of-a-deleted-topic"),
};

impl Scene<'_> {
    /// Whether the client waits for a leader epoch that the partition has never had. It has learned that epoch from a
    /// committed offset of a deleted topic with the same name, and takes all true metadata for older.
    pub(crate) fn waits_for_former_epoch(&self, client: NodeId, partition: &Partition) -> bool {
        let heard = self.cluster.groups.heard.get(client, partition.id);
        self.grants(
            &EXCUSE,
            heard
                .zip(partition.truth.as_ref())
                .is_some_and(|((_, epoch), truth)| *epoch > truth.leader_epoch),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{event::Event, units::LeaderEpoch};
    use trial_trace::world_event::Phase;

    use crate::testing::*;

    #[test]
    fn a_consumer_that_waits_for_an_epoch_of_a_deleted_topic_is_excused() {
        let learned =
            |epoch| Event::MetadataLearned { partition: P, leader: None, epoch: LeaderEpoch(epoch) };
        for (epoch, reported) in [(1, 1), (2, 0)] {
            let mut bench = Bench::of("consumers_reach_the_end").begun();
            bench.say(C1, Event::Assigned { partitions: vec![P] }).say(C1, learned(epoch)).send(P1, 0);
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).phase(Phase::Settle).wait(5);
            assert_eq!(bench.unsettled().len(), reported, "epoch {epoch}");
        }
    }
}
