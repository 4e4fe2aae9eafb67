//! Does every move between log directories end? (`L-log-move`)

use super::{Check, Coordination, Finding, Scene, Unsettled, Violation, declare};
use crate::state::DirectoryTrouble;

declare! {
    liveness(log_moves_end, "L-log-move").only_under(Coordination::KRaft);
    about "A move between the log directories of a broker ends or is cancelled, and the controllers learn the directory of each replica (KIP-113, KIP-858).";
    judged_by Check: LogMovesEnd;
    leads_to [];
    finds LogMoveNeverEnds "{node} never ends the copy of a log" as LeftLogMove at [LogMoving]
        but "the copy never ends";
    finds ReplicaInOtherDirectory "the controllers have a replica in another directory"
        as KeptDirectoryUntold at [LogMoving LogPlaced] but "the metadata has the other disk";
}

struct LogMovesEnd;

impl Check for LogMovesEnd {
    fn unsettled(&self, scene: Scene<'_>) -> Option<Unsettled> {
        scene.cluster.directory_troubles().find_map(|(node, trouble)| {
            let (finding, id, what) = match trouble {
                DirectoryTrouble::Moving(id, to) => (
                    Finding::LogMoveNeverEnds,
                    id,
                    format!("{node} still copies {} to its {to}", scene.cluster.called(id)),
                ),
                DirectoryTrouble::Misplaced(id, disk) => {
                    let what = format!(
                        "the controllers do not know that {node} has {} on its {disk}",
                        scene.cluster.called(id)
                    );
                    (Finding::ReplicaInOtherDirectory, id, what)
                }
                DirectoryTrouble::Unknown(_) | DirectoryTrouble::InService(_) => return None,
            };
            (!scene.is_copied_slowly(id)).then(|| Violation::new(finding, what).in_partition(id).by(node))
        })
    }
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Phase;

    use super::*;
    use crate::testing::*;

    #[test]
    fn the_copy_ends_and_the_metadata_has_its_directory() {
        let mut bench = Bench::of(INFO.name).begun();
        let moving =
            trial_model::event::Event::LogMoving { partition: P, to: Some(trial_model::disk::DiskId(1)) };
        bench.places(2, 0).assigns(2, 0).say(b(2), moving).phase(Phase::Settle);
        assert!(bench.unsettled()[0].contains("still copies"));
        assert!(bench.places(2, 1).unsettled()[0].contains("do not know"));
        assert_eq!(bench.assigns(2, 1).unsettled().len(), 0);
    }
}
