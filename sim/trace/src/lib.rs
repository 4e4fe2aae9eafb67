//! The trace of a run: every step, every event, and what happened to the nodes from outside. Readers receive it during
//! the run.
//!
//! The world and the judge never import each other. This crate has all that passes between them.
//!
//! - `observer`: the traits through which the world shows a run. `batch`: the steps that it shows at once.
//! - `state`: trackers that both use. `clock`: the clocks of a machine. `stored`: its files, read only.
//! - `disk_usage`, `congestion`, `acted`: how full disks and links were, and which settings have acted.
//! - `attempts`: what clients have tried.
//! - `secrets`: keeps the values of variables out of all that leaves a run.
//! - `golden`: the trace as text for people.
//! - `json`: the trace as JSON Lines for programs.
//! - `causes`: the trace with the cause of every step, for explanations.
//! - `capture`: the bytes between programs and brokers.
//! - `digest`: one number that is equal for equal runs.
//! - `names`, `world_event`: the names of nodes and topics, and the events from outside.

pub mod observer;
pub mod batch;
pub mod state;
pub mod clock;
pub mod stored;
pub mod disk_usage;
pub mod congestion;
pub mod acted;
pub mod attempts;
pub mod secrets;
pub mod capture;
pub mod causes;
pub mod digest;
pub mod fault_record;
pub mod names;
pub mod world_event;
mod golden;
mod json;

pub use golden::{Golden, file_name, is_chatter, is_conversation, is_echo};
pub use json::JsonLines;
pub use json::{event_of, header};
pub use world_event::world_line;

use trial_model::{
    event::Event,
    machine::{Channel, ConnectionId, DisconnectReason, Input},
    protocol::ApiKey,
    time::Instant,
    units::NodeId,
};

use crate::{
    names::RunNames,
    secrets::{EventRedactor, Secrets},
    world_event::WorldEvent,
};

/// The format version of traces, run directories and the summary of one run.
pub const FORMAT: u32 = 1;

/// One step of one node.
#[derive(Clone, Copy, Debug)]
pub struct Step<'a> {
    /// When it was taken.
    pub at: Instant,
    /// The node.
    pub node: NodeId,
    /// The number of the step among all steps of this node, over all its processes.
    pub nth: u64,
    /// The kind of input.
    pub input: InputKind,
    /// The events that the node reported in it.
    pub events: &'a [Event],
}

/// The kind of an input, without its content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum InputKind {
    /// The process started.
    Start,
    /// A request arrived from a node.
    Request(ApiKey, NodeId),
    /// A response arrived from a node.
    Response(ApiKey, NodeId),
    /// A connection that this node opened to a peer has ended.
    Disconnected(NodeId, DisconnectReason),
    /// A connection that a peer opened to this node has ended.
    Closed,
    /// A disk operation has finished.
    Disk,
    /// A deadline of the node has passed.
    Deadline,
    /// The node received a command, such as sending a record.
    Told,
}

impl From<&Input> for InputKind {
    fn from(input: &Input) -> InputKind {
        match input {
            Input::Start => InputKind::Start,
            Input::Request { from, request, .. } => InputKind::Request(request.api(), *from),
            Input::Response { from, response, .. } => InputKind::Response(response.api(), *from),
            Input::Disconnected { peer, why, .. } => InputKind::Disconnected(*peer, *why),
            Input::Closed { .. } => InputKind::Closed,
            Input::Disk(_) => InputKind::Disk,
            Input::Deadline => InputKind::Deadline,
            Input::Told(_) => InputKind::Told,
        }
    }
}

/// Receives the steps and events of a run while it happens. They are ordered by time, then by node, then by the number
/// of the step.
pub trait Reader: Send {
    /// A step with at least one event.
    fn step(&mut self, step: Step<'_>, names: &RunNames);
    /// Something that happened from outside.
    fn world(&mut self, at: Instant, event: &WorldEvent, names: &RunNames);
    /// Where the reader wants the bytes of programs, which are no events.
    fn capture(&self) -> Option<capture::Capture> {
        None
    }
}

/// Hands a run to several readers. This is where text enters the trace, so no reader gets a secret.
#[derive(Default)]
pub struct Recorder {
    readers: Vec<Box<dyn Reader>>,
    redactor: EventRedactor,
}

impl Recorder {
    /// A recorder without readers.
    pub fn new() -> Recorder {
        Recorder::default()
    }

    /// A recorder without readers that hides these secrets.
    pub fn hiding(secrets: Secrets) -> Recorder {
        Recorder { readers: Vec::new(), redactor: EventRedactor::new(secrets) }
    }

    /// The secrets, with what the run has shown about them.
    pub fn secrets(&self) -> Secrets {
        self.redactor.secrets.clone()
    }

    /// Whether any reader was added.
    pub fn has_readers(&self) -> bool {
        !self.readers.is_empty()
    }

    /// Adds a reader.
    pub fn add(&mut self, reader: Box<dyn Reader>) {
        self.readers.push(reader);
    }

    /// Hands a step to every reader.
    pub fn step(&mut self, step: Step<'_>, names: &RunNames) {
        if !self.redactor.secrets.is_empty() {
            self.redactor.learn(step.node, step.events);
        }
        if self.readers.is_empty() {
            return;
        }
        let events = self.redactor.redacted(step.node, step.events);
        for reader in &mut self.readers {
            reader.step(Step { events: &events, ..step }, names);
        }
    }

    /// Hands an event from outside to every reader.
    pub fn world(&mut self, at: Instant, event: &WorldEvent, names: &RunNames) {
        for reader in &mut self.readers {
            reader.world(at, event, names);
        }
    }
}

/// The name and the number of a record stand in its first bytes. A client's name has up to 60 characters, and its process
/// a number.
pub const NAMED: usize = 96;

/// The client's channel that a connection belongs to.
pub fn channel_of(connection: ConnectionId) -> Channel {
    Channel(((connection.0 >> 24) as u8).rotate_right(4))
}
