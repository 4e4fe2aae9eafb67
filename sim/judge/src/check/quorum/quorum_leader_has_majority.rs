//! Does a quorum leader without a majority step down? (`WB-Raft-Lease`)

use trial_model::{
    event::{Event, EventKind, QuorumRole},
    time::Instant,
    units::{LeaderEpoch, NodeId},
};

use super::{Check, Coordination, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(quorum_leader_has_majority, "WB-Raft-Lease").only_under(Coordination::KRaft);
    about "A quorum leader steps down when no majority has fetched from it for the check-quorum time. The only voter never does.";
    judged_by Check: QuorumLeaderHasMajority::default();
    leads_to [];
    relies_on Nothing;
    finds QuorumLeaderAlone "{node} leads the quorum although no majority follows it"
        ["leader" "alone" "voters"] as Noticed at [QuorumLeaderElected]
        but "it must resign without a majority";
    finds OnlyVoterResigns "{node} resigns although it is the only voter" as ResignedAlone at [QuorumResigned]
        but "it is a majority by itself";
}

/// The leaders without a majority, and since when.
#[derive(Default)]
struct QuorumLeaderHasMajority {
    lonely: Vec<(NodeId, LeaderEpoch, Instant)>,
    /// The only voter that has resigned, with the number of its process. That is right only before a shutdown.
    resigned: Option<(NodeId, u32)>,
    /// The last leader, with the number of its process. Its next process begins as resigned, and that is right.
    led: Option<(NodeId, u32)>,
}

impl Check for QuorumLeaderHasMajority {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::QuorumRoleChanged], ticks: true, ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let (node, quorum) = (scene.node, &scene.cluster.quorum);
        let (Event::QuorumRoleChanged { role, epoch, .. }, Some(voter)) = (event, quorum.voter(node)) else {
            return;
        };
        let process = Some((node, voter.process.lives));
        match role {
            QuorumRole::Resigned if quorum.members_for(node).iter().eq([node]) && self.led == process => {
                self.resigned = process;
            }
            QuorumRole::Leader if self.resigned == process => found.report(INFO.name, |n| {
                let what = format!("{} has resigned although it is the only voter", Name(n, node));
                Violation::new(Finding::OnlyVoterResigns, what)
                    .by(node)
                    .line(Label::Leader, format!("again in epoch {epoch}"))
            }),
            _ => {}
        }
        if *role == QuorumRole::Leader {
            self.led = process;
        }
    }

    fn tick(&mut self, scene: Scene<'_>, found: &mut Found) {
        let quorum = &scene.cluster.quorum;
        for voter in &quorum.voters {
            let known = self.lonely.iter().position(|(node, ..)| *node == voter.node);
            let lonely = voter.process.is_running() && quorum.leads(voter) && !quorum.is_followed(voter);
            if !lonely {
                known.map(|at| self.lonely.swap_remove(at));
                continue;
            }
            let Some(at) = known.filter(|at| self.lonely[*at].1 == voter.epoch) else {
                known.map(|at| self.lonely.swap_remove(at));
                self.lonely.push((voter.node, voter.epoch, scene.at));
                continue;
            };
            let since = self.lonely[at].2;
            let counts_from = since.max(scene.cluster.clocks.caught_up(voter.node));
            if scene.at.since(counts_from) <= scene.setup.patience.check_quorum {
                continue;
            }
            self.lonely[at].2 = Instant::FOREVER;
            found.report(INFO.name, |n| {
                let views = quorum.voters.iter().map(|other| {
                    let state = if other.process.alive { other.role.to_string() } else { "stopped".into() };
                    format!("{} {state} epoch {}", Name(n, other.node), other.epoch)
                });
                Violation::new(
                    Finding::QuorumLeaderAlone,
                    format!("{} leads the quorum although no majority follows it", Name(n, voter.node)),
                )
                .by(voter.node)
                .line(Label::Leader, format!("{} in epoch {}", Name(n, voter.node), voter.epoch))
                .line(Label::Alone, format!("since {since}s"))
                .line(Label::Voters, views.collect::<Vec<_>>().join(", "))
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::QuorumRole;
    use trial_trace::world_event::Stop;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_leader_without_a_majority_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.stop(c(2), Stop::Crash).stop(c(3), Stop::Crash).wait(9);
        assert_eq!(bench.fired(), 0, "the leader may not know yet");
        bench.wait(4);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_leader_with_a_majority_or_that_steps_down_passes() {
        let mut bench = Bench::of(INFO.name);
        bench.stop(c(2), Stop::Crash).wait(60).stop(c(3), Stop::Crash).wait(3);
        bench.role(1, QuorumRole::Resigned, 1, None).wait(60);
        assert_eq!(bench.fired(), 0);
    }
}
