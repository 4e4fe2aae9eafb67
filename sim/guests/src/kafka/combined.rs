//! The controller of a server with `process.roles=broker,controller`.
//!
//! The server is one JVM, and has the `node.id` of its broker. The world still knows two nodes. The controller has the
//! connections that its listener accepts, and the events of the metadata log. All else is the broker's.

use std::time::Duration;

use trial_kafka::CONTROLLER_PORT;
use trial_model::{
    config::Release,
    disk::Dir,
    event::{Event, HaltReason},
    machine::{Effects, Input},
    time::Now,
    units::{NodeId, TopicPartition},
};
use trial_programs::Sockets;
use trial_scenario::{broker_configs::controller_config, combined::Combined, file::Topology};
use trial_trace::{InputKind, world_event::WorldEvent};
use trial_world::{
    NodeIndex, World,
    network::{LinkFault, LinkFaultKind, MessageFault, MessageSide},
};

use super::{Cluster, Surroundings, connections::Connections, inspection::Inspection};

pub struct CombinedController {
    pub node: NodeId,
    pub inspection: Inspection,
    pub connections: Connections,
    /// What it has done in the server's current step.
    pub effects: Effects,
    pub longest_election_timeout: Duration,
    is_listening: bool,
}

impl CombinedController {
    pub fn new(topology: &Topology, node: NodeId) -> CombinedController {
        CombinedController {
            node,
            inspection: Inspection::new(topology, node),
            connections: Connections::new(node, CONTROLLER_PORT),
            effects: Effects::new(),
            longest_election_timeout: controller_config(topology, node).controller_quorum_election_timeout_ms
                * 2,
            is_listening: false,
        }
    }

    /// The server has taken a step. `halt` says why it has ended in it.
    pub fn end_step(
        &mut self,
        sockets: &mut Sockets,
        now: Now,
        installed: Option<Release>,
        halt: Option<HaltReason>,
        around: &mut Surroundings<'_>,
    ) {
        if !self.is_listening && sockets.listens(CONTROLLER_PORT) {
            self.is_listening = true;
            around.network.process_started(around.now, self.node);
        }
        if self.connections.learn_versions(sockets, &around.shared.installations[&installed], around.shared) {
            self.connections.pass_on(sockets, now, &mut self.effects, around);
        }
        // After any other halt the world kills this role, as it does in the model.
        if let Some(why @ HaltReason::Shutdown) = halt {
            self.effects.events.push(Event::Halted { why });
            self.effects.halt = halt;
        }
    }

    /// The process has ended.
    pub fn end(&mut self) {
        (self.connections, self.is_listening) = (Connections::new(self.node, CONTROLLER_PORT), false);
    }
}

/// A fault of some requests or responses, for a network in which the broker opens all connections of a combined server.
pub fn with_real_clients(fault: &LinkFault, combined: Combined) -> LinkFault {
    let mut fault = fault.clone();
    if let LinkFaultKind::Messages(MessageFault::Drop { half, .. } | MessageFault::Delay { half, .. }) =
        fault.kind
    {
        let clients = if half == MessageSide::Request { &mut fault.from } else { &mut fault.to };
        *clients = clients.iter().map(|it| combined.process_of(it)).collect();
    }
    fault
}

/// The slot that stands for a node's process.
pub(super) fn main_slot(world: &World, index: NodeIndex) -> NodeIndex {
    world.index_of(world.combined.process_of(world.slots[index].id))
}

/// Records and carries out a step of a combined server. The slot `index` has taken the input.
pub(super) fn perform_roles(
    world: &mut World,
    cluster: &mut Cluster,
    index: NodeIndex,
    kind: InputKind,
    mut roles: [(NodeIndex, &mut Effects); 2],
) {
    roles.sort_by_key(|it| it.0 != index);
    let [(_, own), (other, effects)] = roles;
    world.guest_stepped(index, kind, own);
    world.perform_for(cluster, index, own);
    if !effects.events.is_empty() || !effects.mail.is_empty() {
        world.note_input(other, &Input::Deadline);
        world.guest_stepped(other, InputKind::Deadline, effects);
        world.perform_for(cluster, other, effects);
    }
}

/// Reports damage to a server's disk for each role whose files it hits.
pub(super) fn say_of_roles(world: &mut World, event: WorldEvent) {
    let WorldEvent::DiskDamaged { node, hit, done } = event else { return world.say(event) };
    let broker = world.combined.process_of(node);
    let controller = world.combined.other_role(broker).unwrap_or(node);
    let owner =
        hit.map(|it| if it.0.dir == Dir::Log(TopicPartition::METADATA) { controller } else { broker });
    for node in world.combined.roles(node).filter(|role| owner.is_none_or(|it| it == *role)) {
        world.say(WorldEvent::DiskDamaged { node, hit, done });
    }
}
