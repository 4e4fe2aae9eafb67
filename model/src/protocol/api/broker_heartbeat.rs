//! BrokerHeartbeat, key 63: a broker keeps its session alive, and asks to be unfenced or to shut down.
//! KIP-631.

use super::{BrokerHeartbeat, Exchange, Party, Route, needs};
use crate::{
    disk::DiskSet,
    protocol::{ErrorCode, Rare},
    units::{BrokerEpoch, NodeId, Offset},
};

/// A heartbeat.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct BrokerHeartbeatRequest {
    /// The broker.
    pub broker: NodeId,
    /// Its broker epoch.
    pub broker_epoch: BrokerEpoch,
    /// One past the last metadata record that the broker has applied.
    pub metadata_end: Offset,
    /// Whether the broker asks to be fenced.
    pub want_fence: bool,
    /// Whether the broker asks to shut down. The controller first moves its leaderships away.
    pub want_shutdown: bool,
    /// Its log directories that have failed (KIP-858).
    pub offline_log_dirs: Rare<DiskSet>,
}

/// The controller's response.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct BrokerHeartbeatResponse {
    /// The broker's state, or the error.
    pub result: Result<BrokerStanding, ErrorCode>,
}

/// The state of a broker according to the controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct BrokerStanding {
    /// Whether the broker has applied enough metadata to be unfenced.
    pub caught_up: bool,
    /// Whether the broker is fenced.
    pub fenced: bool,
    /// Whether the broker may shut down now.
    pub may_shut_down: bool,
}

impl Exchange for BrokerHeartbeat {
    type Request = BrokerHeartbeatRequest;
    type Response = BrokerHeartbeatResponse;

    const ROUTES: &'static [Route] = &[(Party::Brokers, Party::Controllers)];

    fn refused(_: &BrokerHeartbeatRequest, error: ErrorCode) -> BrokerHeartbeatResponse {
        BrokerHeartbeatResponse { result: Err(error) }
    }

    fn refuse(response: &mut BrokerHeartbeatResponse, error: ErrorCode) {
        response.result = Err(error);
    }
}

needs! { BrokerHeartbeat: ClusterAction on the cluster }
