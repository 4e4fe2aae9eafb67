//! The admin client of a mirror: requests whose responses the mirror reads itself.

use alloc::{format, vec, vec::Vec};
use core::time::Duration;

use crate::{
    client::{backoff::Backoff, in_flight::InFlight},
    flat::FlatMap,
    machine::{Channel, Effects, Input, NodeSetup},
    protocol::{
        Request, Response,
        admin::REQUEST_TIMEOUT,
        group_admin::{CoordinatorKind, FindCoordinatorRequest},
    },
    rng::Rng,
    time::{Deadlines, Instant, earliest},
    units::{GroupId, NodeId, NodeSet},
};

/// How long a call waits before its next attempt.
const RETRY: Duration = Duration::from_millis(200);

/// The broker that must answer a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Callee {
    Any,
    /// This broker. The call is made only once.
    Broker(NodeId),
    Coordinator(GroupId),
}

/// What a call is for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// Creates the mirror's own topics.
    OwnTopics,
    /// A step of [`Topics`](super::topics::Topics).
    Topics,
    ListGroups,
    /// Asks whether a group has committed offsets in topics that are copied.
    Discover(GroupId),
    /// Asks for the offsets that are to be translated.
    Translate(GroupId),
    /// Asks for the group's offsets in the target, then commits those that are further.
    Sync(GroupId),
}

/// A request without a final response.
#[derive(Clone, Debug)]
pub(super) struct Call {
    pub purpose: Purpose,
    callee: Callee,
    request: Request,
    coordinator: Option<NodeId>,
}

/// The calls to one cluster. A call is repeated until a broker has answered it.
#[derive(Clone, Debug)]
pub(super) struct Calls {
    pub brokers: NodeSet,
    net: InFlight<u64>,
    open: FlatMap<u64, Call>,
    due: Deadlines<u64>,
    made: u64,
}

impl Calls {
    pub fn new(setup: &NodeSetup) -> Calls {
        let stream = |name: &str| Rng::named(setup.seed, &format!("{}/calls/{name}", setup.id));
        let reconnect = Backoff::new(Duration::from_millis(50), Duration::from_secs(1), stream("reconnect"));
        Calls {
            brokers: setup.bootstrap.clone(),
            net: InFlight::new(Channel::ADMIN, REQUEST_TIMEOUT, reconnect, stream("server")),
            open: FlatMap::new(),
            due: Deadlines::new(),
            made: 0,
        }
    }

    /// Makes a call, unless the same broker still owes an answer for this purpose.
    pub fn call(&mut self, now: Instant, purpose: Purpose, callee: Callee, request: Request) {
        if !self.open.values().any(|open| open.purpose == purpose && open.callee == callee) {
            self.add(now, Call { purpose, callee, request, coordinator: None });
        }
    }

    /// Repeats a call whose response had an error that may go away.
    pub fn repeat(&mut self, now: Instant, call: Call) {
        self.add(now + RETRY, Call { coordinator: None, ..call });
    }

    fn add(&mut self, at: Instant, call: Call) {
        self.made += 1;
        self.open.insert(self.made, call);
        self.due.set(at, self.made);
    }

    /// Takes an input of the channel [`Channel::ADMIN`]. Returns the call that it answers.
    pub fn hear(&mut self, now: Instant, input: Input) -> Option<(Call, Response)> {
        match input {
            Input::Response { from, correlation, response, .. } => {
                let which = self.net.answered(from, correlation)?;
                let response = self.net.obey(now, from, *response);
                let Response::FindCoordinator(found) = &response else {
                    return Some((self.open.remove(&which)?, response));
                };
                let coordinator = found.coordinators.first().and_then(|(_, found)| found.ok());
                self.open.get_mut(&which)?.coordinator = coordinator;
                self.due.set(if coordinator.is_some() { now } else { now + RETRY }, which);
            }
            Input::Disconnected { peer, .. } => {
                self.net.broken(now, peer).into_iter().for_each(|(_, which)| self.lost(now, which));
            }
            _ => {}
        }
        None
    }

    fn lost(&mut self, now: Instant, which: u64) {
        match self.open.remove(&which) {
            Some(Call { callee: Callee::Broker(_), .. }) | None => {}
            Some(call) => self.repeat(now, call),
        }
    }

    /// Sends the requests that are due.
    pub fn send(&mut self, now: Instant, effects: &mut Effects) {
        let mut lost = Vec::new();
        while let Some((_, unanswered)) = self.net.time_out(now, effects) {
            lost.extend(unanswered);
        }
        lost.into_iter().for_each(|(_, which)| self.lost(now, which));
        while let Some(which) = self.due.pop_due(now) {
            let Some(call) = self.open.get(&which) else { continue };
            let (known, request) = match (&call.callee, call.coordinator) {
                (Callee::Coordinator(group), None) => {
                    let find =
                        FindCoordinatorRequest { kind: CoordinatorKind::Group, keys: vec![group.clone()] };
                    (None, Request::FindCoordinator(find))
                }
                (Callee::Broker(broker), _) => (Some(*broker), call.request.clone()),
                (_, coordinator) => (coordinator, call.request.clone()),
            };
            let broker = known.or_else(|| self.net.least_loaded(now, &self.brokers));
            match broker.filter(|broker| self.net.rests_until(now, *broker).is_none()) {
                Some(broker) => self.net.send(now, broker, request, which, effects),
                None => self.lost(now, which),
            }
        }
    }

    pub fn deadline(&self) -> Option<Instant> {
        earliest(self.net.deadline(), self.due.next())
    }
}
