//! Do the voters agree on a leader again? (`L-raft-leader`)

use trial_model::protocol::ApiKey;

use super::{Check, Coordination, Finding, Label, Scene, Violation, Wait, declare};

declare! {
    liveness(quorum_elects_leader, "L-raft-leader").only_under(Coordination::KRaft);
    about "While a majority of the voters is running, they elect a leader that a majority follows.";
    judged_by Check: QuorumElectsLeader;
    leads_to [];
    relies_on Nothing;
    finds NoQuorumLeader "no voter leads with a majority" ["voters" "since"];
}

struct QuorumElectsLeader;

/// Whether enough voters run to elect a leader.
pub(crate) fn can_elect(scene: Scene<'_>) -> bool {
    scene.cluster.quorum.can_elect()
}

impl Check for QuorumElectsLeader {
    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        let quorum = &scene.cluster.quorum;
        if !can_elect(scene) || quorum.leader().is_some() {
            return None;
        }
        let views = quorum.voters.iter().map(|voter| {
            let state = if voter.process.alive { voter.role.to_string() } else { "stopped".into() };
            let leader = voter.leader.map_or("none".into(), |leader| leader.to_string());
            format!("{} {state} epoch {} leader {leader}", voter.node, voter.epoch)
        });
        Some(
            Violation::new(Finding::NoQuorumLeader, "the quorum has no leader that a majority follows")
                .naming(quorum.voters.iter().map(|voter| voter.node))
                .waiting(
                    quorum
                        .voters
                        .iter()
                        .find(|it| it.process.is_running())
                        .map(|it| Wait::of(it.node, None, &[ApiKey::Vote])),
                )
                .line(Label::Voters, views.collect::<Vec<_>>().join(", "))
                .line(Label::Since, format!("{}s, the last disturbance", scene.cluster.disturbed)),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::QuorumRole;
    use trial_trace::world_event::{Phase, Stop};

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_quorum_without_leader_is_not_at_rest() {
        let mut bench = Bench::of(INFO.name);
        bench.phase(Phase::Settle);
        assert!(bench.unsettled().is_empty());
        bench.role(1, QuorumRole::Resigned, 1, None);
        assert_eq!(bench.unsettled().len(), 1);
        bench.finish();
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn without_a_majority_no_leader_is_expected() {
        let mut bench = Bench::of(INFO.name);
        bench.phase(Phase::Settle).stop(c(1), Stop::Crash).stop(c(2), Stop::Crash).finish();
        assert_eq!(bench.fired(), 0);
    }
}
