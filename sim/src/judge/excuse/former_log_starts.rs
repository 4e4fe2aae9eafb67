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

/// The highest start that each replica has given up.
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

    /// Whether a replica may recover an empty log at `start`, behind the end that it had.
    pub(crate) fn excuses(&self, node: NodeId, partition: TopicPartition, start: Offset) -> bool {
        self.0.get(&(node, partition)).is_some_and(|former| start <= *former)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{judge::testing::*, trace::world_event::Stop};

    #[test]
    fn an_empty_log_may_begin_only_at_a_start_that_it_has_had() {
        for (at, fired) in [(5, 0), (6, 1)] {
            let mut bench = Bench::of("recovery_keeps_flushed").begun();
            bench.reset(2, 0, 5).truncate(2, 0, 0).append(b(2), Follower, 0, 1, 7).flushed(b(2), P, 1);
            bench.stop(b(2), Stop::PowerLoss).start(b(2));
            let (start, end, damage, last_epoch, last_crc) =
                (Offset(at), Offset(at), Default::default(), None, None);
            let clean = false;
            bench.say(
                b(2),
                Event::Recovered { partition: P, start, end, clean, cut: 0, damage, last_epoch, last_crc },
            );
            assert_eq!(bench.fired(), fired, "the log begins at {at}");
        }
    }
}
