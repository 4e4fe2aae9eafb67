//! A replica truncates its log below its start, and dies before it has saved the new start.

use trial_model::{
    event::Event,
    units::{NodeId, Offset, TopicPartition},
};

use super::Excuse;
use crate::judge::{mirror::Lookup, promise::Scene};

pub(super) const EXCUSE: Excuse = Excuse {
    happens: "a replica truncates its log below its start, and dies before it has saved the new start",
    then: "it finds the former start in its checkpoint, deletes its segments, and begins there with an empty log",
    ticket: "",
};

/// The highest start that each replica has given up since it last recovered its log.
#[derive(Default)]
pub(crate) struct FormerLogStarts(Lookup<(NodeId, TopicPartition), Offset>);

impl FormerLogStarts {
    /// Takes an event before the mirror does. Kafka's `LogManager.truncateTo` saves only the recovery points.
    pub(crate) fn hear(&mut self, scene: Scene<'_>, event: &Event) {
        let Event::Truncated { partition, to, .. } = *event else { return };
        let replica = scene.cluster.partition(partition).and_then(|it| it.replica(scene.node));
        if let Some(replica) = replica.filter(|it| to < it.start) {
            let former = self.0.entry((scene.node, partition)).or_default();
            *former = replica.start.max(*former);
        }
    }

    /// Notes a recovery. Returns whether the log may be empty at `start`, behind the end that it had.
    pub(crate) fn recovers(&mut self, node: NodeId, partition: TopicPartition, start: Offset) -> bool {
        self.0.remove(&(node, partition)).is_some_and(|former| start <= former)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{judge::testing::*, trace::world_event::Stop};

    /// Broker 2 loses power and recovers an empty log.
    fn recovers_empty(bench: &mut Bench, at: u64) {
        bench.stop(b(2), Stop::PowerLoss).start(b(2));
        let (start, end, damage, last_epoch, last_crc) =
            (Offset(at), Offset(at), Default::default(), None, None);
        let clean = false;
        bench.say(
            b(2),
            Event::Recovered { partition: P, start, end, clean, cut: 0, damage, last_epoch, last_crc },
        );
    }

    #[test]
    fn an_empty_log_may_begin_only_at_a_start_that_it_has_had() {
        for (at, fired) in [(5, 0), (6, 1)] {
            let mut bench = Bench::of("recovery_keeps_flushed").begun();
            bench.reset(2, 0, 5).truncate(2, 0, 0).append(b(2), Follower, 0, 1, 7).flushed(b(2), P, 1);
            recovers_empty(&mut bench, at);
            assert_eq!(bench.fired(), fired, "the log begins at {at}");
        }
    }

    #[test]
    fn a_recovery_at_the_new_start_shows_that_the_checkpoint_has_it() {
        let mut bench = Bench::of("recovery_keeps_flushed").begun();
        bench.reset(2, 0, 5).truncate(2, 0, 0);
        recovers_empty(&mut bench, 0);
        assert_eq!(bench.fired(), 0);
        bench.append(b(2), Follower, 0, 1, 7).flushed(b(2), P, 1);
        recovers_empty(&mut bench, 5);
        assert_eq!(bench.fired(), 1);
    }
}
