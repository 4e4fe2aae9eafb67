//! Wrong decisions of transaction coordinators. A coordinator may end a transaction without a request, change its
//! decision, or leave the transaction unfinished.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    event::Event,
    protocol::{ApiKey, transactions::TransactionState},
    time::Instant,
    units::{NodeId, ProducerEpoch, ProducerId, TopicPartition, TransactionalId},
};
use trial_sim::{
    check::{Finding, Label, Violation},
    trace::{InputKind, names::RunNames},
};

use super::{super::record::CausalTrace, Mistake, Place, Wrong, search::Scene};
use crate::report::words::seconds;

/// A producer id and its epoch.
type Identity = (ProducerId, ProducerEpoch);

/// What applications have asked for.
#[derive(Default)]
pub(super) struct Memory {
    /// The present identity of each producer.
    identities: BTreeMap<NodeId, Identity>,
    /// Whether the application has asked to end its latest transaction, by the identity in which that began.
    asked: BTreeMap<Identity, bool>,
    /// When each partition of `__transaction_state` was last loaded.
    loaded: BTreeMap<TopicPartition, Instant>,
}

impl Memory {
    /// The wrong decision that an event shows, if it shows one.
    pub(super) fn look(&mut self, scene: &Scene<'_>, event: &Event) -> Option<Wrong> {
        match event {
            Event::ProducerEpochRaised { id, epoch } => {
                self.identities.insert(scene.node, (*id, *epoch));
            }
            Event::TransactionOpened { .. } => self.told(scene.node, false),
            Event::TransactionEnding { .. } | Event::TransactionFailed { .. } => self.told(scene.node, true),
            Event::TransactionsLoaded { partition, .. } => {
                self.loaded.insert(*partition, scene.at);
            }
            Event::TransactionStateChanged { .. } => return self.changed(scene, event),
            _ => {}
        }
        None
    }

    fn told(&mut self, node: NodeId, asked: bool) {
        if let Some(identity) = self.identities.get(&node) {
            self.asked.insert(*identity, asked);
        }
    }

    /// Compares the new state of a transactional id with the one before, if the same coordinator has written both.
    fn changed(&self, scene: &Scene<'_>, event: &Event) -> Option<Wrong> {
        let Event::TransactionStateChanged {
            transactional_id: id,
            by,
            coordinator,
            state,
            producer,
            epoch,
            ..
        } = event
        else {
            return None;
        };
        let known = scene.cluster.transactions.get(id)?;
        // On ZooKeeper a broker can start again with a shorter log, and lead on in the same epoch.
        let has_restarted = self.loaded.get(by).is_some_and(|loaded| *loaded > known.at);
        if has_restarted || known.coordinator != *coordinator || known.producer != *producer {
            return None;
        }
        let (by, at) = (scene.name(scene.node), seconds(known.at.0, 3));
        let against = last_state(scene.record, scene.entry, id);
        let wrong = |mistake, what: String, but: String, mark: &str| {
            scene.wrong(mistake, None, what, but, mark.into(), against)
        };
        let is_same = known.epoch == *epoch;
        match (known.state, state) {
            (TransactionState::PrepareCommit, TransactionState::PrepareAbort)
            | (TransactionState::PrepareAbort, TransactionState::PrepareCommit)
                if is_same =>
            {
                wrong(
                    Mistake::DecidedTwice,
                    format!("{by} decided to {} the transaction of {id}", verb(*state)),
                    format!("it had decided to {} it at {at}s", verb(known.state)),
                    "it had decided otherwise",
                )
            }
            (
                TransactionState::Ongoing,
                TransactionState::CompleteCommit | TransactionState::CompleteAbort,
            ) => wrong(
                Mistake::CompletedOpenTransaction,
                format!("{by} took the transaction of {id} for complete"),
                format!("it had begun at {at}s, and no partition had a marker"),
                "it had just begun",
            ),
            (TransactionState::Ongoing, TransactionState::PrepareCommit | TransactionState::PrepareAbort)
                if is_same && self.asked.get(&(known.producer, known.epoch)) == Some(&false) =>
            {
                // The producer has not asked for this end. If the coordinator has got an EndTxn since the transaction
                // began, it was a request for an earlier transaction.
                let is_request = |input| matches!(input, InputKind::Request(ApiKey::EndTxn, _));
                let mut since = scene.steps_of(scene.node).take_while(|step| step.at >= known.at);
                if since.any(|step| is_request(step.input)) {
                    return wrong(
                        Mistake::EndedOtherTransaction,
                        format!("{by} decided to {} the transaction of {id}", verb(*state)),
                        "the request was for an earlier transaction of this producer".into(),
                        "the request was for an earlier one",
                    );
                }
                wrong(
                    Mistake::AbortedWithoutFencing,
                    format!("{by} aborted the transaction of {id} and left its producer epoch at {epoch}"),
                    "its producer did not know, and could go on".into(),
                    "the epoch is the same",
                )
            }
            _ => None,
        }
    }
}

/// What a decided transaction will do.
fn verb(state: TransactionState) -> &'static str {
    if state == TransactionState::PrepareCommit { "commit" } else { "abort" }
}

/// The last event before `end` that reports the state of a transactional id.
fn last_state(record: &CausalTrace, end: usize, id: &TransactionalId) -> Option<usize> {
    record.entries[..end.min(record.entries.len())].iter().rposition(|entry| {
        matches!(entry.event(), Some((_, Event::TransactionStateChanged { transactional_id, .. })) if transactional_id == id)
    })
}

/// The coordinator that never ended a transaction. The decision is the last thing that it did about the transaction.
pub(super) fn omitted(record: &CausalTrace, names: &RunNames, violation: &Violation) -> Option<Wrong> {
    let id = match violation.check {
        "no_hanging_transactions" => hanging(record, violation)?,
        "clients_recover" | "clients_make_progress" => id_of(record, violation.node?)?,
        "writes_are_available" => unfinished(record, violation.partition?)?,
        "coordinator_state_matches_log" => return unlogged(record, names, violation),
        _ => return None,
    };
    let nth = last_state(record, record.entries.len(), &id)?;
    let (node, Event::TransactionStateChanged { by, state, .. }) = record.entries[nth].event()? else {
        return None;
    };
    let wrong = |nth: usize, node, mistake, what: String, but: &str, mark: &str| Wrong {
        mistake,
        place: Place::Entry(nth),
        at: record.entries[nth].at,
        node,
        partition: None,
        what: format!("{} {what}", names.node_name(node)),
        but: format!("{but} until the end of the run"),
        mark: mark.into(),
        against: None,
    };
    if matches!(state, TransactionState::CompleteCommit | TransactionState::CompleteAbort) {
        // The coordinator knows of no open transaction. An earlier decision was wrong.
        return None;
    }
    if !state.is_prepared() {
        let what = format!("moved the transaction of {id} to {state}");
        let mistake = Mistake::LeftTransactionOpen;
        return Some(wrong(nth, node, mistake, what, "it refused every other state", "never changed again"));
    }
    // A coordinator that loads the decision has to go on with it.
    let loaded = record.entries[nth..].iter().rposition(|entry| {
        matches!(entry.event(), Some((_, Event::TransactionsLoaded { partition, .. })) if partition == by)
    });
    let loaded = loaded.map(|after| nth + after);
    let (at, node, what) = match loaded.and_then(|at| Some((at, record.entries[at].event()?.0))) {
        Some((at, node)) => {
            (at, node, format!("became coordinator of {id}, whose transaction was decided: {}", verb(*state)))
        }
        None => (nth, node, format!("decided to {} the transaction of {id}", verb(*state))),
    };
    let mistake = Mistake::LeftTransactionUnfinished;
    Some(wrong(at, node, mistake, what, "it did not complete the transaction", "never completed"))
}

/// The transactional id whose transaction does not end.
fn hanging(record: &CausalTrace, violation: &Violation) -> Option<TransactionalId> {
    let events = || record.entries.iter().rev().filter_map(|entry| entry.event());
    if violation.finding == Finding::TransactionIncomplete {
        return events().find_map(|(_, event)| match event {
            Event::TransactionStateChanged { transactional_id, by, state, .. }
                if Some(*by) == violation.partition && state.is_prepared() =>
            {
                Some(transactional_id.clone())
            }
            _ => None,
        });
    }
    let of = events().find_map(|(_, event)| match event {
        Event::TransactionBegan { partition, producer, first, .. }
            if Some(*partition) == violation.partition && Some(*first) == violation.offset =>
        {
            Some(*producer)
        }
        _ => None,
    })?;
    events().find_map(|(_, event)| match event {
        Event::TransactionStateChanged { transactional_id, producer, .. } if *producer == of => {
            Some(transactional_id.clone())
        }
        _ => None,
    })
}

/// The transactional id of a writer of `partition` that has been about to complete its transaction for a second when the
/// run ended.
fn unfinished(record: &CausalTrace, partition: TopicPartition) -> Option<TransactionalId> {
    let end = record.entries.last()?.at;
    let mut last: BTreeMap<&TransactionalId, (bool, Instant)> = BTreeMap::new();
    let mut writers = BTreeSet::new();
    for entry in &record.entries {
        match entry.event() {
            Some((_, Event::TransactionStateChanged { transactional_id, state, .. })) => {
                last.insert(transactional_id, (state.is_prepared(), entry.at));
            }
            Some((node, Event::RecordSent { partition: to, .. })) if *to == partition => {
                writers.insert(node);
            }
            _ => {}
        }
    }
    let ids: Vec<TransactionalId> = writers.into_iter().filter_map(|node| id_of(record, node)).collect();
    last.retain(|id, _| ids.contains(id));
    let stays = |(_, (is_prepared, at)): &(_, (bool, Instant))| *is_prepared && end.since(*at).as_secs() > 0;
    last.into_iter().find(stays).map(|(id, _)| id.clone())
}

/// The last state that a coordinator reported before its memory was found to differ from its log.
fn unlogged(record: &CausalTrace, names: &RunNames, violation: &Violation) -> Option<Wrong> {
    if violation.finding != Finding::TransactionsDifferFromLog {
        return None;
    }
    let until = record.entries.partition_point(|entry| entry.at <= violation.at);
    let (nth, node) = (0..until).rev().find_map(|nth| match record.entries[nth].event()? {
        (node, Event::TransactionStateChanged { .. } | Event::TransactionsLoaded { .. }) => Some((nth, node)),
        _ => None,
    })?;
    Some(Wrong {
        mistake: Mistake::ChangedWithoutRecord,
        place: Place::Entry(nth),
        at: record.entries[nth].at,
        node,
        partition: violation.partition,
        what: format!("{} had changed a transactional id in memory only", names.node_name(node)),
        but: violation.said(Label::Wrong)?.into(),
        mark: "its log has another state".into(),
        against: None,
    })
}

/// The transactional id of a producer.
fn id_of(record: &CausalTrace, client: NodeId) -> Option<TransactionalId> {
    record.entries.iter().rev().find_map(|entry| match entry.event()? {
        (node, Event::TransactionOpened { transactional_id, .. }) if node == client => {
            Some(transactional_id.clone())
        }
        _ => None,
    })
}
