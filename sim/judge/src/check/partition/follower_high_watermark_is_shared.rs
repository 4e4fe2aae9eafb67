//! Does a follower's high watermark cover only records that it shares with its leader? (`WB-HWLM`)

use trial_model::event::{Event, EventKind};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(follower_high_watermark_is_shared, "WB-HWLM");
    about "A follower's high watermark covers only records that it shares with the leader, and is never higher than a leader's.";
    judged_by Check: FollowerHighWatermarkIsShared;
    leads_to [no_truncation_below_high_watermark];
    relies_on OwnTopic;
    finds FollowerCommitsUnshared
        "{node} takes for committed in {partition} what it does not share with its leader"
        ["adopted" "announced" "shared"];
}

struct FollowerHighWatermarkIsShared;

impl Check for FollowerHighWatermarkIsShared {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::HighWatermarkAdopted], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::HighWatermarkAdopted { partition: id, epoch, to, .. } = *event else { return };
        let Some(partition) = scene.cluster.partition(id) else { return };
        let Some(replica) = partition.replica(scene.node) else { return };
        if partition.deleted || id.is_metadata() {
            return;
        }
        let unannounced = to > partition.high_watermark && !partition.leaderships.is_empty();
        let parts = replica.parts(&partition.committed_log) && replica.agreed < to;
        if !unannounced && !parts {
            return;
        }
        let node = scene.node;
        let excuse = scene.excuse(|scene| {
            scene.is_former_epoch(partition, epoch)
                || !scene.setup.demands(INFO.name) && scene.has_diverged(partition, node)
        });
        found.report_unless(excuse, INFO.name, |n| {
            Violation::new(
                Finding::FollowerCommitsUnshared,
                format!(
                    "{} raises its high watermark of {} past the records that it shares with its leader",
                    Name(n, node),
                    Name(n, id)
                ),
            )
            .in_partition(id)
            .by(node)
            .line(Label::Adopted, format!("{to} in epoch {epoch} by {}", Name(n, node)))
            .line(Label::Announced, format!("at most {}", partition.high_watermark))
            .line(Label::Shared, format!("up to {}", replica.agreed))
        });
    }
}

#[cfg(test)]
mod tests {
    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_high_watermark_above_the_leaders_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2, 3]).adopt(2, 1, 1);
        assert_eq!(bench.fired(), 1);
    }

    /// Broker 2 was elected uncleanly and starts to lead after broker 1 was elected again. Broker 3 follows broker 2.
    #[test]
    fn a_follower_of_a_replaced_leader_may_have_its_high_watermark() {
        for (unclean, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::with(INFO.name, |setup| setup.topic_defaults.unclean = true).begun();
            bench.replicated(0, 1, 7, &[4]).hw(1, 1, 1, &[1, 4]);
            bench.elected(2, 2, &[2], unclean).elected(1, 3, &[1], true).leads(2, 2);
            bench
                .append(b(2), Leader, 0, 2, 9)
                .append(b(3), Follower, 0, 2, 9)
                .hw(2, 2, 1, &[2])
                .adopt(3, 2, 1);
            assert_eq!(bench.fired(), fired);
        }
    }

    #[test]
    fn an_older_high_watermark_passes() {
        let mut bench = Bench::of(INFO.name).begun();
        bench
            .replicated(0, 1, 7, &[2, 3])
            .replicated(1, 1, 8, &[2, 3])
            .hw(1, 1, 2, &[1, 2, 3])
            .adopt(2, 1, 1);
        assert_eq!(bench.fired(), 0);
    }
}
