//! Gives each service its Dockerfile. A broker also takes the image, variables, command and files from it.

use std::collections::BTreeMap;

use super::{Dockerfile, EntrySource, Reader, label_of, name_of};
use crate::{
    PropertiesError,
    compose::{
        container::STARTERS,
        images::{Image, ImageFamily},
        service::{Mount, MountSource, Service},
    },
    dotenv::Variable,
    files::Budget,
    interpolation::Environment,
    listed, shown,
    variables::{self, Naming},
};

/// The programs by which a container on any image belongs to the cluster.
const OF_KAFKA: [&str; 3] = ["kafka-server-start", "zookeeper-server-start", "kafka-topics"];

/// `docker.io/library/shop:latest` is `shop`.
fn short(image: &str) -> &str {
    image.trim_start_matches("docker.io/").trim_start_matches("library/").trim_end_matches(":latest")
}

fn builds(service: &Service, image: &str, project: &str) -> bool {
    let is_default = || ["-", "_"].iter().any(|it| short(image) == format!("{project}{it}{}", service.name));
    service.is_built
        && if service.image.is_empty() { is_default() } else { short(&service.image) == short(image) }
}

/// The variables that Docker gives each build.
fn platform() -> Environment {
    let processor = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };
    let values =
        [("OS", "linux".into()), ("ARCH", processor.into()), ("PLATFORM", format!("linux/{processor}"))];
    let of = |side| values.clone().map(|(name, value)| (format!("{side}{name}"), value));
    ["BUILD", "TARGET"].into_iter().flat_map(of).collect()
}

/// `project` is the name of the project.
pub(crate) fn read_all(
    services: &mut [&mut Service],
    project: &str,
    budget: &Budget,
) -> Result<(), PropertiesError> {
    read_each(services, project, budget)?;
    // A later service may build the base of an earlier one.
    let mut bases = services.iter().filter_map(|it| Some((&it.name, &it.runtime.dockerfile.as_ref()?.base)));
    if bases.any(|(name, base)| services.iter().any(|it| it.name != *name && builds(it, base, project))) {
        read_each(services, project, budget)?;
    }
    note_shared_programs(services);
    for nth in 0..services.len() {
        let own = &*services[nth];
        if let Some(builder) = services.iter().find(|it| !own.is_built && builds(it, &own.image, project)) {
            let (context, dockerfile) = (builder.runtime.context.clone(), builder.runtime.dockerfile.clone());
            let own = &mut *services[nth];
            (own.is_built, own.runtime.context, own.runtime.dockerfile) = (true, context, dockerfile);
        }
    }
    services.iter_mut().try_for_each(|it| join_cluster(it, budget))
}

fn read_each(services: &mut [&mut Service], project: &str, budget: &Budget) -> Result<(), PropertiesError> {
    let mut outputs = BTreeMap::new();
    for nth in 0..services.len() {
        let service = &*services[nth];
        let Some(context) = service.runtime.context.as_deref().filter(|_| service.is_built) else { continue };
        let built = |image: &str| {
            let other = services.iter().find(|it| it.name != service.name && builds(it, image, project))?;
            other.runtime.dockerfile.clone()
        };
        let (build, outputs) = (&service.build, &mut outputs);
        let (global, stages) = (platform(), Vec::new());
        let assigned = build.arguments.clone().into_iter().collect();
        let reader = Reader { context, build, budget, built: &built, outputs, global, stages, assigned };
        services[nth].runtime.dockerfile = Some(reader.read(&service.place)?);
    }
    Ok(())
}

/// Two images may build different programs at one path. The user's machine has only one of them.
fn note_shared_programs(services: &mut [&mut Service]) {
    let program = |service: &Service| {
        let built = service.runtime.dockerfile.as_ref()?;
        let line = [&built.entrypoint[..], &built.command].concat().join(" ");
        built.entries.iter().rev().find_map(|entry| {
            let local =
                entry.local().filter(|it| !it.is_dir() && it.extension().is_none_or(|it| it == "jar"))?;
            let words = Vec::from_iter(entry.steps.iter().map(|it| it.words.clone()));
            (line.contains(name_of(&entry.target)) && !words.is_empty()).then(|| (local.to_owned(), words))
        })
    };
    let all = Vec::from_iter(services.iter().filter_map(|it| Some((it.name.clone(), program(it)?))));
    for service in services {
        let Some((_, (path, words))) = all.iter().find(|it| it.0 == service.name) else { continue };
        let others =
            listed(all.iter().filter(|(_, other)| other.0 == *path && other.1 != *words).map(|it| &it.0));
        if let Some(built) = service.runtime.dockerfile.as_mut().filter(|_| !others.is_empty()) {
            built.unread.push(format!(
                "its own `{}`: another command builds that file for {others}",
                shown(&label_of(path))
            ));
        }
    }
}

/// Lets a broker, ZooKeeper or a container with Kafka's tools look as if the compose file had all that its Dockerfile has.
fn join_cluster(service: &mut Service, budget: &Budget) -> Result<(), PropertiesError> {
    let Some(built) = service.runtime.dockerfile.clone() else { return Ok(()) };
    let variable = |(name, value): (&String, &String)| {
        Some(Variable { place: built.places.get(name)?.clone(), name: name.clone(), value: value.clone() })
    };
    let environment =
        Vec::from_iter(built.environment.iter().filter_map(variable).chain(service.environment.clone()));
    let is_known = !matches!(Image::of(&built.base).family, ImageFamily::Unknown | ImageFamily::Companion);
    let has_variables =
        variables::are_of_a_node(&variables::settings(&environment, Naming::guessed(&environment)).settings);
    if !is_known && !has_variables && !starts_kafka(service, &built, budget)? {
        return Ok(());
    }
    service.environment = environment;
    if is_known {
        service.image.clone_from(&built.base);
    }
    // The script of an unknown image makes settings of the variables, in a way that cannot be followed.
    if (is_known || !has_variables) && service.entrypoint.is_none() {
        let own = |words: &[String]| (!words.is_empty()).then(|| (words.to_vec(), service.place.clone()));
        service.entrypoint = own(&built.entrypoint);
        service.command = service.command.take().or(own(&built.command));
    }
    let mounts = built.entries.iter().filter_map(|entry| {
        let target = entry.target.to_string_lossy().into_owned();
        let (name, source) = match &entry.source {
            _ if STARTERS.iter().any(|it| target.ends_with(it)) => return None,
            EntrySource::Local(path) if entry.steps.is_empty() => {
                (label_of(path), MountSource::Path(path.clone()))
            }
            EntrySource::Text(text) => {
                (format!("the text of {},", entry.place), MountSource::Text(text.clone()))
            }
            _ => return None,
        };
        Some(Mount { name, source, target })
    });
    service.mounts.splice(..0, mounts);
    Ok(())
}

/// Whether the command, or a script that it names, runs one of Kafka's programs.
fn starts_kafka(service: &Service, built: &Dockerfile, budget: &Budget) -> Result<bool, PropertiesError> {
    let mut text = [service.words(), built.entrypoint.clone(), built.command.clone()].concat().join(" ");
    let scripts = text.split_whitespace().filter(|it| it.ends_with(".sh"));
    let scripts =
        Vec::from_iter(scripts.filter_map(|it| built.files().local(&super::normal(&built.workdir.join(it)))));
    for script in scripts {
        text += &budget.read(&script, &service.place)?.unwrap_or_default();
    }
    Ok(OF_KAFKA.iter().any(|it| text.contains(it)))
}
