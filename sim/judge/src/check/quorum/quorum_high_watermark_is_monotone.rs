//! Does the quorum's high watermark never go back? (`WB-Raft-HW`)

use trial_model::event::{Event, EventKind};

use super::{Check, Coordination, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(quorum_high_watermark_is_monotone, "WB-Raft-HW").only_under(Coordination::KRaft);
    about "A member's high watermark never goes back. A leader commits nothing before it commits a record of its own epoch, and never less than former leaders.";
    judged_by Check: QuorumHighWatermarkIsMonotone;
    leads_to [metadata_log_agrees metadata_images_agree];
    relies_on Log;
    finds QuorumHighWatermarkGoesBack "the quorum's high watermark on {node} is wrong: goes back from to"
        ["moved" "wrong" "committed"];
    finds QuorumHighWatermarkBeyondLogEnd
        "the quorum's high watermark on {node} is wrong: lies beyond the log end"
        ["moved" "wrong" "committed"];
    finds QuorumCommitsOldEpoch
        "the quorum's high watermark on {node} is wrong: is committed, but epoch begins at"
        ["moved" "wrong" "committed"] as CommittedEarlierEpochs;
    finds QuorumCommitsLessThanBefore
        "the quorum's high watermark on {node} is wrong: is less than, which was committed before"
        ["moved" "wrong" "committed"];
}

struct QuorumHighWatermarkIsMonotone;

impl Check for QuorumHighWatermarkIsMonotone {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::QuorumHighWatermarkAdvanced], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::QuorumHighWatermarkAdvanced { epoch, from, to, leader, log_end } = *event else { return };
        let (quorum, node) = (&scene.cluster.quorum, scene.node);
        let log = &quorum.log;
        let known = log.replica(node).and_then(|replica| replica.high_watermark);
        let begun = quorum.elections.iter().rev().find(|(known, who, ..)| (*known, *who) == (epoch, node));
        let earlier = log.moved.as_ref().filter(|moved| moved.epoch < epoch);
        let (finding, wrong) = if to < from || known.is_some_and(|known| to < known) {
            let wrong = format!("it goes back from {} to {to}", known.unwrap_or(from));
            (Finding::QuorumHighWatermarkGoesBack, wrong)
        } else if to > log_end {
            (Finding::QuorumHighWatermarkBeyondLogEnd, format!("{to} is beyond the log end {log_end}"))
        } else if let Some((.., end)) = begun.filter(|(.., end)| leader && to <= *end) {
            (
                Finding::QuorumCommitsOldEpoch,
                format!("{to} is committed, but the leader's epoch {epoch} starts at {end}"),
            )
        } else if let Some(moved) = earlier.filter(|moved| leader && log.lost_disks == 0 && to < moved.to) {
            let wrong = format!("{to} is less than {}, which was committed before", moved.to);
            (Finding::QuorumCommitsLessThanBefore, wrong)
        } else {
            return;
        };
        found.report(INFO.name, |n| {
            Violation::new(finding, format!("the quorum's high watermark on {} is wrong", Name(n, node)))
                .in_partition(log.id)
                .because(&*wrong)
                .by(node)
                .line(Label::Moved, format!("{} {from} → {to} in epoch {epoch}", Name(n, node)))
                .line(Label::Wrong, wrong)
                .line(Label::Committed, format!("up to {}", log.high_watermark))
        });
    }
}

#[cfg(test)]
mod tests {
    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_commit_before_the_leaders_own_epoch_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench
            .metadata(1, 0, 1, 7)
            .metadata(2, 0, 1, 7)
            .quorum(2, 2)
            .metadata(2, 1, 2, 8)
            .metadata_hw(2, 2, 1, true);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_commit_of_its_own_record_covers_older_epochs() {
        let mut bench = Bench::of(INFO.name);
        bench
            .metadata(1, 0, 1, 7)
            .metadata(2, 0, 1, 7)
            .quorum(2, 2)
            .metadata(2, 1, 2, 8)
            .metadata_hw(2, 2, 2, true);
        bench.metadata_hw(2, 2, 2, true);
        assert_eq!(bench.fired(), 0);
        bench.metadata_hw(2, 2, 1, false);
        assert_eq!(bench.fired(), 1);
    }
}
