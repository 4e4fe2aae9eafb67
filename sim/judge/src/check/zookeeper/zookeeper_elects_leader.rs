//! Does ZooKeeper serve its clients again? (`L-zab-leader`)

use super::{
    Check, Coordination, Finding, Label, Scene, Violation, declare, quorum_elects_leader::can_elect,
};

declare! {
    liveness(zookeeper_elects_leader, "L-zab-leader").only_under(Coordination::ZooKeeper);
    about "While a majority of ZooKeeper's servers is running, they elect a leader, and every running server follows it.";
    judged_by Check: ZooKeeperElectsLeader;
    leads_to [];
    finds NoZooKeeperLeader "ZooKeeper has no leader that a majority follows";
    finds ZooKeeperServerOutside "{node} does not follow ZooKeeper's leader";
}

struct ZooKeeperElectsLeader;

impl Check for ZooKeeperElectsLeader {
    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        let (ensemble, voters) = (&scene.cluster.ensemble, &scene.cluster.quorum.voters);
        let server = |node| ensemble.servers.get(&node).copied().unwrap_or_default();
        let mut running = voters.iter().filter(|it| it.process.is_running()).map(|it| it.node);
        let violation = match ensemble.leader(scene.cluster.quorum.majority()) {
            _ if !can_elect(scene) => return None,
            None => {
                Violation::new(Finding::NoZooKeeperLeader, "ZooKeeper has no leader that a majority follows")
            }
            leader => {
                let node = running.find(|node| server(*node).leader != leader)?;
                Violation::new(
                    Finding::ZooKeeperServerOutside,
                    format!("{node} does not follow ZooKeeper's leader"),
                )
                .by(node)
            }
        };
        let views = voters.iter().map(|voter| match server(voter.node) {
            it if voter.process.alive => format!("{} {} epoch {}", voter.node, it.role, it.epoch),
            _ => format!("{} stopped", voter.node),
        });
        Some(
            violation
                .naming(voters.iter().map(|voter| voter.node))
                .line(Label::Voters, views.collect::<Vec<_>>().join(", "))
                .line(Label::Since, format!("{}s, the last disturbance", scene.cluster.disturbed)),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::{Phase, Stop};

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn an_ensemble_without_leader_is_not_at_rest_if_it_has_a_majority() {
        let mut bench = Bench::on_zookeeper(INFO.name);
        assert!(bench.phase(Phase::Settle).unsettled().is_empty());
        assert_eq!(bench.stop(z(1), Stop::Crash).unsettled().len(), 1);
        assert!(bench.stop(z(2), Stop::Crash).unsettled().is_empty());
    }

    #[test]
    fn a_restarted_server_has_to_follow() {
        let mut bench = Bench::on_zookeeper(INFO.name);
        assert!(bench.phase(Phase::Settle).stop(z(3), Stop::Crash).unsettled().is_empty());
        assert_eq!(bench.start(z(3)).unsettled().len(), 1);
    }
}
