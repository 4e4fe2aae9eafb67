//! With old rules, a late request ends the next transaction of its producer.
//!
//! Before `transaction.version` 2, the transactions of a producer share one epoch. Suppose a producer gets no answer to
//! EndTxn, asks again, and begins the next transaction. If the first request arrives only now, it ends that
//! transaction. A late WriteTxnMarkers does the same in one partition. With version 2 each transaction has an epoch of
//! its own, so both are refused (KIP-890).

use std::collections::BTreeSet;

use trial_model::{
    event::{Event, EventKind},
    protocol::transactions::{TransactionResult, TransactionState},
    units::{LeaderEpoch, ProducerEpoch, ProducerId, TopicPartition, TransactionalId},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    history::{History, SendOutcome},
    scene::Scene,
    setup::JudgeSetup,
    state::Lookup,
    transactions::{TransactionOutcome, decision},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "late_ends",
    is_bug: true,
    lasts: true,
    happens: "with `transaction.version` 0 or 1, an EndTxn or WriteTxnMarkers comes late",
    then: "it can end another transaction of its producer",
    ticket: "KAFKA-17754, KIP-890",
    on_kafka: OnKafka::Seen("excuses/late-commit-ends-the-next-transaction"),
};

/// Whether late requests have ended transactions.
#[derive(Default)]
pub(super) struct LateEnds {
    /// For each transactional id, the producer epoch in which it was last committed, and last aborted.
    decisions: Lookup<(TransactionalId, TransactionResult), ProducerEpoch>,
    /// For each producer and partition, the last marker with each result: its epoch, and that of its coordinator.
    markers: Lookup<(TopicPartition, ProducerId, TransactionResult), (ProducerEpoch, LeaderEpoch)>,
    /// The transactional ids to which this has happened.
    pub(super) ids: BTreeSet<TransactionalId>,
}

impl ExcuseState for LateEnds {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { before: &[EventKind::TransactionStateChanged, EventKind::MarkerAppended], ..Hooks::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event) {
        let known = &scene.cluster.transactions;
        match event {
            Event::TransactionStateChanged { transactional_id, state, epoch, .. } => {
                let Some(result) = decision(*state) else { return };
                if known.was_open(transactional_id, *epoch)
                    && self.is_late(scene.history, transactional_id, *epoch, result)
                {
                    self.ids.insert(transactional_id.clone());
                }
                self.decisions.insert((transactional_id.clone(), result), *epoch);
            }
            Event::MarkerAppended { partition, producer, epoch, result, coordinator, first, .. } => {
                // Leaders refuse a former coordinator with every version.
                let marker = (*epoch, *coordinator);
                let before = self.markers.insert((*partition, *producer, *result), marker);
                let Some(own) = known.of_producer(*producer) else { return };
                let decided = decision(own.state);
                let is_another = own.epoch == *epoch
                    && (decided.is_some() || own.state == TransactionState::Ongoing)
                    && decided != Some(*result);
                // A coordinator that stops may have written a decision without reporting it. The next one carries it out.
                let is_inherited = own.coordinator < *coordinator
                    && known.was_open(&own.id, *epoch)
                    && self.is_late(scene.history, &own.id, *epoch, *result);
                if first.is_some() && before == Some(marker) && is_another || is_inherited {
                    self.ids.insert(own.id.clone());
                }
            }
            _ => {}
        }
    }
}

impl History {
    /// Whether the producer cannot have asked for the end of its latest transaction: the application has not decided,
    /// or some records have no outcome yet.
    fn is_unfinished(&self, id: &TransactionalId) -> bool {
        let waits = |at: &u32| self.records[*at as usize].outcome == SendOutcome::InFlight;
        self.transactions.latest_of(id).any(|transaction| match transaction.outcome {
            TransactionOutcome::Open => true,
            TransactionOutcome::Committing => transaction.records.iter().any(waits),
            _ => false,
        })
    }

    /// Whether the application has asked for the other end of its latest transaction.
    fn wants_otherwise(&self, id: &TransactionalId, result: TransactionResult) -> bool {
        let wanted = |outcome| match outcome {
            TransactionOutcome::Aborted => Some(TransactionResult::Abort),
            TransactionOutcome::Committing => Some(TransactionResult::Commit),
            _ => None,
        };
        self.transactions
            .latest_of(id)
            .any(|latest| wanted(latest.outcome).is_some_and(|wanted| wanted != result))
    }
}

impl LateEnds {
    /// Whether the producer has not asked for this end of its open transaction.
    fn is_late(
        &self,
        history: &History,
        id: &TransactionalId,
        epoch: ProducerEpoch,
        result: TransactionResult,
    ) -> bool {
        // Only an end that was asked for before can come late.
        let is_repeated = self.decisions.get(&(id.clone(), result)) == Some(&epoch);
        is_repeated && history.wants_otherwise(id, result) || history.is_unfinished(id)
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::transactions::TransactionResult::{Abort, Commit};

    use super::*;
    use crate::testing::*;

    /// Transactions follow `old` rules. The scenario promises committed reads to consumer C1.
    fn bench(check: &'static str, old: bool) -> Bench {
        Bench::with(check, |setup| {
            (setup.clients[1].read_committed, setup.old_transactions) = (true, old);
        })
    }

    /// The client's second transaction is open when the coordinator commits it, in `epoch`.
    #[test]
    fn a_commit_that_nobody_asked_for_excuses_what_follows() {
        for (old, epoch, fired) in [(true, 0, 0), (true, 1, 1), (false, 0, 1)] {
            let mut bench = bench("no_uncommitted_reads", old);
            bench.opens(P1, 1).ending(P1, 1, Commit).ended(P1, 1, Commit).opens(P1, 2).send(P1, 0);
            bench.txn_state(1, 1, TransactionState::Ongoing, 7, 0);
            bench.txn_state(1, 1, TransactionState::PrepareCommit, 7, epoch);
            assert_eq!(bench.read(C1, 0, P1, 0).fired(), fired, "{old} {epoch}");
        }
    }

    /// The application has committed one transaction, and asks to abort the next.
    #[test]
    fn a_commit_that_comes_twice_excuses_what_follows() {
        use TransactionState::{Ongoing, PrepareCommit};
        for (before, fired) in [(true, 0), (false, 1)] {
            let mut bench = bench("no_aborted_reads", true);
            if before {
                bench.txn_state(1, 1, Ongoing, 7, 0).txn_state(1, 1, PrepareCommit, 7, 0);
            }
            bench.opens(P1, 1).send(P1, 0).ending(P1, 1, Abort);
            bench.txn_state(1, 1, Ongoing, 7, 0).txn_state(1, 1, PrepareCommit, 7, 0);
            assert_eq!(bench.read(C1, 0, P1, 0).fired(), fired, "committed before: {before}");
        }
    }

    /// The first sign of the second commit is a marker.
    #[test]
    fn a_late_commit_that_the_next_coordinator_carries_out_excuses_what_follows() {
        use TransactionState::{Ongoing, PrepareCommit};
        for (before, coordinator, fired) in [(true, 2, 0), (true, 1, 1), (false, 2, 1)] {
            let mut bench = bench("no_aborted_reads", true);
            if before {
                bench.txn_state(1, 1, Ongoing, 7, 0).txn_state(1, 1, PrepareCommit, 7, 0);
            }
            bench.opens(P1, 1).send(P1, 0).ending(P1, 1, Abort).txn_state(1, 1, Ongoing, 7, 0);
            bench.marker(1, coordinator, 7, 0, Commit, Some(0), 1);
            assert_eq!(bench.read(C1, 0, P1, 0).fired(), fired, "{before}, coordinator {coordinator}");
        }
    }

    #[test]
    fn a_marker_that_comes_twice_excuses_what_follows() {
        use TransactionState::{Ongoing, PrepareAbort, PrepareCommit};
        for (state, markers, fired) in [
            (Ongoing, 2, 0),
            (Ongoing, 1, 1),
            (PrepareAbort, 2, 0),
            (PrepareAbort, 1, 1),
            (PrepareCommit, 2, 1),
        ] {
            let mut bench = bench("no_uncommitted_reads", true);
            bench.opens(P1, 2).send(P1, 0).txn_state(1, 1, state, 7, 0);
            for nth in 0..markers {
                bench.marker(1, 1, 7, 0, Commit, Some(nth), nth + 1);
            }
            assert_eq!(bench.read(C1, 0, P1, 0).fired(), fired, "{state:?}, {markers} markers");
        }
    }
}
