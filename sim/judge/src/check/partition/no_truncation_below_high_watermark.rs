//! Do replicas keep committed records when they truncate? (`WB-NoTruncBelowHW`)

use trial_model::{
    event::{Event, EventKind, ReplicaRole, TruncateReason},
    units::{LeaderEpoch, NodeId, NodeSet, Offset, TopicPartition},
};

use super::{Check, Cited, Finding, Found, Hears, Label, Mistake, Name, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(no_truncation_below_high_watermark, "WB-NoTruncBelowHW");
    about "No replica truncates a committed record, nor a record below its own high watermark while elections are clean.";
    judged_by Check: NoTruncationBelowHighWatermark::default();
    leads_to [isr_members_agree committed_records_exist];
    relies_on OwnTopic;
    finds TruncatesCommitted "{node} cuts committed records off {partition}"
        ["cut" "committed" "gone" "own mark"] as TruncatedCommitted;
    finds TruncatesBelowOwnHighWatermark "{node} cuts records below its own high watermark off {partition}"
        ["cut" "committed" "gone" "own mark"];
}

#[derive(Default)]
struct NoTruncationBelowHighWatermark {
    logs: Lookup<TopicPartition, CommittedLog>,
}

/// The leader epochs in which a log was committed.
#[derive(Default)]
struct CommittedLog {
    epochs: Vec<CommittedEpoch>,
    end: Offset,
}

/// The records that were committed in one leader epoch.
struct CommittedEpoch {
    from: Offset,
    epoch: LeaderEpoch,
    /// The replicas that the leader counted as in sync for any of these records. Empty for the metadata log, whose
    /// events do not name them.
    counted: NodeSet,
}

impl CommittedLog {
    /// A leader that was elected uncleanly has given up all records from `to` on. A later leader may restore them.
    fn cut(&mut self, to: Offset) {
        self.epochs.retain(|it| it.from < to);
        self.end = self.end.min(to);
    }

    fn advance(&mut self, epoch: LeaderEpoch, to: Offset, counted: &NodeSet) {
        if to <= self.end {
            return;
        }
        if self.epochs.last().is_none_or(|last| last.epoch < epoch) {
            self.epochs.push(CommittedEpoch { from: self.end, epoch, counted: NodeSet::new() });
        }
        if let Some(last) = self.epochs.last_mut() {
            counted.iter().for_each(|node| _ = last.counted.insert(node));
        }
        self.end = to;
    }

    /// Whether the record at `offset` was committed in a later epoch than `epoch`, without counting `node`.
    ///
    /// A replica that is still in the older epoch follows that epoch's leader, which may have another record there.
    fn is_later_than(&self, epoch: LeaderEpoch, offset: Offset, node: NodeId) -> bool {
        let of = self.epochs.iter().rev().find(|it| it.from <= offset);
        of.is_some_and(|it| epoch < it.epoch && !it.counted.contains(node))
    }
}

impl Check for NoTruncationBelowHighWatermark {
    fn hears(&self) -> Hears {
        Hears {
            before: &[EventKind::Truncated],
            after: &[
                EventKind::QuorumHighWatermarkAdvanced,
                EventKind::HighWatermarkAdvanced,
                EventKind::LeaderStarted,
            ],
            ..Hears::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, _found: &mut Found) {
        let known = |id| scene.cluster.partition(id);
        match *event {
            Event::QuorumHighWatermarkAdvanced { epoch, to, leader: true, .. } => {
                self.logs.entry(TopicPartition::METADATA).or_default().advance(epoch, to, &NodeSet::new());
            }
            Event::HighWatermarkAdvanced { partition, epoch, to, ref isr, .. }
                if known(partition).is_some_and(|known| known.lawful(epoch)) =>
            {
                self.logs.entry(partition).or_default().advance(epoch, to, isr);
            }
            // The leader brings back what it has committed before, and what an earlier leader lacked.
            Event::LeaderStarted { partition, epoch, .. } => {
                let Some(known) = known(partition) else { return };
                let log = self.logs.entry(partition).or_default();
                known.given_up_by(epoch).into_iter().for_each(|from| log.cut(from));
                log.advance(epoch, known.high_watermark, &NodeSet::new());
            }
            _ => {}
        }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::Truncated { partition: id, from, to, why, high_watermark } = *event else { return };
        let Some(partition) = scene.cluster.partition(id).filter(|partition| !partition.deleted) else {
            return;
        };
        let Some(replica) = partition.replica(scene.node) else { return };
        // Records that compaction removed are not truncated.
        if why == TruncateReason::Gap && from <= partition.committed_log.cleaned {
            return;
        }
        if to >= from && (why == TruncateReason::Snapshot || partition.committed_log.start >= from) {
            return;
        }
        // A log that starts anew beyond its end loses all its records. It had none before its start, nor where a file was
        // damaged. Those that damage has taken from the leader are lost, as in Kafka.
        let first_gone = if to > from { replica.start } else { to.max(replica.start) };
        let first_gone =
            partition.first_undamaged(scene.node, first_gone).max(partition.committed_log.need_agree_from());
        let committed = partition.high_watermark.min(replica.agreed);
        // After an unclean election neither the new leader nor its followers need the records that it gave up. A former
        // leader that does not know of the election yet may still raise a replica's own high watermark.
        let earlier =
            self.logs.get(&id).is_some_and(|log| log.is_later_than(replica.epoch, first_gone, scene.node));
        let cuts_committed = !replica.opaque && first_gone < committed && !earlier;
        let cuts_own = partition.regime.is_none() && first_gone < high_watermark.min(from);
        if !cuts_committed && !cuts_own {
            return;
        }
        let node = scene.node;
        let excuse = scene.excuse(|scene| {
            scene.gives_up_records(partition)
                || scene.excuses_misread_cut(partition, node, to)
                || why == TruncateReason::Diverged
                    && !scene.setup.demands(INFO.name)
                    && scene.may_forget_epochs_from(partition, to)
                || !cuts_own && scene.excuses_cut_in(partition, replica.epoch, first_gone)
        });
        found.report_unless(excuse, INFO.name, |n| {
            let (finding, what, until) = if cuts_committed {
                (Finding::TruncatesCommitted, "committed records", committed)
            } else {
                let what = "records below its own high watermark";
                (Finding::TruncatesBelowOwnHighWatermark, what, high_watermark)
            };
            let leads = replica.role == Some(ReplicaRole::Leader);
            let own = if to == high_watermark { ", its own high watermark" } else { "" };
            let how = if leads { " while it led the partition" } else { own };
            let but = format!("its records were committed up to {until}");
            Violation::new(finding, format!("{} truncates {} and loses {what}", Name(n, node), Name(n, id)))
                .in_partition(id)
                .by(node)
                .of_record(first_gone)
                .mistaken(leads.then_some(Mistake::TruncatedAsLeader))
                .against(Cited::commit_of(id))
                .told(format!("truncated its log of {} {from} → {to}{how}", Name(n, id)), but)
                .line(Label::Cut, format!("{} {from} → {to} ({why}, as it believes)", Name(n, node)))
                .line(
                    Label::Committed,
                    format!("up to {}, matches up to {}", partition.high_watermark, replica.agreed),
                )
                .line(Label::Gone, format!("@{first_gone}..{}", until.max(Offset(first_gone.0 + 1))))
                .line(Label::OwnHighWatermark, high_watermark.to_string())
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        disk::{FileKind, FileName},
        event::{Event, QuorumRole, TruncateReason},
        units::{Offset, TopicPartition},
    };
    use trial_scenario::damage::Damage;
    use trial_trace::{stored::DamageDone, world_event::WorldEvent};

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_replica_that_does_not_know_the_committing_epoch_may_truncate_the_record() {
        for (heard, fired) in [(4, 0), (5, 1)] {
            let mut bench = Bench::of(INFO.name);
            bench.metadata(1, 0, 3, 7).metadata(2, 0, 3, 7).metadata(3, 0, 3, 7);
            bench.role(3, QuorumRole::Unattached, heard, None);
            bench.metadata(1, 1, 5, 8).metadata(2, 1, 5, 8).metadata_hw(1, 5, 2, true);
            let partition = TopicPartition::METADATA;
            let (from, to, high_watermark) = (Offset(1), Offset(0), Offset(0));
            let cut = Event::Truncated { partition, from, to, why: TruncateReason::Diverged, high_watermark };
            bench.say(c(3), cut);
            assert_eq!(
                bench.fired(),
                fired,
                "a replica that knows epoch 5 must not truncate records committed in it"
            );
        }
    }

    /// Broker 3 leads in epoch 3 and commits a copied record alone. Broker 2 still follows the leader of epoch 2, which
    /// never had the record.
    #[test]
    fn a_follower_of_a_replaced_leader_may_truncate_newer_commits() {
        for (follows, counted, fired) in [(2, &[3][..], 0), (3, &[3], 1), (2, &[2, 3], 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).append(b(2), Follower, 1, 1, 8);
            bench.append(b(3), Follower, 1, 1, 8).elected(1, 2, &[1, 3], false).elected(3, 3, &[3], false);
            bench.leads(3, 3).hw(3, 3, 2, counted).follows(2, follows, 1).truncate(2, 1, 1);
            assert_eq!(bench.fired(), fired);
        }
    }

    /// Broker 2 leads without the second record. Broker 1 has it and leads next, while broker 3 still follows broker 2.
    #[test]
    fn a_record_that_a_later_leader_restores_may_be_truncated_in_the_earlier_epoch() {
        for (follows, fired) in [(2, 0), (3, 1)] {
            let mut bench = Bench::with(INFO.name, |setup| setup.topic_defaults.unclean = true).begun();
            bench.replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 8, &[3]).hw(1, 1, 2, &[1, 3]);
            bench.elected(2, 2, &[2], true).leads(2, 2).elected(1, 3, &[1], true).leads(1, 3);
            bench.follows(3, follows, 1).truncate(3, 1, 2);
            assert_eq!(bench.fired(), fired, "broker 3 follows the leader of epoch {follows}");
        }
    }

    #[test]
    fn truncating_to_an_old_high_watermark_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).truncate(2, 0, 0);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn truncating_diverged_or_given_up_records_passes() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).replicated(1, 1, 8, &[2]);
        bench.elect(3, 2, &[1, 2, 3]).leads(3, 2).truncate(2, 1, 1).truncate(1, 1, 1);
        assert_eq!(bench.fired(), 0);
        let mut bench = Bench::of(INFO.name).begun();
        bench
            .replicated(0, 1, 7, &[2])
            .hw(1, 1, 1, &[1, 2])
            .elected(3, 2, &[3], true)
            .leads(3, 2)
            .truncate(2, 0, 1);
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn compacted_records_are_not_truncated() {
        let gap = |from: u64| Event::Truncated {
            partition: P,
            from: Offset(from),
            to: Offset(0),
            why: TruncateReason::Gap,
            high_watermark: Offset(0),
        };
        for (cleaned, fired) in [(2, 0), (1, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.replicated(0, 2, 7, &[2, 3]).hw(1, 1, 2, &[1, 2, 3]).cleans(2, cleaned).say(b(2), gap(2));
            assert_eq!(bench.fired(), fired);
        }
    }

    /// The file with the second record of broker 2 is missing. Its log ends before the gap after a truncation.
    #[test]
    fn records_in_a_missing_file_are_not_truncated() {
        for (is_missing, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 8, &[2, 3]).hw(1, 1, 2, &[1, 2, 3]);
            let hit = Some((FileName::of_log(P, FileKind::Segment(Offset(1))), 0));
            let records = Some((Offset(1), Offset(2)));
            let done = Some(DamageDone { damage: Damage::FileMissing, records });
            if is_missing {
                bench.world(WorldEvent::DiskDamaged { node: b(2), hit, done });
            }
            let (from, to, why) = (Offset(2), Offset(1), TruncateReason::Gap);
            bench.say(b(2), Event::Truncated { partition: P, from, to, why, high_watermark: Offset(2) });
            assert_eq!(bench.fired(), fired);
        }
    }

    /// The oldest file of a leader is missing after a crash. Its log and its own high watermark begin behind that file.
    #[test]
    fn records_before_the_log_start_are_not_truncated() {
        for (start, fired) in [(1, 0), (0, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.append(b(1), Leader, 0, 1, 7).append(b(1), Leader, 1, 1, 8).crash(b(1)).start(b(1));
            bench.recovered_from(1, start, 2, Some(8)).truncate(1, 0, 1);
            assert_eq!(bench.fired(), fired, "the log starts at {start}");
        }
    }

    /// The oldest file of the leader is missing. A follower whose log ends there starts anew at the leader's log start.
    #[test]
    fn a_follower_gives_up_what_damage_has_taken_from_its_leader() {
        for (damaged, fired) in [(1, 0), (3, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 8, &[3]).hw(1, 1, 2, &[1, 3]);
            let hit = Some((FileName::of_log(P, FileKind::Segment(Offset(0))), 0));
            let records = Some((Offset(0), Offset(2)));
            let done = Some(DamageDone { damage: Damage::FileMissing, records });
            bench.world(WorldEvent::DiskDamaged { node: b(damaged), hit, done });
            bench.elect(1, 2, &[1, 3]).leads(1, 2).follows(2, 2, 1).reset(2, 1, 2);
            assert_eq!(bench.fired(), fired, "a file of broker {damaged} is missing");
        }
    }
}
