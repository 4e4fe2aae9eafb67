//! What the active controller under KRaft owes to the brokers: sessions, controlled shutdowns, and spread replicas.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    time::Duration,
};

use trial_model::{
    controller::{ActiveController, image::Image},
    event::Event,
    machine::{ConnectionId, Input, Outgoing},
    node::Node,
    protocol::{
        Request, Response, TopicName,
        broker_heartbeat::{BrokerHeartbeatRequest, BrokerStanding},
    },
    time::Instant,
    units::{BrokerEpoch, CorrelationId, NodeId, Offset},
};

use super::{Rest, demand};
use crate::monitor::{Breach, InFlight, Inspect, ROUNDING, Sent, Step};

const SESSION: &str = "keep the sessions of brokers";

/// Kafka ends one expired session in this time.
const BETWEEN_EXPIRIES: Duration = Duration::from_millis(10);

#[derive(Default)]
pub(super) struct KraftController {
    heartbeats: Vec<((ConnectionId, CorrelationId), Instant, BrokerHeartbeatRequest)>,
    brokers: BTreeMap<NodeId, Session>,
    /// The processes that have asked to shut down.
    quitting: BTreeSet<(NodeId, BrokerEpoch)>,
    /// The topics of this step's request whose replicas the controller chooses.
    placed: Vec<TopicName>,
    was_idle: bool,
    /// Whether it was active with old metadata, which `controllers_replay_first` reports.
    was_early: bool,
    /// The end of the metadata at the last look, and the first look that has seen it.
    end: (Offset, Instant),
}

#[derive(Default)]
struct Session {
    /// The controller has renewed it between these times.
    renewed: (Instant, Instant),
    metadata_end: Offset,
    is_active: bool,
    /// When the last heartbeat has arrived that asks for fencing.
    wants_fence: Option<Instant>,
    /// The record with which this controller has begun the controlled shutdown.
    leaving: Option<Offset>,
}

/// Whether the first partitions of a topic are spread as by Kafka's `StripedReplicaPlacer`, if all brokers are active.
fn is_spread(racks: &BTreeMap<NodeId, Option<&str>>, partitions: &[&[NodeId]]) -> bool {
    let racks_of = |brokers: &[NodeId]| brokers.iter().map(|it| racks.get(it)).collect::<BTreeSet<_>>().len();
    let count = racks.values().collect::<BTreeSet<_>>().len();
    let leaders: Vec<NodeId> = partitions.iter().filter_map(|it| it.first().copied()).collect();
    if count == 1 {
        return leaders.chunks(racks.len()).all(|it| it.iter().collect::<BTreeSet<_>>().len() == it.len());
    }
    let first = &leaders[..count.min(leaders.len())];
    partitions.iter().take(racks.len()).chain([&first]).all(|it| racks_of(it) == count.min(it.len()))
}

impl KraftController {
    fn commits(&mut self, now: Instant, active: ActiveController<'_>, event: &Event) -> Result<(), Breach> {
        let (broker, is_active, leaving) = match *event {
            Event::ControllerActivated { .. } => {
                self.brokers.values_mut().for_each(|it| (it.is_active, it.leaving) = (false, None));
                for (id, broker) in active.image.brokers() {
                    let session = self.brokers.entry(id).or_default();
                    (session.renewed, session.is_active) = ((now, now), broker.is_active());
                }
                return Ok(());
            }
            Event::BrokerFenced { broker, epoch, active: true, .. } => {
                let Session { renewed, leaving, wants_fence, .. } = *self.brokers.entry(broker).or_default();
                if now + ROUNDING < renewed.0 + active.config.broker_session_timeout_ms {
                    let has_asked =
                        wants_fence >= Some(renewed.0) || self.quitting.contains(&(broker, epoch));
                    demand(has_asked, SESSION, "it fences a broker before its timeout")?;
                    let all_know =
                        self.brokers.values().all(|it| !it.is_active || Some(it.metadata_end) > leaving);
                    demand(
                        all_know,
                        SESSION,
                        "it lets a broker stop before the others know the new leaders",
                    )?;
                }
                (broker, false, None)
            }
            // A late heartbeat may unfence a broker that shuts down.
            Event::BrokerUnfenced { broker, epoch, .. } => (
                broker,
                active.image.broker(broker).is_some_and(|it| it.epoch == epoch && it.is_active()),
                None,
            ),
            Event::BrokerLeaving { broker, at, .. } => (broker, false, Some(at)),
            Event::BrokerRegistered { broker, .. } | Event::BrokerUnregistered { broker, .. } => {
                (broker, false, None)
            }
            _ => return Ok(()),
        };
        let session = self.brokers.entry(broker).or_default();
        (session.is_active, session.leaving) = (is_active, leaving);
        Ok(())
    }

    fn fits(&self, image: &Image, asked: &BrokerHeartbeatRequest, told: BrokerStanding) -> bool {
        let known = image.broker(asked.broker).filter(|it| it.epoch == asked.broker_epoch);
        let is_right = if asked.want_shutdown {
            told.may_shut_down || !told.fenced && known.is_none_or(|it| it.in_controlled_shutdown)
        } else if self.quitting.contains(&(asked.broker, asked.broker_epoch)) {
            true
        } else {
            let is_ready =
                told.caught_up && !asked.want_fence && *asked.offline_log_dirs == Default::default();
            !(told.may_shut_down || is_ready && told.fenced || asked.want_fence && !told.fenced)
        };
        // `brokers_are_unfenced` judges a controller that asks for more.
        is_right && (!told.caught_up || asked.metadata_end.0 > asked.broker_epoch.0)
    }
}

impl Inspect for KraftController {
    fn takes(&mut self, now: Instant, input: &Input, _: Option<Sent>) {
        if let Input::Closed { connection } = input {
            self.heartbeats.retain(|it| it.0.0 != *connection);
        }
        let Input::Request { connection, correlation, request, .. } = input else { return };
        match if let Request::Forwarded(it) = &**request { &it.request } else { &**request } {
            Request::BrokerHeartbeat(it) => {
                let session = self.brokers.entry(it.broker).or_default();
                (session.renewed.1, session.metadata_end) = (now, session.metadata_end.max(it.metadata_end));
                self.quitting.extend(it.want_shutdown.then_some((it.broker, it.broker_epoch)));
                session.wants_fence = it.want_fence.then_some(now).or(session.wants_fence);
                self.heartbeats.push(((*connection, *correlation), now, it.clone()));
            }
            Request::CreateTopics(it) if self.was_idle => self
                .placed
                .extend(it.topics.iter().filter(|it| it.assignment.is_empty()).map(|it| it.name.clone())),
            _ => {}
        }
    }

    fn stepped(&mut self, step: &Step<'_>, _: &InFlight) -> Result<(), Breach> {
        let Node::Controller(controller) = step.state else { return Ok(()) };
        let (now, image, active) = (step.now, controller.image().0, step.state.active_controller());
        self.was_idle = active.is_some_and(|it| it.is_idle);
        self.was_early |= active.is_some() && !controller.quorum().has_committed_own_epoch();
        if let Some(active) = active.filter(|_| !self.was_early) {
            step.events.iter().try_for_each(|it| self.commits(now, active, it))?;
        }
        for mail in step.mail {
            match mail {
                Outgoing::Reply { to, connection, correlation, response } => {
                    // A heartbeat may have waited behind this request.
                    if self.heartbeats.iter().any(|it| it.0.0 == *connection) {
                        self.brokers.entry(*to).or_default().renewed.1 = now;
                    }
                    let Some(nth) = self.heartbeats.iter().position(|it| it.0 == (*connection, *correlation))
                    else {
                        continue;
                    };
                    let (_, arrived, asked) = self.heartbeats.swap_remove(nth);
                    if let Response::BrokerHeartbeat(done) = &**response
                        && let Ok(told) = done.result
                    {
                        self.brokers.entry(asked.broker).or_default().renewed.0 = arrived;
                        demand(
                            self.fits(image, &asked, told),
                            SESSION,
                            "its response does not fit the heartbeat",
                        )?;
                    }
                }
                Outgoing::Request { request, .. } => {
                    let Request::ControllerRegistration(it) = &**request else { continue };
                    let is_needed =
                        image.has_versions() && image.controller(it.controller) != Some(it.release);
                    demand(is_needed, "stop registering its version", "the metadata does not lack it")?;
                }
                _ => {}
            }
        }
        for name in mem::take(&mut self.placed) {
            if let Some(topic) = controller.decides_from().and_then(|it| it.topic(it.topic_id(&name)?))
                && image.topic_id(&name).is_none()
                && image.brokers().all(|it| it.1.is_active())
            {
                let racks = image.brokers().map(|(id, it)| (id, it.rack.as_deref())).collect();
                let partitions: Vec<_> = topic.partitions.iter().map(|it| &it.replicas[..]).collect();
                demand(
                    is_spread(&racks, &partitions),
                    "spread the replicas of a new topic",
                    "all brokers are active",
                )?;
            }
        }
        Ok(())
    }

    fn rests(&mut self, step: &Step<'_>, _: &InFlight, _: Rest<'_>) -> Result<(), Breach> {
        let (Node::Controller(controller), Some(ActiveController { image, config, is_idle: true, .. })) =
            (step.state, step.state.active_controller())
        else {
            return Ok(());
        };
        if self.was_early || !controller.quorum().is_settled() {
            return Ok(());
        }
        let (timeout, deadline) = (config.broker_session_timeout_ms, (step.deadline)());
        for (id, session) in self.brokers.iter().filter(|it| it.1.is_active) {
            let due =
                (session.renewed.1 + timeout + timeout / 8).max(step.now + BETWEEN_EXPIRIES) + ROUNDING * 2;
            // The records that fence a broker must fit into one batch.
            let may_fail = || {
                (image.held_by(*id).count() as u64 + 2) * 256 > config.metadata_log_segment_bytes.min(8 << 20)
            };
            demand(deadline <= due || may_fail(), SESSION, "it does not fence a broker after its timeout")?;
        }
        let (end, interval) = (controller.image().1, config.metadata_max_idle_interval_ms);
        if self.end.0 != end {
            self.end = (end, step.now);
        }
        let is_fresh = interval.is_zero() || step.now.since(self.end.1) <= interval + ROUNDING;
        demand(is_fresh, "write a no-op record", "metadata.max.idle.interval.ms has passed")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leaders_take_turns_and_replicas_are_in_different_racks() {
        let [a, b, c] = [1, 2, 3].map(NodeId::broker);
        let without = BTreeMap::from([(a, None), (b, None), (c, None)]);
        let racks = BTreeMap::from([(a, Some("east")), (b, Some("east")), (c, Some("west"))]);
        let spread = |partitions: &[&[NodeId]]| [&without, &racks].map(|it| is_spread(it, partitions));
        assert_eq!(spread(&[&[a, c], &[c, b]]), [true, true]);
        assert_eq!(spread(&[&[a, b], &[c, a]]), [true, false]);
        assert_eq!(spread(&[&[a, c], &[a, c]]), [false, false]);
    }
}
