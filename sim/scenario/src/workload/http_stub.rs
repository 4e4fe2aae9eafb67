//! `http_stub`: an HTTP server that stands in for an outside API.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{
    AboutActor, ActorKind, HttpEndpoint, RunsAs,
    mistakes::{FieldPath, Mistakes, is_word},
    oidc::OidcProvider,
};
use crate::values::{Chance, Span, Spread};

/// An HTTP server that stands in for an outside API, and remembers the requests that took effect.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HttpStub {
    /// Name of the node, and its host name.
    pub name: String,
    /// Whether it speaks HTTPS. Programs find its authority in their trust stores, as /tmp/stubs/ca.pem, and in variables such
    /// as `SSL_CERT_FILE`. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub https: bool,
    /// Default: 80, or 443 with `https`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// More host names, such as `["api.pay.example"]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
    /// The status for requests that no route matches. Default: 200, or 404 with `routes` or `oidc` and without `body`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<u16>,
    /// The body for those requests, as in a route.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<Value>,
    /// Responses by method and path. The first match applies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub routes: Vec<StubRoute>,
    /// Time from a request to its response. Default: `"1ms"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latency: Option<Spread>,
    /// Delays some requests during the chaos phase, such as `{ "chance": 0.05, "by": "15s" }`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slow: Option<StubDelay>,
    /// Fails some requests during the chaos phase, such as `{ "chance": 0.05 }`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fails: Option<StubFailure>,
    /// Requests with the same value in this header take effect once. `""` for an API without one. Default:
    /// `"Idempotency-Key"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idempotency_header: Option<String>,
    /// It closes a connection that has had no request for so long after a response. Default: `"5s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idle_timeout: Option<Span>,
    /// Makes it an OpenID Connect provider that signs tokens, such as Keycloak. `routes` take precedence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oidc: Option<Box<OidcProvider>>,
}

impl ActorKind for HttpStub {
    fn about() -> AboutActor {
        AboutActor { runs_as: RunsAs::Service, is_load: false, is_stub: true }
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn hosts(&self) -> &[String] {
        &self.hosts
    }

    fn endpoint(&self) -> Option<HttpEndpoint> {
        Some(HttpEndpoint {
            port: self.port.unwrap_or(if self.https { 443 } else { 80 }),
            https: self.https,
            // That of Node, Apache and uvicorn.
            idle_timeout: self.idle_timeout.unwrap_or(Span::millis(5_000)),
        })
    }

    fn own_faults(&self) -> Vec<&'static str> {
        [self.slow.map(|_| "slow"), self.fails.map(|_| "fails")].into_iter().flatten().collect()
    }

    fn remove_own_faults(&mut self) {
        (self.slow, self.fails) = (None, None);
    }

    fn validate(&self, mistakes: &mut Mistakes<'_>) {
        let at = FieldPath::default();
        check_status(mistakes, self.status, 200, &at);
        if let Some(fails) = self.fails {
            check_status(mistakes, fails.status, 400, &at.key("fails"));
            if fails.reset && fails.status.is_some() {
                mistakes.add(
                    at.key("fails").key("status"),
                    "a reset has no status",
                    "remove this, or `reset`",
                );
            }
        }
        if let Some(name) = self.idempotency_header.as_ref().filter(|it| !it.is_empty()) {
            check_header(mistakes, name, at.key("idempotency_header"));
        }
        self.oidc.iter().for_each(|it| it.validate(mistakes, &at.key("oidc")));
        for (nth, route) in self.routes.iter().enumerate() {
            let (at, path) = (at.key("routes").nth(nth), &route.path);
            mistakes.check_method(route.method.as_deref(), &at);
            check_status(mistakes, route.status, 200, &at);
            route.headers.keys().for_each(|name| check_header(mistakes, name, at.key("headers").key(name)));
            if !path.starts_with('/')
                || path.split('/').any(|it| it != "*" && it.contains(['*', '?', '{', ' ']))
            {
                let label = r#"expected a path without a query, such as "/charges/*""#;
                mistakes.add(at.key("path"), format!("no request matches `{path}`"), label);
            }
        }
    }
}

/// The response of a stub to some requests.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StubRoute {
    /// Default: every method.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub method: Option<String>,
    /// Such as `"/charges/*/capture"`. `*` stands for one segment, and at the end for all further ones.
    pub path: String,
    /// Default: 200.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<u16>,
    /// Headers of the response.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    /// JSON or text. `{seq}` stands for the number of the request, and a whole string `"{/amount}"` for that field of its
    /// JSON or form. Default: `{}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<Value>,
    /// Whether the requests take effect. Default: with 2xx, except for GET, HEAD and OPTIONS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effect: Option<bool>,
}

/// Slow requests of a stub. They take effect even if their client has timed out.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StubDelay {
    /// Share of the requests.
    pub chance: Chance,
    /// How much longer they take.
    pub by: Spread,
    /// Default: either, at random.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<StubMoment>,
}

/// Failing requests of a stub.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StubFailure {
    /// Share of the requests.
    pub chance: Chance,
    /// Default: either, at random.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<StubMoment>,
    /// Default: 500.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<u16>,
    /// Resets the connection in place of a response. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reset: bool,
}

/// When a fault of a stub hits a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum StubMoment {
    /// Before it takes effect.
    Before,
    /// After it has taken effect.
    After,
}

fn check_header(mistakes: &mut Mistakes<'_>, name: &str, at: FieldPath) {
    if !is_word(name) {
        mistakes.add(at, format!("`{name}` cannot name a header"), "letters, digits, `.`, `_` and `-`");
    }
}

fn check_status(mistakes: &mut Mistakes<'_>, status: Option<u16>, least: u16, at: &FieldPath) {
    if let Some(status) = status.filter(|it| !(least..600).contains(it)) {
        mistakes.add(
            at.key("status"),
            format!("the status cannot be {status}"),
            format!("from {least} to 599"),
        );
    }
}
