//! `expire_authority`: ends a certificate authority, and with it all that it has signed.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Parts, kind};

/// An authority expires.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExpireAuthority {
    /// Its name. Default: the first one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authority: Option<String>,
}

impl Disturbance for kind::ExpireAuthority {
    type Fields = ExpireAuthority;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Credentials,
        length: Length::Lasts,
        on_sockets: Err("only simulated credentials can be changed"),
    };

    fn parts(_: &mut ExpireAuthority) -> Parts<'_> {
        Vec::new()
    }
}
