//! EndQuorumEpoch (API key 54): announces that the leader of the metadata quorum resigns.

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    end_quorum_epoch_request::{self as end_request, EndQuorumEpochRequestData},
    end_quorum_epoch_response::{self as end_response, EndQuorumEpochResponseData},
};
use trial_model::protocol::{
    api::EndQuorumEpoch,
    quorum::{EndQuorumEpochRequest, EndQuorumEpochResponse},
};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    quorum::{only_partition, some_epoch, topics},
};

impl_messages!(EndQuorumEpochRequestData, EndQuorumEpochResponseData without throttle time);

impl Codec for EndQuorumEpoch {
    type Node = Self;
    type RequestData = EndQuorumEpochRequestData;
    type ResponseData = EndQuorumEpochResponseData;

    const KEY: i16 = 54;
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=1);

    fn read_request(
        data: EndQuorumEpochRequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<EndQuorumEpochRequest, Instead<EndQuorumEpochResponseData>> {
        let requested = only_partition!(data)?;
        let candidates = requested.preferred_candidates.iter().map(|candidate| candidate.candidate_id);
        let successors = requested.preferred_successors.iter().copied().chain(candidates);
        Ok(EndQuorumEpochRequest {
            epoch: some_epoch(requested.leader_epoch)?,
            leader: some_node(requested.leader_id)?,
            preferred_successors: successors.filter_map(node).collect(),
        })
    }

    fn write_response(
        response: &EndQuorumEpochResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> EndQuorumEpochResponseData {
        let partition = end_response::PartitionData {
            error_code: code(response.error),
            leader_id: number(response.leader),
            leader_epoch: response.epoch.0 as i32,
            ..Default::default()
        };
        EndQuorumEpochResponseData { topics: topics!(end_response, partition), ..Default::default() }
    }

    fn write_request(
        request: &EndQuorumEpochRequest,
        call: &mut Call,
        book: &ClusterBook,
    ) -> EndQuorumEpochRequestData {
        let mut partition = end_request::PartitionData {
            leader_id: request.leader.0 as i32,
            leader_epoch: request.epoch.0 as i32,
            ..Default::default()
        };
        let successors = request.preferred_successors.iter().map(|node| node.0 as i32);
        if call.version >= 1 {
            let candidate = |candidate_id| end_request::ReplicaInfo { candidate_id, ..Default::default() };
            partition.preferred_candidates = successors.map(candidate).collect();
        } else {
            partition.preferred_successors = successors.collect();
        }
        EndQuorumEpochRequestData {
            cluster_id: Some(string(&book.cluster)),
            topics: topics!(end_request, partition),
            ..Default::default()
        }
    }

    fn read_response(
        data: EndQuorumEpochResponseData,
        _: &mut Call,
    ) -> Result<EndQuorumEpochResponse, FrameError> {
        let top = error(data.error_code);
        let reported = only_partition!(data)?;
        Ok(EndQuorumEpochResponse {
            error: top.or(error(reported.error_code)),
            epoch: some_epoch(reported.leader_epoch)?,
            leader: node(reported.leader_id),
        })
    }

    #[cfg(test)]
    fn samples() -> Vec<(EndQuorumEpochRequest, EndQuorumEpochResponse)> {
        use crate::tests::samples::*;

        let request = EndQuorumEpochRequest {
            epoch: E3,
            leader: C1,
            preferred_successors: vec![NodeId::controller(3), NodeId::controller(2)],
        };
        let response =
            EndQuorumEpochResponse { error: Some(ErrorCode::FencedLeaderEpoch), epoch: E3, leader: None };
        vec![(request, response)]
    }
}
