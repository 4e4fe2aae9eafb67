//! Do the controllers learn of a log directory that has failed? (`L-dir`)

use super::{Check, Coordination, Finding, Scene, Unsettled, Violation, declare};
use crate::state::DirectoryTrouble;

declare! {
    liveness(failed_directories_are_noticed, "L-dir").only_under(Coordination::KRaft);
    about "The controllers learn of every log directory that has failed, and its replicas do not lead (KIP-858).";
    judged_by Check: FailedDirectoriesAreNoticed;
    leads_to [];
    finds FailedDirectoryUnknown "the controllers do not know of a failed directory"
        as IgnoredFailedDirectory at [LogDirFailed] but "the metadata must lose it";
    finds OfflineReplicaInService "an offline replica of {partition} is its leader"
        as IgnoredFailedDirectory at [LogDirFailed] but "the metadata must lose it";
}

struct FailedDirectoriesAreNoticed;

impl Check for FailedDirectoriesAreNoticed {
    fn unsettled(&self, scene: Scene<'_>) -> Option<Unsettled> {
        scene.cluster.directory_troubles().find_map(|(node, trouble)| match trouble {
            DirectoryTrouble::Unknown(disk) => {
                let what = format!("the controllers do not know that {disk} of {node} has failed");
                Some(Violation::new(Finding::FailedDirectoryUnknown, what).by(node))
            }
            DirectoryTrouble::InService(id) => {
                let what = format!(
                    "the replica of {} on {node} is offline, but is the leader",
                    scene.cluster.called(id)
                );
                Some(Violation::new(Finding::OfflineReplicaInService, what).in_partition(id).by(node))
            }
            DirectoryTrouble::Moving(..) | DirectoryTrouble::Misplaced(..) => None,
        })
    }
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Phase;

    use super::*;
    use crate::testing::*;

    #[test]
    fn the_metadata_loses_the_directory_and_its_replica() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.elect(2, 1, &[1, 2, 3]).has_disks(2, &[0, 1]).loses_dir(2, 1).phase(Phase::Settle);
        assert!(bench.unsettled()[0].contains("disk-2 of broker-2 has failed"));
        assert!(bench.has_disks(2, &[0]).unsettled()[0].contains("is offline, but is the leader"));
        assert_eq!(bench.elect(1, 2, &[1, 3]).unsettled().len(), 0);
    }
}
