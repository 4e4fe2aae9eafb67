//! The fields of the events about ZooKeeper, and their text in a trace.

use alloc::{string::String, vec::Vec};
use core::fmt::{self, Formatter};

use serde::{Deserialize, Serialize};

use super::{Event, EventNames};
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

/// Writes an event about ZooKeeper. Writes nothing for other events.
pub(super) fn write(event: &Event, names: &dyn EventNames, f: &mut Formatter<'_>) -> fmt::Result {
    match event {
        Event::ZooKeeperRoleChanged { role, epoch, leader } => {
            write!(f, "{role}")?;
            if let Some(leader) = leader.filter(|_| *role == ZooKeeperRole::Following) {
                write!(f, " {leader}")?;
            }
            write!(f, " epoch {epoch}")
        }
        Event::ZooKeeperSynced { follower, how, from, to } => write!(f, "{follower} {how} {from} → {to}"),
        Event::ZooKeeperProposed { zxid, previous } => write!(f, "{zxid} after {previous}"),
        Event::ZooKeeperFlushed { epoch, last } => write!(f, "up to {last}, epoch {epoch}"),
        Event::ZooKeeperApplied { transaction } => {
            write!(f, "{} {} by ", transaction.call.zxid, transaction.call)?;
            names.node(transaction.client, f)
        }
        Event::ZooKeeperSessionExpired { session, client, timeout } => {
            write!(f, "session {session} of ")?;
            names.node(*client, f)?;
            write!(f, ", silent for {} ms", timeout.as_millis())
        }
        Event::ZooKeeperSessionChanged { session, state, server } => match state {
            SessionState::Connected => write!(f, "{session} connected to {server}"),
            SessionState::Disconnected => write!(f, "{session} disconnected from {server}"),
            SessionState::Expired => write!(f, "{session} has expired, says {server}"),
        },
        Event::ZooKeeperAnswered { call, watch } => {
            write!(f, "{call} at {}", call.zxid)?;
            f.write_str(if watch.is_some() { ", watched" } else { "" })
        }
        Event::ZooKeeperWatchFired { what, path } => write!(f, "{what:?} {}", printable(path)),
        Event::LiveBrokersForgotten { brokers } => write!(f, "brokers {brokers}"),
        Event::ControlRequestHandled { api, controller, epoch, is_late, error, .. } => {
            write!(f, "{} of {controller}, controller epoch {epoch}", api.name())?;
            f.write_str(if *is_late { ", from a former connection" } else { "" })?;
            error.map_or(Ok(()), |error| write!(f, " {error}"))
        }
        _ => Ok(()),
    }
}
