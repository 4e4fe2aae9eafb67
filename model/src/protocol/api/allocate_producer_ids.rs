//! AllocateProducerIds, key 67: gets a block of producer ids for a broker. KIP-730.

use core::hash::Hash;

use super::{AllocateProducerIds, Exchange, Party, Route, needs};
use crate::{
    protocol::ErrorCode,
    units::{BrokerEpoch, NodeId, ProducerId},
};

/// Asks for a block of producer ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct AllocateProducerIdsRequest {
    /// The broker that asks.
    pub broker: NodeId,
    /// Its broker epoch.
    pub broker_epoch: BrokerEpoch,
}

/// The response to AllocateProducerIds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct AllocateProducerIdsResponse {
    /// The block, or the error. No other broker gets the same ids.
    pub result: Result<ProducerIdBlock, ErrorCode>,
}

/// The ids from `first` up to, but not including, `first + len`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub struct ProducerIdBlock {
    /// The first id.
    pub first: ProducerId,
    /// The number of ids.
    pub len: u32,
}

impl Exchange for AllocateProducerIds {
    type Request = AllocateProducerIdsRequest;
    type Response = AllocateProducerIdsResponse;

    const ROUTES: &'static [Route] = &[(Party::Brokers, Party::Controllers)];

    fn refused(_: &AllocateProducerIdsRequest, error: ErrorCode) -> AllocateProducerIdsResponse {
        AllocateProducerIdsResponse { result: Err(error) }
    }

    fn refuse(response: &mut AllocateProducerIdsResponse, error: ErrorCode) {
        response.result = Err(error);
    }
}

needs! { AllocateProducerIds: ClusterAction on the cluster }
