//! Do all replicas return to the ISR? (`L-isr`)

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind},
    protocol::{ApiKey, ErrorCode},
    units::{NodeId, NodeSet, TopicPartition},
};

use super::{
    Check, Finding, Found, Hears, Label, Mistake, Scene, Violation, Wait, declare,
    partitions_have_leaders::is_led,
};

declare! {
    liveness(isr_is_full, "L-isr");
    about "Every unfenced replica of a partition with a leader returns to the ISR.";
    needs [ThrottleLines];
    judged_by Check: IsrIsFull::default();
    leads_to [];
    finds ReplicaStaysOutOfSync "of {partition} serve and are not in its ISR" ["outside" "leader" "since"];
}

#[derive(Default)]
struct IsrIsFull {
    /// The error of each follower's last fetch, if that was refused.
    refused: BTreeMap<(TopicPartition, NodeId), ErrorCode>,
}

impl Check for IsrIsFull {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::FetchRefused, EventKind::ReadServed], ..Hears::default() }
    }

    fn after(&mut self, _: Scene<'_>, event: &Event, _: &mut Found) {
        match event {
            Event::FetchRefused { partition, reader, error } => {
                self.refused.insert((*partition, *reader), *error);
            }
            Event::ReadServed { partition, reader, replica: true, .. } => {
                self.refused.remove(&(*partition, *reader));
            }
            _ => {}
        }
    }

    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        scene.cluster.partitions.iter().filter(|partition| !partition.deleted).find_map(|partition| {
            let state = partition.truth.as_ref().filter(|_| is_led(scene, partition))?;
            let stays = |node: &NodeId| {
                let leaving = scene.cluster.broker(*node).is_some_and(|broker| broker.leaving);
                let refused = self.refused.get(&(partition.id, *node));
                scene.cluster.serves_replica(*node, partition.id)
                    && !leaving
                    && !scene.waits_at_damage(partition, *node)
                    && !scene.has_failed_follower(partition, *node)
                    && !refused.is_some_and(|error| scene.may_name_unknown_epoch(partition, *node, *error))
                    && !state.leader.is_some_and(|leader| scene.has_old_broker_list(leader, *node))
                    && !state.leader.is_some_and(|leader| scene.rejects_followers(leader))
                    && !state.isr.contains(*node)
            };
            let out: NodeSet = state.replicas.iter().copied().filter(stays).collect();
            if out.is_empty() || scene.is_copied_slowly(partition.id) || scene.is_stranded(partition) {
                return None;
            }
            let views = out.iter().filter_map(|node| {
                let replica = partition.replica(node)?;
                let role = replica.role.map_or("idle", |_| "follows");
                Some(format!("{node} {role} in epoch {}, log ends at {}", replica.epoch, replica.end))
            });
            let leader =
                state.leader.and_then(|leader| partition.replica(leader)).map_or(0, |leader| leader.end.0);
            let (first, head) = (out.iter().next()?, state.leader?);
            // A follower that has caught up waits for its leader, and the leader for the controller.
            let wait = match partition
                .replica(first)
                .is_some_and(|it| it.epoch == state.leader_epoch && it.end >= partition.high_watermark)
            {
                true => Wait {
                    silent: Some(Mistake::NeverProposedAgain),
                    ..Wait::of(head, scene.controller(), &[ApiKey::AlterPartition])
                },
                false => Wait {
                    silent: Some(Mistake::StoppedFetching),
                    unused: Some(Mistake::DroppedFetchedBatch),
                    ..Wait::of(first, Some(head), &[ApiKey::Fetch])
                },
            };
            Some(
                Violation::new(
                    Finding::ReplicaStaysOutOfSync,
                    format!(
                        "brokers {out} have running replicas of {} outside its ISR {}",
                        scene.cluster.called(partition.id),
                        state.isr
                    ),
                )
                .naming(out.iter())
                .in_partition(partition.id)
                .waiting(wait.about(partition.id))
                .line(Label::Outside, views.collect::<Vec<_>>().join(", "))
                .line(Label::Leader, format!("epoch {}, log ends at {leader}", state.leader_epoch))
                .line(
                    Label::Since,
                    format!("{}s the ISR is {} elr {}", partition.truth_since, state.isr, state.elr),
                ),
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::ErrorCode;
    use trial_trace::world_event::{Phase, Stop};

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_replica_that_stays_out_of_the_isr_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.phase(Phase::Settle);
        assert!(bench.unsettled().is_empty());
        bench.shrink(1, 1, &[1, 2]).finish();
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn an_isr_that_was_full_a_moment_ago_is_not_blamed_for_a_longer_failure() {
        for (seconds, fired) in [(1, 0), (10, 1)] {
            let both = [INFO.name, "clients_recover"].map(String::from);
            let mut bench = Bench::with(INFO.name, |setup| setup.only = Some(both.into())).begun();
            bench.phase(Phase::Settle).send(P1, 1).say(P1, failed(ErrorCode::OutOfOrderSequenceNumber));
            bench.looks().shrink(1, 1, &[1, 2]).wait(seconds).looks().finish();
            assert_eq!(bench.fired(), fired, "the ISR has shrunk {seconds} s before the end");
        }
    }

    #[test]
    fn a_dead_replica_is_not_expected() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.phase(Phase::Settle).stop(b(3), Stop::Crash).shrink(1, 1, &[1, 2]).finish();
        assert_eq!(bench.fired(), 0);
    }
}
