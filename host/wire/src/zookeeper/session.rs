//! One connection of a ZooKeeper client: the handshake, then requests, their answers in order, and events of watches.

use std::{collections::VecDeque, time::Duration};

use bytes::Bytes;
use trial_model::{
    rng::Rng,
    units::CorrelationId,
    zookeeper::{SessionId, ZooKeeperRequest, ZooKeeperResponse, Zxid},
};

use super::{
    identities::Identities,
    jute::{Reader, Writer},
    requests::{self, Asked},
};
use crate::frame::FrameError;

/// The size of the largest frame that a client may send: ZooKeeper's default of `jute.maxbuffer`.
pub const LARGEST_REQUEST: usize = 0xf_ffff;
/// The `xid` of the event of a watch.
const NOTIFICATION: i32 = -1;
/// The state that events report.
const SYNC_CONNECTED: i32 = 3;

/// A frame that was read.
#[derive(Debug, PartialEq, Eq)]
pub enum Received {
    /// The server must answer this request.
    Request(CorrelationId, ZooKeeperRequest),
    /// The client has a wrong password. It gets this frame, which says that its session has expired.
    Refused(Bytes),
}

/// What a server keeps about a connection to translate its frames.
#[derive(Debug)]
pub struct ClientSession {
    /// The cluster's id. The passwords of its sessions follow from it.
    cluster: String,
    has_connected: bool,
    /// Whether the handshake has the flag for read-only servers, which clients before ZooKeeper 3.4 lack.
    knows_read_only: bool,
    identities: Identities,
    /// The requests without an answer, with their `xid`, oldest first.
    unanswered: VecDeque<(i32, Asked)>,
}

impl ClientSession {
    /// A new connection to a server of the cluster with this id.
    pub fn new(cluster: &str) -> ClientSession {
        ClientSession {
            cluster: cluster.into(),
            has_connected: false,
            knows_read_only: false,
            identities: Identities::default(),
            unanswered: VecDeque::new(),
        }
    }

    /// Reads a request. `frame` does not include the size in front. After an error the caller must close the connection.
    pub fn read(&mut self, frame: &[u8]) -> Result<Received, FrameError> {
        let from = &mut Reader(frame);
        if !std::mem::replace(&mut self.has_connected, true) {
            return self.read_handshake(from);
        }
        let (xid, code) = (from.int()?, from.int()?);
        let (request, asked) = requests::read(code, from, &mut self.identities)?;
        self.unanswered.push_back((xid, asked));
        Ok(Received::Request(CorrelationId(xid.max(0) as u32), request))
    }

    fn read_handshake(&mut self, from: &mut Reader<'_>) -> Result<Received, FrameError> {
        if from.int()? != 0 {
            return Err(FrameError::Malformed);
        }
        let (seen, timeout) = (Zxid(from.long()?), Duration::from_millis(from.int()?.max(0) as u64));
        let (session, password) = (Some(SessionId(from.long()?)).filter(|id| id.0 != 0), from.buffer()?);
        self.knows_read_only = from.flag().is_ok();
        if session.is_some_and(|id| password.as_deref() != Some(&self.password(id))) {
            return Ok(Received::Refused(self.connected(None)));
        }
        Ok(Received::Request(CorrelationId(0), ZooKeeperRequest::Connect { seen, timeout, session }))
    }

    /// Keeps a client of an earlier cluster on the same port from taking a session of this one. It is no secret.
    fn password(&self, session: SessionId) -> [u8; 16] {
        let mut rng = Rng::named(session.0, &self.cluster);
        (u128::from(rng.next_u64()) << 64 | u128::from(rng.next_u64())).to_be_bytes()
    }

    fn connected(&self, granted: Option<(SessionId, Duration)>) -> Bytes {
        let password = granted.map(|(session, _)| self.password(session)).unwrap_or_default();
        let (session, timeout) = granted.unwrap_or_default();
        let timeout = i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX);
        let mut to = Writer::new();
        to.int(0).int(timeout).long(session.0).buffer(Some(&password));
        if self.knows_read_only {
            to.flag(false);
        }
        to.finish()
    }

    /// Writes a message of the server as a frame, with the size in front. Fails if it answers no request.
    pub fn write(&mut self, response: &ZooKeeperResponse) -> Result<Bytes, FrameError> {
        let mut to = Writer::new();
        match response {
            ZooKeeperResponse::Connected(granted) => return Ok(self.connected(*granted)),
            ZooKeeperResponse::Fired(what, path) => {
                to.int(NOTIFICATION).long(u64::MAX).int(0).int(*what as i32).int(SYNC_CONNECTED).string(path);
            }
            ZooKeeperResponse::Pong(zxid) => {
                let (xid, _) = self.unanswered.pop_front().ok_or(FrameError::Unspeakable)?;
                to.int(xid).long(zxid.0).int(0);
            }
            ZooKeeperResponse::Done(answer) => {
                let (xid, asked) = self.unanswered.pop_front().ok_or(FrameError::Unspeakable)?;
                asked.write(&answer.result, to.int(xid).long(answer.zxid.0));
            }
            ZooKeeperResponse::Status(_) => return Err(FrameError::Unspeakable),
        }
        Ok(to.finish())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use trial_model::zookeeper::{Answer, KeeperError, Operation, Refusal, ZnodeChange, ZnodeWrite};

    use super::*;
    use crate::frame::SIZE_BYTES;

    fn handshake(session: u64, password: &[u8]) -> Bytes {
        Writer::new()
            .int(0)
            .long(0)
            .int(9_000)
            .long(session)
            .buffer(Some(password))
            .finish()
            .slice(SIZE_BYTES..)
    }

    fn connected() -> ClientSession {
        let mut session = ClientSession::new("one");
        session.read(&handshake(0, &[0; 16])).expect("the handshake is valid");
        session
    }

    #[test]
    fn a_session_goes_on_only_with_the_password_of_its_cluster() {
        let password = connected().password(SessionId(7));
        let goes_on = |cluster| {
            matches!(ClientSession::new(cluster).read(&handshake(7, &password)), Ok(Received::Request(..)))
        };
        assert_eq!(["one", "another"].map(goes_on), [true, false]);
    }

    #[test]
    fn a_failed_multi_has_a_result_for_each_change() {
        let (mut session, mut frame) = (connected(), Writer::new());
        frame.int(5).int(requests::MULTI);
        for path in ["/a", "/b", "/c"] {
            frame.int(2).flag(false).int(-1).string(path).int(-1);
        }
        let read = session.read(&frame.int(-1).flag(true).int(-1).finish()[SIZE_BYTES..]);
        let deletions = Operation::Multi(["/a", "/b", "/c"].map(ZnodeWrite::delete).into());
        assert_eq!(read, Ok(Received::Request(CorrelationId(5), ZooKeeperRequest::Call(deletions))));

        let result = Err(Refusal { error: KeeperError::NoNode, nth: 1 });
        let mut expected = Writer::new();
        expected.int(5).long(9).int(0);
        for error in [0, -101, -2] {
            expected.int(-1).flag(false).int(error).int(error);
        }
        let written = session.write(&ZooKeeperResponse::Done(Answer { zxid: Zxid(9), result }));
        assert_eq!(written, Ok(expected.int(-1).flag(true).int(-1).finish()));
    }

    #[test]
    fn a_creation_needs_a_known_mode_and_characters_that_zookeeper_takes() {
        let refusal = |(path, mode)| {
            let mut frame = Writer::new();
            frame
                .int(1)
                .int(1)
                .string(path)
                .buffer(None)
                .int(1)
                .int(31)
                .string("world")
                .string("anyone")
                .int(mode);
            match connected().read(&frame.finish()[SIZE_BYTES..]) {
                Ok(Received::Request(_, ZooKeeperRequest::Call(Operation::Write(write)))) => {
                    write.change == ZnodeChange::Invalid(KeeperError::BadArguments)
                }
                other => panic!("{other:?}"),
            }
        };
        assert_eq!([("/ü", 0), ("/\u{f900}", 4)].map(refusal), [false; 2]);
        assert_eq!([("/😀", 0), ("/\u{e000}", 0), ("/\u{fff0}", 0), ("/a", 99)].map(refusal), [true; 4]);
    }

    proptest! {
        #[test]
        fn any_frame_is_read_or_refused(code in -12..110_i32, rest in prop::collection::vec(prop_oneof![Just(0), any::<u8>()], 0..60)) {
            let mut session = connected();
            let is_read = session.read(&[&[0, 0, 0, 1][..], &code.to_be_bytes(), &rest].concat()).is_ok();
            prop_assert_eq!(session.unanswered.len(), usize::from(is_read));
        }
    }
}
