//! ListPartitionReassignments (API key 46, KIP-455).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    list_partition_reassignments_request::{
        ListPartitionReassignmentsRequestData, ListPartitionReassignmentsTopics,
    },
    list_partition_reassignments_response::{
        ListPartitionReassignmentsResponseData, OngoingPartitionReassignment, OngoingTopicReassignment,
    },
};
use trial_model::protocol::{
    TopicName,
    api::{ListPartitionReassignments, list_partition_reassignments::*},
};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    messages,
    refusal::{InjectedError, inject},
};

impl_messages!(ListPartitionReassignmentsRequestData, ListPartitionReassignmentsResponseData);

impl Codec for ListPartitionReassignments {
    type Node = Self;
    type RequestData = ListPartitionReassignmentsRequestData;
    type ResponseData = ListPartitionReassignmentsResponseData;

    const KEY: i16 = 46;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=0);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=0);

    fn read_request(
        data: Self::RequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<ListPartitionReassignmentsRequest, Instead<Self::ResponseData>> {
        let of_topic = |topic: ListPartitionReassignmentsTopics| {
            let name = TopicName(text(&topic.name));
            topic.partition_indexes.into_iter().map(move |index| named(&name, index))
        };
        let partitions = data.topics.map(|topics| topics.into_iter().flat_map(of_topic).collect());
        Ok(ListPartitionReassignmentsRequest { partitions, timeout: millis(data.timeout_ms) })
    }

    fn write_response(
        response: &ListPartitionReassignmentsResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> Self::ResponseData {
        let ongoing = response.partitions.iter().map(|it| {
            let data = OngoingPartitionReassignment {
                partition_index: it.partition.partition as i32,
                replicas: it.replicas.iter().map(|replica| number(Some(*replica))).collect(),
                adding_replicas: numbers(&it.adding),
                removing_replicas: numbers(&it.removing),
                ..Default::default()
            };
            (&it.partition.topic, data)
        });
        let topic = |(name, partitions): (&TopicName, _)| OngoingTopicReassignment {
            name: string(name.as_str()),
            partitions,
            ..Default::default()
        };
        ListPartitionReassignmentsResponseData {
            error_code: code(response.error),
            error_message: response.error.map(|error| string(&messages::general(error))),
            topics: by_topic(ongoing).into_iter().map(topic).collect(),
            ..Default::default()
        }
    }

    fn write_request(
        request: &ListPartitionReassignmentsRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> Self::RequestData {
        let topic = |(name, partition_indexes): (&TopicName, _)| ListPartitionReassignmentsTopics {
            name: string(name.as_str()),
            partition_indexes,
            ..Default::default()
        };
        let topics = request.partitions.as_ref().map(|partitions| {
            by_topic(partitions.iter().map(|it| (&it.topic, it.partition as i32)))
                .into_iter()
                .map(topic)
                .collect()
        });
        ListPartitionReassignmentsRequestData {
            timeout_ms: millis_number(request.timeout),
            topics,
            ..Default::default()
        }
    }

    fn read_response(
        data: Self::ResponseData,
        _: &mut Call,
    ) -> Result<ListPartitionReassignmentsResponse, FrameError> {
        let mut partitions = Vec::new();
        for topic in &data.topics {
            let name = TopicName(text(&topic.name));
            partitions.extend(topic.partitions.iter().map(|it| OngoingReassignment {
                partition: named(&name, it.partition_index),
                replicas: it.replicas.iter().copied().filter_map(node).collect(),
                adding: nodes(&it.adding_replicas),
                removing: nodes(&it.removing_replicas),
            }));
        }
        Ok(ListPartitionReassignmentsResponse { error: error(data.error_code), partitions })
    }

    fn inject(data: &mut Self::ResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message);
    }

    #[cfg(test)]
    fn samples() -> Vec<(ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse)> {
        use trial_model::units::NodeId;

        use crate::tests::samples::*;

        let replicas = [4, 2, 1].map(NodeId::broker).to_vec();
        let ongoing = OngoingReassignment {
            partition: orders(2),
            replicas,
            adding: nodes(&[4]),
            removing: nodes(&[1]),
        };
        let response = ListPartitionReassignmentsResponse { error: None, partitions: vec![ongoing] };
        let request = |partitions| ListPartitionReassignmentsRequest { partitions, timeout: MS(9) };
        vec![(request(Some(vec![orders(0), orders(2)])), response.clone()), (request(None), response)]
    }
}
