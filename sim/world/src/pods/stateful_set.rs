//! When a StatefulSet creates a pod, and when it updates one. Kubernetes 1.37: `stateful_set_control.go`.
//!
//! The brokers are one set, and the dedicated controllers another.

use trial_model::{event::Event, time::Instant, units::NodeId};
use trial_scenario::pods::{PodManagementPolicy, PodOperator};
use trial_trace::acted::{ActedSetting, Adjustment, SettingEffect};

use super::{
    Kubernetes, acted, is_voter,
    kubelet::{Existence, Server},
};
use crate::World;

const POLICY: &str = "podManagementPolicy";

impl Kubernetes {
    /// The pods of the set of `node`, by their ordinals.
    fn set_of(&self, node: NodeId) -> impl Iterator<Item = &Server> {
        self.servers.values().filter(move |it| it.node.role() == node.role())
    }

    fn is_ordered(&self, server: &Server) -> bool {
        let policy = server.pod.and_then(|it| it.pod_management_policy).unwrap_or_default();
        self.spec.operator == PodOperator::StatefulSet && policy == PodManagementPolicy::OrderedReady
    }

    /// The pod for which the creation of `server` has to wait.
    pub(super) fn blocker_of(&self, server: &Server, now: Instant) -> Option<&Server> {
        let mut earlier = self.set_of(server.node).filter(|it| it.node < server.node);
        earlier.find(|it| !it.is_available(now) && !it.is_warming_up(now)).filter(|_| self.is_ordered(server))
    }

    /// Creates the deleted pods whose turn it is.
    pub(super) fn create_pods(&mut self, world: &World) {
        let now = world.now;
        let missing = self.servers.values().filter(|it| !matches!(it.existence, Existence::Since(_)));
        let missing: Vec<_> =
            missing.map(|it| (it.node, self.blocker_of(it, now).map(|it| it.node))).collect();
        for (node, blocker) in missing {
            let Some(server) = self.servers.get_mut(&node) else { continue };
            match blocker {
                None => server.create(now),
                Some(blocker) if server.existence == Existence::Gone => hold_back(server, blocker, world),
                Some(_) => {}
            }
        }
    }

    /// Notes that `blocker` does not get ready while the later pods of its set are missing.
    pub(super) fn blame_order_for(&mut self, blocker: NodeId) {
        let of_set = self.servers.values_mut().filter(|it| it.node.role() == blocker.role());
        let held = of_set.filter(|it| it.existence == Existence::HeldBack);
        for setting in held.filter_map(|it| it.acted.iter_mut().rfind(|it| it.key == POLICY)) {
            if !setting.nodes.contains(&blocker.to_string()) {
                setting.nodes.push(blocker.to_string());
            }
        }
    }

    /// Why a rolling update may not delete `node` yet. It has `maxUnavailable: 1`.
    pub(super) fn update_obstacle(&self, node: NodeId, now: Instant) -> Option<String> {
        let server = &self.servers[&node];
        // With `Parallel`, a pod that is unavailable anyway does not count against the limit.
        if !self.is_ordered(server) && !server.is_available(now) && !server.is_warming_up(now) {
            return None;
        }
        self.set_of(node).find(|it| !it.is_available(now)).map(|it| match it.ready_since {
            None => format!("{} is not ready", it.node),
            Some(_) => format!("{} has not been ready for minReadySeconds", it.node),
        })
    }
}

fn hold_back(server: &mut Server, blocker: NodeId, world: &World) {
    let node = server.node;
    server.existence = Existence::HeldBack;
    let why = format!(
        "StatefulSet creates the pod of {node} only when {blocker} is ready ({POLICY}: OrderedReady)"
    );
    server.events.push(Event::PodSpared { why });
    let mut setting = ActedSetting {
        value: "OrderedReady".into(),
        is_default: true,
        how: SettingEffect::Decided,
        what: "held back a pod until the earlier ones were ready".into(),
        helps: Adjustment::To("Parallel".into()),
        last: Instant::FOREVER.0,
        ..acted(node, POLICY, "pod_management_policy", world.now)
    };
    // The earlier pod may need this voter to get ready.
    setting.nodes.extend((is_voter(node, world) && is_voter(blocker, world)).then(|| blocker.to_string()));
    server.acted.push(setting);
}
