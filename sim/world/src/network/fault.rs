//! Faults of the network.

pub use trial_host::links::{Half as MessageSide, MessageFault};
use trial_model::{
    time::Instant,
    units::{NodeSet, Ratio},
};

/// Identifies a fault during a run, so that it can be ended. The fault's random numbers depend on this id and not on
/// other faults, so removing another fault from the plan does not change them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FaultId(pub u32);

/// A fault of every link from a node in `from` to another one in `to`. Messages in the other direction are not
/// affected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkFault {
    /// The senders.
    pub from: NodeSet,
    /// The receivers.
    pub to: NodeSet,
    /// What happens to the messages.
    pub kind: LinkFaultKind,
    /// When the fault begins: the instant at which `Network::begin` is called.
    pub since: Instant,
}

impl LinkFault {
    /// Whether the fault affects messages from `from` to `to`.
    pub fn is_on(&self, from: trial_model::units::NodeId, to: trial_model::units::NodeId) -> bool {
        from != to && self.from.contains(from) && self.to.contains(to)
    }
}

/// What a fault does to a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkFaultKind {
    /// Affects whole messages, as on real sockets.
    Messages(MessageFault),
    /// Loses each packet with this probability. TCP sends it again.
    Lossy(Ratio),
    /// Limits the link to this many bytes per second.
    Bandwidth(u64),
    /// Limits each sender (`Out`) or each receiver (`In`) to this many bytes per second, on all its links together.
    Interface(trial_scenario::faults::Direction, u64),
    /// Resets every connection between the nodes once, when the fault begins.
    ResetAll,
    /// For each message, resets its connection with this probability. The message is lost.
    Reset(Ratio),
    /// Resets both ends of a connection this long after it has lost a message for good.
    ResetAfterLoss(std::time::Duration),
}

impl From<MessageFault> for LinkFaultKind {
    fn from(fault: MessageFault) -> LinkFaultKind {
        LinkFaultKind::Messages(fault)
    }
}
