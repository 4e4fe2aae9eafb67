//! `use_password`: gives a node another password. `set_password` changes the one that the brokers have.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::names::Selector;

/// A node gets another password.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UsePassword {
    /// The node or nodes.
    pub node: Selector,
    /// Which password of its user: 1, 2 …
    pub password: u32,
    /// If true, only the files change: a process that runs keeps what it has read. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub on_restart: bool,
}

impl Disturbance for kind::UsePassword {
    type Fields = UsePassword;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Credentials,
        length: Length::AtOnce,
        on_sockets: Err("only simulated credentials can be changed"),
    };

    fn parts(it: &mut UsePassword) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
