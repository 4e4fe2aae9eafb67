//! Group requests and responses, and the fields that each version has.

use super::*;

fn join() -> JoinGroupRequest {
    sample::<api::JoinGroup>().0
}

fn sync() -> SyncGroupRequest {
    sample::<api::SyncGroup>().0
}

/// A heartbeat with every field set.
fn beat() -> ConsumerGroupHeartbeatRequest {
    sample::<api::ConsumerGroupHeartbeat>().0
}

/// The request as the node gets it after it was written in `version`, and its call.
fn received(request: &Request, version: i16) -> (Box<Call>, Request) {
    let asking = &mut FetchSession::default();
    let (frame, _) =
        write_request(B1, 70, request, Some(version), asking, &book()).expect("the request can be encoded");
    let requested = read_request(body(&frame), Listener::Broker, &mut FetchSession::default(), &book());
    let Ok(ReceivedRequest::Node { call, request, .. }) = requested else {
        panic!("the request must be decoded for the node: {requested:?}")
    };
    (call, request)
}

fn join_received_in(request: &JoinGroupRequest, version: i16) -> JoinGroupRequest {
    let (_, Request::JoinGroup(received)) = received(&Request::JoinGroup(request.clone()), version) else {
        panic!("expected a JoinGroup request");
    };
    received
}

#[test]
fn fields_of_join_group_depend_on_the_version() {
    let reported = |version| {
        let received = join_received_in(&join(), version);
        (
            received.rebalance_timeout,
            received.id_first,
            received.instance.is_some(),
            received.may_skip_assignment,
        )
    };
    assert_eq!(reported(0), (MS(45_000), false, false, false));
    assert_eq!(reported(3), (MS(300_000), false, false, false));
    assert_eq!(reported(4), (MS(300_000), true, false, false));
    assert_eq!(reported(5), (MS(300_000), true, true, false));
    assert_eq!(reported(9), (MS(300_000), true, true, true));
}

#[test]
fn a_joining_member_has_the_client_id_of_the_header() {
    let request = JoinGroupRequest { client: "billing".into(), ..join() };
    assert_eq!(join_received_in(&request, 9), request);
    // No client id, and a message of version 0 with empty fields.
    let frame = Bytes::from_static(&[
        0, 11, 0, 0, 0, 0, 0, 5, 0xff, 0xff, 0, 1, b'g', 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 0,
    ]);
    let requested = read_request(frame, Listener::Broker, &mut FetchSession::default(), &book());
    let Ok(ReceivedRequest::Node { request: Request::JoinGroup(read), .. }) = requested else {
        panic!("the broker must read a JoinGroup request: {requested:?}")
    };
    assert_eq!((&*read.client, read.session_timeout, read.rebalance_timeout), ("", MS(9), MS(9)));
}

#[test]
fn a_refused_join_has_no_protocol() {
    let refused = JoinGroupResponse::refused(ErrorCode::MemberIdRequired, "m1".into());
    let reported = |version| api::JoinGroup::write_response(&refused, &Call::new(11, version, 1), &book());
    assert_eq!(
        (reported(6).error_code, reported(6).generation_id, reported(6).member_id.as_str()),
        (79, -1, "m1")
    );
    assert_eq!(reported(6).protocol_name.as_ref().map(|name| name.as_str()), Some(""));
    assert_eq!((reported(7).protocol_type, reported(7).protocol_name), (None, None));
}

#[test]
fn sync_group_needs_the_protocol_since_version_5() {
    let request = Request::SyncGroup(SyncGroupRequest { protocol: None, ..sync() });
    let (_, Request::SyncGroup(_)) = received(&request, 4) else {
        panic!("version 4 must accept a SyncGroup request without a protocol")
    };
    let asking = &mut FetchSession::default();
    let (frame, mut call) =
        write_request(B1, 1, &request, Some(5), asking, &book()).expect("the request can be encoded");
    let requested = read_request(body(&frame), Listener::Broker, &mut FetchSession::default(), &book());
    let Ok(ReceivedRequest::Answer(frame)) = requested else {
        panic!("the broker must answer the request itself: {requested:?}")
    };
    let answer = read_response(&mut call, body(&frame), asking).expect("the response can be decoded");
    let refused = SyncGroupResponse::refused(ErrorCode::InconsistentGroupProtocol);
    assert_eq!(answer, Response::SyncGroup(refused));
}

#[test]
fn old_versions_of_leave_group_have_one_member() {
    let request = Request::LeaveGroup(LeaveGroupRequest {
        group: "g".into(),
        members: vec![leaving("m1", Some("i1")), leaving("m2", None)],
    });
    let (call, Request::LeaveGroup(received)) = received(&request, 2) else {
        panic!("expected a LeaveGroup request")
    };
    assert_eq!(received.members, [leaving("m1", None)]);
    let members = vec![(leaving("m1", None), Some(ErrorCode::UnknownMemberId))];
    let reported =
        api::LeaveGroup::write_response(&LeaveGroupResponse { error: None, members }, &call, &book());
    assert_eq!((reported.error_code, reported.members.len()), (25, 0));
}

#[test]
fn a_coordinator_is_reported_with_its_address() {
    let coordinators = vec![("g".into(), Ok(B1)), ("h".into(), Err(ErrorCode::CoordinatorNotAvailable))];
    let response = FindCoordinatorResponse { coordinators };
    let reported = api::FindCoordinator::write_response(&response, &Call::new(10, 4, 1), &book());
    let each: Vec<_> = reported
        .coordinators
        .iter()
        .map(|it| (it.key.as_str(), it.node_id, it.host.as_str(), it.port, it.error_code))
        .collect();
    assert_eq!(each, [("g", 1, "127.0.0.1", 9092, 0), ("h", -1, "", -1, 15)]);
    let reported = api::FindCoordinator::write_response(&response, &Call::new(10, 3, 1), &book());
    assert_eq!(reported.coordinators, []);
    assert_eq!(
        (reported.node_id, reported.host.as_str(), reported.port, reported.error_code),
        (1, "127.0.0.1", 9092, 0)
    );
    assert_eq!(reported.error_message.as_ref().map(|text| text.as_str()), Some("NONE"), "as in Kafka");
}

#[test]
fn an_old_version_finds_no_share_coordinator() {
    // Version 3: an empty list of tags, a compact string, the type, another empty list.
    let old = [0, 10, 0, 3, 0, 0, 0, 5, 0xff, 0xff, 0, 2, b'g', 2, 0];
    // Version 5: an empty list of tags, the type, one compact string, another empty list.
    let new = [0, 10, 0, 5, 0, 0, 0, 5, 0xff, 0xff, 0, 2, 2, 2, b'g', 0];
    for (frame, version) in [(Bytes::copy_from_slice(&old), 3), (Bytes::copy_from_slice(&new), 5)] {
        let requested = read_request(frame, Listener::Broker, &mut FetchSession::default(), &book());
        let Ok(ReceivedRequest::Answer(frame)) = requested else {
            panic!("the broker must answer the request itself: {version}: {requested:?}")
        };
        let mut call = Call::new(10, version, 5);
        let read = read_response(&mut call, body(&frame), &mut FetchSession::default());
        let Ok(Response::FindCoordinator(read)) = read else {
            panic!("expected a FindCoordinator response: {version}: {read:?}")
        };
        let found: Vec<_> = read.coordinators.into_iter().map(|(_, found)| found).collect();
        assert_eq!(found, [Err(ErrorCode::InvalidRequest)], "{version}");
    }
}

#[test]
fn a_missing_commit_is_not_an_error() {
    let group = GroupOffsets { group: "g".into(), error: None, partitions: vec![(at("a", 1), Ok(None))] };
    let response = OffsetFetchResponse { groups: vec![group] };
    let reported = api::OffsetFetch::write_response(&response, &Call::new(9, 7, 1), &book());
    let it = &reported.topics[0].partitions[0];
    let metadata = it.metadata.as_ref().map(|text| text.as_str());
    assert_eq!((it.committed_offset, it.committed_leader_epoch, it.error_code), (-1, -1, 0));
    assert_eq!((metadata, reported.error_code), (Some(""), 0));
}

#[test]
fn version_1_of_offset_fetch_reports_a_group_error_for_each_partition() {
    let request = Request::OffsetFetch(OffsetFetchRequest {
        groups: vec![GroupOffsetFetch { partitions: Some(vec![at("a", 0), at("b", 3)]), ..wanted("g") }],
        require_stable: false,
    });
    let error = Some(ErrorCode::NotCoordinator);
    let group = GroupOffsets { group: "g".into(), error, partitions: Vec::new() };
    let response = OffsetFetchResponse { groups: vec![group] };
    let reported =
        |version| api::OffsetFetch::write_response(&response, &received(&request, version).0, &book());
    let old = reported(1);
    let each: Vec<_> = old.topics.iter().flat_map(|topic| &topic.partitions).collect();
    let each: Vec<_> =
        each.iter().map(|it| (it.partition_index, it.committed_offset, it.error_code)).collect();
    assert_eq!(each, [(0, -1, 16), (3, -1, 16)]);
    assert_eq!((reported(2).topics.len(), reported(2).error_code), (0, 16));
}

#[test]
fn null_topics_mean_all_topics() {
    let request =
        Request::OffsetFetch(OffsetFetchRequest { groups: vec![wanted("g")], require_stable: true });
    for version in 7..=9 {
        assert_eq!(received(&request, version).1, request);
    }
}

#[test]
fn a_negative_offset_and_the_retention_of_old_clients_are_kept() {
    let request = |knows_member_epochs, retention| OffsetCommitRequest {
        group: "g".into(),
        generation: NO_GENERATION,
        member: MemberId::default(),
        instance: None,
        offsets: vec![(at("a", 0), CommittedOffset { epoch: None, ..committed(u64::MAX) })],
        retention,
        knows_member_epochs,
    };
    assert!(request(true, None).offsets[0].1.is_negative());
    for (version, knows_member_epochs, retention) in
        [(9, true, None), (8, false, None), (4, false, Some(MS(7_000))), (2, false, Some(MS(0)))]
    {
        let request = Request::OffsetCommit(request(knows_member_epochs, retention));
        assert_eq!(received(&request, version).1, request, "version {version}");
    }
}

#[test]
fn an_unknown_group_is_dead_and_since_version_6_an_error() {
    let response = DescribeGroupsResponse { groups: vec![described("h", "Dead")] };
    let reported = |version| {
        let reported = api::DescribeGroups::write_response(&response, &Call::new(15, version, 1), &book());
        let group = &reported.groups[0];
        assert_eq!((group.group_state.as_str(), group.authorized_operations), ("Dead", i32::MIN));
        (group.error_code, group.error_message.as_ref().map(|text| text.as_str().to_owned()))
    };
    assert_eq!(reported(5), (0, None));
    assert_eq!(reported(6), (69, Some("Group h not found.".to_owned())));
}

#[test]
fn internal_topics_are_marked() {
    let topic = |name: &str| TopicMetadata { name: Some(name.into()), ..topic_metadata() };
    let topics: Vec<_> = ["__consumer_offsets", "a"].map(topic).into();
    let response =
        MetadataResponse { brokers: set(&[1]), topics: topics.clone(), ..MetadataResponse::empty() };
    let reported = api::Metadata::write_response(&response, &Call::new(3, 12, 1), &book());
    assert_eq!(reported.topics.iter().map(|topic| topic.is_internal).collect::<Vec<_>>(), [true, false]);
    let eligible = vec![(set(&[]), set(&[]))];
    let describe = |metadata| TopicDescription { metadata, eligible: eligible.clone() };
    let response = DescribeTopicPartitionsResponse { topics: topics.into_iter().map(describe).collect() };
    let reported = api::DescribeTopicPartitions::write_response(&response, &Call::new(75, 0, 1), &book());
    assert_eq!(reported.topics.iter().map(|topic| topic.is_internal).collect::<Vec<_>>(), [true, false]);
}

/// A heartbeat as the node gets it after it was written in the newest version, and its call.
fn heartbeat_received(request: ConsumerGroupHeartbeatRequest) -> (Box<Call>, ConsumerGroupHeartbeatRequest) {
    let (call, received) = received(&Request::ConsumerGroupHeartbeat(request), 1);
    let Request::ConsumerGroupHeartbeat(received) = received else {
        panic!("expected a ConsumerGroupHeartbeat request")
    };
    (call, received)
}

#[test]
fn null_fields_of_a_heartbeat_differ_from_empty_ones() {
    let nothing_new = ConsumerGroupHeartbeatRequest {
        instance: None,
        rack: None,
        rebalance_timeout: None,
        topics: None,
        pattern: None,
        assignor: None,
        owned: None,
        ..beat()
    };
    assert_eq!(heartbeat_received(nothing_new.clone()).1, nothing_new);
    let nothing_at_all = ConsumerGroupHeartbeatRequest {
        rebalance_timeout: Some(MS(0)),
        topics: Some(Vec::new()),
        pattern: Some("".into()),
        owned: Some(Vec::new()),
        ..nothing_new
    };
    assert_eq!(heartbeat_received(nothing_at_all.clone()).1, nothing_at_all);
    let reported = |assignment| {
        let response = ConsumerGroupHeartbeatResponse {
            error: None,
            member: Some("m1".into()),
            epoch: 5,
            interval: MS(5_000),
            assignment,
        };
        let reported = api::ConsumerGroupHeartbeat::write_response(&response, &Call::new(68, 1, 1), &book());
        reported.assignment.map(|assignment| assignment.topic_partitions.len())
    };
    assert_eq!((reported(None), reported(Some(Vec::new()))), (None, Some(0)));
}

#[test]
fn a_heartbeat_without_member_id_is_refused_since_version_1() {
    let nameless = ConsumerGroupHeartbeatRequest { member: MemberId::default(), epoch: 0, ..beat() };
    let (_, Request::ConsumerGroupHeartbeat(read)) =
        received(&Request::ConsumerGroupHeartbeat(nameless.clone()), 0)
    else {
        panic!("expected a ConsumerGroupHeartbeat request");
    };
    assert_eq!((read.member.as_str(), read.pattern), ("", None));
    let asking = &mut FetchSession::default();
    let request = Request::ConsumerGroupHeartbeat(nameless);
    let (frame, mut call) =
        write_request(B1, 1, &request, Some(1), asking, &book()).expect("the request can be encoded");
    let requested = read_request(body(&frame), Listener::Broker, &mut FetchSession::default(), &book());
    let Ok(ReceivedRequest::Answer(frame)) = requested else {
        panic!("the broker must answer the request itself: {requested:?}")
    };
    let answer = read_response(&mut call, body(&frame), asking).expect("the response can be decoded");
    let refused = ConsumerGroupHeartbeatResponse::refused(ErrorCode::InvalidRequest);
    assert_eq!(answer, Response::ConsumerGroupHeartbeat(refused));
}

#[test]
fn topic_ids_of_another_cluster_are_written_back_unchanged() {
    use kacrab_protocol::{
        KafkaUuid,
        generated::consumer_group_heartbeat_request::{ConsumerGroupHeartbeatRequestData, TopicPartitions},
    };
    let foreign = KafkaUuid::from_parts(7, 9);
    let owned = TopicPartitions { topic_id: foreign, partitions: vec![-1, 3], ..Default::default() };
    let data = ConsumerGroupHeartbeatRequestData {
        member_id: crate::convert::string("m1"),
        rebalance_timeout_ms: -2,
        topic_partitions: Some(vec![owned]),
        ..Default::default()
    };
    let mut call = Call::new(68, 1, 1);
    let read = read::<api::ConsumerGroupHeartbeat>(Listener::Broker, data.clone(), &mut call);
    let read = read.expect("the request's topic has a name");
    let owned = read.owned.clone().unwrap_or_default();
    // No topic of this cluster has this id, and no partition this number.
    assert_eq!(owned, [(TopicId(u64::MAX), vec![u32::MAX, 3])]);
    assert_eq!((read.rebalance_timeout, &*read.client), (None, ""));
    let again = api::ConsumerGroupHeartbeat::write_request(&read, &mut call, &book());
    assert_eq!(again.topic_partitions, data.topic_partitions);
}

#[test]
fn a_member_reads_its_assignment_only_when_it_knows_the_cluster() {
    use crate::topic_ids::{TopicIds, cluster_id_of};
    let (server, client) = (ClusterBook { cluster: cluster_id_of("far"), ..book() }, book());
    let assignment = Some(vec![(TopicId(9), vec![0])]);
    let response = ConsumerGroupHeartbeatResponse { assignment, ..sample::<api::ConsumerGroupHeartbeat>().1 };
    let response = Response::ConsumerGroupHeartbeat(response);
    let frame = write_response(&Call::new(68, 1, 1).within(&server), &response, &server).expect("a frame");
    let sent = Call::new(68, 1, 1).within(&client);
    let read = || read_response(&mut sent.clone(), body(&frame), &mut FetchSession::default());
    let again = ConsumerGroupHeartbeatResponse::refused(ErrorCode::CoordinatorLoadInProgress);
    assert_eq!(read().ok(), Some(Response::ConsumerGroupHeartbeat(again)));
    // The first Metadata response comes while the heartbeat is in flight.
    client.learned.set(TopicIds::of_cluster(&server.cluster));
    assert_eq!(read().ok(), Some(response));
}

#[test]
fn the_member_type_is_described_since_version_1() {
    let group = ConsumerGroupDescription { members: vec![consumer_member()], ..consumer_group("g", None) };
    let response = Response::ConsumerGroupDescribe(ConsumerGroupDescribeResponse { groups: vec![group] });
    let classic = |version| {
        let mut call = Call::new(69, version, 1);
        let frame = write_response(&call, &response, &book()).expect("the response can be encoded");
        let read = read_response(&mut call, body(&frame), &mut FetchSession::default());
        let Ok(Response::ConsumerGroupDescribe(read)) = read else {
            panic!("the client must read a ConsumerGroupDescribe response: {read:?}")
        };
        read.groups[0].members[0].classic
    };
    assert_eq!((classic(0), classic(1)), (false, true));
}

#[test]
fn a_classic_group_is_reported_as_no_consumer_group() {
    let groups = vec![consumer_group("h", Some(ErrorCode::GroupIdNotFound))];
    let response = ConsumerGroupDescribeResponse { groups };
    let reported = api::ConsumerGroupDescribe::write_response(&response, &Call::new(69, 1, 1), &book());
    let group = &reported.groups[0];
    let message = group.error_message.as_ref().map(|text| text.as_str());
    assert_eq!((group.error_code, message), (69, Some("Group h is not a consumer group.")));
    assert_eq!(group.authorized_operations, i32::MIN);
}
