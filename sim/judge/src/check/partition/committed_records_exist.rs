//! Does some replica have all committed records? (`WB-NoLoss`)

use trial_model::event::{Event, EventKind};
use trial_trace::world_event::WorldEvent;

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

use crate::state::Partition;

declare! {
    safety(committed_records_exist, "WB-NoLoss");
    about "Some replica, running or not, has all committed records, as long as fewer than min.insync.replicas disks lost records.";
    judged_by Check: CommittedRecordsExist;
    leads_to [candidates_have_all_committed];
    relies_on OwnTopic;
    finds CommittedOnNoReplica "committed records of {partition} are on no replica"
        ["committed" "kept" "lossy"];
}

struct CommittedRecordsExist;

impl Check for CommittedRecordsExist {
    fn hears(&self) -> Hears {
        Hears {
            after: &[EventKind::Truncated, EventKind::Recovered, EventKind::ReplicaStopped],
            ..Hears::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        if let Some(partition) = event.partition().and_then(|id| scene.cluster.partition(id)) {
            look(scene, partition, found);
        }
    }

    fn world(&mut self, scene: Scene<'_>, event: &WorldEvent, found: &mut Found) {
        if let WorldEvent::NodeStopped { lost_disk: true, .. } = event {
            scene.cluster.partitions.iter().for_each(|partition| look(scene, partition, found));
        }
    }
}

fn look(scene: Scene<'_>, partition: &Partition, found: &mut Found) {
    let has_none = partition.deleted
        || partition.id.is_metadata()
        || partition.committed_log.end <= partition.committed_log.start;
    if has_none
        || partition
            .replicas
            .iter()
            .any(|replica| replica.holds(&partition.committed_log, partition.high_watermark))
    {
        return;
    }
    let excuse =
        scene.excuse(|scene| scene.gives_up_records(partition) || scene.has_lost_all_copies(partition));
    found.report_unless(excuse, INFO.name, |n| {
        let kept = partition
            .replicas
            .iter()
            .map(|replica| format!("{} up to {}", Name(n, replica.node), replica.agreed));
        Violation::new(
            Finding::CommittedOnNoReplica,
            format!("no replica of {} has all committed records", Name(n, partition.id)),
        )
        .in_partition(partition.id)
        .line(Label::Committed, format!("up to {}", partition.high_watermark))
        .line(Label::Kept, kept.collect::<Vec<_>>().join(", "))
        .line(Label::Lossy, format!("{} restarts lost records on disk", partition.lossy_restarts))
    });
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Stop;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn disks_that_lost_records_before_the_commit_count() {
        for (counted, fired) in [([1, 2], 0), ([1, 3], 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.replicated(0, 1, 7, &[2]).stop(b(2), Stop::PowerLoss).start(b(2)).recovered(2, 0, None);
            bench.hw(1, 1, 1, &counted).stop(b(1), Stop::PowerLoss).start(b(1)).recovered(1, 0, None);
            assert_eq!(bench.fired(), fired, "with min.insync.replicas=2 one lost disk is no excuse");
        }
    }

    #[test]
    fn losing_the_last_copy_of_a_committed_record_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2]).hw(1, 1, 1, &[1, 2]).truncate(1, 0, 0);
        assert_eq!(bench.fired(), 0, "broker 2 has the record");
        bench.truncate(2, 0, 0);
        assert_eq!(bench.fired(), 1);
    }
}
