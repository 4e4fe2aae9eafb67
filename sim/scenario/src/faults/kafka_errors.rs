//! The errors that Kafka 4.3.1 can give a correct client during faults, for each API.
//!
//! Errors of invalid requests, missing permissions and deleted topics are left out.

use trial_model::protocol::{
    ApiKey::{self, *},
    ErrorCode::{self, *},
    Request,
    list_offsets::OffsetSpec,
    produce::Acks,
};

use self::{ErrorCause::*, Precondition::*};

/// An error that some requests of an API can get.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PossibleError {
    /// The API.
    pub api: ApiKey,
    /// The error.
    pub error: ErrorCode,
    /// How a program meets it.
    pub cause: ErrorCause,
    needs: Precondition,
    /// The class and method in Kafka that it comes from.
    pub source: &'static str,
}

/// How a program meets an error. The first three only say that a broker is not ready now, so `fail_request` may inject
/// them. The others state a fact on which the client acts, so the cluster must get into that state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorCause {
    /// The request has had no effect.
    BeforeEffect,
    /// The request has taken effect.
    AfterEffect,
    /// The request may have taken effect.
    EitherWay,
    /// Its group rebalances, or has done so since the request was sent.
    Rebalance,
    /// The coordinator has removed the member.
    ExpiredSession,
    /// The partition has a new leader.
    NewLeader,
    /// The coordinator has aborted the transaction.
    ExpiredTransaction,
    /// A transaction has not ended yet.
    OpenTransaction,
    /// An earlier request has failed.
    EarlierFailure,
}

/// What a request must have to get an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Precondition {
    Always,
    Since(i16),
    Until(i16),
    AcksAll,
    Idempotent,
    Transactional,
    /// It adds a partition to a transaction (KIP-890).
    AddsPartition,
    /// It names the current leader epoch.
    WithEpoch,
    InSession,
    /// It asks for the latest offset, in a version that has `OFFSET_NOT_AVAILABLE` or lacks it.
    Latest(bool),
    /// Its sender is a member of the group.
    OfMember,
    /// It wants stable offsets.
    Stable,
}

impl PossibleError {
    /// Whether Kafka can give it to this request, in this version of the API.
    pub fn fits(&self, request: &Request, version: i16) -> bool {
        match (self.needs, request) {
            _ if request.api() != self.api => false,
            (_, Request::Produce(it)) if it.acks == Acks::None => false,
            (_, Request::Metadata(it)) if it.topics.as_ref().is_some_and(Vec::is_empty) => false,
            (Always, _) => true,
            (Since(first), _) => version >= first,
            (Until(last), _) => version <= last,
            (AcksAll, Request::Produce(it)) => it.acks == Acks::All,
            (Idempotent, Request::Produce(it)) => {
                it.partitions.iter().any(|it| it.batch.header().producer.is_some())
            }
            (Transactional, Request::Produce(it)) => it.transaction.is_some(),
            (Transactional, Request::InitProducerId(it)) => it.transactional.is_some(),
            (AddsPartition, Request::Produce(it)) => {
                let mut stamps = it.partitions.iter().filter_map(|it| it.batch.header().producer);
                version >= 12 && it.transaction.is_some() && stamps.all(|it| it.base_sequence.0 == 0)
            }
            (WithEpoch, Request::Fetch(it)) => {
                it.partitions.iter().any(|it| it.current_leader_epoch.is_some())
            }
            (WithEpoch, Request::ListOffsets(it)) => {
                it.partitions.iter().all(|it| it.current_leader_epoch.is_some())
            }
            (WithEpoch, Request::OffsetForLeaderEpoch(it)) => {
                it.partitions.iter().all(|it| it.current_leader_epoch.is_some())
            }
            (InSession, Request::Fetch(it)) => it.incremental,
            (Latest(is_new), Request::ListOffsets(it)) => {
                is_new == (version >= 5)
                    && it.partitions.iter().all(|it| matches!(it.spec, OffsetSpec::Latest))
            }
            (OfMember, Request::OffsetCommit(it)) => !it.member.is_empty(),
            (OfMember, Request::TxnOffsetCommit(it)) => !it.member.is_empty(),
            (Stable, Request::OffsetFetch(it)) => it.require_stable,
            _ => false,
        }
    }

    /// The API that a program must use besides. The protocol of its group decides how a late commit fails.
    pub fn needs_api(&self) -> Option<ApiKey> {
        match (self.api, self.error) {
            (OffsetCommit, IllegalGeneration | RebalanceInProgress) => Some(JoinGroup),
            (_, StaleMemberEpoch) => Some(ConsumerGroupHeartbeat),
            (_, UnstableOffsetCommit) => Some(TxnOffsetCommit),
            _ => None,
        }
    }
}

/// The row of an API and an error.
pub fn find(api: ApiKey, error: ErrorCode) -> Option<&'static PossibleError> {
    ERRORS.iter().find(|it| it.api == api && it.error == error)
}

macro_rules! table {
    ($($($api:ident)|+: $error:expr, $cause:expr, $needs:expr, $source:literal;)*) => {
        &[$($(PossibleError { api: $api, error: $error, cause: $cause, needs: $needs, source: $source },)+)*]
    };
}

/// All of them.
pub const ERRORS: &[PossibleError] = table! {
    // Leaders of partitions.
    Produce: NotLeaderOrFollower, EitherWay, Always, "Partition.appendRecordsToLeader, checkEnoughReplicasReachOffset";
    Produce: NotEnoughReplicas, BeforeEffect, AcksAll, "Partition.appendRecordsToLeader";
    Produce: NotEnoughReplicasAfterAppend, AfterEffect, AcksAll, "Partition.checkEnoughReplicasReachOffset";
    Produce: RequestTimedOut, AfterEffect, AcksAll, "DelayedProduce";
    Produce: KafkaStorageError, BeforeEffect, Since(4), "ReplicaManager.getPartitionOrException";
    Produce: ConcurrentTransactions, BeforeEffect, AddsPartition, "ReplicaManager.handleProduceAppend";
    Produce: OutOfOrderSequenceNumber, EarlierFailure, Idempotent, "ProducerAppendInfo.checkSequence";
    Produce: InvalidProducerEpoch, ExpiredTransaction, Transactional, "AddPartitionsToTxnManager";
    Fetch | ListOffsets | OffsetForLeaderEpoch | DeleteRecords:
        NotLeaderOrFollower, BeforeEffect, Always, "ReplicaManager.getPartitionOrError";
    Fetch | ListOffsets | OffsetForLeaderEpoch:
        UnknownLeaderEpoch, BeforeEffect, WithEpoch, "Partition.checkCurrentLeaderEpoch";
    Fetch | ListOffsets | OffsetForLeaderEpoch:
        FencedLeaderEpoch, NewLeader, WithEpoch, "Partition.checkCurrentLeaderEpoch";
    Fetch: KafkaStorageError, BeforeEffect, Since(6), "KafkaApis.handleFetchRequest";
    ListOffsets | OffsetForLeaderEpoch: KafkaStorageError, BeforeEffect, Always, "ReplicaManager.getPartitionOrError";
    Fetch: FetchSessionIdNotFound, BeforeEffect, InSession, "FetchManager.newContext";
    ListOffsets: OffsetNotAvailable, BeforeEffect, Latest(true), "Partition.fetchOffsetForTimestamp";
    ListOffsets: LeaderNotAvailable, BeforeEffect, Latest(false), "ReplicaManager.fetchOffset";
    Metadata: LeaderNotAvailable, BeforeEffect, Always, "KRaftMetadataCache.partitionMetadata";
    ShareFetch | ShareAcknowledge: NotLeaderOrFollower, NewLeader, Always, "KafkaApis.processShareFetchResponse";
    ShareFetch | ShareAcknowledge: ShareSessionNotFound, EarlierFailure, Always, "SharePartitionManager";

    // Group coordinators. A loading one accepts a Heartbeat, and an OffsetFetch that times out gets NOT_COORDINATOR.
    FindCoordinator: CoordinatorNotAvailable, BeforeEffect, Always, "KafkaApis.getCoordinator";
    JoinGroup | SyncGroup | Heartbeat | LeaveGroup | OffsetFetch | DescribeGroups | ConsumerGroupDescribe
        | DeleteGroups | OffsetDelete:
        NotCoordinator, BeforeEffect, Always, "CoordinatorRuntime.withActiveContextOrThrow";
    JoinGroup | LeaveGroup | OffsetCommit | OffsetFetch | ConsumerGroupHeartbeat | ShareGroupHeartbeat
        | DescribeGroups | ConsumerGroupDescribe | ListGroups | DeleteGroups | OffsetDelete:
        CoordinatorLoadInProgress, BeforeEffect, Always, "CoordinatorRuntime.withActiveContextOrThrow";
    TxnOffsetCommit: CoordinatorLoadInProgress, BeforeEffect, Since(2), "KafkaApis.handleTxnOffsetCommitRequest";
    JoinGroup | SyncGroup | Heartbeat | LeaveGroup:
        CoordinatorNotAvailable, BeforeEffect, Always, "CoordinatorOperationExceptionHelper";
    OffsetCommit | TxnOffsetCommit | ConsumerGroupHeartbeat | ShareGroupHeartbeat:
        NotCoordinator, EitherWay, Always, "CoordinatorOperationExceptionHelper";
    OffsetCommit | TxnOffsetCommit | ConsumerGroupHeartbeat | ShareGroupHeartbeat:
        CoordinatorNotAvailable, EitherWay, Always, "CoordinatorOperationExceptionHelper";
    JoinGroup | SyncGroup | Heartbeat: UnknownMemberId, ExpiredSession, Always, "ClassicGroup.validateMember";
    ConsumerGroupHeartbeat | ShareGroupHeartbeat: UnknownMemberId, ExpiredSession, Always, "getOrMaybeCreateMember";
    OffsetCommit | TxnOffsetCommit: UnknownMemberId, ExpiredSession, OfMember, "ClassicGroup.validateOffsetCommit";
    Heartbeat: RebalanceInProgress, Rebalance, Always, "GroupMetadataManager.classicGroupHeartbeatToClassicGroup";
    SyncGroup: RebalanceInProgress, Rebalance, Always, "GroupMetadataManager.classicGroupSyncToClassicGroup";
    OffsetCommit: RebalanceInProgress, Rebalance, OfMember, "ClassicGroup.validateOffsetCommit";
    OffsetCommit | TxnOffsetCommit: IllegalGeneration, Rebalance, OfMember, "ClassicGroup.validateOffsetCommit";
    OffsetCommit: StaleMemberEpoch, Rebalance, OfMember, "ConsumerGroup.validateOffsetCommit";
    OffsetFetch: UnstableOffsetCommit, OpenTransaction, Stable, "OffsetMetadataManager.fetchOffsets";

    // Transaction coordinators.
    InitProducerId: CoordinatorLoadInProgress, BeforeEffect, Always, "RPCProducerIdManager.generateProducerId";
    InitProducerId: NotCoordinator, EitherWay, Transactional, "TransactionStateManager.appendTransactionToLog";
    InitProducerId: CoordinatorNotAvailable, EitherWay, Transactional, "TransactionStateManager.appendTransactionToLog";
    InitProducerId: ConcurrentTransactions, OpenTransaction, Transactional, "TransactionCoordinator.handleInitProducerId";
    AddPartitionsToTxn | AddOffsetsToTxn | EndTxn:
        CoordinatorLoadInProgress, BeforeEffect, Always, "TransactionStateManager.getAndMaybeAddTransactionState";
    AddPartitionsToTxn | AddOffsetsToTxn | EndTxn:
        NotCoordinator, EitherWay, Always, "TransactionStateManager.appendTransactionToLog";
    AddPartitionsToTxn | AddOffsetsToTxn | EndTxn:
        CoordinatorNotAvailable, EitherWay, Always, "TransactionStateManager.appendTransactionToLog";
    AddPartitionsToTxn | AddOffsetsToTxn | EndTxn: ConcurrentTransactions, BeforeEffect, Always, "TransactionCoordinator";
    AddPartitionsToTxn | AddOffsetsToTxn | EndTxn: ProducerFenced, ExpiredTransaction, Since(2), "TransactionCoordinator";
    AddPartitionsToTxn | AddOffsetsToTxn | EndTxn: InvalidProducerEpoch, ExpiredTransaction, Until(1), "KafkaApis";
};
