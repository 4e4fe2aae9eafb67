//! A topic is created again while a batch for the deleted one is in flight.

use trial_model::units::{NodeId, TopicPartition};

use super::{Excuse, OnKafka};
use crate::{
    history::{SendOutcome, SentRecord},
    scene::Scene,
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "orphaned_batches",
    is_bug: false,
    lasts: false,
    happens: "a topic is created again while a batch of an idempotent producer is in flight, and the new topic accepts a later batch first",
    then: "the earlier batch is out of order until `delivery.timeout.ms`, and the producer's records for that partition wait behind it",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/later-batch-begins-a-new-topic"),
};

impl Scene<'_> {
    /// Whether a producer still retries a record for a deleted topic, although this partition of the same name has
    /// acknowledged a later one.
    pub(crate) fn has_orphaned_batch(&self, producer: NodeId, partition: TopicPartition) -> bool {
        let name = |it: TopicPartition| (self.cluster.topic_name(it.topic), it.partition);
        let place = |sent: &SentRecord| self.history.partitions.get(sent.place as usize).map(|it| it.id);
        let newest_first = self.history.records.iter().rev();
        newest_first
            .take_while(|sent| self.at.since(sent.at) < self.setup.patience.delivery)
            .filter(|sent| sent.node == producer)
            .skip_while(|sent| sent.outcome != SendOutcome::Acked || place(sent) != Some(partition))
            .filter(|sent| sent.outcome == SendOutcome::InFlight)
            .any(|sent| place(sent).is_some_and(|it| it != partition && name(it) == name(partition)))
    }

    /// Takes what a check remembers of [`Scene::has_orphaned_batch`].
    pub(crate) fn excuses_wait_behind_orphan(&self, had_orphan: bool) -> bool {
        self.grants(&EXCUSE, had_orphan)
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, RecordTag},
        time::Timestamp,
    };

    use crate::testing::*;

    /// The first record goes to a topic that is deleted.
    #[test]
    fn records_may_wait_only_behind_an_overtaken_one_for_the_same_name() {
        for (name, is_overtaken, fired) in [("orders", true, 0), ("orders", false, 1), ("returns", true, 1)] {
            let mut bench = Bench::of("writes_are_available").begun();
            let partition = G;
            bench.internal(partition, name, true).named("orders");
            let (tag, timestamp) = (RecordTag(0), Timestamp(0));
            bench.say(P1, Event::RecordSent { tag, partition, value: value(P1, 0), timestamp }).send(P1, 1);
            if is_overtaken {
                bench.ack(P1, 1, 0);
            }
            assert_eq!(bench.send(P1, 2).wait(100).fired(), fired, "{name}, overtaken: {is_overtaken}");
            assert_eq!(bench.wait(70).fired(), 1, "delivery.timeout.ms is over");
        }
    }
}
