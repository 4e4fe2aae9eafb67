//! The traits through which the world shows a run to code that it does not know.

use std::{any::Any, time::Duration};

use trial_model::{
    machine::{Effects, Input},
    node::{Node, Role},
    security::InnerStep,
    time::Instant,
    units::NodeId,
};

use crate::{
    InputKind,
    batch::{Aside, Batch},
    clock::NodeClock,
    stored::DiskFiles,
    world_event::WorldEvent,
};

/// Judges the events of a run. It may lag behind the simulation, on a thread of its own.
pub trait Observer: Any + Send {
    /// Takes the closed instants of a batch, and its asides.
    fn see(&mut self, batch: &mut Batch);
    /// Takes an event that happened from outside.
    fn hear(&mut self, at: Instant, event: &WorldEvent);
    /// Whether it has found a violation at which `stop_at_first` ends the run.
    fn has_violation(&self) -> bool;
    /// How far the cluster has recovered from the faults.
    fn recovery_at(&self, now: Instant) -> Recovery;
}

/// Looks at each node before and right after its steps, on the simulation's thread. `index` is that of the node in its world.
pub trait StepWatch: Any + Send {
    /// Takes the input of a node, before its step.
    fn before_step(&mut self, at: Instant, index: usize, input: &Input, clock: &NodeClock);
    /// Takes a step before its effects are carried out. A guest has no `node`. Returns whether the run must end.
    fn after_step(
        &mut self,
        at: Instant,
        index: usize,
        input: InputKind,
        effects: &Effects,
        node: Option<&SteppedNode<'_>>,
    ) -> bool;
    /// Takes an event that happened from outside.
    fn hear(&mut self, at: Instant, event: &WorldEvent);
    /// What it has found for the [`Observer`] since the last call.
    fn take_aside(&mut self) -> Option<Aside> {
        None
    }
}

/// A node of the model right after its step.
pub struct SteppedNode<'a> {
    /// Its id.
    pub id: NodeId,
    /// Its settings.
    pub role: &'a Role,
    /// Its memory.
    pub state: &'a Node,
    /// Its own steps, if it is behind TLS or SASL.
    pub inner_steps: Option<&'a [InnerStep]>,
    /// Its clocks.
    pub clock: &'a NodeClock,
    /// Its disks and its inbox.
    pub machine: &'a dyn NodeMachine,
}

/// The machine of a node, read only.
pub trait NodeMachine {
    /// The disk of a log directory, if it has so many. Every machine has disk 0.
    fn disk(&self, index: usize) -> Option<&dyn DiskFiles>;
    /// Whether no input waits, no timer of `node` is due, and its disks and threads have nothing to do.
    fn is_at_rest(&self, at: Instant, node: &Node) -> bool;
}

/// The audit lasts at least this long, so that its records arrive before the checks look for them.
pub const SHORTEST_AUDIT: Duration = Duration::from_secs(1);

/// Whether the cluster has recovered from the faults, as the checks see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recovery {
    /// No work is left to do.
    Settled,
    /// A broker is not registered yet. It may be waiting for its old session to expire.
    WaitsForSessions,
    /// The remaining work may be waiting only for a client's timeout.
    WaitsForClients,
    /// Work is left that needs no more time than the settle phase has.
    Unsettled,
}
