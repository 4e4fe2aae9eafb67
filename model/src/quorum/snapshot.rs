//! Snapshots of the metadata, which replace the beginning of the metadata log (KIP-630).
//!
//! The application hands over a snapshot of everything before an offset. Once the snapshot is flushed, the
//! log may start at that offset. A member that needs older records downloads the snapshot instead, in pieces.

use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use super::{Quorum, QuorumContext, Role, replacement::Replacement};
use crate::{
    disk::{DiskError, DiskOp, DiskReply, DiskRequest, DiskTag, DiskWork, FileKind, FileName},
    event::{Event, LogStartReason, TruncateReason},
    museum::Bug,
    protocol::{
        ErrorCode, Rare,
        fetch::EpochEnd,
        quorum::{FetchSnapshotRequest, FetchSnapshotResponse},
    },
    time::{Instant, Now},
    units::{DirectoryId, LeaderEpoch, NodeId, Offset, TopicPartition},
};

/// The name of a snapshot's file.
pub(super) fn file(id: EpochEnd) -> FileName {
    FileName::of_log(TopicPartition::METADATA, FileKind::MetadataSnapshot(id.end, id.epoch))
}

/// A snapshot that a follower is downloading.
#[derive(Clone, Debug)]
pub(super) struct Download {
    id: EpochEnd,
    bytes: Vec<u8>,
}

impl Download {
    /// The request for the next piece.
    pub(super) fn next_request(
        &self,
        own: NodeId,
        directory: DirectoryId,
        epoch: LeaderEpoch,
        max_bytes: u32,
    ) -> FetchSnapshotRequest {
        FetchSnapshotRequest {
            replica: own,
            directory: Rare(directory),
            current_leader_epoch: epoch,
            snapshot: self.id,
            position: self.bytes.len() as u64,
            max_bytes,
        }
    }
}

/// A snapshot that is being written to its file.
#[derive(Clone, Debug)]
struct SnapshotWrite {
    id: EpochEnd,
    bytes: Bytes,
    replacement: Replacement,
}

/// A snapshot that is flushed.
#[derive(Clone, Debug)]
struct StoredSnapshot {
    id: EpochEnd,
    size: u64,
    /// When this process wrote the snapshot, or found it on the disk. `metadata.max.retention.ms` counts from here.
    since: Instant,
    /// The content. Of the snapshots found on the disk after a start, only the newest is read.
    bytes: Option<Bytes>,
}

/// The snapshots of a member.
#[derive(Clone, Debug, Default)]
pub(super) struct Snapshots {
    /// All flushed snapshots, the oldest first.
    stored: Vec<StoredSnapshot>,
    /// A snapshot of this member's own application, being written.
    taking: Option<SnapshotWrite>,
    /// A downloaded snapshot, being written. It will replace the log.
    installing: Option<SnapshotWrite>,
}

impl Snapshots {
    /// The snapshots that were found on the disk with their sizes, and the content of the newest.
    pub(super) fn loaded(now: Instant, mut found: Vec<(EpochEnd, u64)>, newest: Bytes) -> Snapshots {
        found.sort();
        let found = found.into_iter();
        let mut stored: Vec<StoredSnapshot> =
            found.map(|(id, size)| StoredSnapshot { id, size, since: now, bytes: None }).collect();
        if let Some(last) = stored.last_mut() {
            last.bytes = Some(newest);
        }
        Snapshots { stored, taking: None, installing: None }
    }

    /// The end offset and last leader epoch of the newest snapshot.
    pub(super) fn latest_id(&self) -> Option<EpochEnd> {
        self.stored.last().map(|stored| stored.id)
    }

    /// The end offset and last leader epoch of the oldest snapshot.
    pub(super) fn earliest_id(&self) -> Option<EpochEnd> {
        self.stored.first().map(|stored| stored.id)
    }

    /// The newest snapshot with its content.
    pub(super) fn latest(&self) -> Option<(EpochEnd, Bytes)> {
        self.stored.last().and_then(|stored| Some((stored.id, stored.bytes.clone()?)))
    }

    pub(super) fn bytes_of(&self, id: EpochEnd) -> Option<&Bytes> {
        self.stored.iter().find(|stored| stored.id == id)?.bytes.as_ref()
    }

    /// True while a downloaded snapshot is being written.
    pub(super) fn is_installing(&self) -> bool {
        self.installing.is_some()
    }

    /// True if the disk reply is about a snapshot that is being written.
    pub(super) fn is_for_this(&self, reply: &DiskReply) -> bool {
        [&self.taking, &self.installing].into_iter().flatten().any(|w| w.replacement.is_for_this(reply))
    }

    fn has(&self, id: EpochEnd) -> bool {
        self.stored.iter().any(|stored| stored.id == id)
    }

    fn store(&mut self, now: Instant, id: EpochEnd, bytes: Bytes) {
        self.stored.push(StoredSnapshot { id, size: bytes.len() as u64, since: now, bytes: Some(bytes) });
        self.stored.sort_by_key(|stored| stored.id);
    }

    /// Removes the snapshots older than `id`.
    fn remove_before(&mut self, id: EpochEnd, disk: &mut DiskWork) {
        let keep = self.stored.partition_point(|stored| stored.id < id);
        for old in self.stored.drain(..keep) {
            disk.push(DiskRequest { tag: DiskTag(0), file: file(old.id), op: DiskOp::Remove });
        }
    }

    /// When the oldest snapshot is older than `retention`. `None` if there is no newer one to replace it.
    pub(super) fn expire_at(&self, retention: Option<Duration>) -> Option<Instant> {
        let [oldest, _, ..] = &self.stored[..] else { return None };
        Some(oldest.since + retention? + Duration::from_millis(1))
    }

    /// The bytes of all snapshots together.
    fn size(&self) -> u64 {
        self.stored.iter().map(|stored| stored.size).sum()
    }
}

impl Quorum {
    /// Writes a snapshot of everything before `end`. `poll` must have returned all of that. The log start
    /// does not move until log and snapshots together exceed `metadata.max.retention.bytes`.
    ///
    /// Does nothing if `bytes` is empty, if a snapshot is being written, or if a stored snapshot already
    /// reaches `end`.
    pub fn take_snapshot(&mut self, _now: Now, end: Offset, bytes: Bytes, cx: &mut QuorumContext<'_>) {
        let last = end.before().filter(|_| end <= self.delivery.polled_end);
        let Some(epoch) = last.and_then(|last| self.log.epochs().epoch_of(last)) else { return };
        let id = EpochEnd { epoch, end };
        let newer = self.snapshots.latest_id().is_none_or(|latest| latest.end < end) && !bytes.is_empty();
        if newer && self.snapshots.taking.is_none() && self.snapshots.installing.is_none() {
            let bytes = super::voters::with_voters(self.delivered_voters.as_ref(), bytes);
            self.snapshots.taking = Some(self.write_snapshot(id, bytes, cx));
        }
    }

    fn write_snapshot(&self, id: EpochEnd, bytes: Bytes, cx: &mut QuorumContext<'_>) -> SnapshotWrite {
        // BUG(snapshot-file-not-synced, KAFKA-15312): renames the file into place without a flush. After a
        // power failure the file may be empty, and the log before the snapshot is gone.
        let flush = !self.museum.has(Bug::SnapshotFileNotSynced);
        let replacement = Replacement::begin(file(id), bytes.clone(), flush, &mut cx.effects.disk);
        SnapshotWrite { id, bytes, replacement }
    }

    /// Handles a disk reply about a snapshot that is being written.
    pub(super) fn on_snapshot_disk(
        &mut self,
        now: Now,
        reply: &DiskReply,
        cx: &mut QuorumContext<'_>,
    ) -> Result<(), DiskError> {
        let disk = &mut cx.effects.disk;
        for slot in [&mut self.snapshots.taking, &mut self.snapshots.installing] {
            let Some(writing) = slot.as_mut().filter(|w| w.replacement.is_for_this(reply)) else { continue };
            if !writing.replacement.on_disk(reply, disk)? {
                return Ok(());
            }
        }
        let taken = self.snapshots.taking.take_if(|w| w.replacement.is_for_this(reply));
        let installed = self.snapshots.installing.take_if(|w| w.replacement.is_for_this(reply));
        let fetched = installed.is_some();
        let Some(SnapshotWrite { id, bytes, .. }) = taken.or(installed) else { return Ok(()) };
        let size = bytes.len() as u64;
        self.snapshots.store(now.monotonic, id, bytes);
        cx.effects.note(Event::SnapshotWritten { end: id.end, epoch: id.epoch, size });
        if fetched {
            self.start_at_snapshot(now, id, cx);
        } else {
            self.apply_retention(now, cx);
        }
        Ok(())
    }

    /// Removes the oldest snapshot, and the log before the next one, until log and snapshots fit
    /// `metadata.max.retention.bytes`, and no snapshot but the newest is older than `metadata.max.retention.ms`.
    pub(super) fn apply_retention(&mut self, now: Now, cx: &mut QuorumContext<'_>) {
        let most = self.config.retention_bytes.unwrap_or(u64::MAX);
        // BUG(log-cleaned-past-snapshot, KAFKA-14238): applies ordinary retention to the metadata log and
        // drops records that no snapshot covers.
        if self.log.size() > most
            && self.museum.has(Bug::LogCleanedPastSnapshot)
            && let Some(to) = self.high_watermark
        {
            let (disk, events) = (&mut cx.effects.disk, &mut cx.effects.events);
            self.log.advance_start(now, to, LogStartReason::Retention, disk, events);
        }
        while let [_, next, ..] = &self.snapshots.stored[..]
            && (self.log.size() + self.snapshots.size() > most || self.has_old_snapshot(now.monotonic))
        {
            let next = next.id;
            let (disk, events) = (&mut cx.effects.disk, &mut cx.effects.events);
            self.log.advance_start(now, next.end, LogStartReason::Snapshot, disk, events);
            self.snapshots.remove_before(next, disk);
        }
    }

    /// Whether a snapshot has to go because of its age.
    pub(super) fn has_old_snapshot(&self, now: Instant) -> bool {
        self.snapshots.expire_at(self.config.retention_ms).is_some_and(|at| at <= now)
    }

    /// A snapshot from the leader is stored. The log now starts at the snapshot's end, unless the log already has
    /// the records that the snapshot covers.
    pub(super) fn start_at_snapshot(&mut self, now: Now, id: EpochEnd, cx: &mut QuorumContext<'_>) {
        self.replace_log_by(now, id, cx);
        self.take_snapshot_voters(now, id, cx);
        self.raise_high_watermark(id.end, false, cx);
    }

    /// Replaces the log by a snapshot, unless the log already has the records that the snapshot covers.
    pub(super) fn replace_log_by(&mut self, now: Now, id: EpochEnd, cx: &mut QuorumContext<'_>) {
        let agrees = id.end <= self.log.start()
            || id.end.before().and_then(|last| self.log.epochs().epoch_of(last)) == Some(id.epoch);
        if id.end <= self.log.end() && agrees {
            return;
        }
        let high_watermark = self.high_watermark.unwrap_or(self.log.start());
        let (disk, events) = (&mut cx.effects.disk, &mut cx.effects.events);
        self.log.reset_to(now, id.end, TruncateReason::Snapshot, high_watermark, disk, events);
        self.snapshots.remove_before(id, disk);
    }

    /// Starts to download the snapshot that the leader names.
    pub(super) fn begin_download(
        &mut self,
        now: Now,
        from: NodeId,
        id: EpochEnd,
        cx: &mut QuorumContext<'_>,
    ) {
        if self.snapshots.has(id) {
            return self.start_at_snapshot(now, id, cx);
        }
        if self.snapshots.taking.is_some() {
            // Only one snapshot is written at a time. The snapshot that is being written may be the one that
            // the leader names.
            self.peers.pause(from, now.monotonic + self.config.retry_backoff);
        } else if let Role::Follower(follower) = &mut self.role {
            follower.download = Some(Download { id, bytes: Vec::new() });
        }
    }

    /// Handles a piece of a snapshot.
    pub(super) fn on_fetch_snapshot_response(
        &mut self,
        now: Now,
        from: NodeId,
        response: &FetchSnapshotResponse,
        cx: &mut QuorumContext<'_>,
    ) {
        let ignore = self.handle_common_fields(now, response.error, response.epoch, response.leader);
        if response.error.is_some() {
            self.peers.pause(from, now.monotonic + self.config.retry_backoff);
        }
        let Role::Follower(follower) = &mut self.role else { return };
        if ignore || self.election.leader != Some(from) {
            return;
        }
        follower.until = self.clock.of_role(now) + self.config.fetch_timeout;
        let Some(download) = &mut follower.download else { return };
        if response.error.is_some() {
            // The leader has removed this snapshot. The next fetch response names a newer one.
            follower.download = None;
            return;
        }
        if response.snapshot != download.id || response.position != download.bytes.len() as u64 {
            return;
        }
        download.bytes.extend_from_slice(&response.bytes);
        if download.bytes.len() as u64 >= response.size
            && let Some(Download { id, bytes }) = follower.download.take()
        {
            self.snapshots.installing = Some(self.write_snapshot(id, bytes.into(), cx));
        }
    }

    /// Answers FetchSnapshot.
    pub(super) fn on_fetch_snapshot(
        &mut self,
        now: Now,
        request: &FetchSnapshotRequest,
    ) -> FetchSnapshotResponse {
        let piece = self.read_piece(request);
        if piece.is_ok() {
            self.note_fetch(now, request.replica, *request.directory, None);
        }
        let error = piece.as_ref().err().copied();
        let (size, bytes) = piece.unwrap_or_default();
        FetchSnapshotResponse {
            error,
            epoch: self.election.epoch,
            leader: self.election.leader,
            snapshot: request.snapshot,
            size,
            position: request.position,
            bytes,
        }
    }

    /// The size of the whole snapshot and the requested piece. Errors: those of `check_leader_epoch`,
    /// `SnapshotNotFound`, and `PositionOutOfRange` past its end.
    fn read_piece(&self, request: &FetchSnapshotRequest) -> Result<(u64, Bytes), ErrorCode> {
        self.check_leader_epoch(request.current_leader_epoch)?;
        let whole = self.snapshots.bytes_of(request.snapshot).ok_or(ErrorCode::SnapshotNotFound)?;
        match usize::try_from(request.position) {
            Ok(from) if from < whole.len() => {
                let to = whole.len().min(from.saturating_add(request.max_bytes as usize));
                Ok((whole.len() as u64, whole.slice(from..to)))
            }
            _ => Err(ErrorCode::PositionOutOfRange),
        }
    }
}
