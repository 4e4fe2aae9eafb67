//! The counter that `rdtsc` or `cntvct_el0` reads.

use super::{Process, Random};

/// Less than the fastest reading of a clock takes, so the counter always rises.
const JITTER: u64 = 64;

impl Process {
    /// The monotonic clock, with a jitter that depends only on the time. Jitter entropy, with which AWS-LC seeds its random
    /// numbers, rejects a counter whose steps are equal, and the program aborts.
    pub fn read_cycle_counter(&mut self) -> u64 {
        let now = self.read_clock(false);
        now + Random(now).next() % JITTER
    }
}
