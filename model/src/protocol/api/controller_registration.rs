//! ControllerRegistration, key 70: a controller tells which levels of features it supports. KIP-919.

use super::{ControllerRegistration, Exchange, Party, Route, needs};
use crate::{config::Release, protocol::ErrorCode, units::NodeId};

/// A controller registers with the active one.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ControllerRegistrationRequest {
    /// The controller.
    pub controller: NodeId,
    /// Its version of Kafka.
    pub release: Release,
}

/// The result.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ControllerRegistrationResponse {
    /// The error, if the controller that was asked is not active.
    pub error: Option<ErrorCode>,
}

impl Exchange for ControllerRegistration {
    type Request = ControllerRegistrationRequest;
    type Response = ControllerRegistrationResponse;

    const ROUTES: &'static [Route] = &[(Party::Controllers, Party::Controllers)];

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

needs! { ControllerRegistration: ClusterAction on the cluster }
