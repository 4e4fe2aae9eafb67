//! A leader refuses the first batch of a producer, and accepts the second one.

use trial_model::{
    event::{Event, EventKind},
    protocol::ErrorCode,
    time::Instant,
    units::{NodeId, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    found::Found,
    history::{History, SendOutcome, SentRecord},
    scene::Scene,
    setup::JudgeSetup,
    state::Lookup,
    transactions::SentTransaction,
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "overtaken_batches",
    is_bug: true,
    lasts: false,
    happens: "a leader rejects the first batch of an idempotent producer, because the batch is too large or the leader lacks in-sync replicas or does not know yet that it leads, and accepts the second one a moment later",
    then: "the first batch is out of order: it waits for `delivery.timeout.ms`, and a transaction fails",
    ticket: "KAFKA-15591",
    on_kafka: OnKafka::NotConfirmed("its scenario depends on chance, and did not come about there"),
};

/// When each partition last refused a batch of a producer that then sent it again.
#[derive(Default)]
pub(super) struct RefusedBatches {
    refused: Lookup<(TopicPartition, NodeId), Instant>,
}

impl ExcuseState for RefusedBatches {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { applying: &[EventKind::BatchRetried], ..Hooks::default() }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        use ErrorCode::{
            NotEnoughReplicas, NotEnoughReplicasAfterAppend, NotLeaderOrFollower, UnknownTopicOrPartition,
        };
        let Event::BatchRetried { partition, error, .. } = event else { return };
        if matches!(
            error,
            NotEnoughReplicas | NotEnoughReplicasAfterAppend | NotLeaderOrFollower | UnknownTopicOrPartition
        ) {
            self.refused.insert((*partition, scene.node), scene.at);
        }
    }
}

impl History {
    /// Whether the partition has acknowledged a later record of the same producer.
    pub(crate) fn is_overtaken(&self, sent: &SentRecord) -> bool {
        let later = self.records.iter().rev().take_while(|it| it.at >= sent.at);
        let mut later =
            later.filter(|it| (it.node, it.place) == (sent.node, sent.place) && it.nth > sent.nth);
        later.any(|it| it.outcome == SendOutcome::Acked)
    }
}

impl Scene<'_> {
    /// Takes what a check remembers of [`Scene::excuses_overtaken`].
    pub(crate) fn excuses_wait_behind(&self, was_overtaken: bool) -> bool {
        self.grants(&EXCUSE, was_overtaken)
    }

    /// Whether a record may still wait, because its producer sends it again until its timeout.
    pub(crate) fn excuses_overtaken(&self, sent: &SentRecord) -> bool {
        self.grants(
            &EXCUSE,
            self.at.since(sent.at) < self.setup.patience.delivery
                && self.history.is_overtaken(sent)
                && self.setup.client(sent.node).is_some_and(|it| it.idempotent)
                && self.may_be_out_of_order(sent),
        )
    }

    /// Whether a producer has such a record. Its later records for that partition wait behind it.
    pub(crate) fn waits_behind_overtaken(&self, producer: NodeId) -> bool {
        let is_open = |sent: &&SentRecord| sent.node == producer && sent.outcome == SendOutcome::InFlight;
        let mut places = Vec::new();
        self.history.records.iter().filter(is_open).any(|sent| {
            // Only the oldest open record of each partition can be the one.
            !places.contains(&sent.place) && {
                places.push(sent.place);
                self.excuses_overtaken(sent)
            }
        })
    }

    /// Whether a later batch of this transaction may have overtaken one that was refused.
    pub(super) fn has_overtaken_batch(&self, transaction: &SentTransaction, error: ErrorCode) -> bool {
        let state = self.state::<RefusedBatches>();
        let was_refused = |partition| {
            let refused = state.refused.get(&(partition, self.node));
            let mut records = transaction.records.iter().map(|at| &self.history.records[*at as usize]);
            let place = self.history.place_of(partition);
            refused.is_some_and(|at| *at >= transaction.began)
                && records.find(|it| Some(it.place) == place).is_some_and(|it| self.may_be_out_of_order(it))
        };
        self.grants(
            &EXCUSE,
            error == ErrorCode::OutOfOrderSequenceNumber && self.partitions_of(transaction).any(was_refused),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        protocol::{
            ErrorCode::{OutOfOrderSequenceNumber, RequestTimedOut, UnknownTopicOrPartition},
            transactions::TransactionState::Ongoing,
        },
    };

    use crate::{check::WorkResult, testing::*};

    #[test]
    fn a_record_may_wait_for_its_timeout_once_a_later_one_is_acknowledged() {
        let mut bench = Bench::of("writes_are_available").begun();
        bench.send(P1, 0).send(P1, 1).ack(P1, 1, 0).wait(100);
        assert_eq!(bench.fired(), 0);
        bench.wait(60);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn the_records_behind_an_overtaken_one_get_a_moment_when_it_has_failed() {
        let mut bench = Bench::of("writes_are_available").begun();
        bench.send(P1, 0).send(P1, 1).ack(P1, 1, 0).send(P1, 2).wait(100).fails(P1, 0);
        assert_eq!(bench.wait(2).fired(), 0);
        assert_eq!(bench.wait(10).fired(), 1);
    }

    #[test]
    fn a_producer_may_stand_still_until_its_overtaken_record_times_out() {
        for (acked, fired) in [(1, 0), (0, 1)] {
            let mut bench = at_work(P1, WorkResult::Acknowledgement);
            bench.send(P1, 0).send(P1, 1).ack(P1, acked, 0).send(P1, 2).wait(100);
            assert_eq!(bench.fired(), fired, "record {acked} is acknowledged");
            assert_eq!(bench.wait(200).fired(), 1);
        }
    }

    #[test]
    fn a_transaction_may_fail_whose_first_batch_was_refused() {
        for (error, fired) in [(UnknownTopicOrPartition, 0), (RequestTimedOut, 1)] {
            let mut bench = Bench::of("producers_fail_for_a_reason").begun();
            bench.txn_state(1, 1, Ongoing, 7, 4);
            holds(&mut bench, 7, 4).opens(P1, 1).send(P1, 1).send(P1, 2);
            bench.say(P1, Event::BatchRetried { partition: P, attempt: 1, error, base_sequence: None });
            assert_eq!(fails_with(&mut bench, OutOfOrderSequenceNumber), fired, "{error}");
        }
    }

    #[test]
    fn no_batch_is_overtaken_at_a_leader_that_knows_the_producer() {
        let mut bench = Bench::of("writes_are_available").begun();
        bench.send(P1, 0).ack(P1, 0, 0).send(P1, 1).send(P1, 2).ack(P1, 2, 1).wait(100);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_record_without_a_sequence_number_does_not_wait() {
        let mut bench = Bench::with("writes_are_available", |it| it.clients[0].idempotent = false).begun();
        bench.send(P1, 0).send(P1, 1).ack(P1, 1, 0).wait(100);
        assert_eq!(bench.fired(), 1);
    }
}
