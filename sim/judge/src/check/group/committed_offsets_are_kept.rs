//! Is a committed offset kept until the next commit? (`WB-CommitDurable`)

use trial_model::event::{Event, EventKind};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(committed_offsets_are_kept, "WB-CommitDurable").about_groups();
    about "A client that asks for a group's committed offset receives the last one that was acknowledged before it asked, or a newer one.";
    judged_by Check: CommittedOffsetsAreKept;
    leads_to [committed_offsets_never_go_back groups_begin_where_they_committed];
    finds CommittedOffsetForgotten "{node} is told that {group} has committed nothing in {partition}"
        ["committed"];
    finds CommittedOffsetDiffers "{node} is told that {group} is at in {partition}" ["committed"];
}

struct CommittedOffsetsAreKept;

impl Check for CommittedOffsetsAreKept {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::CommittedTold], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::CommittedTold { group: id, partition, offset } = event else { return };
        let groups = &scene.cluster.groups;
        let Some(group) = groups.group(id) else { return };
        let Some(progress) = group.progress_in(*partition) else { return };
        let asked = progress.asked.iter().find(|(node, _)| *node == scene.node);
        let Some((_, acked)) = asked.copied() else { return };
        if progress.is_kept(scene.node, *offset) {
            return;
        }
        let last = acked.checked_sub(1).and_then(|at| progress.commits.get(at)).cloned();
        let node = scene.node;
        let excuse = scene.excuse(|scene| {
            scene.tells_old_offset(group, progress, *offset)
                || match &last {
                    Some(last) => scene.excuses_group_write(id, last.coordinator, last.at),
                    None => scene.excuses_group(id),
                }
                || scene.is_ambiguous(partition.topic)
        });
        found.report_unless(excuse, INFO.name, |n| {
            let (told, finding) = match offset {
                Some(offset) => (format!("has committed @{offset} in"), Finding::CommittedOffsetDiffers),
                None => ("has committed no offset in".into(), Finding::CommittedOffsetForgotten),
            };
            let record = last.as_ref().map(|last| last.offset).or(*offset);
            let was = last.map_or("nothing".into(), |it| {
                format!("@{} at {}s, which was acknowledged", it.offset, it.at)
            });
            Violation::new(
                finding,
                format!(
                    "an OffsetFetch of {} says that group {id} {told} {}",
                    Name(n, node),
                    Name(n, *partition)
                ),
            )
            .in_partition(*partition)
            .by(node)
            .of_group(id)
            .of_record(record)
            .line(Label::Committed, was)
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, ForgetReason, GroupState},
        protocol::transactions::TransactionResult,
        units::{LeaderEpoch, Offset, ProducerEpoch, ProducerId},
    };

    use super::INFO;
    use crate::testing::*;

    fn committed() -> Bench {
        let mut bench = Bench::of(INFO.name);
        bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 5, &[C1]);
        bench.accepts(1, 4, C1, 5, 10).commit_acked(C1, 10);
        bench
    }

    #[test]
    fn a_forgotten_commit_is_reported() {
        let mut bench = committed();
        bench.committed_asked(C9).committed_told(C9, None);
        assert_eq!(bench.fired(), 1);
        bench.accepts(1, 4, C1, 5, 20).commit_acked(C1, 20);
        bench.committed_asked(C9).committed_told(C9, Some(10));
        assert_eq!(bench.fired(), 2);
    }

    /// The coordinator may be replaced before its tombstone is committed. Once a client was told that there is no offset,
    /// the tombstone is committed.
    #[test]
    fn a_deleted_offset_returns_only_until_a_client_has_missed_it() {
        let mut bench = committed();
        let (group, partition, why) = (GROUP.into(), P, ForgetReason::Deleted);
        bench.say(b(1), Event::OffsetForgotten { group, partition, why }).coordinates(2, 5);
        bench.committed_asked(C9).committed_told(C9, Some(10));
        bench.committed_asked(C9).committed_told(C9, None);
        assert_eq!(bench.fired(), 0);
        bench.committed_asked(C9).committed_told(C9, Some(10));
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn an_unacknowledged_commit_may_be_returned_or_not() {
        let mut bench = committed();
        bench.committed_asked(C9).accepts(1, 4, C1, 5, 20).commit_acked(C1, 20).committed_told(C9, Some(10));
        bench.committed_asked(C9).committed_told(C9, Some(20));
        assert_eq!(bench.fired(), 0);
    }

    /// Broker 2 coordinates the group now. Broker 1 has not heard of it, and takes the marker of a transaction late.
    #[test]
    fn a_marker_at_a_replaced_coordinator_ends_no_offsets_of_its_successor() {
        for (late_at, fired) in [(1, 0), (2, 1)] {
            let mut bench = committed();
            bench.coordinates(2, 5);
            let (group, producer, epoch) = (GROUP.into(), ProducerId(7), ProducerEpoch(0));
            bench
                .say(b(2), Event::OffsetPending { group, partition: P, offset: Offset(20), producer, epoch });
            let (result, coordinator, at) = (TransactionResult::Commit, LeaderEpoch(1), Offset(3));
            let marker =
                Event::MarkerAppended { partition: G, producer, epoch, result, coordinator, first: None, at };
            bench.say(b(late_at), marker);
            bench.say(b(2), Event::PendingOffsetsEnded { group: GROUP.into(), producer, result });
            bench.committed_asked(C9).committed_told(C9, Some(20));
            assert_eq!(bench.fired(), fired, "the marker comes to broker {late_at}");
        }
    }

    #[test]
    fn a_group_that_never_committed_has_no_offset() {
        let mut bench = Bench::of(INFO.name);
        bench.committed_asked(C9).committed_told(C9, None);
        assert_eq!(bench.fired(), 0);
        bench.committed_asked(C9).committed_told(C9, Some(3));
        assert_eq!(bench.fired(), 1);
    }
}
