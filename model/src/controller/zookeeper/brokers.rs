//! Brokers that come, go and shut down. The controller watches `/brokers/ids`.
//!
//! A watch says only that something has changed. A broker may have left and registered again before the controller looks:
//! its new broker epoch shows that (KIP-380).

use alloc::{sync::Arc, vec::Vec};

use super::{
    Active, Step, Task, Then, ZooKeeperController,
    partitions::Rule,
    znodes::{self, BROKER_IDS, BrokerData},
};
use crate::{
    event::Event,
    machine::{Caller, Effects},
    museum::Bug,
    protocol::{
        ErrorCode, Response,
        control::{ControlledShutdownRequest, ControlledShutdownResponse},
    },
    units::{BrokerEpoch, Incarnation, NodeId, NodeSet},
    zookeeper::{Answer, Operation, ZnodeRead, Zxid},
};

/// A broker's znode: the broker, its epoch and its rack.
type Registration = (NodeId, BrokerEpoch, Option<Arc<str>>);

pub(super) fn shutdown_response(remaining: Result<u32, ErrorCode>) -> Response {
    Response::ControlledShutdown(ControlledShutdownResponse { remaining })
}

impl ZooKeeperController {
    pub(super) fn list_brokers(&mut self) {
        if self.active.is_some() {
            self.call([Operation::Read(ZnodeRead::Children, BROKER_IDS.into(), true)], Then::ListedBrokers);
        }
    }

    pub(super) fn read_brokers(&mut self, answers: &[Answer]) {
        let numbers = answers[0].children().iter().filter_map(|name| name.parse().ok());
        let brokers: Vec<NodeId> = numbers.filter_map(|nth| znodes::replicas(&[nth])).flatten().collect();
        let reads: Vec<_> =
            brokers.iter().map(|id| Operation::Read(ZnodeRead::Data, znodes::broker(*id), false)).collect();
        self.call(reads, Then::SawBrokers(brokers));
    }

    pub(super) fn on_brokers(&mut self, brokers: &[NodeId], answers: &[Answer], step: &mut Step<'_>) {
        let registration = |(broker, answer): (&NodeId, &Answer)| {
            let (bytes, stat) = answer.data()?;
            let rack = znodes::decode::<BrokerData>(bytes)?.rack;
            Some((*broker, BrokerEpoch(stat.czxid.0), rack.as_deref().map(Into::into)))
        };
        let registered: Vec<Registration> = brokers.iter().zip(answers).filter_map(registration).collect();
        let Some(active) = &mut self.active else { return };
        if active.loads_since.take().is_some() {
            return self.take_over(registered, step);
        }
        let is_gone = |broker: &NodeId| registered.iter().all(|it| it.0 != *broker);
        let gone: Vec<Task> =
            active.image.live_brokers().map(|it| it.0).filter(is_gone).map(Task::Dismiss).collect();
        let (mut new, mut bounced) = (Vec::new(), Vec::new());
        for (broker, epoch, rack) in registered {
            match active.image.broker(broker).filter(|known| !known.fenced) {
                None => new.push(Task::Welcome(broker, epoch, rack)),
                // BUG(bounced-broker-unnoticed, KAFKA-7235): compares only the ids of the brokers. One that has restarted
                // since the last look is never told its partitions.
                Some(known) if known.epoch < epoch && !self.museum.has(Bug::BouncedBrokerUnnoticed) => {
                    bounced.extend([Task::Dismiss(broker), Task::Welcome(broker, epoch, rack)]);
                }
                Some(_) => {}
            }
        }
        self.next([new, bounced, gone].concat());
    }

    /// A new controller tells every broker everything, and does what the former one has left undone. It cannot know whether
    /// a broker has restarted while there was no controller.
    fn take_over(&mut self, registered: Vec<Registration>, step: &mut Step<'_>) {
        let Some(active) = &mut self.active else { return };
        for (broker, epoch, rack) in registered {
            active.admit(broker, epoch, rack, step.effects);
        }
        let live: NodeSet = active.image.live_brokers().map(|it| it.0).collect();
        live.iter().for_each(|broker| active.tell_everything(broker));
        let assigned = active.image.partitions().flat_map(|(_, state)| state.replicas.iter().copied());
        let dead = assigned.chain(step.cache.live_brokers().map(|it| it.0)).collect::<NodeSet>().minus(&live);
        let mut tasks: Vec<Task> = dead.iter().map(|broker| Task::Apply(Rule::Remove(broker))).collect();
        tasks.push(Task::Apply(Rule::Online));
        let is_news = |broker: &NodeId| step.cache.broker(*broker).is_none_or(|known| !known.fenced);
        tasks.extend(dead.iter().filter(is_news).map(|broker| Task::ReportDismissed(broker, BrokerEpoch(0))));
        self.next(tasks);
    }

    pub(super) fn welcome(
        &mut self,
        broker: NodeId,
        epoch: BrokerEpoch,
        rack: Option<Arc<str>>,
        effects: &mut Effects,
    ) {
        let Some(active) = &mut self.active else { return };
        active.admit(broker, epoch, rack, effects);
        active.update_metadata(&[], Some(broker));
        active.tell_everything(broker);
        self.next([Task::Apply(Rule::Online), Task::ContinueReassignments]);
    }

    pub(super) fn dismiss(&mut self, broker: NodeId, effects: &mut Effects) {
        let Some(active) = &mut self.active else { return };
        let Some(epoch) = active.image.broker(broker).map(|it| it.epoch) else { return };
        active.image.put_dead_broker(broker);
        active.channels.close(broker, effects);
        self.next([
            Task::Apply(Rule::Online),
            Task::Apply(Rule::Remove(broker)),
            Task::ReportDismissed(broker, epoch),
        ]);
    }

    pub(super) fn report_dismissed(&mut self, broker: NodeId, epoch: BrokerEpoch, effects: &mut Effects) {
        let Some(active) = &mut self.active else { return };
        effects.note(Event::BrokerFenced { broker, epoch, at: active.position(Zxid(0)), active: true });
        active.update_metadata(&[], None);
    }

    /// Moves the leaderships of a broker away, stops its other replicas, and takes them out of the ISRs. Partitions with one
    /// replica stay as they are.
    pub(super) fn shut_down(&mut self, caller: Caller, request: &ControlledShutdownRequest) {
        let Some(active) = &mut self.active else { return };
        let broker = request.broker;
        let error = match active.image.broker(broker).filter(|known| !known.fenced) {
            None => ErrorCode::BrokerNotAvailable,
            Some(known) if request.broker_epoch < known.epoch => ErrorCode::StaleBrokerEpoch,
            Some(_) => {
                active.image.put_leaving_broker(broker);
                let states =
                    active.image.held_by(broker).filter_map(|it| Some((it, active.image.partition(it)?)));
                let followed =
                    states.filter(|(_, state)| state.leader != Some(broker) && state.replicas.len() > 1);
                let followed =
                    followed.map(|(partition, state)| (partition, Some(state.leader_epoch))).collect();
                active.channels.stop_replicas(broker, false, followed);
                let rules = [Rule::HandOver(broker), Rule::RemoveFollower(broker)];
                return self
                    .next(rules.map(Task::Apply).into_iter().chain([Task::ReplyToShutdown(caller, broker)]));
            }
        };
        self.replies.push((caller, shutdown_response(Err(error))));
    }

    pub(super) fn reply_to_shutdown(&mut self, caller: Caller, broker: NodeId, effects: &mut Effects) {
        let Some(active) = &mut self.active else { return };
        let epoch = active.image.broker(broker).map(|it| it.epoch).unwrap_or_default();
        effects.note(Event::BrokerLeaving { broker, epoch, at: active.position(Zxid(0)), active: true });
        let states = active.image.held_by(broker).filter_map(|it| active.image.partition(it));
        let remaining = states.filter(|it| it.leader == Some(broker) && it.replicas.len() > 1).count();
        self.replies.push((caller, shutdown_response(Ok(remaining as u32))));
    }
}

impl Active {
    /// Counts a broker as live. There is no fencing: a registered broker may lead at once.
    fn admit(&mut self, broker: NodeId, epoch: BrokerEpoch, rack: Option<Arc<str>>, effects: &mut Effects) {
        self.image.put_live_broker(broker, epoch, rack);
        self.channels.open(broker, epoch);
        let (at, incarnation) = (self.position(Zxid(0)), Incarnation(epoch.0));
        effects.note(Event::BrokerRegistered { broker, epoch, incarnation, clean: true, at, active: true });
        effects.note(Event::BrokerUnfenced { broker, epoch, at: self.position(Zxid(0)), active: true });
    }
}
