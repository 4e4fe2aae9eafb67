//! Reads a service of the merged project: its image, commands, order, health, restarts, limits, names and ports.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

use super::{
    forms::is_remote,
    keys::{self, Shape, Treatment},
    loader::Loader,
    scalars::{duration, flag_at, parsed, printed, size, text_at},
    service::Service,
    stack::{ComposeService, DependsOn, HealthCheck},
    words::command_words,
};
use crate::{
    Place, PropertiesError,
    files::MOST_NODES,
    shown,
    yaml::{Entry, Value},
};

/// So many ports of a range are taken.
const MOST_PORTS: usize = 100;

const A_TIME: &str = "a time such as `1m30s`";
const A_SIZE: &str = "a size such as `512m`";

/// Reads services whose shapes are checked.
pub(super) struct ServiceReader<'a> {
    pub(super) loader: &'a Loader<'a>,
    /// The whole tree.
    pub(super) project: &'a Value,
    pub(super) project_name: &'a str,
}

impl ServiceReader<'_> {
    /// All of a service but its variables.
    pub(super) fn service(&self, entry: &Entry) -> Result<Service, PropertiesError> {
        let value = &*entry.value;
        let text = |key: &str| text_at(value, &[key]);
        let mut service = Service {
            name: entry.key.clone(),
            place: entry.place(),
            image: text("image").unwrap_or_default(),
            is_built: value.get("build").is_some(),
            entrypoint: command(value, "entrypoint")?,
            command: command(value, "command")?,
            replicas: replicas(value)?,
            profiles: value.items_at(&["profiles"]).iter().filter_map(|it| printed(it)).collect(),
            runtime: ComposeService {
                workdir: text("working_dir"),
                user: text("user"),
                restart: restart(value)?,
                has_init: flag_at(value, &["init"])?.unwrap_or_default(),
                stop_signal: text("stop_signal"),
                stop_grace_period: parsed(value, &["stop_grace_period"], A_TIME, duration)?,
                memory_limit: memory_limit(value)?,
                hostname: text("hostname"),
                depends_on: dependencies(value),
                health: value.get("healthcheck").map(health).transpose()?.unwrap_or_default(),
                ..ComposeService::default()
            },
            ..Service::default()
        };
        // Docker takes `[""]` for no entry point.
        if let Some((words, _)) = service.entrypoint.as_mut().filter(|it| it.0 == [""]) {
            words.clear();
        }
        let commands = ["entrypoint", "command"].into_iter().filter_map(|key| value.get(key));
        let lines = commands.flat_map(Value::one_or_more).filter_map(Value::text).flat_map(str::lines);
        service.mentions_topics = lines
            .filter(|line| !line.trim_start().starts_with('#'))
            .any(|line| line.contains("--create") && line.contains("--topic"));
        service.runtime.images = match service.image.as_str() {
            "" if service.is_built => {
                ["-", "_"].map(|it| format!("{}{it}{}", self.project_name, entry.key)).into()
            }
            "" => Vec::new(),
            image => vec![image.into()],
        };
        self.add_build(value, &mut service)?;
        add_names(value, &mut service.runtime);
        add_ports(value, &mut service.runtime)?;
        self.add_mounts(value, &mut service)?;
        add_outside(value, &mut service);
        service.runtime.note_unread(Shape::Keys(keys::SERVICE).unread(value, ""));
        Ok(service)
    }

    fn add_build(&self, value: &Value, service: &mut Service) -> Result<(), PropertiesError> {
        let Some(build) = value.get("build") else { return Ok(()) };
        let context = text_at(build, &["context"]).unwrap_or(".".into());
        if is_remote(&context) {
            service.runtime.note("`build.context` is not on this machine, and is not read");
        }
        service.runtime.context = Some(self.loader.path(&context));
        service.build.file = text_at(build, &["dockerfile"]);
        service.build.inline = text_at(build, &["dockerfile_inline"]);
        service.build.target = text_at(build, &["target"]);
        for written in self.variables(build.get("args"), &mut service.outside)? {
            service.build.arguments.extend(written.value.map(|value| (written.name, value)));
        }
        Ok(())
    }
}

/// Collects the variables of the shell and of `.env` that the service's fields have used.
fn add_outside(value: &Value, service: &mut Service) {
    for entry in value.entries() {
        if keys::row_of(keys::SERVICE, &entry.key).is_some_and(|it| it.treatment == Treatment::Read) {
            let used = entry.value.outside();
            if ["entrypoint", "command", "healthcheck"].contains(&entry.key.as_str()) {
                service.runtime.in_commands.extend(used.values.clone());
            }
            service.outside.add(&used);
        }
    }
}

fn command(service: &Value, key: &str) -> Result<Option<(Vec<String>, Place)>, PropertiesError> {
    let Some(value) = service.get(key).filter(|it| !it.is_null()) else { return Ok(None) };
    let words = match value.text() {
        Some(line) => command_words(line).ok_or_else(|| {
            let reason = "has an open quote, a last backslash or a bracket outside quotes. No shell reads it";
            value.place().error(format!("`{key}` {reason}"))
        })?,
        None => value.items().iter().filter_map(|it| printed(it)).collect(),
    };
    Ok(Some((words, value.place())))
}

fn replicas(service: &Value) -> Result<Option<u32>, PropertiesError> {
    let expected = format!("0 to {MOST_NODES} replicas");
    let count =
        |path: &[&str]| parsed(service, path, &expected, |it| it.parse().ok().filter(|it| *it <= MOST_NODES));
    Ok(count(&["scale"])?.or(count(&["deploy", "replicas"])?))
}

fn memory_limit(service: &Value) -> Result<Option<u64>, PropertiesError> {
    let limit = |path: &[&str]| parsed(service, path, A_SIZE, size).map(|it| it.filter(|bytes| *bytes > 0));
    Ok(limit(&["deploy", "resources", "limits", "memory"])?.or(limit(&["mem_limit"])?))
}

/// The policy in the form of `restart`. That of `deploy` wins.
fn restart(service: &Value) -> Result<Option<String>, PropertiesError> {
    // Compose takes the words of `restart` and of `restart_policy` in both places.
    let policy = |text: &str| match text {
        "" => Some(None),
        "no" | "none" | "false" => Some(Some("no".to_owned())),
        "always" | "any" => Some(Some("always".into())),
        "unless-stopped" | "on-failure" => Some(Some(text.into())),
        _ => text.strip_prefix("on-failure:")?.parse::<u32>().ok().map(|_| Some(text.into())),
    };
    let expected = "`no`, `always`, `unless-stopped`, `on-failure` or `on-failure:3`";
    let own = parsed(service, &["restart"], expected, policy)?.flatten();
    let Some(deploy) = service.at(&["deploy", "restart_policy"]) else { return Ok(own) };
    let condition = parsed(deploy, &["condition"], "`none`, `on-failure` or `any`", policy)?.flatten();
    let most = parsed(deploy, &["max_attempts"], "a number", |it| it.parse::<u32>().ok())?;
    Ok(match (condition, most) {
        (Some(policy), Some(most @ 1..)) if policy == "on-failure" => Some(format!("on-failure:{most}")),
        (policy, _) => policy.or(own),
    })
}

/// A service also waits for those whose names, namespaces or volumes it uses.
fn dependencies(service: &Value) -> BTreeMap<String, DependsOn> {
    let lists = ["links", "volumes_from"].into_iter().flat_map(|key| service.items_at(&[key]));
    let named = lists.filter_map(|it| it.text()).filter(|it| !it.starts_with("container:"));
    let shared =
        ["network_mode", "ipc", "pid", "uts"].map(|key| service.text_at(&[key])?.strip_prefix("service:"));
    let implied = named.filter_map(|it| it.split(':').next()).chain(shared.into_iter().flatten());
    let written = service.entries_at(&["depends_on"]).iter().map(|entry| {
        let condition = match entry.value.text_at(&["condition"]) {
            Some("service_healthy") => DependsOn::Healthy,
            Some("service_completed_successfully") => DependsOn::Completed,
            _ => DependsOn::Started,
        };
        (entry.key.clone(), condition)
    });
    let mut all: BTreeMap<_, _> = implied.map(|name| (name.to_owned(), DependsOn::Started)).collect();
    all.extend(written);
    all
}

fn health(value: &Value) -> Result<HealthCheck, PropertiesError> {
    let mut health = HealthCheck::default();
    if let Some(test) = value.get("test") {
        let words = Vec::from_iter(test.one_or_more().into_iter().filter_map(printed));
        let in_shell = |words: &[String]| [&["sh".to_owned(), "-c".into()], words].concat();
        health.test = match &words[..] {
            [] => None,
            _ if !test.is_list() => Some(in_shell(&words)),
            [first, ..] if first == "NONE" => Some(Vec::new()),
            [first, words @ ..] if first == "CMD" => Some(words.to_vec()),
            [first, words @ ..] if first == "CMD-SHELL" => Some(in_shell(words)),
            _ => return Err(test.place().error("this list must begin with `CMD`, `CMD-SHELL` or `NONE`")),
        };
    }
    if flag_at(value, &["disable"])? == Some(true) {
        health.test = Some(Vec::new());
    }
    for (key, field) in health.times() {
        *field = parsed(value, &[key], A_TIME, duration)?.filter(|it| !it.is_zero());
    }
    health.retries = parsed(value, &["retries"], "a number", |it| it.parse().ok())?.filter(|it| *it > 0);
    Ok(health)
}

fn add_names(value: &Value, service: &mut ComposeService) {
    let aliases = value.entries_at(&["networks"]).iter().flat_map(|it| it.value.items_at(&["aliases"]));
    service.hosts.extend(aliases.filter_map(|it| text_at(it, &[])));
    service.hosts.extend(["hostname", "container_name"].into_iter().filter_map(|key| text_at(value, &[key])));
    match value.text_at(&["network_mode"]) {
        Some("host") => service.has_host_network = true,
        None | Some("bridge" | "default") => {}
        Some(mode) => service.note(format!("`network_mode: {}` is not read", shown(mode))),
    }
}

fn add_ports(value: &Value, service: &mut ComposeService) -> Result<(), PropertiesError> {
    let exposed = value.items_at(&["expose"]).iter().filter(|it| it.text() != Some(""));
    for item in value.items_at(&["ports"]).iter().chain(exposed) {
        let short = printed(item).unwrap_or_default();
        let (numbers, protocol) = short.split_once('/').unwrap_or((&short, ""));
        let mut parts = numbers.rsplit(':').map(str::to_owned);
        let own = text_at(item, &["target"]).or(parts.next()).unwrap_or_default();
        let published = text_at(item, &["published"]).or(parts.next()).filter(|it| !it.is_empty());
        let protocol = item.text_at(&["protocol"]).unwrap_or(protocol).to_lowercase();
        let wrong = || {
            let (written, hint) = (shown(if item.is_map() { &own } else { &short }), item.outside().hint());
            item.place().error(format!("expected ports such as `8080:80`, not `{written}`{hint}"))
        };
        let is_known = ["", "tcp", "udp", "sctp"].contains(&protocol.as_str());
        let own = port_range(&own).filter(|_| is_known).ok_or_else(wrong)?;
        let published = published.map(|it| port_range(&it).ok_or_else(wrong)).transpose()?;
        // Docker gives a single port the first free one of a range.
        if published.as_ref().is_some_and(|it| it.len() != own.len() && own.len() > 1) {
            return Err(wrong());
        }
        if !["", "tcp"].contains(&protocol.as_str()) {
            service.note("only the TCP ports of `ports` and `expose` are read");
            continue;
        }
        if own.len() > MOST_PORTS {
            service.note(format!("only the first {MOST_PORTS} ports of a range are read"));
        }
        let own = own.take(MOST_PORTS).filter(|port| *port > 0);
        match published.filter(|it| *it.start() > 0) {
            Some(published) => service.ports.extend(published.zip(own)),
            None => service.exposed.extend(own),
        }
    }
    let mut seen = BTreeSet::new();
    service.ports.retain(|it| seen.insert(*it));
    service.exposed.retain(|it| seen.insert((0, *it)));
    Ok(())
}

/// The ports of `8000` or `8000-8002`.
fn port_range(text: &str) -> Option<RangeInclusive<u16>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    Some(first.parse().ok()?..=last.parse().ok()?).filter(|it| !it.is_empty())
}
