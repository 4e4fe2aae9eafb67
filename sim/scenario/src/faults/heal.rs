//! `heal`: ends network faults early.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};

/// Ends network faults early.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Heal {
    /// Id of the fault to end. Default: all faults of the network.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fault: Option<String>,
}

impl Disturbance for kind::Heal {
    type Fields = Heal;

    const ABOUT: AboutAction =
        AboutAction { disturbs: Disturbed::Network, length: Length::AtOnce, on_sockets: Ok(()) };

    fn parts(it: &mut Heal) -> Parts<'_> {
        vec![("fault", Part::Fault(&mut it.fault))]
    }
}
