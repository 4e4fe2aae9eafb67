//! Compares the import with the answers of `docker compose config`, which `tests/compose/compare` records.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use super::{
    consistency::REJECTED,
    files_in,
    forms::cleaned,
    keys::{self, Shape, Treatment},
    project::{ComposeFiles, Project, project},
    scalars::duration,
    service::Service,
    stack::{ComposeVolume, DependsOn},
};
use crate::{
    PropertiesError,
    files::Budget,
    interpolation::Environment,
    yaml::{self, Value},
};

/// The fields of a service by their names. Those without a value are left out.
#[derive(Default)]
struct Fields(BTreeMap<&'static str, String>);

impl Fields {
    fn set(&mut self, name: &'static str, value: impl std::fmt::Debug) {
        let text = format!("{value:?}");
        self.0.insert(name, text);
        self.0.retain(|_, it| !["None", "[]", "{}", "false"].contains(&it.as_str()));
    }
}

fn fields_of(service: &Service) -> Fields {
    let (mut all, it) = (Fields::default(), &service.runtime);
    let words = |field: &Option<(Vec<String>, _)>| field.clone().map(|it| it.0);
    all.set("image", it.images.first());
    all.set("entrypoint", words(&service.entrypoint));
    all.set("command", words(&service.command));
    let mut environment = Environment::new();
    environment.extend(service.environment.iter().map(|it| (it.name.clone(), it.value.clone())));
    all.set("environment", environment);
    all.set("replicas", service.replicas);
    all.set("profiles", BTreeSet::from_iter(&service.profiles));
    all.set("working_dir", &it.workdir);
    all.set("user", &it.user);
    all.set("restart", &it.restart);
    all.set("init", it.has_init);
    all.set("stop_signal", &it.stop_signal);
    all.set("stop_grace_period", it.stop_grace_period);
    all.set("memory", it.memory_limit);
    all.set("hostname", &it.hostname);
    all.set("depends_on", &it.depends_on);
    all.set("test", &it.health.test);
    all.set("retries", it.health.retries);
    it.health.clone().times().into_iter().for_each(|(key, time)| all.set(key, time));
    all.set("hosts", &it.hosts);
    all.set("ports", BTreeSet::from_iter(&it.ports));
    all.set("expose", BTreeSet::from_iter(&it.exposed));
    all.set("host network", it.has_host_network);
    let volume = |volume: &ComposeVolume| match volume {
        ComposeVolume::Bind(path, is_read_only) => {
            format!("{:?}", ComposeVolume::Bind(cleaned(path).into(), *is_read_only))
        }
        other => format!("{other:?}"),
    };
    all.set("volumes", BTreeMap::from_iter(it.volumes.iter().map(|it| (it.0, volume(it.1)))));
    all.set("context", it.context.as_deref().map(cleaned));
    all.set("dockerfile", service.build.file.as_ref().filter(|it| *it != "Dockerfile"));
    all.set("dockerfile_inline", &service.build.inline);
    all.set("target", &service.build.target);
    all.set("args", &service.build.arguments);
    all
}

/// Compose's answer. It remembers which values the comparison has looked at.
struct Answer<'a> {
    project: &'a Value,
    folder: &'a Path,
    compared: RefCell<BTreeSet<*const Value>>,
}

impl Answer<'_> {
    fn text(&self, value: &Value, path: &[&str]) -> Option<String> {
        let value = value.at(path)?;
        self.compared.borrow_mut().insert(value);
        // The answer is a compose file again, so it doubles each dollar sign.
        Some(value.text()?.replace("$$", "$"))
    }

    fn word(&self, value: &Value, path: &[&str]) -> Option<String> {
        self.text(value, path).filter(|it| !it.is_empty())
    }

    fn number(&self, value: &Value, path: &[&str]) -> Option<u64> {
        self.text(value, path).map(|it| it.parse().expect("it is a number"))
    }

    fn time(&self, value: &Value, path: &[&str]) -> Option<Duration> {
        self.text(value, path).map(|it| duration(&it).expect("it is a time"))
    }

    fn is_set(&self, value: &Value, path: &[&str]) -> bool {
        self.text(value, path).is_some_and(|it| it == "true")
    }

    fn list(&self, value: &Value, path: &[&str]) -> Option<Vec<String>> {
        Some(
            value
                .at(path)
                .filter(|it| it.is_list())?
                .items()
                .iter()
                .filter_map(|it| self.text(it, &[]))
                .collect(),
        )
    }

    fn variables(&self, value: &Value, path: &[&str]) -> Environment {
        value
            .entries_at(path)
            .iter()
            .filter_map(|it| Some((it.key.clone(), self.text(&it.value, &[])?)))
            .collect()
    }

    /// The fields of a service, and those of the jobs of its `pre_start`.
    fn containers(&self, name: &str, it: &Value, started: &BTreeSet<&str>) -> Vec<(String, Fields)> {
        let condition = |value: &Value| match (
            self.text(value, &["condition"]).as_deref(),
            self.is_set(value, &["required"]),
        ) {
            (Some("service_healthy"), _) => DependsOn::Healthy,
            (Some("service_completed_successfully"), _) => DependsOn::Completed,
            _ => DependsOn::Started,
        };
        let mut after = BTreeMap::from_iter(
            it.entries_at(&["depends_on"]).iter().map(|it| (it.key.clone(), condition(&it.value))),
        );
        let replicas = self.number(it, &["deploy", "replicas"]).or(self.number(it, &["scale"]));
        let mut all = Vec::new();
        for (hook, nth) in it.items_at(&["pre_start"]).iter().zip(1..) {
            let mut fields = Fields::default();
            let own = self.word(hook, &["image"]);
            self.add_shared(name, it, Some(hook), &mut fields);
            if own.is_some() {
                fields.set("image", &own);
            }
            // The answer has the service's image in a hook without one.
            if own.is_some() && own != self.word(it, &["image"]) {
                fields.0.retain(|key, _| !BUILD_FIELDS.contains(key));
            }
            fields.set("depends_on", &after);
            let job = if nth == 1 { format!("{name}-pre-start") } else { format!("{name}-pre-start-{nth}") };
            if replicas != Some(0) {
                after.insert(job.clone(), DependsOn::Completed);
                all.push((job, fields));
            }
        }
        let mut fields = Fields::default();
        self.add_shared(name, it, None, &mut fields);
        fields.set("depends_on", after);
        fields.set("replicas", replicas);
        self.add_life(it, &mut fields);
        self.add_addresses(name, it, started, &mut fields);
        all.push((name.into(), fields));
        all
    }

    /// What both a service and its hooks have.
    fn add_shared(&self, name: &str, service: &Value, hook: Option<&Value>, all: &mut Fields) {
        let it = hook.unwrap_or(service);
        let built = service
            .get("build")
            .map(|_| format!("{}-{name}", self.project.text_at(&["name"]).unwrap_or_default()));
        all.set("image", self.word(service, &["image"]).or(built));
        all.set("command", self.list(it, &["command"]));
        all.set("working_dir", self.word(it, &["working_dir"]));
        all.set("user", self.word(it, &["user"]));
        let mut environment = self.variables(service, &["environment"]);
        for entry in hook.map(|it| it.entries_at(&["environment"])).unwrap_or_default() {
            environment.remove(&entry.key);
        }
        environment.extend(self.variables(it, &["environment"]));
        all.set("environment", environment);
        all.set("host network", self.text_is(service, "network_mode", &["host", "bridge"]) == Some("host"));
        // The answer leaves empty texts out. An empty context is the folder in which Compose runs.
        let here = service.get("build").map(|_| cleaned(self.folder));
        all.set("context", self.word(service, &["build", "context"]).or(here));
        all.set("dockerfile", self.word(service, &["build", "dockerfile"]).filter(|it| it != "Dockerfile"));
        all.set("dockerfile_inline", self.word(service, &["build", "dockerfile_inline"]));
        all.set("target", self.word(service, &["build", "target"]));
        all.set("args", self.variables(service, &["build", "args"]));
        let mut volumes = self.volumes(service);
        if hook.is_none() {
            let tmpfs = self.list(service, &["tmpfs"]).unwrap_or_default();
            let targets = tmpfs.iter().filter_map(|it| it.split(':').next()).map(|it| cleaned(Path::new(it)));
            volumes.extend(targets.map(|it| (it, ComposeVolume::Tmpfs)));
        }
        volumes.retain(|_, it| hook.is_none() || !matches!(it, ComposeVolume::Content(_)));
        all.set("volumes", BTreeMap::from_iter(volumes.iter().map(|it| (it.0, format!("{:?}", it.1)))));
    }

    /// The value of a key, which counts as compared only if it is one of the `known` ones.
    fn text_is<'k>(&self, value: &Value, key: &str, known: &[&'k str]) -> Option<&'k str> {
        let found = known.iter().find(|it| value.text_at(&[key]) == Some(**it))?;
        self.text(value, &[key]).map(|_| *found)
    }

    fn add_life(&self, it: &Value, all: &mut Fields) {
        all.set(
            "entrypoint",
            self.list(it, &["entrypoint"]).map(|it| if it == [""] { Vec::new() } else { it }),
        );
        all.set("profiles", BTreeSet::from_iter(self.list(it, &["profiles"]).unwrap_or_default()));
        all.set("init", self.is_set(it, &["init"]));
        all.set("stop_signal", self.word(it, &["stop_signal"]));
        all.set("stop_grace_period", self.time(it, &["stop_grace_period"]));
        all.set(
            "memory",
            self.number(it, &["deploy", "resources", "limits", "memory"]).or(self.number(it, &["mem_limit"])),
        );
        let policy = |key| self.word(it, &["deploy", "restart_policy", key]);
        let restart =
            match (policy("condition").as_deref(), policy("max_attempts"), self.word(it, &["restart"])) {
                (Some("none"), ..) => Some("no".into()),
                (Some("any"), ..) => Some("always".into()),
                (Some("on-failure"), Some(most), _) => Some(format!("on-failure:{most}")),
                (condition, _, own) => condition.map(String::from).or(own),
            };
        all.set("restart", restart);
        let test = self.list(it, &["healthcheck", "test"]).map(|words| match words[0].as_str() {
            "CMD" => words[1..].to_vec(),
            "CMD-SHELL" => ["sh".into(), "-c".into()].into_iter().chain(words.into_iter().skip(1)).collect(),
            _ => Vec::new(),
        });
        all.set("test", if self.is_set(it, &["healthcheck", "disable"]) { Some(Vec::new()) } else { test });
        all.set("retries", self.number(it, &["healthcheck", "retries"]).filter(|it| *it > 0));
        for key in ["interval", "timeout", "start_period", "start_interval"] {
            all.set(key, self.time(it, &["healthcheck", key]).filter(|it| !it.is_zero()));
        }
    }

    fn add_addresses(&self, name: &str, it: &Value, started: &BTreeSet<&str>, all: &mut Fields) {
        let aliases = it.entries_at(&["networks"]).iter().filter_map(|it| self.list(&it.value, &["aliases"]));
        let own = ["hostname", "container_name"].into_iter().filter_map(|key| self.word(it, &[key]));
        let links =
            started.iter().filter_map(|it| self.list(self.project, &["services", it, "links"])).flatten();
        let linked = links.filter_map(|it| it.strip_prefix(&format!("{name}:")).map(String::from));
        all.set("hosts", BTreeSet::from_iter(aliases.flatten().chain(own).chain(linked)));
        all.set("hostname", self.word(it, &["hostname"]));
        let range = |text: &str| {
            let ends = Vec::from_iter(text.split('-').map(|it| it.parse::<u64>().expect("it is a port")));
            ends[0]..=ends[ends.len() - 1]
        };
        let (mut ports, mut exposed) = (BTreeSet::new(), BTreeSet::new());
        for port in
            it.items_at(&["ports"]).iter().filter(|it| self.text_is(it, "protocol", &["tcp"]).is_some())
        {
            let own = self.number(port, &["target"]).expect("a port has a target");
            match self.word(port, &["published"]) {
                Some(published) => ports.insert((*range(&published).start(), own)),
                None => exposed.insert(own),
            };
        }
        for port in
            it.items_at(&["expose"]).iter().filter(|it| it.text().is_some_and(|it| !it.ends_with("/udp")))
        {
            exposed.extend(range(self.text(port, &[]).unwrap_or_default().trim_end_matches("/tcp")));
        }
        all.set("ports", ports);
        all.set("expose", exposed);
    }

    fn volumes(&self, service: &Value) -> BTreeMap<String, ComposeVolume> {
        let mut all = BTreeMap::new();
        for it in service.items_at(&["volumes"]) {
            let Some(kind) = self.text_is(it, "type", &["bind", "volume", "tmpfs"]) else { continue };
            let (is_read_only, subpath) =
                (self.is_set(it, &["read_only"]), self.word(it, &["volume", "subpath"]));
            let volume = match (kind, self.word(it, &["source"])) {
                ("bind", source) => {
                    ComposeVolume::Bind(cleaned(Path::new(&source.unwrap_or_default())).into(), is_read_only)
                }
                ("volume", Some(name)) => self.named_volume(&name, subpath, is_read_only),
                ("volume", None) => ComposeVolume::Anonymous,
                _ => ComposeVolume::Tmpfs,
            };
            all.insert(self.word(it, &["target"]).expect("a volume has a target"), volume);
        }
        for (kind, folder) in [("configs", "/"), ("secrets", "/run/secrets")] {
            for it in service.items_at(&[kind]) {
                let name = self.word(it, &["source"]).expect("it has a source");
                let target = Path::new(folder).join(self.word(it, &["target"]).unwrap_or(name.clone()));
                let defined = |key| self.text(self.project, &[kind, &name, key]);
                let of_shell = defined("environment").map(|name| shell()[&name].clone());
                let file = defined("file").map(|it| ComposeVolume::Bind(it.into(), true));
                let empty = self.project.at(&[kind, &name, "external"]).is_none().then(String::new);
                let volume = file.or(defined("content").or(of_shell).or(empty).map(ComposeVolume::Content));
                all.extend(volume.map(|it| (cleaned(&target), it)));
            }
        }
        all
    }

    fn named_volume(&self, key: &str, subpath: Option<String>, is_read_only: bool) -> ComposeVolume {
        let defined = self.project.at(&["volumes", key]).expect("the volume is defined");
        let is_local =
            defined.get("driver").is_none() || self.text_is(defined, "driver", &["local"]).is_some();
        let option = |key| defined.text_at(&["driver_opts", key]).filter(|_| is_local).unwrap_or_default();
        let subpath = subpath.map(|it| format!("/{it}")).unwrap_or_default();
        if option("o").starts_with("bind") {
            let device = self.variables(defined, &["driver_opts"]).remove("device").unwrap_or_default();
            // Compose makes the path absolute when it creates the volume.
            return ComposeVolume::Bind(cleaned(&self.folder.join(device + &subpath)).into(), is_read_only);
        }
        let mounts = self.project.entries_at(&["services"]).iter().flat_map(|service| {
            let replicas =
                service.value.text_at(&["scale"]).or(service.value.text_at(&["deploy", "replicas"]));
            let own = service
                .value
                .items_at(&["volumes"])
                .iter()
                .filter(|it| it.text_at(&["type"]) == Some("volume"));
            own.filter(|it| it.text_at(&["source"]) == Some(key))
                .map(move |_| replicas.is_none_or(|it| ["0", "1"].contains(&it)))
        });
        if option("type") == "tmpfs" && mounts.eq([true]) {
            self.variables(defined, &["driver_opts"]);
            return ComposeVolume::Tmpfs;
        }
        let name = self.word(defined, &["name"]);
        let all = self.project.entries_at(&["volumes"]).iter();
        let first =
            all.filter(|it| it.value.text_at(&["name"]) == name.as_deref()).map(|it| it.key.as_str()).min();
        ComposeVolume::Named(format!("{}{subpath}", first.unwrap_or(key)), is_read_only)
    }

    /// The keys below `value` that are not compared, not harmless, and in no note.
    fn silent(&self, shape: Shape, value: &Value, path: &str, notes: &str) -> Vec<String> {
        let is_noted = match path.strip_prefix("volumes.") {
            Some("tmpfs.size") => notes.contains("the size of a tmpfs"),
            _ if path.ends_with(".external") && !path.starts_with("volumes") => {
                notes.contains("is not among your files")
            }
            _ => notes.contains(&format!("`{path}`")) || notes.contains(&format!("`{path}:")),
        };
        let below = |key: &str| if path.is_empty() { key.into() } else { format!("{path}.{key}") };
        let is_empty = ["false", ""].contains(&value.text().unwrap_or_default())
            && value.items().is_empty()
            && value.entries().is_empty();
        match shape.fitting(value) {
            _ if is_empty || self.compared.borrow().contains(&std::ptr::from_ref(value)) => Vec::new(),
            // A note about `volumes` or `ports` is only about those items that are not compared at all.
            Some(Shape::List(item)) => {
                let is_touched = |it: &Value| {
                    it.entries()
                        .iter()
                        .any(|it| self.compared.borrow().contains(&std::ptr::from_ref(&*it.value)))
                };
                let items = value.items().iter().filter(|it| !is_noted || is_touched(it));
                items.flat_map(|it| self.silent(*item, it, path, notes)).collect()
            }
            Some(Shape::Keys(rows)) if !is_noted || path.ends_with("ports") || path == "volumes" => {
                let of_entry = |entry: &yaml::Entry| match keys::row_of(rows, &entry.key) {
                    Some(row) if matches!(row.treatment, Treatment::Harmless(_)) => Vec::new(),
                    Some(row) => self.silent(row.shape, &entry.value, &below(&entry.key), notes),
                    None => vec![below(&entry.key)],
                };
                value.entries().iter().flat_map(of_entry).collect()
            }
            _ if is_noted => Vec::new(),
            Some(Shape::Map(inner) | Shape::Named(inner)) => value
                .entries()
                .iter()
                .flat_map(|it| self.silent(*inner, &it.value, &below(&it.key), notes))
                .collect(),
            _ => vec![path.into()],
        }
    }

    /// How the project differs from the answer, and which keys it drops in silence.
    fn differences(&self, project: &Project) -> Vec<String> {
        let entries = self.project.entries_at(&["services"]);
        let started = entries.iter().map(|it| it.key.as_str()).collect();
        let mut theirs =
            BTreeMap::from_iter(entries.iter().flat_map(|it| self.containers(&it.key, &it.value, &started)));
        let mut found = Vec::from_iter(project.notes.iter().filter(|it| it.starts_with(REJECTED)).cloned());
        for service in &project.started {
            let name = &service.name;
            let Some(expected) = theirs.remove(name) else {
                found.push(format!("Compose has no service {name}"));
                continue;
            };
            let ours = fields_of(service);
            for key in BTreeSet::from_iter(ours.0.keys().chain(expected.0.keys())) {
                let [ours, theirs] =
                    [&ours, &expected].map(|it| it.0.get(key).map_or("nothing", String::as_str));
                found.extend(
                    (ours != theirs)
                        .then(|| format!("{name}, {key}:\n    Trial   {ours}\n    Compose {theirs}")),
                );
            }
            let Some(value) = self.project.at(&["services", name]) else { continue };
            let notes = service.runtime.notes.join("\n");
            let mut silent = self.silent(Shape::Keys(keys::SERVICE), value, "", &notes);
            for (kind, shape) in
                [("volumes", keys::VOLUME), ("configs", keys::CONFIG), ("secrets", keys::SECRET)]
            {
                let used = value
                    .items_at(&[kind])
                    .iter()
                    .filter(|it| it.text_at(&["type"]).is_none_or(|it| it == "volume"));
                for name in used.filter_map(|it| it.text_at(&["source"])) {
                    let defined = self.project.at(&[kind, name]).expect("it is defined").with("name", None);
                    silent.extend(self.silent(shape, &defined, &format!("{kind}.{name}"), &notes));
                }
            }
            found.extend(silent.iter().map(|key| format!("{name}: `{key}` passes in silence")));
        }
        found.extend(theirs.keys().map(|name| format!("Trial has no service {name}")));
        let is_noted = |key: &str| project.notes.iter().any(|it| it.contains(&format!("`{key}`")));
        let others =
            self.project.entries().iter().map(|it| it.key.as_str()).filter(|it| !it.starts_with("x-"));
        let others = others
            .filter(|key| !["name", "services", "networks", "volumes", "configs", "secrets"].contains(key));
        found.extend(others.filter(|key| !is_noted(key)).map(|key| format!("`{key}` passes in silence")));
        found
    }
}

const BUILD_FIELDS: [&str; 5] = ["context", "dockerfile", "dockerfile_inline", "target", "args"];

fn shell() -> Environment {
    [("OF_SHELL".into(), "shell".into()), ("HOME".into(), "/home/user".into())].into()
}

fn imported(folder: &Path) -> Result<Project, PropertiesError> {
    let file = files_in(folder, &shell()).remove(0);
    project(&ComposeFiles {
        documents: yaml::documents(&fs::read_to_string(&file).expect("the file can be read"), None)?,
        folder: file.parent(),
        only_file: Some(&file),
        named_folder: Some(folder),
        variables: None,
        shell: &shell(),
        budget: &Budget::default(),
    })
}

fn recordings() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compose")
}

/// `COMPOSE_PROJECTS` names a folder with other projects and answers.
#[test]
fn projects_are_read_as_compose_reads_them() {
    let source = std::env::var_os("COMPOSE_PROJECTS").map_or_else(recordings, PathBuf::from);
    let read = |name: &str| fs::read_to_string(source.join(name)).expect("the file can be read");
    let top = std::env::temp_dir().join(format!("trial-compose-{}", std::process::id()));
    let (projects, answers) =
        (read("projects.txt"), read("answers.txt").replace("/projects", &top.to_string_lossy()));
    let projects = Vec::from_iter(projects.split("\n=== ").skip(1));
    assert!(
        projects.len() > 20 && projects.len() == answers.lines().count(),
        "`compare --record` renews the answers"
    );
    let mut failures = Vec::new();
    for (text, answer) in projects.iter().zip(answers.lines()) {
        let (text, part) = text.split_once("\n!!! ").unwrap_or((text, ""));
        let (name, answer) = answer.split_once(' ').expect("an answer has a name");
        let folder = top.join(name);
        for (path, text) in text.split("\n>>> ").skip(1).map(|it| it.split_once('\n').unwrap_or((it, ""))) {
            fs::create_dir_all(folder.join(path).with_file_name("")).expect("the folder can be created");
            fs::write(folder.join(path), format!("{text}\n")).expect("the file can be written");
        }
        let answer = yaml::documents(answer, None).expect("the answer is JSON").remove(0);
        let differences = match (imported(&folder), answer.text()) {
            (Ok(project), None) => Answer { project: &answer, folder: &folder, compared: RefCell::default() }
                .differences(&project),
            (Ok(project), Some(_))
                if project.notes.iter().any(|it| it.starts_with(REJECTED) && it.contains(part.trim())) =>
            {
                Vec::new()
            }
            (Ok(_), Some(error)) => vec![format!("only Compose rejects it: {error}")],
            (Err(error), Some(_)) if error.to_string().contains(part.trim()) => Vec::new(),
            (Err(error), _) => vec![format!("Trial rejects it: {error}")],
        };
        failures.extend((!differences.is_empty()).then(|| format!("{name}\n  {}", differences.join("\n  "))));
    }
    fs::remove_dir_all(top).expect("the folder can be removed");
    assert!(
        failures.is_empty(),
        "{}\n{} of {} projects differ",
        failures.join("\n"),
        failures.len(),
        projects.len()
    );
}

/// Each key below `shape` with its treatment, by the paths of `keys.txt`.
fn treatments(shape: Shape, path: &str, is_read: bool, all: &mut BTreeMap<String, Treatment>) {
    match shape {
        Shape::Either(shapes) => shapes.iter().for_each(|it| treatments(*it, path, is_read, all)),
        Shape::List(item) => treatments(*item, &format!("{path}[]"), is_read, all),
        Shape::Map(inner) | Shape::Named(inner) => treatments(*inner, &format!("{path}.*"), is_read, all),
        Shape::Keys(rows) => {
            for (row, name) in rows.iter().flat_map(|row| row.names().map(move |name| (row, name))) {
                let path = format!("{path}.{name}");
                all.insert(path[1..].into(), if is_read { row.treatment } else { Treatment::Inner });
                let is_external = path.ends_with(".external.name");
                assert!(
                    !is_read || is_external || row.treatment != Treatment::Inner,
                    "{path} has no treatment"
                );
                treatments(row.shape, &path, is_read && row.treatment == Treatment::Read, all);
            }
        }
        _ => {}
    }
}

#[test]
fn the_tables_have_the_keys_of_the_specification() {
    let mut ours = BTreeMap::new();
    treatments(keys::PROJECT, "", true, &mut ours);
    let theirs = fs::read_to_string(recordings().join("keys.txt")).expect("the file can be read");
    let missing = Vec::from_iter(theirs.lines().filter(|key| ours.remove(*key).is_none()));
    assert_eq!(missing, [""; 0]);
    // Later releases have added these.
    ours.retain(|key, it| !(key.starts_with("services.*.pre_start[].") && *it == Treatment::Reported));
    assert_eq!(
        Vec::from_iter(ours.keys()),
        ["jobs", "services.*.networks.*.use_service_name_alias", "services.*.umask"]
    );
}

#[test]
fn the_manual_lists_the_harmless_keys_with_their_reasons() {
    let mut all = BTreeMap::new();
    treatments(keys::PROJECT, "", true, &mut all);
    let mut by_reason: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (key, treatment) in &all {
        if let Treatment::Harmless(reason) = treatment {
            by_reason.entry(reason).or_default().push(format!("`{}`", key.trim_start_matches("services.*.")));
        }
    }
    let rows: String =
        by_reason.iter().map(|(reason, keys)| format!("| {} | {reason} |\n", keys.join(", "))).collect();
    let manual = fs::read_to_string(recordings().join("../../../../docs/reference/import.md"))
        .expect("it can be read");
    assert!(manual.contains(&rows), "expected:\n{rows}");
}
