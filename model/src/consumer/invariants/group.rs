//! What must hold for a consumer's membership, commits and poll loop after each step.

use crate::{
    client::invariants::{Broken, LastStep, rules},
    command::TopicSubscription,
    consumer::{
        Consumer, SentRequest,
        application::ApplicationState,
        committing::PendingCommit,
        group::{
            ClassicMembership, Group, HeldResponse, JoinPreparation, MembershipStage as Stage,
            SentGroupRequest as Sent, is_cooperative,
        },
        modern::{ModernMembership, ModernState},
        positions::{FetchState, PartitionIndex},
    },
    event::{CommitReason, Event, EventKind, MembershipEnd},
    machine::Channel,
    protocol::{ErrorCode, Response, groups::NO_GENERATION},
    time::Instant,
};

impl Group {
    /// The commits that wait, or are in flight to a coordinator.
    pub(super) fn open_commits(&self) -> impl Iterator<Item = &PendingCommit> {
        let sent = self
            .net
            .purposes()
            .filter_map(|it| if let Sent::OffsetCommit(it) = it.1 { Some(&**it) } else { None });
        self.commits.iter().chain(sent)
    }
}

impl Consumer {
    /// Whether its application wants to stop polling, and whether that has uncommitted results.
    pub(crate) fn told_by_processor(&self) -> Option<(bool, bool)> {
        self.group.as_ref().map(|it| (it.poll_loop.leaves, it.has_results))
    }

    pub(super) fn verify_group(&self, group: &Group, step: LastStep<'_>, broken: &mut Broken) {
        let polls = &group.poll_loop;
        let has_left =
            step.events.iter().any(|it| matches!(it, Event::MembershipLost { why: MembershipEnd::Left, .. }));
        rules! { broken;
            "it miscounts the records of a poll": polls.given.is_empty() == (polls.records == 0);
            "it polls with unprocessed records": polls.is_polling() => polls.given.is_empty() && !polls.leaves;
            "it stays subscribed after leaving": has_left => group.topics.is_none();
            "it commits after a fatal error": group.dead => group.commits.is_empty();
        }
        if group.dead || group.is_in_zookeeper() {
            return;
        }
        let is_asked_for = |at: usize| match self.partitions[at].state {
            FetchState::AwaitingCommitted { asked: None } => {
                group.without_committed_offset.contains(&PartitionIndex(at))
            }
            FetchState::AwaitingCommitted { asked: Some(nth) } => {
                group.net.has_one_if(true, |it| matches!(it, Sent::OffsetFetch(_, of) if *of == nth))
            }
            _ => true,
        };
        rules! { broken;
            "it is wrong about its FindCoordinator request":
                self.net.has_one_if(group.search.asked, |it| matches!(it, SentRequest::FindCoordinator));
            "it waits for a former coordinator": group.net.purposes().all(|it| Some(it.0) == group.coordinator);
            "it does not ask for a committed offset": (0..self.partitions.len()).all(is_asked_for);
            "it is wrong about the commit of its application": matches!(polls.state, ApplicationState::Committing(_))
                == group.open_commits().any(|it| matches!(it.why, CommitReason::Sync | CommitReason::Closed));
            "a revocation waits for no commit": group.preparation == JoinPreparation::Committing
                => group.open_commits().any(|it| it.why == CommitReason::Revoked);
            "a failed commit has no back-off": group.open_commits().all(|it| (it.failures > 0) == (it.retry_at > Instant::ZERO));
            "it forgets who has sent a commit": group.open_commits().skip(group.commits.len())
                .all(|it| !it.as_member || !it.member.is_empty() && it.generation != NO_GENERATION);
            "it is a member without a subscription or a generation": group.is_member()
                => group.topics.is_some() && group.generation != NO_GENERATION && !group.member.is_empty();
        }
        group.net.verify(broken);
        self.verify_heard(group, step, broken);
        if let Some(classic) = group.classic() {
            self.verify_classic(group, classic, step, broken);
        } else if let Some(modern) = group.modern() {
            self.verify_modern(group, modern, step, broken);
        }
    }

    fn verify_heard(&self, group: &Group, step: LastStep<'_>, broken: &mut Broken) {
        let error = match step.response(Channel::GROUP).or(step.response(Channel::MAIN)) {
            Some(Response::FindCoordinator(_)) if group.coordinator.is_none() => {
                rules! { broken;
                    "a failed search has no back-off": group.search.failures > 0 && group.search.retry_at >= step.now;
                    "it trusts doubtful metadata": self.view.is_in_doubt();
                }
                None
            }
            Some(Response::OffsetFetch(it)) => it.groups.first().and_then(|it| {
                let is_complete = it.error.is_none() && it.partitions.iter().all(|it| it.1.is_ok());
                rules! { broken;
                    "a failed OffsetFetch has no back-off": it.error.is_some()
                        => group.offset_fetch_failures > 0 && group.offset_fetch_retry_at >= step.now;
                    "a back-off outlasts a success": is_complete => group.offset_fetch_failures == 0;
                }
                it.error
            }),
            Some(Response::OffsetCommit(it)) => it.partitions.iter().find_map(|it| it.1),
            Some(Response::Heartbeat(it)) => it.error,
            _ => None,
        };
        rules! { broken;
            "it keeps a former coordinator": error == Some(ErrorCode::NotCoordinator) => group.coordinator.is_none();
            "it ignores a rebalance": error == Some(ErrorCode::RebalanceInProgress) && !group.is_modern()
                => group.rejoin || group.topics.is_none();
        }
    }

    fn verify_classic(
        &self,
        group: &Group,
        own: &ClassicMembership,
        step: LastStep<'_>,
        broken: &mut Broken,
    ) {
        let joins = matches!(group.stage, Stage::Joining) && own.held_response.is_none();
        let syncs = matches!(group.stage, Stage::Syncing) && own.unsent_sync.is_none();
        let is_stable = matches!(group.stage, Stage::Stable);
        let is_settled = is_stable && !group.rejoin && own.held_response.is_none();
        let is_accepted = matches!(step.response(Channel::GROUP), Some(Response::Heartbeat(it))
            if matches!(it.error, None | Some(ErrorCode::RebalanceInProgress)));
        let partitions =
            |name| self.view.find(name).map_or(0, |at| self.view.view(at).partitions().len() as u32);
        rules! { broken;
            "it is wrong about its heartbeat": group.net.has_one_if(group.heartbeat_in_flight, |it| matches!(it, Sent::Heartbeat(..)));
            "it is wrong about its JoinGroup request":
                group.net.has_one_if(joins, |it| matches!(it, Sent::JoinGroup(nth) if *nth == own.attempt));
            "it is wrong about its SyncGroup request":
                group.net.has_one_if(syncs, |it| matches!(it, Sent::SyncGroup(nth) if *nth == own.attempt));
            "it holds the response to a former attempt": own.held_response.iter().all(|it| match it {
                HeldResponse::JoinGroup(_) => matches!(group.stage, Stage::Joining),
                HeldResponse::SyncGroup(_) => is_stable,
            });
            "it does not want to join": group.topics.is_some() && !is_stable => group.rejoin;
            "it joins unprepared": group.is_rebalancing()
                => group.preparation == JoinPreparation::Done && (is_cooperative(&self.config) || self.assigned() == 0);
            "a back-off outlasts a success": group.is_member() => own.join_failures == 0;
            "a failed join has no back-off": own.join_failures > 0 => own.join_at > Instant::ZERO;
            "a failed join is not counted": own.join_at > step.now => own.join_failures > 0;
            "a back-off outlasts a success": is_accepted => group.heartbeat_failures == 0;
            "it does not renew its session": is_accepted || step.has(EventKind::GroupJoined) => own.last_response_at == step.now;
            "its first heartbeat is early": step.has(EventKind::GroupJoined) => group.heartbeat_at >= step.now;
            "it has not taken over its assignment": is_settled => group.preparation == JoinPreparation::Needed
                && group.is_current(&group.owned_by.0, group.owned_by.1) && group.known_as == group.owned_by
                && (own.previous_assignment.0.len(), own.previous_assignment.1) == (self.assigned(), group.generation);
            "it is wrong about leading its group": is_settled => own.leads == own.assignment_basis.is_some();
            "it ignores new partitions": is_settled && !group.topics_may_have_changed => own.assignment_basis.iter()
                .all(|(topics, counts)| topics.iter().all(|it| counts.get(it).copied().unwrap_or(0) == partitions(it)));
            "it ignores a new subscription": is_settled && !group.topics_may_have_changed => has_joined_with_its_topics(group);
        }
    }

    fn verify_modern(&self, group: &Group, own: &ModernMembership, step: LastStep<'_>, broken: &mut Broken) {
        let revokes = self.partitions.iter().any(|it| it.pending);
        let beat = |it: &Sent| matches!(it, Sent::ConsumerGroupHeartbeat(nth, _) if *nth == own.attempt);
        rules! { broken;
            "it is wrong about its heartbeat": group.net.has_one_if(group.heartbeat_in_flight, beat);
            "it is wrong about what its coordinator knows": own.sent_topics.is_some() == own.sent_owned.is_some();
            "a failed heartbeat waits for the interval": own.sent_topics.is_none() => group.heartbeat_at <= step.now;
            "a failed heartbeat is not counted": own.retry_at > Instant::ZERO => group.heartbeat_failures > 0;
            "it keeps parts of an ended membership": !own.sends_heartbeats() => group.generation == NO_GENERATION
                && own.target.is_empty() && own.sent_topics.is_none() && own.retry_at == Instant::ZERO
                && group.preparation == JoinPreparation::Needed;
            "it has not taken over its epoch": group.generation != NO_GENERATION
                => group.is_member() && group.is_current(&group.known_as.0, group.known_as.1);
            "it joins unprepared": own.state == ModernState::Joining => own.owned.is_empty() && !own.told;
            "it has not taken over its assignment": own.state == ModernState::Stable => own.told && own.owned.keys().eq(own.target.iter());
            "it reads other partitions than it owns": group.topics.is_some()
                => (own.owned.len().min(1)..=own.owned.len()).contains(&self.assigned());
            "it is wrong about a revocation": own.sends_heartbeats() => own.reconciliation.is_some() == revokes;
            "it revokes without a new assignment": own.reconciliation.is_some() => own.state == ModernState::Reconciling;
            "it ignores a new subscription": !group.topics_may_have_changed => has_joined_with_its_topics(group);
        }
        // Responses come in order, so none is for a former membership once it has an epoch.
        if let Some(Response::ConsumerGroupHeartbeat(it)) = step.response(Channel::GROUP)
            && group.is_member()
        {
            rules! { broken;
                "a back-off outlasts a success": it.error.is_none() => group.heartbeat_failures == 0;
                "it ignores the heartbeat interval": it.error.is_none() => own.interval == it.interval;
                "a failed heartbeat has no back-off": it.error.is_some() => own.retry_at >= step.now;
            }
        }
    }
}

fn has_joined_with_its_topics(group: &Group) -> bool {
    let Some(TopicSubscription::Named(names)) = &group.topics else { return true };
    group.joined_topics.is_sorted_by(|a, b| a < b) && names.iter().all(|it| group.joined_topics.contains(it))
}
