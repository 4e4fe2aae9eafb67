//! Which configuration keys Apache Kafka has, with those that Trial does not simulate.

use super::{BrokerConfig, ConfigKey, ConsumerConfig, ControllerConfig, ProducerConfig, TopicConfig};

/// Whose configuration a key belongs to. Brokers and controllers read the same file, so they have the same keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyOwner {
    /// Brokers and controllers.
    Server,
    /// Topics.
    Topic,
    /// Producers.
    Producer,
    /// Consumers.
    Consumer,
}

/// How Trial and Kafka treat a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeySupport {
    /// Trial has it.
    Simulated,
    /// Apache Kafka 4.3.1 has it, and Trial does not.
    NotSimulated,
    /// Only earlier versions of Kafka had it.
    Former,
    /// No version of Kafka had it.
    Unknown,
}

/// Keys of earlier versions, of all owners.
const FORMER: &str = include_str!("kafka_keys/former.txt");

/// The beginnings of keys that contain a name of the user's own.
const OF_ALL: [&str; 2] = ["config.providers.", "metrics.context."];
const OF_SERVERS: [&str; 3] = ["listener.name.", "rlmm.config.", "rsm.config."];

fn listed(text: &'static str) -> impl Iterator<Item = &'static str> {
    text.lines().filter(|line| !line.starts_with('#'))
}

impl KeyOwner {
    /// The keys that Apache Kafka 4.3.1 has, in alphabetical order.
    pub fn kafka_keys(self) -> impl Iterator<Item = &'static str> {
        listed(match self {
            KeyOwner::Server => include_str!("kafka_keys/server.txt"),
            KeyOwner::Topic => include_str!("kafka_keys/topic.txt"),
            KeyOwner::Producer => include_str!("kafka_keys/producer.txt"),
            KeyOwner::Consumer => include_str!("kafka_keys/consumer.txt"),
        })
    }

    /// The keys that Trial has, with its own.
    pub fn simulated_keys(self) -> impl Iterator<Item = &'static str> {
        let (keys, more): (&[ConfigKey], &[ConfigKey]) = match self {
            KeyOwner::Server => (BrokerConfig::KEYS, ControllerConfig::KEYS),
            KeyOwner::Topic => (TopicConfig::KEYS, &[]),
            KeyOwner::Producer => (ProducerConfig::KEYS, &[]),
            KeyOwner::Consumer => (ConsumerConfig::KEYS, &[]),
        };
        keys.iter().chain(more).map(|key| key.name)
    }

    /// How Trial and Kafka treat `key`.
    pub fn support(self, key: &str) -> KeySupport {
        let begins = |beginnings: &[&str]| beginnings.iter().any(|beginning| key.starts_with(beginning));
        if self.simulated_keys().any(|known| known == key) {
            KeySupport::Simulated
        } else if self.kafka_keys().any(|known| known == key)
            || begins(&OF_ALL)
            || self == KeyOwner::Server && begins(&OF_SERVERS)
        {
            KeySupport::NotSimulated
        } else if listed(FORMER).any(|known| known == key) {
            KeySupport::Former
        } else {
            KeySupport::Unknown
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;

    /// A misspelled key in the model would never be found in a user's file.
    #[test]
    fn every_simulated_key_is_kafkas_or_trials_own() {
        let own = [
            // Kafka has the three rates only as dynamic settings.
            "follower.replication.throttled.rate",
            "leader.replication.throttled.rate",
            "replica.alter.log.dirs.io.max.bytes.per.second",
            "controller.quorum.initial.controllers",
            "kafka.version",
            "metadata.version",
            "controller.quorum.fetch.max.wait.ms",
            "controller.quorum.first.election.timeout.ms",
            "eligible.leader.replicas.enable",
            "group.share.auto.offset.reset",
            "group.share.isolation.level",
            "group.share.renew.acknowledge.enable",
            "listeners.open.at.start",
            "log.cache.bytes",
            "log.cache.overhead.bytes",
            "metadata.log.cache.bytes",
            "partitioner",
            "producer.ids.block.size",
            "transaction.first.producer.epoch",
            "transaction.version",
        ];
        for owner in [KeyOwner::Server, KeyOwner::Topic, KeyOwner::Producer, KeyOwner::Consumer] {
            let of_kafka: Vec<&str> = owner.kafka_keys().chain(listed(FORMER)).collect();
            let strange: Vec<&str> =
                owner.simulated_keys().filter(|key| !of_kafka.contains(key) && !own.contains(key)).collect();
            assert_eq!(strange, Vec::<&str>::new(), "{owner:?}");
        }
    }

    #[test]
    fn keys_are_told_apart_by_owner_and_version() {
        let table = [
            (KeyOwner::Server, "auto.leader.rebalance.enable", KeySupport::Simulated),
            (KeyOwner::Server, "broker.rack", KeySupport::Simulated),
            (KeyOwner::Server, "listener.name.internal.ssl.keystore.location", KeySupport::NotSimulated),
            (KeyOwner::Server, "inter.broker.protocol.version", KeySupport::Former),
            (KeyOwner::Server, "num.partition", KeySupport::Unknown),
            (KeyOwner::Topic, "compression.type", KeySupport::Simulated),
            (KeyOwner::Topic, "broker.rack", KeySupport::Unknown),
            (KeyOwner::Producer, "compression.type", KeySupport::NotSimulated),
            (KeyOwner::Consumer, "client.rack", KeySupport::Simulated),
        ];
        for (owner, key, support) in table {
            assert_eq!(owner.support(key), support, "{owner:?} {key}");
        }
    }
}
