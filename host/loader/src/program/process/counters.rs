//! The real eventfd behind a signalfd, a timerfd or a pidfd. It makes the descriptor readable.

use super::ensure;
use crate::{
    abi::{
        errno::*,
        files::{O_CLOEXEC, O_NONBLOCK},
        process::POLLIN,
    },
    program::{
        io::descriptors::status_flags,
        kernel::{Answer, events_of, syscall},
    },
};

pub fn create(flags: u64) -> Answer {
    ensure(flags & !(O_CLOEXEC | O_NONBLOCK) == 0, EINVAL)?;
    syscall!(eventfd2, 0, flags)
}

pub fn add(descriptor: i32, count: u64) {
    let _ = syscall!(write, descriptor, &count, size_of::<u64>());
}

pub fn clear(descriptor: i32) {
    if events_of(descriptor, POLLIN) & POLLIN != 0 {
        let _ = syscall!(read, descriptor, &mut 0_u64, size_of::<u64>());
    }
}

pub fn is_blocking(descriptor: i32) -> Result<bool, Stop> {
    Ok(status_flags(descriptor)? & O_NONBLOCK == 0)
}
