//! The transactions of applications: their records, and how each transaction ended as far as its application knows.
//!
//! Like the rest of the history, all of this is visible from outside of the cluster.

use trial_model::{
    event::Event,
    protocol::{
        ErrorCode,
        transactions::{TransactionResult, TransactionState},
    },
    time::Instant,
    units::{NodeId, TopicPartition, TransactionalId},
};

use super::scene::Scene;

/// What an application knows about the end of its transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionOutcome {
    /// The application has not asked to end it.
    Open,
    /// The application has asked to commit it, and has no answer yet.
    Committing,
    /// It was committed.
    Committed,
    /// It was aborted, or can never be committed: the application asked to abort it, or ended without asking for
    /// anything.
    Aborted,
    /// The application asked to commit it and never learned the outcome.
    Unknown,
}

impl TransactionOutcome {
    /// The outcome as reports name it.
    pub const fn name(self) -> &'static str {
        match self {
            TransactionOutcome::Open => "open",
            TransactionOutcome::Committing => "about to be committed",
            TransactionOutcome::Committed => "committed",
            TransactionOutcome::Aborted => "aborted",
            TransactionOutcome::Unknown => "of unknown outcome",
        }
    }

    /// Whether consumers with `isolation.level=read_committed` may read its records.
    pub(crate) fn may_be_read(self) -> bool {
        !matches!(self, TransactionOutcome::Open | TransactionOutcome::Aborted)
    }
}

/// A transaction of an application.
#[derive(Clone, Debug)]
pub struct SentTransaction {
    /// The producer.
    pub node: NodeId,
    /// Its `transactional.id`.
    pub id: TransactionalId,
    /// The number of the transaction among those of the process, counted from 1.
    pub nth: u64,
    /// The indexes of its records in [`History::records`](super::history::History::records).
    pub records: Vec<u32>,
    /// When it began.
    pub began: Instant,
    /// How it ended.
    pub outcome: TransactionOutcome,
    /// When that was known.
    pub told: Instant,
    /// The end that the producer has asked for last, and since when it does. `None` if it has not asked for any.
    pub asked: Option<(TransactionResult, Instant)>,
}

/// All transactions, in the order in which they began.
#[derive(Clone, Debug, Default)]
pub struct SentTransactions {
    /// The transactions.
    pub all: Vec<SentTransaction>,
    /// The latest transaction of each process that runs.
    latest: Vec<(NodeId, u32)>,
    /// The transaction that the current event has decided.
    pub decided: Option<u32>,
    /// Producers that run and can send nothing more, because another producer has taken over their `transactional.id`.
    fenced: Vec<NodeId>,
    /// Producers whose `initTransactions` has timed out before their first transaction.
    slow_starters: Vec<NodeId>,
}

impl SentTransactions {
    fn latest(&mut self, node: NodeId) -> Option<&mut SentTransaction> {
        let (_, at) = self.latest.iter().find(|(owner, _)| *owner == node)?;
        self.all.get_mut(*at as usize)
    }

    /// Adds a record that a client has just sent. Returns the index of its transaction, if it belongs to one.
    pub(super) fn sent(&mut self, node: NodeId, record: u32) -> Option<u32> {
        let (_, at) = *self.latest.iter().find(|(owner, _)| *owner == node)?;
        let transaction = self.all.get_mut(at as usize)?;
        transaction.records.push(record);
        Some(at)
    }

    /// The latest transactions with this id, of processes that run.
    pub(crate) fn latest_of<'a>(
        &'a self,
        id: &'a TransactionalId,
    ) -> impl Iterator<Item = &'a SentTransaction> {
        let latest = self.latest.iter().filter_map(|(_, at)| self.all.get(*at as usize));
        latest.filter(move |transaction| transaction.id == *id)
    }

    /// Whether a client has ever begun a transaction.
    pub fn has_any(&self, node: NodeId) -> bool {
        self.all.iter().any(|transaction| transaction.node == node)
    }

    /// Whether a producer can send nothing more, because another one has taken over its `transactional.id`.
    pub fn is_fenced(&self, node: NodeId) -> bool {
        self.fenced.contains(&node)
    }

    /// Whether a producer has waited so long for its first epoch that a request for it may still be on its way.
    pub(super) fn has_started_slowly(&self, node: NodeId) -> bool {
        self.slow_starters.contains(&node)
    }

    /// A process has ended.
    pub(super) fn stopped(&mut self, now: Instant, node: NodeId) {
        self.fenced.retain(|fenced| *fenced != node);
        self.forget(now, node);
    }

    /// The latest transaction of a process goes on no more.
    fn forget(&mut self, now: Instant, node: NodeId) {
        if let Some(transaction) = self.latest(node) {
            let outcome = match transaction.outcome {
                TransactionOutcome::Open => Some(TransactionOutcome::Aborted),
                TransactionOutcome::Committing => Some(TransactionOutcome::Unknown),
                _ => None,
            };
            if let Some(outcome) = outcome {
                (transaction.outcome, transaction.told) = (outcome, now);
            }
        }
        self.latest.retain(|(owner, _)| *owner != node);
    }

    /// Processes an event of a client.
    pub(super) fn apply(&mut self, now: Instant, node: NodeId, event: &Event) {
        self.decided = None;
        if let Event::TransactionFailed { error: ErrorCode::ProducerFenced, fatal: true, .. } = event {
            self.fenced.push(node);
        }
        let outcome = match event {
            Event::TransactionOpened { transactional_id, nth } => {
                // An application that goes on has started a new producer.
                self.fenced.retain(|fenced| *fenced != node);
                self.forget(now, node);
                self.latest.push((node, self.all.len() as u32));
                self.all.push(SentTransaction {
                    node,
                    id: transactional_id.clone(),
                    nth: *nth,
                    records: Vec::new(),
                    began: now,
                    outcome: TransactionOutcome::Open,
                    told: now,
                    asked: None,
                });
                return;
            }
            Event::TransactionCallTimedOut { nth: 0, .. } if !self.has_started_slowly(node) => {
                return self.slow_starters.push(node);
            }
            Event::TransactionEnding { result: TransactionResult::Commit, .. } => {
                TransactionOutcome::Committing
            }
            Event::TransactionEnded { result: TransactionResult::Commit, .. } => {
                TransactionOutcome::Committed
            }
            Event::TransactionEnding { .. } | Event::TransactionEnded { .. } => TransactionOutcome::Aborted,
            // The error is not about a transaction.
            Event::TransactionFailed { nth: 0, .. } => return,
            Event::TransactionFailed { maybe_committed: true, .. } => TransactionOutcome::Unknown,
            Event::TransactionFailed { .. } => TransactionOutcome::Aborted,
            _ => return,
        };
        let is_told = matches!(event, Event::TransactionEnded { .. });
        let Some(transaction) = self.latest(node) else { return };
        // Suppose the answer to a commit is lost, and the producer then asks for an abort. Only the answer to the abort
        // says how the transaction has ended.
        if transaction.outcome == TransactionOutcome::Unknown && !is_told {
            return;
        }
        if let Event::TransactionEnding { result, .. } = event
            && transaction.asked.is_none_or(|(asked, _)| asked != *result)
        {
            transaction.asked = Some((*result, now));
        }
        (transaction.outcome, transaction.told) = (outcome, now);
        let at = self.latest.iter().find(|(owner, _)| *owner == node).map(|(_, at)| *at);
        self.decided = at.filter(|_| !matches!(outcome, TransactionOutcome::Committing));
    }
}

/// How a transaction ends that is in this state. `None` if that is not decided, or if it has ended.
pub fn decision(state: TransactionState) -> Option<TransactionResult> {
    match state {
        TransactionState::PrepareCommit => Some(TransactionResult::Commit),
        TransactionState::PrepareAbort => Some(TransactionResult::Abort),
        _ => None,
    }
}

impl Scene<'_> {
    /// Whether a transaction lasted so long, up to `until`, that its coordinator may have aborted it.
    pub(crate) fn may_have_timed_out(&self, transaction: &SentTransaction, until: Instant) -> bool {
        let own = self.setup.client(transaction.node).and_then(|client| client.transactions.as_ref());
        own.is_some_and(|own| until.since(transaction.began) + self.setup.patience.clocks >= own.timeout)
    }

    /// The partitions of a transaction of the current node: those of its records, and that of its group's offsets.
    pub(super) fn partitions_of(
        &self,
        transaction: &SentTransaction,
    ) -> impl Iterator<Item = TopicPartition> {
        let written = transaction.records.iter().map(|at| {
            let sent = &self.history.records[*at as usize];
            self.history.partitions[sent.place as usize].id
        });
        let member = self.setup.client(self.node).and_then(|client| client.member.as_ref());
        let group = member.and_then(|member| self.cluster.groups.group(&member.group));
        written.chain(group.map(|group| group.coordinator.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const P1: NodeId = NodeId::client(1);

    fn opened() -> Event {
        Event::TransactionOpened { transactional_id: "p1".into(), nth: 1 }
    }

    fn ending(result: TransactionResult) -> Event {
        Event::TransactionEnding { transactional_id: "p1".into(), nth: 1, result }
    }

    fn ended(result: TransactionResult) -> Event {
        Event::TransactionEnded { transactional_id: "p1".into(), nth: 1, result }
    }

    fn failed(maybe_committed: bool) -> Event {
        let (transactional_id, error) = ("p1".into(), ErrorCode::ProducerFenced);
        Event::TransactionFailed { transactional_id, nth: 1, error, fatal: true, maybe_committed }
    }

    /// The outcome of a transaction after these events, and after the end of the process.
    fn outcome(events: &[Event]) -> (TransactionOutcome, TransactionOutcome) {
        let mut sent = SentTransactions::default();
        sent.apply(Instant(1), P1, &opened());
        events.iter().for_each(|event| sent.apply(Instant(2), P1, event));
        let before = sent.all[0].outcome;
        sent.stopped(Instant(3), P1);
        (before, sent.all[0].outcome)
    }

    #[test]
    fn only_a_transaction_that_was_to_be_committed_can_have_an_unknown_outcome() {
        use TransactionOutcome::{Aborted, Committed, Committing, Open, Unknown};
        use TransactionResult::{Abort, Commit};
        assert_eq!(outcome(&[]), (Open, Aborted));
        assert_eq!(outcome(&[ending(Abort)]), (Aborted, Aborted));
        assert_eq!(outcome(&[ending(Commit)]), (Committing, Unknown));
        assert_eq!(outcome(&[ending(Commit), ended(Commit)]), (Committed, Committed));
        assert_eq!(outcome(&[failed(false)]), (Aborted, Aborted));
        assert_eq!(outcome(&[ending(Commit), failed(true), ending(Abort)]), (Unknown, Unknown));
        assert_eq!(outcome(&[ending(Commit), failed(true), ending(Abort), ended(Abort)]), (Aborted, Aborted));
    }

    #[test]
    fn a_record_belongs_to_the_latest_transaction_of_its_producer() {
        let mut sent = SentTransactions::default();
        assert_eq!(sent.sent(P1, 0), None);
        sent.apply(Instant(1), P1, &opened());
        assert_eq!((sent.sent(P1, 1), sent.sent(NodeId::client(2), 2)), (Some(0), None));
        sent.apply(Instant(2), P1, &opened());
        assert_eq!(sent.sent(P1, 3), Some(1));
        assert_eq!(sent.all[0].records, [1]);
    }

    #[test]
    fn a_producer_is_fenced_until_its_process_starts_again() {
        let mut sent = SentTransactions::default();
        sent.apply(Instant(1), P1, &opened());
        assert!(!sent.is_fenced(P1));
        sent.apply(Instant(2), P1, &failed(false));
        assert!(sent.is_fenced(P1));
        sent.stopped(Instant(3), P1);
        assert!(!sent.is_fenced(P1));
    }
}
