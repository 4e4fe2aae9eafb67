//! `rotate_certificate`: gives a node a new certificate.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::names::Selector;

/// A node gets a new certificate.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RotateCertificate {
    /// The node or nodes.
    pub node: Selector,
    /// The authority that signs it. Default: that of the present certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuer: Option<String>,
    /// If true, only the files change: a process that runs keeps what it has read. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub on_restart: bool,
}

impl Disturbance for kind::RotateCertificate {
    type Fields = RotateCertificate;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Credentials,
        length: Length::AtOnce,
        on_sockets: Err("only simulated credentials can be changed"),
    };

    fn parts(it: &mut RotateCertificate) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
