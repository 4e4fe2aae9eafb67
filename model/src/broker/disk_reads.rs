//! Reads of records that are no longer in memory, and what each of them is for.

use alloc::vec::Vec;

use super::{
    Broker,
    list_offsets::NotFound,
    replicas::{Slot, Waiter},
};
use crate::{
    group::Coordinator,
    log::{ColdRead, ColdReadResult, FinishedColdRead},
    machine::{ConnectionId, Effects},
    museum::Bug,
    protocol::ErrorCode,
    record::batch::Batches,
    share::ShareCoordinator,
    time::Now,
    transaction::TransactionCoordinator,
    units::{LeaderEpoch, Offset},
};

/// What a read from disk is for.
#[derive(Clone, Copy, Debug)]
pub(super) enum DiskReadPurpose {
    /// A Fetch.
    Fetch {
        /// The connection of the fetch session.
        connection: ConnectionId,
        /// The index of the partition in the session.
        at: u32,
        /// The index of the partition in the response.
        response_index: usize,
        /// The leader epoch when the read began.
        epoch: LeaderEpoch,
        /// The offset up to which this reader may read.
        bound: Offset,
    },
    /// A ListOffsets by timestamp.
    ListOffsets(Waiter, NotFound),
    /// A group coordinator that loads its partition in this leader epoch.
    LoadGroups(LeaderEpoch),
    /// A transaction coordinator that loads its partition in this leader epoch.
    LoadTransactions(LeaderEpoch),
    /// A share coordinator that loads its partition in this leader epoch.
    LoadShares(LeaderEpoch),
    /// The share partition with this number reads records, or looks for its start by time.
    Share(u64),
}

/// The records that a read from disk has found.
fn batches_of(answer: Result<ColdReadResult, ErrorCode>) -> Result<Batches, ErrorCode> {
    answer.map(|found| match found {
        ColdReadResult::Batches(batches) => batches,
        ColdReadResult::Time(_) => Batches::new(),
    })
}

impl Broker {
    /// Reads records from disk that are no longer in memory.
    pub(super) fn read_from_disk(
        &mut self,
        slot: Slot,
        read: ColdRead,
        purpose: DiskReadPurpose,
        effects: &mut Effects,
    ) {
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        self.last_disk_read += 1;
        self.disk_reads.insert(self.last_disk_read, (slot, purpose));
        replica.partition.log.begin_cold(read, self.last_disk_read, &mut effects.disk);
    }

    /// A read from disk has finished or failed.
    pub(super) fn on_disk_read(
        &mut self,
        now: Now,
        slot: Slot,
        done: FinishedColdRead,
        effects: &mut Effects,
    ) {
        match self.disk_reads.remove(&done.waiter) {
            Some((_, DiskReadPurpose::Fetch { connection, at, response_index, epoch, bound })) => {
                let batches = batches_of(done.answer);
                // The replica may have lost its leadership during the read. Consumers with a rack read from followers, too.
                let session = self.sessions.get(connection);
                let from_follower = session.is_some_and(|it| it.replica.is_none() && it.rack.is_some());
                let may_read = self.replicas.get(slot).is_some_and(|replica| {
                    let partition = &replica.partition;
                    partition.epoch() == Some(epoch) && (from_follower || partition.leader().is_some())
                });
                let batches = if may_read { batches } else { Err(ErrorCode::NotLeaderOrFollower) };
                self.complete_fetch(connection, slot, at, response_index, bound, batches, effects);
            }
            Some((_, DiskReadPurpose::ListOffsets(waiter, not_found))) => {
                self.complete_lookup(waiter, not_found, done, effects);
            }
            // BUG(groups-read-forgotten, none: a mutant): ignores what the disk has read, so the coordinator
            // never finishes loading.
            Some((_, DiskReadPurpose::LoadGroups(_))) if self.museum().has(Bug::GroupsReadForgotten) => {}
            Some((_, DiskReadPurpose::LoadGroups(epoch))) => {
                self.on_hosted_read::<Coordinator>(now, slot, epoch, batches_of(done.answer), effects);
            }
            Some((_, DiskReadPurpose::LoadTransactions(epoch))) => {
                let batches = batches_of(done.answer);
                self.on_hosted_read::<TransactionCoordinator>(now, slot, epoch, batches, effects);
            }
            Some((_, DiskReadPurpose::LoadShares(epoch))) => {
                self.on_hosted_read::<ShareCoordinator>(now, slot, epoch, batches_of(done.answer), effects);
            }
            Some((_, DiskReadPurpose::Share(number))) => self.on_share_read(number, done.answer, effects),
            None => {}
        }
    }

    /// The replica was deleted or no longer leads: refuses all reads that still wait for its log.
    pub(super) fn refuse_disk_reads(&mut self, now: Now, slot: Slot, effects: &mut Effects) {
        let waiting: Vec<u64> =
            self.disk_reads.iter().filter(|(_, (of, _))| *of == slot).map(|(waiter, _)| *waiter).collect();
        for waiter in waiting {
            let answer = Err(ErrorCode::NotLeaderOrFollower);
            self.on_disk_read(now, slot, FinishedColdRead { waiter, answer }, effects);
        }
    }
}
