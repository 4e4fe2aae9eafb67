//! The types of configuration values: how each is written, and what it permits.

use alloc::{
    format,
    string::{String, ToString},
    vec::Vec,
};
use core::time::Duration;

use super::LONG;
use crate::{protocol::transactions::IsolationLevel, units::Ratio};

mod auto_offset_reset;

pub use self::auto_offset_reset::AutoOffsetReset;

/// The type of a configuration value, with Kafka's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ConfigType {
    /// True or false.
    Boolean,
    /// Free text, or one of several words.
    String,
    /// A 32-bit integer.
    Int,
    /// A 16-bit integer.
    Short,
    /// A 64-bit integer. Times have this type.
    Long,
    /// A decimal number.
    Double,
    /// Words separated by commas.
    List,
}

/// A type for configuration values.
pub trait ConfigValue: Sized {
    /// Kafka's name of the type.
    const KIND: ConfigType;
    /// Parses the text from a properties file or scenario; `None` if it is not valid.
    fn parse(text: &str) -> Option<Self>;
    /// The value as text.
    fn show(&self) -> String;
    /// The number that the limits apply to, if the value has one.
    fn number(&self) -> Option<i64>;
    /// A description of the permitted values between these limits.
    fn expects(low: i64, high: i64) -> String;
}

/// True if the number fits into Kafka's `long`: all of Kafka's integers are signed.
fn is_long(number: impl TryInto<i64>) -> bool {
    number.try_into().is_ok()
}

macro_rules! number_values {
    ($($ty:ty: $kind:ident)*) => { $(
        impl ConfigValue for $ty {
            const KIND: ConfigType = ConfigType::$kind;
            fn parse(text: &str) -> Option<Self> { text.parse().ok().filter(|number| is_long(*number)) }
            fn show(&self) -> String { self.to_string() }
            fn number(&self) -> Option<i64> { i64::try_from(*self).ok() }
            fn expects(low: i64, high: i64) -> String {
                if high == i64::MAX { format!("a whole number of at least {low}") } else { format!("a whole number from {low} to {high}") }
            }
        }
    )* };
}
number_values!(u16: Short u32: Int i32: Int u64: Long i64: Long);

impl ConfigValue for bool {
    const KIND: ConfigType = ConfigType::Boolean;
    fn parse(text: &str) -> Option<Self> {
        // Kafka ignores upper and lower case in booleans, and only there.
        text.to_ascii_lowercase().parse().ok()
    }
    fn show(&self) -> String {
        self.to_string()
    }
    fn number(&self) -> Option<i64> {
        None
    }
    fn expects(_: i64, _: i64) -> String {
        "true or false".into()
    }
}

/// In milliseconds.
impl ConfigValue for Duration {
    const KIND: ConfigType = ConfigType::Long;
    fn parse(text: &str) -> Option<Self> {
        u64::parse(text).map(Duration::from_millis)
    }
    fn show(&self) -> String {
        self.as_millis().to_string()
    }
    fn number(&self) -> Option<i64> {
        i64::try_from(self.as_millis()).ok()
    }
    fn expects(low: i64, high: i64) -> String {
        if high == i64::MAX {
            format!("milliseconds, at least {low}")
        } else {
            format!("milliseconds from {low} to {high}")
        }
    }
}

/// In milliseconds; `-1` means never.
impl ConfigValue for Option<Duration> {
    const KIND: ConfigType = ConfigType::Long;
    fn parse(text: &str) -> Option<Self> {
        if text == "-1" { Some(None) } else { Some(Some(Duration::parse(text)?)) }
    }
    fn show(&self) -> String {
        self.map_or("-1".into(), |d| d.show())
    }
    fn number(&self) -> Option<i64> {
        self.and_then(|d| d.number())
    }
    fn expects(low: i64, high: i64) -> String {
        format!("{}, or -1 for never", Duration::expects(low, high))
    }
}

/// A number. `-1` means no limit, and so does any other number below zero.
impl ConfigValue for Option<u64> {
    const KIND: ConfigType = ConfigType::Long;
    fn parse(text: &str) -> Option<Self> {
        let number = i64::parse(text)?;
        Some(u64::try_from(number).ok())
    }
    fn show(&self) -> String {
        self.map_or("-1".into(), |n| n.to_string())
    }
    fn number(&self) -> Option<i64> {
        self.and_then(|n| i64::try_from(n).ok())
    }
    fn expects(low: i64, high: i64) -> String {
        format!("{}, or -1 for no limit", u64::expects(low, high))
    }
}

/// A number; `-1` means the default of another program, such as a codec or the operating system.
impl ConfigValue for Option<u32> {
    const KIND: ConfigType = ConfigType::Int;
    fn parse(text: &str) -> Option<Self> {
        if text == "-1" { Some(None) } else { Some(Some(u32::parse(text)?)) }
    }
    fn show(&self) -> String {
        self.map_or("-1".into(), |n| n.to_string())
    }
    fn number(&self) -> Option<i64> {
        self.map(i64::from)
    }
    fn expects(low: i64, high: i64) -> String {
        format!("{}, or -1 for the default", u32::expects(low, high))
    }
}

/// The time after which a log is flushed, in milliseconds as in Kafka's configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FlushInterval(i64);

impl FlushInterval {
    /// Kafka's default.
    pub const NEVER: FlushInterval = FlushInterval(i64::MAX);

    /// The setting for this time; `None` means never.
    pub fn after(time: Option<Duration>) -> FlushInterval {
        time.and_then(|time| i64::try_from(time.as_millis()).ok()).map_or(FlushInterval::NEVER, FlushInterval)
    }

    /// The time; `None` for never.
    pub fn get(self) -> Option<Duration> {
        let time = u64::try_from(self.0).ok().map(Duration::from_millis);
        time.filter(|_| self != FlushInterval::NEVER)
    }
}

impl From<Option<Duration>> for FlushInterval {
    fn from(time: Option<Duration>) -> FlushInterval {
        FlushInterval::after(time)
    }
}

impl ConfigValue for FlushInterval {
    const KIND: ConfigType = ConfigType::Long;
    fn parse(text: &str) -> Option<Self> {
        i64::parse(text).map(FlushInterval)
    }
    fn show(&self) -> String {
        self.0.to_string()
    }
    fn number(&self) -> Option<i64> {
        Some(self.0)
    }
    fn expects(low: i64, _: i64) -> String {
        format!("milliseconds{}; {LONG} for never", if low == 0 { ", at least 0" } else { "" })
    }
}

/// A fraction from 0 to 1, as a decimal number: `0.5`. Java writes small ones as `1.0E-4`.
impl ConfigValue for Ratio {
    const KIND: ConfigType = ConfigType::Double;
    fn parse(text: &str) -> Option<Self> {
        let (text, exponent) = text.split_once(['E', 'e']).unwrap_or((text, "0"));
        let (whole, part) = text.split_once('.').unwrap_or((text, ""));
        let digits = |text: &str| text.bytes().all(|digit| digit.is_ascii_digit());
        let shift = u32::try_from(exponent.parse::<i16>().ok()?.checked_neg()?).ok()?;
        let places = part.len() + shift as usize;
        if whole.is_empty() && part.is_empty() || places > 9 || !digits(whole) || !digits(part) {
            return None;
        }
        let number = |text: &str| if text.is_empty() { Some(0) } else { text.parse::<u64>().ok() };
        let above = number(whole)?.checked_mul(10u64.pow(part.len() as u32))?.checked_add(number(part)?)?;
        let ratio = Ratio(above, 10u64.pow(places as u32));
        (ratio.0 <= ratio.1).then_some(ratio)
    }
    fn show(&self) -> String {
        let (mut text, mut rest) = ((self.0 / self.1).to_string(), self.0 % self.1);
        text.push('.');
        loop {
            let digit = u128::from(rest) * 10 / u128::from(self.1);
            rest = (u128::from(rest) * 10 % u128::from(self.1)) as u64;
            text.push_str(&digit.to_string());
            if rest == 0 || text.len() > 10 {
                return text;
            }
        }
    }
    fn number(&self) -> Option<i64> {
        None
    }
    fn expects(_: i64, _: i64) -> String {
        "a number from 0 to 1".into()
    }
}

/// The words of a list. A comma without a word beside it gives an empty word, and empty text no word at all.
pub(super) fn words(text: &str) -> impl Iterator<Item = &str> {
    let list = (!text.trim().is_empty()).then(|| text.split(',').map(str::trim));
    list.into_iter().flatten()
}

/// Replicas of a topic that a quota for replication concerns, such as `0:1,0:2` for two replicas of partition 0, or
/// `*` for all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ThrottledReplicas(String);

impl ThrottledReplicas {
    /// Whether the list has the replica of this partition on this broker.
    pub fn includes(&self, partition: u32, broker: u32) -> bool {
        let is_it =
            |(first, second): (&str, &str)| first.parse() == Ok(partition) && second.parse() == Ok(broker);
        self.0 == "*" || words(&self.0).filter_map(|word| word.split_once(':')).any(is_it)
    }
}

impl ConfigValue for ThrottledReplicas {
    const KIND: ConfigType = ConfigType::List;
    fn parse(text: &str) -> Option<Self> {
        let is_number = |text: &str| !text.is_empty() && text.bytes().all(|digit| digit.is_ascii_digit());
        let is_replica = |word: &str| word.split_once(':').is_some_and(|(a, b)| is_number(a) && is_number(b));
        let list: Vec<&str> = words(text).collect();
        let valid = list.iter().all(|word| word.is_empty() || is_replica(word)) || list.concat() == "*";
        valid.then(|| ThrottledReplicas(list.join(",")))
    }
    fn show(&self) -> String {
        self.0.clone()
    }
    fn number(&self) -> Option<i64> {
        None
    }
    fn expects(_: i64, _: i64) -> String {
        "* or a list of partition:broker, such as 0:1,0:2".into()
    }
}

/// How a log gets rid of old records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CleanupPolicy {
    /// Retention deletes the oldest segments, by time or size.
    Delete,
    /// The cleaner keeps the newest record of each key.
    Compact,
    /// Both.
    CompactDelete,
    /// Neither: the log keeps all records.
    Neither,
}

impl CleanupPolicy {
    /// Whether the log is compacted.
    pub fn compacts(self) -> bool {
        matches!(self, CleanupPolicy::Compact | CleanupPolicy::CompactDelete)
    }

    /// Whether retention deletes segments.
    pub fn deletes(self) -> bool {
        matches!(self, CleanupPolicy::Delete | CleanupPolicy::CompactDelete)
    }
}

/// A list of words, in any order. It may be empty.
impl ConfigValue for CleanupPolicy {
    const KIND: ConfigType = ConfigType::List;
    fn parse(text: &str) -> Option<Self> {
        let (mut compacts, mut deletes) = (false, false);
        for word in words(text) {
            match word {
                "compact" => compacts = true,
                "delete" => deletes = true,
                _ => return None,
            }
        }
        Some(match (compacts, deletes) {
            (true, true) => CleanupPolicy::CompactDelete,
            (true, false) => CleanupPolicy::Compact,
            (false, true) => CleanupPolicy::Delete,
            (false, false) => CleanupPolicy::Neither,
        })
    }
    fn show(&self) -> String {
        match self {
            CleanupPolicy::Neither => "",
            CleanupPolicy::Delete => "delete",
            CleanupPolicy::Compact => "compact",
            CleanupPolicy::CompactDelete => "compact,delete",
        }
        .into()
    }
    fn number(&self) -> Option<i64> {
        None
    }
    fn expects(_: i64, _: i64) -> String {
        "delete or compact or compact,delete, or nothing to keep all records".into()
    }
}

/// `min.insync.replicas` of a controller.
///
/// If this key is set, the controller writes the value to the metadata log, and it applies to the whole
/// cluster. The controller does so even if the value is the default. So "not set" and "set to 1" differ.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MinInsyncReplicas(pub Option<u32>);

impl MinInsyncReplicas {
    /// Kafka's default.
    pub const DEFAULT: u32 = 1;

    /// The value, or Kafka's default.
    pub fn get(self) -> u32 {
        self.0.unwrap_or(MinInsyncReplicas::DEFAULT)
    }
}

impl ConfigValue for MinInsyncReplicas {
    const KIND: ConfigType = ConfigType::Int;
    fn parse(text: &str) -> Option<Self> {
        text.parse().ok().map(|value| MinInsyncReplicas(Some(value)))
    }
    fn show(&self) -> String {
        self.get().to_string()
    }
    fn number(&self) -> Option<i64> {
        Some(self.get().into())
    }
    fn expects(low: i64, high: i64) -> String {
        u32::expects(low, high)
    }
}

impl ConfigValue for IsolationLevel {
    const KIND: ConfigType = ConfigType::String;
    fn parse(text: &str) -> Option<Self> {
        match text {
            "read_uncommitted" => Some(IsolationLevel::ReadUncommitted),
            "read_committed" => Some(IsolationLevel::ReadCommitted),
            _ => None,
        }
    }
    fn show(&self) -> String {
        match self {
            IsolationLevel::ReadUncommitted => "read_uncommitted".into(),
            IsolationLevel::ReadCommitted => "read_committed".into(),
        }
    }
    fn number(&self) -> Option<i64> {
        None
    }
    fn expects(_: i64, _: i64) -> String {
        "read_committed or read_uncommitted".into()
    }
}

macro_rules! choices {
    ($(#[$doc:meta])* $name:ident { $($(#[$vdoc:meta])* $variant:ident = $text:literal $(or $alias:literal)?,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum $name { $($(#[$vdoc])* $variant,)* }

        impl ConfigValue for $name {
            const KIND: ConfigType = ConfigType::String;
            fn parse(text: &str) -> Option<Self> { match text { $($text $(| $alias)? => Some($name::$variant),)* _ => None } }
            fn show(&self) -> String { match self { $($name::$variant => $text.into(),)* } }
            fn number(&self) -> Option<i64> { None }
            fn expects(_: i64, _: i64) -> String { [$($text),*].join(" or ") }
        }
    };
}

choices! {
    /// What MirrorMaker calls the copy of a topic.
    ReplicationPolicy {
        /// The alias of the source cluster stands before the name: `source.orders`.
        Default = "org.apache.kafka.connect.mirror.DefaultReplicationPolicy",
        /// The copy has the same name.
        Identity = "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
    }
}
choices! {
    /// Which clock gives a record its timestamp.
    TimestampType {
        /// The producer's.
        CreateTime = "CreateTime",
        /// The leader's, at the time of the append.
        LogAppendTime = "LogAppendTime",
    }
}
choices! {
    /// The codec of a topic's batches.
    CompressionChoice {
        /// None.
        Uncompressed = "uncompressed",
        /// Zstandard.
        Zstd = "zstd",
        /// LZ4.
        Lz4 = "lz4",
        /// Snappy.
        Snappy = "snappy",
        /// Gzip.
        Gzip = "gzip",
        /// The one that the producer chose.
        Producer = "producer",
    }
}
choices! {
    /// How a producer chooses the partition of a record, if the application does not.
    Partitioner {
        /// By the murmur2 hash of the key. Records without a key go to one partition until a batch is full
        /// (KIP-794).
        Default = "default",
        /// The partitions take turns. The key has no effect.
        RoundRobin = "round_robin",
    }
}
choices! {
    /// Kafka's `acks`: which replicas must have a record before it is acknowledged.
    AcksSetting {
        /// No replica: the producer does not wait.
        None = "0",
        /// The leader.
        Leader = "1",
        /// All in-sync replicas.
        All = "all" or "-1",
    }
}

choices! {
    /// The group protocol of a consumer.
    GroupProtocolChoice {
        /// JoinGroup and SyncGroup: one of the members assigns the partitions.
        Classic = "classic",
        /// ConsumerGroupHeartbeat: the coordinator assigns the partitions (KIP-848).
        Consumer = "consumer",
        /// No coordinator: each member claims its partitions in ZooKeeper, as in Kafka 0.8. The value is Trial's own.
        ZooKeeper = "zookeeper",
    }
}
choices! {
    /// Which groups can change to the other protocol while their members keep running (KIP-848).
    MigrationPolicy {
        /// All groups.
        Bidirectional = "bidirectional",
        /// Only classic groups, to the KIP-848 protocol.
        Upgrade = "upgrade",
        /// Only KIP-848 groups, to the classic protocol.
        Downgrade = "downgrade",
        /// No groups.
        Disabled = "disabled",
    }
}

impl MigrationPolicy {
    /// Whether a classic group may become a KIP-848 group.
    pub fn upgrades(self) -> bool {
        matches!(self, MigrationPolicy::Bidirectional | MigrationPolicy::Upgrade)
    }

    /// Whether a KIP-848 group may become a classic group.
    pub fn downgrades(self) -> bool {
        matches!(self, MigrationPolicy::Bidirectional | MigrationPolicy::Downgrade)
    }
}

/// Which replica consumers read from (KIP-392).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ReplicaSelector {
    /// The leader.
    #[default]
    Leader,
    /// An in-sync replica in the consumer's `client.rack`, if there is one.
    RackAware,
}

/// The name of Kafka's only selector.
const RACK_AWARE: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

impl ConfigValue for ReplicaSelector {
    const KIND: ConfigType = ConfigType::String;
    fn parse(text: &str) -> Option<Self> {
        match text {
            "" => Some(ReplicaSelector::Leader),
            RACK_AWARE => Some(ReplicaSelector::RackAware),
            _ => None,
        }
    }
    fn show(&self) -> String {
        match self {
            ReplicaSelector::Leader => String::new(),
            ReplicaSelector::RackAware => RACK_AWARE.into(),
        }
    }
    fn number(&self) -> Option<i64> {
        None
    }
    fn expects(_: i64, _: i64) -> String {
        format!("{RACK_AWARE}, or nothing")
    }
}

choices! {
    /// How the partitions of a group are distributed among its members.
    Assignor {
        /// Topic by topic, with neighbouring partitions for the same member.
        Range = "range",
        /// All partitions in turn.
        RoundRobin = "roundrobin",
        /// As evenly as possible, with as few changes as possible.
        Sticky = "sticky",
        /// As `Sticky`, but members that keep partitions in a rebalance continue to read them meanwhile
        /// (KIP-429).
        CooperativeSticky = "cooperative-sticky",
    }
}

/// The assignors that a consumer supports, the preferred one first.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Assignors(pub Vec<Assignor>);

impl Default for Assignors {
    /// Kafka's default: range. With cooperative-sticky in the list, a group can change to it without a pause.
    fn default() -> Assignors {
        Assignors(alloc::vec![Assignor::Range, Assignor::CooperativeSticky])
    }
}

impl ConfigValue for Assignors {
    const KIND: ConfigType = ConfigType::List;
    fn parse(text: &str) -> Option<Self> {
        let mut known = Vec::new();
        for name in text.split(',') {
            let assignor = Assignor::parse(name.trim())?;
            if !known.contains(&assignor) {
                known.push(assignor);
            }
        }
        Some(Assignors(known))
    }
    fn show(&self) -> String {
        self.0.iter().map(ConfigValue::show).collect::<Vec<_>>().join(",")
    }
    fn number(&self) -> Option<i64> {
        None
    }
    fn expects(_: i64, _: i64) -> String {
        "one or more of range, roundrobin, sticky and cooperative-sticky, with commas between".into()
    }
}

/// Any text. Empty if not set.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TextSetting(pub alloc::sync::Arc<str>);

impl TextSetting {
    /// The text, if the key is set.
    pub fn filled(&self) -> Option<alloc::sync::Arc<str>> {
        (!self.0.is_empty()).then(|| self.0.clone())
    }
}

impl ConfigValue for TextSetting {
    const KIND: ConfigType = ConfigType::String;
    fn parse(text: &str) -> Option<Self> {
        Some(TextSetting(text.into()))
    }
    fn show(&self) -> String {
        self.0.as_ref().into()
    }
    fn number(&self) -> Option<i64> {
        None
    }
    fn expects(_: i64, _: i64) -> String {
        "any text".into()
    }
}
