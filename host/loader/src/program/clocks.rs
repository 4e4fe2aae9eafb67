//! The clocks of the process. They stand still while it computes.

use super::{
    Process, calls,
    kernel::{Answer, optional, put},
    process, vdso,
};
use crate::line::NEVER;

pub const SECOND: u64 = 1_000_000_000;
/// What the monotonic clock shows when the run begins. Programs take 0 for "never".
const UPTIME: u64 = 1000 * SECOND;
/// Reading a clock takes this long, so that a loop which waits for the clock ends.
const READING: u64 = 100;
/// After this many readings without a turning point, a reading is one.
const READINGS_IN_A_ROW: u32 = 1000;

#[derive(Default)]
pub struct Clock {
    /// The time, as the simulator counts it.
    pub now: u64,
    pub turn_began: u64,
    wall_offset: u64,
    /// The wall clock at the start of the machine's first process.
    pub wall_at_start: u64,
    /// What the process has spent while it did not wait. This is its processor time.
    pub spent: u64,
    readings: u32,
}

impl Clock {
    pub fn begin_turn(&mut self, now: u64, wall_offset: u64) {
        self.now = self.now.max(now);
        (self.turn_began, self.wall_offset) = (self.now, wall_offset);
        if self.wall_at_start == 0 {
            self.wall_at_start = self.wall();
        }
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

    /// What the program reads from the wall clock, or from the monotonic one.
    pub fn read(&mut self, is_wall: bool) -> u64 {
        self.now += READING;
        self.spent += READING;
        if is_wall { self.wall() } else { UPTIME + self.now }
    }
}

/// Whether a `clockid_t` is a wall clock.
pub fn is_wall(clock: u64) -> bool {
    matches!(clock as i32, 0 | 5 | 8 | 11)
}

pub fn to_timespec(nanoseconds: u64) -> [u64; 2] {
    [nanoseconds / SECOND, nanoseconds % SECOND]
}

pub fn to_timeval(nanoseconds: u64) -> [u64; 2] {
    [nanoseconds / SECOND, nanoseconds % SECOND / 1000]
}

pub fn from_timespec([seconds, nanoseconds]: [u64; 2]) -> u64 {
    seconds.saturating_mul(SECOND).saturating_add(nanoseconds)
}

pub fn from_timeval([seconds, microseconds]: [u64; 2]) -> u64 {
    from_timespec([seconds, microseconds.saturating_mul(1000)])
}

/// The length of the `timespec` at an address. Null is for ever.
pub fn span(address: u64) -> u64 {
    optional(address).map_or(NEVER, from_timespec)
}

/// When a clock shows the `timespec` at an address. Null is never.
pub fn absolute(clock: &Clock, is_wall: bool, address: u64) -> u64 {
    let shown = if is_wall { clock.wall() } else { UPTIME + clock.now };
    match span(address) {
        NEVER => NEVER,
        wanted => clock.now.saturating_add(wanted.saturating_sub(shown)),
    }
}

impl Process {
    pub fn clock_gettime(&mut self, clock: u64, to: u64) -> Answer {
        let shown = self.clock.read(is_wall(clock));
        let is_processor_time = matches!(clock as i32, ..0 | 2 | 3);
        put(to, to_timespec(if is_processor_time { self.clock.spent } else { shown }));
        Ok(0)
    }

    pub fn gettimeofday(&mut self, to: u64, zone: u64) -> Answer {
        put(to, to_timeval(self.clock.read(true)));
        put(zone, 0_u64);
        Ok(0)
    }

    pub fn time(&mut self, to: u64) -> Answer {
        let seconds = self.clock.read(true) / SECOND;
        put(to, seconds);
        Ok(seconds)
    }

    pub fn sleep(&mut self, clock: u64, is_absolute: bool, time: u64) -> Answer {
        /// Linux lets a sleep last this much longer.
        const SLACK: u64 = 50_000;
        let deadline = match is_absolute {
            true => absolute(&self.clock, is_wall(clock), time),
            false => self.clock.now.saturating_add(span(time)),
        };
        self.wait_until(deadline.saturating_add(SLACK), Ok(0))
    }
}

/// The process, for a reading through the vDSO. A thread that only reads the clock must give way to the others.
fn reader() -> &'static mut Process {
    process().clock.readings += 1;
    if process().clock.readings > READINGS_IN_A_ROW {
        vdso::trap(calls::SPIN);
    }
    process()
}

pub extern "C" fn quick_clock_gettime(clock: u64, to: u64) -> u64 {
    reader().clock_gettime(clock, to).unwrap_or(0)
}

pub extern "C" fn quick_gettimeofday(to: u64, zone: u64) -> u64 {
    reader().gettimeofday(to, zone).unwrap_or(0)
}

pub extern "C" fn quick_time(to: u64) -> u64 {
    reader().time(to).unwrap_or(0)
}
