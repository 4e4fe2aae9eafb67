//! Do the committed offsets of a group only move forward? (`BB-commit-regress`)

use trial_model::event::{Event, EventKind};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::groups::Commit;

declare! {
    safety(committed_offsets_never_go_back, "BB-commit-regress").about_groups();
    about "A group's committed offset in a partition never goes back, unless the member that commits was itself moved back by a seek or a reset.";
    judged_by Check: CommittedOffsetsNeverGoBack;
    leads_to [];
    finds CommittedOffsetGoesBack "{group} goes back to in {partition}" ["before" "now"];
}

struct CommittedOffsetsNeverGoBack;

impl Check for CommittedOffsetsNeverGoBack {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::OffsetAccepted], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::OffsetAccepted {
            group: id, partition, offset, member, generation, by, coordinator, ..
        } = event
        else {
            return;
        };
        if scene.cluster.groups.is_former(*by, *coordinator) {
            return;
        }
        let Some(group) = scene.cluster.groups.group(id) else { return };
        let Some(progress) = group.progress_in(*partition) else { return };
        // A commit that an earlier coordinator accepted and did not acknowledge may never have been written.
        let counts = |it: &(usize, &Commit)| it.0 < progress.acked || it.1.coordinator == *coordinator;
        let last = progress.commits.iter().enumerate().rev().find(counts).map(|(_, last)| last);
        let Some(last) = last.filter(|last| !last.forgotten && last.offset > *offset) else { return };
        // Trial does not see whether a program has moved back on purpose. `no_rewinds` tells of its commits.
        if scene.history.programs.groups.contains_key(id) {
            return;
        }
        let excused = |node| progress.was_moved(node) || progress.is_adrift(node, *offset);
        if group.node_of(member).is_some_and(excused) {
            return;
        }
        let last = last.clone();
        let excuse =
            scene.excuse(|scene| scene.excuses_group(id) || scene.may_be_of_namesake(*partition, *offset));
        found.report_unless(excuse, INFO.name, |n| {
            let by = last.by.map_or("an unknown client".into(), |node| format!("{}", Name(n, node)));
            Violation::new(
                Finding::CommittedOffsetGoesBack,
                format!(
                    "the committed offset of group {id} goes back to @{offset} in {}",
                    Name(n, *partition)
                ),
            )
            .in_partition(*partition)
            .of_group(id)
            .of_record(last.offset)
            .line(Label::Before, format!("@{}, committed at {}s by {by}", last.offset, last.at))
            .line(Label::Now, format!("@{offset}, committed by {member} in generation {generation}"))
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, GroupState, SeekReason},
        protocol::ErrorCode,
        units::Offset,
    };

    use super::INFO;
    use crate::testing::*;

    fn committed() -> Bench {
        let mut bench = Bench::of(INFO.name);
        bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 5, &[C1]).owns(C1, 5, &[P]);
        bench.accepts(1, 4, C1, 5, 10);
        bench
    }

    #[test]
    fn going_back_is_reported() {
        let mut bench = committed();
        bench.accepts(1, 4, C1, 5, 10).accepts(1, 4, C1, 5, 9);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn an_unacknowledged_commit_of_the_former_coordinator_may_be_lost() {
        let mut bench = committed();
        bench.coordinates(2, 5).group(2, 5, GroupState::Stable, 5, &[C1]).accepts(2, 5, C1, 5, 9);
        assert_eq!(bench.fired(), 0);
        bench.commit_acked(C1, 9).coordinates(3, 6).group(3, 6, GroupState::Stable, 5, &[C1]);
        bench.accepts(3, 6, C1, 5, 8);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_commit_that_timed_out_may_arrive_late_and_a_new_one_may_not_go_back() {
        let mut bench = committed();
        bench.commit_sent(C1, 9).commit_fails(C1, 9, ErrorCode::NetworkException);
        bench.accepts(1, 4, C1, 5, 9);
        assert_eq!(bench.fired(), 0);
        bench.commit_sent(C1, 9).accepts(1, 4, C1, 5, 9).commit_acked(C1, 9).accepts(1, 4, C1, 5, 10);
        bench.accepts(1, 4, C1, 5, 9);
        assert_eq!(bench.fired(), 0, "the commit that timed out arrives once more");
        bench.accepts(1, 4, C1, 5, 10).commit_sent(C1, 9).accepts(1, 4, C1, 5, 9);
        assert_eq!(bench.fired(), 1);
    }

    /// The member has sent the same commit twice, and is moved back before the second answer comes.
    #[test]
    fn an_answer_to_a_commit_from_before_a_move_does_not_end_the_move() {
        let mut bench = committed();
        bench.commit_sent(C1, 10).commit_sent(C1, 10).commit_acked(C1, 10);
        let (from, to, why) = (Some(Offset(11)), Offset(0), SeekReason::Reset);
        bench.say(C1, Event::PositionMoved { partition: P, from, to, why }).commit_acked(C1, 10);
        bench.read(C1, 3, P1, 0).commit_sent(C1, 4).accepts(1, 4, C1, 5, 4).commit_acked(C1, 4);
        assert_eq!(bench.fired(), 0);
        assert_eq!(bench.commit_sent(C1, 3).accepts(1, 4, C1, 5, 3).fired(), 1);
    }

    /// The member commits the same offset several times and gets one answer before it closes the connection.
    #[test]
    fn every_copy_of_a_repeated_commit_may_arrive_late() {
        for (given_up, fired) in [(2, 0), (1, 1)] {
            let mut bench = committed();
            bench.commit_sent(C1, 10).commit_sent(C1, 10).commit_sent(C1, 10);
            bench.accepts(1, 4, C1, 5, 10).commit_acked(C1, 10);
            for _ in 0..given_up {
                bench.commit_fails(C1, 10, ErrorCode::NetworkException);
            }
            bench.accepts(1, 4, C1, 5, 12).accepts(1, 4, C1, 5, 10);
            assert_eq!(bench.fired(), fired);
        }
    }

    /// The member commits each record in a separate request, gets no answer, and then loses the connection.
    #[test]
    fn every_commit_that_timed_out_may_arrive_late() {
        let mut bench = committed();
        for offset in 11..611 {
            bench.commit_sent(C1, offset);
        }
        for offset in 11..611 {
            bench.commit_fails(C1, offset, ErrorCode::NetworkException);
        }
        bench.commit_sent(C1, 610).accepts(1, 4, C1, 5, 610);
        for offset in 11..611 {
            bench.accepts(1, 4, C1, 5, offset);
        }
        assert_eq!(bench.fired(), 0);
        bench.accepts(1, 4, C1, 5, 10);
        assert_eq!(bench.fired(), 1, "that commit did not time out");
    }

    #[test]
    fn a_commit_at_a_replaced_coordinator_does_not_count() {
        let mut bench = committed();
        bench.coordinates(2, 5).group(2, 5, GroupState::Stable, 6, &[C1]).accepts(2, 5, C1, 6, 12);
        bench.accepts(1, 4, C1, 5, 11);
        assert_eq!(bench.fired(), 0);
        bench.accepts(2, 5, C1, 6, 11);
        assert_eq!(bench.fired(), 1);
    }

    /// The commit was not acknowledged, but it is in the log when the next coordinator loads it.
    #[test]
    fn a_commit_that_the_coordinator_wrote_counts() {
        for (told, fired) in [(9, 0), (10, 1)] {
            let mut bench = committed();
            let why = SeekReason::Truncated;
            bench.commit_acked(C1, 10);
            bench.say(C1, Event::PositionMoved { partition: P, from: Some(Offset(10)), to: Offset(9), why });
            bench.commit_sent(C1, 9).accepts(1, 4, C1, 5, 9).coordinates(2, 5);
            bench.group(2, 5, GroupState::Stable, 6, &[C9]).owns(C9, 6, &[P]).committed_asked(C9);
            bench.committed_told(C9, Some(told)).accepts(2, 5, C9, 6, 9);
            assert_eq!(bench.fired(), fired);
        }
    }

    /// Without a coordinator the member could not send the commit. The member sends this old commit after a seek.
    #[test]
    fn a_commit_from_before_a_seek_may_be_sent_after_it() {
        for (sent, fired) in [(9, 0), (3, 1)] {
            let mut bench = committed();
            let why = SeekReason::Truncated;
            bench.say(C1, Event::PositionMoved { partition: P, from: Some(Offset(20)), to: Offset(2), why });
            bench.read(C1, 2, P1, 0).commit_sent(C1, sent).accepts(1, 4, C1, 5, 12).commit_acked(C1, sent);
            bench.accepts(1, 4, C1, 5, 3);
            assert_eq!(bench.fired(), fired);
        }
    }

    /// The member finds a coordinator only after a seek. It then sends all waiting commits, and its new position last.
    #[test]
    fn a_commit_after_a_seek_may_be_older_than_the_seek() {
        let mut bench = committed();
        let why = SeekReason::Truncated;
        bench.say(C1, Event::PositionMoved { partition: P, from: Some(Offset(13)), to: Offset(12), why });
        for offset in [11, 12, 13, 12] {
            bench.commit_sent(C1, offset);
        }
        for offset in [11, 12, 13, 12] {
            bench.accepts(1, 4, C1, 5, offset).commit_acked(C1, offset);
        }
        assert_eq!(bench.fired(), 0);
        bench.read(C1, 12, P1, 0).commit_sent(C1, 13).accepts(1, 4, C1, 5, 13).commit_acked(C1, 13);
        bench.accepts(1, 4, C1, 5, 12);
        assert_eq!(bench.fired(), 1);
    }

    /// The member had decided twice on the same offset before it was moved.
    #[test]
    fn equal_commits_from_before_a_seek_may_all_follow_it() {
        let mut bench = committed();
        let why = SeekReason::Truncated;
        bench.say(C1, Event::PositionMoved { partition: P, from: Some(Offset(14)), to: Offset(13), why });
        for offset in [11, 11, 12, 14, 13] {
            bench.commit_sent(C1, offset);
        }
        for offset in [11, 11, 12, 14, 13] {
            bench.accepts(1, 4, C1, 5, offset).commit_acked(C1, offset);
        }
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn a_member_that_was_moved_back_may_commit_the_lower_offset_once() {
        let mut bench = committed();
        bench.commit_sent(C1, 9).commit_sent(C1, 10);
        let why = SeekReason::Asked;
        bench.say(C1, Event::PositionMoved { partition: P, from: Some(Offset(10)), to: Offset(2), why });
        bench.accepts(1, 4, C1, 5, 9).accepts(1, 4, C1, 5, 10);
        bench.read(C1, 2, P1, 0).commit_sent(C1, 3).accepts(1, 4, C1, 5, 3);
        assert_eq!(bench.fired(), 0, "a commit from before the seek may arrive first");
        bench.accepts(1, 4, C1, 5, 3).commit_acked(C1, 3);
        assert_eq!(bench.fired(), 0, "a member may have to repeat its commit");
        bench.accepts(1, 4, C1, 5, 2);
        assert_eq!(bench.fired(), 1);
    }
}
