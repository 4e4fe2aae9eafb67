//! A broker that has lost records in a restart is taken for the broker that it was.

use trial_model::{
    event::{BrokerState, Event, GroupState, ReplicaRole},
    units::{NodeId, NodeSet, TopicPartition},
};

use super::{Excuse, OnKafka};
use crate::judge::{
    scene::Scene,
    state::{Cluster, Partition},
};

pub(in crate::judge) const EXCUSE: Excuse = Excuse {
    name: "trusted_restarts",
    is_bug: true,
    lasts: true,
    happens: "a broker loses records in a restart and stays in the ISR. With ZooKeeper (not confirmed on Kafka), there was no controller meanwhile, or its leader's proposal of the ISR is older than the restart. With KRaft, its coordinator writes at a lost offset in its old leader epoch, before it has registered again",
    then: "nothing says that its shutdown was unclean. It may lead without committed records, even in its old leader epoch, and its followers then keep other records at the same offsets, or stop fetching. A deleted group may still accept commits (not confirmed on Kafka). No check judges this partition any more",
    ticket: "KAFKA-14139, KIP-903, KIP-966",
    on_kafka: OnKafka::Seen("kafka/coordinator-writes-before-it-registers"),
};

impl Cluster {
    /// Whether a restarted coordinator reports a group before its registration. No member can see that state, and the next
    /// coordinator reports what lasts of it, except for a deletion.
    #[inline]
    pub(in crate::judge) fn is_unseen_group_state(&self, node: NodeId, event: &Event) -> bool {
        match event {
            Event::GroupStateChanged { state: GroupState::Dead, .. } => false,
            Event::GroupStateChanged { .. } | Event::MemberReconciled { .. } => self
                .broker(node)
                .is_some_and(|it| it.epoch.is_none() && it.state == Some(BrokerState::Starting)),
            _ => false,
        }
    }

    /// Before an event in a cluster with KRaft: the partition in which a coordinator writes at an offset that it has lost,
    /// as the leader that its former process was.
    #[inline]
    pub(in crate::judge) fn overwrites_unregistered(
        &mut self,
        node: NodeId,
        event: &Event,
    ) -> Option<TopicPartition> {
        let Event::Appended { partition: id, role: ReplicaRole::Leader, base, epoch, .. } = *event else {
            return None;
        };
        if self.broker(node)?.epoch.is_some() || !self.is_internal(id.topic) {
            return None;
        }
        let partition = self.partitions.iter_mut().find(|it| it.id == id)?;
        partition.begins(node, base);
        let has_led = partition.leaderships.iter().any(|it| (it.node, it.epoch) == (node, epoch));
        let has_lost = partition.replica(node)?.lost_to.is_some_and(|to| to > base);
        (has_led && has_lost && !std::mem::replace(&mut partition.trusts_restarted, true)).then_some(id)
    }

    /// After an event in a cluster on ZooKeeper: the partitions that now count on a broker which has lost records.
    pub(in crate::judge) fn newly_trusting(&mut self, node: NodeId, event: &Event) -> Vec<TopicPartition> {
        let (brokers, only): (NodeSet, _) = match event {
            Event::BrokerUnfenced { broker, .. } => ([*broker].into_iter().collect(), None),
            Event::BrokerEpochReceived { .. } => ([node].into_iter().collect(), None),
            Event::IsrExpanded { partition, state, from, .. } => (state.isr.minus(from), Some(*partition)),
            _ => return Vec::new(),
        };
        let serving: NodeSet = brokers.iter().filter(|broker| self.serves(*broker)).collect();
        let partitions = self.partitions.iter_mut().filter(|it| only.is_none_or(|id| id == it.id));
        partitions.filter_map(|it| serving.iter().any(|broker| it.trusts(broker)).then_some(it.id)).collect()
    }
}

impl Partition {
    /// A broker on ZooKeeper serves. Returns whether it is the first of this partition to be trusted without reason.
    ///
    /// The last member of an ISR stays in it in any case. If it has lost its leadership, `lost_replicas.rs` applies.
    fn trusts(&mut self, node: NodeId) -> bool {
        let (Some(state), Some(replica)) = (&self.truth, self.replica(node)) else { return false };
        let has_lost = replica.lossy || replica.lost_to.is_some_and(|to| to > replica.end);
        let counts = state.isr.contains(node) && (state.isr.len() > 1 || state.leader == Some(node));
        has_lost && counts && !std::mem::replace(&mut self.trusts_restarted, true)
    }
}

impl Scene<'_> {
    /// Whether a coordinator's log may have a classic and a modern group of one name. One goes on when the other is deleted.
    pub(crate) fn may_have_group_twice(&self, log: TopicPartition) -> bool {
        self.grants(&EXCUSE, self.cluster.partition(log).is_some_and(|it| it.trusts_restarted))
    }

    /// Whether a marker in this partition may never be committed, because its followers have stopped fetching.
    pub(crate) fn excuses_marker_in(&self, check: &str, id: TopicPartition) -> bool {
        self.grants(
            &EXCUSE,
            !self.setup.demands(check) && self.cluster.partition(id).is_some_and(|it| it.trusts_restarted),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::transactions::TransactionState::PrepareAbort;

    use crate::{
        judge::testing::*,
        trace::world_event::{Phase, Stop},
    };

    #[test]
    fn a_marker_may_wait_only_for_a_leader_that_has_lost_records() {
        for (kept, unsettled) in [(0, 0), (1, 1)] {
            let mut bench = Bench::on_zookeeper("no_hanging_transactions").begun();
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).leads_transactions(2, 1);
            bench.stop(b(1), Stop::PowerLoss).join(1).recovered(1, kept, (kept > 0).then_some(7));
            bench.receives_broker_epoch(1).leads(1, 1).txn_state(2, 1, PrepareAbort, 7, 4);
            bench.phase(Phase::Settle).wait(60);
            assert_eq!(bench.unsettled().len(), unsettled, "the leader has kept {kept} of 1 records");
        }
    }

    #[test]
    fn with_kraft_only_an_unregistered_coordinator_may_write_an_offset_again() {
        const OFFSETS: &str = "__consumer_offsets";
        for (topic, registers, fired) in [(OFFSETS, false, 0), (OFFSETS, true, 1), ("orders", false, 1)] {
            let mut bench = Bench::of("epoch_and_offset_name_one_record").begun();
            bench.named(topic).replicated(0, 1, 7, &[2, 3]);
            bench.stop(b(1), Stop::PowerLoss).start(b(1)).recovered(1, 0, None);
            if registers {
                bench.receives_broker_epoch(1);
            }
            assert_eq!(bench.append(b(1), Leader, 0, 1, 9).fired(), fired, "{topic}, {registers}");
        }
    }

    /// The leader loses a record, registers again, and writes another one in the same epoch.
    fn writes_offset_again(mut bench: Bench) -> u64 {
        bench = bench.begun();
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
        bench.stop(b(1), Stop::PowerLoss).join(1).recovered(1, 0, None).receives_broker_epoch(1);
        bench.leads(1, 1).replicated(0, 1, 8, &[]).fired()
    }

    #[test]
    fn a_leader_that_keeps_its_epoch_after_a_loss_is_excused_only_on_zookeeper() {
        const CHECK: &str = "epoch_and_offset_name_one_record";
        assert_eq!(writes_offset_again(Bench::on_zookeeper(CHECK)), 0);
        assert_eq!(writes_offset_again(Bench::of(CHECK)), 1);
    }
}
