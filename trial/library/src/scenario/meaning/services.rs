//! Checks the HTTP clients, the stubs, the schema registry and the brokers' listeners.

use trial_sim::scenario::services::{HttpClient, HttpStub};

use super::{Checker, Problem, programs::host_names};
use crate::scenario::{file::Actor, text::JsonLocation};

const METHODS: [&str; 7] = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"];

/// Checks the `nth` entry of the workload.
pub fn check(it: &mut Checker<'_>, nth: usize, at: JsonLocation<'_>) {
    let scenario = it.scenario;
    let (hosts, own_port) = match &scenario.workload[nth] {
        Actor::HttpClient(own) => {
            client(it, own, at);
            (&[][..], None)
        }
        Actor::HttpStub(own) => {
            stub(it, own, at);
            (&own.hosts[..], own.port)
        }
        Actor::SchemaRegistry(own) => {
            if scenario.workload[..nth].iter().any(|it| matches!(it, Actor::SchemaRegistry(_))) {
                it.report_at(
                    at.key("name"),
                    "a scenario has one schema registry",
                    "add this to the `hosts` of the first",
                );
            }
            (&own.hosts[..], own.port)
        }
        _ => return,
    };
    host_names(it, scenario.workload[nth].name(), hosts, at);
    port(it, own_port, at);
    let taken = names(it, |actor| actor != nth);
    for (place, host) in hosts.iter().enumerate().filter(|(_, host)| taken.contains(host)) {
        it.report_at(
            at.key("hosts").nth(place),
            format!("the host name `{host}` is taken"),
            "choose another",
        );
    }
}

/// Checks `topology.listeners`.
pub fn check_listeners(it: &mut Checker<'_>) {
    let (scenario, root) = (it.scenario, it.root);
    for (nth, listener) in scenario.topology.listeners.iter().enumerate() {
        let (at, host) = (root.key("topology").key("listeners").nth(nth), &listener.host);
        let brokers = scenario.topology.brokers;
        if let Some(broker) = listener.broker.filter(|it| !(1..=brokers).contains(it)) {
            it.report_at(
                at.key("broker"),
                format!("there is no broker {broker}"),
                format!("from 1 to {brokers}"),
            );
        }
        if host.len() > 253 || !is_word(host) {
            it.report_at(
                at.key("host"),
                format!("`{host}` is no host name"),
                "letters, digits, `.`, `_` and `-`",
            );
        } else if names(it, |_| true).contains(host) {
            it.report_at(
                at.key("host"),
                format!("the host name `{host}` is taken"),
                "the workload has it, too",
            );
        }
        port(it, Some(listener.port), at);
    }
}

fn client(it: &mut Checker<'_>, client: &HttpClient, at: JsonLocation<'_>) {
    let (name, chaos) = (&client.name, it.scenario.phases.chaos);
    method(it, client.method.as_deref(), at);
    url(it, client, at.key("url"));
    if client.timeout.is_some_and(|it| it.0.is_zero()) {
        it.report_at(at.key("timeout"), format!("`{name}` would wait for no response"), "more than 0s");
    }
    if let Some(from) =
        client.id_from.as_deref().filter(|it| !it.starts_with('/') && !["body", "location"].contains(it))
    {
        let label = r#"expected a JSON pointer such as "/id", "body" or "location""#;
        let help =
            it.suggest(from, ["body", "location"]).unwrap_or_else(|| format!("did you mean `/{from}`?"));
        it.report(
            Problem::new(format!("`{from}` is no place in a response"), at.key("id_from").bytes(), label)
                .with_help(help),
        );
    }
    let from = client.from.unwrap_or_default().0;
    let silent = [
        (client.requests == Some(0), "requests", "at least 1"),
        (client.from.is_some() && from >= chaos.0, "from", "must be within the chaos phase"),
        (client.until.is_some_and(|it| it.0 <= from), "until", "must be later than `from`"),
    ];
    for (_, key, label) in silent.into_iter().filter(|it| it.0) {
        it.report_at(at.key(key), format!("`{name}` would send nothing"), label);
    }
}

fn url(it: &mut Checker<'_>, HttpClient { name, url, .. }: &HttpClient, at: JsonLocation<'_>) {
    let authority =
        url.strip_prefix("http://").and_then(|it| it.split(['/', '?', '#']).next()).unwrap_or_default();
    let (host, port) = authority.split_once(':').unwrap_or((authority, "80"));
    if !is_word(host) || !port.parse::<u16>().is_ok_and(|it| it > 0) {
        let label = r#"expected plain HTTP with a fixed host, such as "http://api:8000/orders""#;
        return it.report_at(at, format!("`{name}` cannot send to `{url}`"), label);
    }
    let mut servers = names(it, |actor| !matches!(it.scenario.workload[actor], Actor::HttpClient(_)));
    if !servers.iter().any(|it| it.eq_ignore_ascii_case(host)) {
        servers.sort_unstable();
        servers.dedup();
        let help = it.suggest(host, servers.iter().map(String::as_str));
        let help = help
            .or_else(|| (!servers.is_empty()).then(|| format!("the hosts are {:.200}", servers.join(", "))));
        let title = format!("`{name}` cannot send: there is no host `{host}`");
        it.report(Problem::new(title, at.bytes(), "expected the name of a program").with_help(help));
    }
}

fn stub(it: &mut Checker<'_>, stub: &HttpStub, at: JsonLocation<'_>) {
    status(it, stub.status, 200, at);
    if let Some(fails) = stub.fails {
        status(it, fails.status, 400, at.key("fails"));
        if fails.reset && fails.status.is_some() {
            it.report_at(at.key("fails").key("status"), "a reset has no status", "remove this, or `reset`");
        }
    }
    if let Some(name) = stub.idempotency_header.as_ref().filter(|it| !it.is_empty()) {
        header(it, name, at.key("idempotency_header"));
    }
    for (nth, route) in stub.routes.iter().enumerate() {
        let (at, path) = (at.key("routes").nth(nth), &route.path);
        method(it, route.method.as_deref(), at);
        status(it, route.status, 200, at);
        route.headers.keys().for_each(|name| header(it, name, at.key("headers").key(name)));
        if !path.starts_with('/') || path.split('/').any(|it| it != "*" && it.contains(['*', '?', '{', ' ']))
        {
            let label = r#"expected a path without a query, such as "/charges/*""#;
            it.report_at(at.key("path"), format!("no request matches `{path}`"), label);
        }
    }
}

/// The host names of some entries of the workload.
fn names(it: &Checker<'_>, is_meant: impl Fn(usize) -> bool) -> Vec<String> {
    // A count that is too large is reported by itself.
    let is_sound = it.scenario.workload.iter().all(|it| it.count() <= super::workload::PROCESSES);
    let clients = if is_sound { it.scenario.clients() } else { Vec::new() };
    clients.iter().filter(|it| is_meant(it.actor)).flat_map(|client| it.scenario.host_names(client)).collect()
}

fn is_word(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|it| it.is_ascii_alphanumeric() || "._-".contains(it))
}

fn header(it: &mut Checker<'_>, name: &str, at: JsonLocation<'_>) {
    if !is_word(name) {
        it.report_at(at, format!("`{name}` cannot name a header"), "letters, digits, `.`, `_` and `-`");
    }
}

fn method(it: &mut Checker<'_>, method: Option<&str>, at: JsonLocation<'_>) {
    if let Some(method) = method.filter(|it| !METHODS.contains(it)) {
        let label = format!("expected {}", METHODS.join(", "));
        let problem = Problem::new(format!("there is no method `{method}`"), at.key("method").bytes(), label);
        it.report(problem.with_help(it.suggest(method, METHODS)));
    }
}

fn status(it: &mut Checker<'_>, status: Option<u16>, least: u16, at: JsonLocation<'_>) {
    if let Some(status) = status.filter(|it| !(least..600).contains(it)) {
        it.report_at(
            at.key("status"),
            format!("the status cannot be {status}"),
            format!("from {least} to 599"),
        );
    }
}

fn port(it: &mut Checker<'_>, port: Option<u16>, at: JsonLocation<'_>) {
    if port == Some(0) {
        it.report_at(at.key("port"), "there is no port 0", "from 1 to 65535");
    }
}
