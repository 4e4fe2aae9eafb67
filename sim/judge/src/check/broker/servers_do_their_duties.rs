//! Does a server do the work that no request asks for? (`WB-Duty`)
//!
//! `logs_are_maintained` has the duties of a single log.

use std::{collections::BTreeSet, time::Duration};

use trial_model::{
    broker::Broker,
    disk::DiskSet,
    event::{BrokerState, Event, ZooKeeperRole},
    machine::{Channel, ConnectionId, Input, Outgoing},
    node::{Node, Role},
    protocol::{Request, Response, api::zookeeper::ZooKeeperResponse},
    quorum::Quorum,
    time::Instant,
    units::{GroupId, NodeId, Offset, TopicId, TopicPartition},
};

use super::{Finding, Inspect, Rest, declare};
use crate::{
    monitor::{Breach, InFlight, Process, ROUNDING, Sent, Step, control_plane::with_control_plane},
    overdue::Overdue,
};

declare! {
    safety(servers_do_their_duties, "WB-Duty").early();
    about "Within the limits of its settings, a server removes lagging followers from the ISR, takes snapshots of the metadata, and removes the files of deleted segments. A broker sends its heartbeats by their interval, and one at once for a controlled shutdown. Whatever waits in a broker has its timer or its request, and nothing is left of what has ended. A ZooKeeper server without a leader disconnects its clients, and asks for votes. Controllers, the metadata quorum and ZooKeeper follow their protocols for elections, fetches, broker sessions and the spread of metadata.";
    needs [TimelyResponses];
    judged_by Inspect: ServersDoTheirDuties;
    leads_to [];
    relies_on Nothing;
    finds DutyUndone "{node} does not {detail}";
}

struct ServersDoTheirDuties;

impl Inspect for ServersDoTheirDuties {
    fn monitor(&self, process: Process<'_>) -> Option<Box<dyn Inspect>> {
        let (most_bytes, interval) = match process.role {
            Role::Broker(it) | Role::BrokerOnZooKeeper(it, _) => {
                (it.metadata_log_max_record_bytes_between_snapshots, it.metadata_log_max_snapshot_interval_ms)
            }
            Role::Controller(it) => {
                (it.metadata_log_max_record_bytes_between_snapshots, it.metadata_log_max_snapshot_interval_ms)
            }
            Role::ZooKeeper(_) => {
                return Some(with_control_plane(
                    process,
                    OfZooKeeper { voters: process.voters, clients: BTreeSet::new() },
                ));
            }
            _ => return None,
        };
        Some(with_control_plane(
            process,
            (
                OfKafka { most_bytes, interval, ..OfKafka::default() },
                (Heartbeats::default(), Audits::default()),
            ),
        ))
    }
}

fn undone(duty: &'static str, but: impl Into<String>) -> Breach {
    Breach::new(Finding::DutyUndone, "does not", duty, but)
}

#[derive(Default)]
struct OfKafka {
    most_bytes: u64,
    interval: Duration,
    unsaved: Option<Unsaved>,
    /// How many ISRs it has proposed or begun with. A leader does not shrink an ISR while it waits for another proposal.
    isrs: u64,
    /// Each duty has the time and the count that change when it is done.
    overdue: Overdue<(TopicPartition, &'static str, Option<Instant>, u64)>,
}

/// Metadata that was committed since the first look at the newest snapshot. No other was being written then.
struct Unsaved {
    snapshot: Option<Offset>,
    since: Instant,
    /// When and up to where it was counted.
    counted: (Instant, Offset),
    bytes: u64,
}

impl OfKafka {
    fn takes_snapshots(&mut self, now: Instant, quorum: &Quorum) -> Result<(), Breach> {
        let (snapshot, committed) = (quorum.latest_snapshot().map(|it| it.end), quorum.high_watermark());
        let Some(unsaved) = self.unsaved.as_mut().filter(|it| it.snapshot == snapshot) else {
            let counted = (now, committed.max(snapshot.unwrap_or_default()));
            self.unsaved = Some(Unsaved { snapshot, since: now, counted, bytes: 0 });
            return Ok(());
        };
        let (last_look, from) = unsaved.counted;
        let mut bytes = 0;
        for batch in quorum.log().cached().rev().take_while(|it| it.base_offset() >= from) {
            if batch.end_offset() <= committed && !batch.is_control() {
                bytes += batch
                    .decode_records()
                    .filter_map(|it| it.ok()?.value)
                    .map(|it| it.len() as u64)
                    .sum::<u64>();
            }
        }
        (unsaved.counted, unsaved.bytes) = ((now, committed.max(from)), unsaved.bytes + bytes);
        let age = last_look.since(unsaved.since);
        if unsaved.bytes >= self.most_bytes || (bytes > 0 && !self.interval.is_zero() && age >= self.interval)
        {
            let but = format!("it has applied {} bytes in more than {age:?} without one", unsaved.bytes);
            return Err(undone("take a snapshot of the metadata", but));
        }
        Ok(())
    }

    fn looks_after_replicas(&mut self, now: Instant, broker: &Broker) -> Result<(), Breach> {
        let (lag, mut due) = (broker.config().replica_lag_time_max_ms, Vec::new());
        for it in broker.replicas() {
            if let Some(at) = it.log.deadline().filter(|at| *at < now) {
                due.push(((it.id(), "remove deleted files", Some(at), 0), Duration::ZERO));
            }
            let Some(leader) = it.leader().filter(|it| it.isr.proposed().is_none()) else { continue };
            for follower in leader.remotes().iter().filter(|remote| remote.log_end != Some(it.log.written()))
            {
                // One that is behind only at the looks may be at the log end whenever the leader looks.
                let (caught_up, mark) =
                    (follower.last_caught_up(), self.isrs + follower.log_end.unwrap_or_default().0);
                if leader.isr.committed().contains(follower.id)
                    && caught_up.is_none_or(|at| now.since(at) > lag)
                {
                    due.push(((it.id(), "shrink the ISR", caught_up, mark), lag / 2));
                }
            }
        }
        match self.overdue.look(NodeId(0), now, due) {
            Some(((id, duty, ..), waited)) => {
                Err(undone(duty, format!("that has been due for {waited:?}")).in_partition(id))
            }
            None => Ok(()),
        }
    }
}

impl Inspect for OfKafka {
    fn stepped(&mut self, step: &Step<'_>, _: &InFlight) -> Result<(), Breach> {
        for event in step.events {
            match event {
                Event::IsrProposed { partition, from, to, .. } if from == to => {
                    return Err(
                        undone("change the ISR", "it proposes the one that it has").in_partition(*partition)
                    );
                }
                Event::IsrProposed { .. } | Event::LeaderStarted { .. } => self.isrs += 1,
                Event::SnapshotLoaded { .. } | Event::MetadataApplied { from_snapshot: true, .. } => {
                    self.unsaved = None
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn rests(&mut self, step: &Step<'_>, _: &InFlight, rest: Rest<'_>) -> Result<(), Breach> {
        match step.state {
            _ if !rest.are_disks_sound => Ok(()),
            Node::Controller(it) if it.quorum().is_loaded() => self.takes_snapshots(step.now, it.quorum()),
            Node::Broker(it) if it.is_serving() => {
                self.looks_after_replicas(step.now, it)?;
                it.quorum().map_or(Ok(()), |quorum| self.takes_snapshots(step.now, quorum))
            }
            _ => Ok(()),
        }
    }
}

/// The heartbeats of a broker.
#[derive(Default)]
struct Heartbeats {
    state: Option<BrokerState>,
    /// When the last one was accepted, unless the controller has changed since or the next one has left.
    accepted: Option<Instant>,
    has_asked_to_stop: bool,
    /// How many in a row were early. One that has news may be.
    early: u32,
}

const HEARTBEAT: &str = "send its heartbeats on time";

impl Inspect for Heartbeats {
    fn takes(&mut self, now: Instant, input: &Input, answered: Option<Sent>) {
        if let Input::Response { channel: Channel::HEARTBEAT, response, .. } = input {
            let is_accepted = matches!(&**response, Response::BrokerHeartbeat(it) if it.result.is_ok());
            self.accepted = answered.filter(|_| is_accepted).map(|_| now);
        }
    }

    fn stepped(&mut self, step: &Step<'_>, in_flight: &InFlight) -> Result<(), Breach> {
        let Node::Broker(broker) = step.state else { return Ok(()) };
        for (route, request) in step.requests() {
            let Request::BrokerHeartbeat(it) = request else { continue };
            let interval = broker.config().broker_heartbeat_interval_ms;
            let is_early = self.accepted.take().is_some_and(|at| step.now + ROUNDING < at + interval);
            let has_no_news =
                matches!(self.state, Some(BrokerState::Running | BrokerState::PendingControlledShutdown))
                    && *it.offline_log_dirs == DiskSet::default();
            self.early = if is_early && has_no_news { self.early + 1 } else { 0 };
            self.has_asked_to_stop = it.want_shutdown;
            if self.early > 4 || in_flight.count(route, request.api()) > 1 {
                return Err(undone(HEARTBEAT, "it does not wait for the response and the interval"));
            } else if self.state == Some(BrokerState::ShuttingDown) {
                return Err(undone(HEARTBEAT, "it goes on while it closes its logs"));
            }
        }
        for event in step.events {
            match event {
                Event::BrokerStateChanged { state } => self.state = Some(*state),
                Event::QuorumRoleChanged { .. } => self.accepted = None,
                _ => {}
            }
        }
        Ok(())
    }

    fn rests(&mut self, step: &Step<'_>, _: &InFlight, _: Rest<'_>) -> Result<(), Breach> {
        let (Node::Broker(broker), Some(accepted)) = (step.state, self.accepted) else { return Ok(()) };
        let is_due = accepted + broker.config().broker_heartbeat_interval_ms + ROUNDING < step.now
            || self.state == Some(BrokerState::PendingControlledShutdown) && !self.has_asked_to_stop;
        if is_due
            && self.state != Some(BrokerState::ShuttingDown)
            && broker.quorum().and_then(Quorum::leader).is_some()
        {
            return Err(undone(HEARTBEAT, "one is due, and it knows the controller"));
        }
        Ok(())
    }
}

/// Compares the parts of a broker's state with each other, and with what it has just reported.
#[derive(Default)]
struct Audits {
    /// The steps until the next audit.
    steps: usize,
    /// The topics that existed at the last audit, and in which its groups had offsets.
    read: BTreeSet<TopicId>,
}

/// The audit of a replica costs much less than a step.
const STEPS_PER_REPLICA: usize = 4;

impl Inspect for Audits {
    fn stepped(&mut self, step: &Step<'_>, _: &InFlight) -> Result<(), Breach> {
        let Node::Broker(broker) = step.state else { return Ok(()) };
        self.steps = self.steps.saturating_sub(1);
        let log = |id| broker.replica(id).map(|it| &it.log);
        for (later, event) in step.events.iter().rev().enumerate() {
            match *event {
                // Only a coordinator that sees the deletion of a topic deletes its offsets.
                Event::CoordinatorLoaded { .. } | Event::MetadataApplied { from_snapshot: true, .. } => {
                    self.read.clear()
                }
                Event::LogCleaning { partition, .. }
                    if later == 0 && log(partition).is_some_and(|it| !it.is_cleaning()) =>
                {
                    return Err(undone("begin a cleaning", "it has reported one").in_partition(partition));
                }
                Event::LogStartMoved { partition, to, .. }
                    if later == 0
                        && log(partition).and_then(|it| it.segments().nth(1)).is_some_and(|it| it <= to) =>
                {
                    return Err(undone("delete a segment", format!("the log starts behind it, at @{to}"))
                        .in_partition(partition));
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn rests(&mut self, step: &Step<'_>, in_flight: &InFlight, rest: Rest<'_>) -> Result<(), Breach> {
        let Node::Broker(broker) = step.state else { return Ok(()) };
        if self.steps > 0 || !broker.is_serving() {
            return Ok(());
        }
        self.steps = STEPS_PER_REPLICA * (broker.replicas().count() + 4);
        let read = std::mem::take(&mut self.read);
        for it in broker.coordinators().filter(|_| rest.are_disks_sound) {
            let Some((groups, replica)) = it.state().zip(broker.replica(it.partition())) else { continue };
            // The tombstones of a group must fit into one batch.
            let room = replica.log.config().segment_bytes.min(replica.log.config().max_message_bytes.into());
            let size = |group: &GroupId| {
                groups
                    .offsets(group)
                    .map(|(it, _)| 100 + group.as_str().len() + it.topic.as_str().len())
                    .sum::<usize>()
            };
            for group in groups.names().into_iter().filter(|it| size(it) as u64 <= room) {
                for topic in groups.offsets(&group).filter_map(|(_, it)| it.topic) {
                    if broker.image().topic(topic).is_some() {
                        self.read.insert(topic);
                    } else if read.contains(&topic) {
                        return Err(
                            undone("delete committed offsets", "their topic was deleted").in_group(&group)
                        );
                    }
                }
            }
        }
        let is_asked = |to, channel| {
            in_flight.connections().iter().any(|(route, sent)| *route == (to, channel) && !sent.is_empty())
        };
        broker.audit(is_asked).map_err(|duty| undone(duty, "it has nothing else to do"))
    }
}

struct OfZooKeeper {
    voters: usize,
    /// The connections with a session.
    clients: BTreeSet<ConnectionId>,
}

impl Inspect for OfZooKeeper {
    fn takes(&mut self, _: Instant, input: &Input, _: Option<Sent>) {
        if let Input::Closed { connection } = input {
            self.clients.remove(connection);
        }
    }

    fn stepped(&mut self, step: &Step<'_>, _: &InFlight) -> Result<(), Breach> {
        for mail in step.mail {
            match mail {
                Outgoing::Reply { connection, response, .. }
                    if matches!(**response, Response::ZooKeeper(ZooKeeperResponse::Connected(_))) =>
                {
                    self.clients.insert(*connection);
                }
                Outgoing::Close { connection } => _ = self.clients.remove(connection),
                _ => {}
            }
        }
        let looks =
            |it: &Event| matches!(it, Event::ZooKeeperRoleChanged { role: ZooKeeperRole::Looking, .. });
        if !step.events.iter().any(looks) {
            Ok(())
        } else if !self.clients.is_empty() {
            Err(undone("disconnect its clients", "it has no leader"))
        } else if step.requests().filter(|(route, _)| route.1 == Channel::QUORUM).count() + 1 < self.voters {
            Err(undone("ask for votes", "it has no leader"))
        } else {
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        config::{BrokerConfig, ZooKeeperConfig},
        units::{CorrelationId, LeaderEpoch, PartitionEpoch},
    };

    use super::*;
    use crate::{
        monitor::testing::{Script, metadata},
        testing::set,
    };

    #[test]
    fn a_proposal_changes_the_isr() {
        let proposes = |to| {
            let (partition, epoch, partition_epoch) =
                (TopicPartition::METADATA, LeaderEpoch(0), PartitionEpoch(0));
            let event = Event::IsrProposed { partition, epoch, partition_epoch, from: set(&[1, 2]), to };
            Script::new(check(), Role::Broker(BrokerConfig::default())).says(event).breach()
        };
        assert_eq!([proposes(set(&[1])), proposes(set(&[1, 2]))], [None, Some("change the ISR")]);
    }

    #[test]
    fn a_server_of_zookeeper_without_a_leader_tells_clients_and_peers() {
        let vote = |to| Outgoing::Request {
            to: NodeId(to),
            channel: Channel::QUORUM,
            correlation: CorrelationId(0),
            request: Box::new(metadata()),
        };
        let mail = [Outgoing::Close { connection: ConnectionId(0) }, vote(1), vote(2)];
        let sends = |mail: &[Outgoing]| {
            let looks = Event::ZooKeeperRoleChanged { role: ZooKeeperRole::Looking, epoch: 1, leader: None };
            Script::new(check(), Role::ZooKeeper(ZooKeeperConfig::default()))
                .answers(Response::ZooKeeper(ZooKeeperResponse::Connected(None)))
                .step(Input::Deadline, mail, &[looks])
                .breach()
        };
        assert_eq!(
            [sends(&mail), sends(&mail[1..]), sends(&mail[..2])],
            [None, Some("disconnect its clients"), Some("ask for votes")]
        );
    }
}
