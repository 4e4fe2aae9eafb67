//! ListOffsets and OffsetForLeaderEpoch: which offset belongs to a timestamp, and where a leader epoch ends.
//!
//! KIP-79, KIP-101, KIP-207, KIP-320, KIP-734.

use alloc::vec::Vec;

use super::{
    Broker,
    disk_reads::DiskReadPurpose,
    purgatory::{Parked, ParkedListOffsets},
    replicas::{Slot, Waiter},
};
use crate::{
    log::{ColdRead, ColdReadResult, FinishedColdRead, FoundRecord, TimeLookup},
    machine::{Caller, Effects},
    museum::{Bug, Museum},
    partition::{Partition, leader::Leader},
    protocol::{
        ErrorCode, Response,
        fetch::EpochEnd,
        list_offsets::{
            FoundOffset, ListOffsetsRequest, ListOffsetsResponse, OffsetSpec, PartitionListOffsets,
            PartitionOffsets,
        },
        offset_for_leader_epoch::{
            OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, PartitionEpochEnd, PartitionEpochQuery,
        },
        transactions::IsolationLevel,
    },
    time::Now,
    units::Offset,
};

/// The result of looking up an offset: known now, or only after a read from disk.
pub(super) enum OffsetLookup {
    Known(Option<FoundOffset>),
    OnDisk(Slot, ColdRead, NotFound),
}

/// The result for a timestamp that no readable record has: `Ok` for "there is none", or the error
/// `OffsetNotAvailable` while the leader cannot tell yet which records are committed (KIP-207). It depends on the time
/// of the request, also if the search has to read the disk.
pub(super) type NotFound = Result<(), ErrorCode>;

impl Broker {
    pub(super) fn list_offsets(
        &mut self,
        now: Now,
        caller: Caller,
        request: ListOffsetsRequest,
        effects: &mut Effects,
    ) {
        let consumer = request.replica.is_none();
        let isolation = request.isolation;
        let parked = self.purgatory.next_id();
        let mut answers = Vec::with_capacity(request.partitions.len());
        let mut disk_reads = Vec::new();
        for (index, asked) in (0u32..).zip(request.partitions) {
            let result = match self.find_offset(&asked, consumer, isolation) {
                Ok(OffsetLookup::Known(found)) => Ok(found),
                Ok(OffsetLookup::OnDisk(slot, read, not_found)) => {
                    disk_reads.push((slot, read, not_found, Waiter { parked, index, until: Offset::ZERO }));
                    Err(ErrorCode::RequestTimedOut)
                }
                Err(error) => Err(error),
            };
            answers.push(PartitionOffsets { partition: asked.partition, result });
        }
        let parked = ParkedListOffsets { caller, answers, left: disk_reads.len() };
        if disk_reads.is_empty() {
            return self.send_list_offsets_response(parked, effects);
        }
        let expires = now.monotonic + self.config.request_timeout_ms;
        let id = self.purgatory.park(Parked::ListOffsets(parked), expires);
        self.connections.parked(caller.connection, id);
        for (slot, read, not_found, waiter) in disk_reads {
            self.read_from_disk(slot, read, DiskReadPurpose::ListOffsets(waiter, not_found), effects);
        }
    }

    pub(super) fn find_offset(
        &self,
        asked: &PartitionListOffsets,
        consumer: bool,
        isolation: IsolationLevel,
    ) -> Result<OffsetLookup, ErrorCode> {
        let (_, slot) = self.resolve(&asked.partition)?;
        let slot = slot.ok_or(ErrorCode::NotLeaderOrFollower)?;
        let partition = &self.replicas.get(slot).ok_or(ErrorCode::NotLeaderOrFollower)?.partition;
        let leader = partition.leader_in(asked.current_leader_epoch, self.museum())?;
        let end = match (consumer, isolation) {
            (false, _) => partition.log.written(),
            (true, IsolationLevel::ReadUncommitted) => partition.high_watermark(),
            // BUG(latest-ignores-transactions, none: a mutant): does not look at the isolation level.
            (true, _) if self.museum().has(Bug::LatestIgnoresTransactions) => partition.high_watermark(),
            (true, IsolationLevel::ReadCommitted) => {
                partition.log.last_stable_offset(partition.high_watermark())
            }
        };
        let uncertain = consumer && is_end_uncertain(leader, partition, self.museum());
        let lookup = match asked.spec {
            OffsetSpec::Earliest => {
                let start = partition.log.start();
                let leader_epoch = partition.log.epochs().epoch_of(start);
                return Ok(OffsetLookup::Known(Some(FoundOffset {
                    offset: start,
                    timestamp: None,
                    leader_epoch,
                })));
            }
            OffsetSpec::Latest if uncertain => return Err(ErrorCode::OffsetNotAvailable),
            OffsetSpec::Latest => {
                // The leader's epoch, not that of the last record: the next record will have this epoch or a
                // later one.
                let leader_epoch = Some(leader.epoch);
                return Ok(OffsetLookup::Known(Some(FoundOffset {
                    offset: end,
                    timestamp: None,
                    leader_epoch,
                })));
            }
            OffsetSpec::MaxTimestamp => partition.log.find_max_timestamp(end),
            OffsetSpec::Time(time) => partition.log.find_time(time, end),
        };
        // The record may be between the high watermark and the start of this epoch, where it is not known yet to be
        // committed.
        let not_found = if uncertain { Err(ErrorCode::OffsetNotAvailable) } else { Ok(()) };
        match lookup {
            TimeLookup::Found(found) => Ok(OffsetLookup::Known(found_by_time(found, not_found)?)),
            TimeLookup::Cold(read) => Ok(OffsetLookup::OnDisk(slot, read, not_found)),
        }
    }

    /// The search for a timestamp on disk has finished or failed.
    pub(super) fn complete_lookup(
        &mut self,
        waiter: Waiter,
        not_found: NotFound,
        done: FinishedColdRead,
        effects: &mut Effects,
    ) {
        let Some(Parked::ListOffsets(parked)) = self.purgatory.get_mut(waiter.parked) else { return };
        if let Some(answer) = parked.answers.get_mut(waiter.index as usize) {
            answer.result = match done.answer {
                Ok(ColdReadResult::Time(found)) => found_by_time(found, not_found),
                Ok(ColdReadResult::Batches(_)) => found_by_time(None, not_found),
                Err(error) => Err(error),
            };
        }
        parked.left -= 1;
        if parked.left == 0
            && let Some(Parked::ListOffsets(parked)) = self.purgatory.take(waiter.parked)
        {
            self.send_list_offsets_response(parked, effects);
        }
    }

    pub(super) fn send_list_offsets_response(&mut self, parked: ParkedListOffsets, effects: &mut Effects) {
        let response = ListOffsetsResponse { partitions: parked.answers };
        self.answer(parked.caller, Response::ListOffsets(response), effects);
    }

    /// Answers OffsetForLeaderEpoch.
    pub(super) fn epoch_ends(
        &mut self,
        caller: Caller,
        request: OffsetForLeaderEpochRequest,
        effects: &mut Effects,
    ) {
        let answer = |asked: PartitionEpochQuery| PartitionEpochEnd {
            result: self.epoch_end(&asked),
            partition: asked.partition,
        };
        let partitions = request.partitions.into_iter().map(answer).collect();
        let response = Response::OffsetForLeaderEpoch(OffsetForLeaderEpochResponse { partitions });
        self.answer(caller, response, effects);
    }

    fn epoch_end(&self, asked: &PartitionEpochQuery) -> Result<Option<EpochEnd>, ErrorCode> {
        let (_, slot) = self.resolve(&asked.partition)?;
        let replica = slot.and_then(|slot| self.replicas.get(slot)).ok_or(ErrorCode::NotLeaderOrFollower)?;
        replica.partition.leader_in(asked.current_leader_epoch, self.museum())?;
        let log = &replica.partition.log;
        Ok(log.epochs().end_for(asked.leader_epoch, log.end()))
    }
}

/// Whether a new leader cannot tell yet how far the log is committed: its high watermark has not reached the
/// start of its epoch. The previous leader may have announced a higher one (KIP-207).
fn is_end_uncertain(leader: &Leader, partition: &Partition, museum: Museum) -> bool {
    // BUG(listoffsets-stale-hw, KIP-207): answers with this high watermark although the previous leader may
    // have announced a higher one. The end offset then goes back.
    partition.high_watermark() < leader.epoch_start && !museum.has(Bug::ListoffsetsStaleHw)
}

fn found_by_time(found: Option<FoundRecord>, not_found: NotFound) -> Result<Option<FoundOffset>, ErrorCode> {
    let Some(FoundRecord { offset, timestamp, epoch }) = found else { return not_found.map(|()| None) };
    Ok(Some(FoundOffset { offset, timestamp: Some(timestamp), leader_epoch: Some(epoch) }))
}
