//! Kafka's APIs: one file each, and the list of them all.
//!
//! To add an API, write its file, declare it, and add it to the list below. "Adding an API" in `docs/internals/extending.md` has all
//! steps. `elect_leaders.rs` is an example of an API that nodes answer, `describe_delegation_token.rs` of one that they never see.

mod produce;
mod fetch;
mod list_offsets;
mod metadata;
mod offset_commit;
mod offset_fetch;
mod find_coordinator;
mod join_group;
mod heartbeat;
mod leave_group;
mod sync_group;
mod describe_groups;
mod list_groups;
mod sasl_handshake;
pub(crate) mod api_versions;
mod create_topics;
mod delete_topics;
mod delete_records;
mod init_producer_id;
mod offset_for_leader_epoch;
mod add_partitions_to_txn;
mod add_offsets_to_txn;
mod end_txn;
mod write_txn_markers;
mod txn_offset_commit;
mod describe_acls;
mod create_acls;
mod delete_acls;
mod describe_configs;
mod alter_configs;
mod alter_replica_log_dirs;
mod describe_log_dirs;
mod sasl_authenticate;
mod create_partitions;
mod describe_delegation_token;
mod delete_groups;
mod elect_leaders;
mod incremental_alter_configs;
mod alter_partition_reassignments;
mod list_partition_reassignments;
mod offset_delete;
mod describe_client_quotas;
mod alter_client_quotas;
mod describe_user_scram_credentials;
mod alter_user_scram_credentials;
mod vote;
mod begin_quorum_epoch;
mod end_quorum_epoch;
mod describe_quorum;
mod alter_partition;
mod update_features;
mod fetch_snapshot;
pub(crate) mod describe_cluster;
mod describe_producers;
mod broker_registration;
mod broker_heartbeat;
mod unregister_broker;
mod describe_transactions;
mod list_transactions;
mod allocate_producer_ids;
mod consumer_group_heartbeat;
mod consumer_group_describe;
mod controller_registration;
mod assign_replicas_to_dirs;
mod list_config_resources;
mod describe_topic_partitions;
mod add_raft_voter;
mod remove_raft_voter;
mod share_group_heartbeat;
mod share_group_describe;
mod share_fetch;
mod share_acknowledge;
mod share_group_state;
mod describe_share_group_offsets;
mod alter_share_group_offsets;
mod delete_share_group_offsets;

use std::{convert::Infallible, ops::RangeInclusive};

use trial_model::protocol::{ErrorCode, Exchange, PartitionRef, Request, Response, Variant, api};

use crate::{
    book::ClusterBook,
    call::Call,
    entry::Entry,
    frame::{FrameError, Message},
    refusal::{self, InjectedError, NamedParts, Refused, Refusing, RequestParts},
    session::FetchSession,
    versions::Listener,
};

/// All APIs, in the order of their keys.
pub(crate) const APIS: &[Entry] = &[
    Entry::of::<api::Produce>(),
    Entry::of::<api::Fetch>(),
    Entry::of::<api::ListOffsets>(),
    Entry::of::<api::Metadata>(),
    Entry::of::<api::OffsetCommit>(),
    Entry::of::<api::OffsetFetch>(),
    Entry::of::<api::FindCoordinator>(),
    Entry::of::<api::JoinGroup>(),
    Entry::of::<api::Heartbeat>(),
    Entry::of::<api::LeaveGroup>(),
    Entry::of::<api::SyncGroup>(),
    Entry::of::<api::DescribeGroups>(),
    Entry::of::<api::ListGroups>(),
    Entry::of::<sasl_handshake::SaslHandshake>(),
    Entry::of::<api::ApiVersions>(),
    Entry::of::<api::CreateTopics>(),
    Entry::of::<api::DeleteTopics>(),
    Entry::of::<api::DeleteRecords>(),
    Entry::of::<api::InitProducerId>(),
    Entry::of::<api::OffsetForLeaderEpoch>(),
    Entry::of::<api::AddPartitionsToTxn>(),
    Entry::of::<api::AddOffsetsToTxn>(),
    Entry::of::<api::EndTxn>(),
    Entry::of::<api::WriteTxnMarkers>(),
    Entry::of::<api::TxnOffsetCommit>(),
    Entry::of::<api::DescribeAcls>(),
    Entry::of::<api::CreateAcls>(),
    Entry::of::<api::DeleteAcls>(),
    Entry::of::<api::DescribeConfigs>(),
    Entry::of::<api::AlterConfigs>(),
    Entry::of::<api::AlterReplicaLogDirs>(),
    Entry::of::<api::DescribeLogDirs>(),
    Entry::of::<sasl_authenticate::SaslAuthenticate>(),
    Entry::of::<api::CreatePartitions>(),
    Entry::of::<describe_delegation_token::DescribeDelegationToken>(),
    Entry::of::<api::DeleteGroups>(),
    Entry::of::<api::ElectLeaders>(),
    Entry::of::<api::IncrementalAlterConfigs>(),
    Entry::of::<api::AlterPartitionReassignments>(),
    Entry::of::<api::ListPartitionReassignments>(),
    Entry::of::<api::OffsetDelete>(),
    Entry::of::<api::DescribeClientQuotas>(),
    Entry::of::<api::AlterClientQuotas>(),
    Entry::of::<api::DescribeUserScramCredentials>(),
    Entry::of::<api::AlterUserScramCredentials>(),
    Entry::of::<api::Vote>(),
    Entry::of::<api::BeginQuorumEpoch>(),
    Entry::of::<api::EndQuorumEpoch>(),
    Entry::of::<api::DescribeQuorum>(),
    Entry::of::<api::AlterPartition>(),
    Entry::of::<api::UpdateFeatures>(),
    Entry::of::<api::FetchSnapshot>(),
    Entry::of::<describe_cluster::DescribeCluster>(),
    Entry::of::<api::DescribeProducers>(),
    Entry::of::<api::BrokerRegistration>(),
    Entry::of::<api::BrokerHeartbeat>(),
    Entry::of::<api::UnregisterBroker>(),
    Entry::of::<api::DescribeTransactions>(),
    Entry::of::<api::ListTransactions>(),
    Entry::of::<api::AllocateProducerIds>(),
    Entry::of::<api::ConsumerGroupHeartbeat>(),
    Entry::of::<api::ConsumerGroupDescribe>(),
    Entry::of::<api::ControllerRegistration>(),
    Entry::of::<api::AssignReplicasToDirs>(),
    Entry::of::<api::ListConfigResources>(),
    Entry::of::<api::DescribeTopicPartitions>(),
    Entry::of::<api::ShareGroupHeartbeat>(),
    Entry::of::<api::ShareGroupDescribe>(),
    Entry::of::<api::ShareFetch>(),
    Entry::of::<api::ShareAcknowledge>(),
    Entry::of::<api::AddRaftVoter>(),
    Entry::of::<api::RemoveRaftVoter>(),
    Entry::of::<api::InitializeShareGroupState>(),
    Entry::of::<api::ReadShareGroupState>(),
    Entry::of::<api::WriteShareGroupState>(),
    Entry::of::<api::DeleteShareGroupState>(),
    Entry::of::<api::ReadShareGroupStateSummary>(),
    Entry::of::<api::DescribeShareGroupOffsets>(),
    Entry::of::<api::AlterShareGroupOffsets>(),
    Entry::of::<api::DeleteShareGroupOffsets>(),
];

/// Every version since `first`.
pub(crate) const fn since(first: i16) -> RangeInclusive<i16> {
    first..=i16::MAX
}

/// An API on the wire: its versions, how its messages are read and written, and how parts of it are refused.
///
/// Implemented for the model's types in [`api`]. An API that the model does not have has a type in its own file.
pub(crate) trait Codec {
    /// What the node is asked, and what it answers.
    type Node: Variant;
    /// The generated request.
    type RequestData: Message;
    /// The generated response.
    type ResponseData: Message;

    /// The API key.
    const KEY: i16;
    /// The versions that brokers accept. `None` if they do not support the API.
    const BROKERS: Option<RangeInclusive<i16>> = None;
    /// The versions that controllers accept.
    const CONTROLLERS: Option<RangeInclusive<i16>> = None;
    /// The first version that ApiVersions reports, if that is not the first one that is accepted.
    const REPORTED_SINCE: Option<i16> = None;
    /// What a request can name, for [`RequestParts`].
    const NAMES: NamedParts = NamedParts::NOTHING;
    /// Whether the response depends on the whole request. [`Call::administrative`] then has it.
    const NEEDS_REQUEST: bool = false;

    // The side that is asked.

    /// The request for the node, or what the listener does instead.
    fn read_request(
        data: Self::RequestData,
        call: &mut Call,
        caller: Caller<'_>,
    ) -> Result<RequestOf<Self>, Instead<Self::ResponseData>>;

    /// The response to the client. Left out if no request reaches the node.
    fn write_response(_: &ResponseOf<Self>, _: &Call, _: &ClusterBook) -> Self::ResponseData {
        Self::ResponseData::default()
    }

    /// What else changes in a response that has a throttle time.
    fn throttle(_: &mut Self::ResponseData, _: &Call) {}

    // The side that asks. Left out if no node sends such requests.

    /// The request of a node. `call` is for the response.
    fn write_request(_: &RequestOf<Self>, _: &mut Call, _: &ClusterBook) -> Self::RequestData {
        Self::RequestData::default()
    }

    /// The response as the node gets it.
    fn read_response(_: Self::ResponseData, _: &mut Call) -> Result<ResponseOf<Self>, FrameError> {
        Err(FrameError::Unspeakable)
    }

    /// The versions that can carry a request and its response without losing anything. Older versions lack fields, so a
    /// message would arrive with another meaning.
    fn carrying(_: &RequestOf<Self>) -> RangeInclusive<i16> {
        since(0)
    }

    /// The client id in the header, if it is not the name of the node.
    fn client_id(_: &RequestOf<Self>) -> Option<&str> {
        None
    }

    /// Fetch: puts the next id and epoch of the session into a request.
    fn continue_session(_: &mut Self::RequestData, _: &RequestOf<Self>, _: &mut FetchSession) {}

    /// Fetch: takes the session's id from a response.
    fn take_session(_: &Self::ResponseData, _: &mut FetchSession) {}

    /// The partitions of a request, if the API has no field for topic ids. Ids are replaced by names.
    fn partitions_with_names(_: &mut RequestOf<Self>) -> Vec<&mut PartitionRef> {
        Vec::new()
    }

    /// The same for the response. Names are replaced by the ids that the request had.
    fn answered_partitions_with_names(_: &mut ResponseOf<Self>) -> Vec<&mut PartitionRef> {
        Vec::new()
    }

    // Errors that a test has chosen: see `refusal.rs`. Left out if only nodes send such requests.

    /// Divides a request into the chosen parts and the others, if there are any. `None` if it has no chosen part.
    fn divide(request: &RequestOf<Self>, _: &RequestParts) -> Option<Divided<RequestOf<Self>>> {
        Some((request.clone(), None))
    }

    /// Answers the chosen parts of a request with [`refusal::PLACEHOLDER`]. `None` if it has no chosen part.
    fn refuse(
        request: &RequestOf<Self>,
        refusing: &Refusing<'_>,
    ) -> Option<Refused<RequestOf<Self>, ResponseOf<Self>>> {
        let (refused, rest) = Self::divide(request, refusing.chosen)?;
        let response = Self::Node::refused(&refused, refusal::PLACEHOLDER);
        Some(Refused { response, rest, everywhere: false })
    }

    /// Puts the answers to refused parts into the response of the node.
    fn join(answer: &mut ResponseOf<Self>, refused: ResponseOf<Self>, _: &RequestParts) {
        *answer = refused;
    }

    /// Shows `error` each error code of a response, with the message beside it.
    fn inject(_: &mut Self::ResponseData, _: &InjectedError) {}

    /// Requests that a node sends, and their responses. The tests write and read them in every version. In the first
    /// ones, every field is set that the newest version has. If a version [carries](Codec::carrying) none of them, it
    /// gets the last one.
    #[cfg(test)]
    fn samples() -> Vec<(RequestOf<Self>, ResponseOf<Self>)> {
        Vec::new()
    }
}

/// The model's request of an API.
pub(crate) type RequestOf<C> = <<C as Codec>::Node as Exchange>::Request;
/// The model's response of an API.
pub(crate) type ResponseOf<C> = <<C as Codec>::Node as Exchange>::Response;
/// A part of a request, and the rest.
pub(crate) type Divided<Request> = (Request, Option<Request>);

/// Who sent a request, and what the listener knows beside it.
pub(crate) struct Caller<'a> {
    /// The listener that got the request.
    pub(crate) listener: Listener,
    /// The client id in the frame's header.
    pub(crate) client: Option<&'a str>,
    /// The fetch session of the connection.
    pub(crate) session: &'a mut FetchSession,
    pub(crate) book: &'a ClusterBook,
}

/// What a listener does instead of asking its node.
#[derive(Debug)]
pub(crate) enum Instead<Answer> {
    /// It answers at once.
    Answer(Answer),
    /// It closes the connection.
    Close(FrameError),
}

impl<Answer> From<FrameError> for Instead<Answer> {
    fn from(error: FrameError) -> Instead<Answer> {
        Instead::Close(error)
    }
}

/// Stands for the node in APIs whose requests never reach one.
pub(crate) enum Nothing {}

impl Exchange for Nothing {
    type Request = Infallible;
    type Response = Infallible;

    fn refused(request: &Infallible, _: ErrorCode) -> Infallible {
        *request
    }
}

impl Variant for Nothing {
    fn request(request: Infallible) -> Request {
        match request {}
    }
    fn response(response: Infallible) -> Response {
        match response {}
    }
    fn of_request(_: &Request) -> Option<&Infallible> {
        None
    }
    fn of_response(_: &Response) -> Option<&Infallible> {
        None
    }
    fn into_response(_: Response) -> Option<Infallible> {
        None
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::ApiKey;

    use super::*;

    #[test]
    fn the_list_has_every_api_of_the_model_once_and_in_order() {
        assert!(APIS.is_sorted_by(|one, next| one.key < next.key), "the list is in the order of the keys");
        for api in ApiKey::ALL.iter().filter(|api| api.has_frames()) {
            assert!(APIS.iter().any(|entry| entry.key == api.code()), "{} is missing", api.name());
        }
    }
}
