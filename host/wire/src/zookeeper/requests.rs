//! The operations of ZooKeeper's protocol: their codes, the fields of their requests, and those of their results.

use trial_model::zookeeper::{
    KeeperError, Operation, Refusal, Returned, WatchKind, WatcherType, ZnodeChange, ZnodeRead, ZnodeWrite,
    ZooKeeperRequest, Zxid,
};

use super::{
    identities::Identities,
    jute::{Reader, Writer},
};
use crate::frame::FrameError;

const CREATE: i32 = 1;
const DELETE: i32 = 2;
const EXISTS: i32 = 3;
const GET_DATA: i32 = 4;
const SET_DATA: i32 = 5;
const GET_ACL: i32 = 6;
const SET_ACL: i32 = 7;
const GET_CHILDREN: i32 = 8;
const SYNC: i32 = 9;
const PING: i32 = 11;
const GET_CHILDREN_2: i32 = 12;
const CHECK: i32 = 13;
pub(super) const MULTI: i32 = 14;
const CREATE_2: i32 = 15;
const CHECK_WATCHES: i32 = 17;
const REMOVE_WATCHES: i32 = 18;
const CREATE_CONTAINER: i32 = 19;
const AUTH: i32 = 100;
const SET_WATCHES: i32 = 101;
const GET_EPHEMERALS: i32 = 103;
const GET_ALL_CHILDREN_NUMBER: i32 = 104;
const SET_WATCHES_2: i32 = 105;
const ADD_WATCH: i32 = 106;
const CLOSE_SESSION: i32 = -11;
/// The operations that only ZooKeeper has: `reconfig`, `deleteContainer`, `createTTL`, `multiRead`, `sasl` and `whoAmI`.
const MISSING: [i32; 6] = [16, 20, 21, 22, 102, 107];
/// The code of a result that is an error, and of the end of a `multi`.
const ERROR: i32 = -1;
/// What the changes of a `multi` after the failed one report.
const RUNTIME_INCONSISTENCY: i32 = -2;

const UNIMPLEMENTED: ZooKeeperRequest = ZooKeeperRequest::Other(Some(KeeperError::Unimplemented));
const BAD_ARGUMENTS: ZooKeeperRequest = ZooKeeperRequest::Other(Some(KeeperError::BadArguments));

/// What is needed of a request to write its result.
#[derive(Clone, Debug, Default)]
pub(super) struct Asked {
    pub code: i32,
    /// The codes of the changes in a `multi`.
    changes: Vec<i32>,
    /// The path of a `sync`, which its result repeats.
    synced: Option<String>,
}

/// Reads the fields of a request with this code.
pub(super) fn read(
    code: i32,
    from: &mut Reader<'_>,
    identities: &mut Identities,
) -> Result<(ZooKeeperRequest, Asked), FrameError> {
    let mut asked = Asked { code, ..Asked::default() };
    let operation = match code {
        EXISTS => Operation::Read(ZnodeRead::Exists, from.string()?, from.flag()?),
        GET_DATA => Operation::Read(ZnodeRead::Data, from.string()?, from.flag()?),
        GET_CHILDREN | GET_CHILDREN_2 => Operation::Read(ZnodeRead::Children, from.string()?, from.flag()?),
        GET_ACL => Operation::Read(ZnodeRead::Acl, from.string()?, false),
        GET_EPHEMERALS => Operation::Read(ZnodeRead::Ephemerals, from.string()?, false),
        GET_ALL_CHILDREN_NUMBER => Operation::Read(ZnodeRead::Descendants, from.string()?, false),
        SYNC => Operation::Sync(asked.synced.insert(from.string()?).clone()),
        CLOSE_SESSION => Operation::Close,
        MULTI => match read_multi(from, identities, &mut asked.changes)? {
            Some(writes) => Operation::Multi(writes),
            None => return Ok((UNIMPLEMENTED, asked)),
        },
        PING => return Ok((ZooKeeperRequest::Ping, asked)),
        SET_WATCHES | SET_WATCHES_2 => return Ok((read_watches(code, from)?, asked)),
        ADD_WATCH => return Ok((read_new_watch(from)?, asked)),
        CHECK_WATCHES | REMOVE_WATCHES => return Ok((read_watches_to_find(code, from)?, asked)),
        AUTH => {
            let (_, scheme, secret) = (from.int()?, from.string()?, from.buffer()?);
            let refused = identities.add(&scheme, &secret.unwrap_or_default()).err();
            return Ok((refused.map_or(ZooKeeperRequest::Other(None), ZooKeeperRequest::Fatal), asked));
        }
        _ => match read_write(code, from, identities)? {
            Some(write) => Operation::Write(write),
            None if MISSING.contains(&code) => return Ok((UNIMPLEMENTED, asked)),
            None => return Ok((ZooKeeperRequest::Fatal(KeeperError::Unimplemented), asked)),
        },
    };
    Ok((ZooKeeperRequest::Call(operation), asked))
}

/// `None` if Trial has no change with this code.
fn read_write(
    code: i32,
    from: &mut Reader<'_>,
    identities: &Identities,
) -> Result<Option<ZnodeWrite>, FrameError> {
    if ![CREATE, CREATE_2, CREATE_CONTAINER, DELETE, CHECK, SET_DATA, SET_ACL].contains(&code) {
        return Ok(None);
    }
    let path = from.string()?;
    let (change, version) = match code {
        DELETE => (Ok(ZnodeChange::Delete), from.version()?),
        CHECK => (Ok(ZnodeChange::Check), from.version()?),
        SET_DATA => (Ok(ZnodeChange::SetData(from.buffer()?)), from.version()?),
        SET_ACL => (identities.resolve(&from.acl()?).map(ZnodeChange::SetAcl), from.version()?),
        _ => {
            let (data, acl, mode) = (from.buffer()?, identities.resolve(&from.acl()?), from.int()?);
            let change = match mode {
                0..=4 if code == CREATE_CONTAINER => acl.map(|acl| ZnodeChange::CreateContainer(data, acl)),
                0..=4 => acl.map(|acl| ZnodeChange::Create {
                    data,
                    acl,
                    ephemeral: mode & 1 != 0,
                    sequential: mode & 2 != 0,
                }),
                // The modes with a time to live.
                5 | 6 => Err(KeeperError::Unimplemented),
                _ => Err(KeeperError::BadArguments),
            };
            (change, None)
        }
    };
    // Java stores a character above U+FFFF as two of the forbidden ones. A deletion does not look at the characters.
    let is_forbidden = |it| matches!(it, '\u{e000}'..='\u{f8ff}' | '\u{fff0}'..);
    let change =
        if code != DELETE && path.contains(is_forbidden) { Err(KeeperError::BadArguments) } else { change };
    Ok(Some(ZnodeWrite { path, version, change: change.unwrap_or_else(ZnodeChange::Invalid) }))
}

fn read_multi(
    from: &mut Reader<'_>,
    identities: &Identities,
    codes: &mut Vec<i32>,
) -> Result<Option<Vec<ZnodeWrite>>, FrameError> {
    let mut writes = Vec::new();
    while let (code, false, _) = (from.int()?, from.flag()?, from.int()?) {
        let Some(write) = read_write(code, from, identities)? else { return Ok(None) };
        // The results of a `multi` have no code for containers.
        codes.push(if code == CREATE_CONTAINER { CREATE_2 } else { code });
        writes.push(write);
    }
    Ok(Some(writes))
}

fn read_watches(code: i32, from: &mut Reader<'_>) -> Result<ZooKeeperRequest, FrameError> {
    let (since, mut watches) = (Zxid(from.long()?), Vec::new());
    let persistent =
        [WatchKind::Persistent, WatchKind::Recursive].into_iter().filter(|_| code == SET_WATCHES_2);
    for kind in [WatchKind::Data, WatchKind::Exists, WatchKind::Children].into_iter().chain(persistent) {
        watches.extend(from.list(Reader::string)?.into_iter().map(|path| (kind, path)));
    }
    Ok(ZooKeeperRequest::SetWatches(since, watches))
}

fn read_new_watch(from: &mut Reader<'_>) -> Result<ZooKeeperRequest, FrameError> {
    let path = from.string()?;
    let kind = match from.int()? {
        0 => WatchKind::Persistent,
        1 => WatchKind::Recursive,
        _ => return Ok(BAD_ARGUMENTS),
    };
    Ok(ZooKeeperRequest::SetWatches(Zxid(0), vec![(kind, path)]))
}

fn read_watches_to_find(code: i32, from: &mut Reader<'_>) -> Result<ZooKeeperRequest, FrameError> {
    let path = from.string()?;
    let of_type = match from.int()? {
        1 => WatcherType::Children,
        2 => WatcherType::Data,
        3 => WatcherType::Any,
        _ => return Ok(BAD_ARGUMENTS),
    };
    Ok(ZooKeeperRequest::FindWatches(of_type, path, code == REMOVE_WATCHES))
}

impl Asked {
    /// Writes the error of the header, and the result.
    pub fn write(&self, result: &Result<Returned, Refusal>, to: &mut Writer) {
        let is_of_request = |error| {
            matches!(
                error,
                KeeperError::SessionExpired | KeeperError::SessionMoved | KeeperError::Unimplemented
            )
        };
        match result {
            Err(refusal) if self.code != MULTI || is_of_request(refusal.error) => {
                to.int(refusal.error as i32);
            }
            // A `multi` that has failed has a result for each change.
            Err(Refusal { error, nth }) => {
                to.int(0);
                for at in 0..self.changes.len() as u32 {
                    let error =
                        [0, *error as i32, RUNTIME_INCONSISTENCY][(at.cmp(nth) as isize + 1) as usize];
                    to.int(ERROR).flag(false).int(error).int(error);
                }
                to.int(ERROR).flag(true).int(ERROR);
            }
            Ok(Returned::Multi(all)) => {
                to.int(0);
                for (code, returned) in self.changes.iter().zip(all) {
                    write_returned(*code, returned, to.int(*code).flag(false).int(0));
                }
                to.int(ERROR).flag(true).int(ERROR);
            }
            Ok(returned) => match &self.synced {
                Some(path) => _ = to.int(0).string(path),
                None => write_returned(self.code, returned, to.int(0)),
            },
        }
    }
}

fn write_returned(code: i32, returned: &Returned, to: &mut Writer) {
    match returned {
        _ if code == CHECK || code == DELETE => to,
        _ if code == ADD_WATCH => to.int(0),
        Returned::Created(path, _) if code == CREATE => to.string(path),
        Returned::Created(path, stat) => to.string(path).stat(stat),
        Returned::Children(names, _) if code == GET_CHILDREN => to.strings(names),
        Returned::Children(names, stat) => to.strings(names).stat(stat),
        Returned::Stat(stat) => to.stat(stat),
        Returned::Data(data, stat) => to.buffer(data.as_deref()).stat(stat),
        Returned::Acl(acl, stat) => to.acl(acl).stat(stat),
        Returned::Count(count) => to.int(*count as i32),
        Returned::Paths(paths) => to.strings(paths),
        Returned::Nothing | Returned::Multi(_) => to,
    };
}
