//! Does the application learn the outcome of each acknowledgement? (`SH-AckOutcome`)

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind},
    protocol::share::Acknowledgement,
    time::Instant,
    units::{NodeId, Offset, TopicPartition},
};
use trial_trace::world_event::WorldEvent;

use super::{Check, Cited, Finding, Found, Hears, Scene, Violation, declare};

declare! {
    liveness(acknowledgements_get_outcomes, "SH-AckOutcome").waiting_for_clients();
    about "A share consumer that goes on running tells its application for each acknowledgement whether it counts (KIP-932).";
    judged_by Check: AcknowledgementsGetOutcomes::default();
    leads_to [share_groups_finish];
    relies_on Nothing;
    finds DropsAcknowledgement "{node} never tells the outcome of an acknowledgement in {partition}" as DroppedAcknowledgements;
}

#[derive(Default)]
struct AcknowledgementsGetOutcomes {
    /// When the acknowledgements without an outcome were made. A member may have got a record more than once.
    open: BTreeMap<(NodeId, TopicPartition, Offset), Vec<Instant>>,
}

impl Check for AcknowledgementsGetOutcomes {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::ShareAcknowledging, EventKind::ShareAcknowledged], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        match *event {
            Event::ShareAcknowledging { partition, offset, .. } => {
                self.open.entry((scene.node, partition, offset)).or_default().push(scene.at);
            }
            Event::ShareAcknowledged { partition, first, last, kind, .. }
                if ![Acknowledgement::Renew, Acknowledgement::Gap].contains(&kind) =>
            {
                let told = (scene.node, partition, first)..=(scene.node, partition, last);
                self.open
                    .extract_if(told, |_, times| times.pop().is_some() && times.is_empty())
                    .for_each(drop);
            }
            _ => {}
        }
    }

    fn world(&mut self, _: Scene<'_>, event: &WorldEvent, _: &mut Found) {
        if let WorldEvent::NodeStarted { node } = event {
            self.open.retain(|(client, ..), _| client != node);
        }
    }

    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        let runs = |node: NodeId| scene.cluster.process(node).is_some_and(|it| it.is_running());
        let is_late = |node, at: Instant| {
            at + scene.setup.patience.lag < scene.at && runs(node) && !scene.excuses_waiting(INFO.name, node)
        };
        let (&(node, partition, offset), at) = self
            .open
            .iter()
            .map(|(key, times)| (key, &times[0]))
            .find(|((node, ..), at)| is_late(*node, **at))?;
        let (name, what) = (
            &scene.setup.client(node)?.name,
            format!("acknowledged {} @{offset}", scene.cluster.called(partition)),
        );
        let violation = Violation::new(
            Finding::DropsAcknowledgement,
            format!("{name} has {what}, and received no outcome"),
        );
        let last = Cited::last(&[EventKind::ShareAcknowledging]).by(node).of(partition).until(*at);
        Some(
            violation
                .by(node)
                .in_partition(partition)
                .decided(last)
                .told(what, "its application received no outcome"),
        )
    }
}
