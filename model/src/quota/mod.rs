//! Quotas: which limit applies to a client, and how long a client above it must wait.
//!
//! | file, in reading order | job |
//! |---|---|
//! | `table.rs` | the quotas in the metadata, and their order of precedence |
//! | `rate.rs` | how a broker measures bytes and thread time (KIP-13, KIP-124) |
//! | `bucket.rs` | how the controller measures changes of partitions (KIP-599) |
//!
//! `broker/throttling.rs` applies the first two to requests, `controller/quotas.rs` the third.

mod table;
mod rate;
mod bucket;

use alloc::vec::Vec;

pub use self::table::{AppliedQuota, QuotaTable};
pub(crate) use self::{bucket::TokenBucket, rate::Rate};
use crate::{
    flat::FlatMap,
    protocol::quotas::{QuotaEntity, QuotaLimits, Requester},
    time::Instant,
    units::NodeId,
};

/// The longest throttle time in milliseconds. The field on the wire has 31 bits.
const LONGEST_THROTTLE: u128 = i32::MAX as u128;

/// After how many milliseconds without use a measurement is dropped. Kafka: an hour.
const FORGOTTEN_AFTER: u64 = 3_600_000;

/// The time over which use is measured: `quota.window.num` and `quota.window.size.seconds`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuotaWindows {
    /// The number of windows.
    pub count: u64,
    /// The length of each in milliseconds.
    pub millis: u64,
}

impl QuotaWindows {
    /// Kafka's default.
    pub const DEFAULT: QuotaWindows = QuotaWindows { count: 11, millis: 1_000 };

    /// `count` windows of so many seconds.
    pub fn new(count: u32, seconds: u32) -> QuotaWindows {
        QuotaWindows { count: count.max(1).into(), millis: u64::from(seconds.max(1)) * 1_000 }
    }

    /// The length of so many windows in milliseconds.
    pub fn of(self, windows: u64) -> u64 {
        self.millis.saturating_mul(windows)
    }
}

/// What a simulated cluster knows about quotas from its start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QuotaSetup {
    /// The quotas that the first active controller writes.
    pub quotas: Vec<(QuotaEntity, QuotaLimits)>,
    /// The user and the client ids of each client. They stand for authentication and for the headers of requests. Quotas
    /// do not apply to other nodes.
    pub clients: FlatMap<NodeId, ClientNames>,
}

/// The names of a process at the brokers. A processor has two clients, which may have different client ids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientNames {
    /// For records and transactions that it writes.
    pub producing: Requester,
    /// For all other requests.
    pub otherwise: Requester,
}

/// Quotas are measured in whole milliseconds, as in Kafka.
pub(crate) fn millis(at: Instant) -> u64 {
    at.0 / 1_000_000
}

/// One measurement for each key. Those that were not used for a long time are dropped.
#[derive(Clone, Debug)]
pub(crate) struct Measurements<K, M>(FlatMap<K, (u64, M)>);

impl<K, M> Default for Measurements<K, M> {
    fn default() -> Self {
        Measurements(FlatMap::default())
    }
}

impl<K: Ord, M: Default> Measurements<K, M> {
    /// The measurement of `key`, which is used at `now`.
    pub(crate) fn of(&mut self, key: K, now: u64) -> &mut M {
        if !self.0.contains_key(&key) {
            self.0.retain(|_, (used, _)| now.saturating_sub(*used) < FORGOTTEN_AFTER);
        }
        let (used, measurement) = self.0.entry(key).or_default();
        *used = now;
        measurement
    }
}
