//! Tests of groups that change between the classic and the modern protocol.

use alloc::{string::ToString, vec};

use bytes::Bytes;

use super::*;
use crate::{
    config::MigrationPolicy,
    consumer::classic::protocol::Assignment,
    machine::Caller,
    protocol::groups::{
        HeartbeatRequest, JoinGroupResponse, LeaveGroupRequest, LeavingMember, SyncGroupRequest,
    },
};

fn share(partitions: &[u32], user_data: Option<&'static [u8]>) -> Bytes {
    let partitions = partitions.iter().map(|it| orders(*it)).collect();
    Assignment { partitions, user_data: user_data.map(Bytes::from_static) }.encode()
}

impl Bench {
    /// Sends SyncGroup as a classic member. A leader passes the assignments of all members.
    fn syncs_as(
        &mut self,
        nth: u32,
        generation: i32,
        member: &MemberId,
        all: &[(&MemberId, Bytes)],
    ) -> Caller {
        let request = SyncGroupRequest {
            group: GROUP.into(),
            generation,
            member: member.clone(),
            instance: None,
            protocol_type: Some("consumer".into()),
            protocol: Some("range".into()),
            assignments: all.iter().map(|(member, share)| ((*member).clone(), share.clone())).collect(),
        };
        self.ask(nth, Request::SyncGroup(request))
    }

    /// A classic group in generation 2 with two members and one partition each.
    fn classic_pair(&mut self, user_data: Option<&'static [u8]>) -> (MemberId, MemberId) {
        self.classic_pair_with([&[0], &[1]], user_data)
    }

    /// A classic group in generation 2 whose two members have these partitions.
    fn classic_pair_with(
        &mut self,
        shares: [&[u32]; 2],
        user_data: Option<&'static [u8]>,
    ) -> (MemberId, MemberId) {
        let (first, caller) = self.joins(1);
        assert_eq!(self.joined(caller).generation, 1);
        let synced = self.syncs_as(1, 1, &first, &[(&first, share(&[0, 1], None))]);
        self.synced(synced).expect("the member has an assignment");
        let (second, waits) = self.joins(2);
        let again = self.rejoins(1, &first);
        assert_eq!((self.joined(again).generation, self.joined(waits).generation), (2, 2));
        let all = [(&first, share(shares[0], user_data)), (&second, share(shares[1], user_data))];
        let leader = self.syncs_as(1, 2, &first, &all);
        let follower = self.syncs_as(2, 2, &second, &[]);
        assert!(self.synced(leader).is_ok() && self.synced(follower).is_ok());
        (first, second)
    }

    /// The partitions that a classic member is assigned.
    fn shared(&mut self, caller: Caller) -> Vec<u32> {
        let share = self.synced(caller).expect("the member has an assignment");
        let share = Assignment::decode(&share).expect("the assignment can be decoded");
        share.partitions.iter().map(|it| it.partition).collect()
    }

    /// A classic member joins again without partitions, and gets its assignment.
    fn joins_again(&mut self, nth: u32, member: &MemberId) -> (JoinGroupResponse, Vec<u32>) {
        let caller = self.rejoins(nth, member);
        let joined = self.joined(caller);
        assert_eq!(joined.error, None);
        let caller = self.syncs_as(nth, joined.generation, member, &[]);
        let share = self.shared(caller);
        (joined, share)
    }
}

#[test]
fn a_group_in_its_first_rebalance_is_not_upgraded() {
    let mut bench = Bench::new();
    bench.coordinator.settings.initial_delay = Duration::from_secs(3);
    bench.joins(1);
    assert_eq!(bench.heartbeat(2, joining(2)), Err(ErrorCode::UnknownServerError));
}

#[test]
fn a_group_is_upgraded_without_stopping_its_members() {
    let mut bench = Bench::new();
    bench.has_topic("orders", ORDERS, 3);
    let (first, second) = bench.classic_pair(None);
    assert_eq!(
        bench.heartbeat(3, joining(3)),
        Ok((3, Some(vec![2]))),
        "a free partition is assigned at once"
    );
    let group = bench.described();
    assert_eq!((group.state, group.epoch, group.members.len()), ("Reconciling", 3, 3));
    assert_eq!(group.members.iter().filter(|it| it.classic).count(), 2);
    assert_eq!(bench.coordinator.committed().classic(&GROUP.into()), None);
    // The classic members learn of the upgrade by heartbeat, join again and get the partitions that they had.
    for (nth, member, had) in [(1, &first, 0), (2, &second, 1)] {
        assert_eq!(bench.beats(nth, 2, member), Some(ErrorCode::RebalanceInProgress));
        let (joined, share) = bench.joins_again(nth, member);
        assert_eq!((joined.generation, joined.leader, joined.members.len()), (3, MemberId::default(), 0));
        assert_eq!(share, [had]);
        assert_eq!(bench.beats(nth, 3, member), None);
    }
    assert_eq!(bench.described().state, "Stable");
    let commit = bench.commits(1, 3, &first, 5);
    assert_eq!(bench.committed(commit), None);
    // The member has owned partition 0 since generation 2 (KIP-1251).
    let late = bench.commits(1, 2, &first, 6);
    assert_eq!(bench.committed(late), None);
    let too_late = bench.commits(1, 1, &first, 4);
    assert_eq!(bench.committed(too_late), Some(ErrorCode::IllegalGeneration));
    let asks = |bench: &Bench, epoch| {
        let (group, member) = (GROUP.into(), Some(first.clone()));
        let wanted = GroupOffsetFetch { group, member, epoch, partitions: None };
        bench.coordinator.fetch(&wanted, &bench.image).error
    };
    assert_eq!((asks(&bench, 3), asks(&bench, 2)), (None, Some(ErrorCode::IllegalGeneration)));
    let before = (bench.consumer_group(), bench.owned());
    bench.moves();
    assert_eq!((bench.consumer_group(), bench.owned()), before);
}

#[test]
fn a_waiting_join_fails_when_the_group_is_upgraded() {
    let mut bench = Bench::new();
    let (first, _) = bench.classic_pair(None);
    let waits = bench.rejoins(1, &first);
    bench.heartbeat(3, joining(3)).expect("the member can join the group");
    assert_eq!(bench.joined(waits).error, Some(ErrorCode::RebalanceInProgress));
}

#[test]
fn a_classic_member_revokes_before_another_member_takes_over() {
    let mut bench = Bench::new();
    bench.has_topic("orders", ORDERS, 4);
    let (first, second) = bench.classic_pair_with([&[0, 1], &[2, 3]], None);
    // One of the four partitions must move to the new member, which waits until its owner has joined again.
    assert_eq!(bench.heartbeat(3, joining(3)), Ok((3, Some(vec![]))));
    assert_eq!(bench.heartbeat(3, beating(3, 3, None)), Ok((3, None)));
    assert_eq!(bench.joins_again(1, &first).1, [0, 1]);
    assert_eq!(bench.heartbeat(3, beating(3, 3, None)), Ok((3, None)));
    assert_eq!(bench.joins_again(2, &second).1, [2]);
    assert_eq!(bench.heartbeat(3, beating(3, 3, None)), Ok((3, Some(vec![3]))));
    assert_eq!(bench.described().state, "Stable");
}

#[test]
fn a_group_is_downgraded_when_the_last_modern_member_leaves() {
    let mut bench = Bench::new();
    bench.has_topic("orders", ORDERS, 3);
    let (first, second) = bench.classic_pair(None);
    bench.heartbeat(3, joining(3)).expect("the member can join the group");
    bench.joins_again(1, &first);
    bench.joins_again(2, &second);
    assert_eq!(bench.heartbeat(3, beating(3, LEAVE_EPOCH, None)), Ok((-1, None)));
    assert_eq!(bench.described().error, Some(ErrorCode::GroupIdNotFound));
    let image =
        bench.coordinator.committed().classic(&GROUP.into()).cloned().expect("the group is a classic group");
    assert_eq!((image.generation, image.members.len()), (3, 2));
    assert_eq!(bench.beats(1, 3, &first), Some(ErrorCode::RebalanceInProgress));
    let (one, two) = (bench.rejoins(1, &first), bench.rejoins(2, &second));
    let (one, two) = (bench.joined(one), bench.joined(two));
    assert_eq!((one.generation, two.generation), (4, 4));
    assert_eq!(one.members.len() + two.members.len(), 2, "only the leader's response lists the members");
    bench.moves();
    assert_eq!(bench.coordinator.describe(&GROUP.into()).members.len(), 2);
}

#[test]
fn a_group_is_downgraded_when_a_classic_member_replaces_the_last_modern_one() {
    let as_till = |request| ConsumerGroupHeartbeatRequest { instance: Some("till-1".into()), ..request };
    for (says_the_same, policy) in [
        (true, MigrationPolicy::Bidirectional),
        (false, MigrationPolicy::Bidirectional),
        (true, MigrationPolicy::Upgrade),
    ] {
        let mut bench = Bench::of(&BrokerConfig { group_consumer_migration_policy: policy, ..config() });
        assert_eq!(bench.heartbeat(3, as_till(joining(3))), Ok((2, Some(vec![0, 1]))));
        bench.has_topic("audit", TopicId(9), 1);
        if !says_the_same {
            let topics = Some(vec!["orders".into(), "audit".into()]);
            bench
                .heartbeat(3, as_till(ConsumerGroupHeartbeatRequest { topics, ..beating(3, 2, None) }))
                .expect("the coordinator accepts the member's heartbeat");
        }
        // An older version of the process, which only knows the classic protocol, restarts with the same
        // `group.instance.id`.
        let request = bench.join_request(1, &MemberId::default(), Some("till-1"));
        let caller = bench.ask(1, Request::JoinGroup(request));
        let joined = bench.joined(caller);
        assert_eq!(joined.error, None);
        let stays = policy == MigrationPolicy::Upgrade;
        assert_eq!(bench.described().error, (!stays).then_some(ErrorCode::GroupIdNotFound));
        assert_eq!(bench.coordinator.describe(&GROUP.into()).state == "Dead", stays);
        if stays {
            continue;
        }
        let removed = |it: &Event| matches!(it, Event::MemberRemoved { member, why: RemovalReason::Replaced, .. } if *member == id(3));
        assert!(bench.events.iter().any(removed));
        let mut sync = SyncGroupRequest {
            group: GROUP.into(),
            generation: joined.generation,
            member: joined.member.clone(),
            instance: Some("till-1".into()),
            protocol_type: Some("consumer".into()),
            protocol: Some("range".into()),
            assignments: Vec::new(),
        };
        let caller = bench.ask(1, Request::SyncGroup(sync.clone()));
        if says_the_same {
            // Nothing else has changed: the new process has the partitions of the former one, and there is no
            // rebalance.
            assert_eq!((joined.generation, bench.shared(caller)), (2, vec![0, 1]));
        } else {
            // The subscription has changed, so the member has to join again.
            assert!(bench.synced(caller).is_err());
            let request = bench.join_request(1, &joined.member, Some("till-1"));
            let caller = bench.ask(1, Request::JoinGroup(request));
            let again = bench.joined(caller);
            assert_eq!(
                (again.error, again.members.len()),
                (None, 1),
                "the only member is the leader of the group"
            );
            sync.generation = again.generation;
            sync.assignments = vec![(joined.member.clone(), share(&[0, 1], None))];
            let caller = bench.ask(1, Request::SyncGroup(sync));
            assert_eq!(bench.shared(caller), [0, 1]);
        }
        bench.moves();
        assert_eq!(bench.coordinator.describe(&GROUP.into()).members.len(), 1);
    }
}

#[test]
fn a_group_is_not_upgraded_against_policy_size_or_user_data() {
    let disabled = BrokerConfig { group_consumer_migration_policy: MigrationPolicy::Downgrade, ..config() };
    let full = BrokerConfig { group_consumer_max_size: 2, ..config() };
    for (settings, user_data) in [(&disabled, None), (&full, None), (&config(), Some(&b"own"[..]))] {
        let mut bench = Bench::of(settings);
        let (first, _) = bench.classic_pair(user_data);
        assert_eq!(bench.heartbeat(3, joining(3)), Err(ErrorCode::GroupIdNotFound));
        assert_eq!(bench.beats(1, 2, &first), None, "the group stays classic");
    }
}

#[test]
fn an_empty_group_can_start_again_with_either_protocol() {
    let mut bench =
        Bench::of(&BrokerConfig { group_consumer_migration_policy: MigrationPolicy::Disabled, ..config() });
    let leaves = |member: &MemberId| LeaveGroupRequest {
        group: GROUP.into(),
        members: vec![LeavingMember { member: member.clone(), instance: None }],
    };
    let member = bench.settled();
    let caller = bench.ask(1, Request::LeaveGroup(leaves(&member)));
    bench.answered(caller);
    assert_eq!(bench.heartbeat(3, joining(3)), Ok((2, Some(vec![0, 1]))));
    assert_eq!(bench.heartbeat(3, beating(3, LEAVE_EPOCH, None)), Ok((-1, None)));
    let (_, caller) = bench.joins(1);
    assert_eq!(bench.joined(caller).generation, 1);
    assert_eq!(bench.described().error, Some(ErrorCode::GroupIdNotFound));
}

#[test]
fn an_invalid_request_of_a_classic_member_is_refused_in_a_modern_group() {
    let mut bench = Bench::new();
    bench.has_topic("orders", ORDERS, 3);
    let (first, second) = bench.classic_pair(None);
    bench.heartbeat(3, joining(3)).expect("the member can join the group");
    let unknown = MemberId("nobody-1".to_string().as_str().into());
    assert_eq!(bench.beats(1, 1, &first), Some(ErrorCode::IllegalGeneration));
    assert_eq!(bench.beats(1, 2, &unknown), Some(ErrorCode::UnknownMemberId));
    assert_eq!(
        bench.beats(3, 3, &id(3)),
        Some(ErrorCode::UnknownMemberId),
        "a member with the modern protocol sends no classic Heartbeat"
    );
    let synced = bench.syncs_as(1, 2, &first, &[]);
    assert_eq!(bench.synced(synced), Err(ErrorCode::RebalanceInProgress));
    let mut odd = bench.join_request(1, &first, None);
    odd.protocols[0].name = "sticky".into();
    let odd = bench.ask(1, Request::JoinGroup(odd));
    assert_eq!(bench.joined(odd).error, Some(ErrorCode::InconsistentGroupProtocol));
    // A member that does not join again in time is removed in the end.
    bench.joins_again(2, &second);
    for _ in 0..10 {
        bench.pass(8_000);
        bench.beats(1, 2, &first);
        let request =
            HeartbeatRequest { group: GROUP.into(), generation: 3, member: second.clone(), instance: None };
        let caller = bench.ask(2, Request::Heartbeat(request));
        bench.answered(caller);
        bench.heartbeat(3, beating(3, 3, None)).ok();
    }
    let out = |it: &Event| matches!(it, Event::MemberRemoved { member, why: RemovalReason::RebalanceExpired, .. } if *member == first);
    assert!(bench.events.iter().any(out));
}
