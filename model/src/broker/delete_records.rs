//! DeleteRecords: moves the start of a log forward (KIP-107).
//!
//! The leader moves its own log start and answers once every live replica has done the same. Followers learn
//! the new start from the response to their next fetch, and confirm it with the fetch after that.
//!
//! A live follower that does not fetch delays the response until the request times out. Later requests on the
//! same connection wait, too. Kafka does the same (`Partition.lowWatermarkIfLeader`).

use alloc::vec::Vec;

use super::{
    Broker,
    purgatory::{Parked, ParkedDeleteRecords},
    replicas::{Slot, Waiter},
};
use crate::{
    client::cluster_view::is_internal,
    config::CleanupPolicy,
    event::LogStartReason,
    machine::{Caller, Effects},
    museum::Bug,
    protocol::{
        ErrorCode, PartitionRef, Response,
        topics::{DeleteRecordsRequest, DeleteRecordsResponse},
    },
    time::Now,
    units::Offset,
};

impl Broker {
    pub(super) fn delete_records(
        &mut self,
        now: Now,
        caller: Caller,
        request: DeleteRecordsRequest,
        effects: &mut Effects,
    ) {
        let parked = self.purgatory.next_id();
        let mut answers = Vec::with_capacity(request.partitions.len());
        let mut left = 0;
        for (index, (named, before)) in (0u32..).zip(request.partitions) {
            let result = match self.delete_before(now, &named, before, effects) {
                Ok((slot, until)) if self.low_watermark(slot) < until => {
                    left += 1;
                    // BUG(delete-records-waits-for-timeout, none: a mutant): the replica does not know that a request waits.
                    let is_noted = !self.museum().has(Bug::DeleteRecordsWaitsForTimeout);
                    if let Some(replica) = self.replicas.get_mut(slot).filter(|_| is_noted) {
                        replica.until_deleted.push(Waiter { parked, index, until });
                    }
                    // The result if the replicas do not follow in time.
                    Err(ErrorCode::RequestTimedOut)
                }
                result => result.map(|(_, until)| until),
            };
            answers.push((named, result));
        }
        let parked = ParkedDeleteRecords { caller, answers, left };
        if left == 0 {
            return self.send_delete_records_response(parked, effects);
        }
        let id = self.purgatory.park(Parked::DeleteRecords(parked), now.monotonic + request.timeout);
        self.connections.parked(caller.connection, id);
    }

    /// Moves the log start of the leader's own replica. Without `before`, everything committed is deleted.
    /// Returns the offset up to which all replicas must delete.
    ///
    /// Refuses an offset above the high watermark with `OffsetOutOfRange`, an internal topic with `InvalidTopic`, and a
    /// topic that is only compacted with `PolicyViolation`.
    fn delete_before(
        &mut self,
        now: Now,
        named: &PartitionRef,
        before: Option<Offset>,
        effects: &mut Effects,
    ) -> Result<(Slot, Offset), ErrorCode> {
        let (topic, slot) = self.resolve(named)?;
        let name = self.metadata.image.topic(topic.topic).map(|topic| &topic.name);
        if name.is_some_and(is_internal) {
            return Err(ErrorCode::InvalidTopic);
        }
        let slot = slot.ok_or(ErrorCode::NotLeaderOrFollower)?;
        let replica = self.replicas.get_mut(slot).ok_or(ErrorCode::NotLeaderOrFollower)?;
        let partition = &mut replica.partition;
        partition.leader().ok_or(ErrorCode::NotLeaderOrFollower)?;
        // With an empty policy the log keeps all records, so DeleteRecords is the only way to free its disk.
        if partition.log.config().cleanup_policy == CleanupPolicy::Compact {
            return Err(ErrorCode::PolicyViolation);
        }
        let before = before.unwrap_or(partition.high_watermark());
        if before > partition.high_watermark() {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        let start = partition.log.start();
        self.move_log_start(now, slot, before, effects);
        Ok((slot, before.max(start)))
    }

    /// Deletes the committed records before an offset in a replica that leads.
    pub(super) fn move_log_start(&mut self, now: Now, slot: Slot, before: Offset, effects: &mut Effects) {
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        replica.partition.advance_start(now, before, LogStartReason::DeleteRecords, effects);
        self.checkpoints.log_starts_changed = true;
        self.update_log_timer(Some(slot));
        // Followers learn the new log start from their next fetch response.
        self.wake_all_readers(slot);
    }

    /// The lowest log start of all live replicas (KIP-107).
    fn low_watermark(&self, slot: Slot) -> Offset {
        let Some(partition) = self.replicas.get(slot).map(|replica| &replica.partition) else {
            return Offset::ZERO;
        };
        let start = partition.log.start();
        let alive = |id| self.metadata.image.broker(id).is_some_and(|broker| !broker.fenced);
        partition.leader().map_or(start, |leader| leader.low_watermark(start, alive))
    }

    /// A log start has changed, or a replica has been fenced: answers the DeleteRecords requests that waited
    /// for it.
    pub(super) fn answer_delete_records(&mut self, slot: Slot, effects: &mut Effects) {
        let Some(replica) = self.replicas.get(slot) else { return };
        if replica.until_deleted.is_empty() {
            return;
        }
        let low = self.low_watermark(slot);
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        let done: Vec<Waiter> = replica.until_deleted.extract_if(.., |waiter| waiter.until <= low).collect();
        for waiter in done {
            self.settle_delete_records(waiter, Ok(waiter.until), effects);
        }
    }

    /// The result for one partition of a DeleteRecords request is known. Answers the request once all its
    /// results are known.
    pub(super) fn settle_delete_records(
        &mut self,
        waiter: Waiter,
        result: Result<Offset, ErrorCode>,
        effects: &mut Effects,
    ) {
        let Some(Parked::DeleteRecords(parked)) = self.purgatory.get_mut(waiter.parked) else { return };
        if let Some((_, answer)) = parked.answers.get_mut(waiter.index as usize) {
            *answer = result;
        }
        parked.left -= 1;
        if parked.left == 0
            && let Some(Parked::DeleteRecords(parked)) = self.purgatory.take(waiter.parked)
        {
            self.send_delete_records_response(parked, effects);
        }
    }

    pub(super) fn send_delete_records_response(
        &mut self,
        parked: ParkedDeleteRecords,
        effects: &mut Effects,
    ) {
        let response = DeleteRecordsResponse { partitions: parked.answers };
        self.answer(parked.caller, Response::DeleteRecords(response), effects);
    }
}
