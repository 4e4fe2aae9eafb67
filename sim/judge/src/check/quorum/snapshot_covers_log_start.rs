//! Does a snapshot cover what the metadata log has deleted? (`WB-RaftSnapshot`)

use std::time::Duration;

use trial_model::{
    disk::Dir,
    event::{Event, EventKind},
    time::Instant,
    units::{NodeId, NodeSet, Offset, TopicPartition},
};
use trial_trace::world_event::WorldEvent;

use super::{
    Check, Cited, Coordination, Finding, Found, Hears, Label, Mistake, Name, Scene, Violation, declare,
};

/// The directory of the metadata log.
const METADATA: Dir = Dir::Log(TopicPartition::METADATA);
const WRITTEN: Cited = Cited::last(&[EventKind::SnapshotWritten]);
/// How long a node may take to load a snapshot once it knows that the metadata after its log start is committed.
const BEGIN_WITHIN: Duration = Duration::from_secs(1);

declare! {
    safety(snapshot_covers_log_start, "WB-RaftSnapshot").only_under(Coordination::KRaft);
    about "A node whose metadata log does not start at 0 has a readable snapshot that reaches at least to the log start.";
    judged_by Check: SnapshotCoversLogStart::default();
    leads_to [];
    relies_on Nothing;
    finds SnapshotUnreadable "the metadata snapshot of {node} to cannot be read" ["snapshot" "file"];
    finds SnapshotMissing "the metadata log of {node} begins at and no snapshot reaches there"
        ["log start" "snapshot"];
}

#[derive(Default)]
struct SnapshotCoversLogStart {
    /// Restarted nodes that still have to load a snapshot, because their log does not start at 0. With the log start,
    /// and since when the node knows that records after it are committed.
    back: Vec<(NodeId, Offset, Option<Instant>)>,
    /// The snapshot that each node loaded last, and when.
    loaded: Vec<(NodeId, Offset, Instant)>,
    /// How far each node had applied the metadata when it stopped. A snapshot up to there may have become durable
    /// without an event.
    stopped: Vec<(NodeId, Offset)>,
    /// Nodes whose disks may return other bytes than were written.
    damaged: NodeSet,
}

impl Check for SnapshotCoversLogStart {
    fn hears(&self) -> Hears {
        Hears {
            after: &[
                EventKind::LogStartMoved,
                EventKind::Recovered,
                EventKind::SnapshotLoaded,
                EventKind::SnapshotWritten,
                EventKind::QuorumHighWatermarkAdvanced,
                EventKind::DiskFailed,
            ],
            ticks: true,
            ..Hears::default()
        }
    }

    fn world(&mut self, scene: Scene<'_>, event: &WorldEvent, _found: &mut Found) {
        match event {
            WorldEvent::NodeStopped { node, .. } => {
                self.back.retain(|(who, ..)| who != node);
                self.stopped.extend(scene.cluster.process(*node).map(|it| (*node, it.applied)));
            }
            WorldEvent::DiskDamaged { node, hit, done }
                if done.is_none() || hit.is_some_and(|(file, _)| file.dir == METADATA) =>
            {
                self.damaged.insert(*node);
            }
            _ => {}
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let node = scene.node;
        let start = match *event {
            // The node must show such a snapshot by loading it.
            Event::LogStartMoved { partition, to, .. }
                if partition.is_metadata()
                    && scene.cluster.quorum.snapshot(node) < Some(to)
                    && self.stopped.iter().any(|(who, applied)| *who == node && *applied >= to) =>
            {
                return self.back.push((node, to, None));
            }
            Event::LogStartMoved { partition, to, .. } if partition.is_metadata() => to,
            Event::Recovered { partition, start, .. } if partition.is_metadata() => {
                if start.0 > 0 {
                    self.back.push((node, start, None));
                }
                start
            }
            Event::SnapshotLoaded { end, .. } | Event::SnapshotWritten { end, .. } => {
                self.stopped.retain(|(who, _)| *who != node);
                self.back.retain(|(who, start, _)| *who != node || *start > end);
                if matches!(event, Event::SnapshotLoaded { .. }) {
                    self.loaded.retain(|(who, ..)| *who != node);
                    self.loaded.push((node, end, scene.at));
                }
                return;
            }
            Event::DiskFailed { ref file, .. } => return self.unread(scene, file, found),
            Event::QuorumHighWatermarkAdvanced { to, .. } => {
                let known = self
                    .back
                    .iter_mut()
                    .find(|(who, start, since)| *who == node && *start < to && since.is_none());
                if let Some((.., since)) = known {
                    *since = Some(scene.at);
                }
                return;
            }
            _ => return,
        };
        let snapshot = scene.cluster.quorum.snapshot(node);
        if start.0 > 0 && snapshot.is_none_or(|end| end < start) {
            tell(node, start, snapshot, matches!(event, Event::LogStartMoved { .. }), found);
        }
    }

    fn tick(&mut self, scene: Scene<'_>, found: &mut Found) {
        let late = |since: &Option<Instant>| since.is_some_and(|since| scene.at.since(since) >= BEGIN_WITHIN);
        let due = self.back.iter().position(|(node, _, since)| late(since) && scene.cluster.alive(*node));
        if let Some(at) = due {
            let (node, start, _) = self.back.swap_remove(at);
            tell(node, start, None, false, found);
        }
    }
}

impl SnapshotCoversLogStart {
    /// Reports a node that halts because it cannot read the snapshot that it is loading.
    fn unread(&self, scene: Scene<'_>, file: &str, found: &mut Found) {
        let node = scene.node;
        let now = self.loaded.iter().find(|(who, _, at)| *who == node && *at == scene.at);
        let Some((_, end, _)) = now.filter(|_| file.contains(".checkpoint") && !self.damaged.contains(node))
        else {
            return;
        };
        found.report(INFO.name, |n| {
            Violation::new(
                Finding::SnapshotUnreadable,
                format!("{} cannot read its metadata snapshot of offset {end}", Name(n, node)),
            )
            .in_partition(TopicPartition::METADATA)
            .by(node)
            .mistaken(Mistake::SnapshotNotDurable)
            .decided(WRITTEN.by(node))
            .told(String::new(), "after its restart, the snapshot was not on its disk")
            .line(Label::Snapshot, format!("to {end}"))
            .line(Label::File, file.to_string())
        });
    }
}

fn tell(node: NodeId, start: Offset, snapshot: Option<Offset>, deletes: bool, found: &mut Found) {
    found.report(INFO.name, |n| {
        Violation::new(
            Finding::SnapshotMissing,
            format!(
                "the metadata log of {} starts at {start}, but no snapshot covers what is before",
                Name(n, node)
            ),
        )
        .in_partition(TopicPartition::METADATA)
        .by(node)
        .mistaken(if deletes { Mistake::DeletedMetadataWithoutSnapshot } else { Mistake::SnapshotNotDurable })
        .decided((!deletes).then(|| WRITTEN.by(node)))
        .told(String::new(), format!("no snapshot on its disk reaches {start}"))
        .line(Label::LogStart, start.to_string())
        .line(Label::Snapshot, snapshot.map_or("none".into(), |end| format!("to {end}")))
    });
}

#[cfg(test)]
mod tests {
    use trial_model::{
        disk::DiskError,
        event::{Event, LogStartReason, TruncateReason},
        units::{LeaderEpoch, Offset, TopicPartition},
    };
    use trial_trace::world_event::{Stop, WorldEvent};

    use super::INFO;
    use crate::testing::*;

    fn moved(to: u64) -> Event {
        let (from, to, why) = (Offset(0), Offset(to), LogStartReason::Snapshot);
        Event::LogStartMoved { partition: TopicPartition::METADATA, from, to, why }
    }

    #[test]
    fn a_log_start_beyond_the_snapshot_is_reported() {
        let mut bench = Bench::of(INFO.name);
        let (end, epoch, size) = (Offset(10), LeaderEpoch(1), 100);
        bench.say(c(1), Event::SnapshotWritten { end, epoch, size }).say(c(1), moved(10));
        assert_eq!(bench.fired(), 0);
        bench.say(c(1), moved(11));
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_snapshot_that_became_durable_in_a_crash_must_be_loaded() {
        for loads in [true, false] {
            let mut bench = Bench::of(INFO.name);
            let (end, epoch) = (Offset(10), LeaderEpoch(1));
            bench.say(c(1), Event::MetadataApplied { end, epoch, fingerprint: 0, from_snapshot: false });
            bench.stop(c(1), Stop::Crash).start(c(1)).say(c(1), moved(10)).metadata_hw(1, 2, 12, false);
            if loads {
                bench.say(c(1), Event::SnapshotLoaded { end, epoch });
            }
            assert_eq!(bench.wait(2).fired(), u64::from(!loads));
        }
    }

    #[test]
    fn a_snapshot_lost_with_the_power_is_reported() {
        for loaded in [true, false] {
            let mut bench = Bench::of(INFO.name);
            let (end, epoch, size) = (Offset(10), LeaderEpoch(1), 100);
            bench.say(c(1), Event::SnapshotWritten { end, epoch, size }).say(c(1), moved(10));
            bench.stop(c(1), Stop::PowerLoss).start(c(1));
            let (partition, start, end) = (TopicPartition::METADATA, Offset(10), Offset(12));
            let (clean, cut, last_epoch, last_crc) = (false, 0, None, None);
            bench.say(
                c(1),
                Event::Recovered {
                    partition,
                    start,
                    end,
                    clean,
                    cut,
                    damage: Default::default(),
                    last_epoch,
                    last_crc,
                },
            );
            bench.metadata_hw(1, 2, 12, false);
            if loaded {
                bench.say(c(1), Event::SnapshotLoaded { end: Offset(10), epoch });
            }
            bench.wait(2);
            assert_eq!(bench.fired(), u64::from(!loaded));
        }
    }

    /// Suppose a snapshot becomes durable and the node crashes before it reports the write. After the restart the log
    /// begins at that snapshot's end, and a second crash follows before the snapshot is loaded.
    #[test]
    fn a_snapshot_that_is_found_at_the_start_counts() {
        for found in [true, false] {
            let mut bench = Bench::of(INFO.name);
            bench.start(c(1));
            if found {
                let (partition, from, to) = (TopicPartition::METADATA, Offset(12), Offset(20));
                let (why, high_watermark) = (TruncateReason::Snapshot, Offset(10));
                bench.say(c(1), Event::Truncated { partition, from, to, why, high_watermark });
            }
            bench.stop(c(1), Stop::Crash).start(c(1));
            let (partition, start, end) = (TopicPartition::METADATA, Offset(20), Offset(20));
            let (clean, cut, last_epoch, last_crc) = (false, 0, None, None);
            bench.say(
                c(1),
                Event::Recovered {
                    partition,
                    start,
                    end,
                    clean,
                    cut,
                    damage: Default::default(),
                    last_epoch,
                    last_crc,
                },
            );
            assert_eq!(bench.fired(), u64::from(!found));
        }
    }

    #[test]
    fn an_unreadable_snapshot_is_reported_unless_the_disk_is_damaged() {
        for (file, lies, times) in
            [("0-10.checkpoint", false, 1), ("0-10.checkpoint", true, 0), ("0.log", false, 0)]
        {
            let mut bench = Bench::of(INFO.name);
            if lies {
                bench.world(WorldEvent::DiskDamaged { node: c(1), hit: None, done: None });
            }
            // In one step: the node halts because of the file that it has just read.
            let loaded = Event::SnapshotLoaded { end: Offset(10), epoch: LeaderEpoch(1) };
            let failed = Event::DiskFailed { file: file.into(), error: DiskError::Io };
            let at = bench.now();
            bench.judge.step(at, c(1), &[loaded, failed]);
            bench.judge.end_of_instant(at);
            assert_eq!(bench.fired(), times, "{file} {lies}");
        }
    }
}
