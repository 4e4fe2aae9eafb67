//! An operator's moves take longer than the run.

use std::time::Duration;

use trial_model::{
    time::Instant,
    units::{NodeId, Offset, TopicPartition},
};

use super::{Excuse, OnKafka};
use crate::judge::scene::Scene;
use crate::judge::state::Cluster;
use crate::judge::state::Lookup;

pub(crate) const EXCUSE: Excuse = Excuse {
    name: "throttled_replicas",
    is_bug: false,
    lasts: true,
    happens: "when the run ends, a replica still waits for the replication throttle or copies what the throttle has held back, or an operator has just begun the next batch of moves",
    then: "the replica stays out of sync until it has copied the log. The recovery of this partition is not judged, nor whether operators finish",
    ticket: "KIP-73",
    on_kafka: OnKafka::Seen("excuses/throttled-move-outlasts-the-run"),
};

/// How long a broker remembers what it has copied for throttled replicas, by default.
const WINDOWS: Duration = Duration::from_secs(11);
/// How long a replica may need for a whole log: half of the usual settle phase.
const COPY: Duration = Duration::from_secs(30);

impl Cluster {
    /// A replica waits for the quota of replication.
    pub(crate) fn holds_back(&mut self, now: Instant, id: TopicPartition, reader: NodeId) {
        self.slow_until.insert(id, now + WINDOWS);
        let leader = self.partition(id).and_then(|it| it.replica(it.truth.as_ref()?.leader?));
        let end = leader.map_or(Offset::ZERO, |it| it.end);
        self.held_back.insert((reader, id), end);
    }

    /// A replica appends a batch. Until it has the records that the quota has held back, the quota is why it lags.
    pub(crate) fn copies_backlog(&mut self, now: Instant, node: NodeId, id: TopicPartition, base: Offset) {
        if !self.held_back.is_empty() && self.held_back.get(&(node, id)).is_some_and(|end| base < *end) {
            self.slow_until.insert(id, now + WINDOWS);
        }
    }

    /// A partition begins to move after the faults.
    pub(crate) fn moves_late(&mut self, now: Instant, id: TopicPartition) {
        self.moving_until.insert(id, now + COPY);
    }

    /// Whether a replica has waited for the quota of replication shortly before `at`, or has begun to move after the faults.
    pub(crate) fn has_slow_moves(&self, at: Instant) -> bool {
        self.slow_until.values().chain(self.moving_until.values()).any(|until| at < *until)
    }
}

impl Scene<'_> {
    /// Whether the run has ended while this partition is copied slowly. Until then, the judge waits for it.
    pub(crate) fn is_copied_slowly(&self, id: TopicPartition) -> bool {
        let lasts = |until: &Lookup<_, Instant>| until.get(&id).is_some_and(|until| self.at < *until);
        self.grants(
            &EXCUSE,
            self.is_over() && (lasts(&self.cluster.slow_until) || lasts(&self.cluster.moving_until)),
        )
    }

    /// The same for any partition.
    pub(crate) fn ends_during_moves(&self) -> bool {
        self.grants(&EXCUSE, self.is_over() && self.cluster.has_slow_moves(self.at))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::Event;

    use crate::{judge::testing::*, trace::world_event::Phase};

    #[test]
    fn a_replica_may_lag_only_while_it_is_throttled() {
        let fired = |seconds_later| {
            let mut bench = Bench::of("isr_is_full").begun();
            bench.shrink(1, 1, &[1, 2]).phase(Phase::Settle);
            bench
                .say(b(1), Event::ReplicaThrottled { partition: P, reader: b(3) })
                .wait(seconds_later)
                .finish()
                .fired()
        };
        assert_eq!((fired(1), fired(20)), (0, 1));
    }

    #[test]
    fn it_may_also_lag_while_it_copies_what_was_held_back() {
        let fired = |copied| {
            let mut bench = Bench::of("isr_is_full").begun();
            bench.shrink(1, 1, &[1, 2]).replicated(0, 1, 7, &[2]).phase(Phase::Settle);
            bench.say(b(1), Event::ReplicaThrottled { partition: P, reader: b(3) });
            bench.replicated(1, 1, 8, &[2]).wait(20).append(b(3), Follower, copied, 1, 7 + copied as u32);
            bench.wait(1).finish().fired()
        };
        assert_eq!((fired(0), fired(1)), (0, 1));
    }
}
