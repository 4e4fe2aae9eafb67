//! Hands the machine of one node to a callback. The world stands until the callback returns.

use trial_model::{time::Instant, units::NodeId};
use trial_programs::{Machine, Stage};
use trial_world::{NodeIndex, World, clock::NodeClock};

use super::{kafka::Cluster, programs::Programs};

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

/// Calls `callback` at every [`Point`], if `node` runs a program or a server of Apache Kafka. The first call comes before
/// the machine starts.
pub fn visit(world: &mut World, node: NodeId, callback: Box<dyn FnMut(&mut Visit<'_>) -> AfterVisit + Send>) {
    let visitor = Some(Visitor { node: world.index_of(node), callback });
    if let Some(programs) = world.guests::<Programs>().filter(|it| it.has(node)) {
        *programs.visitor() = visitor;
    } else if let Some(cluster) = world.guests::<Cluster>() {
        *cluster.visitor() = visitor;
    }
}

/// Guests whose machines can have a visitor.
pub(super) trait Visited {
    fn visitor(&mut self) -> &mut Option<Visitor>;

    fn machine_of(
        &mut self,
        world: &World,
        index: NodeIndex,
    ) -> Option<(&mut Machine, &mut Stage, ClockShift)>;

    fn visit_between_instants(&mut self, world: &mut World) {
        if self.visitor().is_some()
            && let Some(next) = world.next_due()
        {
            self.call_visitor(world, Point::BeforeInstant(next));
        }
    }

    fn visit_before_step(&mut self, world: &mut World, index: NodeIndex) {
        if self.visitor().as_ref().is_some_and(|it| it.node == index) {
            self.call_visitor(world, Point::BeforeStep(world.slots[index].nth + 1));
        }
    }

    fn call_visitor(&mut self, world: &mut World, point: Point) {
        let Some(mut visitor) = self.visitor().take() else { return };
        let (index, now, events) = (visitor.node, world.now(), world.event_count());
        if let Some((machine, stage, shift)) = self.machine_of(world, index) {
            let clock = &world.slots[index].clock;
            match (visitor.callback)(&mut Visit { now, point, events, machine, stage, clock, shift }) {
                AfterVisit::Continue => {}
                AfterVisit::Wake => world.look_at(index, now),
                AfterVisit::End => world.end_run(),
            }
        }
        *self.visitor() = Some(visitor);
    }
}
