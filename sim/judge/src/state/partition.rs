//! One partition, according to the controllers' metadata and to the events of its replicas.

use trial_model::{
    event::{Event, MovedReplicas, PartitionState, ReplicaRole, TruncateReason},
    protocol::ErrorCode,
    time::Instant,
    units::{LeaderEpoch, NodeId, NodeSet, Offset, TopicPartition},
};

use super::{
    damage::{DamagedRecords, ShortSegment},
    log::{CommittedLog, DiskLoss, LoggedBatch, Replica, commit, give_up},
    proposals::ForgottenFollower,
    transactions::LoggedTransactions,
};
use crate::setup::TopicRules;

/// An election of a partition leader, according to the controllers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaderElection {
    /// The leader epoch.
    pub epoch: LeaderEpoch,
    /// The new leader. `None` if the partition has none.
    pub leader: Option<NodeId>,
    /// Whether the leader may lack committed records.
    pub unclean: bool,
    /// Whether an unclean leader was acceptable, because so many replicas had died that none was known to have all
    /// records. See `Partition::is_exhausted`.
    pub excused: bool,
}

/// A broker that has begun to lead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leadership {
    /// When it began.
    pub at: Instant,
    /// The broker.
    pub node: NodeId,
    /// Its leader epoch.
    pub epoch: LeaderEpoch,
    /// The end of its log at that time.
    pub log_end: Offset,
}

/// Replicas that lost committed records on their disks and have not caught up since.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LossyReplicas {
    /// Their number.
    pub replicas: usize,
    /// How many of them have a disk that returned wrong data or ignored flushes.
    pub deceived: usize,
    /// Whether the whole ISR is among them.
    pub all_in_sync: bool,
}

/// Committed records that a new leader did not have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CommittedLoss {
    /// The new leader.
    pub by: Leadership,
    /// The first lost offset.
    pub from: Offset,
    /// One past the last lost offset.
    pub to: Offset,
    /// Records before this offset had been deleted. They count as lost, too, because the new leader's log may begin
    /// earlier and have other records there.
    pub deleted: Offset,
    /// Whether the controllers had elected the leader uncleanly.
    pub unclean: bool,
    /// Whether the election was acceptable, because no replica was known to have all records.
    pub excused: bool,
    /// Whether the election was not acceptable in that way, and a file of the new leader was damaged.
    pub by_damage: bool,
    /// The replicas that were lossy at that time.
    pub lossy: LossyReplicas,
    /// How the new leader had lost the records, if its disk lost them.
    pub lacks: Option<DiskLoss>,
    /// The former leader, if it had forgotten its proposal to add the new leader to the ISR.
    pub forgotten_by: Option<NodeId>,
    /// An earlier leader that has not heard of the election may go on committing records. These are lost as well. This
    /// is the end of these records, and the time of the last such commit.
    pub strayed: Option<(Offset, Instant)>,
}

impl CommittedLoss {
    /// Whether a committed record at `offset` that was sent at `since` may be among those that were lost.
    pub fn covers(&self, offset: Offset, since: Instant) -> bool {
        let then = offset < self.to && self.by.at >= since;
        let later = self.strayed.is_some_and(|(to, until)| offset < to && until >= since);
        (self.from <= offset || offset < self.deleted) && (then || later)
    }
}

/// An advance of the high watermark by a leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HighWatermarkAdvance {
    /// When it happened.
    pub at: Instant,
    /// The leader.
    pub node: NodeId,
    /// The leader epoch.
    pub epoch: LeaderEpoch,
    /// The previous high watermark.
    pub from: Offset,
    /// The new high watermark.
    pub to: Offset,
    /// The replicas that the leader counted.
    pub counted: NodeSet,
}

/// How a process ended, as far as it matters for its logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ProcessEnd {
    /// Whether it ended without a shutdown.
    pub(super) unclean: bool,
    /// Whether its machine lost the power.
    pub(super) lost_power: bool,
    /// Whether its disk was replaced by an empty one.
    pub(super) lost_disk: bool,
}

/// What a partition's ELR has of brokers whose replicas were deleted.
#[derive(Clone, Debug, Default)]
pub(crate) struct RemovedReplicas {
    /// The members of the ELR whose replicas were removed, even if they have a new one.
    pub(crate) eligible: NodeSet,
    /// All brokers that have ever had a replica.
    pub(crate) were_replicas: NodeSet,
    /// The last such member that was elected.
    pub(crate) elected: Option<NodeId>,
}

impl RemovedReplicas {
    /// Takes the next state of the partition. Returns whether it elects a broker whose replica was deleted.
    fn apply(&mut self, state: &PartitionState) -> bool {
        let elected = state.leader.filter(|leader| self.eligible.contains(*leader));
        let is_removed = |node: &NodeId| self.eligible.contains(*node) || !state.replicas.contains(node);
        self.eligible = state.elr.iter().filter(is_removed).collect();
        self.were_replicas = self.were_replicas.iter().chain(state.replicas.iter().copied()).collect();
        self.elected = elected.or(self.elected);
        elected.is_some()
    }
}

/// One partition.
#[derive(Clone, Debug)]
pub struct Partition {
    /// The topic's id and the partition's number.
    pub id: TopicPartition,
    /// The settings of its topic that matter for checks.
    pub rules: TopicRules,
    /// How many replicas its leaders have shown that they need for `acks=all`. No event tells a topic's settings.
    pub(super) shown_insync: usize,
    /// Whether its topic was deleted.
    pub deleted: bool,
    /// The newest state in the metadata.
    pub truth: Option<PartitionState>,
    /// When that state was reported.
    pub truth_since: Instant,
    /// When it first had a state.
    pub created_at: Instant,
    /// The reassignment that is under way.
    pub moving: Option<Box<MovedReplicas>>,
    /// The members of the ELR whose replicas were deleted.
    pub(crate) removed: RemovedReplicas,
    /// The newest elections, oldest first.
    pub elected: Vec<LeaderElection>,
    /// All replicas that have reported an event, by node.
    pub replicas: Vec<Replica>,
    /// The committed log.
    pub committed_log: CommittedLog,
    /// The true high watermark: the highest one that a lawful leader has reported.
    pub high_watermark: Offset,
    /// The last advance of the true high watermark.
    pub moved: Option<HighWatermarkAdvance>,
    /// The first epoch after the last loss of committed records, or after an unclean election that may have lost some.
    /// Records that leaders of earlier epochs still commit do not count.
    pub regime: Option<LeaderEpoch>,
    /// The losses with which such epochs began, the newest last. Some of them concern only records that an earlier
    /// leader commits afterwards.
    regime_losses: Vec<CommittedLoss>,
    /// Leaders that were elected uncleanly, and began to lead only after another election. The records that they commit
    /// are lost. Each entry has the offset where the leader's log diverges; the newest is last.
    late_leaders: Vec<CommittedLoss>,
    /// Whether an unclean leader was elected because of `is_exhausted`, and no leader has begun since.
    pub excused: bool,
    /// The followers whose leader has forgotten that it has proposed them for the ISR.
    pub(super) forgotten: Vec<ForgottenFollower>,
    /// Whether the controllers have elected a leader uncleanly, and no leader has begun since. What the elected leader
    /// lacks is already given up.
    pub conceded: bool,
    /// All losses of committed records.
    pub losses: Vec<CommittedLoss>,
    /// The newest leaders, in the order in which they began.
    pub leaderships: Vec<Leadership>,
    /// The batches that the current event has committed.
    pub grown: Vec<LoggedBatch>,
    /// How often a replica lost records by a power loss or a new disk.
    pub lossy_restarts: u32,
    /// How often the disk of a replica was replaced by an empty one.
    pub lost_disks: u32,
    /// The transactions in the committed log.
    pub transactions: LoggedTransactions,
    /// The brokers that consumers have chosen to read from as followers (KIP-392).
    pub read_followers: Vec<NodeId>,
    /// The brokers in whose `log-start-offset-checkpoint` a bit has flipped since they last opened this log.
    pub(crate) damaged_starts: NodeSet,
    /// The records that damaged files have taken from replicas.
    pub damaged: Vec<DamagedRecords>,
    /// The last segments of replicas that lack a byte.
    pub(super) short_segments: Vec<ShortSegment>,
}

impl Partition {
    /// A partition without any events.
    pub fn new(id: TopicPartition, rules: TopicRules) -> Partition {
        Partition {
            id,
            rules,
            shown_insync: 0,
            deleted: false,
            truth: None,
            truth_since: Instant::ZERO,
            created_at: Instant::FOREVER,
            moving: None,
            removed: RemovedReplicas::default(),
            elected: Vec::new(),
            replicas: Vec::new(),
            committed_log: CommittedLog::default(),
            high_watermark: Offset::ZERO,
            moved: None,
            regime: None,
            regime_losses: Vec::new(),
            late_leaders: Vec::new(),
            excused: false,
            forgotten: Vec::new(),
            conceded: false,
            losses: Vec::new(),
            leaderships: Vec::new(),
            grown: Vec::new(),
            lossy_restarts: 0,
            lost_disks: 0,
            transactions: LoggedTransactions::default(),
            read_followers: Vec::new(),
            damaged_starts: NodeSet::new(),
            damaged: Vec::new(),
            short_segments: Vec::new(),
        }
    }

    /// The replica on `node`, if it has reported an event.
    pub fn replica(&self, node: NodeId) -> Option<&Replica> {
        self.replicas.iter().find(|replica| replica.node == node)
    }

    /// The replica on `node`, created if it is new.
    pub(crate) fn replica_mut(&mut self, node: NodeId) -> &mut Replica {
        let at = match self.replicas.iter().position(|replica| replica.node == node) {
            Some(at) => at,
            None => {
                let at = self.replicas.partition_point(|replica| replica.node < node);
                self.replicas.insert(at, Replica::new(node));
                at
            }
        };
        &mut self.replicas[at]
    }

    /// The election of a leader epoch, if it is known.
    pub fn election(&self, epoch: LeaderEpoch) -> Option<&LeaderElection> {
        self.elected.iter().rev().find(|elected| elected.epoch == epoch)
    }

    /// The newest leader epoch in the metadata.
    pub(crate) fn newest_epoch(&self) -> Option<LeaderEpoch> {
        self.truth.as_ref().map(|state| state.leader_epoch)
    }

    /// Whether no other broker has been elected since this leader, so that its log is the one that counts. Newer epochs
    /// may exist, but without a leader, or with the same leader, which has not heard of them yet.
    fn is_last(&self, by: Leadership) -> bool {
        self.elected_since(by.epoch).all(|it| it.leader.is_none_or(|leader| leader == by.node))
    }

    /// Whether the log of a broker that begins to lead becomes the committed one.
    pub(crate) fn begins_in_time(&self, by: Leadership) -> bool {
        let seen = self.leaderships.iter().any(|other| other.epoch > by.epoch);
        self.newest_epoch().map_or(!seen, |newest| by.epoch >= newest || self.is_last(by))
    }

    /// The elections after a leader epoch.
    fn elected_since(&self, epoch: LeaderEpoch) -> impl Iterator<Item = &LeaderElection> {
        self.elected.iter().filter(move |elected| elected.epoch > epoch)
    }

    /// Whether `epoch` is the newest leader epoch, and `node` is its leader.
    pub fn is_newest(&self, node: NodeId, epoch: LeaderEpoch) -> bool {
        self.truth.as_ref().is_some_and(|state| state.leader == Some(node) && state.leader_epoch == epoch)
    }

    /// Whether the reports of a leader in `epoch` count: no committed records were given up after that epoch, and the
    /// leader did not begin too late.
    pub(crate) fn lawful(&self, epoch: LeaderEpoch) -> bool {
        self.regime.is_none_or(|regime| epoch >= regime)
            && !self.late_leaders.iter().any(|late| late.by.epoch == epoch)
    }

    /// What the leaders lacked that were elected uncleanly, and began after another election.
    pub(crate) fn late_leaders(&self) -> &[CommittedLoss] {
        &self.late_leaders
    }

    /// From which offset on the leader of `epoch` gave up committed records, if an election chose it uncleanly.
    pub(crate) fn given_up_by(&self, epoch: LeaderEpoch) -> Option<Offset> {
        self.regime_losses.iter().rev().find(|loss| loss.by.epoch == epoch).map(|loss| loss.from)
    }

    /// The replicas that the controller may elect without an unclean election: the ISR and the ELR, without brokers whose
    /// replicas were deleted.
    pub fn candidates(&self) -> impl Iterator<Item = NodeId> + '_ {
        let all = self.truth.iter().flat_map(|state| state.isr.iter().chain(state.elr.iter()));
        all.filter(|node| !self.removed.eligible.contains(*node))
    }

    /// `min.insync.replicas`, but not more than there are replicas.
    pub fn min_insync(&self) -> usize {
        self.rules.min_insync.clamp(1, self.most_replicas())
    }

    /// The same for the largest value that the topic may have.
    pub fn most_insync(&self) -> usize {
        self.rules.most_insync.clamp(1, self.most_replicas())
    }

    /// How many replicas a write needs. Of several values that the topic may have, a larger one counts only after a refusal.
    pub(crate) fn needed_insync(&self) -> usize {
        self.shown_insync.max(self.min_insync()).min(self.most_insync())
    }

    /// A leader with an ISR of this size has answered a write with `acks=all`.
    pub(super) fn answers_write(&mut self, isr: usize, error: Option<ErrorCode>) {
        match error {
            None => self.shown_insync = self.shown_insync.min(isr),
            Some(ErrorCode::NotEnoughReplicas | ErrorCode::NotEnoughReplicasAfterAppend) => {
                self.shown_insync = self.shown_insync.max(isr + 1);
            }
            Some(_) => {}
        }
    }

    /// Its topic is known now. No event tells when a coordinator's write is refused.
    pub(super) fn belongs_to(&mut self, rules: TopicRules, is_internal: bool) {
        self.shown_insync = if is_internal { rules.most_insync } else { 0 };
        self.rules = rules;
    }

    fn most_replicas(&self) -> usize {
        self.truth.as_ref().map_or(usize::MAX, |state| state.replicas.len().max(1))
    }

    /// The replicas that lost committed records on their disks and have not caught up since.
    pub fn lossy(&self) -> LossyReplicas {
        let lossy = || self.replicas.iter().filter(|replica| replica.lossy);
        // An operator may enable the ELR after the loss. The ISR's last member may then move to the ELR.
        let last = self.truth.iter().map(|state| if state.isr.is_empty() { &state.elr } else { &state.isr });
        let mut in_sync =
            last.flat_map(|nodes| nodes.iter()).filter(|it| !self.removed.eligible.contains(*it)).peekable();
        LossyReplicas {
            replicas: lossy().count(),
            deceived: lossy().filter(|replica| replica.deceived).count(),
            all_in_sync: in_sync.peek().is_some()
                && in_sync.all(|member| lossy().any(|replica| replica.node == member)),
        }
    }

    /// Whether the whole ISR has lost records on its disks that the leader now lacks. A former leader that still counts
    /// on these copies may commit the records later.
    fn has_lost_last_copies(&self, leader_end: Offset) -> bool {
        let mut in_sync = self.truth.iter().flat_map(|state| state.isr.iter()).peekable();
        let lost = |node| self.replica(node).and_then(|it| it.lost_to).is_some_and(|to| to > leader_end);
        in_sync.peek().is_some() && in_sync.all(lost)
    }

    /// How the disk of a replica lost committed records that the replica has not got back.
    fn lost_by(&self, node: NodeId) -> Option<DiskLoss> {
        self.replica(node).filter(|replica| replica.lossy)?.lost_by
    }

    /// Takes over a state from the metadata. `serving` are the members of its ISR whose registered process runs.
    pub(super) fn apply_metadata(
        &mut self,
        at: Instant,
        state: &PartitionState,
        unclean: bool,
        serving: &NodeSet,
    ) {
        let excused = unclean && self.is_exhausted();
        // The controllers take the election of a replica that was deleted for a clean one.
        let is_empty = self.removed.apply(state) && !unclean;
        let (unclean, excused) = (unclean || is_empty, excused || is_empty);
        self.excused |= excused;
        self.conceded |= unclean;
        self.keep_forgotten_in(state);
        if let Some(before) = &self.truth {
            for replica in self.replicas.iter_mut().filter(|replica| replica.unclean) {
                // A replica that was in neither the ISR nor the ELR joins the ISR only after it has caught up. But the
                // replica may have died since the leader proposed the new ISR. A replica from the ELR joins without
                // catching up, perhaps after a crash.
                let was_outside = !before.isr.contains(replica.node) && !before.elr.contains(replica.node);
                replica.unclean = !serving.contains(replica.node) || !was_outside;
                replica.returned &= replica.unclean;
            }
        }
        if self.elected.last().is_none_or(|last| last.epoch < state.leader_epoch) {
            self.elected.push(LeaderElection {
                epoch: state.leader_epoch,
                leader: state.leader,
                unclean,
                excused,
            });
            if self.elected.len() > 256 {
                self.elected.remove(0);
            }
        }
        self.truth = Some(state.clone());
        (self.truth_since, self.created_at) = (at, self.created_at.min(at));
    }

    pub(super) fn advance_high_watermark(&mut self, moved: HighWatermarkAdvance) {
        self.grown.clear();
        if self.deleted {
            return;
        }
        if !self.lawful(moved.epoch) {
            self.note_stray_commits(&moved);
            return;
        }
        if moved.to <= self.high_watermark {
            return;
        }
        let grown = &mut self.grown;
        commit(&mut self.committed_log, &mut self.replicas, moved.node, moved.to, |entry| grown.push(*entry));
        self.high_watermark = moved.to;
        self.pass_forgotten(&moved);
        self.count_lost(&moved);
        self.moved = Some(moved);
    }

    /// Suppose a replica reports records to the leader and then loses them. The leader may still count the replica for
    /// these records. Such a replica is marked as lossy, as if the records had been committed before the loss.
    fn count_lost(&mut self, moved: &HighWatermarkAdvance) {
        for replica in &mut self.replicas {
            let lost = replica.end < moved.to && replica.lost_to.is_some_and(|to| to >= moved.to);
            if lost && !replica.lossy && moved.counted.contains(replica.node) {
                replica.lossy = true;
                self.lossy_restarts += 1;
            }
        }
    }

    /// A leader commits records although they do not count: it has not heard of an election that gave up committed
    /// records, or it began after another leader was elected. Notes these records as lost.
    fn note_stray_commits(&mut self, moved: &HighWatermarkAdvance) {
        let late = self.late_leaders.iter().find(|late| late.by.epoch == moved.epoch);
        // The first loss after the leader's epoch counts. Later leaders may have begun with more records.
        let ended = || self.regime_losses.iter().find(|reign| reign.by.epoch > moved.epoch);
        let ended = late.or_else(ended).copied();
        let Some(reign) = ended.filter(|reign| moved.to > reign.from) else { return };
        let noted = self.losses.iter().rposition(|loss| loss.by == reign.by);
        if noted.is_none() && self.losses.len() < 64 {
            self.losses.push(reign);
        }
        let at = noted.unwrap_or(self.losses.len().saturating_sub(1));
        if let Some(loss) = self.losses.get_mut(at).filter(|loss| loss.by == reign.by) {
            let to = loss.strayed.map_or(moved.to, |(to, _)| to.max(moved.to));
            loss.strayed = Some((to, moved.at));
        }
    }

    /// A broker begins to lead. If its epoch is the newest, committed records that it lacks are lost.
    pub(super) fn leader_started(&mut self, by: Leadership, high_watermark: Offset) {
        self.grown.clear();
        let replica = self.replica_mut(by.node);
        (replica.role, replica.epoch, replica.open) = (Some(ReplicaRole::Leader), by.epoch, true);
        let newest = self.begins_in_time(by);
        if newest {
            // Suppose this leader has been elected again, uncleanly, and has not heard of that election yet. Until then
            // the leader may lose more records, so `conceded` and `excused` stay set.
            let again = self.elected_since(by.epoch).any(|elected| elected.unclean);
            let unclean = self.conceded;
            self.conceded &= again;
            let (before, mut lossy, mut lacks) = (self.high_watermark, self.lossy(), self.lost_by(by.node));
            let lost_last = self.has_lost_last_copies(by.log_end);
            if lost_last {
                (lossy.replicas, lossy.all_in_sync) = (lossy.replicas.max(1), true);
                lacks = lacks.or(self.replica(by.node).and_then(|it| it.lost_by));
            }
            let forgotten_by = self.take_forgotten(by.node).filter(|_| !unclean);
            let is_cut = self.replica(by.node).is_some_and(Replica::may_lead_damaged);
            let (excused, by_damage) = (self.excused, is_cut && !self.excused);
            self.excused &= again;
            let given_up =
                give_up(&mut self.committed_log, &self.transactions, &mut self.replicas, by.node, unclean);
            // Committed batches that the judge does not know are given up, too.
            let is_shorter = unclean && by.log_end < self.high_watermark;
            let given_up = given_up.or(is_shorter.then_some(by.log_end));
            if given_up.is_some() || unclean || lost_last || forgotten_by.is_some() {
                let rest = if unclean { self.committed_log.end } else { by.log_end };
                let from = given_up.unwrap_or(rest);
                if given_up.is_some() {
                    self.high_watermark = self.high_watermark.min(from);
                }
                self.regime = Some(by.epoch);
                let deleted = self.committed_log.start;
                let (to, strayed) = (before, None);
                let loss = CommittedLoss {
                    by,
                    from,
                    to,
                    deleted,
                    unclean,
                    excused,
                    by_damage,
                    lossy,
                    lacks,
                    forgotten_by,
                    strayed,
                };
                if self.regime_losses.len() == 64 {
                    self.regime_losses.remove(0);
                }
                self.regime_losses.push(loss);
                let has_deleted = self.replica(by.node).is_some_and(|replica| replica.start < deleted);
                if (given_up.is_some() || has_deleted) && self.losses.len() < 64 {
                    self.losses.push(loss);
                }
            }
        }
        if !newest {
            self.starts_late(by);
        }
        if newest && high_watermark > self.high_watermark {
            // The leader tells its followers this high watermark, so it counts.
            let moved = HighWatermarkAdvance {
                at: by.at,
                node: by.node,
                epoch: by.epoch,
                from: self.high_watermark,
                to: high_watermark,
                counted: NodeSet::new(),
            };
            self.advance_high_watermark(moved);
        }
        let leader = self.replica_mut(by.node);
        (leader.unclean, leader.returned) = (false, false);
        self.leaderships.push(by);
        if self.leaderships.len() > 256 {
            self.leaderships.remove(0);
        }
    }

    /// A broker begins to lead although another one has been elected since. If it was elected uncleanly, and that was
    /// allowed, it may lack committed records. What it commits counts as lost, because the other replicas have other
    /// records there, or none.
    fn starts_late(&mut self, by: Leadership) {
        let Some(&LeaderElection { unclean: true, excused, .. }) = self.election(by.epoch) else { return };
        let Some(replica) = self.replica(by.node) else { return };
        if !excused && !self.rules.may_be_unclean() {
            return;
        }
        let (from, deleted, lossy) = (replica.agreed, self.committed_log.start, self.lossy());
        let lacks = self.lost_by(by.node);
        self.late_leaders.push(CommittedLoss {
            by,
            from,
            to: from,
            deleted,
            unclean: true,
            excused,
            by_damage: false,
            lossy,
            lacks,
            forgotten_by: None,
            strayed: None,
        });
        if self.late_leaders.len() > 64 {
            self.late_leaders.remove(0);
        }
    }

    /// A broker begins to lead or follow. If the new process has not recovered a log of this replica, the old log had
    /// not reached the disk when the old process died, and this log is a new one.
    pub(super) fn begins(&mut self, node: NodeId, log_end: Offset) {
        let (committed_log, known) =
            (&self.committed_log, self.replicas.iter_mut().find(|replica| replica.node == node));
        if let Some(replica) = known.filter(|replica| !replica.open && log_end < replica.end) {
            replica.recovered(Offset::ZERO, log_end, None, committed_log);
            self.lossy_restarts += u32::from(replica.lossy);
        }
    }

    pub(super) fn follows(&mut self, node: NodeId, epoch: LeaderEpoch) {
        let replica = self.replica_mut(node);
        (replica.role, replica.epoch, replica.open) = (Some(ReplicaRole::Follower), epoch, true);
    }

    /// Processes an event about a node's own log.
    pub(super) fn log_event(&mut self, now: Instant, node: NodeId, event: &Event) {
        let at = match self.replicas.iter().position(|replica| replica.node == node) {
            Some(at) => at,
            None => {
                self.replica_mut(node);
                self.replicas
                    .iter()
                    .position(|replica| replica.node == node)
                    .expect("the replica was just added")
            }
        };
        self.note_copy(at, event);
        if !self.damaged.is_empty() {
            self.copies_damage(now, node, event);
            self.replaces_damage(now, node, event);
        }
        let (committed_log, replica) = (&self.committed_log, &mut self.replicas[at]);
        match *event {
            Event::Appended { base, end, epoch, crc, producer, control, .. } => {
                replica.open = true;
                replica.append(LoggedBatch { base, end, epoch, crc, producer, control }, committed_log);
            }
            Event::Written { end, .. } => replica.written = end,
            Event::Flushed { end, .. } => replica.flushed_to(end),
            Event::Truncated { to, why: TruncateReason::Snapshot, .. } => replica.wipe(to),
            Event::Truncated { to, .. } => replica.truncate(to),
            Event::LogStartMoved { to, .. } => replica.start = replica.start.max(to),
            Event::Recovered { start, end, clean, last_epoch, last_crc, ref damage, .. } => {
                let before = replica.end;
                // If the log ends with a gap, its last batch says nothing about its end.
                let last = last_epoch.zip(last_crc).filter(|_| damage.0.iter().all(|it| it.to != Some(end)));
                // After a crash of the process, a broker recovers records from the page cache, and need not flush them.
                let is_on_platter = clean || replica.lost_power || self.id.is_metadata();
                let flushed = if is_on_platter { end } else { replica.flushed.min(end) };
                replica.recovered(start, end, last, committed_log);
                replica.flushed = flushed;
                self.lossy_restarts += u32::from(replica.lossy);
                self.opens_short_segment(now, node, clean, end);
                if !self.damaged.is_empty() {
                    self.recovered_damaged(now, node, clean, end, before);
                }
            }
            Event::HighWatermarkAdvanced { to, .. }
            | Event::HighWatermarkAdopted { to, .. }
            | Event::HighWatermarkRestored { to, .. } => replica.high_watermark = Some(to),
            Event::ReplicaStopped { deleted, .. } => {
                replica.role = None;
                if deleted {
                    replica.wipe(Offset::ZERO);
                    replica.open = false;
                }
            }
            _ => {}
        }
    }

    /// Notes when a replica skips records that compaction has removed from the log that it copies.
    fn note_copy(&mut self, at: usize, event: &Event) {
        let Event::Appended { base, .. } = *event else { return };
        if base <= self.committed_log.cleaned && self.replicas[at].end < base {
            self.committed_log.copied = self.committed_log.copied.max(base);
        }
    }

    /// The process of a replica has ended.
    pub(super) fn stopped(&mut self, node: NodeId, end: ProcessEnd) {
        let Some(replica) = self.replicas.iter_mut().find(|replica| replica.node == node) else { return };
        replica.unclean |= end.unclean;
        replica.lost_power |= end.lost_power;
        replica.open = false;
        replica.role = None;
        replica.high_watermark = None;
        replica.epoch = LeaderEpoch(0);
        if end.lost_disk {
            // A log whose records were all deleted counts, too: its offsets will be assigned again.
            replica.lossy |= replica.end > Offset::ZERO;
            replica.lost_to = replica.lost_to.max(Some(replica.end));
            replica.lost_by = Some(DiskLoss::Replaced);
            self.lossy_restarts += u32::from(replica.lossy);
            self.lost_disks += 1;
            replica.wipe(Offset::ZERO);
            replica.cut_since_flush = false;
        }
    }

    /// The broker has begun to register.
    pub(super) fn registers(&mut self, node: NodeId) {
        if let Some(replica) = self.replicas.iter_mut().find(|replica| replica.node == node) {
            replica.returned = replica.unclean;
        }
    }

    /// The disk of the broker may return other data than was written.
    pub(super) fn deceived(&mut self, node: NodeId) {
        self.replica_mut(node).deceived = true;
    }

    /// Whether so many replicas have died uncleanly that KIP-966 does not protect the records any more.
    ///
    /// Two things must hold. First, every replica in the ISR and the ELR has died uncleanly and registered again, which
    /// removes it from both. Second, at least `min.insync.replicas` replicas have died in this way and have not been in
    /// sync since.
    fn is_exhausted(&self) -> bool {
        let dead = self.replicas.iter().filter(|replica| replica.unclean && replica.returned);
        self.candidates().all(|node| dead.clone().any(|replica| replica.node == node))
            && dead.count() >= self.min_insync()
    }
}
