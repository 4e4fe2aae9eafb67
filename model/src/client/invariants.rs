//! What must hold in a client's memory after each step. Only checks ask, and nothing here changes a client.
//!
//! Each client has its rules in a file of this name. This one has those of connections and metadata.

use alloc::vec::Vec;

use super::{cluster_view::ClusterView, in_flight::InFlight};
use crate::{
    command::NodeCommand,
    event::{Event, EventKind},
    machine::{Channel, Input},
    node::Node,
    protocol::{ErrorCode, Response, metadata::MetadataResponse},
    time::Instant,
    units::NodeId,
};

/// The step that a client has just made, while no thread of it stood still.
#[derive(Clone, Copy)]
pub struct LastStep<'a> {
    /// The time on the client's monotonic clock.
    pub now: Instant,
    /// Its input, if that is known. `None` for a response that came too late, and if the step has closed a connection.
    pub input: Option<&'a Input>,
    /// Its events.
    pub events: &'a [Event],
}

/// What is wrong with a client.
pub type Broken = Vec<&'static str>;

/// Each rule is `"what is wrong otherwise": premise => conclusion;`, or has only a conclusion.
macro_rules! rules {
    (@holds $only:expr) => { $only };
    (@holds $premise:expr, $conclusion:expr) => { if $premise { $conclusion } else { true } };
    ($broken:ident; $($wrong:literal: $first:expr $(=> $second:expr)?;)+) => {
        $(let holds = rules!(@holds $first $(, $second)?);
        if !holds {
            $broken.push($wrong);
        })+
    };
}
pub(crate) use rules;

impl<'a> LastStep<'a> {
    /// The rules that a client breaks after this step.
    pub fn broken_by(self, node: &Node) -> Broken {
        let mut broken = Broken::new();
        match node {
            Node::Producer(it) => it.verify(self, Channel::MAIN, &mut broken),
            Node::Consumer(it) => {
                it.verify(self, &mut broken);
                it.verify_duties(self, &mut broken);
            }
            Node::Processor(it) => it.verify(self, &mut broken),
            Node::Admin(it) => it.verify(self, &mut broken),
            Node::Mirror(it) => it.verify(&mut broken),
            _ => {}
        }
        broken
    }

    pub(crate) fn response(self, on: Channel) -> Option<&'a Response> {
        match self.input? {
            Input::Response { channel, response, .. } if *channel == on => {
                Some(response.throttle_and_rest().1)
            }
            _ => None,
        }
    }

    pub(crate) fn command(self) -> Option<&'a NodeCommand> {
        if let Input::Told(command) = self.input? { Some(command) } else { None }
    }

    pub(crate) fn has_lost(self, on: Channel) -> bool {
        matches!(self.input, Some(Input::Disconnected { channel, .. }) if *channel == on)
    }

    pub(crate) fn has(self, kind: EventKind) -> bool {
        self.events.iter().any(|it| it.kind() == kind)
    }
}

impl<T> InFlight<T> {
    /// The purposes of the requests in flight, with their brokers.
    pub(crate) fn purposes(&self) -> impl Iterator<Item = (NodeId, &T)> {
        self.peers.iter().flat_map(|(node, peer)| peer.waiting.iter().map(|it| (*node, &it.1)))
    }

    /// Whether one such request is in flight if it `is_awaited`, and none otherwise.
    pub(crate) fn has_one_if(&self, is_awaited: bool, is_such: impl Fn(&T) -> bool) -> bool {
        self.purposes().filter(|it| is_such(it.1)).count() == usize::from(is_awaited)
    }

    pub(crate) fn has(&self, is_such: impl Fn(&T) -> bool) -> bool {
        !self.has_one_if(false, is_such)
    }

    pub(crate) fn verify(&self, broken: &mut Broken) {
        rules! { broken;
            "its timeouts are out of order": self.timeouts.iter().is_sorted_by_key(|it| it.0);
            "its next timeout has no request":
                self.timeouts.front().map_or(self.is_empty(), |it| self.count(it.1) > 0);
        }
        for it in self.peers.values() {
            rules! { broken;
                "a working connection counts as failed": it.has_responded => it.failures == 0;
                "a lost connection is not counted": !it.has_responded && it.waiting.is_empty() => it.failures > 0;
            }
        }
    }
}

impl ClusterView {
    pub(crate) fn is_in_doubt(&self) -> bool {
        self.update_wanted
    }

    pub(crate) fn is_learned(&self) -> bool {
        !self.brokers.is_empty()
    }

    pub(crate) fn verify(
        &self,
        now: Instant,
        is_asked: bool,
        response: Option<&Response>,
        broken: &mut Broken,
    ) {
        let lacks = self.topics.iter().any(|it| !it.is_known()) || self.pattern.is_some() && !self.all_listed;
        rules! { broken;
            "it is wrong about its Metadata request": self.in_flight == is_asked;
            "it does not ask for missing metadata": lacks || self.topics_added || self.failures > 0 => self.update_wanted;
            "a new topic waits for a back-off": lacks && !is_asked && self.failures == 0 => self.topics_added;
            "it keeps the id of a deleted topic": self.by_id.len() <= self.topics.len();
        }
        match response {
            Some(Response::Metadata(it)) if it.brokers.is_empty() => {
                rules! { broken; "it accepts metadata without brokers": self.failures > 0; }
            }
            Some(Response::Metadata(it)) => self.verify_learned(now, it, broken),
            _ => {}
        }
    }

    fn verify_learned(&self, now: Instant, response: &MetadataResponse, broken: &mut Broken) {
        rules! { broken;
            "it has not learned the brokers": self.brokers == response.brokers;
            "new metadata does not count as new": self.failures == 0 && self.expires_at == now + self.max_age;
        }
        for told in &response.topics {
            let known = told.name.as_ref().and_then(|name| self.find(name)).map(|at| self.view(at));
            let Some(known) = known.filter(|it| it.is_known()) else { continue };
            let racks = if response.racks.is_empty() { 0 } else { told.partitions.len() };
            rules! { broken;
                "it has not learned a topic": known.id() == told.id.filter(|_| told.error.is_none());
                "it cannot find a topic by its id": known.id().is_none_or(|id| self.by_id(id).is_some());
                "it does not ask again for a topic": told.error.is_some_and(ErrorCode::is_retriable) => self.update_wanted;
                "it has not learned the racks":
                    known.racks().len() == racks && known.racks().iter().all(|it| it.is_sorted_by(|a, b| a < b));
            }
            for it in told.partitions.iter().filter(|_| known.id().is_some()) {
                let own = known.partitions().get(it.partition as usize).copied().unwrap_or_default();
                rules! { broken;
                    "it has not learned a leader": own.epoch <= Some(it.leader_epoch)
                        => (own.leader, own.epoch) == (it.leader, Some(it.leader_epoch));
                    "it does not ask again for a leader": it.error.is_some_and(ErrorCode::is_retriable) => self.update_wanted;
                }
            }
        }
    }
}
