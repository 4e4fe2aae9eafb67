//! Nodes that are no state machines of the model: the user's programs, and Apache Kafka's servers.
//!
//! The world lets them step before the engine runs the other nodes, so both engines run them alike.

use std::{any::Any, time::Duration};

use trial_model::{
    machine::Effects,
    time::Instant,
    units::{NodeId, NodeSet},
};
use trial_scenario::Scenario;
use trial_trace::{InputKind, world_event::Stop};

use super::{
    NodeIndex, World,
    director::{Control, Recovery},
};

/// The processes of some nodes.
///
/// While a method has the world, these guests are not in it and get no other call. So a method that may end one of their
/// own processes passes them to [`World::perform_for`].
pub trait Guests: Any + Send {
    /// The last instant is closed, and the next one has not begun.
    fn between_instants(&mut self, world: &mut World);

    /// Takes their nodes from those that are ready, and lets them step.
    fn step(&mut self, world: &mut World);

    /// Does their part of a control. Returns whether nothing else is to be done.
    fn apply(&mut self, world: &mut World, control: &Control) -> bool;

    /// The process of any node has ended, or its machine has lost the power.
    fn process_ended(&mut self, world: &mut World, index: NodeIndex, how: Stop, lost_disk: bool);

    /// Draws random values from another seed from now on.
    fn reseed(&mut self, seed: u64);

    /// Called at steady intervals while the chaos phase waits for a stack. Returns whether they have made it ready.
    fn look_at_stack(&mut self, _world: &mut World) -> bool {
        false
    }

    /// An earlier answer of the checks about the cluster's recovery, if they need no newer one.
    fn recent_recovery(&self, _now: Instant) -> Option<Recovery> {
        None
    }

    /// Goes on with the end of the run. Called after each look at whether the cluster has settled.
    fn settle(&mut self, _world: &mut World, _recovery: Recovery) {}

    /// The latest instant at which one of them plans its next request of the load.
    fn next_request(&self) -> Option<Instant> {
        None
    }

    /// Goes on with the faults and phases of `scenario`. The chaos phase has begun after `delay`, and is not over.
    fn take_future(&mut self, _scenario: &Scenario, _seed: u64, _delay: Duration) {}
}

/// The guests of a world.
#[derive(Default)]
pub(super) struct GuestList {
    /// In the order of their steps. An entry is `None` while those guests have the world.
    all: Vec<Option<Box<dyn Guests>>>,
    /// How many of the first slots belong to real servers.
    servers: usize,
    /// Why the run could not go on, and the node whose process was the cause.
    trouble: Option<(Option<NodeId>, String)>,
}

impl GuestList {
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub fn has_servers(&self) -> bool {
        self.servers > 0
    }

    pub fn is_server(&self, index: NodeIndex) -> bool {
        index < self.servers
    }

    pub fn iter(&self) -> impl Iterator<Item = &dyn Guests> {
        self.all.iter().filter_map(Option::as_deref)
    }
}

/// Guests outside their world. They return to it even after a panic, so the report still has their results.
struct Loan<'a> {
    world: &'a mut World,
    place: usize,
    guests: Option<Box<dyn Guests>>,
}

impl Drop for Loan<'_> {
    fn drop(&mut self) {
        self.world.guests.all[self.place] = self.guests.take();
    }
}

/// Guests enter a world before its first instant, and leave it before [`World::finish`].
impl World {
    /// Makes `servers` the processes of the first `slots` nodes. They step before programs.
    pub fn add_servers(&mut self, servers: Box<dyn Guests>, slots: usize) {
        self.guests.all.insert(0, Some(servers));
        self.guests.servers = slots;
    }

    /// Makes `programs` the processes of these clients.
    pub fn add_programs(&mut self, programs: Box<dyn Guests>, nodes: NodeSet) {
        self.guests.all.push(Some(programs));
        self.network.programs = nodes;
    }

    /// All guests, in the order of their steps.
    pub fn all_guests(&mut self) -> impl DoubleEndedIterator<Item = &mut dyn Guests> {
        self.guests.all.iter_mut().flatten().map(|it| -> &mut dyn Guests { &mut **it })
    }

    /// The guests of this type.
    pub fn guests<T: Guests>(&mut self) -> Option<&mut T> {
        self.all_guests().find_map(|it| (it as &mut dyn Any).downcast_mut())
    }

    /// Removes the guests of this type. The run must be over.
    pub fn take_guests<T: Guests>(&mut self) -> Option<Box<T>> {
        let place = self.guests.iter().position(|it| (it as &dyn Any).is::<T>())?;
        if place == 0 {
            self.guests.servers = 0;
        }
        (self.guests.all.remove(place)? as Box<dyn Any>).downcast().ok()
    }

    /// Ends the run, because a guest cannot go on. `why` is a sentence with advice.
    pub fn give_up_programs(&mut self, node: Option<NodeId>, why: String) {
        // An interruption kills a process that computes. That is no trouble of the program.
        let now = self.progress_now();
        if self.progress.as_mut().is_none_or(|progress| progress(now)) {
            self.guests.trouble.get_or_insert((node, why));
        }
        self.ended = true;
    }

    /// The arguments of the first [`World::give_up_programs`] that was no interruption.
    pub fn take_trouble(&mut self) -> Option<(Option<NodeId>, String)> {
        self.guests.trouble.take()
    }

    /// What the reader of the report should know about the pods, a sentence each.
    pub fn take_notes(&mut self) -> Vec<String> {
        std::mem::take(&mut self.notes)
    }
}

/// A guest's step is [`World::take_input`], [`World::note_input`], [`World::guest_stepped`] and [`World::perform`].
impl World {
    /// Whether the run is over. No node steps any more.
    pub fn has_ended(&self) -> bool {
        self.ended
    }

    /// Ends the run in this instant.
    pub fn end_run(&mut self) {
        self.ended = true;
    }

    /// Lets a node step in this instant.
    pub fn wake(&mut self, index: NodeIndex) {
        self.instant.ready.push(index);
    }

    /// Whether a program may have something to do in this instant.
    pub fn has_ready_program(&self) -> bool {
        self.instant.ready.iter().any(|index| self.runs_program(*index))
    }

    /// Takes the programs from the nodes that are ready, in order.
    pub fn take_ready_programs(&mut self) -> Vec<NodeIndex> {
        let (programs, slots) = (&self.network.programs, &self.slots);
        in_order(self.instant.ready.extract_if(.., |index| programs.contains(slots[*index].id)))
    }

    /// Takes the real servers from the nodes that are ready, in order.
    pub fn take_ready_servers(&mut self) -> Vec<NodeIndex> {
        in_order(self.instant.ready.extract_if(.., |index| self.guests.is_server(*index)))
    }

    /// For how long nothing happens in the world after the step that a guest is about to take, if that has no effect. Zero
    /// unless the guest gets each of its deadlines on time, by a clock without drift.
    pub fn quiet_time(&mut self, index: NodeIndex) -> Duration {
        let (slot, now) = (&self.slots[index], self.now);
        let is_alone = self.instant.undirected_after == Some(self.steps)
            && self.instant.ready.is_empty()
            && !self.has_other_processes()
            && self.gate.is_none()
            && !self.guests.has_servers();
        if !is_alone || !slot.is_punctual(now) {
            return Duration::ZERO;
        }
        let others = [self.next_due(), self.next_reseed(), self.stops_before.filter(|it| *it > now)];
        others.into_iter().flatten().min().filter(|_| !self.ended).map_or(Duration::ZERO, |at| at.since(now))
    }

    /// Records the step of a guest, before its effects are carried out.
    pub fn guest_stepped(&mut self, index: NodeIndex, input: InputKind, effects: &mut Effects) {
        self.record_step(index, input, effects, None);
    }

    /// [`World::perform`]. If the process halts, `guests` get their [`Guests::process_ended`], too.
    pub fn perform_for(&mut self, guests: &mut dyn Guests, index: NodeIndex, effects: &mut Effects) {
        let halt = effects.halt.take();
        self.perform(index, effects);
        if let Some(why) = halt {
            self.end_process_for(Some(guests), index, Stop::Halted(why), false);
        }
    }

    /// How many events the trace has so far, with those of the current instant.
    pub fn event_count(&self) -> usize {
        self.batch.earlier + self.batch.events.len()
    }

    pub(super) fn runs_program(&self, index: NodeIndex) -> bool {
        self.network.programs.contains(self.slots[index].id)
    }

    /// Gives the world to all its guests in turn, until `call` returns true. Returns whether it has.
    pub(super) fn any_guests(&mut self, mut call: impl FnMut(&mut dyn Guests, &mut World) -> bool) -> bool {
        (0..self.guests.all.len()).any(|place| {
            let mut loan = Loan { guests: self.guests.all[place].take(), place, world: self };
            loan.guests.as_deref_mut().is_some_and(|guests| call(guests, loan.world))
        })
    }

    /// Gives the world to all its guests in turn.
    #[inline(never)]
    pub(super) fn for_all_guests(&mut self, mut call: impl FnMut(&mut dyn Guests, &mut World)) {
        self.any_guests(|guests, world| {
            call(guests, world);
            false
        });
    }
}

fn in_order(nodes: impl Iterator<Item = NodeIndex>) -> Vec<NodeIndex> {
    let mut nodes: Vec<NodeIndex> = nodes.collect();
    nodes.sort_unstable();
    nodes.dedup();
    nodes
}
