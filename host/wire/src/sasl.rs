//! The frames of SASL: SaslHandshake and SaslAuthenticate, for both sides. `trial-secure` decides what they say.

use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use kacrab_protocol::generated::{
    sasl_authenticate_request::SaslAuthenticateRequestData,
    sasl_authenticate_response::SaslAuthenticateResponseData,
    sasl_handshake_request::SaslHandshakeRequestData, sasl_handshake_response::SaslHandshakeResponseData,
};
use trial_model::protocol::{ApiKey, ErrorCode};

use crate::{
    call::Call,
    convert::string,
    frame::{self, FrameError},
    security::NO_SASL,
};

const HANDSHAKE: i16 = 17;
const AUTHENTICATE: i16 = 36;
/// `SASL_AUTHENTICATION_FAILED`.
const FAILED: i16 = 58;

/// A request, as far as SASL cares.
#[derive(Debug)]
pub enum SaslRequest {
    /// ApiVersions.
    Versions,
    /// SaslHandshake with the name of a mechanism.
    Handshake(Reply, String),
    /// SaslAuthenticate with a message of the mechanism.
    Authenticate(Reply, Bytes),
    /// Another API.
    Other,
}

/// Writes the response to a request of SASL, with the size in front.
#[derive(Clone, Debug)]
pub struct Reply(Box<Call>);

/// Reads a request. `frame` does not include the size in front.
pub fn read_request(frame: &Bytes) -> Result<SaslRequest, FrameError> {
    let (key, version, correlation) = frame::peek(frame)?;
    let newest = match key {
        HANDSHAKE => 1,
        AUTHENTICATE => 2,
        _ if key == ApiKey::ApiVersions.code() => return Ok(SaslRequest::Versions),
        _ => return Ok(SaslRequest::Other),
    };
    if !(0..=newest).contains(&version) {
        return Err(FrameError::UnknownVersion { key, version });
    }
    let (reply, mut rest) = (Reply(Box::new(Call::new(key, version, correlation))), frame.clone());
    frame::read_request_header(&mut rest)?;
    Ok(match key {
        HANDSHAKE => SaslRequest::Handshake(
            reply,
            SaslHandshakeRequestData::read(&mut rest, version)?.mechanism.as_str().into(),
        ),
        _ => SaslRequest::Authenticate(
            reply,
            SaslAuthenticateRequestData::read(&mut rest, version)?.auth_bytes,
        ),
    })
}

impl Reply {
    /// Whether the messages after this handshake come without Kafka's headers.
    pub fn begins_raw_messages(&self) -> bool {
        self.0.key == HANDSHAKE && self.0.version == 0
    }

    /// Answers a handshake with the mechanisms of the listener.
    pub fn handshake(&self, is_supported: bool, mechanisms: &[&str]) -> Bytes {
        let error_code = if is_supported { 0 } else { ErrorCode::UnsupportedSaslMechanism.code() };
        let mechanisms = mechanisms.iter().map(|it| string(it)).collect();
        self.write(&SaslHandshakeResponseData { error_code, mechanisms, ..Default::default() })
    }

    /// Answers with the server's next message. After the last one, a session may have a `lifetime`.
    pub fn message(&self, auth_bytes: Bytes, lifetime: Option<Duration>) -> Bytes {
        // Version 0 has no field for it.
        let lifetime = lifetime.filter(|_| self.0.version > 0).unwrap_or_default();
        let session_lifetime_ms = i64::try_from(lifetime.as_millis()).unwrap_or(i64::MAX);
        self.write(&SaslAuthenticateResponseData { auth_bytes, session_lifetime_ms, ..Default::default() })
    }

    /// Refuses the credentials.
    pub fn failed(&self, why: &str) -> Bytes {
        self.write(&SaslAuthenticateResponseData {
            error_code: FAILED,
            error_message: Some(string(why)),
            ..Default::default()
        })
    }

    /// Refuses a handshake that comes in the middle of an authentication.
    pub fn out_of_turn(&self) -> Bytes {
        self.write(&SaslHandshakeResponseData { error_code: NO_SASL, ..Default::default() })
    }

    /// Writing fails only for a text of 32 KiB. The empty frame then ends the connection.
    fn write(&self, message: &impl frame::Message) -> Bytes {
        frame::write_response_frame(&self.0, message).unwrap_or_else(|_| raw_message(&[]))
    }
}

/// A message without Kafka's header, with the size in front.
pub fn raw_message(message: &[u8]) -> Bytes {
    let mut frame = BytesMut::new();
    frame.put_u32(message.len() as u32);
    frame.put(message);
    frame.freeze()
}

/// A client's step: first the name of its mechanism, then each of its messages.
#[derive(Clone, Copy, Debug)]
pub enum ClientStep<'a> {
    /// SaslHandshake.
    Mechanism(&'a str),
    /// SaslAuthenticate.
    Message(&'a [u8]),
}

impl ClientStep<'_> {
    fn call(self) -> Call {
        Call::new(if matches!(self, ClientStep::Mechanism(_)) { HANDSHAKE } else { AUTHENTICATE }, 1, 0)
    }

    /// The request, with the size in front.
    pub fn write(self, client: &str) -> Result<Bytes, FrameError> {
        match self {
            ClientStep::Mechanism(name) => frame::write_request_frame(
                &self.call(),
                client,
                &SaslHandshakeRequestData { mechanism: string(name), ..Default::default() },
            ),
            ClientStep::Message(message) => frame::write_request_frame(
                &self.call(),
                client,
                &SaslAuthenticateRequestData {
                    auth_bytes: Bytes::copy_from_slice(message),
                    ..Default::default()
                },
            ),
        }
    }

    /// The server's next message, or why it refuses. `frame` does not include the size in front.
    pub fn read_response(self, mut frame: Bytes) -> Result<Result<Bytes, String>, FrameError> {
        frame::read_response_header(&self.call(), &mut frame)?;
        if let ClientStep::Mechanism(_) = self {
            let data = SaslHandshakeResponseData::read(&mut frame, 1)?;
            let offered: Vec<&str> = data.mechanisms.iter().map(|it| it.as_str()).collect();
            return Ok(match data.error_code {
                0 => Ok(Bytes::new()),
                NO_SASL => Err("the listener has no SASL".into()),
                _ => Err(format!("the listener has the mechanisms {}", offered.join(", "))),
            });
        }
        let data = SaslAuthenticateResponseData::read(&mut frame, 1)?;
        let why =
            || data.error_message.as_ref().map_or("the credentials are refused", |it| it.as_str()).to_owned();
        Ok(if data.error_code == 0 { Ok(data.auth_bytes.clone()) } else { Err(why()) })
    }
}
