//! The coordinator of a share consumer, and its heartbeats. Kafka: `ShareHeartbeatRequestManager`.

use alloc::vec;

use super::{Purpose, ShareConsumer};
use crate::{
    event::Event,
    flat::FlatSet,
    machine::Effects,
    protocol::{
        ErrorCode, Request,
        consumer_group::ConsumerGroupHeartbeatResponse,
        group_admin::{CoordinatorKind, FindCoordinatorRequest},
        share::ShareGroupHeartbeatRequest,
    },
    time::Instant,
    units::{MemberId, NodeId, TopicPartition},
};

const LEAVES: i32 = -1;

#[derive(Clone, Debug)]
pub(super) struct Membership {
    pub(super) id: MemberId,
    /// The partitions that it reads.
    pub(super) assigned: FlatSet<TopicPartition>,
    epoch: i32,
    coordinator: Option<NodeId>,
    /// When it next asks. `None` while a request is in flight.
    due: Option<Instant>,
    /// How many requests in a row have failed. The next heartbeat then has all fields.
    failures: u32,
}

impl Membership {
    pub(super) fn new(id: MemberId) -> Membership {
        Membership {
            id,
            assigned: FlatSet::new(),
            epoch: 0,
            coordinator: None,
            due: Some(Instant::ZERO),
            failures: 0,
        }
    }

    /// Whether a consumer that closes has nothing more to tell its coordinator.
    pub(super) fn has_left(&self) -> bool {
        self.due.is_some() && (self.epoch <= 0 || self.coordinator.is_none())
    }
}

impl ShareConsumer {
    /// Looks for the coordinator, or sends a heartbeat, if one is due.
    pub(super) fn continue_membership(&mut self, now: Instant, effects: &mut Effects) {
        let own = &mut self.membership;
        let Some(due) = own.due.filter(|_| !(self.is_closing && own.has_left())) else { return };
        if now < due && !self.is_closing {
            return self.wake_at(due);
        }
        let Some(coordinator) = own.coordinator else {
            let request =
                FindCoordinatorRequest { kind: CoordinatorKind::Group, keys: vec![self.group.clone()] };
            return match self.view.any_server(now, &mut self.net) {
                Ok(server) => {
                    own.due = None;
                    self.net.send(
                        now,
                        server,
                        Request::FindCoordinator(request),
                        Purpose::FindCoordinator,
                        effects,
                    );
                }
                Err(rested) => self.wake_at(rested),
            };
        };
        if let Some(rested) = self.to_coordinator.rests_until(now, coordinator) {
            return self.wake_at(rested);
        }
        let (is_full, config) = (own.epoch == 0 || own.failures > 0, &self.config);
        (own.due, own.epoch) = (None, if self.is_closing { LEAVES } else { own.epoch });
        let request = ShareGroupHeartbeatRequest {
            group: self.group.clone(),
            member: own.id.clone(),
            epoch: own.epoch,
            client: config.consumer.client_id.0.clone(),
            host: Default::default(),
            rack: config.consumer.client_rack.filled().filter(|_| is_full),
            topics: is_full.then(|| config.topics.clone()),
        };
        self.to_coordinator.send(
            now,
            coordinator,
            Request::ShareGroupHeartbeat(request),
            Purpose::Heartbeat,
            effects,
        );
    }

    /// The coordinator is found, or lost.
    pub(super) fn on_coordinator(&mut self, now: Instant, found: Option<NodeId>) {
        let own = &mut self.membership;
        own.coordinator = found;
        own.due = Some(if found.is_some() { now } else { now + self.backoff.rest(own.failures) });
        own.failures = own.failures.saturating_add(found.is_none().into());
    }

    pub(super) fn on_heartbeat(
        &mut self,
        now: Instant,
        response: ConsumerGroupHeartbeatResponse,
        effects: &mut Effects,
    ) {
        let own = &mut self.membership;
        let assignment = match response.error {
            None => {
                (own.epoch, own.due, own.failures) = (response.epoch, Some(now + response.interval), 0);
                response.assignment
            }
            Some(ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable) => {
                return self.on_coordinator(now, None);
            }
            Some(error) => {
                (own.due, own.failures) =
                    (Some(now + self.backoff.rest(own.failures)), own.failures.saturating_add(1));
                let is_out =
                    [ErrorCode::FencedMemberEpoch, ErrorCode::UnknownMemberId, ErrorCode::GroupIdNotFound]
                        .contains(&error);
                own.epoch = if is_out { 0 } else { own.epoch };
                is_out.then(alloc::vec::Vec::new)
            }
        };
        let Some(topics) = assignment else { return };
        let each = topics
            .iter()
            .flat_map(|(topic, numbers)| numbers.iter().map(|it| TopicPartition::new(*topic, *it)));
        let assigned: FlatSet<TopicPartition> = each.collect();
        if assigned != own.assigned {
            effects.note(Event::ShareAssigned {
                group: self.group.clone(),
                partitions: assigned.iter().copied().collect(),
            });
            own.assigned = assigned;
        }
    }
}
