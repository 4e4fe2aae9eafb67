//! Does the leader of a partition have all committed records? (`WB-LC`)

use trial_model::event::{Event, EventKind, ReplicaRole};

use super::{Check, Cited, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(leader_has_all_committed, "WB-LC");
    about "The newest leader of a partition has all committed records, unless the topic allows unclean elections or min.insync.replicas disks lost records.";
    judged_by Check: LeaderHasAllCommitted;
    leads_to [replicas_agree one_value_per_offset acked_records_are_readable end_offsets_never_decrease];
    relies_on OwnTopic;
    finds LeaderHasOtherRecords "{node} leads {partition} with other records than the committed ones"
        ["leader" "committed" "agrees" "lossy"];
    finds LeaderLacksRecords "{node} leads {partition} with not all of the committed ones"
        ["leader" "committed" "agrees" "lossy"];
    finds NewerLeaderLacksRecords "{node} leads {partition} without records that an earlier leader commits"
        ["leader" "committed"];
}

struct LeaderHasAllCommitted;

impl Check for LeaderHasAllCommitted {
    fn hears(&self) -> Hears {
        Hears {
            before: &[EventKind::LeaderStarted],
            after: &[EventKind::HighWatermarkAdvanced],
            ..Hears::default()
        }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::LeaderStarted { partition: id, epoch, log_end, .. } = *event else { return };
        let Some(partition) = scene.cluster.partition(id).filter(|partition| !partition.deleted) else {
            return;
        };
        if partition.newest_epoch().is_some_and(|newest| newest > epoch) {
            return;
        }

        let committed = partition.high_watermark;
        let replica = partition.replica(scene.node);
        let parts = replica.is_some_and(|replica| replica.parts(&partition.committed_log));
        if log_end >= committed && !parts {
            return;
        }
        let node = scene.node;
        let excuse =
            scene.excuse(|scene| scene.gives_up_records(partition) || scene.excuses_replica(partition, node));
        found.report_unless(excuse, INFO.name, |n| {
            let (what, finding) = if parts {
                ("records that differ from", Finding::LeaderHasOtherRecords)
            } else {
                ("only some of", Finding::LeaderLacksRecords)
            };
            Violation::new(
                finding,
                format!("{} leads {} with {what} the committed ones", Name(n, node), Name(n, id)),
            )
            .in_partition(id)
            .by(node)
            .against(Cited::commit_of(id))
            .line(Label::Leader, format!("{} in epoch {epoch}, its log ends at {log_end}", Name(n, node)))
            .line(Label::Committed, format!("up to {committed}{}", moved(partition, n)))
            .line(Label::Agrees, format!("up to {}", replica.map_or(0, |replica| replica.agreed.0)))
            .line(Label::Lossy, format!("{} restarts lost records on disk", partition.lossy_restarts))
        });
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::HighWatermarkAdvanced { partition: id, epoch, to, .. } = *event else { return };
        let Some(partition) = scene.cluster.partition(id).filter(|partition| !partition.deleted) else {
            return;
        };
        if partition.is_newest(scene.node, epoch) {
            return;
        }
        let Some(newest) = partition.leaderships.last().filter(|newest| newest.epoch > epoch) else { return };
        let Some(replica) =
            partition.replica(newest.node).filter(|_| partition.is_newest(newest.node, newest.epoch))
        else {
            return;
        };
        // A leader that has crashed since may have lost uncommitted records. It leads again only after its next
        // election.
        let leads = replica.open && replica.role == Some(ReplicaRole::Leader);
        if !leads || replica.holds(&partition.committed_log, to) {
            return;
        }
        let node = scene.node;
        let excuse = scene.excuse(|scene| {
            scene.is_former_epoch(partition, epoch) || scene.excuses_replica(partition, newest.node)
        });
        found.report_unless(excuse, INFO.name, |n| {
            Violation::new(
                Finding::NewerLeaderLacksRecords,
                format!(
                    "{} leads {} without records that a former leader commits",
                    Name(n, newest.node),
                    Name(n, id)
                ),
            )
            .in_partition(id)
            .by(newest.node)
            .line(
                Label::Leader,
                format!(
                    "{} in epoch {}, its log ends at {}",
                    Name(n, newest.node),
                    newest.epoch,
                    replica.end
                ),
            )
            .line(Label::Committed, format!("up to {to} by {} in epoch {epoch}", Name(n, node)))
        });
    }
}

/// The last commit, for a report: `: broker-1 in epoch 4 at 3.066s on {1,2}`.
pub(super) fn moved(partition: &crate::state::Partition, n: &dyn trial_model::event::EventNames) -> String {
    partition.moved.as_ref().map_or(String::new(), |moved| {
        format!(": {} in epoch {} at {}s on {}", Name(n, moved.node), moved.epoch, moved.at, moved.counted)
    })
}

#[cfg(test)]
mod tests {

    use trial_trace::world_event::Stop;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_leader_without_a_committed_record_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2]).hw(1, 1, 1, &[1, 2]);
        bench.elect(3, 2, &[3]).leads(3, 2);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_leader_without_an_uncommitted_record_passes() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).replicated(1, 1, 8, &[]);
        bench.elect(3, 2, &[2, 3]).leads(3, 2);
        // A former leader that does not know of the election commits records that the new leader has as well.
        bench.hw(1, 1, 1, &[1, 2, 3]);
        assert_eq!(bench.fired(), 0);
    }

    /// Broker 2 is elected uncleanly, and again before it learns of the first election. Records that it commits in the
    /// first of the two epochs count as committed.
    #[test]
    fn records_committed_between_two_elections_of_a_leader_count() {
        let mut bench = Bench::with(INFO.name, |setup| setup.topic_defaults.unclean = true).begun();
        bench.replicated(0, 1, 7, &[3]).hw(1, 1, 1, &[1, 3]);
        bench.elected(2, 2, &[2], true).elected(2, 3, &[2], false).leads(2, 2);
        bench.append(b(2), Leader, 0, 2, 9).hw(2, 2, 1, &[2]);
        assert_eq!(bench.fired(), 0);
        bench.elect(3, 4, &[3]).leads(3, 4);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_former_leader_that_commits_records_the_new_one_lacks_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2]).elect(3, 2, &[2, 3]).leads(3, 2).hw(1, 1, 1, &[1, 2]);
        assert_eq!(bench.fired(), 1);
    }

    /// The former leader counts a fetch from before the power loss.
    #[test]
    fn a_crashed_leader_that_lost_uncommitted_records_is_excused() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2, 3]).elect(3, 2, &[2, 3]).leads(3, 2);
        bench.stop(b(3), Stop::PowerLoss).start(b(3)).recovered(3, 0, None).hw(1, 1, 1, &[1, 2]);
        assert_eq!(bench.fired(), 0);
    }
}
