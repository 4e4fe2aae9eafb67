//! The bytes between programs and brokers, as the programs' machines send and receive them.

use std::{
    net::SocketAddrV4,
    sync::{Arc, Mutex, PoisonError},
};

use trial_model::{time::Instant, units::NodeId};

use super::{
    Reader, Step,
    names::RunNames,
    world_event::{Stop, WorldEvent},
};
use crate::secrets::Secrets;

/// A connection of a program to a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Flow {
    /// The program.
    pub program: NodeId,
    /// The number of the connection, as in events.
    pub connection: u32,
    /// The broker.
    pub broker: NodeId,
    /// The program's address.
    pub local: SocketAddrV4,
    /// The broker's address.
    pub remote: SocketAddrV4,
}

/// What one end of a connection tells the other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TcpContent {
    /// It opens or accepts the connection.
    Syn,
    /// A frame in plain text, with its size in front.
    Frame(Vec<u8>),
    /// It closes the connection.
    Fin,
    /// It resets or refuses the connection.
    Reset,
}

/// Something that a capture has seen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Captured {
    /// The program sends this.
    Sent(Flow, TcpContent),
    /// Its machine receives this.
    Received(Flow, TcpContent),
    /// A connection ends without a packet.
    Forgotten(Flow),
    /// A fault ends the process of a node.
    Stopped(NodeId, Stop),
}

/// Captures a run in which it is a reader. Frames with credentials are left out, and secrets are overwritten. Clones share
/// what they capture.
#[derive(Clone, Debug, Default)]
pub struct Capture {
    all: Arc<Mutex<Vec<(Instant, Captured)>>>,
    pub secrets: Secrets,
}

impl Capture {
    /// The same capture, for a run with these secrets.
    pub fn hiding(self, secrets: &Secrets) -> Capture {
        Capture { secrets: secrets.clone(), ..self }
    }

    pub fn add(&self, at: Instant, mut what: Captured) {
        if let Captured::Sent(_, TcpContent::Frame(frame)) | Captured::Received(_, TcpContent::Frame(frame)) =
            &mut what
        {
            self.secrets.mask(frame);
        }
        self.all.lock().unwrap_or_else(PoisonError::into_inner).push((at, what));
    }

    /// Takes everything out, in the order of time.
    pub fn take(&self) -> Vec<(Instant, Captured)> {
        let mut all = std::mem::take(&mut *self.all.lock().unwrap_or_else(PoisonError::into_inner));
        all.sort_by_key(|(at, what)| (*at, matches!(what, Captured::Stopped(..))));
        all
    }
}

impl Reader for Capture {
    fn step(&mut self, _: Step<'_>, _: &RunNames) {}

    fn world(&mut self, at: Instant, event: &WorldEvent, _: &RunNames) {
        if let WorldEvent::NodeStopped { node, how, .. } = event {
            self.add(at, Captured::Stopped(*node, *how));
        }
    }

    fn capture(&self) -> Option<Capture> {
        Some(self.clone())
    }
}
