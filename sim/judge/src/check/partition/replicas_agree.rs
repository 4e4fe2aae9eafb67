//! Do replicas have the same records below their high watermarks? (`WB-LM`)

use trial_model::event::{Event, EventKind};

use super::{Check, Cited, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(replicas_agree, "WB-LM");
    about "Any two replicas have the same records below both their high watermarks.";
    judged_by Check: ReplicasAgree;
    leads_to [one_value_per_offset acked_records_are_readable];
    relies_on OwnTopic;
    finds ReplicaHasOtherRecord "{node} holds another record of {partition} than was committed"
        ["own" "committed" "below"];
}

struct ReplicasAgree;

impl Check for ReplicasAgree {
    fn hears(&self) -> Hears {
        Hears {
            after: &[
                EventKind::HighWatermarkAdvanced,
                EventKind::HighWatermarkAdopted,
                EventKind::HighWatermarkRestored,
            ],
            ..Hears::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let (id, to, epoch) = match *event {
            Event::HighWatermarkAdvanced { partition, epoch, to, .. } => (partition, to, Some(epoch)),
            Event::HighWatermarkAdopted { partition, epoch, to, .. } => (partition, to, Some(epoch)),
            Event::HighWatermarkRestored { partition, to } => (partition, to, None),
            _ => return,
        };
        let Some(partition) = scene.cluster.partition(id).filter(|partition| !partition.deleted) else {
            return;
        };
        let Some(own) =
            partition.replica(scene.node).and_then(|replica| replica.departs(&partition.committed_log))
        else {
            return;
        };
        let lawful = match epoch {
            Some(epoch) => partition.lawful(epoch),
            None => partition.losses.is_empty(),
        };
        if own.base >= to || !lawful {
            return;
        }
        let node = scene.node;
        let excuse =
            scene.excuse(|scene| !scene.setup.demands(INFO.name) && scene.has_diverged(partition, node));
        found.report_unless(excuse, INFO.name, |n| {
            let other = partition.committed_log.at(own.base);
            Violation::new(
                Finding::ReplicaHasOtherRecord,
                format!(
                    "{} has another record at {} @{} than the committed one",
                    Name(n, node),
                    Name(n, id),
                    own.base
                ),
            )
            .in_partition(id)
            .by(node)
            .of_record(own.base)
            .against(Cited::commit_of(id))
            .line(Label::Own, format!("@{}..{} epoch {} crc {:08x}", own.base, own.end, own.epoch, own.crc))
            .line(
                Label::Committed,
                other.map_or("?".into(), |(epoch, crc)| format!("epoch {epoch} crc {crc:08x}")),
            )
            .line(Label::Below, format!("high watermark {to} of {}", Name(n, node)))
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Stop;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_log_that_diverged_below_its_high_watermark_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2]).append(b(3), Follower, 0, 0, 9).hw(1, 1, 1, &[1, 2]).adopt(3, 1, 1);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn only_records_that_a_replica_still_has_must_agree() {
        for (start, fired) in [(0, 1), (1, 0)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.append(b(3), Follower, 0, 0, 9).stop(b(3), Stop::Crash).start(b(3));
            bench
                .recovered_from(3, start, 1, None)
                .replicated(0, 1, 7, &[2])
                .hw(1, 1, 1, &[1, 2])
                .adopt(3, 1, 1);
            assert_eq!(bench.fired(), fired, "the log starts at {start}");
        }
    }

    #[test]
    fn commits_after_an_unclean_election_by_the_former_leader_do_not_count() {
        for (unclean, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench
                .replicated(0, 1, 7, &[2, 3])
                .hw(1, 1, 1, &[1, 2, 3])
                .elected(2, 2, &[2], unclean)
                .leads(2, 2);
            bench.append(b(2), Leader, 1, 2, 9).hw(2, 2, 2, &[2]).append(b(1), Leader, 1, 1, 8);
            bench.hw(1, 1, 2, &[1]);
            assert_eq!(bench.fired(), fired);
        }
    }

    #[test]
    fn a_leader_replaced_before_it_started_need_not_match() {
        for (allowed, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::with(INFO.name, |setup| setup.topic_defaults.unclean = allowed).begun();
            bench.replicated(0, 1, 7, &[3]).hw(1, 1, 1, &[1, 3]);
            bench.elected(2, 2, &[2], true).elected(3, 3, &[3], true).leads(2, 2);
            bench.append(b(2), Leader, 0, 2, 9).hw(2, 2, 1, &[2]);
            assert_eq!(bench.fired(), fired);
        }
    }

    #[test]
    fn a_log_that_diverges_above_the_high_watermark_passes() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
        bench.replicated(1, 1, 8, &[2]).append(b(3), Follower, 1, 0, 9).hw(1, 1, 2, &[1, 2]).adopt(3, 1, 1);
        assert_eq!(bench.fired(), 0);
    }
}
