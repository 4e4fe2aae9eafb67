//! Kafka's error codes, their numbers, and which of them are retriable.

use core::fmt;

use serde::{Deserialize, Serialize};

macro_rules! codes {
    ($($(#[$doc:meta])* $name:ident = $code:literal $spelled:literal $retriable:literal,)*) => {
        /// Kafka's error codes. Success is the absence of an error.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "SCREAMING_SNAKE_CASE")]
        #[repr(i16)]
        pub enum ErrorCode { $($(#[$doc])* $name = $code,)* }

        impl ErrorCode {
            /// The number on the wire.
            pub const fn code(self) -> i16 {
                self as i16
            }

            /// The error with this number. `None` for success and for unknown numbers.
            pub const fn from_code(code: i16) -> Option<ErrorCode> {
                match code { $($code => Some(ErrorCode::$name),)* _ => None }
            }

            /// Whether Kafka's clients try again (`RetriableException`).
            pub const fn is_retriable(self) -> bool {
                match self { $(ErrorCode::$name => $retriable,)* }
            }

            /// Kafka's name: `NOT_LEADER_OR_FOLLOWER`.
            pub const fn name(self) -> &'static str {
                match self { $(ErrorCode::$name => $spelled,)* }
            }
        }
    };
}

codes! {
    /// An unexpected error on the server.
    UnknownServerError = -1 "UNKNOWN_SERVER_ERROR" false,
    /// The offset is outside the range the server keeps.
    OffsetOutOfRange = 1 "OFFSET_OUT_OF_RANGE" false,
    /// A batch failed its CRC or size check.
    CorruptMessage = 2 "CORRUPT_MESSAGE" true,
    /// The server does not know such a topic or partition.
    UnknownTopicOrPartition = 3 "UNKNOWN_TOPIC_OR_PARTITION" true,
    /// The partition has no leader at the moment.
    LeaderNotAvailable = 5 "LEADER_NOT_AVAILABLE" true,
    /// The server is not the leader, or not a replica.
    NotLeaderOrFollower = 6 "NOT_LEADER_OR_FOLLOWER" true,
    /// Not enough replicas answered in time.
    RequestTimedOut = 7 "REQUEST_TIMED_OUT" true,
    /// The controller does not count this broker as live.
    BrokerNotAvailable = 8 "BROKER_NOT_AVAILABLE" false,
    /// The replica is not available.
    ReplicaNotAvailable = 9 "REPLICA_NOT_AVAILABLE" true,
    /// A batch is larger than `max.message.bytes`.
    MessageTooLarge = 10 "MESSAGE_TOO_LARGE" false,
    /// The broker has heard of a newer controller.
    StaleControllerEpoch = 11 "STALE_CONTROLLER_EPOCH" false,
    /// The metadata of a committed offset is longer than `offset.metadata.max.bytes`.
    OffsetMetadataTooLarge = 12 "OFFSET_METADATA_TOO_LARGE" false,
    /// The connection closed before a response came. This error never appears on the wire: only the client
    /// itself sets it.
    NetworkException = 13 "NETWORK_EXCEPTION" true,
    /// The coordinator has not read its log yet.
    CoordinatorLoadInProgress = 14 "COORDINATOR_LOAD_IN_PROGRESS" true,
    /// There is no coordinator, or it cannot write to its log.
    CoordinatorNotAvailable = 15 "COORDINATOR_NOT_AVAILABLE" true,
    /// This broker is not the coordinator.
    NotCoordinator = 16 "NOT_COORDINATOR" true,
    /// The topic name is not allowed.
    InvalidTopic = 17 "INVALID_TOPIC_EXCEPTION" false,
    /// A batch is larger than a segment.
    RecordListTooLarge = 18 "RECORD_LIST_TOO_LARGE" false,
    /// The ISR is under `min.insync.replicas`; nothing was appended.
    NotEnoughReplicas = 19 "NOT_ENOUGH_REPLICAS" true,
    /// The batch was appended, but the ISR has fallen under `min.insync.replicas`.
    NotEnoughReplicasAfterAppend = 20 "NOT_ENOUGH_REPLICAS_AFTER_APPEND" true,
    /// `acks` is not -1, 0 or 1.
    InvalidRequiredAcks = 21 "INVALID_REQUIRED_ACKS" false,
    /// The generation is not the group's current one.
    IllegalGeneration = 22 "ILLEGAL_GENERATION" false,
    /// This member and the others have no assignor in common.
    InconsistentGroupProtocol = 23 "INCONSISTENT_GROUP_PROTOCOL" false,
    /// The group id is empty or not allowed.
    InvalidGroupId = 24 "INVALID_GROUP_ID" false,
    /// The group has no such member.
    UnknownMemberId = 25 "UNKNOWN_MEMBER_ID" false,
    /// `session.timeout.ms` is outside the range that the broker allows.
    InvalidSessionTimeout = 26 "INVALID_SESSION_TIMEOUT" false,
    /// The group is rebalancing: the member must join again.
    RebalanceInProgress = 27 "REBALANCE_IN_PROGRESS" false,
    /// The committed offsets are too large for a batch.
    InvalidCommitOffsetSize = 28 "INVALID_COMMIT_OFFSET_SIZE" false,
    /// The client may not use the topic.
    TopicAuthorizationFailed = 29 "TOPIC_AUTHORIZATION_FAILED" false,
    /// The client may not use the group.
    GroupAuthorizationFailed = 30 "GROUP_AUTHORIZATION_FAILED" false,
    /// The client lacks a right on the cluster.
    ClusterAuthorizationFailed = 31 "CLUSTER_AUTHORIZATION_FAILED" false,
    /// A record's timestamp is outside the range that the topic allows.
    InvalidTimestamp = 32 "INVALID_TIMESTAMP" false,
    /// The server does not have this mechanism of SASL.
    UnsupportedSaslMechanism = 33 "UNSUPPORTED_SASL_MECHANISM" false,
    /// The server does not support this version.
    UnsupportedVersion = 35 "UNSUPPORTED_VERSION" false,
    /// The topic already exists.
    TopicAlreadyExists = 36 "TOPIC_ALREADY_EXISTS" false,
    /// The number of partitions is not allowed.
    InvalidPartitions = 37 "INVALID_PARTITIONS" false,
    /// The replication factor is below one or above the number of brokers.
    InvalidReplicationFactor = 38 "INVALID_REPLICATION_FACTOR" false,
    /// The replica assignment is not allowed.
    InvalidReplicaAssignment = 39 "INVALID_REPLICA_ASSIGNMENT" false,
    /// A setting is not allowed.
    InvalidConfig = 40 "INVALID_CONFIG" false,
    /// This controller is not the active one.
    NotController = 41 "NOT_CONTROLLER" true,
    /// The request contradicts itself.
    InvalidRequest = 42 "INVALID_REQUEST" false,
    /// The request exceeds a limit for requests of its kind.
    PolicyViolation = 44 "POLICY_VIOLATION" false,
    /// A sequence number is not the next one.
    OutOfOrderSequenceNumber = 45 "OUT_OF_ORDER_SEQUENCE_NUMBER" false,
    /// The batch was appended before, but the broker no longer remembers its offset.
    DuplicateSequenceNumber = 46 "DUPLICATE_SEQUENCE_NUMBER" false,
    /// The request's producer epoch is older than the newest one of this producer id.
    InvalidProducerEpoch = 47 "INVALID_PRODUCER_EPOCH" false,
    /// The transaction is in a state that does not allow the request.
    InvalidTxnState = 48 "INVALID_TXN_STATE" false,
    /// The producer id does not belong to the transactional id.
    InvalidProducerIdMapping = 49 "INVALID_PRODUCER_ID_MAPPING" false,
    /// `transaction.timeout.ms` is larger than the broker's `transaction.max.timeout.ms`.
    InvalidTransactionTimeout = 50 "INVALID_TRANSACTION_TIMEOUT" false,
    /// Another operation on the same transactional id is not complete yet.
    ConcurrentTransactions = 51 "CONCURRENT_TRANSACTIONS" true,
    /// A newer transaction coordinator has already written a marker.
    TransactionCoordinatorFenced = 52 "TRANSACTION_COORDINATOR_FENCED" false,
    /// The client may not use the transactional id, or has none.
    TransactionalIdAuthorizationFailed = 53 "TRANSACTIONAL_ID_AUTHORIZATION_FAILED" false,
    /// The server has no authorizer.
    SecurityDisabled = 54 "SECURITY_DISABLED" false,
    /// Nothing was done because another part of the request was refused.
    OperationNotAttempted = 55 "OPERATION_NOT_ATTEMPTED" false,
    /// The disk of the log failed.
    KafkaStorageError = 56 "KAFKA_STORAGE_ERROR" true,
    /// The broker has no such log directory.
    LogDirNotFound = 57 "LOG_DIR_NOT_FOUND" false,
    /// The broker no longer knows the producer.
    UnknownProducerId = 59 "UNKNOWN_PRODUCER_ID" false,
    /// The group still has members.
    NonEmptyGroup = 68 "NON_EMPTY_GROUP" false,
    /// There is no such group.
    GroupIdNotFound = 69 "GROUP_ID_NOT_FOUND" false,
    /// `delete.topic.enable` is false.
    TopicDeletionDisabled = 73 "TOPIC_DELETION_DISABLED" false,
    /// The request's leader epoch is older than the server's.
    FencedLeaderEpoch = 74 "FENCED_LEADER_EPOCH" true,
    /// The request's leader epoch is newer than the server's.
    UnknownLeaderEpoch = 75 "UNKNOWN_LEADER_EPOCH" true,
    /// The request's broker epoch is not that of the latest registration.
    StaleBrokerEpoch = 77 "STALE_BROKER_EPOCH" false,
    /// The high watermark of a new leader has not reached the start of its leader epoch yet (KIP-207).
    OffsetNotAvailable = 78 "OFFSET_NOT_AVAILABLE" true,
    /// The member must join again with the id in this response (KIP-394).
    MemberIdRequired = 79 "MEMBER_ID_REQUIRED" false,
    /// The preferred leader is not in the ISR or not alive.
    PreferredLeaderNotAvailable = 80 "PREFERRED_LEADER_NOT_AVAILABLE" true,
    /// The group already has `group.max.size` members.
    GroupMaxSizeReached = 81 "GROUP_MAX_SIZE_REACHED" false,
    /// Another process uses the `group.instance.id` of this static member (KIP-345).
    FencedInstanceId = 82 "FENCED_INSTANCE_ID" false,
    /// No replica may become leader.
    EligibleLeadersNotAvailable = 83 "ELIGIBLE_LEADERS_NOT_AVAILABLE" true,
    /// The partition already has the leader that was asked for.
    ElectionNotNeeded = 84 "ELECTION_NOT_NEEDED" true,
    /// The partition has no reassignment to cancel.
    NoReassignmentInProgress = 85 "NO_REASSIGNMENT_IN_PROGRESS" false,
    /// The group is subscribed to a topic whose offsets should be deleted.
    GroupSubscribedToTopic = 86 "GROUP_SUBSCRIBED_TO_TOPIC" false,
    /// A record is not valid for its topic.
    InvalidRecord = 87 "INVALID_RECORD" false,
    /// The offset belongs to a transaction that is still open.
    UnstableOffsetCommit = 88 "UNSTABLE_OFFSET_COMMIT" true,
    /// The client has created or deleted more partitions than its `controller_mutation_rate` allows.
    ThrottlingQuotaExceeded = 89 "THROTTLING_QUOTA_EXCEEDED" true,
    /// A newer producer has fenced this one.
    ProducerFenced = 90 "PRODUCER_FENCED" false,
    /// The user has no such credential.
    ResourceNotFound = 91 "RESOURCE_NOT_FOUND" false,
    /// The request names a user twice.
    DuplicateResource = 92 "DUPLICATE_RESOURCE" false,
    /// The credential has no user, or a number of iterations that is not allowed.
    UnacceptableCredential = 93 "UNACCEPTABLE_CREDENTIAL" false,
    /// The voter is not in the quorum, or the request names another voter.
    InconsistentVoterSet = 94 "INCONSISTENT_VOTER_SET" false,
    /// The partition epoch is not the current one.
    InvalidUpdateVersion = 95 "INVALID_UPDATE_VERSION" false,
    /// There is no such snapshot.
    SnapshotNotFound = 98 "SNAPSHOT_NOT_FOUND" false,
    /// The position is past the end of the snapshot.
    PositionOutOfRange = 99 "POSITION_OUT_OF_RANGE" false,
    /// There is no such topic id.
    UnknownTopicId = 100 "UNKNOWN_TOPIC_ID" true,
    /// Another process with the same broker id is registered.
    DuplicateBrokerRegistration = 101 "DUPLICATE_BROKER_REGISTRATION" false,
    /// There is no such broker.
    BrokerIdNotRegistered = 102 "BROKER_ID_NOT_REGISTERED" false,
    /// The topic id does not match that of the log.
    InconsistentTopicId = 103 "INCONSISTENT_TOPIC_ID" true,
    /// The request was meant for another cluster.
    InconsistentClusterId = 104 "INCONSISTENT_CLUSTER_ID" false,
    /// There is no such transactional id.
    TransactionalIdNotFound = 105 "TRANSACTIONAL_ID_NOT_FOUND" false,
    /// A proposed ISR contains a replica that is not eligible (KIP-841, KIP-903).
    IneligibleReplica = 107 "INELIGIBLE_REPLICA" false,
    /// The controller elected another leader while the request was in flight.
    NewLeaderElected = 108 "NEW_LEADER_ELECTED" false,
    /// The member's epoch is wrong: the member must give up its partitions and join again (KIP-848).
    FencedMemberEpoch = 110 "FENCED_MEMBER_EPOCH" false,
    /// Another process still uses this `group.instance.id` (KIP-848).
    UnreleasedInstanceId = 111 "UNRELEASED_INSTANCE_ID" false,
    /// The coordinator has no such assignor (KIP-848).
    UnsupportedAssignor = 112 "UNSUPPORTED_ASSIGNOR" false,
    /// The member epoch in an OffsetCommit or OffsetFetch request is not the current one (KIP-848).
    StaleMemberEpoch = 113 "STALE_MEMBER_EPOCH" false,
    /// The transaction cannot go on: the producer must abort it (KIP-890).
    TransactionAbortable = 120 "TRANSACTION_ABORTABLE" false,
    /// The member does not hold the record that it acknowledges.
    InvalidRecordState = 121 "INVALID_RECORD_STATE" false,
    /// The broker has no share session of this member.
    ShareSessionNotFound = 122 "SHARE_SESSION_NOT_FOUND" true,
    /// The request is not the next one of its share session.
    InvalidShareSessionEpoch = 123 "INVALID_SHARE_SESSION_EPOCH" true,
    /// The state of the share group in this partition was initialised again.
    FencedStateEpoch = 124 "FENCED_STATE_EPOCH" false,
    /// The request is for a voter with another disk.
    InvalidVoterKey = 125 "INVALID_VOTER_KEY" false,
    /// The quorum has a voter with this id already.
    DuplicateVoter = 126 "DUPLICATE_VOTER" false,
    /// The quorum has no such voter.
    VoterNotFound = 127 "VOTER_NOT_FOUND" false,
    /// The regular expression is not valid (KIP-848).
    InvalidRegularExpression = 128 "INVALID_REGULAR_EXPRESSION" false,
    /// The broker has as many share sessions as `group.share.max.share.sessions` allows.
    ShareSessionLimitReached = 133 "SHARE_SESSION_LIMIT_REACHED" true,

    // The model gives none of these. Programs get them from the wire's handshakes, or from Apache Kafka.
    /// The size of a fetch is not allowed.
    InvalidFetchSize = 4 "INVALID_FETCH_SIZE" false,
    /// The request does not fit this step of SASL.
    IllegalSaslState = 34 "ILLEGAL_SASL_STATE" false,
    /// The log's message format is too old for the request.
    UnsupportedForMessageFormat = 43 "UNSUPPORTED_FOR_MESSAGE_FORMAT" false,
    /// The credentials are wrong.
    SaslAuthenticationFailed = 58 "SASL_AUTHENTICATION_FAILED" false,
    /// The partition is being reassigned.
    ReassignmentInProgress = 60 "REASSIGNMENT_IN_PROGRESS" false,
    /// The cluster has no delegation tokens.
    DelegationTokenAuthDisabled = 61 "DELEGATION_TOKEN_AUTH_DISABLED" false,
    /// There is no such token.
    DelegationTokenNotFound = 62 "DELEGATION_TOKEN_NOT_FOUND" false,
    /// The user neither owns the token nor may renew it.
    DelegationTokenOwnerMismatch = 63 "DELEGATION_TOKEN_OWNER_MISMATCH" false,
    /// This connection may not ask for tokens.
    DelegationTokenRequestNotAllowed = 64 "DELEGATION_TOKEN_REQUEST_NOT_ALLOWED" false,
    /// The client may not use the token.
    DelegationTokenAuthorizationFailed = 65 "DELEGATION_TOKEN_AUTHORIZATION_FAILED" false,
    /// The token has expired.
    DelegationTokenExpired = 66 "DELEGATION_TOKEN_EXPIRED" false,
    /// The type of the principal is not allowed.
    InvalidPrincipalType = 67 "INVALID_PRINCIPAL_TYPE" false,
    /// The broker has no such fetch session.
    FetchSessionIdNotFound = 70 "FETCH_SESSION_ID_NOT_FOUND" true,
    /// The request is not the next one of its fetch session.
    InvalidFetchSessionEpoch = 71 "INVALID_FETCH_SESSION_EPOCH" true,
    /// The leader lacks the client's listener.
    ListenerNotFound = 72 "LISTENER_NOT_FOUND" true,
    /// The request's version is too old for the codec.
    UnsupportedCompressionType = 76 "UNSUPPORTED_COMPRESSION_TYPE" false,
    /// The server could not change a feature.
    FeatureUpdateFailed = 96 "FEATURE_UPDATE_FAILED" false,
    /// The controller cannot read the principal of a forwarded request.
    PrincipalDeserializationFailure = 97 "PRINCIPAL_DESERIALIZATION_FAILURE" false,
    /// The fetch session mixes topic ids and names.
    FetchSessionTopicIdError = 106 "FETCH_SESSION_TOPIC_ID_ERROR" true,
    /// Only the remote log has the offset.
    OffsetMovedToTieredStorage = 109 "OFFSET_MOVED_TO_TIERED_STORAGE" false,
    /// A request for brokers went to a controller, or the reverse.
    MismatchedEndpointType = 114 "MISMATCHED_ENDPOINT_TYPE" false,
    /// There is no such type of endpoint.
    UnsupportedEndpointType = 115 "UNSUPPORTED_ENDPOINT_TYPE" false,
    /// There is no such controller.
    UnknownControllerId = 116 "UNKNOWN_CONTROLLER_ID" false,
    /// The client's telemetry subscription is not the current one.
    UnknownSubscriptionId = 117 "UNKNOWN_SUBSCRIPTION_ID" false,
    /// The metrics exceed `telemetry.max.bytes`.
    TelemetryTooLarge = 118 "TELEMETRY_TOO_LARGE" false,
    /// The controller rejects the broker's registration.
    InvalidRegistration = 119 "INVALID_REGISTRATION" false,
    /// The client must return to its bootstrap servers.
    RebootstrapRequired = 129 "REBOOTSTRAP_REQUIRED" false,
    /// The topology of a streams group is not valid.
    StreamsInvalidTopology = 130 "STREAMS_INVALID_TOPOLOGY" false,
    /// The epoch does not fit the topology.
    StreamsInvalidTopologyEpoch = 131 "STREAMS_INVALID_TOPOLOGY_EPOCH" false,
    /// The group has a newer topology.
    StreamsTopologyFenced = 132 "STREAMS_TOPOLOGY_FENCED" false,
}

impl ErrorCode {
    /// Whether the sender lacks a right.
    pub const fn is_denial(self) -> bool {
        matches!(
            self,
            ErrorCode::TopicAuthorizationFailed
                | ErrorCode::GroupAuthorizationFailed
                | ErrorCode::ClusterAuthorizationFailed
                | ErrorCode::TransactionalIdAuthorizationFailed
        )
    }
}

impl fmt::Display for ErrorCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_is_found_by_its_number() {
        assert_eq!(ErrorCode::from_code(6), Some(ErrorCode::NotLeaderOrFollower));
        assert_eq!(ErrorCode::from_code(0), None);
        assert_eq!(ErrorCode::NotLeaderOrFollower.code(), 6);
    }
}
