//! A consumer reads from a follower that has not truncated its log yet.

use trial_model::units::{LeaderEpoch, Offset};

use super::{Excuse, OnKafka};
use crate::{scene::Scene, state::Partition};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "untruncated_followers",
    is_bug: false,
    lasts: false,
    happens: "an election loses committed records, and a consumer reads from a follower that has not fetched from the new leader yet",
    then: "the consumer gets these records, although the follower already knows the new leader epoch",
    ticket: "KIP-392",
    on_kafka: OnKafka::NotConfirmed("its scenario depends on chance"),
};

impl Scene<'_> {
    /// Whether the follower of the current event returns records up to `end` that were committed before `epoch`, and then given up.
    pub(crate) fn serves_given_up(&self, partition: &Partition, epoch: LeaderEpoch, end: Offset) -> bool {
        let leads = partition.leaderships.iter().any(|led| (led.node, led.epoch) == (self.node, epoch));
        self.grants(
            &EXCUSE,
            !leads && self.has_loss(partition, |loss| loss.by.epoch <= epoch && end <= loss.to),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        units::{LeaderEpoch, Offset},
    };

    use crate::testing::*;

    /// Two records are committed, and the new leader, broker 2, has only the first.
    #[test]
    fn a_follower_may_return_what_was_committed_before_the_election() {
        for (broker, end, fired) in [(1, 2, 0), (1, 3, 1), (2, 2, 1)] {
            let mut bench =
                Bench::with("reads_stay_in_bound", |setup| setup.topic_defaults.unclean = true).begun();
            bench.replicated(0, 1, 7, &[2]).replicated(1, 1, 8, &[]).hw(1, 1, 2, &[1]).wait(1);
            bench.elected(2, 2, &[2], true).leads(2, 2).follows(1, 2, 2);
            let (epoch, from, end) = (LeaderEpoch(2), Offset(0), Offset(end));
            bench.say(
                b(broker),
                Event::ReadServed { partition: P, reader: C1, replica: false, epoch, from, end, bound: end },
            );
            assert_eq!(bench.fired(), fired, "broker {broker} returns records up to {end}");
        }
    }
}
