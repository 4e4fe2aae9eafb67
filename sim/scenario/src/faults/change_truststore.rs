//! `change_truststore`: changes the authorities that a node trusts.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::names::Selector;

/// A node gets a new truststore.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeTruststore {
    /// The node or nodes.
    pub node: Selector,
    /// The authorities in it.
    pub trusts: Vec<String>,
    /// If true, only the files change: a process that runs keeps what it has read. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub on_restart: bool,
}

impl Disturbance for kind::ChangeTruststore {
    type Fields = ChangeTruststore;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Credentials,
        length: Length::AtOnce,
        on_sockets: Err("only simulated credentials can be changed"),
    };

    fn parts(it: &mut ChangeTruststore) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
