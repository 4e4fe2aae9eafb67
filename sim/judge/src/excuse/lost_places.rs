//! With old rules, a partition that has lost records refuses a transactional producer.

use trial_model::units::NodeId;

use super::{Excuse, OnKafka};
use crate::scene::Scene;

pub(super) const EXCUSE: Excuse = Excuse {
    name: "lost_places",
    is_bug: false,
    lasts: true,
    happens: "with `transaction.version` 0 or 1, a producer writes to a partition that has lost records, of which a replica may have forgotten the producers of deleted records, or whose topic was created again",
    then: "the partition may reject the producer forever",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/empty-log-knows-only-a-marker"),
};

impl Scene<'_> {
    /// Whether a transactional producer writes to a partition that has lost records, has a replica that skipped
    /// deleted records, or whose topic was created anew.
    ///
    /// Its sequence numbers go on, and the log refuses them once it has a marker of this producer. Only an epoch for
    /// each transaction helps (`transaction.version` 2): before, a producer does not raise its epoch if a commit fails.
    pub(crate) fn has_lost_its_place(&self, producer: NodeId) -> bool {
        let last = self.history.records.iter().rev().find(|sent| sent.node == producer);
        self.grants(
            &EXCUSE,
            self.setup.old_transactions
                && last.filter(|sent| sent.transaction.is_some()).is_some_and(|sent| {
                    let id = self.history.partitions[sent.place as usize].id;
                    self.cluster.has_namesake(id.topic)
                        || self.cluster.partition(id).is_some_and(|it| {
                            self.has_had_forgetful_leader(it) || self.has_loss(it, |_| true)
                        })
                }),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        protocol::ErrorCode,
        units::{NodeId, Offset},
    };
    use trial_trace::world_event::Phase;

    use crate::testing::*;

    /// A topic was created anew. Only `transaction.version` 2 lets the producer begin anew, too.
    #[test]
    fn an_old_transactional_producer_may_be_refused_by_a_new_topic() {
        for (old, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::with("clients_recover", |setup| setup.old_transactions = old).begun();
            let (topic, name) = (trial_model::units::TopicId(99), "orders".into());
            bench.named("orders").deleted();
            bench.say(
                NodeId::controller(1),
                Event::TopicCreated { topic, name, at: Offset(90), active: true },
            );
            bench.phase(Phase::Settle).opens(P1, 1).send(P1, 1);
            bench.say(P1, failed(ErrorCode::OutOfOrderSequenceNumber)).finish();
            assert_eq!(bench.fired(), fired);
        }
    }
}
