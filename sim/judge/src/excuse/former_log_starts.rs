//! The checkpoint of a replica has a log start behind the end of the log.

use trial_model::{
    disk::FileKind,
    event::{BrokerState, Event, EventKind},
    units::{NodeId, NodeSet, Offset, TopicPartition},
};
use trial_scenario::damage::Damage;
use trial_trace::world_event::WorldEvent;

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{found::Found, scene::Scene, setup::JudgeSetup, state::Lookup};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "former_log_starts",
    is_bug: false,
    lasts: false,
    happens: "a replica truncates its log below its start, and dies before it has saved the new start. Or a bit flips in `log-start-offset-checkpoint`, which has no checksum",
    then: "it finds a log start offset above its log end offset in the checkpoint, deletes its segments, and begins there with an empty log",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/replica-dies-below-its-saved-start"),
};

/// Why the checkpoint of a broker may have a wrong log start.
#[derive(Default)]
pub(super) struct FormerLogStarts {
    /// The highest start that each replica has given up since it last recovered its log.
    given_up: Lookup<(NodeId, TopicPartition), Offset>,
    /// Brokers in whose checkpoint a bit has flipped since they last loaded their logs.
    flipped: NodeSet,
}

impl ExcuseState for FormerLogStarts {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks {
            applying: &[EventKind::BrokerStateChanged, EventKind::Recovered, EventKind::Truncated],
            ..Hooks::default()
        }
    }

    /// Kafka's `LogManager.truncateTo` saves only the recovery points.
    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        if let Event::Recovered { partition, .. } = *event {
            self.given_up.remove(&(scene.node, partition));
        }
        if let Event::BrokerStateChanged { state: BrokerState::Starting } = event {
            self.flipped.remove(scene.node);
        }
        let Event::Truncated { partition, to, .. } = *event else { return };
        let replica = scene.cluster.partition(partition).and_then(|it| it.replica(scene.node));
        if let Some(replica) = replica.filter(|it| to < it.start) {
            let former = self.given_up.entry((scene.node, partition)).or_default();
            *former = replica.start.max(*former);
        }
    }

    fn after_world(&mut self, _: Scene<'_>, event: &WorldEvent) {
        if let WorldEvent::DiskDamaged { node, hit: Some((file, _)), done: Some(done) } = event
            && (file.kind, done.damage) == (FileKind::LogStarts, Damage::ByteFlipped)
        {
            self.flipped.insert(*node);
        }
    }
}

impl Scene<'_> {
    /// Whether the scene's broker may recover an empty log at `start`, behind the end that it had. Ask before the recovery is applied.
    pub(crate) fn may_recover_at(&self, partition: TopicPartition, start: Offset) -> bool {
        let state = self.state::<FormerLogStarts>();
        state.given_up.get(&(self.node, partition)).is_some_and(|former| start <= *former)
            || state.flipped.contains(self.node)
    }

    /// Takes whether a checkpoint may have a start behind the log end, as [`Scene::may_recover_at`] tells.
    pub(crate) fn excuses_log_start(&self, is_former: bool) -> bool {
        self.grants(&EXCUSE, is_former)
    }
}

#[cfg(test)]
mod tests {
    use trial_model::disk::FileName;
    use trial_trace::{stored::DamageDone, world_event::Stop};

    use super::*;
    use crate::testing::*;

    /// Broker 2 loses power and recovers an empty log.
    fn recovers_empty(bench: &mut Bench, at: u64) {
        bench.stop(b(2), Stop::PowerLoss).start(b(2)).recovered_from(2, at, at, None);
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
    fn a_flipped_bit_moves_the_start_only_in_its_own_checkpoint_and_only_once() {
        use FileKind::{HighWatermarks, LogStarts};
        for (kind, was_loaded, fired) in
            [(LogStarts, false, 0), (LogStarts, true, 1), (HighWatermarks, false, 1)]
        {
            let mut bench = Bench::of("recovery_keeps_flushed").begun();
            bench.append(b(2), Follower, 0, 1, 7).flushed(b(2), P, 1);
            let done = Some(DamageDone { damage: Damage::ByteFlipped, records: None });
            bench.world(WorldEvent::DiskDamaged {
                node: b(2),
                hit: Some((FileName::of_root(kind), 8)),
                done,
            });
            if was_loaded {
                bench.say(b(2), Event::BrokerStateChanged { state: BrokerState::Starting });
            }
            recovers_empty(&mut bench, 8);
            assert_eq!(bench.fired(), fired, "{kind:?}, the logs were loaded since: {was_loaded}");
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
