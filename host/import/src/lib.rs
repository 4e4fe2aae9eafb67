//! Clusters that people already run: what their files or their brokers say about them.
//!
//! `sources.rs` takes the user's files, `kind.rs` tells what each is, and one file reads each kind. What a reader does
//! not understand becomes a note or an error, never a default.

mod files;
mod kind;
mod sources;
mod folder;

// Syntax.
mod lines;
mod interpolation;
mod dotenv;
mod yaml;
mod yaml_input;
pub mod spelling;
mod shell;

// One kind of source each.
mod variables;
mod commands;
mod rpk;
mod acls;
mod compose;
mod pods;
mod kubernetes;
mod helm;
mod clients;
mod spring;
mod spring_profiles;
mod described;
mod running;

// What Trial makes of it.
mod unread;
mod complete;
mod version;
mod security;
mod sorted;

use std::{collections::BTreeMap, fmt};

use trial_model::printable::printable;

pub use compose::stack;
pub use files::text_of;
pub use helm::ChartVersion;
pub use pods::{ExistingPod, ExistingProbe};
pub use running::{Addresses, ask, ask_as};
pub use security::{ExistingSecurity, client_security, security_settings};
pub use sorted::{ClusterSettings, LeftOut, LeftOutSetting, Settings};
pub use sources::{ImportOptions, is_compose_project};
pub use unread::UnreadSettings;
pub use version::KafkaVersion;

/// A cluster as its files or its brokers describe it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExistingCluster {
    /// Its nodes. A `server.properties` or an `.env` file is about a single one.
    pub nodes: Vec<ExistingNode>,
    /// Whether `nodes` has all brokers of the cluster.
    pub has_all_brokers: bool,
    /// Its ZooKeeper, if that holds the metadata.
    pub zookeeper: Option<ExistingZooKeeper>,
    /// The number of controllers, if the source tells it and `nodes` may lack some.
    pub voters: Option<u32>,
    /// Whether controllers can be added and removed (KIP-853).
    pub voters_can_change: bool,
    /// Its `metadata.version`, as the source writes it.
    pub metadata_version: Option<String>,
    /// Whether the brokers have racks that the source does not name.
    pub has_unnamed_racks: bool,
    /// Its topics, without Kafka's internal ones.
    pub topics: Vec<ExistingTopic>,
    /// Its pods, if it runs on Kubernetes.
    pub pods: Vec<ExistingPod>,
    /// Its quotas.
    pub quotas: Vec<ExistingQuota>,
    /// What the source says about its security, beside the settings of its nodes.
    pub security: ExistingSecurity,
    /// The settings of its producers, if a source is about them.
    pub producer: Option<Vec<WrittenSetting>>,
    /// The settings of its consumers, if a source is about them.
    pub consumer: Option<Vec<WrittenSetting>>,
    /// The settings that its brokers may have beside those of `nodes`.
    pub unread: UnreadSettings,
    /// Remarks for the user, one sentence each.
    pub notes: Vec<String>,
}

impl ExistingCluster {
    /// Whether nothing is known: the file has only comments.
    pub fn is_empty(&self) -> bool {
        let has_settings = self.nodes.iter().any(|node| !node.settings.is_empty() || node.version.is_some());
        let has_others = self.zookeeper.is_some() || self.producer.is_some() || self.consumer.is_some();
        !self.has_all_brokers
            && !has_settings
            && !has_others
            && self.topics.is_empty()
            && self.quotas.is_empty()
            && self.security.users.is_empty()
            && self.security.acls.is_empty()
    }

    /// Adds a remark, on one line. Past [`files::MOST_NOTES`] a last one says that there are more.
    fn note(&mut self, text: impl AsRef<str>) {
        let text = match self.notes.len() {
            files::MOST_NOTES => "further notes are left out".into(),
            count if count > files::MOST_NOTES => return,
            _ => printable(text.as_ref()).into_owned(),
        };
        if !self.notes.contains(&text) {
            self.notes.push(text);
        }
    }

    /// Adds a remark with all of the names, if there are any.
    fn note_all<T: AsRef<str>>(&mut self, what: &str, names: impl IntoIterator<Item = T>) {
        let names = first_of(names, files::MOST_SETTINGS);
        if !names.is_empty() {
            self.note(format!("{what}: {names}"));
        }
    }

    /// Sets a limit of the quota of a user, a client id, or both.
    fn set_quota(&mut self, user: Option<&str>, client_id: Option<&str>, key: &str, limit: &str) {
        let is_same = |it: &ExistingQuota| it.user.as_deref() == user && it.client_id.as_deref() == client_id;
        let nth = self.quotas.iter().rposition(is_same).unwrap_or_else(|| {
            let (user, client_id) = (user.map(str::to_owned), client_id.map(str::to_owned));
            self.quotas.push(ExistingQuota { user, client_id, limits: BTreeMap::new() });
            self.quotas.len() - 1
        });
        self.quotas[nth].limits.insert(key.to_owned(), limit.trim().to_owned());
    }
}

/// An ensemble of ZooKeeper.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExistingZooKeeper {
    /// The number of its servers, if it is known.
    pub servers: Option<u32>,
    /// Their settings, with the keys of `zoo.cfg`.
    pub settings: Vec<WrittenSetting>,
}

/// The limits of a user, a client id, or both. `<default>` stands for each.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExistingQuota {
    /// The user.
    pub user: Option<String>,
    /// The client id.
    pub client_id: Option<String>,
    /// The limits by Kafka's keys, such as `producer_byte_rate`.
    pub limits: Settings,
}

/// A node, or several that are alike.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExistingNode {
    /// Its name in the file, or its number.
    pub name: String,
    /// Whether it is a broker.
    pub is_broker: bool,
    /// Whether it is a controller. A node can be both.
    pub is_controller: bool,
    /// How many nodes are like this.
    pub count: u32,
    /// The version of Kafka that it runs, if that is known.
    pub version: Option<KafkaVersion>,
    /// Its settings, without Kafka's defaults.
    pub settings: Vec<WrittenSetting>,
}

impl ExistingNode {
    /// The value of a setting.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.settings.iter().rev().find(|setting| setting.key == key).map(|setting| setting.value.as_str())
    }

    /// A scenario's first brokers are the combined nodes.
    fn rank(&self) -> u8 {
        u8::from(!(self.is_broker && self.is_controller))
    }

    /// Its `node.id` or `broker.id`.
    fn id(&self) -> Option<i32> {
        ["node.id", "broker.id"]
            .into_iter()
            .find_map(|key| self.get(key)?.trim().parse().ok().filter(|id| *id >= 0))
    }
}

/// A topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExistingTopic {
    /// Where the file describes it.
    pub place: Place,
    /// Its name.
    pub name: String,
    /// Its number of partitions; `None` for the cluster's default.
    pub partitions: Option<u32>,
    /// Its number of replicas; `None` for the cluster's default.
    pub replication: Option<u32>,
    /// The brokers of each partition, the preferred leader first, as positions among the brokers, from 0. Empty if
    /// the source does not say it.
    pub assignment: Vec<Vec<usize>>,
    /// The same with the ids that the brokers have in the user's cluster.
    pub replica_ids: Vec<Vec<i32>>,
    /// Its own settings.
    pub settings: Vec<WrittenSetting>,
}

/// A setting as a file has it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrittenSetting {
    /// Where it is written.
    pub place: Place,
    /// Its name there, such as `KAFKA_NUM_PARTITIONS`.
    pub name: String,
    /// Kafka's name of the key. A variable that sets no key, but is for the container image, keeps its name.
    pub key: String,
    /// Its value.
    pub value: String,
}

impl WrittenSetting {
    /// A setting that is written with Kafka's name.
    fn new(place: &Place, key: &str, value: &str) -> WrittenSetting {
        WrittenSetting { place: place.clone(), name: key.into(), key: key.into(), value: value.into() }
    }
}

/// Keeps the last setting of each key.
fn last_of_each(mut settings: Vec<WrittenSetting>) -> Vec<WrittenSetting> {
    let mut seen = std::collections::BTreeSet::new();
    settings.reverse();
    settings.retain(|setting| seen.insert(setting.key.clone()));
    settings.reverse();
    settings
}

/// The user's text for a message: on one line, and not too long.
fn shown(text: &str) -> String {
    match text.char_indices().nth(100) {
        Some((end, _)) => format!("{}...", printable(&text[..end])),
        None => printable(text).into_owned(),
    }
}

/// Names with commas between them. A long list ends with the number of the others.
fn listed<T: AsRef<str>>(names: impl IntoIterator<Item = T>) -> String {
    first_of(names, 60)
}

fn first_of<T: AsRef<str>>(names: impl IntoIterator<Item = T>, most: usize) -> String {
    let mut names = names.into_iter();
    let first: Vec<String> = names.by_ref().take(most).map(|name| shown(name.as_ref())).collect();
    match names.count() {
        0 => first.join(", "),
        more => format!("{}, and {more} more", first.join(", ")),
    }
}

/// A line. Nothing is printed for line 0: a running cluster has no lines.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The file, if it is not the only one that the user named.
    pub file: Option<String>,
    /// The line's number, from 1.
    pub line: usize,
}

impl Place {
    fn new(file: Option<&str>, line: usize) -> Place {
        Place { file: file.map(str::to_owned), line }
    }

    /// An error about this line. The line of another file is a part of the reason.
    fn error(&self, reason: impl AsRef<str>) -> PropertiesError {
        match self.file {
            Some(_) => PropertiesError::new(0, format!("{self}: {}", reason.as_ref())),
            None => PropertiesError::new(self.line, reason),
        }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.file {
            Some(file) => write!(f, "{} line {}", printable(file), self.line),
            None => write!(f, "line {}", self.line),
        }
    }
}

/// A line that cannot be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PropertiesError {
    /// The line's number, from 1. It is 0 if the reason names the place, or is about no line.
    pub line: usize,
    /// What is wrong.
    pub reason: String,
}

impl PropertiesError {
    fn new(line: usize, reason: impl AsRef<str>) -> PropertiesError {
        PropertiesError { line, reason: printable(reason.as_ref()).into_owned() }
    }
}

impl fmt::Display for PropertiesError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => f.write_str(&self.reason),
            line => write!(f, "line {line}: {}", self.reason),
        }
    }
}

impl std::error::Error for PropertiesError {}

impl ExistingNode {
    /// Takes the roles from `process.roles`. Without it, as in clusters with ZooKeeper, the node is a broker.
    fn with_roles(mut self) -> Result<ExistingNode, PropertiesError> {
        let Some(roles) = self.settings.iter().rfind(|setting| setting.key == "process.roles") else {
            self.is_broker = true;
            return Ok(self);
        };
        for role in roles.value.split(',').map(str::trim).filter(|role| !role.is_empty()) {
            match role {
                "broker" => self.is_broker = true,
                "controller" => self.is_controller = true,
                _ => {
                    let (name, value) = (shown(&roles.name), shown(&roles.value));
                    let reason = format!("{name}={value}: expected broker, controller, or both with a comma");
                    return Err(roles.place.error(reason));
                }
            }
        }
        self.is_broker |= !self.is_controller;
        Ok(self)
    }
}
