//! The znodes and sessions, and what a transaction does to them.
//!
//! A transaction holds the operation as the client has sent it. Every server evaluates it on the same tree, so all come to
//! the same result. An operation that fails has a zxid, too.
//!
//! A start evaluates the stored transactions again. So an operation that has ever succeeded here must always succeed: a
//! stricter rule belongs where requests are read, and makes a [`ZnodeChange::Invalid`].

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    vec::Vec,
};
use core::time::Duration;

use serde::{Deserialize, Serialize};

use super::{
    Acl, KeeperError, Operation, Refusal, Returned, SessionId, Stat, ZnodeChange, ZnodeData, ZnodeEvent,
    ZnodeRead, ZnodeWrite, Zxid,
};
use crate::{
    controller::fingerprint::stable_hash,
    museum::{Bug, Museum},
    protocol::api::zab::{Action, Transaction},
    units::NodeId,
};

/// The znodes that every ensemble has, parents first.
const BUILT_IN: [&str; 4] = ["/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"];

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Znode {
    data: ZnodeData,
    acl: Vec<Acl>,
    stat: Stat,
}

/// A session that has not ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Session {
    /// Its owner.
    pub client: NodeId,
    /// After how long a silence it expires.
    pub timeout: Duration,
}

/// All znodes and sessions after a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tree {
    znodes: BTreeMap<String, Znode>,
    sessions: BTreeMap<SessionId, Session>,
    /// The znodes that have an owner: ephemeral ones, and containers.
    ephemerals: BTreeSet<(SessionId, String)>,
    applied: Zxid,
    /// The sum of the hashes of all znodes and sessions.
    fingerprint: u64,
}

/// A transaction in progress.
struct Changing {
    zxid: Zxid,
    time: i64,
    session: SessionId,
    events: Vec<(ZnodeEvent, String)>,
    /// The znodes as they were, to take back a `multi` that fails.
    before: Vec<(String, Option<Znode>)>,
    /// Only a planted bug sets it.
    keeps_pzxid: bool,
}

/// The result of a transaction, and what it has done to znodes.
pub type Effect = (Result<Returned, Refusal>, Vec<(ZnodeEvent, String)>);

impl Default for Tree {
    fn default() -> Tree {
        let (znodes, sessions, ephemerals) = Default::default();
        let mut tree = Tree { znodes, sessions, ephemerals, applied: Zxid(0), fingerprint: 0 };
        for path in BUILT_IN {
            let children = BUILT_IN[1..].iter().filter(|it| parent_of(it) == path).count() as u32;
            let stat = Stat { children, cversion: children as i32, ..Stat::default() };
            tree.put(path, Some(Znode { data: Some(Vec::new()), acl: Acl::open(), stat }));
        }
        tree
    }
}

impl Tree {
    /// The last transaction that was applied.
    pub fn applied(&self) -> Zxid {
        self.applied
    }

    /// A hash of all znodes and sessions.
    pub fn fingerprint(&self) -> u64 {
        self.fingerprint
    }

    /// The number of znodes.
    pub fn znode_count(&self) -> usize {
        self.znodes.len()
    }

    /// The sessions that have not ended.
    pub fn sessions(&self) -> &BTreeMap<SessionId, Session> {
        &self.sessions
    }

    /// All ephemeral znodes with their sessions.
    pub fn ephemerals(&self) -> impl Iterator<Item = &(SessionId, String)> {
        self.ephemerals.range(..(SessionId::CONTAINER, String::new()))
    }

    /// The containers that have had a child, and have none now.
    pub fn emptied_containers(&self) -> impl Iterator<Item = &String> {
        let is_emptied = |stat: Stat| stat.children == 0 && stat.cversion > 0;
        self.owned_by(SessionId::CONTAINER).filter(move |path| self.stat(path).is_some_and(is_emptied))
    }

    /// The state of a znode.
    pub fn stat(&self, path: &str) -> Option<Stat> {
        self.znodes.get(path).map(|znode| znode.stat)
    }

    /// Answers a read of `session`.
    pub fn read(&self, what: ZnodeRead, path: &str, session: SessionId) -> Result<Returned, KeeperError> {
        let znode = self.znodes.get(if path.is_empty() { "/" } else { path }).ok_or(KeeperError::NoNode);
        Ok(match what {
            ZnodeRead::Exists => Returned::Stat(znode?.stat),
            ZnodeRead::Data => Returned::Data(znode?.data.clone(), znode?.stat),
            ZnodeRead::Acl => Returned::Acl(znode?.acl.clone(), znode?.stat),
            ZnodeRead::Children => {
                let stat = znode?.stat;
                Returned::Children(self.children(path), stat)
            }
            ZnodeRead::Descendants => Returned::Count(znode.map(|_| self.below(path).count() as u32)?),
            ZnodeRead::Ephemerals => {
                Returned::Paths(self.owned_by(session).filter(|it| it.starts_with(path)).cloned().collect())
            }
        })
    }

    /// The names of the children of `path`. The time does not depend on the number of znodes below them.
    fn children(&self, path: &str) -> Vec<String> {
        let prefix = format!("{}/", path.trim_end_matches('/'));
        let (mut later, mut names) = (self.znodes.range(prefix.clone()..), Vec::new());
        while let Some(rest) = later.next().and_then(|(it, _)| it.strip_prefix(prefix.as_str())) {
            match rest.split_once('/') {
                // `0` is the character after `/`.
                Some((child, _)) => later = self.znodes.range(format!("{prefix}{child}0")..),
                None if rest.is_empty() => {}
                None => names.push(rest.into()),
            }
        }
        names
    }

    /// The paths of all znodes below `path`, relative to it.
    fn below(&self, path: &str) -> impl Iterator<Item = &str> {
        let prefix = format!("{}/", path.trim_end_matches('/'));
        let later = self.znodes.range(prefix.clone()..);
        later.map_while(move |(it, _)| it.strip_prefix(prefix.as_str())).filter(|it| !it.is_empty())
    }

    fn owned_by(&self, session: SessionId) -> impl Iterator<Item = &String> {
        let later = self.ephemerals.range((session, String::new())..);
        later.map_while(move |(owner, path)| (*owner == session).then_some(path))
    }

    /// Applies the next committed transaction.
    pub fn apply(&mut self, transaction: &Transaction, museum: Museum) -> Effect {
        let Transaction { zxid, time, submission } = transaction;
        self.applied = *zxid;
        let session = submission.session;
        let mut changing = Changing {
            zxid: *zxid,
            time: *time,
            session,
            events: Vec::new(),
            before: Vec::new(),
            keeps_pzxid: false,
        };
        let result = match &submission.action {
            Action::OpenSession(timeout) => {
                let new = Session { client: submission.client, timeout: *timeout };
                self.sessions.insert(session, new);
                self.fingerprint = self.fingerprint.wrapping_add(stable_hash(&(session, new)));
                Ok(Returned::Nothing)
            }
            Action::Refuse(error) => Err((*error).into()),
            Action::DeleteContainer(path) => self.delete_container(path, &mut changing).map_err(Into::into),
            // BUG(ephemeral-created-after-close, ZOOKEEPER-1208): carries out a request that was ordered after the end of
            // its session. An ephemeral znode then stays for ever.
            Action::Call(_)
                if !self.sessions.contains_key(&session) && !museum.has(Bug::EphemeralCreatedAfterClose) =>
            {
                Err(KeeperError::SessionExpired.into())
            }
            Action::Call(Operation::Write(write)) => self.write(write, &mut changing).map_err(Into::into),
            Action::Call(Operation::Multi(writes)) => self.multi(writes, &mut changing),
            Action::Call(Operation::Close) => {
                // BUG(watch-missed-by-stale-pzxid, ZOOKEEPER-3145): leaves `pzxid` of the parents as it is. A client that
                // is between two servers then misses that the ephemeral znodes are gone.
                changing.keeps_pzxid = museum.has(Bug::WatchMissedByStalePzxid);
                self.close(&mut changing);
                Ok(Returned::Nothing)
            }
            Action::Call(Operation::Sync(path)) => Ok(Returned::Paths([path.clone()].into())),
            Action::Call(Operation::Read(..)) => Ok(Returned::Nothing),
        };
        (result, changing.events)
    }

    fn multi(&mut self, writes: &[ZnodeWrite], changing: &mut Changing) -> Result<Returned, Refusal> {
        let each = (0..)
            .zip(writes)
            .map(|(nth, it)| self.write(it, changing).map_err(|error| Refusal { error, nth }));
        let returned = each.collect::<Result<_, _>>();
        if returned.is_err() {
            changing.events.clear();
            while let Some((path, znode)) = changing.before.pop() {
                self.put(&path, znode);
            }
        }
        returned.map(Returned::Multi)
    }

    fn close(&mut self, changing: &mut Changing) {
        let owned: Vec<String> = self.owned_by(changing.session).cloned().collect();
        for path in owned {
            self.remove(&path, changing);
        }
        if let Some(ended) = self.sessions.remove(&changing.session) {
            self.fingerprint = self.fingerprint.wrapping_sub(stable_hash(&(changing.session, ended)));
        }
    }

    fn delete_container(&mut self, path: &str, changing: &mut Changing) -> Result<Returned, KeeperError> {
        let container = self.stat(path).filter(|it| it.ephemeral_owner == Some(SessionId::CONTAINER));
        container.ok_or(KeeperError::NoNode)?;
        self.write(&ZnodeWrite::delete(path), changing)
    }

    /// Carries out one change. If it fails, it has changed nothing.
    fn write(&mut self, write: &ZnodeWrite, changing: &mut Changing) -> Result<Returned, KeeperError> {
        let ZnodeWrite { path, version, change } = write;
        let new = |data: &ZnodeData, acl: &[Acl], ephemeral_owner| Znode {
            data: data.clone(),
            acl: acl.into(),
            stat: Stat { ephemeral_owner, ..Stat::default() },
        };
        match change {
            ZnodeChange::Create { data, acl, ephemeral, sequential } => {
                let znode = new(data, acl, ephemeral.then_some(changing.session));
                return self.create(path, *sequential, znode, changing);
            }
            ZnodeChange::CreateContainer(data, acl) => {
                return self.create(path, false, new(data, acl, Some(SessionId::CONTAINER)), changing);
            }
            ZnodeChange::Invalid(error) => return Err(*error),
            _ => {}
        }
        if !is_valid(path) || *change == ZnodeChange::Delete && BUILT_IN.contains(&path.as_str()) {
            return Err(KeeperError::BadArguments);
        }
        let mut znode = self.znodes.get(path).ok_or(KeeperError::NoNode)?.clone();
        let has = if let ZnodeChange::SetAcl(_) = change { znode.stat.aversion } else { znode.stat.version };
        if version.is_some_and(|version| version != has) {
            return Err(KeeperError::BadVersion);
        }
        match change {
            ZnodeChange::Check
            | ZnodeChange::Create { .. }
            | ZnodeChange::CreateContainer(..)
            | ZnodeChange::Invalid(_) => return Ok(Returned::Nothing),
            ZnodeChange::Delete if znode.stat.children > 0 => return Err(KeeperError::NotEmpty),
            ZnodeChange::Delete => {
                self.remove(path, changing);
                return Ok(Returned::Nothing);
            }
            ZnodeChange::SetAcl(acl) if acl.is_empty() => return Err(KeeperError::InvalidAcl),
            ZnodeChange::SetAcl(acl) => (znode.acl, znode.stat.aversion) = (acl.clone(), has.wrapping_add(1)),
            ZnodeChange::SetData(data) => {
                let (mzxid, mtime, version) = (changing.zxid, changing.time, has.wrapping_add(1));
                znode.stat = Stat { mzxid, mtime, version, data_length: length_of(data), ..znode.stat };
                znode.data = data.clone();
                changing.events.push((ZnodeEvent::NodeDataChanged, path.clone()));
            }
        }
        let stat = znode.stat;
        self.replace(path, Some(znode), changing);
        Ok(Returned::Stat(stat))
    }

    fn create(
        &mut self,
        path: &str,
        sequential: bool,
        mut znode: Znode,
        changing: &mut Changing,
    ) -> Result<Returned, KeeperError> {
        let numbered = |number: i32| if sequential { format!("{path}{number:010}") } else { path.into() };
        if !path.contains('/') || path.contains('\0') {
            return Err(KeeperError::BadArguments);
        }
        if znode.acl.is_empty() {
            return Err(KeeperError::InvalidAcl);
        }
        let parent = self.stat(parent_of(path)).ok_or(KeeperError::NoNode)?;
        if !is_valid(&numbered(0)) {
            return Err(KeeperError::BadArguments);
        }
        // The counter is the number of children that were ever created. `cversion` counts the deleted ones twice.
        let path = numbered(parent.cversion.wrapping_add(parent.children as i32) / 2);
        if self.znodes.contains_key(&path) {
            return Err(KeeperError::NodeExists);
        }
        if parent.ephemeral_owner.is_some_and(|owner| owner != SessionId::CONTAINER) {
            return Err(KeeperError::NoChildrenForEphemerals);
        }
        let (zxid, time, data_length) = (changing.zxid, changing.time, length_of(&znode.data));
        let stat = Stat {
            czxid: zxid,
            mzxid: zxid,
            pzxid: zxid,
            ctime: time,
            mtime: time,
            data_length,
            ..znode.stat
        };
        znode.stat = stat;
        self.replace(&path, Some(znode), changing);
        changing.events.push((ZnodeEvent::NodeCreated, path.clone()));
        self.count_child(&path, 1, changing);
        Ok(Returned::Created(path, stat))
    }

    fn remove(&mut self, path: &str, changing: &mut Changing) {
        self.replace(path, None, changing);
        changing.events.push((ZnodeEvent::NodeDeleted, path.into()));
        self.count_child(path, -1, changing);
    }

    /// The parent of `child` has one child more, or one fewer.
    fn count_child(&mut self, child: &str, more: i32, changing: &mut Changing) {
        let path = parent_of(child);
        let Some(mut parent) = self.znodes.get(path).cloned() else { return };
        parent.stat.children = parent.stat.children.saturating_add_signed(more);
        parent.stat.cversion = parent.stat.cversion.wrapping_add(1);
        if !changing.keeps_pzxid {
            parent.stat.pzxid = changing.zxid;
        }
        self.replace(path, Some(parent), changing);
        changing.events.push((ZnodeEvent::NodeChildrenChanged, path.into()));
    }

    fn replace(&mut self, path: &str, znode: Option<Znode>, changing: &mut Changing) {
        let before = self.put(path, znode);
        changing.before.push((path.into(), before));
    }

    /// Sets or removes a znode, and returns the former one.
    fn put(&mut self, path: &str, znode: Option<Znode>) -> Option<Znode> {
        let before = self.znodes.remove(path);
        if let Some(before) = &before {
            self.fingerprint = self.fingerprint.wrapping_sub(stable_hash(&(path, before)));
            if let Some(owner) = before.stat.ephemeral_owner {
                self.ephemerals.remove(&(owner, path.into()));
            }
        }
        if let Some(znode) = znode {
            self.fingerprint = self.fingerprint.wrapping_add(stable_hash(&(path, &znode)));
            self.ephemerals.extend(znode.stat.ephemeral_owner.map(|owner| (owner, path.into())));
            self.znodes.insert(path.into(), znode);
        }
        before
    }
}

fn length_of(data: &ZnodeData) -> u32 {
    data.as_ref().map_or(0, |data| data.len() as u32)
}

fn parent_of(path: &str) -> &str {
    path.rsplit_once('/').map(|(parent, _)| parent).filter(|parent| !parent.is_empty()).unwrap_or("/")
}

/// Whether a path is absolute and has no empty part, no `.` or `..`, and no control character.
fn is_valid(path: &str) -> bool {
    let is_name = |name: &str| !matches!(name, "" | "." | "..") && !name.chars().any(char::is_control);
    path == "/" || path.strip_prefix('/').is_some_and(|rest| rest.split('/').all(is_name))
}
