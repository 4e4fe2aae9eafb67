//! Does a leader send one ISR proposal at a time? (`WB-PendingAP`)

use trial_model::{
    event::{Event, EventKind},
    units::{NodeId, NodeSet, TopicPartition},
};
use trial_trace::world_event::WorldEvent;

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(one_isr_proposal_in_flight, "WB-PendingAP");
    about "A leader has at most one unanswered AlterPartition request for a partition.";
    judged_by Check: OneIsrProposalInFlight::default();
    leads_to [];
    relies_on Nothing;
    finds TwoIsrProposals "{node} proposes another ISR of {partition} before the first is answered"
        ["first" "second"];
}

/// The ISR proposals without an answer.
#[derive(Default)]
struct OneIsrProposalInFlight {
    pending: Vec<(NodeId, TopicPartition, NodeSet)>,
}

impl Check for OneIsrProposalInFlight {
    fn hears(&self) -> Hears {
        Hears {
            after: &[
                EventKind::IsrProposed,
                EventKind::IsrAdopted,
                EventKind::IsrProposalFailed,
                EventKind::IsrProposalForgotten,
                EventKind::LeaderStarted,
                EventKind::FollowerStarted,
                EventKind::ReplicaStopped,
            ],
            ..Hears::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Some(id) = event.partition() else { return };
        let node = scene.node;
        let at = self.pending.iter().position(|(who, which, _)| (*who, *which) == (node, id));
        let Event::IsrProposed { from, to, .. } = event else {
            // The proposal was adopted, refused or forgotten, or the broker has a new role. A retry reports the proposal again.
            at.map(|at| self.pending.swap_remove(at));
            return;
        };
        let Some(at) = at else {
            self.pending.push((node, id, to.clone()));
            return;
        };
        let before = std::mem::replace(&mut self.pending[at].2, to.clone());
        found.report(INFO.name, |n| {
            Violation::new(
                Finding::TwoIsrProposals,
                format!(
                    "{} proposes another ISR of {} while the first is in flight",
                    Name(n, node),
                    Name(n, id)
                ),
            )
            .in_partition(id)
            .by(node)
            .line(Label::First, before.to_string())
            .line(Label::Second, format!("{from} → {to}"))
        });
    }

    fn world(&mut self, _scene: Scene<'_>, event: &WorldEvent, _found: &mut Found) {
        if let WorldEvent::NodeStarted { node } | WorldEvent::NodeStopped { node, .. } = event {
            self.pending.retain(|(who, ..)| who != node);
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        protocol::ErrorCode,
        units::{LeaderEpoch, PartitionEpoch},
    };

    use super::INFO;
    use crate::testing::*;

    fn proposed(to: &[u32]) -> Event {
        let (epoch, partition_epoch) = (LeaderEpoch(1), PartitionEpoch(1));
        Event::IsrProposed { partition: P, epoch, partition_epoch, from: set(&[1, 2, 3]), to: set(to) }
    }

    #[test]
    fn a_second_proposal_before_the_answer_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.say(b(1), proposed(&[1, 2])).say(b(1), proposed(&[1]));
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn after_an_answer_it_may_propose_again() {
        let mut bench = Bench::of(INFO.name).begun();
        let error = ErrorCode::InvalidUpdateVersion;
        let failed = Event::IsrProposalFailed { partition: P, epoch: LeaderEpoch(1), error, retried: false };
        bench
            .say(b(1), proposed(&[1, 2]))
            .say(b(1), failed)
            .say(b(1), proposed(&[1]))
            .say(b(2), proposed(&[2]));
        assert_eq!(bench.fired(), 0);
    }
}
