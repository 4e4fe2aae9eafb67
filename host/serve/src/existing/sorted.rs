//! Sorts the settings of an existing cluster: those that Trial simulates, and those that are left out.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::config::{BrokerConfig, ConfigError, ControllerConfig, KeyOwner, KeySupport, TopicConfig};

use super::{ExistingCluster, ExistingNode, Place, PropertiesError, WrittenSetting};
use crate::console;

/// Keys with their values. By key, `log.retention.ms` comes after `log.retention.hours`, and wins as in Kafka.
pub type Settings = BTreeMap<String, String>;

/// The settings that Trial simulates.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClusterSettings {
    /// The settings that all brokers share.
    pub brokers: Settings,
    /// The other settings of each broker, in the order of the file.
    pub each_broker: Vec<Settings>,
    /// The settings that all controllers share. They are the brokers' if the file has no controllers.
    pub controllers: Settings,
    /// The other settings of each controller.
    pub each_controller: Vec<Settings>,
    /// The settings of each topic.
    pub topics: Vec<Settings>,
    /// Everything else.
    pub left_out: LeftOut,
}

/// The settings that are left out. Each is there once, however many nodes have it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LeftOut {
    /// Settings of Kafka that Trial does not simulate.
    pub not_simulated: Vec<LeftOutSetting>,
    /// Settings that only earlier versions of Kafka had.
    pub former: Vec<LeftOutSetting>,
    /// Settings that no version of Kafka had.
    pub unknown: Vec<LeftOutSetting>,
}

/// A setting that is left out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeftOutSetting {
    /// Where it is written.
    pub place: Place,
    /// Its name there.
    pub name: String,
    /// Kafka's name of the key.
    pub key: String,
    /// The key that is probably meant.
    pub nearest: Option<&'static str>,
}

impl LeftOut {
    /// Up to three sentences for the user, with the lines of all settings.
    pub fn notes(&self) -> Vec<String> {
        let listed = |settings: &[LeftOutSetting]| {
            let shown = settings.iter().map(|setting| {
                let place = (setting.place.line > 0).then(|| setting.place.to_string());
                let nearest = setting.nearest.map(|nearest| format!("did you mean `{nearest}`?"));
                let details: Vec<String> = place.into_iter().chain(nearest).collect();
                let name = setting.name.escape_debug();
                if details.is_empty() { name.to_string() } else { format!("{name} ({})", details.join(": ")) }
            });
            shown.collect::<Vec<String>>().join(", ")
        };
        let kinds = [
            ("not simulated, and left out", &self.not_simulated),
            ("not in Kafka 4.3 any more, and left out", &self.former),
            ("unknown to Kafka, and left out", &self.unknown),
        ];
        let some = kinds.into_iter().filter(|(_, settings)| !settings.is_empty());
        some.map(|(why, settings)| format!("{why}: {}", listed(settings))).collect()
    }

    /// Removes keys from the list: the caller has a use for them.
    pub fn forget(&mut self, keys: &[&str]) {
        self.not_simulated.retain(|setting| !keys.contains(&setting.key.as_str()));
    }
}

/// Collects what the settings of all nodes and topics are.
#[derive(Default)]
struct Sorter {
    left_out: LeftOut,
    seen: BTreeSet<String>,
    wrong: Vec<(Place, String)>,
    simulated: usize,
}

impl Sorter {
    /// The settings that Trial simulates.
    fn sort(&mut self, owner: KeyOwner, settings: &[WrittenSetting]) -> Settings {
        let mut simulated = Settings::new();
        let has_disks = settings.iter().any(|it| it.key == "log.dirs" && it.value.contains(','));
        for setting in settings {
            let key = setting.key.as_str();
            // A variable of a container image keeps its name as key.
            let is_of_image = key.starts_with("KAFKA_");
            // The path of a single directory says nothing about a cluster.
            let is_a_path = !has_disks && matches!(key, "log.dirs" | "metadata.log.dir");
            let support =
                if is_of_image || is_a_path { KeySupport::NotSimulated } else { owner.support(key) };
            // Trial has no tiered storage. Topics have the key, but only with `false`.
            let is_tiered =
                key == "remote.storage.enable" && setting.value.trim().eq_ignore_ascii_case("true");
            if support == KeySupport::Simulated && !is_tiered {
                self.simulated += 1;
                match checked(owner, key, &setting.value) {
                    Ok(value) => drop(simulated.insert(setting.key.clone(), value)),
                    // What a running cluster has is not wrong. Trial just cannot have it.
                    Err(_) if setting.place.line == 0 => {
                        self.leave_out(KeySupport::NotSimulated, owner, setting);
                    }
                    Err(expected) => self.wrong.push((setting.place.clone(), wrong(setting, &expected))),
                }
            } else {
                self.leave_out(support, owner, setting);
            }
        }
        simulated
    }

    fn leave_out(&mut self, support: KeySupport, owner: KeyOwner, setting: &WrittenSetting) {
        if !self.seen.insert(setting.key.clone()) {
            return;
        }
        let kind = match support {
            KeySupport::Simulated | KeySupport::NotSimulated => &mut self.left_out.not_simulated,
            KeySupport::Former => &mut self.left_out.former,
            KeySupport::Unknown => &mut self.left_out.unknown,
        };
        let is_unknown = support == KeySupport::Unknown;
        let known = || owner.simulated_keys().chain(owner.kafka_keys());
        kind.push(LeftOutSetting {
            place: setting.place.clone(),
            name: setting.name.clone(),
            key: setting.key.clone(),
            nearest: is_unknown.then(|| console::nearest(&setting.key, known())).flatten(),
        });
    }
}

/// The value as Trial writes it: `true` for `TRUE`. The error says what is expected.
fn checked(owner: KeyOwner, key: &str, value: &str) -> Result<String, String> {
    macro_rules! try_each {
        ($($config:ident),*) => { $({
            let mut config = $config::default();
            match config.set(key, value) {
                Ok(()) => return Ok(config.get(key).unwrap_or_else(|| value.to_owned())),
                Err(ConfigError::BadValue { expected }) => return Err(expected),
                Err(ConfigError::UnknownKey) => {}
            }
        })* };
    }
    if owner == KeyOwner::Topic {
        try_each!(TopicConfig);
    } else {
        try_each!(BrokerConfig, ControllerConfig);
    }
    Ok(value.to_owned())
}

/// "log.retention.hours=soon: expected hours".
fn wrong(setting: &WrittenSetting, expected: &str) -> String {
    let (name, value) = (setting.name.escape_debug(), setting.value.escape_debug());
    let quoted = ['"', '\''].iter().any(|quote| setting.value.starts_with(*quote));
    let quotes = if quoted { " (Kafka takes the quotes as a part of the value)" } else { "" };
    format!("{name}={value}: expected {expected}{quotes}")
}

/// Separates the settings that all nodes share from those of single nodes.
fn shared(nodes: Vec<Settings>) -> (Settings, Vec<Settings>) {
    let mut common = nodes.first().cloned().unwrap_or_default();
    common.retain(|key, value| nodes.iter().all(|node| node.get(key) == Some(value)));
    let own = nodes.into_iter().map(|mut node| {
        node.retain(|key, _| !common.contains_key(key));
        node
    });
    let own = own.collect();
    (common, own)
}

impl ExistingCluster {
    /// Sorts all settings.
    ///
    /// As in Kafka, settings that nobody knows are no error. Fails if a value is wrong, with all such lines in the
    /// message, or if there are settings and none is Kafka's.
    pub fn settings(&self) -> Result<ClusterSettings, PropertiesError> {
        let mut sorter = Sorter::default();
        let mut brokers = Vec::new();
        let mut controllers = Vec::new();
        for node in &self.nodes {
            let settings = sorter.sort(KeyOwner::Server, &node.settings);
            let several = || std::iter::repeat_n(settings.clone(), node.count as usize);
            brokers.extend(several().filter(|_| node.is_broker));
            controllers.extend(several().filter(|_| node.is_controller));
        }
        let topics = self.topics.iter().map(|topic| sorter.sort(KeyOwner::Topic, &topic.settings)).collect();
        sorter.wrong.sort();
        sorter.wrong.dedup();
        if let Some(((first, reason), others)) = sorter.wrong.split_first() {
            let others = others.iter().map(|(place, reason)| format!("\n{place}: {reason}"));
            return Err(first.error([reason.clone()].into_iter().chain(others).collect()));
        }
        self.has_settings_of_kafka(&sorter)?;
        let of_kind = |these: Vec<Settings>, others: &[Settings], has_key: fn(&str) -> bool| {
            // A file of brokers alone also holds for the controllers, and the other way round.
            let (mut common, mut own) =
                if these.is_empty() { (shared(others.to_vec()).0, Vec::new()) } else { shared(these) };
            [&mut common].into_iter().chain(&mut own).for_each(|all| all.retain(|key, _| has_key(key)));
            (common, own)
        };
        let is_brokers = |key: &str| BrokerConfig::KEYS.iter().any(|known| known.name == key);
        let is_controllers = |key: &str| ControllerConfig::KEYS.iter().any(|known| known.name == key);
        let (of_controllers, each_controller) = of_kind(controllers.clone(), &brokers, is_controllers);
        let (of_brokers, each_broker) = of_kind(brokers, &controllers, is_brokers);
        Ok(ClusterSettings {
            brokers: of_brokers,
            each_broker,
            controllers: of_controllers,
            each_controller,
            topics,
            left_out: sorter.left_out,
        })
    }

    /// Refuses a file that has lines, but no setting that Kafka ever had: it is probably another file.
    fn has_settings_of_kafka(&self, sorter: &Sorter) -> Result<(), PropertiesError> {
        let LeftOut { not_simulated, former, unknown } = &sorter.left_out;
        let is_known = sorter.simulated > 0 || !not_simulated.is_empty() || !former.is_empty();
        let is_file = |it: &&LeftOutSetting| it.place.line > 0 && self.topics.is_empty();
        let Some(first) = unknown.first().filter(|_| !is_known).filter(is_file) else { return Ok(()) };
        let nearest = first.nearest.map_or(String::new(), |nearest| format!(" (did you mean `{nearest}`?)"));
        let reason = format!(
            "{}{nearest}: no line of this file is a setting of Kafka, such as num.partitions=3 or \
             KAFKA_NUM_PARTITIONS=3",
            first.name.escape_debug()
        );
        Err(PropertiesError::new(first.place.line, reason))
    }
}

impl ExistingNode {
    /// The number of controllers, as the node's list of voters has it.
    pub fn voters(&self) -> Option<u32> {
        let keys = ["controller.quorum.voters", "controller.quorum.bootstrap.servers"];
        let listed = keys.iter().find_map(|key| self.get(key).filter(|voters| !voters.trim().is_empty()))?;
        u32::try_from(listed.split(',').filter(|voter| !voter.trim().is_empty()).count()).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(text: &str) -> Result<ClusterSettings, PropertiesError> {
        ExistingCluster::of_text(text, None)?.settings()
    }

    fn map(settings: &[(&str, &str)]) -> Settings {
        settings.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
    }

    /// Kafka ignores what it does not know. The user must hear of it, and of all such settings at once.
    #[test]
    fn everything_that_is_left_out_is_listed_once_with_its_line() {
        let sorted = settings(
            "num.partition=5\nssl.client.auth=required\nnum.partitions=4\nbackground.threads=8\nzookeeper.connect=z:2181\n\
             listener.name.internal.ssl.keystore.location=k.jks\ndelete.topic.enable=false",
        );
        let mut sorted = sorted.expect("every line is fine");
        sorted.left_out.forget(&["background.threads"]);
        assert_eq!(
            sorted.left_out.notes(),
            [
                "not simulated, and left out: ssl.client.auth (line 2), \
                 listener.name.internal.ssl.keystore.location (line 6)",
                "not in Kafka 4.3 any more, and left out: zookeeper.connect (line 5)",
                "unknown to Kafka, and left out: num.partition (line 1: did you mean \
                 `num.partitions`?)",
            ]
        );
        assert_eq!(sorted.brokers, map(&[("num.partitions", "4")]));
        assert_eq!(sorted.controllers, map(&[("delete.topic.enable", "false"), ("num.partitions", "4")]));
    }

    #[test]
    fn nodes_share_settings_and_have_some_of_their_own() {
        let node = |name: &str, role: &str, retention: u32| {
            format!(
                "  {name}:\n    environment:\n      KAFKA_PROCESS_ROLES: {role}\n      KAFKA_HEAP_OPTS: -Xmx1g\n      \
                 KAFKA_LOG_RETENTION_MS: {retention}\n      KAFKA_MIN_INSYNC_REPLICAS: 2\n"
            )
        };
        let text = [
            "services:\n".into(),
            node("a", "broker", 5),
            node("b", "broker", 6),
            node("c", "controller", 7),
        ];
        let sorted = settings(&text.concat()).expect("every line is fine");
        assert_eq!(sorted.brokers, map(&[("min.insync.replicas", "2")]));
        assert_eq!(
            sorted.each_broker,
            [map(&[("log.retention.ms", "5")]), map(&[("log.retention.ms", "6")])]
        );
        assert_eq!(
            (sorted.controllers, sorted.each_controller),
            (map(&[("min.insync.replicas", "2")]), vec![map(&[])])
        );
        assert_eq!(
            sorted.left_out.notes(),
            ["not simulated, and left out: KAFKA_PROCESS_ROLES (line 4), KAFKA_HEAP_OPTS (line 5)"]
        );
    }

    #[test]
    fn wrong_values_are_named_with_their_lines() {
        for (text, line, reason) in [
            ("! x\nlog.retention.hours=soon", 2, "log.retention.hours=soon: expected hours"),
            ("transaction.state.log.min.isr=two", 1, "transaction.state.log.min.isr=two"),
            ("num.partitions=0\nlog.roll.ms=0", 1, "\nline 2: log.roll.ms=0: expected"),
            ("num.partitions=\"3\"", 1, "Kafka takes the quotes as a part of the value"),
            ("KAFKA_NUM_PARTITIONS=x", 1, "KAFKA_NUM_PARTITIONS=x: expected"),
            ("=5", 1, "expected KEY=VALUE"),
            ("hosts: all\n", 1, "no line of this file is a setting of Kafka"),
        ] {
            let error = settings(text).expect_err("the text has a mistake");
            assert!(error.line == line && error.reason.contains(reason), "{error}");
        }
    }

    #[test]
    fn tiered_storage_is_left_out() {
        let topic = |value| {
            format!(
                "kind: KafkaTopic\nmetadata: {{name: a}}\nspec:\n  config:\n    remote.storage.enable: {value}"
            )
        };
        let sorted = settings(&topic("true")).expect("Kafka has this value");
        assert_eq!((sorted.topics[0].len(), sorted.left_out.not_simulated[0].place.line), (0, 5));
        assert_eq!(settings(&topic("false")).expect("it is fine").topics[0].len(), 1);
    }

    #[test]
    fn the_list_of_voters_counts_the_controllers() {
        let voters = |text: &str| ExistingCluster::of_text(text, None).expect("it is fine").nodes[0].voters();
        assert_eq!(voters("controller.quorum.voters=1@a:1,2@b:1, 3@c:1"), Some(3));
        assert_eq!(voters("controller.quorum.voters=\ncontroller.quorum.bootstrap.servers=a:1"), Some(1));
        assert_eq!(voters("num.partitions=1"), None);
    }
}
