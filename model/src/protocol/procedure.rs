//! An operator's work that takes several requests, as Kafka's tools and the scripts around them do it.
//!
//! `admin/` carries it out.

use alloc::{format, string::String, sync::Arc, vec::Vec};

use super::{NamedPartition, Request};
use crate::units::NodeId;

/// What an operator wants done.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Procedure {
    /// Moves replicas to other brokers, and waits for the end.
    Move(MovePlan),
    /// Moves the replica of a broker to the log directory with this path, and waits for the end.
    MoveLog(NodeId, NamedPartition, Arc<str>),
    /// Changes the voters of the metadata quorum.
    ChangeVoter(NodeId, VoterChange),
}

/// Which replicas move, and how fast.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct MovePlan {
    /// Where the replicas are to be.
    pub goal: MoveGoal,
    /// How many partitions move at once.
    pub batch: u32,
    /// The bytes a second that each broker sends and fetches for them.
    pub throttle: Option<u64>,
}

/// Where replicas are to be.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum MoveGoal {
    /// One partition has these replicas.
    Replicas(NamedPartition, Vec<NodeId>),
    /// This broker has none.
    Off(NodeId),
    /// All brokers that run have about as many.
    Even,
}

/// What happens to a controller (KIP-853).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum VoterChange {
    /// It observes, and becomes a voter.
    Add,
    /// It is a voter, and becomes an observer.
    Remove,
    /// It has come back with an empty disk, which takes the place of the former one.
    Replace,
}

impl Procedure {
    /// What the operator wants, as events name it: `move everything off broker-3`.
    pub fn in_words(&self) -> String {
        match self {
            Procedure::Move(MovePlan { goal: MoveGoal::Replicas(partition, replicas), .. }) => {
                let brokers: Vec<String> = replicas.iter().map(|it| format!("{}", it.nth())).collect();
                format!("move {partition} to brokers {}", brokers.join(", "))
            }
            Procedure::Move(MovePlan { goal: MoveGoal::Off(broker), .. }) => {
                format!("move everything off {broker}")
            }
            Procedure::Move(MovePlan { goal: MoveGoal::Even, .. }) => {
                "spread the replicas over all brokers".into()
            }
            Procedure::MoveLog(broker, partition, dir) => format!("move {partition} on {broker} to {dir}"),
            Procedure::ChangeVoter(voter, VoterChange::Add) => format!("add {voter} to the voters"),
            Procedure::ChangeVoter(voter, VoterChange::Remove) => format!("remove {voter} from the voters"),
            Procedure::ChangeVoter(voter, VoterChange::Replace) => {
                format!("replace the disk of voter {voter}")
            }
        }
    }

    pub(super) fn first_request(&self) -> Request {
        crate::admin::procedures::Steps::of(self).request()
    }
}
