//! The state of transactional ids, and which changes it allows. Kafka: `TransactionMetadata`,
//! `TransactionCoordinator`.
//!
//! | from | to | by |
//! |---|---|---|
//! | `Empty`, `CompleteCommit`, `CompleteAbort` | `Empty` | InitProducerId |
//! | `Empty`, `CompleteCommit`, `CompleteAbort`, `Ongoing` | `Ongoing` | AddPartitionsToTxn, AddOffsetsToTxn |
//! | `Ongoing` | `PrepareCommit`, `PrepareAbort` | EndTxn |
//! | `Ongoing` | `PrepareAbort` | InitProducerId, or the transaction's timeout |
//! | `PrepareCommit`, `PrepareAbort` | `CompleteCommit`, `CompleteAbort` | all markers are written |
//!
//! From `PrepareCommit` or `PrepareAbort` until the next state is committed, the id is changing: requests of producers
//! are refused with `ConcurrentTransactions`, and sent again. A producer with `transaction.version` 2 already has its
//! next identity at that time, and only the completion makes this identity the current one.
//!
//! With `transaction.version` 2 also `Empty`, `CompleteCommit` and `CompleteAbort` may change to `PrepareAbort`: a
//! producer that does not know whether the coordinator has begun its transaction aborts it anyway.

use alloc::vec::Vec;
use core::time::Duration;

use super::record::TransactionRecord;
use crate::{
    flat::{FlatMap, FlatSet},
    museum::{Bug, Museum},
    protocol::{
        ErrorCode, NamedPartition,
        transactions::{TransactionResult, TransactionState, TransactionVersion},
    },
    replicated::{Decision, Replicated},
    time::Timestamp,
    units::{Offset, ProducerEpoch, ProducerId, TransactionalId},
};

/// The greatest producer epoch. No client ever gets it, so that the coordinator can fence every client.
const LAST_EPOCH: ProducerEpoch = ProducerEpoch(i16::MAX as u16);

/// Whether a producer with this epoch needs another producer id.
fn is_exhausted(epoch: ProducerEpoch) -> bool {
    epoch.next() >= LAST_EPOCH
}

/// The state of one transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionMetadata {
    /// The producer id.
    pub producer: ProducerId,
    /// The producer id before the last change.
    pub previous_producer: Option<ProducerId>,
    /// The producer id after the end of the transaction, if the epochs of the present one are used up.
    pub next_producer: Option<ProducerId>,
    /// The producer epoch. `None` if the id is new.
    pub epoch: Option<ProducerEpoch>,
    /// The producer epoch before the last change, to recognise a request that is sent again. It is not in the log:
    /// the next coordinator does not know it.
    pub last_epoch: Option<ProducerEpoch>,
    /// True once the coordinator has tried to fence the producer, with `transaction.version` 0 or 1. The next epoch is
    /// then the current one, even if the record about it could not be written. The log has only the record.
    pub fenced: bool,
    /// `transaction.timeout.ms` of the producer.
    pub timeout: Duration,
    /// The state.
    pub state: TransactionState,
    /// The partitions of the transaction.
    pub partitions: FlatSet<NamedPartition>,
    /// When the transaction began.
    pub started: Option<Timestamp>,
    /// When this state was written.
    pub updated: Timestamp,
    /// The rules that the producer follows.
    pub client_version: TransactionVersion,
}

impl TransactionMetadata {
    fn new(producer: ProducerId, timeout: Duration, now: Timestamp) -> TransactionMetadata {
        TransactionMetadata {
            producer,
            previous_producer: None,
            next_producer: None,
            epoch: None,
            last_epoch: None,
            fenced: false,
            timeout,
            state: TransactionState::Empty,
            partitions: FlatSet::new(),
            started: None,
            updated: now,
            client_version: TransactionVersion::V0,
        }
    }

    /// The same id in another state.
    fn to(&self, state: TransactionState, now: Timestamp) -> TransactionMetadata {
        let previous_producer = Some(self.producer);
        TransactionMetadata { state, previous_producer, fenced: false, updated: now, ..self.clone() }
    }

    /// The epoch that a producer must have to change the transaction.
    pub fn current_epoch(&self) -> Option<ProducerEpoch> {
        if self.fenced { self.epoch.map(ProducerEpoch::next) } else { self.epoch }
    }

    fn is_exhausted(&self) -> bool {
        self.current_epoch().is_some_and(is_exhausted)
    }

    /// The state after InitProducerId for a producer that knows the epoch `current`.
    fn initialized(
        &self,
        current: Option<ProducerEpoch>,
        timeout: Duration,
        cx: &mut DecisionContext<'_>,
    ) -> Result<TransactionMetadata, ErrorCode> {
        let mut next = self.to(TransactionState::Empty, cx.now);
        (next.timeout, next.partitions, next.started) = (timeout, FlatSet::new(), None);
        if self.is_exhausted() && (current.is_none() || current == self.epoch) {
            next.producer = cx.new_producer()?;
            (next.epoch, next.last_epoch) = (Some(cx.first_epoch), self.epoch.filter(|_| current.is_some()));
            return Ok(next);
        }
        let raised = self.epoch.map_or(cx.first_epoch, ProducerEpoch::next);
        if current.is_none() || self.epoch.is_none() || current == self.epoch {
            // A producer that continues after an error may send the request again. A new producer may not.
            (next.epoch, next.last_epoch) = (Some(raised), self.epoch.filter(|_| current.is_some()));
            Ok(next)
        } else if current == self.last_epoch {
            // The request was carried out already, and its response was lost.
            Ok(next)
        } else {
            Err(ErrorCode::ProducerFenced)
        }
    }

    /// The state once the transaction's outcome is decided. With `fences` the epoch is raised in any case.
    fn prepared(
        &self,
        result: TransactionResult,
        version: TransactionVersion,
        fences: bool,
        cx: &mut DecisionContext<'_>,
    ) -> Result<TransactionMetadata, ErrorCode> {
        let state = match result {
            TransactionResult::Commit => TransactionState::PrepareCommit,
            TransactionResult::Abort => TransactionState::PrepareAbort,
        };
        let mut next = self.to(state, cx.now);
        next.client_version = if version.bumps_epoch() { version } else { TransactionVersion::V0 };
        next.next_producer = None;
        if self.state != TransactionState::Ongoing {
            next.started = Some(cx.now);
        }
        let epoch = self.current_epoch().unwrap_or_default();
        next.epoch = Some(epoch);
        if version.bumps_epoch() {
            if self.is_exhausted() {
                next.next_producer = Some(cx.new_producer()?);
            }
            next.last_epoch = Some(epoch);
        } else if fences {
            next.last_epoch = None;
        }
        // An epoch that was raised without a record was given to no producer, and is free.
        if (version.bumps_epoch() || fences && !self.fenced) && epoch < LAST_EPOCH {
            next.epoch = Some(epoch.next());
        }
        Ok(next)
    }

    /// Whether the transaction can become complete.
    fn may_complete(&self, museum: Museum) -> bool {
        // BUG(duplicate-completion-record, KAFKA-10080): also completes a transaction that has just begun.
        let again = museum.has(Bug::DuplicateCompletionRecord) && self.state == TransactionState::Ongoing;
        self.state.is_prepared() || again
    }

    /// The state once all markers are written.
    fn completed(&self, cx: &DecisionContext<'_>) -> TransactionMetadata {
        let commits = self.state == TransactionState::PrepareCommit;
        let state = if commits { TransactionState::CompleteCommit } else { TransactionState::CompleteAbort };
        let mut next = self.to(state, cx.now);
        next.partitions = FlatSet::new();
        if let Some(producer) = next.next_producer.take().filter(|_| self.client_version.bumps_epoch()) {
            (next.producer, next.epoch) = (producer, Some(cx.first_epoch));
        }
        next
    }
}

/// All transactional ids of one partition of `__transaction_state`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TransactionalIds(FlatMap<TransactionalId, TransactionMetadata>);

impl TransactionalIds {
    /// The state of one id.
    pub fn get(&self, id: &TransactionalId) -> Option<&TransactionMetadata> {
        self.0.get(id)
    }

    /// All ids, in order.
    pub fn iter(&self) -> impl Iterator<Item = (&TransactionalId, &TransactionMetadata)> {
        self.0.iter()
    }

    /// The number of ids.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are no ids.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// What decides on a request besides the state.
pub struct DecisionContext<'a> {
    /// The time.
    pub now: Timestamp,
    /// The cluster's `transaction.version`.
    pub version: TransactionVersion,
    /// The first epoch of a producer id: `transaction.first.producer.epoch`.
    pub first_epoch: ProducerEpoch,
    /// Takes a new producer id, if the broker has one.
    pub producer_ids: &'a mut dyn FnMut() -> Option<ProducerId>,
    /// Planted bugs.
    pub museum: Museum,
}

impl DecisionContext<'_> {
    /// Refuses with `CoordinatorLoadInProgress` while the broker waits for producer ids, so the client tries again.
    fn new_producer(&mut self) -> Result<ProducerId, ErrorCode> {
        (self.producer_ids)().ok_or(ErrorCode::CoordinatorLoadInProgress)
    }
}

/// A producer id and its epoch.
pub type ProducerIdentity = (ProducerId, ProducerEpoch);

/// A request to change the state of a transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransactionChange {
    /// A producer registers. `current` is the identity that it has.
    Initialize {
        /// `transaction.timeout.ms`
        timeout: Duration,
        /// The identity that the producer has.
        current: Option<ProducerIdentity>,
    },
    /// A producer adds partitions to its transaction.
    AddPartitions {
        /// The producer.
        producer: ProducerIdentity,
        /// The partitions.
        partitions: Vec<NamedPartition>,
        /// The rules that the producer follows.
        version: TransactionVersion,
    },
    /// A producer ends its transaction.
    End {
        /// The producer.
        producer: ProducerIdentity,
        /// How it should end.
        result: TransactionResult,
        /// The rules that the producer follows.
        version: TransactionVersion,
    },
    /// The coordinator aborts a transaction that has timed out.
    TimeOut,
    /// All markers of the transaction are written.
    Complete,
    /// The id was not used for `transactional.id.expiration.ms`.
    Expire,
}

/// The answer to a change, once its record is committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeReply {
    /// The producer has this identity now.
    Initialized(ProducerIdentity),
    /// The transaction has the partitions.
    Added,
    /// The outcome of the transaction is decided. With version 2 the producer goes on with this identity.
    Ended(Option<ProducerIdentity>),
    /// Nothing waits for an answer.
    Nothing,
    /// The request was refused, and nothing was changed.
    Refused(ErrorCode),
}

impl Replicated for TransactionalIds {
    type Request = (TransactionalId, TransactionChange);
    type Reply = ChangeReply;
    type Record = TransactionRecord;
    type Change = ();
    type Context<'a> = DecisionContext<'a>;

    /// Decides on a change. The caller makes sure that all earlier records of the transactional id are committed.
    fn decide(&self, cx: &mut DecisionContext<'_>, request: &Self::Request) -> Decision<TransactionalIds> {
        let (id, change) = request;
        let decided = match change {
            TransactionChange::Initialize { timeout, current } => self.initialize(id, *timeout, *current, cx),
            TransactionChange::AddPartitions { producer, partitions, version } => {
                self.add_partitions(id, *producer, partitions, *version, cx)
            }
            TransactionChange::End { producer, result, version } => {
                self.end(id, *producer, *result, *version, cx)
            }
            TransactionChange::TimeOut => self.time_out(id, cx),
            TransactionChange::Complete => match self.0.get(id).filter(|it| it.may_complete(cx.museum)) {
                Some(known) => Ok((Some(known.completed(cx)), ChangeReply::Nothing)),
                None => Err(ErrorCode::InvalidTxnState),
            },
            TransactionChange::Expire => {
                let records = alloc::vec![TransactionRecord { id: id.clone(), value: None }];
                return Decision { records, reply: ChangeReply::Nothing };
            }
        };
        match decided {
            Ok((Some(next), reply)) => {
                let record = TransactionRecord { id: id.clone(), value: Some(next) };
                Decision { records: alloc::vec![record], reply }
            }
            Ok((None, reply)) => Decision::answer(reply),
            Err(error) => Decision::answer(ChangeReply::Refused(error)),
        }
    }

    fn apply(&mut self, _: Offset, record: &TransactionRecord) {
        match &record.value {
            Some(value) => drop(self.0.insert(record.id.clone(), value.clone())),
            None => drop(self.0.remove(&record.id)),
        }
    }
}

/// The new state, if it changes, and the answer.
type Decided = Result<(Option<TransactionMetadata>, ChangeReply), ErrorCode>;

impl TransactionalIds {
    /// A producer registers, and gets a greater epoch than all earlier producers with this id (KIP-98, KIP-360).
    ///
    /// If a transaction is open, it is aborted first, and the answer is `ConcurrentTransactions`: the producer asks
    /// again. The answer is the same while a transaction is being completed. Refuses with `ProducerFenced` a producer
    /// whose identity is out of date.
    fn initialize(
        &self,
        id: &TransactionalId,
        timeout: Duration,
        current: Option<ProducerIdentity>,
        cx: &mut DecisionContext<'_>,
    ) -> Decided {
        let known = match self.0.get(id) {
            Some(known) => known.clone(),
            None => TransactionMetadata::new(cx.new_producer()?, timeout, cx.now),
        };
        known.check_completed()?;
        if let Some((producer, epoch)) = current {
            // The last case: the epochs of `producer` were used up, and the response with the new id was lost.
            let known_here = known.epoch.is_none()
                || producer == known.producer
                || Some(producer) == known.previous_producer && is_exhausted(epoch);
            if !known_here {
                return Err(ErrorCode::ProducerFenced);
            }
        }
        match known.state {
            TransactionState::Ongoing => {
                // BUG(initpid-abort-keeps-epoch, KAFKA-5231): aborts in the epoch of the former producer, which can
                // go on until the next InitProducerId raises the epoch.
                let mut next = match cx.museum.has(Bug::InitpidAbortKeepsEpoch) {
                    true => known.prepared(TransactionResult::Abort, TransactionVersion::V0, false, cx)?,
                    false => known.prepared(TransactionResult::Abort, cx.version, true, cx)?,
                };
                // BUG(double-epoch-bump-on-init-abort, KAFKA-19367): raises the epoch once to fence the former
                // producer, and once more to abort its transaction, even beyond the last epoch.
                if cx.museum.has(Bug::DoubleEpochBumpOnInitAbort) {
                    next.epoch = next.epoch.map(ProducerEpoch::next);
                }
                Ok((Some(next), ChangeReply::Refused(ErrorCode::ConcurrentTransactions)))
            }
            _ => {
                let next = known.initialized(current.map(|(_, epoch)| epoch), timeout, cx)?;
                let identity = (next.producer, next.epoch.unwrap_or_default());
                Ok((Some(next), ChangeReply::Initialized(identity)))
            }
        }
    }

    /// The state of an id. Refuses an unknown one with `InvalidProducerIdMapping`.
    fn known(&self, id: &TransactionalId) -> Result<&TransactionMetadata, ErrorCode> {
        self.0.get(id).ok_or(ErrorCode::InvalidProducerIdMapping)
    }

    /// Whether the open transaction of a producer has these partitions: one result for each (KIP-890).
    ///
    /// Looks at the producer first, also while a transaction is being completed: a batch of the next transaction
    /// follows other rules, and a batch of the completed one comes too late.
    pub fn verify(
        &self,
        id: &TransactionalId,
        producer: ProducerIdentity,
        partitions: &[NamedPartition],
    ) -> Result<Vec<Option<ErrorCode>>, ErrorCode> {
        let known = self.known(id)?;
        known.check_producer(producer)?;
        known.check_completed()?;
        let missing = |it| (!known.partitions.contains(it)).then_some(ErrorCode::TransactionAbortable);
        Ok(partitions.iter().map(missing).collect())
    }

    fn add_partitions(
        &self,
        id: &TransactionalId,
        producer: ProducerIdentity,
        partitions: &[NamedPartition],
        version: TransactionVersion,
        cx: &DecisionContext<'_>,
    ) -> Decided {
        let known = self.known(id)?;
        known.check_completed_before(producer, cx.museum)?;
        known.check_producer(producer)?;
        let goes_on = known.state == TransactionState::Ongoing;
        if goes_on && partitions.iter().all(|partition| known.partitions.contains(partition)) {
            return Ok((None, ChangeReply::Added));
        }
        let mut next = known.to(TransactionState::Ongoing, cx.now);
        // BUG(transaction-forgets-earlier-partitions, none: a mutant): keeps only the partitions of this request.
        if cx.museum.has(Bug::TransactionForgetsEarlierPartitions) {
            next.partitions = FlatSet::new();
        }
        next.partitions.extend(partitions.iter().cloned());
        next.client_version = version;
        // BUG(transaction-start-not-noted, none: a mutant): keeps the beginning of the state before.
        if !goes_on && !cx.museum.has(Bug::TransactionStartNotNoted) {
            next.started = Some(cx.now);
        }
        Ok((Some(next), ChangeReply::Added))
    }

    fn end(
        &self,
        id: &TransactionalId,
        producer: ProducerIdentity,
        result: TransactionResult,
        version: TransactionVersion,
        cx: &mut DecisionContext<'_>,
    ) -> Decided {
        let known = self.known(id)?;
        // BUG(endtxn-not-bound-to-transaction, KAFKA-17754): never raises the epoch, so an EndTxn for an earlier
        // transaction of the producer looks like one for the present transaction.
        if !version.bumps_epoch() || cx.museum.has(Bug::EndtxnNotBoundToTransaction) {
            return known.end_as_v1(producer, result, cx);
        }
        known.end_as_v2(producer, result, version, cx)
    }

    fn time_out(&self, id: &TransactionalId, cx: &mut DecisionContext<'_>) -> Decided {
        let known = self.0.get(id).filter(|known| known.state == TransactionState::Ongoing);
        let known = known.ok_or(ErrorCode::InvalidTxnState)?;
        // BUG(timeout-abort-keeps-epoch, KAFKA-6119): does not fence the producer, which can go on writing.
        let next = match cx.museum.has(Bug::TimeoutAbortKeepsEpoch) {
            true => known.prepared(TransactionResult::Abort, TransactionVersion::V0, false, cx)?,
            false => known.prepared(TransactionResult::Abort, cx.version, true, cx)?,
        };
        Ok((Some(next), ChangeReply::Nothing))
    }
}

impl TransactionMetadata {
    /// Refuses another producer id with `InvalidProducerIdMapping`, and another epoch with `ProducerFenced`.
    fn check_producer(&self, (producer, epoch): ProducerIdentity) -> Result<(), ErrorCode> {
        if self.producer != producer {
            return Err(ErrorCode::InvalidProducerIdMapping);
        }
        if self.current_epoch() == Some(epoch) { Ok(()) } else { Err(ErrorCode::ProducerFenced) }
    }

    /// Refuses with `ConcurrentTransactions` while the markers of a transaction are being written.
    fn check_completed(&self) -> Result<(), ErrorCode> {
        if self.state.is_prepared() { Err(ErrorCode::ConcurrentTransactions) } else { Ok(()) }
    }

    /// The same, before the producer is compared. Only the planted bug looks at `current`: the identity that the producer
    /// should have now.
    fn check_completed_before(&self, current: ProducerIdentity, museum: Museum) -> Result<(), ErrorCode> {
        // BUG(producer-checked-before-completion, KAFKA-18660): compares the producer first. It already has its next
        // identity, which the completion will make the current one.
        if museum.has(Bug::ProducerCheckedBeforeCompletion) && self.state.is_prepared() {
            self.check_producer(current)?;
        }
        self.check_completed()
    }

    /// EndTxn up to version 4. A request that is sent again finds the transaction in the state that it asks for.
    fn end_as_v1(
        &self,
        producer: ProducerIdentity,
        result: TransactionResult,
        cx: &mut DecisionContext<'_>,
    ) -> Decided {
        self.check_producer(producer)?;
        self.check_completed()?;
        match (self.state, result) {
            (TransactionState::Ongoing, _) => {
                let next = self.prepared(result, TransactionVersion::V0, false, cx)?;
                Ok((Some(next), ChangeReply::Ended(None)))
            }
            (TransactionState::CompleteCommit, TransactionResult::Commit)
            | (TransactionState::CompleteAbort, TransactionResult::Abort) => {
                Ok((None, ChangeReply::Ended(None)))
            }
            _ => Err(ErrorCode::InvalidTxnState),
        }
    }

    /// EndTxn since version 5 (KIP-890). Each end raises the epoch, so a request that is sent again has an epoch
    /// that is lower by one.
    fn end_as_v2(
        &self,
        (producer, epoch): ProducerIdentity,
        result: TransactionResult,
        version: TransactionVersion,
        cx: &mut DecisionContext<'_>,
    ) -> Decided {
        // While the transaction is being completed, only a request that is sent again can come from the old producer.
        self.check_completed_before((producer, epoch.next()), cx.museum)?;
        // The epochs of the producer id were used up at this end, and another id has replaced it.
        let current = self.current_epoch();
        let with_other_id = self.previous_producer == Some(producer)
            && epoch.next() == LAST_EPOCH
            && current == Some(cx.first_epoch);
        let again = with_other_id || current == Some(epoch.next());
        if self.producer != producer && !with_other_id {
            return Err(ErrorCode::InvalidProducerIdMapping);
        }
        let is_current = current == Some(epoch);
        let valid = match self.state {
            TransactionState::CompleteCommit | TransactionState::CompleteAbort => again || is_current,
            _ => is_current,
        };
        if !valid {
            return Err(ErrorCode::ProducerFenced);
        }
        let identity = (self.producer, self.epoch.unwrap_or_default());
        match (self.state, result) {
            (TransactionState::CompleteCommit, TransactionResult::Commit)
            | (TransactionState::CompleteAbort, TransactionResult::Abort)
                if again =>
            {
                Ok((None, ChangeReply::Ended(Some(identity))))
            }
            (
                TransactionState::CompleteCommit | TransactionState::CompleteAbort,
                TransactionResult::Abort,
            ) if again => Err(ErrorCode::InvalidTxnState),
            (TransactionState::Ongoing, _)
            | (
                TransactionState::Empty | TransactionState::CompleteCommit | TransactionState::CompleteAbort,
                TransactionResult::Abort,
            ) => {
                let next = self.prepared(result, version, false, cx)?;
                // The producer learns the identity that it will have once the markers are written.
                let after = next.completed(cx);
                let identity = (after.producer, after.epoch.unwrap_or_default());
                Ok((Some(next), ChangeReply::Ended(Some(identity))))
            }
            _ => Err(ErrorCode::InvalidTxnState),
        }
    }
}
