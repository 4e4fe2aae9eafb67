//! Voters that can change (KIP-853): they stand in the metadata log, and in front of each snapshot.
//!
//! A voter is a controller together with its disk. As in Raft, a record with new voters counts as soon as a member has it in
//! its log, committed or not, and a truncation takes it back.

use alloc::{boxed::Box, vec::Vec};

use bytes::Bytes;

use super::{Quorum, QuorumContext, Role};
use crate::{
    config::ControllerConfig,
    disk::DiskError,
    event::Event,
    log::{ColdReadResult, LogRead},
    protocol::{ErrorCode, fetch::EpochEnd},
    record::{batch::Batch, codec::BatchBuilder, crc32c::crc32c},
    time::{Instant, Now},
    units::{DirectoryId, NodeId, NodeSet, Offset},
};

/// The key of a control record with voters: version 0, type 6.
const VOTERS: [u8; 4] = [0, 0, 0, 6];
/// The beginning of a snapshot that has voters.
const MARK: &[u8; 8] = b"KIP-853\n";
/// The number that identifies the search for voters to the log.
pub(super) const READ_NUMBER: u64 = u64::MAX;

/// The voters with their disks, in the order of their ids.
pub(super) type VoterSet = Vec<(NodeId, DirectoryId)>;

/// What a controller knows of voters that can change.
#[derive(Clone, Debug)]
pub(super) struct Membership {
    /// Its own disk.
    directory: DirectoryId,
    /// The voters before the first of `records`. Empty for a controller that was not among the first voters.
    base: VoterSet,
    /// Whether these are the first voters, which no log has yet.
    is_first: bool,
    /// The records in the log behind the snapshot.
    records: Vec<(Offset, VoterSet)>,
    /// After a start: from where the log must still be searched for such records.
    unread: Option<Offset>,
    /// With `controller.quorum.auto.join.enable`: when an observer may ask next to become a voter.
    pub(super) joins_at: Option<Instant>,
}

impl Membership {
    /// The voters that count now.
    pub(super) fn voters(&self) -> &VoterSet {
        self.records.last().map_or(&self.base, |(_, voters)| voters)
    }

    /// The offset of their record. `None` if they are older than the log.
    pub(super) fn offset(&self) -> Option<Offset> {
        self.records.last().map(|(at, _)| *at)
    }
}

/// The voters of a batch, with its offset. `None` for any other batch.
pub(super) fn voters_in(batch: &Batch) -> Option<(Offset, VoterSet)> {
    let record = batch.is_control().then(|| batch.decode_records().flatten().next())??;
    let value = record.value.filter(|_| record.key.as_deref() == Some(&VOTERS))?;
    Some((record.offset, postcard::from_bytes(&value).ok()?))
}

/// The application's snapshot with the voters in front: the mark, their checksum, and the voters.
pub(super) fn with_voters(voters: Option<&VoterSet>, snapshot: Bytes) -> Bytes {
    let Some(voters) = voters.and_then(|it| postcard::to_vec(it).ok()) else { return snapshot };
    [MARK, &crc32c(&voters).to_be_bytes()[..], &voters, &snapshot].concat().into()
}

/// The reverse. If the voters are damaged, the application gets all bytes, and finds them damaged, too.
pub(super) fn without_voters(stored: Bytes) -> (Option<VoterSet>, Bytes) {
    let split = || {
        let (crc, rest) = stored.strip_prefix(MARK)?.split_first_chunk::<4>()?;
        let (voters, snapshot) = postcard::take_from_bytes::<VoterSet>(rest).ok()?;
        let is_intact = crc32c(&rest[..rest.len() - snapshot.len()]) == u32::from_be_bytes(*crc);
        is_intact.then(|| (Some(voters), stored.slice(stored.len() - snapshot.len()..)))
    };
    split().unwrap_or((None, stored))
}

impl Quorum {
    /// Makes this member a controller on the disk `directory`, in a quorum whose voters can change. Call it before `start`.
    pub fn let_voters_change(&mut self, directory: DirectoryId, config: &ControllerConfig) {
        let first = self.controllers.iter().take(config.controller_quorum_initial_controllers as usize);
        let mut base: VoterSet = first.map(|voter| (voter, DirectoryId::of(voter, 0))).collect();
        // Only the disks of the first voters were formatted with that list.
        if !base.contains(&(self.id, directory)) {
            base.clear();
        }
        self.voters = NodeSet::new();
        let joins_at = config.controller_quorum_auto_join_enable.then_some(Instant::ZERO);
        let records = Vec::new();
        self.membership =
            Some(Box::new(Membership { directory, base, is_first: true, records, unread: None, joins_at }));
    }

    /// The voters, as far as this member knows.
    pub fn voters(&self) -> &NodeSet {
        &self.voters
    }

    /// Whether the cluster has `kraft.version` 1, as far as this member knows.
    pub fn voters_can_change(&self) -> bool {
        self.membership.is_some() || self.delivered_voters.is_some()
    }

    /// The id of this member's disk, if it has one.
    pub(super) fn directory(&self) -> DirectoryId {
        self.membership.as_ref().map(|it| it.directory).unwrap_or_default()
    }

    /// The disk with which a controller is a voter, if the voters have such.
    pub(super) fn directory_of(&self, voter: NodeId) -> DirectoryId {
        let mut voters = self.membership.iter().flat_map(|it| it.voters());
        voters.find(|it| it.0 == voter).map(|it| it.1).unwrap_or_default()
    }

    /// Whether a replica on this disk is a voter.
    pub(super) fn counts_as_voter(&self, replica: NodeId, directory: DirectoryId) -> bool {
        self.voters.contains(replica)
            && (self.membership.is_none() || self.directory_of(replica) == directory)
    }

    /// True after a start, until the log is searched.
    pub(super) fn is_finding_voters(&self) -> bool {
        self.membership.as_ref().is_some_and(|it| it.unread.is_some())
    }

    /// After a start: reads the voters from the newest snapshot and from the log behind it. Then resumes the role.
    pub(super) fn find_voters(&mut self, now: Now, cx: &mut QuorumContext<'_>) {
        let Some(membership) = &mut self.membership else { return self.resume_role(now) };
        if membership.unread.is_none()
            && let Some((id, bytes)) = self.snapshots.latest()
            && let Some(voters) = without_voters(bytes).0
        {
            (membership.base, membership.is_first, membership.unread) = (voters, false, Some(id.end));
        }
        let mut next = membership.unread.take().unwrap_or_default().max(self.log.start());
        while next < self.log.end() {
            match self.log.read(next, self.log.end(), self.config.max_fetch_bytes, true) {
                Ok(LogRead::Batches(batches)) if !batches.is_empty() => {
                    membership.records.extend(batches.iter().filter_map(voters_in));
                    next = batches.last().map_or(next, Batch::end_offset);
                }
                Ok(LogRead::Cold(read)) => {
                    membership.unread = Some(next);
                    return self.log.begin_cold(read, READ_NUMBER, &mut cx.effects.disk);
                }
                _ => break,
            }
        }
        self.voters_changed(now, cx);
        self.resume_role(now);
    }

    /// The disk has read a part of the log for that search. A member that cannot know its voters must halt.
    pub(super) fn on_voters_read(
        &mut self,
        now: Now,
        read: Result<ColdReadResult, ErrorCode>,
        cx: &mut QuorumContext<'_>,
    ) -> Result<(), DiskError> {
        let (Ok(ColdReadResult::Batches(batches)), Some(membership)) = (read, &mut self.membership) else {
            return Err(DiskError::Damaged);
        };
        membership.records.extend(batches.iter().filter_map(voters_in));
        membership.unread = Some(batches.last().map_or(self.log.end(), Batch::end_offset));
        self.find_voters(now, cx);
        Ok(())
    }

    /// The log has got a record with voters.
    pub(super) fn take_voters(&mut self, now: Now, at: Offset, voters: VoterSet, cx: &mut QuorumContext<'_>) {
        self.membership.iter_mut().for_each(|it| it.records.push((at, voters.clone())));
        self.voters_changed(now, cx);
    }

    /// The log has lost its records from `end` on.
    pub(super) fn truncate_voters(&mut self, now: Now, end: Offset, cx: &mut QuorumContext<'_>) {
        if let Some(membership) = self.membership.as_mut().filter(|it| it.offset() >= Some(end)) {
            membership.records.retain(|(at, _)| *at < end);
            self.voters_changed(now, cx);
        }
    }

    /// The member goes on from a snapshot of its leader.
    pub(super) fn take_snapshot_voters(&mut self, now: Now, id: EpochEnd, cx: &mut QuorumContext<'_>) {
        let Some(membership) = &mut self.membership else { return };
        if let Some(voters) = self.snapshots.bytes_of(id).and_then(|bytes| without_voters(bytes.clone()).0) {
            (membership.base, membership.is_first) = (voters, false);
            membership.records.retain(|(at, _)| (id.end..self.log.end()).contains(at));
            self.voters_changed(now, cx);
        }
    }

    /// The first leader of a cluster writes the first voters into the log, so that observers learn them.
    pub(super) fn append_first_voters(&mut self, now: Now, cx: &mut QuorumContext<'_>) {
        if let Some(membership) = self.membership.as_ref().filter(|it| it.is_first && it.records.is_empty()) {
            self.append_voters(now, membership.base.clone(), cx);
        }
    }

    /// As leader, appends a record with these voters. The caller flushes it.
    pub(super) fn append_voters(&mut self, now: Now, voters: VoterSet, cx: &mut QuorumContext<'_>) {
        // Cannot fail: postcard can write lists of numbers.
        let value = postcard::to_vec(&voters).unwrap_or_default();
        let (at, mut batch) = (self.log.end(), BatchBuilder::new());
        batch.control().push(now.wall, Some(&VOTERS), Some(&value), &[]);
        self.append_as_leader(now, batch, cx);
        if self.log.end() > at {
            self.take_voters(now, at, voters, cx);
        }
    }

    /// Other voters count from now on.
    fn voters_changed(&mut self, now: Now, cx: &mut QuorumContext<'_>) {
        let Some(membership) = &self.membership else { return };
        let (voters, offset, own) = (membership.voters().clone(), membership.offset(), membership.directory);
        self.voters = voters.iter().map(|it| it.0).collect();
        cx.effects.note(Event::VotersChanged { voters, offset, own });
        let (others, timeout) = (self.other_voters(), self.check_quorum_timeout());
        let Role::Leader(leader) = &mut self.role else { return };
        leader.voters.retain(|voter, _| others.contains(*voter));
        for voter in others.iter().filter(|voter| !leader.voters.contains_key(voter)).collect::<Vec<_>>() {
            leader.voters.insert(voter, Default::default());
            leader.observers.remove(&voter);
        }
        (leader.fetched, leader.majority_until) = (NodeSet::new(), self.clock.of_role(now) + timeout);
    }
}
