//! DescribeQuorum, key 55: describes the metadata quorum. KIP-595, KIP-836 (the replicas' fetches).

use alloc::vec::Vec;

use super::{DescribeQuorum, Exchange, Party, Route, needs};
use crate::{
    flat::FlatMap,
    protocol::{ErrorCode, Unhashed},
    time::Timestamp,
    units::{DirectoryId, LeaderEpoch, NodeId, NodeSet, Offset},
};

/// Asks for the state of the quorum.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeQuorumRequest {}

/// The state of the quorum, according to its leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeQuorumResponse {
    /// `NotLeaderOrFollower` if the node is not the leader.
    pub error: Option<ErrorCode>,
    /// The quorum epoch.
    pub epoch: LeaderEpoch,
    /// The leader.
    pub leader: Option<NodeId>,
    /// The leader's high watermark.
    pub high_watermark: Offset,
    /// Each voter with its log end offset, as far as the leader knows it.
    pub voters: Vec<(NodeId, Offset)>,
    /// The observers that have fetched recently.
    pub observers: NodeSet,
    /// How far these voters and observers have fetched, and when, as far as the leader knows.
    pub fetches: Unhashed<FlatMap<NodeId, ReplicaFetches>>,
    /// The disks of the voters, in a quorum that can change (KIP-853).
    pub voter_directories: Unhashed<FlatMap<NodeId, DirectoryId>>,
    /// The disks of the controllers among the observers. A controller with a new disk is a voter and an observer.
    pub observer_directories: Unhashed<FlatMap<NodeId, DirectoryId>>,
}

/// What the quorum leader knows of a replica from its fetches (KIP-836).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaFetches {
    /// The end of its log.
    pub end: Offset,
    /// When it last fetched.
    pub last: Timestamp,
    /// When it last had all records that the leader had then.
    pub caught_up: Option<Timestamp>,
}

impl Exchange for DescribeQuorum {
    type Request = DescribeQuorumRequest;
    type Response = DescribeQuorumResponse;

    const ROUTES: &'static [Route] =
        &[(Party::Clients, Party::Brokers), (Party::Brokers, Party::Controllers)];

    fn refused(_: &DescribeQuorumRequest, error: ErrorCode) -> DescribeQuorumResponse {
        DescribeQuorumResponse {
            error: Some(error),
            epoch: LeaderEpoch(0),
            leader: None,
            high_watermark: Offset::ZERO,
            voters: Vec::new(),
            observers: NodeSet::new(),
            fetches: Unhashed::default(),
            voter_directories: Unhashed::default(),
            observer_directories: Unhashed::default(),
        }
    }

    fn has(response: &DescribeQuorumResponse, error: ErrorCode) -> bool {
        response.error == Some(error)
    }
}

needs! { DescribeQuorum: Describe on the cluster }
