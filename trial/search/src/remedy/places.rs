//! Where a scenario has configs, and which value a key has there. Works on the scenario's JSON.

use serde_json::{Value, json};
use trial_model::config::{
    BrokerConfig, ConfigKey, ConsumerConfig, ControllerConfig, MirrorConfig, ProducerConfig, SecurityConfig,
    TopicConfig, ZooKeeperConfig,
};
use trial_sim::acted::SettingScope::{self, *};

const SECOND: &str = "/second_cluster";

/// The scopes that have Kafka's keys, each with its keys.
pub const TABLES: [(SettingScope, &[ConfigKey]); 8] = [
    (Broker, BrokerConfig::KEYS),
    (Controller, ControllerConfig::KEYS),
    (Zookeeper, ZooKeeperConfig::KEYS),
    (Topic, TopicConfig::KEYS),
    (Producer, ProducerConfig::KEYS),
    (Consumer, ConsumerConfig::KEYS),
    (Security, SecurityConfig::KEYS),
    (Mirror, MirrorConfig::KEYS),
];

/// An object of a scenario that has settings, or may get some.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigPlace {
    /// Its JSON pointer.
    pub pointer: String,
    pub scope: SettingScope,
    /// The topic or the client. Empty for servers.
    pub owner: String,
    /// Whether it overrides another place: for one node, or from a step of an operator on.
    pub is_override: bool,
}

/// A value as a properties file has it.
pub fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_string)
}

/// Kafka's default. `None` if the scope has no such key.
pub fn default_of(scope: SettingScope, key: &str) -> Option<String> {
    match scope {
        Broker => BrokerConfig::default().get(BrokerConfig::key_for_groups(key).unwrap_or(key)),
        Controller if key == "min.insync.replicas" => default_of(Broker, key),
        Controller => ControllerConfig::default().get(key),
        Zookeeper => ZooKeeperConfig::default().get(key),
        Topic => TopicConfig::default().get(key),
        Producer => ProducerConfig::default().get(key),
        Consumer => ConsumerConfig::default().get(key),
        Security => SecurityConfig::default().get(key),
        Mirror => MirrorConfig::default().get(key),
        Scenario if key == "max_in_flight" => default_of(Producer, "max.in.flight.requests.per.connection"),
        Quota | Scenario => None,
    }
}

/// The entries of a list or an object, each with its pointer.
pub fn entries<'a>(tree: &'a Value, pointer: &str) -> Vec<(String, &'a Value)> {
    match tree.pointer(pointer) {
        Some(Value::Array(all)) => {
            all.iter().enumerate().map(|(nth, it)| (format!("{pointer}/{nth}"), it)).collect()
        }
        Some(Value::Object(all)) => all.iter().map(|(key, it)| (format!("{pointer}/{key}"), it)).collect(),
        _ => Vec::new(),
    }
}

impl ConfigPlace {
    /// An object whose settings are fields of the scenario format.
    pub fn of_fields(pointer: &str) -> ConfigPlace {
        ConfigPlace { pointer: pointer.into(), scope: Scenario, owner: String::new(), is_override: false }
    }

    /// All places for Kafka's keys.
    pub fn all(tree: &Value) -> Vec<ConfigPlace> {
        let mut all = Vec::new();
        let mut add = |parent: &str, field: &str, scope: SettingScope, owner: &Value, is_override: bool| {
            if tree.pointer(parent).is_some() {
                let owner = owner.as_str().unwrap_or_default().to_string();
                all.push(ConfigPlace { pointer: format!("{parent}{field}"), scope, owner, is_override });
            }
        };
        let (servers, mirror) = (&Value::Null, &json!("mirror"));
        for cluster in ["", SECOND] {
            let topology = format!("{cluster}/topology");
            for (role, scope) in [("broker", Broker), ("controller", Controller), ("zookeeper", Zookeeper)] {
                add(&topology, &format!("/{role}_config"), scope, servers, false);
                for (node, _) in entries(tree, &format!("{topology}/node_config")) {
                    if node.contains(role) {
                        add(&node, "", scope, servers, true);
                    }
                }
            }
            add(&format!("{topology}/security"), "/config", Security, servers, false);
            for (at, topic) in entries(tree, &format!("{topology}/topics")) {
                add(&at, "/config", Topic, &topic["name"], false);
            }
            for (at, actor) in entries(tree, &format!("{cluster}/workload")) {
                for (kind, field, scope) in [
                    ("producer", "/config", Producer),
                    ("consumer", "/config", Consumer),
                    ("share_consumer", "/config", Consumer),
                    ("processor", "/producer_config", Producer),
                    ("processor", "/consumer_config", Consumer),
                ] {
                    add(&format!("{at}/{kind}"), field, scope, &actor[kind]["name"], false);
                }
                let steps = entries(tree, &format!("{at}/admin/steps"));
                let steps = steps.into_iter().map(|(at, step)| (at + "/do", &step["do"]));
                for (at, act) in steps.chain(entries(tree, &format!("{at}/admin/ops"))) {
                    add(&format!("{at}/create_topic"), "/config", Topic, &act["create_topic"]["name"], false);
                    add(&format!("{at}/alter_topic"), "/config", Topic, &act["alter_topic"]["topic"], true);
                    add(&format!("{at}/alter_brokers"), "/config", Broker, servers, true);
                    add(&format!("{at}/alter_group"), "/config", Broker, servers, true);
                }
            }
        }
        for (field, scope) in
            [("/config", Mirror), ("/producer_config", Producer), ("/consumer_config", Consumer)]
        {
            add("/second_cluster/mirror", field, scope, mirror, false);
        }
        all
    }

    /// The pointer of its cluster. Empty for the first one.
    pub fn cluster(&self) -> &'static str {
        if self.pointer.starts_with(SECOND) { SECOND } else { "" }
    }

    /// The fields of the client or the topic whose configs these are.
    pub fn fields(&self) -> ConfigPlace {
        ConfigPlace::of_fields(self.pointer.rsplit_once('/').map_or("", |it| it.0))
    }

    /// This place if it has the scope, or else the configs of its cluster's brokers or controllers.
    pub fn beside(&self, scope: SettingScope) -> Option<ConfigPlace> {
        let role = match scope {
            _ if scope == self.scope => return Some(self.clone()),
            Broker => "broker",
            Controller => "controller",
            _ => return None,
        };
        let pointer = format!("{}/topology/{role}_config", self.cluster());
        Some(ConfigPlace { pointer, scope, owner: String::new(), is_override: false })
    }

    /// The keys that are set here.
    pub fn keys(&self, tree: &Value) -> Vec<String> {
        let all = tree.pointer(&self.pointer).and_then(Value::as_object);
        all.into_iter().flat_map(|it| it.keys().cloned()).collect()
    }

    /// The value that is set here.
    pub fn own(&self, tree: &Value, key: &str) -> Option<String> {
        tree.pointer(&self.pointer)?.get(key).filter(|it| !it.is_null()).map(plain)
    }

    /// The number that is set here, or else Kafka's default.
    pub fn number(&self, tree: &Value, key: &str) -> Option<i64> {
        self.own(tree, key).or_else(|| default_of(self.scope, key))?.trim().parse().ok()
    }

    /// Sets a key as `--set` does.
    pub fn set(&self, tree: &mut Value, key: &str, value: &str) {
        let Some((parent, field)) = self.pointer.rsplit_once('/') else { return };
        if let Some(Value::Object(parent)) = tree.pointer_mut(parent) {
            parent.entry(field).or_insert_with(|| json!({}));
        }
        if let Some(Value::Object(config)) = tree.pointer_mut(&self.pointer) {
            config.insert(key.into(), serde_json::from_str(value).unwrap_or_else(|_| value.into()));
        }
    }
}
