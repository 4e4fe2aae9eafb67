//! The messages between ZooKeeper's servers: leader election, and Zab's discovery, synchronisation and broadcast.
//!
//! A follower opens the connection to its leader, and both send on it whenever they have something to say. So a "response"
//! of the leader need not belong to a request. Votes get no response: the receiver sends its own vote.

use alloc::{string::String, vec::Vec};
use core::time::Duration;

use serde::{Deserialize, Serialize};

use super::{
    Exchange, PER_PARTITION, Party, Route, Zab, needs,
    zookeeper::{KeeperError, Operation, SessionId, Zxid},
};
use crate::{event::ZooKeeperRole, protocol::ErrorCode, units::NodeId};

/// The choice of a leader. The greater vote wins: the newer epoch, then the longer history, then the higher id.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Vote {
    /// The candidate's `currentEpoch`.
    pub epoch: u32,
    /// The last transaction in its log.
    pub last: Zxid,
    /// The candidate.
    pub leader: NodeId,
}

/// A server's vote, and what the server does at present.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Notification {
    /// Whether it still looks for a leader.
    pub role: ZooKeeperRole,
    /// Counts the elections.
    pub round: u64,
    /// Its vote.
    pub vote: Vote,
}

/// What a transaction does.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Action {
    /// Creates a session with this timeout.
    OpenSession(Duration),
    /// Carries out an operation of the session. Every server comes to the same result.
    Call(Operation),
    /// Changes nothing: the leader has refused the operation.
    Refuse(KeeperError),
    /// Deletes this container, unless it has a child by then. The leader asks for it, without a session.
    DeleteContainer(String),
}

/// A request of a client that needs the leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Submission {
    /// The number by which the client's server recognises the transaction. Zero if no server waits for it.
    pub ticket: u64,
    /// The client.
    pub client: NodeId,
    /// Its session.
    pub session: SessionId,
    /// The number of the request in the session.
    pub xid: u32,
    /// What to do.
    pub action: Action,
}

/// An entry of the transaction log.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Transaction {
    /// Its number.
    pub zxid: Zxid,
    /// The time on the leader's clock, in milliseconds since 1970.
    pub time: i64,
    /// The request.
    pub submission: Submission,
}

/// How a follower gets its leader's history.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum SyncStart {
    /// Its log is a beginning of the leader's.
    Diff,
    /// It drops the transactions after this one.
    Trunc(Zxid),
    /// It replaces all that it has by this snapshot.
    Snap(Vec<u8>),
}

/// A vote, or a message of a follower to its leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ZabRequest {
    /// A vote.
    Notify(Notification),
    /// The follower's `acceptedEpoch`.
    FollowerInfo(u32),
    /// The follower has stored the new epoch.
    AckEpoch {
        /// Its `currentEpoch`. `None` if it had accepted this epoch before, perhaps from another leader.
        current: Option<u32>,
        /// The last transaction in its log.
        last: Zxid,
        /// The last transaction that it has applied.
        applied: Zxid,
    },
    /// The follower has stored the leader's history, which ends with this transaction.
    AckNewLeader(Zxid),
    /// The follower has flushed its log up to this transaction.
    Ack(Zxid),
    /// A request of one of its clients.
    Submit(Submission),
    /// A client wants to go on with its session. The number is the ticket of the question.
    Revalidate(u64, SessionId),
    /// The answer to a ping, with the sessions that the follower has heard of since the last one.
    Touched(Vec<SessionId>),
}

/// A message of a leader to a follower.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ZabResponse {
    /// The leader's epoch.
    LeaderInfo(u32),
    /// The leader's history: where it begins for this follower, and the transactions from there on.
    NewLeader(SyncStart, Vec<Transaction>),
    /// The follower may serve clients. Everything up to this transaction is committed.
    UpToDate(Zxid),
    /// The next transaction.
    Propose(Transaction),
    /// Everything up to this transaction is committed.
    Commit(Zxid),
    /// The timeout of the session that the ticket has asked for. `None` if the session has ended.
    Revalidated(u64, Option<Duration>),
    /// The leader is alive.
    Ping,
}

impl Exchange for Zab {
    type Request = ZabRequest;
    type Response = ZabResponse;

    const ROUTES: &'static [Route] = &[(Party::Controllers, Party::Controllers)];
    const IS_OF_ZOOKEEPER: bool = true;

    fn refused(_: &ZabRequest, _: ErrorCode) -> ZabResponse {
        ZabResponse::Ping
    }

    fn size_of_response(response: &ZabResponse) -> usize {
        let ZabResponse::NewLeader(start, transactions) = response else { return PER_PARTITION };
        let snapshot = if let SyncStart::Snap(bytes) = start { bytes.len() } else { 0 };
        snapshot + transactions.len() * 2 * PER_PARTITION
    }
}

needs! { Zab: ClusterAction on the cluster }
