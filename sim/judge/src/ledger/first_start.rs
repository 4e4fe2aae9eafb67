//! Does the wait for a reader's first start count as end-to-end latency?
//!
//! A new group needs seconds until it reads, also in a healthy cluster. That is left out. If a start under a fault takes
//! longer than a normal one, the records wait from the beginning of that fault.

use std::time::Duration;

use trial_model::time::Instant;

use super::{Ledger, Reader, ReaderKind};

impl Ledger<'_> {
    /// From when on the latency of a reader's records counts.
    pub(super) fn latency_counts_from(&self, reader: &Reader) -> Instant {
        let Some(reads) = reader.since else { return Instant::ZERO };
        let started = reader.nodes.iter().filter_map(|node| {
            let work = self.scene.setup.client(*node).and_then(|it| it.work.as_ref());
            Some(work.map_or(Instant::ZERO, |it| it.from).max(*self.reading.started.get(node)?))
        });
        let started = started.min().unwrap_or(reads).max(self.up);
        let Some(&(fault, _)) = self.disturbances.iter().find(|it| it.1 > started && it.0 < reads) else {
            return reads;
        };
        // A program may need any time until it first connects.
        let wire = &self.scene.history.wire;
        let dialed = reader.nodes.iter().filter_map(|node| wire.nodes.get(node)?.first_dial).min();
        let joins = dialed.filter(|at| *at < fault).map_or(started, |at| at.max(started));
        if reads.since(joins) > self.normal_start(reader) { fault.max(started) } else { reads }
    }

    /// The longest that a reader needs from its first connection to its first position, without faults.
    fn normal_start(&self, reader: &Reader) -> Duration {
        let times = &self.scene.setup.patience.first_start;
        let group = reader.group.as_ref().and_then(|id| self.scene.cluster.groups.group(id));
        let assignment = match (reader.kind, group) {
            (ReaderKind::ShareGroup, _) => times.heartbeat,
            (_, None) => Duration::ZERO,
            (_, Some(group)) if group.is_modern() => times.heartbeat,
            (ReaderKind::BuiltIn, _) if reader.nodes.len() == 1 => times.rebalance_delay,
            // The coordinator waits once more if a second member has joined. A program can have several.
            _ => times.rebalance_delay * 2,
        };
        assignment + times.lookups
    }
}
