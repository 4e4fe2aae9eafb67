//! Open file descriptions: `open`, the last `close`, `flock`, and who waits for a lock or for the other end of a FIFO.
//!
//! Record locks are those of the real kernel, on files of the store.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use trial_loader::{
    abi::{errno::*, files::*},
    line::FileOutcome,
};

use super::{DescriptionId, FileSystem, MachineId, Result, as_bytes, require, walk::Walked};
use crate::Disk;

type ProcessId = (MachineId, i32);

struct Description {
    /// 0 for an inotify instance.
    inode: u64,
    flags: u64,
    /// How many processes have it.
    holders: u32,
    /// `LOCK_SH`, `LOCK_EX` or `LOCK_UN`.
    lock: u64,
    /// Whether the other end of a FIFO has been open.
    has_met_peer: bool,
}

#[derive(Default)]
pub struct Descriptions {
    all: BTreeMap<DescriptionId, Description>,
    by_inode: BTreeSet<(u64, DescriptionId)>,
    by_process: BTreeMap<ProcessId, BTreeSet<u64>>,
    /// The processes that have opened files, by their real ids.
    real_ids: BTreeMap<i32, ProcessId>,
    /// The machines that wait for each inode.
    sleepers: BTreeMap<u64, BTreeSet<MachineId>>,
    /// The inode and the holder of the record lock for which each process waits.
    blocked_by: BTreeMap<ProcessId, (u64, ProcessId)>,
}

impl Descriptions {
    /// Without those of `O_PATH`.
    fn of(&self, inode: u64) -> impl Iterator<Item = (DescriptionId, &Description)> {
        let ids = self.by_inode.range((inode, (0, 0))..(inode + 1, (0, 0)));
        ids.map(|(_, id)| (*id, &self.all[id])).filter(|it| it.1.flags & O_PATH == 0)
    }

    pub fn is_open_for_writing(&self, inode: u64) -> bool {
        self.of(inode).any(|it| it.1.flags & O_ACCMODE != O_RDONLY)
    }

    /// The files that other machines have open for writing.
    pub fn written_by_others(&self, machine: MachineId) -> BTreeSet<u64> {
        let others = self.all.iter().filter(|(id, it)| id.0 != machine && it.flags & O_ACCMODE != O_RDONLY);
        others.map(|it| it.1.inode).collect()
    }

    pub fn is_open(&self, inode: u64) -> bool {
        self.of(inode).next().is_some()
    }
}

impl FileSystem {
    fn process(&self) -> ProcessId {
        (self.caller.machine, self.caller.process)
    }

    fn description(&mut self, description: u64) -> Result<&mut Description> {
        self.descriptions.all.get_mut(&(self.caller.machine, description)).ok_or(EBADF)
    }

    pub(super) fn content(&self, inode: u64, has_changed: bool) -> FileOutcome {
        let it = self.inode(inode);
        FileOutcome::File {
            status: it.stat(),
            real: as_bytes(&self.real(inode)).into(),
            layer: it.layer(),
            has_changed,
        }
    }

    pub(super) fn open(
        &mut self,
        at: &Walked,
        description: u64,
        flags: u64,
        mode: u32,
        disk: &Disk,
    ) -> Result<FileOutcome> {
        let creates = flags & O_CREAT != 0;
        require(!(creates && at.has_slash && at.has_plain_name()), EISDIR)?;
        let inode = match at.inode {
            None if creates => self.make(at, S_IFREG | mode, Vec::new(), disk)?,
            None => return Err(ENOENT),
            Some(_) if creates && flags & O_EXCL != 0 => return Err(EEXIST),
            Some(it) if flags & O_DIRECTORY != 0 && !self.inode(it).is_directory() => return Err(ENOTDIR),
            Some(directory) if flags & __O_TMPFILE != 0 => self.make_unnamed(directory, flags, mode)?,
            Some(inode) if flags & O_PATH != 0 => inode,
            Some(inode) => self.prepare_open(inode, flags).and(Ok(inode))?,
        };
        self.opened(description, inode, flags);
        let truncates = flags & O_TRUNC != 0 && at.inode == Some(inode) && self.inode(inode).is_regular();
        if truncates {
            self.truncate(inode, 0, true).inspect_err(|_| self.closed(description))?;
        }
        Ok(self.content(inode, truncates || at.inode.is_none()))
    }

    fn make_unnamed(&mut self, directory: u64, flags: u64, mode: u32) -> Result<u64> {
        self.check_mount(directory, b"")?;
        self.check(directory, W_OK | X_OK)?;
        let inode = self.new_inode(self.inode(directory).status.device, S_IFREG | mode);
        let it = self.inode_mut(inode);
        (it.entry, it.is_linkable) = ((directory, format!("#{inode}").into()), flags & O_EXCL == 0);
        self.copy_up(inode).and(Ok(inode))
    }

    fn prepare_open(&mut self, inode: u64, flags: u64) -> Result<()> {
        let (reads, writes) = (flags & O_ACCMODE != O_WRONLY, flags & (O_ACCMODE | O_TRUNC) != 0);
        let kind = self.inode(inode).status.kind();
        match kind {
            S_IFLNK => return Err(ELOOP),
            S_IFDIR if writes || flags & O_CREAT != 0 => return Err(EISDIR),
            S_IFREG if writes => self.check_mount(inode, b"")?,
            _ => {}
        }
        self.check(inode, if reads { R_OK } else { 0 } | if writes { W_OK } else { 0 })?;
        let has_reader = || self.descriptions.of(inode).any(|it| it.1.flags & O_ACCMODE != O_WRONLY);
        match kind {
            S_IFSOCK | S_IFBLK => Err(ENXIO),
            S_IFIFO if !reads && flags & O_NONBLOCK != 0 && !has_reader() => Err(ENXIO),
            _ if writes || kind == S_IFIFO => self.copy_up(inode),
            _ => Ok(()),
        }
    }

    pub(super) fn add_description(&mut self, description: u64, inode: u64, flags: u64) {
        let (id, process) = ((self.caller.machine, description), self.process());
        self.descriptions
            .all
            .insert(id, Description { inode, flags, holders: 1, lock: LOCK_UN, has_met_peer: false });
        self.descriptions.by_inode.insert((inode, id));
        self.descriptions.by_process.entry(process).or_default().insert(description);
        self.inodes.entry(inode).and_modify(|it| it.references += 1);
    }

    pub(super) fn opened(&mut self, description: u64, inode: u64, flags: u64) {
        self.add_description(description, inode, flags);
        if flags & O_PATH != 0 {
            return;
        }
        self.note_read(inode);
        self.notify(inode, IN_OPEN);
        let has_other_than = |mode| self.descriptions.of(inode).any(|it| it.1.flags & O_ACCMODE != mode);
        if self.inode(inode).status.kind() == S_IFIFO && has_other_than(O_RDONLY) && has_other_than(O_WRONLY)
        {
            for id in self.descriptions.of(inode).map(|it| it.0).collect::<Vec<_>>() {
                self.descriptions.all.entry(id).and_modify(|it| it.has_met_peer = true);
            }
            self.wake(inode);
        }
    }

    /// A descriptor of a real file has come from another process. That of a directory is a memfd with its inode number.
    pub fn received(&mut self, description: u64, real: &Path, flags: u64) -> Result<FileOutcome> {
        let of_directory = || {
            self.known(real.to_str()?.strip_prefix("/memfd:inode ")?.split(' ').next()?.parse().ok()?).ok()
        };
        let of_lower = || {
            // Each machine with its own disk has an inode for the file.
            let all = self.inodes.iter().filter(|it| it.1.lower.as_ref().is_some_and(|it| it.real == real));
            all.map(|it| *it.0).min_by_key(|it| !self.is_within(*it, self.namespace().root))
        };
        let inode = self.inode_stored_at(real).or_else(of_directory).or_else(of_lower).ok_or(ENOENT)?;
        self.add_description(description, inode, flags);
        Ok(self.content(inode, false))
    }

    pub(super) fn closed(&mut self, description: u64) {
        let (id, process) = ((self.caller.machine, description), self.process());
        let was_held =
            self.descriptions.by_process.get_mut(&process).is_some_and(|it| it.remove(&description));
        let Some(it) = self.descriptions.all.get_mut(&id).filter(|_| was_held) else { return };
        it.holders -= 1;
        let Description { inode, flags, holders, .. } = *it;
        self.wake(inode);
        if holders > 0 {
            return;
        }
        self.descriptions.all.remove(&id);
        self.descriptions.by_inode.remove(&(inode, id));
        if self.inotifies.remove(&id).is_some() {
            return;
        }
        if flags & O_PATH == 0 {
            self.notify(inode, if flags & O_ACCMODE == O_RDONLY { IN_CLOSE_NOWRITE } else { IN_CLOSE_WRITE });
            if std::mem::take(&mut self.inode_mut(inode).flushes_at_close) {
                self.flush_with_next_commit(inode);
            }
        }
        self.release(inode);
    }

    /// The caller has a new child.
    pub fn forked(&mut self, child: i32) {
        let held = self.descriptions.by_process.get(&self.process()).cloned().unwrap_or_default();
        held.iter().for_each(|it| _ = self.description(*it).map(|it| it.holders += 1));
        self.descriptions.by_process.insert((self.caller.machine, child), held);
    }

    /// A process of the caller's machine has ended.
    pub fn ended(&mut self, process: i32) {
        let caller = std::mem::replace(&mut self.caller.process, process);
        let id = self.process();
        self.descriptions.by_process.get(&id).cloned().into_iter().flatten().for_each(|it| self.closed(it));
        self.descriptions.by_process.remove(&id);
        self.descriptions.blocked_by.remove(&id);
        self.descriptions.real_ids.retain(|_, it| *it != id);
        self.caller.process = caller;
    }

    /// All processes of the caller's machine have ended.
    pub fn stopped(&mut self) {
        self.end_mappings();
        let processes = self.descriptions.by_process.keys().filter(|it| it.0 == self.caller.machine);
        processes.map(|it| it.1).collect::<Vec<_>>().into_iter().for_each(|it| self.ended(it));
    }

    fn sleep_on(&mut self, inode: u64) -> Result<()> {
        self.descriptions.sleepers.entry(inode).or_default().insert(self.caller.machine);
        Err(EAGAIN)
    }

    /// Those who wait for a file try again.
    pub(super) fn wake(&mut self, inode: u64) {
        self.descriptions.blocked_by.retain(|_, it| it.0 != inode);
        self.descriptions
            .sleepers
            .remove(&inode)
            .iter()
            .flatten()
            .for_each(|it| self.namespaces[it].bell.ring());
    }

    pub(super) fn await_peer(&mut self, description: u64) -> Result<()> {
        let Description { inode, has_met_peer, .. } = *self.description(description)?;
        if has_met_peer { Ok(()) } else { self.sleep_on(inode) }
    }

    /// A lock that is converted is released first, as on Linux.
    pub(super) fn flock(&mut self, description: u64, operation: u64) -> Result<()> {
        let (it, wanted) = (self.description(description)?, operation & !LOCK_NB);
        let (inode, held) = (it.inode, std::mem::replace(&mut it.lock, LOCK_UN));
        if held != LOCK_UN && held != wanted {
            self.wake(inode);
        }
        // Each machine has its own copy of a read-only file.
        let is_shared = self.inodes.get(&inode).is_some_and(|it| it.is_writable);
        let others = self
            .descriptions
            .of(inode)
            .filter(|(id, it)| it.lock != LOCK_UN && (is_shared || id.0 == self.caller.machine));
        if others.map(|it| it.1.lock).any(|lock| lock == LOCK_EX || wanted == LOCK_EX) && wanted != LOCK_UN {
            return if operation & LOCK_NB == 0 { self.sleep_on(inode) } else { Err(EAGAIN) };
        }
        self.description(description).map(|it| it.lock = wanted)
    }

    pub fn note_real_id(&mut self, real_id: i32) {
        self.descriptions.real_ids.insert(real_id, self.process());
    }

    pub fn replace_real_id(&mut self, old: i32, new: i32) {
        if let Some(process) = self.descriptions.real_ids.remove(&old) {
            self.descriptions.real_ids.insert(new, process);
        }
    }

    /// A process of another machine has the id 0, like one in another PID namespace.
    pub(super) fn holder(&self, real_id: i32) -> i32 {
        self.descriptions.real_ids.get(&real_id).filter(|it| it.0 == self.caller.machine).map_or(0, |it| it.1)
    }

    pub(super) fn await_lock(&mut self, inode: u64, real_id: i32) -> Result<()> {
        let (process, Descriptions { real_ids, blocked_by, .. }) = (self.process(), &mut self.descriptions);
        if let Some(&holder) = real_ids.get(&real_id) {
            let mut chain = std::iter::successors(Some(holder), |it| Some(blocked_by.get(it)?.1));
            require(chain.all(|it| it != process), EDEADLK)?;
            blocked_by.insert(process, (inode, holder));
        }
        self.sleep_on(inode)
    }
}
