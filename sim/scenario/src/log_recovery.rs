//! The data that brokers have beside the simulated records, and how fast they recover it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::broker::StatedData;

use super::values::{Bandwidth, Size, Span};

/// How long brokers take to load and close their logs. The records of this data are not simulated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LogRecovery {
    /// What each broker reads again after an unclean shutdown, such as `"20GB"`: all segments from the recovery points on, so at
    /// least the active segment of every partition.
    pub data: Size,
    /// The speed of each of the `num.recovery.threads.per.data.dir`. Default: `"50MB/s"`.
    #[serde(default = "thread_rate")]
    pub thread_rate: Bandwidth,
    /// The read throughput of each log directory. Default: `"250MB/s"`.
    #[serde(default = "disk_rate")]
    pub disk_rate: Bandwidth,
    /// How long a start takes after a clean shutdown. A recovery comes on top. Default: `"0s"`.
    #[serde(default)]
    pub clean_start: Span,
    /// How long a broker flushes and closes its logs, after it has handed over its leaderships. Default: `"0s"`.
    #[serde(default)]
    pub clean_shutdown: Span,
}

/// An amount of data for readers: `12 GB`, `1.5 GB`, `20 MB`.
pub fn amount(bytes: u64) -> String {
    match (bytes.saturating_add(50_000_000) / 100_000_000, bytes) {
        (_, ..1_000_000) => Size(bytes).to_string(),
        (_, ..1_000_000_000) => format!("{} MB", bytes / 1_000_000),
        (tenths, _) if tenths.is_multiple_of(10) => format!("{} GB", tenths / 10),
        (tenths, _) => format!("{}.{} GB", tenths / 10, tenths % 10),
    }
}

fn thread_rate() -> Bandwidth {
    Bandwidth(50_000_000)
}

fn disk_rate() -> Bandwidth {
    Bandwidth(250_000_000)
}

impl LogRecovery {
    pub fn in_model(self) -> StatedData {
        StatedData {
            bytes: self.data.0,
            thread_rate: self.thread_rate.0,
            disk_rate: self.disk_rate.0,
            clean_start: self.clean_start.0,
            clean_shutdown: self.clean_shutdown.0,
        }
    }
}
