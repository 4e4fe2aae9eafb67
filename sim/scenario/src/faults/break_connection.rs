//! `break_connection`: hits one request of a program to its database or another service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::{names::Selector, values::Span};

/// Waits for one request of a program to a service, and resets, drops or delays it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BreakConnection {
    /// The program.
    pub from: Selector,
    /// Another program, a stub or the schema registry.
    pub to: Selector,
    /// Only requests with this text, in upper or lower case, such as `"COMMIT"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
    /// Which of these requests, counted for each instance from the fault's beginning. Default: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nth: Option<u32>,
    /// If true, the request takes effect, and the fault hits its response. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub response: bool,
    /// Default: `"reset"`.
    #[serde(default)]
    pub how: Breakage,
}

/// What happens to a request or a response.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Breakage {
    /// It is lost, and the connection is reset.
    #[default]
    Reset,
    /// It is lost. The program gets the reset only when the fault ends.
    Drop,
    /// It arrives so long after the request was sent, even if the program has timed out.
    Delay(Span),
}

impl Disturbance for kind::BreakConnection {
    type Fields = BreakConnection;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Network,
        length: Length::Lasts,
        on_sockets: Err("only programs in the simulation can have it"),
    };

    fn parts(it: &mut BreakConnection) -> Parts<'_> {
        vec![("from", Part::Ends(&mut it.from, &mut it.to))]
    }
}
