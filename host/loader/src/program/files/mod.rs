//! The system calls about files and directories.

pub mod paths;
pub mod contents;
mod seams;

pub use self::contents::*;
use self::paths::{HERE, path_of};
use super::io::{descriptors::Kind, transfer::Transfer};
use super::{Process, kernel::*};
use crate::abi::nr::*;
use crate::line::Change;

#[allow(non_upper_case_globals, reason = "system calls have the names of the manual")]
impl Process {
    pub fn file_call(&mut self, number: u64, arguments: [u64; 6]) -> Answer {
        let [a, b, c, d, e, _] = arguments;
        let descriptor = a as i32;
        match number {
            flock => self.flock(descriptor, b),
            pread64 | preadv => pass(number, &arguments),
            pwrite64 => self.write_file(descriptor, &Transfer::of(b, c)?, Some(d)),
            pwritev => self.write_file(descriptor, &Transfer::of_list(b, c)?, Some(d)),
            memfd_create => Ok(self.descriptors.set(pass(number, &arguments)?, Kind::Plain)),
            // Files that are read.
            open => self.open(HERE, a, b, c),
            openat => self.open(a, b, c, d),
            stat => self.stat(HERE, a, b, 0),
            lstat => self.stat(HERE, a, b, NO_FOLLOWING),
            newfstatat => self.stat(a, b, c, d),
            fstat => self.fstat(descriptor, b),
            access => self.access(HERE, a, b),
            faccessat | faccessat2 => self.access(a, b, c),
            statfs => self.access(HERE, a, 0).and_then(|_| self.statfs(b)),
            fstatfs => self.statfs(b),
            readlink => self.readlink(HERE, a, b, c),
            readlinkat => self.readlink(a, b, c, d),
            getdents64 => self.getdents(descriptor, b, c & 0xffff_ffff),
            lseek => self.lseek(descriptor, b, c),
            getcwd => self.getcwd(a, b),
            chdir => self.enter(self.seen_path(HERE, text(a)?)?),
            fchdir => self.enter(self.seen_of(&path_of(a)?)),

            // Files that change.
            creat => self.open(HERE, a, 1 | CREATES | EMPTIES, b),
            truncate => self.truncate(a, b),
            ftruncate => self.ftruncate(descriptor, b),
            fallocate => self.fallocate(descriptor, b, c, d),
            fsync | fdatasync => self.sync(descriptor),
            sync | syncfs => self.sync(-1),
            mkdir => self.change_at(Change::Create, mkdirat, [HERE, a], &[b]),
            mkdirat => self.change_at(Change::Create, mkdirat, [a, b], &[c]),
            mknod => self.change_at(Change::Create, mknodat, [HERE, a], &[b & 0o117777, 0]),
            mknodat => self.change_at(Change::Create, mknodat, [a, b], &[c & 0o117777, 0]),
            unlink => self.change_at(Change::Remove, unlinkat, [HERE, a], &[0]),
            rmdir => self.change_at(Change::Remove, unlinkat, [HERE, a], &[0x200]),
            unlinkat => self.change_at(Change::Remove, unlinkat, [a, b], &[c]),
            rename => self.rename([HERE, a], [HERE, b], 0),
            renameat => self.rename([a, b], [c, d], 0),
            renameat2 => self.rename([a, b], [c, d], e),
            link => self.link([HERE, a], [HERE, b], 0),
            linkat => self.link([a, b], [c, d], e),
            symlink => self.symlink(a, [HERE, b]),
            symlinkat => self.symlink(a, [b, c]),
            chmod => self.change_at(Change::Attributes, fchmodat, [HERE, a], &[b]),
            fchmodat => self.change_at(Change::Attributes, fchmodat, [a, b], &[c]),
            fchmod => self.change_open_file(a, fchmod, &[b]),
            utimensat => self.set_times(a, b, optional(c), d),
            utimes => {
                let stamps = optional::<[[u64; 2]; 2]>(b)
                    .map(|it| it.map(|[seconds, micros]| [seconds, micros * 1000]));
                self.set_times(HERE, a, stamps, 0)
            }
            utime => self.set_times(HERE, a, (b != 0).then(|| get::<[u64; 2]>(b).map(|it| [it, 0])), 0),
            umask => real!(umask, a),

            msync | chown | fchown | lchown | fchownat | fadvise64 | readahead | sync_file_range => Ok(0),
            _ => self.process_call(number, arguments),
        }
    }
}
