//! Do all brokers and controllers stay up once faults are over? (`L-up`)

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    disk::DiskError,
    event::{Event, EventKind, HaltReason},
    time::Instant,
    units::NodeId,
};
use trial_trace::world_event::Stop;

use super::{Check, Finding, Found, Hears, Label, Scene, Unsettled, Violation, declare};

declare! {
    liveness(nodes_stay_up, "L-up");
    about "Once faults are over, no broker or controller halts again and again because its disk fails or is full, or because it rejects a checkpoint or the settings of a topic.";
    judged_by Check: NodesStayUp::default();
    leads_to [];
    finds DiskFailsAfterEachStart "{node} ends itself after each start" as Noticed at [DiskFailed]
        but "its disk fails again and again";
    finds CheckpointUnreadable "{node} cannot read a checkpoint" as Noticed at [DiskFailed]
        but "it has written that file itself";
    finds SegmentsTooSmall "{node} rejects the segment.bytes of a topic" as Noticed at [Halted]
        but "its former version of Kafka accepted that segment.bytes";
}

/// A node counts as healthy when it has run for this long after its last disk error.
const HEALTHY: Duration = Duration::from_secs(5);

/// The last disk error that made a node end itself, and the number of such errors since faults are over.
#[derive(Clone, Debug)]
struct DiskTrouble {
    last: Instant,
    times: u32,
    file: String,
    error: DiskError,
}

#[derive(Default)]
struct NodesStayUp {
    troubles: BTreeMap<NodeId, DiskTrouble>,
}

impl Check for NodesStayUp {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::DiskFailed], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::DiskFailed { file, error } = event else { return };
        if *error == DiskError::Damaged && file.contains("-checkpoint") {
            found.report_unless(scene.excuse(|it| it.has_damaged_checkpoint()), INFO.name, |_| {
                let name = file.rsplit('/').next().unwrap_or_default();
                let headline =
                    format!("{} cannot read {name}, and takes its log directory offline", scene.node);
                Violation::new(Finding::CheckpointUnreadable, headline).by(scene.node)
            });
        }
        let (_, settling_since) = scene.cluster.phase;
        let before = self.troubles.get(&scene.node).filter(|trouble| trouble.last >= settling_since);
        let times = before.map_or(0, |trouble| trouble.times) + 1;
        let trouble = DiskTrouble { last: scene.at, times, file: file.clone(), error: *error };
        self.troubles.insert(scene.node, trouble);
    }

    fn unsettled(&self, scene: Scene<'_>) -> Option<Unsettled> {
        let rejects = Some(Stop::Halted(HaltReason::SegmentsTooSmall));
        if let Some((node, _)) =
            scene.cluster.brokers().find(|(_, it)| it.process.ended == rejects && !it.serves())
        {
            let headline = format!("{node} halts after each start: a topic has a segment.bytes below 1 MiB");
            return Some(Violation::new(Finding::SegmentsTooSmall, headline).by(node));
        }
        let (_, settling_since) = scene.cluster.phase;
        let (node, trouble) = self
            .troubles
            .iter()
            .find(|(_, trouble)| trouble.last >= settling_since && scene.at.since(trouble.last) < HEALTHY)?;
        let DiskTrouble { last, times, file, error } = trouble;
        let violation =
            Violation::new(Finding::DiskFailsAfterEachStart, format!("{node} halts after each start"));
        let line = format!("{file}: {error}, {times} times since faults are over, last at {last}s");
        Some(violation.because(format!("{error} on its disk")).by(*node).line(Label::File, line))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        disk::DiskError,
        event::{Event, HaltReason},
    };
    use trial_trace::world_event::{Phase, Stop};

    use super::INFO;
    use crate::testing::*;

    fn fails(bench: &mut Bench) {
        let file = "orders-0/00000000000000000000.log".into();
        bench.say(b(1), Event::DiskFailed { file, error: DiskError::Full });
        bench.stop(b(1), Stop::Halted(HaltReason::DiskFailed)).start(b(1));
    }

    #[test]
    fn a_broker_whose_disk_is_full_after_every_start_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.phase(Phase::Settle);
        fails(&mut bench);
        fails(&mut bench);
        assert_eq!(bench.unsettled().len(), 1);
        bench.finish();
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_broker_that_recovers_is_healthy_after_a_while() {
        let mut bench = Bench::of(INFO.name).begun();
        fails(&mut bench);
        bench.phase(Phase::Settle);
        assert!(bench.unsettled().is_empty(), "disk errors before the end of faults do not count");
        fails(&mut bench);
        assert_eq!(bench.unsettled().len(), 1);
        bench.wait(6).finish();
        assert_eq!(bench.fired(), 0);
    }
}
