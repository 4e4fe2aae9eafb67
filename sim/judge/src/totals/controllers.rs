//! When did the cluster have no controller that could decide anything?

use std::ops::Range;

use trial_model::{
    event::Event,
    time::Instant,
    units::{NodeId, NodeRole},
};
use trial_trace::world_event::WorldEvent;

use crate::scene::Scene;

/// The times without a controller.
#[derive(Debug, Default)]
pub(super) struct ControllerGaps {
    /// Whether there has been a controller, or a fault. The first election is no gap.
    has_begun: bool,
    /// When something last happened that can begin or end a gap.
    changed: Instant,
    /// When the present gap began.
    since: Option<Instant>,
    /// The gaps that have ended.
    ended: Vec<Range<Instant>>,
}

impl ControllerGaps {
    /// Takes an event of a server.
    pub(super) fn event(&mut self, at: Instant, node: NodeId, event: &Event) {
        if node.role() == NodeRole::Controller
            || matches!(event, Event::ControllerActivated { .. } | Event::ControllerResigned { .. })
        {
            self.changed = at;
        }
    }

    /// Takes an event of the simulated world.
    pub(super) fn world(&mut self, at: Instant, event: &WorldEvent) {
        self.changed = at;
        self.has_begun |= matches!(event, WorldEvent::FaultBegan { .. });
    }

    /// Looks whether there is a controller.
    pub(super) fn tick(&mut self, scene: Scene<'_>) {
        if has_controller(scene) {
            self.has_begun = true;
            self.ended.extend(self.since.take().map(|since| since..self.changed));
        } else if self.has_begun {
            self.since.get_or_insert(self.changed);
        }
    }

    /// The longest gap up to `now`.
    pub(super) fn longest(&self, now: Instant) -> Option<Range<Instant>> {
        self.all(now).into_iter().max_by_key(|gap| gap.end.since(gap.start))
    }

    /// All gaps up to `now`.
    pub(super) fn all(&self, now: Instant) -> Vec<Range<Instant>> {
        self.ended.iter().cloned().chain(self.since.map(|since| since..now)).collect()
    }
}

/// Whether a controller is active, runs, and has the majority or the session that it needs to decide.
fn has_controller(scene: Scene<'_>) -> bool {
    let cluster = scene.cluster;
    let runs = |node| cluster.process(node).is_some_and(|process| process.is_running());
    if !scene.setup.has_zookeeper() {
        return cluster.quorum.leader().is_some_and(|it| it.active == Some(it.epoch) && runs(it.node));
    }
    let (ensemble, majority) = (&cluster.ensemble, cluster.quorum.majority());
    ensemble.controller.is_some_and(|(node, _)| runs(node) && ensemble.has_session(node))
        && ensemble.leader(majority).is_some_and(runs)
}
