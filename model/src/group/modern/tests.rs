//! Tests of modern groups. The test decides when the log commits.

mod converting;

use alloc::{string::String, vec, vec::Vec};
use core::time::Duration;

use super::*;
use crate::{
    config::BrokerConfig,
    controller::record::{LeaderRecovery, PartitionRecord, Record, TopicRecord},
    event::{Event, RemovalReason},
    group::tests::{Bench, GROUP, config, orders},
    protocol::{
        Request, Response,
        consumer_group::{
            ConsumerGroupDescription, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
            LEAVE_EPOCH,
        },
        offsets::{CommittedOffset, GroupOffsetFetch, OffsetCommitRequest},
    },
    time::Timestamp,
    units::{LeaderEpoch, NodeId, NodeSet, Offset, PartitionEpoch},
};

const ORDERS: TopicId = TopicId(7);

fn id(nth: u32) -> MemberId {
    MemberId(alloc::format!("m{nth}").into())
}

/// The first heartbeat of a member.
fn joining(nth: u32) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group: GROUP.into(),
        member: id(nth),
        epoch: 0,
        client: alloc::format!("till {nth}").into(),
        host: Default::default(),
        instance: None,
        rack: None,
        rebalance_timeout: Some(Duration::from_secs(60)),
        topics: Some(vec!["orders".into()]),
        pattern: None,
        assignor: None,
        owned: Some(Vec::new()),
    }
}

/// A later heartbeat without changes. `owned` are the partitions of `orders` that it reports, if any.
fn beating(nth: u32, epoch: i32, owned: Option<&[u32]>) -> ConsumerGroupHeartbeatRequest {
    let by_topic = |them: &[u32]| if them.is_empty() { vec![] } else { vec![(ORDERS, them.to_vec())] };
    ConsumerGroupHeartbeatRequest {
        epoch,
        rebalance_timeout: None,
        topics: None,
        owned: owned.map(by_topic),
        ..joining(nth)
    }
}

impl Bench {
    fn beat(&mut self, nth: u32, request: ConsumerGroupHeartbeatRequest) -> ConsumerGroupHeartbeatResponse {
        let caller = self.ask(nth, Request::ConsumerGroupHeartbeat(request));
        match self.answered(caller) {
            Response::ConsumerGroupHeartbeat(response) => response,
            other => panic!("expected a ConsumerGroupHeartbeat response: {other:?}"),
        }
    }

    /// Sends a heartbeat. Returns the member epoch, and the assigned partitions of `orders` if the response
    /// has any.
    fn heartbeat(
        &mut self,
        nth: u32,
        request: ConsumerGroupHeartbeatRequest,
    ) -> Result<(i32, Option<Vec<u32>>), ErrorCode> {
        let response = self.beat(nth, request);
        let of_orders = |all: Vec<(TopicId, Vec<u32>)>| all.into_iter().flat_map(|(_, them)| them).collect();
        response.error.map_or(Ok((response.epoch, response.assignment.map(of_orders))), Err)
    }

    fn consumer_group(&self) -> ModernGroup {
        self.coordinator.committed().consumer(&GROUP.into()).cloned().unwrap_or_default()
    }

    fn described(&self) -> ConsumerGroupDescription {
        self.coordinator.describe_consumer(&GROUP.into(), &self.image)
    }

    /// The current assignments. Checks that no partition has two owners.
    fn owned(&self) -> Vec<(String, Vec<u32>)> {
        let group = self.consumer_group();
        let mut seen = FlatSet::new();
        let of = |member: &MemberId| {
            let current = group.current(member);
            (member.as_str().into(), current.assigned.keys().map(|at| at.partition).collect())
        };
        for member in group.members().keys() {
            let current = group.current(member);
            for at in current.assigned.keys().chain(current.revoking.keys()) {
                assert!(seen.insert(*at), "{at} has two owners");
            }
        }
        group.members().keys().map(of).collect()
    }

    /// Creates a topic, or adds partitions to it, so that it has `count`.
    fn has_topic(&mut self, name: &str, topic: TopicId, count: u32) {
        if self.image.topic(topic).is_none() {
            self.image.apply(Offset(90), &Record::Topic(TopicRecord { name: name.into(), topic }));
        }
        let there = self.image.topic(topic).map_or(0, |it| it.partitions.len() as u32);
        for partition in there..count {
            let record = PartitionRecord {
                partition: TopicPartition::new(topic, partition),
                replicas: vec![NodeId::broker(1)],
                isr: [NodeId::broker(1)].into_iter().collect(),
                elr: NodeSet::new(),
                last_known_elr: NodeSet::new(),
                leader: Some(NodeId::broker(1)),
                leader_epoch: LeaderEpoch(0),
                partition_epoch: PartitionEpoch(0),
                recovery: LeaderRecovery::Recovered,
            };
            self.image.apply(Offset(91), &Record::Partition(record));
        }
    }

    /// Two members in epoch 3 with one partition each.
    fn pair(&mut self) {
        assert_eq!(self.heartbeat(1, joining(1)), Ok((2, Some(vec![0, 1]))));
        assert_eq!(self.heartbeat(2, joining(2)), Ok((3, Some(vec![]))));
        assert_eq!(self.heartbeat(1, beating(1, 2, None)), Ok((2, Some(vec![0]))));
        assert_eq!(self.heartbeat(1, beating(1, 2, Some(&[0]))), Ok((3, None)));
        assert_eq!(self.heartbeat(2, beating(2, 3, None)), Ok((3, Some(vec![1]))));
        assert_eq!(self.consumer_group().state(), GroupState::Stable);
    }
}

/// Compaction has removed the member's subscription in favour of a newer one, which an unclean election then lost.
#[test]
fn a_member_exists_if_the_log_has_only_its_current_assignment() {
    let mut group = ModernGroup::default();
    let current = |value| GroupRecord::Current { group: GROUP.into(), member: id(1), value };
    group.apply(&current(Some(CurrentAssignment { epoch: 15, ..CurrentAssignment::default() })));
    assert_eq!(group.may_commit(&id(1), 15, None), Ok(()));
    group.apply(&current(None));
    group.apply(&GroupRecord::Member { group: GROUP.into(), member: id(1), value: None });
    assert!(group.is_blank());
}

#[test]
fn the_first_member_gets_all_partitions_in_epoch_two() {
    let mut bench = Bench::new();
    let response = bench.beat(1, joining(1));
    let heartbeat = (response.error, response.member, response.epoch, response.interval);
    assert_eq!(heartbeat, (None, Some(id(1)), 2, Duration::from_secs(5)));
    assert_eq!(response.assignment, Some(vec![(ORDERS, vec![0, 1])]));
    let group = bench.described();
    assert_eq!((group.state, group.epoch, group.assignment_epoch), ("Stable", 2, 2));
    assert_eq!(&*group.assignor, "uniform");
    assert_eq!(group.members[0].assignment, [(ORDERS, "orders".into(), vec![0, 1])]);
    assert_eq!(group.members[0].target, group.members[0].assignment);
    assert_eq!(&*group.members[0].client, "till 1");
    // As long as nothing changes, heartbeats return no assignment and write nothing.
    let written = bench.log.records.len();
    assert_eq!(bench.heartbeat(1, beating(1, 2, None)), Ok((2, None)));
    assert_eq!(bench.log.records.len(), written);
}

#[test]
fn a_partition_moves_only_after_its_owner_has_revoked_it() {
    let mut bench = Bench::new();
    bench.has_topic("orders", ORDERS, 6);
    assert_eq!(bench.heartbeat(1, joining(1)), Ok((2, Some(vec![0, 1, 2, 3, 4, 5]))));
    assert_eq!(bench.heartbeat(2, joining(2)), Ok((3, Some(vec![]))));
    assert_eq!(bench.described().state, "Reconciling");
    // The first member learns what to keep. It stays in its epoch until it has revoked the rest.
    assert_eq!(bench.heartbeat(1, beating(1, 2, None)), Ok((2, Some(vec![0, 1, 2]))));
    let has = bench.described().members[0].assignment.clone();
    assert_eq!(
        has,
        [(ORDERS, "orders".into(), vec![0, 1, 2, 3, 4, 5])],
        "a partition belongs to its owner until it is revoked"
    );
    assert_eq!(bench.heartbeat(1, beating(1, 2, Some(&[0, 1, 2, 3]))), Ok((2, None)));
    assert_eq!(bench.heartbeat(2, beating(2, 3, None)), Ok((3, None)));
    // A third member joins meanwhile. The target assignment changes, but the pending revocation comes first.
    assert_eq!(bench.heartbeat(3, joining(3)), Ok((4, Some(vec![]))));
    assert_eq!(bench.heartbeat(2, beating(2, 3, None)), Ok((4, None)));
    assert_eq!(bench.heartbeat(1, beating(1, 2, Some(&[0, 1, 2]))), Ok((2, Some(vec![0, 1]))));
    assert_eq!(bench.heartbeat(1, beating(1, 2, Some(&[0, 1]))), Ok((4, None)));
    assert_eq!(bench.heartbeat(2, beating(2, 4, None)), Ok((4, Some(vec![3, 4]))));
    assert_eq!(bench.heartbeat(3, beating(3, 4, None)), Ok((4, Some(vec![2, 5]))));
    assert_eq!(bench.owned().iter().map(|(_, it)| it.len()).collect::<Vec<_>>(), [2, 2, 2]);
    assert_eq!(bench.described().state, "Stable");
    assert_eq!(bench.described().members.iter().map(|it| it.epoch).collect::<Vec<_>>(), [4, 4, 4]);
}

#[test]
fn a_heartbeat_is_answered_once_the_records_it_depends_on_are_committed() {
    let mut bench = Bench::new();
    bench.commit_at_once = false;
    let caller = bench.ask(1, Request::ConsumerGroupHeartbeat(joining(1)));
    assert_eq!(bench.answer(caller), None);
    // This heartbeat writes nothing, but its response depends on records that are not committed.
    let again = bench.ask(1, Request::ConsumerGroupHeartbeat(beating(1, 2, None)));
    assert_eq!(bench.answer(again), None);
    bench.commit_all();
    assert!(bench.answer(caller).is_some() && bench.answer(again).is_some());
}

#[test]
fn an_invalid_heartbeat_is_refused_and_writes_nothing() {
    let mut bench = Bench::new();
    let from_id_less = ConsumerGroupHeartbeatRequest { member: MemberId::default(), ..beating(1, 2, None) };
    let without_timeout = ConsumerGroupHeartbeatRequest { rebalance_timeout: None, ..joining(1) };
    let without_topics = ConsumerGroupHeartbeatRequest { topics: None, ..joining(1) };
    let owning = ConsumerGroupHeartbeatRequest { owned: Some(vec![(ORDERS, vec![0])]), ..joining(1) };
    let nameless = ConsumerGroupHeartbeatRequest { instance: Some("".into()), ..joining(1) };
    let rackless = ConsumerGroupHeartbeatRequest { rack: Some("".into()), ..joining(1) };
    let away = ConsumerGroupHeartbeatRequest { epoch: -2, ..joining(1) };
    let lost = ConsumerGroupHeartbeatRequest { epoch: -3, ..joining(1) };
    for request in [from_id_less, without_timeout, without_topics, owning, nameless, rackless, away, lost] {
        assert_eq!(bench.heartbeat(1, request.clone()), Err(ErrorCode::InvalidRequest), "{request:?}");
    }
    let unsupported = ConsumerGroupHeartbeatRequest { assignor: Some("sticky".into()), ..joining(1) };
    assert_eq!(bench.heartbeat(1, unsupported), Err(ErrorCode::UnsupportedAssignor));
    assert_eq!(bench.heartbeat(1, beating(1, 2, None)), Err(ErrorCode::GroupIdNotFound));
    assert_eq!(bench.log.records, []);
    bench.heartbeat(1, joining(1)).expect("the member can join the group");
    assert_eq!(bench.heartbeat(2, beating(2, 2, None)), Err(ErrorCode::UnknownMemberId));
    let leaving = ConsumerGroupHeartbeatRequest { epoch: LEAVE_EPOCH, ..beating(2, 2, None) };
    assert_eq!(bench.heartbeat(2, leaving), Err(ErrorCode::UnknownMemberId));
}

#[test]
fn a_full_group_refuses_new_members() {
    let mut bench = Bench::of(&BrokerConfig { group_consumer_max_size: 1, ..config() });
    bench.heartbeat(1, joining(1)).expect("the group has room for one more member");
    assert_eq!(bench.heartbeat(2, joining(2)), Err(ErrorCode::GroupMaxSizeReached));
    assert_eq!(bench.heartbeat(1, beating(1, 2, None)), Ok((2, None)));
}

#[test]
fn a_member_without_an_id_gets_one() {
    let mut bench = Bench::new();
    let response = bench.beat(1, ConsumerGroupHeartbeatRequest { member: MemberId::default(), ..joining(1) });
    let member = response.member.expect("the coordinator gives the member an id");
    assert!(!member.is_empty());
    assert!(bench.consumer_group().members().contains_key(&member));
}

#[test]
fn the_previous_epoch_is_accepted_since_a_response_may_be_lost() {
    let mut bench = Bench::new();
    bench.pair();
    // The member is in epoch 3, and knows of epoch 2 only.
    assert_eq!(bench.heartbeat(1, beating(1, 2, Some(&[0]))), Ok((3, None)));
    let refused = Err(ErrorCode::FencedMemberEpoch);
    assert_eq!(
        bench.heartbeat(1, beating(1, 2, None)),
        refused,
        "the heartbeat does not report what the member owns"
    );
    assert_eq!(
        bench.heartbeat(1, beating(1, 2, Some(&[0, 1]))),
        refused,
        "the member reports a partition of another member"
    );
    assert_eq!(bench.heartbeat(1, beating(1, 4, Some(&[0]))), refused, "the epoch does not exist yet");
    // A fenced member gives up its partitions and joins again with the same id (KAFKA-19233).
    assert_eq!(bench.heartbeat(1, joining(1)), Ok((3, Some(vec![0]))));
    assert_eq!(bench.described().epoch, 3);
}

#[test]
fn a_member_that_is_silent_or_does_not_revoke_is_removed() {
    let mut bench = Bench::new();
    bench.pair();
    bench.pass(44_000);
    bench.heartbeat(2, beating(2, 3, None)).expect("the coordinator accepts the member's heartbeat");
    bench.pass(2_000);
    let out = |why| move |it: &Event| matches!(it, Event::MemberRemoved { why: it, .. } if *it == why);
    assert!(bench.events.iter().any(out(RemovalReason::SessionExpired)));
    assert_eq!(bench.described().state, "Assigning");
    assert_eq!(bench.heartbeat(1, beating(1, 3, None)), Err(ErrorCode::UnknownMemberId));
    assert_eq!(bench.heartbeat(2, beating(2, 3, None)), Ok((4, Some(vec![0, 1]))));
    assert_eq!(bench.heartbeat(3, joining(3)), Ok((5, Some(vec![]))));
    for _ in 0..5 {
        bench.heartbeat(3, beating(3, 5, None)).expect("the coordinator accepts the member's heartbeat");
        bench
            .heartbeat(2, beating(2, 4, Some(&[0, 1])))
            .expect("the member still has time to revoke its partition");
        bench.pass(14_000);
    }
    assert!(bench.events.iter().any(out(RemovalReason::RebalanceExpired)));
    assert_eq!(bench.heartbeat(2, beating(2, 4, Some(&[1]))), Err(ErrorCode::UnknownMemberId));
    assert_eq!(bench.heartbeat(3, beating(3, 5, None)), Ok((6, Some(vec![0, 1]))));
}

#[test]
fn a_removal_that_cannot_be_written_is_tried_again() {
    let mut bench = Bench::new();
    bench.heartbeat(1, joining(1)).expect("the member can join the group");
    bench.log.refuses = Some(ErrorCode::NotEnoughReplicas);
    assert_eq!(bench.heartbeat(2, joining(2)), Err(ErrorCode::CoordinatorNotAvailable));
    bench.pass(46_000);
    assert_eq!(bench.described().members.len(), 1);
    bench.log.refuses = None;
    bench.pass(1_000);
    // The target assignment of an empty group counts as up to date (KAFKA-20442).
    let group = bench.described();
    assert_eq!((group.state, group.members.len(), group.epoch, group.assignment_epoch), ("Empty", 0, 3, 3));
}

#[test]
fn a_restarted_static_member_keeps_its_partitions() {
    let as_till = |request| ConsumerGroupHeartbeatRequest { instance: Some("till-1".into()), ..request };
    let mut bench = Bench::new();
    bench.heartbeat(1, as_till(joining(1))).expect("the member can join the group");
    bench.heartbeat(2, joining(2)).expect("the member can join the group");
    bench.heartbeat(1, as_till(beating(1, 2, Some(&[0])))).expect("the member can revoke its partition");
    assert_eq!(bench.heartbeat(1, as_till(beating(1, 2, Some(&[0])))), Ok((3, None)));
    assert_eq!(bench.heartbeat(3, as_till(joining(3))), Err(ErrorCode::UnreleasedInstanceId));
    assert_eq!(bench.heartbeat(3, as_till(beating(3, 3, None))), Err(ErrorCode::FencedInstanceId));
    assert_eq!(bench.heartbeat(1, as_till(beating(1, -2, None))), Ok((-2, None)));
    assert_eq!(
        bench.described().members.len(),
        2,
        "a static member that left temporarily stays in the group"
    );
    assert_eq!(bench.heartbeat(3, as_till(joining(3))), Ok((3, Some(vec![0]))));
    assert_eq!(bench.described().epoch, 3, "a restarted static member causes no new epoch");
    assert_eq!(bench.heartbeat(1, as_till(beating(1, 3, None))), Err(ErrorCode::FencedInstanceId));
    let leaving = ConsumerGroupHeartbeatRequest { epoch: LEAVE_EPOCH, ..beating(3, 3, None) };
    assert_eq!(bench.heartbeat(1, as_till(leaving.clone())), Ok((-1, None)));
    assert_eq!(bench.described().members.len(), 1);
    assert_eq!(bench.heartbeat(1, as_till(leaving)), Err(ErrorCode::UnknownMemberId));
}

/// Kafka: `GroupMetadataManager.getOrMaybeSubscribeStaticConsumerMember` compares no member ids when a member joins.
#[test]
fn a_static_member_must_leave_before_it_joins_again_also_under_the_same_id() {
    let as_till = |request| ConsumerGroupHeartbeatRequest { instance: Some("till-1".into()), ..request };
    let mut bench = Bench::new();
    assert_eq!(bench.heartbeat(1, as_till(joining(1))), Ok((2, Some(vec![0, 1]))));
    assert_eq!(bench.heartbeat(1, as_till(joining(1))), Err(ErrorCode::UnreleasedInstanceId));
    assert_eq!(bench.heartbeat(1, as_till(beating(1, -2, None))), Ok((-2, None)));
    assert_eq!(bench.heartbeat(1, as_till(joining(1))), Ok((2, Some(vec![0, 1]))));
    assert_eq!(bench.described().members.len(), 1);
}

#[test]
fn changed_subscriptions_and_topics_increment_the_group_epoch() {
    let mut bench = Bench::new();
    bench.heartbeat(1, joining(1)).expect("the member can join the group");
    bench.has_topic("orders", ORDERS, 3);
    assert_eq!(bench.heartbeat(1, beating(1, 2, None)), Ok((3, Some(vec![0, 1, 2]))));
    bench.has_topic("audit", TopicId(9), 1);
    assert_eq!(bench.heartbeat(1, beating(1, 3, None)), Ok((3, None)), "no member subscribes to it");
    let both = Some(vec!["orders".into(), "audit".into()]);
    let response = bench.beat(1, ConsumerGroupHeartbeatRequest { topics: both, ..beating(1, 3, None) });
    assert_eq!(response.assignment, Some(vec![(ORDERS, vec![0, 1, 2]), (TopicId(9), vec![0])]));
    let audit = Some(vec!["audit".into()]);
    let response = bench.beat(1, ConsumerGroupHeartbeatRequest { topics: audit, ..beating(1, 4, None) });
    assert_eq!((response.epoch, response.assignment), (4, Some(vec![(TopicId(9), vec![0])])));
    let mut given_up = beating(1, 4, Some(&[]));
    given_up.owned = Some(vec![(TopicId(9), vec![0])]);
    assert_eq!(bench.beat(1, given_up).epoch, 5);
}

/// The first heartbeat of a member that subscribes by a regular expression.
fn joining_by(nth: u32, pattern: &str) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest { topics: None, pattern: Some(pattern.into()), ..joining(nth) }
}

#[test]
fn the_coordinator_resolves_regular_expressions() {
    let mut bench = Bench::new();
    // The regular expression is resolved after the member has joined.
    assert_eq!(bench.heartbeat(1, joining_by(1, "or.*")), Ok((1, Some(vec![]))));
    assert_eq!(bench.heartbeat(1, beating(1, 1, None)), Ok((2, Some(vec![0, 1]))));
    let member = &bench.described().members[0];
    assert_eq!((member.pattern.as_deref(), member.topics.len()), (Some("or.*"), 0));
    // New topics are looked for every ten seconds at most.
    bench.has_topic("origins", TopicId(9), 1);
    bench.has_topic("audit", TopicId(11), 1);
    assert_eq!(bench.heartbeat(1, beating(1, 2, None)), Ok((2, None)));
    let written = bench.log.records.len();
    bench.pass(10_000);
    assert_eq!(bench.heartbeat(1, beating(1, 2, None)), Ok((2, None)));
    assert_eq!(bench.log.records.len(), written, "ten seconds have not passed yet");
    bench.pass(1);
    assert_eq!(bench.heartbeat(1, beating(1, 2, None)), Ok((2, None)));
    let response = bench.beat(1, beating(1, 2, None));
    assert_eq!(response.epoch, 3);
    assert_eq!(response.assignment, Some(vec![(ORDERS, vec![0, 1]), (TopicId(9), vec![0])]));
    // A new topic that matches no subscription changes nothing and writes nothing.
    bench.has_topic("bills", TopicId(13), 1);
    bench.pass(20_000);
    let written = bench.log.records.len();
    assert_eq!(bench.heartbeat(1, beating(1, 3, None)), Ok((3, None)));
    assert_eq!(bench.log.records.len(), written);
}

#[test]
fn matching_topics_are_stored_until_the_last_member_with_the_expression_leaves() {
    let mut bench = Bench::new();
    bench.heartbeat(1, joining_by(1, "or.*")).expect("the member can join the group");
    bench.heartbeat(2, joining_by(2, "or.*")).expect("the member can join the group");
    let resolved = bench.consumer_group().resolved().clone();
    let fits: Vec<(&str, Vec<&str>)> = resolved
        .iter()
        .map(|(pattern, it)| (&**pattern, it.topics.iter().map(TopicName::as_str).collect()))
        .collect();
    assert_eq!(fits, [("or.*", vec!["orders"])]);
    assert_eq!((resolved["or.*"].version, resolved["or.*"].at), (Offset(44), Timestamp(1_001_000)));
    bench.moves();
    assert_eq!(
        bench.consumer_group().resolved(),
        &resolved,
        "the next coordinator loads the matching topics"
    );
    bench.heartbeat(1, beating(1, LEAVE_EPOCH, None)).expect("the member can leave the group");
    assert_eq!(bench.consumer_group().resolved().len(), 1);
    bench.heartbeat(2, beating(2, LEAVE_EPOCH, None)).expect("the member can leave the group");
    assert_eq!(bench.consumer_group().resolved().len(), 0);
}

#[test]
fn a_changed_regular_expression_waits_to_be_resolved_and_a_removed_one_counts_at_once() {
    let mut bench = Bench::new();
    bench.has_topic("audit", TopicId(9), 1);
    bench.heartbeat(1, joining_by(1, "or.*")).expect("the member can join the group");
    bench.heartbeat(1, beating(1, 1, None)).expect("the coordinator accepts the member's heartbeat");
    // The new regular expression is not resolved yet. The member has to revoke its partitions, and the group
    // epoch stays.
    let other = ConsumerGroupHeartbeatRequest { pattern: Some("au.*".into()), ..beating(1, 2, None) };
    assert_eq!(bench.heartbeat(1, other), Ok((2, Some(vec![]))));
    let fits = |bench: &Bench| bench.consumer_group().resolved().keys().map(|it| (**it).into()).collect();
    let patterns: Vec<String> = fits(&bench);
    assert_eq!(patterns, ["au.*"], "a group without resolved expressions does not wait ten seconds");
    assert_eq!(bench.beat(1, beating(1, 2, Some(&[]))).assignment, Some(vec![(TopicId(9), vec![0])]));
    let none = ConsumerGroupHeartbeatRequest {
        topics: Some(vec!["orders".into()]),
        pattern: Some("".into()),
        ..beating(1, 3, None)
    };
    assert_eq!(bench.beat(1, none).assignment, Some(vec![]), "the member has to revoke its partitions first");
    assert_eq!(bench.heartbeat(1, beating(1, 3, Some(&[]))), Ok((4, Some(vec![0, 1]))));
    assert_eq!(bench.consumer_group().resolved().len(), 0);
}

#[test]
fn an_invalid_regular_expression_is_refused() {
    let mut bench = Bench::new();
    assert_eq!(bench.heartbeat(1, joining_by(1, "or(")), Err(ErrorCode::InvalidRegularExpression));
    assert_eq!(bench.log.records, []);
    assert_eq!(
        bench.heartbeat(1, joining_by(1, "")),
        Ok((1, Some(vec![]))),
        "an empty regular expression subscribes to no topic"
    );
}

#[test]
fn the_assignor_with_most_votes_is_used() {
    let mut bench = Bench::new();
    bench.has_topic("orders", ORDERS, 4);
    for nth in 1..=2 {
        let request = ConsumerGroupHeartbeatRequest { assignor: Some("range".into()), ..joining(nth) };
        bench.heartbeat(nth, request).expect("the member can join the group");
    }
    assert_eq!(&*bench.described().assignor, "range");
    assert_eq!(bench.consumer_group().target(&id(1)).len(), 2);
}

/// The order of Kafka's hash tables decides: `ConsumerGroup.computePreferredServerAssignor` copies the votes that are
/// stored, in which `uniform` comes first, and puts a new one before them.
#[test]
fn uniform_wins_a_tie_of_assignors_unless_the_first_vote_for_range_is_new() {
    // `range` gives the only partition of each topic to the first member.
    let shares = |assignors: [&str; 2]| {
        let mut bench = Bench::new();
        bench.has_topic("bills", TopicId(77), 1);
        bench.has_topic("coins", TopicId(78), 1);
        for (nth, assignor) in (1..).zip(assignors) {
            let (assignor, topics) = (Some(assignor.into()), Some(vec!["bills".into(), "coins".into()]));
            let request = ConsumerGroupHeartbeatRequest { assignor, topics, ..joining(nth) };
            bench.heartbeat(nth, request).expect("the member can join the group");
        }
        assert_eq!(&*bench.described().assignor, "uniform");
        [1, 2].map(|nth| bench.consumer_group().target(&id(nth)).len())
    };
    assert_eq!(shares(["range", "uniform"]), [1, 1]);
    assert_eq!(shares(["uniform", "range"]), [2, 0]);
}

#[test]
fn the_next_coordinator_loads_the_whole_group() {
    let mut bench = Bench::new();
    bench.has_topic("orders", ORDERS, 6);
    bench.heartbeat(1, joining(1)).expect("the member can join the group");
    bench.heartbeat(2, joining(2)).expect("the member can join the group");
    bench.heartbeat(1, beating(1, 2, None)).expect("the coordinator tells the member to revoke a partition");
    bench.heartbeat(3, joining(3)).expect("the member can join the group");
    let before = (bench.consumer_group(), bench.owned());
    bench.moves();
    assert_eq!((bench.consumer_group(), bench.owned()), before);
    assert_eq!(bench.described().state, "Reconciling");
    // The member continues where it was. Its rebalance timeout starts again.
    assert_eq!(bench.heartbeat(1, beating(1, 2, Some(&[0, 1, 2]))), Ok((2, Some(vec![0, 1]))));
    bench.moves();
    bench.pass(40_000);
    bench.heartbeat(1, beating(1, 2, None)).expect("the coordinator accepts the member's heartbeat");
    bench.pass(21_000);
    let late = |it: &Event| matches!(it, Event::MemberRemoved { member, why: RemovalReason::RebalanceExpired, .. } if *member == id(1));
    assert!(bench.events.iter().any(late));
}

#[test]
fn a_member_commits_in_its_epoch_or_since_it_owns_the_partition() {
    let mut bench = Bench::new();
    bench.pair();
    let says = |bench: &mut Bench, nth: u32, epoch: i32, partition: u32| {
        let committed = CommittedOffset { offset: Offset(5), epoch: None, metadata: "".into() };
        let caller = bench.ask(
            nth,
            Request::OffsetCommit(OffsetCommitRequest {
                group: GROUP.into(),
                generation: epoch,
                member: id(nth),
                instance: None,
                offsets: vec![(orders(partition), committed)],
                retention: None,
                knows_member_epochs: true,
            }),
        );
        bench.committed(caller)
    };
    assert_eq!(says(&mut bench, 1, 3, 0), None);
    // Member 1 has owned partition 0 since epoch 2 and has revoked partition 1. Member 2 has owned partition
    // 1 since epoch 3 (KIP-1251).
    assert_eq!(says(&mut bench, 1, 2, 0), None);
    assert_eq!(says(&mut bench, 1, 2, 1), Some(ErrorCode::StaleMemberEpoch));
    assert_eq!(says(&mut bench, 2, 2, 1), Some(ErrorCode::StaleMemberEpoch));
    assert_eq!(says(&mut bench, 1, 4, 0), Some(ErrorCode::StaleMemberEpoch));
    assert_eq!(says(&mut bench, 3, 3, 0), Some(ErrorCode::UnknownMemberId));
    let nobody = bench.commits(9, -1, &MemberId::default(), 4);
    assert_eq!(
        bench.committed(nobody),
        Some(ErrorCode::UnknownMemberId),
        "a commit without a member id is refused while the group has members"
    );
    assert_eq!(
        bench.coordinator.describe(&GROUP.into()).state,
        "Dead",
        "DescribeGroups does not show modern groups"
    );
    let asks = |bench: &Bench, member: Option<MemberId>, epoch| {
        let wanted = GroupOffsetFetch { group: GROUP.into(), member, epoch, partitions: None };
        bench.coordinator.fetch(&wanted, &bench.image).error
    };
    assert_eq!(asks(&bench, Some(id(1)), 3), None);
    assert_eq!(asks(&bench, None, -1), None);
    assert_eq!(asks(&bench, Some(id(1)), 2), Some(ErrorCode::StaleMemberEpoch));
    assert_eq!(asks(&bench, Some(id(9)), 3), Some(ErrorCode::UnknownMemberId));
}

#[test]
fn only_an_empty_group_can_be_deleted() {
    let mut bench = Bench::new();
    bench.heartbeat(1, joining(1)).expect("the member can join the group");
    assert_eq!(
        bench.coordinator.list().expect("the coordinator has loaded the group's partition")[0].kind,
        "consumer"
    );
    let deletes = |bench: &mut Bench| {
        let caller = bench.ask(
            9,
            Request::Heartbeat(crate::protocol::groups::HeartbeatRequest {
                group: "nobody".into(),
                generation: 1,
                member: id(9),
                instance: None,
            }),
        );
        bench.answer(caller);
        bench.act(|it, cx| it.delete_group(caller, &GROUP.into(), cx));
        match bench.answered(caller) {
            Response::DeleteGroups(response) => response.groups[0].1,
            other => panic!("expected a DeleteGroups response: {other:?}"),
        }
    };
    assert_eq!(deletes(&mut bench), Some(ErrorCode::NonEmptyGroup));
    bench.heartbeat(1, beating(1, LEAVE_EPOCH, None)).expect("the member can leave the group");
    assert_eq!(deletes(&mut bench), None);
    assert_eq!(bench.described().error, Some(ErrorCode::GroupIdNotFound));
    bench.moves();
    assert_eq!(bench.coordinator.committed(), &crate::group::image::Groups::default());
}

#[test]
fn one_pass_gives_each_member_its_own_assignments() {
    let share = |nth| FlatSet::from_iter([TopicPartition::new(ORDERS, nth)]);
    let at = |epoch| CurrentAssignment { epoch, ..CurrentAssignment::default() };
    // Some members lack an assignment, and some assignments have outlived their member.
    let group = ModernGroup {
        members: [1, 3, 4, 7].into_iter().map(|nth| (id(nth), Subscription::default())).collect(),
        current: [0, 3, 5, 6, 7].into_iter().map(|nth| (id(nth), at(nth.cast_signed()))).collect(),
        target: [1, 2, 4, 8].into_iter().map(|nth| (id(nth), share(nth))).collect(),
        ..ModernGroup::default()
    };
    assert_eq!(group.assignments().count(), 4);
    for (member, _, current, target) in group.assignments() {
        assert_eq!((&*current, &*target), (&group.current(member), &group.target(member)), "{member}");
    }
}
