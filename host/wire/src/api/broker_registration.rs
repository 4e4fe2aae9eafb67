//! BrokerRegistration (API key 62).

use std::ops::RangeInclusive;

use kacrab_protocol::{
    KafkaString, KafkaUuid,
    generated::{
        broker_registration_request::{BrokerRegistrationRequestData, Feature, Listener},
        broker_registration_response::BrokerRegistrationResponseData,
    },
};
use trial_model::{
    protocol::{
        Rare,
        api::BrokerRegistration,
        broker_registration::{BrokerRegistrationRequest, BrokerRegistrationResponse},
    },
    security::Operation,
    units::{BrokerEpoch, Incarnation},
};

use super::{Caller, Codec, Instead, since};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    directories,
    frame::{FrameError, impl_messages},
    permissions::cluster_denial,
    releases,
};

impl_messages!(BrokerRegistrationRequestData, BrokerRegistrationResponseData);

/// `INCONSISTENT_CLUSTER_ID`.
const OTHER_CLUSTER: i16 = 104;

impl Codec for BrokerRegistration {
    type Node = Self;
    type RequestData = BrokerRegistrationRequestData;
    type ResponseData = BrokerRegistrationResponseData;

    const KEY: i16 = 62;
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=4);

    fn read_request(
        data: BrokerRegistrationRequestData,
        call: &mut Call,
        Caller { book, .. }: Caller<'_>,
    ) -> Result<BrokerRegistrationRequest, Instead<BrokerRegistrationResponseData>> {
        if data.cluster_id.as_str() != book.cluster {
            let error_code =
                cluster_denial(call, Operation::ClusterAction).map_or(OTHER_CLUSTER, |it| it.code());
            let data = BrokerRegistrationResponseData { error_code, ..Default::default() };
            return Err(Instead::Answer(data));
        }
        Ok(BrokerRegistrationRequest {
            broker: some_node(data.broker_id)?,
            incarnation: Incarnation(data.incarnation_id.least_significant_bits()),
            previous_broker_epoch: broker_epoch(data.previous_broker_epoch),
            rack: text_or_null(data.rack.as_ref()),
            release: Rare(releases::release(
                data.features.iter().map(|it| (it.name.as_str(), it.max_supported_version)),
            )),
            log_dirs: Rare(directories::disks(&data.log_dirs)),
        })
    }

    fn write_response(
        response: &BrokerRegistrationResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> BrokerRegistrationResponseData {
        BrokerRegistrationResponseData {
            error_code: error_of(&response.result),
            broker_epoch: broker_epoch_number(response.result.ok()),
            ..Default::default()
        }
    }

    fn write_request(
        request: &BrokerRegistrationRequest,
        call: &mut Call,
        book: &ClusterBook,
    ) -> BrokerRegistrationRequestData {
        let (host, port) = book.endpoint(request.broker);
        let listener = Listener {
            name: KafkaString::from_static("PLAINTEXT"),
            host: string(host),
            port,
            ..Default::default()
        };
        let previous = request.previous_broker_epoch.filter(|_| call.version >= 3);
        let feature = |(name, min_supported_version, max_supported_version)| Feature {
            name: string(name),
            min_supported_version,
            max_supported_version,
            ..Default::default()
        };
        let log_dirs = if call.version >= 2 { *request.log_dirs } else { Default::default() };
        BrokerRegistrationRequestData {
            broker_id: request.broker.0 as i32,
            cluster_id: string(&book.cluster),
            incarnation_id: KafkaUuid::from_parts(0, request.incarnation.0),
            listeners: vec![listener],
            features: releases::supported_features(*request.release).map(feature).collect(),
            log_dirs: directories::of_log_dirs(request.broker, log_dirs),
            previous_broker_epoch: broker_epoch_number(previous),
            rack: request.rack.as_deref().map(string),
            ..Default::default()
        }
    }

    fn read_response(
        data: BrokerRegistrationResponseData,
        _: &mut Call,
    ) -> Result<BrokerRegistrationResponse, FrameError> {
        let epoch = BrokerEpoch(data.broker_epoch as u64);
        Ok(BrokerRegistrationResponse { result: result(data.error_code, epoch) })
    }

    /// Log directories since 2 (KIP-858), the previous broker epoch since 3 (KIP-966).
    fn carrying(request: &BrokerRegistrationRequest) -> RangeInclusive<i16> {
        since(if request.previous_broker_epoch.is_some() {
            3
        } else {
            2 * i16::from(!request.log_dirs.is_empty())
        })
    }

    #[cfg(test)]
    fn samples() -> Vec<(BrokerRegistrationRequest, BrokerRegistrationResponse)> {
        use crate::tests::samples::*;

        let request = BrokerRegistrationRequest {
            broker: B1,
            incarnation: Incarnation(u64::MAX - 1),
            previous_broker_epoch: Some(BrokerEpoch(8)),
            rack: Some("r1".into()),
            release: Rare(trial_model::config::Release::V3_9),
            log_dirs: Rare([0, 2].map(trial_model::disk::DiskId).into_iter().collect()),
        };
        let response = BrokerRegistrationResponse { result: Ok(BrokerEpoch(8)) };
        vec![(request, response)]
    }
}
