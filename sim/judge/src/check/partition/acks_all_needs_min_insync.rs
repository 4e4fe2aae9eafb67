//! Are acks=all writes acknowledged only while `min.insync.replicas` are in sync? (`WB-MinIsr`)

use trial_model::event::{Event, EventKind};

use super::{Check, Cited, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(acks_all_needs_min_insync, "WB-MinIsr");
    about "acks=all writes succeed only while min.insync.replicas replicas are in sync. With ELR the high watermark stands still otherwise (KIP-966).";
    judged_by Check: AcksAllNeedsMinInsync;
    leads_to [committed_records_exist];
    relies_on OwnTopic;
    finds AcknowledgesBelowMinInsync
        "{node} acknowledges to acks=all with in sync, fewer than, in {partition}"
        ["leader" "in sync" "asked for"] as AcknowledgedBelowMinInsync;
    finds CommitsBelowMinInsync "{node} moves the high watermark with in sync, fewer than, in {partition}"
        ["leader" "in sync" "asked for"] as CommittedBelowMinInsync;
}

struct AcksAllNeedsMinInsync;

impl Check for AcksAllNeedsMinInsync {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::ProduceAnswered, EventKind::HighWatermarkAdvanced], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let (id, epoch, isr, what, finding) = match event {
            Event::ProduceAnswered { partition, epoch, acks, error: None, isr, .. } if acks.all() => (
                *partition,
                *epoch,
                isr,
                "acknowledges acks=all writes to",
                Finding::AcknowledgesBelowMinInsync,
            ),
            Event::HighWatermarkAdvanced { partition, epoch, isr, .. } if scene.setup.elr => {
                (*partition, *epoch, isr, "moves the high watermark of", Finding::CommitsBelowMinInsync)
            }
            _ => return,
        };
        let Some(partition) = scene.cluster.partition(id) else { return };
        let least = partition.min_insync();
        if isr.len() >= least {
            return;
        }
        let node = scene.node;
        found.report(INFO.name, |n| {
            Violation::new(
                finding,
                format!(
                    "{} {what} {} with {} in sync, fewer than {least} replicas",
                    Name(n, node),
                    Name(n, id),
                    isr.len()
                ),
            )
            .in_partition(id)
            .by(node)
            .against(Cited::state_of(id))
            .told(
                format!("committed records of {} with {isr} in sync", Name(n, id)),
                format!("min.insync.replicas is {least}"),
            )
            .line(Label::Leader, format!("{} in epoch {epoch}", Name(n, node)))
            .line(Label::InSync, isr.to_string())
            .line(Label::AskedFor, format!("min.insync.replicas={}", partition.rules.min_insync))
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        protocol::{ErrorCode, produce::Acks},
        units::{LeaderEpoch, Offset},
    };

    use super::INFO;
    use crate::testing::*;

    fn answered(acks: Acks, isr: &[u32], error: Option<ErrorCode>) -> Event {
        let (base, end) = (Some(Offset(0)), Some(Offset(1)));
        Event::ProduceAnswered { partition: P, epoch: LeaderEpoch(1), acks, base, end, error, isr: set(isr) }
    }

    #[test]
    fn success_below_min_insync_replicas_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.say(b(1), answered(Acks::All, &[1], None));
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn an_error_or_acks_1_passes() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.say(b(1), answered(Acks::All, &[1], Some(ErrorCode::NotEnoughReplicas)));
        bench.say(b(1), answered(Acks::Leader, &[1], None)).say(b(1), answered(Acks::All, &[1, 2], None));
        assert_eq!(bench.fired(), 0);
    }
}
