//! Keeps the two roles of a combined node in one process. Kafka: `KafkaRaftServer`.
//!
//! Each role has a slot of its own. The controller starts first and shuts down last. All else hits both at once.

use trial_model::{
    command::NodeCommand,
    event::{Event, HaltReason},
    machine::Input,
    units::{NodeId, NodeRole, NodeSet},
};
use trial_scenario::combined::Combined;
use trial_trace::world_event::Stop;

use super::{Life, NodeIndex, World, director::Control, disk::DiskFault};

/// The combined nodes in which one role waits for the other.
#[derive(Default)]
pub(super) struct RoleChanges {
    /// The brokers whose controllers still load the metadata log.
    starting: NodeSet,
    /// The brokers that have shut down, while their controllers still do.
    closing: NodeSet,
    /// The roles that have ended in this instant. The director hears of them when their process has ended.
    pub(super) ended: Vec<(NodeId, Stop)>,
}

/// The node of a control that concerns a whole process or machine.
fn machine_of(control: &mut Control) -> Option<&mut NodeId> {
    match control {
        Control::BeginDisk(_, _, DiskFault::BitRot(_)) => None,
        Control::Crash { node, .. }
        | Control::Upgrade { node, .. }
        | Control::Tell(node, NodeCommand::Shutdown)
        | Control::Pause(node)
        | Control::Resume(node)
        | Control::Slow(node, _)
        | Control::JumpClock(node, _)
        | Control::DriftClock(node, _)
        | Control::BeginDisk(node, ..)
        | Control::BeginDir(node, ..)
        | Control::EndDisk(node, _) => Some(node),
        _ => None,
    }
}

impl World {
    /// Must be called before the first instant.
    pub fn combine(&mut self, combined: Combined) {
        self.combined = combined;
        self.director.combine(combined);
    }

    /// Carries out a control for each role that it concerns.
    pub(super) fn apply_to_roles(&mut self, control: Control) {
        let node = machine_of(&mut control.clone()).map(|it| self.combined.process_of(*it));
        let Some((broker, controller)) = node.and_then(|it| Some((it, self.combined.other_role(it)?))) else {
            return self.apply_to_node(control);
        };
        let aimed_at = |role: NodeId| {
            let mut own = control.clone();
            machine_of(&mut own).into_iter().for_each(|node| *node = role);
            own
        };
        let (of_broker, of_controller) = (self.index_of(broker), self.index_of(controller));
        self.apply_to_node(aimed_at(broker));
        match &control {
            Control::Tell(..) => {}
            Control::Upgrade { to, .. } => self.slots[of_controller].install(*to),
            // A real server has one file system.
            Control::BeginDisk(..) | Control::BeginDir(..) | Control::EndDisk(..)
                if self.guests.has_servers() => {}
            Control::BeginDir(_, dir, id, fault) => {
                if self.slots[of_broker].disk_named(dir).is_some_and(|disk| disk.is_first()) {
                    self.begin_disk_fault(of_controller, *id, *fault);
                }
            }
            _ => self.apply_to_node(aimed_at(controller)),
        }
        self.follow_ended_roles();
    }

    /// Starts the process of a combined node, unless one of its roles still runs.
    pub(super) fn begin_roles(&mut self, node: NodeId) {
        let broker = NodeId::broker(node.nth());
        let roles = [NodeId::controller(node.nth()), broker].map(|it| self.index_of(it));
        if roles.iter().any(|it| self.is_alive(*it)) {
            return;
        }
        for role in roles {
            self.begin_node(role);
        }
        if !self.guests.has_servers() && self.is_alive(roles[1]) {
            self.slots[roles[1]].hold();
            self.role_changes.starting.insert(broker);
        }
    }

    /// Lets each role follow what the other has done in the closed instant, whose steps begin at `first`.
    pub(super) fn follow_roles(&mut self, first: usize) {
        if !self.role_changes.starting.is_empty() {
            let has_loaded = |event: &Event| matches!(event, Event::QuorumRoleChanged { .. });
            let loaded = self.batch.since(first).filter(|step| step.events.iter().any(has_loaded));
            let others: Vec<NodeId> = loaded.filter_map(|step| self.combined.other_role(step.node)).collect();
            for broker in others {
                if self.role_changes.starting.contains(broker) {
                    self.role_changes.starting.remove(broker);
                    let index = self.index_of(broker);
                    self.slots[index].release();
                    self.look_at(index, self.now);
                }
            }
        }
        self.follow_ended_roles();
    }

    fn follow_ended_roles(&mut self) {
        // The engine decides in which order the nodes of an instant halt.
        self.role_changes.ended.sort_by_key(|(node, _)| *node);
        while !self.role_changes.ended.is_empty() {
            let (node, how) = self.role_changes.ended.remove(0);
            let (now, broker) = (self.now, self.combined.process_of(node));
            let Some(other) = self.combined.other_role(node) else { continue };
            let index = self.index_of(other);
            if node == broker
                && how == Stop::Halted(HaltReason::Shutdown)
                && self.slots[index].life != Life::Down
            {
                self.role_changes.closing.insert(broker);
                self.slots[index].receive(now, other, u64::MAX, Input::Told(Box::new(NodeCommand::Shutdown)));
                self.look_at(index, now);
                continue;
            }
            // `Runtime.halt` runs no shutdown hook, so the other role is killed.
            self.end_process(index, Stop::Crash, false);
            if node != broker && self.role_changes.closing.contains(broker) {
                self.director.stopped(now, broker, how, &self.names);
            }
            self.role_changes.closing.remove(broker);
            self.role_changes.starting.remove(broker);
            self.director.stopped(now, node, how, &self.names);
        }
    }

    /// Lets a combined controller see how full its broker's first disk is. The metadata log is on that disk.
    #[inline]
    pub(super) fn share_disk_space(&mut self, index: NodeIndex) {
        let other = self.combined.other_role(self.slots[index].id);
        if let Some(broker) = other.filter(|it| it.role() == NodeRole::Broker) {
            let used = self.slots[self.index_of(broker)].disks.first.used_bytes();
            self.slots[index].disks.first.used_by_broker = used;
        }
    }
}
