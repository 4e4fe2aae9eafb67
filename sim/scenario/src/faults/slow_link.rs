//! `slow_link`: delays all messages between nodes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::{names::Selector, values::Spread};

/// Delays all messages between nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SlowLink {
    /// The sending node or nodes.
    pub from: Selector,
    /// The receiving node or nodes.
    pub to: Selector,
    /// If true, only messages from `from` to `to` are affected. Default: both directions.
    #[serde(default)]
    pub one_way: bool,
    /// The delay, such as `"50ms"`.
    pub by: Spread,
}

impl Disturbance for kind::SlowLink {
    type Fields = SlowLink;

    const ABOUT: AboutAction =
        AboutAction { disturbs: Disturbed::Network, length: Length::Lasts, on_sockets: Ok(()) };

    fn parts(it: &mut SlowLink) -> Parts<'_> {
        vec![
            ("from", Part::Ends(&mut it.from, &mut it.to)),
            ("one_way", Part::Harder(&mut it.one_way)),
            ("by", Part::Delay(&mut it.by)),
        ]
    }
}
