//! Moves replicas to other brokers, one batch after the other, as a script around `kafka-reassign-partitions` does.
//!
//! Each batch gets its throttles, moves, loses its throttles, and has its preferred leaders elected.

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
        configs::{ConfigChange, ConfigOwner, IncrementalAlterConfigsRequest},
        metadata::MetadataRequest,
        procedure::{MoveGoal, MovePlan},
        topics::{ElectLeadersRequest, ElectionKind},
    },
    units::NodeId,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    /// Waits until earlier moves have ended: the metadata of a moving partition has old and new replicas.
    Idle,
    Plan,
    Throttle,
    Move,
    Wait,
    Unthrottle,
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
}

impl Moving {
    pub(super) fn new(plan: MovePlan) -> Moving {
        Moving { plan, step: Step::Idle, batch: Vec::new(), later: VecDeque::new(), refused: None }
    }

    fn partitions(&self) -> Vec<NamedPartition> {
        self.batch.iter().map(|it| it.partition.clone()).collect()
    }

    pub(super) fn request(&self) -> Request {
        let timeout = REQUEST_TIMEOUT;
        let list = |partitions| {
            Request::ListPartitionReassignments(ListPartitionReassignmentsRequest { partitions, timeout })
        };
        match (self.step, &self.plan.goal) {
            (Step::Idle, MoveGoal::Replicas(partition, _)) => list(Some([partition.clone()].into())),
            (Step::Idle, _) => list(None),
            (Step::Plan, _) => {
                Request::Metadata(MetadataRequest { topics: None, allow_auto_topic_creation: false })
            }
            (Step::Throttle, _) => self.throttles(self.plan.throttle),
            (Step::Move, _) => Request::AlterPartitionReassignments(AlterPartitionReassignmentsRequest {
                partitions: self.batch.iter().map(|it| (it.partition.clone(), Some(it.to.clone()))).collect(),
                may_change_replication_factor: true,
                timeout,
            }),
            (Step::Wait, _) => list(Some(self.partitions())),
            (Step::Unthrottle, _) => self.throttles(None),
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

    /// Sets the throttles of the batch, or removes them. Any present replica may be the leader that sends; the new ones fetch.
    fn throttles(&self, rate: Option<u64>) -> Request {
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
            for broker in from.iter().chain(&new) {
                let keys = ["follower.replication.throttled.rate", "leader.replication.throttled.rate"];
                let rates = keys.map(|key| (key, rate.iter().map(ToString::to_string).collect()));
                values.insert(ConfigOwner::Broker(*broker), rates.into());
            }
        }
        let change = |(key, words): (&str, Vec<String>)| {
            (
                key.into(),
                if rate.is_some() { ConfigChange::Set(words.join(",")) } else { ConfigChange::Delete },
            )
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
                    _ if is_throttled => Step::Unthrottle,
                    _ => Step::Elect,
                }
            }
            (Step::Plan, Response::Metadata(cluster)) => {
                self.later = plan(&self.plan.goal, &cluster)?.into();
                return self.next_batch(said);
            }
            (Step::Throttle | Step::Unthrottle, Response::IncrementalAlterConfigs(it)) => {
                // A topic that was deleted, or a broker that was unregistered, needs no throttle.
                let is_gone = |it: &ErrorCode| {
                    matches!(it, ErrorCode::UnknownTopicOrPartition | ErrorCode::BrokerIdNotRegistered)
                };
                it.resources
                    .iter()
                    .filter_map(|it| it.1.err())
                    .find(|it| !is_gone(it))
                    .map_or(Ok(()), Err)?;
                if self.step == Step::Throttle { Step::Move } else { Step::Elect }
            }
            (Step::Move, Response::AlterPartitionReassignments(it)) => {
                it.error.map_or(Ok(()), Err)?;
                self.refused = self.refused.or(it.partitions.iter().find_map(|it| it.1.err()));
                Step::Wait
            }
            // A preferred replica that cannot lead now is left to the controller's own balancing.
            (Step::Elect, Response::ElectLeaders(_)) => return self.next_batch(said),
            _ => return Err(UNEXPECTED),
        };
        Ok(Progress::Next)
    }

    fn next_batch(&mut self, said: &mut Vec<String>) -> Result<Progress, Setback> {
        self.batch = self.later.drain(..self.later.len().min(self.plan.batch.max(1) as usize)).collect();
        if self.batch.is_empty() {
            return self.refused.map_or(Ok(Progress::Done), |error| Err(Setback::Final(error)));
        }
        let moves: Vec<String> = self.batch.iter().map(ToString::to_string).collect();
        said.push(format!("{}; {} more to move", moves.join(", "), self.later.len()));
        self.step = if self.plan.throttle.is_some() { Step::Throttle } else { Step::Move };
        Ok(Progress::Next)
    }
}
