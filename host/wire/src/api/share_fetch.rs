//! ShareFetch (API key 78, KIP-932).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    share_fetch_request::{
        AcknowledgementBatch as BatchData, FetchPartition, FetchTopic, ForgottenTopic, ShareFetchRequestData,
    },
    share_fetch_response::{
        AcquiredRecords, LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareFetchResponseData,
        ShareFetchableTopicResponse,
    },
};
use trial_model::{
    protocol::{
        ErrorCode,
        api::ShareFetch,
        share::{
            AcknowledgementBatch, RecordState, ShareAcknowledgeRequest, ShareFetchRequest, ShareLimits,
            ShareResponse, SharedPartition, StateBatch,
        },
    },
    units::{GroupId, MemberId, TopicPartition},
};

use super::{Caller, Codec, Divided, Instead, RequestOf, ResponseOf, fetch, since};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    refusal::{InjectedError, NamedParts, RequestParts, inject},
    shares::{RENEWS, message, read_session, read_shared, write_session, write_shared},
};

impl_messages!(ShareFetchRequestData, ShareFetchResponseData);

impl Codec for ShareFetch {
    type Node = Self;
    type RequestData = ShareFetchRequestData;
    type ResponseData = ShareFetchResponseData;

    const KEY: i16 = 78;
    const BROKERS: Option<RangeInclusive<i16>> = Some(1..=2);
    const NAMES: NamedParts = NamedParts::GROUPS;

    fn read_request(
        data: Self::RequestData,
        call: &mut Call,
        Caller { book, .. }: Caller<'_>,
    ) -> Result<RequestOf<Self>, Instead<Self::ResponseData>> {
        let session = read_session!(data, call, book);
        let mut forgotten = Vec::new();
        for topic in &data.forgotten_topics_data {
            let id = call.foreign_ids.id(topic.topic_id);
            forgotten.extend(topic.partitions.iter().map(|it| TopicPartition::new(id, *it as u32)));
        }
        let limits = ShareLimits {
            max_wait: millis(data.max_wait_ms),
            min_bytes: bytes(data.min_bytes),
            max_bytes: bytes(data.max_bytes),
            max_records: bytes(data.max_records),
            batch_size: bytes(data.batch_size),
            is_exact: data.share_acquire_mode == 1,
        };
        Ok(Box::new(ShareFetchRequest { session, forgotten, limits }))
    }

    fn write_response(response: &ShareResponse, call: &Call, book: &ClusterBook) -> Self::ResponseData {
        let acquired = |it: &StateBatch| AcquiredRecords {
            first_offset: it.first.0 as i64,
            last_offset: it.last.0 as i64,
            delivery_count: it.deliveries as i16,
            ..Default::default()
        };
        let partition = |it: &SharedPartition| PartitionData {
            error_code: code(it.error),
            error_message: message(it.error),
            acknowledge_error_code: code(it.acknowledge_error),
            acknowledge_error_message: message(it.acknowledge_error),
            records: Some(fetch::join(&it.batches)),
            acquired_records: it.acquired.iter().map(acquired).collect(),
            ..Default::default()
        };
        write_shared!(response, call, book, ShareFetchResponseData, ShareFetchableTopicResponse, partition)
    }

    fn write_request(request: &RequestOf<Self>, call: &mut Call, _: &ClusterBook) -> Self::RequestData {
        let forgotten = by_topic(request.forgotten.iter().map(|it| (it.topic, it.partition as i32)));
        let topic = |(id, partitions)| ForgottenTopic {
            topic_id: call.foreign_ids.uuid(id),
            partitions,
            ..Default::default()
        };
        let limits = request.limits;
        ShareFetchRequestData {
            max_wait_ms: millis_number(limits.max_wait),
            min_bytes: bytes_number(limits.min_bytes),
            max_bytes: bytes_number(limits.max_bytes),
            max_records: bytes_number(limits.max_records),
            batch_size: bytes_number(limits.batch_size),
            share_acquire_mode: i8::from(limits.is_exact && call.version >= RENEWS),
            forgotten_topics_data: forgotten.into_iter().map(topic).collect(),
            ..write_session!(
                request.session,
                call,
                ShareFetchRequestData,
                FetchTopic,
                FetchPartition,
                BatchData
            )
        }
    }

    fn read_response(data: Self::ResponseData, call: &mut Call) -> Result<ResponseOf<Self>, FrameError> {
        let acquired = |it: &AcquiredRecords| StateBatch {
            first: offset(it.first_offset),
            last: offset(it.last_offset),
            state: RecordState::Acquired,
            deliveries: it.delivery_count as u16,
        };
        let partition = |it: PartitionData, rest| {
            let (batches, is_damaged) = fetch::split(it.records.unwrap_or_default())?;
            Ok::<_, FrameError>(SharedPartition {
                error: error(it.error_code).or(is_damaged.then_some(ErrorCode::CorruptMessage)),
                acknowledge_error: error(it.acknowledge_error_code),
                acquired: it.acquired_records.iter().map(acquired).collect(),
                batches,
                ..rest
            })
        };
        read_shared!(data, call, partition)
    }

    fn carrying(request: &RequestOf<Self>) -> RangeInclusive<i16> {
        since(if request.session.renews || request.limits.is_exact { RENEWS } else { 0 })
    }

    fn divide(request: &RequestOf<Self>, chosen: &RequestParts) -> Option<Divided<RequestOf<Self>>> {
        chosen.has_group(&request.session.group).then(|| (request.clone(), None))
    }

    fn inject(data: &mut Self::ResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message);
    }

    #[cfg(test)]
    fn samples() -> Vec<(RequestOf<Self>, ResponseOf<Self>)> {
        let sample = |is_new: bool| {
            let ((session, mut response), max_wait) = (crate::shares::sample(is_new), millis(500));
            let limits = ShareLimits {
                max_wait,
                min_bytes: 1,
                max_bytes: 900,
                max_records: 7,
                batch_size: 5,
                is_exact: is_new,
            };
            let acquired =
                StateBatch { first: offset(7), last: offset(9), state: RecordState::Acquired, deliveries: 2 };
            (response.lock, response.partitions[0].acquired) = (millis(30_000), vec![acquired]);
            let forgotten = vec![TopicPartition::new(session.partitions[0].0.topic, 5)];
            (Box::new(ShareFetchRequest { session, forgotten, limits }), response)
        };
        [true, false].map(sample).into()
    }
}
