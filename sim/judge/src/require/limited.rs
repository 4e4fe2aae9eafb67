//! Would a further delay break a required limit of latency?

use std::time::Duration;

use trial_scenario::values::Span;

use crate::totals::Waits;

/// An upper bound of what is added to the latencies of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Delay {
    /// How many records it can hit.
    pub records: usize,
    /// How long it can hold each of them.
    pub by: Duration,
}

impl Delay {
    pub(crate) const UNBOUNDED: Delay = Delay { records: usize::MAX, by: Duration::MAX };
}

/// The latencies of one producer or group, with the limits that a requirement sets for them.
pub(crate) struct LimitedLatencies {
    pub(crate) requirement: &'static str,
    /// The limits of p50, p99 and max.
    pub(crate) limits: [Option<Span>; 3],
    /// One for each record, in nanoseconds.
    pub(crate) latencies: Vec<u64>,
}

impl LimitedLatencies {
    /// Whether a limit that holds would break, if the delay hit the records that are closest to it.
    pub(crate) fn could_break(&self, delay: Delay) -> bool {
        let by = u64::try_from(delay.by.as_nanos()).unwrap_or(u64::MAX);
        let quantiles = self.limits.into_iter().zip(Waits::PERCENTILES);
        quantiles.filter_map(|(limit, percent)| Some((limit?.nanos(), percent))).any(|(limit, percent)| {
            let above = |bound: u64| self.latencies.iter().filter(|nanos| **nanos > bound).count();
            let allowed = self.latencies.len() - (self.latencies.len() * percent).div_ceil(100);
            let (late, at_risk) = (above(limit), above(limit.saturating_sub(by)));
            late <= allowed && at_risk.min(late.saturating_add(delay.records)) > allowed
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 200 records took 1 to 200 ms.
    fn could_break(limits: [Option<u64>; 3], records: usize, millis: u64) -> bool {
        let limited = LimitedLatencies {
            requirement: "lag",
            limits: limits.map(|limit| limit.map(|it| Span(Duration::from_millis(it)))),
            latencies: (1..=200).map(|it| it * 1_000_000).collect(),
        };
        limited.could_break(Delay { records, by: Duration::from_millis(millis) })
    }

    #[test]
    fn a_delay_must_be_long_enough_and_hit_enough_records() {
        assert!(could_break([None, None, Some(300)], 1, 101));
        assert!(!could_break([None, None, Some(300)], 200, 100));
        assert!(could_break([None, Some(300), None], 3, 1000));
        assert!(!could_break([None, Some(300), None], 2, 1000));
        assert!(could_break([Some(150), None, None], 51, 1000));
        assert!(!could_break([Some(150), None, None], 50, 1000));
    }

    #[test]
    fn a_broken_limit_stays_broken() {
        assert!(!could_break([None, None, Some(199)], 200, 1000));
    }
}
