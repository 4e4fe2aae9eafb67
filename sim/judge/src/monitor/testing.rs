//! Plays a process for the tests of monitors.

use std::time::Duration;

use trial_model::{
    event::Event,
    machine::{Channel, ConnectionId, DisconnectReason, Input, Outgoing},
    mirror::Relay,
    node::{Node, Role},
    protocol::{Request, Response, metadata::MetadataRequest},
    time::Instant,
    units::{CorrelationId, NodeId},
};

use super::{Monitor, Monitors, Process, Step};
use crate::scene::Inspect;

const PEER: NodeId = NodeId::broker(1);

/// A process with one peer. It wants to be woken at once, until it `sleeps`.
pub struct Script {
    monitors: Monitors,
    check: Box<dyn Inspect>,
    role: Role,
    now: Instant,
    deadline: Instant,
    pub channel: Channel,
}

pub fn metadata() -> Request {
    Request::Metadata(MetadataRequest { topics: None, allow_auto_topic_creation: false })
}

impl Script {
    pub fn new(check: Box<dyn Inspect>, role: Role) -> Script {
        let (monitors, now) = (Monitors::default(), Instant::ZERO);
        Script { monitors, check, role, now, deadline: now, channel: Channel::MAIN }.takes(Input::Start)
    }

    pub fn step(mut self, input: Input, mail: &[Outgoing], events: &[Event]) -> Script {
        let (now, deadline) = (self.now, self.deadline);
        let step = Step { now, state: &Node::Relay(Relay), deadline: &|| deadline, mail, events };
        let process = Process { role: &self.role, has_threads: false, voters: 3 };
        self.monitors.takes(now, &input);
        let monitor = || self.check.monitor(process).map(|rule| Monitor { check: "", rule });
        self.monitors.stepped(&step, || monitor().into_iter().collect());
        self
    }

    pub fn takes(self, input: Input) -> Script {
        self.step(input, &[], &[])
    }

    pub fn says(self, event: Event) -> Script {
        self.step(Input::Deadline, &[], &[event])
    }

    pub fn wait(mut self, millis: u64) -> Script {
        self.now = self.now + Duration::from_millis(millis);
        self
    }

    pub fn sleeps(mut self, millis: u64) -> Script {
        self.deadline = self.now + Duration::from_millis(millis);
        self.takes(Input::Deadline)
    }

    pub fn asks(self, request: Request) -> Script {
        let (channel, correlation, request) = (self.channel, CorrelationId(0), Box::new(request));
        self.step(Input::Deadline, &[Outgoing::Request { to: PEER, channel, correlation, request }], &[])
    }

    pub fn hears(self, response: Response, events: &[Event]) -> Script {
        let (channel, correlation, response) = (self.channel, CorrelationId(0), Box::new(response));
        self.step(Input::Response { from: PEER, channel, correlation, response }, &[], events)
    }

    pub fn gets_request(self, request: Request) -> Script {
        let (connection, correlation, request) = (ConnectionId(0), CorrelationId(0), Box::new(request));
        self.takes(Input::Request { from: PEER, connection, correlation, request })
    }

    pub fn answers(self, response: Response) -> Script {
        let (connection, correlation, response) = (ConnectionId(0), CorrelationId(0), Box::new(response));
        self.step(Input::Deadline, &[Outgoing::Reply { to: PEER, connection, correlation, response }], &[])
    }

    pub fn disconnects(self) -> Script {
        let mail = Outgoing::Disconnect { peer: PEER, channel: self.channel };
        self.step(Input::Deadline, &[mail], &[])
    }

    pub fn loses_connection(self) -> Script {
        let channel = self.channel;
        self.takes(Input::Disconnected { peer: PEER, channel, why: DisconnectReason::Reset })
    }

    /// The detail of the breach, if there is one.
    pub fn breach(&self) -> Option<&'static str> {
        self.monitors.breaches.first().map(|it| it.detail)
    }
}
