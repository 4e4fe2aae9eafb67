//! Appending a batch as leader or follower, and rolling to a new segment.

use alloc::vec::Vec;

use super::{
    AppendResult, Log,
    markers::EndMarker,
    producers::{ProducerBatch, SequenceCheck},
    segment::Segment,
    transactions::EndedTransaction,
};
use crate::{
    config::TimestampType,
    disk::DiskWork,
    event::{Event, ReplicaRole},
    museum::Bug,
    protocol::{ErrorCode, transactions::TransactionResult},
    record::batch::{Batch, ProducerStamp},
    time::Now,
    units::{LeaderEpoch, Offset, RecordCount, Sequence, TopicPartition},
};

impl Log {
    /// Records an election: `epoch` starts at the log's end. This must happen before the leader appends
    /// anything (KAFKA-7415).
    pub fn assign_epoch(&mut self, epoch: LeaderEpoch, disk: &mut DiskWork) {
        // BUG(epoch-start-not-recorded-on-election, KAFKA-7415): records the start of the epoch only with its
        // first batch. A follower that asks for the epoch before then is told that it does not exist, and
        // truncates to its own high watermark.
        if self.museum.has(Bug::EpochStartNotRecordedOnElection) {
            return;
        }
        if self.epochs.assign(epoch, self.end) {
            self.save_epochs(disk);
        }
    }

    /// Appends `batch` as leader of `epoch`, and returns the offsets that its records got.
    ///
    /// Under `LogAppendTime` the records get the leader's time. A batch that an idempotent producer sends
    /// again is not appended again: the result is [`AppendResult::Duplicate`] (KIP-98, KIP-360).
    ///
    /// Refuses the batch, and changes nothing, with
    ///
    /// - `MessageTooLarge` or `RecordListTooLarge` if it is larger than `max.message.bytes` or
    ///   `segment.bytes`;
    /// - `OutOfOrderSequenceNumber` or `InvalidProducerEpoch` if it is not the producer's next one;
    /// - `InvalidRecord` if its offsets have gaps, or if a record of a compacted log has no key or cannot be read;
    /// - `ReplicaNotAvailable` while [a truncation is reading the disk](Log::is_truncating).
    pub fn append_leader(
        &mut self,
        now: Now,
        mut batch: Batch,
        epoch: LeaderEpoch,
        disk: &mut DiskWork,
        events: &mut Vec<Event>,
    ) -> Result<AppendResult, ErrorCode> {
        self.check(&batch)?;
        // Markers and the offsets that group coordinators write have no sequence.
        let tracked = |stamp: &ProducerStamp| self.config.producers && stamp.base_sequence != Sequence::NONE;
        if let Some(stamp) = batch.header().producer.filter(tracked) {
            let count = RecordCount(u64::from(batch.header().record_count));
            // BUG(dedup-hit-across-aborted-txn, Redpanda #5026): still knows the sequences of an aborted transaction,
            // which the next transaction uses again.
            if self.museum.has(Bug::DedupHitAcrossAbortedTxn)
                && let Some(had) = self.aborted_with_sequence(stamp)
            {
                return Ok(AppendResult::Duplicate(had.base..had.end()));
            }
            // BUG(retry-appended-again, none: a mutant): appends a batch again that is already in the log.
            if let SequenceCheck::Duplicate(had) = self.producers.judge(stamp, count)?
                && !self.museum.has(Bug::RetryAppendedAgain)
            {
                return Ok(AppendResult::Duplicate(had.base..had.end()));
            }
        }
        if self.config.timestamp_type == TimestampType::LogAppendTime && !batch.is_control() {
            batch = batch.with_append_time(now.wall);
        }
        batch.assign(self.next_offset(&batch), epoch);
        let range = batch.base_offset()..batch.end_offset();
        self.append(now, batch, ReplicaRole::Leader, disk, events);
        Ok(AppendResult::New(range))
    }

    /// Only for the planted bug `dedup-hit-across-aborted-txn`: a batch that has the same sequence, but belongs to an
    /// aborted transaction of an older producer epoch.
    fn aborted_with_sequence(&self, stamp: ProducerStamp) -> Option<ProducerBatch> {
        let of_producer = |batch: &Batch| {
            let of = batch.header().producer.filter(|of| of.id == stamp.id && !batch.is_control())?;
            Some((of.epoch, ProducerBatch::of(batch, of)))
        };
        let mut known = self.tail.iter().rev().filter_map(|cached| of_producer(&cached.batch));
        let last = known.clone().next().map(|(epoch, _)| epoch).filter(|epoch| *epoch < stamp.epoch)?;
        let had = known.find(|(epoch, it)| *epoch == last && it.base_sequence == stamp.base_sequence)?.1;
        let covers =
            |it: &EndedTransaction| it.producer == stamp.id && (it.first..it.last).contains(&had.base);
        self.aborted().any(covers).then_some(had)
    }

    /// The offset for the first record of `batch`.
    fn next_offset(&self, batch: &Batch) -> Offset {
        // BUG(duplicate-offset-after-index-failure, KAFKA-7866): if the index of a written batch fails, the
        // log end stays where it was, and the next batch gets the same offset. Planted for the first batch of
        // a segment.
        if self.museum.has(Bug::DuplicateOffsetAfterIndexFailure)
            && let (Some(last), Some(active)) = (self.tail.last(), self.active())
            && last.base_offset() == active.base
            && active.base > Offset::ZERO
        {
            let again = self.end.0.saturating_sub(u64::from(batch.header().record_count));
            return Offset(again.max(active.base.0));
        }
        self.end
    }

    fn check(&self, batch: &Batch) -> Result<(), ErrorCode> {
        let header = batch.header();
        if self.is_truncating() {
            return Err(ErrorCode::ReplicaNotAvailable);
        }
        if batch.size() > self.config.max_message_bytes as usize {
            return Err(ErrorCode::MessageTooLarge);
        }
        if batch.size() as u64 > self.config.segment_bytes {
            return Err(ErrorCode::RecordListTooLarge);
        }
        if u64::from(header.record_count) != u64::from(header.last_offset_delta) + 1 {
            return Err(ErrorCode::InvalidRecord);
        }
        // A compacted log keeps the newest record of each key. A record without a key has no place in it.
        let compacts = self.config.cleanup_policy.compacts() && !batch.is_control();
        if compacts && !batch.decode_records().all(|record| record.is_ok_and(|record| record.key.is_some())) {
            return Err(ErrorCode::InvalidRecord);
        }
        Ok(())
    }

    /// Appends a batch that was fetched from the leader. It keeps its offsets and its epoch.
    ///
    /// The batch must begin at the log's end or later. If it begins later, the leader no longer has the records in
    /// between: its cleaner has removed them, or its disk has lost them.
    ///
    /// There is one exception. DeleteRecords can move the start of the leader's log into the middle of a
    /// batch. An empty follower then fetches that whole batch, which begins before the follower's log start.
    /// The log is restarted with this batch, and forgets all producers.
    ///
    /// Refuses any other offset with `OffsetOutOfRange`, and every batch while [a truncation is reading the
    /// disk](Log::is_truncating) with `ReplicaNotAvailable`. Nothing is changed then.
    pub fn append_follower(
        &mut self,
        now: Now,
        batch: Batch,
        disk: &mut DiskWork,
        events: &mut Vec<Event>,
    ) -> Result<(), ErrorCode> {
        if self.is_truncating() {
            return Err(ErrorCode::ReplicaNotAvailable);
        }
        if batch.base_offset() < self.end {
            // BUG(log-start-mid-batch-fetch, KAFKA-6975): an empty log refuses, again and again, a batch that
            // begins before the log start and reaches past it.
            let holds_start = batch.base_offset() < self.start
                && batch.end_offset() > self.start
                && !self.museum.has(Bug::LogStartMidBatchFetch);
            if self.start != self.end || !holds_start {
                return Err(ErrorCode::OffsetOutOfRange);
            }
            // Files of deleted segments may still be on the disk, with other records of an older epoch at the
            // offsets of this batch. Restarting the log removes them.
            let start = self.start;
            self.restart_log_at(batch.base_offset(), disk);
            self.start = start;
        }
        // A leader that had lost records in a restart has begun its epoch too early.
        if (self.epochs.latest() > Some(batch.leader_epoch()) || batch.base_offset() > self.end)
            && self.epochs.truncate_from_end(self.end)
        {
            self.save_epochs(disk);
        }
        // If it has also written there, the epochs of its log go back.
        self.epochs.go_back_to(batch.leader_epoch());
        self.append(now, batch, ReplicaRole::Follower, disk, events);
        Ok(())
    }

    fn append(
        &mut self,
        now: Now,
        batch: Batch,
        role: ReplicaRole,
        disk: &mut DiskWork,
        events: &mut Vec<Event>,
    ) {
        let header = *batch.header();
        // BUG(producer-state-mutated-before-append, KAFKA-6683): updates the producer's state before the
        // append. A roll in between saves a snapshot that contains this batch, although the batch comes after
        // the snapshot's offset.
        let early = self.museum.has(Bug::ProducerStateMutatedBeforeAppend);
        let mut ended = None;
        if early {
            ended = self.remember_producer(&batch, role, events);
        }
        if self.must_roll(now, &batch) {
            self.roll(disk, events);
        }
        // The epochs file may be written after the batch: recovery rebuilds it from the batches.
        if self.epochs.latest() != Some(header.leader_epoch)
            && self.epochs.assign(header.leader_epoch, header.base_offset)
        {
            self.save_epochs(disk);
        }
        if !early {
            ended = self.remember_producer(&batch, role, events);
        }
        let active = self.segments.last_mut().expect("a log always has a segment");
        if active.is_empty() {
            active.created = now.wall;
        }
        active.modified = now.wall;
        active.aborted.extend(ended.filter(|it| it.result == TransactionResult::Abort));
        let (base, position) = (active.base, active.append(&batch, self.config.index_interval_bytes));
        self.end = batch.end_offset();
        self.write(base, batch.clone(), disk);
        self.tail.push(batch, position, &self.config);
        if let Some(oldest) = self.tail.start() {
            self.producers.undo_only_from(oldest);
        }
        events.push(Event::Appended {
            partition: self.partition,
            role,
            base: header.base_offset,
            end: self.end,
            epoch: header.leader_epoch,
            crc: header.crc,
            producer: header.producer,
            control: header.attributes & Batch::CONTROL != 0,
            max_timestamp: header.max_timestamp,
        });
        self.flush_if_many(disk);
    }

    /// Notes what the batch says about its producer. Returns the transaction that it ends, if it has records here.
    fn remember_producer(
        &mut self,
        batch: &Batch,
        role: ReplicaRole,
        events: &mut Vec<Event>,
    ) -> Option<EndedTransaction> {
        let stamp = batch.header().producer.filter(|_| self.config.producers)?;
        if !batch.is_transactional() {
            return self.producers.remember(batch);
        }
        let open = self.producers.transactions.open(stamp.id);
        let ended = self.producers.remember(batch);
        if role == ReplicaRole::Leader {
            events.extend(transaction_event(self.partition, batch, stamp, open));
        }
        ended
    }

    /// Flushes when `flush.messages` records are unflushed.
    ///
    /// As in Kafka, the append that reaches `flush.messages` ends only with the flush. With `flush.messages`
    /// 1, no record is acknowledged or counted as replicated before it survives a power failure.
    fn flush_if_many(&mut self, disk: &mut DiskWork) {
        if (self.end - self.flush_requested()).0 >= self.config.flush_messages {
            self.flush(disk);
            if self.flush_requested() == self.end {
                self.disk_queue.last_write_awaits_flush();
            }
        }
    }

    /// Whether `batch` needs a new segment: `segment.bytes`, `segment.ms`, `max.compaction.lag.ms`, or a relative
    /// offset beyond 32 bits.
    fn must_roll(&self, now: Now, batch: &Batch) -> bool {
        let Some(active) = self.active().filter(|active| !active.is_empty()) else { return false };
        let full = u64::from(active.size) + batch.size() as u64 > self.config.segment_bytes;
        let age = active.age(now.wall, batch.header().max_timestamp);
        let limit = i64::try_from(self.config.max_segment_ms().as_millis()).unwrap_or(i64::MAX);
        let too_far = (batch.last_offset() - active.base).0 > i32::MAX as u64;
        full || age > limit || too_far
    }

    /// Begins a new segment at the log's end. Flushes the full one, and saves a producer snapshot.
    pub(super) fn roll(&mut self, disk: &mut DiskWork, events: &mut Vec<Event>) {
        self.flush(disk);
        self.save_producers(disk);
        self.segments.push(Segment::new(self.end));
        events.push(Event::SegmentRolled { partition: self.partition, base: self.end });
    }
}

/// What a transactional batch of a leader means: the begin of a transaction, or its end. `open` is the first offset
/// of the producer's open transaction.
fn transaction_event(
    partition: TopicPartition,
    batch: &Batch,
    stamp: ProducerStamp,
    open: Option<Offset>,
) -> Option<Event> {
    let (producer, epoch, at) = (stamp.id, stamp.epoch, batch.base_offset());
    if !batch.is_control() {
        return open.is_none().then_some(Event::TransactionBegan { partition, producer, epoch, first: at });
    }
    let EndMarker { result, coordinator } = EndMarker::of(batch)?;
    let coordinator = coordinator.unwrap_or_default();
    Some(Event::MarkerAppended { partition, producer, epoch, result, coordinator, first: open, at })
}
