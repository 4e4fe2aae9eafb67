//! A transaction coordinator gives a producer an epoch that it has had before.

use super::{Excuse, OnKafka};
use crate::{history::SentRecord, scene::Scene};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "repeated_epochs",
    is_bug: false,
    lasts: false,
    happens: "a transaction coordinator that has lost records gives a producer an epoch that it has had before",
    then: "sequence numbers start at zero again. A leader takes new records for repetitions of old ones, and acknowledges them without writing them",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/power-loss-repeats-a-producer-epoch"),
};

impl Scene<'_> {
    /// Whether a leader may have acknowledged `sent` without appending it, because it took the record for a repetition
    /// of `other`.
    pub(crate) fn excuses_mix_up(&self, check: &str, other: &SentRecord, sent: &SentRecord) -> bool {
        let id = |sent| self.history.transaction_of(sent).map(|transaction| &transaction.id);
        self.grants(
            &EXCUSE,
            id(sent).is_some() && id(other) == id(sent) && self.excuses_outcomes(check, id(sent)),
        )
    }

    /// The same for the record that is at the acknowledged offset.
    pub(super) fn is_mixed_up(&self, check: &str, sent: &SentRecord) -> bool {
        let holder = sent.acked_at.and_then(|offset| self.history.read(sent.place, offset));
        let holder = holder.and_then(|at| self.history.records.get(at as usize));
        holder.is_some_and(|holder| {
            (holder.node, holder.nth) != (sent.node, sent.nth) && self.excuses_mix_up(check, holder, sent)
        })
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{event::Event, units::Offset};

    use crate::testing::*;

    /// The transaction coordinator has forgotten a producer epoch and given it out again. The leader then takes new
    /// records for repetitions of old ones.
    #[test]
    fn a_record_that_was_taken_for_a_repetition_is_excused_if_the_coordinator_has_lost_records() {
        for (lost, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::of("acked_records_are_readable");
            let (topic, name) = (T.topic, || trial_model::transaction::TRANSACTIONS_TOPIC.into());
            bench.say(c(1), Event::TopicCreated { topic, name: name(), at: Offset(80), active: true });
            bench.leads_transactions(1, 1).opens(P1, 1).send(P1, 0).ack(P1, 0, 0).read(C1, 0, P1, 0);
            if lost {
                bench.say(c(1), Event::TopicDeleted { topic, name: name(), at: Offset(90), active: true });
            }
            bench.opens(P1, 2).send(P1, 1).ack(P1, 1, 0).send(P1, 2).read(C1, 1, P1, 2).finish();
            assert_eq!(bench.fired(), fired);
        }
    }
}
