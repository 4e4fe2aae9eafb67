//! A consumer has fetched records that an unclean election then loses.

use trial_model::units::{Offset, TopicPartition};

use super::{Excuse, OnKafka};
use crate::scene::Scene;

pub(super) const EXCUSE: Excuse = Excuse {
    name: "fetched_records",
    is_bug: false,
    lasts: false,
    happens: "a consumer has fetched records that an unclean election then loses",
    then: "it still returns them, and continues after them: it skips what the new leader has written there",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/slow-consumer-holds-lost-records"),
};

impl Scene<'_> {
    /// Whether a consumer may go on behind the record that it has read `before`, and at which offset.
    ///
    /// A consumer may keep fetched records for a while. Suppose an election loses them meanwhile. Kafka's client
    /// compares only its position with the new leader's log, not what it has fetched behind it.
    pub(crate) fn excuses_gap_behind(
        &self,
        partition: TopicPartition,
        before: Option<(u32, Offset)>,
    ) -> bool {
        self.grants(
            &EXCUSE,
            before.is_some_and(|(record, offset)| {
                self.was_lost(partition, offset, &self.history.records[record as usize])
            }),
        )
    }

    /// Whether the current member may commit `offset`: it has processed all that it has read, up to `done`, and an
    /// election has lost the offsets in between. It has passed markers or aborted records of the former log.
    pub(crate) fn excuses_commit_in_lost_log(
        &self,
        partition: TopicPartition,
        done: Offset,
        offset: Offset,
    ) -> bool {
        let position = self.history.positions(self.node).find(|(place, _)| place.id == partition);
        let last = position.and_then(|(_, it)| it.last).filter(|(_, read)| *read < done);
        last.is_some_and(|(record, _)| {
            self.excuses_gap_before(partition, done, Some((record, Offset(offset.0.saturating_sub(1)))))
        })
    }

    /// Whether a consumer may go from `from` to the record `behind` the gap. If an election has lost both offsets, the
    /// gap is one of the former log, such as a marker.
    pub(crate) fn excuses_gap_before(
        &self,
        partition: TopicPartition,
        from: Offset,
        behind: Option<(u32, Offset)>,
    ) -> bool {
        self.grants(
            &EXCUSE,
            behind.is_some_and(|(record, to)| {
                let sent = &self.history.records[record as usize];
                self.was_lost(partition, from, sent) && self.was_lost(partition, to, sent)
            }),
        )
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::*;

    /// The consumer has fetched @1 before the election, and reads it afterwards.
    #[test]
    fn a_consumer_may_go_on_behind_a_lost_record_that_it_had_fetched() {
        for (loses, fired) in [(true, 0), (false, 1)] {
            let mut bench =
                Bench::with("no_skipped_records", |setup| setup.topic_defaults.unclean = true).begun();
            bench
                .replicated(0, 1, 7, &[2])
                .replicated(1, 1, 8, &[])
                .hw(1, 1, 2, &[1])
                .send(P1, 0)
                .send(P1, 1);
            if loses {
                bench.elected(2, 2, &[2], true).leads(2, 2);
            }
            bench.wait(1).send(P1, 2).send(P1, 3).read(C9, 2, P1, 2).read(C9, 3, P1, 3);
            bench.read(C1, 0, P1, 0).read(C1, 1, P1, 1).read(C1, 3, P1, 3).finish();
            assert_eq!(bench.fired(), fired);
        }
    }

    /// The consumer has fetched @0 and @2 before the election. The new leader has `kept` records.
    #[test]
    fn a_gap_may_be_one_of_the_lost_log() {
        for (kept, fired) in [(1, 0), (2, 1), (3, 1)] {
            let mut bench =
                Bench::with("no_skipped_records", |setup| setup.topic_defaults.unclean = true).begun();
            for nth in 0..3 {
                bench.replicated(nth, 1, nth as u32, if nth < kept { &[2] } else { &[] });
            }
            bench.hw(1, 1, 3, &[1]).send(P1, 0).send(P1, 2).elected(2, 2, &[2], true).leads(2, 2);
            bench.wait(1).send(P1, 1).read(C9, 1, P1, 1);
            bench.read(C1, 0, P1, 0).read(C1, 2, P1, 2).finish();
            assert_eq!(bench.fired(), fired, "the new leader has {kept} records");
        }
    }

    /// The consumer has fetched @0 to @2 before the election, and only @0 is a record for it.
    #[test]
    fn a_member_may_commit_behind_markers_of_the_lost_log() {
        for (reads_more, offset, fired) in [(false, 3, 0), (false, 4, 1), (true, 3, 1)] {
            let mut bench =
                Bench::with("commits_follow_processing", |setup| setup.topic_defaults.unclean = true).begun();
            for nth in 0..3 {
                bench.replicated(nth, 1, nth as u32, &[]);
            }
            bench.hw(1, 1, 3, &[1]).send(P1, 0).send(P1, 1).elected(2, 2, &[2], true).leads(2, 2);
            bench.wait(1).read(C1, 0, P1, 0).processed(C1, 0, 1);
            if reads_more {
                bench.read(C1, 1, P1, 1);
            }
            assert_eq!(bench.commit_sent(C1, offset).fired(), fired, "@{offset}, reads more: {reads_more}");
        }
    }
}
