//! Does every reassignment end? (`L-move`)

use trial_model::event::{Event, EventKind};

use super::{Check, Coordination, Finding, Found, Hears, Label, Scene, Unsettled, Violation, declare};
use crate::state::Partition;

declare! {
    liveness(reassignments_end, "L-move").only_under(Coordination::KRaft);
    about "A reassignment ends as soon as its new replicas are in sync, and the brokers that it removes give their replicas up. One to fewer replicas waits for all that stay.";
    needs [ThrottleLines];
    judged_by Check: ReassignmentsEnd::default();
    leads_to [];
    finds MoveWaitsNeedlessly "a reassignment waits for a replica that it does not add"
        as KeptMoveOpen at [IsrExpanded] but "only added replicas must be in sync";
    finds MoveNeverEnds "a reassignment never ends";
    finds MovedReplicaStays "{node} keeps a replica that was moved away"
        as KeptMovedReplica at [ReplicasMoved] but "a removed replica must stop";
}

/// The partitions whose ISR has grown in this instant while they move.
#[derive(Default)]
struct ReassignmentsEnd {
    grown: Vec<trial_model::units::TopicPartition>,
}

/// Whether a partition moves, and nothing that Kafka cannot mend keeps it from ending.
pub(super) fn can_end(scene: Scene<'_>, partition: &Partition) -> bool {
    let Some(moving) = &partition.moving else { return true };
    let mut wanted = moving.replicas.iter().filter(|it| !moving.removing.contains(**it));
    !scene.moves_for_ever(partition)
        && !scene.is_copied_slowly(partition.id)
        && !scene.is_stranded(partition)
        && super::partitions_have_leaders::can_be_led(scene, partition)
        && wanted.all(|node| {
            !scene.is_shut_out(*node)
                && !scene.waits_at_damage(partition, *node)
                && !scene.has_failed_follower(partition, *node)
        })
}

fn hangs(scene: Scene<'_>, partition: &Partition, finding: Finding, why: &str) -> Option<Violation> {
    let (moving, state) = (partition.moving.as_ref()?, partition.truth.as_ref()?);
    let what = format!("the reassignment of {} {why}", scene.cluster.called(partition.id));
    let violation = Violation::new(finding, what).in_partition(partition.id).naming(moving.adding.iter());
    let moves = format!("adds {}, removes {}", moving.adding, moving.removing);
    Some(violation.line(Label::Replicas, moves).line(Label::InSync, state.isr.to_string()))
}

impl Check for ReassignmentsEnd {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::IsrExpanded], truths: true, ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, _found: &mut Found) {
        if let Event::IsrExpanded { partition, from, state, at, .. } = event
 // An election that replaces the ISR ends no move, in Kafka neither.
&& state.leader.is_some_and(|leader| from.contains(leader))
            && scene.cluster.truth == (*at, scene.node)
        {
            self.grown.push(*partition);
        }
    }

    fn truth(&mut self, scene: Scene<'_>, found: &mut Found) {
        for partition in self.grown.drain(..).filter_map(|id| scene.cluster.partition(id)) {
            let (Some(moving), Some(state)) = (&partition.moving, &partition.truth) else { continue };
            let is_ready = moving.adding.len() >= moving.removing.len()
                && moving.adding.is_subset(&state.isr.minus(&moving.removing));
            let why = "goes on although its new replicas are in sync";
            if is_ready && let Some(violation) = hangs(scene, partition, Finding::MoveWaitsNeedlessly, why) {
                found.report(INFO.name, |_| violation);
            }
        }
    }

    fn unsettled(&self, scene: Scene<'_>) -> Option<Unsettled> {
        scene.cluster.partitions.iter().filter(|it| !it.deleted).find_map(|partition| {
            let state = partition.truth.as_ref()?;
            let stays = partition.replicas.iter().find(|it| {
                it.role.is_some() && !state.replicas.contains(&it.node) && scene.cluster.serves(it.node)
            });
            let Some(replica) = stays else {
                return hangs(scene, partition, Finding::MoveNeverEnds, "has not ended")
                    .filter(|_| can_end(scene, partition));
            };
            let what = format!(
                "{} keeps its replica of {}, which was moved away",
                replica.node,
                scene.cluster.called(partition.id)
            );
            Some(
                Violation::new(Finding::MovedReplicaStays, what)
                    .in_partition(partition.id)
                    .by(replica.node)
                    .blaming(replica.node),
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Phase;

    use super::*;
    use crate::testing::*;

    #[test]
    fn a_move_ends_with_the_last_new_replica() {
        let fired = |removing: &[u32]| {
            Bench::of(INFO.name)
                .begun()
                .shrink(1, 0, &[1, 2])
                .moves(&[3], removing)
                .expand(1, 0, &[1, 2, 3])
                .fired()
        };
        assert_eq!((fired(&[2]), fired(&[1, 2])), (1, 0));
    }

    #[test]
    fn a_cluster_rests_when_no_partition_moves() {
        let mut bench = Bench::of(INFO.name).begun();
        assert_eq!(bench.moves(&[3], &[2]).phase(Phase::Settle).unsettled().len(), 1);
        assert_eq!(bench.moves(&[], &[]).unsettled().len(), 0);
    }
}
