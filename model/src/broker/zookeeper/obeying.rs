//! What a broker does with LeaderAndIsr, UpdateMetadata and StopReplica.
//!
//! Two epochs protect it from late requests: the controller epoch from a controller that was replaced, and the broker epoch
//! from requests that were meant for its earlier registration (KIP-380).

use alloc::vec::Vec;

use crate::{
    broker::{Broker, metadata::MetadataChanges},
    controller::image::{Change, PartitionImage},
    event::Event,
    machine::{Caller, Effects, Outgoing},
    museum::Bug,
    protocol::{
        ErrorCode, Request, Response,
        control::{ControlHeader, ControlResponse, StopReplicaRequest, TopicStates, UpdateMetadataRequest},
    },
    time::Now,
    units::{BrokerEpoch, NodeId, TopicId, TopicPartition},
};

/// The header of a controller's request. `None` for all other requests.
pub(super) fn header_of(request: &Request) -> Option<ControlHeader> {
    match request {
        Request::LeaderAndIsr(it) => Some(it.header),
        Request::UpdateMetadata(it) => Some(it.header),
        Request::StopReplica(it) => Some(it.header),
        _ => None,
    }
}

impl Broker {
    pub(super) fn obey(&mut self, now: Now, caller: Caller, request: &Request, effects: &mut Effects) {
        let (museum, epoch) = (self.museum(), self.lifecycle.epoch().filter(|_| self.shutdown.is_none()));
        let (Some(own), Some(epoch), Some(header)) = (&mut self.zookeeper, epoch, header_of(request)) else {
            // Kafka's port is not open yet, or no longer.
            return effects.mail.push(Outgoing::Close { connection: caller.connection });
        };
        let ControlHeader { controller, controller_epoch, broker_epoch } = header;
        // The controller may see a new registration before the broker gets the answer to it.
        // BUG(newer-broker-epoch-refused, KAFKA-9839): refuses a broker epoch that it does not know yet. The controller does
        // not send the request again.
        let is_refused =
            broker_epoch < epoch || broker_epoch > epoch && museum.has(Bug::NewerBrokerEpochRefused);
        // BUG(stale-controller-obeyed, KAFKA-1188): carries out the requests of a controller that was replaced.
        let is_stale = controller_epoch < own.controller_epoch && !museum.has(Bug::StaleControllerObeyed);
        let error = is_refused
            .then_some(ErrorCode::StaleBrokerEpoch)
            .or(is_stale.then_some(ErrorCode::StaleControllerEpoch));
        let is_late = controller_epoch == own.controller_epoch && caller.connection < own.connection;
        let api = request.api();
        effects.note(Event::ControlRequestHandled {
            api,
            controller,
            epoch: controller_epoch,
            broker_epoch,
            is_late,
            error,
        });
        if let Some(error) = error {
            return effects.reply(caller, request.refused(error));
        }
        own.controller_epoch = controller_epoch;
        if !is_late {
            own.connection = caller.connection;
        }
        let done = ControlResponse { error: None };
        let response = match request {
            Request::LeaderAndIsr(it) => {
                self.take_roles(now, &it.topics, is_late, effects);
                Response::LeaderAndIsr(done)
            }
            Request::UpdateMetadata(it) => {
                own.active = Some(controller);
                self.take_metadata(now, it, is_late, effects);
                Response::UpdateMetadata(done)
            }
            Request::StopReplica(it) => {
                self.stop_replicas(now, it, effects);
                Response::StopReplica(done)
            }
            _ => return,
        };
        effects.reply(caller, response);
    }

    /// Learns a topic's name, settings and number of partitions.
    fn take_topic(&mut self, topic: &TopicStates, changes: &mut MetadataChanges) {
        if let Some(former) = self.metadata.image.topic_id(&topic.name).filter(|id| *id != topic.id) {
            self.forget_topic(former, changes);
        }
        let image = &mut self.metadata.image;
        if image.put_topic(topic.id, &topic.name, &topic.config)
            || image.topic(topic.id).is_some_and(|it| it.partitions.is_empty())
        {
            changes.topics.insert(topic.id);
        }
        for nth in image.topic(topic.id).map_or(0, |it| it.partitions.len() as u32)..topic.count {
            image.put_partition(TopicPartition::new(topic.id, nth), PartitionImage::unborn(&[]));
        }
        self.metadata.described.remove(&topic.id);
    }

    fn forget_topic(&mut self, topic: TopicId, changes: &mut MetadataChanges) {
        if let Change::TopicDeleted { id, before } = self.metadata.image.drop_topic(topic) {
            changes.deleted.push((id, before.name.clone()));
        }
    }

    fn take_roles(&mut self, now: Now, topics: &[TopicStates], is_late: bool, effects: &mut Effects) {
        let mut changes = MetadataChanges::default();
        for topic in topics {
            // The topic was deleted and created again meanwhile. Kafka refuses its partitions with `INCONSISTENT_TOPIC_ID`.
            if is_late && self.metadata.image.topic_id(&topic.name).is_some_and(|id| id != topic.id) {
                continue;
            }
            self.take_topic(topic, &mut changes);
            let Some(own) = &mut self.zookeeper else { return };
            for state in &topic.partitions {
                if own.role(state.partition).is_none_or(|known| known.leader_epoch <= state.leader_epoch) {
                    own.roles.insert(state.partition, state.into());
                    changes.partitions.insert(state.partition);
                }
            }
        }
        self.apply_changes(now, changes, effects);
    }

    /// The broker serves clients from its first metadata on.
    fn take_metadata(
        &mut self,
        now: Now,
        request: &UpdateMetadataRequest,
        is_late: bool,
        effects: &mut Effects,
    ) {
        let mut changes = MetadataChanges::default();
        let image = &mut self.metadata.image;
        let is_named = |id: &NodeId| request.brokers.iter().any(|it| it.0 == *id);
        for gone in image.live_brokers().map(|it| it.0).filter(|id| !is_named(id)).collect::<Vec<_>>() {
            image.put_dead_broker(gone);
            changes.brokers.insert(gone);
        }
        if is_late && !changes.brokers.is_empty() {
            effects.note(Event::LiveBrokersForgotten { brokers: changes.brokers.iter().copied().collect() });
        }
        for (broker, rack) in &request.brokers {
            if !image.is_live(*broker) {
                changes.brokers.insert(*broker);
            }
            image.put_live_broker(*broker, BrokerEpoch(0), rack.as_deref().map(Into::into));
        }
        changes.all_topics = image.settings() != request.settings;
        image.put_settings(&request.settings);
        request.deleted.iter().for_each(|topic| self.forget_topic(*topic, &mut changes));
        for topic in &request.topics {
            self.take_topic(topic, &mut changes);
            for state in &topic.partitions {
                self.metadata.image.put_partition(state.partition, state.into());
            }
        }
        self.metadata.described.clear();
        self.metadata.end = self.metadata.end.next();
        self.apply_changes(now, changes, effects);
        if !core::mem::replace(&mut self.metadata.has_own_registration, true) {
            self.start_timers(now);
            self.connections.serve();
        }
    }

    fn stop_replicas(&mut self, now: Now, request: &StopReplicaRequest, effects: &mut Effects) {
        for (partition, epoch) in &request.partitions {
            let Some(own) = &mut self.zookeeper else { return };
            if own.role(*partition).zip(*epoch).is_some_and(|(known, epoch)| known.leader_epoch > epoch) {
                continue;
            }
            if request.deletes {
                own.roles.remove(partition);
                self.delete_replica(now, *partition, effects);
            } else {
                self.fetchers.unfollow(*partition);
            }
        }
    }
}
