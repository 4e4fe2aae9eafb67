//! Which settings of a broker can change while it runs (KIP-226).

use super::{BrokerConfig, TopicConfig};

/// The rates of replicas that move.
const THROTTLES: [&str; 3] = [
    "follower.replication.throttled.rate",
    "leader.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
];

/// The keys that can change, besides the throttles and the defaults of topics.
const DYNAMIC: [&str; 3] =
    ["log.cleaner.backoff.ms", "producer.id.expiration.ms", "transaction.partition.verification.enable"];

impl BrokerConfig {
    /// Whether an operator can change a key for a running broker, or for all of them.
    pub fn is_dynamic(key: &str) -> bool {
        BrokerConfig::is_throttle(key)
            || DYNAMIC.contains(&key) && BrokerConfig::KEYS.iter().any(|known| known.name == key)
            || TopicConfig::KEYS.iter().any(|of_topic| of_topic.broker_key == Some(key))
    }

    /// Whether a key limits the rate of replicas that move.
    pub fn is_throttle(key: &str) -> bool {
        THROTTLES.contains(&key)
    }
}
