//! `schema_registry`: a schema registry for the user's programs.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    AboutActor, Actor, ActorKind, HttpEndpoint, RunsAs,
    mistakes::{FieldPath, Mistakes},
};

/// A schema registry with Confluent's REST API. Its schemas survive a crash.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SchemaRegistry {
    /// Name of the node, and its host name.
    pub name: String,
    /// Default: 8081.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// More host names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
}

impl ActorKind for SchemaRegistry {
    fn about() -> AboutActor {
        AboutActor { runs_as: RunsAs::Service, is_load: false, is_stub: false }
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn hosts(&self) -> &[String] {
        &self.hosts
    }

    fn endpoint(&self) -> Option<HttpEndpoint> {
        // Confluent's `idle.timeout.ms`.
        let idle_timeout = crate::values::Span::millis(30_000);
        Some(HttpEndpoint { port: self.port.unwrap_or(8081), https: false, idle_timeout })
    }

    fn validate(&self, mistakes: &mut Mistakes<'_>) {
        if mistakes.earlier.iter().any(|it| matches!(it, Actor::SchemaRegistry(_))) {
            let at = FieldPath::default().key("name");
            mistakes.add(at, "a scenario has one schema registry", "add this to the `hosts` of the first");
        }
    }
}
