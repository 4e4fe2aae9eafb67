//! Which function carries out which request of a process.

use trial_loader::{
    abi::{errno::*, files::*},
    line::{DiskOperation, FileAction, FileOutcome, FileRequest, PathAt},
};

use super::{FileSystem, Result, inode::blocks_of, require};
use crate::{Disk, Report};

fn number(value: u64) -> FileOutcome {
    FileOutcome::Number { value }
}

fn bytes(bytes: Vec<u8>) -> FileOutcome {
    FileOutcome::Bytes { bytes }
}

impl FileSystem {
    /// The machine takes the requests that need its real process. `drawn` is a random number.
    pub fn carry_out(&mut self, request: FileRequest, disk: &Disk, drawn: u64) -> Result<FileOutcome> {
        use FileRequest::*;
        match request {
            At { at, action } => return self.act(&at, action, disk, drawn),
            Opened { description, directory, name } => {
                let inode = self.child(self.known(directory)?, &name)?.ok_or(ENOENT)?;
                self.opened(description, inode, O_RDONLY);
            }
            Closed { description } => self.closed(description),
            Anonymous { device, inode } => {
                let next = self.anonymous.len() as u64 + 1;
                return Ok(number(
                    *self.anonymous.entry((self.caller.machine, device, inode)).or_insert(next),
                ));
            }
            AwaitsPeer { description } => self.await_peer(description)?,
            FifoChanged => {
                let others = self.namespaces.iter().filter(|it| *it.0 != self.caller.machine);
                others.for_each(|it| it.1.bell.ring());
            }
            UsesDisk { inode, operation } => return self.use_disk(inode, operation, disk, drawn).map(number),
            Read { inode, keeps_atime } => self.note_access(self.known(inode)?, keeps_atime),
            WillWrite { inode, offset, length } => {
                self.save(self.known(inode)?, blocks_of(offset, length))?
            }
            Wrote { inode, offset, length } => self.wrote(self.known(inode)?, offset, length),
            Mapped { inode, offset, length } => self.mapped(self.known(inode)?, offset, length)?,
            Synced { inode } => self.synced(inode, 0..u64::MAX, disk)?,
            PausesAfterChange => {
                self.reports.push(Report::Wrote(self.shown(self.last_change.0, &self.last_change.1)))
            }
            Flock { description, operation } => self.flock(description, operation)?,
            LocksChanged { inode } => self.wake(inode),
            Holder { real_id } => return Ok(number(self.holder(real_id) as u64)),
            AwaitsLock { inode, real_id } => self.await_lock(inode, real_id)?,
            Unwatch { description, watch } => self.inotify(description)?.unwatch(watch)?,
            TakeEvents { description, room } => return self.inotify(description)?.take(room).map(bytes),
            QueuedEvents { description } => return Ok(number(self.inotify(description)?.queued())),
            Received { .. } | SyncedMemory { .. } | NewInotify { .. } => return Err(EINVAL),
        }
        Ok(FileOutcome::Done)
    }

    fn act(&mut self, at: &PathAt, action: FileAction, disk: &Disk, drawn: u64) -> Result<FileOutcome> {
        use FileAction::*;
        let creates = matches!(action, Open { flags, .. } if flags & O_CREAT != 0);
        let at = self.walk(at, creates || matches!(action, Make { .. } | Remove { .. } | Rename { .. }))?;
        if let Some(path) = at.redirected {
            return Ok(FileOutcome::Redirected { path });
        }
        if let (Some(inode), Remove { .. } | Rename { .. } | Truncate { .. }) = (at.inode, &action)
            && disk.has(|_| true)
        {
            self.use_disk(inode, DiskOperation::Write { offset: 0, length: 0 }, disk, drawn)?;
        }
        let (inode, done) = (at.existing(), |()| FileOutcome::Done);
        match action {
            Shortcut => {
                self.search_for_trust_stores(inode?);
                let Some(shortcut) = self.shortcut(inode?) else { return Ok(FileOutcome::Done) };
                // The process now looks up names without the simulator.
                self.note_sought(inode?, b"*");
                Ok(FileOutcome::Shortcut { shortcut })
            }
            Stat => Ok(FileOutcome::Status { status: self.inode(inode?).stat() }),
            Access { mode } => {
                let it = self.inode(inode?);
                self.check(inode?, mode)?;
                require(
                    mode & W_OK == 0
                        || it.is_writable && !self.is_in_read_only_volume(inode?)
                        || !(it.is_regular() || it.is_directory()),
                    EROFS,
                )?;
                Ok(FileOutcome::Status { status: it.stat() })
            }
            ReadLink => {
                Some(self.inode(inode?).target.clone()).filter(|it| !it.is_empty()).map(bytes).ok_or(EINVAL)
            }
            Path => {
                let suffix: &[u8] = if self.inode(inode?).status.links == 0 { b" (deleted)" } else { b"" };
                Ok(bytes([&self.path_of(inode?), suffix].concat()))
            }
            List => {
                self.note_sought(inode?, b"*");
                Ok(FileOutcome::Entries { entries: self.list(inode?)? })
            }
            Open { description, flags, mode } => self.open(&at, description, flags, mode, disk),
            Execute => {
                require(self.inode(inode?).status.kind() != S_IFLNK, ELOOP)?;
                require(self.inode(inode?).is_regular(), EACCES)?;
                self.check(inode?, X_OK)?;
                require(!self.descriptions.is_open_for_writing(inode?), ETXTBSY)?;
                self.note_read(inode?);
                Ok(self.content(inode?, false))
            }
            Content { copies_up } => {
                if copies_up {
                    self.copy_up(inode?)?;
                }
                Ok(self.content(inode?, false))
            }
            Seek { offset, whence } => self.seek(inode?, offset, whence).map(number),
            Watch { description, mask } => self.watch(description, inode?, mask).map(number),
            FreeBlocks => Ok(number(self.free_blocks(inode?, disk))),
            Make { mode, target } => self.make(&at, mode, target, disk).map(number),
            Remove { is_directory } => self.remove(&at, is_directory).map(done),
            Rename { to, flags } => self.rename(&at, &to, flags).map(done),
            Link { to } => self.link(inode?, &to).map(done),
            Chmod { mode } => self.chmod(inode?, mode).map(done),
            Chown { user, group } => self.chown(inode?, [user, group]).map(done),
            SetTimes { atime, mtime } => self.set_times(inode?, atime, mtime).map(done),
            Truncate { length, is_open } => self.truncate(inode?, length, is_open).map(done),
            Allocate { mode, offset, length } => self.allocate(inode?, mode, offset, length, disk).map(done),
            GetXattr { name } => self.xattr(inode?, &name).map(bytes),
            ListXattrs => Ok(bytes(
                self.inode(inode?).xattrs.keys().flat_map(|it| it.iter().copied().chain([0])).collect(),
            )),
            SetXattr { name, value, flags } => self.set_xattr(inode?, name, Some(value), flags).map(done),
            RemoveXattr { name } => self.set_xattr(inode?, name, None, XATTR_REPLACE).map(done),
        }
    }
}
