//! Does a leader wait for every broker that the controller may elect? (`WB-RQS`)

use trial_model::event::{Event, EventKind};

use super::{Check, Cited, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(maximal_isr_covers_isr, "WB-RQS");
    about "A leader moves its high watermark only to what all members of the controller's committed ISR have (KIP-497).";
    judged_by Check: MaximalIsrCoversIsr;
    leads_to [isr_members_agree candidates_have_all_committed];
    relies_on OwnTopic;
    finds CommitsWithoutIsr "{node} moves the high watermark of {partition} without asking all of the ISR"
        ["moved" "in sync" "missing"] as CommittedWithoutWaiting;
}

struct MaximalIsrCoversIsr;

impl Check for MaximalIsrCoversIsr {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::HighWatermarkAdvanced], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::HighWatermarkAdvanced { partition: id, epoch, from, to, isr, .. } = event else { return };
        let Some(partition) = scene.cluster.partition(*id) else { return };
        let Some(truth) = partition.truth.as_ref().filter(|_| partition.is_newest(scene.node, *epoch)) else {
            return;
        };
        if partition.deleted || truth.isr.is_subset(isr) {
            return;
        }
        let missing = truth.isr.minus(isr);
        let passed = || missing.iter().filter(|it| !partition.is_forgotten_without_harm(*epoch, *it));
        if passed().next().is_none() {
            return;
        }
        let node = scene.node;
        let excuse = scene.excuse(|scene| passed().all(|it| scene.has_passed_forgotten(partition, it)));
        found.report_unless(excuse, INFO.name, |n| {
            Violation::new(
                Finding::CommitsWithoutIsr,
                format!(
                    "{} moves the high watermark of {} without waiting for the whole ISR",
                    Name(n, node),
                    Name(n, *id)
                ),
            )
            .in_partition(*id)
            .by(node)
            .against(Cited::state_of(*id))
            .told(
                format!("moved the high watermark {from} → {to} on {isr}"),
                format!("the controller had committed {} at {}s", truth.isr, partition.truth_since),
            )
            .line(Label::Moved, format!("{} moved the high watermark {from} → {to} on {isr}", Name(n, node)))
            .line(
                Label::InSync,
                format!("the controller had committed {} at {}s", truth.isr, partition.truth_since),
            )
            .line(Label::Missing, missing.to_string())
        });
    }
}

#[cfg(test)]
mod tests {
    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_leader_that_ignores_an_isr_member_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2]).hw(1, 1, 1, &[1, 2]);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_larger_set_and_a_replaced_leader_pass() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.shrink(1, 1, &[1, 2]).replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
        bench.elect(2, 2, &[2, 3]).replicated(1, 1, 8, &[2]).hw(1, 1, 2, &[1, 2]);
        assert_eq!(bench.fired(), 0);
    }
}
