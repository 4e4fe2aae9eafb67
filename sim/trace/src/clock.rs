//! The clocks of a simulated machine.
//!
//! A machine has two clocks. Timeouts are measured with the monotonic clock; records are stamped by the wall clock.
//! Both drift at the same rate, and only the wall clock can be set to a wrong time. The clocks belong to the machine,
//! so a process that restarts finds them unchanged.

use std::time::Duration;

use trial_model::time::{Instant, Now, Timestamp};

/// The wall-clock time at the beginning of a simulation: 2026-01-01 00:00 UTC.
pub const EPOCH: Timestamp = Timestamp(1_767_225_600_000);

const MILLION: u64 = 1_000_000;
/// Simulated time has whole microseconds.
const GRID: u64 = 1_000;

/// The clocks of one machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeClock {
    /// How far the wall clock is ahead of the monotonic clock, in nanoseconds.
    wall_offset: i128,
    /// How many microseconds the clocks gain in a second of simulated time.
    drift_ppm: i32,
    /// The simulated time of the last change of drift.
    since: Instant,
    /// What the monotonic clock showed at `since`.
    shown: Instant,
}

impl NodeClock {
    /// A machine whose wall clock is `offset_ms` milliseconds ahead (negative: behind) and whose clocks gain
    /// `drift_ppm` microseconds a second. A drift below -999,999 is raised to that value, so that time never stops.
    pub fn new(offset_ms: i64, drift_ppm: i32) -> NodeClock {
        NodeClock {
            wall_offset: (i128::from(EPOCH.0) + i128::from(offset_ms)) * 1_000_000,
            drift_ppm: drift_ppm.max(-999_999),
            since: Instant::ZERO,
            shown: Instant::ZERO,
        }
    }

    /// What both clocks show at the simulated time `global`, which must not lie before the last change of drift.
    #[inline]
    pub fn now(&self, global: Instant) -> Now {
        let monotonic = self.monotonic(global);
        let wall = i128::from(monotonic.0) + self.wall_offset;
        // This runs in every step. Most values fit into 64 bits, where a division is much faster.
        let wall = match i64::try_from(wall) {
            Ok(wall) => wall.div_euclid(1_000_000),
            Err(_) => i64::try_from(wall.div_euclid(1_000_000)).unwrap_or(i64::MAX),
        };
        Now { monotonic, wall: Timestamp(wall) }
    }

    /// The first microsecond of simulated time at which the monotonic clock shows `monotonic` or more. A later change
    /// of drift moves this time. If the clock already showed `monotonic` at the last change of drift, the result is
    /// the time of that change.
    #[inline]
    pub fn global_of(&self, monotonic: Instant) -> Instant {
        if monotonic == Instant::FOREVER {
            return Instant::FOREVER;
        }
        let shown = monotonic.0.saturating_sub(self.shown.0);
        let passed = if self.drift_ppm == 0 {
            shown
        } else {
            match shown.checked_mul(MILLION) {
                Some(product) => product.div_ceil(self.pace()),
                None => clamped((u128::from(shown) * u128::from(MILLION)).div_ceil(self.pace().into())),
            }
        };
        let global = self.since.0.saturating_add(passed);
        Instant(global.checked_next_multiple_of(GRID).unwrap_or(u64::MAX))
    }

    /// Moves the wall clock by `by_ms` milliseconds. The monotonic clock stays as it is.
    pub fn jump(&mut self, by_ms: i64) {
        self.wall_offset += i128::from(by_ms) * 1_000_000;
    }

    /// From `global` on, both clocks gain `drift_ppm` microseconds a second. Neither of them jumps.
    pub fn set_drift(&mut self, global: Instant, drift_ppm: i32) {
        self.shown = self.monotonic(global);
        self.since = global;
        self.drift_ppm = drift_ppm.max(-999_999);
    }

    /// How many microseconds a second the clocks gain now.
    pub fn drift_ppm(&self) -> i32 {
        self.drift_ppm
    }

    #[inline]
    fn monotonic(&self, global: Instant) -> Instant {
        let passed = global.0.saturating_sub(self.since.0);
        if self.drift_ppm == 0 {
            return Instant(self.shown.0.saturating_add(passed));
        }
        let shown = match passed.checked_mul(self.pace()) {
            Some(product) => product / MILLION,
            None => clamped(u128::from(passed) * u128::from(self.pace()) / u128::from(MILLION)),
        };
        self.shown + Duration::from_nanos(shown)
    }

    /// How many nanoseconds the clocks advance in a million nanoseconds of simulated time.
    fn pace(&self) -> u64 {
        MILLION.saturating_add_signed(i64::from(self.drift_ppm))
    }
}

fn clamped(nanos: u128) -> u64 {
    u64::try_from(nanos).unwrap_or(u64::MAX)
}

impl Default for NodeClock {
    /// Exact clocks.
    fn default() -> NodeClock {
        NodeClock::new(0, 0)
    }
}

#[cfg(test)]
mod tests {
    use trial_model::rng::Rng;

    use super::*;

    #[test]
    fn a_jump_moves_only_the_wall_clock() {
        let mut clock = NodeClock::new(250, 0);
        assert_eq!(clock.now(Instant(5_000_000)).wall, Timestamp(EPOCH.0 + 255));
        clock.jump(-3_600_000);
        let now = clock.now(Instant(5_000_000));
        assert_eq!(now.wall, Timestamp(EPOCH.0 + 255 - 3_600_000));
        assert_eq!(now.monotonic, Instant(5_000_000));
    }

    #[test]
    fn drift_affects_both_clocks_and_a_change_of_drift_makes_no_jump() {
        let mut clock = NodeClock::new(0, 100_000);
        let second = Instant(1_000_000_000);
        assert_eq!(clock.now(second).monotonic, Instant(1_100_000_000));
        assert_eq!(clock.now(second).wall, Timestamp(EPOCH.0 + 1_100));
        let before = clock.now(second);
        clock.set_drift(second, -500_000);
        assert_eq!(clock.now(second), before);
        assert_eq!(clock.now(Instant(3_000_000_000)).monotonic, Instant(2_100_000_000));
    }

    #[test]
    fn a_deadline_is_due_at_the_first_possible_microsecond() {
        let mut rng = Rng::named(1, "clock");
        for _ in 0..2_000 {
            let drift = rng.between(0, 400_000) as i32 - 200_000;
            let mut clock = NodeClock::new(0, drift);
            let changed = Instant(rng.below(1 << 40) / GRID * GRID);
            clock.set_drift(changed, rng.between(0, 400_000) as i32 - 200_000);
            let wanted = clock.now(changed).monotonic + Duration::from_nanos(1 + rng.below(1 << 40));
            let global = clock.global_of(wanted);
            assert_eq!(global.0 % GRID, 0);
            assert!(clock.now(global).monotonic >= wanted);
            assert!(clock.now(Instant(global.0 - GRID)).monotonic < wanted);
        }
    }

    #[test]
    fn a_deadline_that_never_comes_stays_so() {
        assert_eq!(NodeClock::new(0, 7).global_of(Instant::FOREVER), Instant::FOREVER);
    }

    #[test]
    fn the_slowest_clock_still_runs() {
        let clock = NodeClock::new(0, i32::MIN);
        assert_eq!(clock.now(Instant(1_000_000_000)).monotonic, Instant(1_000));
    }
}
