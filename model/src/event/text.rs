//! The text of an event in a trace, after the event's kind.

use alloc::vec::Vec;
use core::{
    fmt::{self, Formatter},
    time::Duration,
};

use super::{
    BrokerState, CommitReason, ConnectionFailure, DamageReason, Event, EventNames, ForgetReason, GroupState,
    HaltReason, LogDamage, LogStartReason, MembershipEnd, NumbersAsNames, QuorumRole, QuotaUse, ReadFailure,
    RebalanceReason, RemovalReason, RequestTimes, SeekReason, TransactionCall, TruncateReason, Uncleanable,
};
use crate::{
    disk::DiskError,
    protocol::{ErrorCode, features::NamedLevel, quotas::QuotaKind},
    security::{AccessDecision, Credentials, Mechanism},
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

struct Named<'a, T: ?Sized>(&'a dyn EventNames, &'a T);

impl Event {
    /// The text of the event on a line of a trace, after the kind. `names` names partitions and nodes.
    pub fn show<'a>(&'a self, names: &'a dyn EventNames) -> EventText<'a> {
        EventText { event: self, names }
    }
}

/// Milliseconds with microseconds.
struct Millis(Duration);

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
struct MaybeOffset<'a>(&'a Option<Offset>);

impl fmt::Display for MaybeOffset<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.0.map_or(Ok(()), |offset| write!(f, "@{offset}"))
    }
}

/// Shows ` NOT_LEADER_OR_FOLLOWER`, or nothing.
struct MaybeError<'a>(&'a Option<ErrorCode>);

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
        let n = self.names;
        match self.event {
            Event::LeaderStarted { partition, epoch, log_end, high_watermark, isr } => write!(
                f,
                "{} epoch {epoch} from {log_end}, hw {high_watermark}, isr {isr}",
                Named(n, partition)
            ),
            Event::FollowerStarted { partition, epoch, leader, log_end } => {
                write!(f, "{} epoch {epoch} leader {} from {log_end}", Named(n, partition), Named(n, leader))
            }
            Event::ReplicaStopped { partition, deleted } => {
                write!(f, "{}{}", Named(n, partition), if *deleted { " deleted" } else { "" })
            }
            Event::Appended { partition, base, end, epoch, .. } => {
                write!(f, "{} @{base}..{end} epoch {epoch}", Named(n, partition))
            }
            Event::Written { partition, end } => write!(f, "{} to {end}", Named(n, partition)),
            Event::Flushed { partition, end } => write!(f, "{} to {end}", Named(n, partition)),
            Event::Truncated { partition, from, to, why, .. } => {
                write!(f, "{} {from} → {to} ({})", Named(n, partition), why)
            }
            Event::SegmentRolled { partition, base } => write!(f, "{} at {base}", Named(n, partition)),
            Event::LogStartMoved { partition, from, to, why } => {
                write!(f, "{} {from} → {to} ({})", Named(n, partition), why)
            }
            Event::Recovered { partition, start, end, clean, cut, damage, .. } => {
                let clean = if *clean { " clean" } else { "" };
                write!(f, "{} {start}..{end}{clean}, {cut} bytes truncated", Named(n, partition))?;
                // The truncation comes first: it explains the number before.
                let truncated = damage.0.iter().filter(|it| it.to.is_none());
                let mut all = truncated.chain(damage.0.iter().filter(|it| it.to.is_some()));
                all.try_for_each(|damage| write!(f, "{damage}"))
            }
            Event::HighWatermarkAdvanced { partition, from, to, isr, .. } => {
                write!(f, "{} {from} → {to} on {isr}", Named(n, partition))
            }
            Event::HighWatermarkAdopted { partition, to, .. } => write!(f, "{} → {to}", Named(n, partition)),
            Event::HighWatermarkRestored { partition, to } => write!(f, "{} → {to}", Named(n, partition)),
            Event::IsrProposed { partition, from, to, .. }
            | Event::IsrProposalForgotten { partition, from, to, .. } => {
                write!(f, "{} {from} → {to}", Named(n, partition))
            }
            Event::IsrAdopted { partition, isr, .. } => write!(f, "{} {isr}", Named(n, partition)),
            Event::IsrProposalFailed { partition, error, retried, .. } => {
                write!(
                    f,
                    "{} {error}{}",
                    Named(n, partition),
                    if *retried { ", will be retried" } else { "" }
                )
            }
            Event::ProduceAnswered { partition, base, error, .. } => {
                write!(f, "{} {}{}", Named(n, partition), MaybeOffset(base), MaybeError(error))
            }
            Event::DuplicateAnswered { partition, producer, base } => write!(
                f,
                "{} producer {} sequence {} @{base}",
                Named(n, partition),
                producer.id,
                producer.base_sequence
            ),
            Event::ReadServed { partition, reader, from, end, .. } => {
                write!(f, "{} @{from}..{end} to {}", Named(n, partition), Named(n, reader))
            }
            Event::FetchRefused { partition, reader, error } => {
                write!(f, "{} {error} to {}", Named(n, partition), Named(n, reader))
            }
            Event::DivergenceFound { partition, reader, epoch, end } => {
                write!(f, "{} with {}: epoch {epoch} ends at {end}", Named(n, partition), Named(n, reader))
            }
            Event::BrokerStateChanged { state } => write!(f, "{}", state),
            Event::BrokerEpochReceived { epoch } => write!(f, "epoch {epoch}"),
            Event::MetadataApplied { end, from_snapshot, .. } => {
                write!(f, "to {end}{}", if *from_snapshot { " from a snapshot" } else { "" })
            }
            Event::ProducerIdGiven { id, epoch, to } => write!(f, "{id} epoch {epoch} to {}", Named(n, to)),
            // With ZooKeeper `end` is made from a zxid, and nothing was replayed. No metadata log is that long.
            Event::ControllerActivated { epoch, end } if end.0 >> 40 > 0 => write!(f, "epoch {epoch}"),
            Event::ControllerActivated { epoch, end } => write!(f, "epoch {epoch}, replayed to {end}"),
            Event::ControllerResigned { epoch } => write!(f, "epoch {epoch}"),
            Event::TopicCreated { name, .. } => write!(f, "{name}"),
            Event::TopicDeleted { name, .. } => write!(f, "{name}"),
            Event::LeaderElected { partition, from, state, unclean, .. } => write!(
                f,
                "{} {} → {} epoch {} isr {}{}",
                Named(n, partition),
                Named(n, from),
                Named(n, &state.leader),
                state.leader_epoch,
                state.isr,
                if *unclean { " unclean" } else { "" }
            ),
            Event::IsrShrunk { partition, from, state, .. } => {
                write!(f, "{} {from} → {}", Named(n, partition), state.isr)
            }
            Event::IsrExpanded { partition, from, state, .. } => {
                write!(f, "{} {from} → {}", Named(n, partition), state.isr)
            }
            Event::PartitionChanged { partition, state, .. } => write!(
                f,
                "{} leader {} epoch {} isr {} elr {}",
                Named(n, partition),
                Named(n, &state.leader),
                state.leader_epoch,
                state.isr,
                state.elr
            ),
            Event::BrokerRegistered { broker, epoch, clean, .. } => write!(
                f,
                "{} epoch {epoch}{}",
                Named(n, broker),
                if *clean { "" } else { ", no clean shutdown before" }
            ),
            Event::BrokerFenced { broker, epoch, .. } => write!(f, "{} epoch {epoch}", Named(n, broker)),
            Event::BrokerUnfenced { broker, epoch, .. } => write!(f, "{} epoch {epoch}", Named(n, broker)),
            Event::BrokerLeaving { broker, epoch, .. } => write!(f, "{} epoch {epoch}", Named(n, broker)),
            Event::ProducerIdsAllocated { broker, first, len, .. } => {
                write!(f, "{first}..+{len} to {}", Named(n, broker))
            }
            Event::QuorumRoleChanged { role, epoch, leader } => {
                write!(f, "{} epoch {epoch}, leader {}", role, Named(n, leader))
            }
            Event::QuorumVoted { epoch, candidate } => write!(f, "epoch {epoch} for {}", Named(n, candidate)),
            Event::QuorumLeaderElected { epoch, votes, .. } => write!(f, "epoch {epoch} with {votes}"),
            Event::QuorumHighWatermarkAdvanced { from, to, .. } => write!(f, "{from} → {to}"),
            Event::QuorumResigned { epoch, lost_majority } => {
                write!(f, "epoch {epoch}{}", if *lost_majority { ": no majority fetches" } else { "" })
            }
            Event::SnapshotWritten { end, epoch, size } => write!(f, "@{end} epoch {epoch}, {size} bytes"),
            Event::SnapshotLoaded { end, epoch } => write!(f, "@{end} epoch {epoch}"),
            Event::RecordSent { partition, value, .. } => write!(f, "{} {value}", Named(n, partition)),
            Event::RecordAcked { partition, offset, .. } => {
                write!(f, "{} {}", Named(n, partition), MaybeOffset(offset))
            }
            Event::RecordFailed { tag, error, maybe_written, .. } => {
                write!(f, "{} {error}{}", tag.0, if *maybe_written { ", perhaps written" } else { "" })
            }
            Event::BatchRetried { partition, attempt, error, .. } => {
                write!(f, "{} attempt {attempt} after {error}", Named(n, partition))
            }
            Event::ProducerEpochRaised { id, epoch } => write!(f, "{id} epoch {epoch}"),
            Event::RecordsRenumbered { partition, tags, stamp, error } => {
                write!(
                    f,
                    "{} {} records in epoch {}, after {error}",
                    Named(n, partition),
                    tags.len(),
                    stamp.epoch
                )
            }
            Event::MoveReplaced { partition, asked } => write!(f, "{} to {asked}", Named(n, partition)),
            Event::Assigned { partitions } => write!(f, "{}", Named(n, partitions)),
            Event::Delivered { partition, offset, value, .. } => {
                write!(f, "{} @{offset} {value}", Named(n, partition))
            }
            Event::PositionMoved { partition, from, to, why } => {
                write!(f, "{} {} → {to} ({})", Named(n, partition), MaybeOffset(from), why)
            }
            Event::ReadReplicaChanged { partition, replica: Some(replica) } => {
                write!(f, "{} from {}", Named(n, partition), Named(n, replica))
            }
            Event::ReadReplicaChanged { partition, replica: None } => {
                write!(f, "{} from its leader", Named(n, partition))
            }
            Event::TruncationDetected { partition, position, to } => {
                write!(f, "{} position {position}, ", Named(n, partition))?;
                match to {
                    Some(to) => write!(f, "log agrees up to @{to}"),
                    None => f.write_str("divergence not located"),
                }
            }
            Event::ReadFailed { partition, error } => write!(f, "{} {error}", Named(n, partition)),
            Event::OffsetListed { partition, latest, offset, .. } => {
                write!(
                    f,
                    "{} {}{}",
                    Named(n, partition),
                    if *latest { "end " } else { "" },
                    MaybeOffset(offset)
                )
            }
            Event::MetadataLearned { partition, leader, epoch } => {
                write!(f, "{} leader {} epoch {epoch}", Named(n, partition), Named(n, leader))
            }
            Event::CoordinatorLoaded { partition, epoch, end, groups } => {
                write!(f, "{} epoch {epoch} to {end}, {groups} groups", Named(n, partition))
            }
            Event::CoordinatorUnloaded { partition, epoch } => {
                write!(f, "{} epoch {epoch}", Named(n, partition))
            }
            Event::GroupStateChanged { group, state, generation, members, .. } => {
                write!(f, "{group} {state} generation/epoch {generation}, {} members", members.len())
            }
            Event::RebalanceStarted { group, generation, why } => {
                write!(f, "{group} after generation {generation}: {why}")
            }
            Event::MemberAdded { group, member, instance, node } => {
                write!(f, "{group} {member} of {}", Named(n, node))?;
                instance.as_ref().map_or(Ok(()), |instance| write!(f, " as {instance}"))
            }
            Event::MemberRemoved { group, member, why } => write!(f, "{group} {member}: {why}"),
            Event::OffsetAccepted { group, partition, offset, generation, .. } => {
                write!(f, "{group} {} @{offset} generation/epoch {generation}", Named(n, partition))
            }
            Event::OffsetForgotten { group, partition, why } => {
                write!(f, "{group} {}: {why}", Named(n, partition))
            }
            Event::GroupJoined { group, member, generation, leads } => {
                write!(
                    f,
                    "{group} as {member} generation/epoch {generation}{}",
                    if *leads { ", leads" } else { "" }
                )
            }
            Event::MembershipLost { group, generation, why, .. } => {
                write!(f, "{group} generation/epoch {generation}: {why}")
            }
            Event::PartitionsOwned { group, generation, partitions, lost, .. } => write!(
                f,
                "{group} generation/epoch {generation}: {}{}",
                Named(n, partitions),
                if *lost { " (lost)" } else { "" }
            ),
            Event::Processed { partition, from, to } => write!(f, "{} @{from}..{to}", Named(n, partition)),
            Event::CommitSent { group, partition, offset, generation, why, .. } => {
                write!(f, "{group} {} @{offset} generation/epoch {generation} ({why})", Named(n, partition))
            }
            Event::CommitAcked { group, partition, offset } => {
                write!(f, "{group} {} @{offset}", Named(n, partition))
            }
            Event::CommitFailed { group, partition, offset, error, retried } => write!(
                f,
                "{group} {} @{offset} {error}{}",
                Named(n, partition),
                if *retried { ", will be retried" } else { "" }
            ),
            Event::CommittedAsked { group, partitions } => write!(f, "{group} {}", Named(n, partitions)),
            Event::CommittedTold { group, partition, offset } => {
                write!(f, "{group} {} {}", Named(n, partition), MaybeOffset(offset))
            }
            Event::RequestDone { api, of, times } => {
                let RequestTimes { request_queue, local, remote, response_queue, response_send } = *times;
                write!(f, "{} of {}: {} ms in the queue", api.name(), Named(n, of), Millis(request_queue))?;
                write!(f, ", {} at a handler, {} waiting", Millis(local), Millis(remote))?;
                write!(f, ", {} until it was sent", Millis(response_queue + response_send))
            }
            Event::ReplicasMoved { partition, moved, .. } => {
                n.partition(*partition, f)?;
                f.write_str(" replicas")?;
                moved.replicas.iter().try_for_each(|replica| write!(f, " {}", replica.nth()))?;
                match moved.adding.is_empty() && moved.removing.is_empty() {
                    true => f.write_str(", none moving"),
                    false => write!(f, ", adding {} removing {}", moved.adding, moved.removing),
                }
            }
            Event::QuotaChanged { entity, quota, limit, .. } => match limit {
                Some(limit) => write!(f, "{entity}: {}", quota.with(*limit)),
                None => write!(f, "{entity}: {} removed", quota.key()),
            },
            Event::QuotaUsed { of, amount, counts, .. } => {
                let unit = if of.quota == QuotaKind::RequestPercentage { "ns" } else { "bytes" };
                write!(
                    f,
                    "{amount} {unit} for {}{}",
                    Named(n, &**of),
                    if *counts { "" } else { ", taken back" }
                )
            }
            Event::ClientThrottled { of, time } => {
                write!(f, "{} ms for {}", time.as_millis(), Named(n, &**of))
            }
            Event::AclChanged { acl, is_added, .. } => {
                write!(f, "{} {acl}", if *is_added { "+" } else { "-" })
            }
            Event::AccessAllowed { decision } | Event::AccessDenied { decision } => {
                write!(f, "{}", Named(n, &**decision))
            }
            Event::PasswordChanged { user, mechanism, is_set, version, .. } => {
                write!(f, "{user} {}", Mechanism::Scram(*mechanism).name())?;
                match version {
                    Some(version) => write!(f, " has password {version}"),
                    None => f.write_str(if *is_set { " has a new password" } else { " has no password" }),
                }
            }
            Event::SharePartitionLoaded { group, partition, start, is_reset } => {
                let why = if *is_reset { " (share.auto.offset.reset)" } else { "" };
                write!(f, "{group} {} from {start}{why}", Named(n, partition))
            }
            Event::ShareAcquired { group, partition, client, records, .. } => {
                write!(f, "{group} {} {records}, by {}", Named(n, partition), Named(n, client))
            }
            Event::ShareChanged { group, partition, records }
            | Event::ShareLockExpired { group, partition, records }
            | Event::ShareWritten { group, partition, records, error: None, .. } => {
                write!(f, "{group} {} {records}", Named(n, partition))
            }
            Event::ShareWritten { group, partition, records, error: Some(error), .. } => {
                write!(f, "{group} {} {records}: {error}", Named(n, partition))
            }
            Event::ShareRenewed { group, partition, records, .. } => {
                write!(f, "{group} {} {records}", Named(n, partition))
            }
            Event::SharePartitionDropped { group, partition } => write!(f, "{group} {}", Named(n, partition)),
            Event::ShareCoordinatorLoaded { partition, epoch, .. }
            | Event::ShareCoordinatorUnloaded { partition, epoch } => {
                write!(f, "{} epoch {epoch}", Named(n, partition))
            }
            Event::ShareSnapshotKept { group, partition, log, at, .. } => {
                write!(f, "{group} {} in {}", Named(n, partition), Named(n, log))?;
                at.map_or(Ok(()), |at| write!(f, " @{at}"))?;
                f.write_str(if at.is_none() { ": deleted" } else { "" })
            }
            Event::ShareStartRewound { group, partition, from, to } => {
                write!(f, "{group} {} {from} → {to}", Named(n, partition))
            }
            Event::ShareInitializing { group, partition, attempt } => {
                write!(f, "{group} {}", Named(n, partition))?;
                attempt.map_or(Ok(()), |nth| write!(f, ", attempt {nth}"))
            }
            Event::ShareAssigned { group, partitions } => {
                write!(f, "{group}:{}", if partitions.is_empty() { " nothing" } else { "" })?;
                partitions.iter().try_for_each(|it| write!(f, " {}", Named(n, it)))
            }
            Event::ShareProcessed { partition, offset, deliveries, has_failed, .. } => {
                write!(
                    f,
                    "{} @{offset}, delivery {deliveries}{}",
                    Named(n, partition),
                    if *has_failed { ": fails" } else { "" }
                )
            }
            Event::ShareAcknowledging { partition, offset, kind, .. } => {
                write!(f, "{} @{offset} {}", Named(n, partition), kind.name())
            }
            Event::ShareAcknowledged { partition, first, last, kind, error, .. } => {
                write!(f, "{} {first}..={last} {}", Named(n, partition), kind.name())?;
                error.map_or(Ok(()), |error| write!(f, ": {error}"))
            }
            Event::CredentialsInstalled { credentials } => write!(f, "{}", Named(n, &**credentials)),
            Event::Authenticated { client, principal, lifetime, .. } => {
                write!(f, "{} is {principal}", Named(n, client))?;
                lifetime.map_or(Ok(()), |it| write!(f, " for {} ms", it.as_millis()))
            }
            Event::AuthenticationFailed { server, user, why, .. } => {
                write!(f, "{user} at {}: {why}", Named(n, server))
            }
            Event::SessionUsed { client, age, .. } => {
                write!(f, "{} after {} ms", Named(n, client), age.as_millis())
            }
            Event::SessionEnded { client, principal, age } => {
                write!(f, "{} as {principal} after {} ms", Named(n, client), age.as_millis())
            }
            Event::AdminDone { what, error } => write!(f, "{what}{}", MaybeError(error)),
            Event::ReplicaThrottled { partition, reader } => {
                write!(f, "{} on {}", Named(n, partition), Named(n, reader))
            }
            Event::LogPlaced { partition, disk, from: None } => {
                write!(f, "{} on {disk}", Named(n, partition))
            }
            Event::LogPlaced { partition, disk, from: Some(from) } => {
                write!(f, "{} from {from} to {disk}", Named(n, partition))
            }
            Event::LogMoving { partition, to: Some(to) } => write!(f, "{} to {to}", Named(n, partition)),
            Event::LogMoving { partition, to: None } => write!(f, "{} cancelled", Named(n, partition)),
            Event::LogDirFailed { disk } => write!(f, "{disk}"),
            Event::ReplicaOffline { partition, disk } => write!(f, "{} on {disk}", Named(n, partition)),
            Event::DirectoryAssigned { partition, broker, disk, .. } => {
                write!(f, "{} on {disk} of {}", Named(n, partition), Named(n, broker))
            }
            Event::DirectoriesOnline { broker, disks, .. } => {
                n.node(*broker, f)?;
                disks.iter().try_for_each(|disk| write!(f, " {disk}"))
            }
            Event::BrokerUnregistered { broker, .. } => n.node(*broker, f),
            Event::SettingChanged { of, setting, .. } => write!(f, "{of}: {setting}"),
            Event::SettingsApplied {} => f.write_str("from the metadata"),
            Event::VersionStarted { release } => write!(f, "Kafka {release}"),
            Event::VotersChanged { voters, offset, own } => {
                f.write_str("controllers")?;
                voters.iter().try_for_each(|(voter, _)| write!(f, " {}", voter.nth()))?;
                offset.map_or(Ok(()), |offset| write!(f, " @{offset}"))?;
                f.write_str(if voters.iter().any(|it| it.1 == *own) { "" } else { ", itself an observer" })
            }
            Event::ProgramStarted {} => f.write_str("the command runs"),
            Event::ProgramEnded { status: signal @ ..0, .. } => write!(f, "by signal {}", -signal),
            Event::ProgramEnded { status, .. } => write!(f, "with exit code {status}"),
            Event::ProgramPrinted { line: text }
            | Event::ProgramSynced { file: text }
            | Event::ProgramReady { how: text }
            | Event::ProgramWrote { file: text }
            | Event::ProgramRefused { what: text } => f.write_str(text),
            Event::ProgramAsserted { message, holds, .. } => write!(f, "{message}: {holds}"),
            Event::ProgramFetched { partition, from, to, .. } => {
                write!(f, "{} {from}..{to}", Named(n, partition))
            }
            Event::ProgramCommitted { group, partition, offset } => {
                write!(f, "{group} {} @{offset}", Named(n, partition))
            }
            Event::ProgramRebalances { group } => write!(f, "{group}"),
            Event::ProgramRequest { request } => request.show("to", n, f),
            Event::ProgramResponse { response } => response.show("from", n, f),
            Event::ProgramDisconnected { peer, why, was_open, in_flight, .. } => {
                let what = if *was_open { "loses its connection" } else { "cannot connect" };
                write!(f, "{what} to {}: {why}", Named(n, peer))?;
                if *in_flight == 0 { Ok(()) } else { write!(f, ", {in_flight} in flight") }
            }
            Event::HttpRequest { id, request } => write!(f, "id {id}: {request}"),
            Event::HttpResponse { id, status, accepted, details, .. } => {
                let outcome = accepted.map_or("open", |it| if it { "accepted" } else { "refused" });
                write!(f, "id {id}: {outcome}")?;
                status.map_or(Ok(()), |status| write!(f, " with {status}"))?;
                if details.is_empty() { Ok(()) } else { write!(f, ", {details}") }
            }
            Event::HttpServed { peer, request, status, details } => {
                write!(f, "{request} from {}", Named(n, peer))?;
                status.map_or(Ok(()), |status| write!(f, ": {status}"))?;
                if details.is_empty() { Ok(()) } else { write!(f, ", {details}") }
            }
            Event::AdminStep { what, step } => write!(f, "{what}: {step}"),
            Event::DiskFailed { file, error } => write!(f, "{file} {}", error),
            Event::LogsLoading { bytes, threads, takes, .. } => {
                write!(f, "{bytes} bytes to recover, {threads} threads, {} ms", Millis(*takes))
            }
            Event::LogsClosing { takes: time } | Event::PodBackOff { delay: time } => {
                write!(f, "{} ms", Millis(*time))
            }
            Event::PodReady {} => f.write_str("the pod is ready"),
            Event::PodPending {} => f.write_str("the volume is not attached"),
            Event::PodUnready { why }
            | Event::PodUnhealthy { why }
            | Event::PodKilled { why }
            | Event::PodSpared { why }
            | Event::PodDeleted { by: why } => f.write_str(why),
            Event::PodCrashLoop { failures, why, .. } => write!(f, "{failures} failures, the last: {why}"),
            Event::Halted { why } => write!(f, "{}", why),
            Event::LogCleaning { partition, from, to } => write!(f, "{} {from}..{to}", Named(n, partition)),
            Event::LogCleaned { partition, from, to, kept, dropped } => {
                write!(f, "{} {from}..{to}, {kept} kept, {dropped} dropped", Named(n, partition))
            }
            Event::LogUncleanable { partition, why } => write!(f, "{} ({})", Named(n, partition), why),
            Event::MemberReconciled { group, member, epoch, assigned, revoking, .. } => {
                write!(f, "{group} {member} member epoch {epoch}: {}", Named(n, assigned))?;
                if revoking.is_empty() { Ok(()) } else { write!(f, ", must revoke {}", Named(n, revoking)) }
            }
            Event::TransactionsLoaded { partition, epoch, end, transactions } => {
                write!(
                    f,
                    "{} epoch {epoch}, {transactions} transactional ids up to {end}",
                    Named(n, partition)
                )
            }
            Event::TransactionsUnloaded { partition, epoch } => {
                write!(f, "{} epoch {epoch}", Named(n, partition))
            }
            Event::TransactionStateChanged {
                transactional_id, state, producer, epoch, partitions, ..
            } => {
                write!(f, "{transactional_id} {state} producer {producer} epoch {epoch}")?;
                if partitions.is_empty() { Ok(()) } else { write!(f, ": {}", Named(n, partitions)) }
            }
            Event::TransactionBegan { partition, producer, epoch, first } => {
                write!(f, "{} producer {producer} epoch {epoch} @{first}", Named(n, partition))
            }
            Event::RecordForwarded { partition, offset, tag } => {
                write!(f, "{} @{offset} as record {}", Named(n, partition), tag.0)
            }
            Event::MirrorResumed { topic, nth, offset: Some(offset) } => write!(f, "{topic}-{nth} @{offset}"),
            Event::MirrorResumed { topic, nth, offset: None } => write!(f, "{topic}-{nth} from its start"),
            Event::RecordMirrored { topic, nth, offset, tag, .. } => {
                write!(f, "{topic}-{nth} @{offset} as record {}", tag.0)
            }
            Event::MirrorStored { topic, nth, offset } => write!(f, "{topic}-{nth} up to {offset}"),
            Event::OffsetTranslated { group, topic, nth, upstream, downstream } => {
                write!(f, "{group} {topic}-{nth} {upstream} → {downstream}")
            }
            Event::MirrorFailed { topic, nth, error } => write!(f, "{topic}-{nth} {error}"),
            Event::StoreRestoring { partition, changelog, end } => {
                write!(f, "{} from {} up to {end}", Named(n, partition), Named(n, changelog))
            }
            Event::StoreRestored { partition, records, keys, sum } => {
                write!(f, "{} {keys} keys, {sum} counted, {records} records read", Named(n, partition))
            }
            Event::StoreClosed { partition, lost } => {
                let why = if *lost { "partition lost" } else { "results do not count" };
                write!(f, "{} ({why})", Named(n, partition))
            }
            Event::RecordCounted { partition, offset, key, count, tag } => {
                write!(f, "{} @{offset} key {key} count {count} as record {}", Named(n, partition), tag.0)
            }
            Event::TransactionOpened { transactional_id, nth } => write!(f, "{transactional_id} {nth}"),
            Event::TransactionEnding { transactional_id, nth, result }
            | Event::TransactionEnded { transactional_id, nth, result } => {
                write!(f, "{transactional_id} {nth} {result}")
            }
            Event::TransactionFailed { transactional_id, nth, error, fatal, maybe_committed } => {
                write!(f, "{transactional_id} {nth} {error}")?;
                f.write_str(match (*fatal, *maybe_committed) {
                    (true, true) => " (fatal; may be committed)",
                    (true, false) => " (fatal)",
                    (false, true) => " (may be committed)",
                    (false, false) => "",
                })
            }
            Event::MarkerAppended { partition, producer, epoch, result, first, at, .. } => {
                write!(f, "{} producer {producer} epoch {epoch} {result} @{at}", Named(n, partition))?;
                match first {
                    Some(first) => write!(f, ", began @{first}"),
                    None => f.write_str(", no records"),
                }
            }
            Event::LastStableOffsetAdvanced { partition, to, high_watermark, .. } => {
                write!(f, "{} {to}, high watermark {high_watermark}", Named(n, partition))
            }
            Event::OffsetPending { group, partition, offset, producer, epoch } => {
                write!(f, "{group} {} @{offset} producer {producer} epoch {epoch}", Named(n, partition))
            }
            Event::PendingOffsetsEnded { group, producer, result } => {
                write!(f, "{group} producer {producer}: {result}")
            }
            Event::ZooKeeperRoleChanged { .. }
            | Event::ZooKeeperSynced { .. }
            | Event::ZooKeeperProposed { .. }
            | Event::ZooKeeperFlushed { .. }
            | Event::ZooKeeperApplied { .. }
            | Event::ZooKeeperSessionExpired { .. }
            | Event::ZooKeeperSessionChanged { .. }
            | Event::ZooKeeperAnswered { .. }
            | Event::ZooKeeperWatchFired { .. }
            | Event::LiveBrokersForgotten { .. }
            | Event::ControlRequestHandled { .. } => super::zookeeper::write(self.event, n, f),
            Event::FeatureLevelChanged { feature, level, .. } => write!(f, "{}", NamedLevel(feature, *level)),
            Event::TransactionCallTimedOut { transactional_id, nth, call, repeats } => {
                write!(f, "{transactional_id} {nth} {call}: TimeoutException")?;
                f.write_str(if *repeats { ", called again" } else { "" })
            }
            Event::TransactionRulesChanged { transactional_id, version } => {
                write!(f, "{transactional_id} transaction.version {}", version.level())
            }
        }
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.show(&NumbersAsNames).fmt(f)
    }
}
