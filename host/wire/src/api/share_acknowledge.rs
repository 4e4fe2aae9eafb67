//! ShareAcknowledge (API key 79, KIP-932).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    share_acknowledge_request::{
        AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch as BatchData,
        ShareAcknowledgeRequestData,
    },
    share_acknowledge_response::{
        LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareAcknowledgeResponseData,
        ShareAcknowledgeTopicResponse,
    },
};
use trial_model::{
    protocol::{
        ErrorCode,
        api::ShareAcknowledge,
        share::{AcknowledgementBatch, ShareAcknowledgeRequest, ShareResponse, SharedPartition},
    },
    units::{GroupId, MemberId, TopicPartition},
};

use super::{Caller, Codec, Divided, Instead, RequestOf, ResponseOf, since};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    refusal::{InjectedError, NamedParts, RequestParts, inject},
    shares::{RENEWS, message, read_session, read_shared, write_session, write_shared},
};

impl_messages!(ShareAcknowledgeRequestData, ShareAcknowledgeResponseData);

impl Codec for ShareAcknowledge {
    type Node = Self;
    type RequestData = ShareAcknowledgeRequestData;
    type ResponseData = ShareAcknowledgeResponseData;

    const KEY: i16 = 79;
    const BROKERS: Option<RangeInclusive<i16>> = Some(1..=2);
    const NAMES: NamedParts = NamedParts::GROUPS;

    fn read_request(
        data: Self::RequestData,
        call: &mut Call,
        Caller { book, .. }: Caller<'_>,
    ) -> Result<RequestOf<Self>, Instead<Self::ResponseData>> {
        Ok(read_session!(data, call, book))
    }

    fn write_response(response: &ShareResponse, call: &Call, book: &ClusterBook) -> Self::ResponseData {
        let partition = |it: &SharedPartition| PartitionData {
            error_code: code(it.acknowledge_error),
            error_message: message(it.acknowledge_error),
            ..Default::default()
        };
        let mut data = write_shared!(
            response,
            call,
            book,
            ShareAcknowledgeResponseData,
            ShareAcknowledgeTopicResponse,
            partition
        );
        data.acquisition_lock_timeout_ms *= i32::from(call.version >= RENEWS);
        data
    }

    fn write_request(request: &RequestOf<Self>, call: &mut Call, _: &ClusterBook) -> Self::RequestData {
        write_session!(
            request,
            call,
            ShareAcknowledgeRequestData,
            AcknowledgeTopic,
            AcknowledgePartition,
            BatchData
        )
    }

    fn read_response(data: Self::ResponseData, call: &mut Call) -> Result<ResponseOf<Self>, FrameError> {
        let partition = |it: PartitionData, rest| {
            Ok::<_, FrameError>(SharedPartition { acknowledge_error: error(it.error_code), ..rest })
        };
        read_shared!(data, call, partition)
    }

    /// An older response does not say how long locks last.
    fn carrying(_: &RequestOf<Self>) -> RangeInclusive<i16> {
        since(RENEWS)
    }

    fn divide(request: &RequestOf<Self>, chosen: &RequestParts) -> Option<Divided<RequestOf<Self>>> {
        chosen.has_group(&request.group).then(|| (request.clone(), None))
    }

    fn inject(data: &mut Self::ResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message);
    }

    #[cfg(test)]
    fn samples() -> Vec<(RequestOf<Self>, ResponseOf<Self>)> {
        [true, false].map(crate::shares::sample).into()
    }
}
