//! A transactional id gets another producer id while a verification of the former one is queued at a leader.

use trial_model::{
    event::{Event, EventKind},
    protocol::ErrorCode,
    time::Instant,
    units::{ProducerEpoch, TransactionalId},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    found::Found, history::SendOutcome, scene::Scene, setup::JudgeSetup, state::Lookup,
    transactions::SentTransaction,
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "queued_verifications",
    is_bug: true,
    lasts: false,
    happens: "a transactional id gets a new producer id, while a leader has queued the verification of a batch with the former one",
    then: "the leader compares only the two producer epochs, and rejects the new producer with `INVALID_PRODUCER_EPOCH`. The transaction fails",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/new-producer-id-meets-a-queued-verification"),
};

/// The last epoch of the former producer id of each transactional id, and when that id was replaced.
#[derive(Default)]
pub(super) struct QueuedVerifications {
    replaced: Lookup<TransactionalId, (ProducerEpoch, Instant)>,
}

impl ExcuseState for QueuedVerifications {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { applying: &[EventKind::TransactionStateChanged], ..Hooks::default() }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        if let Event::TransactionStateChanged { transactional_id, producer, .. } = event
            && let Some(former) = scene.cluster.transactions.get(transactional_id)
            && former.producer != *producer
        {
            self.replaced.insert(transactional_id.clone(), (former.epoch, scene.at));
        }
    }
}

impl Scene<'_> {
    /// Whether the former producer id has a higher epoch, and its last transaction had a record without an answer when this one
    /// began, for a leader that this one needs too.
    ///
    /// Kafka: `AddPartitionsToTxnManager.addTxnData` queues one verification for each transactional id.
    pub(super) fn has_queued_verification(
        &self,
        epoch: ProducerEpoch,
        transaction: &SentTransaction,
        error: ErrorCode,
    ) -> bool {
        let state = self.state::<QueuedVerifications>();
        let Some(&(former_epoch, replaced)) = state.replaced.get(&transaction.id) else { return false };
        let all = &self.history.transactions.all;
        let last = all.iter().rfind(|it| it.id == transaction.id && it.began < replaced);
        let leaders = |at: &u32| {
            let place = self.history.records[*at as usize].place;
            let partition = self.cluster.partition(self.history.partitions[place as usize].id);
            partition.into_iter().flat_map(|it| &it.elected).filter_map(|it| it.leader)
        };
        let is_queued = |at: &u32| {
            let sent = &self.history.records[*at as usize];
            let is_answered = matches!(sent.outcome, SendOutcome::Acked | SendOutcome::Failed);
            (!is_answered || sent.told >= transaction.began)
                && leaders(at)
                    .any(|leader| transaction.records.iter().flat_map(leaders).any(|it| it == leader))
        };
        self.grants(
            &EXCUSE,
            error == ErrorCode::InvalidProducerEpoch
                && epoch < former_epoch
                && last.is_some_and(|it| it.records.iter().any(is_queued)),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, RecordTag},
        protocol::{
            ErrorCode::{InvalidProducerEpoch, ProducerFenced},
            transactions::TransactionState::Empty,
        },
        time::Timestamp,
    };

    use crate::testing::*;

    #[test]
    fn only_an_unanswered_record_with_a_higher_epoch_at_the_same_leader_may_reject_a_new_producer_id() {
        for (former_epoch, record, leader, error, fired) in [
            (2, "unanswered", 1, InvalidProducerEpoch, 0),
            (0, "unanswered", 1, InvalidProducerEpoch, 1),
            (2, "none", 1, InvalidProducerEpoch, 1),
            (2, "rejected", 1, InvalidProducerEpoch, 1),
            (2, "unanswered", 2, InvalidProducerEpoch, 1),
            (2, "unanswered", 1, ProducerFenced, 1),
        ] {
            let mut bench = Bench::of("producers_fail_for_a_reason").begun();
            let (state, at) = (Box::new(bench.state(Some(leader), 1, &[1, 2, 3])), bench.next_record());
            let (partition, from, unclean, active) = (G, None, false, true);
            bench.say(c(1), Event::LeaderElected { partition, from, state, unclean, at, active });
            bench.txn_state(1, 1, Empty, 4, former_epoch);
            holds(&mut bench, 4, former_epoch).opens(P1, 1);
            if record != "none" {
                bench.send(P1, 1);
            }
            if record == "rejected" {
                bench.fails(P1, 1);
            }
            bench.wait(1).txn_state(1, 1, Empty, 7, 0);
            holds(&mut bench, 7, 0).wait(1).opens(P1, 2);
            let (tag, value, timestamp) = (RecordTag(2), value(P1, 2), Timestamp(0));
            bench.say(P1, Event::RecordSent { tag, partition, value, timestamp });
            assert_eq!(fails_with(&mut bench, error), fired, "{former_epoch}, {record}, {leader}, {error}");
        }
    }
}
