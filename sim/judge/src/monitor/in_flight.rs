//! The requests that a process has sent, and that have no response yet.

use std::{collections::VecDeque, time::Duration};

use trial_model::{
    machine::{Channel, Input, Outgoing},
    protocol::{ApiKey, Request, produce::Acks},
    time::{ClockJump, Instant},
    units::{CorrelationId, NodeId},
};

/// A connection that a process opens.
pub type Route = (NodeId, Channel);

/// A request in flight.
#[derive(Clone, Copy, Debug)]
pub struct Sent {
    /// Its API.
    pub api: ApiKey,
    /// When it was sent.
    pub at: Instant,
    /// How far the wall clock has jumped ahead since.
    pub ahead: Duration,
    /// How far it has jumped back.
    pub back: Duration,
    correlation: CorrelationId,
}

/// The requests in flight of one process, by connection and age.
#[derive(Default)]
pub struct InFlight {
    open: Vec<(Route, VecDeque<Sent>)>,
    /// The connections that the last step has closed, each with its oldest request.
    pub closed: Vec<(Route, Option<Sent>)>,
    /// Whether the wall clock of the process has ever jumped.
    pub has_clock_jumped: bool,
}

impl InFlight {
    /// Every connection with its requests.
    pub fn connections(&self) -> &[(Route, VecDeque<Sent>)] {
        &self.open
    }

    /// The number of such requests on a connection.
    pub fn count(&self, route: Route, api: ApiKey) -> usize {
        let open = self.open.iter().find(|it| it.0 == route);
        open.map_or(0, |it| it.1.iter().filter(|sent| sent.api == api).count())
    }

    pub(super) fn jumped(&mut self, jump: ClockJump) {
        self.has_clock_jumped = true;
        for sent in self.open.iter_mut().flat_map(|it| &mut it.1) {
            (sent.ahead, sent.back) = (sent.ahead + jump.ahead, sent.back + jump.back);
        }
    }

    fn on(&mut self, route: Route) -> Option<&mut VecDeque<Sent>> {
        self.open.iter_mut().find(|it| it.0 == route).map(|it| &mut it.1)
    }

    /// Returns the request that a response belongs to, if it was the oldest of its connection.
    pub(super) fn takes(&mut self, input: &Input) -> Option<Sent> {
        match input {
            Input::Response { from, channel, correlation, .. } => {
                let open = self.on((*from, *channel))?;
                let nth = open.iter().position(|it| it.correlation == *correlation)?;
                open.remove(nth).filter(|_| nth == 0)
            }
            Input::Disconnected { peer, channel, .. } => {
                self.on((*peer, *channel))?.clear();
                None
            }
            _ => None,
        }
    }

    pub(super) fn sends(&mut self, at: Instant, mail: &[Outgoing]) {
        self.closed.clear();
        for mail in mail {
            match mail {
                Outgoing::Request { to, channel, correlation, request } if gets_response(request) => {
                    let (ahead, back) = (Duration::ZERO, Duration::ZERO);
                    let sent = Sent { api: request.api(), at, ahead, back, correlation: *correlation };
                    match self.on((*to, *channel)) {
                        Some(open) => open.push_back(sent),
                        None => self.open.push(((*to, *channel), VecDeque::from([sent]))),
                    }
                }
                Outgoing::Disconnect { peer, channel } | Outgoing::Withdraw { peer, channel } => {
                    let oldest = self.on((*peer, *channel)).and_then(|open| open.drain(..).next());
                    self.closed.push(((*peer, *channel), oldest));
                }
                _ => {}
            }
        }
    }
}

fn gets_response(request: &Request) -> bool {
    match request {
        Request::Produce(it) => it.acks != Acks::None,
        other => !matches!(other, Request::Zab(_) | Request::ZooKeeper(_)),
    }
}
