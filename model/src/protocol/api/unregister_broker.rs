//! UnregisterBroker, key 64: removes the registration of a broker that is gone for good. KIP-631.

use alloc::{format, string::String};

use super::{Exchange, Party, Route, UnregisterBroker, needs};
use crate::{
    protocol::{ErrorCode, admin::AdminCall},
    units::NodeId,
};

/// Removes a broker's registration. Its replicas stay assigned to it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct UnregisterBrokerRequest {
    /// The broker.
    pub broker: NodeId,
}

/// The result.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct UnregisterBrokerResponse {
    /// `BrokerIdNotRegistered` if there is no such broker.
    pub error: Option<ErrorCode>,
}

impl Exchange for UnregisterBroker {
    type Request = UnregisterBrokerRequest;
    type Response = UnregisterBrokerResponse;

    const ROUTES: &'static [Route] =
        &[(Party::Clients, Party::Brokers), (Party::Brokers, Party::Controllers)];

    fn refused(_: &Self::Request, error: ErrorCode) -> Self::Response {
        Self::Response { error: Some(error) }
    }

    fn refuse(response: &mut Self::Response, error: ErrorCode) {
        response.error = Some(error);
    }

    fn has(response: &Self::Response, error: ErrorCode) -> bool {
        response.error == Some(error)
    }
}

needs! { UnregisterBroker: Alter on the cluster }

impl AdminCall for UnregisterBroker {
    fn in_words(request: &UnregisterBrokerRequest) -> String {
        format!("unregister {}", request.broker)
    }

    fn result(response: &UnregisterBrokerResponse) -> Result<(), ErrorCode> {
        response.error.map_or(Ok(()), Err)
    }
}
