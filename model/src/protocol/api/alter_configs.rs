//! AlterConfigs, key 33: replaces all settings of topics and brokers.

use alloc::{string::String, vec::Vec};

use super::{AlterConfigs, Exchange, Party, Route, needs};
use crate::protocol::{
    ErrorCode,
    configs::{AlterConfigsResponse, ConfigOwner},
};

/// Replaces all settings of the resources. Settings that are not mentioned return to their defaults.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AlterConfigsRequest {
    /// The resources with their new settings.
    pub resources: Vec<(ConfigOwner, Vec<(String, String)>)>,
    /// Whether the controller only checks the request, and changes nothing.
    pub validate_only: bool,
}

impl Exchange for AlterConfigs {
    type Request = AlterConfigsRequest;
    type Response = AlterConfigsResponse;

    const ROUTES: &'static [Route] =
        &[(Party::Clients, Party::Brokers), (Party::Brokers, Party::Controllers)];

    fn refused(request: &AlterConfigsRequest, error: ErrorCode) -> AlterConfigsResponse {
        let resources = request.resources.iter().map(|(owner, _)| (owner.clone(), Err(error)));
        AlterConfigsResponse { resources: resources.collect() }
    }

    fn refuse(response: &mut AlterConfigsResponse, error: ErrorCode) {
        response.resources.iter_mut().for_each(|(_, result)| *result = Err(error));
    }

    fn has(response: &AlterConfigsResponse, error: ErrorCode) -> bool {
        response.resources.iter().any(|(_, result)| *result == Err(error))
    }
}

needs! {
    AlterConfigs(request, rights)
    each (it, _) in resources => resources: rights.owner(AlterConfigs, it);
}
