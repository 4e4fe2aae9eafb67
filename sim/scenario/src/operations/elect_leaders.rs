//! `elect_leaders`: starts leader elections.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::protocol::{
    admin::{AdminRequest, REQUEST_TIMEOUT},
    topics::{ElectLeadersRequest, ElectionKind},
};

use super::{ClusterChange, Operation, Part, Parts, kind};
use crate::names::PartitionName;

/// Starts leader elections.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ElectLeaders {
    /// `"preferred"` or `"unclean"` (KIP-460). Default: `"preferred"`.
    #[serde(default)]
    pub kind: Election,
    /// The partitions. Default: all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<Vec<PartitionName>>,
}

/// The kind of a leader election (KIP-460).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Election {
    /// Elects the preferred replica if it is in sync.
    #[default]
    Preferred,
    /// Elects any live replica if no in-sync replica is alive. Committed records may be lost.
    Unclean,
}

impl ElectLeaders {
    /// The partitions that are named. An empty list means all, too.
    fn named(&self) -> Option<&[PartitionName]> {
        self.partitions.as_deref().filter(|named| !named.is_empty())
    }
}

impl Operation for kind::ElectLeaders {
    type Fields = ElectLeaders;

    fn request(it: &ElectLeaders) -> AdminRequest {
        let kind = match it.kind {
            Election::Preferred => ElectionKind::Preferred,
            Election::Unclean => ElectionKind::Unclean,
        };
        let partitions = it.named().map(|named| named.iter().map(PartitionName::named).collect());
        AdminRequest::ElectLeaders(ElectLeadersRequest { kind, partitions, timeout: REQUEST_TIMEOUT })
    }

    fn parts(it: &mut ElectLeaders) -> Parts<'_> {
        it.partitions.iter_mut().map(|named| ("partitions", Part::Partitions(named))).collect()
    }

    fn change(it: &ElectLeaders) -> Option<ClusterChange<'_>> {
        (it.kind == Election::Unclean).then(|| ClusterChange::UncleanLeaders(it.named()))
    }
}
