//! Share groups (KIP-932): what their APIs have in common, and the types of all of them.

use alloc::vec::Vec;
use core::fmt;

use serde::{Deserialize, Serialize};

pub use super::api::{
    alter_share_group_offsets::*, delete_share_group_offsets::*, describe_share_group_offsets::*,
    share_acknowledge::*, share_fetch::*, share_group_heartbeat::*, share_group_state::*,
};
use crate::units::Offset;

/// The topic in which share coordinators keep their state.
pub const SHARE_STATE_TOPIC: &str = "__share_group_state";

/// The state of a record in a share group, with Kafka's numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[repr(i8)]
pub enum RecordState {
    /// A member may get it.
    Available = 0,
    /// A member has it.
    Acquired = 1,
    /// A member has accepted it.
    Acknowledged = 2,
    /// It was given up, or does not exist.
    Archived = 4,
}

impl RecordState {
    /// The state with this number.
    pub fn from_code(code: i8) -> Option<RecordState> {
        use RecordState::{Acknowledged, Acquired, Archived, Available};
        [Available, Acquired, Acknowledged, Archived].into_iter().find(|it| *it as i8 == code)
    }

    /// Whether the record is never delivered again.
    pub fn is_final(self) -> bool {
        self >= RecordState::Acknowledged
    }

    /// Its name in traces.
    pub fn name(self) -> &'static str {
        match self {
            RecordState::Available => "available",
            RecordState::Acquired => "acquired",
            RecordState::Acknowledged => "acknowledged",
            RecordState::Archived => "archived",
        }
    }
}

/// What a member says of a record, with Kafka's numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[repr(i8)]
pub enum Acknowledgement {
    /// The offset has no record for applications.
    Gap = 0,
    /// The record is done.
    Accept = 1,
    /// Another attempt may succeed.
    Release = 2,
    /// The record cannot be done.
    Reject = 3,
    /// The work goes on, and needs a new lock (KIP-1222).
    Renew = 4,
}

impl Acknowledgement {
    /// The acknowledgement with this number.
    pub fn from_code(code: i8) -> Option<Acknowledgement> {
        use Acknowledgement::{Accept, Gap, Reject, Release, Renew};
        [Gap, Accept, Release, Reject, Renew].get(usize::try_from(code).ok()?).copied()
    }

    /// Its name in traces.
    pub fn name(self) -> &'static str {
        ["gap", "accept", "release", "reject", "renew"][self as usize]
    }
}

/// Offsets in a row that have the same state and the same count of deliveries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct StateBatch {
    /// The first offset.
    pub first: Offset,
    /// The last offset.
    pub last: Offset,
    /// Their state.
    pub state: RecordState,
    /// How often each was delivered.
    pub deliveries: u16,
}

impl StateBatch {
    /// Appends this batch, as a part of the last one if it continues that.
    pub fn append_to(self, batches: &mut Vec<StateBatch>) {
        let continues = |it: &&mut StateBatch| {
            it.last.next() == self.first && (it.state, it.deliveries) == (self.state, self.deliveries)
        };
        match batches.last_mut().filter(continues) {
            Some(last) => last.last = self.last,
            None => batches.push(self),
        }
    }
}

/// For example `4..=9 acquired, delivery 2`.
impl fmt::Display for StateBatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}..={} {}, delivery {}", self.first, self.last, self.state.name(), self.deliveries)
    }
}

/// What a share coordinator keeps of a partition for a group. Each request and response has a part of these fields.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ShareState {
    /// The group epoch in which the state was initialised. -1 in a request: any.
    pub state_epoch: i32,
    /// The epoch of the last leader that has read the state. -1 in a request: any.
    pub leader_epoch: i32,
    /// The first offset that is not done. `None` until a leader has written one.
    pub start: Option<Offset>,
    /// How many offsets behind `start` are done. -1 if that is not known.
    pub done: i32,
    /// The offsets from `start` on whose state is known.
    pub batches: Vec<StateBatch>,
}

impl Default for ShareState {
    fn default() -> ShareState {
        ShareState { state_epoch: 0, leader_epoch: 0, start: None, done: -1, batches: Vec::new() }
    }
}
