//! Is a high watermark within its log, and does a leader's never go back? (`WB-HW`)

use trial_model::{
    event::{Event, EventKind, LogStartReason, ReplicaRole},
    units::{Offset, TopicPartition},
};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(high_watermark_in_bounds, "WB-HW");
    about "Log start ≤ high watermark ≤ log end, and a leader's high watermark never moves back in its epoch.";
    judged_by Check: HighWatermarkInBounds;
    leads_to [isr_members_agree candidates_have_all_committed];
    relies_on OwnTopic;
    finds HighWatermarkMovesBack "the high watermark of {partition} on {node} moves back" ["replica" "wrong"];
    finds HighWatermarkBeforeLogStart "the high watermark of {partition} on {node} falls before the log start"
        ["replica" "wrong"];
    finds HighWatermarkBeyondLogEnd "the high watermark of {partition} on {node} lies beyond the log end"
        ["replica" "wrong"];
}

struct HighWatermarkInBounds;

impl Check for HighWatermarkInBounds {
    fn hears(&self) -> Hears {
        Hears {
            before: &[
                EventKind::HighWatermarkAdvanced,
                EventKind::HighWatermarkAdopted,
                EventKind::LeaderStarted,
                EventKind::LogStartMoved,
            ],
            ..Hears::default()
        }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let partition = event.partition().and_then(|id| scene.cluster.partition(id));
        let replica = partition.and_then(|partition| partition.replica(scene.node));
        match *event {
            Event::HighWatermarkAdvanced { partition, epoch, from, to, log_end, .. } => {
                let led = replica.filter(|own| own.role == Some(ReplicaRole::Leader) && own.epoch == epoch);
                let known = led.and_then(|own| own.high_watermark).unwrap_or(from);
                if to < from || to < known {
                    let what = format!("moves back {} → {to}", known.max(from));
                    tell(scene, partition, found, Finding::HighWatermarkMovesBack, what);
                }
                over(scene, partition, to, log_end, found);
            }
            Event::HighWatermarkAdopted { partition, to, log_end, .. } => {
                over(scene, partition, to, log_end, found)
            }
            Event::LeaderStarted { partition, log_end, high_watermark, .. } => {
                over(scene, partition, high_watermark, log_end, found);
            }
            Event::LogStartMoved { partition, to, why, .. } => {
                let own = matches!(why, LogStartReason::Retention | LogStartReason::DeleteRecords);
                let known = replica.and_then(|own| own.high_watermark).filter(|known| own && to > *known);
                if let Some(known) = known {
                    let what = format!("is {known}, before the log start {to}");
                    tell(scene, partition, found, Finding::HighWatermarkBeforeLogStart, what);
                }
            }
            _ => {}
        }
    }
}

fn over(scene: Scene<'_>, partition: TopicPartition, to: Offset, log_end: Offset, found: &mut Found) {
    if to > log_end {
        let what = format!("is {to}, beyond the log end {log_end}");
        tell(scene, partition, found, Finding::HighWatermarkBeyondLogEnd, what);
    }
}

fn tell(scene: Scene<'_>, id: TopicPartition, found: &mut Found, finding: Finding, what: String) {
    found.report(INFO.name, |n| {
        Violation::new(
            finding,
            format!("the high watermark of {} on {} {what}", Name(n, id), Name(n, scene.node)),
        )
        .in_partition(id)
        .by(scene.node)
        .line(Label::Replica, Name(n, scene.node).to_string())
        .line(Label::Wrong, what)
    });
}

#[cfg(test)]
mod tests {
    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_leaders_high_watermark_that_goes_back_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 8, &[2, 3]).hw(1, 1, 2, &[1, 2, 3]).hw(
            1,
            1,
            1,
            &[1, 2, 3],
        );
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_new_leader_may_have_a_lower_high_watermark() {
        let mut bench = Bench::of(INFO.name).begun();
        bench
            .replicated(0, 1, 7, &[2, 3])
            .replicated(1, 1, 8, &[2, 3])
            .hw(1, 1, 2, &[1, 2, 3])
            .adopt(2, 1, 1);
        bench.elect(2, 2, &[2, 3]).leads(2, 2).hw(2, 2, 2, &[2, 3]);
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn a_high_watermark_beyond_the_log_end_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[]).adopt(2, 1, 1);
        assert_eq!(bench.fired(), 1);
    }
}
