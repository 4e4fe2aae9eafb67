//! Rejects a project whose parts contradict each other, or refer to something that it lacks, as Compose does.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use super::{
    forms::cleaned,
    scalars::{flag_at, printed, size, text_at},
    service::Service,
    shapes::RESOURCES,
};
use crate::{
    PropertiesError, listed, shown,
    spelling::nearest,
    yaml::{Entry, Value},
};

pub(super) const REJECTED: &str = "Compose would reject this";

/// Keys of a service, each with the key below `deploy` that says the same.
const TWINS: [(&str, &[&str]); 5] = [
    ("scale", &["replicas"]),
    ("cpus", &["resources", "limits", "cpus"]),
    ("mem_limit", &["resources", "limits", "memory"]),
    ("pids_limit", &["resources", "limits", "pids"]),
    ("mem_reservation", &["resources", "reservations", "memory"]),
];

/// A service's use of another service, or of a resource.
struct Reference<'a> {
    /// The key of the project that must have it.
    kind: &'static str,
    name: &'a str,
    written: &'a Value,
}

/// `services` are what was read of the `started` entries. Returns notes about two mistakes that leave no doubt about the
/// project: a service without an image, which `--run` may give a command, and a named volume without a definition.
pub(super) fn check(
    project: &Value,
    started: &[&Entry],
    services: &[Service],
) -> Result<Vec<String>, PropertiesError> {
    let mut notes = Vec::new();
    let names = |kind| BTreeSet::from_iter(project.entries_at(&[kind]).iter().map(|it| it.key.as_str()));
    let defined = BTreeMap::from(RESOURCES.map(|kind| (kind, names(kind))));
    let running: BTreeSet<&str> = started.iter().map(|it| it.key.as_str()).collect();
    let mut containers = BTreeMap::new();
    // The default network exists if a container is on it.
    let has_default = started.iter().any(|it| {
        let is_on_it =
            it.value.entries_at(&["networks"]).is_empty() || it.value.at(&["networks", "default"]).is_some();
        is_on_it && has_networks(&it.value)
    });
    for (entry, service) in started.iter().zip(services) {
        let user = shown(&entry.key);
        if let Some(other) =
            entry.value.text_at(&["container_name"]).and_then(|it| containers.insert(it, &entry.key))
        {
            return Err(entry
                .place()
                .error(format!("`{user}` has the same `container_name` as `{}`", shown(other))));
        }
        if let Some(reason) = contradiction(&entry.value, service) {
            return Err(entry.place().error(format!("the service `{user}` {reason}")));
        }
        if service.image.is_empty() && !service.is_built && entry.value.get("provider").is_none() {
            let hint = entry.value.get("image").map(|it| it.outside().hint()).unwrap_or_default();
            notes.push(format!("{REJECTED}: `{user}` has neither `image` nor `build`{hint}"));
        }
        for Reference { kind, name, written } in references(&entry.value, service) {
            let error = |reason: &str| {
                Err(written.place().error(format!("`{user}` refers to `{}`, {reason}", shown(name))))
            };
            if has_default && (kind, name) == ("networks", "default") {
                continue;
            }
            if kind == "volumes" && !defined[kind].contains(name) {
                notes.push(format!("{REJECTED}: the project's `volumes` lack `{}`", shown(name)));
            } else if !defined[kind].contains(name) {
                let right = nearest(&shown(name), defined[kind].iter().copied());
                let help = right.map(|it| format!(". Did you mean `{}`?", shown(it))).unwrap_or_default();
                return error(&format!("which is not among the project's `{kind}`{help}"));
            }
            if kind == "services"
                && !running.contains(name)
                && flag_at(written, &["required"])? != Some(false)
            {
                let profile =
                    project.items_at(&["services", name, "profiles"]).iter().find_map(|it| it.text());
                let help = profile.map(|it| format!(". COMPOSE_PROFILES={} starts it", shown(it)));
                return error(&format!("whose profile is not active{}", help.unwrap_or_default()));
            }
        }
    }
    for (kind, sources) in
        [("configs", &["file", "environment", "content"][..]), ("secrets", &["file", "environment"])]
    {
        for entry in project.entries_at(&[kind]) {
            let has = |keys: &[&str]| keys.iter().filter(|key| entry.value.get(key).is_some()).count();
            if has(sources) > 1 || has(sources) + has(&["external"]) == 0 {
                let reason =
                    format!("`{kind}.{}` needs exactly one of these: {}", shown(&entry.key), listed(sources));
                return Err(entry.place().error(reason));
            }
        }
    }
    circle(services).map(|()| notes)
}

fn contradiction(value: &Value, service: &Service) -> Option<String> {
    let has = |path: &[&str]| text_at(value, path).is_some();
    let amount = |text: String| text.parse::<f64>().ok().or_else(|| Some(size(&text)? as f64));
    for (key, twin) in TWINS {
        let own = text_at(value, &[key]).and_then(amount).filter(|it| *it != 0.0 || key == "scale");
        let section = value.get("deploy").and_then(|it| it.at(&twin[..twin.len() - 1]));
        // To Compose, a limit that its section lacks is 0.
        let other = section.and_then(|it| {
            text_at(it, &twin[twin.len() - 1..]).and_then(amount).or((key != "scale").then_some(0.0))
        });
        if own.zip(other).is_some_and(|(own, other)| own != other) {
            return Some(format!("has different values in `{key}` and `deploy.{}`", twin.join(".")));
        }
    }
    let tmpfs = value.get("tmpfs").into_iter().flat_map(Value::one_or_more).filter_map(printed);
    let tmpfs = tmpfs.filter_map(|it| it.split(':').next().map(str::to_owned));
    let volumes = value.items_at(&["volumes"]).iter().filter_map(|it| text_at(it, &["target"]));
    let mut targets = BTreeSet::new();
    if let Some(twice) =
        tmpfs.chain(volumes.map(|it| cleaned(Path::new(&it)))).find(|it| !targets.insert(it.clone()))
    {
        return Some(format!("has two mounts at {}", shown(&twice)));
    }
    let platforms = value.items_at(&["build", "platforms"]);
    let reason = if has(&["build", "dockerfile"]) && has(&["build", "dockerfile_inline"]) {
        "has both `dockerfile` and `dockerfile_inline`"
    } else if has(&["network_mode"]) && !value.entries_at(&["networks"]).is_empty() {
        "has both `network_mode` and `networks`"
    } else if has(&["platform"])
        && !platforms.is_empty()
        && platforms.iter().all(|it| it.text() != value.text_at(&["platform"]))
    {
        "has a `platform` that is not among the `platforms` of its `build`"
    } else if has(&["container_name"]) && service.replicas > Some(1) {
        "has a `container_name`, and several replicas"
    } else {
        return None;
    };
    Some(reason.into())
}

fn references<'a>(value: &'a Value, service: &'a Service) -> Vec<Reference<'a>> {
    let dependencies: BTreeMap<&str, &Value> =
        value.entries_at(&["depends_on"]).iter().map(|it| (it.key.as_str(), &*it.value)).collect();
    let mut all = Vec::new();
    for name in service.runtime.depends_on.keys().map(String::as_str) {
        all.push(Reference {
            kind: "services",
            name,
            written: dependencies.get(name).copied().unwrap_or(value),
        });
    }
    for kind in ["networks", "models"] {
        let named = value.entries_at(&[kind]).iter();
        all.extend(named.map(|it| Reference { kind, name: &it.key, written: &it.value }));
    }
    for kind in ["volumes", "configs", "secrets"] {
        let named =
            value.items_at(&[kind]).iter().filter(|it| it.text_at(&["type"]).is_none_or(|it| it == "volume"));
        all.extend(
            named
                .filter_map(|written| Some(Reference { kind, name: written.text_at(&["source"])?, written })),
        );
    }
    all
}

/// Fails if services wait for each other.
fn circle(services: &[Service]) -> Result<(), PropertiesError> {
    let by_name: BTreeMap<&str, &Service> = services.iter().map(|it| (it.name.as_str(), it)).collect();
    let mut done = BTreeSet::new();
    for first in services {
        // The way from `first`, each service with the dependencies that are still to be followed.
        let mut way = vec![(first, first.runtime.depends_on.keys())];
        let mut entered = BTreeSet::from([&first.name]);
        while let Some((service, open)) = way.last_mut() {
            let service = *service;
            let Some(next) = open.find_map(|it| by_name.get(it.as_str()).filter(|_| !done.contains(it)))
            else {
                done.insert(&service.name);
                way.pop();
                continue;
            };
            if !entered.insert(&next.name) {
                let names = way.iter().map(|it| &it.0.name).skip_while(|it| **it != next.name);
                return Err(next
                    .place
                    .error(format!("these services wait for each other: {}", listed(names))));
            }
            way.push((next, next.runtime.depends_on.keys()));
        }
    }
    Ok(())
}

/// A note about the first two services that have no network in common.
pub(super) fn separated(started: &[&Entry]) -> Option<String> {
    let mut sets: BTreeMap<BTreeSet<&str>, &str> = BTreeMap::new();
    for entry in started.iter().filter(|it| has_networks(&it.value)) {
        let own = BTreeSet::from_iter(entry.value.entries_at(&["networks"]).iter().map(|it| it.key.as_str()));
        sets.entry(if own.is_empty() { ["default"].into() } else { own }).or_insert(&entry.key);
    }
    sets.iter().find_map(|(own, one)| {
        let (_, other) = sets.iter().find(|(networks, _)| networks.is_disjoint(own))?;
        Some(format!("all services share one network here, although `networks` separates {one} from {other}"))
    })
}

fn has_networks(service: &Value) -> bool {
    ["network_mode", "provider"].iter().all(|key| service.get(key).is_none())
}
