//! Every event that a node can emit, with its kind, its fields and its text in a trace.
//!
//! An event is a fact that a node states about itself, once it has happened. Checks judge events, triggers
//! wait for them and traces print them. All of them use the same name for a kind of event, such as
//! `hw.advance`. The events of two nodes may contradict each other. The checks have to find that.

mod data;
mod exchange;
mod kind;
mod text;
mod zookeeper;

use alloc::{boxed::Box, string::String, vec::Vec};
use core::{
    fmt::{self, Formatter},
    hash::Hash,
    time::Duration,
};

use serde::{Deserialize, Serialize};

use crate::{
    config::Release,
    disk::{DiskError, DiskId, DiskSet},
    protocol::{
        ApiKey, ErrorCode, TopicName,
        api::zookeeper::{SessionId, WatchKind, ZnodeEvent, Zxid},
        produce::Acks,
        quotas::QuotaKind,
        share::{Acknowledgement, StateBatch},
        transactions::{TransactionResult, TransactionState, TransactionVersion},
    },
    record::batch::ProducerStamp,
    security::{AccessDecision, Acl, AuthFailure, Credentials, PasswordVersion, ScramMechanism},
    time::Timestamp,
    units::{
        BrokerEpoch, DirectoryId, GroupId, Incarnation, InstanceId, LeaderEpoch, MemberId, NodeId, NodeSet,
        Offset, PartitionEpoch, Principal, ProducerEpoch, ProducerId, Sequence, TopicId, TopicPartition,
        TransactionalId, UserName,
    },
};

pub use self::{
    data::{
        BrokerState, CommitReason, DamageReason, ForgetReason, GroupState, HaltReason, LogDamage, LogDamages,
        LogStartReason, MembershipEnd, MovedReplicas, PartitionState, Payload, QuorumRole, QuotaUse,
        ReadFailure, RebalanceReason, RecordTag, RemovalReason, ReplicaRole, RequestTimes, SeekReason,
        TransactionCall, TruncateReason, Uncleanable,
    },
    exchange::{ConnectionFailure, Exchange, MessageFields, PartitionFields},
    kind::{EventKind, Reporter},
    text::EventText,
    zookeeper::{AppliedTransaction, SessionState, SyncKind, ZooKeeperCall, ZooKeeperRole},
};

/// An earlier name of [`EventNames`], so that code that uses it still compiles.
pub use self::EventNames as Names;

/// The names of partitions and nodes in a text. Topics have their names instead of ids, and clients have
/// their names from the scenario.
pub trait EventNames: Send {
    /// Writes the name of a partition: `orders-0`.
    fn partition(&self, partition: TopicPartition, f: &mut Formatter<'_>) -> fmt::Result;
    /// Writes the name of a node: `broker-2`, `p1`.
    fn node(&self, node: NodeId, f: &mut Formatter<'_>) -> fmt::Result;
}

/// Names nodes and partitions by their numbers.
pub struct NumbersAsNames;

impl EventNames for NumbersAsNames {
    fn partition(&self, partition: TopicPartition, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{partition}")
    }
    fn node(&self, node: NodeId, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{node}")
    }
}

/// A fact that a node states about itself.
///
/// Each variant has a number of its own. Trace digests contain it, so variants can stand in any order. A new variant
/// gets the next free number.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[repr(u8)]
pub enum Event {
    /// `leader.start`: A broker begins to lead a partition.
    LeaderStarted {
        /// The partition.
        partition: TopicPartition,
        /// The leader epoch.
        epoch: LeaderEpoch,
        /// The log end offset, where the new epoch begins.
        log_end: Offset,
        /// The leader's first high watermark.
        high_watermark: Offset,
        /// The ISR according to the controller.
        isr: NodeSet,
    } = 1,
    /// `follower.start`: A broker begins to follow a partition's leader.
    FollowerStarted {
        /// The partition.
        partition: TopicPartition,
        /// The leader epoch.
        epoch: LeaderEpoch,
        /// The leader, if there is one.
        leader: Option<NodeId>,
        /// The log end offset.
        log_end: Offset,
    } = 2,
    /// `replica.stop`: A broker no longer has a replica of a partition.
    ReplicaStopped {
        /// The partition.
        partition: TopicPartition,
        /// Whether the log is deleted, too.
        deleted: bool,
    } = 3,
    /// `log.append`: A replica adds a batch to its log, in memory.
    Appended {
        /// The partition.
        partition: TopicPartition,
        /// The replica's role.
        role: ReplicaRole,
        /// The offset of the first record.
        base: Offset,
        /// One past the last record.
        end: Offset,
        /// The leader epoch of the batch.
        epoch: LeaderEpoch,
        /// The batch's CRC. Checks use it to recognise the content.
        crc: u32,
        /// The producer id, epoch and sequence, if the producer is idempotent.
        producer: Option<ProducerStamp>,
        /// Whether it is a control batch.
        control: bool,
        /// The greatest timestamp in the batch.
        max_timestamp: Timestamp,
    } = 4,
    /// `log.write`: A log is written to the page cache up to an offset: these records survive a crash of the
    /// process.
    Written {
        /// The partition.
        partition: TopicPartition,
        /// One past the last written record.
        end: Offset,
    } = 5,
    /// `log.flush`: A log is flushed up to an offset: these records survive a power failure.
    Flushed {
        /// The partition.
        partition: TopicPartition,
        /// One past the last flushed record.
        end: Offset,
    } = 6,
    /// `log.truncate`: A replica truncates its log.
    Truncated {
        /// The partition.
        partition: TopicPartition,
        /// The log end before.
        from: Offset,
        /// The log end now.
        to: Offset,
        /// The reason.
        why: TruncateReason,
        /// The replica's high watermark before the truncation.
        high_watermark: Offset,
    } = 7,
    /// `log.roll`: A log begins a new segment.
    SegmentRolled {
        /// The partition.
        partition: TopicPartition,
        /// The base offset of the new segment.
        base: Offset,
    } = 8,
    /// `log.start`: The start of a log moves: earlier records can no longer be read.
    LogStartMoved {
        /// The partition.
        partition: TopicPartition,
        /// The log start before.
        from: Offset,
        /// The log start now.
        to: Offset,
        /// The reason.
        why: LogStartReason,
    } = 9,
    /// `log.recover`: A log was recovered from the disk after a start.
    Recovered {
        /// The partition.
        partition: TopicPartition,
        /// The log start offset.
        start: Offset,
        /// The log end offset.
        end: Offset,
        /// Whether the last shutdown was clean. If so, segments were read only if the files that describe
        /// them were missing or damaged.
        clean: bool,
        /// The number of bytes that were removed from the end, because a batch was incomplete or damaged.
        cut: u64,
        /// The records that were lost or cannot be read.
        #[serde(default, skip_serializing_if = "LogDamages::is_empty")]
        damage: LogDamages,
        /// The epoch of its last batch.
        last_epoch: Option<LeaderEpoch>,
        /// The CRC of its last batch. A batch that a producer sends again to another leader has the same CRC.
        last_crc: Option<u32>,
    } = 10,
    /// `log.cleaning`: A cleaning of a log begins.
    LogCleaning {
        /// The partition.
        partition: TopicPartition,
        /// The start of the dirty part.
        from: Offset,
        /// The end of the dirty part.
        to: Offset,
    } = 81,
    /// `log.cleaned`: A cleaning of a log has ended: only the newest record of each key is left.
    LogCleaned {
        /// The partition.
        partition: TopicPartition,
        /// The start of the dirty part. The part before it was cleaned, too.
        from: Offset,
        /// The end of the dirty part.
        to: Offset,
        /// The number of records that are left below `to`.
        kept: u64,
        /// The number of removed records.
        dropped: u64,
    } = 78,
    /// `log.uncleanable`: A log cannot be compacted, and stays as it is.
    LogUncleanable {
        /// The partition.
        partition: TopicPartition,
        /// The reason.
        why: Uncleanable,
    } = 79,
    /// `hw.advance`: A leader advances its high watermark: records below it are committed, and consumers may
    /// read them.
    HighWatermarkAdvanced {
        /// The partition.
        partition: TopicPartition,
        /// The leader epoch.
        epoch: LeaderEpoch,
        /// The high watermark before.
        from: Offset,
        /// The high watermark now.
        to: Offset,
        /// The replicas that have the records: the maximal ISR, which includes proposed members.
        isr: NodeSet,
        /// The log end offset.
        log_end: Offset,
    } = 11,
    /// `hw.adopt`: A follower learns its leader's high watermark.
    HighWatermarkAdopted {
        /// The partition.
        partition: TopicPartition,
        /// The leader epoch.
        epoch: LeaderEpoch,
        /// The high watermark, limited to the log end.
        to: Offset,
        /// The log end offset.
        log_end: Offset,
    } = 12,
    /// `hw.restore`: A replica starts with the high watermark from its checkpoint.
    HighWatermarkRestored {
        /// The partition.
        partition: TopicPartition,
        /// The high watermark, limited to the log end.
        to: Offset,
    } = 13,
    /// `lso.advance`: A leader advances the last stable offset of a partition with transactions.
    LastStableOffsetAdvanced {
        /// The partition.
        partition: TopicPartition,
        /// The leader epoch.
        epoch: LeaderEpoch,
        /// The new last stable offset.
        to: Offset,
        /// The high watermark.
        high_watermark: Offset,
    } = 87,
    /// `txn.begin`: A leader appends the first batch of a transaction to a partition.
    TransactionBegan {
        /// The partition.
        partition: TopicPartition,
        /// The producer id.
        producer: ProducerId,
        /// The producer epoch.
        epoch: ProducerEpoch,
        /// The offset of the batch.
        first: Offset,
    } = 85,
    /// `txn.marker`: A leader appends the end of a transaction to a partition.
    MarkerAppended {
        /// The partition.
        partition: TopicPartition,
        /// The producer id.
        producer: ProducerId,
        /// The producer epoch.
        epoch: ProducerEpoch,
        /// How the transaction ends.
        result: TransactionResult,
        /// The coordinator epoch of the marker; 0 if it names none.
        coordinator: LeaderEpoch,
        /// The first offset of the transaction; `None` if it has no records in this partition.
        first: Option<Offset>,
        /// The offset of the marker.
        at: Offset,
    } = 86,
    /// `isr.propose`: A leader proposes another ISR to the controller.
    IsrProposed {
        /// The partition.
        partition: TopicPartition,
        /// The leader epoch.
        epoch: LeaderEpoch,
        /// The partition epoch that the proposal is based on.
        partition_epoch: PartitionEpoch,
        /// The current ISR.
        from: NodeSet,
        /// The proposed ISR.
        to: NodeSet,
    } = 14,
    /// `isr.adopt`: A leader learns of the ISR that the controller has committed.
    IsrAdopted {
        /// The partition.
        partition: TopicPartition,
        /// The leader epoch.
        epoch: LeaderEpoch,
        /// The partition epoch.
        partition_epoch: PartitionEpoch,
        /// The in-sync replicas.
        isr: NodeSet,
    } = 15,
    /// `isr.refuse`: An ISR proposal was rejected or got no response.
    IsrProposalFailed {
        /// The partition.
        partition: TopicPartition,
        /// The leader epoch.
        epoch: LeaderEpoch,
        /// The error.
        error: ErrorCode,
        /// Whether the leader tries again.
        retried: bool,
    } = 16,
    /// `isr.forget`: Metadata makes a leader forget its ISR proposal, which the controller may still accept.
    IsrProposalForgotten {
        /// The partition.
        partition: TopicPartition,
        /// The partition epoch of the metadata and of the proposal.
        partition_epoch: PartitionEpoch,
        /// The current ISR.
        from: NodeSet,
        /// The proposed ISR.
        to: NodeSet,
    } = 251,
    /// `produce.answer`: A leader responds to a produce request for one partition.
    ProduceAnswered {
        /// The partition.
        partition: TopicPartition,
        /// The leader epoch.
        epoch: LeaderEpoch,
        /// The `acks` of the request.
        acks: Acks,
        /// The offset of the first record; `None` if the request failed.
        base: Option<Offset>,
        /// One past the last record; `None` if the request failed.
        end: Option<Offset>,
        /// The error, if it failed.
        error: Option<ErrorCode>,
        /// The ISR that the controller has committed.
        isr: NodeSet,
    } = 17,
    /// `produce.duplicate`: A leader recognises a batch that it has already appended, and answers with the
    /// offsets of the first copy.
    DuplicateAnswered {
        /// The partition.
        partition: TopicPartition,
        /// The producer id, epoch and sequence.
        producer: ProducerStamp,
        /// The offset of the first copy.
        base: Offset,
    } = 18,
    /// `fetch.read`: A broker or controller returns records to a fetch.
    ReadServed {
        /// The partition.
        partition: TopicPartition,
        /// The client or replica that fetches.
        reader: NodeId,
        /// Whether the reader is a replica, which may read past the high watermark.
        replica: bool,
        /// The leader epoch.
        epoch: LeaderEpoch,
        /// The first offset returned.
        from: Offset,
        /// One past the last offset returned.
        end: Offset,
        /// The read limit: the high watermark for a consumer, the log end for a replica.
        bound: Offset,
    } = 19,
    /// `fetch.refuse`: A broker rejects the fetch of a partition.
    FetchRefused {
        /// The partition.
        partition: TopicPartition,
        /// The client or replica that fetches.
        reader: NodeId,
        /// The error.
        error: ErrorCode,
    } = 20,
    /// `fetch.diverge`: A leader finds that a follower's log has diverged from its own.
    DivergenceFound {
        /// The partition.
        partition: TopicPartition,
        /// The follower.
        reader: NodeId,
        /// The last leader epoch that both logs may have in common.
        epoch: LeaderEpoch,
        /// The end of that epoch in the leader's log.
        end: Offset,
    } = 21,
    /// `broker.state`: A broker changes its state.
    BrokerStateChanged {
        /// The new state.
        state: BrokerState,
    } = 22,
    /// `broker.register`: A broker is registered and learns its broker epoch.
    BrokerEpochReceived {
        /// The broker epoch.
        epoch: BrokerEpoch,
    } = 23,
    /// `metadata.apply`: A broker or controller has applied committed metadata.
    MetadataApplied {
        /// One past the last record that was applied.
        end: Offset,
        /// The quorum epoch of the last record.
        epoch: LeaderEpoch,
        /// A hash of the whole metadata image. Equal images have equal hashes.
        fingerprint: u64,
        /// Whether the metadata came from a snapshot.
        from_snapshot: bool,
    } = 24,
    /// `producer.id`: A broker gives a producer its id and epoch.
    ProducerIdGiven {
        /// The producer id.
        id: ProducerId,
        /// The producer epoch.
        epoch: ProducerEpoch,
        /// The producer.
        to: NodeId,
    } = 25,
    /// `controller.elected`: A controller becomes active: it leads the quorum and has replayed the metadata
    /// log.
    ControllerActivated {
        /// The quorum epoch.
        epoch: LeaderEpoch,
        /// The end of the metadata that the controller has replayed.
        end: Offset,
    } = 26,
    /// `controller.resigned`: A controller is no longer active.
    ControllerResigned {
        /// The quorum epoch.
        epoch: LeaderEpoch,
    } = 27,
    /// `topic.create`: A committed metadata record creates a topic.
    TopicCreated {
        /// The topic's id.
        topic: TopicId,
        /// The topic's name.
        name: TopicName,
        /// The offset of the metadata record.
        at: Offset,
        /// Whether the emitting node is the active controller.
        active: bool,
    } = 28,
    /// `topic.delete`: A committed metadata record deletes a topic.
    TopicDeleted {
        /// The topic's id.
        topic: TopicId,
        /// The topic's name.
        name: TopicName,
        /// The offset of the metadata record.
        at: Offset,
        /// Whether the emitting node is the active controller.
        active: bool,
    } = 29,
    /// `leader.elected`: A committed metadata record gives a partition another leader or leader epoch.
    LeaderElected {
        /// The partition.
        partition: TopicPartition,
        /// The leader before.
        from: Option<NodeId>,
        /// The new state.
        state: Box<PartitionState>,
        /// Whether the new leader may lack committed records.
        unclean: bool,
        /// The offset of the metadata record.
        at: Offset,
        /// Whether the emitting node is the active controller.
        active: bool,
    } = 30,
    /// `isr.shrink`: A committed metadata record removes members from an ISR.
    IsrShrunk {
        /// The partition.
        partition: TopicPartition,
        /// The ISR before.
        from: NodeSet,
        /// The new state.
        state: Box<PartitionState>,
        /// The offset of the metadata record.
        at: Offset,
        /// Whether the emitting node is the active controller.
        active: bool,
    } = 31,
    /// `isr.expand`: A committed metadata record adds members to an ISR.
    IsrExpanded {
        /// The partition.
        partition: TopicPartition,
        /// The ISR before.
        from: NodeSet,
        /// The new state.
        state: Box<PartitionState>,
        /// The offset of the metadata record.
        at: Offset,
        /// Whether the emitting node is the active controller.
        active: bool,
    } = 32,
    /// `partition.change`: A committed metadata record changes a partition in another way: it is new, or its
    /// ELR changes.
    PartitionChanged {
        /// The partition.
        partition: TopicPartition,
        /// The new state.
        state: Box<PartitionState>,
        /// The offset of the metadata record.
        at: Offset,
        /// Whether the emitting node is the active controller.
        active: bool,
    } = 33,
    /// `broker.registered`: A committed metadata record registers a broker with a new broker epoch.
    BrokerRegistered {
        /// The broker.
        broker: NodeId,
        /// The broker epoch.
        epoch: BrokerEpoch,
        /// The incarnation id of the broker's process.
        incarnation: Incarnation,
        /// Whether the broker's last shutdown was clean.
        clean: bool,
        /// The offset of the metadata record.
        at: Offset,
        /// Whether the emitting node is the active controller.
        active: bool,
    } = 34,
    /// `broker.fenced`: A committed metadata record fences a broker: it may not lead or be in an ISR.
    BrokerFenced {
        /// The broker.
        broker: NodeId,
        /// The broker epoch.
        epoch: BrokerEpoch,
        /// The offset of the metadata record.
        at: Offset,
        /// Whether the emitting node is the active controller.
        active: bool,
    } = 35,
    /// `broker.unfenced`: A committed metadata record unfences a broker: it may lead and be in ISRs.
    BrokerUnfenced {
        /// The broker.
        broker: NodeId,
        /// The broker epoch.
        epoch: BrokerEpoch,
        /// The offset of the metadata record.
        at: Offset,
        /// Whether the emitting node is the active controller.
        active: bool,
    } = 36,
    /// `broker.leaving`: A committed metadata record puts a broker into controlled shutdown.
    BrokerLeaving {
        /// The broker.
        broker: NodeId,
        /// The broker epoch.
        epoch: BrokerEpoch,
        /// The offset of the metadata record.
        at: Offset,
        /// Whether the emitting node is the active controller.
        active: bool,
    } = 37,
    /// `producer.ids`: A committed metadata record gives a broker a block of producer ids.
    ProducerIdsAllocated {
        /// The broker that gets the ids.
        broker: NodeId,
        /// The first id of the block.
        first: ProducerId,
        /// The number of ids.
        len: u32,
        /// The offset of the metadata record.
        at: Offset,
        /// Whether the emitting node is the active controller.
        active: bool,
    } = 38,
    /// `feature.level`: A committed metadata record changes the level of a feature.
    FeatureLevelChanged {
        /// The feature, such as `transaction.version`.
        feature: String,
        /// The new level.
        level: u16,
        /// The offset of the record.
        at: Offset,
        /// True if the active controller reports it.
        active: bool,
    } = 95,
    /// `quorum.role`: A quorum member changes its role or epoch.
    QuorumRoleChanged {
        /// The new role.
        role: QuorumRole,
        /// The quorum epoch.
        epoch: LeaderEpoch,
        /// The leader, if the member knows one.
        leader: Option<NodeId>,
    } = 39,
    /// `quorum.vote`: A voter grants its vote, which is already flushed.
    QuorumVoted {
        /// The quorum epoch.
        epoch: LeaderEpoch,
        /// The candidate that gets the vote.
        candidate: NodeId,
    } = 40,
    /// `quorum.elected`: A candidate has a majority of the votes and becomes leader of the quorum.
    QuorumLeaderElected {
        /// The quorum epoch.
        epoch: LeaderEpoch,
        /// The voters that voted for it.
        votes: NodeSet,
        /// The log end offset.
        log_end: Offset,
    } = 41,
    /// `quorum.hw`: A quorum member advances its high watermark: more metadata records are committed.
    QuorumHighWatermarkAdvanced {
        /// The quorum epoch.
        epoch: LeaderEpoch,
        /// The high watermark before.
        from: Offset,
        /// The high watermark now.
        to: Offset,
        /// Whether the member is the leader, which decides the high watermark.
        leader: bool,
        /// The log end offset.
        log_end: Offset,
    } = 42,
    /// `quorum.resign`: A quorum leader resigns.
    QuorumResigned {
        /// The quorum epoch.
        epoch: LeaderEpoch,
        /// Whether the reason is that no majority of voters has fetched for too long (check quorum).
        lost_majority: bool,
    } = 43,
    /// `snapshot.write`: A metadata snapshot is complete and durable.
    SnapshotWritten {
        /// The end offset of the metadata in the snapshot.
        end: Offset,
        /// The quorum epoch of the last record in the snapshot.
        epoch: LeaderEpoch,
        /// The size in bytes.
        size: u64,
    } = 44,
    /// `snapshot.load`: A node loads a metadata snapshot.
    SnapshotLoaded {
        /// The end offset of the metadata in the snapshot.
        end: Offset,
        /// The quorum epoch of the last record in the snapshot.
        epoch: LeaderEpoch,
    } = 45,
    /// `produce.send`: A producer adds a record to a batch.
    RecordSent {
        /// The record.
        tag: RecordTag,
        /// The partition.
        partition: TopicPartition,
        /// What identifies the record: see [`Payload::of`].
        value: Payload,
        /// The record's timestamp.
        timestamp: Timestamp,
    } = 46,
    /// `produce.ack`: A producer receives the acknowledgement of a record.
    RecordAcked {
        /// The record.
        tag: RecordTag,
        /// The partition.
        partition: TopicPartition,
        /// The record's offset; `None` with acks=0.
        offset: Option<Offset>,
    } = 47,
    /// `produce.fail`: A producer reports to its application that a record failed.
    RecordFailed {
        /// The record.
        tag: RecordTag,
        /// The partition, if one was chosen.
        partition: Option<TopicPartition>,
        /// The error.
        error: ErrorCode,
        /// Whether the record may be in the log nevertheless.
        maybe_written: bool,
    } = 48,
    /// `produce.retry`: A producer sends a batch again.
    BatchRetried {
        /// The partition.
        partition: TopicPartition,
        /// The number of this retry, from one. The first attempt does not count.
        attempt: u32,
        /// The error.
        error: ErrorCode,
        /// The batch's sequence, if the producer is idempotent.
        base_sequence: Option<Sequence>,
    } = 49,
    /// `producer.epoch`: A producer gets its id and epoch, or raises the epoch (KIP-360).
    ProducerEpochRaised {
        /// The producer id.
        id: ProducerId,
        /// The producer epoch.
        epoch: ProducerEpoch,
    } = 50,
    /// `produce.renumber`: An idempotent producer gives new sequence numbers to records that it has sent before.
    RecordsRenumbered {
        /// The partition.
        partition: TopicPartition,
        /// The records, in order.
        tags: Vec<RecordTag>,
        /// The new stamp of the first one.
        stamp: ProducerStamp,
        /// The error that has made the producer start again.
        error: ErrorCode,
    } = 138,
    /// `produce.begin`: An application begins a transaction. The records that it sends from now on belong to it.
    TransactionOpened {
        /// The transactional id.
        transactional_id: TransactionalId,
        /// The number of the transaction among those of the process, counted from 1.
        nth: u64,
    } = 90,
    /// `produce.end`: An application asks its producer to commit or abort the transaction.
    TransactionEnding {
        /// The transactional id.
        transactional_id: TransactionalId,
        /// The number of the transaction.
        nth: u64,
        /// What the application asks for.
        result: TransactionResult,
    } = 91,
    /// `produce.outcome`: An application learns that its transaction was committed or aborted.
    TransactionEnded {
        /// The transactional id.
        transactional_id: TransactionalId,
        /// The number of the transaction.
        nth: u64,
        /// The outcome.
        result: TransactionResult,
    } = 92,
    /// `produce.refuse`: An application learns that its transaction cannot be committed.
    TransactionFailed {
        /// The transactional id.
        transactional_id: TransactionalId,
        /// The number of the transaction; 0 if none was open.
        nth: u64,
        /// The error.
        error: ErrorCode,
        /// True if the producer cannot be used any more. Otherwise the application has to abort.
        fatal: bool,
        /// True if the commit may have succeeded all the same.
        maybe_committed: bool,
    } = 93,
    /// `produce.timeout`: A call about a transaction has taken longer than `max.block.ms`, and ends with a
    /// `TimeoutException`. What it has asked for goes on.
    TransactionCallTimedOut {
        /// The transactional id.
        transactional_id: TransactionalId,
        /// The number of the transaction; 0 before the first one.
        nth: u64,
        /// The call.
        call: TransactionCall,
        /// True if the application calls again. Otherwise it aborts the transaction, or closes the producer and starts
        /// another one.
        repeats: bool,
    } = 101,
    /// `produce.rules`: A producer learns from a broker that its transactions follow another `transaction.version` from
    /// now on.
    TransactionRulesChanged {
        /// The transactional id.
        transactional_id: TransactionalId,
        /// The level that it follows.
        version: TransactionVersion,
    } = 96,
    /// `consume.assign`: A consumer is assigned partitions.
    Assigned {
        /// The partitions.
        partitions: Vec<TopicPartition>,
    } = 51,
    /// `consume.read`: A consumer returns a record to its application.
    Delivered {
        /// The partition.
        partition: TopicPartition,
        /// The record's offset.
        offset: Offset,
        /// The leader epoch of its batch.
        epoch: LeaderEpoch,
        /// The record's timestamp.
        timestamp: Timestamp,
        /// What identifies the record: see [`Payload::of`].
        value: Payload,
    } = 52,
    /// `consume.seek`: A consumer's position moves, but not by reading.
    PositionMoved {
        /// The partition.
        partition: TopicPartition,
        /// The position before.
        from: Option<Offset>,
        /// The position now.
        to: Offset,
        /// The reason.
        why: SeekReason,
    } = 53,
    /// `consume.replica`: A consumer begins to read from a follower in its rack, or returns to the leader (KIP-392).
    ReadReplicaChanged {
        /// The partition.
        partition: TopicPartition,
        /// The follower; `None` for the leader.
        replica: Option<NodeId>,
    } = 103,
    /// `consume.truncated`: A consumer learns that the log was truncated below its position (KIP-320).
    TruncationDetected {
        /// The partition.
        partition: TopicPartition,
        /// The consumer's position.
        position: Offset,
        /// The offset up to which the consumer's records agree with the leader's log, if known.
        to: Option<Offset>,
    } = 54,
    /// `consume.fail`: A consumer cannot go on in a partition until its application seeks.
    ReadFailed {
        /// The partition.
        partition: TopicPartition,
        /// The error.
        error: ReadFailure,
    } = 55,
    /// `consume.offset`: A client gets an offset by ListOffsets.
    OffsetListed {
        /// The partition.
        partition: TopicPartition,
        /// Whether the client asked for the latest offset, not for the earliest or a timestamp.
        latest: bool,
        /// The offset; `None` if no record matches.
        offset: Option<Offset>,
        /// How many offsets this process had received from ListOffsets when it sent the request. The offset
        /// in this event may be older than offsets that the process has received since then.
        asked_after: u64,
    } = 56,
    /// `client.metadata`: A client learns of a partition's leader.
    MetadataLearned {
        /// The partition.
        partition: TopicPartition,
        /// The leader, if there is one.
        leader: Option<NodeId>,
        /// The leader epoch.
        epoch: LeaderEpoch,
    } = 57,
    /// `group.load`: A broker has loaded a partition of `__consumer_offsets` that it leads, and coordinates
    /// its groups.
    CoordinatorLoaded {
        /// The partition of `__consumer_offsets`.
        partition: TopicPartition,
        /// The leader epoch in which the partition was loaded.
        epoch: LeaderEpoch,
        /// One past the last record that was applied.
        end: Offset,
        /// The number of groups in the partition.
        groups: u32,
    } = 58,
    /// `group.unload`: A broker no longer coordinates the groups of a partition.
    CoordinatorUnloaded {
        /// The partition of `__consumer_offsets`.
        partition: TopicPartition,
        /// The leader epoch in which the partition was loaded.
        epoch: LeaderEpoch,
    } = 59,
    /// `group.state`: A coordinator moves a group to another state or generation.
    GroupStateChanged {
        /// The group.
        group: GroupId,
        /// The partition of `__consumer_offsets` that the group belongs to.
        partition: TopicPartition,
        /// The leader epoch in which the coordinator loaded that partition.
        coordinator: LeaderEpoch,
        /// The new state.
        state: GroupState,
        /// The generation, or the group epoch (KIP-848).
        generation: i32,
        /// The ids of its members.
        members: Vec<MemberId>,
    } = 60,
    /// `group.rebalance`: A coordinator starts a rebalance: the members have to join again.
    RebalanceStarted {
        /// The group.
        group: GroupId,
        /// The generation that ends.
        generation: i32,
        /// The reason.
        why: RebalanceReason,
    } = 61,
    /// `group.join`: A coordinator adds a member to a group.
    MemberAdded {
        /// The group.
        group: GroupId,
        /// The member's id.
        member: MemberId,
        /// Its `group.instance.id`.
        instance: Option<InstanceId>,
        /// The client process.
        node: NodeId,
    } = 62,
    /// `group.leave`: A coordinator removes a member from a group.
    MemberRemoved {
        /// The group.
        group: GroupId,
        /// The member's id.
        member: MemberId,
        /// The reason.
        why: RemovalReason,
    } = 63,
    /// `group.reconcile`: A coordinator changes the epoch or the assignment of a member of a KIP-848 group.
    MemberReconciled {
        /// The group.
        group: GroupId,
        /// The member's id.
        member: MemberId,
        /// The partition of `__consumer_offsets` that the group belongs to.
        by: TopicPartition,
        /// The leader epoch in which the coordinator loaded that partition.
        coordinator: LeaderEpoch,
        /// The new member epoch.
        epoch: i32,
        /// The partitions that it owns or gets, each with the member epoch in which it was assigned
        /// (KIP-1251).
        assigned: Vec<(TopicPartition, i32)>,
        /// The partitions that it must give up, each with its member epoch.
        revoking: Vec<(TopicPartition, i32)>,
    } = 80,
    /// `group.commit`: A coordinator accepts an offset and appends it to its log.
    OffsetAccepted {
        /// The group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The committed offset: the next one to read.
        offset: Offset,
        /// The id of the member that commits; empty outside a group.
        member: MemberId,
        /// The generation or member epoch of the commit; -1 outside a group.
        generation: i32,
        /// The partition of `__consumer_offsets` that the group belongs to.
        by: TopicPartition,
        /// The leader epoch in which the coordinator loaded that partition.
        coordinator: LeaderEpoch,
        /// The offset of its record in `by`.
        at: Offset,
    } = 64,
    /// `group.forget`: A coordinator deletes a committed offset by a tombstone in its log.
    OffsetForgotten {
        /// The group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The reason.
        why: ForgetReason,
    } = 65,
    /// `group.pending`: A group coordinator accepts an offset as part of a transaction.
    OffsetPending {
        /// The group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The offset.
        offset: Offset,
        /// The producer id of the transaction.
        producer: ProducerId,
        /// The producer epoch.
        epoch: ProducerEpoch,
    } = 88,
    /// `group.settle`: A group coordinator learns how a transaction with offsets of a group has ended. The
    /// offsets of a committed transaction count from now on.
    PendingOffsetsEnded {
        /// The group.
        group: GroupId,
        /// The producer id of the transaction.
        producer: ProducerId,
        /// How it has ended.
        result: TransactionResult,
    } = 89,
    /// `txn.load`: A broker has loaded a partition of `__transaction_state` that it leads, and coordinates its
    /// transactional ids.
    TransactionsLoaded {
        /// The partition.
        partition: TopicPartition,
        /// The leader epoch.
        epoch: LeaderEpoch,
        /// One past the last loaded record.
        end: Offset,
        /// The number of transactional ids.
        transactions: u32,
    } = 82,
    /// `txn.unload`: A broker no longer coordinates the transactional ids of a partition.
    TransactionsUnloaded {
        /// The partition.
        partition: TopicPartition,
        /// The leader epoch in which it coordinated them.
        epoch: LeaderEpoch,
    } = 83,
    /// `txn.state`: A coordinator has written a new state of a transactional id, and the record is committed.
    TransactionStateChanged {
        /// The transactional id.
        transactional_id: TransactionalId,
        /// The partition of `__transaction_state` that the id belongs to.
        by: TopicPartition,
        /// The leader epoch in which the coordinator loaded that partition.
        coordinator: LeaderEpoch,
        /// The new state.
        state: TransactionState,
        /// The producer id.
        producer: ProducerId,
        /// The producer epoch.
        epoch: ProducerEpoch,
        /// The partitions of the transaction.
        partitions: Vec<TopicPartition>,
    } = 84,
    /// `member.join`: A consumer has joined its group.
    GroupJoined {
        /// The group.
        group: GroupId,
        /// The member's id.
        member: MemberId,
        /// The generation, or the member epoch (KIP-848).
        generation: i32,
        /// Whether the member is the group's leader, which assigns the partitions.
        leads: bool,
    } = 66,
    /// `member.lost`: A consumer is no longer a member of its group, or has to join again.
    MembershipLost {
        /// The group.
        group: GroupId,
        /// The member's id.
        member: MemberId,
        /// The generation, or the member epoch (KIP-848).
        generation: i32,
        /// The reason.
        why: MembershipEnd,
    } = 67,
    /// `member.own`: A consumer's application learns which partitions it owns.
    PartitionsOwned {
        /// The group.
        group: GroupId,
        /// The member's id.
        member: MemberId,
        /// The generation, or the member epoch (KIP-848).
        generation: i32,
        /// All partitions that the member owns now.
        partitions: Vec<TopicPartition>,
        /// Whether the member lost partitions before it could commit their offsets (`onPartitionsLost`).
        lost: bool,
    } = 68,
    /// `consume.process`: A consumer's application has processed records.
    Processed {
        /// The partition.
        partition: TopicPartition,
        /// The offset of the first record.
        from: Offset,
        /// One past the offset of the last record.
        to: Offset,
    } = 69,
    /// `commit.send`: A consumer commits an offset.
    CommitSent {
        /// The group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The committed offset: the next one to read.
        offset: Offset,
        /// The member's id.
        member: MemberId,
        /// The generation, or the member epoch (KIP-848).
        generation: i32,
        /// The reason.
        why: CommitReason,
    } = 70,
    /// `commit.ack`: A consumer learns that its commit succeeded.
    CommitAcked {
        /// The group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The committed offset: the next one to read.
        offset: Offset,
    } = 71,
    /// `commit.fail`: A consumer's commit failed, or got no response.
    CommitFailed {
        /// The group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The committed offset: the next one to read.
        offset: Offset,
        /// The error.
        error: ErrorCode,
        /// Whether the consumer tries again.
        retried: bool,
    } = 72,
    /// `commit.ask`: A consumer asks for the committed offsets of its group.
    CommittedAsked {
        /// The group.
        group: GroupId,
        /// The partitions.
        partitions: Vec<TopicPartition>,
    } = 73,
    /// `commit.told`: A consumer gets the committed offset of its group.
    CommittedTold {
        /// The group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The committed offset; `None` if there is none.
        offset: Option<Offset>,
    } = 74,
    /// `process.forward`: A processor has read a record and sends its result to the output topic.
    RecordForwarded {
        /// The partition that it has read.
        partition: TopicPartition,
        /// The offset of the record.
        offset: Offset,
        /// The record that it sends.
        tag: RecordTag,
    } = 94,
    /// `process.count`: A processor counts a record in its store, and sends the new count to the changelog.
    RecordCounted {
        /// The partition that it has read.
        partition: TopicPartition,
        /// The offset of the record.
        offset: Offset,
        /// The key of the record.
        key: Payload,
        /// How many records with this key the store has counted.
        count: u64,
        /// The record that it sends to the changelog.
        tag: RecordTag,
    } = 100,
    /// `store.restore`: A processor begins to restore the store of a partition: it reads the changelog up to its end.
    StoreRestoring {
        /// The partition that the processor reads.
        partition: TopicPartition,
        /// The partition of the changelog.
        changelog: TopicPartition,
        /// The end of the changelog.
        end: Offset,
    } = 97,
    /// `store.ready`: The store of a partition is restored, and its processor goes on with the partition.
    StoreRestored {
        /// The partition that the processor reads.
        partition: TopicPartition,
        /// The number of records that it has read from the changelog.
        records: u64,
        /// The number of keys in the store.
        keys: u64,
        /// The sum of all counts in the store.
        sum: u64,
    } = 98,
    /// `store.close`: A processor closes the store of a partition.
    StoreClosed {
        /// The partition that the processor reads.
        partition: TopicPartition,
        /// True if the processor has lost the partition. Otherwise its latest results do not count, and it restores the
        /// store again.
        lost: bool,
    } = 99,
    /// `mirror.resume`: A mirror begins to copy a partition.
    MirrorResumed {
        /// The topic in the source cluster.
        topic: TopicName,
        /// The number of the partition.
        nth: u32,
        /// The offset that it has stored. `None` if it begins at the start of the log.
        offset: Option<Offset>,
    } = 113,
    /// `mirror.copy`: A mirror has read a record and sends its copy.
    RecordMirrored {
        /// The topic in the source cluster.
        topic: TopicName,
        /// The number of the partition.
        nth: u32,
        /// The offset of the record in the source.
        offset: Offset,
        /// The beginning of what identifies the record.
        origin: Payload,
        /// The copy.
        tag: RecordTag,
    } = 114,
    /// `mirror.store`: A mirror stores how far it has copied a partition.
    MirrorStored {
        /// The topic in the source cluster.
        topic: TopicName,
        /// The number of the partition.
        nth: u32,
        /// One past the last record whose copy is acknowledged.
        offset: Offset,
    } = 115,
    /// `mirror.checkpoint`: A mirror translates the committed offset of a group.
    OffsetTranslated {
        /// The group.
        group: GroupId,
        /// The topic in the source cluster.
        topic: TopicName,
        /// The number of the partition.
        nth: u32,
        /// The committed offset in the source.
        upstream: Offset,
        /// Where the group goes on in the target.
        downstream: Offset,
    } = 116,
    /// `mirror.fail`: A copy was rejected. The mirror copies nothing more until it starts again.
    MirrorFailed {
        /// The topic in the source cluster.
        topic: TopicName,
        /// The number of the partition.
        nth: u32,
        /// The error.
        error: ErrorCode,
    } = 117,
    /// `request.done`: A server has sent the response to a request. Only servers with simulated threads report it.
    RequestDone {
        /// The API.
        api: ApiKey,
        /// The peer that had sent the request.
        of: NodeId,
        /// Where the time went.
        times: RequestTimes,
    } = 102,
    /// `quota.change`: A committed metadata record sets or removes a quota.
    QuotaChanged {
        /// The entity of the quota: `user alice`.
        entity: String,
        /// What it limits.
        quota: QuotaKind,
        /// The new limit, in the unit of its kind. `None` removes it.
        limit: Option<u64>,
        /// The offset of the record.
        at: Offset,
        /// True if the active controller reports it.
        active: bool,
    } = 110,
    /// `quota.use`: A broker counts a request of a client with a quota.
    QuotaUsed {
        /// The client and its quota.
        of: Box<QuotaUse>,
        /// Bytes, or nanoseconds of threads.
        amount: u64,
        /// False if the records of a Fetch were left out after all.
        counts: bool,
        /// False if the connection has ended before the response.
        is_answered: bool,
        /// The throttle time that this quota asks for. Zero if the client is not above it.
        wait: Duration,
    } = 111,
    /// `quota.throttle`: A broker tells a client to wait, and reads nothing from its connection meanwhile.
    ClientThrottled {
        /// The client and the quota that it is above.
        of: Box<QuotaUse>,
        /// The throttle time.
        time: Duration,
    } = 112,
    /// `acl.change`: A committed metadata record adds or removes an ACL.
    AclChanged {
        /// The ACL.
        acl: Box<Acl>,
        /// Whether it is added.
        is_added: bool,
        /// The offset of the record.
        at: Offset,
        /// True if the active controller reports it.
        active: bool,
    } = 139,
    /// `acl.allow`: A server allows an operation, for the first time since its ACLs have changed.
    AccessAllowed {
        /// Who has asked for what.
        decision: Box<AccessDecision>,
    } = 140,
    /// `acl.deny`: A server denies a request, or a part of it: authorization failed.
    AccessDenied {
        /// Who has asked for what.
        decision: Box<AccessDecision>,
    } = 141,
    /// `scram.change`: A committed metadata record sets or removes a password.
    PasswordChanged {
        /// The user.
        user: UserName,
        /// The mechanism.
        mechanism: ScramMechanism,
        /// Whether the user has a password now.
        is_set: bool,
        /// Which one, if it is that of a simulation.
        version: Option<PasswordVersion>,
        /// The offset of the record.
        at: Offset,
        /// True if the active controller reports it.
        active: bool,
    } = 142,
    /// `auth.install`: A process starts with credentials, or they change.
    CredentialsInstalled {
        /// All that it has now.
        credentials: Box<Credentials>,
    } = 143,
    /// `auth.ok`: A server accepts a connection, or a new authentication on it.
    Authenticated {
        /// The other node.
        client: NodeId,
        /// The connection.
        connection: u64,
        /// What it has proved to be.
        principal: Principal,
        /// How many milliseconds its token has left.
        token_left: Option<i64>,
        /// How long the server says that the session lasts.
        lifetime: Option<Duration>,
    } = 144,
    /// `auth.fail`: The handshake of a connection that this node has opened fails.
    AuthenticationFailed {
        /// The other node.
        server: NodeId,
        /// The user of this node.
        user: UserName,
        /// The reason.
        why: Box<AuthFailure>,
        /// How long ago the handshake began.
        took: Duration,
    } = 145,
    /// `auth.use`: A server reads a request of a session that is limited. It reports this at most once a second.
    SessionUsed {
        /// The other node.
        client: NodeId,
        /// The connection.
        connection: u64,
        /// The time since its last authentication.
        age: Duration,
    } = 146,
    /// `auth.expire`: A server closes a connection, because a request comes after the end of its session.
    SessionEnded {
        /// The other node.
        client: NodeId,
        /// Its principal.
        principal: Principal,
        /// The time since its last authentication.
        age: Duration,
    } = 147,
    /// `share.load`: A leader has read the state of a share group. It knows no locks.
    SharePartitionLoaded {
        /// The share group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The first offset that is not done.
        start: Offset,
        /// Whether `share.auto.offset.reset` has chosen it.
        is_reset: bool,
    } = 209,
    /// `share.acquire`: A leader locks records for a member of a share group.
    ShareAcquired {
        /// The share group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The member.
        client: NodeId,
        /// The offsets, their new state and their count of deliveries.
        records: StateBatch,
        /// How long the lock lasts.
        lock: Duration,
        /// `share.delivery.count.limit`
        limit: u16,
    } = 210,
    /// `share.change`: Records of a share group are acknowledged or released. The leader begins to persist that.
    ShareChanged {
        /// The share group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The offsets, their new state and their count of deliveries.
        records: StateBatch,
    } = 211,
    /// `share.write`: The share coordinator has written such a change, or the write has failed for good.
    ShareWritten {
        /// The share group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The offsets, their new state and their count of deliveries.
        records: StateBatch,
        /// Why it was not written.
        error: Option<ErrorCode>,
        /// Whether the broker has forgotten the share partition since it began the write.
        is_late: bool,
    } = 212,
    /// `share.expire`: The lock of records in a share group has ended without an acknowledgement.
    ShareLockExpired {
        /// The share group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The offsets, their new state and their count of deliveries.
        records: StateBatch,
    } = 213,
    /// `share.renew`: A member of a share group gets a new lock for records that it still works on.
    ShareRenewed {
        /// The share group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The offsets, their state and their count of deliveries.
        records: StateBatch,
        /// How long the lock lasts.
        lock: Duration,
    } = 214,
    /// `share.drop`: A broker forgets what it knows of a share group in a partition, with all locks.
    SharePartitionDropped {
        /// The share group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
    } = 215,
    /// `share.coordinate`: A broker has loaded a partition of `__share_group_state` that it leads.
    ShareCoordinatorLoaded {
        /// The partition of `__share_group_state`.
        partition: TopicPartition,
        /// Its leader epoch.
        epoch: LeaderEpoch,
        /// How often it deletes the records before its oldest snapshot.
        prunes_every: Duration,
    } = 216,
    /// `share.resign`: A broker has lost such a partition.
    ShareCoordinatorUnloaded {
        /// The partition of `__share_group_state`.
        partition: TopicPartition,
        /// Its leader epoch.
        epoch: LeaderEpoch,
    } = 217,
    /// `share.snapshot`: A share coordinator writes, loads or deletes the snapshot of a share group in a partition.
    ShareSnapshotKept {
        /// The share group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The partition of `__share_group_state`.
        log: TopicPartition,
        /// Its offset there. `None` if the state is deleted.
        at: Option<Offset>,
        /// Whether the former state is gone.
        is_reset: bool,
    } = 218,
    /// `share.assign`: A member of a share group learns which partitions it reads.
    ShareAssigned {
        /// The share group.
        group: GroupId,
        /// The partitions.
        partitions: Vec<TopicPartition>,
    } = 219,
    /// `share.process`: The application of a share consumer has worked on a record.
    ShareProcessed {
        /// The share group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The record.
        offset: Offset,
        /// How often the record was delivered.
        deliveries: u16,
        /// Whether the work has failed.
        has_failed: bool,
    } = 220,
    /// `share.ack`: The application acknowledges a record. The next poll sends that.
    ShareAcknowledging {
        /// The share group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The record.
        offset: Offset,
        /// What the application says.
        kind: Acknowledgement,
    } = 221,
    /// `share.outcome`: The application learns whether its acknowledgements count.
    ShareAcknowledged {
        /// The share group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The first record.
        first: Offset,
        /// The last record.
        last: Offset,
        /// What the application says.
        kind: Acknowledgement,
        /// Why they may not.
        error: Option<ErrorCode>,
    } = 222,
    /// `share.rewind`: A late write takes the start of a share group back. The records up to the former start are open again.
    ShareStartRewound {
        /// The share group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The start before.
        from: Offset,
        /// The start now.
        to: Offset,
    } = 223,
    /// `share.initialize`: The broker of a group coordinator tries to initialise the state of a share partition.
    ShareInitializing {
        /// The share group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// Which attempt of this call it is, from 1. On Kafka, the call's record is 1, and its requests have no number.
        attempt: Option<u32>,
    } = 224,
    /// `zk.role`: A ZooKeeper server begins to look for a leader, or to serve clients.
    ZooKeeperRoleChanged {
        /// Its role.
        role: ZooKeeperRole,
        /// Its `currentEpoch`.
        epoch: u32,
        /// Its leader.
        leader: Option<NodeId>,
    } = 104,
    /// `zk.sync`: ZooKeeper's leader sends its history to a follower.
    ZooKeeperSynced {
        /// The follower.
        follower: NodeId,
        /// How.
        how: SyncKind,
        /// The last transaction in the follower's log.
        from: Zxid,
        /// The last one in the leader's.
        to: Zxid,
    } = 105,
    /// `zk.propose`: ZooKeeper's leader orders a transaction.
    ZooKeeperProposed {
        /// The transaction.
        zxid: Zxid,
        /// The one before it.
        previous: Zxid,
    } = 106,
    /// `zk.flush`: The disk of a ZooKeeper server holds its log up to a transaction.
    ZooKeeperFlushed {
        /// `currentEpoch` on the disk.
        epoch: u32,
        /// The last transaction on the disk.
        last: Zxid,
    } = 107,
    /// `zk.commit`: A ZooKeeper server applies a committed transaction.
    ZooKeeperApplied {
        /// What it has done.
        transaction: Box<AppliedTransaction>,
    } = 108,
    /// `zk.expire`: ZooKeeper's leader ends a silent session.
    ZooKeeperSessionExpired {
        /// The session.
        session: SessionId,
        /// Its owner.
        client: NodeId,
        /// Its timeout.
        timeout: Duration,
    } = 109,
    /// `zk.session`: A client of ZooKeeper connects, loses its connection, or learns that its session has expired.
    ZooKeeperSessionChanged {
        /// The session.
        session: SessionId,
        /// What the client knows now.
        state: SessionState,
        /// The server.
        server: NodeId,
    } = 118,
    /// `zk.answer`: A client of ZooKeeper gets the result of an operation.
    ZooKeeperAnswered {
        /// The operation and its result.
        call: Box<ZooKeeperCall>,
        /// The watch that it has set.
        watch: Option<WatchKind>,
    } = 119,
    /// `zk.watch`: A client of ZooKeeper learns that a znode which it watches has changed.
    ZooKeeperWatchFired {
        /// What has happened.
        what: ZnodeEvent,
        /// The znode.
        path: String,
    } = 120,
    /// `controller.request`: A broker on ZooKeeper carries out or refuses a request of a controller.
    ControlRequestHandled {
        /// LeaderAndIsr, UpdateMetadata or StopReplica.
        api: ApiKey,
        /// The sender.
        controller: NodeId,
        /// Its controller epoch.
        epoch: LeaderEpoch,
        /// The broker epoch that the request is meant for.
        broker_epoch: BrokerEpoch,
        /// Whether this controller has used a newer connection since. A broker does not act on that.
        #[serde(default, skip_serializing_if = "core::ops::Not::not")]
        is_late: bool,
        /// The error, if it was refused.
        error: Option<ErrorCode>,
    } = 121,
    /// `controller.forget`: A late UpdateMetadata makes a broker on ZooKeeper forget brokers that it knew as live.
    LiveBrokersForgotten {
        /// The brokers that the late list lacks.
        brokers: NodeSet,
    } = 136,
    /// `partition.reassign`: A committed metadata record begins, ends or cancels a move of replicas.
    ReplicasMoved {
        /// The partition.
        partition: TopicPartition,
        /// Its replicas now.
        moved: Box<MovedReplicas>,
        /// The offset of the record.
        at: Offset,
        /// Whether the active controller reports it.
        active: bool,
    } = 122,
    /// `partition.retarget`: The active controller accepts a move of a partition whose last move has not ended.
    MoveReplaced {
        /// The partition.
        partition: TopicPartition,
        /// The replicas that the request asks for.
        asked: NodeSet,
    } = 137,
    /// `replica.throttle`: A replica waits for the quota of replication. Its leader or the replica itself reports it.
    ReplicaThrottled {
        /// The partition.
        partition: TopicPartition,
        /// The follower.
        reader: NodeId,
    } = 123,
    /// `log.place`: A broker with several log directories has loaded or created a log in one of them, or has moved it there.
    LogPlaced {
        /// The partition.
        partition: TopicPartition,
        /// The disk of the directory.
        disk: DiskId,
        /// The disk that it was moved from.
        from: Option<DiskId>,
    } = 124,
    /// `log.move`: A broker begins to copy a log to another of its directories, or cancels the copy.
    LogMoving {
        /// The partition.
        partition: TopicPartition,
        /// The disk of the copy. `None` if it is given up.
        to: Option<DiskId>,
    } = 125,
    /// `dir.offline`: A log directory of a broker has failed, and the others go on.
    LogDirFailed {
        /// The disk of the directory.
        disk: DiskId,
    } = 126,
    /// `replica.offline`: A replica is in a log directory that has failed.
    ReplicaOffline {
        /// The partition.
        partition: TopicPartition,
        /// The disk of the directory.
        disk: DiskId,
    } = 127,
    /// `dir.assign`: A committed metadata record says in which log directory a broker has its replica.
    DirectoryAssigned {
        /// The partition.
        partition: TopicPartition,
        /// The broker.
        broker: NodeId,
        /// The disk of the directory.
        disk: DiskId,
        /// The offset of the record.
        at: Offset,
        /// Whether the active controller reports it.
        active: bool,
    } = 128,
    /// `broker.unregister`: A committed metadata record removes the registration of a broker.
    BrokerUnregistered {
        /// The broker.
        broker: NodeId,
        /// The offset of the record.
        at: Offset,
        /// Whether the active controller reports it.
        active: bool,
    } = 129,
    /// `setting.change`: A committed metadata record changes a setting of brokers or of a group.
    SettingChanged {
        /// Whose setting it is: `broker-1`, `all brokers`, `group billing`.
        of: String,
        /// The key, and `=` with the value unless the setting is removed.
        setting: String,
        /// The offset of the record.
        at: Offset,
        /// Whether the active controller reports it.
        active: bool,
    } = 130,
    /// `setting.apply`: A running broker takes over changed settings.
    SettingsApplied {} = 131,
    /// `node.version`: A process starts with another version of Kafka than the newest.
    VersionStarted {
        /// The version.
        release: Release,
    } = 132,
    /// `quorum.voters`: A controller has other voters in its log, committed or not.
    VotersChanged {
        /// The voters with their disks.
        voters: Vec<(NodeId, DirectoryId)>,
        /// The offset of their record. `None` if they are from a snapshot, or the first voters.
        offset: Option<Offset>,
        /// The disk of the controller that reports it.
        own: DirectoryId,
    } = 133,
    /// `admin.step`: An operator goes on with work that takes several requests. `admin.done` ends it.
    AdminStep {
        /// The whole work.
        what: String,
        /// What it does now.
        step: String,
    } = 134,
    /// `dir.online`: A committed metadata record names the log directories of a broker that work.
    DirectoriesOnline {
        /// The broker.
        broker: NodeId,
        /// The disks of the directories.
        disks: DiskSet,
        /// The offset of the record.
        at: Offset,
        /// Whether the active controller reports it.
        active: bool,
    } = 135,
    /// `program.start`: The command of a user's program starts.
    ProgramStarted {} = 200,
    /// `program.end`: The command of a program has ended.
    ProgramEnded {
        /// The exit code, or the negated number of the signal that has ended it.
        status: i32,
        /// Whether it had got SIGTERM from its supervisor.
        asked: bool,
    } = 201,
    /// `program.print`: A program prints a line.
    ProgramPrinted {
        /// The line.
        line: String,
    } = 202,
    /// `program.assert`: A program reaches an assertion, or announces a goal.
    ProgramAsserted {
        /// The name of the assertion.
        message: String,
        /// Whether it must hold in some run, and not always.
        is_goal: bool,
        /// Whether it holds.
        holds: bool,
        /// Its place in the program, and its values.
        details: String,
    } = 203,
    /// `program.sync`: A program has synced a file.
    ProgramSynced {
        /// The file.
        file: String,
    } = 204,
    /// `program.write`: A program has changed a file or its name. The seed picks these among all changes.
    ProgramWrote {
        /// The file.
        file: String,
    } = 225,
    /// `program.refuse`: The simulation refuses a program something.
    ProgramRefused {
        /// The end of a sentence about the program.
        what: String,
    } = 205,
    /// `program.fetch`: A program's client library gets records.
    ProgramFetched {
        /// The partition.
        partition: TopicPartition,
        /// The first offset.
        from: Offset,
        /// One past the last offset.
        to: Offset,
        /// How many records these are.
        records: u32,
    } = 206,
    /// `program.commit`: A program's commit of another offset is acknowledged.
    ProgramCommitted {
        /// The group.
        group: GroupId,
        /// The partition.
        partition: TopicPartition,
        /// The next offset to read.
        offset: Offset,
    } = 207,
    /// `program.rebalance`: A program joins its group again, or is assigned other partitions.
    ProgramRebalances {
        /// The group.
        group: GroupId,
    } = 208,
    /// `program.request`: A program sends a request to a broker.
    ProgramRequest {
        /// Its main fields.
        request: Box<Exchange>,
    } = 226,
    /// `program.response`: A program's machine gets a response.
    ProgramResponse {
        /// Its main fields and error codes.
        response: Box<Exchange>,
    } = 227,
    /// `program.disconnect`: A program cannot connect, or loses a connection.
    ProgramDisconnected {
        /// The broker or program at the other end.
        peer: NodeId,
        /// The number of the connection, as in [`Exchange`].
        connection: u32,
        /// The reason.
        why: ConnectionFailure,
        /// Whether the connection had been established.
        was_open: bool,
        /// How many requests are left without a response.
        in_flight: u32,
    } = 228,
    /// `program.ready`: A program passes its readiness check, or a job has completed.
    ProgramReady {
        /// What has shown it.
        how: String,
    } = 229,
    /// `http.request`: A built-in HTTP client sends a request.
    HttpRequest {
        /// The id of the input that it carries.
        id: u64,
        /// Its method and URL.
        request: String,
    } = 230,
    /// `http.response`: A built-in HTTP client gets a response, or its request fails.
    HttpResponse {
        /// The id of the request's input.
        id: u64,
        /// The server, if it was reached.
        peer: Option<NodeId>,
        /// The status code, if there is a response.
        status: Option<u16>,
        /// Whether the request has taken effect. `None` if the client cannot know.
        accepted: Option<bool>,
        /// The start of the body, or why there is no response.
        details: String,
    } = 231,
    /// `http.serve`: A built-in HTTP server handles a request.
    HttpServed {
        /// The client.
        peer: NodeId,
        /// The method and path.
        request: String,
        /// The status code, unless it sends no response.
        status: Option<u16>,
        /// What else matters.
        details: String,
    } = 232,
    /// `admin.done`: An operator's request got its response.
    AdminDone {
        /// The request.
        what: String,
        /// The error, if it failed.
        error: Option<ErrorCode>,
    } = 75,
    /// `logs.load`: A broker begins to load the data that `log_recovery` states.
    LogsLoading {
        /// The bytes to recover. 0 after a clean shutdown.
        bytes: u64,
        /// `num.recovery.threads.per.data.dir`
        threads: u32,
        /// Whether more threads would be faster.
        lacks_threads: bool,
        /// How long it takes.
        takes: Duration,
    } = 240,
    /// `logs.close`: A broker begins to close the data that `log_recovery` states.
    LogsClosing {
        /// How long it takes.
        takes: Duration,
    } = 241,
    /// `pod.ready`: A pod becomes ready.
    PodReady {} = 242,
    /// `pod.unready`: The readiness probe of a ready pod has failed.
    PodUnready {
        /// The reason.
        why: String,
    } = 243,
    /// `pod.unhealthy`: A liveness or startup probe has failed, so the container gets SIGTERM.
    PodUnhealthy {
        /// The reason.
        why: String,
    } = 244,
    /// `pod.kill`: The grace period is over, so the container gets SIGKILL.
    PodKilled {
        /// The reason.
        why: String,
    } = 245,
    /// `pod.backoff`: A pod is in CrashLoopBackOff.
    PodBackOff {
        /// The time until its next container starts.
        delay: Duration,
    } = 246,
    /// `pod.loop`: The container of a pod has failed at least three times in a row.
    PodCrashLoop {
        /// How often.
        failures: u32,
        /// The last reason.
        why: String,
        /// Whether the run gives up waiting for the pod.
        is_lasting: bool,
    } = 247,
    /// `pod.pending`: A new pod waits for its volume.
    PodPending {} = 248,
    /// `pod.delete`: A rolling update or a drain deletes a pod.
    PodDeleted {
        /// Which one.
        by: String,
    } = 249,
    /// `pod.spare`: A rolling update or a drain may not delete a pod yet.
    PodSpared {
        /// The reason.
        why: String,
    } = 250,
    /// `disk.fail`: A disk operation failed.
    DiskFailed {
        /// The file.
        file: String,
        /// The error.
        error: DiskError,
    } = 76,
    /// `node.halt`: A process exits: after a controlled shutdown, or on a fatal error.
    Halted {
        /// The reason.
        why: HaltReason,
    } = 77,
}
