//! `stat`, `statx`, `access` and `statfs`.

use super::{
    paths::{Reached, Target},
    require,
    table::{Origin, Validity},
};
pub use crate::program::arch::Stat;
use crate::{
    abi::{errno::*, files::*},
    line::{
        BLOCK, Credentials, DISK, FileAction, FileRequest, FileStatus, FileTime, LONG_AGO, TMPFS, inode_below,
    },
    program::{
        Process,
        clocks::Timespec,
        io::descriptors::{Kind, line},
        kernel::{Answer, syscall},
        process::procfs::ProcEntry,
        user::UserPtr,
    },
};

/// The devices of the file systems that are not the simulator's.
const PROC: u64 = 0x16;
const SYS: u64 = 0x17;
const CGROUP: u64 = 0x1b;
const ANONYMOUS: u64 = 0xe;
/// So many inode numbers of that device are left for sockets.
const SOCKET_INODES: u64 = 1 << 30;
/// The unit of `st_blocks`.
const SECTOR: u64 = 512;

pod! {
    pub struct Statx {
        stx_mask: u32,
        stx_blksize: u32,
        stx_attributes: u64,
        stx_nlink: u32,
        stx_uid: u32,
        stx_gid: u32,
        stx_mode: u32,
        stx_ino: u64,
        stx_size: u64,
        stx_blocks: u64,
        stx_attributes_mask: u64,
        stx_atime: Timespec,
        stx_btime: Timespec,
        stx_ctime: Timespec,
        stx_mtime: Timespec,
        /// The major and the minor number.
        stx_rdev: [u32; 2],
        stx_dev: [u32; 2],
        spare: [u64; 14],
    }

    pub struct Statfs {
        f_type: u64,
        f_bsize: u64,
        f_blocks: u64,
        f_bfree: u64,
        f_bavail: u64,
        f_files: u64,
        f_ffree: u64,
        f_fsid: u64,
        f_namelen: u64,
        f_frsize: u64,
        f_flags: u64,
        f_spare: [u64; 4],
    }
}

impl Stat {
    /// Whether it is a regular file that no path of the real machine leads to.
    pub fn is_unnamed_file(&self) -> bool {
        self.st_mode & S_IFMT == S_IFREG && self.st_nlink == 0
    }

    /// What the real kernel says. The program must not see it.
    pub fn of_real(descriptor: i32) -> Result<Stat, Stop> {
        require(descriptor != line(), EBADF)?;
        let mut it = Stat::default();
        syscall!(fstat, descriptor, &mut it).map(|_| it)
    }
}

fn timespec(time: FileTime) -> Timespec {
    Timespec { tv_sec: time.seconds, tv_nsec: time.nanos }
}

pub fn made_up_status(path: &[u8], entry: &ProcEntry) -> FileStatus {
    let (mode, links) = match entry {
        ProcEntry::File(_) => (S_IFREG | 0o444, 1),
        // Programs count their threads by the links of this directory.
        ProcEntry::Directory(names) if path.ends_with(b"/task") => (S_IFDIR | 0o555, 2 + names.len() as u32),
        ProcEntry::Directory(_) => (S_IFDIR | 0o555, 1),
        ProcEntry::Link(_) | ProcEntry::Descriptor(_) => (S_IFLNK | 0o777, 1),
    };
    let device = match path {
        _ if path.starts_with(b"/sys/fs/cgroup") => CGROUP,
        _ if path.starts_with(b"/sys") => SYS,
        _ => PROC,
    };
    FileStatus {
        links,
        size: 0,
        allocated: 0,
        ..FileStatus::new(device, inode_below(0, path), mode, LONG_AGO)
    }
}

impl Process {
    /// The status of an entry that the process makes up. Those below `/proc/PID` belong to that process's user.
    pub(super) fn owned_status(&mut self, path: &[u8], entry: &ProcEntry) -> FileStatus {
        let status = made_up_status(path, entry);
        let id = str::from_utf8(path)
            .ok()
            .and_then(|it| it.strip_prefix("/proc/")?.split('/').next()?.parse().ok());
        let Some(id) = id else { return status };
        // A machine without an image has one user.
        let row = (self.setup.credentials != Credentials::default()).then(|| self.row(id).ok()).flatten();
        let it = row.unwrap_or_default().credentials;
        FileStatus { owner: it.user.effective, group: it.group.effective, ..status }
    }

    pub(super) fn status_of(&mut self, target: Target) -> Result<FileStatus, Stop> {
        if let Target::Descriptor(descriptor) = target
            && let Some(file) =
                self.file(descriptor).filter(|it| matches!(it.origin, Origin::Inode | Origin::MadeUp(_)))
        {
            let valid =
                [Validity::Version(self.files.version), Validity::Generation(self.files.news.generation)];
            if file.origin == Origin::Inode && !valid.contains(&file.validity.get()) {
                file.status.set(self.ask_inode(file.inode(), FileAction::Stat)?.status()?);
                file.validity.set(valid[0]);
            }
            return Ok(file.status.get());
        }
        self.unchanged(&target)?
            .map_or_else(|| self.reach_status(target, &FileAction::Stat), |it| Ok(it.status))
    }

    fn reach_status(&mut self, target: Target, action: &FileAction) -> Result<FileStatus, Stop> {
        match self.reach(target, action)? {
            Reached::Done(outcome) => outcome.status(),
            Reached::MadeUp(path, entry) => Ok(self.owned_status(&path, &entry)),
            Reached::Anonymous(descriptor) => self.anonymous_status(descriptor),
        }
    }

    pub(super) fn anonymous_status(&mut self, descriptor: i32) -> Result<FileStatus, Stop> {
        let real = Stat::of_real(descriptor)?;
        let kind = self.descriptors.kind(descriptor);
        // Standard input and output are one real file.
        let (device, inode) = if kind == Kind::Output { (1, 0) } else { (real.st_dev, real.st_ino) };
        let (inode, mode) = match kind {
            // `/proc/net` has the same number.
            Kind::Socket(id) => (id, S_IFSOCK | 0o777),
            _ => (
                SOCKET_INODES + self.ask_files(FileRequest::Anonymous { device, inode })?.number(),
                real.st_mode,
            ),
        };
        let it = FileStatus::new(ANONYMOUS, inode, mode, FileTime::from_nanos(self.clock.wall_at_start));
        let (size, links) = (real.st_size, u32::from(it.kind() != S_IFREG));
        Ok(FileStatus {
            owner: self.credentials.user.fs,
            group: self.credentials.group.fs,
            links,
            rdev: real.st_rdev,
            size,
            allocated: size.next_multiple_of(BLOCK),
            ..it
        })
    }

    pub(super) fn stat(&mut self, target: Target, to: UserPtr<Stat>) -> Answer {
        let it = self.status_of(target)?;
        to.write(Stat {
            st_dev: it.device,
            st_ino: it.inode,
            st_nlink: it.links as _,
            st_mode: it.mode,
            st_uid: it.owner,
            st_gid: it.group,
            st_rdev: it.rdev,
            st_size: it.size,
            st_blksize: BLOCK,
            st_blocks: it.allocated / SECTOR,
            st_atim: timespec(it.atime),
            st_mtim: timespec(it.mtime),
            st_ctim: timespec(it.ctime),
            ..Stat::default()
        })?;
        Ok(0)
    }

    pub(super) fn statx(&mut self, target: Target, flags: u64, mask: u32, to: UserPtr<Statx>) -> Answer {
        require(mask & STATX__RESERVED == 0 && flags & AT_STATX_SYNC_TYPE != AT_STATX_SYNC_TYPE, EINVAL)?;
        let (it, numbers) =
            (self.status_of(target)?, |device: u64| [device as u32 >> 8, device as u32 & 0xff]);
        to.write(Statx {
            stx_mask: STATX_BASIC_STATS | STATX_BTIME,
            stx_blksize: BLOCK as u32,
            stx_nlink: it.links,
            stx_uid: it.owner,
            stx_gid: it.group,
            stx_mode: it.mode,
            stx_ino: it.inode,
            stx_size: it.size,
            stx_blocks: it.allocated / SECTOR,
            stx_atime: timespec(it.atime),
            stx_btime: timespec(it.btime),
            stx_ctime: timespec(it.ctime),
            stx_mtime: timespec(it.mtime),
            stx_rdev: numbers(it.rdev),
            stx_dev: numbers(it.device),
            ..Statx::default()
        })?;
        Ok(0)
    }

    pub(super) fn access(&mut self, target: Target, mode: u32, flags: u64) -> Answer {
        if flags & AT_EACCESS == 0 {
            return self.as_real_user(|it| it.access(target, mode, AT_EACCESS));
        }
        require(mode & !(R_OK | W_OK | X_OK) == 0, EINVAL)?;
        let status = if mode & W_OK == 0 {
            self.status_of(target)
        } else {
            self.reach_status(target, &FileAction::Access { mode })
        };
        require(self.credentials.may_access(&status?, mode), EACCES).and(Ok(0))
    }

    /// Every disk has 64 GiB.
    pub(super) fn statfs(&mut self, target: Target, to: UserPtr<Statfs>) -> Answer {
        const ST_VALID: u64 = 0x20;
        const ST_RELATIME: u64 = 0x1000;
        let status = self.reach_status(target, &FileAction::Stat)?;
        let f_type = match (status.device, status.kind()) {
            (DISK, _) => EXT4_SUPER_MAGIC,
            (PROC, _) => PROC_SUPER_MAGIC,
            (CGROUP, _) => crate::abi::process::CGROUP2_SUPER_MAGIC,
            (SYS, _) => SYSFS_MAGIC,
            (ANONYMOUS, S_IFIFO) => PIPEFS_MAGIC,
            (ANONYMOUS, S_IFSOCK) => SOCKFS_MAGIC,
            _ => TMPFS_MAGIC,
        };
        let (f_fsid, f_namelen, f_flags) = (status.device, NAME_MAX as u64, ST_VALID | ST_RELATIME);
        let mut it = Statfs {
            f_type,
            f_bsize: BLOCK,
            f_frsize: BLOCK,
            f_fsid,
            f_namelen,
            f_flags,
            ..Statfs::default()
        };
        if let DISK | TMPFS = status.device {
            let free = self.ask_inode(status.inode, FileAction::FreeBlocks)?.number();
            it = Statfs {
                f_blocks: 1 << 24,
                f_bfree: free,
                f_bavail: free,
                f_files: 1 << 22,
                f_ffree: 1 << 21,
                ..it
            };
        }
        to.write(it).and(Ok(0))
    }
}
