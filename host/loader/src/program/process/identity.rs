//! What the program learns of its machine: one processor, 4 GiB, and the same user and limits everywhere.

use crate::line::{STACK, USER};
use crate::program::{
    Process,
    clocks::{SECOND, to_timeval},
    descriptors::LINE,
    kernel::{Answer, EINVAL, ENODEV, bytes_mut, copy_out, get, put, real, text},
    x86_64,
};

const LIMIT_OF_DATA: u64 = 2;
const LIMIT_OF_STACK: u64 = 3;
const LIMIT_OF_CORE: u64 = 4;
const LIMIT_OF_FILES: u64 = 7;
const LIMIT_OF_ADDRESSES: u64 = 9;

fn set_real_limit(resource: u64, wanted: u64) {
    let mut limit = [0_u64; 2];
    let _ = real!(prlimit64, 0, resource, 0, &raw mut limit);
    limit[0] = wanted.min(limit[1]);
    let _ = real!(prlimit64, 0, resource, &raw const limit, 0);
}

/// Makes the line the highest descriptor that there can be.
pub fn allow_descriptors() {
    set_real_limit(LIMIT_OF_FILES, LINE as u64 + 1);
}

/// The simulator's own limits and settings must not reach the program.
pub fn lift_real_limits() {
    set_real_limit(LIMIT_OF_DATA, u64::MAX);
    set_real_limit(LIMIT_OF_ADDRESSES, u64::MAX);
    set_real_limit(LIMIT_OF_CORE, 0);
    let _ = real!(umask, 0o022);
    // Ctrl-C in a terminal is for the simulator.
    let _ = real!(setsid);
}

/// `getrlimit`. A program may set limits, but they stay as they are.
pub fn limit(resource: u64, to: u64) -> Answer {
    let limit = match resource {
        LIMIT_OF_STACK => STACK.1 - STACK.0,
        LIMIT_OF_CORE => 0,
        LIMIT_OF_FILES => LINE as u64,
        _ => u64::MAX,
    };
    put(to, [limit; 2]);
    Ok(0)
}

pub fn affinity(size: u64, to: u64) -> Answer {
    let set = bytes_mut(to, size);
    set.fill(0);
    *set.first_mut().ok_or(EINVAL)? = 1;
    Ok(size.min(8))
}

/// `getresuid` and `getresgid`.
pub fn three_ids(places: [u64; 3]) -> Answer {
    places.into_iter().for_each(|place| put(place, USER));
    Ok(0)
}

pub extern "C" fn processor(processor: u64, node: u64) -> u64 {
    put(processor, 0_u32);
    put(node, 0_u32);
    0
}

/// `prctl`. Nothing that it sets has an effect.
pub fn control(request: u64, to: u64) -> Answer {
    const GET_NAME: u64 = 16;
    const GET_AUXILIARY_VECTOR: u64 = 0x4155_5856;
    match request {
        GET_NAME => put(to, *b"program\0"),
        GET_AUXILIARY_VECTOR => return Err(EINVAL),
        _ => {}
    }
    Ok(0)
}

impl Process {
    pub fn uname(&self, to: u64) -> Answer {
        const FIELD: u64 = 65;
        bytes_mut(to, 6 * FIELD).fill(0);
        let fields: [&[u8]; 5] = [b"Linux", &self.setup.host_name, b"5.15.0", b"#1 SMP", x86_64::NAME];
        for (nth, field) in (0..).zip(fields) {
            copy_out(field, to + nth * FIELD, FIELD - 1);
        }
        Ok(0)
    }

    pub fn sysinfo(&mut self, to: u64) -> Answer {
        let mut info = [0_u64; 14];
        (info[0], info[4], info[5], info[10], info[13]) =
            (self.clock.read(false) / SECOND, 4 << 30, 2 << 30, 1, 1);
        put(to, info);
        Ok(0)
    }

    pub fn getrusage(&self, to: u64) -> Answer {
        put(to, [0_u64; 18]);
        put(to, to_timeval(self.clock.spent));
        Ok(0)
    }

    pub fn times(&mut self, to: u64) -> Answer {
        const TICK: u64 = SECOND / 100;
        put(to, [self.clock.spent / TICK, 0, 0, 0]);
        Ok(self.clock.read(false) / TICK)
    }
}
