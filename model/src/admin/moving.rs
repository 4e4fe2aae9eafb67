//! Moves replicas to other brokers, one batch after the other, as a script around `kafka-reassign-partitions` does.
//!
//! Each batch gets its throttles, moves, loses its throttles, and has its preferred leaders elected.
//!
//! Each broker must take its own rates. So a throttled move away from a dead broker never begins (KAFKA-13392), and the
//! throttles that were set before the operator gave up stay.

use alloc::{
    collections::VecDeque,
    format,
    string::{String, ToString},
    vec::Vec,
};

use super::{
    planner::{PlannedMove, plan},
    procedures::{Progress, Setback, UNEXPECTED},
};
use crate::{
    flat::FlatMap,
    protocol::{
        ErrorCode, NamedPartition, Request, Response,
        admin::REQUEST_TIMEOUT,
        api::{alter_partition_reassignments::*, list_partition_reassignments::*},
        configs::{AlterConfigsResponse, ConfigChange, ConfigOwner, IncrementalAlterConfigsRequest},
        metadata::MetadataRequest,
        procedure::{MoveGoal, MovePlan},
        topics::{ElectLeadersRequest, ElectionKind},
    },
    units::{NodeId, NodeSet},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    /// Waits until earlier moves have ended: the metadata of a moving partition has old and new replicas.
    Idle,
    Plan,
    /// Asks which brokers run, before any batch but the first.
    Verify,
    ThrottleTopics,
    ThrottleBrokers,
    Move,
    Wait,
    /// Asks which brokers run: all of them lose their throttles.
    FindThrottled,
    UnthrottleBrokers,
    UnthrottleTopics,
    Elect,
}

/// A move that has not ended.
#[derive(Clone, Debug)]
pub(crate) struct Moving {
    plan: MovePlan,
    step: Step,
    /// The partitions that move now.
    batch: Vec<PlannedMove>,
    later: VecDeque<PlannedMove>,
    /// The first error of a partition that the controller has refused. The others move nevertheless.
    refused: Option<ErrorCode>,
    /// The brokers that run, as far as the operator knows.
    running: NodeSet,
    /// The brokers whose rates have yet to be set or removed.
    open: NodeSet,
    /// Those of them for which the operator has said that it waits.
    awaited: NodeSet,
}

impl Moving {
    pub(super) fn new(plan: MovePlan) -> Moving {
        Moving {
            plan,
            step: Step::Idle,
            batch: Vec::new(),
            later: VecDeque::new(),
            refused: None,
            running: NodeSet::new(),
            open: NodeSet::new(),
            awaited: NodeSet::new(),
        }
    }

    fn partitions(&self) -> Vec<NamedPartition> {
        self.batch.iter().map(|it| it.partition.clone()).collect()
    }

    /// The broker that must answer the next request. `None` for any.
    pub(super) fn broker(&self) -> Option<NodeId> {
        let is_due = matches!(self.step, Step::ThrottleBrokers | Step::UnthrottleBrokers);
        self.open.iter().find(|it| is_due && self.running.contains(*it))
    }

    /// The request has got no response. Its broker is asked again if the metadata still has it.
    pub(super) fn lost(&mut self) {
        if let Some(broker) = self.broker() {
            self.running.remove(broker);
        }
    }

    pub(super) fn request(&self) -> Request {
        let timeout = REQUEST_TIMEOUT;
        let list = |partitions| {
            Request::ListPartitionReassignments(ListPartitionReassignmentsRequest { partitions, timeout })
        };
        let metadata =
            |topics| Request::Metadata(MetadataRequest { topics, allow_auto_topic_creation: false });
        let brokers = || metadata(Some(Vec::new()));
        match (self.step, &self.plan.goal) {
            (Step::Idle, MoveGoal::Replicas(partition, _)) => list(Some([partition.clone()].into())),
            (Step::Idle, _) => list(None),
            (Step::Plan, _) => metadata(None),
            (Step::Verify | Step::FindThrottled, _) => brokers(),
            (Step::ThrottleTopics, _) => self.throttled_replicas(true),
            (Step::ThrottleBrokers, _) => {
                self.broker().map_or_else(brokers, |it| rates(it, self.plan.throttle))
            }
            (Step::Move, _) => Request::AlterPartitionReassignments(AlterPartitionReassignmentsRequest {
                partitions: self.batch.iter().map(|it| (it.partition.clone(), Some(it.to.clone()))).collect(),
                may_change_replication_factor: true,
                timeout,
            }),
            (Step::Wait, _) => list(Some(self.partitions())),
            (Step::UnthrottleBrokers, _) => self.broker().map_or_else(brokers, |it| rates(it, None)),
            (Step::UnthrottleTopics, _) => self.throttled_replicas(false),
            (Step::Elect, _) => {
                let partitions = Some(self.partitions());
                Request::ElectLeaders(ElectLeadersRequest {
                    kind: ElectionKind::Preferred,
                    partitions,
                    timeout,
                })
            }
        }
    }

    /// Names the throttled replicas of the batch, or removes the lists. Any present replica may be the leader that sends; the
    /// new ones fetch.
    fn throttled_replicas(&self, is_on: bool) -> Request {
        let mut values: FlatMap<ConfigOwner, FlatMap<&str, Vec<String>>> = FlatMap::new();
        for PlannedMove { partition, from, to } in &self.batch {
            let new: Vec<NodeId> = to.iter().copied().filter(|it| !from.contains(it)).collect();
            let topic = values.entry(ConfigOwner::Topic(partition.topic.clone())).or_default();
            for (key, brokers) in [
                ("leader.replication.throttled.replicas", from),
                ("follower.replication.throttled.replicas", &new),
            ] {
                topic
                    .entry(key)
                    .or_default()
                    .extend(brokers.iter().map(|it| format!("{}:{}", partition.partition, it.0)));
            }
        }
        let change = |(key, words): (&str, Vec<String>)| {
            (key.into(), if is_on { ConfigChange::Set(words.join(",")) } else { ConfigChange::Delete })
        };
        let resources = values
            .into_iter()
            .map(|(owner, values)| (owner, values.into_iter().map(change).collect()))
            .collect();
        Request::IncrementalAlterConfigs(IncrementalAlterConfigsRequest { resources, validate_only: false })
    }

    pub(super) fn take(&mut self, response: Response, said: &mut Vec<String>) -> Result<Progress, Setback> {
        let is_throttled = self.plan.throttle.is_some();
        self.step = match (self.step, response) {
            (Step::Idle | Step::Wait, Response::ListPartitionReassignments(it)) => {
                match (it.error, self.step) {
                    (Some(error), _) => return Err(error.into()),
                    _ if !it.partitions.is_empty() => return Ok(Progress::Waits),
                    (_, Step::Idle) => Step::Plan,
                    _ if is_throttled => Step::FindThrottled,
                    _ => Step::Elect,
                }
            }
            (Step::Plan, Response::Metadata(cluster)) => {
                self.later = plan(&self.plan.goal, &cluster)?.into();
                self.running = cluster.brokers;
                return self.next_batch(said);
            }
            (Step::Verify, Response::Metadata(cluster)) => {
                self.running = cluster.brokers;
                return self.next_batch(said);
            }
            (Step::ThrottleTopics, Response::IncrementalAlterConfigs(it)) => {
                changed(&it)?;
                self.open = self.batch.iter().flat_map(|it| it.from.iter().chain(&it.to)).copied().collect();
                Step::ThrottleBrokers
            }
            (Step::FindThrottled, Response::Metadata(cluster)) => {
                self.open = self.targets().union(&cluster.brokers);
                self.running = cluster.brokers;
                Step::UnthrottleBrokers
            }
            (Step::ThrottleBrokers | Step::UnthrottleBrokers, Response::Metadata(cluster)) => {
                self.running = cluster.brokers;
                for broker in self.open.minus(&self.running).iter().filter(|it| self.awaited.insert(*it)) {
                    said.push(format!(
                        "waits for {broker}, which is down and must change its throttle itself"
                    ));
                }
                return Err(Setback::Again(ErrorCode::RequestTimedOut));
            }
            (Step::ThrottleBrokers | Step::UnthrottleBrokers, Response::IncrementalAlterConfigs(it)) => {
                changed(&it)?;
                self.open = self.open.without(self.broker().ok_or(UNEXPECTED)?);
                match (self.open.is_empty(), self.step) {
                    (false, _) => return Ok(Progress::Part),
                    (true, Step::ThrottleBrokers) => Step::Move,
                    (true, _) => Step::UnthrottleTopics,
                }
            }
            (Step::UnthrottleTopics, Response::IncrementalAlterConfigs(it)) => {
                changed(&it)?;
                Step::Elect
            }
            (Step::Move, Response::AlterPartitionReassignments(it)) => {
                it.error.map_or(Ok(()), Err)?;
                self.refused = self.refused.or(it.partitions.iter().find_map(|it| it.1.err()));
                Step::Wait
            }
            // A preferred replica that cannot lead now is left to the controller's own balancing.
            (Step::Elect, Response::ElectLeaders(_)) if self.later.is_empty() => {
                return self.next_batch(said);
            }
            (Step::Elect, Response::ElectLeaders(_)) => Step::Verify,
            _ => return Err(UNEXPECTED),
        };
        Ok(Progress::Next)
    }

    /// The brokers that are to have the partitions of the batch.
    fn targets(&self) -> NodeSet {
        self.batch.iter().flat_map(|it| &it.to).copied().collect()
    }

    fn next_batch(&mut self, said: &mut Vec<String>) -> Result<Progress, Setback> {
        self.batch = self.later.drain(..self.later.len().min(self.plan.batch.max(1) as usize)).collect();
        if self.batch.is_empty() {
            return self.refused.map_or(Ok(Progress::Done), |error| Err(Setback::Final(error)));
        }
        // Kafka's program knows only the brokers that run (`verifyBrokerIds`), also for replicas that stay.
        if let Some(broker) = self.targets().minus(&self.running).iter().next() {
            said.push(format!("stops, because {broker} is to have a replica and is down"));
            return Err(Setback::Final(ErrorCode::BrokerNotAvailable));
        }
        let moves: Vec<String> = self.batch.iter().map(ToString::to_string).collect();
        said.push(format!("{}; {} more to move", moves.join(", "), self.later.len()));
        self.step = if self.plan.throttle.is_some() { Step::ThrottleTopics } else { Step::Move };
        Ok(Progress::Next)
    }
}

/// Sets the rates of replication of a broker, or removes them.
fn rates(broker: NodeId, rate: Option<u64>) -> Request {
    let change = rate.map_or(ConfigChange::Delete, |rate| ConfigChange::Set(rate.to_string()));
    let keys = ["follower.replication.throttled.rate", "leader.replication.throttled.rate"];
    let resources =
        [(ConfigOwner::Broker(broker), keys.map(|key| (key.into(), change.clone())).into())].into();
    Request::IncrementalAlterConfigs(IncrementalAlterConfigsRequest { resources, validate_only: false })
}

/// The first error of a change of throttles. A topic that was deleted, or a broker that was unregistered, needs none.
fn changed(response: &AlterConfigsResponse) -> Result<(), ErrorCode> {
    let is_gone =
        |it: &ErrorCode| matches!(it, ErrorCode::UnknownTopicOrPartition | ErrorCode::BrokerIdNotRegistered);
    response.resources.iter().filter_map(|it| it.1.err()).find(|it| !is_gone(it)).map_or(Ok(()), Err)
}
