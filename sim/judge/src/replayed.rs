//! Compares a transaction coordinator's memory with its log.

use std::collections::BTreeMap;

use bytes::Bytes;
use trial_model::{
    broker::Broker,
    event::Event,
    protocol::transactions::TransactionVersion,
    transaction::{TransactionCoordinator, record::TransactionRecord, state::TransactionalIds},
    units::{NodeId, Offset, TopicPartition, TransactionalId},
};

use crate::check::{Finding, Found, Label, Name, Violation};

/// The newest record of each transactional id.
type NewestRecords = BTreeMap<TransactionalId, Bytes>;

/// What the log of each transaction coordinator says. A load begins the replay anew.
#[derive(Default)]
pub(crate) struct ReplayedLogs {
    logs: BTreeMap<(NodeId, TopicPartition), Replay>,
}

/// The records of a log before an offset.
#[derive(Default)]
struct Replay {
    newest: NewestRecords,
    next: Offset,
}

impl ReplayedLogs {
    /// Reports the coordinators of a broker that differ from their logs, of those that the events are about. `check` is the
    /// name of the check that asks.
    pub(crate) fn look(
        &mut self,
        check: &'static str,
        node: NodeId,
        broker: &Broker,
        events: &[Event],
        found: &mut Found,
    ) {
        for event in events {
            if let Event::TransactionsLoaded { partition, .. } = event {
                self.logs.remove(&(node, *partition));
            }
        }
        let told = |coordinator: &&TransactionCoordinator| {
            let partition = coordinator.partition();
            events.iter().any(|event| match event {
                Event::TransactionsLoaded { partition: of, .. } => *of == partition,
                Event::TransactionStateChanged { by, .. } => *by == partition,
                _ => false,
            })
        };
        for coordinator in broker.transaction_coordinators().filter(|it| it.is_active()).filter(told) {
            let replay = self.logs.entry((node, coordinator.partition())).or_default();
            let Some(log) = replay.read_on(broker, coordinator) else { continue };
            let Some(wrong) = difference(log, coordinator.committed()) else { continue };
            let partition = coordinator.partition();
            let (applied, epoch) = (coordinator.applied(), coordinator.epoch());
            found.report(check, |n| {
                Violation::new(
                    Finding::TransactionsDifferFromLog,
                    format!(
                        "the transactions on {} differ from its log {}",
                        Name(n, node),
                        Name(n, partition)
                    ),
                )
                .in_partition(partition)
                .by(node)
                .line(Label::Wrong, wrong)
                .line(Label::Applied, format!("up to @{applied}, in epoch {epoch}"))
            });
        }
    }
}

/// The first transactional id whose state in memory is not the newest one in the log.
fn difference(log: &NewestRecords, has: &TransactionalIds) -> Option<String> {
    let missing = log.keys().find(|id| has.get(id).is_none());
    if let Some(id) = missing {
        return Some(format!("{id} is in the log only"));
    }
    has.iter().find_map(|(id, state)| {
        let Some(newest) = log.get(id) else { return Some(format!("{id} is in memory only")) };
        // A cluster writes version 1 of the records since `transaction.version` 1.
        let version = match newest.get(..2) {
            Some([0, 0]) => TransactionVersion::V0,
            _ => TransactionVersion::V1,
        };
        let record = TransactionRecord { id: id.clone(), value: Some(state.clone()) };
        if record.value(version).as_deref() == Some(newest) {
            return None;
        }
        let logged = TransactionRecord::decode(&record.key(), Some(newest)).and_then(|it| it.value);
        let logged = logged.map_or("unreadable".into(), |it| it.state.to_string());
        Some(format!("{id}: {} in memory, {logged} in the log", state.state))
    })
}

impl Replay {
    /// Goes on as far as the coordinator has applied its log; `None` if the next records are no longer in memory.
    fn read_on(&mut self, broker: &Broker, coordinator: &TransactionCoordinator) -> Option<&NewestRecords> {
        let log = &broker.replica(coordinator.partition())?.log;
        let begins = log.cached().next().map_or(log.end(), |first| first.base_offset());
        if begins > log.start().max(self.next) || coordinator.applied() < self.next {
            return None;
        }
        let unread: Vec<_> = log.cached().rev().take_while(|batch| batch.end_offset() > self.next).collect();
        let records = unread.into_iter().rev().flat_map(|batch| batch.decode_records().map_while(Result::ok));
        for record in records.take_while(|it| it.offset < coordinator.applied()) {
            let counts = record.offset >= self.next && !coordinator.has_forgotten(record.offset);
            let key = record.key.as_deref().filter(|_| counts);
            let Some(read) = key.and_then(|key| TransactionRecord::decode(key, None)) else { continue };
            match record.value {
                Some(value) => drop(self.newest.insert(read.id, value)),
                None => drop(self.newest.remove(&read.id)),
            }
        }
        self.next = coordinator.applied();
        Some(&self.newest)
    }
}
#[cfg(test)]
mod tests {
    use std::time::Duration;

    use trial_model::{
        protocol::transactions::TransactionState,
        replicated::Replicated,
        time::Timestamp,
        transaction::state::TransactionMetadata,
        units::{Offset, ProducerEpoch, ProducerId},
    };

    use super::*;

    fn record(epoch: u16) -> TransactionRecord {
        let value = TransactionMetadata {
            producer: ProducerId(7),
            previous_producer: None,
            next_producer: None,
            epoch: Some(ProducerEpoch(epoch)),
            // The log does not have it.
            last_epoch: Some(ProducerEpoch(2)),
            fenced: false,
            timeout: Duration::from_secs(60),
            state: TransactionState::Empty,
            partitions: Default::default(),
            started: None,
            updated: Timestamp(9),
            client_version: TransactionVersion::V0,
        };
        TransactionRecord { id: "tx".into(), value: Some(value) }
    }

    #[test]
    fn a_coordinator_must_have_the_newest_state_of_each_id() {
        let mut has = TransactionalIds::default();
        has.apply(Offset(0), &record(3));
        for version in [TransactionVersion::V0, TransactionVersion::V2] {
            let log = |epoch| {
                let value = record(epoch).value(version).expect("it is no tombstone");
                NewestRecords::from([("tx".into(), value.into())])
            };
            assert_eq!(difference(&log(3), &has), None);
            assert!(difference(&log(4), &has).is_some());
        }
        assert!(difference(&NewestRecords::new(), &has).is_some_and(|it| it.contains("memory only")));
    }
}
