//! Calls of the real kernel, their results, and the program's memory.
//!
//! Addresses come from the program, and the loader follows them as a kernel does. A bad one ends the process with SIGSEGV.

use alloc::vec::Vec;

use super::{
    user::Pod,
    x86_64::{Stat, system_call},
};

pub use crate::abi::errno::*;

/// The result of a system call.
pub type Answer = Result<u64, Stop>;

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

/// An argument of a real system call: a number, the program's memory, or a borrowed value of the loader.
pub trait Argument {
    fn register(self) -> u64;
}

macro_rules! number_arguments {
    ($($type:ty),*) => {$(
        impl Argument for $type {
            fn register(self) -> u64 {
                self as u64
            }
        }
    )*};
}
number_arguments!(u16, i32, u32, i64, u64, usize);

impl<T: Pod> Argument for &T {
    fn register(self) -> u64 {
        core::ptr::from_ref(self).expose_provenance() as u64
    }
}

impl<T: Pod> Argument for &[T] {
    fn register(self) -> u64 {
        self.as_ptr().expose_provenance() as u64
    }
}

impl Argument for &core::ffi::CStr {
    fn register(self) -> u64 {
        self.to_bytes_with_nul().register()
    }
}

impl<T: Pod> Argument for &mut T {
    fn register(self) -> u64 {
        core::ptr::from_mut(self).expose_provenance() as u64
    }
}

impl<T: Pod> Argument for &mut [T] {
    fn register(self) -> u64 {
        self.as_mut_ptr().expose_provenance() as u64
    }
}

/// Makes a system call of the real kernel, by its name. Each pointer is a reference or a `UserPtr`, never a number.
macro_rules! syscall {
    ($name:ident $(, $argument:expr)*) => {
        $crate::program::kernel::pass($crate::abi::nr::$name, &[$($crate::program::kernel::Argument::register($argument)),*])
    };
}
pub(super) use syscall;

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
