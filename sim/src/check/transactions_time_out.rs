//! Does a coordinator abort transactions that take too long, and forget unused ids? (`WB-TxnTimeout`)
//!
//! `no_hanging_transactions` looks only at the end of a run, when a slow producer has ended its transaction by itself.

use std::time::Duration;

use trial_model::{
    broker::Broker,
    node::Node,
    protocol::transactions::TransactionState,
    time::Timestamp,
    transaction::TransactionCoordinator,
    units::{PartitionEpoch, ProducerEpoch, TransactionalId},
};

use super::{Finding, Found, Inside, Inspect, Label, Rest, Violation, declare};
use crate::{judge::overdue::Overdue, trace::world_event::WorldEvent};

declare! {
    safety(transactions_time_out, "WB-TxnTimeout").early();
    about "A coordinator that can write aborts a transaction once transaction.timeout.ms is over, and forgets an id that is unused for transactional.id.expiration.ms, each within the interval of its search (KIP-98).";
    judged_by Inspect: TransactionsTimeOut::default();
    leads_to [];
    finds TimeoutIgnored "{node} does not {detail} a transactional id";
}

const LAST_EPOCH: ProducerEpoch = ProducerEpoch(32_766);

/// An id, what must happen to it, when its state was written, and the partition epoch of the coordinator's log.
type Timeout = (TransactionalId, &'static str, Timestamp, PartitionEpoch);

#[derive(Default)]
struct TransactionsTimeOut(Overdue<Timeout>);

impl Inspect for TransactionsTimeOut {
    fn world(&mut self, event: &WorldEvent) {
        self.0.world(event);
    }

    fn at_rest(&mut self, inside: Inside<'_>, _: Rest<'_>, found: &mut Found) {
        let (node, Node::Broker(broker)) = (inside.node, inside.state) else { return };
        let coordinators =
            broker.transaction_coordinators().filter(|it| broker.is_serving() && it.is_active());
        let due = coordinators.filter_map(|it| due(broker, it, inside.now.wall)).flatten();
        let Some(((id, duty, ..), waited)) = self.0.look(node, inside.now.monotonic, due) else { return };
        found.report(INFO.name, |n| {
            Violation::of(
                Finding::TimeoutIgnored,
                n,
                node,
                format!("does not {duty} {id}"),
                "its time is over".into(),
            )
            .detailed(duty)
            .line(Label::Waited, format!("at least {} ms", waited.as_millis()))
        });
    }
}

/// `None` if the coordinator cannot write, or waits for its replicas.
fn due(
    broker: &Broker,
    coordinator: &TransactionCoordinator,
    now: Timestamp,
) -> Option<Vec<(Timeout, Duration)>> {
    let log = broker.replica(coordinator.partition()).filter(|it| it.high_watermark() == it.log.end())?;
    let state = broker.image().partition(coordinator.partition())?;
    let config = broker.config();
    if log.isr()?.committed().len() < config.transaction_state_log_min_isr as usize {
        return None;
    }
    let is_older =
        |time: Timestamp, age: Duration| i128::from(now.0 - time.0) > age.as_millis().cast_signed();
    let due = coordinator.committed().iter().filter_map(|(id, it)| {
        let (duty, interval) = match it.state {
            // The abort needs a new producer id, and so the controller.
            TransactionState::Ongoing if it.current_epoch() >= Some(LAST_EPOCH) => return None,
            // A transaction that does not know its beginning would never time out.
            TransactionState::Ongoing if it.started.is_none_or(|started| is_older(started, it.timeout)) => (
                "abort the transaction of",
                config.transaction_abort_timed_out_transaction_cleanup_interval_ms,
            ),
            TransactionState::Empty | TransactionState::CompleteCommit | TransactionState::CompleteAbort
                if is_older(it.updated, config.transactional_id_expiration_ms) =>
            {
                ("forget", config.transaction_remove_expired_transaction_cleanup_interval_ms)
            }
            _ => return None,
        };
        Some(((id.clone(), duty, it.updated, state.partition_epoch), interval))
    });
    Some(due.collect())
}
