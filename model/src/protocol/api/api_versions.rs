//! ApiVersions, key 18: returns the levels of the cluster's features. KIP-35, KIP-584.

use super::{ApiVersions, Exchange, needs};
use crate::{
    config::Release,
    protocol::{ErrorCode, Unhashed, features::FeatureLevels, transactions::TransactionVersion},
    units::Offset,
};

/// Asks a node for its APIs and for the levels of the cluster's features. Clients send it first on each connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct ApiVersionsRequest;

/// The response to ApiVersions. The APIs are not part of it: they follow from the node's version of Kafka.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ApiVersionsResponse {
    /// The offset of the last metadata record that the node has applied: `finalizedFeaturesEpoch`. A client believes the
    /// response with the greatest one. `None` if the node has no metadata yet.
    pub epoch: Option<Offset>,
    /// The level of `transaction.version`.
    pub transaction_version: TransactionVersion,
    /// The levels of the other features. That of `transaction.version` has no meaning here.
    pub levels: Unhashed<FeatureLevels>,
    /// The node's version of Kafka.
    pub release: Unhashed<Release>,
}

impl Exchange for ApiVersions {
    type Request = ApiVersionsRequest;
    type Response = ApiVersionsResponse;

    /// This response has no error: it tells nothing. Kafka's format has a field for it, which `host/wire` fills.
    fn refused(_: &ApiVersionsRequest, _: ErrorCode) -> ApiVersionsResponse {
        ApiVersionsResponse {
            epoch: None,
            transaction_version: TransactionVersion::V0,
            levels: Unhashed::default(),
            release: Unhashed::default(),
        }
    }
}

needs! { ApiVersions: nothing }
