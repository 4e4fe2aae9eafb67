//! Offsets that a transaction commits. They are *pending* until the transaction's marker is in the log (KIP-447).

use alloc::{collections::VecDeque, vec::Vec};

use super::{
    Coordinator, CoordinatorContext,
    classic::joining::check_classic_member,
    image::{AfterCommit, GroupWrite},
    record::{GroupRecord, StoredOffset},
};
use crate::{
    event::{Event, ForgetReason, GroupState},
    flat::{FlatMap, FlatSet},
    log::markers::EndMarker,
    machine::Caller,
    museum::Bug,
    protocol::{
        ErrorCode, NamedPartition, Response,
        offsets::GroupOffsets,
        transactions::{TransactionResult, TxnOffsetCommitRequest, TxnOffsetCommitResponse},
    },
    record::batch::Batch,
    units::{GroupId, Offset, ProducerId, RecordCount},
};

/// What an offset belongs to.
type Key = (GroupId, NamedPartition);

/// An offset that an open transaction commits.
#[derive(Clone, Debug, PartialEq, Eq)]
struct PendingOffset {
    /// Where its record is in the log.
    at: Offset,
    /// `None` if a later record in the log has committed another offset. That one stays.
    value: Option<StoredOffset>,
}

/// The pending offsets of all transactions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PendingOffsets {
    open: FlatMap<ProducerId, FlatMap<Key, PendingOffset>>,
    /// The offsets of transactions that have ended, with the offset of the marker. They are pending until the marker is
    /// committed: until then neither the old offset nor the new one is certain.
    ended: VecDeque<(Offset, Vec<Key>)>,
}

impl PendingOffsets {
    fn keys(&self) -> impl Iterator<Item = &Key> {
        let ended = self.ended.iter().flat_map(|(_, keys)| keys);
        self.open_keys().chain(ended)
    }

    /// What open transactions commit offsets of. The marker of such a transaction is not even appended.
    fn open_keys(&self) -> impl Iterator<Item = &Key> {
        self.open.values().flat_map(|offsets| offsets.keys())
    }

    /// Whether an open transaction commits an offset of this group and partition.
    pub(super) fn is_open(&self, group: &GroupId, partition: &NamedPartition) -> bool {
        self.open_keys().any(|(of, it)| of == group && it == partition)
    }

    /// Whether an undecided transaction commits an offset of this group and partition.
    pub fn contains(&self, group: &GroupId, partition: &NamedPartition) -> bool {
        self.keys().any(|(of, it)| of == group && it == partition)
    }

    /// Whether an undecided transaction commits an offset of this group.
    pub fn has_any(&self, group: &GroupId) -> bool {
        self.keys().any(|(of, _)| of == group)
    }

    fn add(&mut self, producer: ProducerId, at: Offset, record: &GroupRecord) {
        let GroupRecord::Offset { group, partition, value: Some(value) } = record else { return };
        let pending = PendingOffset { at, value: Some(value.clone()) };
        self.open.entry(producer).or_default().insert((group.clone(), partition.clone()), pending);
    }

    /// Takes a record that was appended outside a transaction. It replaces the offsets that were pending before.
    pub(super) fn replace(&mut self, record: &GroupRecord) {
        let GroupRecord::Offset { group, partition, value } = record else { return };
        if self.open.is_empty() {
            return;
        }
        let key = (group.clone(), partition.clone());
        for offsets in self.open.values_mut() {
            match value {
                Some(_) => offsets.get_mut(&key).into_iter().for_each(|pending| pending.value = None),
                None => drop(offsets.remove(&key)),
            }
        }
    }

    /// Ends the transaction of a producer with a marker at offset `at`. Returns its groups, and the offsets that count
    /// from now on.
    fn end(
        &mut self,
        at: Offset,
        producer: ProducerId,
        result: TransactionResult,
    ) -> (FlatSet<GroupId>, Vec<GroupRecord>) {
        let Some(pending) = self.open.remove(&producer) else { return (FlatSet::new(), Vec::new()) };
        let groups = pending.keys().map(|(group, _)| group.clone()).collect();
        self.ended.push_back((at, pending.keys().cloned().collect()));
        let mut records = Vec::new();
        for (key, PendingOffset { at, value }) in pending {
            let Some(value) = value.filter(|_| result == TransactionResult::Commit) else { continue };
            for offsets in self.open.values_mut() {
                offsets
                    .get_mut(&key)
                    .filter(|other| other.at < at)
                    .into_iter()
                    .for_each(|it| it.value = None);
            }
            let (group, partition) = key;
            records.push(GroupRecord::Offset { group, partition, value: Some(value) });
        }
        (groups, records)
    }

    /// The high watermark has moved.
    pub(super) fn committed_to(&mut self, high_watermark: Offset) {
        while self.ended.pop_front_if(|(at, _)| *at < high_watermark).is_some() {}
    }
}

/// Offsets that may be appended as part of a transaction.
#[derive(Clone, Debug)]
pub struct AcceptedOffsets {
    /// The records.
    pub records: Vec<GroupRecord>,
    /// The response, for when the records are committed.
    pub response: TxnOffsetCommitResponse,
}

impl Coordinator {
    /// Whether a transaction may commit offsets of the group. Members must be known and have the current generation,
    /// also during a rebalance. A request without generation and member is always accepted.
    ///
    /// Refuses with `UnknownMemberId`, `FencedInstanceId` or `IllegalGeneration`.
    pub fn check_pending(
        &self,
        request: &TxnOffsetCommitRequest,
        cx: &CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        // BUG(txn-offset-commit-unfenced, KIP-447): accepts the offsets of every producer with a transaction, also if
        // its consumer has lost the partitions.
        if self.museum.has(Bug::TxnOffsetCommitUnfenced) {
            return Ok(());
        }
        let TxnOffsetCommitRequest { group, generation, member, instance, .. } = request;
        if self.shard.state().is_some_and(|state| state.share(group).is_some()) {
            return Err(ErrorCode::GroupIdNotFound);
        }
        let anonymous = *generation < 0 && member.is_empty() && instance.is_none();
        if let Some(modern) = self.shard.state().and_then(|state| state.consumer(group)) {
            if anonymous {
                return Ok(());
            }
            let mut each = request.offsets.iter().map(|(partition, _)| self.find_partition(partition, cx));
            let checked = each.try_for_each(|partition| modern.may_commit(member, *generation, partition));
            return checked.map_err(|error| match error {
                ErrorCode::StaleMemberEpoch => ErrorCode::IllegalGeneration,
                other => other,
            });
        }
        let Some(classic) = self.classic.get(group) else {
            return match *generation {
                ..0 => Ok(()),
                _ if self.simple.contains(group) => Err(ErrorCode::UnknownMemberId),
                _ => Err(ErrorCode::IllegalGeneration),
            };
        };
        if anonymous || *generation < 0 && classic.state == GroupState::Empty {
            return Ok(());
        }
        check_classic_member(classic, member, instance.as_ref())?;
        if *generation == classic.generation { Ok(()) } else { Err(ErrorCode::IllegalGeneration) }
    }

    /// Decides which offsets a transaction may commit. Each partition gets its own error.
    pub fn accept_pending(
        &self,
        request: &TxnOffsetCommitRequest,
        cx: &CoordinatorContext<'_>,
    ) -> Result<AcceptedOffsets, ErrorCode> {
        if !self.active {
            return Err(ErrorCode::CoordinatorLoadInProgress);
        }
        // BUG(validate-then-async-append, KAFKA-15784): does not check the member again after the transaction was
        // verified. `Broker::may_commit_pending` has checked it before.
        if !self.museum.has(Bug::ValidateThenAsyncAppend) {
            self.check_pending(request, cx)?;
        }
        let mut accepted = AcceptedOffsets {
            records: Vec::new(),
            response: TxnOffsetCommitResponse { partitions: Vec::new() },
        };
        for (partition, committed) in &request.offsets {
            let error = self.refused_offset(partition, committed, cx);
            if error.is_none() {
                let value = StoredOffset {
                    committed: committed.clone(),
                    at: cx.now.wall,
                    expires: None,
                    topic: None,
                };
                accepted.records.push(GroupRecord::Offset {
                    group: request.group.clone(),
                    partition: partition.clone(),
                    value: Some(value),
                });
            }
            accepted.response.partitions.push((partition.clone(), error));
        }
        Ok(accepted)
    }

    /// The offsets were appended from `base` on. Answers the request once they are committed.
    pub fn pending_appended(
        &mut self,
        caller: Caller,
        request: &TxnOffsetCommitRequest,
        accepted: AcceptedOffsets,
        base: Offset,
        cx: &mut CoordinatorContext<'_>,
    ) {
        self.shard.append_others(base + RecordCount(accepted.records.len() as u64));
        for (at, record) in (base.0..).map(Offset).zip(&accepted.records) {
            self.pending_offsets.add(request.producer, at, record);
            self.note_simple_group(at, record);
            let GroupRecord::Offset { partition, value: Some(value), .. } = record else { continue };
            let Some(partition) = self.find_partition(partition, cx).filter(|_| value.has_offset()) else {
                continue;
            };
            cx.events.push(Event::OffsetPending {
                group: request.group.clone(),
                partition,
                offset: value.committed.offset,
                producer: request.producer,
                epoch: request.epoch,
            });
        }
        let then = AfterCommit::Respond(Response::TxnOffsetCommit(accepted.response));
        // Nothing is appended, so this cannot fail on a coordinator that is active.
        let _ = self.write(Some(caller), &GroupWrite::Append { records: Vec::new(), then }, cx);
    }

    /// The marker of a transaction was appended at offset `at`. The offsets of a committed transaction count once
    /// the marker is committed.
    pub fn transaction_ended(
        &mut self,
        at: Offset,
        producer: ProducerId,
        result: TransactionResult,
        cx: &mut CoordinatorContext<'_>,
    ) {
        let (groups, records) = self.pending_offsets.end(at, producer, result);
        self.shard.append_together(at, &records);
        for record in &records {
            let GroupRecord::Offset { group, partition, value: Some(value) } = record else { continue };
            if let Some(partition) = self.find_partition(partition, cx).filter(|_| !value.has_offset()) {
                let (group, why) = (group.clone(), ForgetReason::Deleted);
                cx.events.push(Event::OffsetForgotten { group, partition, why });
            }
        }
        self.appended.extend(records.into_iter().map(|record| (at, record)));
        let ended = |group| Event::PendingOffsetsEnded { group, producer, result };
        cx.events.extend(groups.into_iter().map(ended));
    }

    /// Writes tombstones for pending offsets whose partition has no committed one. If there is a committed offset, its
    /// tombstone removes the pending one, too.
    pub(super) fn forget_pending(
        &mut self,
        group: &GroupId,
        among: impl Fn(&NamedPartition) -> bool,
        cx: &mut CoordinatorContext<'_>,
    ) {
        let Some(state) = self.shard.state() else { return };
        let pending = self.pending_offsets.open_keys().filter(|(of, it)| of == group && among(it));
        let partitions: FlatSet<NamedPartition> = pending.map(|(_, it)| it.clone()).collect();
        let uncommitted = partitions.into_iter().filter(|it| state.offset(group, it).is_none());
        let tombstone = |partition| GroupRecord::Offset { group: group.clone(), partition, value: None };
        let records: Vec<GroupRecord> = uncommitted.map(tombstone).collect();
        if !records.is_empty() {
            // If this fails, the offsets stay pending.
            let _ = self.write(None, &GroupWrite::Append { records, then: AfterCommit::Nothing }, cx);
        }
    }

    /// Replays a committed transactional batch while the log is loading: offsets, or the marker of a transaction.
    pub(super) fn load_transactional(&mut self, batch: &Batch) {
        let Some(stamp) = batch.header().producer else { return };
        if let Some(marker) = EndMarker::of(batch).filter(|_| batch.is_control()) {
            let (_, records) = self.pending_offsets.end(batch.base_offset(), stamp.id, marker.result);
            self.shard.commit_together(batch.base_offset(), &records);
            return self.pending_offsets.committed_to(batch.end_offset());
        }
        for record in batch.decode_records().map_while(Result::ok) {
            let key = record.key.as_deref();
            if let Some(read) = key.and_then(|key| GroupRecord::decode(key, record.value.as_ref())) {
                self.pending_offsets.add(stamp.id, record.offset, &read);
                self.note_simple_group(record.offset, &read);
            }
        }
    }

    /// Replaces offsets that an open transaction may change by `UnstableOffsetCommit`. For requests that want stable
    /// offsets only.
    pub fn hide_unstable(&self, offsets: &mut GroupOffsets) {
        // BUG(offset-fetch-ignores-pending-txn, KAFKA-9346): returns the old offsets.
        if self.museum.has(Bug::OffsetFetchIgnoresPendingTxn) {
            return;
        }
        for (partition, result) in &mut offsets.partitions {
            if self.pending_offsets.is_open(&offsets.group, partition) {
                *result = Err(ErrorCode::UnstableOffsetCommit);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;
    use crate::{protocol::offsets::CommittedOffset, time::Timestamp};

    const ONE: ProducerId = ProducerId(1);
    const TWO: ProducerId = ProducerId(2);
    const COMMIT: TransactionResult = TransactionResult::Commit;

    fn orders() -> NamedPartition {
        NamedPartition { topic: "orders".into(), partition: 0 }
    }

    fn record(offset: Option<u64>) -> GroupRecord {
        let committed = |offset| CommittedOffset { offset: Offset(offset), epoch: None, metadata: "".into() };
        let value = offset.map(|it| StoredOffset {
            committed: committed(it),
            at: Timestamp(0),
            expires: None,
            topic: None,
        });
        GroupRecord::Offset { group: "readers".into(), partition: orders(), value }
    }

    fn ended(pending: &mut PendingOffsets, at: u64, producer: ProducerId) -> Vec<GroupRecord> {
        pending.end(Offset(at), producer, COMMIT).1
    }

    /// Kafka: "We always keep the most recent committed offset when we have a mix of transactional and regular offset
    /// commits" (`OffsetMetadataManager.java`).
    #[test]
    fn the_offset_whose_record_is_last_in_the_log_stays() {
        let mut pending = PendingOffsets::default();
        pending.add(ONE, Offset(0), &record(Some(10)));
        pending.replace(&record(Some(20)));
        assert!(pending.contains(&"readers".into(), &orders()), "the transaction is still open");
        assert_eq!(ended(&mut pending, 2, ONE), []);

        pending.add(ONE, Offset(3), &record(Some(30)));
        pending.add(TWO, Offset(4), &record(Some(40)));
        assert_eq!(ended(&mut pending, 5, TWO), [record(Some(40))]);
        assert_eq!(ended(&mut pending, 6, ONE), []);

        pending.add(ONE, Offset(7), &record(Some(50)));
        pending.add(TWO, Offset(8), &record(Some(60)));
        assert_eq!(ended(&mut pending, 9, ONE), [record(Some(50))]);
        assert_eq!(ended(&mut pending, 10, TWO), [record(Some(60))]);
    }

    #[test]
    fn an_offset_is_pending_until_the_marker_is_committed() {
        let mut pending = PendingOffsets::default();
        pending.add(ONE, Offset(0), &record(Some(10)));
        let (groups, records) = pending.end(Offset(1), ONE, TransactionResult::Abort);
        assert_eq!((groups.as_slice(), records), (&["readers".into()][..], vec![]));
        pending.committed_to(Offset(1));
        assert!(pending.has_any(&"readers".into()));
        pending.committed_to(Offset(2));
        assert!(!pending.has_any(&"readers".into()));
    }

    #[test]
    fn a_tombstone_removes_a_pending_offset() {
        let mut pending = PendingOffsets::default();
        pending.add(ONE, Offset(0), &record(Some(10)));
        pending.replace(&record(None));
        assert!(!pending.contains(&"readers".into(), &orders()));
        assert_eq!(ended(&mut pending, 2, ONE), []);
    }
}
