//! The processes of all nodes, and the registrations of brokers.

use trial_model::{
    event::BrokerState,
    time::Instant,
    units::{BrokerEpoch, Incarnation, Offset},
};
use trial_trace::world_event::Stop;

/// What the process of a node does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Life {
    /// It runs.
    Runs,
    /// It exists, and takes no steps.
    Paused,
    /// It has ended in this way.
    Down(Stop),
}

/// The process of a broker, controller or client.
#[derive(Clone, Debug, Default)]
pub struct Process {
    /// Whether the process exists.
    pub alive: bool,
    /// Whether it is paused.
    pub paused: bool,
    /// When it last started, ended, was paused or continued.
    pub since: Instant,
    /// Since when it is down or paused. If it ends during a pause, the pause counts, too.
    pub silent_since: Option<Instant>,
    /// Why the previous process of this node ended.
    pub ended: Option<Stop>,
    /// How many processes the node has had.
    pub lives: u32,
    /// The end of the metadata that it has applied.
    pub applied: Offset,
}

impl Process {
    /// Whether the process exists and is not paused.
    pub fn is_running(&self) -> bool {
        self.alive && !self.paused
    }

    /// What it does. `None` before the node's first start.
    pub fn life(&self) -> Option<Life> {
        if !self.alive {
            return self.ended.map(Life::Down);
        }
        Some(if self.paused { Life::Paused } else { Life::Runs })
    }
}

/// How many registrations of a broker are remembered.
pub(super) const LIVES: usize = 16;

/// A broker, according to its own events and those of the controllers.
#[derive(Clone, Debug, Default)]
pub struct Broker {
    /// Its process.
    pub process: Process,
    /// Its lifecycle state.
    pub state: Option<BrokerState>,
    /// The broker epoch that the controller has given to its current process.
    pub epoch: Option<BrokerEpoch>,
    /// The broker epoch of its newest registration, according to the controllers.
    pub registered: Option<BrokerEpoch>,
    /// The newest registrations, with the incarnation id of the process that registered.
    pub lives: Vec<(BrokerEpoch, Incarnation)>,
    /// Whether a process has ended uncleanly since that registration.
    pub(crate) has_crashed: bool,
    /// Whether it is fenced, according to the controllers.
    pub fenced: bool,
    /// Whether it is in controlled shutdown, according to the controllers.
    pub leaving: bool,
}

impl Broker {
    /// The broker epoch of its registration, if that is the one of this process.
    pub(crate) fn epoch_of(&self, process: Incarnation) -> Option<BrokerEpoch> {
        self.registered.filter(|epoch| self.lives.last() == Some(&(*epoch, process)))
    }

    /// Whether its current process is the registered one and is not fenced. Only then may it lead or be in sync.
    pub fn serves(&self) -> bool {
        self.process.alive && self.epoch.is_some() && self.epoch == self.registered && !self.fenced
    }
}
