//! The system calls about files and directories. The simulator resolves paths and keeps the inodes. The process reads and
//! writes the real file with the content, and tells the simulator.
//!
//! - `requests`: the messages to the simulator, and the pauses in which a crash can come.
//! - `paths`: where a path leads, also in `/proc`.
//! - `table`, `opening`: the open files.
//! - `contents`, `syncing`: reading and writing them.
//! - `status`, `listing`: `stat`, `getdents` and their kin.
//! - `names`, `attributes`: the calls that change a directory or an inode.
//! - `locks`, `inotify`.

mod requests;
mod paths;
mod table;
mod opening;
mod contents;
mod syncing;
mod status;
mod listing;
mod names;
mod attributes;
mod locks;
mod inotify;

use alloc::{collections::BTreeMap, rc::Rc, vec::Vec};

pub use self::table::replace_real;
use self::{attributes::Times, paths::Target, table::OpenFile};
use super::{Process, io::transfer::Transfer, kernel::Answer};
use crate::{
    abi::{errno::*, files::*, nr},
    line::{FileAction, FileNews, FileOutcome, FileRequest, PathAt, Shortcut},
};

#[derive(Default)]
pub struct Files {
    working_directory: Target,
    umask: u32,
    /// By descriptor.
    open: BTreeMap<i32, Rc<OpenFile>>,
    /// How many descriptions this process and its ancestors have opened.
    descriptions: u32,
    /// What the simulator must hear of the descriptors that this call has closed.
    closed: Vec<FileRequest>,
    /// The descriptor of each thread that waits in the `open` of a FIFO.
    opening: BTreeMap<i32, i32>,
    news: FileNews,
    /// It rises whenever any file may have changed.
    version: u64,
    /// The outcomes of `Stat` in this version.
    statuses: BTreeMap<PathAt, FileOutcome>,
    /// By the start and the path of a directory.
    shortcuts: BTreeMap<(u64, Vec<u8>), Option<Rc<Shortcut>>>,
    /// Whether the process has an inotify instance, which must hear of a change at once.
    watches: bool,
    /// Whether it has mapped a file for writing.
    has_mapped: bool,
    pauses: requests::Pauses,
}

impl Files {
    /// The process has other permissions now.
    pub fn forget_lookups(&mut self) {
        self.next_version();
        self.shortcuts.clear();
    }

    fn next_version(&mut self) {
        self.version += 1;
        self.statuses.clear();
    }
}

/// An offset or a length, which must not be negative.
fn unsigned(value: u64) -> Answer {
    require(value as i64 >= 0, EINVAL).and(Ok(value))
}

fn require(holds: bool, error: Stop) -> Result<(), Stop> {
    if holds { Ok(()) } else { Err(error) }
}

/// Flags that are an `int`, of which only `known` may be set.
fn only(known: u64, flags: u64) -> Answer {
    require(flags as u32 & !known as u32 == 0, EINVAL).and(Ok(flags & known))
}

#[allow(non_upper_case_globals, reason = "system calls have the names of the manual")]
impl Process {
    /// Whether a call may change a file. Such a call takes time.
    pub fn changes_file(&self, number: u64, [a, b, c, ..]: [u64; 6]) -> bool {
        use nr::*;
        match number {
            write | writev | pwrite64 | pwritev | pwritev2 | sendfile => {
                self.files.open.get(&(a as i32)).is_some_and(|it| it.is_upper())
            }
            open => b & (O_CREAT | O_TRUNC) != 0,
            openat => c & (O_CREAT | O_TRUNC) != 0,
            creat | truncate | ftruncate | fallocate | copy_file_range | mkdir | mkdirat | mknod
            | mknodat | rmdir => true,
            unlink | unlinkat | rename | renameat | renameat2 | link | linkat | symlink | symlinkat => true,
            fsync | fdatasync | chmod | fchmod | fchmodat | utime | utimes | futimesat | utimensat => true,
            setxattr | lsetxattr | fsetxattr | removexattr | lremovexattr | fremovexattr => true,
            _ => false,
        }
    }

    pub fn file_call(&mut self, number: u64, arguments: [u64; 6]) -> Answer {
        use nr::*;
        const HERE: u64 = AT_FDCWD as u64;
        const OF_LINK: u64 = AT_SYMLINK_NOFOLLOW;
        const USUAL: u64 = AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH;
        let [a, b, c, d, e, f] = arguments;
        let descriptor = a as i32;
        let position = || (d as i64 != -1).then(|| unsigned(d)).transpose();
        // The file that a call names: by a directory, a path and flags, or by its descriptor.
        macro_rules! on {
            ([$($at:expr),+].$call:ident($($argument:expr),*)) => {{
                let target = self.target($($at),+)?;
                self.$call(target, $($argument),*)
            }};
            ($descriptor:ident.$call:ident($($argument:expr),*)) => {{
                let target = self.target_of_open($descriptor)?;
                self.$call(target, $($argument),*)
            }};
        }
        match number {
            open => self.open(HERE, a, b, c),
            openat => self.open(a, b, c, d),
            creat => self.open(HERE, a, O_WRONLY | O_CREAT | O_TRUNC, b),
            memfd_create => self.memfd_create(a.into(), b),

            pread64 => self.read_file(descriptor, &Transfer::of(b, c)?, Some(unsigned(d)?)),
            preadv => self.read_file(descriptor, &Transfer::of_list(b, c)?, Some(unsigned(d)?)),
            pwrite64 => self.write_file(descriptor, &Transfer::of(b, c)?, Some(unsigned(d)?)),
            pwritev => self.write_file(descriptor, &Transfer::of_list(b, c)?, Some(unsigned(d)?)),
            preadv2 | pwritev2
                if position()?.is_none() && !self.file(descriptor).is_some_and(|it| it.is_upper()) =>
            {
                self.dispatch(if number == preadv2 { readv } else { writev }, arguments)
            }
            preadv2 => self.preadv2(descriptor, &Transfer::of_list(b, c)?, position()?, f),
            pwritev2 => self.pwritev2(descriptor, &Transfer::of_list(b, c)?, position()?, f),
            copy_file_range => self.copy_file_range([descriptor, c as i32], [b.into(), d.into()], e, f),
            lseek => self.lseek(descriptor, b, u64::from(c as u32)),
            truncate => unsigned(b).and_then(|length| on!([HERE, a, 0].truncate(length, false))),
            ftruncate => self.ftruncate(descriptor, unsigned(b)?),
            fallocate => self.fallocate(descriptor, u64::from(b as u32), c, d),
            fsync | fdatasync => self.fsync(descriptor),
            sync => self.sync_inode(0).or_else(|stop| require(stop != Stop::Waits, stop).and(Ok(0))),
            syncfs => self.target_of_open(descriptor).and_then(|_| self.sync_inode(0)),
            msync => self.msync(a.into(), b, c),
            fadvise64 => self.advise_file(
                descriptor,
                ESPIPE,
                c as i64 >= 0 && u64::from(d as u32) <= POSIX_FADV_NOREUSE,
            ),
            readahead => self.advise_file(descriptor, EINVAL, true),
            sync_file_range => self.advise_file(
                descriptor,
                ESPIPE,
                unsigned(b | c).and(only(SYNC_FILE_RANGE_WRITE_AND_WAIT, d)).is_ok(),
            ),
            flock => self.lock_file(descriptor, u64::from(b as u32)),

            stat => on!([HERE, a, 0].stat(b.into())),
            lstat => on!([HERE, a, OF_LINK].stat(b.into())),
            fstat => self.stat(Target::Descriptor(descriptor), b.into()),
            newfstatat => on!([a, b, only(USUAL | AT_NO_AUTOMOUNT | AT_STATX_SYNC_TYPE, d)?].stat(c.into())),
            statx => on!([a, b, only(USUAL | AT_NO_AUTOMOUNT | AT_STATX_SYNC_TYPE, c)?].statx(
                c,
                d as u32,
                e.into()
            )),
            access => on!([HERE, a, 0].access(b as u32, 0)),
            faccessat => on!([a, b, 0].access(c as u32, 0)),
            faccessat2 => on!([a, b, only(USUAL | AT_EACCESS, d)?].access(c as u32, d)),
            statfs => on!([HERE, a, 0].statfs(b.into())),
            fstatfs => self.statfs(Target::Descriptor(descriptor), b.into()),
            readlink => on!([HERE, a, OF_LINK].readlink(b.into(), c as i32)),
            readlinkat => {
                on!([a, b, if descriptor == AT_FDCWD { OF_LINK } else { USUAL }].readlink(c.into(), d as i32))
            }
            getdents | getdents64 => {
                self.getdents(descriptor, b.into(), c as u32 as usize, number == getdents)
            }
            getcwd => self.getcwd(a.into(), b),
            chdir => on!([HERE, a, 0].chdir()),
            fchdir => self.chdir(Target::Descriptor(descriptor)),
            chroot => on!([HERE, a, 0].chroot()),
            umask => Ok(core::mem::replace(&mut self.files.umask, a as u32 & 0o777).into()),

            mkdir => on!([HERE, a, OF_LINK].make(S_IFDIR | b as u32 & 0o1777)).and(Ok(0)),
            mkdirat => on!([a, b, OF_LINK].make(S_IFDIR | c as u32 & 0o1777)).and(Ok(0)),
            mknod => on!([HERE, a, OF_LINK].mknod(b as u16)),
            mknodat => on!([a, b, OF_LINK].mknod(c as u16)),
            symlink => on!([HERE, b, OF_LINK].symlink(a.into())),
            symlinkat => on!([b, c, OF_LINK].symlink(a.into())),
            unlink | rmdir => {
                on!([HERE, a, OF_LINK].change_file(FileAction::Remove { is_directory: number == rmdir }))
            }
            unlinkat => {
                on!([a, b, OF_LINK]
                    .change_file(FileAction::Remove { is_directory: only(AT_REMOVEDIR, c)? != 0 }))
            }
            rename => on!([HERE, a, OF_LINK].rename([HERE, b], 0)),
            renameat => on!([a, b, OF_LINK].rename([c, d], 0)),
            renameat2 => on!([a, b, OF_LINK].rename([c, d], u64::from(e as u32))),
            link => self.link([HERE, a], [HERE, b], 0),
            linkat => self.link([a, b], [c, d], only(AT_SYMLINK_FOLLOW | AT_EMPTY_PATH, e)?),

            chmod => on!([HERE, a, 0].chmod(b)),
            fchmod => on!(descriptor.chmod(b)),
            fchmodat => on!([a, b, 0].chmod(c)),
            chown => on!([HERE, a, 0].chown(b, c)),
            lchown => on!([HERE, a, OF_LINK].chown(b, c)),
            fchown => on!(descriptor.chown(b, c)),
            fchownat => on!([a, b, only(USUAL, e)?].chown(c, d)),
            utime => self.set_times(HERE, a, Times::of_seconds(b.into())?, 0),
            utimes => self.set_times(HERE, a, Times::of_timevals(b.into())?, 0),
            futimesat => self.set_times(a, b, Times::of_timevals(c.into())?, 0),
            utimensat => self.set_times(a, b, Times::of_timespecs(c.into())?, only(USUAL, d)?),
            setxattr => on!([HERE, a, 0].setxattr(b.into(), c.into(), d, e)),
            lsetxattr => on!([HERE, a, OF_LINK].setxattr(b.into(), c.into(), d, e)),
            fsetxattr => on!(descriptor.setxattr(b.into(), c.into(), d, e)),
            getxattr => on!([HERE, a, 0].getxattr(Some(b.into()), c.into(), d)),
            lgetxattr => on!([HERE, a, OF_LINK].getxattr(Some(b.into()), c.into(), d)),
            fgetxattr => on!(descriptor.getxattr(Some(b.into()), c.into(), d)),
            listxattr => on!([HERE, a, 0].getxattr(None, b.into(), c)),
            llistxattr => on!([HERE, a, OF_LINK].getxattr(None, b.into(), c)),
            flistxattr => on!(descriptor.getxattr(None, b.into(), c)),
            removexattr => on!([HERE, a, 0].removexattr(b.into())),
            lremovexattr => on!([HERE, a, OF_LINK].removexattr(b.into())),
            fremovexattr => on!(descriptor.removexattr(b.into())),

            inotify_init => self.inotify_init(0),
            inotify_init1 => self.inotify_init(only(O_NONBLOCK | O_CLOEXEC, a)?),
            inotify_add_watch => self.inotify_add_watch(descriptor, b, c as u32),
            inotify_rm_watch => self.inotify_rm_watch(descriptor, b as i32),
            _ => self.process_call(number, arguments),
        }
    }
}
