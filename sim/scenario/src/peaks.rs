//! Times in which a producer has another rate.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::values::{Rate, Span};

/// A time with another rate, such as `{ "at": "60s", "for": "30s", "rate": "500/s" }`.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Peak {
    /// When it begins.
    pub at: Span,
    /// How long it lasts.
    #[serde(rename = "for")]
    pub lasts: Span,
    /// The rate of each process meanwhile. It may be a lower one.
    pub rate: Rate,
}

/// The time from a record at `now` to the next one. Of peaks that overlap, the last one counts. A long wait ends when the
/// rate changes.
pub fn interval_at(peaks: &[Peak], usual: Duration, now: Duration) -> Duration {
    let changes = peaks.iter().flat_map(|it| [it.at.0, it.at.0 + it.lasts.0]).filter(|at| *at > now);
    changes.fold(steady_interval(peaks, usual, now), |wait, at| wait.min(at - now))
}

/// Whether the rate is above the usual one at `now`.
pub fn is_in_peak(peaks: &[Peak], usual: Duration, now: Duration) -> bool {
    steady_interval(peaks, usual, now) < usual
}

fn steady_interval(peaks: &[Peak], usual: Duration, now: Duration) -> Duration {
    let during = peaks.iter().rfind(|it| (it.at.0..it.at.0 + it.lasts.0).contains(&now));
    during.map_or(usual, |it| it.rate.interval())
}

/// An interval during a `burst` with this factor, in whole microseconds.
pub fn paced(interval: Duration, factor: u32) -> Duration {
    if factor > 1 { Duration::from_micros(((interval / factor).as_micros() as u64).max(1)) } else { interval }
}
