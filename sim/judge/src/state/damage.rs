//! Records that damaged files have taken from the replicas of a partition.

use trial_model::{
    disk::FileKind,
    event::Event,
    time::Instant,
    units::{NodeId, Offset},
};
use trial_scenario::damage::Damage;
use trial_trace::stored::DamageDone;

use super::Partition;

/// Records that a replica no longer has, or cannot return, because a file of its log was damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DamagedRecords {
    /// The broker or controller.
    pub node: NodeId,
    /// The first offset.
    pub from: Offset,
    /// One past the last offset.
    pub to: Offset,
    /// The base offset of the segment with the damaged batch. `from` for records that are missing.
    pub segment: Offset,
    /// When the records were lost.
    pub since: Instant,
    /// Whether a damaged batch is still in the file. Readers get an error there and do not come past it. They skip
    /// records that are missing.
    pub stops_readers: bool,
    /// When the replica, which had led without these records, appended others at their offsets.
    pub replaced: Option<Instant>,
}

impl DamagedRecords {
    /// Records that are missing from the replica on `node`.
    fn missing(node: NodeId, from: Offset, to: Offset, since: Instant) -> DamagedRecords {
        DamagedRecords { node, from, to, segment: from, since, stops_readers: false, replaced: None }
    }

    /// Whether the replica on `node` still lacks them.
    fn are_lacked_by(&self, node: NodeId) -> bool {
        self.node == node && self.replaced.is_none()
    }
}

/// The last segment of a replica, which lacks a byte. Kafka repairs it only after a crash.
#[derive(Clone, Copy, Debug)]
pub(super) struct ShortSegment {
    node: NodeId,
    base: Offset,
    /// Its end before the damage.
    end: Offset,
    /// When the broker first opened it, and the log end then.
    opened: Option<(Instant, Offset)>,
}

impl Partition {
    /// A broker has opened its log, which ends at `end`.
    pub(super) fn opens_short_segment(&mut self, now: Instant, node: NodeId, clean: bool, end: Offset) {
        self.short_segments.retain(|it| it.node != node || clean);
        for it in self.short_segments.iter_mut().filter(|it| it.node == node) {
            it.opened.get_or_insert((now, end));
        }
    }

    /// Whether a missing byte has made the log on `node` end at the base of its last segment, and it is still shorter than
    /// before. The index keeps its entries, so the append that needs the next entry fails.
    pub(crate) fn has_stale_index(&self, node: NodeId) -> bool {
        self.short_segments.iter().any(|it| {
            it.node == node
                && it.opened.is_some_and(|(_, end)| end == it.base)
                && self.replica(node).is_some_and(|replica| (it.base..it.end).contains(&replica.end))
        })
    }

    /// Whether a replica has served readers since it opened a last segment that lacks a byte.
    pub(crate) fn has_served_short_segment(&self) -> bool {
        let leads = |node, since| self.leaderships.iter().any(|it| it.node == node && it.at >= since);
        self.short_segments.iter().any(|it| {
            it.opened.is_some_and(|(at, _)| leads(it.node, at) || self.read_followers.contains(&it.node))
        })
    }

    /// A file of the replica on `node` was damaged.
    pub(super) fn file_damaged(&mut self, since: Instant, node: NodeId, file: FileKind, done: &DamageDone) {
        let changes_a_byte = matches!(done.damage, Damage::ByteFlipped | Damage::ByteMissing);
        if let Some((from, to)) = done.records {
            self.damage(DamagedRecords {
                node,
                from,
                to,
                segment: if let FileKind::Segment(base) = file { base } else { from },
                since,
                stops_readers: changes_a_byte,
                replaced: None,
            });
        }
        match file {
            FileKind::Segment(base)
                if matches!(done.damage, Damage::ByteMissing | Damage::LastByteMissing) =>
            {
                let end = self.replica(node).map_or(base, |it| it.end);
                if done.records.is_some_and(|(_, to)| to >= end) {
                    self.short_segments.push(ShortSegment { node, base, end, opened: None });
                }
            }
            FileKind::LogStarts if done.damage == Damage::ByteFlipped => _ = self.damaged_starts.insert(node),
            _ => {}
        }
    }

    /// Records of a replica were damaged. The last file of a log ends where the log does.
    fn damage(&mut self, damaged: DamagedRecords) {
        let end = self.replica(damaged.node).map_or(damaged.to, |replica| replica.end.max(damaged.from));
        let to = if damaged.to == Offset(u64::MAX) { end } else { damaged.to };
        self.damaged.push(DamagedRecords { to, ..damaged });
    }

    /// A replica appends a batch at `base`, so it has ended there, and lacks nothing behind it any more. If it has led
    /// without the damaged records, they stay lost.
    pub(super) fn replaces_damage(&mut self, now: Instant, node: NodeId, event: &Event) {
        let Event::Appended { base, .. } = *event else { return };
        if !self.damaged.iter().any(|it| it.are_lacked_by(node) && it.to > base) {
            return;
        }
        for it in std::mem::take(&mut self.damaged) {
            if !it.are_lacked_by(node) || it.to <= base {
                self.damaged.push(it);
                continue;
            }
            if self.has_served_since(node, it.since) {
                let (from, replaced) = (it.from.max(base), Some(now));
                self.damaged.push(DamagedRecords { from, replaced, stops_readers: false, ..it });
            }
            if it.from < base {
                self.damaged.push(DamagedRecords { to: base, ..it });
            }
        }
    }

    /// The first offset from `offset` on whose record damage has taken neither from the replica on `node` nor from its leader.
    pub(crate) fn first_undamaged(&self, node: NodeId, mut offset: Offset) -> Offset {
        let epoch = self.replica(node).map(|replica| replica.epoch);
        let leader = self.leaderships.iter().rev().find(|led| Some(led.epoch) == epoch).map(|led| led.node);
        let is_lacked =
            |it: &DamagedRecords| [Some(node), leader].into_iter().flatten().any(|by| it.are_lacked_by(by));
        let covers = |it: &&DamagedRecords, at| it.from <= at && at < it.to && is_lacked(it);
        while let Some(damaged) = self.damaged.iter().find(|it| covers(it, offset)) {
            offset = damaged.to;
        }
        offset
    }

    /// A log was recovered that ended at `before`, and ends at `end` now. If damage explains that, the records in between
    /// count as damaged, too.
    ///
    /// After an orderly shutdown only damage at the end of the log shortens it. After a crash Kafka removes everything from
    /// the first damaged batch on that may not have been flushed. `recovery_keeps_undamaged` checks how much that is.
    pub(super) fn recovered_damaged(
        &mut self,
        now: Instant,
        node: NodeId,
        clean: bool,
        end: Offset,
        before: Offset,
    ) {
        let explains = self.is_cut_by_damage(node, clean, end, before);
        if explains {
            self.damaged.push(DamagedRecords::missing(node, end, before, now));
        }
        let replica = self.replica_mut(node);
        replica.cut_by_damage = clean && (replica.cut_by_damage || explains);
    }

    /// A broker has opened its log. A flipped bit in its checkpoint, which has no checksum, may have raised the start.
    pub(super) fn opens_at(&mut self, now: Instant, node: NodeId, start: Offset) {
        let before = self.replica(node).map_or(start, |it| it.start);
        if self.damaged_starts.contains(node) && before < start {
            self.damaged.push(DamagedRecords::missing(node, before, start, now));
        }
        self.damaged_starts.remove(node);
    }

    /// Whether damage explains that a log which ended at `before` was recovered only up to `end`.
    pub(crate) fn is_cut_by_damage(&self, node: NodeId, clean: bool, end: Offset, before: Offset) -> bool {
        let mut own = self.damaged.iter().filter(|it| it.are_lacked_by(node) && it.to > end);
        end < before && own.any(|it| !clean || it.to >= before)
    }

    /// A replica copies a batch that begins behind the end of its log: the leader no longer has the records in between.
    pub(super) fn copies_damage(&mut self, now: Instant, node: NodeId, event: &Event) {
        let Event::Appended { base, .. } = *event else { return };
        let Some(end) = self.replica(node).map(|replica| replica.end).filter(|end| *end < base) else {
            return;
        };
        if self.damaged.iter().any(|it| it.replaced.is_none() && it.from < base && it.to > end) {
            self.damaged.push(DamagedRecords::missing(node, end, base, now));
        }
    }

    /// Whether damage has taken the record at `offset`, sent at `sent`, from a replica that has led since.
    pub(crate) fn is_damaged_at(&self, offset: Offset, sent: Instant) -> bool {
        self.is_damaged_between(offset, Offset(offset.0.saturating_add(1)), sent)
    }

    /// The same for any record from `from` on and before `to`.
    pub(crate) fn is_damaged_between(&self, from: Offset, to: Offset, sent: Instant) -> bool {
        let is_lost = |it: &DamagedRecords| match it.replaced {
            Some(replaced) => sent <= replaced,
            None => self.has_served_since(it.node, it.since),
        };
        self.damaged.iter().any(|it| it.from < to && from < it.to && is_lost(it))
    }

    /// Whether a damaged batch in the leader's log is the next one for a reader at `next`. Consumers and followers wait there
    /// for ever, until another replica leads.
    pub(crate) fn stops_readers(&self, next: Offset) -> bool {
        let leader = self.truth.as_ref().and_then(|state| state.leader);
        leader.is_some_and(|leader| self.stops_readers_on(leader, next))
    }

    /// The same for a follower. Kafka rejects a whole response with a damaged batch, so it may wait anywhere in that segment.
    pub(crate) fn stops_followers(&self, next: Offset) -> bool {
        let Some(leader) = self.truth.as_ref().and_then(|state| self.replica(state.leader?)) else {
            return false;
        };
        let is_in_fetch = |it: &DamagedRecords| (it.segment..it.to).contains(&next.max(leader.start));
        self.stops_readers(next)
            || self
                .damaged
                .iter()
                .any(|it| it.stops_readers && it.are_lacked_by(leader.node) && is_in_fetch(it))
    }

    /// The same for a consumer, which may read from a follower.
    pub(crate) fn stops_consumers(&self, next: Offset) -> bool {
        self.stops_readers(next) || self.read_followers.iter().any(|node| self.stops_readers_on(*node, next))
    }

    /// Whether a reader of the whole log comes to a damaged batch of the leader.
    pub(crate) fn has_unreadable_batch(&self) -> bool {
        let leader = self.truth.as_ref().and_then(|state| state.leader);
        leader
            .is_some_and(|leader| self.damaged.iter().any(|it| it.stops_readers && it.are_lacked_by(leader)))
    }

    /// A consumer begins to read from the follower on `node`.
    pub(super) fn is_read_on(&mut self, node: NodeId) {
        if !self.read_followers.contains(&node) {
            self.read_followers.push(node);
        }
    }

    fn stops_readers_on(&self, node: NodeId, next: Offset) -> bool {
        let Some(replica) = self.replica(node) else { return false };
        let mut next = next.max(replica.start);
        // Readers skip records that are missing, markers, and records of aborted transactions. The cleaner may have removed
        // those before the damaged batch.
        while next < replica.end {
            let readable = self.transactions.next_readable(next, replica.end, true).unwrap_or(replica.end);
            let is_next = |it: &DamagedRecords| {
                it.from <= readable || it.stops_readers && it.from < self.committed_log.cleaned
            };
            let here = |it: &&DamagedRecords| it.are_lacked_by(node) && next < it.to && is_next(it);
            match self.damaged.iter().filter(here).max_by_key(|it| (it.stops_readers, it.to)) {
                Some(damaged) if damaged.stops_readers => return true,
                Some(damaged) => next = damaged.to,
                None => return false,
            }
        }
        false
    }

    /// Whether the replica on `node` has led since then, or consumers may have read from it as a follower.
    pub(crate) fn has_served_since(&self, node: NodeId, since: Instant) -> bool {
        let ended = |nth: usize| self.leaderships.get(nth + 1).map(|next| next.at);
        let mut led = self.leaderships.iter().enumerate().filter(|(_, led)| led.node == node);
        self.read_followers.contains(&node)
            || led.any(|(nth, _)| ended(nth).is_none_or(|ended| ended >= since))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        disk::{FileKind, FileName},
        machine::HaltReason,
        units::LeaderEpoch,
    };
    use trial_scenario::damage::Damage;
    use trial_trace::{
        stored::DamageDone,
        world_event::{Stop, WorldEvent},
    };

    use super::*;
    use crate::testing::*;

    /// Six records on three replicas.
    fn replicated(check: &'static str) -> Bench {
        let mut bench = Bench::of(check).begun();
        for offset in 0..6 {
            bench.replicated(offset, 1, offset as u32, &[2, 3]);
        }
        bench.hw(1, 1, 6, &[1, 2, 3]);
        bench
    }

    fn damage(bench: &mut Bench, nth: u32, damage: Damage, from: u64, to: u64) {
        let hit = Some((FileName::of_log(P, FileKind::Segment(Offset(0))), 9));
        let done = Some(DamageDone { damage, records: Some((Offset(from), Offset(to))) });
        bench.world(WorldEvent::DiskDamaged { node: b(nth), hit, done });
    }

    #[test]
    fn readers_wait_at_a_damaged_batch_of_the_leader_and_skip_missing_records() {
        let mut bench = replicated("no_skipped_records");
        let stops = |bench: &Bench| {
            let known = bench.judge.cluster().partition(P).expect("the partition exists");
            (0..6).filter(|next| known.stops_readers(Offset(*next))).collect::<Vec<_>>()
        };
        damage(&mut bench, 2, Damage::ByteFlipped, 0, 1);
        assert_eq!(stops(&bench), [0; 0], "a follower has no readers");
        damage(&mut bench, 1, Damage::LastByteMissing, 1, 2);
        assert_eq!(stops(&bench), [0; 0]);
        damage(&mut bench, 1, Damage::ByteFlipped, 2, 4);
        assert_eq!(stops(&bench), [1, 2, 3]);
        // The cleaner may have removed the records @0 and @1.
        bench.cleans(1, 3);
        assert_eq!(stops(&bench), [0, 1, 2, 3]);
    }

    #[test]
    fn a_member_may_commit_past_only_those_records_that_the_leader_has_lost() {
        for (damaged, committed, fired) in [(1, 4, 0), (1, 5, 1), (2, 4, 1)] {
            let mut bench = replicated("commits_follow_processing");
            damage(&mut bench, damaged, Damage::FileMissing, 2, 4);
            bench.processed(C1, 0, 2).commit_sent(C1, committed);
            assert_eq!(bench.fired(), fired, "broker-{damaged} is damaged, @{committed} is committed");
        }
    }

    #[test]
    fn only_a_flipped_bit_in_its_checkpoint_explains_a_higher_log_start() {
        for (kind, lost) in [(FileKind::LogStarts, 2), (FileKind::HighWatermarks, 0)] {
            let mut bench = replicated("no_skipped_records");
            let done = Some(DamageDone { damage: Damage::ByteFlipped, records: None });
            bench.world(WorldEvent::DiskDamaged {
                node: b(1),
                hit: Some((FileName::of_root(kind), 8)),
                done,
            });
            bench.stop(b(1), Stop::PowerLoss).start(b(1)).recovered_from(1, 2, 6, Some(5));
            let known = bench.judge.cluster().partition(P).expect("the partition exists");
            assert_eq!((0..6).filter(|it| known.is_damaged_at(Offset(*it), Instant::ZERO)).count(), lost);
        }
    }

    #[test]
    fn only_a_leader_loses_records_by_damage() {
        let mut bench = replicated("no_skipped_records");
        damage(&mut bench, 2, Damage::FileMissing, 1, 3);
        let lost = |bench: &Bench| {
            let known = bench.judge.cluster().partition(P).expect("the partition exists");
            (0..6).filter(|offset| known.is_damaged_at(Offset(*offset), Instant::ZERO)).collect::<Vec<_>>()
        };
        assert_eq!(lost(&bench), [0; 0]);
        bench.elect(2, 2, &[2, 3]).leads(2, 2);
        assert_eq!(lost(&bench), [1, 2]);
    }

    #[test]
    fn a_replica_that_copies_its_damaged_records_again_has_them() {
        let mut bench = replicated("no_skipped_records");
        damage(&mut bench, 2, Damage::ByteFlipped, 2, u64::MAX);
        let lacks = |bench: &Bench, offset| {
            let known = bench.judge.cluster().partition(P).expect("the partition exists");
            known.first_undamaged(b(2), Offset(offset)) != Offset(offset)
        };
        assert_eq!([1, 2, 5, 6].map(|offset| lacks(&bench, offset)), [false, true, true, false]);
        bench.truncate(2, 6, 3).append(b(2), Follower, 3, 1, 3);
        assert_eq!([2, 3, 5].map(|offset| lacks(&bench, offset)), [true, false, false]);
        bench.elect(2, 2, &[2, 3]).leads(2, 2);
        let lost = |bench: &Bench, offset, sent| {
            let known = bench.judge.cluster().partition(P).expect("the partition exists");
            known.is_damaged_at(Offset(offset), sent)
        };
        assert!(lost(&bench, 2, Instant::ZERO) && !lost(&bench, 3, Instant::ZERO));
        // The leader appends another record in the place of the damaged one.
        bench.truncate(2, 4, 2).append(b(2), Leader, 2, 2, 9);
        assert!(lost(&bench, 2, Instant::ZERO) && !lost(&bench, 2, Instant(u64::MAX)));
    }

    #[test]
    fn after_an_orderly_shutdown_only_damage_at_the_end_shortens_a_log() {
        for (from, to, reported) in [(5, 6, 0), (2, 3, 1)] {
            let mut bench = replicated("log_offsets_increase");
            bench.stop(b(2), Stop::Halted(HaltReason::Shutdown));
            damage(&mut bench, 2, Damage::LastByteMissing, from, to);
            let (partition, start, end) = (P, Offset(0), Offset(from));
            let (last_epoch, last_crc) = (Some(LeaderEpoch(1)), Some(from as u32 - 1));
            let damage = Default::default();
            let recovered =
                Event::Recovered { partition, start, end, clean: true, cut: 0, damage, last_epoch, last_crc };
            bench.start(b(2)).say(b(2), recovered);
            assert_eq!(bench.fired(), reported, "@{from}..{to} is damaged");
        }
    }
}
