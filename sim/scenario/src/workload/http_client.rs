//! `http_client`: sends requests with ids to the user's programs.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    AboutActor, ActorKind, RunsAs,
    mistakes::{FieldPath, Mistakes, is_word},
    oidc::Login,
};
use crate::{
    input::{Input, Sender, Target},
    values::{Rate, Span},
};

/// Sends HTTP requests with unique ids, and remembers which were accepted, rejected or failed. It never retries. After the
/// faults it sends new requests until the service has recovered, unless `requests` or `until` has ended it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HttpClient {
    /// Name of the node.
    pub name: String,
    /// Default: `"POST"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub method: Option<String>,
    /// Such as `"http://api:8000/orders/{id}"`. The instances of a program get the requests in turn.
    pub url: String,
    /// Requests that it sends, such as `"10/s"`. A request waits while one with the same key is in flight.
    pub rate: Rate,
    /// The body, the key and the headers of each request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub input: Option<Box<Input>>,
    /// Sends an access token of a stub with each request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<Box<Login>>,
    /// How long it waits for a response. Default: `"10s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Span>,
    /// Where the response has the id, if the server assigns it: a JSON pointer such as `"/id"`, the whole `"body"`, or the
    /// last segment of its `"location"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id_from: Option<String>,
    /// It stops after this many requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requests: Option<u64>,
    /// When it begins, counted from the stack's readiness. Default: `"0s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Span>,
    /// When it stops for good. Default: its load ends with the chaos phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Span>,
}

impl ActorKind for HttpClient {
    fn about() -> AboutActor {
        AboutActor { runs_as: RunsAs::Service, is_load: true, is_stub: false }
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn rate(&self) -> Option<Rate> {
        Some(self.rate)
    }

    fn sender(&self) -> Option<Sender<'_>> {
        let target = Target::Url { url: &self.url, needs_id: self.id_from.is_none() };
        Some(Sender { input: self.input.as_deref(), target })
    }

    fn waits_for_stack(&self) -> bool {
        true
    }

    fn validate(&self, mistakes: &mut Mistakes<'_>) {
        let (name, chaos, at) = (&self.name, mistakes.scenario.phases.chaos, FieldPath::default());
        mistakes.check_method(self.method.as_deref(), &at);
        self.check_url(mistakes, at.key("url"));
        if let Some(login) = &self.login {
            login.validate(mistakes, &at.key("login"));
            let mut headers = self.input.iter().flat_map(|it| it.headers.keys());
            if headers.any(|it| it.eq_ignore_ascii_case("authorization")) {
                let title = "`login` and the header `Authorization` exclude each other";
                mistakes.add(at.key("login"), title, "remove one");
            }
        }
        if self.timeout.is_some_and(|it| it.0.is_zero()) {
            mistakes.add(at.key("timeout"), format!("`{name}` would wait for no response"), "more than 0s");
        }
        let places = ["body", "location"];
        if let Some(from) = self.id_from.as_deref().filter(|it| !it.starts_with('/') && !places.contains(it))
        {
            let label = r#"expected a JSON pointer such as "/id", "body" or "location""#;
            let title = format!("`{from}` is no place in a response");
            mistakes.add(at.key("id_from"), title, label).misspells(from, places).help =
                Some(format!("did you mean `/{from}`?"));
        }
        let from = self.from.unwrap_or_default().0;
        let silent = [
            (self.requests == Some(0), "requests", "at least 1"),
            (self.from.is_some() && from >= chaos.0, "from", "must be within the chaos phase"),
            (self.until.is_some_and(|it| it.0 <= from), "until", "must be later than `from`"),
        ];
        for (_, key, label) in silent.into_iter().filter(|it| it.0) {
            mistakes.add(at.key(key), format!("`{name}` would send nothing"), label);
        }
    }
}

impl HttpClient {
    fn check_url(&self, mistakes: &mut Mistakes<'_>, at: FieldPath) {
        let (HttpClient { name, url, .. }, scenario) = (self, mistakes.scenario);
        let authority =
            url.strip_prefix("http://").and_then(|it| it.split(['/', '?', '#']).next()).unwrap_or_default();
        let (host, port) = authority.split_once(':').unwrap_or((authority, "80"));
        if !is_word(host) || !port.parse::<u16>().is_ok_and(|it| it > 0) {
            let label = r#"expected plain HTTP with a fixed host, such as "http://api:8000/orders""#;
            mistakes.add(at, format!("`{name}` cannot send to `{url}`"), label);
            return;
        }
        let mut servers = scenario.host_names_of(|actor| !scenario.workload[actor].is_load());
        if !servers.iter().any(|it| it.eq_ignore_ascii_case(host)) {
            servers.sort_unstable();
            servers.dedup();
            let help = (!servers.is_empty()).then(|| format!("the hosts are {:.200}", servers.join(", ")));
            let title = format!("`{name}` cannot send: there is no host `{host}`");
            mistakes.add(at, title, "expected the name of a program").misspells(host, servers).help = help;
        }
    }
}
