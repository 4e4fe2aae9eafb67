//! Does the work of every operator end? (`L-operator`)

use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::NodeId,
};

use super::{
    Check, Coordination, Finding, Found, Hears, Label, Scene, Unsettled, Violation, declare,
    reassignments_end::can_end,
};
use crate::trace::world_event::WorldEvent;

declare! {
    liveness(operators_finish, "L-operator").only_under(Coordination::KRaft).waiting_for_clients();
    about "Work that takes an operator several requests, such as moving everything off a broker, succeeds or fails in the end.";
    judged_by Check: OperatorsFinish::default();
    leads_to [];
    finds WorkNeverEnds "{node} never finishes its work";
}

/// The work that has not ended: the operator, what it wants, and when it began.
#[derive(Default)]
struct OperatorsFinish {
    open: Vec<(NodeId, String, Instant)>,
}

impl Check for OperatorsFinish {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::AdminStep, EventKind::AdminDone], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, _found: &mut Found) {
        match event {
            Event::AdminStep { what, step } if step == "begins" => {
                self.open.push((scene.node, what.clone(), scene.at))
            }
            Event::AdminDone { what, .. } => {
                let nth = self.open.iter().position(|it| (it.0, &it.1) == (scene.node, what));
                nth.map(|nth| self.open.remove(nth));
            }
            _ => {}
        }
    }

    fn world(&mut self, _scene: Scene<'_>, event: &WorldEvent, _found: &mut Found) {
        // The last step of a process comes after its end.
        if let WorldEvent::NodeStopped { node, .. } | WorldEvent::NodeStarted { node } = event {
            self.open.retain(|it| it.0 != *node);
        }
    }

    fn unsettled(&self, scene: Scene<'_>) -> Option<Unsettled> {
        let (node, what, since) = self.open.first()?;
        let violation =
            Violation::new(Finding::WorkNeverEnds, format!("an operator has not finished: {what}"));
        let may_end = scene.cluster.partitions.iter().all(|it| it.deleted || can_end(scene, it))
            && !scene.ends_during_moves();
        may_end.then(|| violation.by(*node).line(Label::Since, format!("{since}s")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{judge::testing::*, trace::world_event::Phase};

    #[test]
    fn a_cluster_rests_when_the_work_is_done() {
        let (mut bench, what) = (Bench::of(INFO.name), || "spread".to_string());
        bench.say(P1, Event::AdminStep { what: what(), step: "begins".into() }).phase(Phase::Settle);
        assert_eq!(bench.unsettled().len(), 1);
        assert_eq!(bench.say(P1, Event::AdminDone { what: what(), error: None }).unsettled().len(), 0);
    }
}
