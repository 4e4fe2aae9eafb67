//! How settings depend on each other: the relations that rows state, and a broker's defaults for topics and groups.

use alloc::{string::String, vec::Vec};
use core::{fmt, time::Duration};

use super::{AutoOffsetReset, BrokerConfig, ConfigKey, TopicConfig, ms};

/// How the value of a key must relate to other keys. These are of the same table, unless the variant says otherwise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Relation {
    /// Kafka rejects a value that is not below that of the other key.
    Below(&'static str),
    /// Kafka rejects a value above that of the other key.
    AtMost(&'static str),
    /// The same, but a scenario may have such a value, and gets a note. The text says what goes wrong.
    AtMostOrNoted(&'static str, &'static str),
    /// Kafka rejects a value below the sum of the two other keys.
    AtLeastSum(&'static str, &'static str),
    /// The keys of the least and the greatest time for groups. Each counts only if it differs from its default: tests
    /// need short times, and need not lower the limits for them.
    GroupLimits(&'static str, &'static str),
    /// The keys of the least and the greatest count for share groups. They count once there is a share group.
    ShareLimits(&'static str, &'static str),
    /// Brokers reject the requests of a client whose value is below that of this key of theirs.
    AllowedFrom(&'static str),
    /// Brokers reject the requests of a client whose value is above that of this key of theirs.
    AllowedUpTo(&'static str),
    /// To work well, the value must be at least twice that of the other key. The number is their usual ratio.
    WellAbove(&'static str, i64),
    /// The same with a key of the brokers.
    WellAboveOfBrokers(&'static str, i64),
}

impl ConfigKey {
    /// The brokers' key that limits this one from above or from below.
    pub fn limit(&self, is_upper: bool) -> Option<&'static str> {
        self.relations.iter().find_map(|relation| match *relation {
            Relation::GroupLimits(min, max) | Relation::ShareLimits(min, max) => {
                Some(if is_upper { max } else { min })
            }
            Relation::AllowedFrom(min) if !is_upper => Some(min),
            Relation::AllowedUpTo(max) if is_upper => Some(max),
            _ => None,
        })
    }
}

/// Returns the value of a key as text.
type Lookup<'a> = &'a dyn Fn(&str) -> Option<String>;

/// A key and its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyValue {
    /// Kafka's name of the key.
    pub key: &'static str,
    /// The value, in the unit of the key.
    pub value: u64,
}

impl KeyValue {
    /// `None` if the key is turned off with a negative value. No relation applies to it then.
    fn of(key: &'static str, get: Lookup<'_>) -> Option<KeyValue> {
        Some(KeyValue { key, value: get(key)?.parse().ok()? })
    }
}

/// Two values that Kafka rejects, because they are in the wrong order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BrokenOrder {
    /// The key that must have the smaller value.
    pub smaller: KeyValue,
    /// The key that must have the larger value.
    pub larger: KeyValue,
    /// Whether both values may be equal.
    pub may_be_equal: bool,
    /// What goes wrong, if a scenario may have these values and only gets a note.
    pub noted: Option<&'static str>,
}

impl BrokenOrder {
    /// The words between the two keys: "must be below".
    pub fn demand(&self) -> &'static str {
        if self.may_be_equal { "must not be above" } else { "must be below" }
    }
}

/// For example "`a` (5) must not be above `b` (4): the ISR would change all the time".
impl fmt::Display for BrokenOrder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (smaller, larger, demand) = (self.smaller, self.larger, self.demand());
        write!(f, "`{}` ({}) {demand} `{}` ({})", smaller.key, smaller.value, larger.key, larger.value)?;
        self.noted.map_or(Ok(()), |why| write!(f, ": {why}"))
    }
}

/// A value that Kafka rejects, because it is below the sum of two others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BrokenSum {
    /// The key whose value is too small.
    pub key: &'static str,
    /// The two other keys.
    pub parts: [&'static str; 2],
    /// The sum of their values.
    pub least: u64,
}

/// The orders among `keys` that these values break. Strict orders come first, and limits last.
pub(super) fn broken_orders(keys: &[ConfigKey], get: Lookup<'_>, default: Lookup<'_>) -> Vec<BrokenOrder> {
    let broken = |smaller, larger, may_be_equal, noted| {
        let (smaller, larger) = (KeyValue::of(smaller, get)?, KeyValue::of(larger, get)?);
        let holds = smaller.value < larger.value || may_be_equal && smaller.value == larger.value;
        (!holds).then_some(BrokenOrder { smaller, larger, may_be_equal, noted })
    };
    let (mut strict, mut others, mut limits) = (Vec::new(), Vec::new(), Vec::new());
    for key in keys {
        for relation in key.relations {
            match *relation {
                Relation::Below(other) => strict.extend(broken(key.name, other, false, None)),
                Relation::AtMost(other) => others.extend(broken(key.name, other, true, None)),
                Relation::AtMostOrNoted(other, why) => {
                    others.extend(broken(key.name, other, true, Some(why)))
                }
                Relation::GroupLimits(min, max) => {
                    limits.extend(broken(min, key.name, true, None).filter(|_| get(min) != default(min)));
                    limits.extend(broken(key.name, max, true, None).filter(|_| get(max) != default(max)));
                }
                _ => {}
            }
        }
    }
    [strict, others, limits].concat()
}

/// The sums among `keys` that these values break.
pub(super) fn broken_sums(keys: &[ConfigKey], get: Lookup<'_>) -> Vec<BrokenSum> {
    let value = |key| KeyValue::of(key, get).map(|it| it.value);
    let broken = |key, relation: &Relation| {
        let Relation::AtLeastSum(first, second) = *relation else { return None };
        let least = value(first)?.saturating_add(value(second)?);
        (value(key)? < least).then_some(BrokenSum { key, parts: [first, second], least })
    };
    let mut sums = Vec::new();
    for key in keys {
        sums.extend(key.relations.iter().filter_map(|relation| broken(key.name, relation)));
    }
    sums
}

impl BrokerConfig {
    /// The name of a broker's `key` among the settings of a group (KIP-848, KIP-932). `None` if groups do not have it.
    pub fn group_key(key: &'static str) -> Option<&'static str> {
        let name = key.strip_prefix("group.")?;
        let (kind, rest) = name.split_once('.')?;
        let is_of_both =
            ["session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms"].contains(&rest);
        let is_of_broker = ["min.", "max.", "initialize."].iter().any(|it| rest.starts_with(it));
        (kind == "consumer" && is_of_both || kind == "share" && !is_of_broker).then_some(name)
    }

    /// Whether the settings of share groups that are no times lie within their limits.
    pub fn keeps_share_limits(&self) -> bool {
        let value = |key| KeyValue::of(key, &|key| self.get(key)).map(|it| it.value);
        let is_kept = |key: &ConfigKey| {
            key.relations.iter().all(|relation| match *relation {
                Relation::ShareLimits(min, max) => (value(min)..=value(max)).contains(&value(key.name)),
                _ => true,
            })
        };
        BrokerConfig::KEYS.iter().all(is_kept) && self.group_share_auto_offset_reset != AutoOffsetReset::None
    }

    /// The reverse of [`group_key`](BrokerConfig::group_key).
    pub fn key_for_groups(of_group: &str) -> Option<&'static str> {
        BrokerConfig::KEYS
            .iter()
            .map(|key| key.name)
            .find(|key| BrokerConfig::group_key(key) == Some(of_group))
    }

    /// `log.flush.scheduler.interval.ms`; `None` if the log flusher runs only once.
    pub fn log_flush_scheduler_interval(&self) -> Option<Duration> {
        Some(self.log_flush_scheduler_interval_ms).filter(|interval| *interval < ms(i64::MAX as u64))
    }
}

impl TopicConfig {
    /// The broker key that contains the default for a topic's `key` (`ServerTopicConfigSynonyms`). `None` for an
    /// unknown key, and for a few that have no such key.
    pub fn broker_key(key: &str) -> Option<&'static str> {
        TopicConfig::KEYS.iter().find(|known| known.name == key)?.broker_key
    }

    /// The settings of a topic that sets no keys itself.
    pub fn of_broker(broker: &BrokerConfig) -> TopicConfig {
        let mut topic = TopicConfig::default();
        topic.inherit(broker);
        if broker.log_flush_interval_ms.is_none() {
            topic.flush_ms = broker.log_flush_scheduler_interval().into();
        }
        topic
    }
}
