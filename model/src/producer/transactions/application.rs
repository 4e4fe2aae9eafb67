//! The application's thread: one call after the other.
//!
//! After an error that can be aborted, the application aborts the transaction and goes on with the next one. After a
//! fatal error it closes the producer and starts a new one with the same `transactional.id`, as Kafka asks for after an
//! `ApplicationRecoverableException`. Only after `PRODUCER_FENCED` it stops: another producer has taken its place.
//!
//! If the coordinator has aborted a transaction that took too long, the producer goes on:
//!
//! - With `transaction.version` 2 a `send` fails with `INVALID_PRODUCER_EPOCH`, and the application aborts. A commit
//!   fails with `INVALID_TXN_STATE`, which is fatal, so the application starts a new producer.
//! - With older versions every way ends with `PRODUCER_FENCED`. If the transaction has lasted longer than its timeout,
//!   the application takes this for the reason, and starts a new producer.

use alloc::{boxed::Box, collections::VecDeque};

use super::{OffsetsToSend, TransactionState, Transactions, is_fenced};
use crate::{
    command::{NewRecord, NodeCommand},
    event::Event,
    machine::Effects,
    museum::Bug,
    producer::{Producer, ProducerIdState, fail, idempotence::Sequences},
    protocol::{ErrorCode, transactions::TransactionResult},
    time::Now,
};

impl Transactions {
    /// Whether the coordinator may have aborted the open transaction because it took too long, and now answers as if
    /// another producer had taken over: `PRODUCER_FENCED`.
    ///
    /// Only brokers that follow the rules before `transaction.version` 2 do so. The application knows from its own clock
    /// how long the transaction has lasted.
    fn may_have_timed_out(&self, now: Now) -> bool {
        !self.ends_with.bumps_epoch() && now.monotonic >= self.begun_at + self.timeout
    }

    /// The transaction cannot be committed. As in Kafka, only a request in flight can still add something to it.
    fn fail(&mut self, error: ErrorCode) {
        self.state = TransactionState::Failed(error);
        if !self.awaited {
            self.forget_additions();
        }
    }
}

/// A call of the application.
#[derive(Clone, Debug)]
pub enum Call {
    /// `beginTransaction`.
    Begin,
    /// `send`.
    Send(NewRecord),
    /// `sendOffsetsToTransaction`.
    SendOffsets(Box<OffsetsToSend>),
    /// `commitTransaction` or `abortTransaction`.
    End(TransactionResult),
}

impl Call {
    /// The call that a command asks for.
    pub fn of(command: &NodeCommand) -> Option<Call> {
        match command {
            NodeCommand::BeginTransaction => Some(Call::Begin),
            NodeCommand::Send(record) => Some(Call::Send(record.clone())),
            NodeCommand::EndTransaction(result) => Some(Call::End(*result)),
            _ => None,
        }
    }
}

impl Producer {
    /// Adds a call of the application. Returns false if the producer has no transactions, or if the command is not
    /// such a call.
    pub(in crate::producer) fn call(&mut self, command: &NodeCommand, effects: &mut Effects) -> bool {
        let (Some(transactions), Some(call)) = (&mut self.transactions, Call::of(command)) else {
            return false;
        };
        match call {
            Call::Send(record) if self.closing => fail(&record, ErrorCode::InvalidRequest, effects),
            _ if self.closing => {}
            call => transactions.calls.push_back(call),
        }
        true
    }

    /// The application sends the offsets of its group to the transaction.
    pub(crate) fn send_offsets(&mut self, offsets: OffsetsToSend) {
        if let Some(transactions) = &mut self.transactions {
            transactions.calls.push_back(Call::SendOffsets(Box::new(offsets)));
        }
    }

    /// A new producer takes the place of a fenced one.
    pub(crate) fn returning(mut self) -> Producer {
        if let Some(transactions) = &mut self.transactions {
            transactions.returns = true;
        }
        self
    }

    /// Makes the calls that can return now, and talks to the coordinator. A producer that closes first aborts its
    /// transaction.
    pub(in crate::producer) fn advance_transaction(&mut self, now: Now, effects: &mut Effects) {
        self.time_out_call(now, effects);
        self.run_calls(now, effects);
        if self.closing
            && let Some(transactions) = &mut self.transactions
            && !transactions.is_ending()
            && transactions.has_one()
        {
            for call in core::mem::take(&mut transactions.calls) {
                if let Call::Send(record) = call {
                    fail(&record, ErrorCode::InvalidRequest, effects);
                }
            }
            self.end(now, TransactionResult::Abort, effects);
        }
        loop {
            self.ask_coordinator(now, effects);
            // The coordinator need not be asked about an empty transaction. The next one then begins at once, and may
            // need a request, too: no other input may come.
            let waiting = self.waiting_calls();
            self.run_calls(now, effects);
            if self.waiting_calls() == waiting {
                return self.watch_call(now);
            }
        }
    }

    /// Makes the calls that can return without the sender thread.
    pub(in crate::producer) fn run_application(&mut self, now: Now, effects: &mut Effects) {
        self.time_out_call(now, effects);
        self.run_calls(now, effects);
        self.watch_call(now);
    }

    /// How many calls of the application have not been made.
    fn waiting_calls(&self) -> usize {
        self.transactions.as_ref().map_or(0, |transactions| transactions.calls.len())
    }

    /// Makes the calls that can return now, and the one after them.
    fn run_calls(&mut self, now: Now, effects: &mut Effects) {
        while self.blocked.is_empty()
            && let Some(transactions) = &mut self.transactions
        {
            // `sendOffsetsToTransaction` returns when the group's coordinator has the offsets.
            let waits = transactions.offsets.is_some() && transactions.state == TransactionState::Open;
            if transactions.calls.is_empty() || waits {
                return;
            }
            match transactions.state {
                TransactionState::Initializing | TransactionState::Ending(_) => return,
                TransactionState::Failed(error) => {
                    let ends = matches!(transactions.calls.front(), Some(Call::End(_)));
                    if ends {
                        transactions.calls.pop_front();
                    }
                    self.give_up(now, error, !ends, effects);
                }
                TransactionState::Fenced(error) => {
                    if let Some(Call::Send(record)) = transactions.calls.pop_front() {
                        fail(&record, error, effects);
                    }
                }
                TransactionState::Ready | TransactionState::Open => {
                    let Some(call) = transactions.calls.pop_front() else { return };
                    self.make(now, call, effects);
                }
            }
        }
    }

    fn make(&mut self, now: Now, call: Call, effects: &mut Effects) {
        let Some(transactions) = &mut self.transactions else { return };
        let is_open = transactions.state == TransactionState::Open;
        match call {
            Call::Begin if !is_open => {
                transactions.state = TransactionState::Open;
                (transactions.skips, transactions.maybe_committed) = (None, false);
                transactions.nth += 1;
                (transactions.begun_at, transactions.ends_with) = (now.monotonic, transactions.version);
                let (transactional_id, nth) = (transactions.id.clone(), transactions.nth);
                effects.note(Event::TransactionOpened { transactional_id, nth });
            }
            Call::Send(record) if is_open => {
                if let Some(record) = self.append(now, record, effects) {
                    self.blocked_since = now.monotonic;
                    self.blocked.push_back(record);
                }
            }
            Call::SendOffsets(offsets) if is_open => transactions.send_offsets(*offsets),
            Call::End(result) if is_open => self.end(now, result, effects),
            // Kafka throws an IllegalStateException: no transaction is open.
            Call::Send(record) => {
                fail(&record, transactions.skips.unwrap_or(ErrorCode::InvalidTxnState), effects);
            }
            Call::Begin | Call::SendOffsets(_) => {}
            Call::End(_) => transactions.skips = None,
        }
    }

    /// The application commits or aborts the transaction.
    pub(super) fn end(&mut self, now: Now, result: TransactionResult, effects: &mut Effects) {
        let Some(transactions) = &mut self.transactions else { return };
        transactions.state = TransactionState::Ending(result);
        let (transactional_id, nth) = (transactions.id.clone(), transactions.nth);
        effects.note(Event::TransactionEnding { transactional_id, nth, result });
        transactions.ends_with = transactions.version;
        transactions.follow_level(false, effects);
        if result == TransactionResult::Abort {
            transactions.keep_additions();
            self.drop_unsent(now, ErrorCode::TransactionAbortable, effects);
        }
        self.update_all_queue_states(now.monotonic);
    }

    /// A call has failed with an error that can be aborted. The application aborts the transaction.
    pub(super) fn give_up(&mut self, now: Now, error: ErrorCode, skips: bool, effects: &mut Effects) {
        let Some(transactions) = &mut self.transactions else { return };
        transactions.skips = skips.then_some(error);
        effects.note(Event::TransactionFailed {
            transactional_id: transactions.id.clone(),
            nth: transactions.nth,
            error,
            fatal: false,
            maybe_committed: transactions.maybe_committed,
        });
        self.end(now, TransactionResult::Abort, effects);
    }

    /// A batch, a `send` or a request has failed for good, so the transaction cannot be committed. Does nothing for a
    /// producer without transactions.
    ///
    /// Kafka: `TransactionManager.maybeTransitionToErrorState`.
    pub(in crate::producer) fn doom(&mut self, now: Now, error: ErrorCode, effects: &mut Effects) {
        let Some(transactions) = &mut self.transactions else { return };
        if !transactions.has_one() {
            return;
        }
        if matches!(
            error,
            ErrorCode::ProducerFenced
                | ErrorCode::UnsupportedVersion
                | ErrorCode::InvalidProducerIdMapping
                | ErrorCode::TransactionalIdAuthorizationFailed
        ) {
            return self.fail_for_good(now, error, effects);
        }
        let completes = transactions.is_ending();
        transactions.raises_epoch |= !transactions.version.bumps_epoch() && !completes;
        match transactions.state {
            // BUG(epoch-bump-in-mid-transaction, librdkafka #3575): asks for a new producer epoch and goes on. The
            // coordinator aborts everything that belongs to the old epoch.
            TransactionState::Open if self.museum.has(Bug::EpochBumpInMidTransaction) => {
                (transactions.goes_on, transactions.raises_epoch) = (true, true);
            }
            TransactionState::Open => {
                transactions.fail(error);
                self.drop_unsent(now, error, effects);
            }
            TransactionState::Ending(TransactionResult::Commit) => {
                transactions.fail(error);
                self.drop_unsent(now, error, effects);
                self.give_up(now, error, false, effects);
            }
            // There is no transaction, or it is aborted anyway.
            _ => {}
        }
    }

    /// A fatal error: the application closes the producer. Unless another producer has taken its place, it starts a new
    /// one.
    pub(super) fn fail_for_good(&mut self, now: Now, error: ErrorCode, effects: &mut Effects) {
        let Some(transactions) = &mut self.transactions else { return };
        if matches!(transactions.state, TransactionState::Fenced(_)) {
            return;
        }
        let had_one = transactions.has_one();
        let in_call = transactions.is_ending();
        // The call that ends a transaction also raises the epoch, if that is necessary.
        let timed_out = (had_one || transactions.raises_epoch) && transactions.may_have_timed_out(now);
        let error = if is_fenced(error) { ErrorCode::ProducerFenced } else { error };
        // An application that returns to its committed input reads the records of these calls again.
        let void =
            if transactions.returns { core::mem::take(&mut transactions.calls) } else { VecDeque::new() };
        effects.note(Event::TransactionFailed {
            transactional_id: transactions.id.clone(),
            nth: if had_one { transactions.nth } else { 0 },
            error,
            fatal: true,
            maybe_committed: transactions.maybe_committed,
        });
        (transactions.raises_epoch, transactions.blocking) = (false, None);
        transactions.reset();
        transactions.maybe_committed = false;
        transactions.skips = (had_one && !in_call).then_some(error);
        transactions.retry_at = Some(now.monotonic + self.config.retry_backoff_ms);
        transactions.state = match error {
            ErrorCode::ProducerFenced if !transactions.returns && !timed_out => {
                TransactionState::Fenced(error)
            }
            _ => TransactionState::Initializing,
        };
        self.producer_id = ProducerIdState::Wanted { at: now.monotonic, failures: 0 };
        while let Some(oldest) = self.accumulator.oldest() {
            self.fail_batch(now, oldest, error, false, effects);
        }
        self.forget_sequences();
        for record in core::mem::take(&mut self.blocked) {
            fail(&record, error, effects);
        }
        for call in void {
            if let Call::Send(record) = call {
                fail(&record, error, effects);
            }
        }
    }

    /// Drops the batches that were never sent.
    fn drop_unsent(&mut self, now: Now, error: ErrorCode, effects: &mut Effects) {
        for queue in self.accumulator.queues() {
            let waiting = self.accumulator.queue(queue).waiting.clone();
            for id in waiting {
                if self.accumulator.batch(id).is_some_and(|batch| batch.stamp.is_none()) {
                    self.fail_batch(now, id, error, false, effects);
                }
            }
        }
    }

    /// All sequence numbers start at zero again, because the producer has a new epoch.
    pub(super) fn forget_sequences(&mut self) {
        for queue in self.accumulator.queues() {
            self.accumulator.queue_mut(queue).sequences = Sequences::default();
        }
    }
}
