//! `admin`: a client that changes the cluster.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutActor, ActorKind, ActorParts, RunsAs};
use crate::{operations::AdminAction, values::Span};

/// A client that changes the cluster, at given times or at random.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Admin {
    /// Name of the client.
    pub name: String,
    /// The user that ACLs and quotas know the client as. Default: `name` with SASL or client certificates, else `"ANONYMOUS"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Operations at given times.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<AdminStep>,
    /// Interval, such as `"2s"`, at which the client performs one of `ops`, until the chaos phase ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every: Option<Span>,
    /// Operations to choose from at random. Needs `every`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ops: Vec<AdminAction>,
}

impl ActorKind for Admin {
    fn about() -> AboutActor {
        AboutActor { runs_as: RunsAs::Model, is_load: true, is_stub: false }
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn user(&self) -> Option<&str> {
        self.user.as_deref()
    }

    fn parts(&mut self) -> ActorParts<'_> {
        ActorParts { user: Some(&mut self.user), ..ActorParts::default() }
    }
}

/// An admin operation at a given time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AdminStep {
    /// Time of the run, such as `"4s"`.
    pub at: Span,
    /// The operation.
    #[serde(rename = "do")]
    pub act: AdminAction,
}
