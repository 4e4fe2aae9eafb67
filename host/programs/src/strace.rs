//! System calls as text.

use std::fmt;

use trial_loader::abi::{errno::ERRORS, nr};

/// A system call that has ended, or begins to block.
#[derive(Clone, Debug)]
pub struct TracedCall {
    /// Nanoseconds on the machine's monotonic clock.
    pub now: u64,
    /// The process id.
    pub process: i32,
    /// The thread id.
    pub thread: i32,
    /// The number of the call.
    pub number: u64,
    /// Its six registers.
    pub arguments: Vec<u64>,
    /// Its first path, or empty.
    pub path: String,
    /// Its result, a negated `errno`, or `i64::MIN` if it blocks.
    pub result: i64,
}

/// The name of a system call, or its number if Linux has none for it.
pub fn call_name(number: u64) -> String {
    nr::name_of(number).map_or_else(|| number.to_string(), str::to_owned)
}

impl fmt::Display for TracedCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let TracedCall { now, process, thread, number, arguments, path, result } = self;
        let (seconds, nanos) = (now / 1_000_000_000, now % 1_000_000_000);
        write!(f, "{seconds}.{nanos:09} {process}/{thread} {} {arguments:x?}", call_name(*number))?;
        if !path.is_empty() {
            write!(f, " {path:?}")?;
        }
        match ERRORS.iter().find(|it| -i64::from(it.0) == *result) {
            Some((_, error)) => write!(f, " = {error}"),
            None if *result == i64::MIN => write!(f, " blocks"),
            None => write!(f, " = {result}"),
        }
    }
}
