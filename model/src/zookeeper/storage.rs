//! What a server keeps on its disk: a snapshot, the log of the transactions after it, and two epochs.
//!
//! `snapshot.Z` holds the tree after the transaction Z, and `log.Z+1` all later transactions. A new pair replaces the old
//! one: the log is written first, so a snapshot never lacks its log. Disk operations run one after the other, in the order
//! in which the server has asked for them. Transactions that arrive meanwhile share the next flush.

use alloc::{collections::VecDeque, format, vec::Vec};

use bytes::Bytes;
use serde::{Serialize, de::DeserializeOwned};

use super::{Zxid, tree::Tree};
use crate::{
    disk::{
        Content, DiskDone, DiskError, DiskOp, DiskReply, DiskRequest, DiskTag, FileKind, FileName, Suffix,
    },
    event::Event,
    machine::Effects,
    protocol::api::zab::Transaction,
    record::crc32c::crc32c,
};

const ACCEPTED_EPOCH: FileName = FileName::of_root(FileKind::AcceptedEpoch);
const CURRENT_EPOCH: FileName = FileName::of_root(FileKind::CurrentEpoch);

fn snapshot_file(zxid: Zxid) -> FileName {
    FileName::of_root(FileKind::ZooKeeperSnapshot(zxid.0))
}

fn log_file(snapshot: Zxid) -> FileName {
    FileName::of_root(FileKind::ZooKeeperLog(snapshot.0 + 1))
}

/// What the server finds on its disk when it starts.
#[derive(Clone, Debug, Default)]
pub(super) struct Loaded {
    pub tree: Tree,
    /// The transactions after the snapshot. Some may not be committed.
    pub log: Vec<Transaction>,
    /// The newest epoch that a leader has announced to this server.
    pub accepted_epoch: u32,
    /// The epoch of the last leader whose history this server has stored.
    pub current_epoch: u32,
}

/// What has become durable.
#[derive(Clone, Debug)]
pub(super) enum Progress<M> {
    /// All files are read.
    Loaded(Loaded),
    /// Everything is durable that was asked for before this mark.
    Reached(M),
}

#[derive(Clone, Debug)]
enum Job<M> {
    Disk(FileName, DiskOp),
    /// All files that the start needs are read.
    EndLoading,
    /// The log now ends with this transaction.
    Logged(Zxid),
    /// `currentEpoch` now has this value.
    InEpoch(u32),
    Mark(M),
}

/// The disk of a server. `M` are the marks by which the server learns what is durable.
#[derive(Clone, Debug)]
pub(super) struct Storage<M> {
    jobs: VecDeque<Job<M>>,
    is_busy: bool,
    last_tag: u64,
    /// The snapshot that counts once all jobs are done. `None` on an empty disk.
    snapshot: Option<Zxid>,
    /// Transactions that wait for the next flush, the last of them, and the mark for that flush.
    unwritten: Vec<u8>,
    unwritten_end: Option<(Zxid, M)>,
    /// `currentEpoch` and the end of the log, as they are on the disk.
    durable: (u32, Zxid),
    loading: Option<Loaded>,
}

impl<M> Storage<M> {
    /// A disk that is about to be read.
    pub fn new() -> Storage<M> {
        Storage {
            jobs: [Job::Disk(CURRENT_EPOCH, DiskOp::List)].into(),
            is_busy: false,
            last_tag: 0,
            snapshot: None,
            unwritten: Vec::new(),
            unwritten_end: None,
            durable: (0, Zxid(0)),
            loading: Some(Loaded::default()),
        }
    }

    /// Appends a transaction to the log. Of the marks of one flush only the last is reported.
    pub fn append(&mut self, transaction: &Transaction, mark: M) {
        frame(transaction, &mut self.unwritten);
        self.unwritten_end = Some((transaction.zxid, mark));
    }

    /// Reports `mark` once everything before it is durable.
    pub fn mark(&mut self, mark: M) {
        self.push(Job::Mark(mark));
    }

    pub fn store_accepted_epoch(&mut self, epoch: u32) {
        self.replace(ACCEPTED_EPOCH, format!("{epoch}").into(), true);
    }

    pub fn store_current_epoch(&mut self, epoch: u32) {
        self.replace(CURRENT_EPOCH, format!("{epoch}").into(), true);
        self.push(Job::InEpoch(epoch));
    }

    /// Replaces the snapshot by `tree`, and the log by `later`. Only a planted bug leaves out the flush of the snapshot.
    pub fn store_snapshot<'a>(
        &mut self,
        tree: &Tree,
        later: impl Iterator<Item = &'a Transaction>,
        flushes: bool,
    ) {
        let (zxid, mut log) = (tree.applied(), Vec::new());
        let last = later.inspect(|it| frame(*it, &mut log)).last().map_or(zxid, |it| it.zxid);
        self.replace(log_file(zxid), log.into(), true);
        self.replace(snapshot_file(zxid), encode_snapshot(tree).into(), flushes);
        if let Some(former) = self.snapshot.replace(zxid).filter(|former| *former != zxid) {
            self.push(Job::Disk(snapshot_file(former), DiskOp::Remove));
            self.push(Job::Disk(snapshot_file(former), DiskOp::SyncDir));
            self.push(Job::Disk(log_file(former), DiskOp::Remove));
        }
        self.push(Job::Logged(last));
    }

    /// Replaces a file so that a crash leaves the old content or the new one.
    fn replace(&mut self, file: FileName, content: Bytes, flushes: bool) {
        let new = file.with(Suffix::Tmp);
        self.push(Job::Disk(new, DiskOp::Replace(content)));
        if flushes {
            self.push(Job::Disk(new, DiskOp::Flush));
        }
        self.push(Job::Disk(new, DiskOp::Rename(Suffix::None)));
        self.push(Job::Disk(file, DiskOp::SyncDir));
    }

    fn push(&mut self, job: Job<M>) {
        self.write_log();
        self.jobs.push_back(job);
    }

    fn write_log(&mut self) {
        let Some((last, mark)) = self.unwritten_end.take() else { return };
        let file = log_file(self.snapshot.unwrap_or_default());
        let append = DiskOp::Append(Content::Bytes(core::mem::take(&mut self.unwritten).into()));
        self.jobs.extend([
            Job::Disk(file, append),
            Job::Disk(file, DiskOp::Flush),
            Job::Logged(last),
            Job::Mark(mark),
        ]);
    }

    /// Goes on with the jobs, up to the next mark or the next disk operation.
    pub fn poll(&mut self, effects: &mut Effects) -> Option<Progress<M>> {
        while !self.is_busy {
            if self.jobs.is_empty() {
                self.write_log();
            }
            let before = self.durable;
            match self.jobs.pop_front()? {
                Job::Disk(file, op) => {
                    (self.is_busy, self.last_tag) = (true, self.last_tag + 1);
                    effects.disk.push(DiskRequest { tag: DiskTag(self.last_tag), file, op });
                }
                Job::Logged(last) => self.durable.1 = last,
                Job::InEpoch(epoch) => self.durable.0 = epoch,
                Job::Mark(mark) => return Some(Progress::Reached(mark)),
                Job::EndLoading => {
                    let loaded = self.loading.take()?;
                    let last = loaded.log.last().map_or(loaded.tree.applied(), |it| it.zxid);
                    self.durable = (loaded.current_epoch, last);
                    effects.note(Event::ZooKeeperFlushed { epoch: loaded.current_epoch, last });
                    return Some(Progress::Loaded(loaded));
                }
            }
            if self.durable != before {
                effects.note(Event::ZooKeeperFlushed { epoch: self.durable.0, last: self.durable.1 });
            }
        }
        None
    }

    /// Takes the result of the operation in progress. After an error the server cannot go on.
    pub fn on_disk(&mut self, reply: &DiskReply) -> Result<(), DiskError> {
        self.is_busy = false;
        match reply.outcome.as_ref().map_err(|error| *error)? {
            DiskDone::Listed(files) => self.begin_loading(files),
            DiskDone::Read(content) => return self.load(reply.file, &content.to_bytes()),
            DiskDone::Written | DiskDone::Flushed => {}
        }
        Ok(())
    }

    fn begin_loading(&mut self, files: &[(FileName, u64)]) {
        let whole = files.iter().filter(|(file, _)| file.suffix == Suffix::None);
        let snapshots = whole.filter_map(|(file, _)| match file.kind {
            FileKind::ZooKeeperSnapshot(zxid) => Some(Zxid(zxid)),
            _ => None,
        });
        self.snapshot = snapshots.max();
        let pair = self.snapshot.into_iter().flat_map(|zxid| [snapshot_file(zxid), log_file(zxid)]);
        let needed: Vec<FileName> = pair.chain([ACCEPTED_EPOCH, CURRENT_EPOCH]).collect();
        // The last process may have ended between a write and its flush. What is read must be durable.
        self.push(Job::Disk(CURRENT_EPOCH, DiskOp::SyncDir));
        for (file, len) in files {
            if needed.contains(file) {
                self.push(Job::Disk(*file, DiskOp::Read { at: 0, len: *len }));
                self.push(Job::Disk(*file, DiskOp::Flush));
            } else if matches!(file.kind, FileKind::ZooKeeperSnapshot(_) | FileKind::ZooKeeperLog(_)) {
                self.push(Job::Disk(*file, DiskOp::Remove));
            }
        }
        self.push(Job::Disk(CURRENT_EPOCH, DiskOp::SyncDir));
        if self.snapshot.is_none() {
            self.store_snapshot(&Tree::default(), [].iter(), true);
        }
        self.push(Job::EndLoading);
    }

    fn load(&mut self, file: FileName, mut content: &[u8]) -> Result<(), DiskError> {
        let Some(loaded) = &mut self.loading else { return Ok(()) };
        let epoch =
            || core::str::from_utf8(content).ok().and_then(|it| it.parse().ok()).ok_or(DiskError::Damaged);
        match file.kind {
            FileKind::AcceptedEpoch => loaded.accepted_epoch = epoch()?,
            FileKind::CurrentEpoch => loaded.current_epoch = epoch()?,
            FileKind::ZooKeeperSnapshot(_) => {
                loaded.tree = decode_snapshot(content).ok_or(DiskError::Damaged)?
            }
            _ => {
                let len = content.len();
                loaded.log.extend(core::iter::from_fn(|| unframe::<Transaction>(&mut content)));
                if !content.is_empty() {
                    // The rest is a write that a power loss has torn.
                    self.jobs.push_front(Job::Disk(file, DiskOp::Truncate((len - content.len()) as u64)));
                }
            }
        }
        Ok(())
    }
}

pub(super) fn encode_snapshot(tree: &Tree) -> Vec<u8> {
    let mut bytes = Vec::new();
    frame(tree, &mut bytes);
    bytes
}

pub(super) fn decode_snapshot(mut bytes: &[u8]) -> Option<Tree> {
    unframe(&mut bytes)
}

/// Appends a value with its length and its checksum in front.
fn frame(value: &impl Serialize, to: &mut Vec<u8>) {
    // Cannot fail: the target is memory, and all types can be serialised.
    let bytes = postcard::to_vec(value).expect("transactions and trees always serialise");
    to.extend((bytes.len() as u32).to_be_bytes());
    to.extend(crc32c(&bytes).to_be_bytes());
    to.extend(bytes);
}

/// Takes the next value. `None` if it is incomplete or damaged.
fn unframe<T: DeserializeOwned>(from: &mut &[u8]) -> Option<T> {
    let (len, rest) = from.split_first_chunk::<4>()?;
    let (crc, rest) = rest.split_first_chunk::<4>()?;
    let (bytes, rest) = rest.split_at_checked(u32::from_be_bytes(*len) as usize)?;
    let value = (crc32c(bytes) == u32::from_be_bytes(*crc)).then(|| postcard::from_bytes(bytes).ok())??;
    *from = rest;
    Some(value)
}
