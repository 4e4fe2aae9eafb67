//! One file, from its creation until nothing refers to it.

use std::{collections::BTreeMap, fs, ops::Range, path::PathBuf, sync::Arc};

use trial_image::Image;
use trial_loader::{
    abi::{errno::*, files::*},
    line::{BLOCK, FileStatus, Layer},
};

use super::{EntryKey, FileSystem, MachineId, Result, ranges::Ranges, require};
use crate::{Refusal, Report};

pub type Xattrs = BTreeMap<Vec<u8>, Vec<u8>>;

#[derive(Default)]
pub struct Inode {
    pub status: FileStatus,
    /// The name by which it was last reached. The directory of a mount's root is 0.
    pub entry: EntryKey,
    /// Whether it is on a mount that can be written.
    pub is_writable: bool,
    /// The real file or directory from before the run that it shows.
    pub lower: Option<Lower>,
    /// Whether the store has its content.
    pub is_stored: bool,
    pub xattrs: Xattrs,
    /// The open file descriptions and the records of a journal that refer to it.
    pub references: u32,

    /// The entries of a directory. Those of `lower` are added as they are looked up.
    pub entries: BTreeMap<Vec<u8>, u64>,
    /// Whether a directory differs from `lower`. It has no shortcut then.
    pub has_diverged: bool,
    /// The target of a symlink, or the path of a directory that each process makes up itself.
    pub target: Vec<u8>,

    /// The blocks of a regular file that have data.
    pub written: Ranges,
    /// Those, and the blocks of `fallocate`.
    pub allocated: Ranges,
    /// The blocks that were mapped for writing.
    pub mapped: Ranges,
    /// The machine that has created it, or has last changed its content.
    pub writer: Option<MachineId>,
    /// Whether it was truncated to nothing, and not closed since. ext4 flushes such a file at `close`.
    pub flushes_at_close: bool,
    /// Whether a file without links may get one: `O_TMPFILE` without `O_EXCL`.
    pub is_linkable: bool,
}

#[derive(Clone)]
pub struct Lower {
    pub real: PathBuf,
    /// Whether it belongs to the user's folder or to a virtual environment.
    pub is_users: bool,
    /// Whether `Inode::entries` has taken over all entries of the directory.
    pub is_loaded: bool,
    /// The image that has its attributes and entries, and its number there.
    pub in_image: Option<(Arc<Image>, usize)>,
}

/// The blocks that these bytes touch.
pub fn blocks_of(offset: u64, length: u64) -> Range<u64> {
    offset / BLOCK..if length == 0 { offset / BLOCK } else { offset.saturating_add(length).div_ceil(BLOCK) }
}

impl Inode {
    pub fn is_directory(&self) -> bool {
        self.status.kind() == S_IFDIR
    }

    pub fn is_regular(&self) -> bool {
        self.status.kind() == S_IFREG
    }

    pub fn layer(&self) -> Layer {
        match (self.is_writable, self.is_stored || !self.is_regular()) {
            (false, _) => Layer::ReadOnly,
            (true, false) => Layer::Lower,
            (true, true) => Layer::Upper,
        }
    }

    pub fn stat(&self) -> FileStatus {
        let allocated =
            if self.is_regular() { self.allocated.count() * BLOCK } else { self.status.allocated };
        FileStatus { allocated, ..self.status }
    }

    pub fn fill(&mut self, blocks: Range<u64>) {
        self.written.insert(blocks.clone());
        self.allocated.insert(blocks);
    }

    pub fn punch(&mut self, blocks: Range<u64>) {
        self.written.remove(blocks.clone());
        self.allocated.remove(blocks);
    }

    pub fn resize(&mut self, size: u64) {
        if size <= self.status.size {
            self.punch(size.div_ceil(BLOCK)..u64::MAX);
        }
        self.status.size = size;
    }
}

impl FileSystem {
    pub(super) fn inode(&self, inode: u64) -> &Inode {
        &self.inodes[&inode]
    }

    pub(super) fn inode_mut(&mut self, inode: u64) -> &mut Inode {
        self.inodes.get_mut(&inode).expect("an inode stays while anything refers to it")
    }

    /// Checks a number that comes from a process.
    pub(super) fn known(&self, inode: u64) -> Result<u64> {
        require(self.inodes.contains_key(&inode), ESTALE).and(Ok(inode))
    }

    /// A new file of the program, without a link and without content.
    pub(super) fn new_inode(&mut self, device: u64, mode: u32) -> u64 {
        self.last_inode += 1;
        let status = FileStatus {
            owner: self.credentials.user.fs,
            group: self.credentials.group.fs,
            links: 0,
            ..FileStatus::new(device, self.last_inode, mode, self.caller.wall)
        };
        self.inodes.insert(self.last_inode, Inode { status, is_writable: true, ..Inode::default() });
        self.last_inode
    }

    /// Ends a reference.
    pub(super) fn release(&mut self, inode: u64) {
        self.inode_mut(inode).references -= 1;
        self.free_if_unused(inode);
    }

    /// A directory stays, because it may be a working directory.
    pub(super) fn free_if_unused(&mut self, inode: u64) {
        let Some(it) = self.inodes.get(&inode).filter(|it| it.status.links == 0) else { return };
        let (is_unused, is_stored) = (it.references == 0 && !it.is_directory(), it.is_stored);
        self.end_watches(inode);
        if is_unused {
            self.journals.values_mut().for_each(|journal| journal.forget(inode));
            self.inodes.remove(&inode);
            if is_stored {
                let _ = fs::remove_file(self.stored(inode));
            }
        }
    }

    /// Ends the shortcut to a directory.
    pub(super) fn diverge(&mut self, directory: u64) {
        if let Some(it) = self.inodes.get_mut(&directory).filter(|it| it.lower.is_some() && !it.has_diverged)
        {
            it.has_diverged = true;
            self.generation += 1;
        }
    }

    /// Sets `ctime`. Returns the status, for other changes.
    pub(super) fn change(&mut self, inode: u64) -> &mut FileStatus {
        self.last_change = self.inode(inode).entry.clone();
        self.diverge(self.last_change.0);
        let now = self.caller.wall;
        let status = &mut self.inode_mut(inode).status;
        status.ctime = now;
        status
    }

    /// Sets `mtime` and `ctime`.
    pub(super) fn modify(&mut self, inode: u64) {
        let status = self.change(inode);
        status.mtime = status.ctime;
    }

    pub(super) fn check(&self, inode: u64, access: u32) -> Result<()> {
        require(self.credentials.may_access(&self.inode(inode).status, access), EACCES)
    }

    /// Refuses and reports a change on a read-only mount. `name` is empty, or an entry of `inode`.
    pub(super) fn check_mount(&mut self, inode: u64, name: &[u8]) -> Result<()> {
        if !self.inode(inode).is_writable {
            self.reports.push(Report::Refused(Refusal::Write(self.shown(inode, name))));
            return Err(EROFS);
        }
        // The scenario has asked for that, so it is no refusal.
        require(!self.is_in_read_only_volume(inode), EROFS)
    }
}
