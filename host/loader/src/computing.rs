//! How far the CPU time of a process that does not wait is ahead of the simulated time. `computes` limits that.
//!
//! An endless loop also ends its turns, if it reads a clock or collects garbage. But a loop that only waits for the clock is
//! faster than real time, and so never gets ahead.
//!
//! The time is measured, not counted in ticks. Linux charges a timer of CPU time only if its own tick finds the process running.
//! On a busy machine, a process with short turns misses most of these.

/// All times are in nanoseconds. The default is a process that has just waited.
#[derive(Default)]
pub struct Computing {
    /// The simulated time of the last tick.
    last_tick: Option<u64>,
    ahead: u64,
}

impl Computing {
    /// Takes a tick at the simulated time `now`, with the CPU time since the tick before. Returns how far the process is ahead.
    pub fn tick(&mut self, cpu_time: u64, now: u64) -> u64 {
        // The CPU time of the first tick may be from before the wait.
        if let Some(before) = self.last_tick.replace(now) {
            self.ahead = (self.ahead + cpu_time).saturating_sub(now.saturating_sub(before));
        }
        self.ahead
    }
}

#[cfg(test)]
mod tests {
    use super::Computing;

    /// The result of 1,200 units of CPU time, after a first tick.
    fn ahead(ticks: u64, simulated: u64) -> u64 {
        let mut computing = Computing::default();
        (0..=ticks).fold(0, |_, nth| computing.tick(1_200 / ticks, 500 + nth * simulated / ticks))
    }

    #[test]
    fn missed_ticks_change_nothing() {
        for ticks in [1, 3, 100] {
            assert_eq!([0, 300, 2_400].map(|simulated| ahead(ticks, simulated)), [1_200, 900, 0], "{ticks}");
        }
    }

    #[test]
    fn fast_times_give_no_credit() {
        let mut computing = Computing::default();
        assert_eq!([(10, 0), (10, 900), (10, 900)].map(|(cpu, now)| computing.tick(cpu, now)), [0, 0, 10]);
    }
}
