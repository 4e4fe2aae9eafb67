//! The side that is asked: reads the requests that a listener receives, and writes the responses.

use bytes::Bytes;
use trial_model::{
    config::Release,
    protocol::{Request, Response, api::ApiVersions, quotas::Forwarded},
    security::{Authorizer, Peer},
    units::NodeId,
};

use crate::{
    api::{Caller, Codec, Instead, api_versions},
    book::ClusterBook,
    call::Call,
    entry,
    frame::{self, FrameError},
    legacy::{self, MessageKind},
    session::FetchSession,
    versions::Listener,
};

/// A request that was read.
#[derive(Debug)]
pub enum ReceivedRequest {
    /// The node must answer this request. [`write_response`] then writes the frame of the response.
    Node {
        /// What is needed to write the response.
        call: Box<Call>,
        /// The node that asks, if the client id is a node's name, such as `broker-2`. Clients can claim any name, so no
        /// decision may depend on it.
        from: Option<NodeId>,
        /// The request.
        request: Request,
    },
    /// The response is known without asking the node. This is its whole frame, with the size in front.
    Answer(Bytes),
}

/// The server that receives a request.
#[derive(Clone, Debug)]
pub struct RequestReceiver {
    /// Its listener.
    pub listener: Listener,
    /// Its `kafka.version`. `None` accepts the API versions of all releases.
    pub release: Option<Release>,
    /// Its ACLs and the sender, if it has an authorizer. They decide about the parts of a request that do not reach the
    /// node, such as invalid ones.
    pub rights: Option<(Authorizer, Peer)>,
}

/// [`read_request_at`] a server of the newest release without an authorizer.
pub fn read_request(
    frame: Bytes,
    listener: Listener,
    session: &mut FetchSession,
    book: &ClusterBook,
) -> Result<ReceivedRequest, FrameError> {
    read_request_at(
        frame,
        RequestReceiver { listener, release: Some(Release::NEWEST), rights: None },
        session,
        book,
    )
}

/// Reads a request. `frame` does not include the size in front.
///
/// Fails if the frame is malformed, or if the listener does not support the API or its version. The caller must then
/// close the connection, as Kafka does. Only ApiVersions is answered in any version.
pub fn read_request_at(
    mut frame: Bytes,
    RequestReceiver { listener, release, rights }: RequestReceiver,
    session: &mut FetchSession,
    book: &ClusterBook,
) -> Result<ReceivedRequest, FrameError> {
    let (key, version, correlation) = frame::peek(&frame)?;
    let api = entry::find(key).ok_or(FrameError::UnknownApi { key })?;
    // With ZooKeeper, brokers ask the controller on its broker's listener.
    let is_inside =
        book.has_zookeeper() && frame::client_id(&frame).is_some_and(|it| node_of_client_id(&it).is_some());
    let listener =
        if is_inside && api.supported(listener).is_none() { Listener::Controller } else { listener };
    let supported = api.supported(listener).ok_or(FrameError::UnknownApi { key })?;
    let mut call = Call::new(key, version, correlation).within(book);
    call.rights = rights.map(Box::new);
    let is_in = |release| {
        let api = supported.in_release(release);
        (api.min..=api.max).contains(&version)
    };
    let is_accepted = match release {
        // The model's own nodes do not negotiate: they use the newest versions in every release.
        Some(release) => is_in(release) || (is_in(Release::NEWEST) && is_from_model(&frame)),
        None => Release::all().any(is_in),
    };
    if !is_accepted {
        if key == ApiVersions::KEY {
            let message = api_versions::unsupported(listener);
            return Ok(ReceivedRequest::Answer(frame::write_response_frame_as(&call, 0, &message)?));
        }
        return Err(FrameError::UnknownVersion { key, version });
    }
    let (client, forwarded_for) = frame::read_request_header(&mut frame)?;
    legacy::upgrade(&call, MessageKind::Request, &mut frame)?;
    let from = client.as_deref().and_then(node_of_client_id);
    let caller = Caller { listener, client: client.as_deref(), session, book };
    match (api.read_request)(&mut frame, &mut call, caller) {
        Ok(request) => {
            let request = match forwarded_for.filter(|_| listener == Listener::Controller || is_inside) {
                Some((client, peer)) => Request::Forwarded(Box::new(Forwarded { client, request, peer })),
                None => request,
            };
            Ok(ReceivedRequest::Node { call: Box::new(call), from, request })
        }
        Err(Instead::Answer(frame)) => Ok(ReceivedRequest::Answer(frame)),
        Err(Instead::Close(error)) => Err(error),
    }
}

/// Whether the client id is the name of a server or a built-in client.
fn is_from_model(frame: &Bytes) -> bool {
    let is_client = |name: &str| name.strip_prefix("client-").is_some_and(|nth| nth.parse::<u32>().is_ok());
    frame::client_id(frame).is_some_and(|name| is_client(&name) || node_of_client_id(&name).is_some())
}

/// The node of a name such as `broker-2`; `None` for all other names.
fn node_of_client_id(name: &str) -> Option<NodeId> {
    let (role, nth) = name.rsplit_once('-')?;
    let nth = nth.parse().ok().filter(|nth| (1..10_000).contains(nth))?;
    match role {
        "broker" => Some(NodeId::broker(nth)),
        "controller" => Some(NodeId::controller(nth)),
        _ => None,
    }
}

/// Writes the response to `call` as a frame, with the size in front.
///
/// Fails if `response` belongs to another API, or does not fit into a frame.
pub fn write_response(call: &Call, response: &Response, book: &ClusterBook) -> Result<Bytes, FrameError> {
    let api = entry::find(call.key).ok_or(FrameError::Unspeakable)?;
    (api.write_response)(response, call, book)
}
