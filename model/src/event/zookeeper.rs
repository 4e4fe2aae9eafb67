//! The fields of the events about ZooKeeper, and their text in a trace.

use alloc::{string::String, vec::Vec};
use core::fmt::{self, Formatter};

use serde::{Deserialize, Serialize};

use crate::{
    printable::printable,
    protocol::api::zookeeper::{KeeperError, SessionId, ZnodeEvent, Zxid},
    units::NodeId,
};

/// What a ZooKeeper server does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ZooKeeperRole {
    /// It looks for a leader, and serves no clients.
    #[default]
    Looking,
    /// It follows a leader.
    Following,
    /// It leads.
    Leading,
}

/// How a ZooKeeper leader brings a follower up to date.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum SyncKind {
    /// It sends the transactions that the follower lacks.
    Diff,
    /// The follower first drops transactions that the leader does not have.
    Trunc,
    /// It sends a snapshot.
    Snap,
}

/// What a client knows of its session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SessionState {
    /// A server serves it.
    Connected,
    /// The connection is lost. The session may still live.
    Disconnected,
    /// A server has said that it is over.
    Expired,
}

/// A request to ZooKeeper and its result, as a server applies it or as the client learns it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ZooKeeperCall {
    /// The session.
    pub session: SessionId,
    /// The number of the request in the session. Zero for what the leader does by itself.
    pub xid: u32,
    /// The transaction of a write. For a read, the last transaction that the server had applied.
    pub zxid: Zxid,
    /// ZooKeeper's name of the operation.
    pub operation: String,
    /// Its znode.
    pub path: String,
    /// The error, if it has failed.
    pub error: Option<KeeperError>,
}

/// What a transaction has done on one server.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct AppliedTransaction {
    /// The request and its result.
    pub call: ZooKeeperCall,
    /// The owner of the session.
    pub client: NodeId,
    /// The transaction that the server had applied before.
    pub previous: Zxid,
    /// The znodes that it has changed.
    pub changes: Vec<(ZnodeEvent, String)>,
    /// A hash of all znodes and sessions afterwards.
    pub fingerprint: u64,
}

impl fmt::Display for ZooKeeperRole {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ZooKeeperRole::Looking => "looking",
            ZooKeeperRole::Following => "following",
            ZooKeeperRole::Leading => "leading",
        })
    }
}

impl fmt::Display for SyncKind {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            SyncKind::Diff => "DIFF",
            SyncKind::Trunc => "TRUNC",
            SyncKind::Snap => "SNAP",
        })
    }
}

impl fmt::Display for ZooKeeperCall {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.operation)?;
        if !self.path.is_empty() {
            write!(f, " {}", printable(&self.path))?;
        }
        self.error.map_or(Ok(()), |error| write!(f, ": {error:?}"))
    }
}
