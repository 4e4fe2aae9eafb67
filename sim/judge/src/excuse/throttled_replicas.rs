//! An operator's moves take longer than the run.

use std::time::Duration;

use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::{NodeId, Offset, TopicPartition},
};
use trial_trace::world_event::Phase;

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{found::Found, scene::Scene, setup::JudgeSetup, state::Lookup};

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

/// The partitions that are copied slowly.
#[derive(Default)]
pub(super) struct SlowMoves {
    /// Until when the quota of replication may hold each partition back.
    slow_until: Lookup<TopicPartition, Instant>,
    /// For each replica that has waited for that quota: where its leader's log ended then.
    held_back: Lookup<(NodeId, TopicPartition), Offset>,
    /// Until when each partition may be copied that has begun to move after the faults.
    moving_until: Lookup<TopicPartition, Instant>,
}

impl ExcuseState for SlowMoves {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks {
            applying: &[EventKind::ReplicaThrottled, EventKind::Appended, EventKind::ReplicasMoved],
            ..Hooks::default()
        }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        let Scene { at: now, node, cluster, .. } = scene;
        match *event {
            Event::ReplicaThrottled { partition, reader } => {
                self.slow_until.insert(partition, now + WINDOWS);
                let leader =
                    cluster.partition(partition).and_then(|it| it.replica(it.truth.as_ref()?.leader?));
                self.held_back.insert((reader, partition), leader.map_or(Offset::ZERO, |it| it.end));
            }
            // Until the replica has the records that the quota has held back, the quota is why it lags.
            Event::Appended { partition, base, .. }
                if self.held_back.get(&(node, partition)).is_some_and(|end| base < *end) =>
            {
                self.slow_until.insert(partition, now + WINDOWS);
            }
            Event::ReplicasMoved { partition, ref moved, at, .. } if cluster.is_news(node, at) => {
                let is_over = moved.adding.is_empty() && moved.removing.is_empty();
                if !is_over && cluster.phase.0 > Phase::Chaos {
                    self.moving_until.insert(partition, now + COPY);
                }
            }
            _ => {}
        }
    }
}

impl Scene<'_> {
    /// Whether the run has ended while this partition is copied slowly. Until then, the judge waits for it.
    pub(crate) fn is_copied_slowly(&self, id: TopicPartition) -> bool {
        let state = self.state::<SlowMoves>();
        let lasts = |until: &Lookup<_, Instant>| until.get(&id).is_some_and(|until| self.at < *until);
        self.grants(&EXCUSE, self.is_over() && (lasts(&state.slow_until) || lasts(&state.moving_until)))
    }

    /// The same for any partition.
    pub(crate) fn ends_during_moves(&self) -> bool {
        self.grants(&EXCUSE, self.is_over() && self.has_slow_moves())
    }

    /// Whether a replica has just waited for the quota of replication, or has begun to move after the faults.
    pub(crate) fn has_slow_moves(&self) -> bool {
        let state = self.state::<SlowMoves>();
        state.slow_until.values().chain(state.moving_until.values()).any(|until| self.at < *until)
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::Event;
    use trial_trace::world_event::Phase;

    use crate::testing::*;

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
