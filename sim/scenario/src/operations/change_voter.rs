//! `add_controller`, `remove_controller` and `replace_controller`: change the voters of the metadata quorum (KIP-853).

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::{
    protocol::{
        admin::AdminRequest,
        procedure::{Procedure, VoterChange},
    },
    units::NodeId,
};

use super::{ClusterChange, Operation, Parts, kind};

/// A controller, by number.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OfController {
    /// The number of the controller.
    pub controller: u32,
}

macro_rules! changes {
    ($($kind:ident = $change:ident,)*) => { $(
        impl Operation for kind::$kind {
            type Fields = OfController;

            fn request(it: &OfController) -> AdminRequest {
                let voter = NodeId::controller(it.controller);
                AdminRequest::Procedure(Box::new(Procedure::ChangeVoter(voter, VoterChange::$change)))
            }

            fn parts(_: &mut OfController) -> Parts<'_> {
                Vec::new()
            }

            fn change(it: &OfController) -> Option<ClusterChange<'_>> {
                Some(ClusterChange::Voter(it.controller))
            }
        }
    )* };
}

changes! {
    AddController = Add,
    RemoveController = Remove,
    ReplaceController = Replace,
}
