//! The side that asks: writes the requests of a node, and reads the responses.

use std::ops::RangeInclusive;

use bytes::Bytes;
use trial_model::{
    protocol::{Request, Response},
    units::NodeId,
};

use crate::{
    api,
    book::ClusterBook,
    call::Call,
    entry,
    frame::{self, FrameError},
    session::FetchSession,
    throttle, versions,
};

/// The versions of its API that can carry a request and its response without losing anything. Some of them may be newer
/// than any supported version.
pub fn carrying(request: &Request) -> RangeInclusive<i16> {
    if let Request::Forwarded(forwarded) = request {
        let (first, last) = carrying(&forwarded.request).into_inner();
        return first.max(throttle::forwarded_since(request.api()))..=last;
    }
    entry::find(request.api().code()).map_or(api::since(0), |api| (api.carrying)(request))
}

/// The version in which [`write_request`] writes a request by default: the newest supported one that [carries](carrying)
/// it. `None` if this API is not supported on the wire.
pub fn usual_version(request: &Request) -> Option<i16> {
    let newest = versions::between_nodes(request.api().code())?;
    Some(newest.min(*carrying(request).end()))
}

/// Writes a request of the node `from` as a frame, with the size in front. `correlation` is the frame's correlation id.
/// `version` defaults to the [`usual_version`].
///
/// Fields that the version does not have are left out. Fails if the API is not supported on the wire. Also fails if the
/// request has a topic id, the API has no field for ids, and `book` does not know the topic's name.
pub fn write_request(
    from: NodeId,
    correlation: i32,
    request: &Request,
    version: Option<i16>,
    session: &mut FetchSession,
    book: &ClusterBook,
) -> Result<(Bytes, Call), FrameError> {
    write_request_as(&from.to_string(), correlation, request, version, session, book)
}

/// The same with another client id than the name of a node.
pub fn write_request_as(
    from: &str,
    correlation: i32,
    request: &Request,
    version: Option<i16>,
    session: &mut FetchSession,
    book: &ClusterBook,
) -> Result<(Bytes, Call), FrameError> {
    let key = request.api().code();
    let api = entry::find(key).ok_or(FrameError::UnknownApi { key })?;
    let version = version.or_else(|| usual_version(request));
    let version = version.ok_or(FrameError::UnknownApi { key })?;
    let mut call = Call::new(key, version, correlation).within(book);
    let request = match request {
        Request::Forwarded(forwarded) => {
            call.forwarded_for = Some(Box::new((forwarded.client.clone(), forwarded.peer.clone())));
            &forwarded.request
        }
        request => request,
    };
    let frame = (api.write_request)(request, from, &mut call, session, book)?;
    Ok((frame, call))
}

/// Reads the response to `call`. `frame` does not include the size in front.
///
/// Fails if the frame is malformed or answers another request. The caller must then close the connection.
pub fn read_response(
    call: &mut Call,
    mut frame: Bytes,
    session: &mut FetchSession,
) -> Result<Response, FrameError> {
    frame::read_response_header(call, &mut frame)?;
    let api = entry::find(call.key).ok_or(FrameError::Unspeakable)?;
    call.catch_up();
    (api.read_response)(&mut frame, call, session)
}
