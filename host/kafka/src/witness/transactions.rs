//! What a transaction coordinator has committed to its log.

use trial_model::{
    event::Event,
    protocol::{NamedPartition, transactions::TransactionState},
    record::batch::Batch,
    transaction::record::TransactionRecord,
    units::{LeaderEpoch, TopicPartition},
};

use super::{metadata::Metadata, replica::Replica};

pub fn records(batches: &[Batch]) -> impl DoubleEndedIterator<Item = TransactionRecord> {
    let stored = batches.iter().flat_map(|it| it.decode_records().map_while(Result::ok).collect::<Vec<_>>());
    stored.filter_map(|it| TransactionRecord::decode(it.key.as_deref()?, it.value.as_deref()))
}

/// The events of batches that the coordinator has written in its epoch, and that are committed now.
/// The record of an aborted transition has none: the coordinator never takes that state.
pub fn committed(
    log: &Replica,
    coordinator: LeaderEpoch,
    batches: &[Batch],
    metadata: &Metadata,
    events: &mut Vec<Event>,
) {
    let own = batches.iter().filter(|it| it.leader_epoch() == coordinator);
    let taken = own.flat_map(|batch| {
        let at = (coordinator, batch.base_offset());
        records(std::slice::from_ref(batch))
            .filter(move |it| log.aborted_transitions.get(it.id.as_str()).is_none_or(|end| at >= *end))
    });
    for record in taken {
        let before = || records(&log.batches).rev().filter(|it| it.id == record.id).find_map(|it| it.value);
        let Some(known) = record.value.clone().or_else(before) else { continue };
        let id_of = |it: &NamedPartition| {
            Some(TopicPartition::new(metadata.image.topic_id(&it.topic)?, it.partition))
        };
        events.push(Event::TransactionStateChanged {
            by: log.partition,
            coordinator,
            state: if record.value.is_some() { known.state } else { TransactionState::Dead },
            producer: known.producer,
            epoch: known.epoch.unwrap_or_default(),
            partitions: known.partitions.iter().filter_map(id_of).collect(),
            transactional_id: record.id,
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        record::codec::BatchBuilder,
        time::Timestamp,
        units::{NodeId, Offset, TopicId},
    };

    use super::*;
    use crate::witness::{Witness, files::LogFiles};

    #[test]
    fn a_decision_that_was_not_committed_in_time_is_no_state() {
        let (name, node, epoch) = ("__transaction_state-0", NodeId::broker(1), LeaderEpoch(0));
        let mut log = Replica::new(TopicPartition::new(TopicId(7), 0), "", LogFiles::of("".into()));
        log.end = Offset(1);
        let (mut witness, mut events) = (Witness::default(), Vec::new());
        let server = witness.servers.entry(node).or_default();
        server.logs.insert(name.into(), log);
        server.transactions.insert(name.into(), epoch);
        let line = "INFO TransactionStateManager - [Transaction State Manager 1]: TransactionalId shop append transaction log for \
            TxnTransitMetadata[] transition failed due to COORDINATOR_NOT_AVAILABLE, resetting pending state from Optional[PREPARE_ABORT]";
        witness.printed(node, line, &mut events);
        // Version 0 of `TransactionLogValue`, with the status PrepareAbort and then PrepareCommit.
        let batches = [(0, 3), (1, 2)].map(|(offset, status)| {
            let (mut value, mut builder) = ([0_u8; 37], BatchBuilder::new());
            value[16] = status;
            builder.push(Timestamp(0), Some(b"\0\0\0\x04shop"), Some(&value), &[]);
            let mut batch = builder.build();
            batch.assign(Offset(offset), epoch);
            batch
        });
        assert_eq!(records(&batches).count(), 2);
        committed(&witness.servers[&node].logs[name], epoch, &batches, &witness.metadata, &mut events);
        assert!(matches!(
            events[..],
            [Event::TransactionStateChanged { state: TransactionState::PrepareCommit, .. }]
        ));
    }
}
