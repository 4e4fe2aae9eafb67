//! ListConfigResources, key 74: what has settings. KIP-1142.

use alloc::vec::Vec;

use super::{Exchange, ListConfigResources, needs};
use crate::protocol::{ErrorCode, configs::ConfigOwner};

/// Asks a broker what has settings. The frame's types are applied to the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ListConfigResourcesRequest;

/// What has settings, according to the broker's metadata.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ListConfigResourcesResponse {
    /// The groups with settings of their own, the brokers that are not fenced, and all topics.
    pub resources: Result<Vec<ConfigOwner>, ErrorCode>,
}

impl Exchange for ListConfigResources {
    type Request = ListConfigResourcesRequest;
    type Response = ListConfigResourcesResponse;

    fn refused(_: &ListConfigResourcesRequest, error: ErrorCode) -> ListConfigResourcesResponse {
        ListConfigResourcesResponse { resources: Err(error) }
    }
}

needs! { ListConfigResources: DescribeConfigs on the cluster }
