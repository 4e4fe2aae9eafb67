//! What must hold for a producer's transaction after each step.

use super::{Call, TransactionRequest, TransactionState as State, Transactions};
use crate::{
    client::invariants::{Broken, LastStep, rules},
    event::Event,
    producer::{Producer, ProducerIdState, RequestPurpose},
    protocol::{
        ErrorCode, Response,
        transactions::TransactionResult::{Abort, Commit},
    },
    time::Instant,
};

impl Transactions {
    pub(in crate::producer) fn waiting_sends(&self) -> usize {
        self.calls.iter().filter(|it| matches!(it, Call::Send(_))).count()
    }
}

impl Producer {
    pub(in crate::producer) fn verify_transaction(
        &self,
        step: LastStep<'_>,
        response: Option<&Response>,
        broken: &mut Broken,
    ) {
        // A producer that closes ends its transaction in the middle of a call.
        let Some(own) = self.transactions.as_ref().filter(|_| !self.closing) else { return };
        let (batches, level) = (|| self.accumulator.batches.values(), own.cluster_level);
        let has_id = matches!(self.producer_id, ProducerIdState::Known(_));
        let commits =
            self.net.has(|it| matches!(it, RequestPurpose::Transaction(TransactionRequest::End(Commit))));
        rules! { broken;
            "it is wrong about its request to a coordinator":
                self.net.has_one_if(own.awaited, |it| matches!(it, RequestPurpose::Transaction(_)));
            "it adds a partition twice": own.asked.is_subset(&own.missing) && own.missing.iter().all(|at| !own.added.contains(at));
            "it keeps parts of an ended transaction": !own.has_one()
                => own.added.is_empty() && own.missing.is_empty() && own.offsets.is_none() && self.accumulator.is_empty();
            "a transaction with partitions counts as empty": !own.added.is_empty() => own.has_begun;
            "a transaction inherits from the last one": own.state == State::Open
                => own.skips.is_none() && !own.maybe_committed && own.ends_with == own.version;
            "a batch is in no transaction": own.state == State::Open
                => batches().all(|it| own.added.contains(&it.queue) || own.missing.contains(&it.queue));
            "it adds to a transaction that it aborts": own.state == State::Ending(Abort) => own.missing == own.asked
                && batches().all(|it| it.stamp.is_some()) && own.offsets.iter().all(|it| it.begins_transaction());
            "it keeps its epoch after a failure": matches!(own.state, State::Failed(_)) && !own.version.bumps_epoch() => own.raises_epoch;
            "it is wrong about raising its epoch": own.state == State::Initializing && has_id => own.raises_epoch;
            "it forgets that it has asked to commit": commits => own.maybe_committed;
            "a call waits without a cause": !own.calls.is_empty() => !self.blocked.is_empty() || own.blocking.is_some();
            "it times another call than the present one": own.blocking.map(|it| it.call) == own.awaited_call();
            "it does not ask its coordinator": own.has_one() && own.next(self.accumulator.is_empty()).is_some()
                => own.retry_at.is_some() || !self.net.is_empty();
            "it does not follow transaction.version": level.newest.is_none_or(|it| level.seen != Some(it.0) || own.version == it.1);
        }
        step.events.iter().for_each(|event| self.verify_reported(own, step.now, event, broken));
        let error = match response {
            Some(Response::InitProducerId(it)) => it.result.err(),
            Some(Response::EndTxn(it)) => it.result.err(),
            Some(Response::AddOffsetsToTxn(it)) => it.error,
            Some(Response::FindCoordinator(it)) => it.coordinators.first().and_then(|it| it.1.err()),
            Some(Response::ApiVersions(it)) => {
                rules! { broken; "it has not learned transaction.version": level.newest.map(|it| it.0) >= it.epoch; }
                None
            }
            _ => None,
        };
        rules! { broken;
            "it keeps a former coordinator": error == Some(ErrorCode::NotCoordinator) => own.coordinator.is_none();
            "it asks its coordinator again without a back-off": error.is_some_and(ErrorCode::is_retriable) => self.backs_off(own);
        }
    }

    fn backs_off(&self, own: &Transactions) -> bool {
        own.retry_at.is_some() || self.config.retry_backoff_ms.is_zero()
    }

    fn verify_reported(&self, own: &Transactions, now: Instant, event: &Event, broken: &mut Broken) {
        match *event {
            Event::TransactionOpened { .. } => {
                rules! { broken; "it does not time its transaction": own.begun_at == now; }
            }
            Event::TransactionEnding { .. } => {
                let level = own.cluster_level;
                rules! { broken; "it does not follow transaction.version": level.seen == level.newest.map(|it| it.0); }
            }
            Event::TransactionCallTimedOut { .. } => {
                rules! { broken; "a call does not get its max.block.ms": own.blocking.is_none_or(|it| it.since == now); }
            }
            Event::TransactionFailed { fatal: true, error, nth, .. } => {
                let may_be_replaced = error == ErrorCode::ProducerFenced && !own.returns;
                let may_be_late = !own.ends_with.bumps_epoch() && now.since(own.begun_at) >= own.timeout;
                let stops = matches!(own.state, State::Fenced(_));
                rules! { broken;
                    "it goes on although it is replaced": may_be_replaced && !may_be_late => stops;
                    "it stops although it is not replaced": !may_be_replaced || may_be_late && nth > 0 => !stops;
                    "a new producer inherits from the closed one": !own.maybe_committed && self.blocked.is_empty()
                        && !matches!(self.producer_id, ProducerIdState::Known(_))
                        && own.blocking.is_none_or(|it| it.since == now);
                    "a new producer starts without a back-off": self.backs_off(own);
                }
            }
            _ => {}
        }
    }
}
