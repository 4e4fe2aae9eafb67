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

    /// The requests of `ioctl` about the two network interfaces.
    pub fn describe_interfaces(&self, request: u64, at: u64) -> Answer {
        const LIST: u64 = 0x8912;
        const FLAGS: u64 = 0x8913;
        const ADDRESS: u64 = 0x8915;
        const MASK: u64 = 0x891b;
        const MTU: u64 = 0x8921;
        const HARDWARE_ADDRESS: u64 = 0x8927;
        const INDEX: u64 = 0x8933;
        /// The size of `struct ifreq`, and where its value begins.
        const ENTRY: u64 = 40;
        const VALUE: u64 = 16;
        let all: [(&[u8], u32, u16); 2] = [(b"lo", 0x7f00_0001, 0x49), (b"eth0", self.setup.address, 0x41)];
        let address = |host: u32| [2, host.to_be(), 0, 0];
        if request == LIST {
            let (room, list) = (u64::from(get::<u32>(at)), get::<u64>(at + 8));
            let count = if list == 0 { 2 } else { (room / ENTRY).min(2) };
            for (nth, (name, host, _)) in (0..count).zip(all).filter(|_| list != 0) {
                put(list + nth * ENTRY, [0_u8; ENTRY as usize]);
                copy_out(name, list + nth * ENTRY, VALUE);
                put(list + nth * ENTRY + VALUE, address(host));
            }
            put(at, (count * ENTRY) as u32);
            return Ok(0);
        }
        let name = text(at)?;
        let (index, (_, host, flags)) = (1_u32..).zip(all).find(|(_, it)| it.0 == name).ok_or(ENODEV)?;
        match request {
            FLAGS => put(at + VALUE, flags),
            ADDRESS => put(at + VALUE, address(host)),
            MASK => put(at + VALUE, address(0xff00_0000)),
            MTU => put(at + VALUE, 1500_u32),
            HARDWARE_ADDRESS => put(at + VALUE, [0x0002_0001, host.to_be()]),
            INDEX => put(at + VALUE, index),
            _ => return Err(EINVAL),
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
