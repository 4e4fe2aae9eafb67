//! Does a restarted broker recover its logs as they were? (`WB-Recovery`)

use std::collections::BTreeSet;

use trial_model::{
    event::{BrokerState, Event, EventKind, HaltReason},
    units::{LeaderEpoch, NodeId, NodeSet, Offset, TopicPartition},
};
use trial_trace::world_event::{Stop, WorldEvent};

use super::{Check, Cited, Finding, Found, Hears, Label, Mistake, Name, Scene, Violation, declare};
use crate::state::{Lookup, Partition, Replica};

declare! {
    safety(recovery_keeps_flushed, "WB-Recovery");
    about "After a restart a log is a prefix of the log before, ends with a whole batch, and has all flushed records, or all written records if only the process crashed. Only a controlled shutdown spares it the recovery.";
    needs [ShutdownLines CompactionLines];
    judged_by Check: RecoveryKeepsFlushed::default();
    leads_to [candidates_have_all_committed];
    relies_on OwnTopic;
    finds TrustedUncleanLog "{node} trusts its log of {partition} after an unclean end" as TrustedUncleanLog
        but "it had not shut down";
    finds FlushedRecordsGone "{node} comes back with another log of {partition}: it ends at, but was flushed"
        ["before" "after" "ended by"];
    finds WrittenRecordsGone "{node} comes back with another log of {partition}: it ends at, but was written"
        ["before" "after" "ended by"];
    finds RecoversMoreThanAppended
        "{node} comes back with another log of {partition}: it ends at, but only was appended"
        ["before" "after" "ended by"];
    finds RecoversPartOfBatch "{node} comes back with another log of {partition}: it ends at, inside a batch"
        ["before" "after" "ended by"];
    finds RecoversOtherBatch
        "{node} comes back with another log of {partition}: its last batch before is another one"
        ["before" "after" "ended by"];
}

#[derive(Default)]
struct RecoveryKeepsFlushed {
    /// Brokers whose disks may return other bytes than were written.
    damaged: NodeSet,
    /// The logs that were opened, and whose broker has not begun to shut down since.
    opened: BTreeSet<(NodeId, TopicPartition)>,
    /// Where each log ended after its last recovery.
    recovered: Lookup<(NodeId, TopicPartition), Offset>,
}

impl Check for RecoveryKeepsFlushed {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::Recovered, EventKind::BrokerStateChanged], ..Hears::default() }
    }

    fn world(&mut self, _scene: Scene<'_>, event: &WorldEvent, _found: &mut Found) {
        // `recovery_keeps_undamaged` judges logs with a damage that is known exactly.
        if let WorldEvent::DiskDamaged { node, done: None, .. } = event {
            self.damaged.insert(*node);
        }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        self.trusts(scene, event, found);
        let Event::Recovered { partition: id, start, end, last_epoch, last_crc, .. } = *event else { return };
        let recovered = self.recovered.insert((scene.node, id), end);
        let is_former_start = scene.may_recover_at(id, start);
        let Some(partition) = scene.cluster.partition(id).filter(|partition| !partition.deleted) else {
            return;
        };
        let Some(replica) = partition.replica(scene.node).filter(|replica| !replica.opaque) else { return };
        let Some(ended) = scene.cluster.process(scene.node).and_then(|process| process.ended) else { return };
        let is_damaged = partition.damaged.iter().any(|damaged| damaged.node == scene.node);
        if is_damaged || self.damaged.contains(scene.node) || ended == Stop::Halted(HaltReason::DiskFailed) {
            return;
        }

        // After a power loss only flushed records are safe, also if the broker crashes again during recovery.
        let floor = if replica.lost_power { replica.flushed } else { replica.written };
        let wrong = if end < floor && floor > partition.committed_log.start && floor > replica.start {
            let (finding, what) = if replica.lost_power {
                (Finding::FlushedRecordsGone, "flushed")
            } else {
                (Finding::WrittenRecordsGone, "written")
            };
            Some((finding, format!("it ends at {end}, but records up to {floor} were {what}")))
        } else if end > replica.end && !replica.cut_since_flush {
            let wrong = format!("it ends at {end}, but the log before ended at {}", replica.end);
            Some((Finding::RecoversMoreThanAppended, wrong))
        } else if end > start && !replica.cut_since_flush {
            content(partition, replica, end, last_epoch.zip(last_crc))
        } else {
            None
        };
        let Some((finding, wrong)) = wrong else { return };
        let node = scene.node;
        let excuse = scene
            .excuse(|scene| scene.excuses_log_start(start == end && end > replica.end && is_former_start));
        let (mistake, safe): (_, &[EventKind]) = match finding {
            Finding::FlushedRecordsGone if recovered >= Some(floor) => {
                (Some(Mistake::RecoveredAsFlushed), &[EventKind::Recovered])
            }
            Finding::FlushedRecordsGone => (Some(Mistake::ReportedAsDurable), &[EventKind::Flushed]),
            Finding::WrittenRecordsGone => (Some(Mistake::ReportedAsDurable), &[EventKind::Written]),
            _ => (None, &[]),
        };
        let started = scene.cluster.process(node).map_or(scene.at, |it| it.since);
        found.report_unless(excuse, INFO.name, |n| {
            Violation::new(
                finding,
                format!("{} recovers another log of {} than it had", Name(n, node), Name(n, id)),
            )
            .in_partition(id)
            .because(wrong)
            .by(node)
            .mistaken(mistake)
            .decided(mistake.map(|_| Cited::last(safe).by(node).of(id).until(started)))
            .told(String::new(), format!("after {}, its log ended at {end}", how(ended)))
            .line(
                Label::Before,
                format!(
                    "{}..{}, written {}, flushed {}",
                    replica.start, replica.end, replica.written, replica.flushed
                ),
            )
            .line(Label::After, format!("{start}..{end}"))
            .line(Label::EndedBy, how(ended).into())
        });
    }
}

impl RecoveryKeepsFlushed {
    /// Kafka's `LogManager.loadLogs` removes the marker of a clean shutdown before it opens a log (KAFKA-10471).
    fn trusts(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let node = scene.node;
        if matches!(event, Event::BrokerStateChanged { state: BrokerState::ShuttingDown }) {
            self.opened.retain(|(whose, _)| *whose != node);
        }
        let Event::Recovered { partition: id, clean, .. } = *event else { return };
        if id.is_metadata() || self.opened.insert((node, id)) || !clean || self.damaged.contains(node) {
            return;
        }
        let Some(ended) = scene.cluster.process(node).and_then(|process| process.ended) else { return };
        found.report(INFO.name, |n| {
            let what = format!("{} trusts its log of {} after an unclean end", Name(n, node), Name(n, id));
            Violation::new(Finding::TrustedUncleanLog, what)
                .in_partition(id)
                .by(node)
                .line(Label::Before, "it had opened the log, and had not shut down since".into())
                .line(Label::EndedBy, how(ended).into())
        });
    }
}

fn content(
    partition: &Partition,
    replica: &Replica,
    end: Offset,
    found: Option<(LeaderEpoch, u32)>,
) -> Option<(Finding, String)> {
    let last = end.before()?;
    let same = if end > replica.agreed {
        let at = replica.tail.partition_point(|entry| entry.end <= last);
        let entry = replica.tail.get(at)?;
        if entry.end != end {
            let wrong = format!("it ends at {end}, inside a batch @{}..{}", entry.base, entry.end);
            return Some((Finding::RecoversPartOfBatch, wrong));
        }
        let (epoch, crc) = found?;
        // The replica may have compacted these records while they were committed. They are not any more if a leader
        // without them was elected.
        epoch == entry.epoch && (crc == entry.crc || entry.base < replica.cleaned)
    } else if last >= partition.committed_log.need_agree_from() {
        partition.committed_log.may_be(last, found?)?
    } else {
        // Records that were deleted meanwhile need not match.
        return None;
    };
    (!same)
        .then(|| (Finding::RecoversOtherBatch, format!("its last batch, before {end}, is a different one")))
}

fn how(ended: Stop) -> &'static str {
    match ended {
        Stop::Crash => "a crash of the process",
        Stop::PowerLoss => "a power loss",
        Stop::Halted(_) => "a halt of its own",
    }
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Stop;

    use super::INFO;
    use crate::testing::*;

    fn two_records() -> Bench {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 8, &[2, 3]).flushed(b(2), P, 1);
        bench
    }

    #[test]
    fn losing_flushed_records_is_reported() {
        let mut bench = two_records();
        bench.stop(b(2), Stop::PowerLoss).start(b(2)).recovered(2, 0, None);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn unflushed_records_may_be_lost() {
        let mut bench = two_records();
        bench.stop(b(2), Stop::PowerLoss).start(b(2)).recovered(2, 1, Some(7));
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn recovered_records_count_as_flushed_only_after_a_power_loss() {
        for (first, kept, fired) in [(Stop::Crash, 1, 0), (Stop::Crash, 0, 1), (Stop::PowerLoss, 1, 1)] {
            let mut bench = two_records();
            bench.stop(b(2), first).start(b(2)).recovered(2, 2, Some(8));
            bench.stop(b(2), Stop::PowerLoss).start(b(2)).recovered(2, kept, (kept > 0).then_some(7));
            assert_eq!(bench.fired(), fired, "{first:?}, then {kept} of 2 records");
        }
    }

    #[test]
    fn a_crash_during_recovery_after_a_power_loss_may_lose_unflushed_records() {
        let mut bench = two_records();
        bench.stop(b(2), Stop::PowerLoss).start(b(2)).stop(b(2), Stop::Crash).start(b(2));
        bench.recovered(2, 1, Some(7));
        assert_eq!(bench.fired(), 0);
        bench.append(b(2), Follower, 1, 1, 8).stop(b(2), Stop::Crash).start(b(2)).recovered(2, 1, Some(7));
        assert_eq!(bench.fired(), 0, "the second record was never reported as written");
        let mut bench = two_records();
        bench.stop(b(2), Stop::PowerLoss).start(b(2)).stop(b(2), Stop::Crash).start(b(2));
        bench.recovered(2, 0, None);
        assert_eq!(bench.fired(), 1, "the loss of a flushed record must be reported");
    }

    #[test]
    fn a_log_counts_as_clean_only_after_a_shutdown() {
        use trial_model::{
            event::{BrokerState, Event},
            units::Offset,
        };
        let (start, end, damage) = (Offset::ZERO, Offset::ZERO, Default::default());
        let (last_epoch, last_crc) = (None, None);
        let clean =
            Event::Recovered { partition: P, start, end, clean: true, cut: 0, damage, last_epoch, last_crc };
        let mut bench = Bench::of(INFO.name).begun();
        bench
            .say(b(2), clean.clone())
            .say(b(2), Event::BrokerStateChanged { state: BrokerState::ShuttingDown });
        assert_eq!(bench.crash(b(2)).start(b(2)).say(b(2), clean.clone()).fired(), 0);
        assert_eq!(bench.crash(b(2)).start(b(2)).say(b(2), clean).fired(), 1);
    }

    #[test]
    fn a_changed_record_is_reported() {
        let mut bench = two_records();
        bench.stop(b(2), Stop::Crash).start(b(2)).recovered(2, 2, Some(9));
        assert_eq!(bench.fired(), 1);
    }

    /// Compaction removed records of the last batch. Its epoch shows that it is the same batch.
    #[test]
    fn a_compacted_batch_may_have_other_content() {
        for (cleaned, fired) in [(2, 0), (1, 1)] {
            let mut bench = two_records();
            bench.hw(1, 1, 2, &[1, 2, 3]).cleans(2, cleaned);
            bench.stop(b(2), Stop::Crash).start(b(2)).recovered(2, 2, Some(9));
            assert_eq!(bench.fired(), fired);
        }
    }

    /// The same after an unclean election. Its leader has nothing, so no record is committed any more.
    #[test]
    fn a_compacted_batch_may_have_other_content_after_an_unclean_election() {
        for (cleaned, fired) in [(2, 0), (1, 1)] {
            let mut bench = Bench::with(INFO.name, |setup| setup.topic_defaults.unclean = true).begun();
            bench.replicated(0, 1, 7, &[2]).replicated(1, 1, 8, &[2]).hw(1, 1, 2, &[1, 2]).cleans(2, cleaned);
            bench.elected(3, 2, &[3], true).leads(3, 2);
            bench.stop(b(2), Stop::Crash).start(b(2)).recovered(2, 2, Some(9));
            assert_eq!(bench.fired(), fired);
        }
    }

    /// Broker 2 has copied a batch after the leader had compacted it. Then an unclean election gives the batch up.
    #[test]
    fn a_copy_of_a_compacted_batch_may_have_other_content_after_an_unclean_election() {
        for (cleaned, fired) in [(2, 0), (0, 1)] {
            let mut bench = Bench::with(INFO.name, |setup| setup.topic_defaults.unclean = true).begun();
            bench.replicated(0, 1, 7, &[2]).replicated(1, 1, 8, &[]).hw(1, 1, 2, &[1]).cleans(1, cleaned);
            bench.append(b(2), Follower, 1, 1, if cleaned > 0 { 9 } else { 8 });
            bench.elected(3, 2, &[3], true).leads(3, 2);
            bench.stop(b(2), Stop::Crash).start(b(2)).recovered(2, 2, Some(9));
            assert_eq!(bench.fired(), fired);
        }
    }

    /// Broker 2 has a different record at offset 1. Broker 3 copied a compacted log without that offset. No leader can
    /// compare the records there, so broker 2 keeps its own.
    #[test]
    fn a_log_is_compared_with_itself_where_no_leader_can_judge() {
        for (copied, crc, fired) in [(true, 9, 0), (false, 9, 0), (false, 7, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.replicated(0, 1, 7, &[2, 3]).append(b(2), Follower, 1, 1, 9).stop(b(2), Stop::Crash);
            bench.elected(1, 2, &[1, 3], false).leads(1, 2);
            for at in 1..4 {
                bench.replicated(at, 2, 8, &[3]);
            }
            bench.hw(1, 2, 4, &[1, 3]).cleans(1, 4).truncate(3, 1, 0);
            for at in if copied { 3..5 } else { 1..5 } {
                if at == 4 {
                    bench.append(b(1), Leader, at, 2, 8);
                }
                bench.append(b(3), Follower, at, 2, 8);
            }
            bench.hw(1, 2, 5, &[1, 3]).start(b(2)).recovered(2, 2, Some(crc));
            assert_eq!(bench.fired(), fired);
        }
    }

    #[test]
    fn a_flush_before_a_truncation_does_not_make_it_durable() {
        for (appended, fired) in [(false, 0), (true, 1)] {
            let mut bench = two_records();
            bench.truncate(2, 1, 0).flushed(b(2), P, 1);
            if appended {
                bench.append(b(2), Follower, 1, 2, 9).flushed(b(2), P, 2);
            }
            bench.stop(b(2), Stop::Crash).start(b(2)).recovered(2, 2, Some(8));
            assert_eq!(bench.fired(), fired);
        }
    }

    #[test]
    fn an_unflushed_truncation_may_be_undone() {
        let mut bench = two_records();
        bench.truncate(2, 1, 0).stop(b(2), Stop::PowerLoss).start(b(2)).recovered(2, 2, Some(8));
        assert_eq!(bench.fired(), 0);
    }
}
