//! A topic is deleted and created again while clients use it.

use trial_model::units::{NodeId, Offset, TopicId, TopicPartition};

use super::{Excuse, OnKafka};
use crate::{
    history::SentRecord,
    scene::Scene,
    state::{Cluster, Partition},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "same_names",
    is_bug: false,
    lasts: true,
    happens: "a topic is deleted, or created again with the same name, while clients use it",
    then: "clients know it by its name, and take responses about one topic for the other: positions, ends and committed offsets",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/commit-has-the-epoch-of-a-deleted-topic"),
};

impl Cluster {
    /// Whether the topic's name may mean another topic, too: it was deleted, or another topic has had the same name.
    /// Clients that know topics only by name may confuse them.
    pub(crate) fn is_ambiguous(&self, topic: TopicId) -> bool {
        self.is_deleted(topic) || self.is_name_deleted(topic) || self.has_namesake(topic)
    }
}

impl Scene<'_> {
    /// Takes the answer of [`MovesByName::was_moved`], or another sign of the same.
    pub(crate) fn confuses_topics(&self, is_confused: bool) -> bool {
        self.grants(&EXCUSE, is_confused)
    }

    /// Whether clients may confuse this topic with another one of its name.
    pub(crate) fn is_ambiguous(&self, topic: TopicId) -> bool {
        self.grants(&EXCUSE, self.cluster.is_ambiguous(topic))
    }

    /// Whether a client may have `offset`, or a higher one, from another topic of the same name: that one was so long.
    pub(crate) fn may_be_of_namesake(&self, id: TopicPartition, offset: Offset) -> bool {
        let name = |it: TopicPartition| (self.cluster.topic_name(it.topic), it.partition);
        let reaches = |other: &Partition| {
            other.id != id
                && name(other.id) == name(id)
                && (offset <= other.high_watermark || other.regime.is_some() || other.has_lost_records())
        };
        (self.cluster.is_deleted(id.topic)
            || offset == Offset::ZERO
            || self.cluster.partitions.iter().any(reaches))
            && self.is_ambiguous(id.topic)
    }

    /// Whether a consumer may skip the record at `offset`, because it has one position for all topics of the same name.
    ///
    /// A stale broker may serve the deleted topic, even with an empty batch that compaction left there. The position
    /// then moves on, and the consumer skips records of the new topic.
    pub(crate) fn excuses_skip_of(&self, id: TopicPartition, offset: Offset) -> bool {
        self.cluster.has_namesake(id.topic) && self.may_be_of_namesake(id, offset.next())
    }

    /// Whether a record was acknowledged in the former topic of the same name, which is gone: no leader of the new topic
    /// had begun. Before `transaction.version` 2 a transactional producer names only the topic, and not its id.
    pub(crate) fn went_to_former_topic(&self, partition: &Partition, sent: &SentRecord) -> bool {
        self.excuses_offset_in_namesake(partition.id.topic, sent)
            && partition.leaderships.first().is_none_or(|first| first.at > sent.told)
    }

    /// Whether the producer may have been told an offset in another topic of the same name. Before
    /// `transaction.version` 2 a transactional producer names only the topic, and not its id.
    pub(crate) fn excuses_offset_in_namesake(&self, topic: TopicId, sent: &SentRecord) -> bool {
        self.grants(
            &EXCUSE,
            self.setup.old_transactions && sent.transaction.is_some() && self.cluster.has_namesake(topic),
        )
    }
}

/// The consumers whose position was moved in a topic that they may confuse with another one.
///
/// A consumer has one position for a topic name. After a topic was deleted and created again, a broker with old
/// metadata may send the consumer back to the old topic, or move its position there.
#[derive(Default)]
pub(crate) struct MovesByName {
    /// An entry is removed when the consumer next reads this partition of either topic.
    moved: Vec<(NodeId, TopicPartition)>,
}

impl MovesByName {
    /// The position of the current node was moved.
    pub(crate) fn moved(&mut self, scene: Scene<'_>, partition: TopicPartition) {
        if scene.cluster.is_ambiguous(partition.topic) {
            self.moved.push((scene.node, partition));
        }
    }

    /// Whether the consumer's position was moved in another topic of the same name since it last read the partition.
    /// Forgets these moves.
    pub(crate) fn was_moved(&mut self, scene: Scene<'_>, of: TopicPartition) -> bool {
        if self.moved.is_empty() {
            return false;
        }
        let name = |it: TopicPartition| (scene.cluster.topic_name(it.topic), it.partition);
        let mut elsewhere = false;
        self.moved.retain(|(node, at)| {
            let here = *node == scene.node && name(*at) == name(of);
            elsewhere |= here && at.topic != of.topic;
            !here
        });
        elsewhere
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, RecordTag, SeekReason},
        units::{Offset, TopicId, TopicPartition},
    };

    use crate::testing::*;

    fn three_read() -> Bench {
        let mut bench = Bench::of("no_skipped_records");
        bench.send(P1, 0).send(P1, 1).send(P1, 2);
        bench.read(C9, 0, P1, 0).read(C9, 1, P1, 1).read(C9, 2, P1, 2);
        bench
    }

    #[test]
    fn a_topic_that_was_created_again_is_not_judged() {
        for (again, fired) in [(true, 0), (false, 1)] {
            let mut bench = three_read();
            bench.named("orders").deleted();
            if again {
                let (topic, name) = (TopicId(99), "orders".into());
                bench.say(c(1), Event::TopicCreated { topic, name, at: Offset(90), active: true });
            }
            bench.read(C1, 0, P1, 0).read(C1, 2, P1, 2).finish();
            assert_eq!(bench.fired(), fired);
        }
    }

    /// Suppose `orders` was deleted and created again. The consumer's position is moved in the new topic. A broker that
    /// does not know the new topic yet then serves this position from the old one.
    #[test]
    fn a_move_in_another_topic_of_the_same_name_excuses_one_read() {
        let other = TopicPartition { topic: TopicId(77), ..P };
        for (moved_in, again, fired) in
            [(Some(other), 1, 0), (Some(other), 2, 1), (Some(P), 1, 0), (None, 1, 1)]
        {
            let mut bench = Bench::of("reads_never_go_back");
            bench.named("orders").send(P1, 0).read(C1, 0, P1, 0);
            bench.say(
                c(1),
                Event::TopicCreated {
                    topic: other.topic,
                    name: "orders".into(),
                    at: Offset(50),
                    active: true,
                },
            );
            if let Some(partition) = moved_in {
                let (from, to, why) = (Some(Offset(1)), Offset(0), SeekReason::Truncated);
                bench.say(C1, Event::PositionMoved { partition, from, to, why });
            }
            for _ in 0..again {
                bench.read(C1, 0, P1, 0);
            }
            assert_eq!(bench.fired(), fired, "{moved_in:?}");
        }
    }

    /// The client asked by name, and the answer may be about the deleted topic of that name.
    #[test]
    fn end_offsets_of_a_deleted_topic_are_not_judged() {
        let mut bench = Bench::of("end_offsets_never_decrease");
        bench.named("orders").say(C1, listed(9, true)).deleted().say(C1, listed(0, true));
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn the_copy_in_a_deleted_topic_may_have_another_offset() {
        for (name, fired) in [("orders", 0), ("clicks", 1)] {
            let mut bench = Bench::of("acked_offset_holds_the_record");
            let again = TopicPartition::new(TopicId(99), P.partition);
            let (topic, name) = (again.topic, name.into());
            bench.named("orders").send(P1, 0);
            bench.say(c(1), Event::TopicCreated { topic, name, at: Offset(90), active: true });
            bench
                .say(P1, Event::RecordAcked { tag: RecordTag(0), partition: again, offset: Some(Offset(0)) });
            bench.read(C1, 4, P1, 0);
            assert_eq!(bench.fired(), fired);
        }
    }

    /// The deleted topic had two records.
    #[test]
    fn an_end_offset_is_not_of_a_namesake_that_was_shorter() {
        for (told, fired) in [(2, 0), (3, 1)] {
            let mut bench = Bench::of("end_offsets_never_decrease").begun();
            bench.named("orders").replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 8, &[2, 3]);
            bench.hw(1, 1, 2, &[1, 2, 3]).deleted();
            let partition = TopicPartition::new(TopicId(99), P.partition);
            let (topic, name) = (partition.topic, "orders".into());
            bench.say(c(1), Event::TopicCreated { topic, name, at: Offset(90), active: true });
            for (asked_after, end) in [(0, 9), (1, told)] {
                let offset = Some(Offset(end));
                bench.say(C1, Event::OffsetListed { partition, latest: true, offset, asked_after });
            }
            assert_eq!(bench.fired(), fired, "the end goes back to {told}");
        }
    }
}
