//! What the controller on ZooKeeper owes to the other brokers. What it tells its own broker is not visible.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    controller::{image::Image, record::Record},
    event::{BrokerState, Event},
    machine::{Channel, Input},
    node::Node,
    protocol::{Request, Response, TopicName, control::TopicStates},
    time::Instant,
    units::{BrokerEpoch, LeaderEpoch, NodeId, NodeSet, PartitionEpoch, TopicId, TopicPartition},
    zookeeper::{Operation, ZnodeChange, ZooKeeperRequest},
};

use super::{Rest, demand};
use crate::monitor::{Breach, InFlight, Inspect, ROUNDING, Sent, Step};

const TELL: &str = "tell the brokers what it has decided";
const PACE: &str = "pace its requests to the brokers";

/// The pause of Kafka's `RequestSendThread` after a failure.
const BACKOFF: Duration = Duration::from_millis(100);

/// Everything here is of one controller epoch.
#[derive(Default)]
pub(super) struct ZooKeeperController {
    brokers: BTreeMap<NodeId, Told>,
    /// The brokers with replicas of each topic, until its znodes are deleted.
    holders: BTreeMap<TopicId, (TopicName, NodeSet)>,
    /// The fingerprint of the image, and whether the brokers were compared with it.
    seen: (u64, bool),
    /// Whether a broker may have refused to delete its replicas.
    was_refused: bool,
}

/// What one registration of a broker was sent.
#[derive(Default)]
struct Told {
    epoch: BrokerEpoch,
    failed: Option<Instant>,
    live: NodeSet,
    settings: Vec<Record>,
    configs: BTreeMap<TopicId, Vec<(String, String)>>,
    states: BTreeMap<TopicPartition, PartitionEpoch>,
    roles: BTreeMap<TopicPartition, LeaderEpoch>,
}

impl Told {
    fn gets(&mut self, request: &Request) {
        match request {
            Request::UpdateMetadata(it) => {
                self.live = it.brokers.iter().map(|it| it.0).collect();
                self.settings.clone_from(&it.settings);
                for TopicStates { id, config, partitions, .. } in &it.topics {
                    self.configs.entry(*id).or_default().clone_from(config);
                    self.states.extend(partitions.iter().map(|it| (it.partition, it.partition_epoch)));
                }
                it.deleted.iter().for_each(|id| _ = self.configs.remove(id));
            }
            Request::LeaderAndIsr(it) => self.roles.extend(
                it.topics.iter().flat_map(|it| &it.partitions).map(|it| (it.partition, it.leader_epoch)),
            ),
            Request::StopReplica(it) if it.deletes => {
                it.partitions.iter().for_each(|it| _ = self.roles.remove(&it.0))
            }
            _ => {}
        }
    }

    fn knows(&self, broker: NodeId, image: &Image) -> Result<(), Breach> {
        let live = image.brokers().filter(|it| !it.1.fenced).map(|it| it.0);
        demand(live.eq(self.live.iter()), TELL, "a broker has an old list of brokers")?;
        demand(self.settings == image.settings(), TELL, "a broker has old settings")?;
        demand(
            self.configs.keys().all(|it| image.topic(*it).is_some()),
            TELL,
            "a broker knows a deleted topic",
        )?;
        let holds =
            |id: &TopicPartition| image.partition(*id).is_some_and(|it| it.replicas.contains(&broker));
        demand(self.roles.keys().all(holds), TELL, "a removed replica has got no StopReplica")?;
        // A follower that shuts down gets no LeaderAndIsr, so that it does not fetch again.
        let is_active = image.broker(broker).is_some_and(|it| it.is_active());
        for (topic, it) in image.topics() {
            // A partition without an ISR has never had a leader.
            for (nth, state) in (0..).zip(&it.partitions).filter(|it| !it.1.isr.is_empty()) {
                let id = TopicPartition::new(topic, nth);
                let config = || self.configs.get(&topic).into_iter().flatten().map(|it| (&it.0, &it.1));
                let is_known = self.states.get(&id) == Some(&state.partition_epoch)
                    && (nth > 0 || config().eq(it.config.iter()));
                let has_role = !is_active
                    || !state.replicas.contains(&broker)
                    || self.roles.get(&id) == Some(&state.leader_epoch);
                demand(is_known && has_role, TELL, "a broker has an old state")
                    .map_err(|it| it.in_partition(id))?;
            }
        }
        Ok(())
    }
}

impl Inspect for ZooKeeperController {
    fn takes(&mut self, now: Instant, input: &Input, _: Option<Sent>) {
        match input {
            Input::Disconnected { peer, channel: Channel::CONTROL, .. } => {
                self.brokers.entry(*peer).or_default().failed = Some(now)
            }
            Input::Response { response, .. } => {
                self.was_refused |= matches!(&**response, Response::StopReplica(it) if it.error.is_some())
            }
            // Its own broker obeys a newer controller.
            Input::Request { request, .. } => {
                self.was_refused |= matches!(
                    **request,
                    Request::UpdateMetadata(_) | Request::LeaderAndIsr(_) | Request::StopReplica(_)
                )
            }
            _ => {}
        }
    }

    fn stepped(&mut self, step: &Step<'_>, in_flight: &InFlight) -> Result<(), Breach> {
        let Some(active) = step.state.active_controller() else {
            if self.seen.0 != 0 || self.was_refused {
                *self = ZooKeeperController::default();
            }
            return Ok(());
        };
        for event in step.events {
            match event {
                Event::BrokerStateChanged { state: BrokerState::ShuttingDown } => {
                    demand(false, "resign as the controller", "it closes its logs")?
                }
                // The topic may have left the image in the same step.
                Event::ReplicasMoved { partition, .. } => _ = self.holders.remove(&partition.topic),
                _ => {}
            }
        }
        if self.seen.0 != active.image.fingerprint() {
            self.seen = (active.image.fingerprint(), false);
            for (id, topic) in active.image.topics() {
                let holders = topic.partitions.iter().flat_map(|it| &it.replicas).copied().collect();
                self.holders.insert(id, (topic.name.clone(), holders));
            }
        }
        for (route, _) in in_flight.closed.iter().filter(|it| it.0.1 == Channel::CONTROL) {
            self.brokers.entry(route.0).or_default().failed = Some(step.now);
        }
        for (route, request) in step.requests() {
            let epoch = match request {
                Request::UpdateMetadata(it) => it.header.broker_epoch,
                Request::LeaderAndIsr(it) => it.header.broker_epoch,
                Request::StopReplica(it) => it.header.broker_epoch,
                Request::ZooKeeper(ZooKeeperRequest::Call(Operation::Multi(writes))) => {
                    let deleted = writes.iter().filter(|it| it.change == ZnodeChange::Delete);
                    for name in deleted.filter_map(|it| it.path.strip_prefix("/brokers/topics/")) {
                        self.holders.retain(|_, it| it.0.as_str() != name);
                    }
                    continue;
                }
                _ => continue,
            };
            let told = self.brokers.entry(route.0).or_default();
            if told.epoch != epoch {
                *told = Told { epoch, ..Told::default() };
            }
            // It may also close the connection after this request, if the broker is gone.
            let is_closed =
                in_flight.closed.iter().any(|it| it.0 == route) && in_flight.count(route, request.api()) == 0;
            let has_rested = is_closed || told.failed.is_none_or(|at| at + BACKOFF <= step.now + ROUNDING);
            demand(has_rested, PACE, "it does not back off")?;
            told.gets(request);
        }
        Ok(())
    }

    fn rests(&mut self, step: &Step<'_>, in_flight: &InFlight, _: Rest<'_>) -> Result<(), Breach> {
        let Node::Broker(own) = step.state else { return Ok(()) };
        let active = step.state.active_controller();
        let is_live = |id| active.and_then(|it| it.image.broker(id)).is_some_and(|it| !it.fenced);
        let mut is_quiet = self.brokers.values().all(|it| it.failed.is_none_or(|at| at + BACKOFF < step.now));
        for (route, open) in in_flight.connections().iter().filter(|it| it.0.1 == Channel::CONTROL) {
            let Some(sent) = open.front() else { continue };
            demand(open.len() == 1, PACE, "it does not wait for the response")?;
            demand(is_live(route.0), PACE, "it keeps the connection, and has resigned or lost the broker")?;
            let due = sent.at + own.config().controller_socket_timeout_ms + ROUNDING;
            demand((step.deadline)() <= due, PACE, "it waits longer than controller.socket.timeout.ms")?;
            is_quiet = false;
        }
        let Some(active) = active.filter(|it| it.is_idle && is_quiet && !self.seen.1) else { return Ok(()) };
        self.seen.1 = true;
        for (broker, told) in self.brokers.iter().filter(|it| is_live(*it.0)) {
            told.knows(*broker, active.image)?;
        }
        let is_stuck =
            self.holders.iter().any(|(id, it)| active.image.topic(*id).is_none() && it.1.iter().all(is_live));
        demand(!is_stuck || self.was_refused, "finish the deletion of a topic", "all its brokers are alive")
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::control::{ControlHeader, StopReplicaRequest};

    use super::*;

    #[test]
    fn a_removed_replica_is_deleted_and_not_only_stopped() {
        let (broker, id, epoch) = (NodeId::broker(1), TopicPartition::new(TopicId(7), 0), LeaderEpoch(1));
        let header =
            ControlHeader { controller: broker, controller_epoch: epoch, broker_epoch: BrokerEpoch(1) };
        for deletes in [true, false] {
            let mut told = Told { roles: [(id, epoch)].into(), ..Told::default() };
            told.gets(&Request::StopReplica(StopReplicaRequest {
                header,
                deletes,
                partitions: vec![(id, None)],
            }));
            assert_eq!(told.knows(broker, &Image::new()).is_ok(), deletes);
        }
    }
}
