//! Which settings of a broker can change while it runs (KIP-226).

use super::{BrokerConfig, TopicConfig};

/// The keys that can change, besides the defaults of topics.
const DYNAMIC: [&str; 6] = [
    "follower.replication.throttled.rate",
    "leader.replication.throttled.rate",
    "log.cleaner.backoff.ms",
    "producer.id.expiration.ms",
    "replica.alter.log.dirs.io.max.bytes.per.second",
    "transaction.partition.verification.enable",
];

impl BrokerConfig {
    /// Whether an operator can change a key for a running broker, or for all of them.
    pub fn is_dynamic(key: &str) -> bool {
        DYNAMIC.contains(&key) && BrokerConfig::KEYS.iter().any(|known| known.name == key)
            || TopicConfig::KEYS.iter().any(|of_topic| TopicConfig::broker_key(of_topic.name) == Some(key))
    }
}
