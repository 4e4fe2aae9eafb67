//! Does the quorum leader become the active controller? (`L-controller`)

use super::{Check, Finding, Label, Scene, Violation, declare, quorum_elects_leader::can_elect};

declare! {
    liveness(controller_is_active, "L-controller");
    about "The quorum leader becomes the active controller. With ZooKeeper, a broker does.";
    judged_by Check: ControllerIsActive;
    leads_to [];
    relies_on Nothing;
    finds NoActiveController "no controller is active" ["quorum"]
        as Noticed at [QuorumLeaderElected ControllerResigned ControllerActivated]
        but "no controller became active";
}

struct ControllerIsActive;

impl Check for ControllerIsActive {
    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        if scene.setup.has_zookeeper() {
            return on_zookeeper(scene);
        }
        let leader = scene.cluster.quorum.leader();
        if !can_elect(scene) || leader.is_some_and(|leader| leader.active == Some(leader.epoch)) {
            return None;
        }
        let who = leader
            .map_or("no leader".into(), |leader| format!("{} leads epoch {}", leader.node, leader.epoch));
        Some(
            Violation::new(Finding::NoActiveController, "no controller is active")
                .naming(leader.map(|leader| leader.node))
                .line(Label::Quorum, who),
        )
    }
}

/// A controller whose session is closed can decide nothing, whether it knows that or not.
fn on_zookeeper(scene: Scene<'_>) -> Option<Violation> {
    let ensemble = &scene.cluster.ensemble;
    let controller = ensemble.controller.map(|(node, _)| node);
    let has_candidate = scene.cluster.brokers().any(|(_, broker)| broker.process.is_running());
    if !can_elect(scene) || !has_candidate || controller.is_some_and(|node| ensemble.has_session(node)) {
        return None;
    }
    let who = controller.map_or("no broker acts as it".into(), |node| format!("{node} has lost its session"));
    Some(
        Violation::new(Finding::NoActiveController, "no controller is active")
            .naming(controller)
            .line(Label::Controller, who),
    )
}

#[cfg(test)]
mod tests {
    use trial_model::{event::Event, units::LeaderEpoch};
    use trial_trace::world_event::Phase;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_leader_that_resigned_as_controller_is_not_at_rest() {
        let mut bench = Bench::of(INFO.name);
        bench.phase(Phase::Settle);
        assert!(bench.unsettled().is_empty());
        bench.say(c(1), Event::ControllerResigned { epoch: LeaderEpoch(1) }).finish();
        assert_eq!(bench.fired(), 1);
    }
}
