//! Fetch (API key 1), with fetch sessions (KIP-227).

use std::{ops::RangeInclusive, time::Duration};

use bytes::Bytes;
use kacrab_protocol::generated::{
    fetch_request::{FetchPartition, FetchRequestData, FetchTopic, ForgottenTopic, ReplicaState as State},
    fetch_response::{
        AbortedTransaction as Aborted, EpochEndOffset, FetchResponseData, FetchableTopicResponse,
        LeaderIdAndEpoch, NodeEndpoint, PartitionData, SnapshotId,
    },
};
use trial_model::{
    protocol::{
        ErrorCode, PartitionRef, Rare, Request, TopicRef,
        api::Fetch,
        fetch::{EpochEnd, FetchRequest, FetchResponse, PartitionFetch, PartitionFetched, ReplicaState},
        transactions::{AbortedTransaction, FetchedTransactions, IsolationLevel},
    },
    record::{
        batch::{Batch, Batches},
        codec::BatchError,
    },
    units::{NodeId, Offset, ProducerId, TopicPartition},
};

use super::{Caller, Codec, Instead, produce::UNSUPPORTED_COMPRESSION_TYPE, since};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    convert::*,
    directories,
    frame::{FrameError, impl_messages},
    legacy::message_set,
    refusal::{InjectedError, NamedParts, PLACEHOLDER, Refused, Refusing, RequestParts, inject, replace},
    session::{FetchSession, SessionCheck},
};

impl_messages!(FetchRequestData, FetchResponseData);

/// Since version 13 topics are addressed by id (KIP-516). Only these versions get a session: in older ones a name could
/// come to mean another topic during the session.
const BY_ID: i16 = 13;
const SESSION_NOT_FOUND: i16 = 70;
const WRONG_SESSION_EPOCH: i16 = 71;
/// Errors of a whole Fetch, which close its session. Since version 7 they have a field of their own.
const SESSION_ERRORS: [i16; 3] = [SESSION_NOT_FOUND, WRONG_SESSION_EPOCH, 106];
const SESSIONS: i16 = 7;

impl Codec for Fetch {
    type Node = Self;
    type RequestData = FetchRequestData;
    type ResponseData = FetchResponseData;

    const KEY: i16 = 1;
    const BROKERS: Option<RangeInclusive<i16>> = Some(4..=18);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(17..=18);
    const NAMES: NamedParts = NamedParts::PARTITIONS;

    fn read_request(
        data: FetchRequestData,
        call: &mut Call,
        Caller { session, .. }: Caller<'_>,
    ) -> Result<FetchRequest, Instead<FetchResponseData>> {
        let by_id = call.version >= BY_ID;
        let (id, incremental) = match session.check(data.session_id, data.session_epoch, by_id) {
            SessionCheck::Full(id) => (id, false),
            SessionCheck::Incremental(id) => (id, true),
            SessionCheck::NotFound => return Err(no_session(SESSION_NOT_FOUND)),
            SessionCheck::WrongEpoch => return Err(no_session(WRONG_SESSION_EPOCH)),
        };
        let isolation = isolation(data.isolation_level);
        let read_committed = isolation == IsolationLevel::ReadCommitted;
        call.echo = Echo::Fetch { session: id, read_committed, is_full: !incremental };
        let replica = match call.version {
            15.. => (data.replica_state.replica_id, data.replica_state.replica_epoch),
            _ => (data.replica_id, -1),
        };
        let first = data.topics.first().and_then(|topic| topic.partitions.first());
        let directory = first.map(|it| directories::directory(it.replica_directory_id)).unwrap_or_default();
        let mut partitions = Vec::new();
        for topic in data.topics {
            let topic_ref = call.foreign_ids.topic(by_id, &topic.topic, topic.topic_id);
            for requested in topic.partitions {
                partitions.push(PartitionFetch {
                    partition: partition(topic_ref.clone(), requested.partition),
                    current_leader_epoch: epoch(requested.current_leader_epoch),
                    fetch_offset: offset(requested.fetch_offset),
                    last_fetched_epoch: epoch(requested.last_fetched_epoch),
                    log_start: some_offset(requested.log_start_offset),
                    max_bytes: bytes(requested.partition_max_bytes),
                });
            }
        }
        let mut forgotten = Vec::new();
        for topic in data.forgotten_topics_data.into_iter().filter(|_| incremental) {
            let id = call.foreign_ids.id(topic.topic_id);
            forgotten.extend(topic.partitions.iter().map(|index| TopicPartition::new(id, *index as u32)));
        }
        let request = FetchRequest {
            replica: node(replica.0).map(|replica_id| ReplicaState {
                replica: replica_id,
                broker_epoch: broker_epoch(replica.1),
                directory: Rare(directory),
            }),
            max_wait: millis(data.max_wait_ms),
            min_bytes: bytes(data.min_bytes),
            max_bytes: bytes(data.max_bytes),
            partitions,
            incremental,
            forgotten,
            isolation,
            rack: text_or_null(Some(&data.rack_id)).filter(|rack| !rack.is_empty()),
        };
        session.remember(&request);
        if call.is_legacy() {
            call.administrative = Some(Box::new(Request::Fetch(request.clone())));
        }
        Ok(request)
    }

    fn write_response(response: &FetchResponse, call: &Call, book: &ClusterBook) -> FetchResponseData {
        let (session_id, read_committed) = match call.echo {
            Echo::Fetch { session, read_committed, .. } => (session, read_committed),
            _ => (0, false),
        };
        let mut leaders: Vec<NodeId> = Vec::new();
        let answers = response.partitions.iter().map(|reported| {
            let leader = reported.leader.and_then(|hint| hint.leader).filter(|_| call.version >= 16);
            if let Some(leader) = leader.filter(|leader| !leaders.contains(leader)) {
                leaders.push(leader);
            }
            let nearest = reported.preferred_read_replica.filter(|_| call.version >= 11);
            let data = match call.administrative.as_deref() {
                Some(Request::Fetch(request)) => {
                    write_legacy_partition(reported, request, call.frame_version)
                }
                _ => write_partition(reported, read_committed),
            };
            let data = PartitionData { preferred_read_replica: number(nearest), ..data };
            (reported.partition.topic.clone(), data)
        });
        let responses = by_topic(answers)
            .into_iter()
            .map(|(topic, partitions)| {
                let (topic, topic_id) = call.foreign_ids.name_and_id(&topic);
                FetchableTopicResponse { topic, topic_id, partitions, ..Default::default() }
            })
            .collect();
        let node_endpoints = leaders.into_iter().map(|node| {
            let (host, port) = book.endpoint(node);
            NodeEndpoint {
                node_id: node.0 as i32,
                host: string(host),
                port: port.into(),
                rack: book.racks.get(&node).map(|rack| string(rack)),
                ..Default::default()
            }
        });
        FetchResponseData {
            session_id,
            responses,
            node_endpoints: node_endpoints.collect(),
            ..Default::default()
        }
    }

    /// A throttled response has no partitions, so no session can begin with it.
    fn throttle(data: &mut FetchResponseData, call: &Call) {
        if matches!(call.echo, Echo::Fetch { is_full: true, .. }) {
            data.session_id = 0;
        }
    }

    fn write_request(request: &FetchRequest, call: &mut Call, _: &ClusterBook) -> FetchRequestData {
        let partitions = request.partitions.iter().map(|requested| {
            let data = FetchPartition {
                partition: requested.partition.partition as i32,
                current_leader_epoch: epoch_number(requested.current_leader_epoch),
                fetch_offset: requested.fetch_offset.0 as i64,
                last_fetched_epoch: epoch_number(requested.last_fetched_epoch.filter(|_| call.version >= 12)),
                log_start_offset: offset_number(requested.log_start),
                partition_max_bytes: bytes_number(requested.max_bytes),
                replica_directory_id: directories::uuid(
                    request.replica.map(|it| *it.directory).unwrap_or_default(),
                ),
                ..Default::default()
            };
            (requested.partition.topic.clone(), data)
        });
        let topics = by_topic(partitions).into_iter().map(|(topic, partitions)| {
            let (topic, topic_id) = call.foreign_ids.name_and_id(&topic);
            FetchTopic { topic, topic_id, partitions, ..Default::default() }
        });
        let forgotten =
            request.forgotten.iter().map(|gone| (TopicRef::Id(gone.topic), gone.partition as i32));
        let forgotten = by_topic(forgotten).into_iter().map(|(topic, partitions)| {
            let (topic, topic_id) = call.foreign_ids.name_and_id(&topic);
            ForgottenTopic { topic, topic_id, partitions, ..Default::default() }
        });
        let (id, state) = match request.replica {
            Some(ReplicaState { replica, broker_epoch, .. }) => {
                (replica.0 as i32, broker_epoch_number(broker_epoch))
            }
            None => (-1, -1),
        };
        let in_state = call.version >= 15;
        FetchRequestData {
            replica_id: if in_state { -1 } else { id },
            replica_state: match in_state {
                true => State { replica_id: id, replica_epoch: state, ..Default::default() },
                false => State::default(),
            },
            max_wait_ms: millis_number(request.max_wait),
            min_bytes: bytes_number(request.min_bytes),
            max_bytes: bytes_number(request.max_bytes),
            isolation_level: isolation_number(request.isolation),
            topics: topics.collect(),
            rack_id: request.rack.as_deref().map(string).unwrap_or_default(),
            forgotten_topics_data: if call.version >= 7 { forgotten.collect() } else { Vec::new() },
            ..Default::default()
        }
    }

    fn read_response(data: FetchResponseData, call: &mut Call) -> Result<FetchResponse, FrameError> {
        if data.error_code != 0 {
            // The session is lost. This error closes the connection, and the client starts a new session on the next
            // one.
            return Err(FrameError::Malformed);
        }
        let mut partitions = Vec::new();
        for topic in data.responses {
            let topic_ref = call.foreign_ids.topic(call.version >= BY_ID, &topic.topic, topic.topic_id);
            for reported in topic.partitions {
                let records = reported.records.unwrap_or_default();
                let (batches, is_damaged) = match call.is_legacy() {
                    true => (message_set::read_fetched(&records).or(Err(FrameError::Malformed))?, false),
                    false => split(records)?,
                };
                partitions.push(PartitionFetched {
                    partition: partition(topic_ref.clone(), reported.partition_index),
                    error: error(reported.error_code).or(is_damaged.then_some(ErrorCode::CorruptMessage)),
                    high_watermark: offset(reported.high_watermark.max(0)),
                    log_start: offset(reported.log_start_offset.max(0)),
                    diverging_epoch: epoch_end(
                        reported.diverging_epoch.epoch,
                        reported.diverging_epoch.end_offset,
                    ),
                    snapshot: epoch_end(reported.snapshot_id.epoch, reported.snapshot_id.end_offset),
                    leader: hint(reported.current_leader.leader_id, reported.current_leader.leader_epoch),
                    batches,
                    transactions: read_transactions(
                        reported.last_stable_offset,
                        reported.high_watermark,
                        reported.aborted_transactions.unwrap_or_default(),
                    ),
                    preferred_read_replica: node(reported.preferred_read_replica),
                });
            }
        }
        Ok(FetchResponse { partitions })
    }

    fn continue_session(data: &mut FetchRequestData, request: &FetchRequest, session: &mut FetchSession) {
        (data.session_id, data.session_epoch) = session.next_request(request.incremental);
    }

    fn take_session(data: &FetchResponseData, session: &mut FetchSession) {
        if data.error_code == 0 {
            session.on_response(data.session_id);
        }
    }

    /// Diverging epochs, snapshots and leader hints since 12 (KIP-595). Topics by id, and only by id, since 13. The
    /// replica's broker epoch since 15 (KIP-903).
    fn carrying(request: &FetchRequest) -> RangeInclusive<i16> {
        let has_ids = request.partitions.iter().any(|it| !it.partition.is_named());
        match request.replica.map(|replica| replica.broker_epoch.is_some()) {
            Some(true) => since(15),
            _ if has_ids || request.partitions.is_empty() => since(BY_ID),
            _ => 12..=12,
        }
    }

    /// The node gets the whole request, so that its session stays the same as the client's. It answers at once, because
    /// an error does not wait for data.
    fn refuse(
        request: &FetchRequest,
        Refusing { call, session, chosen, error }: &Refusing<'_>,
    ) -> Option<Refused<FetchRequest, FetchResponse>> {
        if SESSION_ERRORS.contains(&error.code()) && call.version >= SESSIONS {
            let response = FetchResponse { partitions: Vec::new() };
            return Some(Refused { response, rest: None, everywhere: true });
        }
        let listed: Vec<PartitionRef> = match request.incremental {
            true => session.partitions().cloned().collect(),
            false => request.partitions.iter().map(|it| it.partition.clone()).collect(),
        };
        let many = listed.len();
        let refused = listed.into_iter().filter(|it| chosen.has(it));
        let partitions: Vec<_> = refused.map(|it| PartitionFetched::refused(it, PLACEHOLDER)).collect();
        let rest = FetchRequest { max_wait: Duration::ZERO, ..request.clone() };
        let rest = (partitions.len() < many).then_some(rest);
        let response = FetchResponse { partitions };
        (!response.partitions.is_empty()).then_some(Refused { response, rest, everywhere: false })
    }

    fn join(answer: &mut FetchResponse, refused: FetchResponse, _: &RequestParts) {
        replace(&mut answer.partitions, refused.partitions, |it| it.partition.clone());
    }

    /// The client does not get the records that the error replaces, but the node assumes that it does. Session id 0
    /// makes the client begin a new session, in which it asks for them again.
    fn inject(data: &mut FetchResponseData, error: &InjectedError) {
        data.session_id = 0;
        inject!(error, data: error_code responses [partitions [error_code]]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(FetchRequest, FetchResponse)> {
        use crate::tests::samples::*;

        let request = {
            let partition_fetch = PartitionFetch {
                partition: by_id(9, 2),
                current_leader_epoch: Some(E3),
                fetch_offset: Offset(44),
                last_fetched_epoch: Some(LeaderEpoch(2)),
                log_start: Some(Offset(5)),
                max_bytes: 1 << 20,
            };
            FetchRequest {
                replica: Some(ReplicaState {
                    directory: Default::default(),
                    replica: B1,
                    broker_epoch: Some(BrokerEpoch(8)),
                }),
                max_wait: MS(500),
                min_bytes: 1,
                max_bytes: 10 << 20,
                partitions: vec![partition_fetch],
                incremental: false,
                forgotten: Vec::new(),
                isolation: Default::default(),
                rack: None,
            }
        };
        let response = {
            let hint = LeaderHint { leader: Some(B1), epoch: E3 };
            let end = EpochEnd { epoch: LeaderEpoch(2), end: Offset(44) };
            let refused = ErrorCode::NotLeaderOrFollower;
            FetchResponse {
                partitions: vec![
                    PartitionFetched {
                        partition: by_id(9, 2),
                        error: None,
                        high_watermark: Offset(44),
                        log_start: Offset(2),
                        diverging_epoch: Some(end),
                        snapshot: Some(end),
                        leader: None,
                        batches: [batch("one"), batch("two")].into_iter().collect(),
                        transactions: None,
                        preferred_read_replica: None,
                    },
                    PartitionFetched {
                        partition: by_id(9, 3),
                        error: Some(refused),
                        high_watermark: Offset(0),
                        log_start: Offset(0),
                        diverging_epoch: None,
                        snapshot: None,
                        leader: Some(hint),
                        batches: [].into_iter().collect(),
                        transactions: None,
                        preferred_read_replica: None,
                    },
                ],
            }
        };
        let by_a_consumer = FetchRequest { replica: None, rack: Some("r1".into()), ..request.clone() };
        let with_names = FetchRequest {
            partitions: vec![PartitionFetch { partition: named("a", 2), ..request.partitions[0].clone() }],
            ..by_a_consumer.clone()
        };
        let answered = PartitionFetched {
            partition: named("a", 2),
            preferred_read_replica: Some(B1),
            ..response.partitions[0].clone()
        };
        let answered = FetchResponse { partitions: vec![answered] };
        vec![(request, response.clone()), (by_a_consumer, response), (with_names, answered)]
    }
}

fn no_session(error_code: i16) -> Instead<FetchResponseData> {
    Instead::Answer(FetchResponseData { error_code, ..Default::default() })
}

fn write_partition(reported: &PartitionFetched, read_committed: bool) -> PartitionData {
    let (leader_id, leader_epoch) = hint_numbers(reported.leader);
    let end = |of: Option<EpochEnd>| of.map_or((-1, -1), |of| (of.epoch.0 as i32, of.end.0 as i64));
    let (diverging_epoch, diverging_end) = end(reported.diverging_epoch);
    let (snapshot_epoch, snapshot_end) = end(reported.snapshot);
    let stable = reported.transactions.as_ref().and_then(|it| it.last_stable_offset);
    // Brokers refuse a partition without the offsets of its log. Controllers always name them.
    let has_offsets = (reported.high_watermark, reported.log_start) != (Offset::ZERO, Offset::ZERO);
    let known = |of: Offset| if reported.error.is_none() || has_offsets { of.0 as i64 } else { -1 };
    let aborted = reported.transactions.iter().flat_map(|it| &it.aborted).map(|it| Aborted {
        producer_id: it.producer.0 as i64,
        first_offset: it.first_offset.0 as i64,
        ..Default::default()
    });
    PartitionData {
        partition_index: reported.partition.partition as i32,
        error_code: code(reported.error),
        high_watermark: known(reported.high_watermark),
        last_stable_offset: known(stable.unwrap_or(reported.high_watermark)),
        log_start_offset: known(reported.log_start),
        diverging_epoch: EpochEndOffset {
            epoch: diverging_epoch,
            end_offset: diverging_end,
            ..Default::default()
        },
        current_leader: LeaderIdAndEpoch { leader_id, leader_epoch, ..Default::default() },
        snapshot_id: SnapshotId { end_offset: snapshot_end, epoch: snapshot_epoch, ..Default::default() },
        aborted_transactions: match reported.error {
            None => read_committed.then(|| aborted.collect()),
            // Without such a partition or the right to it, Kafka sends an empty list. With other errors it sends none.
            Some(
                ErrorCode::UnknownTopicOrPartition
                | ErrorCode::UnknownTopicId
                | ErrorCode::TopicAuthorizationFailed,
            ) => Some(Vec::new()),
            Some(_) => None,
        },
        records: Some(join(&reported.batches)),
        ..Default::default()
    }
}

/// Versions 0 and 1 have the record format v0, versions 2 and 3 the format v1. Their clients do not know
/// `KafkaStorageError`.
fn write_legacy_partition(
    reported: &PartitionFetched,
    request: &FetchRequest,
    version: i16,
) -> PartitionData {
    let asked = request.partitions.iter().find(|it| it.partition == reported.partition);
    let from = asked.map_or(Offset::ZERO, |it| it.fetch_offset);
    let mut data = write_partition(reported, false);
    let records = message_set::down_convert(&reported.batches, u8::from(version >= 2), from);
    if records.is_none() {
        (data.error_code, data.high_watermark) = (UNSUPPORTED_COMPRESSION_TYPE, -1);
    } else if reported.error == Some(ErrorCode::KafkaStorageError) {
        data.error_code = ErrorCode::NotLeaderOrFollower.code();
    }
    PartitionData { records, ..data }
}

/// The bytes of all batches in a row. Without batches they are empty, not null, since librdkafka treats null as an
/// error.
pub(super) fn join(batches: &Batches) -> Bytes {
    match batches.as_slice() {
        [] => Bytes::new(),
        [only] => only.encode(),
        more => {
            let mut out = Vec::with_capacity(more.iter().map(Batch::size).sum());
            more.iter().for_each(|batch| batch.encode_into(&mut out));
            out.into()
        }
    }
}

fn read_transactions(
    stable: i64,
    high_watermark: i64,
    aborted: Vec<Aborted>,
) -> Option<Box<FetchedTransactions>> {
    let last_stable_offset = some_offset(stable).filter(|_| stable != high_watermark);
    let aborted = aborted.iter().map(|it| AbortedTransaction {
        producer: ProducerId(it.producer_id as u64),
        first_offset: offset(it.first_offset),
    });
    let transactions = FetchedTransactions { last_stable_offset, aborted: aborted.collect() };
    (transactions != FetchedTransactions::default()).then(|| Box::new(transactions))
}

/// The complete batches in `records`, and whether the first one is damaged. The last batch may be cut off, and is then
/// ignored. Kafka sends its files unread, so the reader meets a wrong checksum or header, and stops there.
pub(super) fn split(mut records: Bytes) -> Result<(Batches, bool), FrameError> {
    let mut batches = Batches::new();
    while !records.is_empty() {
        match Batch::decode_external(&mut records) {
            Ok(batch) => batches.push(batch),
            Err(BatchError::Incomplete { .. }) => break,
            Err(BatchError::Crc | BatchError::Header) if batches.is_empty() => return Ok((batches, true)),
            Err(BatchError::Crc | BatchError::Header) => break,
            Err(_) => return Err(FrameError::Malformed),
        }
    }
    Ok((batches, false))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_damaged_batch_header_is_an_error_of_the_partition_and_not_of_the_frame() {
        let read = split(Bytes::from_static(&[0xff; 100]));
        assert!(read.is_ok_and(|(batches, is_damaged)| batches.is_empty() && is_damaged));
    }
}
