//! Does a producer get a fatal error only for a reason? (`WB-ProducerFails`)

use trial_model::{
    event::{Event, EventKind},
    protocol::{
        ErrorCode,
        transactions::{TransactionResult, TransactionState},
    },
    time::Instant,
    units::{NodeId, ProducerEpoch, ProducerId, TransactionalId},
};
use trial_trace::world_event::WorldEvent;

use super::{Check, ClientInfo, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::{
    excuse::Identity,
    state::{CoordinatedTransaction, Lookup},
    transactions::{SentTransaction, TransactionOutcome},
};

declare! {
    safety(producers_fail_for_a_reason, "WB-ProducerFails");
    about "A producer receives an error that it is fenced, or that its id, epoch or sequence is wrong, only if another producer has taken over its transactional.id, if its transaction has timed out, or if the cluster has lost what it knew of the producer (KIP-98, KIP-360, KIP-890).";
    needs [TransactionLines];
    judged_by Check: ProducersFailForAReason::default();
    leads_to [];
    finds TransactionFailsWithoutReason "{node} gets a fatal error without a reason"
        as RefusedCurrentProducer;
    finds RecordFailsWithoutReason "a record of {node} fails without a reason";
}

#[derive(Default)]
struct ProducersFailForAReason {
    /// The producer ids that each transactional id has had, also the present one.
    ids: Lookup<TransactionalId, Vec<ProducerId>>,
    /// The producers that got their identity before the first fault and have had no error, each with that time. They have no
    /// InitProducerId request in flight, and no reason to send one.
    initialized: Lookup<NodeId, Instant>,
    has_faults: bool,
}

/// Whether an error says that the cluster knows the producer otherwise than the producer does.
fn is_about_identity(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::ProducerFenced
            | ErrorCode::InvalidProducerEpoch
            | ErrorCode::InvalidProducerIdMapping
            | ErrorCode::InvalidTxnState
            | ErrorCode::OutOfOrderSequenceNumber
            | ErrorCode::UnknownProducerId
    )
}

impl Check for ProducersFailForAReason {
    fn hears(&self) -> Hears {
        Hears {
            before: &[
                EventKind::ProducerEpochRaised,
                EventKind::TransactionStateChanged,
                EventKind::TransactionFailed,
                EventKind::TransactionCallTimedOut,
                EventKind::RecordFailed,
            ],
            ..Hears::default()
        }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let node = scene.node;
        match event {
            Event::ProducerEpochRaised { .. } if !self.has_faults && scene.identity().is_none() => {
                self.initialized.insert(node, scene.at);
            }
            Event::TransactionFailed { .. }
            | Event::TransactionCallTimedOut { .. }
            | Event::RecordFailed { .. } => {
                self.initialized.remove(&node);
            }
            _ => {}
        }
        match event {
            Event::TransactionStateChanged { transactional_id, producer, .. } => {
                let ids = self.ids.entry(transactional_id.clone()).or_default();
                if !ids.contains(producer) {
                    ids.push(*producer);
                }
            }
            Event::TransactionFailed { transactional_id, error, .. } if is_about_identity(*error) => {
                let has_reason = |scene: Scene<'_>| self.has_reason(scene, transactional_id, *error);
                let excuse = scene.excuse(has_reason);
                if scene.without_excuses(has_reason) {
                    return;
                }
                let held = scene.identity();
                let known = scene.cluster.transactions.get(transactional_id);
                found.report_unless(excuse, INFO.name, |n| {
                    let headline = format!("{} gets {error} without a reason", Name(n, node));
                    let wrong = Violation::new(Finding::TransactionFailsWithoutReason, headline)
                        .by(node)
                        .naming(known.map(|known| known.node))
                        .answered()
                        .told(
                            format!("responded to {} with {error} for {transactional_id}", Name(n, node)),
                            "no other producer had taken its place, and its transaction had not timed out",
                        );
                    with_identities(wrong, held, known)
                });
            }
            Event::RecordFailed { partition, error, .. }
                if is_about_identity(*error) && !scene.history.transactions.has_any(node) =>
            {
                let Some(partition) = partition else { return };
                let held = scene.identity();
                let excuse = scene.excuse(|scene| scene.excuses_unknown_producer(INFO.name, *partition));
                found.report_unless(excuse, INFO.name, |n| {
                    let headline =
                        format!("a record of {} fails with {error} without a reason", Name(n, node));
                    let wrong = Violation::new(Finding::RecordFailsWithoutReason, headline);
                    with_identities(wrong.by(node).in_partition(*partition), held, None)
                });
            }
            _ => {}
        }
    }

    fn world(&mut self, _: Scene<'_>, event: &WorldEvent, _: &mut Found) {
        self.has_faults |= matches!(event, WorldEvent::FaultBegan { .. });
    }
}

impl ProducersFailForAReason {
    fn has_reason(&self, scene: Scene<'_>, id: &TransactionalId, error: ErrorCode) -> bool {
        // The last step of a process comes after its end, when its transaction is no longer known.
        if scene.excuses_outcomes(INFO.name, Some(id)) || !scene.cluster.alive(scene.node) {
            return true;
        }
        let Some(held) = &scene.identity() else { return false };
        let latest = scene.history.transactions.latest_of(id).find(|it| it.node == scene.node);
        let about_log = matches!(
            error,
            ErrorCode::OutOfOrderSequenceNumber
                | ErrorCode::UnknownProducerId
                | ErrorCode::InvalidProducerEpoch
        );
        if about_log && latest.is_some_and(|latest| wrote_to_forgetful(scene, latest)) {
            return true;
        }
        if latest.is_some_and(|latest| scene.excuses_refusal(latest, error)) {
            return true;
        }
        if error == ErrorCode::InvalidTxnState && scene.may_have_lost_partition_of(id) {
            return true;
        }
        let Some(known) = scene.cluster.transactions.get(id) else { return false };
        // The id was not used for `transactional.id.expiration.ms`.
        if known.state == TransactionState::Dead
            || error == ErrorCode::InvalidProducerIdMapping && scene.may_have_expired_unreported(known)
        {
            return true;
        }
        // Other coordinators may know less than the last one that has reported a state, or more.
        let log = scene.cluster.partition(known.by);
        let present = log.and_then(|log| log.truth.as_ref()).map(|truth| truth.leader_epoch);
        // On ZooKeeper, a coordinator that restarts may keep its leader epoch.
        let unreported = present.is_some_and(|present| present != known.coordinator)
            || scene.setup.has_zookeeper() && scene.has_loaded_since(known);
        if self.is_ahead(known, held) {
            let by_itself =
                |latest| has_ended_itself(known, held, latest) && !scene.may_have_timed_out(latest, scene.at);
            return scene.setup.old_transactions
                || !latest.is_some_and(by_itself)
                || unreported && self.may_be_replaced(scene, held, latest, error);
        }
        // With the old rules, a producer may be fenced before its coordinator has written so.
        scene.has_replaced_coordinator(known, present, held.since)
            || error == ErrorCode::ProducerFenced && scene.may_abort_unreported(known)
            || (unreported || scene.setup.old_transactions)
                && self.may_be_replaced(scene, held, latest, error)
    }

    /// Whether another producer may have asked for the transactional id, or the coordinator may have aborted the transaction
    /// because it took too long. A request of the producer's former process may also come late.
    fn may_be_replaced(
        &self,
        scene: Scene<'_>,
        held: &Identity,
        latest: Option<&SentTransaction>,
        error: ErrorCode,
    ) -> bool {
        let own = scene.setup.client(scene.node).and_then(|client| client.transactions.as_ref());
        let Some(own) = own else { return true };
        let is_rival = |client: &ClientInfo| {
            client.node != scene.node
                && client.transactions.as_ref().is_some_and(|it| it.id == own.id)
                && self.may_have_asked_since(scene, client.node, held.since)
        };
        latest.is_some_and(|latest| scene.may_have_timed_out(latest, scene.at))
            || scene.setup.clients.iter().any(is_rival)
            || matches!(error, ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch)
                && scene.has_former_process(scene.node)
    }

    /// Whether an InitProducerId request of `rival` may have taken effect at `since` or later.
    fn may_have_asked_since(&self, scene: Scene<'_>, rival: NodeId, since: Instant) -> bool {
        let is_done = |at: &Instant| *at + scene.setup.patience.lag < since;
        match scene.cluster.process(rival).map_or(0, |it| it.lives) {
            0 => false,
            1 => !self.initialized.get(&rival).is_some_and(is_done),
            _ => true,
        }
    }

    /// Whether a coordinator has given the transactional id another identity since the producer got its own.
    fn is_ahead(&self, known: &CoordinatedTransaction, held: &Identity) -> bool {
        if known.producer == held.id {
            return known.epoch > held.epoch;
        }
        self.ids.get(&known.id).is_some_and(|ids| ids.contains(&held.id))
    }
}

/// Whether the producer itself has raised its epoch, by ending its transaction. Then it may ask again, and is told its new
/// epoch.
fn has_ended_itself(known: &CoordinatedTransaction, held: &Identity, latest: &SentTransaction) -> bool {
    let ended = match known.state {
        TransactionState::PrepareCommit | TransactionState::CompleteCommit => TransactionResult::Commit,
        TransactionState::PrepareAbort | TransactionState::CompleteAbort => TransactionResult::Abort,
        _ => return false,
    };
    let asked = match latest.outcome {
        TransactionOutcome::Committing | TransactionOutcome::Committed => TransactionResult::Commit,
        TransactionOutcome::Aborted => TransactionResult::Abort,
        TransactionOutcome::Open | TransactionOutcome::Unknown => return false,
    };
    // Suppose a new producer with the same id lets the coordinator abort the transaction. That is no answer to the abort that
    // this one asks for afterwards.
    let is_answer = latest.asked.is_some_and(|(asked, at)| asked == ended && at <= known.decided);
    // After its last epoch, a producer gets another id, and begins at 0. A higher epoch of another id is a successor's.
    let next = if known.producer == held.id { held.epoch.next() } else { ProducerEpoch(0) };
    ended == asked && is_answer && known.epoch == next
}

fn wrote_to_forgetful(scene: Scene<'_>, transaction: &SentTransaction) -> bool {
    transaction.records.iter().any(|at| {
        let sent = &scene.history.records[*at as usize];
        let partition = scene.history.partitions[sent.place as usize].id;
        scene.excuses_unknown_producer(INFO.name, partition)
    })
}

fn with_identities(
    wrong: Violation,
    held: Option<Identity>,
    known: Option<&CoordinatedTransaction>,
) -> Violation {
    let held = held.map_or("no producer id".into(), |it| format!("producer {} epoch {}", it.id, it.epoch));
    let wrong = wrong.line(Label::Producer, held);
    match known {
        Some(known) => wrong.line(
            Label::Told,
            format!("{} is {}, producer {} epoch {}", known.id, known.state, known.producer, known.epoch),
        ),
        None => wrong,
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::HaltReason,
        protocol::{
            ErrorCode::{InvalidProducerIdMapping, InvalidTxnState, ProducerFenced},
            transactions::{
                TransactionResult::{Abort, Commit},
                TransactionState::{CompleteAbort, Empty, Ongoing, PrepareAbort, PrepareCommit},
            },
        },
    };
    use trial_trace::world_event::Stop;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_producer_is_not_fenced_while_its_last_transaction_is_being_completed() {
        for (id, epoch, error) in [(7, 4, ProducerFenced), (8, 0, InvalidProducerIdMapping)] {
            let mut bench = Bench::of(INFO.name);
            bench.txn_state(1, 1, Ongoing, 7, 3);
            holds(&mut bench, 7, 3).opens(P1, 1).ending(P1, 1, Commit);
            bench.txn_state(1, 1, PrepareCommit, 7, 4).ended(P1, 1, Commit);
            holds(&mut bench, id, epoch).opens(P1, 2).ending(P1, 2, Abort);
            assert_eq!(fails_with(&mut bench, error), 1, "{error}");
        }
    }

    #[test]
    fn another_producer_is_a_reason() {
        let mut bench = Bench::of(INFO.name);
        bench.txn_state(1, 1, Empty, 7, 3);
        holds(&mut bench, 7, 3).opens(P1, 1).txn_state(1, 1, Empty, 7, 4);
        assert_eq!(fails_with(&mut bench, ProducerFenced), 0);
    }

    #[test]
    fn a_rival_that_has_not_started_is_no_reason() {
        for (starts, fired) in [(true, 0), (false, 1)] {
            let rival = trial_model::units::NodeId::client(5);
            let mut bench = Bench::with(INFO.name, |setup| {
                setup.old_transactions = true;
                setup.clients.push(super::ClientInfo { node: rival, ..setup.clients[0].clone() });
            });
            if starts {
                bench.start(rival);
            }
            bench.txn_state(1, 1, Empty, 7, 3);
            holds(&mut bench, 7, 3).opens(P1, 1);
            assert_eq!(fails_with(&mut bench, ProducerFenced), fired, "{starts}");
        }
    }

    /// The rival got epoch 2, and has been idle since.
    #[test]
    fn a_rival_that_was_replaced_is_a_reason_only_after_an_error() {
        use trial_model::{event::Event, units::*};
        for (fails, fired) in [(true, 0), (false, 1)] {
            let rival = NodeId::client(5);
            let mut bench = Bench::with(INFO.name, |setup| {
                setup.old_transactions = true;
                setup.clients.push(super::ClientInfo { node: rival, ..setup.clients[0].clone() });
            });
            bench.start(rival).txn_state(1, 1, Empty, 7, 2);
            bench.say(rival, Event::ProducerEpochRaised { id: ProducerId(7), epoch: ProducerEpoch(2) });
            bench.wait(20).txn_state(1, 1, Empty, 7, 3);
            holds(&mut bench, 7, 3).opens(P1, 1);
            if fails {
                let (transactional_id, error) =
                    (TXN.into(), trial_model::protocol::ErrorCode::RequestTimedOut);
                bench.say(
                    rival,
                    Event::TransactionFailed {
                        transactional_id,
                        nth: 1,
                        error,
                        fatal: true,
                        maybe_committed: false,
                    },
                );
            }
            assert_eq!(fails_with(&mut bench, ProducerFenced), fired, "{fails}");
        }
    }

    /// The coordinator raises the epoch in both cases. It does so by itself, or because the producer has asked it to abort.
    #[test]
    fn a_timeout_is_a_reason_and_an_abort_of_its_own_is_none() {
        for (asked, seconds, fired) in [(Commit, 1, 0), (Abort, 1, 1), (Abort, 61, 0)] {
            let mut bench = Bench::of(INFO.name);
            bench.txn_state(1, 1, Ongoing, 7, 3);
            holds(&mut bench, 7, 3).opens(P1, 1).ending(P1, 1, asked).wait(seconds);
            bench.txn_state(1, 1, PrepareAbort, 7, 4).txn_state(1, 1, CompleteAbort, 7, 4);
            assert_eq!(fails_with(&mut bench, InvalidTxnState), fired, "{asked} after {seconds} s");
        }
    }

    /// Another producer has taken the id while the first one wrote, before the first one asks for the end.
    #[test]
    fn an_abort_for_another_producer_is_a_reason() {
        for (before, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::of(INFO.name);
            bench.txn_state(1, 1, Ongoing, 7, 3);
            holds(&mut bench, 7, 3).opens(P1, 1);
            if before {
                bench.txn_state(1, 1, PrepareAbort, 7, 4).wait(1).ending(P1, 1, Abort);
            } else {
                bench.ending(P1, 1, Abort).wait(1).txn_state(1, 1, PrepareAbort, 7, 4);
            }
            bench.txn_state(1, 1, CompleteAbort, 7, 4);
            assert_eq!(fails_with(&mut bench, ProducerFenced), fired, "before: {before}");
        }
    }

    /// It aborts its transaction, which has timed out.
    #[test]
    fn a_producer_that_closes_may_be_fenced_in_its_last_step() {
        let mut bench = Bench::of(INFO.name);
        bench.txn_state(1, 1, Ongoing, 7, 3);
        holds(&mut bench, 7, 3).opens(P1, 1).txn_state(1, 1, CompleteAbort, 7, 4);
        bench.stop(P1, Stop::Halted(HaltReason::Shutdown));
        assert_eq!(fails_with(&mut bench, ProducerFenced), 0);
    }
}
