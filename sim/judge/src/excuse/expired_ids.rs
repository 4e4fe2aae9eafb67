//! The transactional id of a producer expires.

use std::collections::BTreeSet;

use trial_model::{
    event::{Event, EventKind},
    protocol::transactions::TransactionState,
    units::{NodeId, TransactionalId},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    found::Found, scene::Scene, setup::JudgeSetup, state::CoordinatedTransaction,
    transactions::TransactionOutcome,
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "expired_ids",
    is_bug: false,
    lasts: true,
    happens: "a producer begins no transaction for `transactional.id.expiration.ms`",
    then: "its next one fails with `INVALID_PRODUCER_ID_MAPPING`. A producer that always rests so long never commits",
    ticket: "KIP-98",
    on_kafka: OnKafka::Seen("excuses/producer-rests-until-its-id-expires"),
};

/// The ids that have expired at some time, without an open transaction.
#[derive(Default)]
pub(super) struct ExpiredIds(BTreeSet<TransactionalId>);

impl ExcuseState for ExpiredIds {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { applying: &[EventKind::TransactionStateChanged], ..Hooks::default() }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        if let Event::TransactionStateChanged { transactional_id, state: TransactionState::Dead, .. } = event
            && scene
                .cluster
                .transactions
                .get(transactional_id)
                .is_some_and(|it| it.state != TransactionState::Ongoing)
        {
            self.0.insert(transactional_id.clone());
        }
    }
}

impl Scene<'_> {
    /// Whether the client has rested until its transactional id expired. It may do so again.
    pub(super) fn has_expired_id(&self, client: NodeId) -> bool {
        self.grants(
            &EXCUSE,
            self.transactional_id_of(client).is_some_and(|it| self.state::<ExpiredIds>().0.contains(&it.id)),
        )
    }

    /// Whether the last transaction of a processor has failed, with an id that has expired. Each process draws its id. If
    /// its input has no results, it rests until each commit, and then reads that input again.
    pub(crate) fn commits_after_expiry(&self, check: &str, client: NodeId) -> bool {
        use TransactionOutcome::{Committed, Committing, Open};
        let expired = &self.state::<ExpiredIds>().0;
        if expired.is_empty() || self.setup.demands(check) {
            return false;
        }
        let mut all = self.history.transactions.all.iter();
        let last = all.rfind(|it| it.node == client && !matches!(it.outcome, Open | Committing));
        self.grants(&EXCUSE, last.is_some_and(|it| it.outcome != Committed && expired.contains(&it.id)))
    }

    /// Whether an id may have expired without an event. A coordinator reports it when the tombstone is committed, but the
    /// next coordinator also loads a tombstone that was only written.
    pub(crate) fn may_have_expired_unreported(&self, known: &CoordinatedTransaction) -> bool {
        let present = self.cluster.partition(known.by).and_then(|log| log.truth.as_ref());
        self.grants(
            &EXCUSE,
            known.state != TransactionState::Ongoing
                && !known.state.is_prepared()
                && self.at.since(known.at) + self.setup.patience.clocks >= self.setup.patience.id_expiration
                && present.is_some_and(|present| present.leader_epoch > known.coordinator),
        )
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use trial_model::{
        event::Event,
        protocol::{
            ErrorCode::InvalidProducerIdMapping,
            transactions::TransactionState::{Dead, Empty, Ongoing},
        },
    };

    use crate::testing::*;

    #[test]
    fn only_a_later_coordinator_forgets_an_idle_id_without_a_report() {
        for (state, seconds, epoch, fired) in
            [(Empty, 3, 2, 0), (Empty, 2, 2, 1), (Empty, 3, 1, 1), (Ongoing, 3, 2, 1)]
        {
            let expiration = Duration::from_secs(3);
            let mut bench =
                Bench::with("producers_fail_for_a_reason", |it| it.patience.id_expiration = expiration);
            holds(bench.txn_state(1, 1, state, 7, 0), 7, 0).wait(seconds);
            let (truth, at) = (Box::new(bench.state(Some(1), epoch, &[1])), bench.next_record());
            bench.say(c(1), Event::PartitionChanged { partition: T, state: truth, at, active: true });
            let why = format!("{state:?} for {seconds} s, leader epoch {epoch}");
            assert_eq!(fails_with(&mut bench, InvalidProducerIdMapping), fired, "{why}");
        }
    }

    #[test]
    fn only_an_id_without_an_open_transaction_may_expire() {
        for (before, fired) in [(Empty, 0), (Ongoing, 1)] {
            let mut bench = Bench::of("writes_are_available").begun();
            bench.txn_state(1, 1, before, 7, 0).txn_state(1, 1, Dead, 7, 0);
            assert_eq!(bench.send(P1, 0).wait(60).fired(), fired);
        }
    }
}
