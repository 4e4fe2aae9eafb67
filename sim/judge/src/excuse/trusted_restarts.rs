//! On ZooKeeper, a broker that has lost records in a restart is taken for the broker that it was.

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind},
    units::{NodeId, NodeSet, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    found::Found,
    scene::Scene,
    setup::JudgeSetup,
    state::{Lookup, Partition, Replica},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "trusted_restarts",
    is_bug: true,
    lasts: false,
    happens: "with ZooKeeper, a broker loses records in a restart and stays in the ISR: there was no controller meanwhile, or its leader's proposal of the ISR is older than the restart",
    then: "it may lead without committed records. In its old leader epoch, that has the effects of `unregistered_leaders`",
    ticket: "KAFKA-14139, KIP-903, KIP-966",
    on_kafka: OnKafka::NotConfirmed("it needs ZooKeeper, and Trial runs Kafka with KRaft"),
};

/// The replicas that have stayed in the ISR although they lost records, and whether each has led since.
#[derive(Default)]
pub(super) struct TrustedRestarts(Lookup<TopicPartition, BTreeMap<NodeId, bool>>);

impl ExcuseState for TrustedRestarts {
    fn hears(setup: &JudgeSetup) -> Hooks {
        if !setup.has_zookeeper() {
            return Hooks::default();
        }
        Hooks {
            applying: &[EventKind::LeaderStarted],
            after: &[EventKind::BrokerUnfenced, EventKind::BrokerEpochReceived, EventKind::IsrExpanded],
            ..Hooks::default()
        }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        if let Event::LeaderStarted { partition, .. } = *event
            && let Some(has_led) = self.0.get_mut(&partition).and_then(|it| it.get_mut(&scene.node))
        {
            *has_led |=
                scene.cluster.partition(partition).is_some_and(|it| lacks_lost_records(it, scene.node));
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event) {
        let (brokers, only): (NodeSet, _) = match event {
            Event::BrokerUnfenced { broker, .. } => ([*broker].into_iter().collect(), None),
            Event::BrokerEpochReceived { .. } => ([scene.node].into_iter().collect(), None),
            Event::IsrExpanded { partition, state, from, .. } => (state.isr.minus(from), Some(*partition)),
            _ => return,
        };
        let serving: NodeSet = brokers.iter().filter(|broker| scene.cluster.serves(*broker)).collect();
        for partition in scene.cluster.partitions.iter().filter(|it| only.is_none_or(|id| id == it.id)) {
            serving.iter().for_each(|broker| self.note_serving(partition, broker));
        }
    }
}

impl TrustedRestarts {
    /// The last member of an ISR stays in it in any case. If it has lost its leadership, `lost_replicas.rs` applies.
    fn note_serving(&mut self, partition: &Partition, node: NodeId) {
        let (Some(state), Some(replica)) = (&partition.truth, partition.replica(node)) else { return };
        let counts = state.isr.contains(node) && (state.isr.len() > 1 || state.leader == Some(node));
        if counts && replica.lacks_lost_records() {
            self.0.entry(partition.id).or_default().entry(node).or_default();
        } else if let Some(trusted) = self.0.get_mut(&partition.id) {
            trusted.remove(&node);
        }
    }
}

fn lacks_lost_records(partition: &Partition, node: NodeId) -> bool {
    partition.replica(node).is_some_and(Replica::lacks_lost_records)
}

impl Scene<'_> {
    /// Whether the broker `node` has stayed in the ISR although it lost records.
    pub(super) fn trusts(&self, partition: &Partition, node: NodeId) -> bool {
        self.state::<TrustedRestarts>().0.get(&partition.id).is_some_and(|it| it.contains_key(&node))
    }

    /// The same, if it has not got these records back.
    pub(super) fn trusts_lossy(&self, partition: &Partition, node: NodeId) -> bool {
        self.trusts(partition, node) && lacks_lost_records(partition, node)
    }

    /// Whether such a broker leads or has led. Only then can other replicas and clients notice its loss.
    pub(super) fn trusts_lossy_leader(&self, partition: &Partition) -> bool {
        let elected = partition.truth.as_ref().and_then(|state| state.leader);
        self.state::<TrustedRestarts>().0.get(&partition.id).into_iter().flatten().any(|(node, has_led)| {
            (*has_led || elected == Some(*node)) && lacks_lost_records(partition, *node)
        })
    }
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Stop;

    use crate::testing::*;

    /// The leader loses a record, registers again, and writes another one in the same epoch.
    fn writes_offset_again(mut bench: Bench) -> Bench {
        bench = bench.begun();
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
        bench.stop(b(1), Stop::PowerLoss).join(1).recovered(1, 0, None).receives_broker_epoch(1);
        bench.leads(1, 1).replicated(0, 1, 8, &[]);
        bench
    }

    const CHECK: &str = "epoch_and_offset_name_one_record";

    #[test]
    fn a_leader_that_keeps_its_epoch_after_a_loss_is_excused_only_on_zookeeper() {
        assert_eq!(writes_offset_again(Bench::on_zookeeper(CHECK)).fired(), 0);
        assert_eq!(writes_offset_again(Bench::of(CHECK)).fired(), 1);
    }

    #[test]
    fn offsets_that_were_not_lost_are_still_judged() {
        let mut bench = writes_offset_again(Bench::on_zookeeper(CHECK));
        assert_eq!(bench.replicated(1, 1, 9, &[]).append(b(2), Follower, 1, 1, 10).fired(), 1);
    }

    /// Broker 2 has the first record @0, leads, and commits it again. Broker 1 is still in the ISR.
    #[test]
    fn a_replica_that_truncates_rewritten_records_is_excused_until_it_has_caught_up() {
        let mut bench = writes_offset_again(Bench::on_zookeeper("candidates_have_all_committed"));
        bench.elect(2, 2, &[1, 2, 3]).leads(2, 2).hw(2, 2, 1, &[1, 2, 3]).follows(1, 2, 2);
        bench.append(b(2), Leader, 1, 2, 9).append(b(3), Follower, 1, 2, 9).hw(2, 2, 2, &[2, 3]);
        assert_eq!(bench.truncate(1, 0, 0).fired(), 0);
        bench.append(b(1), Follower, 0, 1, 7).append(b(1), Follower, 1, 2, 9).adopt(1, 2, 2);
        assert_eq!(bench.truncate(1, 0, 2).fired(), 1);
    }

    #[test]
    fn the_excuse_ends_when_a_follower_has_its_records_back() {
        let mut bench = Bench::on_zookeeper("candidates_have_all_committed").begun();
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
        bench.stop(b(2), Stop::PowerLoss).join(2).recovered(2, 0, None).receives_broker_epoch(2);
        assert_eq!(bench.append(b(2), Follower, 0, 1, 7).fired(), 0);
        assert_eq!(bench.replicated(1, 1, 8, &[3]).hw(1, 1, 2, &[1, 3]).fired(), 1);
    }

    /// Broker 2 has lost a record, and has never led.
    #[test]
    fn a_trusted_follower_excuses_no_other_replica() {
        let mut bench = Bench::on_zookeeper("candidates_have_all_committed").begun();
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
        bench.stop(b(2), Stop::PowerLoss).join(2).recovered(2, 0, None).receives_broker_epoch(2);
        assert_eq!(bench.fired(), 0);
        assert_eq!(bench.truncate(3, 0, 0).fired(), 1);
    }
}
