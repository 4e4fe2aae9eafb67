//! A damaged checkpoint keeps a broker from starting.

use trial_model::units::NodeSet;
use trial_trace::world_event::WorldEvent;

use super::{Excuse, ExcuseState, OnKafka};
use crate::scene::Scene;

pub(super) const EXCUSE: Excuse = Excuse {
    name: "unreadable_checkpoints",
    is_bug: false,
    lasts: false,
    happens: "damage makes a `leader-epoch-checkpoint` or a checkpoint of offsets unreadable",
    then: "the log directory is offline at each start, and a broker without another one halts. Once faults are over, the operator removes the file",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/broker-cannot-read-a-checkpoint"),
};

/// The brokers on which a fault may have damaged a checkpoint.
#[derive(Default)]
pub(super) struct DamagedCheckpoints(NodeSet);

impl ExcuseState for DamagedCheckpoints {
    fn after_world(&mut self, _: Scene<'_>, event: &WorldEvent) {
        if let WorldEvent::DiskDamaged { node, hit, .. } = event
            && hit.is_none_or(|(file, _)| file.to_string().contains("-checkpoint"))
        {
            self.0.insert(*node);
        }
    }
}

impl Scene<'_> {
    /// Whether the scene's node may be unable to read a checkpoint.
    pub(crate) fn has_damaged_checkpoint(&self) -> bool {
        let state = self.state::<DamagedCheckpoints>();
        self.grants(&EXCUSE, state.0.contains(self.node))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{disk::DiskError, event::Event};
    use trial_trace::world_event::WorldEvent;

    use crate::testing::*;

    #[test]
    fn only_damage_on_the_same_broker_excuses_an_unreadable_checkpoint() {
        for (damaged, fired) in [(1, 0), (2, 1)] {
            let mut bench = Bench::of("nodes_stay_up").begun();
            bench.world(WorldEvent::DiskDamaged { node: b(damaged), hit: None, done: None });
            let file = "replication-offset-checkpoint".into();
            bench.say(b(1), Event::DiskFailed { file, error: DiskError::Damaged });
            assert_eq!(bench.fired(), fired);
        }
    }
}
