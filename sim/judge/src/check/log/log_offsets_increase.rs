//! Are the offsets of a log used once and in order? (`WB-LogShape`)

use trial_model::{
    event::{Event, EventKind, ReplicaRole},
    machine::HaltReason,
};
use trial_trace::world_event::Stop;

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(log_offsets_increase, "WB-LogShape");
    about "Records are appended at the log end only, by a leader without gaps, and a clean restart does not move the log end.";
    judged_by Check: LogOffsetsIncrease;
    leads_to [epoch_and_offset_name_one_record isr_members_agree no_duplicates files_match_logs];
    relies_on OwnTopic;
    finds EmptyBatch "the log of {partition} on {node} is out of order: a batch has no records"
        ["log" "wrong"];
    finds AppendsBeforeLogEnd
        "the log of {partition} on {node} is out of order: a batch goes in at, but the log ends at"
        ["log" "wrong"];
    finds LeaderSkipsOffsets "the log of {partition} on {node} is out of order: the leader skips from to"
        ["log" "wrong"];
    finds CleanRestartMovesLogEnd
        "the log of {partition} on {node} is out of order: a clean restart moves the log's end from to"
        ["log" "wrong"];
}

struct LogOffsetsIncrease;

impl Check for LogOffsetsIncrease {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::Appended, EventKind::Recovered], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Some(id) = event.partition() else { return };
        let Some(partition) = scene.cluster.partition(id) else { return };
        let Some(replica) = partition.replica(scene.node).filter(|replica| !replica.opaque) else { return };
        let (finding, wrong) = match *event {
            Event::Appended { base, end, .. } if end <= base => {
                (Finding::EmptyBatch, format!("a batch @{base}..{end} has no records"))
            }
            // After DeleteRecords, an empty log may begin inside a batch. The follower then appends the whole batch
            // (KAFKA-6975).
            Event::Appended { base, end, role: ReplicaRole::Follower, .. }
                if replica.start == replica.end && base < replica.start && replica.start < end =>
            {
                return;
            }
            Event::Appended { base, .. } if replica.open && base < replica.end => {
                let wrong = format!("a batch is appended at {base}, but the log ends at {}", replica.end);
                (Finding::AppendsBeforeLogEnd, wrong)
            }
            Event::Appended { base, role: ReplicaRole::Leader, .. } if replica.open && base > replica.end => {
                (Finding::LeaderSkipsOffsets, format!("the leader skips from {} to {base}", replica.end))
            }
            Event::Recovered { end, clean: true, .. } if end != replica.end => {
                let ended = scene.cluster.process(scene.node).and_then(|process| process.ended);
                if ended != Some(Stop::Halted(HaltReason::Shutdown))
                    || replica.cut_since_flush
                    || partition.is_cut_by_damage(scene.node, true, end, replica.end)
                {
                    return;
                }
                let wrong = format!("a clean restart moves the log end from {} to {end}", replica.end);
                (Finding::CleanRestartMovesLogEnd, wrong)
            }
            _ => return,
        };
        let node = scene.node;
        let is_emptied =
            matches!(*event, Event::Recovered { start, end, .. } if start == end && end > replica.end);
        let excuse =
            scene.excuse(|it| it.excuses_log_start(is_emptied && partition.damaged_starts.contains(node)));
        found.report_unless(excuse, INFO.name, |n| {
            Violation::new(
                finding,
                format!("the offsets of {} on {} are out of order", Name(n, id), Name(n, node)),
            )
            .in_partition(id)
            .because(&*wrong)
            .by(node)
            .line(Label::Log, format!("{}..{} on {}", replica.start, replica.end, Name(n, node)))
            .line(Label::Wrong, wrong)
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        time::Timestamp,
        units::{LeaderEpoch, Offset},
    };

    use super::*;
    use crate::testing::*;

    #[test]
    fn an_offset_used_twice_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.append(b(1), Leader, 0, 1, 7).append(b(1), Leader, 0, 1, 8);
        assert_eq!(bench.fired(), 1);
    }

    /// The broker crashes before the log directory is on disk, so there is nothing to recover.
    #[test]
    fn a_log_that_never_reached_the_disk_starts_anew() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.append(b(2), Follower, 0, 1, 7).stop(b(2), Stop::Crash).start(b(2));
        let follows = |log_end| Event::FollowerStarted {
            partition: P,
            epoch: LeaderEpoch(1),
            leader: Some(b(1)),
            log_end: Offset(log_end),
        };
        bench.say(b(2), follows(0)).append(b(2), Follower, 0, 1, 7);
        assert_eq!(bench.fired(), 0);
        bench.say(b(2), follows(0)).append(b(2), Follower, 0, 1, 7);
        assert_eq!(bench.fired(), 1, "the broker has not crashed since");
    }

    /// KAFKA-6975: a log may start inside a batch. An empty log that starts there gets the whole batch.
    #[test]
    fn the_first_batch_of_an_empty_log_may_begin_before_its_start() {
        let mut bench = Bench::of(INFO.name).begun();
        let batch = |base, end| Event::Appended {
            partition: P,
            role: Follower,
            base: Offset(base),
            end: Offset(end),
            epoch: LeaderEpoch(1),
            crc: 8,
            producer: None,
            control: false,
            max_timestamp: Timestamp(0),
        };
        bench.append(b(2), Follower, 0, 1, 7).truncate(2, 5, 0).say(b(2), batch(3, 7));
        assert_eq!(bench.fired(), 0);
        bench.say(b(2), batch(6, 9));
        assert_eq!(bench.fired(), 1, "only the first batch of an empty log may begin before its end");
        let mut bench = Bench::of(INFO.name).begun();
        bench.append(b(2), Follower, 0, 1, 7).truncate(2, 5, 0).say(b(2), batch(3, 5));
        assert_eq!(bench.fired(), 1, "only a batch that contains the log start");
    }

    #[test]
    fn a_truncated_offset_may_be_used_again() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.append(b(2), Follower, 0, 1, 7).truncate(2, 0, 0).append(b(2), Follower, 0, 2, 8);
        // A follower of a compacted log sees gaps.
        bench.append(b(2), Follower, 5, 2, 9);
        assert_eq!(bench.fired(), 0);
    }
}
