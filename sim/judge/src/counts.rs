//! What the state stores of processors have counted, compared with the records that there were.
//!
//! With exactly once both numbers are equal. With at least once a store counts some records again after a failure. No
//! check fails then, but the user of the scenario wants to see the difference.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use trial_model::{
    event::{Event, RecordTag},
    units::{GroupId, NodeId, Offset, TopicPartition},
};

use super::{
    history::{History, SendOutcome, SentRecord},
    scene::Scene,
    transactions::TransactionOutcome,
};

/// A record that a processor has counted in its store.
#[derive(Clone, Debug)]
pub struct CountedRecord {
    /// The processor.
    pub node: NodeId,
    /// The record's partition.
    pub partition: TopicPartition,
    /// Its offset.
    pub offset: Offset,
    /// Its key.
    pub key: Bytes,
    /// The count of the key, with this record.
    pub count: u64,
    /// The record that the processor has sent to the changelog.
    pub tag: RecordTag,
}

impl CountedRecord {
    /// The record that an event is about, if a processor has counted one.
    pub(super) fn of(node: NodeId, event: &Event) -> Option<CountedRecord> {
        let Event::RecordCounted { partition, offset, key, count, tag } = event else { return None };
        let (key, count) = (key.0.clone(), *count);
        Some(CountedRecord { node, partition: *partition, offset: *offset, key, count, tag: *tag })
    }
}

/// What the store of one application has counted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreTotal {
    /// The application.
    pub application: String,
    /// The sum of its latest counts.
    pub counted: u64,
    /// How many records there were.
    pub records: u64,
}

impl History {
    /// Whether a record of a processor is there for every reader.
    pub fn counts(&self, sent: &SentRecord) -> bool {
        match self.transaction_of(sent) {
            Some(transaction) => transaction.outcome == TransactionOutcome::Committed,
            None => sent.outcome == SendOutcome::Acked,
        }
    }

    /// Whether a record of a processor may be there, although the processor does not know it.
    pub(crate) fn may_count(&self, sent: &SentRecord) -> bool {
        self.transaction_of(sent).is_none_or(|transaction| transaction.outcome.may_be_read())
    }
}

/// A key of a partition in the store of an application.
pub(crate) type StoredKey<'a> = (&'a GroupId, TopicPartition, &'a Bytes);

/// The counted records with one key, each with the record for the changelog, in the order in which they were counted.
pub(crate) type CountsOfKey<'a> = Vec<(&'a CountedRecord, &'a SentRecord)>;

/// All counted records by their keys.
pub(crate) fn by_key(scene: Scene<'_>) -> BTreeMap<StoredKey<'_>, CountsOfKey<'_>> {
    let mut keys: BTreeMap<StoredKey<'_>, CountsOfKey<'_>> = BTreeMap::new();
    for counted in &scene.history.counted {
        let member = scene.setup.client(counted.node).and_then(|client| client.member.as_ref());
        let sent = scene.history.record_of(counted.node, counted.tag);
        if let (Some(member), Some(sent)) = (member, sent) {
            keys.entry((&member.group, counted.partition, &counted.key)).or_default().push((counted, sent));
        }
    }
    keys
}

/// How many records with the key of `latest` there are up to its offset, as far as their processing counts.
///
/// Suppose a processor never learns whether its transaction was committed, and compaction removes a record that it has
/// counted there. If the transaction was aborted, no processor can count the record again. The store may then be right
/// with or without the record, and this function returns the store's number.
pub(crate) fn records_up_to(scene: Scene<'_>, counts: &CountsOfKey<'_>, latest: &CountedRecord) -> u64 {
    let before = || counts.iter().filter(|(counted, _)| counted.offset <= latest.offset);
    let offsets = |valid: &dyn Fn(&CountedRecord, &SentRecord) -> bool| {
        let valid = before().filter(|(counted, sent)| valid(counted, sent));
        valid.map(|(counted, _)| counted.offset).collect::<BTreeSet<Offset>>().len() as u64
    };
    let most = offsets(&|_, sent| scene.history.may_count(sent));
    let least = offsets(&|counted, sent| {
        let is_there = !scene.is_deleted(counted.partition, counted.offset);
        scene.history.counts(sent) || (is_there && scene.history.may_count(sent))
    });
    latest.count.clamp(least, most)
}

/// The totals of all stores, by application.
pub(crate) fn store_totals(scene: Scene<'_>) -> Vec<StoreTotal> {
    let mut totals: BTreeMap<&GroupId, StoreTotal> = BTreeMap::new();
    for ((group, ..), counts) in by_key(scene) {
        let latest = counts.iter().rev().find(|(_, sent)| scene.history.counts(sent));
        let Some((latest, _)) = latest else { continue };
        let application = || StoreTotal { application: group.to_string(), counted: 0, records: 0 };
        let total = totals.entry(group).or_insert_with(application);
        total.counted += latest.count;
        total.records += records_up_to(scene, &counts, latest);
    }
    totals.into_values().collect()
}
