//! Does a failed log directory take its own replicas offline, and no others? (`WB-Dir`)

use trial_model::event::{Event, EventKind};

use super::{Check, Coordination, Finding, Found, Hears, Name, Scene, Violation, declare};

declare! {
    safety(failed_directory_takes_only_its_replicas, "WB-Dir").only_under(Coordination::KRaft);
    about "Only the replicas in a log directory that has failed go offline. They stay offline, and no empty log takes their place (KIP-112).";
    judged_by Check: FailedDirectoryTakesOnlyItsReplicas;
    leads_to [log_offsets_increase candidates_have_all_committed];
    relies_on Cluster;
    finds HealthyReplicaOffline "{node} takes a replica offline whose directory works";
    finds OfflineReplicaCreatedAgain "{node} creates an offline replica again"
        as CreatedOfflineReplica at [LogPlaced] but "the replica is offline";
}

struct FailedDirectoryTakesOnlyItsReplicas;

impl Check for FailedDirectoryTakesOnlyItsReplicas {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::ReplicaOffline, EventKind::LogPlaced], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let (node, own) = (scene.node, scene.cluster.directories.of(scene.node));
        let (finding, id, what) = match (event, own) {
            (Event::ReplicaOffline { partition, disk }, Some(own))
                if !own.failed.contains(*own.places.get(partition).unwrap_or(disk)) =>
            {
                (Finding::HealthyReplicaOffline, *partition, "offline although its log directory works")
            }
            (Event::LogPlaced { partition, .. }, Some(own)) if own.offline.contains(partition) => (
                Finding::OfflineReplicaCreatedAgain,
                *partition,
                "as an empty log, in place of the one in a failed directory",
            ),
            _ => return,
        };
        found.report(INFO.name, |n| {
            Violation::new(finding, format!("{} has {} {what}", Name(n, node), Name(n, id)))
                .in_partition(id)
                .by(node)
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    #[test]
    fn only_a_replica_on_the_failed_disk_goes_offline_and_stays_so() {
        let placed = || {
            let mut bench = Bench::of(INFO.name).begun();
            bench.places(2, 1);
            bench
        };
        assert_eq!(placed().loses_dir(2, 1).fired(), 0);
        assert_eq!(placed().loses_dir(2, 2).fired(), 1);
        assert_eq!(placed().loses_dir(2, 1).places(2, 0).fired(), 1);
    }
}
