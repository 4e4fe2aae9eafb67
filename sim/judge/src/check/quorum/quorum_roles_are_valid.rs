//! Does every member of the quorum have a valid role? (`WB-Raft-Roles`)

use trial_model::{
    event::{Event, EventKind, QuorumRole},
    units::{LeaderEpoch, NodeId, NodeRole},
};

use super::{Check, Coordination, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(quorum_roles_are_valid, "WB-Raft-Roles").only_under(Coordination::KRaft);
    about "Only voters become candidates, only candidates with a majority of votes become leader, no member goes back to an older epoch, and a restarted leader knows that it has led.";
    judged_by Check: QuorumRolesAreValid::default();
    leads_to [requests_time_out single_controller_per_epoch committed_metadata_is_durable quorum_leader_has_majority];
    relies_on Nothing;
    finds LeaderForgetsItsEpoch "{node} has forgotten that it led its epoch";
    finds ObserverStands "{node} plays a part in the quorum that it may not: an observer becomes {detail}"
        ["before" "event" "wrong"] as CampaignedAsObserver but "it is no voter";
    finds QuorumEpochGoesBack "{node} plays a part in the quorum that it may not: it goes back to epoch"
        ["before" "event" "wrong"];
    finds LeaderKnowsOtherLeader
        "{node} plays a part in the quorum that it may not: it leads and knows another leader"
        ["before" "event" "wrong"];
    finds FollowsNoLeader "{node} plays a part in the quorum that it may not: it follows nobody, or itself"
        ["before" "event" "wrong"];
    finds LeaderWasNoCandidate
        "{node} plays a part in the quorum that it may not: it leads and was no candidate"
        ["before" "event" "wrong"] as LedWithoutElection but "it was not elected since its restart";
    finds ElectedByMinority "{node} plays a part in the quorum that it may not: it is elected by"
        ["before" "event" "wrong"];
}

#[derive(Default)]
struct QuorumRolesAreValid {
    /// The controllers whose last role was leader, each with its epoch and the number of its process.
    leaders: Vec<(NodeId, LeaderEpoch, u32)>,
}

impl Check for QuorumRolesAreValid {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::QuorumRoleChanged, EventKind::QuorumLeaderElected], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Some((finding, wrong)) = self.forgotten(scene, event).or_else(|| wrong(scene, event)) else {
            return;
        };
        let role = match event {
            Event::QuorumRoleChanged { role, .. } => role.to_string(),
            _ => String::new(),
        };
        let node = scene.node;
        found.report(INFO.name, |n| {
            let before = scene.cluster.quorum.voter(node);
            Violation::new(finding, format!("{} has an invalid role in the quorum", Name(n, node)))
                .because(&*wrong)
                .by(node)
                .told(
                    if role.is_empty() { String::new() } else { format!("became {role} in the quorum") },
                    "",
                )
                .detailed(role)
                .line(
                    Label::Before,
                    before.map_or("observer".into(), |voter| {
                        format!("{} in epoch {}", voter.role, voter.epoch)
                    }),
                )
                .line(Label::Event, event.show(n).to_string())
                .line(Label::Wrong, wrong)
        });
    }
}

impl QuorumRolesAreValid {
    /// A restarted leader begins as resigned in Kafka's `QuorumState.initialize`. Unattached, it would vote a second time.
    fn forgotten(&mut self, scene: Scene<'_>, event: &Event) -> Option<(Finding, String)> {
        let Event::QuorumRoleChanged { role, epoch, .. } = *event else { return None };
        let (node, quorum) = (scene.node, &scene.cluster.quorum);
        let voter = quorum.voter(node)?;
        let led = self.leaders.iter().position(|it| it.0 == node).map(|at| self.leaders.swap_remove(at));
        if role == QuorumRole::Leader {
            self.leaders.push((node, epoch, voter.process.lives));
        }
        // An only voter elects itself at once. If the voters can change, it may have become the only one.
        let has_rivals = voter.known.is_none() && quorum.voters.len() > 1;
        let is_back = led.is_some_and(|(_, led, life)| led == epoch && life < voter.process.lives);
        (role == QuorumRole::Unattached && is_back && has_rivals)
            .then(|| (Finding::LeaderForgetsItsEpoch, format!("it has forgotten that it led epoch {epoch}")))
    }
}

fn wrong(scene: Scene<'_>, event: &Event) -> Option<(Finding, String)> {
    let (node, quorum) = (scene.node, &scene.cluster.quorum);
    let before = quorum.voter(node);
    match event {
        Event::QuorumRoleChanged { role, epoch, leader } => {
            let stands = !matches!(role, QuorumRole::Unattached | QuorumRole::Follower);
            if stands && node.role() != NodeRole::Controller {
                return Some((Finding::ObserverStands, format!("an observer becomes {role}")));
            }
            if before.is_some_and(|before| before.epoch > *epoch) {
                return Some((Finding::QuorumEpochGoesBack, format!("it goes back to epoch {epoch}")));
            }
            match role {
                QuorumRole::Leader if *leader != Some(node) => {
                    Some((Finding::LeaderKnowsOtherLeader, "it leads but names another leader".into()))
                }
                QuorumRole::Follower if leader.is_none_or(|leader| leader == node) => {
                    Some((Finding::FollowsNoLeader, "it is a follower without a leader, or of itself".into()))
                }
                QuorumRole::Leader => {
                    let stood = before.is_none_or(|before| {
                        matches!(before.role, QuorumRole::Candidate | QuorumRole::Leader)
                            && before.epoch == *epoch
                    });
                    (!stood && quorum.members_for(node).len() > 1)
                        .then(|| (Finding::LeaderWasNoCandidate, "it leads but was no candidate".into()))
                }
                _ => None,
            }
        }
        Event::QuorumLeaderElected { votes, .. } => {
            let voters = quorum.members_for(node);
            let enough = votes.len() > voters.len() / 2 && votes.is_subset(&voters);
            (!enough).then(|| {
                (
                    Finding::ElectedByMinority,
                    format!("it is elected by {votes}, which is no majority of the voters"),
                )
            })
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, QuorumRole},
        units::{LeaderEpoch, Offset},
    };
    use trial_trace::world_event::Stop;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_leader_that_resumes_after_a_restart_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.stop(c(1), Stop::Crash).start(c(1)).role(1, QuorumRole::Leader, 1, Some(1));
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_restarted_leader_knows_that_it_has_led() {
        for (role, fired) in [(QuorumRole::Resigned, 0), (QuorumRole::Unattached, 1)] {
            let mut bench = Bench::of(INFO.name);
            bench.stop(c(1), Stop::Crash).start(c(1)).role(1, role, 1, None);
            assert_eq!(bench.fired(), fired, "{role}");
        }
    }

    #[test]
    fn an_observer_that_becomes_candidate_is_reported() {
        let mut bench = Bench::of(INFO.name);
        let epoch = LeaderEpoch(2);
        bench.say(b(1), Event::QuorumRoleChanged { role: QuorumRole::Candidate, epoch, leader: None });
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_regular_election_passes() {
        let mut bench = Bench::of(INFO.name);
        bench.role(2, QuorumRole::Prospective, 1, None).quorum(2, 2);
        bench.role(1, QuorumRole::Unattached, 3, None).role(1, QuorumRole::Resigned, 3, None);
        assert_eq!(bench.fired(), 0);
        let epoch = LeaderEpoch(4);
        bench.say(c(1), Event::QuorumLeaderElected { epoch, votes: voters(&[1]), log_end: Offset(0) });
        assert_eq!(bench.fired(), 1);
    }
}
