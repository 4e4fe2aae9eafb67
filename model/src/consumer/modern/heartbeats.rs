//! ConsumerGroupHeartbeat: when a member of a modern group sends it, and how it handles the response.
//!
//! Kafka's `ConsumerHeartbeatRequestManager`. A heartbeat contains only changes, except when the member joins
//! and after a failure. The coordinator sets the interval. A member that has taken over its assignment
//! confirms it at once. If the application does not poll for `max.poll.interval.ms`, the member leaves.

use alloc::vec::Vec;

use super::{ModernMembership, ModernState};
use crate::{
    config::ConsumerConfig,
    consumer::{
        Consumer,
        group::{Group, Membership, MembershipStage, SentGroupRequest},
    },
    event::{Event, MembershipEnd},
    flat::{FlatMap, FlatSet},
    machine::Effects,
    protocol::{
        ErrorCode, Request,
        consumer_group::{
            ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, JOIN_EPOCH, LEAVE_EPOCH,
            LEAVE_FOR_A_WHILE_EPOCH, TopicPartitions,
        },
        groups::NO_GENERATION,
    },
    time::{Instant, Now},
    units::{TopicId, TopicPartition},
};

impl Consumer {
    /// Sends the next heartbeat, if it is due.
    pub(in crate::consumer) fn send_modern_heartbeat(&mut self, now: Now, effects: &mut Effects) {
        let Some(group) = &mut self.group else { return };
        let Some(modern) = group.modern() else { return };
        let (state, retry_at) = (modern.state, modern.retry_at);
        if !modern.sends_heartbeats()
            || group.dead
            || (group.closing.is_some() && state == ModernState::Joining)
        {
            return;
        }
        if !group.poll_loop.is_polling() && group.closing.is_none() {
            let late = group.poll_loop.polled_at + self.config.max_poll_interval_ms;
            if late <= now.monotonic {
                return self.leave_modern(now, MembershipEnd::PollTooLate, false, effects);
            }
            group.wait(late);
        }
        if group.heartbeat_in_flight || group.coordinator.is_none() {
            return;
        }
        let urgent = matches!(state, ModernState::Joining | ModernState::Acknowledging);
        let due = if urgent { retry_at } else { group.heartbeat_at.max(retry_at) };
        if due > now.monotonic {
            return group.wait(due);
        }
        let Some(coordinator) = group.ready(now.monotonic) else { return };
        let request = group.heartbeat(&self.config);
        let Membership::Modern(modern) = &mut group.membership else { return };
        group.heartbeat_in_flight = true;
        group.heartbeat_at = now.monotonic + modern.interval;
        let sent = SentGroupRequest::ConsumerGroupHeartbeat(modern.attempt, now.monotonic);
        if modern.state == ModernState::Acknowledging {
            let owns_all = modern.target.iter().all(|at| modern.owned.contains_key(at));
            let done = owns_all && modern.owned.len() == modern.target.len();
            modern.state = if done { ModernState::Stable } else { ModernState::Reconciling };
        }
        let request = Request::ConsumerGroupHeartbeat(request);
        group.net.send(now.monotonic, coordinator, request, sent, effects);
    }

    /// Sends the heartbeat with which the member leaves, if the coordinator is known.
    pub(super) fn send_leave(&mut self, now: Now, effects: &mut Effects) {
        let Some(group) = &mut self.group else { return };
        let Some(coordinator) = group.ready(now.monotonic) else { return };
        let epoch = if group.instance.is_some() { LEAVE_FOR_A_WHILE_EPOCH } else { LEAVE_EPOCH };
        let request = Request::ConsumerGroupHeartbeat(group.heartbeat_without_changes(epoch));
        group.net.send(now.monotonic, coordinator, request, SentGroupRequest::LeaveGroup, effects);
    }

    /// Handles the response to a heartbeat: the member epoch, and the assignment if it has changed.
    pub(in crate::consumer) fn modern_heartbeat_answered(
        &mut self,
        now: Now,
        attempt: u64,
        sent_at: Instant,
        response: ConsumerGroupHeartbeatResponse,
        effects: &mut Effects,
    ) {
        let Some(group) = &mut self.group else { return };
        let Membership::Modern(modern) = &mut group.membership else { return };
        if modern.attempt != attempt {
            return;
        }
        group.heartbeat_in_flight = false;
        if let Some(error) = response.error {
            return self.modern_heartbeat_refused(now, error, effects);
        }
        group.heartbeat_failures = 0;
        modern.retry_at = Instant::ZERO;
        if modern.interval != response.interval {
            modern.interval = response.interval;
            group.heartbeat_at = sent_at + response.interval;
        }
        if group.generation != response.epoch {
            group.generation = response.epoch;
            group.stage = MembershipStage::Stable;
            group.known_as = (group.member.clone(), group.generation);
            let (group, member) = (group.id.clone(), group.member.clone());
            effects.note(Event::GroupJoined { group, member, generation: response.epoch, leads: false });
        }
        if let Some(assignment) = response.assignment {
            modern.target = set_of(&assignment);
            let same = modern.told
                && modern.reconciliation.is_none()
                && modern.owned.len() == modern.target.len()
                && modern.target.iter().all(|at| modern.owned.contains_key(at));
            modern.state = match modern.state {
                ModernState::Joining | ModernState::Reconciling if same => ModernState::Stable,
                state if same => state,
                _ => ModernState::Reconciling,
            };
        }
    }

    /// Handles an error in the response to a heartbeat.
    fn modern_heartbeat_refused(&mut self, now: Now, error: ErrorCode, effects: &mut Effects) {
        let Some(group) = &mut self.group else { return };
        let Membership::Modern(modern) = &mut group.membership else { return };
        modern.forget_sent();
        match error {
            ErrorCode::FencedMemberEpoch | ErrorCode::UnknownMemberId => self.fence_modern(effects),
            ErrorCode::FencedInstanceId | ErrorCode::UnreleasedInstanceId => {
                self.stop_modern(now, MembershipEnd::InstanceFenced, effects);
            }
            error if Group::needs_coordinator_search(error) => {
                group.heartbeat_at = now.monotonic;
                self.forget_coordinator(now, effects);
            }
            // Kafka's consumer throws this from `poll`, and stays in its group.
            ErrorCode::TopicAuthorizationFailed => self.modern_heartbeat_lost(now, None),
            error if error.is_retriable() => self.modern_heartbeat_lost(now, None),
            _ => self.stop_modern(now, MembershipEnd::Refused, effects),
        }
    }

    /// A heartbeat has failed. The next one follows after a pause, and contains everything again.
    pub(in crate::consumer) fn modern_heartbeat_lost(&mut self, now: Now, attempt: Option<u64>) {
        let Some(group) = &mut self.group else { return };
        let Membership::Modern(modern) = &mut group.membership else { return };
        if attempt.is_some_and(|attempt| attempt != modern.attempt) {
            return;
        }
        modern.forget_sent();
        group.heartbeat_in_flight = false;
        group.heartbeat_at = now.monotonic;
        modern.retry_at = now.monotonic + group.backoff.rest(group.heartbeat_failures);
        group.heartbeat_failures = group.heartbeat_failures.saturating_add(1);
    }
}

impl Group {
    /// A heartbeat that reports no changes.
    fn heartbeat_without_changes(&self, epoch: i32) -> ConsumerGroupHeartbeatRequest {
        ConsumerGroupHeartbeatRequest {
            group: self.id.clone(),
            member: self.member.clone(),
            epoch,
            client: self.client.clone(),
            host: Default::default(),
            instance: self.instance.clone(),
            rack: None,
            rebalance_timeout: None,
            topics: None,
            pattern: None,
            assignor: None,
            owned: None,
        }
    }

    /// The next heartbeat, with everything that the coordinator does not know yet.
    fn heartbeat(&mut self, config: &ConsumerConfig) -> ConsumerGroupHeartbeatRequest {
        let joins = self.generation == NO_GENERATION;
        let mut request = self.heartbeat_without_changes(if joins { JOIN_EPOCH } else { self.generation });
        let topics = self.joined_topics.clone();
        let Membership::Modern(modern) = &mut self.membership else { return request };
        let everything = modern.sent_topics.is_none();
        if everything {
            request.rebalance_timeout = Some(config.max_poll_interval_ms);
            request.rack.clone_from(&self.rack);
            request.assignor = Some(config.group_remote_assignor.0.clone()).filter(|it| !it.is_empty());
        }
        if modern.sent_topics.as_ref() != Some(&topics) {
            request.topics = Some(topics.clone());
            modern.sent_topics = Some(topics);
        }
        let owned = modern.owned_set();
        if modern.sent_owned.as_ref() != Some(&owned) {
            request.owned = Some(by_topic(&owned));
            modern.sent_owned = Some(owned);
        }
        request
    }
}

impl ModernMembership {
    fn owned_set(&self) -> FlatSet<TopicPartition> {
        self.owned.keys().copied().collect()
    }
}

fn set_of(by_topic: &TopicPartitions) -> FlatSet<TopicPartition> {
    let of = |(topic, partitions): &(TopicId, Vec<u32>)| -> Vec<_> {
        partitions.iter().map(|partition| TopicPartition::new(*topic, *partition)).collect()
    };
    by_topic.iter().flat_map(of).collect()
}

fn by_topic(partitions: &FlatSet<TopicPartition>) -> TopicPartitions {
    let mut topics: FlatMap<TopicId, Vec<u32>> = FlatMap::new();
    for at in partitions {
        topics.entry(at.topic).or_default().push(at.partition);
    }
    topics.into_iter().collect()
}
