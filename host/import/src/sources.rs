//! Makes one cluster of the user's files.

use std::{
    path::{Path, PathBuf},
    rc::Rc,
};

use trial_model::config::KeyOwner;

use super::{
    ClusterSettings, ExistingCluster, ExistingNode, ExistingZooKeeper, Place, PropertiesError,
    WrittenSetting, clients, commands,
    compose::{self, ComposeFiles, ServiceQuery, stack::ComposeService},
    described, dotenv,
    files::{Budget, text_of, with_line_feeds},
    helm,
    interpolation::{Environment, OutsideVariables, Scope},
    kind::{self, FileContent},
    last_of_each, listed,
    shell::Shell,
    spring, strimzi,
    variables::{self, Naming},
    yaml::Value,
};

/// The names under which Compose looks for a project, in its order.
const COMPOSE_FILES: [&str; 4] = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];

fn compose_file_in(folder: &Path) -> Option<PathBuf> {
    COMPOSE_FILES.iter().map(|name| folder.join(name)).find(|file| file.is_file())
}

/// Whether the path is a folder with a compose file.
pub fn is_compose_project(path: &Path) -> bool {
    compose_file_in(path).is_some()
}

/// The file that Compose reads after this one without being told: `compose.override.yml`.
fn override_of(file: &Path) -> Option<PathBuf> {
    file.file_name()?.to_str().filter(|name| COMPOSE_FILES.contains(name))?;
    let names = [
        "compose.override.yml",
        "compose.override.yaml",
        "docker-compose.override.yml",
        "docker-compose.override.yaml",
    ];
    names.iter().map(|name| file.with_file_name(name)).find(|file| file.is_file())
}

/// A file that the user named.
struct SourceFile {
    text: String,
    /// Empty for a text without a file.
    path: PathBuf,
    folder: Option<PathBuf>,
    /// Its name in places. A single file has none.
    label: Option<String>,
}

impl ExistingCluster {
    /// Reads a file. The error does not name it.
    pub fn read(file: &Path) -> Result<ExistingCluster, String> {
        ExistingCluster::read_all(&[file.to_owned()])
    }

    /// Reads files that describe one cluster together. A folder stands for its compose file. Variables of this process
    /// count as they do for Compose. The error names a file only if there are several.
    pub fn read_all(files: &[PathBuf]) -> Result<ExistingCluster, String> {
        ExistingCluster::read_files(files, None)
    }

    /// The same, with all services of a compose project. If they are to run as programs, the project needs no broker.
    pub fn read_with_services(
        files: &[PathBuf],
        is_for_programs: bool,
    ) -> Result<(ExistingCluster, Vec<ComposeService>), String> {
        let mut query = ServiceQuery { is_for_programs, found: Vec::new() };
        Ok((ExistingCluster::read_files(files, Some(&mut query))?, query.found))
    }

    fn read_files(files: &[PathBuf], query: Option<&mut ServiceQuery>) -> Result<ExistingCluster, String> {
        let texts = std::env::vars_os()
            .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
        let budget = Budget::default();
        let source = |path: &PathBuf| {
            let path = compose_file_in(path).unwrap_or_else(|| path.clone());
            let label = (files.len() > 1).then(|| path.to_string_lossy().into_owned());
            let prefix = label.as_ref().map_or(String::new(), |label| format!("{label}: "));
            let text = text_of(&path).map_err(|error| PropertiesError::new(0, format!("{prefix}{error}")))?;
            budget.spend(text.len(), &Place::default())?;
            let folder = Some(path.parent().unwrap_or(Path::new("")).to_owned());
            Ok(SourceFile { text: with_line_feeds(&text), path, folder, label })
        };
        let sources = files.iter().map(source).collect::<Result<Vec<_>, PropertiesError>>();
        sources
            .and_then(|sources| describe(&sources, &texts.collect(), &budget, query))
            .map_err(|error| error.to_string())
    }

    /// Reads a file only for the settings of brokers and controllers. Its notes say what else the file has. The error
    /// does not name it.
    pub fn settings_of(file: &Path) -> Result<ClusterSettings, String> {
        let cluster = ExistingCluster::read(file)?;
        let mut settings = cluster.settings().map_err(|error| error.to_string())?;
        let security = settings.security_left_out();
        let remarks = &mut settings.left_out.remarks;
        remarks.extend(security);
        remarks.extend(cluster.notes.iter().chain(&settings.notes).cloned());
        remarks.extend(
            cluster.zookeeper.map(|_| "this cluster has ZooKeeper: `--zookeepers 3` starts it so".into()),
        );
        let has_clients = cluster.producer.is_some() || cluster.consumer.is_some();
        remarks.extend(has_clients.then(|| "the settings of clients are left out".into()));
        Ok(settings)
    }

    /// Reads the text of a file. Compose files can refer to other files in their `folder`.
    pub fn of_text(text: &str, folder: Option<&Path>) -> Result<ExistingCluster, PropertiesError> {
        let (text, folder) = (with_line_feeds(text), folder.map(Path::to_owned));
        describe(
            &[SourceFile { text, path: PathBuf::new(), folder, label: None }],
            &Environment::new(),
            &Budget::default(),
            None,
        )
    }
}

/// The files that are read together with the others of their kind.
#[derive(Default)]
struct Groups<'a> {
    compose: Vec<(&'a SourceFile, Vec<Rc<Value>>)>,
    kubernetes: Vec<Rc<Value>>,
    helm: Vec<Rc<Value>>,
    servers: Vec<Vec<WrittenSetting>>,
    variables: Vec<&'a SourceFile>,
    spring: Vec<Vec<WrittenSetting>>,
}

fn describe(
    sources: &[SourceFile],
    shell: &Environment,
    budget: &Budget,
    query: Option<&mut ServiceQuery>,
) -> Result<ExistingCluster, PropertiesError> {
    let mut cluster = ExistingCluster::default();
    let mut groups = Groups::default();
    let mut commands = Vec::new();
    for source in sources {
        let (text, label) = (source.text.as_str(), source.label.as_deref());
        let name = source.path.file_name().unwrap_or_default().to_string_lossy();
        match kind::content_of(text, &name, label)? {
            FileContent::Server(settings) if clients::is_named_as_one(&name, &settings) => {
                clients::add(&settings, &name, &mut cluster);
            }
            FileContent::Server(settings) => groups.servers.push(settings),
            FileContent::ZooKeeper(settings) => cluster.zookeeper = Some(ensemble(settings)),
            FileContent::Client(settings) => clients::add(&settings, &name, &mut cluster),
            FileContent::Spring(documents) => groups.spring.extend(documents),
            FileContent::Variables => groups.variables.push(source),
            FileContent::Compose(documents) => groups.compose.push((source, documents)),
            FileContent::Kubernetes(documents) => groups.kubernetes.extend(documents),
            FileContent::HelmValues(values) => groups.helm.push(values),
            FileContent::DescribedTopics => described::add_topics(text, label, &mut cluster)?,
            FileContent::Script => {
                let mut script = Shell::new(&[], &|_, _| Ok(None), budget);
                script.run_file(text, label)?;
                commands.extend(script.commands);
            }
        }
    }
    let scope = Scope { shell, of_files: Environment::new(), budget };
    let mut given = Vec::new();
    for source in &groups.variables {
        let mut outside = OutsideVariables::default();
        let variables = dotenv::variables(&source.text, source.label.as_deref(), &scope, &mut outside)?;
        if !outside.unset.is_empty() {
            cluster.note(format!("variables without a value, taken as empty: {}", listed(&outside.unset)));
        }
        match groups.compose.is_empty() {
            true => groups.servers.push(of_variables(&variables, &mut cluster)?),
            false => given.extend(variables),
        }
    }
    let mut described_by = Vec::new();
    if let [(first, _), others @ ..] = &groups.compose[..] {
        let mut documents: Vec<Rc<Value>> = groups.compose.iter().flat_map(|it| it.1.clone()).collect();
        if let Some(file) = override_of(&first.path).filter(|_| others.is_empty()) {
            let name = file.file_name().unwrap_or_default().to_string_lossy();
            let text = text_of(&file).map_err(|error| PropertiesError::new(0, format!("{name}: {error}")))?;
            documents.extend(super::yaml::documents(&with_line_feeds(&text), Some(&name))?);
            cluster.note(format!("{name} is read, too, as Compose does"));
        }
        let variables = (!groups.variables.is_empty()).then_some(given);
        let files = ComposeFiles { documents, folder: first.folder.as_deref(), variables, shell, budget };
        commands.splice(..0, compose::describe(&files, &mut cluster, query)?);
        described_by.extend((!cluster.nodes.is_empty()).then_some("a compose file"));
    }
    if !groups.helm.is_empty() {
        commands.extend(helm::describe(&groups.helm, budget, &mut cluster)?);
        described_by.push("Helm values");
    }
    if !groups.kubernetes.is_empty() {
        let before = cluster.nodes.len();
        strimzi::describe(&groups.kubernetes, &mut cluster)?;
        described_by.extend((cluster.nodes.len() > before).then_some("resources of Strimzi"));
    }
    described_by.extend(groups.servers.iter().any(|it| !it.is_empty()).then_some("the settings of a broker"));
    if let [one, other, ..] = described_by[..] {
        return Err(PropertiesError::new(
            0,
            format!("both {one} and {other} describe brokers: expected one of them"),
        ));
    }
    if described_by.is_empty() || described_by == ["the settings of a broker"] {
        add_servers(groups.servers, &mut cluster)?;
    }
    if !groups.spring.is_empty() {
        spring::add(&groups.spring, shell, &mut cluster)?;
    }
    commands::apply(&commands, &mut cluster);
    cluster.complete()?;
    Ok(cluster)
}

/// The settings of a node, in a file of variables.
fn of_variables(
    all: &[dotenv::Variable],
    cluster: &mut ExistingCluster,
) -> Result<Vec<WrittenSetting>, PropertiesError> {
    let found = variables::settings(all, Naming::guessed(all));
    let is_of_servers = |key: &str| variables::is_kafkas(key) && !clients::has(KeyOwner::Producer, key);
    let has_address = found.settings.iter().any(|it| it.key == "bootstrap.servers");
    if !found
        .settings
        .iter()
        .any(|it| is_of_servers(&it.key) || !has_address && variables::is_kafkas(&it.key))
    {
        let place = all.first().map(|it| it.place.clone()).unwrap_or_default();
        let what = "the variables of an application or a compose project. No line of this file is a setting of a broker, \
                    such as KAFKA_NUM_PARTITIONS=3";
        return Err(kind::refusal(&place, what));
    }
    if !found.misnamed.is_empty() {
        cluster.note(format!(
            "left out, because the other names are those of another image: {}",
            listed(found.misnamed)
        ));
    }
    for list in all.iter().filter(|it| it.name == "KAFKA_CREATE_TOPICS") {
        commands::add_listed(&list.value, ",", &list.place, cluster);
    }
    Ok(found.settings)
}

/// A file with an id of its own is a node. One without holds for all nodes, and the later file wins.
fn add_servers(
    files: Vec<Vec<WrittenSetting>>,
    cluster: &mut ExistingCluster,
) -> Result<(), PropertiesError> {
    let files: Vec<ExistingNode> = files
        .into_iter()
        .map(|settings| ExistingNode { count: 1, settings, ..ExistingNode::default() })
        .collect();
    let mut ids: Vec<Option<i32>> = files.iter().map(ExistingNode::id).filter(Option::is_some).collect();
    ids.sort();
    ids.dedup();
    if ids.is_empty() && !files.is_empty() {
        ids.push(None);
    }
    for id in ids {
        let own = files.iter().filter(|file| file.id().is_none() || file.id() == id);
        let settings = last_of_each(own.flat_map(|file| file.settings.clone()).collect());
        let name = id.map(|id| id.to_string()).unwrap_or_default();
        cluster
            .nodes
            .push(ExistingNode { name, count: 1, settings, ..ExistingNode::default() }.with_roles()?);
    }
    cluster.has_all_brokers |= cluster.nodes.iter().filter(|node| node.is_broker).count() > 1;
    Ok(())
}

fn ensemble(mut settings: Vec<WrittenSetting>) -> ExistingZooKeeper {
    let is_server = |it: &WrittenSetting| it.key.starts_with("server.");
    let voters = settings.iter().filter(|it| is_server(it) && !it.value.contains(":observer")).count();
    settings.retain(|it| !is_server(it));
    ExistingZooKeeper { servers: u32::try_from(voters.max(1)).ok(), settings }
}
