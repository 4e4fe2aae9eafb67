//! Does a coordinator abort transactions that take too long, and forget unused ids? (`WB-TxnTimeout`)
//!
//! `no_hanging_transactions` looks only at the end of a run, when a slow producer has ended its transaction by itself.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    broker::Broker,
    config::BrokerConfig,
    event::Event,
    node::Node,
    protocol::transactions::TransactionState,
    time::{Instant, Timestamp},
    transaction::{TransactionCoordinator, record::TransactionRecord, state::TransactionMetadata},
    units::{NodeId, Offset, PartitionEpoch, ProducerEpoch, TopicPartition, TransactionalId},
};
use trial_trace::world_event::WorldEvent;

use super::{Callers, Finding, Found, Inside, Inspect, Label, Outside, Rest, ShownLog, Violation, declare};
use crate::{outside::MARGIN, overdue::Overdue};

declare! {
    safety(transactions_time_out, "WB-TxnTimeout").early();
    about "A coordinator that can write aborts a transaction once transaction.timeout.ms is over, and forgets an id that is unused for transactional.id.expiration.ms, each within the interval of its search (KIP-98).";
    needs [ShutdownLines TransactionLines];
    judged_by Inspect: TransactionsTimeOut::default();
    leads_to [];
    relies_on Nothing;
    finds TimeoutIgnored "{node} does not {detail} a transactional id";
}

const LAST_EPOCH: ProducerEpoch = ProducerEpoch(32_766);

/// An id, what must happen to it, when its state was written, and the partition epoch of the coordinator's log.
type Timeout = (TransactionalId, &'static str, Timestamp, PartitionEpoch);

#[derive(Default)]
struct TransactionsTimeOut {
    overdue: Overdue<Timeout>,
    /// The logs of Apache Kafka's coordinators.
    logs: BTreeMap<(NodeId, TopicPartition), Replayed>,
}

impl Inspect for TransactionsTimeOut {
    fn world(&mut self, event: &WorldEvent) {
        self.overdue.world(event);
    }

    fn at_rest(&mut self, inside: Inside<'_>, _: Rest<'_>, found: &mut Found) {
        let (node, Node::Broker(broker)) = (inside.node, inside.state) else { return };
        let coordinators =
            broker.transaction_coordinators().filter(|it| broker.is_serving() && it.is_active());
        let due = coordinators.filter_map(|it| due(broker, it, inside.now.wall)).flatten();
        let Some(((id, duty, ..), waited)) = self.overdue.look(node, inside.now.monotonic, due) else {
            return;
        };
        tell(node, &id, duty, waited, found);
    }

    fn observes(&self) -> bool {
        true
    }

    fn observe(&mut self, outside: &Outside<'_>, _: Callers<'_>, found: &mut Found) {
        let node = outside.node;
        for event in outside.events {
            match *event {
                Event::TransactionsLoaded { partition, .. } => {
                    drop(self.logs.insert((node, partition), Replayed::default()))
                }
                Event::TransactionsUnloaded { partition, .. } | Event::Recovered { partition, .. } => {
                    drop(self.logs.remove(&(node, partition)))
                }
                _ => {}
            }
        }
        let mut due = Vec::new();
        for log in outside.logs.iter().filter(|it| it.leads.is_some()) {
            let Some(replayed) = self.logs.get_mut(&(node, log.id)) else { continue };
            replayed.follow(log, outside);
            if let (Some(state), Some(_)) = (outside.image.partition(log.id), outside.rest) {
                due.extend(timeouts(
                    replayed.ids.iter(),
                    outside.first_config,
                    state.partition_epoch,
                    outside.now.wall,
                ));
            }
        }
        let due = due.into_iter().map(|(timeout, interval)| (timeout, interval.saturating_add(MARGIN)));
        if let Some(((id, duty, ..), waited)) = outside.rest.and_then(|now| self.overdue.look(node, now, due))
        {
            tell(node, &id, duty, waited, found);
        }
    }
}

/// `None` if the coordinator cannot write, or waits for its replicas.
fn due(
    broker: &Broker,
    coordinator: &TransactionCoordinator,
    now: Timestamp,
) -> Option<Vec<(Timeout, Duration)>> {
    let log = broker.replica(coordinator.partition()).filter(|it| it.high_watermark() == it.log.end())?;
    // The leader learns of a new ISR from the controller's response. Its metadata may skip a short shrink between two looks.
    let (leader, config) = (log.leader()?, broker.config());
    if leader.isr.committed().len() < config.transaction_state_log_min_isr as usize {
        return None;
    }
    Some(timeouts(coordinator.committed().iter(), config, leader.partition_epoch, now))
}

/// The ids whose time is over, each with the interval of the search that must find it.
fn timeouts<'a>(
    ids: impl Iterator<Item = (&'a TransactionalId, &'a TransactionMetadata)>,
    config: &BrokerConfig,
    epoch: PartitionEpoch,
    now: Timestamp,
) -> Vec<(Timeout, Duration)> {
    let is_older =
        |time: Timestamp, age: Duration| i128::from(now.0 - time.0) > age.as_millis().cast_signed();
    let due = ids.filter_map(|(id, it)| {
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
        Some(((id.clone(), duty, it.updated, epoch), interval))
    });
    due.collect()
}

fn tell(node: NodeId, id: &TransactionalId, duty: &str, waited: Duration, found: &mut Found) {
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

/// The ids that a coordinator of Apache Kafka must have in its memory as its log has them.
#[derive(Default)]
struct Replayed {
    ids: BTreeMap<TransactionalId, TransactionMetadata>,
    end: Offset,
    /// Since when its log has had uncommitted records.
    waits_since: Option<Instant>,
}

impl Replayed {
    fn follow(&mut self, log: &ShownLog<'_>, outside: &Outside<'_>) {
        const SLOW_WRITE: Duration = Duration::from_millis(250);
        let stored =
            log.between(self.end, log.end).iter().flat_map(|it| it.decode_records().map_while(Result::ok));
        for record in
            stored.filter_map(|it| TransactionRecord::decode(it.key.as_deref()?, it.value.as_deref()))
        {
            match record.value {
                Some(value) => self.ids.insert(record.id, value),
                None => self.ids.remove(&record.id),
            };
        }
        // A write that times out or lacks replicas stays in the log, and does not change the memory.
        let now = outside.now.monotonic;
        if log.in_sync < outside.first_config.transaction_state_log_min_isr as usize
            || self.waits_since.is_some_and(|since| now.since(since) > SLOW_WRITE)
        {
            self.ids.clear();
        }
        self.end = log.end;
        self.waits_since = (log.high_watermark < log.end).then(|| self.waits_since.unwrap_or(now));
    }
}
