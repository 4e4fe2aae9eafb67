//! Is a replica that lost records excluded from the ISR until it has caught up? (`WB-UncleanExcl`)

use trial_model::{
    event::{Event, EventKind},
    units::NodeId,
};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::Partition;

declare! {
    safety(unclean_replica_is_excluded, "WB-UncleanExcl");
    about "With ELR, a replica that lost committed records in a restart is in neither ISR nor ELR and does not lead until it has caught up (KIP-966).";
    judged_by Check: UncleanReplicaIsExcluded;
    leads_to [candidates_have_all_committed];
    relies_on Cluster;
    finds LossyReplicaUnfenced "{node} is let in again for {partition} although it lost records in a restart"
        ["replica" "committed"];
    finds LossyReplicaElected "{node} is elected for {partition} although it lost records in a restart"
        ["replica" "committed"];
    finds LossyReplicaJoinsIsr "{node} joins the ISR for {partition} although it lost records in a restart"
        ["replica" "committed"];
}

struct UncleanReplicaIsExcluded;

impl Check for UncleanReplicaIsExcluded {
    fn hears(&self) -> Hears {
        Hears {
            after: &[EventKind::BrokerUnfenced, EventKind::LeaderElected, EventKind::IsrExpanded],
            ..Hears::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        // Every controller reports the same metadata record. Only the first report is judged.
        let at = match event {
            Event::BrokerUnfenced { at, .. }
            | Event::LeaderElected { at, .. }
            | Event::IsrExpanded { at, .. } => *at,
            _ => return,
        };
        if !scene.setup.elr || scene.cluster.truth != (at, scene.node) {
            return;
        }
        match event {
            Event::BrokerUnfenced { broker, .. } => {
                for partition in &scene.cluster.partitions {
                    if partition.candidates().any(|candidate| candidate == *broker) {
                        look(scene, partition, *broker, Finding::LossyReplicaUnfenced, found);
                    }
                }
            }
            Event::LeaderElected { partition, state, unclean: false, .. } => {
                if let (Some(partition), Some(leader)) = (scene.cluster.partition(*partition), state.leader) {
                    look(scene, partition, leader, Finding::LossyReplicaElected, found);
                }
            }
            Event::IsrExpanded { partition, state, from, .. } => {
                if let Some(partition) = scene.cluster.partition(*partition) {
                    for member in state.isr.minus(from).iter() {
                        look(scene, partition, member, Finding::LossyReplicaJoinsIsr, found);
                    }
                }
            }
            _ => {}
        }
    }
}

/// Reports the replica on `node` if it lost records in a restart and has not caught up since.
fn look(scene: Scene<'_>, partition: &Partition, node: NodeId, finding: Finding, found: &mut Found) {
    // Until the broker has registered after its restart, the controller does not know that the broker was down.
    let Some(replica) = partition.replica(node).filter(|_| scene.cluster.serves(node)) else { return };
    if partition.deleted
        || partition.is_conceded_to(node)
        || !replica.lossy
        || replica.opaque
        || partition.first_undamaged(node, replica.agreed) >= partition.high_watermark
    {
        return;
    }
    let what = match finding {
        Finding::LossyReplicaElected => "is elected leader of",
        Finding::LossyReplicaJoinsIsr => "joins the ISR of",
        _ => "may lead",
    };
    let excuse = scene.excuse(|scene| scene.excuses_replica(partition, node));
    found.report_unless(excuse, INFO.name, |n| {
        Violation::new(
            finding,
            format!(
                "{} {what} {} although it lost records in a restart",
                Name(n, node),
                Name(n, partition.id)
            ),
        )
        .in_partition(partition.id)
        .by(node)
        .line(
            Label::Replica,
            format!(
                "{}: its log ends at {} and matches up to {}",
                Name(n, node),
                replica.end,
                replica.agreed
            ),
        )
        .line(Label::Committed, format!("up to {}", partition.high_watermark))
    });
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Stop;

    use super::INFO;
    use crate::testing::*;

    fn lossy(elr: bool) -> Bench {
        let mut bench = Bench::with(INFO.name, |setup| setup.elr = elr).begun();
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
        bench.stop(b(2), Stop::PowerLoss).start(b(2)).recovered(2, 0, None);
        // The controller does not know yet that the broker has crashed.
        bench.elect(2, 2, &[2]);
        assert_eq!(bench.fired(), 0);
        bench.elect(1, 3, &[1, 3]).join(2);
        bench
    }

    #[test]
    fn a_replica_that_lost_records_must_not_lead() {
        let mut bench = lossy(true);
        bench.elect(2, 4, &[2]);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_replica_that_has_caught_up_may_lead() {
        let mut bench = lossy(true);
        bench.append(b(2), Follower, 0, 1, 7).elect(2, 4, &[2]);
        assert_eq!(bench.fired(), 0);
        let mut bench = lossy(false);
        bench.elect(2, 4, &[2]);
        assert_eq!(bench.fired(), 0, "without ELR the check does not apply");
    }
}
