//! `fail_request`: answers a program's requests of one API with an error, or closes their connection.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::{printable::printable, protocol::ApiKey};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::names::{Api, ErrorName, Selector};

/// Fails a program's requests of one API.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FailRequest {
    /// The program, such as `"shop-1"` or `"app:shop"`.
    pub node: Selector,
    /// Kind of request, such as `"OFFSET_COMMIT"`.
    pub api: Api,
    /// The error in the response, such as `"NOT_COORDINATOR"`. Default: no response, and the connection closes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<ErrorName>,
    /// If true, the request takes effect first. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub after: bool,
    /// How many requests of each instance fail. Default: all, until the fault ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub count: Option<u32>,
    /// Only this topic. The other parts of a request get no error.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// Only the partitions with this number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partition: Option<u32>,
}

impl FailRequest {
    /// The APIs for which `topic` and `partition` may be set.
    pub const WITH_PARTITIONS: [ApiKey; 9] = [
        ApiKey::Produce,
        ApiKey::Fetch,
        ApiKey::ListOffsets,
        ApiKey::Metadata,
        ApiKey::OffsetForLeaderEpoch,
        ApiKey::DeleteRecords,
        ApiKey::OffsetCommit,
        ApiKey::OffsetFetch,
        ApiKey::TxnOffsetCommit,
    ];

    /// Closes the connection of each such request before it takes effect.
    pub fn of(node: Selector, api: ApiKey) -> FailRequest {
        FailRequest {
            node,
            api: Api(api),
            error: None,
            after: false,
            count: None,
            topic: None,
            partition: None,
        }
    }

    /// The words before and behind the names of the nodes.
    pub fn words(&self) -> (String, String) {
        let (requests, effect) = match self.count {
            None => (format!("each {}", self.api), "it takes"),
            Some(1) => (format!("the next {}", self.api), "it takes"),
            Some(count) => (format!("up to {count} {} requests", self.api), "they take"),
        };
        let part = match (&self.topic, self.partition) {
            (Some(topic), Some(partition)) => format!(" in {}-{partition}", printable(topic)),
            (Some(topic), None) => format!(" in {}", printable(topic)),
            (None, Some(partition)) => format!(" in partition {partition}"),
            (None, None) => String::new(),
        };
        let outcome = self.error.map_or("a closed connection".into(), |it| it.to_string());
        let moment = if self.after { "after" } else { "before" };
        (format!("fail {requests} of"), format!("{part} with {outcome} ({moment} {effect} effect)"))
    }
}

impl Disturbance for kind::FailRequest {
    type Fields = FailRequest;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Network,
        length: Length::Lasts,
        on_sockets: Err("it hits simulated programs; the command `next` does the same to real clients"),
    };

    fn parts(it: &mut FailRequest) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node)), ("topic", Part::Topic(&mut it.topic))]
    }
}
