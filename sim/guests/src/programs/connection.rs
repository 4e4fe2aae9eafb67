//! One connection of a program, and the event of its end.

use trial_judge::wire::WireFact;
use trial_model::{
    event::{ConnectionFailure, Event},
    machine::DisconnectReason,
    time::Instant,
    units::NodeId,
};
use trial_programs::SocketId;
use trial_trace::capture::{Captured, Flow, TcpContent};

use super::{
    Surroundings, broker_link::BrokerLink, exchanges::capture, kafka_link::KafkaLink, observer::Observer,
    service_requests::Turn,
};

pub struct Connection {
    pub socket: SocketId,
    pub is_open: bool,
    pub link: Link,
    /// Its number in events, until its end is known. A connection that the program has accepted has none.
    pub nth: Option<u32>,
    pub turn: Turn,
}

impl Connection {
    /// Whether the program waits for the peer, other than in the ordinary way.
    pub fn waits(&self, now: Instant) -> bool {
        match &self.link {
            Link::Program => self.turn.is_held || self.turn.is_lost && self.turn.is_asking,
            Link::Broker(link) => !self.is_open || link.is_overdue(now),
            Link::Kafka(link) => !self.is_open || link.is_overdue(now),
        }
    }

    /// Captures a step of TCP, if the peer is a broker.
    pub fn capture(&self, around: &Surroundings<'_>, what: impl FnOnce(Flow) -> Captured) {
        match &self.link {
            Link::Program => {}
            Link::Broker(link) => capture(around, || what(link.exchanges.flow)),
            Link::Kafka(link) => capture(around, || what(link.exchanges.flow)),
        }
    }

    /// The peer or the network has ended it.
    pub fn lose(
        &mut self,
        peer: NodeId,
        why: DisconnectReason,
        observer: &mut Observer,
        around: &Surroundings<'_>,
    ) -> Option<Event> {
        self.capture(around, |flow| match why {
            DisconnectReason::Refused | DisconnectReason::Reset => {
                Captured::Received(flow, TcpContent::Reset)
            }
            DisconnectReason::Closed => Captured::Received(flow, TcpContent::Fin),
            DisconnectReason::TimedOut => Captured::Forgotten(flow),
        });
        self.ends(peer, failure_of(why), observer)
    }

    /// The event of its end, unless that is an ordinary one.
    pub fn ends(&mut self, peer: NodeId, why: ConnectionFailure, observer: &mut Observer) -> Option<Event> {
        let (connection, was_open) = (self.nth.take()?, self.is_open);
        let in_flight = match &mut self.link {
            Link::Program => None,
            Link::Broker(link) => Some(link.exchanges.end(&mut observer.exchanges)),
            Link::Kafka(link) => Some(link.exchanges.end(&mut observer.exchanges)),
        };
        observer.facts.extend((why == ConnectionFailure::Abandoned).then_some(WireFact::Closes(connection)));
        let why = match (why, in_flight) {
            (ConnectionFailure::Abandoned, None | Some(0)) | (ConnectionFailure::Closed, None)
                if was_open =>
            {
                return None;
            }
            (ConnectionFailure::Closed, None) => ConnectionFailure::Refused,
            _ => why,
        };
        Some(Event::ProgramDisconnected {
            peer,
            connection,
            why,
            was_open,
            in_flight: in_flight.unwrap_or(0),
        })
    }
}

/// What the peer is.
pub enum Link {
    Program,
    Broker(Box<BrokerLink>),
    Kafka(Box<KafkaLink>),
}

fn failure_of(why: DisconnectReason) -> ConnectionFailure {
    match why {
        DisconnectReason::Refused => ConnectionFailure::Refused,
        DisconnectReason::TimedOut => ConnectionFailure::TimedOut,
        DisconnectReason::Reset => ConnectionFailure::Reset,
        DisconnectReason::Closed => ConnectionFailure::Closed,
    }
}
