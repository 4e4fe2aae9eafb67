//! `lossy_link`: loses TCP segments between nodes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::{names::Selector, values::Chance};

/// Loses TCP segments between nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LossyLink {
    /// The sending node or nodes.
    pub from: Selector,
    /// The receiving node or nodes.
    pub to: Selector,
    /// If true, only segments from `from` to `to` are affected. Default: both directions.
    #[serde(default)]
    pub one_way: bool,
    /// Probability that a segment is lost, such as `0.1`. TCP sends it again.
    pub loss: Chance,
}

impl Disturbance for kind::LossyLink {
    type Fields = LossyLink;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Network,
        length: Length::Lasts,
        on_sockets: Err(
            "TCP segments cannot be dropped or limited: links can only be partitioned, be slow, or lose whole messages",
        ),
    };

    fn parts(it: &mut LossyLink) -> Parts<'_> {
        vec![
            ("from", Part::Ends(&mut it.from, &mut it.to)),
            ("one_way", Part::Harder(&mut it.one_way)),
            ("loss", Part::Loss(&mut it.loss)),
        ]
    }
}
