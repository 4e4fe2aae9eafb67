//! Does a leader send records only to followers of its own leader epoch? (`WB-Fencing`)
//!
//! Kafka's `Partition.checkCurrentLeaderEpoch` refuses a fetch of an older epoch with `FENCED_LEADER_EPOCH`, and one of a newer
//! epoch with `UNKNOWN_LEADER_EPOCH` (KIP-320). A follower compares its log with the leader's once in each epoch.

use trial_model::{
    event::{Event, EventKind},
    units::{LeaderEpoch, NodeId, TopicPartition},
};

use super::{Check, Cited, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(leaders_fence_followers, "WB-Fencing");
    about "A leader sends records only to a broker that has followed in its leader epoch (KIP-320).";
    judged_by Check: LeadersFenceFollowers::default();
    leads_to [no_truncation_below_high_watermark isr_members_agree];
    relies_on OwnTopic;
    finds ServedOtherEpoch "{node} sends records of {partition} to a follower of another leader epoch"
        as ServedOtherEpoch;
}

#[derive(Default)]
struct LeadersFenceFollowers {
    /// All epochs in which a replica has followed, the newest last. A fetch may arrive when its sender has moved on.
    followed: Lookup<(NodeId, TopicPartition), Vec<LeaderEpoch>>,
}

impl Check for LeadersFenceFollowers {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::FollowerStarted, EventKind::ReadServed], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let (id, reader, epoch) = match *event {
            Event::FollowerStarted { partition, epoch, .. } => {
                return self.followed.entry((scene.node, partition)).or_default().push(epoch);
            }
            Event::ReadServed { partition, reader, replica: true, epoch, .. } => (partition, reader, epoch),
            _ => return,
        };
        let Some(followed) = self.followed.get(&(reader, id)) else { return };
        let Some(last) = followed.last().filter(|_| !followed.iter().rev().any(|it| *it == epoch)) else {
            return;
        };
        found.report(INFO.name, |n| {
            let (leader, follower, of) = (Name(n, scene.node), Name(n, reader), Name(n, id));
            Violation::new(
                Finding::ServedOtherEpoch,
                format!("{leader} sends records of {of} to {follower}, which is in another leader epoch"),
            )
            .in_partition(id)
            .by(scene.node)
            .against(Cited::state_of(id))
            .told(
                format!("served a fetch of {follower} as leader of epoch {epoch}"),
                format!("{follower} follows in epoch {last}"),
            )
            .line(Label::Leader, format!("{leader} in epoch {epoch}"))
            .line(
                Label::Replica,
                format!("{follower} in epoch {last}; it has never followed in epoch {epoch}"),
            )
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::units::Offset;

    use super::*;
    use crate::testing::*;

    fn serves(bench: &mut Bench, epoch: u32) -> u64 {
        let (from, end, epoch) = (Offset(0), Offset(1), LeaderEpoch(epoch));
        let served =
            Event::ReadServed { partition: P, reader: b(2), replica: true, epoch, from, end, bound: end };
        bench.say(b(1), served).fired()
    }

    #[test]
    fn only_a_follower_of_the_same_epoch_gets_records() {
        let mut bench = Bench::of(INFO.name).begun();
        assert_eq!(serves(bench.follows(2, 3, 3), 1), 0, "the fetch was sent before the follower moved on");
        assert_eq!(serves(&mut bench, 2), 1);
    }
}
