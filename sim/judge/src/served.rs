//! How the requests of each `http_client` were served.

use std::fmt;

use serde::{Deserialize, Serialize};
use trial_scenario::words::grouped;

/// Numbers of HTTP requests, by their results.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RequestCounts {
    /// 2xx, or 303 See Other.
    pub accepted: u64,
    /// 4xx except timeouts, or a redirect that asks for the same request again.
    pub rejected: u64,
    /// Any other status, no response, or no connection.
    pub failed: u64,
}

/// The requests of one `http_client`. Times are nanoseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RequestTotals {
    /// The client's name.
    pub client: String,
    /// All requests that it has sent.
    #[serde(flatten)]
    pub counts: RequestCounts,
    /// Those of them that it sent after the faults, to see whether the service recovers.
    pub after_faults: RequestCounts,
    /// The requests that were due, but still waited for earlier ones when the load ended.
    pub unsent: u64,
    /// The rejections of the chaos phase in an unusually long series that a fault has started. They count as not served.
    pub rejected_in_outages: u64,
    /// The slowest recovery. `None` if no request failed after a fault had ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slowest_recovery: Option<RecoveryTime>,
    /// Why the run does not show whether the service recovers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recovery_not_judged: Option<String>,
}

/// For how long requests failed after the faults had ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryTime {
    /// When the last active fault ended.
    pub healed: u64,
    /// How long after that requests failed.
    pub took: u64,
}

impl RequestCounts {
    /// The number of all.
    pub fn sent(self) -> u64 {
        self.accepted + self.rejected + self.failed
    }

    /// Whether there is no request.
    pub fn is_empty(&self) -> bool {
        self.sent() == 0
    }

    /// The counts of all these clients.
    pub fn of_all(clients: &[RequestTotals]) -> RequestCounts {
        clients.iter().fold(RequestCounts::default(), |sum, it| sum.plus(it.counts))
    }

    /// The sum of both.
    #[must_use]
    pub fn plus(self, other: RequestCounts) -> RequestCounts {
        RequestCounts {
            accepted: self.accepted.saturating_add(other.accepted),
            rejected: self.rejected.saturating_add(other.rejected),
            failed: self.failed.saturating_add(other.failed),
        }
    }

    /// The counts as properties of a JUnit suite. None without requests.
    pub fn properties(self) -> impl Iterator<Item = (&'static str, String)> {
        let all = [
            ("requests.accepted", self.accepted),
            ("requests.rejected", self.rejected),
            ("requests.failed", self.failed),
        ];
        all.into_iter().filter(move |_| !self.is_empty()).map(|(name, count)| (name, count.to_string()))
    }
}

impl fmt::Display for RequestCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [accepted, rejected, failed] = [self.accepted, self.rejected, self.failed].map(grouped);
        let plural = if self.accepted == 1 { "" } else { "s" };
        write!(f, "{accepted} request{plural} accepted, {rejected} rejected, {failed} failed")
    }
}

impl RequestTotals {
    /// The requests that were due in the chaos phase.
    pub fn due(&self) -> u64 {
        (self.counts.sent() + self.unsent).saturating_sub(self.after_faults.sent())
    }

    /// How many of those failed, were rejected in an outage, or were never sent.
    pub fn unserved(&self) -> u64 {
        (self.counts.failed + self.rejected_in_outages + self.unsent).saturating_sub(self.after_faults.failed)
    }

    /// The share of those that were served, rounded down: `99.5%`.
    pub fn availability(&self) -> String {
        let tenths = self.due().saturating_sub(self.unserved()) * 1_000 / self.due().max(1);
        percent(tenths, 1_000)
    }
}

/// A share, rounded down to a thousandth of a percent.
pub(crate) fn percent(part: u64, whole: u64) -> String {
    let thousandths = u128::from(part) * 100_000 / u128::from(whole.max(1));
    let digits = format!("{}.{:03}", thousandths / 1_000, thousandths % 1_000);
    format!("{}%", digits.trim_end_matches('0').trim_end_matches('.'))
}
