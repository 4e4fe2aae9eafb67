//! ControlledShutdown, key 7, up to Kafka 3.9: a broker asks the controller to move its leaderships away.

use serde::{Deserialize, Serialize};

use super::{ControlledShutdown, Exchange, Party, Route, needs};
use crate::{
    protocol::ErrorCode,
    units::{BrokerEpoch, NodeId},
};

/// The broker that shuts down.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ControlledShutdownRequest {
    /// The broker.
    pub broker: NodeId,
    /// Its broker epoch.
    pub broker_epoch: BrokerEpoch,
}

/// The controller's response.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ControlledShutdownResponse {
    /// How many partitions with other replicas the broker still leads, or the error.
    pub remaining: Result<u32, ErrorCode>,
}

impl Exchange for ControlledShutdown {
    type Request = ControlledShutdownRequest;
    type Response = ControlledShutdownResponse;

    const ROUTES: &'static [Route] = &[(Party::Brokers, Party::Brokers)];
    const IS_OF_ZOOKEEPER: bool = true;

    fn refused(_: &ControlledShutdownRequest, error: ErrorCode) -> ControlledShutdownResponse {
        ControlledShutdownResponse { remaining: Err(error) }
    }

    fn refuse(response: &mut ControlledShutdownResponse, error: ErrorCode) {
        response.remaining = Err(error);
    }
}

needs! { ControlledShutdown: ClusterAction on the cluster }
