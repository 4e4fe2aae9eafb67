//! The only voter commits records before their flush has ended.
//!
//! Kafka 4.3.1 does so with every record (`KafkaRaftClient.flushLeaderLog`), so a power loss can take committed metadata.
//! This member first gives the flush the time that a healthy disk needs. With more voters the order does not matter: the
//! leader handles no fetch during its flush.

use core::time::Duration;

use super::{Inbound, Quorum, QuorumContext};
use crate::{
    protocol::Request,
    time::{Instant, Now},
};

/// The only voter waits this long for a flush, counted from the append.
pub const FLUSH_WAIT: Duration = Duration::from_millis(50);

impl Quorum {
    /// Flushes the records that this leader has appended.
    pub(super) fn flush_as_leader(&mut self, now: Now, cx: &mut QuorumContext<'_>) {
        self.flush(cx);
        let is_early = self.commits_early && self.is_only_voter();
        self.commit_at = is_early.then(|| now.monotonic + FLUSH_WAIT);
    }

    /// When the records are committed, unless their flush ends before. They must be written.
    pub(super) fn early_commit_deadline(&self) -> Option<Instant> {
        self.commit_at.filter(|_| self.is_leader() && self.flushing == Some(self.log.written()))
    }

    /// Commits the whole log if that deadline has passed.
    pub(super) fn maybe_commit_early(&mut self, now: Now, cx: &mut QuorumContext<'_>) {
        if self.early_commit_deadline().is_none_or(|at| at > now.monotonic) {
            return;
        }
        self.commit_at = None;
        let end = self.log.written();
        self.raise_high_watermark(end, true, cx);
        // Kafka sends the high watermark with the records. So observers that have these do not wait for the flush.
        for inbound in core::mem::take(&mut self.inbox) {
            match &inbound {
                Inbound::Request { caller, request: Request::Fetch(fetch) }
                    if fetch.partitions.iter().all(|it| it.fetch_offset == end) =>
                {
                    self.on_fetch(now, *caller, fetch, cx);
                }
                _ => self.inbox.push_back(inbound),
            }
        }
    }
}
