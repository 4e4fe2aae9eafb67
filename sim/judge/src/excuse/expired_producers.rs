//! A producer expires while a request of it is on its way.

use super::{Excuse, OnKafka};
use crate::{
    history::{SendOutcome, SentRecord},
    scene::Scene,
    state::Partition,
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "expired_producers",
    is_bug: false,
    lasts: false,
    happens: "a batch reaches its leader again when its timestamp is older than `producer.id.expiration.ms`",
    then: "the leader may have forgotten the producer, and appends the batch again: a duplicate despite idempotence",
    ticket: "KIP-854",
    on_kafka: OnKafka::Seen("excuses/retry-comes-after-the-expiration"),
};

impl Scene<'_> {
    /// Whether the producer has waited so long for the answer to this record that the leader may have forgotten it.
    pub(super) fn may_have_expired_before(&self, partition: &Partition, sent: &SentRecord) -> bool {
        let until = if sent.outcome == SendOutcome::InFlight { self.at } else { sent.told };
        self.grants(
            &EXCUSE,
            until.since(sent.at) >= self.setup.patience.producer_expiration
                && self.may_still_come(partition, sent),
        )
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use trial_model::{event::Event, protocol::ErrorCode};

    use crate::testing::*;

    /// A record is sent twice, and read twice a minute after its acknowledgement.
    #[test]
    fn only_a_record_that_has_waited_until_its_producer_expired_may_be_there_twice() {
        for (waits, fired) in [(30, 0), (29, 1)] {
            let expiration = Duration::from_secs(30);
            let mut bench =
                Bench::with("no_duplicates", |it| it.patience.producer_expiration = expiration).begun();
            let (error, base_sequence) = (ErrorCode::RequestTimedOut, None);
            bench
                .send(P1, 0)
                .wait(waits)
                .say(P1, Event::BatchRetried { partition: P, attempt: 1, error, base_sequence });
            bench.ack(P1, 0, 0).wait(60).read(C1, 0, P1, 0).read(C1, 1, P1, 0).finish();
            assert_eq!(bench.fired(), fired, "the record waits {waits} s");
        }
    }
}
