//! Does a quorum epoch have at most one leader? (`WB-Raft-ES`)

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind, QuorumRole},
    units::{LeaderEpoch, NodeId, NodeSet},
};
use trial_trace::world_event::WorldEvent;

use super::{Check, Cited, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(single_controller_per_epoch, "WB-Raft-ES");
    about "A quorum epoch has at most one leader, and no voter votes twice in an epoch.";
    judged_by Check: SingleControllerPerEpoch::default();
    leads_to [epoch_and_offset_name_one_record committed_metadata_is_durable controller_state_is_valid];
    relies_on Nothing;
    finds TwoQuorumLeaders "quorum epoch has two leaders" ["epoch" "one" "another" "voted twice"];
    finds VotesTwice "{node} votes twice in quorum epoch" ["epoch" "one" "another" "voted twice"]
        as VotedTwice but "it had voted for another candidate";
}

/// The leader of each epoch with the first node that named it, every vote, and the voters that lost their disk.
#[derive(Default)]
struct SingleControllerPerEpoch {
    leaders: BTreeMap<LeaderEpoch, (NodeId, NodeId)>,
    votes: BTreeMap<(LeaderEpoch, NodeId), NodeId>,
    lost: NodeSet,
}

impl Check for SingleControllerPerEpoch {
    fn hears(&self) -> Hears {
        Hears {
            after: &[
                EventKind::QuorumRoleChanged,
                EventKind::QuorumLeaderElected,
                EventKind::QuorumVoted,
                EventKind::ControllerActivated,
            ],
            ..Hears::default()
        }
    }

    fn world(&mut self, _scene: Scene<'_>, event: &WorldEvent, _found: &mut Found) {
        if let WorldEvent::NodeStopped { node, lost_disk: true, .. } = event {
            self.lost.insert(*node);
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        match *event {
            Event::QuorumRoleChanged { role, epoch, leader } => {
                if let Some(leader) = leader.filter(|_| role != QuorumRole::Candidate) {
                    self.claim(scene, epoch, leader, found);
                }
            }
            Event::QuorumLeaderElected { epoch, .. } | Event::ControllerActivated { epoch, .. } => {
                self.claim(scene, epoch, scene.node, found);
            }
            Event::QuorumVoted { epoch, candidate } => self.voted(scene, epoch, candidate, found),
            _ => {}
        }
    }
}

impl SingleControllerPerEpoch {
    fn claim(&mut self, scene: Scene<'_>, epoch: LeaderEpoch, leader: NodeId, found: &mut Found) {
        let (first, by) = *self.leaders.entry(epoch).or_insert((leader, scene.node));
        if self.leaders.len() > 4_096 {
            self.leaders.pop_first();
        }
        if first == leader {
            return;
        }
        let votes = |of: NodeId| {
            let elected =
                scene.cluster.quorum.elections.iter().find(|(known, who, ..)| (*known, *who) == (epoch, of));
            elected.map_or(NodeSet::new(), |(_, _, votes, _)| votes.clone())
        };
        let (one, another) = (votes(first), votes(leader));
        let both: NodeSet = one.iter().filter(|voter| another.contains(*voter)).collect();
        if !both.is_empty() && both.is_subset(&self.lost) {
            return;
        }
        let node = scene.node;
        found.report(INFO.name, |n| {
            Violation::new(Finding::TwoQuorumLeaders, format!("quorum epoch {epoch} has two leaders"))
                .line(Label::Epoch, epoch.to_string())
                .line(
                    Label::One,
                    format!("{} elected by {one}, according to {}", Name(n, first), Name(n, by)),
                )
                .line(
                    Label::Another,
                    format!("{} elected by {another}, according to {}", Name(n, leader), Name(n, node)),
                )
                .line(Label::VotedTwice, both.to_string())
        });
    }

    fn voted(&mut self, scene: Scene<'_>, epoch: LeaderEpoch, candidate: NodeId, found: &mut Found) {
        let node = scene.node;
        let first = *self.votes.entry((epoch, node)).or_insert(candidate);
        if self.votes.len() > 16_384 {
            self.votes.pop_first();
        }
        if first == candidate || self.lost.contains(node) {
            return;
        }
        found.report(INFO.name, |n| {
            Violation::new(
                Finding::VotesTwice,
                format!("{} votes twice in quorum epoch {epoch}", Name(n, node)),
            )
            .by(node)
            .against(Cited::last(&[EventKind::QuorumVoted]).by(node))
            .line(Label::Epoch, epoch.to_string())
            .line(Label::One, Name(n, first).to_string())
            .line(Label::Another, Name(n, candidate).to_string())
            .line(Label::Voter, Name(n, node).to_string())
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, QuorumRole},
        units::LeaderEpoch,
    };

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn two_leaders_of_one_epoch_are_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.role(2, QuorumRole::Leader, 1, Some(2));
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_voter_that_votes_twice_is_reported() {
        let mut bench = Bench::of(INFO.name);
        let vote = |nth, epoch| Event::QuorumVoted { epoch: LeaderEpoch(epoch), candidate: c(nth) };
        bench.say(c(3), vote(1, 5)).say(c(3), vote(2, 6)).say(c(3), vote(2, 6));
        assert_eq!(bench.fired(), 0);
        bench.say(c(3), vote(1, 6));
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn one_leader_per_epoch_passes() {
        let mut bench = Bench::of(INFO.name);
        bench.quorum(2, 2).role(1, QuorumRole::Follower, 2, Some(2)).quorum(1, 3);
        assert_eq!(bench.fired(), 0);
    }
}
