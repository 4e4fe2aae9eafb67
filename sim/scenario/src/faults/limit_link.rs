//! `limit_link`: limits the bandwidth between nodes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::{names::Selector, values::Bandwidth};

/// Limits the bandwidth between nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LimitLink {
    /// The sending node or nodes.
    pub from: Selector,
    /// The receiving node or nodes.
    pub to: Selector,
    /// If true, only messages from `from` to `to` are affected. Default: both directions.
    #[serde(default)]
    pub one_way: bool,
    /// The limit, such as `"100kB/s"`.
    pub bandwidth: Bandwidth,
}

impl Disturbance for kind::LimitLink {
    type Fields = LimitLink;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Network,
        length: Length::Lasts,
        on_sockets: Err(
            "TCP segments cannot be dropped or limited: links can only be partitioned, be slow, or lose whole messages",
        ),
    };

    fn parts(it: &mut LimitLink) -> Parts<'_> {
        vec![("from", Part::Ends(&mut it.from, &mut it.to)), ("one_way", Part::Harder(&mut it.one_way))]
    }
}
