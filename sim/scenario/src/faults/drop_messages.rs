//! `drop`: loses messages of one kind.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, always, kind};
use crate::{
    names::{Api, Selector},
    values::{Chance, Span},
};

/// Loses messages of one kind. What follows a lost message on the same connection does not arrive either.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DropMessages {
    /// The sending node or nodes.
    pub from: Selector,
    /// The receiving node or nodes.
    pub to: Selector,
    /// Kind of request, such as `"FETCH"`. Default: all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub api: Option<Api>,
    /// If true, the responses to such requests are lost, and not the requests. Default: false.
    #[serde(default)]
    pub response: bool,
    /// Probability for each message. Default: 1.
    #[serde(default = "always")]
    pub chance: Chance,
    /// The connection is reset this long after the loss. Without it, it stays silent even after the fault, until one end gives up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reset_after: Option<Span>,
}

impl Disturbance for kind::Drop {
    type Fields = DropMessages;

    const ABOUT: AboutAction =
        AboutAction { disturbs: Disturbed::Network, length: Length::Lasts, on_sockets: Ok(()) };

    fn parts(it: &mut DropMessages) -> Parts<'_> {
        vec![("from", Part::Ends(&mut it.from, &mut it.to)), ("chance", Part::Chance(&mut it.chance))]
    }
}
