//! Messages to users about disconnected clients: why a broker disconnected a client, and what to do about it.

use std::{
    collections::BTreeSet,
    fmt,
    net::{IpAddr, SocketAddr},
    sync::{Mutex, PoisonError},
};

use trial_model::config::Release;
use trial_wire::{Api, FrameError, Listener, explain_unsupported_version};

/// How many clients are remembered. Beyond that, no more are reported.
const REMEMBERED: usize = 1_000;
/// The longest part of a client id that is shown.
const SHOWN: usize = 80;

/// A client that a broker has disconnected because of what the client sent. Reported once for each client id, or for
/// each address and reason if the client sent none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RefusedClient {
    /// The client id, if the client sent one.
    pub client: Option<String>,
    /// The client's address.
    pub address: SocketAddr,
    /// The reason, and what to do about it.
    pub reason: String,
}

impl fmt::Display for RefusedClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.client {
            // The id comes from outside: control characters are escaped.
            Some(client) => {
                let shown: String = client.chars().take(SHOWN).collect();
                write!(f, "disconnected the client {shown:?} at {}: {}", self.address, self.reason)
            }
            None => write!(f, "disconnected a client at {}: {}", self.address, self.reason),
        }
    }
}

/// The clients that were already reported.
#[derive(Debug, Default)]
pub(crate) struct RefusedClients(Mutex<BTreeSet<(Option<String>, Option<(IpAddr, String)>)>>);

impl RefusedClients {
    /// Whether a client must be reported. Returns `true` only at the first call for each client.
    pub(crate) fn is_new(&self, refused: &RefusedClient) -> bool {
        let nameless = refused.client.is_none();
        let address = nameless.then(|| (refused.address.ip(), refused.reason.clone()));
        let mut reported = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        reported.len() < REMEMBERED && reported.insert((refused.client.clone(), address))
    }
}

/// The reason for refusing a request, and what to do about it. `frame` is the request without its size.
pub(crate) fn reason_of_request(
    error: FrameError,
    listener: Listener,
    release: Release,
    frame: &[u8],
) -> String {
    let name =
        |key| Api::of_key(key).map_or_else(|| format!("the API with key {key}"), |api| api.to_string());
    match error {
        FrameError::UnknownVersion { key, version } => {
            explain_unsupported_version(key, version, listener, release)
        }
        FrameError::UnknownApi { key } if Api::of_key(key).is_some() => {
            format!("it sent {}, which these brokers do not support", name(key))
        }
        FrameError::UnknownApi { .. } => NOT_KAFKA.to_owned(),
        FrameError::Malformed | FrameError::Unspeakable => {
            let key = frame.first_chunk().map(|key| i16::from_be_bytes(*key));
            match key.and_then(Api::of_key) {
                Some(api) => format!("its {api} request cannot be read"),
                None => NOT_KAFKA.to_owned(),
            }
        }
    }
}

const NOT_KAFKA: &str = "it does not speak Kafka's protocol";

/// The reason for refusing a frame of this size. If the client speaks another protocol, `size` is made of the first
/// bytes that it sent.
pub(crate) fn reason_of_size(size: i32, largest: usize) -> String {
    match size.to_be_bytes() {
        // The first bytes of a TLS handshake.
        [0x16, 0x03, ..] => {
            "it wants TLS, which these brokers do not have. Set security.protocol to PLAINTEXT".to_owned()
        }
        bytes if bytes.iter().all(|byte| byte.is_ascii_graphic() || *byte == b' ') => {
            format!("{NOT_KAFKA}: it began with {:?}", String::from_utf8_lossy(&bytes))
        }
        _ if size < 0 => NOT_KAFKA.to_owned(),
        _ => format!(
            "its request has {size} bytes, and socket.request.max.bytes is {largest}. Set a smaller max.request.size \
             in the client"
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_is_reported_once_by_its_id_or_its_address() {
        let refused = |client: Option<&str>, port| RefusedClient {
            client: client.map(str::to_owned),
            address: ([127, 0, 0, 1], port).into(),
            reason: NOT_KAFKA.to_owned(),
        };
        let reported = RefusedClients::default();
        let new = [
            refused(Some("a"), 1),
            refused(Some("a"), 2),
            refused(Some("b"), 1),
            refused(None, 1),
            refused(None, 2),
        ];
        assert_eq!(new.each_ref().map(|refused| reported.is_new(refused)), [true, false, true, true, false]);
        let hostile = refused(Some("\u{1b}[31m\n"), 1).to_string();
        assert_eq!(
            hostile,
            "disconnected the client \"\\u{1b}[31m\\n\" at 127.0.0.1:1: it does not speak Kafka's protocol"
        );
    }

    #[test]
    fn reasons_say_what_to_do() {
        let request = |error| reason_of_request(error, Listener::Broker, Release::NEWEST, &[0, 3]);
        assert_eq!(
            request(FrameError::UnknownVersion { key: 0, version: 2 }),
            "it sent version 2 of Produce, and brokers take 3 to 13. Kafka 4 has dropped the older versions (KIP-896). \
             Use a newer client, tell the client that the brokers are Kafka 2.1 or newer, or set kafka.version to 3.9"
        );
        assert_eq!(
            request(FrameError::UnknownVersion { key: 3, version: 99 }),
            "it sent version 99 of Metadata, and brokers take 0 to 13. The client must ask for ApiVersions and use a \
             version that both sides know"
        );
        assert_eq!(
            request(FrameError::UnknownApi { key: 24 }),
            "it sent AddPartitionsToTxn, which these brokers do not support"
        );
        assert_eq!(request(FrameError::Malformed), "its Metadata request cannot be read");
        assert_eq!(request(FrameError::UnknownApi { key: 999 }), NOT_KAFKA);
        let size = |bytes| reason_of_size(i32::from_be_bytes(bytes), 100);
        assert_eq!(size(*b"GET "), "it does not speak Kafka's protocol: it began with \"GET \"");
        assert!(size([0x16, 3, 1, 2]).contains("PLAINTEXT"));
        assert!(
            size([0, 0, 0, 101]).contains("its request has 101 bytes, and socket.request.max.bytes is 100")
        );
        assert_eq!(size([0xff, 0, 0, 0]), NOT_KAFKA);
    }
}
