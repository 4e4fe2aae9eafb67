//! Does a partition have one leader in a leader epoch: the elected one? (`WB-OneLeader`)

use trial_model::{
    event::{Event, EventKind, ReplicaRole},
    units::{LeaderEpoch, NodeId, TopicPartition},
};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(single_leader_per_epoch, "WB-OneLeader");
    about "At most one broker leads a partition in an epoch: the one that the controller elected for it.";
    judged_by Check: SingleLeaderPerEpoch::default();
    leads_to [];
    relies_on OwnTopic;
    finds LeadsForeignEpoch "{node} leads {partition} in epoch, which is not its own"
        ["epoch" "one" "another" "elected"];
}

/// The leaders seen in the newest epochs of each partition.
#[derive(Default)]
struct SingleLeaderPerEpoch {
    leaders: Lookup<TopicPartition, Vec<(LeaderEpoch, NodeId)>>,
}

impl Check for SingleLeaderPerEpoch {
    fn hears(&self) -> Hears {
        Hears {
            after: &[EventKind::LeaderStarted, EventKind::Appended, EventKind::HighWatermarkAdvanced],
            ..Hears::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let (id, epoch) = match *event {
            Event::LeaderStarted { partition, epoch, .. } => (partition, epoch),
            Event::HighWatermarkAdvanced { partition, epoch, .. } => (partition, epoch),
            Event::Appended { partition, role: ReplicaRole::Leader, epoch, .. } => (partition, epoch),
            _ => return,
        };
        if id.is_metadata() {
            return;
        }
        let leaders = self.leaders.entry(id).or_default();
        let other = match leaders.iter().rev().find(|(known, _)| *known == epoch) {
            Some((_, other)) if *other == scene.node => return,
            Some((_, other)) => Some(*other),
            None => {
                leaders.push((epoch, scene.node));
                if leaders.len() > 32 {
                    leaders.remove(0);
                }
                None
            }
        };
        let elected = scene.cluster.partition(id).and_then(|partition| partition.election(epoch));
        if other.is_none() && elected.is_none_or(|elected| elected.leader == Some(scene.node)) {
            return;
        }
        let node = scene.node;
        found.report(INFO.name, |n| {
            let elected = elected.map_or("unknown".into(), |elected| Name(n, elected.leader).to_string());
            Violation::new(
                Finding::LeadsForeignEpoch,
                format!(
                    "{} leads {} in epoch {epoch}, which belongs to another leader",
                    Name(n, node),
                    Name(n, id)
                ),
            )
            .in_partition(id)
            .by(node)
            .line(Label::Epoch, epoch.to_string())
            .line(Label::One, other.map_or("no other leader seen".into(), |other| Name(n, other).to_string()))
            .line(Label::Another, Name(n, node).to_string())
            .line(Label::Elected, elected)
        });
    }
}

#[cfg(test)]
mod tests {
    use super::INFO;
    use crate::testing::*;

    #[test]
    fn two_leaders_in_one_epoch_are_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.append(b(2), Leader, 0, 1, 7);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn an_old_leader_may_continue_in_its_own_epoch() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.elect(2, 2, &[1, 2, 3]).leads(2, 2).append(b(1), Leader, 0, 1, 7).append(b(2), Leader, 0, 2, 8);
        bench.append(b(3), Follower, 0, 2, 8);
        assert_eq!(bench.fired(), 0);
    }
}
