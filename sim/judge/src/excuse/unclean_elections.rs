//! A topic permits unclean elections, and one loses records.

use trial_model::units::{NodeId, Offset, TopicPartition};

use super::{Excuse, OnKafka};
use crate::{
    history::SentRecord,
    scene::Scene,
    state::{CommittedLoss, Partition},
};
use trial_model::time::Instant;

pub(super) const EXCUSE: Excuse = Excuse {
    name: "unclean_elections",
    is_bug: false,
    lasts: false,
    happens: "a topic permits unclean elections, and its new leader lacks committed records",
    then: "these records are lost, also acknowledged ones. End offsets go back, and other records take their offsets",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/unclean-election-loses-a-marker"),
};

impl Partition {
    /// Whether the controllers have just elected a leader that may lack committed records, as the topic permits. What
    /// it lacks is given up, before the leader begins.
    pub(crate) fn gives_up_records(&self) -> bool {
        self.rules.may_be_unclean() && self.conceded
    }

    /// Whether the last unclean election chose `node`, and no leader has begun since. The node is then alone in the ISR
    /// and may lack committed records.
    pub(crate) fn is_conceded_to(&self, node: NodeId) -> bool {
        let last = self.elected.iter().rev().find(|elected| elected.unclean);
        self.conceded && last.is_some_and(|last| last.leader == Some(node))
    }

    /// Whether the topic permitted the loss.
    pub(super) fn permits(&self, loss: &CommittedLoss) -> bool {
        loss.unclean && self.rules.may_be_unclean()
    }

    /// Whether committed records were lost at any time. Producers may have sent them again, later than their
    /// successors, and old copies may have come back at other offsets.
    pub(crate) fn has_lost_records(&self) -> bool {
        !self.losses.is_empty()
    }
}

impl Scene<'_> {
    /// Whether an elected leader gives up records, as the topic permits.
    pub(crate) fn gives_up_records(&self, partition: &Partition) -> bool {
        self.grants(&EXCUSE, partition.gives_up_records())
    }

    /// Whether a loss of committed records may have moved this record: it was sent before the loss, or to a leader that had
    /// not heard of it. Its producer may have sent it again, later than its successors, and an old copy may have come back.
    pub(crate) fn excuses_move_of(&self, partition: &Partition, sent: &SentRecord) -> bool {
        self.follows_loss(partition, |loss| {
            sent.at <= loss.strayed.map_or(loss.by.at, |(_, until)| until.max(loss.by.at))
        })
    }

    /// Whether a consumer may have passed `offset` before the records there were lost and replaced.
    pub(crate) fn has_replaced(&self, partition: &Partition, offset: Offset) -> bool {
        self.follows_loss(partition, |loss| loss.covers(offset, Instant::ZERO))
    }

    /// Whether an election may have lost a record that was committed at `offset`. A marker or a new record then takes
    /// its offset.
    pub(crate) fn was_lost(&self, partition: TopicPartition, offset: Offset, sent: &SentRecord) -> bool {
        let Some(known) = self.cluster.partition(partition) else { return false };
        self.follows_loss(known, |loss| loss.covers(offset, sent.at))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, LogStartReason},
        units::Offset,
    };
    use trial_trace::world_event::Stop;

    use crate::testing::*;

    #[test]
    fn the_end_may_decrease_once_an_unclean_election_gave_up_records() {
        for (allowed, fired) in [(true, 0), (false, 1)] {
            let mut bench =
                Bench::with("end_offsets_never_decrease", |setup| setup.topic_defaults.unclean = allowed)
                    .begun();
            bench.say(C1, listed(9, true)).elected(3, 2, &[3], true).say(C1, listed(8, true));
            assert_eq!(bench.fired(), fired);
        }
    }

    #[test]
    fn a_lost_marker_moves_the_end_for_committed_reads() {
        for (isolated, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::with("end_offsets_never_decrease", |setup| {
                (setup.topic_defaults.unclean, setup.clients[1].read_committed) = (true, isolated);
            })
            .begun();
            bench.replicated(0, 1, 7, &[2]).replicated(1, 1, 8, &[]).hw(1, 1, 2, &[1]).wait(1);
            bench.elected(2, 2, &[2], true).leads(2, 2);
            bench.say(C1, listed(2, true)).say(C1, listed(0, true));
            assert_eq!(bench.fired(), fired);
        }
    }

    #[test]
    fn records_given_up_by_a_permitted_unclean_election_may_be_truncated() {
        for (allowed, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::with("no_truncation_below_high_watermark", |setup| {
                setup.topic_defaults.unclean = allowed
            })
            .begun();
            bench.replicated(0, 1, 7, &[2]).hw(1, 1, 1, &[1, 2]).elected(3, 2, &[3], true).truncate(2, 0, 1);
            assert_eq!(bench.fired(), fired, "no leader has started since");
        }
    }

    /// Broker 3 has left the ISR and lacks the last committed record. The controller elects it nevertheless. Returns
    /// the number of violations. `allowed` is whether the topic allows unclean elections, `unclean` whether the
    /// controller reports one. With `leads`, broker 3 then leads and commits a third record. Only violations from then
    /// on count.
    fn elected(allowed: bool, unclean: bool, leads: bool) -> u64 {
        let mut bench =
            Bench::with("candidates_have_all_committed", |setup| setup.topic_defaults.unclean = allowed)
                .begun();
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).shrink(1, 1, &[1, 2]);
        bench.replicated(1, 1, 8, &[2]).hw(1, 1, 2, &[1, 2]).elected(3, 2, &[3], unclean);
        let before = bench.fired();
        if leads {
            // Broker 3 commits a third record. Broker 2 is back in the ISR but lacks this record.
            bench.leads(3, 2).append(b(3), Leader, 1, 2, 9).expand(3, 2, &[2, 3]);
            bench.hw(3, 2, 2, &[3]);
        }
        bench.fired() - if leads { before } else { 0 }
    }

    #[test]
    fn an_unclean_election_gives_up_the_records_that_its_leader_lacks() {
        assert_eq!(elected(true, true, false), 0);
        assert_eq!(elected(true, false, false), 1, "the controller reports a clean election");
        assert_eq!(elected(false, true, false), 1, "the topic does not allow it");
        assert!(elected(true, true, true) > 0, "records committed after the unclean election must be found");
    }

    #[test]
    fn a_copy_of_a_lost_acknowledged_record_is_excused() {
        for (allowed, fired) in [(true, 0), (false, 1)] {
            let mut bench =
                Bench::with("acked_offset_holds_the_record", |setup| setup.topic_defaults.unclean = allowed)
                    .begun();
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).send(P1, 0);
            bench.append(b(1), Leader, 1, 1, 8).hw(1, 1, 2, &[1]).ack(P1, 0, 1);
            bench.elected(2, 2, &[2], true).leads(2, 2).read(C1, 0, P1, 0);
            assert_eq!(bench.fired(), fired);
        }
    }

    /// A marker may have its offset now.
    #[test]
    fn a_record_that_an_election_has_lost_was_not_skipped() {
        for (loses, fired) in [(true, 0), (false, 1)] {
            let mut bench =
                Bench::with("no_skipped_records", |setup| setup.topic_defaults.unclean = true).begun();
            bench.replicated(0, 1, 7, &[2]).replicated(1, 1, 8, &[]).hw(1, 1, 2, &[1]);
            bench
                .send(P1, 0)
                .send(P1, 1)
                .send(P1, 2)
                .read(C9, 0, P1, 0)
                .read(C9, 1, P1, 1)
                .read(C9, 2, P1, 2);
            if loses {
                bench.elected(2, 2, &[2], true).leads(2, 2);
            }
            bench.read(C1, 0, P1, 0).read(C1, 2, P1, 2).finish();
            assert_eq!(bench.fired(), fired);
        }
    }

    /// A consumer returns a lost record from an earlier fetch after another record took its offset.
    #[test]
    fn a_lost_record_may_be_read_later_from_an_earlier_fetch() {
        let mut bench =
            Bench::with("one_value_per_offset", |setup| setup.topic_defaults.unclean = true).begun();
        bench.send(P1, 0).replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
        bench.append(b(1), Leader, 1, 1, 8).hw(1, 1, 2, &[1]).elected(2, 2, &[2], true).leads(2, 2);
        bench.wait(1).send(P1, 1).read(C9, 1, P1, 1).read(C1, 1, P1, 0);
        assert_eq!(bench.fired(), 0);
    }

    /// Broker 2 has a different record at offset 0. At offset 1 it has a different record, too, or none. Broker 1
    /// deletes the records before `deleted`, then broker 2 is elected uncleanly.
    #[test]
    fn records_deleted_before_a_loss_may_differ() {
        for (deleted, as_long, allowed, fired) in [
            (1, false, true, 0),
            (2, false, true, 0),
            (2, true, true, 0),
            (0, false, false, 1),
            (1, false, false, 1),
            (2, false, false, 1),
            (2, true, false, 1),
        ] {
            let mut bench =
                Bench::with("one_value_per_offset", |setup| setup.topic_defaults.unclean = allowed).begun();
            bench.send(P1, 0).send(P1, 1).append(b(2), Follower, 0, 0, 9);
            if as_long {
                bench.append(b(2), Follower, 1, 0, 9);
            }
            bench.replicated(0, 1, 7, &[3]).replicated(1, 1, 8, &[3]).hw(1, 1, 2, &[1, 3]).read(C1, 0, P1, 0);
            let (from, to, why) = (Offset(0), Offset(deleted), LogStartReason::DeleteRecords);
            bench.say(b(1), Event::LogStartMoved { partition: P, from, to, why });
            bench.wait(1).elected(2, 2, &[2], true).leads(2, 2).read(C9, 0, P1, 1);
            assert_eq!(bench.fired(), fired);
        }
    }

    /// The consumer may have passed markers that are lost since.
    #[test]
    fn a_commit_after_a_loss_is_excused() {
        for (loses, fired) in [(true, 0), (false, 1)] {
            let mut bench =
                Bench::with("commits_follow_processing", |setup| setup.topic_defaults.unclean = true).begun();
            bench.replicated(0, 1, 7, &[]).hw(1, 1, 1, &[1]).processed(C1, 0, 5).wait(1);
            if loses {
                bench.elected(2, 2, &[2], true).leads(2, 2);
            }
            assert_eq!(bench.commit_sent(C1, 6).fired(), fired, "lost: {loses}");
        }
    }

    fn lossy(elr: bool) -> Bench {
        let mut bench = Bench::with("unclean_replica_is_excluded", |setup| setup.elr = elr).begun();
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
        bench.stop(b(2), Stop::PowerLoss).start(b(2)).recovered(2, 0, None);
        // The controller does not know yet that the broker has crashed.
        bench.elect(2, 2, &[2]);
        assert_eq!(bench.fired(), 0);
        bench.elect(1, 3, &[1, 3]).join(2);
        bench
    }

    #[test]
    fn only_the_unclean_leader_itself_is_excused() {
        let mut bench = lossy(true);
        bench.elected(2, 4, &[2], true).expand(2, 4, &[2]);
        assert_eq!(bench.fired(), 0);
        let mut bench = lossy(true);
        bench.elected(3, 4, &[3], true).expand(3, 4, &[2, 3]);
        assert_eq!(
            bench.fired(),
            1,
            "a replica that did not catch up with the elected leader must be reported"
        );
    }

    /// Suppose an unclean election chose broker 2, and the broker was fenced and unfenced again before it learned of
    /// this. It may still lack records. If the election chose broker 3, broker 2 must have caught up first.
    #[test]
    fn an_unclean_leader_may_be_unfenced_before_it_has_caught_up() {
        for (is_leader, fired) in [(true, 0), (false, 1)] {
            let mut bench = lossy(true);
            bench.elected(if is_leader { 2 } else { 3 }, 4, &[2], true).unfence(2);
            assert_eq!(bench.fired(), fired);
        }
    }
}
