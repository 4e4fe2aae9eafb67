//! BeginQuorumEpoch (API key 53): announces a new leader of the metadata quorum.

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    begin_quorum_epoch_request::{self as begin_request, BeginQuorumEpochRequestData},
    begin_quorum_epoch_response::{self as begin_response, BeginQuorumEpochResponseData},
};
use trial_model::protocol::{
    api::BeginQuorumEpoch,
    quorum::{BeginQuorumEpochRequest, BeginQuorumEpochResponse},
};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    quorum::{only_partition, some_epoch, topics},
};

impl_messages!(BeginQuorumEpochRequestData, BeginQuorumEpochResponseData without throttle time);

impl Codec for BeginQuorumEpoch {
    type Node = Self;
    type RequestData = BeginQuorumEpochRequestData;
    type ResponseData = BeginQuorumEpochResponseData;

    const KEY: i16 = 53;
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=1);

    fn read_request(
        data: BeginQuorumEpochRequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<BeginQuorumEpochRequest, Instead<BeginQuorumEpochResponseData>> {
        let requested = only_partition!(data)?;
        Ok(BeginQuorumEpochRequest {
            epoch: some_epoch(requested.leader_epoch)?,
            leader: some_node(requested.leader_id)?,
        })
    }

    fn write_response(
        response: &BeginQuorumEpochResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> BeginQuorumEpochResponseData {
        let partition = begin_response::PartitionData {
            error_code: code(response.error),
            leader_id: number(response.leader),
            leader_epoch: response.epoch.0 as i32,
            ..Default::default()
        };
        BeginQuorumEpochResponseData { topics: topics!(begin_response, partition), ..Default::default() }
    }

    fn write_request(
        request: &BeginQuorumEpochRequest,
        _: &mut Call,
        book: &ClusterBook,
    ) -> BeginQuorumEpochRequestData {
        let partition = begin_request::PartitionData {
            leader_id: request.leader.0 as i32,
            leader_epoch: request.epoch.0 as i32,
            ..Default::default()
        };
        BeginQuorumEpochRequestData {
            cluster_id: Some(string(&book.cluster)),
            topics: topics!(begin_request, partition),
            ..Default::default()
        }
    }

    fn read_response(
        data: BeginQuorumEpochResponseData,
        _: &mut Call,
    ) -> Result<BeginQuorumEpochResponse, FrameError> {
        let top = error(data.error_code);
        let reported = only_partition!(data)?;
        Ok(BeginQuorumEpochResponse {
            error: top.or(error(reported.error_code)),
            epoch: some_epoch(reported.leader_epoch)?,
            leader: node(reported.leader_id),
        })
    }

    #[cfg(test)]
    fn samples() -> Vec<(BeginQuorumEpochRequest, BeginQuorumEpochResponse)> {
        use crate::tests::samples::*;

        let request = BeginQuorumEpochRequest { epoch: E3, leader: C1 };
        let response = BeginQuorumEpochResponse { error: None, epoch: E3, leader: Some(C1) };
        vec![(request, response)]
    }
}
