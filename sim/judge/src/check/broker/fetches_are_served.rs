//! Does a Fetch wait exactly while there is nothing to tell? (`WB-Fetch`)
//!
//! A Fetch that is not woken still gets its records after `max.wait.ms`, so other checks see no more than a delay.

use std::time::Duration;

use trial_model::{
    broker::Broker,
    event::Event,
    flat::FlatMap,
    machine::{ConnectionId, Input, Outgoing},
    node::{Node, Role},
    partition::Partition,
    protocol::{
        Request, Response,
        fetch::{FetchRequest, FetchResponse},
        transactions::IsolationLevel,
    },
    time::{ClockJump, Instant},
    units::{CorrelationId, LeaderEpoch, NodeId, Offset, TopicPartition},
};

use super::{Finding, Inspect, Rest, declare};
use crate::monitor::{Breach, InFlight, Process, ROUNDING, Sent, Step};

declare! {
    safety(fetches_are_served, "WB-Fetch").early();
    about "A Fetch waits only while its server has neither records nor a newer leader epoch for it. Otherwise it waits for max.wait.ms. A response keeps the size limits, and tells a follower the high watermark. A follower that fetches at the log end stays in the ISR.";
    judged_by Inspect: FetchesAreServed;
    leads_to [leaders_fence_followers];
    relies_on Nothing;
    finds FetchNotWoken "{node} lets a Fetch wait despite {detail}";
    finds FetchAnsweredWrongly "{node} answers a Fetch {detail}";
    finds FetchNotCounted "{node} removes from the ISR {detail}";
}

struct FetchesAreServed;

impl Inspect for FetchesAreServed {
    fn monitor(&self, process: Process<'_>) -> Option<Box<dyn Inspect>> {
        let may_throttle = match process.role {
            Role::Broker(it) | Role::BrokerOnZooKeeper(it, _) => {
                it.leader_replication_throttled_rate < UNLIMITED
            }
            Role::Controller(_) => false,
            _ => return None,
        };
        Some(Box::new(Fetches {
            sessions: FlatMap::new(),
            has_threads: process.has_threads,
            may_throttle,
            jumps: Vec::new(),
        }))
    }
}

const UNLIMITED: u64 = i64::MAX as u64;

struct Fetches {
    sessions: FlatMap<ConnectionId, Session>,
    has_threads: bool,
    /// Whether the broker has ever had a quota for replication.
    may_throttle: bool,
    /// When its wall clock has jumped ahead, and how far. Replica lag follows that clock.
    jumps: Vec<(Instant, Duration)>,
}

/// The last Fetch of a connection, with the partitions that it need not name again (KIP-227).
#[derive(Default)]
struct Session {
    /// Set until it is answered.
    correlation: Option<CorrelationId>,
    arrived: Instant,
    follower: Option<NodeId>,
    max_wait: Duration,
    min_bytes: u32,
    max_bytes: u32,
    isolation: IsolationLevel,
    positions: FlatMap<TopicPartition, Position>,
}

struct Position {
    offset: Offset,
    epoch: Option<LeaderEpoch>,
    max_bytes: u32,
    /// When a Fetch from here last arrived, to which the leader had nothing to add.
    caught_up: Option<Instant>,
}

impl Session {
    fn takes(&mut self, request: &FetchRequest) {
        (self.follower, self.isolation) = (request.replica.map(|it| it.replica), request.isolation);
        (self.max_wait, self.min_bytes, self.max_bytes) =
            (request.max_wait, request.min_bytes, request.max_bytes);
        // A consumer may discard records, and not name their partition again.
        if !request.incremental || self.follower.is_none() {
            self.positions.clear();
        }
        for id in &request.forgotten {
            self.positions.remove(id);
        }
        for it in &request.partitions {
            let Some(id) = it.partition.by_id() else { continue };
            let (offset, epoch, max_bytes) = (it.fetch_offset, it.current_leader_epoch, it.max_bytes);
            self.positions.insert(id, Position { offset, epoch, max_bytes, caught_up: None });
        }
    }

    /// What a replica has to tell a Fetch that waits.
    fn news(&self, position: &Position, replica: &Partition) -> Option<&'static str> {
        if position.epoch? < replica.epoch()? {
            return Some("a newer leader epoch");
        }
        let bound = match (self.follower, self.isolation) {
            (Some(_), _) => replica.log.written(),
            (None, IsolationLevel::ReadCommitted) => replica.log.last_stable_offset(replica.high_watermark()),
            (None, _) => replica.high_watermark(),
        };
        let has_batch =
            || replica.log.cached().any(|it| position.offset < it.end_offset() && it.end_offset() <= bound);
        (self.min_bytes <= 1 && position.offset < bound && has_batch()).then_some("new records")
    }

    /// Only the first batch of a response may exceed the limits (KIP-74).
    fn keeps_sizes(&self, response: &FetchResponse) -> Result<(), Breach> {
        for it in response.partitions.iter().filter(|it| it.batches.len() > 1) {
            let size: usize = it.batches.iter().map(|batch| batch.size()).sum();
            let own = it.partition.by_id().and_then(|id| self.positions.get(&id));
            let most = own.map_or(u32::MAX, |it| it.max_bytes).min(self.max_bytes);
            if size > most as usize {
                return Err(wrong("with too many bytes", format!("{size} is more than {most}")));
            }
        }
        Ok(())
    }

    /// The leader has nothing to tell a follower.
    fn is_up_to_date(&mut self, broker: &Broker, follower: NodeId) -> Result<(), Breach> {
        for (id, position) in &mut self.positions {
            let Some(replica) = broker.replica(*id).filter(|it| it.epoch() == position.epoch) else {
                continue;
            };
            let remote = replica.leader().and_then(|it| it.remote(follower));
            let Some(remote) =
                remote.filter(|it| it.log_end == Some(position.offset) && !it.is_from_old_epoch)
            else {
                continue;
            };
            if position.offset != replica.log.written() {
                continue;
            }
            position.caught_up = Some(self.arrived);
            if remote.announced.is_some_and(|it| it.high_watermark < replica.high_watermark()) {
                let but =
                    format!("{follower} has not received the high watermark @{}", replica.high_watermark());
                return Err(wrong("without the high watermark", but).in_partition(*id));
            }
        }
        Ok(())
    }
}

fn wrong(how: &'static str, but: String) -> Breach {
    Breach::new(Finding::FetchAnsweredWrongly, "responds to a Fetch", how, but)
}

impl Fetches {
    fn answers(&mut self, step: &Step<'_>, mail: &Outgoing) -> Result<(), Breach> {
        let Outgoing::Reply { connection, correlation, response, .. } = mail else { return Ok(()) };
        let Response::Fetch(response) = &**response else { return Ok(()) };
        let Some(session) = self.sessions.get_mut(connection) else { return Ok(()) };
        if session.correlation.take_if(|it| it == correlation).is_none() {
            return Ok(());
        }
        session.keeps_sizes(response)?;
        let Some(follower) = session.follower.filter(|_| response.partitions.is_empty()) else {
            return Ok(());
        };
        let waited = step.now.since(session.arrived);
        if waited + ROUNDING < session.max_wait
            && session.min_bytes > 0
            && !session.positions.is_empty()
            && !self.may_throttle
        {
            return Err(wrong(
                "too soon",
                format!("it has nothing for {follower}, and has waited only {waited:?}"),
            ));
        }
        match step.state {
            // Otherwise the state may be newer than the response.
            Node::Broker(broker) if step.events.is_empty() && !self.has_threads && !self.may_throttle => {
                session.is_up_to_date(broker, follower)
            }
            _ => Ok(()),
        }
    }

    fn wall_time(&self, from: Instant, to: Instant) -> Duration {
        self.jumps.iter().filter(|it| it.0 >= from).fold(to.since(from), |sum, it| sum.saturating_add(it.1))
    }

    fn reports(&mut self, now: Instant, broker: &Broker, event: &Event) -> Result<(), Breach> {
        match event {
            Event::SettingsApplied {} => {
                self.may_throttle |= broker.config().leader_replication_throttled_rate < UNLIMITED
            }
            Event::IsrProposed { partition, epoch, from, to, .. } => {
                for session in self.sessions.values() {
                    if let Some(follower) =
                        session.follower.filter(|it| from.contains(*it) && !to.contains(*it))
                        && let Some(position) =
                            session.positions.get(partition).filter(|it| it.epoch == Some(*epoch))
                        && let Some(age) = position.caught_up.map(|at| self.wall_time(at, now))
                        && age < broker.config().replica_lag_time_max_ms
                    {
                        let but = format!("{follower} has fetched at the log end {age:?} ago");
                        let breach = Breach::new(
                            Finding::FetchNotCounted,
                            "removes from the ISR",
                            "a follower that keeps up",
                            but,
                        );
                        return Err(breach.in_partition(*partition));
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }
}

impl Inspect for Fetches {
    fn jumped(&mut self, now: Instant, jump: ClockJump) {
        self.jumps.push((now, jump.ahead));
    }

    fn takes(&mut self, now: Instant, input: &Input, _: Option<Sent>) {
        match input {
            Input::Request { connection, correlation, request, .. } => {
                let Request::Fetch(request) = &**request else { return };
                // Only the connection counts that a follower has used last.
                if let Some(it) = request.replica.filter(|_| !self.sessions.contains_key(connection)) {
                    self.sessions.retain(|_, other| other.follower != Some(it.replica));
                }
                let session = self.sessions.get_or_insert_with(*connection, Session::default);
                (session.correlation, session.arrived) = (Some(*correlation), now);
                session.takes(request);
            }
            Input::Closed { connection } => _ = self.sessions.remove(connection),
            _ => {}
        }
    }

    fn stepped(&mut self, step: &Step<'_>, _: &InFlight) -> Result<(), Breach> {
        if let Node::Broker(broker) = step.state {
            for event in step.events {
                self.reports(step.now, broker, event)?;
            }
        }
        step.mail.iter().try_for_each(|mail| self.answers(step, mail))
    }

    fn rests(&mut self, step: &Step<'_>, _: &InFlight, rest: Rest<'_>) -> Result<(), Breach> {
        let waiting =
            rest.requests.in_turn().filter(|_| rest.are_disks_sound).filter_map(|(connection, open)| {
                let session =
                    self.sessions.get(&connection).filter(|it| it.correlation == Some(open.correlation))?;
                session.positions.iter().find_map(|(id, position)| {
                    let news = match step.state {
                        Node::Controller(it) if it.quorum().is_leader() => {
                            (position.offset < it.quorum().log_end()).then_some("new records")
                        }
                        _ if self.may_throttle && session.follower.is_some() => None,
                        Node::Broker(it) if it.is_serving() => session.news(position, it.replica(*id)?),
                        _ => None,
                    };
                    Some((*id, position.offset, news?))
                })
            });
        let Some((id, offset, news)) = waiting.min() else { return Ok(()) };
        let but = format!("the Fetch from @{offset} could complete at once");
        Err(Breach::new(Finding::FetchNotWoken, "lets a Fetch wait despite", news, but).in_partition(id))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        config::BrokerConfig,
        protocol::fetch::{PartitionFetch, ReplicaState},
    };

    use super::*;
    use crate::monitor::testing::Script;

    fn fetch(min_bytes: u32) -> FetchRequest {
        let partition = TopicPartition::METADATA.into();
        FetchRequest {
            replica: Some(ReplicaState {
                replica: NodeId::broker(1),
                broker_epoch: None,
                directory: Default::default(),
            }),
            max_wait: Duration::from_millis(500),
            min_bytes,
            max_bytes: 100,
            partitions: vec![PartitionFetch {
                partition,
                current_leader_epoch: None,
                fetch_offset: Offset(0),
                last_fetched_epoch: None,
                log_start: None,
                max_bytes: 100,
            }],
            incremental: false,
            forgotten: Vec::new(),
            isolation: IsolationLevel::default(),
            rack: None,
        }
    }

    #[test]
    fn an_empty_response_comes_after_the_longest_wait() {
        let after = |millis, min_bytes| {
            let asked = Script::new(check(), Role::Broker(BrokerConfig::default()))
                .gets_request(Request::Fetch(fetch(min_bytes)));
            asked.wait(millis).answers(Response::Fetch(FetchResponse { partitions: Vec::new() })).breach()
        };
        assert_eq!([after(500, 1), after(0, 0), after(400, 1)], [None, None, Some("too soon")]);
    }

    #[test]
    fn a_session_keeps_a_partition_until_it_is_forgotten() {
        let mut session = Session::default();
        let next =
            |forgotten| FetchRequest { incremental: true, partitions: Vec::new(), forgotten, ..fetch(1) };
        let kept = [fetch(1), next(Vec::new()), next(vec![TopicPartition::METADATA])].map(|request| {
            session.takes(&request);
            session.positions.len()
        });
        assert_eq!(kept, [1, 1, 0]);
    }
}
