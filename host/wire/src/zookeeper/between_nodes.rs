//! The frames of Zab, of the controller's requests, and of the brokers' sessions with ZooKeeper.
//!
//! Both ends are nodes of Trial, so the frames are its own: a correlation id and the message, in postcard's encoding. The
//! first frame of a connection is a greeting that names the sender. Afterwards either side may send at any time.

use bytes::Bytes;
use serde::{Serialize, de::DeserializeOwned};
use trial_model::{
    protocol::{ApiKey, Request, Response},
    units::{CorrelationId, NodeId},
};

use crate::frame::{FrameError, SIZE_BYTES};

/// No API of Kafka has the first two bytes as its key, and no version of ZooKeeper's protocol has the first four.
const GREETING: &[u8] = b"Trial 1 ";

/// The first frame of a connection that `from` opens, with the size in front.
pub fn greeting(from: NodeId) -> Bytes {
    let size = (GREETING.len() + 4) as u32;
    [&size.to_be_bytes(), GREETING, &from.0.to_be_bytes()].concat().into()
}

/// The sender, if the frame is a greeting. `frame` does not include the size in front.
pub fn greeted_by(frame: &[u8]) -> Option<NodeId> {
    Some(NodeId(u32::from_be_bytes(frame.strip_prefix(GREETING)?.try_into().ok()?)))
}

fn write(api: ApiKey, correlation: CorrelationId, message: &impl Serialize) -> Result<Bytes, FrameError> {
    let whole = (api.code(), correlation.0, message);
    let mut frame = vec![0; SIZE_BYTES];
    postcard::to_extend(&whole, &mut frame).map_err(|_| FrameError::Unspeakable)?;
    let size = i32::try_from(frame.len() - SIZE_BYTES).map_err(|_| FrameError::Unspeakable)?;
    frame[..SIZE_BYTES].copy_from_slice(&size.to_be_bytes());
    Ok(frame.into())
}

fn take<T: DeserializeOwned>(frame: &[u8]) -> Result<(T, &[u8]), FrameError> {
    postcard::take_from_bytes(frame).map_err(|_| FrameError::Malformed)
}

macro_rules! halves {
    ($($api:ident)*) => {
        halves!(Request, write_request, read_request: $($api)*);
        halves!(Response, write_response, read_response: $($api)*);
    };
    ($half:ident, $write:ident, $read:ident: $($api:ident)*) => {
        /// Writes a message as a frame, with the size in front. Fails if Kafka 4 has its API.
        pub fn $write(correlation: CorrelationId, message: &$half) -> Result<Bytes, FrameError> {
            match message {
                $($half::$api(it) => write(ApiKey::$api, correlation, it),)*
                _ => Err(FrameError::Unspeakable),
            }
        }

        /// Reads a message. `frame` does not include the size in front.
        pub fn $read(frame: &[u8]) -> Result<(CorrelationId, $half), FrameError> {
            let ((key, correlation), rest) = take::<(i16, u32)>(frame)?;
            $(if key == ApiKey::$api.code() {
                return Ok((CorrelationId(correlation), $half::$api(take(rest)?.0)));
            })*
            Err(FrameError::UnknownApi { key })
        }
    };
}

halves!(LeaderAndIsr StopReplica UpdateMetadata ControlledShutdown ZooKeeper Zab);

#[cfg(test)]
mod tests {
    use trial_model::{protocol::api::zab::ZabRequest, zookeeper::Zxid};

    use super::*;

    #[test]
    fn a_message_is_read_as_written_and_a_part_of_it_is_refused() {
        let request = Request::Zab(ZabRequest::Ack(Zxid(7 << 32)));
        let frame = write_request(CorrelationId(9), &request).expect("Zab has a frame");
        assert_eq!(read_request(&frame[SIZE_BYTES..]), Ok((CorrelationId(9), request)));
        assert_eq!(read_request(&frame[SIZE_BYTES..frame.len() - 1]), Err(FrameError::Malformed));
    }

    #[test]
    fn only_a_greeting_names_a_node() {
        assert_eq!(greeted_by(&greeting(NodeId::zookeeper(2))[SIZE_BYTES..]), Some(NodeId::zookeeper(2)));
        assert_eq!(greeted_by(&[0; 12]), None);
    }
}
