//! `delay`: delays messages of one kind.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, always, kind};
use crate::{
    names::{Api, Selector},
    values::{Chance, Spread},
};

/// Delays messages of one kind, and what follows them on the same connection.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DelayMessages {
    /// The sending node or nodes.
    pub from: Selector,
    /// The receiving node or nodes.
    pub to: Selector,
    /// Kind of request, such as `"FETCH"`. Default: all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub api: Option<Api>,
    /// If true, the responses to such requests are delayed, and not the requests. Default: false.
    #[serde(default)]
    pub response: bool,
    /// Probability for each message. Default: 1.
    #[serde(default = "always")]
    pub chance: Chance,
    /// The delay, such as `"500ms"`.
    pub by: Spread,
}

impl Disturbance for kind::Delay {
    type Fields = DelayMessages;

    const ABOUT: AboutAction =
        AboutAction { disturbs: Disturbed::Network, length: Length::Lasts, on_sockets: Ok(()) };

    fn parts(it: &mut DelayMessages) -> Parts<'_> {
        vec![
            ("from", Part::Ends(&mut it.from, &mut it.to)),
            ("chance", Part::Chance(&mut it.chance)),
            ("by", Part::Delay(&mut it.by)),
        ]
    }
}
