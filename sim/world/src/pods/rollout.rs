//! Rolling updates and drains: which pod is deleted next, and what that waits for.

use std::time::Duration;

use trial_model::{
    event::Event,
    time::Instant,
    units::{NodeId, NodeRole},
};
use trial_scenario::pods::{PodOperator, ProbeCheck};
use trial_trace::acted::{ActedSetting, Adjustment, SettingEffect};

use super::{Kubernetes, acted, kubelet::Server};
use crate::{Life, World};

/// How often a rolling update looks at the pods.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// `kubectl drain` repeats a rejected eviction after five seconds.
const EVICT_EVERY: Duration = Duration::from_secs(5);

/// A rolling update or a drain that has pods left.
pub(super) struct Rollout {
    pub(super) id: String,
    is_drain: bool,
    down: Duration,
    left: Vec<NodeId>,
    done: Vec<NodeId>,
    /// Why the next pod has to wait.
    obstacle: Option<String>,
    pub(super) next_try: Instant,
}

impl Rollout {
    pub(super) fn new(id: String, left: Vec<NodeId>, is_drain: bool, down: Duration) -> Rollout {
        Rollout { id, is_drain, down, left, done: Vec::new(), obstacle: None, next_try: Instant::ZERO }
    }

    /// How far it has come.
    pub(super) fn unfinished(&self) -> String {
        let why = self.obstacle.as_ref().map(|it| format!(", because {it}")).unwrap_or_default();
        format!("only {} had their turn before the chaos phase ended{why}", self.done.len())
    }

    /// Deletes the pods whose turn it is. Returns whether any is left.
    pub(super) fn advance(&mut self, pods: &mut Kubernetes, world: &World) -> bool {
        let now = world.now;
        if now < self.next_try {
            return true;
        }
        self.next_try = now + if self.is_drain { EVICT_EVERY } else { LOOK_EVERY };
        let name = format!("{} `{}`", if self.is_drain { "drain" } else { "rolling update" }, self.id);
        let mut waiting = None;
        for node in self.candidates(pods, world) {
            let obstacle = match pods.spec.operator {
                _ if self.is_drain => pods.budget_obstacle(node),
                PodOperator::StatefulSet => pods.stateful_set_obstacle(node, now),
                PodOperator::Strimzi => pods.strimzi_obstacle(node, self.done.last(), world),
            };
            if let Some(why) = obstacle {
                waiting.get_or_insert((node, why));
                continue;
            }
            let hasty = self.hasty_settings(node, pods, world);
            if let Some(server) = pods.servers.get_mut(&node) {
                server.acted.extend(hasty);
                server.delete(now, self.down, name.clone());
            }
            self.left.retain(|it| *it != node);
            self.done.push(node);
        }
        if let Some((node, why)) = waiting.as_ref().filter(|it| self.obstacle.as_ref() != Some(&it.1))
            && let Some(server) = pods.servers.get_mut(node)
        {
            server.events.push(Event::PodSpared { why: format!("{name} waits: {why}") });
        }
        self.obstacle = waiting.map(|it| it.1);
        !self.left.is_empty()
    }

    /// The pods that may be next, in order.
    fn candidates(&self, pods: &Kubernetes, world: &World) -> Vec<NodeId> {
        let mut nodes = self.left.clone();
        match pods.spec.operator {
            _ if self.is_drain => {}
            PodOperator::StatefulSet => nodes.reverse(),
            PodOperator::Strimzi => {
                let view = world.director.view();
                let leaders = [view.leading_voter(), view.controller()];
                let group = |node: &NodeId| {
                    (
                        !is_voter(*node, world),
                        world.combined.roles(*node).any(|it| leaders.contains(&Some(it))),
                    )
                };
                let first = nodes.iter().map(group).min();
                nodes.retain(|it| Some(group(it)) == first);
                nodes.sort_by_key(|it| pods.servers[it].ready_since.is_some());
            }
        }
        nodes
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
        if self.is_drain && budget != Some(1) {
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
        if !self.is_drain && pods.spec.operator == PodOperator::StatefulSet {
            let it =
                setting("minReadySeconds", "min_ready", Some(pod.min_ready.to_string()), Adjustment::Raise);
            all.push(ActedSetting { is_default: pod.min_ready.0.is_zero(), ..it });
        }
        all
    }
}

fn is_voter(process: NodeId, world: &World) -> bool {
    world.combined.roles(process).any(|it| it.role() == NodeRole::Controller)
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

    /// With `podManagementPolicy: OrderedReady`, all pods of the set must be available, also the one to replace.
    fn stateful_set_obstacle(&self, node: NodeId, now: Instant) -> Option<String> {
        self.servers.values().filter(|it| it.node.role() == node.role()).find_map(|it| match it.ready_since {
            None => Some(format!("{} is not ready", it.node)),
            Some(since) => (now.since(since) < it.pod?.min_ready.0)
                .then(|| format!("{} has not been ready for minReadySeconds", it.node)),
        })
    }

    /// The conditions of Strimzi's `KafkaRoller`.
    fn strimzi_obstacle(&self, node: NodeId, previous: Option<&NodeId>, world: &World) -> Option<String> {
        if let Some(previous) = previous.filter(|it| self.servers[*it].ready_since.is_none()) {
            return Some(format!("{previous} is not ready"));
        }
        let server = &self.servers[&node];
        // A pod without a container is stuck, and is replaced without further questions.
        let container = server.container.as_ref()?;
        if container.work.is_some() && !container.has_served {
            return Some(format!("{node} is in log recovery"));
        }
        let voters = || self.servers.values().filter(|it| is_voter(it.node, world));
        let stays = |it: &&Server| {
            it.node != node && !it.is_restarting() && world.slots[world.index_of(it.node)].life == Life::Up
        };
        // A quorum of one or two cannot be rolled without a gap.
        let all = voters().count();
        if is_voter(node, world) && voters().filter(stays).count() < (all / 2 + 1).min(all - 1) {
            return Some(format!("the quorum needs {node}"));
        }
        server.min_isr.iter().find_map(|(id, least)| {
            let it = world.director.view().partition(*id).filter(|it| it.replicas.len() > *least)?;
            (it.isr.contains(node) && it.isr.len() <= *least).then(|| {
                format!("{} needs {node} for min.insync.replicas={least}", world.names.partition_name(*id))
            })
        })
    }
}
