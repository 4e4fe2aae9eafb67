//! On ZooKeeper, an UpdateMetadata that the controller has given up arrives after later ones.

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind},
    protocol::ApiKey,
    time::Instant,
    units::{LeaderEpoch, NodeId, NodeSet},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{history::SentRecord, scene::Scene, setup::JudgeSetup};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "late_metadata",
    is_bug: true,
    lasts: true,
    happens: "with ZooKeeper, an UpdateMetadata request times out, and the broker gets it after the controller has sent it again and gone on",
    then: "the broker takes it, and tells clients of former leaders until these partitions change again. Clients that keep asking this broker stand still, so their progress is not judged until it starts again or there is a new controller. The broker also takes over the old list of live brokers. Until the next UpdateMetadata, a broker that is missing in this list cannot join the ISRs that it leads",
    ticket: "KIP-500",
    on_kafka: OnKafka::NotConfirmed("it needs ZooKeeper, and Trial runs Kafka with KRaft"),
};

/// What late UpdateMetadata requests have done to brokers.
#[derive(Default)]
pub(super) struct LateMetadata {
    /// The brokers that have carried out one from a connection that their controller had replaced.
    late: BTreeMap<NodeId, (Instant, LeaderEpoch)>,
    /// For each broker, the live brokers that a late one has taken from its list.
    ///
    /// Kafka 3.9: `Partition.isReplicaIsrEligible` asks that list.
    forgotten: BTreeMap<NodeId, NodeSet>,
}

impl ExcuseState for LateMetadata {
    fn hears(setup: &JudgeSetup) -> Hooks {
        if !setup.has_zookeeper() {
            return Hooks::default();
        }
        Hooks {
            after: &[EventKind::ControlRequestHandled, EventKind::LiveBrokersForgotten],
            ..Hooks::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event) {
        let broker = scene.node;
        match event {
            Event::LiveBrokersForgotten { brokers } => {
                let forgotten = self.forgotten.entry(broker).or_default();
                *forgotten = forgotten.iter().chain(brokers.iter()).collect();
            }
            Event::ControlRequestHandled {
                api: ApiKey::UpdateMetadata, is_late, error: None, epoch, ..
            } => {
                if *is_late {
                    self.late.insert(broker, (scene.at, *epoch));
                    return;
                }
                self.forgotten.remove(&broker);
                // A new controller sends all partitions.
                if self.late.get(&broker).is_some_and(|(_, late)| late < epoch) {
                    self.late.remove(&broker);
                }
            }
            _ => {}
        }
    }
}

impl Scene<'_> {
    /// Whether a broker may tell clients of former leaders.
    pub(crate) fn has_late_metadata(&self) -> bool {
        self.has_late_metadata_since(Instant::ZERO)
    }

    /// The same for the partition of a record. An election replaces what a broker knows of it. A transaction needs other
    /// partitions, too.
    pub(crate) fn has_late_metadata_for(&self, sent: &SentRecord) -> bool {
        let known = self.cluster.partition(self.history.partitions[sent.place as usize].id);
        let elected = known.and_then(|it| Some(it.leaderships.last()?.at.min(it.truth_since)));
        let is_known = |at: &Instant| self.at.since(*at) > self.setup.patience.progress;
        let replaced = elected.filter(|at| sent.transaction.is_none() && is_known(at));
        self.has_late_metadata_since(replaced.unwrap_or(Instant::ZERO))
    }

    fn has_late_metadata_since(&self, since: Instant) -> bool {
        let still_runs = |(broker, (at, _)): (&NodeId, &(Instant, _))| {
            *at >= since && self.cluster.process(*broker).is_some_and(|it| it.since <= *at)
        };
        self.grants(&EXCUSE, self.state::<LateMetadata>().late.iter().any(still_runs))
    }

    /// The same at the end of the run. Until then, the judge waits for the clients.
    pub(crate) fn ends_with_late_metadata(&self) -> bool {
        self.is_over() && self.has_late_metadata()
    }

    /// Whether this leader keeps this follower out of the ISR, because its list of live brokers is old.
    pub(crate) fn has_old_broker_list(&self, leader: NodeId, follower: NodeId) -> bool {
        let state = self.state::<LateMetadata>();
        self.grants(&EXCUSE, state.forgotten.get(&leader).is_some_and(|it| it.contains(follower)))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::units::{BrokerEpoch, LeaderEpoch};
    use trial_trace::world_event::Phase;

    use super::*;
    use crate::testing::*;

    #[test]
    fn a_consumer_may_stand_still_only_after_late_metadata() {
        use ApiKey::{LeaderAndIsr, UpdateMetadata};
        for (api, is_late, fired) in
            [(UpdateMetadata, true, 0), (UpdateMetadata, false, 1), (LeaderAndIsr, true, 1)]
        {
            let mut bench = Bench::on_zookeeper("consumers_reach_the_end").begun();
            let (controller, epoch, broker_epoch, error) = (b(2), LeaderEpoch(1), BrokerEpoch(99), None);
            bench.say(
                b(1),
                Event::ControlRequestHandled { api, controller, epoch, broker_epoch, is_late, error },
            );
            bench.say(C1, Event::Assigned { partitions: vec![P] }).send(P1, 0);
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).phase(Phase::Settle).wait(5).finish();
            assert_eq!(bench.fired(), fired, "{api:?}, late: {is_late}");
        }
    }

    #[test]
    fn only_a_follower_that_its_leader_has_forgotten_may_stay_out_of_the_isr() {
        for (broker, forgotten, last_is_late, unsettled) in
            [(1, 3, true, 0), (1, 2, true, 1), (1, 3, false, 1), (2, 3, true, 1)]
        {
            let mut bench = Bench::on_zookeeper("isr_is_full").begun();
            bench.phase(Phase::Settle).shrink(1, 1, &[1, 2]);
            bench.say(b(broker), Event::LiveBrokersForgotten { brokers: set(&[forgotten]) });
            let (controller, epoch, broker_epoch, error) = (b(2), LeaderEpoch(1), BrokerEpoch(99), None);
            let (api, is_late) = (ApiKey::UpdateMetadata, last_is_late);
            bench.say(
                b(broker),
                Event::ControlRequestHandled { api, controller, epoch, broker_epoch, is_late, error },
            );
            let case = format!("broker {broker} forgets {forgotten}, the last is late: {last_is_late}");
            assert_eq!(bench.unsettled().len(), unsettled, "{case}");
        }
    }

    #[test]
    fn the_audit_may_miss_a_record_only_after_late_metadata() {
        for (is_late, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::on_zookeeper("acked_records_are_read");
            let (controller, epoch, broker_epoch, error) = (b(2), LeaderEpoch(1), BrokerEpoch(99), None);
            let api = ApiKey::UpdateMetadata;
            bench.say(
                b(1),
                Event::ControlRequestHandled { api, controller, epoch, broker_epoch, is_late, error },
            );
            bench.send(P1, 0).ack(P1, 0, 0).phase(Phase::Audit).finish();
            assert_eq!(bench.fired(), fired, "late: {is_late}");
        }
    }

    #[test]
    fn an_election_replaces_the_late_metadata_of_its_partition() {
        for (elects, fired) in [(false, 0), (true, 1)] {
            let mut bench = Bench::on_zookeeper("acked_records_are_read").begun();
            let (controller, epoch, broker_epoch, error) = (b(2), LeaderEpoch(1), BrokerEpoch(99), None);
            let (api, is_late) = (ApiKey::UpdateMetadata, true);
            bench.say(
                b(1),
                Event::ControlRequestHandled { api, controller, epoch, broker_epoch, is_late, error },
            );
            if elects {
                bench.elect(2, 2, &[1, 2, 3]).leads(2, 2);
            }
            bench.send(P1, 0).ack(P1, 0, 0).wait(120).phase(Phase::Audit).finish();
            assert_eq!(bench.fired(), fired, "an election follows: {elects}");
        }
    }
}
