//! FindCoordinator (API key 10).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    find_coordinator_request::FindCoordinatorRequestData,
    find_coordinator_response::{Coordinator, FindCoordinatorResponseData},
};
use trial_model::{
    protocol::{
        ErrorCode,
        api::FindCoordinator,
        group_admin::{CoordinatorKind, FindCoordinatorRequest, FindCoordinatorResponse},
    },
    units::{GroupId, NodeId},
};

use super::{Caller, Codec, Divided, Instead, since};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    messages,
    refusal::{InjectedError, NamedParts, RequestParts, divide, inject, replace},
};

impl_messages!(FindCoordinatorRequestData, FindCoordinatorResponseData);

/// Since version 1 also for transactions (KIP-98).
const KINDS: i16 = 1;
/// Since version 4 for many keys at once (KIP-699).
const MANY_KEYS: i16 = 4;

/// The first version that finds share coordinators (KIP-932).
const SHARE: i16 = 6;

impl Codec for FindCoordinator {
    type Node = Self;
    type RequestData = FindCoordinatorRequestData;
    type ResponseData = FindCoordinatorResponseData;

    const KEY: i16 = 10;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=6);
    const NAMES: NamedParts = NamedParts::GROUPS;

    fn read_request(
        data: FindCoordinatorRequestData,
        call: &mut Call,
        Caller { book, .. }: Caller<'_>,
    ) -> Result<FindCoordinatorRequest, Instead<FindCoordinatorResponseData>> {
        let keys: Vec<_> = match call.version {
            MANY_KEYS.. => data.coordinator_keys.iter().map(|key| GroupId(text(key))).collect(),
            _ => vec![GroupId(text(&data.key))],
        };
        let kind = match data.key_type {
            0 => CoordinatorKind::Group,
            1 => CoordinatorKind::Transaction,
            2 if call.version >= SHARE => CoordinatorKind::Share,
            _ => {
                let refused = keys.into_iter().map(|key| (key, Err(ErrorCode::InvalidRequest)));
                let response = FindCoordinatorResponse { coordinators: refused.collect() };
                return Err(Instead::Answer(Self::write_response(&response, call, book)));
            }
        };
        Ok(FindCoordinatorRequest { kind, keys })
    }

    fn write_response(
        response: &FindCoordinatorResponse,
        call: &Call,
        book: &ClusterBook,
    ) -> FindCoordinatorResponseData {
        let mut coordinators = response.coordinators.iter().map(|(key, found)| coordinator(key, found, book));
        if call.version >= MANY_KEYS {
            return FindCoordinatorResponseData {
                coordinators: coordinators.collect(),
                ..Default::default()
            };
        }
        let unknown = || coordinator(&GroupId::default(), &Err(ErrorCode::InvalidRequest), book);
        let only = coordinators.next().unwrap_or_else(unknown);
        // As in Kafka, the message of a success is the name of its code.
        let success = (only.error_code == 0).then(|| string("NONE"));
        FindCoordinatorResponseData {
            error_code: only.error_code,
            error_message: only.error_message.or(success),
            node_id: only.node_id,
            host: only.host,
            port: only.port,
            ..Default::default()
        }
    }

    fn write_request(
        request: &FindCoordinatorRequest,
        call: &mut Call,
        _: &ClusterBook,
    ) -> FindCoordinatorRequestData {
        let key_type = match request.kind {
            CoordinatorKind::Transaction if call.version >= KINDS => 1,
            CoordinatorKind::Share if call.version >= SHARE => 2,
            _ => 0,
        };
        let mut keys = request.keys.iter().map(|key| string(key.as_str()));
        match call.version {
            MANY_KEYS.. => FindCoordinatorRequestData {
                key_type,
                coordinator_keys: keys.collect(),
                ..Default::default()
            },
            _ => FindCoordinatorRequestData {
                key_type,
                key: keys.next().unwrap_or_default(),
                ..Default::default()
            },
        }
    }

    fn read_response(
        data: FindCoordinatorResponseData,
        call: &mut Call,
    ) -> Result<FindCoordinatorResponse, FrameError> {
        let found = |error_code, node_id| match error(error_code) {
            Some(error) => Ok(Err(error)),
            None => some_node(node_id).map(Ok),
        };
        let coordinators = match call.version {
            MANY_KEYS.. => {
                let each = data.coordinators.iter();
                each.map(|reported| {
                    Ok((GroupId(text(&reported.key)), found(reported.error_code, reported.node_id)?))
                })
                .collect::<Result<_, FrameError>>()?
            }
            // Before version 4 the response does not repeat the key.
            _ => vec![(GroupId::default(), found(data.error_code, data.node_id)?)],
        };
        Ok(FindCoordinatorResponse { coordinators })
    }

    /// The response names the group since 4 (KIP-699).
    fn carrying(_: &FindCoordinatorRequest) -> RangeInclusive<i16> {
        since(MANY_KEYS)
    }

    fn divide(
        request: &FindCoordinatorRequest,
        chosen: &RequestParts,
    ) -> Option<Divided<FindCoordinatorRequest>> {
        divide(request, |request| &mut request.keys, |key| chosen.has_group(key))
    }

    fn join(answer: &mut FindCoordinatorResponse, refused: FindCoordinatorResponse, _: &RequestParts) {
        replace(&mut answer.coordinators, refused.coordinators, |it| it.0.clone());
    }

    fn inject(data: &mut FindCoordinatorResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message coordinators [error_code error_message]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(FindCoordinatorRequest, FindCoordinatorResponse)> {
        use crate::tests::samples::*;

        let request =
            FindCoordinatorRequest { kind: CoordinatorKind::Transaction, keys: vec!["g".into(), "h".into()] };
        let response = FindCoordinatorResponse {
            coordinators: vec![("g".into(), Ok(B1)), ("h".into(), Err(ErrorCode::CoordinatorNotAvailable))],
        };
        vec![(request, response)]
    }
}

/// The entry for one key.
fn coordinator(key: &GroupId, found: &Result<NodeId, ErrorCode>, book: &ClusterBook) -> Coordinator {
    let (host, port) = match found {
        Ok(node) => {
            let (host, port) = book.endpoint(*node);
            (host, port.into())
        }
        Err(_) => ("", -1),
    };
    Coordinator {
        key: string(key.as_str()),
        node_id: number(found.ok()),
        host: string(host),
        port,
        error_code: error_of(found),
        error_message: found.err().map(|error| string(&messages::general(error))),
        ..Default::default()
    }
}
