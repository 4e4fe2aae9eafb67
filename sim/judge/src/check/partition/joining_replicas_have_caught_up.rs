//! Does a leader propose only followers for the ISR that have the records of earlier epochs? (`WB-IsrJoin`)
//!
//! A new leader may not know the last high watermark of the one before. So Kafka's `Partition.isFollowerInSync` also asks
//! whether the follower has reached the start of the leader's epoch (KAFKA-7128).

use trial_model::event::{Event, EventKind};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(joining_replicas_have_caught_up, "WB-IsrJoin");
    about "A leader proposes a follower for the ISR only if its log reaches the start of the leader's epoch (KAFKA-7128).";
    judged_by Check: JoiningReplicasHaveCaughtUp;
    leads_to [candidates_have_all_committed];
    relies_on OwnTopic;
    finds ProposedLaggingReplica
        "{node} proposes a follower for the ISR of {partition} before it has caught up"
        as ProposedLaggingReplica;
}

struct JoiningReplicasHaveCaughtUp;

impl Check for JoiningReplicasHaveCaughtUp {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::IsrProposed], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::IsrProposed { partition: id, epoch, from, to, .. } = event else { return };
        let Some(partition) = scene.cluster.partition(*id).filter(|it| !it.deleted) else { return };
        let mut leaderships = partition.leaderships.iter().rev();
        let Some(led) = leaderships.find(|it| (it.node, it.epoch) == (scene.node, *epoch)) else { return };
        for replica in to.minus(from).iter().filter_map(|node| partition.replica(node)) {
            // The leader knows a follower by its last fetch. Since then it may have lost records, or truncated them.
            let has_changed = !replica.open || replica.epoch != *epoch || replica.lost_to.is_some();
            if has_changed || replica.opaque || replica.end >= led.log_end {
                continue;
            }
            found.report(INFO.name, |n| {
                let (leader, follower, of) = (Name(n, scene.node), Name(n, replica.node), Name(n, *id));
                Violation::new(
                    Finding::ProposedLaggingReplica,
                    format!("{leader} proposes {follower} for the ISR of {of} before it has caught up"),
                )
                .in_partition(*id)
                .by(scene.node)
                .told(
                    format!("proposed {follower} for the ISR of {of}"),
                    format!("its log ends at {}, but epoch {epoch} starts at {}", replica.end, led.log_end),
                )
                .line(Label::Leader, format!("its epoch {epoch} starts at {}", led.log_end))
                .line(Label::Replica, format!("the log of {follower} ends at {}", replica.end))
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::units::{LeaderEpoch, PartitionEpoch};

    use super::*;
    use crate::testing::*;

    /// Broker 2 takes over with one record, and proposes broker 3.
    fn fired(copied_by: &[u32]) -> u64 {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, copied_by).elect(2, 2, &[2]).leads(2, 2).follows(3, 2, 2);
        let (epoch, partition_epoch) = (LeaderEpoch(2), PartitionEpoch(2));
        let (from, to) = (set(&[2]), set(&[2, 3]));
        bench.say(b(2), Event::IsrProposed { partition: P, epoch, partition_epoch, from, to }).fired()
    }

    #[test]
    fn a_follower_needs_the_records_of_the_epoch_before() {
        assert_eq!((fired(&[2, 3]), fired(&[2])), (0, 1));
    }
}
