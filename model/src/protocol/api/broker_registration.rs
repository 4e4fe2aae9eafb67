//! BrokerRegistration, key 62: a broker starts. KIP-631, KIP-903, KIP-966 (detects unclean shutdowns).

use alloc::sync::Arc;
use core::hash::{Hash, Hasher};

use super::{BrokerRegistration, Exchange, Party, Route, needs};
use crate::{
    config::Release,
    disk::DiskSet,
    protocol::{ErrorCode, Rare},
    units::{BrokerEpoch, Incarnation, NodeId},
};

/// A broker process registers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerRegistrationRequest {
    /// The broker.
    pub broker: NodeId,
    /// The process: a new id at each start.
    pub incarnation: Incarnation,
    /// The broker epoch before a clean shutdown; `None` after a crash (KIP-966).
    pub previous_broker_epoch: Option<BrokerEpoch>,
    /// Its `broker.rack`.
    pub rack: Option<Arc<str>>,
    /// Its version of Kafka, which stands for the levels of features that it supports.
    pub release: Rare<Release>,
    /// Its log directories that work, if it has several (KIP-858).
    pub log_dirs: Rare<DiskSet>,
}

/// Without a rack, only the other fields are hashed: a run without racks keeps its digest.
impl Hash for BrokerRegistrationRequest {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let BrokerRegistrationRequest { broker, incarnation, previous_broker_epoch, rack, release, log_dirs } =
            self;
        (broker, incarnation, previous_broker_epoch, release, log_dirs).hash(state);
        if let Some(rack) = rack {
            rack.hash(state);
        }
    }
}

/// The controller's response.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct BrokerRegistrationResponse {
    /// The new broker epoch.
    pub result: Result<BrokerEpoch, ErrorCode>,
}

impl Exchange for BrokerRegistration {
    type Request = BrokerRegistrationRequest;
    type Response = BrokerRegistrationResponse;

    const ROUTES: &'static [Route] = &[(Party::Brokers, Party::Controllers)];

    fn refused(_: &BrokerRegistrationRequest, error: ErrorCode) -> BrokerRegistrationResponse {
        BrokerRegistrationResponse { result: Err(error) }
    }

    fn refuse(response: &mut BrokerRegistrationResponse, error: ErrorCode) {
        response.result = Err(error);
    }
}

needs! { BrokerRegistration: ClusterAction on the cluster }
