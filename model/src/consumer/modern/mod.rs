//! The membership in a modern group (KIP-848, `group.protocol=consumer`).
//!
//! Kafka's `ConsumerMembershipManager`. The member chooses its own id (KIP-1082). Heartbeats contain the
//! member epoch and the assignment (`heartbeats`). While the application polls, the member revokes and takes
//! over partitions step by step (`reconciling`). It confirms the result with the next heartbeat. A fenced
//! member loses all partitions and joins again with the same id and member epoch 0.

mod heartbeats;
mod reconciling;

use alloc::{format, vec::Vec};
use core::time::Duration;

use super::{
    Consumer,
    group::{Group, JoinPreparation, Membership, MembershipStage},
};
use crate::{
    client::NamedPartition,
    event::MembershipEnd,
    flat::{FlatMap, FlatSet},
    machine::{Effects, NodeSetup},
    protocol::{ErrorCode, TopicName, groups::NO_GENERATION},
    rng::Rng,
    time::{Instant, Now},
    units::{MemberId, TopicPartition},
};

/// The state of a member in a modern group. Kafka's `MemberState`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum ModernState {
    /// It is not subscribed, or has left.
    #[default]
    Unsubscribed,
    /// It is about to join, or waits for the response.
    Joining,
    /// Its assignment differs from what it owns.
    Reconciling,
    /// It has taken over its assignment, and will confirm it with the next heartbeat.
    Acknowledging,
    /// It owns its assignment.
    Stable,
    /// It was fenced, and the application has not been told yet.
    Fenced,
    /// It has left because the application did not poll, and the application has not been told yet.
    Stale,
}

/// A change of the owned partitions that waits for a commit of the revoked ones.
#[derive(Clone, Debug)]
pub(super) struct Reconciliation {
    /// The partitions that the member will own afterwards.
    owns: FlatMap<TopicPartition, NamedPartition>,
    /// Whether the commit is done, so that the revoked partitions can be given up.
    committed: bool,
}

/// A member of a modern group.
#[derive(Clone, Debug)]
pub(super) struct ModernMembership {
    pub state: ModernState,
    /// The member id. It stays the same until the process ends.
    id: MemberId,
    /// The latest assignment from the coordinator.
    pub target: FlatSet<TopicPartition>,
    /// The partitions that it owns.
    pub owned: FlatMap<TopicPartition, NamedPartition>,
    /// The change of the owned partitions that is under way.
    pub reconciliation: Option<Reconciliation>,
    /// True if the application has been told its partitions since the member joined.
    pub told: bool,
    /// True if the topics of the current subscription are known. A pattern needs metadata first.
    knows_topics: bool,
    /// The subscription and the owned partitions that the coordinator knows. `None` after a failure: the next
    /// heartbeat then contains everything.
    pub sent_topics: Option<Vec<TopicName>>,
    pub sent_owned: Option<FlatSet<TopicPartition>>,
    /// The number of the membership. Responses to heartbeats of earlier memberships are ignored.
    pub attempt: u64,
    /// The heartbeat interval, as the coordinator sets it.
    pub interval: Duration,
    pub retry_at: Instant,
}

impl ModernMembership {
    /// A member that has not joined yet.
    pub fn of(setup: &NodeSetup) -> ModernMembership {
        let mut ids = Rng::named(setup.seed, &format!("{}/group/member", setup.id));
        ModernMembership {
            state: ModernState::default(),
            id: MemberId(format!("{}-{:016x}", setup.id, ids.next_u64()).into()),
            target: FlatSet::new(),
            owned: FlatMap::new(),
            reconciliation: None,
            told: false,
            knows_topics: false,
            sent_topics: None,
            sent_owned: None,
            attempt: 0,
            interval: Duration::ZERO,
            retry_at: Instant::ZERO,
        }
    }

    /// True if the member has to send heartbeats.
    pub fn sends_heartbeats(&self) -> bool {
        !matches!(self.state, ModernState::Unsubscribed | ModernState::Fenced | ModernState::Stale)
    }

    /// True if the member owns partitions that its latest assignment lacks.
    pub fn gives_up_partitions(&self) -> bool {
        self.state == ModernState::Reconciling && self.owned.keys().any(|at| !self.target.contains(at))
    }

    /// Makes the next heartbeat contain everything again.
    fn forget_sent(&mut self) {
        self.sent_topics = None;
        self.sent_owned = None;
    }

    /// Ends the membership. Responses to its heartbeats are ignored.
    fn end(&mut self, state: ModernState) {
        self.attempt += 1;
        self.state = state;
        self.target.clear();
        self.reconciliation = None;
        self.retry_at = Instant::ZERO;
        self.forget_sent();
    }
}

impl Group {
    /// Ends the current member epoch.
    fn leave_epoch(&mut self, state: ModernState, why: MembershipEnd, effects: &mut Effects) {
        if self.generation != NO_GENERATION {
            self.report_membership_lost(why, effects);
        }
        self.generation = NO_GENERATION;
        self.stage = MembershipStage::Unjoined;
        self.heartbeat_in_flight = false;
        self.heartbeat_at = Instant::ZERO;
        if self.preparation == JoinPreparation::Committing {
            self.preparation = JoinPreparation::Needed;
        }
        if let Some(modern) = self.modern_mut() {
            modern.end(state);
        }
    }
}

impl Consumer {
    /// True if the consumer uses the modern protocol.
    pub(super) fn is_modern(&self) -> bool {
        self.group.as_ref().is_some_and(Group::is_modern)
    }

    /// The part of a poll that concerns the membership. It comes before records are returned.
    pub(super) fn poll_modern(&mut self, now: Now, effects: &mut Effects) {
        let Some(group) = &mut self.group else { return };
        group.rejoin = false;
        let Some(modern) = group.modern_mut() else { return };
        match modern.state {
            ModernState::Fenced | ModernState::Stale => {
                modern.state = ModernState::Unsubscribed;
                self.lose_all_partitions(now, effects);
            }
            ModernState::Unsubscribed
            | ModernState::Joining
            | ModernState::Reconciling
            | ModernState::Acknowledging
            | ModernState::Stable => {}
        }
        let looks =
            self.group.as_mut().is_some_and(|group| core::mem::take(&mut group.topics_may_have_changed));
        let topics = if looks { self.wanted_topics() } else { None };
        let Some(group) = &mut self.group else { return };
        let (Membership::Modern(modern), true) = (&mut group.membership, group.topics.is_some()) else {
            return;
        };
        if let Some(topics) = topics {
            group.joined_topics = topics;
            modern.knows_topics = true;
        }
        if modern.state == ModernState::Unsubscribed && modern.knows_topics {
            modern.state = ModernState::Joining;
            modern.told = false;
            group.member = modern.id.clone();
        }
        self.reconcile(now, effects);
    }

    /// Gives up all partitions. Other members may own them already, so nothing is committed.
    fn lose_all_partitions(&mut self, now: Now, effects: &mut Effects) {
        self.clear_pending();
        if let Some(modern) = self.group.as_mut().and_then(Group::modern_mut) {
            modern.owned.clear();
        }
        self.revoke_all(now, true, effects);
    }

    /// Leaves the group. A static member only leaves temporarily (epoch -2).
    pub(super) fn leave_modern(
        &mut self,
        now: Now,
        why: MembershipEnd,
        gives_up: bool,
        effects: &mut Effects,
    ) {
        let Some(group) = &mut self.group else { return };
        let lost = group.generation == NO_GENERATION;
        let asked = group.modern().is_some_and(|modern| modern.state == ModernState::Joining);
        if gives_up {
            self.clear_pending();
            if let Some(modern) = self.group.as_mut().and_then(Group::modern_mut) {
                modern.owned.clear();
            }
            self.revoke_all(now, lost, effects);
        }
        if !lost || asked {
            self.send_leave(now, effects);
        }
        let Some(group) = &mut self.group else { return };
        group.leave_epoch(
            if gives_up { ModernState::Unsubscribed } else { ModernState::Stale },
            why,
            effects,
        );
        if gives_up && let Some(modern) = group.modern_mut() {
            modern.knows_topics = false;
        }
    }

    /// The coordinator has fenced the member. The member has lost its partitions, and joins again at the next
    /// poll.
    fn fence_modern(&mut self, effects: &mut Effects) {
        if let Some(group) = &mut self.group {
            group.leave_epoch(ModernState::Fenced, MembershipEnd::Fenced, effects);
        }
    }

    /// The coordinator has refused the member for good: the member stops, and its application gets an exception. This
    /// also happens if the coordinator has lost the whole group (`GroupIdNotFound`).
    fn stop_modern(&mut self, now: Now, why: MembershipEnd, effects: &mut Effects) {
        let Some(group) = &mut self.group else { return };
        group.report_membership_lost(why, effects);
        group.generation = NO_GENERATION;
        group.leave_epoch(ModernState::Unsubscribed, why, effects);
        group.dead = true;
        self.lose_all_partitions(now, effects);
        let commits = self.group.as_mut().map(|group| core::mem::take(&mut group.commits));
        for commit in commits.into_iter().flatten() {
            self.commit_failed(now, commit, ErrorCode::FencedInstanceId, effects);
        }
    }
}
