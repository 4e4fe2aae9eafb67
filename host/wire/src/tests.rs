//! Every API is written and read back in every version, and malformed frames do no harm.

use std::collections::BTreeMap;

use bytes::{Bytes, BytesMut};
use proptest::prelude::*;
use trial_model::protocol::{ApiKey, Request, Response, api};

use super::*;
use crate::{
    api::{APIS, Caller, Codec, Instead, RequestOf, ResponseOf},
    entry::Entry,
};

mod configs;
mod groups;
mod legacy;
mod refusal;
pub(crate) mod samples;
mod transactions;

use samples::*;

pub(crate) fn book() -> ClusterBook {
    let endpoint = |port| Endpoint { host: "127.0.0.1".into(), port };
    let endpoints = [(NodeId::broker(1), endpoint(9092)), (NodeId::controller(1), endpoint(9093))];
    let names = TopicNames::default();
    names.set([(TopicId(9), "a".into()), (TopicId(10), "b".into())]);
    ClusterBook {
        cluster: "lab".into(),
        endpoints: BTreeMap::from(endpoints),
        racks: BTreeMap::new(),
        names,
        log_dir: "/data".into(),
        eligible_leader_replicas: true,
        learned: LearnedTopicIds::default(),
    }
}

/// Reads a request of one API. Fails with the response if the node is not asked.
pub(crate) fn read<C: Codec>(
    listener: Listener,
    data: C::RequestData,
    call: &mut Call,
) -> Result<RequestOf<C>, C::ResponseData> {
    let (mut session, book) = (FetchSession::default(), book());
    let caller = Caller { listener, client: None, session: &mut session, book: &book };
    C::read_request(data, call, caller).map_err(|instead| match instead {
        Instead::Answer(response) => response,
        Instead::Close(error) => panic!("the request cannot be read: {error}"),
    })
}

/// The listener that supports an API, and the accepted versions.
fn listener_of(api: &Entry) -> (Listener, SupportedApi) {
    let listeners = [Listener::Broker, Listener::Controller];
    let found = listeners.into_iter().find_map(|listener| Some((listener, api.supported(listener)?)));
    found.expect("some listener supports every API")
}

/// The samples of an API that lose nothing in a version. If there are none, the last one, and `false`.
fn samples_for(api: &Entry, version: i16) -> (Vec<(Request, Response)>, bool) {
    let all = (api.samples)();
    let carried = all.iter().filter(|(request, _)| (api.carrying)(request).contains(&version));
    let carried: Vec<_> = carried.cloned().collect();
    match carried.is_empty() {
        true => (all.last().cloned().into_iter().collect(), false),
        false => (carried, true),
    }
}

/// The first sample of an API, in which every field is set.
fn sample<C: Codec>() -> (RequestOf<C>, ResponseOf<C>) {
    C::samples().swap_remove(0)
}

fn samples() -> Vec<(Request, Response)> {
    APIS.iter().flat_map(|api| (api.samples)()).collect()
}

fn body(frame: &Bytes) -> Bytes {
    let size = u32::from_be_bytes(*frame.first_chunk().expect("a frame begins with its size"));
    assert_eq!(size as usize, frame.len() - SIZE_BYTES);
    frame.slice(SIZE_BYTES..)
}

#[test]
fn every_api_of_the_model_has_samples() {
    for api in ApiKey::ALL.iter().filter(|api| api.has_frames()) {
        let entry = entry::find(api.code()).expect("the list has every API of the model");
        assert!(!(entry.samples)().is_empty(), "{} has no samples", api.name());
    }
}

#[test]
fn requests_and_responses_are_read_as_written_in_every_version() {
    let mut wrong = Vec::new();
    for api in APIS {
        let (listener, supported) = listener_of(api);
        for version in supported.min..=supported.max {
            let (samples, are_carried) = samples_for(api, version);
            for sample in samples {
                let api = sample.0.api();
                let is_exact = are_carried || version == supported.max;
                let found = read_as_written(listener, version, sample, is_exact);
                wrong.extend(found.err().map(|why| format!("{api:?} {version}: {why}")));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Writes and reads a request and its response. What was read is written to the same frame again. If `is_exact`, it is
/// also equal. Returns what is wrong.
fn read_as_written(
    listener: Listener,
    version: i16,
    (request, response): (Request, Response),
    is_exact: bool,
) -> Result<(), String> {
    let (book, mut asking) = (book(), FetchSession::default());
    let (frame, mut call) = write_request(B1, 70, &request, Some(version), &mut asking, &book)
        .map_err(|e| format!("the request cannot be written: {e}"))?;
    let requested = read_request(body(&frame), listener, &mut FetchSession::default(), &book);
    let Ok(ReceivedRequest::Node { call: requested, from: Some(B1), request: read }) = requested else {
        return Err(format!("the request cannot be read: {requested:?}"));
    };
    let again = write_request(B1, 70, &read, Some(version), &mut FetchSession::default(), &book);
    if !again.is_ok_and(|(again, _)| again == frame) || is_exact && read != request {
        return Err(format!("the request is read as {read:?}\nin place of {request:?}"));
    }
    let frame = write_response(&requested, &response, &book)
        .map_err(|e| format!("the response cannot be written: {e}"))?;
    let read = read_response(&mut call, body(&frame), &mut asking)
        .map_err(|e| format!("the response cannot be read: {e}"))?;
    let again = write_response(&requested, &read, &book);
    if again != Ok(frame) || is_exact && read != response {
        return Err(format!("the response is read as {read:?}\nin place of {response:?}"));
    }
    Ok(())
}

/// Version 0 has no error for the whole request: each partition reports it.
#[test]
fn an_error_of_a_whole_election_is_reported_for_each_partition() {
    let book = book();
    for (version, reported) in [(0, (None, 2)), (1, (Some(ErrorCode::NotController), 0))] {
        let partitions = Some(vec![orders(0), orders(2)]);
        let request = ElectLeadersRequest { kind: ElectionKind::Preferred, partitions, timeout: MS(9) };
        let request = Request::ElectLeaders(request);
        let (frame, mut call) =
            write_request(B1, 1, &request, Some(version), &mut FetchSession::default(), &book)
                .expect("the request can be encoded");
        let requested = read_request(body(&frame), Listener::Broker, &mut FetchSession::default(), &book);
        let Ok(ReceivedRequest::Node { call: requested, request: read, .. }) = requested else {
            panic!("the request must be decoded for the node: {requested:?}")
        };
        assert_eq!(read, request);
        let refused = ElectLeadersResponse { error: Some(ErrorCode::NotController), partitions: Vec::new() };
        let frame = write_response(&requested, &Response::ElectLeaders(refused), &book)
            .expect("the response can be encoded");
        let read = read_response(&mut call, body(&frame), &mut FetchSession::default());
        let Ok(Response::ElectLeaders(read)) = read else {
            panic!("the client must read an ElectLeaders response: {read:?}")
        };
        assert_eq!((read.error, read.partitions.len()), reported);
        assert!(read.partitions.iter().all(|(_, result)| *result == Err(ErrorCode::NotController)));
    }
}

#[test]
fn an_unknown_election_type_is_refused() {
    use kacrab_protocol::generated::elect_leaders_response::ElectLeadersResponseData;
    // ElectLeaders 1 of kind 7, of all partitions, within 9 ms.
    let frame =
        Bytes::from_static(&[0, 43, 0, 1, 0, 0, 0, 5, 0xff, 0xff, 7, 0xff, 0xff, 0xff, 0xff, 0, 0, 0, 9]);
    let requested = read_request(frame, Listener::Broker, &mut FetchSession::default(), &book());
    let Ok(ReceivedRequest::Answer(answer)) = requested else {
        panic!("the broker must answer the request itself: {requested:?}")
    };
    let read =
        ElectLeadersResponseData::read(&mut answer.slice(8..), 1).expect("the response can be decoded");
    assert_eq!((read.error_code, read.replica_election_results.len()), (42, 0));
}

#[test]
fn an_unknown_version_of_api_versions_is_answered_in_version_0() {
    let frame = Bytes::from_static(&[0, 18, 0, 99, 0, 0, 0, 5, 0xff, 0xff]);
    let requested = read_request(frame, Listener::Broker, &mut FetchSession::default(), &book());
    let Ok(ReceivedRequest::Answer(answer)) = requested else {
        panic!("the broker must answer the request itself: {requested:?}")
    };
    // The correlation id, UNSUPPORTED_VERSION, and one API: 18, from version 0 to 4.
    assert_eq!(answer[4..], [0, 0, 0, 5, 0, 35, 0, 0, 0, 1, 0, 18, 0, 0, 0, 4]);
}

#[test]
fn features_are_listed_in_versions_that_can_parse_them() {
    use kacrab_protocol::generated::api_versions_response::ApiVersionsResponseData;
    let reported = |version: i16, level: TransactionVersion| {
        let told = ApiVersionsResponse {
            levels: Default::default(),
            release: Default::default(),
            epoch: Some(Offset(12)),
            transaction_version: level,
        };
        let call = Call::new(api::ApiVersions::KEY, version, 5);
        let message = api::ApiVersions::write_response(&told, &call, &book());
        let mut bytes = BytesMut::new();
        message.write(&mut bytes, version).expect("the response can be encoded");
        let read =
            ApiVersionsResponseData::read(&mut bytes.freeze(), version).expect("the response can be decoded");
        let may_be: Vec<_> =
            read.supported_features.iter().map(|it| (it.min_version, it.max_version)).collect();
        let is: Vec<_> = read
            .finalized_features
            .iter()
            .map(|it| (it.name.as_str().to_owned(), it.max_version_level))
            .collect();
        (may_be, is, read.finalized_features_epoch)
    };
    let is = [
        ("eligible.leader.replicas.version", 1),
        ("group.version", 1),
        ("metadata.version", 30),
        ("share.version", 1),
        ("streams.version", 1),
        ("transaction.version", 2),
    ];
    let is: Vec<_> = is.into_iter().map(|(name, level)| (name.to_owned(), level)).collect();
    let v2 = TransactionVersion::V2;
    assert_eq!(reported(2, v2), (vec![], vec![], -1));
    assert_eq!(reported(3, v2), (vec![(7, 30)], is.clone(), 12));
    assert_eq!(
        reported(4, v2),
        (vec![(0, 1), (0, 1), (0, 1), (7, 30), (0, 1), (0, 1), (0, 2)], is.clone(), 12)
    );
    // A feature of level 0 is left out.
    assert_eq!(reported(4, TransactionVersion::V0).1, is[..5]);
}

#[test]
fn unsupported_apis_and_versions_are_refused() {
    let read = |frame: &'static [u8], listener| {
        read_request(Bytes::from_static(frame), listener, &mut FetchSession::default(), &book()).err()
    };
    let vote = &[0, 52, 0, 0, 0, 0, 0, 5, 0xff, 0xff];
    assert_eq!(read(vote, Listener::Broker), Some(FrameError::UnknownApi { key: 52 }));
    assert_eq!(read(vote, Listener::Controller), Some(FrameError::Malformed));
    let old_produce = &[0, 0, 0, 2, 0, 0, 0, 5, 0xff, 0xff];
    assert_eq!(read(old_produce, Listener::Broker), Some(FrameError::UnknownVersion { key: 0, version: 2 }));
    assert_eq!(read(&[0, 3], Listener::Broker), Some(FrameError::Malformed));
}

#[test]
fn a_corrupt_batch_is_refused_and_the_others_are_accepted() {
    let request = Request::Produce(ProduceRequest {
        acks: Acks::All,
        timeout: MS(1),
        partitions: vec![
            PartitionProduce { partition: named("a", 0), batch: batch("good") },
            PartitionProduce { partition: named("a", 1), batch: batch("spoilt") },
        ],
        transaction: None,
    });
    let (mut session, book) = (FetchSession::default(), book());
    let (frame, mut call) =
        write_request(B1, 1, &request, Some(9), &mut session, &book).expect("the request can be encoded");
    let at =
        frame.windows(6).position(|bytes| bytes == b"spoilt").expect("the frame contains the value `spoilt`");
    let mut spoilt = BytesMut::from(&frame[..]);
    spoilt[at] ^= 1;
    let requested = read_request(body(&spoilt.freeze()), Listener::Broker, &mut session, &book);
    let Ok(ReceivedRequest::Node { call: requested, request: Request::Produce(read), .. }) = requested else {
        panic!("the broker must read a Produce request: {requested:?}")
    };
    assert_eq!(read.partitions.len(), 1);
    let produced = Produced { base_offset: Offset(1), log_append_time: None, log_start: Offset(0) };
    let rejected = Default::default();
    let reported = PartitionProduced {
        partition: named("a", 0),
        result: Ok(produced),
        leader: None,
        rejected,
        log_start: Default::default(),
    };
    let response = Response::Produce(ProduceResponse { partitions: vec![reported.clone()] });
    let frame = write_response(&requested, &response, &book).expect("the response can be encoded");
    let Ok(Response::Produce(read)) = read_response(&mut call, body(&frame), &mut session) else {
        panic!("the response can be decoded");
    };
    let result = Err(ErrorCode::CorruptMessage);
    let spoilt = PartitionProduced {
        partition: named("a", 1),
        result,
        leader: None,
        rejected: Default::default(),
        log_start: Default::default(),
    };
    assert_eq!(read.partitions, [reported, spoilt]);
}

/// Clients show these messages to their users.
#[test]
fn a_refused_topic_comes_with_a_sentence() {
    let topic = |name: &str, replication_factor| NewTopic {
        name: name.into(),
        partitions: 1,
        replication_factor,
        assignment: Vec::new(),
        config: Vec::new(),
    };
    let topics = vec![topic("orders", 1), topic("large", 4)];
    let request = Request::CreateTopics(CreateTopicsRequest::new(topics, MS(1)));
    let mut session = FetchSession::default();
    let (frame, _) = write_request(B1, 1, &request, None, &mut session, &book()).expect("it can be written");
    let read = read_request(body(&frame), Listener::Broker, &mut session, &book());
    let Ok(ReceivedRequest::Node { call, .. }) = read else { panic!("{read:?}") };
    let refused = [("orders", ErrorCode::TopicAlreadyExists), ("large", ErrorCode::InvalidReplicationFactor)];
    let topics = refused.map(|(name, error)| (name.into(), Err(error))).to_vec();
    let frame = write_response(&call, &Response::CreateTopics(CreateTopicsResponse { topics }), &book());
    let frame = frame.expect("it can be written");
    for sentence in
        ["Topic 'orders' already exists.", "The replication factor is 4, but fewer brokers are alive."]
    {
        assert!(frame.windows(sentence.len()).any(|text| text == sentence.as_bytes()), "{sentence}");
    }
}

/// Without an explicit version, a request with topic names is written in a version that has names.
#[test]
fn topic_names_are_written_in_a_version_that_has_them() {
    for partition in [named("a", 0), by_id(9, 0)] {
        let partitions = vec![PartitionProduce { partition, batch: batch("good") }];
        let request = Request::Produce(ProduceRequest {
            acks: Acks::All,
            timeout: MS(1),
            partitions,
            transaction: None,
        });
        let (mut session, book) = (FetchSession::default(), book());
        let (frame, _) =
            write_request(B1, 1, &request, None, &mut session, &book).expect("the request can be encoded");
        let requested = read_request(body(&frame), Listener::Broker, &mut session, &book);
        let Ok(ReceivedRequest::Node { request: read, .. }) = requested else {
            panic!("the request must be decoded for the node: {requested:?}")
        };
        assert_eq!(read, request);
    }
}

#[test]
fn producer_fields_are_ignored_without_a_producer_id() {
    let mut batch = BatchBuilder::new();
    batch.push(Timestamp(1_000), None, Some(b"value"), &[]);
    let plain = batch.build();
    let request = |batch| {
        let partitions = vec![PartitionProduce { partition: named("a", 0), batch }];
        Request::Produce(ProduceRequest { acks: Acks::All, timeout: MS(1), partitions, transaction: None })
    };
    let (mut session, book) = (FetchSession::default(), book());
    let mut write = |batch| {
        write_request(B1, 1, &request(batch), Some(9), &mut session, &book)
            .expect("the request can be encoded")
            .0
    };
    let frame = write(plain.clone());
    let at = (0..frame.len())
        .find(|at| frame[*at..].starts_with(&plain.encode()))
        .expect("the frame contains the encoded batch");
    let mut odd = BytesMut::from(&frame[..]);
    // Producer epoch 0, base sequence 0, and a CRC that agrees.
    odd[at + 51..at + 57].fill(0);
    let crc = trial_model::record::crc32c::crc32c(&odd[at + 21..at + plain.size()]);
    odd[at + 17..at + 21].copy_from_slice(&crc.to_be_bytes());
    let read = |frame: &Bytes| {
        let requested = read_request(body(frame), Listener::Broker, &mut FetchSession::default(), &book);
        let Ok(ReceivedRequest::Node { request: Request::Produce(read), .. }) = requested else {
            panic!("the broker must read a Produce request: {requested:?}")
        };
        read.partitions
    };
    let partitions = read(&odd.clone().freeze());
    assert_eq!(partitions.first().map(|partition| &partition.batch), Some(&plain));
    // A batch with a wrong CRC stays wrong.
    odd[at + 60] ^= 1;
    assert!(read(&odd.freeze()).is_empty());
}

#[test]
fn bytes_after_a_message_are_ignored() {
    let frame = Bytes::from_static(&[0, 3, 0, 1, 0, 0, 0, 5, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1, 2, 3]);
    let requested = read_request(frame, Listener::Broker, &mut FetchSession::default(), &book());
    let Ok(ReceivedRequest::Node { request: Request::Metadata(read), .. }) = requested else {
        panic!("the broker must read a Metadata request: {requested:?}")
    };
    assert_eq!(read.topics, None);
}

#[test]
fn names_beside_topic_ids_are_ignored() {
    use kacrab_protocol::{
        KafkaString, KafkaUuid,
        generated::metadata_request::{MetadataRequestData, MetadataRequestTopic},
    };
    let topic = |name: Option<&str>, id: u64| MetadataRequestTopic {
        name: name.map(|name| KafkaString::from(name.to_owned())),
        topic_id: KafkaUuid::from_parts(0, id),
        ..Default::default()
    };
    let requested = |topics: Vec<MetadataRequestTopic>| {
        let data = MetadataRequestData { topics: Some(topics), ..Default::default() };
        let request = read::<api::Metadata>(Listener::Broker, data, &mut Call::new(3, 13, 1));
        request.expect("the node is asked").topics.unwrap_or_default()
    };
    // Kafka's own client sends an empty name beside an id.
    let ids = [TopicRef::Id(TopicId(9)), TopicRef::Id(TopicId(11))];
    assert_eq!(requested(vec![topic(Some(""), 9), topic(None, 11)]), ids);
    assert_eq!(requested(vec![topic(Some("a"), 9), topic(Some("b"), 0), topic(None, 11)]), ids);
    assert_eq!(requested(vec![topic(Some("a"), 0)]), [TopicRef::Name("a".into())]);
}

#[test]
fn topics_are_described_page_by_page() {
    let mut topic = topic_metadata();
    topic.partitions =
        (0..5).map(|partition| PartitionMetadata { partition, ..partition_metadata() }).collect();
    let description = TopicDescription { eligible: vec![(set(&[]), set(&[])); 5], metadata: topic };
    let response = DescribeTopicPartitionsResponse { topics: vec![description] };
    let mut call = Call::new(75, 0, 1);
    let mut seen = Vec::new();
    let mut from = None;
    for _ in 0..3 {
        call.echo = call::Echo::Page { limit: 2, from: from.take() };
        let page = api::DescribeTopicPartitions::write_response(&response, &call, &book());
        seen.extend(page.topics.iter().flat_map(|topic| &topic.partitions).map(|p| p.partition_index));
        from = page.next_cursor.map(|cursor| (cursor.topic_name, cursor.partition_index));
    }
    assert_eq!(seen, [0, 1, 2, 3, 4]);
    assert_eq!(from, None);
}

/// Reads `frame` as a request at each listener and as several kinds of response. Writes a response to whatever was
/// accepted.
fn harmless(frame: &Bytes) {
    let book = book();
    for listener in [Listener::Broker, Listener::Controller] {
        let mut session = FetchSession::default();
        if let Ok(ReceivedRequest::Node { call, request, .. }) =
            read_request(frame.clone(), listener, &mut session, &book)
        {
            for (_, response) in samples().into_iter().filter(|(_, response)| response.api() == request.api())
            {
                let _ = write_response(&call, &response, &book);
            }
        }
    }
    for api in APIS {
        let mut call = Call::new(api.key, listener_of(api).1.max, 0);
        let _ = read_response(&mut call, frame.clone(), &mut FetchSession::default());
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    #[test]
    fn random_frames_do_no_harm(
        key in -1i16..80,
        version in -1i16..20,
        rest in proptest::collection::vec(any::<u8>(), 0..300),
    ) {
        let mut frame = BytesMut::new();
        frame.extend_from_slice(&key.to_be_bytes());
        frame.extend_from_slice(&version.to_be_bytes());
        frame.extend_from_slice(&[0, 0, 0, 0, 0xff, 0xff]);
        frame.extend_from_slice(&rest);
        harmless(&frame.freeze());
    }

    #[test]
    fn damaged_frames_do_no_harm(
        which in any::<prop::sample::Index>(),
        damage in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..4),
        cut in any::<prop::sample::Index>(),
    ) {
        let samples = samples();
        let (request, _) = which.get(&samples);
        let mut session = FetchSession::default();
        let written = write_request(B1, 0, request, None, &mut session, &book());
        let (frame, _) = written.expect("the request can be encoded");
        let mut frame = BytesMut::from(&frame[SIZE_BYTES..]);
        for (at, byte) in damage {
            let at = at.index(frame.len());
            frame[at] = byte;
        }
        harmless(&frame.clone().freeze());
        frame.truncate(cut.index(frame.len()));
        harmless(&frame.freeze());
    }
}
