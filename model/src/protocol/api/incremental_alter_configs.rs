//! IncrementalAlterConfigs, key 44: changes single settings. KIP-339.

use alloc::{format, string::String, vec::Vec};

use super::{AlterConfigs, Exchange, IncrementalAlterConfigs, Party, Route, needs};
use crate::protocol::{
    ErrorCode,
    admin::{AdminCall, AnsweredBy, first_error},
    configs::{AlterConfigsResponse, ConfigOwner},
};

/// A change of one setting (Kafka: `AlterConfigOp`).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ConfigChange {
    /// Sets this value.
    Set(String),
    /// Returns to the default.
    Delete,
    /// Adds these words to a list.
    Append(String),
    /// Removes these words from a list.
    Subtract(String),
}

/// Changes single settings (KIP-339).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct IncrementalAlterConfigsRequest {
    /// The resources with the changes to their settings.
    pub resources: Vec<(ConfigOwner, Vec<(String, ConfigChange)>)>,
    /// Whether the controller only checks the request, and changes nothing.
    pub validate_only: bool,
}

impl Exchange for IncrementalAlterConfigs {
    type Request = IncrementalAlterConfigsRequest;
    type Response = AlterConfigsResponse;

    const ROUTES: &'static [Route] =
        &[(Party::Clients, Party::Brokers), (Party::Brokers, Party::Controllers)];

    fn refused(request: &IncrementalAlterConfigsRequest, error: ErrorCode) -> AlterConfigsResponse {
        let resources = request.resources.iter().map(|(owner, _)| (owner.clone(), Err(error)));
        AlterConfigsResponse { resources: resources.collect() }
    }

    fn refuse(response: &mut AlterConfigsResponse, error: ErrorCode) {
        AlterConfigs::refuse(response, error);
    }

    fn has(response: &AlterConfigsResponse, error: ErrorCode) -> bool {
        AlterConfigs::has(response, error)
    }
}

needs! {
    IncrementalAlterConfigs(request, rights)
    each (it, _) in resources => resources: rights.owner(AlterConfigs, it);
}

impl AdminCall for IncrementalAlterConfigs {
    fn in_words(request: &IncrementalAlterConfigsRequest) -> String {
        let change = |(key, change): &(String, ConfigChange)| match change {
            ConfigChange::Set(value) => format!("{key}={value}"),
            ConfigChange::Delete => format!("{key} removed"),
            ConfigChange::Append(words) => format!("{key} with {words}"),
            ConfigChange::Subtract(words) => format!("{key} without {words}"),
        };
        let resource = |(owner, changes): &(ConfigOwner, Vec<_>)| {
            let changes: Vec<String> = changes.iter().map(change).collect();
            format!("alter {owner}: {}", changes.join(", "))
        };
        request.resources.iter().map(resource).collect::<Vec<_>>().join("; ")
    }

    fn answered_by(request: &IncrementalAlterConfigsRequest) -> AnsweredBy {
        match request.resources[..] {
            [(ConfigOwner::Broker(broker), _)] => AnsweredBy::Broker(broker),
            _ => AnsweredBy::AnyBroker,
        }
    }

    fn result(response: &AlterConfigsResponse) -> Result<(), ErrorCode> {
        first_error(response.resources.iter().map(|(_, result)| result.err()))
    }
}
