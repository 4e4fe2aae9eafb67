//! Kafka's APIs: one file each, with the request and the response, and the list of them all.
//!
//! To add an API, write its file, declare it, and add it to the list at the end. "Adding an API" in `docs/internals/extending.md`
//! has all steps.

pub mod produce;
pub mod fetch;
pub mod list_offsets;
pub mod metadata;
pub mod leader_and_isr;
pub mod stop_replica;
pub mod update_metadata;
pub mod controlled_shutdown;
pub mod offset_commit;
pub mod offset_fetch;
pub mod find_coordinator;
pub mod join_group;
pub mod heartbeat;
pub mod leave_group;
pub mod sync_group;
pub mod describe_groups;
pub mod list_groups;
pub mod api_versions;
pub mod create_topics;
pub mod delete_topics;
pub mod delete_records;
pub mod init_producer_id;
pub mod offset_for_leader_epoch;
pub mod add_partitions_to_txn;
pub mod add_offsets_to_txn;
pub mod end_txn;
pub mod write_txn_markers;
pub mod txn_offset_commit;
pub mod describe_configs;
pub mod alter_configs;
pub mod alter_replica_log_dirs;
pub mod describe_log_dirs;
pub mod create_partitions;
pub mod delete_groups;
pub mod elect_leaders;
pub mod incremental_alter_configs;
pub mod alter_partition_reassignments;
pub mod list_partition_reassignments;
pub mod offset_delete;
pub mod describe_client_quotas;
pub mod alter_client_quotas;
pub mod vote;
pub mod begin_quorum_epoch;
pub mod end_quorum_epoch;
pub mod describe_quorum;
pub mod alter_partition;
pub mod update_features;
pub mod fetch_snapshot;
pub mod describe_producers;
pub mod broker_registration;
pub mod broker_heartbeat;
pub mod unregister_broker;
pub mod describe_transactions;
pub mod list_transactions;
pub mod allocate_producer_ids;
pub mod consumer_group_heartbeat;
pub mod consumer_group_describe;
pub mod controller_registration;
pub mod assign_replicas_to_dirs;
pub mod list_config_resources;
pub mod describe_topic_partitions;
pub mod add_raft_voter;
pub mod remove_raft_voter;
pub mod share_group_heartbeat;
pub mod share_group_describe;
pub mod share_fetch;
pub mod share_acknowledge;
pub mod share_group_state;
pub mod describe_share_group_offsets;
pub mod alter_share_group_offsets;
pub mod delete_share_group_offsets;
pub mod zookeeper;
pub mod zab;
pub mod describe_acls;
pub mod create_acls;
pub mod delete_acls;
pub mod describe_user_scram_credentials;
pub mod alter_user_scram_credentials;
pub mod authenticate;

use alloc::boxed::Box;

use serde::{Deserialize, Serialize};

use super::{
    ErrorCode,
    quotas::{Forwarded, Throttled},
    rights::{NeedsRights, Rights, Sees, Verdict, needs},
};

/// The nodes that send or answer a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Party {
    /// Clients.
    Clients,
    /// Brokers.
    Brokers,
    /// Controllers.
    Controllers,
    /// Brokers and controllers.
    Servers,
}

impl Party {
    /// The name of these nodes: `brokers`.
    pub fn name(self) -> &'static str {
        match self {
            Party::Clients => "clients",
            Party::Brokers => "brokers",
            Party::Controllers => "controllers",
            Party::Servers => "servers",
        }
    }
}

/// The sender and the receiver of a request.
pub type Route = (Party, Party);

/// These requests, each with its senders and receivers.
pub fn routes(of: &[ApiKey]) -> impl Iterator<Item = (ApiKey, Party, Party)> {
    of.iter().flat_map(|api| api.routes().iter().map(|(from, to)| (*api, *from, *to)))
}

/// A kind of request with its response. Each API's file implements this for the type of its name.
pub trait Exchange {
    /// The request.
    type Request: Clone;
    /// The response.
    type Response;

    /// Who sends the request to whom.
    const ROUTES: &'static [Route] = &[(Party::Clients, Party::Brokers)];

    /// Whether only clusters on ZooKeeper have it. Kafka 4 has no frames for such messages.
    const IS_OF_ZOOKEEPER: bool = false;

    /// Whether Kafka 4 has frames for it.
    const HAS_FRAMES: bool = !Self::IS_OF_ZOOKEEPER;

    /// The response if everything that the request asks for fails with `error`.
    fn refused(request: &Self::Request, error: ErrorCode) -> Self::Response;

    /// Puts an error into a response that is ready, but reports a change that could not be written. The response to a
    /// request that changes nothing stays as it is.
    fn refuse(_: &mut Self::Response, _: ErrorCode) {}

    /// Whether the response to a request that brokers forward to the controller has this error.
    fn has(_: &Self::Response, _: ErrorCode) -> bool {
        false
    }

    /// Whether Kafka's format can carry the request. Some APIs have topics with names but without ids. If a node
    /// sends a topic id with one of these, the connection is closed.
    fn fits_a_frame(_: &Self::Request) -> bool {
        true
    }

    /// The approximate size of the request on the wire, without the frame's header, in bytes.
    fn size_of_request(_: &Self::Request) -> usize {
        PER_PARTITION
    }

    /// The approximate size of the response on the wire, without the frame's header, in bytes.
    fn size_of_response(_: &Self::Response) -> usize {
        PER_PARTITION
    }
}

/// An API whose messages are variants of [`Request`] and [`Response`]. For code that is written once for all of them.
pub trait Variant: Exchange {
    /// The request, as one of all requests.
    fn request(request: Self::Request) -> Request;
    /// The response, as one of all responses.
    fn response(response: Self::Response) -> Response;
    /// The request, if it is one of this API.
    fn of_request(request: &Request) -> Option<&Self::Request>;
    /// The response, if it is one of this API.
    fn of_response(response: &Response) -> Option<&Self::Response>;
    /// Like [`of_response`](Variant::of_response), by value.
    fn into_response(response: Response) -> Option<Self::Response>;
}

/// The size of a message without its partitions, in bytes. For simulated bandwidth.
const FRAME: usize = 40;
const PER_PARTITION: usize = 48;

macro_rules! apis {
    ($($(#[$doc:meta])* $name:ident = $key:literal $spelled:literal,)*) => {
        /// One kind of request.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "SCREAMING_SNAKE_CASE")]
        #[repr(i16)]
        pub enum ApiKey { $($(#[$doc])* $name = $key,)* }

        impl ApiKey {
            /// All APIs, in the order of this file.
            pub const ALL: &'static [ApiKey] = &[$(ApiKey::$name,)*];

            /// The number on the wire.
            pub const fn code(self) -> i16 {
                self as i16
            }

            /// Who sends the request to whom.
            pub const fn routes(self) -> &'static [Route] {
                match self { $(ApiKey::$name => <$name as Exchange>::ROUTES,)* }
            }

            /// Whether only clusters on ZooKeeper have it.
            pub const fn is_of_zookeeper(self) -> bool {
                match self { $(ApiKey::$name => <$name as Exchange>::IS_OF_ZOOKEEPER,)* }
            }

            /// Whether Kafka 4 has frames for it.
            pub const fn has_frames(self) -> bool {
                match self { $(ApiKey::$name => <$name as Exchange>::HAS_FRAMES,)* }
            }

            /// Kafka's name: `ALTER_PARTITION`.
            pub const fn name(self) -> &'static str {
                match self { $(ApiKey::$name => $spelled,)* }
            }
        }

        /// A request of any API. Trace digests contain the API's key.
        #[derive(Clone, Debug, PartialEq, Eq, Hash)]
        #[repr(i16)]
        pub enum Request {
            $($(#[$doc])* $name(<$name as Exchange>::Request) = $key,)*
            /// One of these, with the client that a broker forwards it for.
            Forwarded(Box<Forwarded>) = -1,
        }

        /// A response of any API.
        #[derive(Clone, Debug, PartialEq, Eq, Hash)]
        #[repr(i16)]
        pub enum Response {
            $($(#[$doc])* $name(<$name as Exchange>::Response) = $key,)*
            /// One of these, with a throttle time.
            Throttled(Box<Throttled>) = -1,
        }

        $($(#[$doc])* #[derive(Clone, Copy, Debug)] pub enum $name {})*

        $(impl Variant for $name {
            fn request(request: Self::Request) -> Request {
                Request::$name(request)
            }
            fn response(response: Self::Response) -> Response {
                Response::$name(response)
            }
            fn of_request(request: &Request) -> Option<&Self::Request> {
                if let Request::$name(request) = request { Some(request) } else { None }
            }
            fn of_response(response: &Response) -> Option<&Self::Response> {
                if let Response::$name(response) = response { Some(response) } else { None }
            }
            fn into_response(response: Response) -> Option<Self::Response> {
                if let Response::$name(response) = response { Some(response) } else { None }
            }
        })*

        impl Request {
            /// The API of this request.
            pub fn api(&self) -> ApiKey {
                match self { $(Request::$name(_) => ApiKey::$name,)* Request::Forwarded(it) => it.request.api() }
            }

            /// The response if everything that the request asks for fails with `error`.
            pub fn refused(&self, error: ErrorCode) -> Response {
                match self {
                    $(Request::$name(it) => Response::$name($name::refused(it, error)),)*
                    Request::Forwarded(it) => it.request.refused(error),
                }
            }

            /// See [`NeedsRights::authorize`]. Only a server may forward a request.
            pub fn authorize(&mut self, rights: &mut Rights<'_>) -> Verdict<Response> {
                match self {
                    $(Request::$name(it) => <$name as NeedsRights>::authorize(it, rights).map(Response::$name),)*
                    Request::Forwarded(it) => match rights.cluster(crate::security::Operation::ClusterAction) {
                        Ok(()) => Verdict::WHOLE,
                        Err(error) => Verdict::Refused(it.request.refused(error)),
                    },
                }
            }

            /// Whether Kafka's format can carry the request: see [`Exchange::fits_a_frame`].
            pub fn fits_a_frame(&self) -> bool {
                match self {
                    $(Request::$name(it) => $name::fits_a_frame(it),)*
                    Request::Forwarded(it) => it.request.fits_a_frame(),
                }
            }

            /// The approximate size on the wire, in bytes.
            pub fn size(&self) -> usize {
                FRAME + match self {
                    $(Request::$name(it) => $name::size_of_request(it),)*
                    Request::Forwarded(it) => it.request.size(),
                }
            }
        }

        impl Response {
            /// The API of this response.
            pub fn api(&self) -> ApiKey {
                match self { $(Response::$name(_) => ApiKey::$name,)* Response::Throttled(it) => it.response.api() }
            }

            /// The response with an error instead of the change that it reports: see [`Exchange::refuse`].
            pub fn refused(mut self, error: ErrorCode) -> Response {
                match &mut self {
                    $(Response::$name(it) => $name::refuse(it, error),)*
                    Response::Throttled(it) => return it.response.clone().refused(error),
                }
                self
            }

            /// See [`NeedsRights::insert`].
            pub fn insert(&mut self, at: usize, refused: Response) {
                match (self, refused) {
                    $((Response::$name(it), Response::$name(refused)) => $name::insert(it, at, refused),)*
                    (Response::Throttled(it), refused) => it.response.insert(at, refused),
                    _ => {}
                }
            }

            /// See [`NeedsRights::conceal`].
            pub fn conceal(&mut self, sees: Sees<'_>) {
                match self {
                    $(Response::$name(it) => $name::conceal(it, sees),)*
                    Response::Throttled(it) => it.response.conceal(sees),
                }
            }

            /// Whether a response of the controller has this error: see [`Exchange::has`].
            pub fn has(&self, error: ErrorCode) -> bool {
                match self {
                    $(Response::$name(it) => $name::has(it, error),)*
                    Response::Throttled(it) => it.response.has(error),
                }
            }

            /// The approximate size on the wire, in bytes.
            pub fn size(&self) -> usize {
                match self {
                    $(Response::$name(it) => FRAME + $name::size_of_response(it),)*
                    Response::Throttled(it) => it.response.size(),
                }
            }
        }
    };
}

apis! {
    /// Appends records.
    Produce = 0 "PRODUCE",
    /// Reads records. Consumers, followers, voters and observers send it.
    Fetch = 1 "FETCH",
    /// Finds offsets by timestamp.
    ListOffsets = 2 "LIST_OFFSETS",
    /// Returns topics with the leaders of their partitions.
    Metadata = 3 "METADATA",
    /// On ZooKeeper: tells a broker which of its replicas lead.
    LeaderAndIsr = 4 "LEADER_AND_ISR",
    /// On ZooKeeper: tells a broker to stop or delete replicas.
    StopReplica = 5 "STOP_REPLICA",
    /// On ZooKeeper: tells a broker the live brokers and the leaders.
    UpdateMetadata = 6 "UPDATE_METADATA",
    /// On ZooKeeper: asks the controller to move the leaderships of a broker away.
    ControlledShutdown = 7 "CONTROLLED_SHUTDOWN",
    /// Commits offsets of a group.
    OffsetCommit = 8 "OFFSET_COMMIT",
    /// Returns the committed offsets of groups.
    OffsetFetch = 9 "OFFSET_FETCH",
    /// Finds the coordinator of a group.
    FindCoordinator = 10 "FIND_COORDINATOR",
    /// Joins a classic group, or a rebalance of it.
    JoinGroup = 11 "JOIN_GROUP",
    /// Keeps a member of a classic group alive.
    Heartbeat = 12 "HEARTBEAT",
    /// Removes members from a classic group.
    LeaveGroup = 13 "LEAVE_GROUP",
    /// Distributes the assignments in a classic group.
    SyncGroup = 14 "SYNC_GROUP",
    /// Describes classic groups.
    DescribeGroups = 15 "DESCRIBE_GROUPS",
    /// Lists the groups that a broker coordinates.
    ListGroups = 16 "LIST_GROUPS",
    /// Returns the levels of the cluster's features.
    ApiVersions = 18 "API_VERSIONS",
    /// Creates topics.
    CreateTopics = 19 "CREATE_TOPICS",
    /// Deletes topics.
    DeleteTopics = 20 "DELETE_TOPICS",
    /// Deletes the oldest records of partitions.
    DeleteRecords = 21 "DELETE_RECORDS",
    /// Gets a producer id, or a new epoch for one.
    InitProducerId = 22 "INIT_PRODUCER_ID",
    /// Returns the end offset of a leader epoch.
    OffsetForLeaderEpoch = 23 "OFFSET_FOR_LEADER_EPOCH",
    /// Adds partitions to transactions.
    AddPartitionsToTxn = 24 "ADD_PARTITIONS_TO_TXN",
    /// Adds the committed offsets of a group to a transaction.
    AddOffsetsToTxn = 25 "ADD_OFFSETS_TO_TXN",
    /// Commits or aborts a transaction.
    EndTxn = 26 "END_TXN",
    /// Writes the ends of transactions to their partitions.
    WriteTxnMarkers = 27 "WRITE_TXN_MARKERS",
    /// Commits offsets of a group as part of a transaction.
    TxnOffsetCommit = 28 "TXN_OFFSET_COMMIT",
    /// Returns the settings of topics and brokers.
    DescribeConfigs = 32 "DESCRIBE_CONFIGS",
    /// Replaces all settings of topics and brokers.
    AlterConfigs = 33 "ALTER_CONFIGS",
    /// Moves replicas to other log directories of their broker.
    AlterReplicaLogDirs = 34 "ALTER_REPLICA_LOG_DIRS",
    /// Returns the sizes of a broker's logs.
    DescribeLogDirs = 35 "DESCRIBE_LOG_DIRS",
    /// Adds partitions to topics.
    CreatePartitions = 37 "CREATE_PARTITIONS",
    /// Deletes groups.
    DeleteGroups = 42 "DELETE_GROUPS",
    /// Starts leader elections.
    ElectLeaders = 43 "ELECT_LEADERS",
    /// Changes single settings.
    IncrementalAlterConfigs = 44 "INCREMENTAL_ALTER_CONFIGS",
    /// Moves replicas to other brokers.
    AlterPartitionReassignments = 45 "ALTER_PARTITION_REASSIGNMENTS",
    /// Lists the moves that have not ended.
    ListPartitionReassignments = 46 "LIST_PARTITION_REASSIGNMENTS",
    /// Deletes committed offsets of a group.
    OffsetDelete = 47 "OFFSET_DELETE",
    /// Lists quotas.
    DescribeClientQuotas = 48 "DESCRIBE_CLIENT_QUOTAS",
    /// Sets and removes quotas.
    AlterClientQuotas = 49 "ALTER_CLIENT_QUOTAS",
    /// Asks for a vote in the metadata quorum.
    Vote = 52 "VOTE",
    /// Announces a new quorum leader to a voter.
    BeginQuorumEpoch = 53 "BEGIN_QUORUM_EPOCH",
    /// Announces that the quorum leader resigns.
    EndQuorumEpoch = 54 "END_QUORUM_EPOCH",
    /// Describes the metadata quorum.
    DescribeQuorum = 55 "DESCRIBE_QUORUM",
    /// Proposes a new ISR to the controller.
    AlterPartition = 56 "ALTER_PARTITION",
    /// Changes the levels of features.
    UpdateFeatures = 57 "UPDATE_FEATURES",
    /// Reads a metadata snapshot.
    FetchSnapshot = 59 "FETCH_SNAPSHOT",
    /// Describes the producers that partitions know.
    DescribeProducers = 61 "DESCRIBE_PRODUCERS",
    /// Registers a broker that starts.
    BrokerRegistration = 62 "BROKER_REGISTRATION",
    /// Keeps a broker's session alive.
    BrokerHeartbeat = 63 "BROKER_HEARTBEAT",
    /// Removes the registration of a broker.
    UnregisterBroker = 64 "UNREGISTER_BROKER",
    /// Describes transactional ids.
    DescribeTransactions = 65 "DESCRIBE_TRANSACTIONS",
    /// Lists the transactional ids that a broker coordinates.
    ListTransactions = 66 "LIST_TRANSACTIONS",
    /// Gets a block of producer ids for a broker.
    AllocateProducerIds = 67 "ALLOCATE_PRODUCER_IDS",
    /// Keeps a member of a KIP-848 group alive, and returns its assignment.
    ConsumerGroupHeartbeat = 68 "CONSUMER_GROUP_HEARTBEAT",
    /// Describes KIP-848 groups.
    ConsumerGroupDescribe = 69 "CONSUMER_GROUP_DESCRIBE",
    /// Tells which levels of features a controller supports.
    ControllerRegistration = 70 "CONTROLLER_REGISTRATION",
    /// Tells which log directories have a broker's replicas.
    AssignReplicasToDirs = 73 "ASSIGN_REPLICAS_TO_DIRS",
    /// Lists what has settings.
    ListConfigResources = 74 "LIST_CONFIG_RESOURCES",
    /// Describes topics and their partitions.
    DescribeTopicPartitions = 75 "DESCRIBE_TOPIC_PARTITIONS",
    /// Joins a share group, and keeps the member alive.
    ShareGroupHeartbeat = 76 "SHARE_GROUP_HEARTBEAT",
    /// Describes share groups.
    ShareGroupDescribe = 77 "SHARE_GROUP_DESCRIBE",
    /// Acquires records for a member of a share group.
    ShareFetch = 78 "SHARE_FETCH",
    /// Accepts, releases or rejects acquired records, or renews their locks.
    ShareAcknowledge = 79 "SHARE_ACKNOWLEDGE",
    /// Adds a voter to the metadata quorum.
    AddRaftVoter = 80 "ADD_RAFT_VOTER",
    /// Removes a voter from the metadata quorum.
    RemoveRaftVoter = 81 "REMOVE_RAFT_VOTER",
    /// Gives a share group its first state in partitions.
    InitializeShareGroupState = 83 "INITIALIZE_SHARE_GROUP_STATE",
    /// Reads that state for a leader.
    ReadShareGroupState = 84 "READ_SHARE_GROUP_STATE",
    /// Adds acknowledgements to it.
    WriteShareGroupState = 85 "WRITE_SHARE_GROUP_STATE",
    /// Deletes it.
    DeleteShareGroupState = 86 "DELETE_SHARE_GROUP_STATE",
    /// Reads its start offsets.
    ReadShareGroupStateSummary = 87 "READ_SHARE_GROUP_STATE_SUMMARY",
    /// Returns the start offsets and the lag of share groups.
    DescribeShareGroupOffsets = 90 "DESCRIBE_SHARE_GROUP_OFFSETS",
    /// Sets the start offsets of a share group.
    AlterShareGroupOffsets = 91 "ALTER_SHARE_GROUP_OFFSETS",
    /// Deletes the state of topics in a share group.
    DeleteShareGroupOffsets = 92 "DELETE_SHARE_GROUP_OFFSETS",
    /// All messages between a client of ZooKeeper and its server. The key is Trial's own.
    ZooKeeper = 1000 "ZOOKEEPER",
    /// All messages between ZooKeeper's servers. The key is Trial's own.
    Zab = 1001 "ZAB",
    /// Lists ACLs.
    DescribeAcls = 29 "DESCRIBE_ACLS",
    /// Adds ACLs.
    CreateAcls = 30 "CREATE_ACLS",
    /// Removes ACLs.
    DeleteAcls = 31 "DELETE_ACLS",
    /// Lists the users of SCRAM.
    DescribeUserScramCredentials = 50 "DESCRIBE_USER_SCRAM_CREDENTIALS",
    /// Sets and removes the passwords of SCRAM.
    AlterUserScramCredentials = 51 "ALTER_USER_SCRAM_CREDENTIALS",
    /// The steps of TLS and SASL on a simulated connection. The key is Trial's own.
    Authenticate = 1002 "AUTHENTICATE",
}
