//! ZooKeeper's protocol for clients: sessions, operations on znodes, and watches.
//!
//! A client may have many requests in flight on a connection. The server answers them in order, and sends the events of
//! watches in between. The correlation id is ZooKeeper's `xid`.

use alloc::{string::String, vec::Vec};
use core::{fmt, time::Duration};

use serde::{Deserialize, Serialize};

use super::{Exchange, Party, Route, ZooKeeper, needs};
use crate::protocol::ErrorCode;

/// The number of a transaction: the epoch of its leader in the upper half, and a counter in the lower half.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Zxid(pub u64);

impl Zxid {
    /// The epoch of the leader that has proposed the transaction.
    pub const fn epoch(self) -> u32 {
        (self.0 >> 32) as u32
    }

    /// The number that a leader of `epoch` gives to the transaction after this one.
    #[must_use]
    pub const fn next_in(self, epoch: u32) -> Zxid {
        if self.epoch() == epoch { Zxid(self.0 + 1) } else { Zxid((epoch as u64) << 32 | 1) }
    }
}

impl fmt::Display for Zxid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:#x}", self.0)
    }
}

/// The id of a session: the zxid of the transaction that has created it. Zero stands for no session.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SessionId(pub u64);

impl SessionId {
    /// The owner of containers, as in ZooKeeper. No session has this id, and clients do not see it.
    pub const CONTAINER: SessionId = SessionId(1 << 63);
}

impl fmt::Display for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:#x}", self.0)
    }
}

/// What ZooKeeper keeps about a znode besides its data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Stat {
    /// The transaction that has created it.
    pub czxid: Zxid,
    /// The transaction that has last changed its data.
    pub mzxid: Zxid,
    /// The transaction that has last created or deleted a child.
    pub pzxid: Zxid,
    /// When it was created, in milliseconds since 1970.
    pub ctime: i64,
    /// When its data last changed.
    pub mtime: i64,
    /// How often its data has changed.
    pub version: i32,
    /// How often a child was created or deleted.
    pub cversion: i32,
    /// How often its ACL has changed.
    pub aversion: i32,
    /// The session that it ends with, if it is ephemeral. A container has [`SessionId::CONTAINER`].
    pub ephemeral_owner: Option<SessionId>,
    /// The size of its data in bytes.
    pub data_length: u32,
    /// The number of its children.
    pub children: u32,
}

/// An entry of an access control list. It is kept, and has no effect.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Acl {
    /// The permitted operations, a bit each.
    pub permissions: i32,
    /// `world`, `digest` …
    pub scheme: String,
    /// The identity within the scheme.
    pub id: String,
}

impl Acl {
    /// The list that permits everything to all clients.
    pub fn open() -> Vec<Acl> {
        alloc::vec![Acl { permissions: 31, scheme: "world".into(), id: "anyone".into() }]
    }
}

/// The data of a znode. ZooKeeper tells no data from empty data.
pub type ZnodeData = Option<Vec<u8>>;

/// A change of one znode. A `version` of `None` fits every version.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ZnodeWrite {
    /// The znode.
    pub path: String,
    /// The version that the znode, or its ACL, must have.
    pub version: Option<i32>,
    /// The change.
    pub change: ZnodeChange,
}

/// What a write does to its znode. Transaction logs store the position of a variant, so new ones come last.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ZnodeChange {
    /// Creates it.
    Create {
        /// Its data.
        data: ZnodeData,
        /// Its access control list.
        acl: Vec<Acl>,
        /// Whether it ends with the session.
        ephemeral: bool,
        /// Whether the parent's counter is appended to its name.
        sequential: bool,
    },
    /// Deletes it.
    Delete,
    /// Replaces its data.
    SetData(ZnodeData),
    /// Replaces its access control list.
    SetAcl(Vec<Acl>),
    /// Changes nothing. Fails a `multi` unless the znode has the version.
    Check,
    /// Creates a container: a znode that the leader deletes some time after its last child.
    CreateContainer(ZnodeData, Vec<Acl>),
    /// Changes nothing, and fails with this error: the client has sent an invalid path, mode or access control list.
    Invalid(KeeperError),
}

impl ZnodeWrite {
    /// Creates a znode that stays.
    pub fn create(path: impl Into<String>, data: impl Into<Vec<u8>>) -> ZnodeWrite {
        ZnodeWrite::creation(path.into(), data.into(), false)
    }

    /// Creates a znode that ends with the session.
    pub fn create_ephemeral(path: impl Into<String>, data: impl Into<Vec<u8>>) -> ZnodeWrite {
        ZnodeWrite::creation(path.into(), data.into(), true)
    }

    fn creation(path: String, data: Vec<u8>, ephemeral: bool) -> ZnodeWrite {
        let change = ZnodeChange::Create { data: Some(data), acl: Acl::open(), ephemeral, sequential: false };
        ZnodeWrite { path, version: None, change }
    }

    /// Replaces the data of a znode.
    pub fn set(path: impl Into<String>, data: impl Into<Vec<u8>>, version: Option<i32>) -> ZnodeWrite {
        ZnodeWrite { path: path.into(), version, change: ZnodeChange::SetData(Some(data.into())) }
    }

    /// Deletes a znode in any version.
    pub fn delete(path: impl Into<String>) -> ZnodeWrite {
        ZnodeWrite { path: path.into(), version: None, change: ZnodeChange::Delete }
    }

    /// Demands a version of a znode.
    pub fn check(path: impl Into<String>, version: i32) -> ZnodeWrite {
        ZnodeWrite { path: path.into(), version: Some(version), change: ZnodeChange::Check }
    }
}

/// What a read returns of a znode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ZnodeRead {
    /// Its `Stat`. A watch is set even if the znode does not exist.
    Exists,
    /// Its data.
    Data,
    /// The names of its children.
    Children,
    /// Its access control list.
    Acl,
    /// The number of all znodes below it.
    Descendants,
    /// The ephemeral znodes of the session whose paths begin with this one.
    Ephemerals,
}

/// What a client asks for within its session.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Operation {
    /// The server answers from its own copy, which may be behind. With `true` it sets a watch.
    Read(ZnodeRead, String, bool),
    /// One change.
    Write(ZnodeWrite),
    /// Several changes: all or none.
    Multi(Vec<ZnodeWrite>),
    /// Waits until the server has everything that the leader has committed.
    Sync(String),
    /// Ends the session.
    Close,
}

impl Operation {
    /// ZooKeeper's name of the operation, and its znode. Of a `multi` the last change is named.
    pub fn describe(&self) -> (&'static str, &str) {
        fn of(write: &ZnodeWrite) -> (&'static str, &str) {
            let name = match write.change {
                ZnodeChange::Create { .. } => "create",
                ZnodeChange::Delete => "delete",
                ZnodeChange::SetData(_) => "setData",
                ZnodeChange::SetAcl(_) => "setACL",
                ZnodeChange::Check => "check",
                ZnodeChange::CreateContainer(..) => "createContainer",
                ZnodeChange::Invalid(_) => "error",
            };
            (name, &write.path)
        }
        match self {
            Operation::Read(ZnodeRead::Exists, path, _) => ("exists", path),
            Operation::Read(ZnodeRead::Data, path, _) => ("getData", path),
            Operation::Read(ZnodeRead::Children, path, _) => ("getChildren", path),
            Operation::Read(ZnodeRead::Acl, path, _) => ("getACL", path),
            Operation::Read(ZnodeRead::Descendants, path, _) => ("getAllChildrenNumber", path),
            Operation::Read(ZnodeRead::Ephemerals, path, _) => ("getEphemerals", path),
            Operation::Write(write) => of(write),
            Operation::Multi(writes) => writes.last().map_or(("multi", ""), of),
            Operation::Sync(path) => ("sync", path),
            Operation::Close => ("closeSession", ""),
        }
    }

    /// The watch that this operation has set, if it ended with `error`.
    pub fn watch_after(&self, error: Option<KeeperError>) -> Option<WatchKind> {
        match (self, error) {
            (Operation::Read(ZnodeRead::Exists | ZnodeRead::Data, _, true), None) => Some(WatchKind::Data),
            (Operation::Read(ZnodeRead::Exists, _, true), Some(KeeperError::NoNode)) => {
                Some(WatchKind::Exists)
            }
            (Operation::Read(ZnodeRead::Children, _, true), None) => Some(WatchKind::Children),
            _ => None,
        }
    }
}

/// What a successful operation returns.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Returned {
    /// Nothing.
    Nothing,
    /// The path of a new znode.
    Created(String, Stat),
    /// The state of a znode.
    Stat(Stat),
    /// Its data.
    Data(ZnodeData, Stat),
    /// The names of its children, in order.
    Children(Vec<String>, Stat),
    /// Its access control list.
    Acl(Vec<Acl>, Stat),
    /// A number of znodes.
    Count(u32),
    /// Whole paths.
    Paths(Vec<String>),
    /// What each change of a `multi` returns.
    Multi(Vec<Returned>),
}

/// ZooKeeper's errors, with their codes. Transaction logs store the position of a variant, so new ones come last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[repr(i32)]
pub enum KeeperError {
    /// The server does not have this operation.
    Unimplemented = -6,
    /// The path is not valid, or is ZooKeeper's own.
    BadArguments = -8,
    /// The znode, or the parent of a new one, does not exist.
    NoNode = -101,
    /// The znode has another version.
    BadVersion = -103,
    /// An ephemeral znode cannot have children.
    NoChildrenForEphemerals = -108,
    /// The znode exists.
    NodeExists = -110,
    /// The znode has children.
    NotEmpty = -111,
    /// The session has ended.
    SessionExpired = -112,
    /// The access control list is empty, or has an invalid entry.
    InvalidAcl = -114,
    /// The session has moved to another server.
    SessionMoved = -118,
    /// The server does not have this scheme of authentication.
    AuthFailed = -115,
    /// The connection has no such watch.
    NoWatcher = -121,
}

/// Why an operation has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Refusal {
    /// The error.
    pub error: KeeperError,
    /// Which change of a `multi` has failed, counted from zero.
    pub nth: u32,
}

impl From<KeeperError> for Refusal {
    fn from(error: KeeperError) -> Refusal {
        Refusal { error, nth: 0 }
    }
}

/// The result of an operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Answer {
    /// The last transaction that the server had applied. For a write, that is its own.
    pub zxid: Zxid,
    /// What the operation returns.
    pub result: Result<Returned, Refusal>,
}

impl Answer {
    /// The error, if the operation has failed.
    pub fn error(&self) -> Option<KeeperError> {
        self.result.as_ref().err().map(|refusal| refusal.error)
    }

    /// The data and the state of a znode that was read.
    pub fn data(&self) -> Option<(&[u8], Stat)> {
        let Ok(Returned::Data(data, stat)) = &self.result else { return None };
        Some((data.as_deref().unwrap_or_default(), *stat))
    }

    /// The names of the children that were read. Empty if the znode does not exist.
    pub fn children(&self) -> &[String] {
        if let Ok(Returned::Children(names, _)) = &self.result { names } else { &[] }
    }
}

/// What a watch waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WatchKind {
    /// A znode changes or is deleted.
    Data,
    /// A znode is created.
    Exists,
    /// A child is created or deleted, or the znode itself is deleted.
    Children,
    /// Any of these. The watch stays when it fires.
    Persistent,
    /// The znode or one below it is created, changed or deleted. The watch stays when it fires.
    Recursive,
}

/// Which watches on a znode a client means. A persistent watch is of both types.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum WatcherType {
    /// Those on its children.
    Children,
    /// Those on its data or its creation.
    Data,
    /// All.
    Any,
}

/// What has happened to a znode, with ZooKeeper's numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[repr(i32)]
pub enum ZnodeEvent {
    /// It was created.
    NodeCreated = 1,
    /// It was deleted.
    NodeDeleted = 2,
    /// Its data was replaced.
    NodeDataChanged = 3,
    /// A child was created or deleted.
    NodeChildrenChanged = 4,
}

impl ZnodeEvent {
    /// The watches on the znode that the event fires, and so ends.
    pub fn fires(self) -> &'static [WatchKind] {
        match self {
            ZnodeEvent::NodeCreated | ZnodeEvent::NodeDataChanged => &[WatchKind::Data, WatchKind::Exists],
            ZnodeEvent::NodeDeleted => &[WatchKind::Data, WatchKind::Exists, WatchKind::Children],
            ZnodeEvent::NodeChildrenChanged => &[WatchKind::Children],
        }
    }
}

/// A message of a client to a server.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ZooKeeperRequest {
    /// The first message on a connection. A server that lacks the transaction `seen` closes the connection.
    Connect {
        /// The newest transaction that the client has seen.
        seen: Zxid,
        /// The session timeout that the client asks for.
        timeout: Duration,
        /// The session to go on with. `None` asks for a new one.
        session: Option<SessionId>,
    },
    /// Keeps the session alive.
    Ping,
    /// Sets persistent watches, or the watches of an earlier connection again. Those that fire only once do so now if their
    /// znodes have changed after the zxid.
    SetWatches(Zxid, Vec<(WatchKind, String)>),
    /// An operation.
    Call(Operation),
    /// A request that changes and reads nothing. It is answered in its turn, with this error or without one.
    Other(Option<KeeperError>),
    /// Asks how the server is. Needs no session.
    Status,
    /// Fails unless the connection has a watch of this type on the znode. With `true` it removes those watches.
    FindWatches(WatcherType, String, bool),
    /// A request that is answered in its turn with this error. Then the server closes the connection.
    Fatal(KeeperError),
}

/// A message of a server to a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ZooKeeperResponse {
    /// The session and its timeout. `None` if the session has expired.
    Connected(Option<(SessionId, Duration)>),
    /// The answer to a ping, with the last transaction that the server has applied.
    Pong(Zxid),
    /// The result of a request.
    Done(Answer),
    /// A watch has fired.
    Fired(ZnodeEvent, String),
    /// How the server is. `None` while it serves no clients.
    Status(Option<ServerStatus>),
}

/// The figures of a server that serves clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ServerStatus {
    /// The followers that are synchronised, if it leads.
    pub followers: Option<u32>,
    /// The last transaction that it has applied.
    pub zxid: Zxid,
    /// The number of znodes.
    pub znodes: u64,
    /// The number of ephemeral znodes.
    pub ephemerals: u64,
    /// The number of sessions in the ensemble.
    pub sessions: u64,
    /// The number of watches on this server.
    pub watches: u64,
    /// The number of connections of clients.
    pub connections: u64,
    /// The number of requests that are not answered yet.
    pub outstanding: u64,
}

impl Exchange for ZooKeeper {
    type Request = ZooKeeperRequest;
    type Response = ZooKeeperResponse;

    const ROUTES: &'static [Route] =
        &[(Party::Brokers, Party::Controllers), (Party::Clients, Party::Controllers)];
    const IS_OF_ZOOKEEPER: bool = true;

    fn refused(_: &ZooKeeperRequest, _: ErrorCode) -> ZooKeeperResponse {
        ZooKeeperResponse::Status(None)
    }
}

needs! { ZooKeeper: ClusterAction on the cluster }
