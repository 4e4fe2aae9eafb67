//! Do all replicas that a leader counted have the records that it commits? (`WB-StrongIsr`)

use trial_model::event::{Event, EventKind};

use super::{Check, Cited, Finding, Found, Hears, Label, Mistake, Name, Scene, Violation, declare};

declare! {
    safety(isr_members_agree, "WB-StrongIsr");
    about "Records that a leader commits are present and equal on every running replica that it counted as in sync.";
    judged_by Check: IsrMembersAgree;
    leads_to [candidates_have_all_committed];
    relies_on OwnTopic;
    finds IsrMemberLacksRecords "{node} commits records of {partition} that does not have"
        ["committed" "counted" "content"] as CommittedWithoutWaiting;
}

struct IsrMembersAgree;

impl Check for IsrMembersAgree {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::HighWatermarkAdvanced], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::HighWatermarkAdvanced { partition: id, epoch, from, to, isr, .. } = event else { return };
        let Some(partition) = scene.cluster.partition(*id).filter(|partition| !partition.deleted) else {
            return;
        };

        for member in isr.iter().filter(|member| *member != scene.node) {
            let Some(replica) = partition.replica(member) else { continue };
            // The leader counts a replica by its last fetch. Since then the replica may have lost records in a crash,
            // or truncated them for a newer leader. The leader cannot know that yet, so it is no violation.
            let moved_on = replica.epoch > *epoch || replica.lost_to.is_some_and(|lost| lost >= *to);
            if !replica.open || replica.opaque || moved_on || replica.holds(&partition.committed_log, *to) {
                continue;
            }
            let node = scene.node;
            let excuse = scene.excuse(|scene| {
                scene.is_former_epoch(partition, *epoch)
                    || !scene.setup.demands(INFO.name)
                        && (scene.has_old_positions(partition) || scene.has_diverged(partition, member))
            });
            found.report_unless(excuse, INFO.name, |n| {
                let parts = replica.parts(&partition.committed_log);
                let (what, but) = match parts {
                    true => (
                        format!("followed in epoch {} without truncating its log", replica.epoch),
                        format!("from @{} on, its records differ from those of the leader", replica.agreed),
                    ),
                    false => (
                        format!(
                            "moved the high watermark {from} → {to} without waiting for {}",
                            Name(n, member)
                        ),
                        format!("{} may be in the ISR, and its log ends at {}", Name(n, member), replica.end),
                    ),
                };
                let followed = Cited::last(&[EventKind::FollowerStarted]).by(member).of(*id);
                Violation::new(
                    Finding::IsrMemberLacksRecords,
                    format!(
                        "{} commits records of {} that the ISR member {} does not have",
                        Name(n, node),
                        Name(n, *id),
                        Name(n, member)
                    ),
                )
                .in_partition(*id)
                .by(node)
                .decided(parts.then_some(followed))
                .mistaken(parts.then_some(Mistake::KeptOtherRecords))
                .against(Cited::last(&[EventKind::IsrProposed, EventKind::LeaderElected]).of(*id))
                .told(what, but)
                .line(Label::Committed, format!("up to {to} by {} in epoch {epoch} on {isr}", Name(n, node)))
                .line(
                    Label::Missing,
                    format!(
                        "{}: its log ends at {} and matches up to {}",
                        Name(n, member),
                        replica.end,
                        replica.agreed
                    ),
                )
                .line(
                    Label::Content,
                    if parts { "it has a different record there" } else { "it has no record there" }.into(),
                )
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Stop;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_counted_replica_with_another_record_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.append(b(1), Leader, 0, 1, 7).append(b(2), Follower, 0, 0, 9).append(b(3), Follower, 0, 1, 7);
        bench.hw(1, 1, 1, &[1, 2, 3]);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_counted_replica_may_have_truncated_for_a_newer_leader() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 8, &[3]);
        bench.elect(2, 2, &[2, 3]).leads(2, 2).follows(3, 2, 2).truncate(3, 1, 0).hw(1, 1, 1, &[1, 2, 3]);
        assert_eq!(bench.fired(), 0);
    }

    /// Broker 2 has copied @0 and @1, and loses one in each restart. It never had @2.
    #[test]
    fn a_replica_may_be_counted_for_what_it_had_before_two_restarts() {
        for (committed, fired) in [(2, 0), (3, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 8, &[2, 3]).replicated(2, 1, 9, &[3]);
            for (end, last_crc) in [(1, Some(7)), (0, None)] {
                bench.stop(b(2), Stop::PowerLoss).start(b(2)).recovered(2, end, last_crc);
            }
            bench.hw(1, 1, committed, &[1, 2, 3]);
            assert_eq!(bench.fired(), fired, "{committed}");
        }
    }
}
