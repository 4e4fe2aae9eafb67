//! Kafka's configuration keys and Trial's own, with the defaults that hold in a simulation.

use trial_model::{
    config::{
        BrokerConfig, ConfigKey, ConsumerConfig, ControllerConfig, MirrorConfig, ProducerConfig, TopicConfig,
        ZooKeeperConfig,
    },
    node::Role,
};
use trial_sim::simulate::AllNodes;

use super::{Scenario, load};

/// A key: its role (`of`), its name (`key`), its `default`, and what it is `about`, each with the name of the field.
pub type Row = Vec<(&'static str, String)>;

/// A scenario that sets no configuration key.
const PLAIN: &str = r#"{
    "version": 1,
    "name": "defaults",
    "topology": { "controllers": 1, "brokers": 1, "topics": [{ "name": "orders" }] },
    "workload": [
        { "producer": { "name": "p", "topic": "orders", "rate": "1/s" } },
        { "consumer": { "name": "c", "topic": "orders" } }
    ],
    "phases": { "chaos": "1s", "settle": "1s" }
}"#;

/// The order of the list.
const ORDER: [&str; 7] = ["broker", "controller", "topic", "producer", "consumer", "mirror", "zookeeper"];

/// A line for each key. The defaults are those of nodes whose scenario sets nothing.
pub fn rows() -> Vec<Row> {
    let scenario = load(PLAIN, &[]).expect("the scenario is valid: a test loads it");
    let mut rows: Vec<Row> = roles(&scenario).iter().flat_map(rows_of).collect();
    let mirror = MirrorConfig::default();
    rows.extend(of("mirror", MirrorConfig::KEYS, |key| [mirror.get(key), mirror.get(key)]));
    let zookeeper = ZooKeeperConfig::default();
    rows.extend(of("zookeeper", ZooKeeperConfig::KEYS, |key| [zookeeper.get(key), zookeeper.get(key)]));
    rows.sort_by_key(|row| ORDER.iter().position(|of| *of == row[0].1));
    rows
}

/// The roles of a broker, a controller, a producer and a consumer.
fn roles(scenario: &Scenario) -> Vec<Role> {
    let (nodes, clients) = (AllNodes::of(scenario), scenario.clients());
    let all = nodes.servers.iter().copied().chain(clients.iter().map(|client| client.id));
    all.map(|node| nodes.role(scenario, node)).collect()
}

fn rows_of(role: &Role) -> Vec<Row> {
    match role {
        Role::Broker(it) => {
            let (topic, kafka) = (TopicConfig::of_broker(it), BrokerConfig::default());
            let of_topics = TopicConfig::of_broker(&kafka);
            [
                of("broker", BrokerConfig::KEYS, |key| [it.get(key), kafka.get(key)]),
                of("topic", TopicConfig::KEYS, |key| [topic.get(key), of_topics.get(key)]),
            ]
            .concat()
        }
        Role::Controller(it) => {
            let kafka = ControllerConfig::default();
            of("controller", ControllerConfig::KEYS, |key| [it.get(key), kafka.get(key)])
        }
        Role::Producer(it) => {
            let kafka = ProducerConfig::default();
            of("producer", ProducerConfig::KEYS, |key| [it.get(key), kafka.get(key)])
        }
        Role::Consumer(it) => {
            let kafka = ConsumerConfig::default();
            of("consumer", ConsumerConfig::KEYS, |key| [it.get(key), kafka.get(key)])
        }
        _ => Vec::new(),
    }
}

/// A line for each key. `default` gives its default in a simulation and in Kafka.
fn of(
    what: &'static str,
    keys: &'static [ConfigKey],
    default: impl Fn(&str) -> [Option<String>; 2],
) -> Vec<Row> {
    let row = |key: &ConfigKey| {
        let [here, kafka] = default(key.name).map(Option::unwrap_or_default);
        let differs = if here == kafka { String::new() } else { format!("; Kafka's default is {kafka}") };
        vec![
            ("of", what.into()),
            ("key", key.name.into()),
            ("default", here),
            ("about", format!("{} ({}{differs})", key.about, (key.expects)())),
        ]
    };
    keys.iter().map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_key_is_listed_once_for_each_role() {
        let of = |what: &str| rows().iter().filter(|row| row[0].1 == what).count();
        let keys = [
            BrokerConfig::KEYS,
            ControllerConfig::KEYS,
            TopicConfig::KEYS,
            ProducerConfig::KEYS,
            ConsumerConfig::KEYS,
            MirrorConfig::KEYS,
            ZooKeeperConfig::KEYS,
        ];
        assert_eq!(ORDER.map(of), keys.map(<[ConfigKey]>::len));
    }
}
