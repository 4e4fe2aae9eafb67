//! A reassignment replaces one that has not ended.

use trial_model::{
    event::{Event, EventKind},
    units::{NodeSet, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, KafkaBug, OnKafka};
use crate::{
    findings::Finding,
    found::Found,
    scene::Scene,
    setup::JudgeSetup,
    state::{Lookup, Partition},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "replaced_moves",
    is_bug: true,
    lasts: false,
    happens: "a reassignment replaces one that has not ended",
    then: "if it drops a replica that the first one adds, that replica counts as added and as removed, and the reassignment never ends. If it removes no replica, those that the first one removes still go, and the partition has fewer than were asked for. Cancel the first one instead",
    ticket: "",
    on_kafka: OnKafka::Seen("operators/second-move-goes-back"),
};

/// The requests that have replaced reassignments.
#[derive(Default)]
pub(super) struct ReplacedMoves {
    /// The replicas of the last such request of each partition.
    asked: Lookup<TopicPartition, NodeSet>,
    /// The same, if the reassignment has ended without some of them, and no other has followed.
    unmet: Lookup<TopicPartition, NodeSet>,
}

impl ExcuseState for ReplacedMoves {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { applying: &[EventKind::MoveReplaced, EventKind::ReplicasMoved], ..Hooks::default() }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        match event {
            Event::MoveReplaced { partition, asked } => _ = self.asked.insert(*partition, asked.clone()),
            Event::ReplicasMoved { partition, moved, at, .. } if scene.cluster.is_news(scene.node, *at) => {
                self.unmet.remove(partition);
                if moved.adding.is_empty()
                    && moved.removing.is_empty()
                    && let Some(asked) = self.asked.remove(partition)
                    && let Some(moving) =
                        scene.cluster.partition(*partition).and_then(|it| it.moving.as_ref())
                {
                    // A cancellation removes the replicas that were added.
                    let gone = moving.removing.minus(&moving.adding);
                    if gone.iter().any(|it| asked.contains(it) && !moved.replicas.contains(&it)) {
                        self.unmet.insert(*partition, asked);
                    }
                }
            }
            _ => {}
        }
    }
}

impl Partition {
    /// Whether its reassignment waits for a replica that it removes.
    pub(crate) fn moves_for_ever(&self) -> bool {
        self.moving.as_ref().is_some_and(|it| it.adding.iter().any(|broker| it.removing.contains(broker)))
    }
}

impl Scene<'_> {
    /// Whether the move of a partition waits for a replica that it removes.
    pub(crate) fn moves_for_ever(&self, partition: &Partition) -> bool {
        self.grants(&EXCUSE, partition.moves_for_ever())
    }

    pub(super) fn replaced_move_of(&self, partition: &Partition) -> Option<KafkaBug> {
        let called = self.cluster.called(partition.id);
        let (finding, what, why) = match (
            &partition.moving,
            self.state::<ReplacedMoves>().unmet.get(&partition.id),
        ) {
            (Some(moving), _) if partition.moves_for_ever() => (
                Finding::KafkaNeverEndsMove,
                format!("the move of {called} never ends"),
                format!("it adds {} and removes {}", moving.adding, moving.removing),
            ),
            (None, Some(asked)) => {
                let replicas: NodeSet = partition.truth.as_ref()?.replicas.iter().copied().collect();
                (
                    Finding::KafkaMovesElsewhere,
                    format!(
                        "{called} was to move to brokers {asked}, and has ended on {replicas} without an error"
                    ),
                    format!("it still removed {}", asked.minus(&replicas)),
                )
            }
            _ => return None,
        };
        let why = format!(
            "the move replaced one that had not ended, and kept its lists: {why}. Cancel the first move instead"
        );
        Some(KafkaBug { finding, partition: partition.id, offset: None, what, why, is_seen: true })
    }
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Phase;

    use crate::testing::*;

    #[test]
    fn a_move_that_removes_what_it_adds_need_not_end() {
        let open = |removing| {
            Bench::of("reassignments_end")
                .begun()
                .moves(&[3], &[removing])
                .phase(Phase::Settle)
                .unsettled()
                .len()
        };
        assert_eq!((open(3), open(2)), (0, 1));
    }
}
