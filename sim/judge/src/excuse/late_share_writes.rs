//! A share coordinator takes the start of each write, also of one that later writes have passed.
//!
//! Of two states of a record, it keeps the one with the higher count of deliveries, also if the other one is final.

use super::{Excuse, OnKafka};
use crate::{
    scene::Scene,
    state::shares::{ShareLeader, SharedRecord},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "late_share_writes",
    is_bug: true,
    lasts: false,
    happens: "a write to a share coordinator is repeated after its back-off, and later writes have moved the start of the group or released a later delivery",
    then: "the start goes back, or the release wins. A leader that reads this state redelivers those records",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/late-write-moves-the-start-back"),
};

impl SharedRecord {
    /// Whether a later delivery was released than the one whose final state is written.
    pub(crate) fn is_outranked(&self) -> bool {
        self.written_at.is_some() && self.ended_in < self.released_in
    }
}

impl Scene<'_> {
    /// Whether a late write had opened a record again when a leader read the state, or has lost to a later delivery.
    pub(crate) fn is_behind_late_write(
        &self,
        check: &str,
        record: &SharedRecord,
        leader: &ShareLeader,
    ) -> bool {
        let was_forgotten = record.forgotten_at.is_some_and(|at| at <= leader.loaded_at);
        self.grants(&EXCUSE, (was_forgotten || record.is_outranked()) && !self.setup.demands(check))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use trial_model::{
        event::Event,
        protocol::share::{RecordState, StateBatch},
        units::{NodeId, Offset},
    };

    use crate::testing::*;

    fn batch(last: u64, state: RecordState) -> StateBatch {
        StateBatch { first: Offset(0), last: Offset(last), state, deliveries: 1 }
    }

    fn delivers(bench: &mut Bench, nth: u32, last: u64) {
        let (records, client, lock) =
            (batch(last, RecordState::Acquired), NodeId::client(1), Duration::from_secs(30));
        bench.say(
            b(nth),
            Event::ShareAcquired { group: GROUP.into(), partition: P, client, records, lock, limit: 5 },
        );
    }

    fn is_written(bench: &mut Bench, last: u64) {
        let records = batch(last, RecordState::Acknowledged);
        bench.say(
            b(1),
            Event::ShareWritten { group: GROUP.into(), partition: P, records, error: None, is_late: false },
        );
    }

    #[test]
    fn only_the_records_between_the_two_starts_come_again_and_only_until_they_are_written() {
        for (last, is_written_again, fired) in [(0, false, 0), (1, false, 1), (0, true, 1)] {
            let mut bench = Bench::of("shared_records_stay_done").begun();
            delivers(bench.wait(1).loads_share(1, P, 0, false), 1, 1);
            is_written(&mut bench, 1);
            let (from, to) = (Offset(1), Offset(0));
            bench.say(b(3), Event::ShareStartRewound { group: GROUP.into(), partition: P, from, to });
            if is_written_again {
                is_written(&mut bench, 0);
            }
            delivers(bench.loads_share(2, P, 0, false), 2, last);
            assert_eq!(bench.fired(), fired, "up to {last}, written again: {is_written_again}");
        }
    }

    /// @0 and @1 are acknowledged in their first delivery. Only @0 was released.
    #[test]
    fn only_the_release_of_a_later_delivery_wins_over_an_acknowledgement() {
        for (deliveries, last, fired) in [(2, 0, 0), (1, 0, 1), (2, 1, 1)] {
            let mut bench = Bench::of("shared_records_stay_done").begun();
            delivers(bench.wait(1).loads_share(1, P, 0, false), 1, 1);
            let records = StateBatch { deliveries, ..batch(0, RecordState::Available) };
            bench.say(
                b(1),
                Event::ShareWritten {
                    group: GROUP.into(),
                    partition: P,
                    records,
                    error: None,
                    is_late: false,
                },
            );
            is_written(&mut bench, 1);
            delivers(bench.loads_share(2, P, 0, false), 2, last);
            assert_eq!(bench.fired(), fired, "delivery {deliveries}, up to {last}");
        }
    }
}
