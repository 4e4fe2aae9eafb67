//! Transactions of a producer with a `transactional.id` (KIP-98, KIP-890).
//!
//! `application` plays the thread that calls `beginTransaction`, `send`, `commitTransaction` and `abortTransaction`:
//! one call after the other, and each returns before the next. `blocking` ends calls that take too long. `requests` talks
//! to the transaction coordinator.
//!
//! With `transaction.version` 2 the leaders add their partitions to the transaction, and each end of a transaction
//! raises the producer epoch. With older versions the producer adds the partitions itself, and raises the epoch only
//! after an error.
//!
//! Kafka: `TransactionManager`.

mod application;
mod blocking;
mod level;
mod offsets;
mod requests;
mod invariants;

use alloc::collections::VecDeque;
use core::time::Duration;

use application::Call;
pub use offsets::OffsetsToSend;
pub(super) use requests::TransactionRequest;

use super::accumulator::QueueIndex;
use crate::{
    config::ProducerConfig,
    flat::FlatSet,
    protocol::{
        ErrorCode,
        transactions::{ProduceTransaction, TransactionResult, TransactionVersion},
    },
    time::{Instant, earliest},
    units::{NodeId, TransactionalId},
};

/// What the producer can do next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TransactionState {
    /// It needs a producer id, or a higher producer epoch.
    Initializing,
    /// It can begin a transaction.
    Ready,
    /// A transaction is open.
    Open,
    /// The transaction cannot be committed. The application learns of this in its next call, and aborts.
    Failed(ErrorCode),
    /// The application waits for the end of the transaction.
    Ending(TransactionResult),
    /// Another producer has taken over the transactional id. No call succeeds any more.
    Fenced(ErrorCode),
}

/// The transactions of one producer.
#[derive(Clone, Debug)]
pub(super) struct Transactions {
    id: TransactionalId,
    timeout: Duration,
    /// `max.block.ms`, and at least a millisecond: an application that repeats a call needs some time, too.
    pub(super) max_block: Duration,
    /// The `transaction.version` that the producer follows. It changes only between two transactions, or while one ends.
    version: TransactionVersion,
    /// The version that the present transaction began with. Its end is asked for in the same one.
    ends_with: TransactionVersion,
    /// What the brokers have told about the cluster's level.
    cluster_level: level::ClusterLevel,
    state: TransactionState,
    coordinator: Option<NodeId>,
    /// True while a request about the transaction is in flight. The producer sends no records meanwhile, as Kafka's.
    awaited: bool,
    /// When the back-off after a failed request ends.
    retry_at: Option<Instant>,
    /// The partitions that belong to the transaction. Only these get records.
    added: FlatSet<QueueIndex>,
    /// Partitions that the producer still has to add to the transaction.
    missing: FlatSet<QueueIndex>,
    /// Those of them that the last request has named, until it has succeeded or is given up. The application may write to
    /// others meanwhile.
    asked: FlatSet<QueueIndex>,
    /// True if the coordinator knows of the transaction, or will learn of it from a leader.
    has_begun: bool,
    /// The offsets that the application sends to the transaction at the moment.
    offsets: Option<offsets::PendingOffsets>,
    /// The coordinator of the group that these offsets belong to.
    group_coordinator: Option<NodeId>,
    /// True if a new producer takes the place of a fenced one, as in Kafka Streams.
    returns: bool,
    /// True if the producer must raise its epoch before the next transaction.
    raises_epoch: bool,
    /// Only for `epoch-bump-in-mid-transaction`: the open transaction goes on with the next producer epoch.
    goes_on: bool,
    /// How many transactions the application has begun.
    nth: u64,
    /// When it has begun the last one.
    begun_at: Instant,
    /// True if the coordinator may have received the application's wish to commit.
    maybe_committed: bool,
    /// The calls of the application that have not returned, in order.
    calls: VecDeque<Call>,
    /// The call that the application waits for.
    blocking: Option<blocking::BlockingCall>,
    /// The error that made the application abort. It skips its remaining calls for that transaction.
    skips: Option<ErrorCode>,
}

impl Transactions {
    /// The transactions of a producer that has just started. `None` without a `transactional.id`.
    pub fn of(config: &ProducerConfig) -> Option<Transactions> {
        let id = TransactionalId(config.transactional_id.0.clone());
        let version = TransactionVersion::from_level(config.transaction_version.into()).unwrap_or_default();
        (!id.as_str().is_empty()).then(|| Transactions {
            id,
            timeout: config.transaction_timeout_ms,
            max_block: config.max_block_ms.max(Duration::from_millis(1)),
            version,
            ends_with: version,
            cluster_level: level::ClusterLevel::default(),
            state: TransactionState::Initializing,
            coordinator: None,
            awaited: false,
            retry_at: None,
            added: FlatSet::new(),
            missing: FlatSet::new(),
            asked: FlatSet::new(),
            has_begun: false,
            offsets: None,
            group_coordinator: None,
            returns: false,
            raises_epoch: false,
            goes_on: false,
            nth: 0,
            begun_at: Instant::ZERO,
            maybe_committed: false,
            calls: VecDeque::new(),
            blocking: None,
            skips: None,
        })
    }

    /// The transaction that a produce request names.
    pub fn named(&self) -> ProduceTransaction {
        ProduceTransaction { transactional_id: self.id.clone(), version: spoken(self.version) }
    }

    /// Whether records for a partition may be sent.
    pub fn allows(&self, at: QueueIndex) -> bool {
        !matches!(self.state, TransactionState::Initializing | TransactionState::Fenced(_))
            && self.added.contains(&at)
    }

    /// Whether the producer waits for the coordinator and sends no records meanwhile.
    pub fn is_busy(&self, now: Instant) -> bool {
        self.awaited || self.retry_at.is_some_and(|at| at > now)
    }

    /// Whether the application waits for the end of the transaction. Batches then do not wait for `linger.ms`.
    pub fn is_ending(&self) -> bool {
        matches!(self.state, TransactionState::Ending(_))
    }

    /// Whether there is a transaction that has not ended.
    fn has_one(&self) -> bool {
        matches!(
            self.state,
            TransactionState::Open | TransactionState::Failed(_) | TransactionState::Ending(_)
        )
    }

    /// Whether everything is done, so that the producer can close.
    pub fn is_idle(&self) -> bool {
        !self.has_one()
    }

    /// A batch was given up with its outcome unknown, so its sequence numbers cannot be used again.
    pub fn lost_sequences(&mut self) {
        self.raises_epoch |= !self.version.bumps_epoch();
    }

    /// When the next request is due, if it waits for the end of a back-off, or when a call of the application times out.
    pub fn deadline(&self) -> Option<Instant> {
        earliest(self.retry_at.filter(|_| !self.awaited), self.call_deadline())
    }

    /// The application has sent a record to a partition.
    pub fn wrote_to(&mut self, at: QueueIndex) {
        if self.version.bumps_epoch() {
            self.added.insert(at);
            self.has_begun = true;
        } else if !self.added.contains(&at) {
            self.missing.insert(at);
        }
    }

    /// The application aborts the transaction. It needs nothing more, but the coordinator may already have begun it because
    /// of a request whose answer was lost. Such a request is sent again: only after an answer does the producer know whether
    /// there is something to abort.
    fn keep_additions(&mut self) {
        self.missing = self.asked.clone();
        self.offsets = self.offsets.take().filter(offsets::PendingOffsets::begins_transaction);
    }

    /// A request that adds something to the transaction is not sent again.
    fn forget_additions(&mut self) {
        for at in self.asked.drain() {
            self.missing.remove(&at);
        }
        self.offsets = self.offsets.take().filter(|pending| !pending.begins_transaction());
    }

    /// The transaction has ended.
    fn reset(&mut self) {
        self.added.clear();
        self.missing.clear();
        self.asked.clear();
        (self.has_begun, self.offsets, self.goes_on) = (false, None, false);
        self.state = if self.raises_epoch { TransactionState::Initializing } else { TransactionState::Ready };
    }
}

/// The version that a request shows. Requests of version 0 and 1 are the same.
fn spoken(version: TransactionVersion) -> TransactionVersion {
    if version.bumps_epoch() { version } else { TransactionVersion::V0 }
}

/// Whether an error means that another producer uses the transactional id (`ProducerFencedException`).
fn is_fenced(error: ErrorCode) -> bool {
    matches!(error, ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch)
}
