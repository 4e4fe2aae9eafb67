//! `flaky_link`: breaks the connections between nodes again and again.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, always, kind};
use crate::{names::Selector, values::Chance};

/// Breaks the connections between nodes again and again.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FlakyLink {
    /// The sending node or nodes.
    pub from: Selector,
    /// The receiving node or nodes.
    pub to: Selector,
    /// If true, only messages from `from` to `to` are affected. Default: both directions.
    #[serde(default)]
    pub one_way: bool,
    /// Probability for each message that it is lost and its connection is reset, such as `0.02`. Default: 1.
    #[serde(default = "always")]
    pub chance: Chance,
}

impl Disturbance for kind::FlakyLink {
    type Fields = FlakyLink;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Network,
        length: Length::Lasts,
        on_sockets: Err("connections can only be reset all at once: use `reset`"),
    };

    fn parts(it: &mut FlakyLink) -> Parts<'_> {
        vec![
            ("from", Part::Ends(&mut it.from, &mut it.to)),
            ("one_way", Part::Harder(&mut it.one_way)),
            ("chance", Part::Chance(&mut it.chance)),
        ]
    }
}
