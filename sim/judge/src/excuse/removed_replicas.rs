//! A reassignment removes a replica, and its broker stays in the ELR.

use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::{NodeSet, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, KafkaBug, OnKafka};
use crate::{
    findings::Finding,
    found::Found,
    scene::Scene,
    setup::JudgeSetup,
    state::{Lookup, Partition},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "removed_replicas",
    is_bug: true,
    lasts: true,
    happens: "a reassignment ends or is cancelled, and without the replicas that go the ISR is smaller than `min.insync.replicas`. Then the members of the ISR crash",
    then: "the brokers that went are still in the ELR, so the last known leader does not lead again. The partition has no leader until an unclean election, or until they crash, too. If such a broker gets the replica back, it may be elected with an empty log",
    ticket: "KIP-966",
    on_kafka: OnKafka::Seen("regressions/move-to-one-replica-then-a-crash"),
};

/// What the ELRs do not show of removed replicas.
#[derive(Default)]
pub(super) struct Removals {
    /// Whether an ELR has ever had a broker without a replica.
    pub(super) has_any: bool,
    /// The brokers whose replicas the last cancellation has removed.
    cancelled: Lookup<TopicPartition, NodeSet>,
    /// Since when partitions have no leader.
    leaderless_since: Lookup<TopicPartition, Instant>,
}

impl ExcuseState for Removals {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks {
            before: &[EventKind::LeaderElected, EventKind::IsrShrunk, EventKind::PartitionChanged],
            applying: &[
                EventKind::LeaderElected,
                EventKind::IsrShrunk,
                EventKind::IsrExpanded,
                EventKind::PartitionChanged,
                EventKind::ReplicasMoved,
            ],
            ..Hooks::default()
        }
    }

    fn before(&mut self, _: Scene<'_>, event: &Event) {
        if let Event::LeaderElected { state, .. }
        | Event::IsrShrunk { state, .. }
        | Event::PartitionChanged { state, .. } = event
        {
            self.has_any |= state.elr.iter().any(|it| !state.replicas.contains(&it));
        }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        if let Some((partition, state)) = scene.cluster.new_state(scene.node, event) {
            match state.leader {
                Some(_) => _ = self.leaderless_since.remove(&partition),
                None => _ = self.leaderless_since.entry(partition).or_insert(scene.at),
            }
        } else if let Event::ReplicasMoved { partition, moved, at, .. } = event
            && scene.cluster.is_news(scene.node, *at)
            && moved.adding.is_empty()
            && moved.removing.is_empty()
        {
            let moving = scene.cluster.partition(*partition).and_then(|it| it.moving.as_ref());
            let added = moving.iter().flat_map(|it| it.adding.iter());
            self.cancelled.insert(*partition, added.filter(|it| !moved.replicas.contains(it)).collect());
        }
    }
}

impl Scene<'_> {
    /// Whether a partition has no leader, and only brokers without its records in the ELR.
    pub(super) fn waits_for_removed_replica(&self, partition: &Partition) -> bool {
        !partition.removed.eligible.is_empty()
            && !partition.rules.stays_unclean()
            && !partition.deleted
            && self.state::<Removals>().leaderless_since.contains_key(&partition.id)
            && partition.candidates().next().is_none()
    }

    /// `orders-0 has no leader since 26.0s`, if that is so.
    pub(super) fn without_leader(&self, partition: &Partition) -> Option<String> {
        let since = *self.state::<Removals>().leaderless_since.get(&partition.id)?;
        Some(format!("{} has no leader since {since}s, and will get none", self.cluster.called(partition.id)))
    }

    pub(super) fn removed_replica_of(&self, partition: &Partition) -> Option<KafkaBug> {
        let broker =
            partition.removed.eligible.iter().next().filter(|_| self.waits_for_removed_replica(partition))?;
        let is_seen =
            self.state::<Removals>().cancelled.get(&partition.id).is_some_and(|it| it.contains(broker));
        let by = if is_seen { "a cancelled move" } else { "a move" };
        Some(KafkaBug {
            finding: Finding::KafkaElectsNoLeader,
            partition: partition.id,
            offset: None,
            what: self.without_leader(partition)?,
            why: format!(
                "{by} took the replica from {broker}, and left it in the ELR. The last known leader may lead only if the ELR is empty. An unclean election ends the wait"
            ),
            is_seen,
        })
    }

    pub(super) fn removed_leader_of(&self, partition: &Partition) -> Option<KafkaBug> {
        let broker = partition.removed.elected?;
        let loss = partition.losses.iter().find(|loss| loss.by.node == broker)?;
        Some(KafkaBug {
            finding: Finding::KafkaElectsEmptyReplica,
            partition: partition.id,
            offset: Some(loss.from),
            what: format!(
                "{broker} leads {} without its committed records",
                self.cluster.called(partition.id)
            ),
            why: format!(
                "a move took the replica from {broker}, and left it in the ELR. Another move gave it an empty one"
            ),
            is_seen: false,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;
    use trial_model::event::PartitionState;
    use trial_trace::world_event::Phase;

    #[test]
    fn a_write_may_wait_only_while_the_elr_has_nothing_but_removed_replicas() {
        for (elr, open) in [(&[3][..], 0), (&[2, 3], 1), (&[], 1)] {
            let mut bench = Bench::of("writes_complete").begun();
            let state =
                PartitionState { replicas: vec![b(1), b(2)], elr: set(elr), ..bench.state(None, 2, &[]) };
            let (state, at) = (Box::new(state), bench.next_record());
            bench.say(c(1), Event::PartitionChanged { partition: P, state, at, active: true });
            bench.phase(Phase::Settle).send(P1, 0).wait(10);
            assert_eq!(bench.unsettled().len(), open, "the ELR is {elr:?}");
        }
    }
}
