//! A registration of a broker's former process comes late.

use trial_model::units::{BrokerEpoch, TopicPartition};

use super::{Excuse, OnKafka};
use crate::{scene::Scene, state::Broker};
use trial_model::units::NodeId;

pub(super) const EXCUSE: Excuse = Excuse {
    name: "former_registrations",
    is_bug: true,
    lasts: true,
    happens: "a broker has restarted, and a registration of its former process arrives late",
    then: "it replaces that of the present process, which stays fenced until it starts again. A partition may have no leader without that broker",
    ticket: "",
    on_kafka: OnKafka::Seen("regressions/delayed-registration-is-refused-while-the-broker-is-alive"),
};

impl Broker {
    /// Whether a late registration of an earlier process has replaced that of the current one.
    ///
    /// Suppose a broker restarts, its new process registers, and the session expires. Then a delayed registration of
    /// the old process arrives and is accepted. From now on the heartbeats of the new process are stale. It does not
    /// register again, as Kafka's `BrokerLifecycleManager` does not either.
    pub(crate) fn is_shut_out(&self) -> bool {
        let life = |epoch: Option<BrokerEpoch>| {
            self.lives.iter().find(|(known, _)| Some(*known) == epoch).map(|(_, incarnation)| *incarnation)
        };
        match (life(self.epoch), life(self.registered)) {
            (Some(mine), Some(other)) => self.epoch < self.registered && mine != other,
            _ => false,
        }
    }
}

impl Scene<'_> {
    /// Whether a broker stays fenced for this reason.
    pub(crate) fn is_shut_out(&self, node: NodeId) -> bool {
        self.grants(&EXCUSE, self.cluster.broker(node).is_some_and(Broker::is_shut_out))
    }

    /// Whether a partition has no leader because a replica that could lead is shut out.
    pub(super) fn waits_for_shut_out(&self, id: TopicPartition) -> bool {
        let is_out = |node| self.cluster.broker(node).is_some_and(Broker::is_shut_out);
        self.grants(
            &EXCUSE,
            self.cluster.partition(id).is_some_and(|it| {
                it.truth.as_ref().is_some_and(|state| state.leader.is_none()) && it.candidates().any(is_out)
            }),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::Event;
    use trial_trace::world_event::Phase;

    use crate::testing::*;

    #[test]
    fn a_group_may_wait_only_while_its_log_waits_for_a_broker_that_is_shut_out() {
        for (topic, leader, unsettled) in
            [("__consumer_offsets", None, 0), ("__consumer_offsets", Some(1), 1), ("orders", None, 1)]
        {
            let mut bench = Bench::of("groups_become_stable").begun();
            bench.named(topic);
            bench.registered(2, 70).receives_broker_epoch(2).registered(2, 60);
            let (state, at) = (Box::new(bench.state(leader, 2, &[1, 2])), bench.next_record());
            bench.say(c(1), Event::PartitionChanged { partition: P, state, at, active: true });
            bench.start(C1).phase(Phase::Settle);
            assert_eq!(bench.unsettled().len(), unsettled, "the leader of {topic} is {leader:?}");
        }
    }

    #[test]
    fn a_record_may_stay_unread_only_while_its_partition_waits_for_a_broker_that_is_shut_out() {
        for (shut_out, leader, fired) in [(2, None, 0), (3, None, 1), (2, Some(1), 1)] {
            let mut bench = Bench::of("acked_records_are_read").begun();
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).send(P1, 0).ack(P1, 0, 0);
            bench.registered(shut_out, 70).receives_broker_epoch(shut_out).registered(shut_out, 60);
            let (state, at) = (Box::new(bench.state(leader, 2, &[1, 2])), bench.next_record());
            let (partition, from, unclean, active) = (P, None, false, true);
            bench.say(c(1), Event::LeaderElected { partition, from, state, unclean, at, active });
            let found = bench.phase(Phase::Audit).finish().fired();
            assert_eq!(found, fired, "broker-{shut_out} is shut out, the leader is {leader:?}");
        }
    }

    /// A late registration of the former process replaces that of the current one. The current process does not
    /// register again, as in Kafka.
    #[test]
    fn a_broker_whose_id_its_former_process_holds_is_excused() {
        let mut bench = Bench::of("brokers_are_unfenced");
        bench.phase(Phase::Settle).start(b(2)).registered(2, 70).fence(2);
        assert_eq!(bench.unsettled().len(), 1, "the broker does not know its epoch yet");
        bench.receives_broker_epoch(2);
        assert_eq!(bench.unsettled().len(), 1, "a fenced broker must be reported");
        bench.registered(2, 60);
        assert!(bench.unsettled().is_empty());
        // The same process with another epoch is a different case (KAFKA-16952).
        bench.registered(2, 70);
        assert_eq!(bench.unsettled().len(), 1);
        bench.registered(2, 60).start(b(2));
        assert_eq!(bench.unsettled().len(), 1, "after a restart it can register");
    }
}
