//! Which quota held back which client, and for how long.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use trial_model::{event::Event, protocol::quotas::QuotaKind, time::Instant, units::NodeId};

use crate::scene::Scene;

/// A client that was above a quota.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ThrottleTotal {
    /// The client's process.
    pub client: String,
    /// The quota: `producer_byte_rate=50000`.
    pub quota: String,
    /// The clients whose use counts together: `user alice`.
    pub shared_by: String,
    /// How often a broker has throttled it.
    pub times: u64,
    /// For how long at least one of its connections was muted, in nanoseconds.
    pub total: u64,
    /// The longest throttle time, in nanoseconds.
    pub longest: u64,
}

/// The totals of each client and quota, with the end of the last throttle time.
#[derive(Debug, Default)]
pub(super) struct Throttles(BTreeMap<(NodeId, QuotaKind, u64, String), (ThrottleTotal, Instant)>);

impl Throttles {
    pub(super) fn event(&mut self, at: Instant, event: &Event) {
        let Event::ClientThrottled { of, time } = event else { return };
        let (total, until) = self.0.entry((of.client, of.quota, of.limit, of.shared_by.clone())).or_default();
        let ends = at + *time;
        total.times += 1;
        total.total += ends.0.saturating_sub(at.max(*until).0);
        total.longest = total.longest.max(ends.0 - at.0);
        *until = ends.max(*until);
    }

    /// The totals, the longest first.
    pub(super) fn totals(&self, scene: Scene<'_>) -> Vec<ThrottleTotal> {
        let totals = self.0.iter().map(|((client, quota, limit, shared_by), (total, _))| ThrottleTotal {
            client: scene.setup.client(*client).map_or_else(|| client.to_string(), |it| it.name.clone()),
            quota: quota.with(*limit),
            shared_by: shared_by.clone(),
            ..total.clone()
        });
        let mut totals: Vec<ThrottleTotal> = totals.collect();
        totals.sort_by_key(|it| std::cmp::Reverse(it.total));
        totals
    }
}
