//! Resource limits and usage: those that the program sees, and those of the real process.

use alloc::{format, vec::Vec};
use core::sync::atomic::{AtomicBool, AtomicI32, AtomicU64, Ordering::Relaxed};

use super::ensure;
use crate::{
    abi::{
        errno::*,
        files::{AT_FDCWD, O_RDONLY},
        process::*,
    },
    line::{Question, STACK, Signal, Trouble, Usage},
    program::{
        Process,
        clocks::{SECOND, Timeval},
        kernel::{Answer, syscall},
        user::UserPtr,
    },
};

/// The unit of `times` and of `/proc`.
pub const TICK: u64 = SECOND / 100;
/// `RLIMIT_NOFILE`, whatever the real limit is.
const MOST_DESCRIPTORS: u64 = 4095;
/// A program may raise that to the hard limit of a usual machine, as start scripts do. It is refused only when it really
/// opens more.
const USUAL_NOFILE: u64 = 1 << 19;
/// The line, and the two ends of a child's.
const SPARE_DESCRIPTORS: u64 = 3;
/// What Linux allows of threads and of queued signals on a machine of this size.
pub const MOST_TASKS: u64 = 16_384;

static LINE: AtomicI32 = AtomicI32::new(0);

pod! {
    pub struct Rusage { ru_utime: Timeval, ru_stime: Timeval, ru_maxrss: u64, unused: [u64; 3], ru_minflt: u64, rest: [u64; 9] }
}

impl Rusage {
    pub fn of(usage: &Usage) -> Rusage {
        Rusage { ru_utime: Timeval::of(usage.time), ru_maxrss: usage.memory / 1024, ..Rusage::default() }
    }
}

/// The soft and the hard limit of each resource.
pub struct Limits(pub [[u64; 2]; RLIM_NLIMITS as usize]);

impl Default for Limits {
    fn default() -> Limits {
        Limits(core::array::from_fn(|resource| match resource as u64 {
            RLIMIT_STACK => [STACK.1 - STACK.0, RLIM_INFINITY],
            RLIMIT_CORE => [0, RLIM_INFINITY],
            RLIMIT_NOFILE => [MOST_DESCRIPTORS; 2],
            RLIMIT_NPROC | RLIMIT_SIGPENDING => [MOST_TASKS; 2],
            RLIMIT_MSGQUEUE => [819_200; 2],
            RLIMIT_NICE | RLIMIT_RTPRIO => [0; 2],
            _ => [RLIM_INFINITY; 2],
        }))
    }
}

/// The descriptor of the line to the simulator. The program's descriptors are below it.
pub fn line() -> i32 {
    LINE.load(Relaxed)
}

/// Sets a real soft limit as near to `wanted` as it can. Returns the former limits.
fn set_real_limit(resource: u64, wanted: u64) -> [u64; 2] {
    let mut former = [0_u64; 2];
    let _ = syscall!(prlimit64, 0, resource, 0, &mut former);
    let _ = syscall!(prlimit64, 0, resource, &[wanted.min(former[1]), former[1]], 0);
    former
}

/// Lets the loader open descriptors, even if the program has used up its own.
pub fn with_spare_descriptors<T>(work: impl FnOnce() -> T) -> T {
    let [soft, _] = set_real_limit(RLIMIT_NOFILE, RLIM_INFINITY);
    let result = work();
    set_real_limit(RLIMIT_NOFILE, soft);
    result
}

/// Chooses the place of the line.
pub fn allow_descriptors() {
    let [_, hard] = set_real_limit(RLIMIT_NOFILE, RLIM_INFINITY);
    LINE.store(hard.saturating_sub(SPARE_DESCRIPTORS).min(MOST_DESCRIPTORS) as i32, Relaxed);
}

/// The simulator's own limits and settings must not reach the program.
pub fn lift_real_limits() {
    for resource in [RLIMIT_DATA, RLIMIT_AS, RLIMIT_FSIZE, RLIMIT_CPU, RLIMIT_NPROC] {
        set_real_limit(resource, RLIM_INFINITY);
    }
    set_real_limit(RLIMIT_CORE, 0);
    set_real_limit(RLIMIT_NOFILE, line() as u64);
    let _ = syscall!(umask, 0o022);
    // Ctrl-C in a terminal is for the simulator.
    let _ = syscall!(setsid);
}

/// More than a process can make resident between two ticks of its CPU time.
const GROWTH_PER_TICK: u64 = 1 << 30;
/// Whether the process was that far below its memory limit, and no tick has come since.
static IS_FAR_FROM_LIMIT: AtomicBool = AtomicBool::new(false);

pub fn note_tick() {
    IS_FAR_FROM_LIMIT.store(false, Relaxed);
}

/// A process that blocks within 4 ms can miss every tick: see `computing`. So each sixteenth time counts as one.
pub fn note_blocking() {
    static TIMES: AtomicU64 = AtomicU64::new(0);
    if TIMES.fetch_add(1, Relaxed).is_multiple_of(16) {
        note_tick();
    }
}

pub fn may_exceed_memory() -> bool {
    !IS_FAR_FROM_LIMIT.load(Relaxed)
}

/// Whether the real process has ever had more than `limit` bytes resident. It allocates nothing.
pub fn exceeds_memory(limit: u64) -> bool {
    static FAULTS_SEEN: AtomicU64 = AtomicU64::new(0);
    let mut usage = Rusage::default();
    let _ = syscall!(getrusage, RUSAGE_SELF, &mut usage);
    IS_FAR_FROM_LIMIT.store(usage.ru_maxrss * 1024 + GROWTH_PER_TICK < limit, Relaxed);
    if usage.ru_maxrss <= limit / 1024 || FAULTS_SEEN.swap(usage.ru_minflt, Relaxed) == usage.ru_minflt {
        return false;
    }
    // `ru_maxrss` begins with the size of the simulator. `VmHWM` does not, but costs more.
    let Ok(file) = with_spare_descriptors(|| syscall!(openat, AT_FDCWD, c"/proc/self/status", O_RDONLY))
    else {
        return false;
    };
    let mut text = [0_u8; 4096];
    let _ = (syscall!(read, file, &mut text, size_of_val(&text)), syscall!(close, file));
    let peak =
        text.split(|byte| *byte == b'\n').find_map(|line| line.strip_prefix(b"VmHWM:")?.strip_suffix(b"kB"));
    peak.and_then(|it| str::from_utf8(it).ok()?.trim().parse::<u64>().ok())
        .is_some_and(|it| it > limit / 1024)
}

impl Process {
    pub fn end_if_too_large(&mut self) {
        if exceeds_memory(self.setup.memory_limit) {
            self.give_up(Trouble::TooMuchMemory);
        }
    }

    /// Reports an `EMFILE` that comes from the real machine's limit, or from the loader's.
    pub fn note_lack_of_descriptors(&mut self) {
        if self.limit(RLIMIT_NOFILE) > line() as u64 {
            let advice = if (line() as u64) < MOST_DESCRIPTORS { " (raise `ulimit -Hn`)" } else { "" };
            self.refuse(&format!("more than {} descriptors{advice}", line()), EMFILE);
        }
    }

    /// The soft limit of a resource.
    pub fn limit(&self, resource: u64) -> u64 {
        self.limits.0[resource as usize][0]
    }

    /// Returns the former limits. Harmless: `RLIMIT_CORE`, because the machine's `core_pattern` is empty.
    pub(super) fn swap_limit(&mut self, resource: u64, new: &[u64]) -> Result<[u64; 2], Stop> {
        let former = *self.limits.0.get(resource as usize).ok_or(EINVAL)?;
        if let [soft, hard] = *new {
            ensure(soft <= hard, EINVAL)?;
            let is_as_started = resource == RLIMIT_NOFILE && former[1] == MOST_DESCRIPTORS;
            ensure(hard <= if is_as_started { USUAL_NOFILE } else { former[1] }, EPERM)?;
            self.limits.0[resource as usize] = [soft, hard];
            if resource == RLIMIT_NOFILE {
                set_real_limit(resource, soft.min(line() as u64));
            } else if resource == RLIMIT_STACK {
                self.memory.grow_stack(soft, PROT_READ | PROT_WRITE)?;
            }
        }
        Ok(former)
    }

    pub(super) fn prlimit(
        &mut self,
        process: i32,
        resource: u32,
        new: Option<[u64; 2]>,
    ) -> Result<[u64; 2], Stop> {
        let question =
            Question::Limit { resource: resource.into(), new: new.map(Vec::from).unwrap_or_default() };
        self.ask_process::<Vec<u64>>(process, question)?.try_into().map_err(|_| EIO)
    }

    /// As on Linux, SIGXCPU raises the soft limit by a second.
    pub(super) fn check_cpu_limit(&mut self) {
        let ([soft, hard], seconds) = (&mut self.limits.0[RLIMIT_CPU as usize], self.clock.spent / SECOND);
        if seconds >= *soft {
            let number = if seconds >= *hard { SIGKILL } else { SIGXCPU };
            *soft += 1;
            self.post(None, Signal { number, code: SI_KERNEL, ..Signal::default() });
        }
    }

    pub(super) fn usage(&self) -> Usage {
        Usage { time: self.clock.spent, memory: self.memory.mappings.resident() }
    }

    pub(super) fn getrusage(&mut self, who: i32, to: UserPtr<Rusage>) -> Answer {
        self.read_clock(false);
        let usage = match who {
            RUSAGE_SELF => self.usage(),
            RUSAGE_THREAD => Usage { time: self.thread().spent, ..self.usage() },
            RUSAGE_CHILDREN => self.family.children.clone(),
            _ => return Err(EINVAL),
        };
        to.write(Rusage::of(&usage)).and(Ok(0))
    }

    pub(super) fn times(&mut self, to: UserPtr<[u64; 4]>) -> Answer {
        to.write_optional([self.clock.spent / TICK, 0, self.family.children.time / TICK, 0])?;
        Ok(self.read_clock(false) / TICK)
    }
}
