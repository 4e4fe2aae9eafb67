//! Landmarks: situations of the protocol that a campaign should reach at least once.
//!
//! The kind of an event says only what happened, such as a truncated log. A landmark also says in which situation, such
//! as a log that is truncated below its replica's own high watermark. A campaign reports the kinds of events that never
//! occurred and the landmarks that no run reached, because it cannot find bugs there.

use serde::{Deserialize, Serialize};

macro_rules! landmarks {
    ($($name:ident = $about:literal,)*) => {
        /// A situation that a campaign should reach.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[repr(u8)]
        pub enum Landmark { $(#[doc = $about] $name,)* }

        impl Landmark {
            /// All landmarks.
            pub const ALL: &'static [Landmark] = &[$(Landmark::$name,)*];

            /// A description in words.
            pub const fn about(self) -> &'static str {
                match self { $(Landmark::$name => $about,)* }
            }
        }
    };
}

landmarks! {
    AloneInSync = "a leader is alone in its ISR",
    StartsBehind = "a leader starts with its high watermark behind its end",
    StartsEmpty = "a leader starts with an empty log after the first epoch",
    LeadsUnaware = "two brokers lead the same partition at once",
    NoLeader = "a partition has no leader",
    Unclean = "a leader is elected uncleanly",
    Eligible = "a partition has eligible leader replicas",
    FollowsNobody = "a follower has no leader to fetch from",
    CutsTwice = "a replica truncates its log twice without an append in between",
    CutBelowHw = "a replica truncates its log below its own high watermark",
    CutOutOfRange = "a follower restarts its log after OFFSET_OUT_OF_RANGE",
    TornTail = "recovery truncates a torn tail",
    RecoveredEmpty = "a log that was not empty is empty after a power loss",
    RecoveredClean = "a log is not scanned after a clean shutdown",
    ProposalRetried = "an AlterPartition request is retried",
    ProposalFenced = "an AlterPartition request is rejected for good",
    Duplicate = "a batch is recognised as a duplicate",
    RetriedTwice = "a batch is sent a third time",
    PerhapsWritten = "a producer gives up a record that may be in the log",
    EpochRaised = "a producer raises its epoch",
    NotEnoughReplicas = "a write fails with NOT_ENOUGH_REPLICAS",
    FetchFenced = "a fetch is fenced by its leader epoch",
    FetchAhead = "a fetch has a newer leader epoch than the leader",
    RetentionCuts = "retention deletes the beginning of a log",
    RecordsDeleted = "DeleteRecords moves the beginning of a log",
    ReaderTruncated = "a consumer detects that the log was truncated",
    ReaderOutOfRange = "a consumer's position is out of range",
    VoteSplit = "two controllers are candidates in the same epoch",
    TwoControllers = "two controllers are active",
    LostMajority = "a quorum leader resigns because it lost its majority",
    SnapshotLoaded = "a running node loads a metadata snapshot",
    DiskFailed = "a disk operation fails",
    TopicAgain = "a deleted topic is created again under its name",
    AllDown = "all brokers are down",
}

/// A set of landmarks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Landmarks(u64);

impl Landmarks {
    /// Adds a landmark.
    pub fn reach(&mut self, landmark: Landmark) {
        self.0 |= 1 << landmark as u8;
    }

    /// Adds all landmarks of another set.
    pub fn reach_all(&mut self, other: Landmarks) {
        self.0 |= other.0;
    }

    /// Whether the set has a landmark.
    pub fn has(self, landmark: Landmark) -> bool {
        self.0 & 1 << landmark as u8 != 0
    }

    /// The landmarks that the set lacks.
    pub fn missing(self) -> impl Iterator<Item = Landmark> {
        Landmark::ALL.iter().copied().filter(move |landmark| !self.has(*landmark))
    }
}

const _: () = assert!(Landmark::ALL.len() <= 64, "a set of landmarks has 64 bits");
