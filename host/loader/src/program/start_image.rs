//! The part of a start before the first contact with the run, and the point at which it is frozen.
//!
//! Until then the process depends only on its setup, its first turn and the simulator's answers about files. Its clock
//! begins at zero. The turn that thaws it moves it to the true time, and gives it the seed of its life.
//!
//! A reading of the wall clock is a contact, because a program may make a deadline or an id of it. CPython has two that no
//! program can rely on: `time` reads the year, and `logging` notes when it was imported.

use alloc::{collections::BTreeSet, vec::Vec};

use super::{
    Process,
    calls::{START, first_path},
    clocks::WallReading,
};
use crate::{
    abi::{
        io::{F_DUPFD, F_DUPFD_CLOEXEC, F_GETFD, F_GETFL, F_SETFD, FIOCLEX, TCGETS, TCGETS2, TIOCGWINSZ},
        nr,
        process::{MAP_ANONYMOUS, MAP_SHARED, SIGURG},
        threads::{FUTEX_PRIVATE_FLAG, FUTEX_WAKE},
    },
    line::{FileAction, Message},
};

/// Python's finder looks at a new entry of `sys.path` so often in a row, and then lists it: is it a zip file, is it a
/// directory, and has it changed?
const LOOKS_OF_FINDER: u32 = 3;

/// The state of a process that has had no contact yet.
#[derive(Default)]
pub struct BeforeContact {
    /// The first state of its stream of random bytes.
    entropy: u64,
    turning_points: u32,
    /// An epoll of which the simulator has not heard. Python closes one at once, to see whether Linux has them.
    pub epoll: Option<i32>,
    has_read_year: bool,
    logging: Import,
    /// The path of the last calls if they were `stat`, and their number.
    last_path: Vec<u8>,
    looks: u32,
    listed: BTreeSet<Vec<u8>>,
    /// Whether Python's finder has opened the last directory.
    lists_modules: bool,
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Import {
    #[default]
    NotBegun,
    Running,
    HasReadClock,
}

/// Whether a path has the code of the standard library's `logging`.
fn is_logging(path: &[u8]) -> bool {
    let mut names = path.rsplit(|byte| *byte == b'/').filter(|it| *it != b"__pycache__");
    names.next().is_some_and(|it| it.starts_with(b"__init__."))
        && names.next() == Some(b"logging")
        && names.next().is_some_and(|it| it.starts_with(b"python3"))
}

impl BeforeContact {
    #[allow(non_upper_case_globals, reason = "system calls have the names of the manual")]
    fn follow_imports(&mut self, number: u64, arguments: [u64; 6]) {
        use nr::*;
        let path = first_path(number, arguments);
        match number {
            brk | mmap | munmap | mremap | madvise | fstat | getdents64 => {}
            newfstatat if path.is_empty() => {}
            stat | newfstatat => {
                self.looks = if path == self.last_path { self.looks + 1 } else { 1 };
                self.last_path = path;
            }
            openat => {
                if self.logging == Import::NotBegun && is_logging(&path) {
                    self.logging = Import::Running;
                }
                self.lists_modules = core::mem::take(&mut self.looks) == LOOKS_OF_FINDER
                    && path == self.last_path
                    && path.starts_with(b"/")
                    && self.listed.insert(path);
            }
            _ => (self.looks, self.lists_modules) = (0, false),
        }
    }
}

impl Process {
    pub fn await_contact(&mut self) {
        self.before_contact = Some(BeforeContact { entropy: self.entropy.0, ..BeforeContact::default() });
    }

    fn is_python(&self) -> bool {
        self.executable.rsplit(|byte| *byte == b'/').next().is_some_and(|it| it.starts_with(b"python"))
    }

    /// Must precede each call.
    pub fn thaw_before_call(&mut self, number: u64, arguments @ [first, operation, ..]: [u64; 6]) {
        let Some(epoll) = self.before_contact.as_ref().map(|it| it.epoll) else { return };
        let wakes = number == nr::futex && operation as u32 == FUTEX_WAKE | FUTEX_PRIVATE_FLAG;
        let is_harmless = match epoll {
            _ if self.scheduler.progress.is_lacking() => false,
            _ if self.changes_file(number, arguments) || self.is_turning_point(number, arguments) => wakes,
            Some(epoll) => number == nr::close && first as i32 == epoll,
            None => self.is_private_call(number, arguments),
        };
        match self.before_contact.as_mut().filter(|_| is_harmless) {
            Some(it) => {
                it.turning_points += u32::from(wakes);
                it.epoll = it.epoll.filter(|_| wakes);
                it.follow_imports(number, arguments);
            }
            None => _ = self.make_contact(),
        }
    }

    /// Whether a call concerns only the process, or only reads files. The simulator tells which of those are a contact.
    #[allow(non_upper_case_globals, reason = "system calls have the names of the manual")]
    fn is_private_call(&mut self, number: u64, [a, b, c, d, e, _]: [u64; 6]) -> bool {
        use nr::*;
        match number {
            START | execve | set_tid_address | set_robust_list | rseq | epoll_create1 => true,
            #[cfg(target_arch = "x86_64")]
            arch_prctl => true,
            brk | munmap | mprotect | mremap | madvise => true,
            // The copies of an image would have shared memory in common.
            mmap => d & MAP_SHARED == 0 || d & MAP_ANONYMOUS == 0 && self.is_regular_file(e as i32),
            rt_sigaction => a as i32 != SIGURG || b == 0,
            rt_sigprocmask | sigaltstack | getrandom | uname | umask | clock_getres | getrlimit => true,
            getpid | gettid | getppid | getuid | geteuid | getgid | getegid => true,
            sched_getaffinity => [0, self.id].contains(&(a as i32)),
            prlimit64 => a as i32 == 0 && c == 0,
            clock_gettime => !self.is_contact(WallReading::of_clock(a as i32)),
            time => !self.is_contact(Some(WallReading::Coarse)),
            open | openat | close | dup | dup2 | dup3 | read | pread64 | lseek | getdents64 => true,
            stat | lstat | fstat | newfstatat | statx | access | faccessat | faccessat2 => true,
            readlink | readlinkat | getcwd | chdir => true,
            fcntl => matches!(b as u32, F_GETFD | F_SETFD | F_GETFL | F_DUPFD | F_DUPFD_CLOEXEC),
            ioctl => matches!(b as u32, FIOCLEX | TCGETS | TCGETS2 | TIOCGWINSZ),
            _ => false,
        }
    }

    /// Whether the process must be thawed before it reads a clock. Call it once for each reading.
    pub fn is_contact(&mut self, reading: Option<WallReading>) -> bool {
        let is_python = self.before_contact.is_some() && self.is_python();
        let Some((it, reading)) = self.before_contact.as_mut().zip(reading) else { return false };
        match reading {
            WallReading::Coarse if is_python => core::mem::replace(&mut it.has_read_year, true),
            WallReading::Precise if is_python && it.logging == Import::Running => {
                it.logging = Import::HasReadClock;
                false
            }
            _ => true,
        }
    }

    /// Must precede a look at an entry of `/proc` or `/sys`. Most of them show the time or other processes.
    pub fn thaw_before_entry(&mut self, path: &[u8]) {
        if self.before_contact.is_none() {
            return;
        }
        let names: Vec<&str> = str::from_utf8(path).unwrap_or_default().split('/').skip(1).collect();
        let is_constant = match names[..] {
            ["proc", "sys", "kernel", "random", ..] | ["sys", "fs", "cgroup", ..] => false,
            ["proc", "self"] | ["proc", "sys", ..] | ["sys", ..] => true,
            ["proc", id] | ["proc", id, "exe" | "maps"] => id.parse() == Ok(self.id),
            _ => false,
        };
        if !is_constant {
            self.make_contact();
        }
    }

    /// How the current call lists a directory.
    pub fn listing_action(&self) -> FileAction {
        match &self.before_contact {
            Some(it) if it.lists_modules && self.is_python() => FileAction::ListModules,
            _ => FileAction::List,
        }
    }

    /// At the first contact, stands still until the simulator goes on. Returns by how much its clock was moved.
    pub fn make_contact(&mut self) -> u64 {
        let Some(before) = self.before_contact.take().filter(|_| self.visit.is_none()) else { return 0 };
        let turn = self.await_turn_after(Message::Frozen { is_python: self.is_python() });
        // Both streams go on as if the start had drawn from them. So the run depends on the image only through its bytes.
        let drawn = self.entropy.0.wrapping_sub(before.entropy);
        self.seed(turn.seed);
        self.entropy.0 = self.entropy.0.wrapping_add(drawn);
        (0..before.turning_points).for_each(|_| self.scheduler.pass_turning_point_alone());
        let moved = turn.now;
        self.continue_turn(turn);
        for thread in &mut self.threads {
            thread.call.iter_mut().for_each(|it| it.began += moved);
            thread.spins_until += if thread.spins_until > 0 { moved } else { 0 };
        }
        if let Some(descriptor) = before.epoll {
            let _ = self.announce_epoll(descriptor as u64);
        }
        moved
    }
}
