//! Produce (API key 0). Checks that the records of each partition are one valid batch.
//!
//! Since version 3 of Produce, a partition's records must be exactly one batch of format v2. Older versions may have a
//! message set, which becomes a batch. Partitions with anything else are refused here, and the others go on to the
//! node. So the node sees only batches with a correct CRC.

use std::{collections::BTreeSet, ops::RangeInclusive};

use bytes::Bytes;
use kacrab_protocol::generated::{
    produce_request::{PartitionProduceData, ProduceRequestData, TopicProduceData},
    produce_response::{
        BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse,
        ProduceResponseData, TopicProduceResponse,
    },
};
use trial_model::{
    protocol::{
        ErrorCode, PartitionRef, TopicRef,
        api::Produce,
        produce::{
            Acks, PartitionProduce, PartitionProduced, ProduceRequest, ProduceResponse, Produced,
            RejectedRecord, RejectionReason,
        },
        transactions::ProduceTransaction,
    },
    record::{batch::Batch, crc32c::crc32c},
    security::{Operation, ResourceType},
    units::TransactionalId,
};

use super::{Caller, Codec, Divided, Instead, since};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    convert::*,
    frame::{FrameError, impl_messages},
    legacy::message_set,
    messages,
    permissions::denial,
    refusal::{InjectedError, NamedParts, RequestParts, divide, inject, replace},
    transactions::{abortable_since, rules},
};

impl_messages!(ProduceRequestData, ProduceResponseData);

/// Since version 13 topics are addressed by id (KIP-516).
const BY_ID: i16 = 13;
/// Since version 10 an error is reported with the current leader and its address (KIP-951).
const HINTS: i16 = 10;
/// Since version 7 a batch may be compressed with Zstandard (KIP-110).
const ALLOWS_ZSTD: i16 = 7;
/// Since version 11 a client knows the error `TRANSACTION_ABORTABLE` (KIP-890).
const ABORTABLE: i16 = 11;
/// Since version 12 the client follows `transaction.version` 2 (KIP-890).
const PRODUCE_BUMPS: i16 = 12;
/// An error code that no node sends.
pub(super) const UNSUPPORTED_COMPRESSION_TYPE: i16 = ErrorCode::UnsupportedCompressionType.code();

impl Codec for Produce {
    type Node = Self;
    type RequestData = ProduceRequestData;
    type ResponseData = ProduceResponseData;

    const KEY: i16 = 0;
    const BROKERS: Option<RangeInclusive<i16>> = Some(3..=13);
    /// Old versions of librdkafka compress only if version 0 is reported (KAFKA-18659).
    const REPORTED_SINCE: Option<i16> = Some(0);
    const NAMES: NamedParts = NamedParts::PARTITIONS;

    fn read_request(
        data: ProduceRequestData,
        call: &mut Call,
        Caller { book, .. }: Caller<'_>,
    ) -> Result<ProduceRequest, Instead<ProduceResponseData>> {
        let acks = match data.acks {
            0 => Ok(Acks::None),
            1 => Ok(Acks::Leader),
            -1 => Ok(Acks::All),
            _ => Err(ErrorCode::InvalidRequiredAcks),
        };
        let mut all = Vec::new();
        for topic in data.topic_data {
            let topic_ref = call.foreign_ids.topic(call.version >= BY_ID, &topic.name, topic.topic_id);
            for requested in topic.partition_data {
                all.push((
                    partition(topic_ref.clone(), requested.index),
                    requested.records.unwrap_or_default(),
                ));
            }
        }
        keep_last_of_each_partition(&mut all);
        let transactional_id =
            data.transactional_id.as_ref().filter(|_| all.iter().any(|it| is_transactional(&it.1)));
        let mut partitions = Vec::new();
        let mut refused = Vec::new();
        for (partition, records) in all {
            match acks.map_err(ErrorCode::code).and_then(|_| read_only_batch(records, call)) {
                Ok(batch) => partitions.push(PartitionProduce { partition, batch }),
                Err(invalid) => {
                    let denied = transactional_id
                        .and_then(|id| denial(call, Operation::Write, ResourceType::TransactionalId, id))
                        .or_else(|| topic_denial(&partition.topic, call, book));
                    refused.push((partition, denied.map_or(invalid, ErrorCode::code)));
                }
            }
        }
        if acks == Ok(Acks::None) && !refused.is_empty() {
            // With `acks=0` there is no response that could report the error, so the connection is closed.
            return Err(FrameError::Malformed.into());
        }
        call.echo = Echo::RefusedPartitions(refused);
        let transaction = data.transactional_id.as_ref().map(|id| ProduceTransaction {
            transactional_id: TransactionalId(text(id)),
            version: rules(call.version, PRODUCE_BUMPS),
        });
        let (acks, timeout) = (acks.unwrap_or(Acks::All), millis(data.timeout_ms));
        Ok(ProduceRequest { acks, timeout, partitions, transaction })
    }

    fn write_response(response: &ProduceResponse, call: &Call, book: &ClusterBook) -> ProduceResponseData {
        let mut endpoints = Vec::new();
        let mut answers: Vec<(TopicRef, PartitionProduceResponse)> = Vec::new();
        for reported in &response.partitions {
            if let Some(leader) =
                reported.leader.and_then(|hint| hint.leader).filter(|_| call.version >= HINTS)
                && !endpoints.contains(&leader)
            {
                endpoints.push(leader);
            }
            answers.push((reported.partition.topic.clone(), write_partition(reported, call.version)));
        }
        if let Echo::RefusedPartitions(refused) = &call.echo {
            answers
                .extend(refused.iter().map(|(of, error_code)| (of.topic.clone(), refuse(of, *error_code))));
        }
        let responses = by_topic(answers)
            .into_iter()
            .map(|(topic, partition_responses)| {
                let (name, topic_id) = call.foreign_ids.name_and_id(&topic);
                TopicProduceResponse { name, topic_id, partition_responses, ..Default::default() }
            })
            .collect();
        let node_endpoints = endpoints.into_iter().map(|node| {
            let (host, port) = book.endpoint(node);
            NodeEndpoint {
                node_id: node.0 as i32,
                host: string(host),
                port: port.into(),
                rack: book.racks.get(&node).map(|rack| string(rack)),
                ..Default::default()
            }
        });
        ProduceResponseData { responses, node_endpoints: node_endpoints.collect(), ..Default::default() }
    }

    fn write_request(request: &ProduceRequest, call: &mut Call, _: &ClusterBook) -> ProduceRequestData {
        let partitions = request.partitions.iter().map(|requested| {
            let data = PartitionProduceData {
                index: requested.partition.partition as i32,
                records: Some(requested.batch.encode()),
                ..Default::default()
            };
            (requested.partition.topic.clone(), data)
        });
        let topic_data = by_topic(partitions)
            .into_iter()
            .map(|(topic, partition_data)| {
                let (name, topic_id) = call.foreign_ids.name_and_id(&topic);
                TopicProduceData { name, topic_id, partition_data, ..Default::default() }
            })
            .collect();
        ProduceRequestData {
            acks: match request.acks {
                Acks::None => 0,
                Acks::Leader => 1,
                Acks::All => -1,
            },
            timeout_ms: millis_number(request.timeout),
            transactional_id: request.transaction.as_ref().map(|it| string(it.transactional_id.as_str())),
            topic_data,
            ..Default::default()
        }
    }

    fn read_response(data: ProduceResponseData, call: &mut Call) -> Result<ProduceResponse, FrameError> {
        let mut partitions = Vec::new();
        for topic in data.responses {
            let topic_ref = call.foreign_ids.topic(call.version >= BY_ID, &topic.name, topic.topic_id);
            for reported in topic.partition_responses {
                let produced = Produced {
                    base_offset: offset(reported.base_offset),
                    log_append_time: timestamp(reported.log_append_time_ms),
                    log_start: offset(reported.log_start_offset.max(0)),
                };
                partitions.push(PartitionProduced {
                    partition: partition(topic_ref.clone(), reported.index),
                    result: result(reported.error_code, produced),
                    leader: hint(reported.current_leader.leader_id, reported.current_leader.leader_epoch),
                    // Only applications need these.
                    rejected: Default::default(),
                    log_start: Default::default(),
                });
            }
        }
        Ok(ProduceResponse { partitions })
    }

    /// Leader hints since 10 (KIP-951), topics by id since 13 (KIP-516). Since 12 the version promises version 2 of
    /// transactions (KIP-890).
    fn carrying(request: &ProduceRequest) -> RangeInclusive<i16> {
        let bumps = request.transaction.as_ref().map(|it| it.version.bumps_epoch());
        match (request.partitions.iter().all(|it| it.partition.is_named()), bumps) {
            (false, _) => since(BY_ID),
            (true, None) => HINTS..=BY_ID - 1,
            (true, Some(true)) => PRODUCE_BUMPS..=BY_ID - 1,
            (true, Some(false)) => ABORTABLE..=PRODUCE_BUMPS - 1,
        }
    }

    /// A request with `acks=0` has no response.
    fn divide(request: &ProduceRequest, chosen: &RequestParts) -> Option<Divided<ProduceRequest>> {
        (request.acks != Acks::None).then_some(())?;
        divide(request, |request| &mut request.partitions, |it| chosen.has(&it.partition))
    }

    fn join(answer: &mut ProduceResponse, refused: ProduceResponse, _: &RequestParts) {
        replace(&mut answer.partitions, refused.partitions, |it| it.partition.clone());
    }

    fn inject(data: &mut ProduceResponseData, error: &InjectedError) {
        inject!(error, data: responses [partition_responses [error_code error_message]]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(ProduceRequest, ProduceResponse)> {
        use crate::tests::samples::*;

        vec![
            (
                ProduceRequest {
                    acks: Acks::All,
                    timeout: MS(1_500),
                    partitions: vec![PartitionProduce { partition: by_id(9, 0), batch: batch("one") }],
                    transaction: Some(ProduceTransaction { transactional_id: billing(), version: V2 }),
                },
                {
                    let produced =
                        Produced { base_offset: Offset(3), log_append_time: None, log_start: Offset(1) };
                    ProduceResponse {
                        partitions: vec![PartitionProduced {
                            partition: by_id(9, 0),
                            result: Ok(produced),
                            leader: None,
                            rejected: Default::default(),
                            log_start: Default::default(),
                        }],
                    }
                },
            ),
            (
                ProduceRequest {
                    acks: Acks::All,
                    timeout: MS(1_500),
                    partitions: vec![
                        PartitionProduce { partition: named("a", 0), batch: batch("one") },
                        PartitionProduce { partition: named("a", 1), batch: batch("two") },
                        PartitionProduce { partition: named("b", 0), batch: batch("three") },
                    ],
                    transaction: None,
                },
                {
                    let hint = LeaderHint { leader: Some(B1), epoch: E3 };
                    let refused = ErrorCode::NotLeaderOrFollower;
                    ProduceResponse {
                        partitions: vec![
                            PartitionProduced {
                                partition: named("a", 0),
                                result: Ok(Produced {
                                    base_offset: Offset(40),
                                    log_append_time: Some(Timestamp(5)),
                                    log_start: Offset(2),
                                }),
                                leader: None,
                                rejected: Default::default(),
                                log_start: Default::default(),
                            },
                            PartitionProduced {
                                partition: named("b", 0),
                                result: Err(refused),
                                leader: Some(hint),
                                rejected: Default::default(),
                                log_start: Default::default(),
                            },
                        ],
                    }
                },
            ),
        ]
    }
}

/// Kafka puts the partitions of a request into a map, so a later entry replaces an earlier one.
fn keep_last_of_each_partition(all: &mut Vec<(PartitionRef, Bytes)>) {
    if all.len() > 1 {
        let mut seen = BTreeSet::new();
        all.reverse();
        all.retain(|(partition, _)| seen.insert(partition.clone()));
        all.reverse();
    }
}

fn topic_denial(topic: &TopicRef, call: &Call, book: &ClusterBook) -> Option<ErrorCode> {
    let name = match topic {
        TopicRef::Name(name) => name.clone(),
        TopicRef::Id(id) => book.names.of(*id)?,
    };
    denial(call, Operation::Write, ResourceType::Topic, &string(name.as_str()))
}

/// The positions of fields in a batch. The formats v0 and v1 have the first two in the same place.
const LENGTH_AT: usize = 8;
const MAGIC_AT: usize = 16;
const CRC_AT: usize = 17;
const ATTRIBUTES_AT: usize = 21;

fn is_transactional(records: &[u8]) -> bool {
    let attributes = records.get(ATTRIBUTES_AT..).and_then(<[u8]>::first_chunk);
    attributes.is_some_and(|it| u16::from_be_bytes(*it) & Batch::TRANSACTIONAL != 0) && records[MAGIC_AT] == 2
}

/// The bytes of the first batch, if it is complete.
fn first_batch(records: &[u8]) -> Option<&[u8]> {
    let length = i32::from_be_bytes(*records.get(LENGTH_AT..)?.first_chunk()?);
    records.get(..LENGTH_AT + 4 + length.max(0) as usize)
}

fn has_valid_crc(batch: &[u8]) -> bool {
    let parts = batch.get(CRC_AT..).and_then(<[u8]>::split_first_chunk);
    parts.is_some_and(|(crc, covered)| u32::from_be_bytes(*crc) == crc32c(covered))
}

/// Reads the records of a partition as one batch. An incomplete batch after it is ignored. Fails with an error code.
fn read_only_batch(records: Bytes, call: &Call) -> Result<Batch, i16> {
    const ZSTD: u16 = 4;
    let (invalid, corrupt) = (ErrorCode::InvalidRecord.code(), ErrorCode::CorruptMessage.code());
    let first = first_batch(&records).ok_or(invalid)?;
    match first.get(MAGIC_AT) {
        Some(0 | 1) if call.is_legacy() => return message_set::up_convert(&records).map_err(ErrorCode::code),
        Some(0 | 1) => return Err(invalid),
        Some(2) => {}
        _ => return Err(corrupt),
    }
    if first_batch(&records[first.len()..]).is_some() {
        return Err(invalid);
    }
    // Clients retry after `CorruptMessage`. That is of no use if the batch arrived as it was sent.
    let batch = Batch::decode_external(&mut records.clone())
        .map_err(|_| if has_valid_crc(first) { invalid } else { corrupt })?;
    match batch.header().attributes & Batch::COMPRESSION {
        ZSTD if call.version < ALLOWS_ZSTD && !call.is_legacy() => Err(UNSUPPORTED_COMPRESSION_TYPE),
        0..=ZSTD => Ok(batch),
        _ => Err(invalid),
    }
}

fn refuse(of: &PartitionRef, error_code: i16) -> PartitionProduceResponse {
    PartitionProduceResponse {
        index: of.partition as i32,
        error_code,
        error_message: ErrorCode::from_code(error_code)
            .filter(|it| *it != ErrorCode::UnsupportedCompressionType)
            .map(|error| string(&messages::general(error))),
        base_offset: -1,
        ..Default::default()
    }
}

/// The message for a refused batch. `rejected` is the number of records that are the reason.
fn message(error: ErrorCode, rejected: usize) -> String {
    match (error, rejected) {
        (_, 0) => messages::general(error),
        (_, 1) => "The batch is refused because of one of its records.".to_owned(),
        (_, many) => format!("The batch is refused because of {many} of its records."),
    }
}

/// The entry for a record that is the reason why its batch is refused (KIP-467).
fn rejection(record: &RejectedRecord) -> BatchIndexAndErrorMessage {
    let why = match record.why {
        RejectionReason::NoKey => "The topic is compacted, and the record has no key.".to_owned(),
        RejectionReason::TimestampType => {
            "Only the broker may set the timestamp type LogAppendTime.".to_owned()
        }
        RejectionReason::Timestamp { timestamp, allowed: (earliest, latest) } => format!(
            "The record's timestamp is {timestamp}, and the topic allows {} to {latest} at the moment.",
            earliest.0.max(0)
        ),
    };
    BatchIndexAndErrorMessage {
        batch_index: i32::try_from(record.index).unwrap_or(i32::MAX),
        batch_index_error_message: Some(string(&why)),
        ..Default::default()
    }
}

fn write_partition(reported: &PartitionProduced, version: i16) -> PartitionProduceResponse {
    let produced = match &reported.result {
        Ok(produced) => *produced,
        Err(error) => {
            let error_code = abortable_since(ABORTABLE, version, *error).code();
            let (leader_id, leader_epoch) = hint_numbers(reported.leader);
            let current_leader = LeaderIdAndEpoch { leader_id, leader_epoch, ..Default::default() };
            return PartitionProduceResponse {
                current_leader,
                record_errors: reported.rejected.iter().map(rejection).collect(),
                error_message: Some(string(&message(*error, reported.rejected.len()))),
                log_start_offset: offset_number(*reported.log_start),
                ..refuse(&reported.partition, error_code)
            };
        }
    };
    PartitionProduceResponse {
        index: reported.partition.partition as i32,
        base_offset: produced.base_offset.0 as i64,
        log_append_time_ms: timestamp_number(produced.log_append_time),
        log_start_offset: produced.log_start.0 as i64,
        ..Default::default()
    }
}
