//! The quorum leader's own work: begin its leader epoch, append records, notice a lost majority.

use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;

use super::{Quorum, QuorumContext, Role, peers::PeerRequest};
use crate::{
    museum::Bug,
    protocol::{
        ErrorCode, Request, Unhashed,
        quorum::{BeginQuorumEpochRequest, DescribeQuorumResponse, ReplicaFetches},
    },
    record::codec::BatchBuilder,
    time::{Instant, Now, earliest},
    units::{NodeId, NodeSet, Offset, RecordCount},
};

/// The largest batch: Kafka's `MAX_BATCH_SIZE_BYTES`.
const MAX_BATCH: usize = 8 << 20;

/// Upper bound, in bytes, of the size of a batch's header and of the size of a record without its value.
const OVERHEAD: usize = 64;

/// An observer counts as gone after this time without a fetch: Kafka's `OBSERVER_SESSION_TIMEOUT_MS`.
const OBSERVER_SESSION: core::time::Duration = core::time::Duration::from_secs(300);

/// The key of a leader-change control record: version 0, type 2.
const LEADER_CHANGE: [u8; 4] = [0, 0, 0, 2];

impl Quorum {
    /// Appends one record for each value, atomically: either all of them are committed, or none. Returns their
    /// offsets, which are final only if this leader commits the records. The records are written after
    /// `controller.quorum.append.linger.ms`, together with those of later calls. `poll` returns them once they
    /// are committed. When `epoch` changes or `is_leader` becomes false, uncommitted records may be lost.
    ///
    /// Errors: `NotController` unless this member leads, has begun its leader epoch and is not resigning;
    /// `InvalidRequest` without values; `RecordListTooLarge` if the records do not fit into one batch or segment.
    pub fn append(
        &mut self,
        now: Now,
        values: Vec<Bytes>,
        cx: &mut QuorumContext<'_>,
    ) -> Result<Range<Offset>, ErrorCode> {
        let (most, end) = (self.max_batch(), self.log.end());
        let Role::Leader(leader) = &mut self.role else { return Err(ErrorCode::NotController) };
        if !leader.has_begun || self.resigning {
            return Err(ErrorCode::NotController);
        }
        if values.is_empty() {
            return Err(ErrorCode::InvalidRequest);
        }
        if size_of(&values) + OVERHEAD > most {
            return Err(ErrorCode::RecordListTooLarge);
        }
        let base = end + RecordCount(leader.pending_record_count);
        leader.pending_record_count += values.len() as u64;
        leader.pending_appends.push(values);
        let range = base..end + RecordCount(leader.pending_record_count);
        leader.append_at.get_or_insert(now.monotonic + self.config.append_linger);
        self.pump(now, cx);
        Ok(range)
    }

    fn max_batch(&self) -> usize {
        MAX_BATCH.min(usize::try_from(self.log.config().segment_bytes).unwrap_or(MAX_BATCH))
    }

    /// Does the work of a leader. Returns true if there is more to do at once.
    pub(super) fn run_leader(&mut self, now: Now, cx: &mut QuorumContext<'_>) -> bool {
        let Role::Leader(leader) = &mut self.role else { return false };
        if !leader.has_begun {
            leader.has_begun = true;
            self.begin_epoch(now, cx);
            return true;
        }
        if leader.append_at.is_some_and(|at| at <= now.monotonic) {
            self.append_pending(now, cx);
            return true;
        }
        if leader.announce_at <= self.clock.of_role(now) {
            leader.announce_at = self.clock.of_role(now) + self.config.fetch_timeout / 2;
            self.send_begin_quorum_epoch(now, cx);
        }
        self.advance_high_watermark(cx);
        if core::mem::take(&mut self.high_watermark_advanced) {
            self.recheck_parked(now, cx);
        }
        self.continue_voter_change(now)
    }

    /// Appends the leader-change record, the first of every leader epoch (KIP-595). The high watermark does not
    /// advance until a majority of the voters has flushed this record.
    fn begin_epoch(&mut self, now: Now, cx: &mut QuorumContext<'_>) {
        let Role::Leader(leader) = &self.role else { return };
        let leader_change: (NodeId, &NodeSet, &NodeSet) = (self.id, &self.voters, &leader.votes);
        // Cannot fail: postcard can write numbers and sets of numbers.
        let value = postcard::to_vec(&leader_change).unwrap_or_default();
        let mut batch = BatchBuilder::new();
        batch.control().push(now.wall, Some(&LEADER_CHANGE), Some(&value), &[]);
        self.append_as_leader(now, batch, cx);
        self.append_first_voters(now, cx);
        // A Fetch that came during the election may be parked already.
        self.recheck_parked(now, cx);
        self.flush_as_leader(now, cx);
    }

    /// Writes the pending appends to the log, as many as fit into one batch; one call of `append` is never
    /// split. Followers get the records while the leader still flushes them: a majority must have flushed a
    /// record, and the leader need not be part of it.
    pub(super) fn append_pending(&mut self, now: Now, cx: &mut QuorumContext<'_>) {
        let Role::Leader(leader) = &mut self.role else { return };
        (leader.append_at, leader.pending_record_count) = (None, 0);
        let pending_appends = core::mem::take(&mut leader.pending_appends);
        let most = self.max_batch();
        let (mut batch, mut size) = (BatchBuilder::new(), OVERHEAD);
        for values in pending_appends {
            let more = size_of(&values);
            if size + more > most && !batch.is_empty() {
                self.append_as_leader(now, core::mem::take(&mut batch), cx);
                size = OVERHEAD;
            }
            size += more;
            for value in &values {
                batch.push(now.wall, None, Some(value), &[]);
            }
        }
        if !batch.is_empty() {
            self.append_as_leader(now, batch, cx);
        }
        self.recheck_parked(now, cx);
        self.flush_as_leader(now, cx);
    }

    pub(super) fn append_as_leader(&mut self, now: Now, batch: BatchBuilder, cx: &mut QuorumContext<'_>) {
        let (disk, events) = (&mut cx.effects.disk, &mut cx.effects.events);
        if self.log.append_leader(now, batch.build(), self.election.epoch, disk, events).is_err() {
            // The log refused the batch, so the records do not get the offsets that `append` has returned. The
            // leader resigns, and the next one starts with a clean state.
            self.resigning = true;
        }
    }

    /// Sends BeginQuorumEpoch to the voters that do not fetch. Kafka: `maybeSendBeginQuorumEpochRequests`.
    fn send_begin_quorum_epoch(&mut self, now: Now, cx: &mut QuorumContext<'_>) {
        let Role::Leader(leader) = &self.role else { return };
        let interval = self.config.fetch_timeout / 2;
        let silent: Vec<NodeId> = leader
            .voters
            .iter()
            .filter(|(_, progress)| progress.fetched.is_none_or(|at| at + interval <= now.monotonic))
            .map(|(voter, _)| *voter)
            .collect();
        let request = BeginQuorumEpochRequest { epoch: self.election.epoch, leader: self.id };
        for voter in silent {
            if self.peers.is_ready(voter) {
                self.send_request(
                    now,
                    voter,
                    PeerRequest::BeginQuorumEpoch,
                    Request::BeginQuorumEpoch(request.clone()),
                    cx,
                );
            }
        }
    }

    /// Steps down if asked to, or if no majority fetches any more (check quorum). Returns true if it did.
    pub(super) fn expire_leader(&mut self, now: Now) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        // BUG(no-check-quorum, KAFKA-15489): keeps leading although no majority of the voters fetches.
        // Brokers that still reach this leader stay with it, and it can commit nothing.
        let checks = self.needs_fetches() && !self.museum.has(Bug::NoCheckQuorum);
        let lost_majority = checks && leader.majority_until <= now.monotonic;
        if core::mem::take(&mut self.resigning) || self.stopping || lost_majority {
            self.become_resigned(now, lost_majority);
            return true;
        }
        false
    }

    /// When the leader next has to append records, check that it still has a majority, or send BeginQuorumEpoch.
    pub(super) fn leader_deadline(&self) -> Option<Instant> {
        let Role::Leader(leader) = &self.role else { return None };
        let checks = self.needs_fetches();
        let own = earliest(leader.append_at, leader.change.as_ref().map(|change| change.until));
        earliest(own, earliest(self.check_quorum_deadline(), checks.then_some(leader.announce_at)))
    }

    /// When the leader resigns, unless a majority fetches before.
    pub(super) fn check_quorum_deadline(&self) -> Option<Instant> {
        let Role::Leader(leader) = &self.role else { return None };
        // BUG(no-check-quorum, KAFKA-15489): sets no timer for a lost majority.
        (self.needs_fetches() && !self.museum.has(Bug::NoCheckQuorum)).then_some(leader.majority_until)
    }

    /// Whether the leader has a majority only with other voters.
    fn needs_fetches(&self) -> bool {
        // BUG(only-voter-checks-quorum, KAFKA-16144): waits for the fetches of other voters even if there are none.
        !self.is_only_voter() || self.museum.has(Bug::OnlyVoterChecksQuorum)
    }

    /// Answers DescribeQuorum. Only the leader knows how far the voters have fetched and which observers there
    /// are; other members refuse with `NotLeaderOrFollower`.
    pub(super) fn describe(&self, now: Now) -> DescribeQuorumResponse {
        let mut description = DescribeQuorumResponse {
            error: Some(ErrorCode::NotLeaderOrFollower),
            epoch: self.election.epoch,
            leader: self.leader(),
            high_watermark: self.high_watermark(),
            voters: Vec::new(),
            observers: NodeSet::new(),
            fetches: Unhashed::default(),
            voter_directories: Unhashed::default(),
            observer_directories: Unhashed::default(),
        };
        if let Role::Leader(leader) = &self.role {
            let end = |voter| leader.voters.get(&voter).and_then(|p| p.end).unwrap_or(Offset::ZERO);
            let known = |voter| if voter == self.id { self.log.end() } else { end(voter) };
            let heard = |at: Instant| now.monotonic.since(at) < OBSERVER_SESSION;
            description.error = None;
            description.voters = self.voters.iter().map(|voter| (voter, known(voter))).collect();
            description.observers =
                leader.observers.iter().filter(|(_, at)| heard(**at)).map(|(id, _)| *id).collect();
            description.voter_directories =
                Unhashed(self.membership.iter().flat_map(|it| it.voters().iter().copied()).collect());
            let observing = leader.directories.iter().filter(|(id, _)| description.observers.contains(**id));
            description.observer_directories =
                Unhashed(observing.map(|(id, directory)| (*id, *directory)).collect());
            let own = ReplicaFetches { end: self.log.end(), last: now.wall, caught_up: Some(now.wall) };
            let others = leader.fetches.iter().map(|(replica, (fetches, _))| (*replica, *fetches));
            description.fetches = Unhashed(others.chain([(self.id, own)]).collect());
        }
        description
    }
}

/// Upper bound of the bytes that records with these values take in a batch.
fn size_of(values: &[Bytes]) -> usize {
    values.iter().map(|value| value.len() + OVERHEAD).sum()
}
