//! Makes a job of each hook of `pre_start`. The jobs run one after the other when the service could start, and it waits for them.

use std::path::PathBuf;

use super::{
    loader::Loader,
    runtime::ServiceReader,
    service::Service,
    stack::{ComposeVolume, DependsOn},
};
use crate::{
    PropertiesError,
    files::MOST_HOOKS,
    interpolation::{Environment, Scope},
    yaml::Entry,
};

/// What the container of a hook gets from its service.
const INHERITED: [&str; 7] = ["image", "build", "environment", "env_file", "volumes", "configs", "secrets"];
const OWN: [&str; 4] = ["image", "command", "user", "working_dir"];

pub(super) fn jobs(
    reader: &ServiceReader<'_>,
    entry: &Entry,
    service: &mut Service,
) -> Result<Vec<Service>, PropertiesError> {
    let hooks = entry.value.items_at(&["pre_start"]);
    if let Some(last) = hooks.get(MOST_HOOKS) {
        return Err(last.place().error(format!("`pre_start` has at most {MOST_HOOKS} entries")));
    }
    let mut names = (1..)
        .map(|nth| {
            format!("{}-pre-start{}", entry.key, if nth == 1 { String::new() } else { format!("-{nth}") })
        })
        .filter(|name| reader.project.at(&["services", name]).is_none());
    let mut all = Vec::new();
    for hook in hooks.iter().filter(|_| service.replicas != Some(0)) {
        let has_own_image = hook.text_at(&["image"]).is_some_and(|it| it != service.image);
        let is_inherited =
            |key: &str| INHERITED.contains(&key) && !(has_own_image && ["image", "build"].contains(&key));
        let inherited = entry.value.entries().iter().filter(|it| is_inherited(&it.key));
        let own = hook.entries().iter().filter(|it| OWN.contains(&it.key.as_str()) && !is_inherited(&it.key));
        let whole = Entry {
            line: hook.line,
            ..entry.with_value(hook.with_entries(inherited.chain(own).cloned().collect()))
        };
        reader.loader.spend(&whole.value)?;
        let mut job = reader.service(&whole)?;
        job.name = names.next().unwrap_or_default();
        reader.add_environment(&whole.value, &mut job)?;
        // A name alone in the hook's `environment` takes no value from the project.
        let scope = Scope {
            shell: &Environment::new(),
            of_files: Environment::new(),
            budget: reader.loader.scope.budget,
        };
        let loader = &Loader { scope, folder: PathBuf::new(), ..*reader.loader };
        ServiceReader { loader, ..*reader }.add_environment(&hook.with("env_file", None), &mut job)?;
        let it = &mut job.runtime;
        // Its service has the same notes.
        it.notes.clear();
        it.hook_of = Some(entry.key.clone());
        it.has_host_network = service.runtime.has_host_network;
        it.depends_on.clone_from(&service.runtime.depends_on);
        // Docker passes mounts on, but not the files that Compose has copied into the container.
        it.volumes.retain(|_, volume| !matches!(volume, ComposeVolume::Content(_)));
        if it.volumes.values().any(|volume| matches!(volume, ComposeVolume::Anonymous)) {
            it.note(format!("it does not share the anonymous volumes of {}", entry.key));
        }
        service.runtime.depends_on.insert(job.name.clone(), DependsOn::Completed);
        all.push(job);
    }
    Ok(all)
}
