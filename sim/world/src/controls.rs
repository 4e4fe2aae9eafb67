//! Carries out what the director wants: processes start and end, faults begin and end.

use std::time::Duration;

use trial_model::{
    command::NodeCommand,
    machine::Input,
    units::{NodeId, NodeRole},
};
use trial_trace::world_event::{Stop, WorldEvent};

use super::{
    Guests, Life, NodeIndex, World,
    director::{Control, Recovery, stack_faults::StackControl, workload::MIRROR},
    disk::{DamagedAt, DiskFault},
    network::FaultId,
    pair::Signal,
};

impl World {
    pub(super) fn apply_controls(&mut self) {
        let mut controls = std::mem::take(&mut self.scratch.controls);
        controls.extend(self.director.controls(self.now, &self.names));
        for control in controls.drain(..) {
            self.apply(control);
        }
        self.scratch.controls = controls;
        if self.director.pods_due <= self.now && !self.ended {
            self.run_pods();
        }
    }

    pub(super) fn apply(&mut self, control: Control) {
        if self.combined.0 > 0 { self.apply_to_roles(control) } else { self.apply_to_node(control) }
    }

    pub(super) fn apply_to_node(&mut self, control: Control) {
        let now = self.now;
        if self.any_guests(|guests, world| guests.apply(world, &control)) {
            return;
        }
        match control {
            Control::Start(node) => self.begin_process(self.index_of(node)),
            Control::Release(node) => {
                let index = self.index_of(node);
                self.slots[index].release();
                if self.slots[index].life == Life::Up {
                    self.instant.ready.push(index);
                }
            }
            Control::Crash { node, power, lose_disk } => {
                let how = if power { Stop::PowerLoss } else { Stop::Crash };
                self.end_process(self.index_of(node), how, lose_disk);
            }
            Control::Pause(node) => self.set_paused(self.index_of(node), true),
            Control::Resume(node) => self.set_paused(self.index_of(node), false),
            Control::Slow(node, by) => {
                let index = self.index_of(node);
                self.slots[index].slow = by;
            }
            // These concern only programs.
            Control::Preempt(..) | Control::BeginRequests(..) | Control::EndRequests(..) => {}
            Control::JumpClock(node, by) => {
                let index = self.index_of(node);
                self.slots[index].clock.jump(by);
                if by < 0 && matches!(node.role(), NodeRole::Broker | NodeRole::Controller) {
                    self.director.wait_for_clock(Duration::from_millis(by.unsigned_abs()));
                }
            }
            Control::DriftClock(node, ppm) => self.drift_clock(self.index_of(node), ppm),
            Control::BeginDisk(node, id, fault) => self.begin_disk_fault(self.index_of(node), id, fault),
            Control::BeginDir(node, dir, id, fault) => {
                let index = self.index_of(node);
                if let Some(disk) = self.slots[index].disk_named(&dir) {
                    self.slots[index].disks.one(disk).begin(now, id, fault);
                }
            }
            Control::Upgrade { node, to, .. } => {
                let index = self.index_of(node);
                self.slots[index].install(to);
                self.apply(Control::Tell(node, NodeCommand::Shutdown));
            }
            Control::Stack(node, control) => match *control {
                StackControl::Admit(may_run) => {
                    self.director.admit_spare(self.now, node, may_run);
                    self.apply(if may_run {
                        Control::Start(node)
                    } else {
                        Control::Tell(node, NodeCommand::Shutdown)
                    });
                }
                StackControl::Pace(id, factor) => self.director.set_pace(self.now, node, id, factor),
                _ => {}
            },
            Control::DamageFile(node, id, wanted) => {
                let index = self.index_of(node);
                let slot = &mut self.slots[index];
                let damaged = slot.disks.damage(id, wanted, slot.life != Life::Down);
                self.say_damaged(node, damaged);
            }
            Control::RemoveUnreadable(node) => {
                let index = self.index_of(node);
                let removed = self.slots[index].disks.remove_unreadable();
                self.say_damaged(node, removed);
            }
            Control::EndDisk(node, id) => {
                let index = self.index_of(node);
                for disk in self.slots[index].disks.each() {
                    disk.end(id, now);
                }
                self.look_at_disk(index);
            }
            Control::BeginLink(id, fault) => self.network.begin(id, fault),
            Control::EndLink(id) => {
                self.network.end(id, now);
            }
            Control::Pods(fault) => self.apply_to_pods(*fault),
            Control::Tell(node, command) => {
                if matches!(command, NodeCommand::Shutdown) {
                    self.pod_is_signalled(node);
                }
                let index = self.index_of(node);
                if self.slots[index].life != Life::Down {
                    self.slots[index].receive(now, node, u64::MAX, Input::Told(Box::new(command)));
                    self.instant.ready.push(index);
                }
            }
            Control::ChangeCredentials { node, change, on_restart } => {
                self.change_credentials(node, change, on_restart)
            }
            Control::MendCredentials(passwords) => self.mend_credentials(&passwords),
            Control::Say(event) => self.say(event),
            Control::ReviveServersAndClients => self.revive(),
            Control::LookWhetherSettled => {
                if self.waits_for_servers() {
                    return;
                }
                let now = self.now;
                self.show_batch();
                let recent = self.guests.iter().find_map(|guests| guests.recent_recovery(now));
                let recovery = recent.unwrap_or_else(|| {
                    self.observing.ask(move |it| {
                        it.judge.as_ref().map_or(Recovery::Settled, |judge| judge.recovery_at(now))
                    })
                });
                let controls = self.director.looked(now, recovery, &self.names);
                for control in controls {
                    self.apply(control);
                }
                self.for_all_guests(|guests, world| guests.settle(world, recovery));
            }
            Control::LookAtStack => {
                if self.any_guests(|guests, world| guests.look_at_stack(world)) {
                    self.director.begin_chaos(now, &self.names).into_iter().for_each(|it| self.apply(it));
                }
            }
            Control::End => self.ended = true,
        }
    }

    /// Reports an event from outside the nodes to all observers.
    pub fn say(&mut self, event: WorldEvent) {
        match event {
            WorldEvent::NodeStarted { node: MIRROR } => self.signal(Signal::Started),
            WorldEvent::NodeStopped { node: MIRROR, how, .. } => self.signal(Signal::Stopped(how)),
            WorldEvent::Paused { node: MIRROR } => self.signal(Signal::Paused(true)),
            WorldEvent::Resumed { node: MIRROR } => self.signal(Signal::Paused(false)),
            _ => {}
        }
        self.show_batch();
        self.watches.iter_mut().for_each(|watch| watch.hear(self.now, &event));
        self.pods_hear(&event);
        self.batch.earlier += 1;
        self.observing.world(self.now, event);
    }

    /// Starts a node's process, unless it has one or is held back.
    pub fn begin_process(&mut self, index: NodeIndex) {
        if self.pod_holds(self.slots[index].id) {
            return;
        }
        match self.combined.other_role(self.slots[index].id) {
            Some(other) => self.begin_roles(other),
            None => self.begin_node(index),
        }
    }

    pub(super) fn begin_node(&mut self, index: NodeIndex) {
        let now = self.now;
        let slot = &mut self.slots[index];
        if slot.life != Life::Down || self.director.is_away(slot.id, now) {
            return;
        }
        slot.has_new_disks = self.director.has_new_disks(slot.id);
        slot.start(now);
        let node = slot.id;
        if self.director.holds(node) {
            slot.hold();
        }
        // In a start under load, the first requests of the model's clients wait for the new cluster.
        slot.is_port_closed = node.role() == NodeRole::Broker && slot.incarnation > 1;
        if node.role() == NodeRole::Broker && !self.guests.is_server(index) {
            self.network.closed_to_programs.insert(node);
        }
        match self.slots[index].is_port_closed || self.guests.is_server(index) {
            true => self.network.process_started_with_closed_port(node),
            false => self.network.process_started(now, node),
        }
        if !self.runs_program(index) && !self.guests.is_server(index) {
            self.instant.starts.push(index);
        }
        self.instant.ready.push(index);
        self.say(WorldEvent::NodeStarted { node });
        self.director.started(now, node, &self.names);
    }

    pub(super) fn end_process(&mut self, index: NodeIndex, how: Stop, lost_disk: bool) {
        self.end_process_for(None, index, how, lost_disk);
    }

    /// `caller` are the guests that have the world at this moment.
    pub(super) fn end_process_for(
        &mut self,
        caller: Option<&mut dyn Guests>,
        index: NodeIndex,
        how: Stop,
        lost_disk: bool,
    ) {
        let now = self.now;
        let slot = &mut self.slots[index];
        let node = slot.id;
        if slot.life != Life::Down {
            slot.stop();
            match how {
                Stop::PowerLoss => {
                    slot.disks.each().for_each(|disk| disk.power_lost(now));
                    self.network.power_lost(now, node);
                }
                Stop::Crash | Stop::Halted(_) => {
                    slot.disks.each().for_each(|disk| disk.process_died(now));
                    self.network.process_stopped(now, node);
                }
            }
            self.instant.ends.push(index);
            // The process may have been started in this very instant.
            self.instant.starts.retain(|started| *started != index);
        } else if how != Stop::PowerLoss && !lost_disk {
            return;
        } else if how == Stop::PowerLoss {
            // The process has ended already, and its machine loses its power now.
            slot.disks.each().for_each(|disk| disk.power_lost(now));
            self.network.power_lost(now, node);
        }
        if lost_disk {
            self.slots[index].disks.each().for_each(|disk| disk.replaced(now));
            self.slots[index].disks.note_usage(now);
            self.slots[index].replacements += 1;
            self.director.replaced_disks(node);
        }
        self.say(WorldEvent::NodeStopped { node, how, lost_disk });
        self.for_all_guests(|guests, world| guests.process_ended(world, index, how, lost_disk));
        if let Some(guests) = caller {
            guests.process_ended(self, index, how, lost_disk);
        }
        let damaged = self.slots[index].disks.damage_closed_files();
        self.say_damaged(node, damaged);
        if self.combined.other_role(node).is_some() {
            return self.role_changes.ended.push((node, how));
        }
        self.director.stopped(now, node, how, &self.names);
    }

    pub(super) fn set_paused(&mut self, index: NodeIndex, paused: bool) {
        let slot = &mut self.slots[index];
        let (from, to) = if paused { (Life::Up, Life::Paused) } else { (Life::Paused, Life::Up) };
        if slot.life != from {
            return;
        }
        slot.life = to;
        let node = slot.id;
        if !paused {
            self.instant.ready.push(index);
        }
        self.say(if paused { WorldEvent::Paused { node } } else { WorldEvent::Resumed { node } });
        self.director.paused(self.now, node, paused, &self.names);
    }

    pub(super) fn drift_clock(&mut self, index: NodeIndex, ppm: Option<i32>) {
        let now = self.now;
        let slot = &mut self.slots[index];
        let ppm = ppm.unwrap_or(slot.first_drift);
        slot.clock.set_drift(now, ppm);
        // The node's next deadline comes at another simulated time now.
        if slot.life == Life::Up {
            self.instant.ready.push(index);
        }
    }

    pub(super) fn begin_disk_fault(&mut self, index: NodeIndex, id: FaultId, fault: DiskFault) {
        let now = self.now;
        let slot = &mut self.slots[index];
        let node = slot.id;
        let hit = slot.disks.begin(now, id, fault);
        self.look_at_disk(index);
        if matches!(fault, DiskFault::LyingFlush | DiskFault::BitRot(_) | DiskFault::BitRotOfRead(_)) {
            self.say(WorldEvent::DiskDamaged { node, hit, done: None });
        }
    }

    pub(super) fn say_damaged(&mut self, node: NodeId, damaged: impl IntoIterator<Item = DamagedAt>) {
        for (file, at, done) in damaged {
            self.say(WorldEvent::DiskDamaged { node, hit: Some((file, at)), done: Some(done) });
        }
    }

    pub(super) fn look_at_disk(&mut self, index: NodeIndex) {
        if let Some(due) = self.slots[index].disks.next_due() {
            self.look_at(index, due);
        }
    }

    pub(super) fn revive(&mut self) {
        for index in 0..self.slots.len() {
            match self.slots[index].life {
                Life::Paused => self.set_paused(index, false),
                Life::Down if !self.director.stays_down(self.slots[index].id, self.now) => {
                    self.begin_process(index)
                }
                _ => {}
            }
            self.slots[index].slow = Duration::ZERO;
        }
    }
}
