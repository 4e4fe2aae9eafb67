//! One replica of a partition: its log, and its role as leader or follower.
//!
//! | question | answer |
//! |---|---|
//! | What does the leader know of its followers? | `leader.rs` |
//! | Which replicas are in the ISR, and which join or leave? | `isr.rs`: `propose_expand`, `propose_shrink` |
//! | How far does the high watermark move? | `high_watermark.rs`: `next_high_watermark` |
//! | What does a follower know of its leader? | `follower.rs` |
//! | Where does a follower truncate? | `truncation.rs`: `truncation_offset` |
//!
//! Everything here is about a single replica. `broker/progress.rs` and `broker/metadata.rs` decide when to
//! call it.

pub mod leader;
pub mod isr;
pub mod high_watermark;
pub mod follower;
pub mod truncation;

use alloc::vec::Vec;
use core::time::Duration;

use self::{
    follower::Follower,
    high_watermark::HighWatermarkInputs,
    isr::Isr,
    leader::{Leader, RemoteReplica},
};
use crate::{
    disk::DiskWork,
    duty::{Audit, duty},
    event::{Event, LogStartReason, PartitionState, TruncateReason},
    log::{AppendResult, Log},
    machine::Effects,
    museum::{Bug, Museum},
    protocol::ErrorCode,
    record::batch::Batch,
    time::Now,
    units::{LeaderEpoch, NodeId, Offset, PartitionEpoch, TopicPartition},
};

/// The role of a replica.
#[derive(Clone, Debug)]
pub enum Role {
    /// It leads the partition.
    Leader(Leader),
    /// It follows another replica, or waits for a leader.
    Follower(Follower),
    /// The metadata has not given it a role since the start.
    Offline,
}

/// How new metadata has changed the role of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoleChange {
    /// The role is unchanged. The ISR may have changed.
    None,
    /// It has become leader of a new epoch.
    Leader,
    /// It has become follower in a new epoch.
    Follower,
}

/// One replica of a partition.
#[derive(Clone, Debug)]
pub struct Partition {
    /// The records.
    pub log: Log,
    /// Leader or follower.
    pub role: Role,
    /// `min.insync.replicas`
    pub min_isr: u32,
    /// The high watermark, if the active segment begins exactly there. Used by a planted bug only.
    pub rolled_at_high_watermark: Option<Offset>,
    high_watermark: Offset,
}

impl Partition {
    /// A replica without a role. `high_watermark` comes from the checkpoint and is limited to what the log
    /// contains.
    pub fn new(log: Log, high_watermark: Offset, min_isr: u32) -> Partition {
        let high_watermark = high_watermark.max(log.start()).min(log.written());
        Partition { log, role: Role::Offline, min_isr, rolled_at_high_watermark: None, high_watermark }
    }

    /// The partition that this is a replica of.
    pub fn id(&self) -> TopicPartition {
        self.log.partition()
    }

    /// The high watermark: records below it are committed.
    pub fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    /// The leader's state, if this replica leads.
    pub fn leader(&self) -> Option<&Leader> {
        match &self.role {
            Role::Leader(leader) => Some(leader),
            _ => None,
        }
    }

    /// The leader's state, if this replica leads.
    pub fn leader_mut(&mut self) -> Option<&mut Leader> {
        match &mut self.role {
            Role::Leader(leader) => Some(leader),
            _ => None,
        }
    }

    /// The follower's state, if this replica follows.
    pub fn follower(&self) -> Option<&Follower> {
        match &self.role {
            Role::Follower(follower) => Some(follower),
            _ => None,
        }
    }

    /// The follower's state, if this replica follows.
    pub fn follower_mut(&mut self) -> Option<&mut Follower> {
        match &mut self.role {
            Role::Follower(follower) => Some(follower),
            _ => None,
        }
    }

    /// The current leader epoch. `None` for a replica without a role.
    pub fn epoch(&self) -> Option<LeaderEpoch> {
        match &self.role {
            Role::Leader(leader) => Some(leader.epoch),
            Role::Follower(follower) => Some(follower.epoch),
            Role::Offline => None,
        }
    }

    /// The leader's state, for a request that names `current` as its leader epoch (KIP-320).
    ///
    /// Refuses with `NotLeaderOrFollower` if this replica does not lead, and what
    /// [`check_epoch`](Partition::check_epoch) refuses.
    pub fn leader_in(&self, current: Option<LeaderEpoch>, museum: Museum) -> Result<&Leader, ErrorCode> {
        self.check_epoch(current, museum)?;
        self.leader().ok_or(ErrorCode::NotLeaderOrFollower)
    }

    /// Checks a request that names `current` as its leader epoch (KIP-320).
    ///
    /// Refuses with `NotLeaderOrFollower` if this replica has no role, with `FencedLeaderEpoch` if `current` is older
    /// than the epoch here, and with `UnknownLeaderEpoch` if it is newer.
    pub fn check_epoch(&self, current: Option<LeaderEpoch>, museum: Museum) -> Result<(), ErrorCode> {
        let ours = self.epoch().ok_or(ErrorCode::NotLeaderOrFollower)?;
        // Suppose broker 1 was cut off while broker 2 was elected. Without this check, broker 1 would answer
        // followers of broker 2, and they would truncate their logs to match the log of broker 1.
        //
        // BUG(fetch-epoch-not-fenced, KIP-320): answers requests whatever leader epoch they name.
        if !museum.has(Bug::FetchEpochNotFenced) {
            match current {
                Some(theirs) if theirs < ours => return Err(ErrorCode::FencedLeaderEpoch),
                Some(theirs) if theirs > ours => return Err(ErrorCode::UnknownLeaderEpoch),
                _ => {}
            }
        }
        Ok(())
    }

    /// Gives up its role, until the metadata is applied again.
    pub(crate) fn resign(&mut self) {
        self.role = Role::Offline;
    }

    /// Applies metadata that names `me` as the leader.
    ///
    /// A new leader does not know the positions of the followers until they fetch. A broker that leads already keeps
    /// them. In the same epoch, only the ISR and the replicas are updated. Older metadata changes nothing.
    pub fn lead(
        &mut self,
        me: NodeId,
        state: &PartitionState,
        now: Now,
        museum: Museum,
        effects: &mut Effects,
    ) -> RoleChange {
        let replicas = state.replicas.iter().copied();
        if let Role::Leader(leader) = &mut self.role
            && leader.epoch >= state.leader_epoch
            // BUG(partition-update-resets-epoch-state, KAFKA-13790): starts the same leader epoch again after
            // every change of the partition, even if only the ISR has changed.
            && !(museum.has(Bug::PartitionUpdateResetsEpochState)
                && leader.epoch == state.leader_epoch
                && leader.partition_epoch < state.partition_epoch)
        {
            if leader.epoch == state.leader_epoch && leader.partition_epoch < state.partition_epoch {
                leader.set_replicas(replicas);
                let known = leader.partition_epoch;
                // BUG(partition-epoch-not-propagated, KAFKA-12367): adopts the new ISR but keeps the old
                // partition epoch.
                let stale = museum.has(Bug::PartitionEpochNotPropagated);
                leader.adopt(state.isr.clone(), if stale { known } else { state.partition_epoch });
                effects.note(Event::IsrAdopted {
                    partition: self.log.partition(),
                    epoch: leader.epoch,
                    partition_epoch: leader.partition_epoch,
                    isr: state.isr.clone(),
                });
            }
            return RoleChange::None;
        }
        self.log.assign_epoch(state.leader_epoch, &mut effects.disk);
        let start = self.log.end();
        let mut leader = Leader::new(
            me,
            state.leader_epoch,
            state.partition_epoch,
            start,
            replicas,
            state.isr.clone(),
            now.monotonic,
        );
        if let Role::Leader(former) = &self.role
            && former.epoch < state.leader_epoch
        {
            leader.keep_positions(former);
        }
        // A follower may have truncated while another broker led, so its position counts only once it fetches
        // in this epoch.
        //
        // BUG(hw-counts-positions-from-old-epoch, KIP-320): counts the positions that followers had before
        // this broker was a follower.
        if museum.has(Bug::HwCountsPositionsFromOldEpoch) {
            leader.restore_positions(self.old_positions());
        }
        self.role = Role::Leader(leader);
        effects.note(Event::LeaderStarted {
            partition: self.id(),
            epoch: state.leader_epoch,
            log_end: start,
            high_watermark: self.high_watermark,
            isr: state.isr.clone(),
        });
        RoleChange::Leader
    }

    /// Forgets the leader's ISR proposal if metadata repeats the partition epoch that the proposal is based on.
    ///
    /// This is a bug of Kafka's `Partition.makeLeader`. Suppose the leader has learned {1, 3} from an AlterPartition response,
    /// and proposes {1, 2, 3}. Then the record of {1, 3} arrives, and the high watermark no longer waits for broker 2.
    pub(crate) fn forget_proposal(&mut self, partition_epoch: PartitionEpoch) -> Option<Event> {
        let partition = self.id();
        let leader = self.leader_mut().filter(|it| it.partition_epoch == partition_epoch)?;
        let to = leader.isr.forget()?;
        Some(Event::IsrProposalForgotten {
            partition,
            partition_epoch,
            from: leader.isr.committed().clone(),
            to,
        })
    }

    /// Applies metadata that names another leader, or none. Older metadata changes nothing.
    pub fn follow(&mut self, state: &PartitionState, museum: Museum, effects: &mut Effects) -> RoleChange {
        if self.epoch() >= Some(state.leader_epoch) {
            if let Some(follower) = self.follower_mut() {
                follower.partition_epoch = follower.partition_epoch.max(state.partition_epoch);
            }
            return RoleChange::None;
        }
        let mut follower = Follower::new(state.leader_epoch, state.partition_epoch, state.leader);
        let before = self.follower().and_then(|follower| follower.leader);
        // BUG(skip-truncate-same-leader, KAFKA-7164): leaves out the epoch of its last record if the leader
        // is the same as before, so the logs are not compared. Another broker may have led in between.
        if before.is_some() && before == state.leader && museum.has(Bug::SkipTruncateSameLeader) {
            follower.sends_last_epoch = false;
        }
        // BUG(hw-counts-positions-from-old-epoch, KIP-320): remembers the positions of followers for a later
        // epoch.
        if museum.has(Bug::HwCountsPositionsFromOldEpoch) {
            follower.old_positions = self.old_positions();
        }
        self.role = Role::Follower(follower);
        effects.note(Event::FollowerStarted {
            partition: self.id(),
            epoch: state.leader_epoch,
            leader: state.leader,
            log_end: self.log.end(),
        });
        RoleChange::Follower
    }

    /// The positions of followers in earlier epochs. For planted bugs only.
    fn old_positions(&mut self) -> Vec<RemoteReplica> {
        match &mut self.role {
            Role::Leader(leader) => leader.remotes().to_vec(),
            Role::Follower(follower) => core::mem::take(&mut follower.old_positions),
            Role::Offline => Vec::new(),
        }
    }

    /// Appends a producer's batch as the leader.
    ///
    /// Refuses with `NotLeaderOrFollower` if this replica does not lead, and with `NotEnoughReplicas` if
    /// `acks_all` is set and the ISR is smaller than `min.insync.replicas`. Also refuses what
    /// [`Log::append_leader`] refuses, with the same errors.
    pub fn append(
        &mut self,
        now: Now,
        batch: Batch,
        acks_all: bool,
        museum: Museum,
        effects: &mut Effects,
    ) -> Result<AppendResult, ErrorCode> {
        let epoch = self.check_writable(acks_all, museum)?;
        let appended = self.log.append_leader(now, batch, epoch, &mut effects.disk, &mut effects.events)?;
        // BUG(hw-metadata-stale-after-roll, KAFKA-9196): remembers the high watermark if a new segment begins
        // there. `broker/fetch.rs` then reads without a limit.
        if let AppendResult::New(range) = &appended
            && museum.has(Bug::HwMetadataStaleAfterRoll)
            && self.log.active().is_some_and(|active| active.base == range.start)
        {
            self.rolled_at_high_watermark = Some(range.start).filter(|start| *start == self.high_watermark);
        }
        Ok(appended)
    }

    /// The leader epoch, if a batch can be appended now. Fails with `NotLeaderOrFollower` or `NotEnoughReplicas`.
    pub(crate) fn check_writable(&self, acks_all: bool, museum: Museum) -> Result<LeaderEpoch, ErrorCode> {
        let leader = self.leader().ok_or(ErrorCode::NotLeaderOrFollower)?;
        // BUG(acks-all-without-min-isr, KAFKA-1555): accepts acks=all however small the ISR is.
        if acks_all && leader.is_under_min_isr(self.min_isr) && !museum.has(Bug::AcksAllWithoutMinIsr) {
            return Err(ErrorCode::NotEnoughReplicas);
        }
        // BUG(min-isr-off-by-one, none: a mutant): refuses acks=all if the ISR has exactly
        // `min.insync.replicas` members.
        let just_enough = || leader.isr.committed().len() <= leader.effective_min_isr(self.min_isr);
        if acks_all && museum.has(Bug::MinIsrOffByOne) && just_enough() {
            return Err(ErrorCode::NotEnoughReplicas);
        }
        Ok(leader.epoch)
    }

    /// Moves the leader's high watermark as far as [`Leader::next_high_watermark`] allows. Returns whether it
    /// has moved.
    pub fn advance_high_watermark(
        &mut self,
        now: Now,
        max_lag: Duration,
        eligible: impl Fn(&RemoteReplica) -> bool,
        museum: Museum,
        events: &mut Vec<Event>,
    ) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        let bounds = HighWatermarkInputs {
            current: self.high_watermark,
            written: self.log.written(),
            min_isr: self.min_isr,
            now: now.monotonic,
            max_lag,
        };
        let Some(to) = leader.next_high_watermark(bounds, eligible, museum) else { return false };
        assert!(to <= self.log.written(), "the high watermark is within what is written");
        let from = core::mem::replace(&mut self.high_watermark, to);
        events.push(Event::HighWatermarkAdvanced {
            partition: self.log.partition(),
            epoch: leader.epoch,
            from,
            to,
            isr: leader.isr.maximal().clone(),
            log_end: self.log.end(),
        });
        true
    }

    /// Takes over the leader's high watermark, limited to what this follower has written. Returns whether it
    /// has changed.
    ///
    /// The high watermark of a follower may go back: after an election, the new leader's high watermark can be
    /// lower than the previous leader's.
    pub fn adopt_high_watermark(&mut self, events: &mut Vec<Event>) -> bool {
        let Role::Follower(follower) = &self.role else { return false };
        let Some(to) = follower.high_watermark(self.log.written()) else { return false };
        let to = to.max(self.log.start());
        if to == self.high_watermark {
            return false;
        }
        self.high_watermark = to;
        events.push(Event::HighWatermarkAdopted {
            partition: self.log.partition(),
            epoch: follower.epoch,
            to,
            log_end: self.log.end(),
        });
        true
    }

    /// Moves the log start to `to`, but not above the high watermark.
    pub fn advance_start(&mut self, now: Now, to: Offset, why: LogStartReason, effects: &mut Effects) {
        let to = to.min(self.high_watermark);
        self.log.advance_start(now, to, why, &mut effects.disk, &mut effects.events);
    }

    /// Truncates the log to `to`, and the high watermark with it.
    pub fn truncate(
        &mut self,
        now: Now,
        to: Offset,
        why: TruncateReason,
        disk: &mut DiskWork,
        events: &mut Vec<Event>,
    ) {
        self.log.truncate_to(now, to, why, self.high_watermark, disk, events);
        self.clamp_high_watermark();
    }

    /// Lowers the high watermark to the end of the log after a truncation.
    pub fn clamp_high_watermark(&mut self) {
        self.high_watermark = self.high_watermark.min(self.log.written());
    }

    /// Deletes all records and starts an empty log at `start`.
    pub fn reset(&mut self, now: Now, start: Offset, disk: &mut DiskWork, events: &mut Vec<Event>) {
        self.log.reset_to(now, start, TruncateReason::OutOfRange, self.high_watermark, disk, events);
        self.high_watermark = start;
    }

    /// Whether a batch that ends at `end` satisfies acks=all. `None` while it is not committed.
    ///
    /// Refuses with `NotEnoughReplicasAfterAppend` if the ISR has become smaller than `min.insync.replicas`,
    /// and with `NotLeaderOrFollower` if this replica no longer leads.
    pub fn satisfies_acks_all(&self, end: Offset, museum: Museum) -> Option<Result<(), ErrorCode>> {
        let Some(leader) = self.leader() else { return Some(Err(ErrorCode::NotLeaderOrFollower)) };
        // BUG(acks-all-one-record-early, none: a mutant): compares with the last offset instead of the end.
        let end = if museum.has(Bug::AcksAllOneRecordEarly) { end.before().unwrap_or(end) } else { end };
        if self.high_watermark < end {
            return None;
        }
        // BUG(acks-all-without-min-isr, KAFKA-1555): confirms acks=all however small the ISR has become.
        if leader.is_under_min_isr(self.min_isr) && !museum.has(Bug::AcksAllWithoutMinIsr) {
            return Some(Err(ErrorCode::NotEnoughReplicasAfterAppend));
        }
        Some(Ok(()))
    }

    /// The ISR, if this replica leads.
    pub fn isr(&self) -> Option<&Isr> {
        self.leader().map(|leader| &leader.isr)
    }

    pub(crate) fn audit(&self) -> Audit {
        let (start, written) = (self.log.start(), self.log.written());
        if let Some(it) = self.leader().filter(|it| it.isr.committed().len() > it.remotes().len()) {
            let shared =
                it.remotes().iter().map(|it| it.log_end.unwrap_or_default()).fold(written, Offset::min);
            duty!("commit what all replicas have", shared <= self.high_watermark);
        } else if let Some(it) = self.follower() {
            duty!(
                "adopt the leader's high watermark",
                it.high_watermark(written) <= Some(self.high_watermark)
            );
            duty!(
                "adopt the leader's log start",
                it.leader_log_start.is_none_or(|it| it.min(self.high_watermark) <= start)
            );
        }
        duty!("lower its high watermark to the log end", self.high_watermark <= written);
        self.log.audit()
    }
}
