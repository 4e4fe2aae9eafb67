//! What can keep a correct client from its work, and since when nothing does.
//!
//! A fault that waits for a request, a lookup or a connection of a program is an obstacle only while it has an effect.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    event::Exchange,
    protocol::{ApiKey, ErrorCode},
    time::Instant,
    units::{NodeId, NodeSet},
};
use trial_trace::{
    names::VERIFY,
    world_event::{Phase, WorldEvent},
};

use super::{
    process::{ClientProcess, is_rebalance},
    rule::{Context, live_leader},
};
use crate::{scene::Scene, state::Partition};

/// A client may be blocked by a request of this age. The end is librdkafka's `socket.timeout.ms`, twice that of Java.
const BLOCKING: std::ops::Range<Duration> = Duration::from_secs(2)..Duration::from_secs(60);

#[derive(Default)]
pub(super) struct Obstacles {
    /// The faults that last, and their nodes.
    active: Vec<(String, NodeSet)>,
    ambushes: Vec<Ambush>,
    /// Until when a fault, a quota or a refusal has hit each node.
    hindered: BTreeMap<NodeId, Instant>,
    /// When any fault last worked, a partition could not be written, or a program was down.
    disturbed: Instant,
    /// Until when a DNS cache may have an outdated entry, or a write may hang.
    aftermath: Instant,
}

/// A fault that drops or delays the requests of programs with one API, or their responses.
struct Ambush {
    id: String,
    nodes: NodeSet,
    api: ApiKey,
}

impl Ambush {
    /// Whether it may hold up a request of this process. What follows on the same connection waits, too.
    fn holds(&self, now: Instant, process: &ClientProcess) -> bool {
        let is_overdue =
            |it: &(Instant, Exchange)| now.since(it.0) >= BLOCKING.start && !is_long_poll(now, it);
        process.pending.values().any(|it| it.1.api == self.api || is_overdue(it))
    }
}

impl Obstacles {
    pub(super) fn hinder(&mut self, node: NodeId, until: Instant) {
        let known = self.hindered.entry(node).or_default();
        *known = until.max(*known);
    }

    pub(super) fn disturb(&mut self, at: Instant) {
        self.disturbed = at;
    }

    pub(super) fn world(&mut self, scene: Scene<'_>, event: &WorldEvent) {
        match event {
            WorldEvent::FaultBegan { id, .. } | WorldEvent::FaultEnded { id }
                if scene.setup.aimed.contains(id) =>
            {
                return;
            }
            WorldEvent::FaultBegan { id, nodes: Some(nodes) }
                if let Some(&api) = scene.setup.held_apis.get(id) =>
            {
                return self.ambushes.push(Ambush { id: id.clone(), nodes: nodes.clone(), api });
            }
            WorldEvent::FaultEnded { id }
                if let Some(place) = self.ambushes.iter().position(|it| it.id == *id) =>
            {
                return drop(self.ambushes.remove(place));
            }
            WorldEvent::PhaseBegan(Phase::Settle) => self.ambushes.clear(),
            _ => {}
        }
        if let WorldEvent::FaultBegan { id, .. } | WorldEvent::FaultEnded { id } = event
            && let Some((_, ttl)) = scene.setup.dns_caches.iter().find(|it| it.0 == *id)
        {
            self.aftermath = self.aftermath.max(scene.at + *ttl);
        }
        let nodes = match event {
            WorldEvent::FaultBegan { id, .. } if scene.setup.harmless.contains(id) => return,
            WorldEvent::FaultBegan { id, .. } if scene.setup.hiccups.contains(id) => return,
            WorldEvent::FaultBegan { id, nodes } => {
                let nodes = nodes.clone().unwrap_or_default();
                if scene.setup.lasting.contains(id) && !nodes.is_empty() {
                    self.active.push((id.clone(), nodes.clone()));
                }
                nodes
            }
            WorldEvent::FaultEnded { id } => match self.active.iter().position(|it| it.0 == *id) {
                Some(place) => self.active.remove(place).1,
                None => return,
            },
            // A fault that had nothing to undo has no end of its own.
            WorldEvent::PhaseBegan(Phase::Settle) if !self.active.is_empty() => {
                std::mem::take(&mut self.active).iter().flat_map(|it| it.1.iter()).collect()
            }
            _ => return,
        };
        self.disturbed = scene.at;
        let mut until = scene.at;
        if let WorldEvent::FaultEnded { id } = event
            && let Some((_, by)) = scene.setup.hanging_writes.iter().find(|it| it.0 == *id)
        {
            until = scene.at + *by;
            self.aftermath = self.aftermath.max(until);
        }
        nodes.iter().for_each(|node| self.hinder(node, until));
    }

    pub(super) fn response(&mut self, at: Instant, node: NodeId, response: &Exchange) {
        use ErrorCode::{
            ConcurrentTransactions, CoordinatorLoadInProgress, CoordinatorNotAvailable, UnstableOffsetCommit,
        };
        let must_wait = |it: ErrorCode| {
            it.is_denial()
                || matches!(
                    it,
                    ConcurrentTransactions
                        | CoordinatorLoadInProgress
                        | CoordinatorNotAvailable
                        | UnstableOffsetCommit
                )
        };
        if let Some(millis) =
            response.fields.throttle_ms.or(response.error().is_some_and(must_wait).then_some(0))
        {
            self.hinder(node, at + Duration::from_millis(millis.into()));
        }
    }

    /// A consumer may wait for any partition that it writes or commits to, and for any other program, such as its database.
    pub(super) fn tick(&mut self, scene: Scene<'_>, processes: &BTreeMap<NodeId, ClientProcess>) {
        for (&node, process) in processes {
            if self.ambushes.iter().any(|it| it.nodes.contains(node) && it.holds(scene.at, process)) {
                self.hinder(node, scene.at);
                self.disturbed = scene.at;
            }
        }
        let hit = scene.history.wire.nodes.values().map(|it| it.last_hindered(scene.at));
        self.disturbed = hit.fold(self.disturbed, Instant::max);
        let is_unavailable = |it: &Partition| {
            let lacks_replicas = it.truth.as_ref().map(|state| state.isr.len() < it.needed_insync());
            !it.deleted && lacks_replicas.is_some_and(|lacks| lacks || live_leader(scene, it).is_none())
        };
        let is_down = |node: &NodeId| {
            *node != VERIFY
                && !scene.setup.spares.contains(node)
                && scene.cluster.process(*node).is_some_and(|it| it.lives > 0 && !it.is_running())
        };
        if !self.active.is_empty()
            || scene.at < self.aftermath
            || scene.cluster.phase.0 == Phase::Startup
            || (scene.cluster.phase.0 == Phase::Chaos && scene.setup.programs.iter().any(is_down))
            || scene.cluster.partitions.iter().any(is_unavailable)
        {
            self.disturbed = scene.at;
        }
    }
}

impl Context<'_> {
    /// Since when no fault has hit the program itself, and no broker has made it wait.
    pub(super) fn unhindered_since(self) -> Instant {
        let Scene { at, node, .. } = self.scene;
        let hit = self.scene.history.wire.nodes.get(&node).map_or(Instant::ZERO, |it| it.last_hindered(at));
        match self.obstacles.active.iter().any(|it| it.1.contains(node)) {
            true => at,
            false => self.obstacles.hindered.get(&node).map_or(hit, |until| at.min(*until).max(hit)),
        }
    }

    /// Since when that holds, and the whole cluster is available. It is now while the program waits for a response.
    pub(super) fn calm_since(self) -> Instant {
        let now = self.scene.at;
        let blocks =
            |(at, it): &(Instant, Exchange)| is_rebalance(it.api) || BLOCKING.contains(&now.since(*at));
        match self.process.pending.values().any(|it| blocks(it) && !is_long_poll(now, it)) {
            true => now,
            false => self.unhindered_since().max(self.obstacles.disturbed),
        }
    }
}

/// A fetch within its `fetch.max.wait.ms` blocks nothing.
pub(super) fn is_long_poll(now: Instant, (at, request): &(Instant, Exchange)) -> bool {
    request
        .fields
        .max_wait_ms
        .is_some_and(|wait| now.since(*at) < Duration::from_millis(wait.into()) + BLOCKING.start)
}
