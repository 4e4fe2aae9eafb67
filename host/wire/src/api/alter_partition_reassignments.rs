//! AlterPartitionReassignments (API key 45, KIP-455, KIP-860).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    alter_partition_reassignments_request::{
        AlterPartitionReassignmentsRequestData, ReassignablePartition, ReassignableTopic,
    },
    alter_partition_reassignments_response::{
        AlterPartitionReassignmentsResponseData, ReassignablePartitionResponse, ReassignableTopicResponse,
    },
};
use trial_model::protocol::{
    TopicName,
    api::{AlterPartitionReassignments, alter_partition_reassignments::*},
};

use super::{Caller, Codec, Instead, since};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    messages,
    refusal::{InjectedError, inject},
};

impl_messages!(AlterPartitionReassignmentsRequestData, AlterPartitionReassignmentsResponseData);

/// Since this version a request can forbid a change of the replication factor.
const KEEPS_FACTOR: i16 = 1;

impl Codec for AlterPartitionReassignments {
    type Node = Self;
    type RequestData = AlterPartitionReassignmentsRequestData;
    type ResponseData = AlterPartitionReassignmentsResponseData;

    const KEY: i16 = 45;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=1);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=1);

    /// A number that names no node makes the list empty, which the controller refuses as it would the number.
    fn read_request(
        data: Self::RequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<AlterPartitionReassignmentsRequest, Instead<Self::ResponseData>> {
        let brokers =
            |numbers: Vec<i32>| numbers.into_iter().map(node).collect::<Option<_>>().unwrap_or_default();
        let mut partitions = Vec::new();
        for topic in data.topics {
            let name = TopicName(text(&topic.name));
            let wanted = topic.partitions.into_iter();
            partitions.extend(wanted.map(|it| (named(&name, it.partition_index), it.replicas.map(brokers))));
        }
        let may_change_replication_factor =
            call.version < KEEPS_FACTOR || data.allow_replication_factor_change;
        Ok(AlterPartitionReassignmentsRequest {
            partitions,
            may_change_replication_factor,
            timeout: millis(data.timeout_ms),
        })
    }

    fn write_response(
        response: &AlterPartitionReassignmentsResponse,
        call: &Call,
        _: &ClusterBook,
    ) -> Self::ResponseData {
        let message = |error| string(&messages::general(error));
        let results = response.partitions.iter().map(|(partition, result)| {
            let data = ReassignablePartitionResponse {
                partition_index: partition.partition as i32,
                error_code: error_of(result),
                error_message: result.err().map(message),
                ..Default::default()
            };
            (&partition.topic, data)
        });
        let topic = |(name, partitions): (&TopicName, _)| ReassignableTopicResponse {
            name: string(name.as_str()),
            partitions,
            ..Default::default()
        };
        AlterPartitionReassignmentsResponseData {
            allow_replication_factor_change: call.version < KEEPS_FACTOR
                || response.may_change_replication_factor,
            error_code: code(response.error),
            error_message: response.error.map(message),
            responses: by_topic(results).into_iter().map(topic).collect(),
            ..Default::default()
        }
    }

    fn write_request(
        request: &AlterPartitionReassignmentsRequest,
        call: &mut Call,
        _: &ClusterBook,
    ) -> Self::RequestData {
        let wanted = request.partitions.iter().map(|(partition, replicas)| {
            let replicas = replicas.as_ref().map(|all| all.iter().map(|it| number(Some(*it))).collect());
            let data = ReassignablePartition {
                partition_index: partition.partition as i32,
                replicas,
                ..Default::default()
            };
            (&partition.topic, data)
        });
        let topic = |(name, partitions): (&TopicName, _)| ReassignableTopic {
            name: string(name.as_str()),
            partitions,
            ..Default::default()
        };
        AlterPartitionReassignmentsRequestData {
            timeout_ms: millis_number(request.timeout),
            allow_replication_factor_change: call.version < KEEPS_FACTOR
                || request.may_change_replication_factor,
            topics: by_topic(wanted).into_iter().map(topic).collect(),
            ..Default::default()
        }
    }

    fn read_response(
        data: Self::ResponseData,
        call: &mut Call,
    ) -> Result<AlterPartitionReassignmentsResponse, FrameError> {
        let mut partitions = Vec::new();
        for topic in &data.responses {
            let name = TopicName(text(&topic.name));
            partitions.extend(
                topic
                    .partitions
                    .iter()
                    .map(|it| (named(&name, it.partition_index), result(it.error_code, ()))),
            );
        }
        let may_change_replication_factor =
            call.version < KEEPS_FACTOR || data.allow_replication_factor_change;
        Ok(AlterPartitionReassignmentsResponse {
            error: error(data.error_code),
            may_change_replication_factor,
            partitions,
        })
    }

    fn carrying(_: &AlterPartitionReassignmentsRequest) -> RangeInclusive<i16> {
        since(KEEPS_FACTOR)
    }

    fn inject(data: &mut Self::ResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message responses [partitions [error_code error_message]]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse)> {
        use trial_model::{protocol::ErrorCode, units::NodeId};

        use crate::tests::samples::*;

        let partitions =
            vec![(orders(0), Some(vec![NodeId::broker(3), NodeId::broker(1)])), (orders(2), None)];
        let request = AlterPartitionReassignmentsRequest {
            partitions,
            may_change_replication_factor: false,
            timeout: MS(9),
        };
        let partitions = vec![(orders(0), Ok(())), (orders(2), Err(ErrorCode::NoReassignmentInProgress))];
        vec![(
            request,
            AlterPartitionReassignmentsResponse {
                error: None,
                may_change_replication_factor: false,
                partitions,
            },
        )]
    }
}
