//! A leader has not heard that another one was elected.

use trial_model::units::{NodeId, TopicPartition};

use super::{Excuse, OnKafka};
use crate::{scene::Scene, state::Partition};
use trial_model::units::LeaderEpoch;

pub(super) const EXCUSE: Excuse = Excuse {
    name: "former_leaders",
    is_bug: false,
    lasts: false,
    happens: "a leader has not heard that another one was elected uncleanly",
    then: "it goes on telling clients the end of its own log, and returns records that do not count any more",
    ticket: "",
    on_kafka: OnKafka::Seen("regressions/consumer-passes-a-marker-of-a-former-leader"),
};

impl Scene<'_> {
    /// Whether the leader of `epoch` may not have heard of an unclean election. What it commits does not count.
    pub(crate) fn is_former_epoch(&self, partition: &Partition, epoch: LeaderEpoch) -> bool {
        self.grants(&EXCUSE, !partition.lawful(epoch))
    }

    /// Whether a client knows only a former leader that may not have heard of an unclean election. What that leader
    /// tells does not count.
    pub(crate) fn knows_former_leader(&self, client: NodeId, partition: TopicPartition) -> bool {
        let heard = self.cluster.groups.heard.get(client, partition);
        let known = self.cluster.partition(partition);
        self.grants(&EXCUSE, known.zip(heard).is_some_and(|(known, (_, epoch))| !known.lawful(*epoch)))
    }

    /// Whether the node of the current event no longer leads a partition. Until it knows that, it may take records and
    /// markers late. Its log does not count.
    pub(crate) fn is_deposed_in(&self, partition: TopicPartition) -> bool {
        let leader = self.cluster.partition(partition).and_then(|known| known.truth.as_ref()?.leader);
        self.grants(&EXCUSE, leader.is_some_and(|leader| leader != self.node))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::transactions::TransactionState;
    use trial_model::{event::Event, protocol::transactions::TransactionResult::Commit, units::LeaderEpoch};

    use crate::testing::*;

    /// The former leader has not heard of the unclean election.
    #[test]
    fn a_leader_whose_log_counts_no_more_may_tell_a_higher_end() {
        for (epoch, fired) in [(1, 0), (2, 1)] {
            let mut bench =
                Bench::with("end_offsets_never_decrease", |setup| setup.topic_defaults.unclean = true)
                    .begun();
            bench.replicated(0, 1, 7, &[2]).replicated(1, 1, 8, &[]).hw(1, 1, 2, &[1]).wait(1);
            bench.elected(2, 2, &[2], true).leads(2, 2);
            let learned = Event::MetadataLearned { partition: P, leader: None, epoch: LeaderEpoch(epoch) };
            bench.say(C1, learned).say(C1, listed(2, true)).say(C1, listed(0, true));
            assert_eq!(bench.fired(), fired, "leader epoch {epoch}");
        }
    }

    /// The former leader has not heard of the unclean election. It may still commit markers, which the judge ignores.
    #[test]
    fn a_consumer_of_a_leader_whose_log_counts_no_more_is_excused() {
        for (epoch, fired) in [(1, 0), (2, 1)] {
            let mut bench =
                Bench::with("commits_follow_processing", |setup| setup.topic_defaults.unclean = true).begun();
            let learned = Event::MetadataLearned { partition: P, leader: None, epoch: LeaderEpoch(epoch) };
            bench.replicated(0, 1, 7, &[]).hw(1, 1, 1, &[1]).elected(2, 2, &[2], true).leads(2, 2);
            bench.wait(1).say(C1, learned).processed(C1, 0, 5).commit_sent(C1, 6);
            assert_eq!(bench.fired(), fired, "leader epoch {epoch}");
        }
    }

    /// The former leader does not know of the election yet and still returns its records.
    #[test]
    fn a_former_leader_may_still_return_a_lost_copy() {
        for (allowed, fired) in [(true, 0), (false, 1)] {
            let mut bench =
                Bench::with("acked_offset_holds_the_record", |setup| setup.topic_defaults.unclean = allowed)
                    .begun();
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).send(P1, 0);
            bench.append(b(1), Leader, 1, 1, 8).hw(1, 1, 2, &[1]).elected(2, 2, &[2], true).leads(2, 2);
            bench.ack(P1, 0, 4).read(C1, 1, P1, 0);
            assert_eq!(bench.fired(), fired);
        }
    }

    /// Broker 1 still leads after broker 2 was elected, and commits a record at offset 1. Consumers read two different
    /// records there.
    fn strays(allowed: bool, unclean: bool) -> u64 {
        let mut bench =
            Bench::with("one_value_per_offset", |setup| setup.topic_defaults.unclean = allowed).begun();
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).elected(2, 2, &[2], unclean).leads(2, 2);
        bench.send(P1, 0).send(P1, 1).append(b(1), Leader, 1, 1, 8).hw(1, 1, 2, &[1]);
        bench.read(C1, 1, P1, 0).read(C9, 1, P1, 1);
        bench.fired()
    }

    #[test]
    fn commits_of_a_former_leader_after_a_permitted_unclean_election_may_be_lost() {
        assert_eq!((strays(true, true), strays(false, true), strays(true, false)), (0, 1, 1));
    }

    #[test]
    fn records_sent_after_the_former_leader_stopped_are_not_lost() {
        let mut bench =
            Bench::with("one_value_per_offset", |setup| setup.topic_defaults.unclean = true).begun();
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).elected(2, 2, &[2], true).leads(2, 2);
        bench.append(b(1), Leader, 1, 1, 8).hw(1, 1, 2, &[1]).send(P1, 0).send(P1, 1);
        bench.read(C1, 1, P1, 0).read(C9, 1, P1, 1);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn the_log_of_a_deposed_leader_does_not_count() {
        for (nth, fired) in [(1, 1), (2, 0)] {
            let mut bench = Bench::of("transactions_end_one_way").begun();
            bench.txn_state(1, 1, TransactionState::CompleteCommit, 7, 3).marker(
                nth,
                1,
                7,
                3,
                Commit,
                Some(0),
                4,
            );
            assert_eq!(bench.fired(), fired, "broker {nth}");
        }
    }
}
