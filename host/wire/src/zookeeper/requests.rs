//! The operations of ZooKeeper's protocol: their codes, the fields of their requests, and those of their results.

use trial_model::zookeeper::{
    KeeperError, Operation, Refusal, Returned, WatchKind, ZnodeChange, ZnodeRead, ZnodeWrite,
    ZooKeeperRequest, Zxid,
};

use super::jute::{Reader, Writer};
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
const REMOVE_WATCHES: i32 = 18;
const AUTH: i32 = 100;
const SET_WATCHES: i32 = 101;
const GET_EPHEMERALS: i32 = 103;
const GET_ALL_CHILDREN_NUMBER: i32 = 104;
const SET_WATCHES_2: i32 = 105;
const CLOSE_SESSION: i32 = -11;
/// The code of a result that is an error, and of the end of a `multi`.
const ERROR: i32 = -1;
/// What the changes of a `multi` after the failed one report.
const RUNTIME_INCONSISTENCY: i32 = -2;

const UNIMPLEMENTED: ZooKeeperRequest = ZooKeeperRequest::Other(Some(KeeperError::Unimplemented));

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
pub(super) fn read(code: i32, from: &mut Reader<'_>) -> Result<(ZooKeeperRequest, Asked), FrameError> {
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
        MULTI => match read_multi(from, &mut asked.changes)? {
            Some(writes) => Operation::Multi(writes),
            None => return Ok((UNIMPLEMENTED, asked)),
        },
        PING => return Ok((ZooKeeperRequest::Ping, asked)),
        SET_WATCHES | SET_WATCHES_2 => return Ok((read_watches(from)?, asked)),
        // Access is not controlled. A removed watch still fires, and the client drops the event.
        AUTH | REMOVE_WATCHES => return Ok((ZooKeeperRequest::Other(None), asked)),
        _ => match read_write(code, from)? {
            Some(write) => Operation::Write(write),
            None => return Ok((UNIMPLEMENTED, asked)),
        },
    };
    Ok((ZooKeeperRequest::Call(operation), asked))
}

/// `None` if Trial does not have this change, such as the creation of a container.
fn read_write(code: i32, from: &mut Reader<'_>) -> Result<Option<ZnodeWrite>, FrameError> {
    if ![CREATE, CREATE_2, DELETE, CHECK, SET_DATA, SET_ACL].contains(&code) {
        return Ok(None);
    }
    let path = from.string()?;
    let change = match code {
        DELETE => ZnodeChange::Delete,
        CHECK => ZnodeChange::Check,
        SET_DATA => ZnodeChange::SetData(from.buffer()?),
        SET_ACL => ZnodeChange::SetAcl(from.acl()?),
        _ => {
            let (data, acl, flags) = (from.buffer()?, from.acl()?, from.int()?);
            let change =
                ZnodeChange::Create { data, acl, ephemeral: flags & 1 != 0, sequential: flags & 2 != 0 };
            return Ok((0..4).contains(&flags).then_some(ZnodeWrite { path, version: None, change }));
        }
    };
    Ok(Some(ZnodeWrite { path, version: from.version()?, change }))
}

fn read_multi(from: &mut Reader<'_>, codes: &mut Vec<i32>) -> Result<Option<Vec<ZnodeWrite>>, FrameError> {
    let mut writes = Vec::new();
    while let (code, false, _) = (from.int()?, from.flag()?, from.int()?) {
        let Some(write) = read_write(code, from)? else { return Ok(None) };
        codes.push(code);
        writes.push(write);
    }
    Ok(Some(writes))
}

fn read_watches(from: &mut Reader<'_>) -> Result<ZooKeeperRequest, FrameError> {
    let (since, mut watches) = (Zxid(from.long()?), Vec::new());
    for kind in [WatchKind::Data, WatchKind::Exists, WatchKind::Children] {
        watches.extend(from.list(Reader::string)?.into_iter().map(|path| (kind, path)));
    }
    Ok(ZooKeeperRequest::SetWatches(since, watches))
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
