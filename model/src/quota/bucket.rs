//! The token bucket for partitions that clients create and delete (KIP-599).
//!
//! A change is allowed while the bucket is not in debt, however large it is. Times are milliseconds, and amounts are
//! millionths of a partition.

use super::{LONGEST_THROTTLE, QuotaWindows};

/// What clients may still change. A new bucket is full.
#[derive(Clone, Debug, Default)]
pub(crate) struct TokenBucket {
    /// The tokens in thousandths of an amount, and when they were counted.
    level: Option<(i128, u64)>,
}

impl TokenBucket {
    /// The tokens at `now`. The bucket holds what `per_second` gives in all windows.
    fn refill(&mut self, windows: QuotaWindows, now: u64, per_second: u64) -> &mut i128 {
        let of = |millis: u64| i128::from(per_second).saturating_mul(millis.into());
        let full = of(windows.of(windows.count));
        let (tokens, counted) = self.level.get_or_insert((full, now));
        *tokens = tokens.saturating_add(of(now.saturating_sub(*counted))).min(full);
        *counted = now;
        tokens
    }

    /// How long it takes until the bucket is out of debt. `None` if it has no debt.
    pub(crate) fn debt(&mut self, windows: QuotaWindows, now: u64, per_second: u64) -> Option<u64> {
        let (tokens, per_second) = (*self.refill(windows, now, per_second), u128::from(per_second.max(1)));
        (tokens < 0)
            .then(|| ((tokens.unsigned_abs() + per_second / 2) / per_second).min(LONGEST_THROTTLE) as u64)
    }

    /// Takes tokens out.
    pub(crate) fn take(&mut self, windows: QuotaWindows, now: u64, per_second: u64, amount: u64) {
        *self.refill(windows, now, per_second) -= i128::from(amount) * 1_000;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of KIP-599: five partitions a second, a hundred windows, and a request for 560 partitions.
    #[test]
    fn a_burst_above_the_bucket_is_paid_back_at_the_rate() {
        let (windows, rate) = (QuotaWindows::new(100, 1), 5_000_000);
        let mut bucket = TokenBucket::default();
        assert_eq!(bucket.debt(windows, 7, rate), None);
        bucket.take(windows, 7, rate, 560_000_000);
        assert_eq!(bucket.debt(windows, 7, rate), Some(12_000));
        assert_eq!(bucket.debt(windows, 10_007, rate), Some(2_000));
        assert_eq!(bucket.debt(windows, 12_007, rate), None);
        bucket.take(windows, 900_000, rate, 505_000_000);
        assert_eq!(bucket.debt(windows, 900_000, rate), Some(1_000), "a full bucket takes no more");
    }
}
