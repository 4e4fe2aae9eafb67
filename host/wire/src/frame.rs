//! Frames: the size and header around every message.

use std::fmt;

use bytes::{BufMut, Bytes, BytesMut};
use kacrab_protocol::{
    ProtocolError,
    generated::{request_header::RequestHeaderData, response_header::ResponseHeaderData},
    version::{request_header_version, response_header_version},
};

use crate::{
    call::Call,
    convert::string,
    legacy::{self, MessageKind},
    throttle,
    vocabulary::Api,
};

/// The length of the size field in front of every frame.
pub const SIZE_BYTES: usize = 4;

/// Why a frame cannot be read or written. As in Kafka, a request that cannot be read gets no response, and its
/// connection is closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FrameError {
    /// The bytes do not match the API and version.
    Malformed,
    /// The listener does not support the API.
    UnknownApi {
        /// The API key.
        key: i16,
    },
    /// The listener supports the API, but not this version.
    UnknownVersion {
        /// The API key.
        key: i16,
        /// The version.
        version: i16,
    },
    /// The message cannot be written: this version has no field for a part of it, the name of a topic id is not known,
    /// or the frame would be larger than its size field allows. Also returned if a response belongs to another request.
    Unspeakable,
}

impl fmt::Display for FrameError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FrameError::Malformed => f.write_str("the frame is malformed"),
            FrameError::UnknownApi { key } => {
                write!(f, "{} is not supported by this listener", api_name(*key))
            }
            FrameError::UnknownVersion { key, version } => {
                write!(f, "version {version} of {} is not supported by this listener", api_name(*key))
            }
            FrameError::Unspeakable => {
                f.write_str("this version of the API has no field for a part of the message")
            }
        }
    }
}

pub(crate) fn api_name(key: i16) -> String {
    Api::of_key(key).map_or_else(|| format!("API key {key}"), |api| api.to_string())
}

impl std::error::Error for FrameError {}

impl From<ProtocolError> for FrameError {
    fn from(_: ProtocolError) -> FrameError {
        FrameError::Malformed
    }
}

/// Reads the API key, the version and the correlation id, which every request starts with.
pub(crate) fn peek(frame: &[u8]) -> Result<(i16, i16, i32), FrameError> {
    let Some([k0, k1, v0, v1, c0, c1, c2, c3]) = frame.first_chunk::<8>() else {
        return Err(FrameError::Malformed);
    };
    Ok((
        i16::from_be_bytes([*k0, *k1]),
        i16::from_be_bytes([*v0, *v1]),
        i32::from_be_bytes([*c0, *c1, *c2, *c3]),
    ))
}

/// Removes the header from a request's frame. Returns the client id, and the client for which the request is forwarded.
pub(crate) fn read_request_header(
    frame: &mut Bytes,
) -> Result<(Option<String>, Option<throttle::ForwardedFor>), FrameError> {
    let (key, version, _) = peek(frame)?;
    let header = RequestHeaderData::read(frame, request_header_version(key, version))?;
    let client = header.client_id.map(|client| client.as_str().to_owned());
    Ok((client, throttle::read_forwarded(&header._unknown_tagged_fields)))
}

/// A generated message.
pub(crate) trait Message: Default {
    fn read(frame: &mut Bytes, version: i16) -> Result<Self, ProtocolError>;
    fn size(&self, version: i16) -> Result<usize, ProtocolError>;
    fn write(&self, out: &mut BytesMut, version: i16) -> Result<(), ProtocolError>;
    /// The field `throttle_time_ms` of a response.
    fn throttle_time_ms(&mut self) -> Option<&mut i32> {
        None
    }
}

/// Implements [`Message`] for generated types, which have these functions, but no trait.
macro_rules! impl_messages {
    ($request:ident, $response:ident) => {
        impl_messages!(@one $request);
        impl_messages!(@one $response throttle_time_ms);
    };
    ($request:ident, $response:ident without throttle time) => {
        impl_messages!(@one $request);
        impl_messages!(@one $response);
    };
    (@one $message:ident $($throttle_time:ident)?) => {
        impl $crate::frame::Message for $message {
            $(fn throttle_time_ms(&mut self) -> Option<&mut i32> {
                Some(&mut self.$throttle_time)
            })?
            fn read(frame: &mut bytes::Bytes, version: i16) -> Result<Self, kacrab_protocol::ProtocolError> {
                $message::read(frame, version)
            }
            fn size(&self, version: i16) -> Result<usize, kacrab_protocol::ProtocolError> {
                self.encoded_len(version)
            }
            fn write(
                &self,
                out: &mut bytes::BytesMut,
                version: i16,
            ) -> Result<(), kacrab_protocol::ProtocolError> {
                self.write(out, version)
            }
        }
    };
}
pub(crate) use impl_messages;

fn finish(mut out: BytesMut) -> Result<Bytes, FrameError> {
    let size = i32::try_from(out.len() - SIZE_BYTES).map_err(|_| FrameError::Unspeakable)?;
    out[..SIZE_BYTES].copy_from_slice(&size.to_be_bytes());
    Ok(out.freeze())
}

/// Writes the frame of a response, with the size in front.
pub(crate) fn write_response_frame(call: &Call, message: &impl Message) -> Result<Bytes, FrameError> {
    write_response_frame_as(call, call.version, message)
}

/// Like [`write_response_frame`], but in another version than the request's. Only ApiVersions needs this: the response
/// to an unsupported version has version 0.
pub(crate) fn write_response_frame_as(
    call: &Call,
    version: i16,
    message: &impl Message,
) -> Result<Bytes, FrameError> {
    let write = || -> Result<(BytesMut, usize), ProtocolError> {
        let header = ResponseHeaderData { correlation_id: call.correlation, ..Default::default() };
        let header_version = response_header_version(call.key, version);
        let size = header.encoded_len(header_version)? + message.size(version)?;
        let mut out = BytesMut::with_capacity(SIZE_BYTES + size);
        out.put_i32(0);
        header.write(&mut out, header_version)?;
        let body = out.len();
        message.write(&mut out, version)?;
        Ok((out, body))
    };
    let (mut out, body) = write().map_err(|_| FrameError::Unspeakable)?;
    legacy::downgrade(call, MessageKind::Response, &mut out, body)?;
    finish(out)
}

/// Writes the frame of a request, with the size in front.
pub(crate) fn write_request_frame(
    call: &Call,
    client: &str,
    message: &impl Message,
) -> Result<Bytes, FrameError> {
    let write = || -> Result<(BytesMut, usize), ProtocolError> {
        let header = RequestHeaderData {
            request_api_key: call.key,
            request_api_version: call.frame_version,
            correlation_id: call.correlation,
            client_id: Some(string(client)),
            _unknown_tagged_fields: call
                .forwarded_for
                .as_deref()
                .map(throttle::write_forwarded)
                .unwrap_or_default(),
        };
        let header_version = request_header_version(call.key, call.version);
        let size = header.encoded_len(header_version)? + message.size(call.version)?;
        let mut out = BytesMut::with_capacity(SIZE_BYTES + size);
        out.put_i32(0);
        header.write(&mut out, header_version)?;
        let body = out.len();
        message.write(&mut out, call.version)?;
        Ok((out, body))
    };
    let (mut out, body) = write().map_err(|_| FrameError::Unspeakable)?;
    legacy::downgrade(call, MessageKind::Request, &mut out, body)?;
    finish(out)
}

/// Removes the header from a response's frame, and leaves the body in the version of the generated message.
/// Fails if the response belongs to another request.
pub(crate) fn read_response_header(call: &Call, frame: &mut Bytes) -> Result<(), FrameError> {
    let header = ResponseHeaderData::read(frame, response_header_version(call.key, call.version))?;
    if header.correlation_id != call.correlation {
        return Err(FrameError::Unspeakable);
    }
    legacy::upgrade(call, MessageKind::Response, frame)
}

/// The client id in the header of a request. `frame` does not include the size in front. Returns `None` if the header
/// has no client id or is malformed.
pub fn client_id(frame: &Bytes) -> Option<String> {
    read_request_header(&mut frame.clone()).ok()?.0
}
