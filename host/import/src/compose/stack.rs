//! The services of a compose project, each with its role and with what its container would get.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    time::Duration,
};

pub use super::dockerfile::{
    BuildStep, Dockerfile, EntrySource, ImageEntry, Language, PackageInstall, fits, name_of, names_in,
    normal, relative,
};
use super::{container::Container, images::ImageFamily, uses_tools};
pub use crate::shell::started::{StartedCommand, started_commands};
use crate::{
    ExistingNode, commands::ToolOptions, files::MOST_NOTES, listed, rpk::RpkCommand, shell::UNKNOWN, shown,
};

/// A service of a compose project.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ComposeService {
    /// Its name.
    pub name: String,
    /// What it is to the cluster.
    pub role: ServiceRole,
    /// Its `image`. For a built service without one, the names that Compose gives it.
    pub images: Vec<String>,
    /// The folder of its `build`.
    pub context: Option<PathBuf>,
    /// Its Dockerfile, or that of the service which builds its image.
    pub dockerfile: Option<Dockerfile>,
    /// Replaces the image's entry point and command.
    pub entrypoint: Option<Vec<String>>,
    /// Replaces the image's command.
    pub command: Option<Vec<String>>,
    /// The variables of `env_file` and `environment`.
    pub environment: BTreeMap<String, String>,
    /// The variables that it takes from outside the compose file: from the shell, `.env` or `env_file`.
    pub outside: BTreeMap<String, String>,
    /// The names in `environment` whose values come from there, in whole or in part.
    pub private: BTreeSet<String>,
    /// The variables of `outside` that are put into its entry point, command or health check.
    pub in_commands: BTreeMap<String, String>,
    /// The number of its containers.
    pub replicas: u32,
    /// `working_dir`.
    pub workdir: Option<String>,
    /// `user`.
    pub user: Option<String>,
    /// `restart` or `deploy.restart_policy`: `no`, `always`, `unless-stopped`, `on-failure` or `on-failure:N`.
    pub restart: Option<String>,
    /// `init`.
    pub has_init: bool,
    /// `stop_signal`.
    pub stop_signal: Option<String>,
    /// `stop_grace_period`.
    pub stop_grace_period: Option<Duration>,
    /// `mem_limit` or `deploy.resources.limits.memory`, in bytes.
    pub memory_limit: Option<u64>,
    /// `hostname`.
    pub hostname: Option<String>,
    /// The services of `depends_on` and `links`, each with its condition.
    pub depends_on: BTreeMap<String, DependsOn>,
    /// Its `healthcheck`.
    pub health: HealthCheck,
    /// `hostname`, `container_name`, and the aliases of networks and links.
    pub hosts: BTreeSet<String>,
    /// Its published TCP ports: that of the host, and its own.
    pub ports: Vec<(u16, u16)>,
    /// Its other TCP ports.
    pub exposed: Vec<u16>,
    /// Whether it has `network_mode: host`.
    pub has_host_network: bool,
    /// Its volumes, configs and secrets, by their paths in the container.
    pub volumes: BTreeMap<String, ComposeVolume>,
    /// What is not read of it, one sentence each.
    pub notes: Vec<String>,
    /// The service in whose `pre_start` it is.
    pub hook_of: Option<String>,
}

impl ComposeService {
    pub(super) fn note(&mut self, text: impl Into<String>) {
        let text = text.into();
        if self.notes.len() < MOST_NOTES && !self.notes.contains(&text) {
            self.notes.push(text);
        }
    }

    pub(super) fn note_unread(&mut self, keys: BTreeSet<String>) {
        keys.iter().for_each(|key| self.note(format!("`{}` is not read", shown(key))));
    }
}

/// What a service is to the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ServiceRole {
    /// Brokers: the number of the first, and the hosts and ports at which clients reach them.
    Broker(u32, Vec<(String, u16)>),
    /// A controller that is no broker.
    Controller,
    /// A server of ZooKeeper.
    ZooKeeper,
    /// It runs Kafka's CLI tools, which create these topics.
    KafkaTools(Vec<String>),
    /// It starts only with one of these profiles. Empty if it has no replicas.
    Dormant(Vec<String>),
    /// No part of the cluster.
    #[default]
    Other,
}

/// The `condition` of an entry of `depends_on`. A later one asks for more.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum DependsOn {
    /// `service_started`.
    #[default]
    Started,
    /// `service_healthy`.
    Healthy,
    /// `service_completed_successfully`.
    Completed,
}

/// A command that tells whether a container works.
#[derive(Clone, Debug, Default)]
pub struct HealthCheck {
    /// The command. Empty if it is disabled, and `None` for that of the image.
    pub test: Option<Vec<String>>,
    /// How long the command may take.
    pub timeout: Option<Duration>,
    /// How long the container may take to start.
    pub start_period: Option<Duration>,
    /// The pause before each attempt.
    pub interval: Option<Duration>,
    /// The same during `start_period`.
    pub start_interval: Option<Duration>,
    /// How many attempts in a row must fail until the container is unhealthy.
    pub retries: Option<u32>,
}

impl HealthCheck {
    /// Takes what it lacks from the health check of the image.
    pub fn or(&self, image: &HealthCheck) -> HealthCheck {
        HealthCheck {
            test: self.test.clone().or(image.test.clone()),
            timeout: self.timeout.or(image.timeout),
            start_period: self.start_period.or(image.start_period),
            interval: self.interval.or(image.interval),
            start_interval: self.start_interval.or(image.start_interval),
            retries: self.retries.or(image.retries),
        }
    }

    /// The times, by their keys in a compose file.
    pub(super) fn times(&mut self) -> [(&'static str, &mut Option<Duration>); 4] {
        [
            ("interval", &mut self.interval),
            ("timeout", &mut self.timeout),
            ("start_period", &mut self.start_period),
            ("start_interval", &mut self.start_interval),
        ]
    }
}

/// What is mounted at a path.
#[derive(Clone, Debug)]
pub enum ComposeVolume {
    /// An empty directory of the container's own.
    Anonymous,
    /// A directory in memory.
    Tmpfs,
    /// A named volume or `NAME/subpath`, and whether it is read-only.
    Named(String, bool),
    /// A file or folder of the user's, and whether it is read-only.
    Bind(PathBuf, bool),
    /// A file with this text.
    Content(String),
}

/// `node` is the node that the container runs, with the number of its first broker.
pub(super) fn service_of(container: &Container<'_>, node: Option<(&ExistingNode, u32)>) -> ComposeService {
    let service = container.service;
    let mut it = service.runtime.clone();
    it.name.clone_from(&service.name);
    it.replicas = service.replicas.unwrap_or(1);
    it.entrypoint = service.entrypoint.clone().map(|it| it.0);
    it.command = service.command.clone().map(|it| it.0);
    it.environment = service.environment.iter().map(|it| (it.name.clone(), it.value.clone())).collect();
    it.outside.extend(service.outside.values.clone());
    it.notes.extend(service.unread.iter().map(ToString::to_string));
    if !service.outside.unset.is_empty() {
        it.notes.push(format!("variables without a value: {}", listed(&service.outside.unset)));
    }
    it.role = match node {
        Some((node, first)) if node.is_broker => ServiceRole::Broker(first, addresses(container, node, &it)),
        Some(_) => ServiceRole::Controller,
        None if container.is_zookeeper() => ServiceRole::ZooKeeper,
        None if is_of_tools(container) => {
            let all = container.commands.iter().filter_map(|it| ToolOptions::of(it, "kafka-topics"));
            let created = all.filter(|it| it.has("--create")).filter_map(|it| it.get("--topic"));
            let created = created.filter(|it| !it.contains(UNKNOWN)).map(str::to_owned);
            let of_rpk = container.commands.iter().filter_map(|it| RpkCommand::of(it)?.topics().ok());
            ServiceRole::KafkaTools(created.chain(of_rpk.flatten().map(|it| it.name)).collect())
        }
        None => ServiceRole::Other,
    };
    it
}

/// Whether a container that is no node only runs CLI tools.
pub(super) fn is_of_tools(container: &Container<'_>) -> bool {
    let has_tools = container.image.is_of_kafka() || container.image.family == ImageFamily::Lookalike;
    // An application may be built on Kafka's image, or create its topics before it starts.
    match container.service.is_built {
        true => uses_tools(container) && container.runs_only_tools(),
        false => has_tools || uses_tools(container),
    }
}

/// Where clients reach a broker. The advertised addresses come first.
fn addresses(container: &Container<'_>, node: &ExistingNode, service: &ComposeService) -> Vec<(String, u16)> {
    let of_controllers = node.get("controller.listener.names").unwrap_or("CONTROLLER");
    let address = |listener: &str| {
        let (name, address) = listener.trim().split_once("://").unwrap_or(("", listener));
        let (host, port) = address.trim_end_matches(['"', '\'']).rsplit_once(':')?;
        let host = if ["127.0.0.1", "[::1]"].contains(&host) { "localhost" } else { host };
        let is_for_clients = !of_controllers.split(',').any(|it| it.trim() == name);
        Some((host.to_owned(), port.parse::<u16>().ok().filter(|port| *port > 0 && is_for_clients)?))
    };
    // Redpanda has flags for them. A flag and its value may be one word.
    let words = container.service.words().join(" ");
    let list = |key: &str, flag: &str| -> Vec<(String, u16)> {
        let of_flag = words.split([' ', '=']).skip_while(|it| *it != flag).nth(1);
        node.get(key).or(of_flag).unwrap_or_default().split(',').filter_map(address).collect()
    };
    let mut all = list("advertised.listeners", "--advertise-kafka-addr");
    let bound = list("listeners", "--kafka-addr");
    let mut ports: Vec<u16> = if bound.is_empty() { &all } else { &bound }.iter().map(|it| it.1).collect();
    if ports.is_empty() {
        ports.push(9092);
    }
    // A port that advertises `localhost` is of no use to another container.
    let is_for_host = |port: &u16| all.contains(&("localhost".into(), *port));
    let inner: Vec<u16> = ports.iter().copied().filter(|it| ports.len() == 1 || !is_for_host(it)).collect();
    for host in [&service.name].into_iter().chain(&service.hosts) {
        all.extend(inner.iter().map(|port| (host.clone(), *port)));
    }
    all.extend(service.ports.iter().filter(|it| ports.contains(&it.1)).map(|it| ("localhost".into(), it.0)));
    let mut seen = BTreeSet::new();
    all.retain(|it| seen.insert(it.clone()));
    all
}
