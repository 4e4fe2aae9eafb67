//! Members join, commit, fail and leave; coordinators change.

use super::*;

#[test]
fn the_partition_of_a_group_follows_javas_string_hash() {
    // "test".hashCode() is 3556498 in Java.
    assert_eq!(partition_of(&"test".into(), 50), 48);
    // "billing".hashCode() is -109829509.
    assert_eq!(partition_of(&"billing".into(), 50), 9);
    assert_eq!(former_partition_of(&"billing".into(), 50), 39);
    // "polygenelubricants".hashCode() is the smallest `i32`.
    assert_eq!(partition_of(&"polygenelubricants".into(), 50), 0);
}

#[test]
fn members_join_and_get_the_assignment_of_their_leader() {
    let mut bench = Bench::new();
    let (first, second) = bench.settled_pair();
    assert_eq!(bench.beats(1, 2, &first), None);
    assert_eq!(bench.beats(2, 2, &second), None);
    assert_eq!(bench.beats(2, 1, &second), Some(ErrorCode::IllegalGeneration));
    assert_eq!(bench.beats(3, 2, &"nobody".into()), Some(ErrorCode::UnknownMemberId));
}

#[test]
fn the_first_generation_waits_for_more_members() {
    let delay = Duration::from_millis(3_000);
    let mut bench = Bench::of(&BrokerConfig { group_initial_rebalance_delay_ms: delay, ..config() });
    let (_, first) = bench.joins(1);
    bench.pass(2_000);
    let (_, second) = bench.joins(2);
    bench.pass(3_999);
    assert_eq!(bench.answer(first), None, "the first rebalance waits longer after another member has joined");
    bench.pass(1);
    assert_eq!(bench.joined(first).members.len(), 2);
    assert_eq!(bench.joined(second).generation, 1);
}

#[test]
fn the_initial_delay_outlasts_a_shorter_rebalance_timeout() {
    let delay = Duration::from_millis(3_000);
    let mut bench = Bench::of(&BrokerConfig { group_initial_rebalance_delay_ms: delay, ..config() });
    let mut request = bench.join_request(1, &MemberId::default(), Some("till-1"));
    request.rebalance_timeout = Duration::from_millis(1_000);
    let caller = bench.ask(1, Request::JoinGroup(request));
    bench.pass(2_999);
    assert_eq!(bench.answer(caller), None);
    bench.pass(1);
    assert_eq!(bench.joined(caller).generation, 1);
}

#[test]
fn a_silent_member_is_removed_and_the_others_join_again() {
    let mut bench = Bench::new();
    let (first, second) = bench.settled_pair();
    for _ in 0..3 {
        bench.pass(4_000);
        let _ = bench.beats(1, 2, &first);
    }
    assert_eq!(bench.beats(1, 2, &first), Some(ErrorCode::RebalanceInProgress));
    assert_eq!(bench.beats(2, 2, &second), Some(ErrorCode::UnknownMemberId));
    let caller = bench.rejoins(1, &first);
    assert_eq!(bench.joined(caller).generation, 3);
    assert!(bench.events.iter().any(|event| matches!(
        event,
        Event::MemberRemoved { member, why: RemovalReason::SessionExpired, .. } if *member == second
    )));
}

#[test]
fn a_member_that_does_not_join_again_in_time_is_removed() {
    let mut bench = Bench::new();
    let (first, second) = bench.settled_pair();
    let (third, waits) = bench.joins(3);
    let again = bench.rejoins(1, &first);
    for _ in 0..14 {
        bench.pass(4_000);
        let _ = bench.beats(2, 2, &second);
        assert_eq!(bench.answer(waits), None);
    }
    bench.pass(4_000);
    assert_eq!(bench.joined(waits).leader, first);
    assert_eq!(bench.joined(again).members.len(), 2);
    assert_eq!(bench.beats(2, 2, &second), Some(ErrorCode::UnknownMemberId));
    assert_eq!(bench.beats(3, 3, &third), None);
}

#[test]
fn a_member_that_does_not_send_sync_group_is_removed() {
    let mut bench = Bench::new();
    let (first, second) = bench.settled_pair();
    let one = bench.rejoins(1, &first);
    let two = bench.rejoins(2, &second);
    assert_eq!((bench.joined(one).generation, bench.joined(two).generation), (3, 3));
    let leader = bench.syncs(1, 3, &first, &[(&first, "one")]);
    assert!(bench.synced(leader).is_ok());
    for _ in 0..15 {
        bench.pass(4_000);
        let _ = (bench.beats(1, 3, &first), bench.beats(2, 3, &second));
    }
    assert_eq!(bench.beats(1, 3, &first), Some(ErrorCode::RebalanceInProgress));
    assert_eq!(bench.beats(2, 3, &second), Some(ErrorCode::UnknownMemberId));
}

#[test]
fn an_assignment_is_sent_once_it_is_committed() {
    let mut bench = Bench::new();
    bench.commit_at_once = false;
    let (member, caller) = bench.joins(1);
    let _ = bench.joined(caller);
    let caller = bench.syncs(1, 1, &member, &[(&member, "all")]);
    assert_eq!(bench.answer(caller), None);
    bench.commit_all();
    assert_eq!(bench.synced(caller), Ok(Bytes::from_static(b"all")));
}

#[test]
fn an_assignment_that_cannot_be_written_causes_another_rebalance() {
    let mut bench = Bench::new();
    let (member, caller) = bench.joins(1);
    let _ = bench.joined(caller);
    bench.log.refuses = Some(ErrorCode::NotEnoughReplicas);
    let caller = bench.syncs(1, 1, &member, &[(&member, "all")]);
    assert_eq!(bench.synced(caller), Err(ErrorCode::CoordinatorNotAvailable));
    assert_eq!(bench.beats(1, 1, &member), Some(ErrorCode::RebalanceInProgress));
}

#[test]
fn only_members_of_the_current_generation_can_commit() {
    let mut bench = Bench::new();
    let (first, second) = bench.settled_pair();
    let none = MemberId::default();
    for (generation, member, error) in [
        (2, &first, None),
        (2, &second, None),
        (1, &first, Some(ErrorCode::IllegalGeneration)),
        (2, &"nobody".into(), Some(ErrorCode::UnknownMemberId)),
        (-1, &none, Some(ErrorCode::UnknownMemberId)),
    ] {
        let caller = bench.commits(1, generation, member, 10);
        assert_eq!(bench.committed(caller), error, "{generation} {member}");
    }
    assert_eq!(bench.fetched(), Some(10));
}

#[test]
fn a_client_outside_any_group_can_store_offsets_under_a_group_id() {
    let mut bench = Bench::new();
    let none = MemberId::default();
    let caller = bench.commits(1, -1, &none, 7);
    assert_eq!(bench.committed(caller), None);
    assert_eq!(bench.fetched(), Some(7));
    let caller = bench.commits(1, 3, &"c1-1".into(), 9);
    assert_eq!(bench.committed(caller), Some(ErrorCode::UnknownMemberId));
}

#[test]
fn a_commit_is_acknowledged_and_readable_once_it_is_replicated() {
    let mut bench = Bench::new();
    let member = bench.settled();
    bench.commit_at_once = false;
    let caller = bench.commits(1, 1, &member, 10);
    assert_eq!((bench.answer(caller), bench.fetched()), (None, None));
    bench.commit_all();
    assert_eq!((bench.committed(caller), bench.fetched()), (None, Some(10)));
}

#[test]
fn a_commit_that_timed_out_may_still_take_effect() {
    let mut bench = Bench::new();
    let member = bench.settled();
    bench.commit_at_once = false;
    let caller = bench.commits(1, 1, &member, 10);
    bench.pass(5_000);
    assert_eq!(bench.committed(caller), Some(ErrorCode::CoordinatorNotAvailable));
    bench.commit_all();
    assert_eq!((bench.answer(caller), bench.fetched()), (None, Some(10)));
}

#[test]
fn the_next_coordinator_has_all_committed_records() {
    let mut bench = Bench::new();
    let (first, second) = bench.settled_pair();
    let caller = bench.commits(1, 2, &first, 10);
    assert_eq!(bench.committed(caller), None);
    bench.commit_at_once = false;
    let lost = bench.commits(2, 2, &second, 20);
    // This record was never replicated.
    bench.log.records.pop();
    bench.moves();
    bench.commit_at_once = true;
    assert_eq!(bench.committed(lost), Some(ErrorCode::NotCoordinator));
    assert_eq!(bench.fetched(), Some(10));
    assert_eq!((bench.beats(1, 2, &first), bench.beats(2, 2, &second)), (None, None));
    assert_eq!(bench.beats(1, 1, &first), Some(ErrorCode::IllegalGeneration));
}

#[test]
fn a_loading_coordinator_accepts_only_heartbeats() {
    let mut bench = Bench::new();
    let member = bench.settled();
    let partition = bench.coordinator.partition();
    let ids = Rng::named(2, "group");
    bench.coordinator =
        Coordinator::new(partition, LeaderEpoch(2), Offset::ZERO, &config(), ids, Museum::CLOSED);
    assert_eq!(bench.beats(1, 1, &member), None);
    let commit = bench.commits(1, 1, &member, 5);
    assert_eq!(bench.committed(commit), Some(ErrorCode::CoordinatorLoadInProgress));
    let join = bench.rejoins(1, &member);
    assert_eq!(bench.joined(join).error, Some(ErrorCode::CoordinatorLoadInProgress));
}

#[test]
fn waiting_requests_fail_with_not_coordinator_after_a_failover() {
    let mut bench = Bench::new();
    let (first, _) = bench.settled_pair();
    let (_, joining) = bench.joins(3);
    let again = bench.rejoins(1, &first);
    bench.moves();
    for caller in [joining, again] {
        assert_eq!(bench.joined(caller).error, Some(ErrorCode::NotCoordinator));
    }
}

#[test]
fn a_static_member_comes_back_without_a_rebalance() {
    let mut bench = Bench::new();
    let nobody = MemberId::default();
    let request = bench.join_request(1, &nobody, Some("till-1"));
    let caller = bench.ask(1, Request::JoinGroup(request.clone()));
    let former = bench.joined(caller).member;
    let caller = bench.syncs(1, 1, &former, &[(&former, "all")]);
    assert!(bench.synced(caller).is_ok());

    let caller = bench.ask(2, Request::JoinGroup(request));
    let answer = bench.joined(caller);
    assert_eq!((answer.error, answer.generation, answer.skip_assignment), (None, 1, true));
    assert_ne!(answer.member, former);
    let caller = bench.syncs(2, 1, &answer.member, &[]);
    assert_eq!(bench.synced(caller), Ok(Bytes::from_static(b"all")));
    // The former process is fenced.
    let request = HeartbeatRequest {
        group: GROUP.into(),
        generation: 1,
        member: former,
        instance: Some("till-1".into()),
    };
    let caller = bench.ask(1, Request::Heartbeat(request));
    let error = Some(ErrorCode::FencedInstanceId);
    assert_eq!(bench.answered(caller), Response::Heartbeat(HeartbeatResponse { error }));
    // The new member id is in the log, so the next coordinator knows it.
    bench.moves();
    assert_eq!(bench.beats(2, 1, &answer.member), None);
}

#[test]
fn a_member_that_leaves_causes_a_rebalance_at_once() {
    let mut bench = Bench::new();
    let (first, second) = bench.settled_pair();
    let members = vec![LeavingMember { member: second.clone(), instance: None }];
    let caller = bench.ask(2, Request::LeaveGroup(LeaveGroupRequest { group: GROUP.into(), members }));
    let Response::LeaveGroup(answer) = bench.answered(caller) else {
        panic!("expected a LeaveGroup response")
    };
    assert_eq!(answer.members[0].1, None);
    assert_eq!(bench.beats(2, 2, &second), Some(ErrorCode::UnknownMemberId));
    assert_eq!(bench.beats(1, 2, &first), Some(ErrorCode::RebalanceInProgress));
    let caller = bench.rejoins(1, &first);
    assert_eq!(bench.joined(caller).members.len(), 1);
}

#[test]
fn an_unused_member_id_delays_a_rebalance_only_until_it_expires() {
    let mut bench = Bench::new();
    let first = bench.settled();
    let request = bench.join_request(2, &MemberId::default(), None);
    let caller = bench.ask(2, Request::JoinGroup(request));
    assert_eq!(bench.joined(caller).error, Some(ErrorCode::MemberIdRequired));
    let again = bench.rejoins(1, &first);
    assert_eq!(bench.answer(again), None, "the unused member id may still join");
    bench.pass(10_000);
    assert_eq!(bench.joined(again).members.len(), 1);
}

#[test]
fn a_member_without_a_common_assignor_is_refused() {
    let mut bench = Bench::new();
    let _ = bench.settled();
    let mut request = bench.join_request(2, &MemberId::default(), None);
    request.protocols[0].name = "roundrobin".into();
    let caller = bench.ask(2, Request::JoinGroup(request));
    assert_eq!(bench.joined(caller).error, Some(ErrorCode::InconsistentGroupProtocol));
}

/// Kafka: `ClassicGroup.selectProtocol` takes the first of the best ones in a `HashMap`.
#[test]
fn the_order_of_kafkas_hash_table_decides_between_assignors_with_equal_votes() {
    let mut bench = Bench::new();
    let protocol = |name: &str| GroupProtocol { name: name.into(), metadata: subscription() };
    let mut joins = |nth, member: &MemberId, names: [&str; 2]| {
        let mut request = bench.join_request(nth, member, None);
        (request.protocols, request.id_first) = (names.map(protocol).to_vec(), false);
        bench.ask(nth, Request::JoinGroup(request))
    };
    let alone = joins(1, &MemberId::default(), ["range", "sticky"]);
    let other = joins(2, &MemberId::default(), ["sticky", "range"]);
    let first = bench.joined(alone);
    assert_eq!(first.protocol.as_deref(), Some("range"));
    let mut request = bench.join_request(1, &first.member, None);
    request.protocols = ["range", "sticky"].map(protocol).to_vec();
    let again = bench.ask(1, Request::JoinGroup(request));
    for caller in [other, again] {
        assert_eq!(bench.joined(caller).protocol.as_deref(), Some("sticky"));
    }
}

/// Kafka: `ClassicGroup.updateMember` forgets the former request.
#[test]
fn a_waiting_request_gets_no_response_if_the_member_joins_again() {
    let mut bench = Bench::new();
    let (first, second) = bench.settled_pair();
    let former = bench.rejoins(1, &first);
    let latter = bench.rejoins(1, &first);
    assert_eq!(bench.answer(former), None);
    let other = bench.rejoins(2, &second);
    assert_eq!(bench.joined(latter).generation, bench.joined(other).generation);
    assert_eq!(bench.answer(former), None);
}

#[test]
fn offsets_of_an_empty_group_expire() {
    let retention = BrokerConfig { offsets_retention_minutes: 1, ..config() };
    let mut bench = Bench::of(&retention);
    let member = bench.settled();
    let caller = bench.commits(1, 1, &member, 10);
    assert_eq!(bench.committed(caller), None);
    for _ in 0..200 {
        bench.pass(4_000);
        assert_eq!(bench.beats(1, 1, &member), None);
    }
    assert_eq!(bench.fetched(), Some(10), "offsets of a group with members do not expire");
    bench.pass(1_200_000);
    assert_eq!(bench.fetched(), None);
    assert!(bench.events.iter().any(|event| event.kind() == EventKind::OffsetForgotten));
    assert_eq!(bench.coordinator.describe(&GROUP.into()).state, "Dead");
}

#[test]
fn only_unused_offsets_and_groups_can_be_deleted() {
    let mut bench = Bench::new();
    let member = bench.settled();
    let caller = bench.commits(1, 1, &member, 10);
    assert_eq!(bench.committed(caller), None);
    let request = OffsetDeleteRequest { group: GROUP.into(), partitions: vec![orders(0)] };
    let caller = bench.ask(9, Request::OffsetDelete(request.clone()));
    let Response::OffsetDelete(answer) = bench.answered(caller) else {
        panic!("expected an OffsetDelete response")
    };
    assert_eq!(answer.partitions[0].1, Some(ErrorCode::GroupSubscribedToTopic));
    let caller =
        Caller { node: NodeId::client(9), connection: ConnectionId(9), correlation: CorrelationId(999) };
    bench.act(|it, cx| it.delete_group(caller, &GROUP.into(), cx));
    let Response::DeleteGroups(answer) = bench.answered(caller) else {
        panic!("expected a DeleteGroups response")
    };
    assert_eq!(answer.groups[0].1, Some(ErrorCode::NonEmptyGroup));

    bench.pass(20_000);
    let asked = bench.ask(9, Request::OffsetDelete(request));
    let Response::OffsetDelete(answer) = bench.answered(asked) else {
        panic!("expected an OffsetDelete response")
    };
    assert_eq!((answer.error, answer.partitions[0].1, bench.fetched()), (None, None, None));
    bench.act(|it, cx| it.delete_group(caller, &GROUP.into(), cx));
    let Response::DeleteGroups(answer) = bench.answered(caller) else {
        panic!("expected a DeleteGroups response")
    };
    assert_eq!(answer.groups[0].1, None);
    assert_eq!(bench.coordinator.list(), Ok(vec![]));
}

#[test]
fn an_invalid_request_is_refused_and_writes_nothing() {
    let mut bench = Bench::new();
    let member = bench.settled();
    let before = bench.log.records.len();
    let mut request = bench.join_request(2, &MemberId::default(), None);
    request.session_timeout = Duration::from_millis(1);
    let caller = bench.ask(2, Request::JoinGroup(request));
    assert_eq!(bench.joined(caller).error, Some(ErrorCode::InvalidSessionTimeout));
    let long = "x".repeat(5_000);
    let offsets = vec![
        (orders(0), CommittedOffset { offset: Offset(1), epoch: None, metadata: long.as_str().into() }),
        (orders(9), CommittedOffset { offset: Offset(1), epoch: None, metadata: "".into() }),
    ];
    let request = OffsetCommitRequest {
        group: GROUP.into(),
        generation: 1,
        member,
        instance: None,
        offsets,
        retention: None,
        knows_member_epochs: true,
    };
    let caller = bench.ask(1, Request::OffsetCommit(request));
    let Response::OffsetCommit(answer) = bench.answered(caller) else {
        panic!("expected an OffsetCommit response")
    };
    assert_eq!(answer.partitions[0].1, Some(ErrorCode::OffsetMetadataTooLarge));
    assert_eq!(answer.partitions[1].1, Some(ErrorCode::UnknownTopicOrPartition));
    assert_eq!(bench.log.records.len(), before);
}

#[cfg(feature = "museum")]
#[test]
fn a_static_member_that_restarts_before_the_assignment_causes_another_generation() {
    for (bug, begins) in [(None, true), (Some(Bug::StaticJoinDuringCompletingGetsEmpty), false)] {
        let mut bench = Bench::with(bug);
        let request = bench.join_request(1, &MemberId::default(), Some("till"));
        let caller = bench.ask(1, Request::JoinGroup(request.clone()));
        assert_eq!(bench.joined(caller).generation, 1);
        // The next process joins before the first one has sent SyncGroup.
        let caller = bench.ask(1, Request::JoinGroup(request));
        let answer = bench.joined(caller);
        assert_eq!(answer.generation == 2, begins, "{answer:?}");
    }
}

#[cfg(feature = "museum")]
#[test]
fn an_offset_without_an_expiry_time_survives_a_failover() {
    for (bug, kept) in [(None, Some(7)), (Some(Bug::DefaultExpireTimestampLoadedAsReal), None)] {
        let mut bench = Bench::with(bug);
        // Offsets of a topic to which members are subscribed never expire, so this group has none.
        let caller = bench.commits(1, -1, &MemberId::default(), 7);
        assert_eq!(bench.committed(caller), None);
        bench.moves();
        assert_eq!(bench.fetched(), Some(7));
        bench.act(|it, cx| it.expire_offsets(cx));
        assert_eq!(bench.fetched(), kept);
    }
}

#[cfg(feature = "museum")]
#[test]
fn a_refused_partition_leaves_no_other_partition_pending() {
    for (bug, told) in
        [(None, Ok(Some(7))), (Some(Bug::PendingCommitLeak), Err(ErrorCode::UnstableOffsetCommit))]
    {
        let mut bench = Bench::with(bug);
        let at = |offset| CommittedOffset { offset: Offset(offset), epoch: None, metadata: "".into() };
        let request = OffsetCommitRequest {
            group: GROUP.into(),
            generation: -1,
            member: MemberId::default(),
            instance: None,
            // Partition 9 does not exist.
            offsets: vec![(orders(9), at(3)), (orders(0), at(7))],
            retention: None,
            knows_member_epochs: true,
        };
        bench.ask(1, Request::OffsetCommit(request));
        let partitions = Some(vec![orders(0)]);
        let wanted = GroupOffsetFetch { group: GROUP.into(), member: None, epoch: -1, partitions };
        let answer = bench.coordinator.fetch(&wanted, &bench.image).partitions[0].1.clone();
        assert_eq!(answer.map(|it| it.map(|it| it.offset.0)), told);
    }
}

#[cfg(feature = "museum")]
#[test]
fn heartbeats_do_not_save_a_member_that_never_sends_sync_group() {
    for (bug, waits) in [(None, false), (Some(Bug::NoSyncTimeout), true)] {
        let mut bench = Bench::with(bug);
        let (member, caller) = bench.joins(1);
        assert_eq!(bench.joined(caller).generation, 1);
        for _ in 0..13 {
            bench.pass(5_000);
            bench.beats(1, 1, &member);
        }
        let state = bench.coordinator.describe(&GROUP.into()).state;
        assert_eq!(state == "CompletingRebalance", waits, "{state}");
    }
}
