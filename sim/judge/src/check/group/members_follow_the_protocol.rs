//! Does a member of a consumer group act on what its coordinator and its application say? (`WB-Member`)
//!
//! The next rebalance or session timeout repairs most of these mistakes, so other checks see only a delay.

use std::{collections::BTreeMap, mem, time::Duration};

use trial_model::{
    config::{Assignor, ConfigValue, ConsumerConfig, GroupProtocolChoice},
    consumer::{
        assignor::AssignorMember,
        protocol::{Assignment, Subscription},
    },
    event::{CommitReason, Event, EventKind, MembershipEnd},
    machine::{
        Channel, Input, Outgoing,
        command::{NodeCommand, TopicSubscription},
    },
    node::Role,
    protocol::{
        ApiKey, ErrorCode, NamedPartition, Request, Response, TopicName, api::sync_group::SyncGroupRequest,
        metadata::MetadataResponse,
    },
    time::Instant,
    units::{MemberId, NodeId, TopicId},
};

use super::{Finding, Inspect, declare};
use crate::monitor::{Breach, InFlight, Process, ROUNDING, Sent, Step};

declare! {
    safety(members_follow_the_protocol, "WB-Member").about_groups().early();
    about "A member sends its requests to the coordinator that it has found, in the generation that it has joined. It rejoins, or looks for another coordinator, only with a cause. As leader it assigns evenly. It reports the result of each commit, and leaves its group when it is closed.";
    judged_by Inspect: MembersFollowTheProtocol;
    leads_to [];
    relies_on Nothing;
    finds MemberBreaksProtocol "{node} breaks the group protocol in {detail}";
}

const COORDINATOR: &str = "its choice of the coordinator";
const HEARTBEAT: &str = "a heartbeat";
const REBALANCE: &str = "a rebalance";
const COMMIT: &str = "a commit";
const POLL: &str = "a poll";
const LEAVING: &str = "leaving";

fn demand(holds: bool, part: &'static str, but: &str) -> Result<(), Breach> {
    if holds {
        Ok(())
    } else {
        Err(Breach::new(Finding::MemberBreaksProtocol, "breaks the group protocol in", part, but))
    }
}

struct MembersFollowTheProtocol;

impl Inspect for MembersFollowTheProtocol {
    fn monitor(&self, process: Process<'_>) -> Option<Box<dyn Inspect>> {
        process.group().filter(|_| !matches!(process.role, Role::ShareConsumer(_)))?;
        let config = process.consumer().filter(|it| it.group_protocol != GroupProtocolChoice::ZooKeeper)?;
        let is_processor = matches!(process.role, Role::Processor(_));
        Some(Box::new((
            Membership { config: config.clone(), ..Membership::default() },
            (
                Rebalances::default(),
                Application { config: config.clone(), is_processor, ..Application::default() },
            ),
        )))
    }
}

/// The response that a step takes on this channel.
fn response_on(wanted: Channel, input: &Input, answered: Option<Sent>) -> Option<&Response> {
    match input {
        Input::Response { channel, response, .. } if *channel == wanted && answered.is_some() => {
            Some(response.throttle_and_rest().1)
        }
        _ => None,
    }
}

/// The coordinator and the generation.
#[derive(Default)]
struct Membership {
    config: ConsumerConfig,
    coordinator: Option<NodeId>,
    /// Whether the coordinator has responded on the present connection.
    is_connected: bool,
    /// Whether it may have denied being the coordinator, since the last heartbeat without an error.
    is_in_doubt: bool,
    /// The same for a JoinGroup response, which waits for the next poll.
    is_join_refused: bool,
    was_throttled: bool,
    /// Since when the classic protocol counts the session.
    heard_at: Instant,
    joined: Option<(MemberId, i32)>,
    /// Whether the coordinator expects to be told when it leaves.
    must_leave: bool,
    /// Whether a heartbeat of its present generation is in flight.
    is_beating: bool,
    is_fenced: bool,
    /// Whether the next ConsumerGroupHeartbeat must have all fields, or only changes.
    sends_all: Option<bool>,
}

impl Membership {
    fn lose(&mut self, peer: NodeId) {
        if self.coordinator.take_if(|it| *it == peer).is_some() {
            self.is_connected = false;
            self.sends_all = mem::take(&mut self.is_beating).then_some(true).or(self.sends_all);
        }
    }

    fn hears(&mut self, now: Instant, response: &Response) {
        use ErrorCode::*;
        self.is_connected = self.coordinator.is_some();
        let error = match response {
            Response::Heartbeat(it) => it.error,
            Response::ConsumerGroupHeartbeat(it) => it.error,
            _ => {
                self.is_in_doubt = true;
                self.is_join_refused |= matches!(response, Response::JoinGroup(it) if matches!(it.error, Some(NotCoordinator | CoordinatorNotAvailable)));
                return;
            }
        };
        let fences =
            matches!(error, Some(UnknownMemberId | IllegalGeneration | FencedInstanceId | FencedMemberEpoch));
        if fences || matches!(error, None | Some(RebalanceInProgress)) {
            self.heard_at = now;
        }
        self.is_in_doubt = matches!(error, Some(NotCoordinator | CoordinatorNotAvailable));
        if mem::take(&mut self.is_beating) {
            (self.is_fenced, self.sends_all) = (fences, Some(error.is_some()));
            if let Some(peer) = self.coordinator.filter(|_| self.is_in_doubt) {
                self.lose(peer);
            }
        }
    }

    fn sends(
        &mut self,
        now: Instant,
        to: NodeId,
        request: &Request,
        in_flight: &InFlight,
    ) -> Result<(), Breach> {
        demand(
            self.coordinator == Some(to),
            COORDINATOR,
            "it sends a request to another broker, or to a former coordinator",
        )?;
        let (member, generation) = match request {
            Request::Heartbeat(it) => {
                let is_alive = now.since(self.heard_at) <= self.config.session_timeout_ms;
                demand(
                    is_alive,
                    COORDINATOR,
                    "it keeps one that has accepted no heartbeat for session.timeout.ms",
                )?;
                (&it.member, it.generation)
            }
            Request::ConsumerGroupHeartbeat(it) if it.epoch > 0 => {
                let has_all = it.rebalance_timeout.is_some() && it.topics.is_some() && it.owned.is_some();
                let fits = self.sends_all.take().is_none_or(|it| it == has_all);
                demand(fits, HEARTBEAT, "it must repeat all fields after a failure, and only then")?;
                self.must_leave = true;
                (&it.member, it.epoch)
            }
            Request::JoinGroup(_) => {
                (self.must_leave, self.is_beating) = (false, false);
                return Ok(());
            }
            _ => return Ok(()),
        };
        self.is_beating = true;
        demand(
            in_flight.count((to, Channel::GROUP), request.api()) <= 1,
            HEARTBEAT,
            "another one is in flight",
        )?;
        let is_joined = self.joined.as_ref().is_some_and(|it| it.0 == *member && it.1 == generation);
        demand(is_joined, HEARTBEAT, "it is not a member of that generation")
    }

    fn ends(&mut self, step: &Step<'_>, why: MembershipEnd) -> Result<(), Breach> {
        (self.joined, self.is_beating, self.is_fenced, self.sends_all) = (None, false, false, None);
        let can_send = self.is_connected && !self.was_throttled;
        let must_leave = mem::take(&mut self.must_leave)
            && matches!(why, MembershipEnd::Left | MembershipEnd::PollTooLate);
        let leaves = step.requests().any(|(_, request)| match request {
            Request::ConsumerGroupHeartbeat(it) => it.epoch < 0,
            other => other.api() == ApiKey::LeaveGroup,
        });
        demand(leaves || !(must_leave && can_send), LEAVING, "it does not tell its coordinator")
    }
}

impl Inspect for Membership {
    fn takes(&mut self, now: Instant, input: &Input, answered: Option<Sent>) {
        match input {
            Input::Disconnected { peer, channel: Channel::GROUP, .. } => self.lose(*peer),
            Input::Response { response, .. } => {
                self.was_throttled |= matches!(**response, Response::Throttled(_))
            }
            _ => {}
        }
        if let Some(Response::FindCoordinator(it)) = response_on(Channel::MAIN, input, answered) {
            (self.coordinator, self.heard_at) = (it.coordinators.first().and_then(|it| it.1.ok()), now);
        } else if let Some(response) = response_on(Channel::GROUP, input, answered) {
            self.hears(now, response);
            self.must_leave |= matches!(response, Response::SyncGroup(it) if it.error.is_none())
                && self.joined.is_some()
                && self.config.group_instance_id.0.is_empty();
        }
    }

    fn stepped(&mut self, step: &Step<'_>, in_flight: &InFlight) -> Result<(), Breach> {
        for (_, oldest) in in_flight.closed.iter().filter(|(route, _)| route.1 == Channel::GROUP) {
            let is_over = |since: Instant, timeout: Duration| since + timeout <= step.now + ROUNDING;
            let has_cause = self.is_in_doubt
                || self.is_join_refused
                || is_over(self.heard_at, self.config.session_timeout_ms)
                || oldest.is_some_and(|it| is_over(it.at, self.config.request_timeout_ms));
            demand(has_cause, COORDINATOR, "it disconnects from one that responds in time")?;
        }
        for event in step.events {
            if let Event::GroupJoined { member, generation, .. } = event {
                (self.joined, self.heard_at) = (Some((member.clone(), *generation)), step.now);
                (self.is_beating, self.is_join_refused) = (false, false);
            }
        }
        for mail in step.mail {
            match mail {
                Outgoing::Request { to, channel: Channel::GROUP, request, .. } => {
                    self.sends(step.now, *to, request, in_flight)?
                }
                Outgoing::Request { channel: Channel::MAIN, request, .. }
                    if request.api() == ApiKey::FindCoordinator =>
                {
                    let routes =
                        in_flight.connections().iter().map(|it| it.0).filter(|it| it.1 == Channel::MAIN);
                    let searches: usize = routes.map(|it| in_flight.count(it, ApiKey::FindCoordinator)).sum();
                    demand(
                        searches <= 1 && !self.is_connected,
                        COORDINATOR,
                        "it looks for one without need",
                    )?;
                }
                Outgoing::Disconnect { peer, channel: Channel::GROUP } => self.lose(*peer),
                _ => {}
            }
        }
        for event in step.events {
            if let Event::MembershipLost { why, .. } = event
                && *why != MembershipEnd::Rebalance
            {
                self.ends(step, *why)?;
            }
        }
        demand(!self.is_fenced, HEARTBEAT, "it stays a member although the response has fenced it")
    }
}

/// The rebalances of the classic protocol.
#[derive(Default)]
struct Rebalances {
    /// The id and the number of partitions of each topic.
    topics: BTreeMap<TopicName, (Option<TopicId>, usize)>,
    has_pattern: bool,
    /// Whether it has had a cause to rejoin since its last JoinGroup.
    has_cause: bool,
    /// Whether a JoinGroup is in flight that it has not given up.
    is_joining: bool,
    /// Whether all members of the generation read the same topics.
    is_uniform: bool,
    /// The members of the generation, if it leads them with a sticky assignor.
    sticky: Vec<AssignorMember>,
}

impl Rebalances {
    fn learns(&mut self, response: &MetadataResponse) {
        for it in &response.topics {
            let now = (it.id, it.partitions.len());
            match it.name.clone().filter(|_| it.error.is_none()) {
                Some(name) => self.has_cause |= self.topics.insert(name, now) != Some(now),
                None => (self.has_cause, self.topics) = (true, BTreeMap::new()),
            }
        }
    }
}

/// `range` spreads each topic, and the other assignors all partitions. A cooperative one withholds those that move.
fn is_even(request: &SyncGroupRequest) -> bool {
    let all: Vec<Assignment> =
        request.assignments.iter().filter_map(|it| Assignment::decode(&it.1)).collect();
    let spreads = |topic: Option<&TopicName>| {
        let counts = || {
            all.iter().map(|own| {
                own.partitions.iter().filter(|it| topic.is_none_or(|name| *name == it.topic)).count()
            })
        };
        counts().max() <= counts().min().map(|least| least + 1)
    };
    match request.protocol.as_deref() {
        Some("range") => {
            let mut topics: Vec<_> = all.iter().flat_map(|it| &it.partitions).map(|it| &it.topic).collect();
            topics.sort();
            topics.dedup();
            topics.into_iter().all(|it| spreads(Some(it)))
        }
        Some("roundrobin" | "sticky") => spreads(None),
        _ => true,
    }
}

/// No member gets more than its part, and none swaps a partition for another, unless racks ask for it. The members read the
/// same topics, and `shares` has their order.
fn is_sticky(members: &[AssignorMember], shares: &[Vec<NamedPartition>]) -> bool {
    let mut claims: BTreeMap<&NamedPartition, usize> = shares.iter().flatten().map(|it| (it, 0)).collect();
    let last: BTreeMap<_, _> = claims.keys().map(|it| (it.topic.clone(), it.partition)).collect();
    members.iter().flat_map(|it| &it.owned).for_each(|it| *claims.entry(it).or_default() += 1);
    let can_keep = |it: &NamedPartition| claims[it] == 1 && last.get(&it.topic) >= Some(&it.partition);
    let has_racks = members.iter().any(|it| it.rack.is_some());
    members.iter().zip(shares).all(|(member, share)| {
        let swaps = member.owned.iter().any(|it| can_keep(it) && !share.contains(it))
            && share.iter().any(|it| !member.owned.contains(it));
        share.len() <= claims.len().div_ceil(members.len()) && (has_racks || !swaps)
    })
}

impl Inspect for Rebalances {
    fn takes(&mut self, _: Instant, input: &Input, answered: Option<Sent>) {
        if let Input::Told(command) = input
            && let NodeCommand::Subscribe(topics, _) = &**command
        {
            (self.has_cause, self.has_pattern) = (true, matches!(topics, TopicSubscription::Pattern(_)));
        }
        match response_on(Channel::GROUP, input, answered).or(response_on(Channel::MAIN, input, answered)) {
            Some(Response::Metadata(it)) => self.learns(it),
            Some(Response::Heartbeat(it)) => self.has_cause |= it.error.is_some(),
            Some(Response::OffsetCommit(it)) => {
                self.has_cause |= it.partitions.iter().any(|it| it.1.is_some())
            }
            Some(Response::JoinGroup(it)) => {
                let topics: Vec<_> = it
                    .members
                    .iter()
                    .map(|it| Subscription::decode(&it.metadata).map(|it| it.topics))
                    .collect();
                self.is_uniform = topics.windows(2).all(|two| two[0] == two[1]);
                let how = it.protocol.as_deref().and_then(Assignor::parse);
                let how = how.filter(|it| matches!(it, Assignor::Sticky | Assignor::CooperativeSticky));
                self.sticky =
                    it.members.iter().filter_map(|it| Some(AssignorMember::from_joined(it, how?))).collect();
            }
            _ => {}
        }
    }

    fn stepped(&mut self, step: &Step<'_>, in_flight: &InFlight) -> Result<(), Breach> {
        for event in step.events {
            if let Event::MembershipLost { why, .. } = event {
                self.is_joining = false;
                let has_cause = *why != MembershipEnd::Rebalance || self.has_cause || self.has_pattern;
                demand(
                    has_cause,
                    REBALANCE,
                    "it rejoins, although neither its group nor its topics have changed",
                )?;
            }
        }
        for (route, request) in step.requests() {
            match request {
                Request::JoinGroup(_) => {
                    let is_alone = !self.is_joining || in_flight.count(route, ApiKey::JoinGroup) <= 1;
                    demand(is_alone, REBALANCE, "it joins while its last JoinGroup is in flight")?;
                    (self.is_joining, self.has_cause) = (true, false);
                }
                Request::SyncGroup(it) => {
                    demand(!self.is_uniform || is_even(it), REBALANCE, "it assigns the partitions unevenly")?;
                    let shares = it.assignments.iter().filter_map(|it| Assignment::decode(&it.1));
                    let shares: Vec<_> = shares.map(|it| it.partitions).collect();
                    demand(
                        !self.is_uniform || is_sticky(&self.sticky, &shares),
                        REBALANCE,
                        "it moves too many or too few partitions",
                    )?;
                }
                _ => {}
            }
        }
        Ok(())
    }
}

/// Polls, commits and the end.
#[derive(Default)]
struct Application {
    config: ConsumerConfig,
    /// A processor closes its consumer only after its last commit.
    is_processor: bool,
    per_record: Duration,
    /// The earliest time at which the records of the last poll are processed.
    busy_until: Option<Instant>,
    /// How many offsets the response of this step accepts, and how many it rejects.
    results: Option<(usize, usize)>,
    closes_by: Option<Instant>,
    has_left: bool,
    /// Whether a fatal error has ended its membership.
    has_failed: bool,
    owns_partitions: bool,
}

impl Application {
    fn reports(&mut self, now: Instant, event: &Event, in_flight: &InFlight) -> Result<(), Breach> {
        match event {
            Event::Delivered { .. } => {
                self.busy_until = Some(self.busy_until.unwrap_or(now) + self.per_record);
                demand(
                    self.closes_by.is_none() && !self.has_failed,
                    POLL,
                    "it returns records after its end",
                )?;
            }
            Event::Processed { .. } => {
                demand(
                    self.busy_until.take() <= Some(now + ROUNDING),
                    POLL,
                    "it goes on before its records are processed",
                )?;
            }
            Event::CommitSent {
                why: CommitReason::Auto | CommitReason::Revoked | CommitReason::Closed,
                ..
            } => {
                demand(
                    self.config.enable_auto_commit && !self.is_processor,
                    COMMIT,
                    "enable.auto.commit is false",
                )?;
            }
            Event::PartitionsOwned { partitions, .. } => self.owns_partitions = !partitions.is_empty(),
            Event::GroupJoined { .. } => {
                demand(!self.has_left && !self.has_failed, LEAVING, "it joins again")?
            }
            Event::MembershipLost { why: MembershipEnd::Left, .. } => {
                self.per_record = Duration::ZERO;
                demand(!mem::replace(&mut self.has_left, true), LEAVING, "it has left already")?;
            }
            Event::MembershipLost { why: MembershipEnd::InstanceFenced | MembershipEnd::Refused, .. } => {
                self.has_failed = true
            }
            Event::Halted { .. } if self.closes_by.is_some_and(|at| now < at) && !self.has_failed => {
                let waits = in_flight
                    .connections()
                    .iter()
                    .any(|(route, open)| route.1 == Channel::GROUP && !open.is_empty());
                let is_done = !waits && !self.owns_partitions && self.busy_until.is_none();
                demand(
                    is_done,
                    LEAVING,
                    "it ends with partitions, unprocessed records or unanswered requests",
                )?;
            }
            _ => {}
        }
        Ok(())
    }
}

impl Inspect for Application {
    fn takes(&mut self, now: Instant, input: &Input, answered: Option<Sent>) {
        if let Some(Response::OffsetCommit(it)) = response_on(Channel::GROUP, input, answered) {
            let accepted = it.partitions.iter().filter(|it| it.1.is_none()).count();
            self.results = Some((accepted, it.partitions.len() - accepted));
        }
        let Input::Told(command) = input else { return };
        match &**command {
            NodeCommand::Subscribe(_, it) => {
                (self.per_record, self.has_left) = (it.per_record, false);
                self.busy_until = None;
            }
            NodeCommand::Unsubscribe => (self.per_record, self.busy_until) = (Duration::ZERO, None),
            NodeCommand::Shutdown if !self.is_processor => {
                _ = self.closes_by.get_or_insert(now + self.config.request_timeout_ms)
            }
            _ => {}
        }
    }

    fn stepped(&mut self, step: &Step<'_>, in_flight: &InFlight) -> Result<(), Breach> {
        step.events.iter().try_for_each(|event| self.reports(step.now, event, in_flight))?;
        if let Some((accepted, rejected)) = self.results.take() {
            let count = |kind| step.events.iter().filter(|it| it.kind() == kind).count();
            let is_told =
                count(EventKind::CommitAcked) == accepted && count(EventKind::CommitFailed) >= rejected;
            demand(is_told, COMMIT, "it reports another result than the response has")?;
        }
        demand(
            !(self.owns_partitions && (self.has_left || self.has_failed)),
            LEAVING,
            "it keeps its partitions",
        )?;
        let is_in_time =
            self.closes_by.is_none_or(|at| step.has(EventKind::Halted) || (step.deadline)() <= at);
        demand(is_in_time, LEAVING, "it takes longer than request.timeout.ms to close")
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::api::{
        find_coordinator::FindCoordinatorResponse,
        heartbeat::{HeartbeatRequest, HeartbeatResponse},
    };

    use super::*;
    use crate::monitor::testing::{Script, metadata};

    /// It has found its coordinator, and has joined generation 1.
    fn member() -> Script {
        let mut config = ConsumerConfig::default();
        config.group_id.0 = "g".into();
        let found = FindCoordinatorResponse { coordinators: vec![("g".into(), Ok(NodeId::broker(1)))] };
        let mut script = Script::new(check(), Role::Consumer(config))
            .asks(metadata())
            .hears(Response::FindCoordinator(found), &[]);
        script.channel = Channel::GROUP;
        script.says(Event::GroupJoined { group: "g".into(), member: "m".into(), generation: 1, leads: false })
    }

    fn heartbeat(generation: i32) -> Request {
        Request::Heartbeat(HeartbeatRequest {
            group: "g".into(),
            generation,
            member: "m".into(),
            instance: None,
        })
    }

    fn after(error: Option<ErrorCode>, end: Option<MembershipEnd>) -> Script {
        let event = end.map(|why| Event::MembershipLost {
            group: "g".into(),
            member: "m".into(),
            generation: 1,
            why,
        });
        member().asks(heartbeat(1)).hears(Response::Heartbeat(HeartbeatResponse { error }), event.as_slice())
    }

    #[test]
    fn a_member_acts_on_the_response_to_its_heartbeat() {
        use ErrorCode::*;
        assert_eq!([1, 2].map(|it| after(None, None).asks(heartbeat(it)).breach()), [None, Some(HEARTBEAT)]);
        assert_eq!(after(Some(NotCoordinator), None).asks(heartbeat(1)).breach(), Some(COORDINATOR));
        assert_eq!(
            [Some(MembershipEnd::Fenced), None].map(|it| after(Some(UnknownMemberId), it).breach()),
            [None, Some(HEARTBEAT)]
        );
        assert_eq!(
            [Some(RebalanceInProgress), None].map(|it| after(it, Some(MembershipEnd::Rebalance)).breach()),
            [None, Some(REBALANCE)]
        );
    }

    #[test]
    fn a_member_keeps_its_coordinator_for_the_session_timeout() {
        assert_eq!(
            [45_000, 44_000].map(|it| after(None, None).wait(it).disconnects().breach()),
            [None, Some(COORDINATOR)]
        );
    }

    #[test]
    fn a_sticky_assignor_moves_only_what_the_balance_needs() {
        let named = |all: &[u32]| -> Vec<_> {
            all.iter().map(|it| NamedPartition { topic: "orders".into(), partition: *it }).collect()
        };
        let member = |owned: &[u32]| AssignorMember {
            id: MemberId::default(),
            instance: None,
            topics: vec!["orders".into()],
            owned: named(owned),
            generation: 1,
            rack: None,
        };
        let members = [member(&[0, 1, 2]), member(&[3])];
        let accepts = |first: &[u32], second: &[u32]| is_sticky(&members, &[named(first), named(second)]);
        assert!(accepts(&[0, 1], &[2, 3]) && accepts(&[0, 1], &[3]));
        assert!(!accepts(&[0, 1, 2], &[3]) && !accepts(&[0, 3], &[1, 2]));
    }
}
