//! The calls that wait for the disk, and files in memory.

use super::{
    require,
    status::Stat,
    table::{Origin, may_write},
};
use crate::{
    abi::{
        errno::*,
        files::*,
        process::{MAP_ANONYMOUS, MAP_SHARED},
    },
    line::{DiskOperation, FileRequest},
    program::{
        Process,
        kernel::{Answer, syscall},
        user::UserPtr,
    },
};

/// The shortest time of a sync, and how much longer it may take. Many a crash needs this window.
const SYNC: (u64, u64) = (500_000, 3_000_000);

impl Process {
    /// No signal ends this wait. Inode 0 stands for all files.
    pub(super) fn wait_for_disk(&mut self, inode: u64, operations: &[DiskOperation]) -> Answer {
        if !self.call().is_uninterruptible {
            let mut takes = 0;
            for &operation in operations {
                if operation == DiskOperation::Sync {
                    takes += SYNC.0 + self.scheduler.draw(SYNC.1);
                }
                if self.files.news.has_faults {
                    takes = takes
                        .saturating_add(self.ask_files(FileRequest::UsesDisk { inode, operation })?.number());
                }
            }
            if takes == 0 {
                return Ok(0);
            }
            (self.call().deadline, self.call().is_uninterruptible) =
                (self.clock.now.saturating_add(takes), true);
        }
        require(self.clock.now >= self.call().deadline, Stop::Waits).and(Ok(0))
    }

    pub(super) fn fsync(&mut self, descriptor: i32) -> Answer {
        self.status_flags(descriptor)?;
        match self.file(descriptor) {
            Some(file) if file.origin == Origin::Inode && matches!(file.kind(), S_IFREG | S_IFDIR) => {
                self.sync_inode(file.inode())
            }
            Some(file) if file.origin == Origin::Memfd => Ok(0),
            _ => Err(EINVAL),
        }
    }

    pub(super) fn sync_inode(&mut self, inode: u64) -> Answer {
        self.wait_for_disk(inode, &[DiskOperation::Sync])
            .inspect(|_| self.tell_files(FileRequest::Synced { inode }))
    }

    /// Harmless: these calls only advise the page cache. `sync_file_range` promises nothing after a power loss.
    pub(super) fn advise_file(&mut self, descriptor: i32, of_pipe: Stop, is_valid: bool) -> Answer {
        self.status_flags(descriptor)?;
        require(Stat::of_real(descriptor)?.st_mode & S_IFMT != S_IFIFO, of_pipe)?;
        require(is_valid, EINVAL).and(Ok(0))
    }

    /// `mmap`. A shared mapping of a writable file counts as written, because `mprotect` can allow that later.
    pub fn map(&mut self, arguments @ [_, length, _, flags, descriptor, offset]: [u64; 6]) -> Answer {
        let (descriptor, is_shared) = (descriptor as i32, flags & MAP_SHARED != 0);
        let file = (flags & MAP_ANONYMOUS == 0).then(|| self.file(descriptor)).flatten();
        let Some(file) = file.filter(|it| !it.has(O_PATH)) else { return self.memory.map(arguments) };
        require(file.kind() != S_IFDIR && !matches!(file.origin, Origin::MadeUp(_)), ENODEV)?;
        self.follow_copy_up(descriptor, &file, is_shared)?;
        let address = self.memory.map(arguments)?;
        if is_shared && file.is_upper() && may_write(file.flags.get()) {
            self.files.has_mapped = true;
            self.ask_files(FileRequest::Mapped { inode: file.inode(), offset, length })?;
        }
        Ok(address)
    }

    pub(super) fn msync(&mut self, address: UserPtr, length: u64, flags: u64) -> Answer {
        require(flags & (MS_ASYNC | MS_SYNC) != MS_ASYNC | MS_SYNC, EINVAL)?;
        // Without `MS_SYNC` Linux only checks the arguments.
        syscall!(msync, address, length, flags & !MS_SYNC)?;
        if flags & MS_SYNC != 0 && self.files.has_mapped {
            self.wait_for_disk(0, &[DiskOperation::Sync])?;
            self.ask_files(FileRequest::SyncedMemory { address: address.address(), length })?;
        }
        Ok(0)
    }
}
