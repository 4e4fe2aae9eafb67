//! The clocks of the process. They stand still while it computes.

use super::{
    Process, calls,
    entry::with_process,
    kernel::{Answer, EINVAL, EOPNOTSUPP, EPERM, Stop},
    user::UserPtr,
    vdso,
};
use crate::{abi::threads::*, line::NEVER};

pub const SECOND: u64 = 1_000_000_000;
/// What the monotonic clock shows when the run begins. Programs take 0 for "never".
pub const UPTIME: u64 = 1000 * SECOND;
/// Each reading of a clock since the last turning point takes this much longer than the one before. So a loop ends that
/// waits for the clock, or that doubles its work until it takes a microsecond.
const READING: u64 = 100;
const SLOWEST_READING: u64 = 2_000;
/// After this many readings without a turning point, a reading is one.
const READINGS_IN_A_ROW: u64 = 500;

pod! {
    /// `struct timespec`.
    pub struct Timespec {
        pub tv_sec: i64,
        pub tv_nsec: i64,
    }

    /// `struct timeval`.
    pub struct Timeval {
        pub tv_sec: i64,
        pub tv_usec: i64,
    }
}

impl Timespec {
    pub fn of(nanoseconds: u64) -> Timespec {
        Timespec { tv_sec: (nanoseconds / SECOND) as i64, tv_nsec: (nanoseconds % SECOND) as i64 }
    }

    /// `EINVAL` if it is negative or not normalised.
    pub fn nanoseconds(self) -> Answer {
        if self.tv_sec < 0 || self.tv_nsec as u64 >= SECOND {
            return Err(EINVAL);
        }
        Ok((self.tv_sec as u64).saturating_mul(SECOND).saturating_add(self.tv_nsec as u64))
    }
}

impl Timeval {
    pub fn of(nanoseconds: u64) -> Timeval {
        Timeval { tv_sec: (nanoseconds / SECOND) as i64, tv_usec: (nanoseconds % SECOND / 1000) as i64 }
    }

    /// `EINVAL` if it is negative or not normalised.
    pub fn nanoseconds(self) -> Answer {
        Timespec { tv_sec: self.tv_sec, tv_nsec: self.tv_usec.saturating_mul(1000) }.nanoseconds()
    }
}

/// The nanoseconds of a timeout. Null is `NEVER`.
pub fn timeout(time: UserPtr<Timespec>) -> Answer {
    time.read_optional()?.map_or(Ok(NEVER), Timespec::nanoseconds)
}

#[derive(Default)]
pub struct Clock {
    /// The time, as the simulator counts it.
    pub now: u64,
    pub turn_began: u64,
    wall_offset: u64,
    /// The wall clock at the start of the machine's first process.
    pub wall_at_start: u64,
    /// What the process has spent while it did not wait. This is its CPU time.
    pub spent: u64,
    readings: u64,
}

impl Clock {
    /// Returns by how much the wall clock was set forward.
    pub fn begin_turn(&mut self, now: u64, wall_offset: u64) -> i64 {
        let jump = wall_offset.wrapping_sub(self.wall_offset) as i64;
        self.now = self.now.max(now);
        (self.turn_began, self.wall_offset, self.readings) = (self.now, wall_offset, 0);
        if self.wall_at_start == 0 {
            self.wall_at_start = self.wall();
        }
        jump
    }

    /// Lets the time of a turning point pass.
    pub fn pass(&mut self, nanoseconds: u64) {
        self.now += nanoseconds;
        self.spent += nanoseconds;
        self.readings = 0;
    }

    pub fn wall(&self) -> u64 {
        self.now.wrapping_add(self.wall_offset)
    }

    fn shows(&self, is_wall: bool) -> u64 {
        if is_wall { self.wall() } else { UPTIME + self.now }
    }

    /// What the program reads from the wall clock, or from the monotonic one.
    pub fn read(&mut self, is_wall: bool) -> u64 {
        self.readings += 1;
        let takes = (self.readings * READING).min(SLOWEST_READING);
        (self.now, self.spent) = (self.now + takes, self.spent + takes);
        self.shows(is_wall)
    }

    /// Whether a thread only reads the clock, and must give way to the others.
    pub fn is_polled(&self) -> bool {
        self.readings >= READINGS_IN_A_ROW
    }

    /// When the wall clock, or the monotonic one, shows a time.
    pub fn when_shows(&self, is_wall: bool, time: u64) -> u64 {
        if time == NEVER { NEVER } else { self.now.saturating_add(time.saturating_sub(self.shows(is_wall))) }
    }
}

/// What a `clockid_t` measures.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ClockKind {
    Wall,
    Monotonic,
    ProcessTime,
    /// With the id of the thread.
    ThreadTime(i32),
}

impl Process {
    pub fn clock_kind(&self, clock: i32) -> Result<ClockKind, Stop> {
        const CPUCLOCK_PERTHREAD_MASK: i32 = 4;
        let (own, id, of_thread) =
            (self.threads[self.current].id, !(clock >> 3), clock & CPUCLOCK_PERTHREAD_MASK != 0);
        Ok(match clock {
            CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_REALTIME_ALARM | CLOCK_TAI => ClockKind::Wall,
            CLOCK_MONOTONIC
            | CLOCK_MONOTONIC_RAW
            | CLOCK_MONOTONIC_COARSE
            | CLOCK_BOOTTIME
            | CLOCK_BOOTTIME_ALARM => ClockKind::Monotonic,
            CLOCK_PROCESS_CPUTIME_ID => ClockKind::ProcessTime,
            CLOCK_THREAD_CPUTIME_ID => ClockKind::ThreadTime(own),
            _ if clock >= 0 || clock & 3 == 3 => return Err(EINVAL),
            _ if of_thread && id == 0 => ClockKind::ThreadTime(own),
            _ if of_thread && self.threads.iter().any(|it| it.id == id) => ClockKind::ThreadTime(id),
            _ if !of_thread && [0, self.id].contains(&id) => ClockKind::ProcessTime,
            _ => return Err(EINVAL),
        })
    }

    /// A reading by the current thread.
    pub fn read_clock(&mut self, is_wall: bool) -> u64 {
        let (before, shown) = (self.clock.spent, self.clock.read(is_wall));
        self.threads[self.current].spent += self.clock.spent - before;
        shown
    }

    pub fn clock_gettime(&mut self, clock: i32, to: UserPtr<Timespec>) -> Answer {
        let kind = self.clock_kind(clock)?;
        let shown = self.read_clock(kind == ClockKind::Wall);
        to.write(Timespec::of(match kind {
            ClockKind::ProcessTime => self.clock.spent,
            ClockKind::ThreadTime(id) => self.threads.iter().find(|it| it.id == id).map_or(0, |it| it.spent),
            ClockKind::Wall | ClockKind::Monotonic => shown,
        }))?;
        Ok(0)
    }

    pub fn clock_getres(&mut self, clock: i32, to: UserPtr<Timespec>) -> Answer {
        self.clock_kind(clock)?;
        to.write_optional(Timespec::of(1)).and(Ok(0))
    }

    pub fn gettimeofday(&mut self, to: UserPtr<Timeval>, zone: UserPtr<[i32; 2]>) -> Answer {
        to.write_optional(Timeval::of(self.read_clock(true)))?;
        zone.write_optional([0, 0]).and(Ok(0))
    }

    pub fn time(&mut self, to: UserPtr<u64>) -> Answer {
        let seconds = self.read_clock(true) / SECOND;
        to.write_optional(seconds).and(Ok(seconds))
    }

    pub fn sleep(&mut self, clock: i32, is_absolute: bool, time: UserPtr<Timespec>) -> Answer {
        /// Linux lets a sleep last this much longer.
        const SLACK: u64 = 50_000;
        let is_wall = match (clock, self.clock_kind(clock)?) {
            (
                CLOCK_MONOTONIC_RAW
                | CLOCK_MONOTONIC_COARSE
                | CLOCK_REALTIME_COARSE
                | CLOCK_THREAD_CPUTIME_ID,
                _,
            ) => return Err(EOPNOTSUPP),
            (CLOCK_REALTIME_ALARM | CLOCK_BOOTTIME_ALARM, _) => return Err(EPERM),
            (_, ClockKind::ProcessTime | ClockKind::ThreadTime(_)) => {
                return Err(self.refuse("clock_nanosleep on CPU time", EINVAL));
            }
            (_, kind) => kind == ClockKind::Wall,
        };
        let time = time.read()?.nanoseconds()?;
        let deadline = if is_absolute {
            self.clock.when_shows(is_wall, time)
        } else {
            self.clock.now.saturating_add(time)
        };
        self.call().follows_wall_clock = is_wall && is_absolute;
        self.wait_until(deadline.saturating_add(SLACK), Ok(0))
    }
}

/// The result of a function of the vDSO.
pub fn result_of(answer: Answer) -> i64 {
    match answer {
        Ok(result) => result as i64,
        Err(Stop::Error(error)) => -i64::from(error),
        Err(Stop::Waits) => unreachable!("reading a clock does not block"),
    }
}

/// A reading through the vDSO, on the program's own stack.
fn quick(read: impl FnOnce(&mut Process) -> Answer) -> i64 {
    if with_process(|process| process.clock.is_polled()) {
        vdso::trap(calls::SPIN);
    }
    result_of(with_process(read))
}

pub extern "C" fn quick_clock_gettime(clock: i32, to: UserPtr<Timespec>) -> i64 {
    quick(|process| process.clock_gettime(clock, to))
}

pub extern "C" fn quick_gettimeofday(to: UserPtr<Timeval>, zone: UserPtr<[i32; 2]>) -> i64 {
    quick(|process| process.gettimeofday(to, zone))
}

#[cfg(target_arch = "x86_64")]
pub extern "C" fn quick_time(to: UserPtr<u64>) -> i64 {
    quick(|process| process.time(to))
}
