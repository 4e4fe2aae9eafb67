//! The rate at which clients use a broker, and the throttle time that brings it back to a limit.
//!
//! Kafka: `Rate`, `SampledStat` and `QuotaUtils`. Times are milliseconds.

use alloc::vec::Vec;

use super::{LONGEST_THROTTLE, QuotaWindows};

/// The use within one window.
#[derive(Clone, Copy, Debug)]
struct Sample {
    began: u64,
    last_use: u64,
    sum: u64,
}

impl Sample {
    fn empty(now: u64) -> Sample {
        Sample { began: now, last_use: now, sum: 0 }
    }
}

/// The use in the last windows.
#[derive(Clone, Debug, Default)]
pub(crate) struct Rate {
    /// A ring of one sample more than there are windows, since the oldest one has partly expired.
    samples: Vec<Sample>,
    current: usize,
}

impl Rate {
    /// Adds use. A window begins with the first use after the end of the last one.
    pub(crate) fn add(&mut self, windows: QuotaWindows, now: u64, amount: u64) {
        if self.samples.is_empty() {
            self.samples.push(Sample::empty(now));
        } else if now.saturating_sub(self.samples[self.current].began) >= windows.millis {
            self.current = if self.current as u64 == windows.count { 0 } else { self.current + 1 };
            match self.samples.get_mut(self.current) {
                Some(oldest) => *oldest = Sample::empty(now),
                None => self.samples.push(Sample::empty(now)),
            }
        }
        let sample = &mut self.samples[self.current];
        (sample.last_use, sample.sum) = (now, sample.sum.saturating_add(amount));
    }

    /// Takes back use that was just added.
    pub(crate) fn take_back(&mut self, amount: u64) {
        if let Some(sample) = self.samples.get_mut(self.current) {
            sample.sum = sample.sum.saturating_sub(amount);
        }
    }

    /// How long clients must pause so that their rate falls to `per_second`. Zero if it is not above.
    ///
    /// The rate is taken over at least all windows but one. So a new client may use that much at once.
    pub(crate) fn throttle_time(&mut self, windows: QuotaWindows, now: u64, per_second: u128) -> u64 {
        for sample in &mut self.samples {
            if now.saturating_sub(sample.last_use) >= windows.of(windows.count) {
                *sample = Sample::empty(now);
            }
        }
        let elapsed = self.samples.iter().map(|it| now.saturating_sub(it.began)).max().unwrap_or(0);
        let lacking = (windows.count - 1).saturating_sub(elapsed / windows.millis);
        let measured = elapsed.saturating_add(windows.of(lacking)).max(1);
        let used: u128 = self.samples.iter().map(|it| u128::from(it.sum)).sum();
        let per_second = per_second.max(1);
        let needed = (used * 1_000 + per_second / 2) / per_second;
        needed.saturating_sub(measured.into()).min(LONGEST_THROTTLE) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const USUAL: QuotaWindows = QuotaWindows::DEFAULT;

    #[test]
    fn a_new_client_may_use_ten_seconds_of_its_quota_at_once() {
        let mut rate = Rate::default();
        rate.add(USUAL, 5_000, 10_000);
        assert_eq!(rate.throttle_time(USUAL, 5_000, 1_000), 0);
        rate.add(USUAL, 5_200, 2_500);
        assert_eq!(rate.throttle_time(USUAL, 5_200, 1_000), 2_300);
        rate.take_back(2_500);
        assert_eq!(rate.throttle_time(USUAL, 5_200, 1_000), 0);
    }

    #[test]
    fn use_expires_with_its_window() {
        let mut rate = Rate::default();
        rate.add(USUAL, 0, 50_000);
        assert_eq!(rate.throttle_time(USUAL, 10_999, 1_000), 39_001);
        assert_eq!(rate.throttle_time(USUAL, 11_000, 1_000), 0);
    }

    #[test]
    fn a_client_that_waits_as_told_gets_its_quota() {
        let (mut rate, mut now, mut sent) = (Rate::default(), 0, 0);
        while now < 600_000 {
            rate.add(USUAL, now, 100);
            sent += 100;
            now += rate.throttle_time(USUAL, now, 1_000).max(1);
        }
        assert!((570_000..660_000).contains(&sent), "{sent} bytes in 600 s");
    }
}
