//! Does the work of every operator end? (`L-operator`)

use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::NodeId,
};
use trial_trace::world_event::WorldEvent;

use super::{
    Check, Coordination, Finding, Found, Hears, Label, Scene, Unsettled, Violation, declare,
    reassignments_end::can_end,
};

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
        let moves_end = || {
            scene.cluster.partitions.iter().all(|it| it.deleted || can_end(scene, it))
                && !scene.ends_during_moves()
        };
        // A change of the voters waits for no replica.
        let changes_voters = |what: &str| !what.starts_with("move ") && what.contains(" voter");
        let (node, what, since) = self.open.iter().find(|it| changes_voters(&it.1) || moves_end())?;
        let violation =
            Violation::new(Finding::WorkNeverEnds, format!("an operator has not finished: {what}"));
        Some(violation.by(*node).line(Label::Since, format!("{since}s")))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::procedure::{MoveGoal, MovePlan, Procedure, VoterChange};
    use trial_trace::world_event::Phase;

    use super::*;
    use crate::testing::*;

    #[test]
    fn a_cluster_rests_when_the_work_is_done() {
        let (mut bench, what) = (Bench::of(INFO.name), || "spread".to_string());
        bench.say(P1, Event::AdminStep { what: what(), step: "begins".into() }).phase(Phase::Settle);
        assert_eq!(bench.unsettled().len(), 1);
        assert_eq!(bench.say(P1, Event::AdminDone { what: what(), error: None }).unsettled().len(), 0);
    }

    #[test]
    fn a_late_move_holds_up_no_change_of_the_voters() {
        let spread = Procedure::Move(MovePlan { goal: MoveGoal::Even, batch: 1, throttle: None });
        let changes = [VoterChange::Add, VoterChange::Remove, VoterChange::Replace];
        let changes = changes.map(|it| (Procedure::ChangeVoter(c(2), it), 1));
        for (work, fired) in changes.into_iter().chain([(spread, 0)]) {
            let mut bench = Bench::of(INFO.name).begun();
            bench.say(P1, Event::AdminStep { what: work.in_words(), step: "begins".into() });
            bench.phase(Phase::Settle).wait(1).moves(&[3], &[1]).finish();
            assert_eq!(bench.fired(), fired, "{work:?}");
        }
    }
}
