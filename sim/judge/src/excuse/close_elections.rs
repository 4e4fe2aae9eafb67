//! Unclean elections follow each other closely.

use trial_model::units::{LeaderEpoch, Offset};

use super::{Excuse, OnKafka};
use crate::{
    scene::Scene,
    state::{LeaderElection, Partition},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "close_elections",
    is_bug: false,
    lasts: false,
    happens: "unclean elections follow each other closely",
    then: "a replica that has not heard of the last one truncates its log to the leader before, even records that are committed again",
    ticket: "",
    on_kafka: OnKafka::NotConfirmed("its scenario was not played there"),
};

impl Partition {
    /// Whether the leader of `epoch` may lack the record at `offset` although it is committed: an unclean election
    /// chose the leader, which began after another election, or whose log is not known. Replicas that have not heard of
    /// a later leader truncate their logs to this one.
    pub(crate) fn may_be_lacked_in(&self, epoch: LeaderEpoch, offset: Offset) -> bool {
        let is_unknown = |elected: &LeaderElection| {
            let leader = elected.leader.and_then(|leader| self.replica(leader));
            elected.unclean && leader.is_some_and(|leader| leader.opaque)
        };
        self.late_leaders().iter().any(|late| late.by.epoch == epoch && late.from <= offset)
            || (self.rules.may_be_unclean() && self.election(epoch).is_some_and(is_unknown))
    }
}

impl Scene<'_> {
    /// Whether a replica in `epoch` may truncate the committed record at `offset`.
    pub(crate) fn excuses_cut_in(&self, partition: &Partition, epoch: LeaderEpoch, offset: Offset) -> bool {
        self.grants(&EXCUSE, partition.may_be_lacked_in(epoch, offset))
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::*;

    /// Broker 2 begins to lead after the next election. Broker 1 follows it, and has not heard of that election either.
    #[test]
    fn a_follower_of_an_unclean_leader_that_begins_late_may_truncate_committed_records() {
        for (follows, fired) in [(2, 0), (3, 1)] {
            let mut bench = Bench::with("no_truncation_below_high_watermark", |setup| {
                setup.topic_defaults.unclean = true
            })
            .begun();
            bench.replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 8, &[3]).hw(1, 1, 2, &[1, 3]);
            bench.elected(2, 2, &[2], true).elected(3, 3, &[3], true).leads(3, 3).leads(2, 2);
            bench.follows(1, follows, 2).truncate(1, 1, 2);
            assert_eq!(bench.fired(), fired, "broker 1 follows the leader of epoch {follows}");
        }
    }

    /// Nothing is known of the log of broker 2 after its recovery.
    #[test]
    fn a_follower_of_an_unclean_leader_with_an_unknown_log_may_truncate_committed_records() {
        for (crc, fired) in [(Some(99), 0), (Some(8), 1)] {
            let mut bench = Bench::with("no_truncation_below_high_watermark", |setup| {
                setup.topic_defaults.unclean = true
            })
            .begun();
            bench.replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 8, &[2, 3]).hw(1, 1, 2, &[1, 3]);
            bench.crash(b(2)).recovered(2, 2, crc).elected(2, 2, &[2], true).leads(2, 2);
            bench.follows(3, 2, 2).truncate(3, 1, 2);
            assert_eq!(bench.fired(), fired, "the last record is {crc:?}");
        }
    }

    /// Broker 2 starts to lead in the epoch of its first election, after another election has already followed.
    #[test]
    fn a_late_unclean_leader_loses_the_records_that_it_lacks() {
        for (unclean, last, fired) in [(true, 2, 0), (true, 3, 0), (false, 3, 1)] {
            let mut bench =
                Bench::with("one_value_per_offset", |setup| setup.topic_defaults.unclean = true).begun();
            bench.send(P1, 0).send(P1, 1).replicated(0, 1, 7, &[3]).hw(1, 1, 1, &[1, 3]).read(C1, 0, P1, 0);
            bench.wait(1).elected(2, 2, &[2], unclean).elected(last, 4, &[last], last == 2).leads(2, 2);
            bench.append(b(2), Leader, 0, 2, 9).hw(2, 2, 1, &[2]).read(C9, 0, P1, 1);
            assert_eq!(bench.fired(), fired);
        }
    }

    /// Broker 2 is elected, but learns of its election only after broker 1 was elected again. Broker 1 has all earlier
    /// commits.
    #[test]
    fn commits_of_a_leader_that_started_too_late_may_be_lost() {
        for (unclean, behind, fired) in [(true, true, 0), (false, true, 1), (true, false, 1)] {
            let mut bench =
                Bench::with("one_value_per_offset", |setup| setup.topic_defaults.unclean = true).begun();
            bench.send(P1, 0).send(P1, 1);
            bench
                .replicated(0, 1, 7, if behind { &[3] } else { &[2, 3] })
                .hw(1, 1, 1, &[1, 3])
                .read(C1, 0, P1, 0);
            bench.wait(1).elected(2, 2, &[2], unclean).elected(1, 3, &[1], true).leads(2, 2);
            let next = u64::from(!behind);
            bench.append(b(2), Leader, next, 2, 9).hw(2, 2, next + 1, &[2]).read(C9, 0, P1, 1);
            assert_eq!(bench.fired(), fired);
        }
    }
}
