//! An unclean election loses a record, and the next one brings it back.

use trial_model::{time::Instant, units::Offset};

use super::{Excuse, OnKafka};
use crate::{
    scene::Scene,
    state::{CommittedLoss, Partition},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "returning_copies",
    is_bug: false,
    lasts: false,
    happens: "an unclean election loses a record, its producer sends it again, and the next leader has the first copy",
    then: "the record is in the partition twice",
    ticket: "",
    on_kafka: OnKafka::NotConfirmed("its scenario was not played there"),
};

impl Scene<'_> {
    /// Whether a duplicate at `offset` of a record sent at `since` is excusable: a leader that was elected uncleanly
    /// lacked the record, the producer sent it again, and the next leader has the first copy. The leader without the
    /// record may have begun so late that another one was already elected.
    pub(crate) fn excuses_return_to(&self, partition: &Partition, offset: Offset, since: Instant) -> bool {
        let lost = |loss: &CommittedLoss| loss.unclean && loss.from <= offset && loss.by.at >= since;
        self.grants(
            &EXCUSE,
            partition.rules.may_be_unclean()
                && partition.losses.iter().chain(partition.late_leaders()).any(lost),
        )
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::*;

    /// Broker 1 has a record that it could not commit. Broker 2 lacks earlier committed records and is elected next.
    /// Then broker 1 is elected again and commits its copy. The producer has sent the record again, so the log gets a
    /// second copy.
    #[test]
    fn a_copy_restored_by_an_unclean_election_is_excused() {
        // Broker 2 may learn that it leads when broker 1 is already elected again.
        for (allowed, late, fired) in [(true, false, 0), (true, true, 0), (false, false, 1), (false, true, 1)]
        {
            let mut bench =
                Bench::with("acked_offset_holds_the_record", |setup| setup.topic_defaults.unclean = allowed)
                    .begun();
            bench.replicated(0, 1, 7, &[3]).hw(1, 1, 1, &[1, 3]).send(P1, 0).append(b(1), Leader, 1, 1, 8);
            bench.elected(2, 2, &[2], true);
            if late {
                bench.elected(1, 3, &[1], true).leads(2, 2).leads(1, 3);
            } else {
                bench.leads(2, 2).elected(1, 3, &[1], true).leads(1, 3);
            }
            bench.hw(1, 3, 2, &[1]).read(C1, 1, P1, 0).append(b(1), Leader, 2, 3, 9).hw(1, 3, 3, &[1]);
            bench.ack(P1, 0, 2);
            assert_eq!(bench.fired(), fired);
        }
    }

    /// An election cannot restore a record that was sent after the election. Nor can it restore a copy at an offset
    /// before the records that were lost.
    #[test]
    fn a_copy_that_no_election_restored_is_reported() {
        for (late, place, fired) in [(false, 1, 0), (true, 1, 1), (false, 0, 1)] {
            let mut bench =
                Bench::with("acked_offset_holds_the_record", |setup| setup.topic_defaults.unclean = true)
                    .begun();
            bench.replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 8, &[3]).hw(1, 1, 2, &[1, 3]);
            if !late {
                bench.send(P1, 0);
            }
            bench.wait(1).elected(2, 2, &[2], true).leads(2, 2).elected(1, 3, &[1], true).leads(1, 3);
            bench.hw(1, 3, 2, &[1]).wait(1);
            if late {
                bench.send(P1, 0);
            }
            bench.read(C1, place, P1, 0).ack(P1, 0, 5);
            assert_eq!(bench.fired(), fired);
        }
    }
}
