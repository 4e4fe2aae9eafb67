//! BrokerHeartbeat (API key 63).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    broker_heartbeat_request::BrokerHeartbeatRequestData,
    broker_heartbeat_response::BrokerHeartbeatResponseData,
};
use trial_model::protocol::{
    Rare,
    api::BrokerHeartbeat,
    broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerStanding},
};

use super::{Caller, Codec, Instead, since};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    directories,
    frame::{FrameError, impl_messages},
};

impl_messages!(BrokerHeartbeatRequestData, BrokerHeartbeatResponseData);

impl Codec for BrokerHeartbeat {
    type Node = Self;
    type RequestData = BrokerHeartbeatRequestData;
    type ResponseData = BrokerHeartbeatResponseData;

    const KEY: i16 = 63;
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=2);

    fn read_request(
        data: BrokerHeartbeatRequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<BrokerHeartbeatRequest, Instead<BrokerHeartbeatResponseData>> {
        Ok(BrokerHeartbeatRequest {
            broker: some_node(data.broker_id)?,
            broker_epoch: broker_epoch(data.broker_epoch).ok_or(FrameError::Malformed)?,
            metadata_end: some_offset(data.current_metadata_offset.saturating_add(1)).unwrap_or_default(),
            want_fence: data.want_fence,
            want_shutdown: data.want_shut_down,
            offline_log_dirs: Rare(directories::disks(&data.offline_log_dirs)),
        })
    }

    fn write_response(
        response: &BrokerHeartbeatResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> BrokerHeartbeatResponseData {
        let standing = response.result.ok();
        BrokerHeartbeatResponseData {
            error_code: error_of(&response.result),
            is_caught_up: standing.is_some_and(|standing| standing.caught_up),
            is_fenced: standing.is_none_or(|standing| standing.fenced),
            should_shut_down: standing.is_some_and(|standing| standing.may_shut_down),
            ..Default::default()
        }
    }

    fn write_request(
        request: &BrokerHeartbeatRequest,
        call: &mut Call,
        _: &ClusterBook,
    ) -> BrokerHeartbeatRequestData {
        let offline = if call.version >= 1 { *request.offline_log_dirs } else { Default::default() };
        BrokerHeartbeatRequestData {
            broker_id: request.broker.0 as i32,
            broker_epoch: request.broker_epoch.0 as i64,
            // The protocol has the offset of the last record, the model the offset after it.
            current_metadata_offset: offset_number(request.metadata_end.before()),
            want_fence: request.want_fence,
            want_shut_down: request.want_shutdown,
            offline_log_dirs: directories::of_log_dirs(request.broker, offline),
            ..Default::default()
        }
    }

    fn read_response(
        data: BrokerHeartbeatResponseData,
        _: &mut Call,
    ) -> Result<BrokerHeartbeatResponse, FrameError> {
        let standing = BrokerStanding {
            caught_up: data.is_caught_up,
            fenced: data.is_fenced,
            may_shut_down: data.should_shut_down,
        };
        Ok(BrokerHeartbeatResponse { result: result(data.error_code, standing) })
    }

    /// Failed log directories since 1 (KIP-858).
    fn carrying(request: &BrokerHeartbeatRequest) -> RangeInclusive<i16> {
        since(i16::from(!request.offline_log_dirs.is_empty()))
    }

    #[cfg(test)]
    fn samples() -> Vec<(BrokerHeartbeatRequest, BrokerHeartbeatResponse)> {
        use crate::tests::samples::*;

        let request = BrokerHeartbeatRequest {
            broker: B1,
            broker_epoch: BrokerEpoch(8),
            metadata_end: Offset(45),
            want_fence: false,
            want_shutdown: true,
            offline_log_dirs: Rare([trial_model::disk::DiskId(1)].into_iter().collect()),
        };
        let response = BrokerHeartbeatResponse {
            result: Ok(BrokerStanding { caught_up: true, fenced: false, may_shut_down: true }),
        };
        vec![(request, response)]
    }
}
