//! Calls of the real kernel, their results, and the program's memory.
//!
//! Addresses come from the program, and the loader follows them as a kernel does. A bad one ends the process with SIGSEGV.

use alloc::vec::Vec;

use super::x86_64::{Stat, system_call};

/// Why a system call has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    /// It fails with this error.
    Error(i32),
    /// The thread waits. The call is attempted again when something has changed.
    Waits,
}

/// The result of a system call.
pub type Answer = Result<u64, Stop>;

macro_rules! errors {
    ($($name:ident $number:literal)*) => { $(pub const $name: Stop = Stop::Error($number);)* };
}
errors! {
    EPERM 1 ENOENT 2 ESRCH 3 E2BIG 7 ENOEXEC 8 EBADF 9 EAGAIN 11 ENOMEM 12 EACCES 13 EFAULT 14 EEXIST 17
    ENODEV 19 EINVAL 22 ENOTTY 25 EPIPE 32 ERANGE 34 ENOSYS 38 ELOOP 40 ENOPROTOOPT 92 EPROTONOSUPPORT 93
    EOPNOTSUPP 95 EAFNOSUPPORT 97 ECONNRESET 104 ENOTCONN 107 ETIMEDOUT 110 ECONNREFUSED 111 EALREADY 114
    EINPROGRESS 115
}

/// Reads a result in the kernel's form: an error is a small negative number.
pub fn answer(result: i64) -> Answer {
    if (-4095..0).contains(&result) { Err(Stop::Error(-result as i32)) } else { Ok(result as u64) }
}

/// Makes a system call of the real kernel with the first of `arguments`.
pub fn pass(number: u64, arguments: &[u64]) -> Answer {
    answer(system_call(number, core::array::from_fn(|nth| arguments.get(nth).copied().unwrap_or(0))))
}

/// Makes a system call of the real kernel, by its name.
macro_rules! real {
    ($name:ident $(, $argument:expr)*) => {
        $crate::program::kernel::pass($crate::program::x86_64::nr::$name, &[$($argument as u64),*])
    };
}
pub(super) use real;

pub fn get<T: Copy>(address: u64) -> T {
    // SAFETY: see the first lines of this file. All types that are read have no invalid values.
    unsafe { (address as *const T).read_unaligned() }
}

/// The value at an address that may be null.
pub fn optional<T: Copy>(address: u64) -> Option<T> {
    (address != 0).then(|| get(address))
}

/// Writes a value, unless the address is null.
pub fn put<T>(address: u64, value: T) {
    if address != 0 {
        // SAFETY: see the first lines of this file.
        unsafe { (address as *mut T).write_unaligned(value) }
    }
}

pub fn bytes(address: u64, length: u64) -> &'static [u8] {
    bytes_mut(address, length)
}

pub fn bytes_mut(address: u64, length: u64) -> &'static mut [u8] {
    if length == 0 {
        return &mut [];
    }
    // SAFETY: see the first lines of this file. The program does not run while the loader has the bytes.
    unsafe { core::slice::from_raw_parts_mut(address as *mut u8, length as usize) }
}

/// A C string of the program, without its zero.
pub fn text(address: u64) -> Result<&'static [u8], Stop> {
    if address == 0 {
        return Err(EFAULT);
    }
    Ok(bytes(address, (0..).find(|at| get::<u8>(address + at) == 0).unwrap_or(0)))
}

/// Copies as much of `from` as fits. Returns how much that is.
pub fn copy_out(from: &[u8], to: u64, room: u64) -> u64 {
    let length = room.min(from.len() as u64);
    bytes_mut(to, length).copy_from_slice(&from[..length as usize]);
    length
}

/// A C string for the real kernel.
pub fn with_zero(text: &[u8]) -> Vec<u8> {
    [text, &[0]].concat()
}

pub const TYPE_BITS: u32 = 0o170000;
pub const TYPE_PIPE: u32 = 0o010000;
pub const TYPE_DIRECTORY: u32 = 0o040000;
pub const TYPE_FILE: u32 = 0o100000;
pub const TYPE_SOCKET: u32 = 0o140000;

pub fn status(descriptor: i32) -> Result<Stat, Stop> {
    let mut it = Stat::default();
    real!(fstat, descriptor, &raw mut it).map(|_| it)
}

pub const READABLE: u16 = 1;
pub const WRITABLE: u16 = 4;
pub const HUNG_UP: u16 = 16;

/// `struct pollfd`.
#[repr(C)]
struct Polled(i32, u16, u16);

/// Which of `events`, or which troubles, a descriptor has now.
pub fn events_of(descriptor: i32, events: u16) -> u16 {
    let (mut polled, no_time) = (Polled(descriptor, events, 0), [0_u64; 2]);
    let _ = real!(ppoll, &raw mut polled, 1, &raw const no_time, 0);
    polled.2
}
