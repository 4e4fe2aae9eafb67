//! Rolling updates and drains: which pod is deleted next, and what that waits for.

use std::{collections::BTreeSet, time::Duration};

use trial_model::{
    event::Event,
    time::Instant,
    units::{NodeId, NodeRole},
};
use trial_scenario::pods::{PodOperator, ProbeCheck};
use trial_trace::acted::{ActedSetting, Adjustment, SettingEffect};

use super::{
    Kubernetes, acted, is_voter,
    strimzi::{Roller, Turn},
};
use crate::World;

/// How often a StatefulSet looks at its pods.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// `kubectl drain` repeats a rejected eviction after five seconds.
const EVICT_EVERY: Duration = Duration::from_secs(5);

/// What decides when the next pod is deleted.
pub(super) enum Pace {
    Drain,
    StatefulSet,
    Strimzi(Roller),
}

/// A rolling update or a drain that has pods left.
pub(super) struct Rollout {
    pub(super) id: String,
    pace: Pace,
    down: Duration,
    began: Instant,
    left: Vec<NodeId>,
    done: Vec<NodeId>,
    /// Why the next pod has to wait.
    obstacle: Option<String>,
    /// The obstacles that were reported since the last deletion.
    reported: BTreeSet<String>,
    pub(super) next_try: Instant,
}

impl Rollout {
    pub(super) fn new(id: String, left: Vec<NodeId>, pace: Pace, down: Duration, began: Instant) -> Rollout {
        let (done, reported) = (Vec::new(), BTreeSet::new());
        Rollout { id, pace, down, began, left, done, obstacle: None, reported, next_try: began }
    }

    fn is_drain(&self) -> bool {
        matches!(self.pace, Pace::Drain)
    }

    pub(super) fn is_strimzis(&self) -> bool {
        matches!(self.pace, Pace::Strimzi(_))
    }

    fn name(&self) -> String {
        format!("{} `{}`", if self.is_drain() { "drain" } else { "rolling update" }, self.id)
    }

    /// How far it has come.
    pub(super) fn unfinished(&self) -> String {
        let why = self.obstacle.as_ref().map(|it| format!(", because {it}")).unwrap_or_default();
        format!("only {} had their turn before the chaos phase ended{why}", self.done.len())
    }

    /// Deletes the pods whose turn it is. Returns whether any is left.
    pub(super) fn advance(&mut self, pods: &mut Kubernetes, world: &World) -> bool {
        let now = world.now;
        // A pod that something else has replaced meanwhile has the new revision, or runs on another machine.
        self.left.retain(|it| pods.servers[it].is_older_than(self.began));
        while now >= self.next_try && !self.left.is_empty() {
            let Pace::Strimzi(roller) = &mut self.pace else {
                self.try_each(pods, world);
                break;
            };
            match roller.turn(pods, world, &self.left) {
                Turn::Delete(node) => self.delete(node, pods, world),
                Turn::Spare { node, why } => self.spare(node, why, pods),
                Turn::Sleep(until) => self.next_try = until,
            }
        }
        !self.left.is_empty()
    }

    /// One pass of a drain or of a StatefulSet.
    fn try_each(&mut self, pods: &mut Kubernetes, world: &World) {
        let mut nodes = self.left.clone();
        if !self.is_drain() {
            nodes.reverse();
        }
        self.next_try = world.now + if self.is_drain() { EVICT_EVERY } else { LOOK_EVERY };
        let mut waiting = None;
        for node in nodes {
            let obstacle = if self.is_drain() {
                pods.budget_obstacle(node)
            } else {
                pods.update_obstacle(node, world.now)
            };
            match obstacle {
                Some(why) => _ = waiting.get_or_insert((node, why)),
                None => self.delete(node, pods, world),
            }
        }
        if let Some((node, why)) = waiting {
            self.spare(node, why, pods);
        }
    }

    fn delete(&mut self, node: NodeId, pods: &mut Kubernetes, world: &World) {
        let hasty = self.hasty_settings(node, pods, world);
        if let Some(server) = pods.servers.get_mut(&node) {
            server.acted.extend(hasty);
            server.delete(world.now, self.down, self.name());
        }
        self.left.retain(|it| *it != node);
        self.done.push(node);
        self.obstacle = None;
        self.reported.clear();
    }

    /// Reports an obstacle once, as an event of a running pod that has yet to be deleted: `node`, if it is one.
    fn spare(&mut self, node: NodeId, why: String, pods: &mut Kubernetes) {
        let running = self.left.iter().copied().filter(|it| !pods.servers[it].is_restarting());
        let reporter = running.min_by_key(|it| *it != node);
        if let Some(server) = reporter.and_then(|it| pods.servers.get_mut(&it))
            && self.reported.insert(why.clone())
        {
            server.events.push(Event::PodSpared { why: format!("{} waits: {why}", self.name()) });
        }
        self.obstacle = Some(why);
    }

    /// The settings that let `node` go while an earlier pod of this rollout is missing from the quorum, or from an ISR of both.
    fn hasty_settings(&self, node: NodeId, pods: &Kubernetes, world: &World) -> Vec<ActedSetting> {
        let is_missing = |other: &NodeId| {
            let is_away = pods.servers[other].is_restarting();
            let mut shared = world
                .director
                .view()
                .partitions()
                .filter(|(_, it)| it.replicas.contains(&node) && it.replicas.contains(other));
            is_away && is_voter(node, world) && is_voter(*other, world)
                || shared.any(|(_, it)| is_away || !it.isr.contains(*other))
        };
        let Some(pod) = pods.servers[&node].pod.filter(|_| self.done.iter().any(is_missing)) else {
            return Vec::new();
        };
        let setting = |key: &str, field: &str, value: Option<String>, helps| ActedSetting {
            is_default: value.is_none(),
            value: value.unwrap_or("none".into()),
            how: SettingEffect::Decided,
            what: "let a pod be deleted before an earlier one was in sync".into(),
            helps,
            ..acted(node, key, field, world.now)
        };
        let (budget, check) = (pods.spec.max_unavailable, pod.readiness_probe.map(|it| it.check));
        let mut all = Vec::new();
        if self.is_drain() && budget != Some(1) {
            let it =
                setting("maxUnavailable", "", budget.map(|it| it.to_string()), Adjustment::To("1".into()));
            all.push(ActedSetting { owner: "topology.pods.max_unavailable".into(), ..it });
        } else if node.role() == NodeRole::Broker && check != Some(ProbeCheck::InSync) {
            let better = Adjustment::To(ProbeCheck::InSync.name().into());
            all.push(setting(
                "readinessProbe",
                "readiness_probe.check",
                check.map(|it| it.name().into()),
                better,
            ));
        }
        if !self.is_drain() && pods.spec.operator == PodOperator::StatefulSet {
            let it =
                setting("minReadySeconds", "min_ready", Some(pod.min_ready.to_string()), Adjustment::Raise);
            all.push(ActedSetting { is_default: pod.min_ready.0.is_zero(), ..it });
        }
        all
    }
}

impl Kubernetes {
    /// The PodDisruptionBudget, with the eviction policy `IfHealthyBudget`: an unready pod may go while the budget holds.
    fn budget_obstacle(&self, node: NodeId) -> Option<String> {
        let most = self.spec.max_unavailable?;
        let is_shared = self.spec.operator == PodOperator::Strimzi && !self.has_zookeeper;
        let covered = self
            .servers
            .values()
            .filter(|it| it.pod.is_some() && (is_shared || it.node.role() == node.role()));
        let unready: Vec<NodeId> =
            covered.filter(|it| it.node != node && it.ready_since.is_none()).map(|it| it.node).collect();
        (unready.len() >= most as usize).then(|| {
            let other = unready.first().map(|it| format!(", and {it} is not ready")).unwrap_or_default();
            format!("the PodDisruptionBudget has maxUnavailable {most}{other}")
        })
    }
}
