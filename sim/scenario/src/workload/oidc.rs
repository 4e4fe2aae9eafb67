//! The keys of a stub that signs tokens, and of a client that sends them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::{
    Actor,
    mistakes::{FieldPath, Mistakes, is_word},
};
use crate::{Scenario, values::Span};

/// An OpenID Connect provider, under Keycloak's paths and the usual ones of others.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OidcProvider {
    /// Realm files of Keycloak, with their clients, users and roles. Default: it accepts every realm, client and user.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub realms: Vec<String>,
    /// A file with the values for `${NAME}` in the realm files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub env_file: Option<String>,
    /// What precedes `/realms`, such as `"/auth"`. Default: nothing with `realms`, and otherwise any path.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// The URL or the host name with which issuers and endpoints begin. Default: that of each request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hostname: Option<String>,
    /// Whether the endpoints that services call have the URL of the request in spite of `hostname`. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub backchannel_dynamic: bool,
    /// Whether a client may introspect a token whose audience lacks it, as before Keycloak 26.6.2. Default: only without `realms`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub introspects_any_audience: bool,
    /// How long an access token is valid. Default: as the realm says, or `"5m"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lifetime: Option<Span>,
    /// Further claims of every access token, such as `{ "aud": "orders" }`.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub claims: Map<String, Value>,
}

/// The access token that a client sends as `Authorization: Bearer`. It is renewed in time, and needs no password.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Login {
    /// The issuer that your service expects, such as `"http://keycloak:8080/realms/shop"`.
    pub issuer: String,
    /// The name of an `http_stub` with `oidc`. Default: the first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stub: Option<String>,
    /// Default: the service account of `client`, or else the user with the most roles.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The id of the client to which the token is issued. Default: the realm's first own one, and a public one if it has any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<String>,
    /// Scopes besides the client's default ones, separated by spaces. Default: `"openid"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scope: Option<String>,
    /// Further claims, such as `{ "roles": ["admin"] }`.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub claims: Map<String, Value>,
}

impl Scenario {
    /// The stubs with `oidc`, each with its name.
    pub fn oidc_providers(&self) -> impl Iterator<Item = (&str, &OidcProvider)> {
        self.workload.iter().filter_map(|actor| match actor {
            Actor::HttpStub(stub) => Some((stub.name.as_str(), stub.oidc.as_deref()?)),
            _ => None,
        })
    }

    /// The name of the stub that signs the tokens of a login.
    pub fn provider_of(&self, login: &Login) -> Option<&str> {
        let mut names = self.oidc_providers().map(|(name, _)| name);
        names.find(|name| login.stub.as_ref().is_none_or(|wanted| wanted == name))
    }
}

impl OidcProvider {
    pub(super) fn validate(&self, mistakes: &mut Mistakes<'_>, at: &FieldPath) {
        if let Some(path) = self.path.as_ref().filter(|it| !it.starts_with('/')) {
            mistakes.add(at.key("path"), format!("`{path}` is no path"), r#"such as "/auth""#);
        }
        if let Some(name) = self.hostname.as_ref().filter(|it| !is_word(it) && !is_url(it)) {
            let label = r#"such as "login.example" or "http://localhost:8180""#;
            mistakes.add(at.key("hostname"), format!("`{name}` is no host name and no URL"), label);
        }
        if self.lifetime.is_some_and(|it| it.0.as_secs() == 0) {
            mistakes.add(at.key("lifetime"), "no token would be valid", "at least 1s");
        }
    }
}

impl Login {
    pub(super) fn validate(&self, mistakes: &mut Mistakes<'_>, at: &FieldPath) {
        let scenario = mistakes.scenario;
        if !is_url(&self.issuer) {
            let label = r#"such as "http://keycloak:8080/realms/shop""#;
            mistakes.add(at.key("issuer"), format!("`{}` is no URL", self.issuer), label);
        }
        let label = r#"expected an `http_stub` with "oidc": {}"#;
        match (scenario.provider_of(self), &self.stub) {
            (Some(_), _) => {}
            (None, None) => _ = mistakes.add(at.clone(), "no stub signs tokens", label),
            (None, Some(name)) => {
                let mistake = mistakes.add(at.key("stub"), format!("`{name}` signs no tokens"), label);
                mistake.misspells(name, scenario.oidc_providers().map(|(name, _)| name));
            }
        }
    }
}

fn is_url(text: &str) -> bool {
    let rest = text.strip_prefix("http://").or(text.strip_prefix("https://"));
    rest.and_then(|it| it.split([':', '/']).next()).is_some_and(is_word)
}
