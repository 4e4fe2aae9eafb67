//! Do deleted records stay deleted? (`WB-LogStart`)
//!
//! KIP-107: brokers keep the log start offsets in a checkpoint file. They write it from time to time, and at a shutdown. So
//! only a crash may bring deleted records back.

use trial_model::{
    event::{Event, EventKind, HaltReason, LogStartReason},
    units::{NodeId, Offset, TopicPartition},
};
use trial_trace::world_event::{Stop, WorldEvent};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(deleted_records_stay_deleted, "WB-LogStart");
    about "After a controlled shutdown, a log starts where it did before: records that DeleteRecords has removed do not come back (KIP-107).";
    judged_by Check: DeletedRecordsStayDeleted::default();
    leads_to [];
    relies_on OwnTopic;
    finds LogStartGoesBack "{node} has deleted records of {partition} again after a shutdown"
        as RestoredDeletedRecords at [Recovered] but "the log start must be saved";
}

#[derive(Default)]
struct DeletedRecordsStayDeleted {
    /// The log starts that each replica has moved on request, or because its leader had.
    starts: Vec<(NodeId, TopicPartition, Offset)>,
    /// The brokers with a damaged file, perhaps their checkpoint.
    damaged: Vec<NodeId>,
}

impl Check for DeletedRecordsStayDeleted {
    fn hears(&self) -> Hears {
        let after = &[
            EventKind::LogStartMoved,
            EventKind::Recovered,
            EventKind::Truncated,
            EventKind::ReplicaStopped,
            EventKind::LogPlaced,
        ];
        Hears { after, ..Hears::default() }
    }

    fn world(&mut self, _: Scene<'_>, event: &WorldEvent, _: &mut Found) {
        match event {
            WorldEvent::NodeStopped { node, how, lost_disk }
                if *lost_disk || *how != Stop::Halted(HaltReason::Shutdown) =>
            {
                self.starts.retain(|(known, ..)| known != node);
            }
            WorldEvent::DiskDamaged { node, .. } => self.damaged.push(*node),
            _ => {}
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let (node, Some(partition)) = (scene.node, event.partition()) else { return };
        if matches!(
            event,
            Event::LogPlaced { from: None, .. } | Event::LogStartMoved { why: LogStartReason::Retention, .. }
        ) {
            return;
        }
        let place = self.starts.iter().position(|it| (it.0, it.1) == (node, partition));
        let before = place.map(|place| self.starts.swap_remove(place).2);
        match *event {
            Event::LogStartMoved { to, .. } if !partition.is_metadata() => {
                self.starts.push((node, partition, to))
            }
            Event::Recovered { start, end, clean: true, .. } if !self.damaged.contains(&node) => {
                let Some(before) = before.filter(|before| start < end.min(*before)) else { return };
                found.report(INFO.name, |n| {
                    let (broker, of) = (Name(n, node), Name(n, partition));
                    Violation::new(
                        Finding::LogStartGoesBack,
                        format!("{broker} has deleted records of {of} again after its shutdown"),
                    )
                    .in_partition(partition)
                    .by(node)
                    .line(Label::LogStart, format!("@{start}"))
                    .line(Label::Before, format!("@{before}"))
                });
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    fn restarts(how: Stop, start: u64) -> u64 {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 7, &[2, 3]).hw(1, 1, 2, &[1, 2, 3]);
        let why = LogStartReason::DeleteRecords;
        bench.say(b(1), Event::LogStartMoved { partition: P, from: Offset::ZERO, to: Offset(1), why });
        let recovered = Event::Recovered {
            partition: P,
            start: Offset(start),
            end: Offset(2),
            clean: how != Stop::Crash,
            cut: 0,
            damage: Default::default(),
            last_epoch: None,
            last_crc: None,
        };
        bench.stop(b(1), how).start(b(1)).say(b(1), recovered).fired()
    }

    #[test]
    fn only_a_crash_brings_deleted_records_back() {
        assert_eq!(restarts(Stop::Halted(HaltReason::Shutdown), 0), 1);
        assert_eq!(restarts(Stop::Halted(HaltReason::Shutdown), 1), 0);
        assert_eq!(restarts(Stop::Crash, 0), 0);
    }
}
