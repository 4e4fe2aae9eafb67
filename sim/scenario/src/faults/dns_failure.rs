//! `dns_failure`: lets a program's DNS lookups fail.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Action, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::names::Selector;

/// Lets DNS lookups fail.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DnsFailure {
    /// The program that asks.
    pub node: Selector,
    /// Only lookups of this name, such as `"broker-2"`. Default: all but its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// Default: `"nxdomain"`.
    #[serde(default)]
    pub error: DnsError,
}

/// How a lookup fails.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DnsError {
    /// There is no such name.
    #[default]
    Nxdomain,
    /// The name server reports a failure of its own.
    Servfail,
    /// The name server does not respond.
    Timeout,
}

impl Disturbance for kind::DnsFailure {
    type Fields = DnsFailure;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Network,
        length: Length::Lasts,
        on_sockets: Err("only programs in the simulation can have it"),
    };

    fn parts(it: &mut DnsFailure) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}

/// How long a JVM remembers a failed lookup: `networkaddress.cache.negative.ttl`.
pub const NEGATIVE_TTL: Duration = Duration::from_secs(10);
/// How long it remembers an address: `networkaddress.cache.ttl`.
const TTL: Duration = Duration::from_secs(30);

impl Action {
    /// For how long a correct program may still feel the fault, because of its DNS cache.
    pub fn cached_for(&self) -> Option<Duration> {
        matches!(self, Action::ChangeAddress(_)).then_some(TTL)
    }
}
