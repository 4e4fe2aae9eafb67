//! DescribeCluster (API key 60, KIP-700, KIP-919, KIP-1073): brokers describe the brokers, controllers the controllers.

use std::{ops::RangeInclusive, sync::Arc};

use kacrab_protocol::generated::{
    describe_cluster_request::DescribeClusterRequestData,
    describe_cluster_response::{DescribeClusterBroker, DescribeClusterResponseData},
};
use trial_model::security::Resource;
use trial_model::{
    protocol::{
        ErrorCode, Exchange, Request, Response, Variant,
        metadata::{MetadataRequest, MetadataResponse},
        quorum::{DescribeQuorumRequest, DescribeQuorumResponse},
    },
    units::{NodeId, NodeRole},
};

use super::{Caller, Codec, Instead, metadata::controller_stand_in};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    convert::*,
    frame::impl_messages,
    permissions,
    refusal::{InjectedError, Refused, Refusing, inject},
    versions::Listener,
};

impl_messages!(DescribeClusterRequestData, DescribeClusterResponseData);

/// The endpoint types.
const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;
/// `INVALID_REQUEST`: replaces the other errors in version 0.
const INVALID_REQUEST: i16 = 42;
/// `MISMATCHED_ENDPOINT_TYPE`: the request asks brokers for controllers, or controllers for brokers.
const MISMATCHED: i16 = 114;
/// `UNSUPPORTED_ENDPOINT_TYPE`: neither brokers nor controllers.
const UNSUPPORTED: i16 = 115;

impl Codec for DescribeCluster {
    type Node = Self;
    type RequestData = DescribeClusterRequestData;
    type ResponseData = DescribeClusterResponseData;

    const KEY: i16 = 60;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=2);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=2);

    /// The request that the node must answer: a broker knows the brokers from its metadata, and a controller knows the
    /// leader of the quorum.
    fn read_request(
        data: DescribeClusterRequestData,
        call: &mut Call,
        Caller { listener, .. }: Caller<'_>,
    ) -> Result<Request, Instead<DescribeClusterResponseData>> {
        call.wants_cluster_operations = data.include_cluster_authorized_operations;
        if data.include_fenced_brokers {
            call.echo = Echo::FencedBrokers;
        }
        let (error, why) = match (listener, data.endpoint_type) {
            (Listener::Broker, BROKERS) => {
                let request = MetadataRequest { topics: Some(Vec::new()), allow_auto_topic_creation: false };
                return Ok(Request::Metadata(request));
            }
            (Listener::Controller, CONTROLLERS) => {
                return Ok(Request::DescribeQuorum(DescribeQuorumRequest {}));
            }
            (Listener::Broker, CONTROLLERS) => (
                MISMATCHED,
                "Brokers describe brokers only: ask a controller (--bootstrap-controller) for the controllers.",
            ),
            (Listener::Controller, BROKERS) => (
                MISMATCHED,
                "Controllers describe controllers only: ask a broker (--bootstrap-server) for the brokers.",
            ),
            _ => (UNSUPPORTED, "The endpoint type must be 1 (brokers) or 2 (controllers)."),
        };
        Err(Instead::Answer(DescribeClusterResponseData {
            error_code: if call.version == 0 { INVALID_REQUEST } else { error },
            error_message: Some(string(why)),
            ..Default::default()
        }))
    }

    fn write_response(response: &Response, call: &Call, book: &ClusterBook) -> DescribeClusterResponseData {
        match response {
            Response::Metadata(response) => write_brokers(response, call, book),
            Response::DescribeQuorum(DescribeQuorumResponse { error: Some(error), .. })
                if error.is_denial() =>
            {
                DescribeClusterResponseData { error_code: error.code(), ..Default::default() }
            }
            Response::DescribeQuorum(response) => write_controllers(response, call, book),
            _ => DescribeClusterResponseData::default(),
        }
    }

    fn refuse(_: &Request, _: &Refusing<'_>) -> Option<Refused<Request, Response>> {
        let nothing = MetadataResponse::empty();
        Some(Refused { response: Response::Metadata(nothing), rest: None, everywhere: true })
    }

    fn inject(data: &mut DescribeClusterResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message);
    }
}

/// The response of a broker.
fn write_brokers(
    response: &MetadataResponse,
    call: &Call,
    book: &ClusterBook,
) -> DescribeClusterResponseData {
    let serving = response.brokers.iter().map(|node| (node, response.rack_of(node)));
    let fenced = response.fenced.iter().filter(|_| matches!(call.echo, Echo::FencedBrokers));
    let mut data =
        describe(BROKERS, serving.chain(fenced.map(|node| (node, book.racks.get(&node)))), call, book);
    data.brokers.iter_mut().skip(response.brokers.len()).for_each(|broker| broker.is_fenced = true);
    DescribeClusterResponseData { controller_id: controller_stand_in(response, call), ..data }
}

/// The response of a controller. The active controller is -1 if this controller knows no leader of the quorum.
fn write_controllers(
    response: &DescribeQuorumResponse,
    call: &Call,
    book: &ClusterBook,
) -> DescribeClusterResponseData {
    let controllers = book.endpoints.keys().copied().filter(|node| node.role() == NodeRole::Controller);
    DescribeClusterResponseData {
        controller_id: number(response.leader),
        ..describe(CONTROLLERS, controllers.map(|node| (node, None)), call, book)
    }
}

/// Describes nodes, each with its rack.
fn describe<'a>(
    endpoint_type: i8,
    nodes: impl Iterator<Item = (NodeId, Option<&'a Arc<str>>)>,
    call: &Call,
    book: &ClusterBook,
) -> DescribeClusterResponseData {
    let nodes = nodes.map(|(node, rack)| {
        let (host, port) = book.endpoint(node);
        DescribeClusterBroker {
            broker_id: node.0 as i32,
            host: string(host),
            port: port.into(),
            rack: rack.map(|rack| string(rack)),
            ..Default::default()
        }
    });
    DescribeClusterResponseData {
        endpoint_type,
        cluster_id: string(&book.cluster),
        brokers: nodes.collect(),
        cluster_authorized_operations: permissions::field(
            call,
            Resource::cluster,
            call.wants_cluster_operations,
        ),
        ..Default::default()
    }
}

/// The API. Brokers and controllers turn it into different requests.
pub(crate) enum DescribeCluster {}

impl Exchange for DescribeCluster {
    type Request = Request;
    type Response = Response;

    fn refused(request: &Request, error: ErrorCode) -> Response {
        request.refused(error)
    }
}

impl Variant for DescribeCluster {
    fn request(request: Request) -> Request {
        request
    }
    fn response(response: Response) -> Response {
        response
    }
    fn of_request(request: &Request) -> Option<&Request> {
        Some(request)
    }
    fn of_response(response: &Response) -> Option<&Response> {
        matches!(response, Response::Metadata(_) | Response::DescribeQuorum(_)).then_some(response)
    }
    fn into_response(response: Response) -> Option<Response> {
        Some(response)
    }
}

#[cfg(test)]
mod tests {
    use trial_model::units::{LeaderEpoch, NodeSet, Offset};

    use super::*;
    use crate::{Endpoint, tests::read};

    fn asked(listener: Listener, endpoint_type: i8, version: i16) -> Result<Request, i16> {
        let data = DescribeClusterRequestData { endpoint_type, ..Default::default() };
        let mut call = Call::new(DescribeCluster::KEY, version, 1);
        read::<DescribeCluster>(listener, data, &mut call).map_err(|response| response.error_code)
    }

    #[test]
    fn a_listener_describes_only_nodes_of_its_own_kind() {
        assert!(matches!(asked(Listener::Broker, BROKERS, 1), Ok(Request::Metadata(_))));
        assert!(matches!(asked(Listener::Controller, CONTROLLERS, 1), Ok(Request::DescribeQuorum(_))));
        assert_eq!(asked(Listener::Broker, CONTROLLERS, 1), Err(MISMATCHED));
        assert_eq!(asked(Listener::Controller, BROKERS, 1), Err(MISMATCHED));
        // Version 0 has no endpoint type, so the request is for brokers.
        assert_eq!(asked(Listener::Controller, BROKERS, 0), Err(INVALID_REQUEST));
        assert_eq!(asked(Listener::Controller, 3, 1), Err(UNSUPPORTED));
    }

    #[test]
    fn fenced_brokers_are_described_only_on_request() {
        let [brokers, fenced] = [1, 2].map(|nth| [NodeId::broker(nth)].into_iter().collect());
        let response = MetadataResponse { brokers, fenced, ..MetadataResponse::empty() };
        let described = |include_fenced_brokers| {
            let data = DescribeClusterRequestData {
                endpoint_type: BROKERS,
                include_fenced_brokers,
                ..Default::default()
            };
            let mut call = Call::new(DescribeCluster::KEY, 2, 1);
            assert!(read::<DescribeCluster>(Listener::Broker, data, &mut call).is_ok());
            let brokers = write_brokers(&response, &call, &ClusterBook::default()).brokers;
            brokers.iter().map(|it| (it.broker_id, it.is_fenced)).collect::<Vec<_>>()
        };
        assert_eq!(described(false), [(1, false)]);
        assert_eq!(described(true), [(1, false), (2, true)]);
    }

    #[test]
    fn a_controller_names_all_controllers_and_the_active_one() {
        let nodes = [NodeId::broker(1), NodeId::controller(1), NodeId::controller(2)];
        let endpoints = nodes.into_iter().zip(9092..).map(|(node, port)| {
            let host = "127.0.0.1".to_owned();
            (node, Endpoint { host, port })
        });
        let book = ClusterBook { endpoints: endpoints.collect(), ..Default::default() };
        let call = Call::new(DescribeCluster::KEY, 1, 1);
        let described = |leader| {
            let response = DescribeQuorumResponse {
                observer_directories: Default::default(),
                voter_directories: Default::default(),
                error: None,
                epoch: LeaderEpoch(3),
                leader,
                high_watermark: Offset(5),
                voters: Vec::new(),
                observers: NodeSet::new(),
                fetches: Default::default(),
            };
            write_controllers(&response, &call, &book)
        };
        let response = described(Some(NodeId::controller(2)));
        assert_eq!(response.controller_id, NodeId::controller(2).0 as i32);
        assert_eq!(response.endpoint_type, CONTROLLERS);
        let found: Vec<(i32, i32)> = response.brokers.iter().map(|it| (it.broker_id, it.port)).collect();
        assert_eq!(found, [(NodeId::controller(1).0 as i32, 9093), (NodeId::controller(2).0 as i32, 9094)]);
        assert_eq!(described(None).controller_id, -1);
    }
}
