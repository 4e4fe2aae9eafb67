//! Hands the machine of one node to a callback. The world stands until the callback returns.

use trial_model::{time::Instant, units::NodeId};
use trial_programs::{Machine, Stage};

use super::{NodeIndex, World, clock::NodeClock};

/// Where the world stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Point {
    /// Between two instants. This is the next one.
    BeforeInstant(Instant),
    /// Before the node's step of this number.
    BeforeStep(u64),
}

/// What follows a visit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AfterVisit {
    /// The run goes on unchanged.
    Continue,
    /// The run goes on, and the machine may be due sooner than it was.
    Wake,
    /// The run ends.
    End,
}

/// A node's machine while the world stands.
pub struct Visit<'a> {
    /// The latest instant.
    pub now: Instant,
    /// Where the world stands.
    pub point: Point,
    /// How many events the trace has so far, with those of the current instant.
    pub events: usize,
    /// The machine. Its command need not be running.
    pub machine: &'a mut Machine,
    /// Its stage.
    pub stage: &'a mut Stage,
    clock: &'a NodeClock,
    shift: ClockShift,
}

/// How a machine's clocks differ from its node's, in nanoseconds.
#[derive(Clone, Copy, Default)]
pub(super) struct ClockShift {
    /// Is added to the monotonic clock.
    pub ahead: u64,
    /// Is subtracted from the offset of the wall clock.
    pub behind: u64,
}

pub(super) struct Visitor {
    node: NodeIndex,
    callback: Box<dyn FnMut(&mut Visit<'_>) -> AfterVisit + Send>,
}

impl ClockShift {
    /// The arguments of [`Machine::run`].
    pub fn clocks(self, now: trial_model::time::Now) -> (u64, u64) {
        let local = now.monotonic.0;
        let wall_offset = (now.wall.0 as u64).wrapping_sub(local / 1_000_000).wrapping_mul(1_000_000);
        (local + self.ahead, wall_offset.wrapping_sub(self.behind))
    }
}

impl Visit<'_> {
    /// The arguments of [`Machine::run`] at a time from `now` on.
    pub fn clocks(&self, at: Instant) -> (u64, u64) {
        self.shift.clocks(self.clock.now(at.max(self.now)))
    }
}

impl World {
    /// Calls `callback` at every [`Point`], if `node` runs a program or a server of Apache Kafka. The first call comes before
    /// the machine starts.
    pub fn visit(&mut self, node: NodeId, callback: Box<dyn FnMut(&mut Visit<'_>) -> AfterVisit + Send>) {
        self.visitor = Some(Visitor { node: self.index_of(node), callback });
    }

    pub(super) fn visit_between_instants(&mut self) {
        if let Some(next) = self.next_due() {
            let mut programs = self.programs.take();
            self.call_visitor(Point::BeforeInstant(next), programs.as_deref_mut());
            self.programs = programs;
        }
    }

    pub(super) fn visit_before_step(
        &mut self,
        index: NodeIndex,
        programs: Option<&mut super::programs::Programs>,
    ) {
        if self.visitor.as_ref().is_some_and(|it| it.node == index) {
            self.call_visitor(Point::BeforeStep(self.slots[index].nth + 1), programs);
        }
    }

    fn call_visitor(&mut self, point: Point, programs: Option<&mut super::programs::Programs>) {
        let Some(Visitor { node, callback }) = &mut self.visitor else { return };
        let (index, slot) = (*node, &self.slots[*node]);
        let of_program = programs.and_then(|it| it.machine_of(slot.id));
        let of_server = self.kafka.as_mut().and_then(|it| it.machine_of(index));
        let Some((machine, stage, shift)) = of_program.or(of_server) else { return };
        let events = self.batch.earlier + self.batch.events.len();
        match callback(&mut Visit { now: self.now, point, events, machine, stage, clock: &slot.clock, shift })
        {
            AfterVisit::Continue => {}
            AfterVisit::Wake => self.look_at(index, self.now),
            AfterVisit::End => self.ended = true,
        }
    }
}
