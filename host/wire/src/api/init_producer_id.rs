//! InitProducerId (API key 22).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    init_producer_id_request::InitProducerIdRequestData,
    init_producer_id_response::InitProducerIdResponseData,
};
use trial_model::{
    protocol::{
        ErrorCode,
        api::InitProducerId,
        producer_ids::{InitProducerIdRequest, InitProducerIdResponse},
    },
    security::{Operation, ResourceType},
    units::{ProducerEpoch, ProducerId, TransactionalId},
};

use super::{Caller, Codec, Instead, since};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    permissions::{denial, idempotence_denial},
    refusal::{InjectedError, inject},
    transactions::fenced_since,
};

impl_messages!(InitProducerIdRequestData, InitProducerIdResponseData);

/// Since version 4 a client knows the error `PRODUCER_FENCED`.
const FENCED: i16 = 4;

impl Codec for InitProducerId {
    type Node = Self;
    type RequestData = InitProducerIdRequestData;
    type ResponseData = InitProducerIdResponseData;

    const KEY: i16 = 22;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=5);

    /// Refuses a producer id without an epoch, and an epoch without an id, with `InvalidRequest`.
    fn read_request(
        data: InitProducerIdRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<InitProducerIdRequest, Instead<InitProducerIdResponseData>> {
        if (data.producer_id == -1) != (data.producer_epoch == -1) {
            let denied = match &data.transactional_id {
                Some(id) => denial(call, Operation::Write, ResourceType::TransactionalId, id),
                None => idempotence_denial(call),
            };
            let error_code = denied.unwrap_or(ErrorCode::InvalidRequest).code();
            return Err(Instead::Answer(InitProducerIdResponseData {
                error_code,
                producer_epoch: -1,
                ..Default::default()
            }));
        }
        let timeout = millis(data.transaction_timeout_ms);
        let transactional = data.transactional_id.as_ref().map(|id| (TransactionalId(text(id)), timeout));
        let id = u64::try_from(data.producer_id).ok();
        let epoch = u16::try_from(data.producer_epoch).ok();
        let current = id.zip(epoch).map(|(id, epoch)| (ProducerId(id), ProducerEpoch(epoch)));
        Ok(InitProducerIdRequest { current, transactional })
    }

    fn write_response(
        response: &InitProducerIdResponse,
        call: &Call,
        _: &ClusterBook,
    ) -> InitProducerIdResponseData {
        let result = response.result.map_err(|error| fenced_since(FENCED, call.version, error));
        let (producer_id, producer_epoch) = match result {
            Ok((id, epoch)) => (id.0 as i64, epoch.0 as i16),
            Err(_) => (-1, -1),
        };
        InitProducerIdResponseData {
            error_code: error_of(&result),
            producer_id,
            producer_epoch,
            ..Default::default()
        }
    }

    fn write_request(
        request: &InitProducerIdRequest,
        call: &mut Call,
        _: &ClusterBook,
    ) -> InitProducerIdRequestData {
        let current = request.current.filter(|_| call.version >= 3);
        let (producer_id, producer_epoch) =
            current.map_or((-1, -1), |(id, epoch)| (id.0 as i64, epoch.0 as i16));
        InitProducerIdRequestData {
            transactional_id: request.transactional.as_ref().map(|(id, _)| string(id.as_str())),
            transaction_timeout_ms: request
                .transactional
                .as_ref()
                .map_or(i32::MAX, |(_, it)| millis_number(*it)),
            producer_id,
            producer_epoch,
            ..Default::default()
        }
    }

    fn read_response(
        data: InitProducerIdResponseData,
        _: &mut Call,
    ) -> Result<InitProducerIdResponse, FrameError> {
        let id = ProducerId(data.producer_id as u64);
        let epoch = ProducerEpoch(data.producer_epoch as u16);
        Ok(InitProducerIdResponse { result: result(data.error_code, (id, epoch)) })
    }

    /// All errors about transactions since 4, the producer's current id and epoch since 3 (KIP-360).
    fn carrying(request: &InitProducerIdRequest) -> RangeInclusive<i16> {
        match (&request.transactional, &request.current) {
            (Some(_), _) => since(FENCED),
            (None, Some(_)) => since(3),
            (None, None) => since(0),
        }
    }

    fn inject(data: &mut InitProducerIdResponseData, error: &InjectedError) {
        inject!(error, data: error_code);
    }

    #[cfg(test)]
    fn samples() -> Vec<(InitProducerIdRequest, InitProducerIdResponse)> {
        use crate::tests::samples::*;

        vec![
            (
                InitProducerIdRequest {
                    current: Some((P7, E5)),
                    transactional: Some((billing(), MS(60_000))),
                },
                InitProducerIdResponse { result: Ok((P7, E5)) },
            ),
            (
                InitProducerIdRequest {
                    current: Some((ProducerId(5), ProducerEpoch(2))),
                    transactional: None,
                },
                InitProducerIdResponse { result: Ok((ProducerId(5), ProducerEpoch(2))) },
            ),
        ]
    }
}
