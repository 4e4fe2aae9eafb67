//! How far consumer groups have processed and committed each partition.

use trial_model::{
    event::{Event, SeekReason},
    protocol::{ErrorCode, transactions::TransactionResult},
    time::Instant,
    units::{GroupId, LeaderEpoch, NodeId, Offset, TopicPartition},
};

use super::{Group, Groups, PendingOffset};

/// An offset commit in a coordinator's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Commit {
    /// The committed offset: the next one to read.
    pub offset: Offset,
    /// The client that committed, if a member did.
    pub by: Option<NodeId>,
    /// When the coordinator accepted it.
    pub at: Instant,
    /// The leader epoch of the coordinator.
    pub coordinator: LeaderEpoch,
    /// Whether this entry deletes the committed offset.
    pub forgotten: bool,
    /// Whether the coordinator had already been replaced, and no client has been told of the commit. The new
    /// coordinator then has the commit only if its broker replicated the record before the election.
    pub doubtful: bool,
    /// Whether a client knows of it, by an acknowledgement or as the committed offset.
    pub told: bool,
}

/// The progress of a group in one partition.
#[derive(Clone, Debug)]
pub struct GroupProgress {
    /// The partition.
    pub partition: TopicPartition,
    /// All commits, in the order of the coordinator's log.
    pub commits: Vec<Commit>,
    /// One past the index of the newest commit that a client knows of, by an acknowledgement or as the committed
    /// offset.
    pub acked: usize,
    /// Clients that have asked for the committed offset and have no answer yet, with the value of `acked` when they
    /// asked.
    pub asked: Vec<(NodeId, usize)>,
    /// The ranges of offsets that applications have processed: disjoint and ascending.
    pub processed: Vec<(Offset, Offset)>,
    /// Where the group began to read, if it had no committed offset.
    pub began: Option<Offset>,
    /// The ranges that a consumer skipped because its position was moved elsewhere than to the committed offset.
    pub jumped: Vec<(Offset, Offset)>,
    /// Clients whose position was moved elsewhere than to the committed offset, and that have had no commit
    /// acknowledged since. A commit that a client decided on before the move may arrive after the move.
    moved: Vec<PositionMove>,
    /// How many commits clients have sent.
    count: u64,
    /// The offsets that each client has sent, oldest first.
    sent: Vec<SentCommit>,
}

/// A change of a client's position to another offset than the committed one.
#[derive(Clone, Debug)]
struct PositionMove {
    node: NodeId,
    /// How many commits had been sent before, at least one.
    sent: u64,
    /// The position before the move.
    from: Option<Offset>,
    /// The position after the move. Commits up to here may have been decided before the move.
    to: Offset,
    /// How far the client has read since. Commits beyond that must have been decided before the move.
    reached: Offset,
}

impl PositionMove {
    /// Whether the client may have decided on a commit of `offset` before the move.
    fn may_precede(&self, node: NodeId, offset: Offset) -> bool {
        self.node == node && (offset <= self.to || offset > self.reached)
    }
}

/// A client's commits of one offset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SentCommit {
    node: NodeId,
    offset: Offset,
    /// The number of the first commit of this offset that has not been acknowledged, or of a later one; 0 if there is none.
    nth: u64,
    /// The number of the latest commit of this offset.
    latest: u64,
    /// How many of these commits wait for a response.
    waits: u32,
    /// How many of these commits ended with a closed connection and without a response. They may still arrive, even
    /// after later commits on other connections.
    adrift: u32,
}

impl GroupProgress {
    /// Whether the group has now committed more than before.
    pub fn advances(&self, now: Instant) -> bool {
        let mut commits = self.commits.iter().rev();
        let last = commits.next().filter(|last| last.at == now && !last.forgotten);
        let before = commits.next().map(|before| before.offset).or(self.began).unwrap_or_default();
        last.is_some_and(|last| last.offset > before)
    }

    /// A partition without any events.
    fn of(partition: TopicPartition) -> GroupProgress {
        GroupProgress {
            partition,
            commits: Vec::new(),
            acked: 0,
            asked: Vec::new(),
            processed: Vec::new(),
            began: None,
            jumped: Vec::new(),
            moved: Vec::new(),
            count: 0,
            sent: Vec::new(),
        }
    }

    /// The last offset that the group has committed, even if it was deleted since.
    pub fn committed(&self) -> Option<Offset> {
        self.commits.iter().rfind(|commit| !commit.forgotten).map(|commit| commit.offset)
    }

    /// Whether the answer to `node` is right: the last commit that a client knew of when `node` asked, or a newer one. Also
    /// true if `node` did not ask.
    pub fn is_kept(&self, node: NodeId, offset: Option<Offset>) -> bool {
        let Some((_, acked)) = self.asked.iter().find(|(asker, _)| *asker == node) else { return true };
        let known = &self.commits[acked.saturating_sub(1).min(self.commits.len())..];
        (*acked == 0 && offset.is_none())
            || known.iter().any(|it| offset == (!it.forgotten).then_some(it.offset))
    }

    /// Whether a coordinator of `epoch` that has not heard of its successor may tell that `offset` is committed. It knows
    /// its own commits and earlier ones, and its last ones may not be committed yet.
    pub(crate) fn may_be_told(&self, epoch: LeaderEpoch, offset: Option<Offset>) -> bool {
        for commit in self.commits.iter().rev().filter(|it| it.coordinator <= epoch) {
            if offset == (!commit.forgotten).then_some(commit.offset) {
                return true;
            }
            if commit.told {
                return false;
            }
        }
        offset.is_none()
    }

    /// Whether the client's position was moved and it has had no commit acknowledged since.
    pub(crate) fn was_moved(&self, node: NodeId) -> bool {
        self.moved.iter().any(|moved| moved.node == node)
    }

    /// Whether the client has given up all its unanswered commits of `offset`. A commit of `offset` that arrives now is
    /// one of those.
    pub(crate) fn is_adrift(&self, node: NodeId, offset: Offset) -> bool {
        self.sent.iter().any(|it| (it.node, it.offset) == (node, offset) && it.waits == 0 && it.adrift > 0)
    }

    /// The client's commits of an offset, if they are remembered.
    fn said(&mut self, node: NodeId, offset: Offset) -> Option<&mut SentCommit> {
        self.sent.iter_mut().rfind(|it| (it.node, it.offset) == (node, offset))
    }

    /// A client sends a commit, for the first time or again.
    fn says(&mut self, node: NodeId, offset: Offset) {
        self.count += 1;
        let before = self.moved.iter().find(|moved| moved.may_precede(node, offset));
        let nth = before.map_or(self.count, |moved| moved.sent);
        let latest = self.count;
        if let Some(said) = self.said(node, offset) {
            (said.waits, said.latest) = (said.waits + 1, latest);
            if said.nth == 0 {
                said.nth = nth;
            }
            return;
        }
        if self.sent.len() >= SENT {
            // Answered commits may be forgotten soon. Unanswered ones may still arrive.
            let answered = self.sent.iter().position(|it| it.waits == 0 && it.adrift == 0);
            if let Some(at) = answered.or((self.sent.len() >= UNANSWERED).then_some(0)) {
                self.sent.remove(at);
            }
        }
        self.sent.push(SentCommit { node, offset, nth, latest, waits: 1, adrift: 0 });
    }
}

/// How many sent offsets a partition remembers, and the higher limit while all of them are unanswered.
const SENT: usize = 256;
const UNANSWERED: usize = 4096;
impl Groups {
    pub(super) fn progress(&mut self, now: Instant, node: NodeId, event: &Event) {
        match event {
            Event::OffsetAccepted { group, partition, offset, member, by: log, coordinator, .. } => {
                let by = self.group(group).and_then(|it| it.node_of(member));
                let doubtful = self.is_former(*log, *coordinator);
                let commit = Commit {
                    offset: *offset,
                    by,
                    at: now,
                    coordinator: *coordinator,
                    forgotten: false,
                    doubtful,
                    told: false,
                };
                let is_translated =
                    by.is_none() && self.translated.contains(&(group.clone(), partition.partition, *offset));
                let progress = self.commit(group, *partition, commit, self.pending.len());
                // The group has processed the records before a translated offset in another cluster.
                match is_translated {
                    true if progress.processed.is_empty() => progress.began = Some(*offset),
                    true => add(&mut progress.jumped, (Offset::ZERO, *offset)),
                    false => {}
                }
            }
            Event::OffsetTranslated { group, nth, downstream, .. } => {
                self.translated.insert((group.clone(), *nth, *downstream));
            }
            Event::OffsetPending { group, partition, offset, producer, .. } => {
                let (producer, group, partition) = (*producer, group.clone(), *partition);
                self.pending.push(PendingOffset { producer, group, partition, offset: *offset, later: None });
            }
            Event::PendingOffsetsEnded { group, producer, result } => {
                let ends = |it: &PendingOffset| it.producer == *producer && it.group == *group;
                let coordinator = self.group(group).map_or(LeaderEpoch::default(), |it| it.coordinator.1);
                while let Some(nth) = self.pending.iter().position(ends) {
                    let pending = self.pending.remove(nth);
                    if *result == TransactionResult::Commit {
                        let (by, forgotten, doubtful, told) = (None, false, false, true);
                        let offset = pending.offset;
                        let commit = Commit { offset, by, at: now, coordinator, forgotten, doubtful, told };
                        self.commit_pending(&pending, commit, nth);
                    }
                }
            }
            Event::OffsetForgotten { group, partition, .. } => {
                let log = self.group(group).map(|it| it.coordinator.0);
                let own = self.hosted.iter().rfind(|it| it.node == node && Some(it.partition) == log);
                let commit = Commit {
                    offset: Offset::ZERO,
                    by: None,
                    at: now,
                    coordinator: own.map_or(LeaderEpoch::default(), |own| own.epoch),
                    forgotten: true,
                    doubtful: false,
                    // The tombstone is not committed yet. The next coordinator may lack it.
                    told: false,
                };
                self.commit(group, *partition, commit, self.pending.len());
            }
            Event::CommitSent { group, partition, offset, .. } => {
                self.of(group, *partition).says(node, *offset);
            }
            Event::CommitFailed { group, partition, offset, error, .. } => {
                let progress = self.of(group, *partition);
                let said = progress.said(node, *offset);
                if let Some(said) = said.filter(|said| said.waits > 0) {
                    said.waits -= 1;
                    said.adrift += u32::from(*error == ErrorCode::NetworkException);
                }
            }
            Event::CommitAcked { group, partition, offset } => {
                let progress = self.of(group, *partition);
                let nth = progress.said(node, *offset).map_or(0, |said| {
                    said.waits = said.waits.saturating_sub(1);
                    core::mem::replace(&mut said.nth, if said.waits > 0 { said.latest } else { 0 })
                });
                // An offset before the new position is from before the move, however often it was committed.
                progress.moved.retain(|moved| {
                    moved.node != node
                        || (nth > 0 && nth <= moved.sent)
                        || moved.from == Some(*offset)
                        || *offset < moved.to
                });
                let taken = |it: &Commit| {
                    it.by == Some(node) && it.offset == *offset && !it.forgotten && !it.doubtful
                };
                if let Some(at) = progress.commits.iter().rposition(taken) {
                    progress.commits[at].told = true;
                    progress.acked = progress.acked.max(at + 1);
                }
            }
            Event::CommittedAsked { group, partitions } => {
                for partition in partitions {
                    let progress = self.of(group, *partition);
                    progress.asked.retain(|(asker, _)| *asker != node);
                    let acked = progress.acked;
                    progress.asked.push((node, acked));
                }
            }
            Event::CommittedTold { group, partition, offset } => {
                let progress = self.of(group, *partition);
                progress.asked.retain(|(asker, _)| *asker != node);
                let told = |it: &Commit| *offset == (!it.forgotten).then_some(it.offset);
                if let Some(at) = progress.commits.iter().rposition(told) {
                    progress.commits[at].doubtful = false;
                    progress.commits[at].told = true;
                    progress.acked = progress.acked.max(at + 1);
                }
            }
            Event::Delivered { partition, offset, .. } if self.moves => {
                let Some(group) = self.owner(node).map(|owner| owner.group.clone()) else { return };
                let moved = self.of(&group, *partition).moved.iter_mut().find(|moved| moved.node == node);
                if let Some(moved) = moved {
                    moved.reached = Offset(offset.0 + 1);
                }
            }
            Event::Processed { partition, from, to } => {
                if let Some(group) = self.owner(node).map(|owner| owner.group.clone()) {
                    add(&mut self.of(&group, *partition).processed, (*from, *to));
                }
            }
            Event::PositionMoved { partition, from, to, why } => {
                let Some(group) = self.owner(node).map(|owner| owner.group.clone()) else { return };
                let progress = self.of(&group, *partition);
                match why {
                    SeekReason::Committed => {}
                    SeekReason::Reset if progress.commits.is_empty() => {
                        progress.began = Some(progress.began.map_or(*to, |began| began.min(*to)));
                    }
                    _ => {
                        add(&mut progress.jumped, (from.unwrap_or(Offset::ZERO), *to));
                        progress.moved.retain(|moved| moved.node != node);
                        progress.count = progress.count.max(1);
                        progress.moved.push(PositionMove {
                            node,
                            sent: progress.count,
                            from: *from,
                            to: *to,
                            reached: *to,
                        });
                        self.moves = true;
                    }
                }
            }
            _ => {}
        }
    }

    /// ZooKeeper has committed the offset that the member `by` has written.
    pub(in crate::state) fn stored_in_zookeeper(
        &mut self,
        at: Instant,
        by: NodeId,
        group: &GroupId,
        partition: TopicPartition,
        offset: Offset,
    ) {
        let (by, coordinator) = (Some(by), LeaderEpoch::default());
        let commit = Commit { offset, by, at, coordinator, forgotten: false, doubtful: false, told: false };
        self.of(group, partition).commits.push(commit);
    }

    /// Adds a commit whose record is in the log after those of the first `behind` pending offsets.
    fn commit(
        &mut self,
        group: &GroupId,
        partition: TopicPartition,
        commit: Commit,
        behind: usize,
    ) -> &mut GroupProgress {
        let nth = self.of(group, partition).commits.len();
        for earlier in &mut self.pending[..behind] {
            if earlier.partition == partition && earlier.group == *group {
                earlier.later.get_or_insert(nth);
            }
        }
        let progress = self.of(group, partition);
        progress.commits.push(commit);
        progress
    }

    /// Adds the commit of a transaction. If the log has a later one, that counts, whichever marker comes first.
    /// Kafka: `OffsetMetadataManager.replayEndTransactionMarker`.
    fn commit_pending(&mut self, pending: &PendingOffset, commit: Commit, behind: usize) {
        let progress = self.of(&pending.group, pending.partition);
        let stands = |it: &Commit| it.told || it.coordinator == commit.coordinator;
        let Some(nth) = pending.later.filter(|nth| progress.commits[*nth..].iter().any(stands)) else {
            self.commit(&pending.group, pending.partition, commit, behind);
            return;
        };
        // It is kept, because the next coordinator may lack the later record.
        let Commit { at, coordinator, .. } = progress.commits[nth];
        progress.commits.insert(nth, Commit { at, coordinator, told: false, ..commit });
        for acked in progress.asked.iter_mut().map(|it| &mut it.1).chain([&mut progress.acked]) {
            *acked += usize::from(*acked > nth);
        }
        let same = |it: &&mut PendingOffset| it.partition == pending.partition && it.group == pending.group;
        for later in self.pending[behind..].iter_mut().filter(same).filter_map(|it| it.later.as_mut()) {
            *later += usize::from(*later >= nth);
        }
    }

    fn of(&mut self, group: &GroupId, partition: TopicPartition) -> &mut GroupProgress {
        let Group { progress, places, .. } = self.mentioned(group, Instant::ZERO);
        let place = *places.entry(partition).or_insert_with(|| {
            progress.push(GroupProgress::of(partition));
            progress.len() as u32 - 1
        });
        &mut progress[place as usize]
    }

    /// Whether a transaction that has not ended has sent an offset of this group and partition.
    pub(crate) fn has_pending(&self, group: &GroupId, partition: TopicPartition) -> bool {
        self.pending.iter().any(|it| it.group == *group && it.partition == partition)
    }
}

/// Adds a range to others, and joins it with those that it touches.
fn add(ranges: &mut Vec<(Offset, Offset)>, (from, to): (Offset, Offset)) {
    if from >= to {
        return;
    }
    // Most ranges continue the last one.
    if let Some((_, end)) = ranges.last_mut().filter(|(_, end)| *end == from) {
        *end = to;
        return;
    }
    let begin = ranges.partition_point(|(_, end)| *end < from);
    let end = ranges.partition_point(|(start, _)| *start <= to);
    let joined = ranges[begin..end].iter().fold((from, to), |(a, b), (c, d)| (a.min(*c), b.max(*d)));
    ranges.splice(begin..end, [joined]);
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{ForgetReason, GroupState},
        units::{ProducerEpoch, ProducerId},
    };

    use super::*;
    use crate::testing::{Bench, C1, GROUP, P, b};

    fn coordinated() -> Bench {
        let mut bench = Bench::of("committed_offsets_are_kept");
        bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 5, &[C1]);
        bench
    }

    fn pends(bench: &mut Bench, producer: u64, offset: u64) {
        let (producer, epoch, offset) = (ProducerId(producer), ProducerEpoch(0), Offset(offset));
        bench.say(b(1), Event::OffsetPending { group: GROUP.into(), partition: P, offset, producer, epoch });
    }

    /// The group's committed offset after the marker.
    fn ends(bench: &mut Bench, producer: u64, result: TransactionResult) -> Option<u64> {
        let producer = ProducerId(producer);
        bench.say(b(1), Event::PendingOffsetsEnded { group: GROUP.into(), producer, result });
        Some(bench.judge.cluster().groups.group(&GROUP.into())?.progress_in(P)?.committed()?.0)
    }

    #[test]
    fn of_two_transactions_the_later_record_counts_unless_it_is_aborted() {
        use TransactionResult::{Abort, Commit};
        for (markers, offset) in
            [([(1, Commit), (2, Commit)], 5), ([(2, Commit), (1, Commit)], 5), ([(2, Abort), (1, Commit)], 3)]
        {
            let mut bench = coordinated();
            pends(&mut bench, 1, 3);
            pends(&mut bench, 2, 5);
            let last = markers.map(|(producer, result)| ends(&mut bench, producer, result))[1];
            assert_eq!(last, Some(offset), "{markers:?}");
        }
    }

    #[test]
    fn a_later_commit_replaces_a_pending_one_unless_it_may_be_lost() {
        for (is_acked, fails_over, offset) in [(false, false, 5), (true, true, 5), (false, true, 3)] {
            let mut bench = coordinated();
            pends(&mut bench, 1, 3);
            bench.accepts(1, 4, C1, 5, 5);
            if is_acked {
                bench.commit_acked(C1, 5);
            }
            if fails_over {
                bench.coordinates(2, 5).group(2, 5, GroupState::Stable, 5, &[C1]);
            }
            assert_eq!(
                ends(&mut bench, 1, TransactionResult::Commit),
                Some(offset),
                "{is_acked} {fails_over}"
            );
        }
    }

    #[test]
    fn a_later_tombstone_replaces_a_pending_offset_unless_it_may_be_lost() {
        for fails_over in [false, true] {
            let mut bench = coordinated();
            pends(&mut bench, 1, 3);
            let (group, partition, why) = (GROUP.into(), P, ForgetReason::Deleted);
            bench.say(b(1), Event::OffsetForgotten { group, partition, why });
            if fails_over {
                bench.coordinates(2, 5).group(2, 5, GroupState::Stable, 5, &[C1]);
            }
            ends(&mut bench, 1, TransactionResult::Commit);
            let progress = bench.judge.cluster().groups.group(&GROUP.into()).unwrap().progress_in(P).unwrap();
            assert_eq!(progress.commits.last().unwrap().forgotten, !fails_over);
        }
    }

    #[test]
    fn a_replaced_offset_returns_only_if_the_later_commit_may_be_lost() {
        for is_acked in [false, true] {
            let mut bench = coordinated();
            pends(&mut bench, 1, 3);
            bench.accepts(1, 4, C1, 5, 5);
            if is_acked {
                bench.commit_acked(C1, 5);
            }
            ends(&mut bench, 1, TransactionResult::Commit);
            bench.coordinates(2, 5).committed_asked(C1).committed_told(C1, Some(3));
            assert_eq!(bench.fired() > 0, is_acked);
        }
    }

    #[test]
    fn ranges_that_touch_are_joined() {
        let mut all = Vec::new();
        for (from, to) in [(5, 9), (20, 30), (9, 12), (0, 2), (1, 6), (40, 40)] {
            add(&mut all, (Offset(from), Offset(to)));
        }
        assert_eq!(all, [(Offset(0), Offset(12)), (Offset(20), Offset(30))]);
    }
}
