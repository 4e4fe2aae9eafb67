//! The parts that the texts of events are made of: names, times, and the words for their fields.

use alloc::vec::Vec;
use core::{
    fmt::{self, Formatter},
    time::Duration,
};

use super::{
    BrokerState, CommitReason, ConnectionFailure, DamageReason, Event, EventNames, ForgetReason, GroupState,
    HaltReason, LogDamage, LogStartReason, MembershipEnd, NumbersAsNames, QuorumRole, QuotaUse, ReadFailure,
    RebalanceReason, RemovalReason, SeekReason, TransactionCall, TruncateReason, Uncleanable,
};
use crate::{
    disk::DiskError,
    protocol::ErrorCode,
    security::{AccessDecision, Credentials},
    units::{NodeId, Offset, TopicPartition},
};

/// An event and the names for its text.
///
/// Classic and modern groups share several events. In their text, `generation/epoch` is the generation of a
/// classic group, or the group epoch or member epoch of a modern group (KIP-848).
pub struct EventText<'a> {
    pub(super) event: &'a Event,
    pub(super) names: &'a dyn EventNames,
}

/// Shows a value with the names of its nodes and partitions.
pub(super) struct Named<'a, T: ?Sized>(pub &'a dyn EventNames, pub &'a T);

impl Event {
    /// The text of the event on a line of a trace, after the kind. `names` names partitions and nodes.
    pub fn show<'a>(&'a self, names: &'a dyn EventNames) -> EventText<'a> {
        EventText { event: self, names }
    }
}

/// Milliseconds with microseconds.
pub(super) struct Millis(pub Duration);

impl fmt::Display for Millis {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let micros = self.0.as_micros();
        write!(f, "{}.{:03}", micros / 1_000, micros % 1_000)
    }
}

impl fmt::Display for Named<'_, AccessDecision> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let AccessDecision { client, peer, api, operation, resource, applied } = self.1;
        write!(f, "{} {} on {resource}, {}", peer.principal, operation.name(), api.name())?;
        client.map_or(Ok(()), |client| write!(f, " of {}", Named(self.0, &client)))?;
        applied.map_or_else(|| f.write_str(", before the ACLs are loaded"), |_| Ok(()))
    }
}

impl fmt::Display for Named<'_, Credentials> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Credentials { certificate, trusts, password, reaches_issuer, .. } = self.1;
        write!(f, "{}: certificate from {}", certificate.subject, certificate.issuer)?;
        let end = certificate.expires.into_iter().chain(certificate.issuer_expires).min();
        end.map_or(Ok(()), |end| write!(f, " until {end}"))?;
        f.write_str(", trusts")?;
        trusts.iter().try_for_each(|authority| write!(f, " {authority}"))?;
        write!(f, ", password {password}{}", if *reaches_issuer { "" } else { ", no new tokens" })
    }
}

impl fmt::Display for Named<'_, QuotaUse> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let QuotaUse { client, api, quota, limit, shared_by, .. } = self.1;
        write!(f, "{} of {}: {} of {shared_by}", api.name(), Named(self.0, client), quota.with(*limit))
    }
}

impl fmt::Display for Named<'_, TopicPartition> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.0.partition(*self.1, f)
    }
}

impl fmt::Display for Named<'_, NodeId> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.0.node(*self.1, f)
    }
}

impl fmt::Display for Named<'_, Option<NodeId>> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self.1 {
            Some(node) => self.0.node(*node, f),
            None => f.write_str("none"),
        }
    }
}

impl fmt::Display for Named<'_, Vec<TopicPartition>> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for (i, partition) in self.1.iter().enumerate() {
            if i > 0 {
                f.write_str(" ")?;
            }
            self.0.partition(*partition, f)?;
        }
        Ok(())
    }
}

impl fmt::Display for Named<'_, Vec<(TopicPartition, i32)>> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let partitions: Vec<TopicPartition> = self.1.iter().map(|(partition, _)| *partition).collect();
        Named(self.0, &partitions).fmt(f)
    }
}

/// Shows `@1226`, or nothing.
pub(super) struct MaybeOffset<'a>(pub &'a Option<Offset>);

impl fmt::Display for MaybeOffset<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.0.map_or(Ok(()), |offset| write!(f, "@{offset}"))
    }
}

/// Shows ` NOT_LEADER_OR_FOLLOWER`, or nothing.
pub(super) struct MaybeError<'a>(pub &'a Option<ErrorCode>);

impl fmt::Display for MaybeError<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.0.map_or(Ok(()), |error| write!(f, " {error}"))
    }
}

/// Shows ` (incomplete batch)` for a truncation, and `; lost 10..12 (missing records)` if the log goes on.
impl fmt::Display for LogDamage {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self.to {
            Some(to) => write!(f, "; lost {}..{to} ({})", self.from, self.why),
            None => write!(f, " ({})", self.why),
        }
    }
}

macro_rules! words {
    ($($ty:ident { $($variant:ident = $word:literal,)* })*) => { $(
        impl fmt::Display for $ty {
            fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
                f.write_str(match self { $($ty::$variant => $word,)* })
            }
        }
    )* };
}

words! {
    ConnectionFailure { Refused = "connection refused", TimedOut = "timed out", Reset = "connection reset", Closed = "closed by the peer", Abandoned = "the client gave up", }
    DamageReason { Incomplete = "incomplete batch", Corrupt = "damaged batch", OutOfOrder = "batch out of order", Missing = "missing records", }
    Uncleanable { Corrupt = "corrupt", Compressed = "compressed", }
    TruncateReason { Diverged = "diverged", OutOfRange = "out of range", Snapshot = "snapshot", Gap = "gap", }
    LogStartReason { Retention = "retention", DeleteRecords = "DeleteRecords", Leader = "leader", Snapshot = "snapshot", }
    SeekReason { Reset = "reset", Committed = "committed", OutOfRange = "out of range", Asked = "by the application", Truncated = "truncated", }
    ReadFailure { NoOffsetForPartition = "NO_OFFSET_FOR_PARTITION", OffsetOutOfRange = "OFFSET_OUT_OF_RANGE", LogTruncation = "LOG_TRUNCATION", }
    QuorumRole { Unattached = "unattached", Prospective = "prospective", Candidate = "candidate", Resigned = "resigned", Leader = "leader", Follower = "follower", }
    BrokerState { Recovery = "recovery", Starting = "starting", Running = "running", PendingControlledShutdown = "pending controlled shutdown", ShuttingDown = "shutting down", }
    GroupState { Empty = "Empty", PreparingRebalance = "PreparingRebalance", CompletingRebalance = "CompletingRebalance", Stable = "Stable", Dead = "Dead", Assigning = "Assigning", Reconciling = "Reconciling", }
    RebalanceReason { MemberJoined = "a member joined", MemberRejoined = "a member joined again", MemberLeft = "a member left", SessionExpired = "a member's session expired", SyncExpired = "a member did not send SyncGroup", NotWritten = "the assignment was not written", TooManyMembers = "too many members", TopicsChanged = "a topic changed", }
    RemovalReason { Left = "left", SessionExpired = "session expired", RebalanceExpired = "did not join again in time", SyncExpired = "did not send SyncGroup in time", Replaced = "replaced", GroupFull = "group full", }
    ForgetReason { Expired = "expired", Deleted = "deleted", TopicDeleted = "topic deleted", }
    TransactionCall { InitTransactions = "initTransactions", SendOffsetsToTransaction = "sendOffsetsToTransaction", CommitTransaction = "commitTransaction", AbortTransaction = "abortTransaction", }
    MembershipEnd { Rebalance = "rebalance", Fenced = "fenced", SessionExpired = "session expired", PollTooLate = "polled too late", Left = "left", InstanceFenced = "instance fenced", Refused = "refused", }
    CommitReason { Auto = "auto", Sync = "sync", Async = "async", Revoked = "revoked", Closed = "closed", }
    HaltReason { Shutdown = "shutdown", DiskFailed = "disk failed", UnknownMetadataVersion = "metadata.version too new", MetadataForgotten = "quorum lacks committed metadata", SegmentsTooSmall = "segment.bytes too small", }
    DiskError { Io = "I/O error", Full = "no space left", NotFound = "not found", Damaged = "damaged content", }
}

impl fmt::Display for EventText<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.event.write_text(f, self.names)
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.show(&NumbersAsNames).fmt(f)
    }
}
