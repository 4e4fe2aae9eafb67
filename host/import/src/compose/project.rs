//! Makes the services of a compose project, as `docker compose config` does: which files and variables count, the project's
//! name, and its profiles. `loader.rs` merges the files, and `runtime.rs` reads each service of the result.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    rc::Rc,
};

use super::{
    consistency,
    forms::cleaned,
    hooks, keys,
    loader::{Loader, PROJECT_NAME},
    runtime::ServiceReader,
    service::Service,
};
use crate::{
    Place, PropertiesError,
    dotenv::Variable,
    files::Budget,
    interpolation::{Environment, OutsideVariables, Scope},
    listed, shown,
    yaml::{Entry, Value},
};

/// The names under which Compose looks for a project, in its order.
const DEFAULT_FILES: [&str; 4] = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const OVERRIDES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];

/// The compose files that the user named.
pub struct ComposeFiles<'a> {
    /// Their documents. A later one changes the earlier ones.
    pub documents: Vec<Rc<Value>>,
    /// The folder of the first file. Paths begin there.
    pub folder: Option<&'a Path>,
    /// The file, if there is only one. Compose may add others to it.
    pub only_file: Option<&'a Path>,
    /// The folder that the user named in place of that file.
    pub named_folder: Option<&'a Path>,
    /// The variables of the files that the user named in place of `.env`.
    pub variables: Option<Vec<Variable>>,
    pub shell: &'a Environment,
    pub budget: &'a Budget,
}

/// The services of a project.
#[derive(Default)]
pub(super) struct Project {
    /// The names of built images begin with it.
    pub(super) name: String,
    /// With a job for each hook of `pre_start`.
    pub(super) started: Vec<Service>,
    /// Those whose profiles are not active.
    pub(super) dormant: Vec<Service>,
    /// Which files are read without being named, and which keys of the project are not read.
    pub(super) notes: Vec<String>,
    /// Says that services reach each other here which have no network in common.
    pub(super) separated: Option<String>,
}

/// The files that `docker compose` reads in this folder, besides those that they refer to. Empty if it finds no project.
pub(crate) fn files_in(folder: &Path, shell: &Environment) -> Vec<PathBuf> {
    let scope = Scope { shell, of_files: Environment::new(), budget: &Budget::default() };
    let mut loader = Loader { scope, root: folder, folder: folder.to_owned(), depth: 0 };
    // The import reads `.env` again, and reports its mistakes then.
    let has_variables = folder.is_dir() && loader.take_default_variables(folder).is_ok();
    match (loader.listed_files(folder), first_of(&DEFAULT_FILES, folder)) {
        (Some(listed), _) if has_variables && listed[0].is_file() => listed,
        (_, Some(first)) => [first].into_iter().chain(first_of(&OVERRIDES, folder)).collect(),
        (_, None) => Vec::new(),
    }
}

fn first_of(names: &[&str], folder: &Path) -> Option<PathBuf> {
    names.iter().map(|name| folder.join(name)).find(|file| file.is_file())
}

impl Loader<'_> {
    fn setting(&self, name: &str) -> Option<&str> {
        self.scope.get(name, &mut OutsideVariables::default()).filter(|it| !it.is_empty())
    }

    /// Reads `.env`, or the files that the shell names in its place.
    fn take_default_variables(&mut self, folder: &Path) -> Result<(), PropertiesError> {
        let (shell, place) = (self.scope.shell, &Place::default());
        let is_true = |it: &String| ["1", "t", "true"].contains(&it.to_lowercase().as_str());
        match shell.get("COMPOSE_ENV_FILES").filter(|it| !it.is_empty()) {
            Some(list) => {
                self.take_variables(&Vec::from_iter(list.split(',').map(|it| folder.join(it))), true, place)
            }
            None if shell.get("COMPOSE_DISABLE_ENV_FILE").is_some_and(is_true) => Ok(()),
            None => self.take_variables(&[folder.join(".env")], false, place),
        }
    }

    /// The files of `COMPOSE_FILE`, for `docker compose` in this folder.
    fn listed_files(&self, folder: &Path) -> Option<Vec<PathBuf>> {
        let separator = self.setting("COMPOSE_PATH_SEPARATOR").unwrap_or(":");
        Some(self.setting("COMPOSE_FILE")?.split(separator).map(|it| folder.join(it)).collect())
    }

    /// The documents of the project. A folder, or a single file with a default name, stands for `docker compose` without `-f`.
    fn chosen_documents(
        &mut self,
        files: &ComposeFiles<'_>,
        notes: &mut Vec<String>,
    ) -> Result<Vec<Rc<Value>>, PropertiesError> {
        let (place, here) = (&Place::default(), files.named_folder.unwrap_or(self.root));
        match (&files.variables, files.folder) {
            (Some(given), _) => {
                self.scope.of_files.extend(given.iter().map(|it| (it.name.clone(), it.value.clone())))
            }
            (None, Some(_)) => self.take_default_variables(here)?,
            (None, None) => {}
        }
        let mut documents = files.documents.clone();
        let is_default =
            |file: &&Path| files.named_folder.is_some() || DEFAULT_FILES.iter().any(|it| file.ends_with(it));
        let Some(named) = files.only_file.filter(is_default) else { return Ok(documents) };
        let is_named = |file: &PathBuf| cleaned(file) == cleaned(named);
        if let Some(all) =
            self.listed_files(here).filter(|all| files.named_folder.is_some() || all.iter().any(is_named))
        {
            self.folder = all[0].parent().unwrap_or(here).to_owned();
            if files.variables.is_none() && cleaned(&self.folder) != cleaned(here) {
                self.take_default_variables(&self.folder.clone())?;
            }
            documents.clear();
            for file in &all {
                documents.extend(if is_named(file) {
                    files.documents.clone()
                } else {
                    self.documents(file, place)?
                });
            }
            notes.push(format!(
                "COMPOSE_FILE names the files: {}",
                listed(all.iter().map(|it| self.name_of(it)))
            ));
        } else if let Some(file) = first_of(&OVERRIDES, here) {
            documents.extend(self.documents(&file, place)?);
            notes.push(format!("{} is read, too, as Compose does", self.name_of(&file)));
        }
        Ok(documents)
    }

    fn project_name(&self, documents: &[Rc<Value>]) -> Result<String, PropertiesError> {
        let normal = |name: &str| {
            let name =
                name.to_lowercase().replace(|it: char| !it.is_ascii_alphanumeric() && !"-_".contains(it), "");
            name.trim_start_matches(['-', '_']).to_owned()
        };
        if let Some(given) = self.setting(PROJECT_NAME) {
            let reason =
                format!("{PROJECT_NAME}={}: expected lowercase letters, digits, `-` and `_`", shown(given));
            return if normal(given) == given {
                Ok(given.into())
            } else {
                Err(PropertiesError::new(0, reason))
            };
        }
        if let Some(name) =
            documents.iter().filter_map(|it| it.get("name")).rfind(|it| it.text_at(&[]).is_some())
        {
            return Ok(normal(self.interpolated(&Rc::new(name.clone()))?.text().unwrap_or_default()));
        }
        let folder = std::path::absolute(self.folder.join(".")).map(|it| cleaned(&it)).unwrap_or_default();
        Ok(normal(folder.rsplit('/').next().unwrap_or_default()))
    }
}

pub(super) fn project(files: &ComposeFiles<'_>) -> Result<Project, PropertiesError> {
    let scope = Scope { shell: files.shell, of_files: Environment::new(), budget: files.budget };
    let root = files.folder.unwrap_or(Path::new(""));
    let mut loader = Loader { scope, root, folder: root.to_owned(), depth: 0 };
    let mut project = Project::default();
    let documents = loader.chosen_documents(files, &mut project.notes)?;
    project.name = loader.project_name(&documents)?;
    let mut shell = files.shell.clone();
    shell.insert(PROJECT_NAME.into(), project.name.clone());
    let loader = Loader { scope: Scope { shell: &shell, ..loader.scope }, ..loader };
    let Some(tree) = loader.project(&documents)? else { return Ok(project) };
    // A service has the notes about itself and about what it uses.
    let unread = keys::PROJECT.unread(&tree, "").into_iter().filter(|key| !key.contains('.'));
    project.notes.extend(unread.map(|key| format!("`{key}` is not read")));
    let active: BTreeSet<&str> =
        loader.setting("COMPOSE_PROFILES").unwrap_or_default().split(',').map(str::trim).collect();
    let reader = ServiceReader { loader: &loader, project: &tree, project_name: &project.name };
    let (started, dormant): (Vec<_>, Vec<_>) = tree.entries_at(&["services"]).iter().partition(|entry| {
        let profiles = entry.value.items_at(&["profiles"]);
        let is_active = |name: &str| active.contains(name) || active.contains("*");
        profiles.is_empty() || profiles.iter().filter_map(|it| it.text()).any(is_active)
    });
    for entry in &dormant {
        let mut service = reader.service(entry)?;
        // Compose opens no `env_file` of such a service, so their mistakes do not count.
        service.unread = reader.add_environment(&entry.value, &mut service).err();
        project.dormant.push(service);
    }
    let mut services = Vec::new();
    for entry in &started {
        let mut service = reader.service(entry)?;
        reader.add_environment(&entry.value, &mut service)?;
        services.push(service);
    }
    project.notes.extend(consistency::check(&tree, &started, &services)?);
    project.separated = consistency::separated(&started);
    add_link_aliases(&started, &mut services);
    for (entry, mut service) in started.into_iter().zip(services) {
        project.started.extend(hooks::jobs(&reader, entry, &mut service)?);
        project.started.push(service);
    }
    Ok(project)
}

/// `links: [db:store]` gives `db` a further name.
fn add_link_aliases(entries: &[&Entry], services: &mut [Service]) {
    let mut by_name: BTreeMap<String, &mut Service> =
        services.iter_mut().map(|it| (it.name.clone(), it)).collect();
    let links = entries.iter().flat_map(|it| it.value.items_at(&["links"]));
    for (name, alias) in links.filter_map(|it| it.text()?.split_once(':')) {
        if let Some(service) = by_name.get_mut(name) {
            service.runtime.hosts.insert(alias.into());
        }
    }
}
