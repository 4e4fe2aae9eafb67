//! WriteTxnMarkers (API key 27).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequestData},
    write_txn_markers_response::{
        WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
        WriteTxnMarkersResponseData,
    },
};
use trial_model::{
    protocol::{
        ErrorCode, NamedPartition, TopicName,
        api::WriteTxnMarkers,
        transactions::{
            TransactionResult, TransactionVersion, TxnMarker, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
        },
    },
    units::ProducerId,
};

use super::{Caller, Codec, Instead, since};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    refusal::{InjectedError, inject},
    transactions::{indexes_by_topic, named_partitions, producer},
};

impl_messages!(WriteTxnMarkersRequestData, WriteTxnMarkersResponseData without throttle time);

impl Codec for WriteTxnMarkers {
    type Node = Self;
    type RequestData = WriteTxnMarkersRequestData;
    type ResponseData = WriteTxnMarkersResponseData;

    const KEY: i16 = 27;
    const BROKERS: Option<RangeInclusive<i16>> = Some(1..=2);

    fn read_request(
        data: WriteTxnMarkersRequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<WriteTxnMarkersRequest, Instead<WriteTxnMarkersResponseData>> {
        let marker = |it: &WritableTxnMarker| {
            let (producer, epoch) = producer(it.producer_id, it.producer_epoch);
            TxnMarker {
                producer,
                epoch,
                result: if it.transaction_result {
                    TransactionResult::Commit
                } else {
                    TransactionResult::Abort
                },
                coordinator_epoch: self::epoch(it.coordinator_epoch),
                version: TransactionVersion::from_level(it.transaction_version.into()).unwrap_or_default(),
                partitions: it
                    .topics
                    .iter()
                    .flat_map(|it| named_partitions(&it.name, &it.partition_indexes))
                    .collect(),
            }
        };
        Ok(WriteTxnMarkersRequest { markers: data.markers.iter().map(marker).collect() })
    }

    fn write_response(
        response: &WriteTxnMarkersResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> WriteTxnMarkersResponseData {
        let partition = |(it, error): &(NamedPartition, Option<ErrorCode>)| {
            let result = WritableTxnMarkerPartitionResult {
                partition_index: it.partition as i32,
                error_code: code(*error),
                ..Default::default()
            };
            (it.topic.clone(), result)
        };
        let topic = |(name, partitions): (TopicName, _)| WritableTxnMarkerTopicResult {
            name: string(name.as_str()),
            partitions,
            ..Default::default()
        };
        let marker = |(id, partitions): &(ProducerId, Vec<_>)| WritableTxnMarkerResult {
            producer_id: id.0 as i64,
            topics: by_topic(partitions.iter().map(partition)).into_iter().map(topic).collect(),
            ..Default::default()
        };
        WriteTxnMarkersResponseData {
            markers: response.markers.iter().map(marker).collect(),
            ..Default::default()
        }
    }

    fn write_request(
        request: &WriteTxnMarkersRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> WriteTxnMarkersRequestData {
        let topic = |(name, partition_indexes): (TopicName, _)| WritableTxnMarkerTopic {
            name: string(name.as_str()),
            partition_indexes,
            ..Default::default()
        };
        let marker = |it: &TxnMarker| WritableTxnMarker {
            producer_id: it.producer.0 as i64,
            producer_epoch: it.epoch.0 as i16,
            transaction_result: it.result == TransactionResult::Commit,
            topics: indexes_by_topic(&it.partitions).into_iter().map(topic).collect(),
            coordinator_epoch: epoch_number(it.coordinator_epoch),
            transaction_version: it.version.level() as i8,
            ..Default::default()
        };
        WriteTxnMarkersRequestData {
            markers: request.markers.iter().map(marker).collect(),
            ..Default::default()
        }
    }

    fn read_response(
        data: WriteTxnMarkersResponseData,
        _: &mut Call,
    ) -> Result<WriteTxnMarkersResponse, FrameError> {
        let marker = |it: &WritableTxnMarkerResult| {
            let each = it.topics.iter().flat_map(|topic| {
                let name = TopicName(text(&topic.name));
                topic
                    .partitions
                    .iter()
                    .map(move |it| (named(&name, it.partition_index), error(it.error_code)))
            });
            (ProducerId(it.producer_id as u64), each.collect())
        };
        Ok(WriteTxnMarkersResponse { markers: data.markers.iter().map(marker).collect() })
    }

    /// The rules of the transaction since 2 (KIP-1228).
    fn carrying(_: &WriteTxnMarkersRequest) -> RangeInclusive<i16> {
        since(2)
    }

    fn inject(data: &mut WriteTxnMarkersResponseData, error: &InjectedError) {
        inject!(error, data: markers [topics [partitions [error_code]]]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(WriteTxnMarkersRequest, WriteTxnMarkersResponse)> {
        use crate::tests::samples::*;

        let request = {
            let marker = TxnMarker {
                producer: P7,
                epoch: E5,
                result: TransactionResult::Commit,
                coordinator_epoch: Some(E3),
                version: V2,
                partitions: vec![orders(0), orders(2)],
            };
            WriteTxnMarkersRequest { markers: vec![marker] }
        };
        let response = {
            let refused = vec![(orders(0), None), (orders(2), Some(ErrorCode::UnknownTopicOrPartition))];
            WriteTxnMarkersResponse { markers: vec![(P7, refused.clone())] }
        };
        vec![(request, response)]
    }
}
