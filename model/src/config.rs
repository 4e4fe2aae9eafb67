//! Kafka's configuration keys as typed fields, with Kafka's defaults and limits.
//!
//! A topic has all settings of Kafka, because programs send them when they create topics. Those whose
//! description begins with "no effect" are only kept. The other roles have only keys with an effect, and the
//! defaults of topics. All others are refused, because a setting without an effect would mislead.
//!
//! A key is one row: its field, type, name, default, least and greatest value, and meaning. These clauses may follow, in
//! this order:
//!
//! | clause | says |
//! |---|---|
//! | `from log_roll_ms` | which field of the broker has the default of a topic's key |
//! | `in_kafka Within(2, 10)` | that Apache Kafka accepts fewer values than the model: a [`KafkaRange`] |
//! | `relations [AtMost("other.key")]` | how its value must relate to other keys: each is a [`Relation`] |
//! | `drawn [5, 100] in Base(3)` | which values random clusters give it, and in which [`DrawSet`]s: a [`Draw`]. It may repeat |

use alloc::{
    string::{String, ToString},
    vec::Vec,
};
use core::{fmt, time::Duration};

use crate::{protocol::transactions::IsolationLevel, units::Ratio};

mod draws;
mod dynamic;
mod kafka_keys;
mod log_dirs;
mod relations;
#[cfg(test)]
mod tests;
mod values;
mod versions;

pub use self::{
    draws::{Draw, DrawSet, DrawnKey, drawn_values},
    kafka_keys::{KeyOwner, KeySupport},
    log_dirs::{LogDir, LogDirList},
    relations::{BrokenOrder, BrokenSum, KeyValue, Relation},
    values::*,
    versions::{FirstMetadataVersion, MetadataVersion, Release},
};

/// A configuration key, for lists, suggestions and documentation.
#[derive(Clone, Copy, Debug)]
pub struct ConfigKey {
    /// Kafka's name of the key.
    pub name: &'static str,
    /// The type of its value.
    pub kind: ConfigType,
    /// Its meaning.
    pub about: &'static str,
    /// A description of the permitted values: `true or false`, `milliseconds from 0 to …`.
    pub expects: fn() -> String,
    /// For a topic's key, the broker's key that has its default (`ServerTopicConfigSynonyms`).
    pub broker_key: Option<&'static str>,
    /// The values that Apache Kafka accepts, if the model accepts more.
    pub in_kafka: Option<KafkaRange>,
    /// How its value must relate to those of other keys.
    pub relations: &'static [Relation],
    /// The values that random clusters give it.
    pub draws: &'static [Draw],
}

/// The values that Apache Kafka accepts for a broker's key, where the model accepts more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KafkaRange {
    /// Kafka starts only with a value from the first to the second. A scenario with another value gets a note.
    Within(u64, u64),
    /// A run on Kafka's own servers raises a lower value to this one.
    AtLeast(u64),
    /// The same, but only in a start under load, where brokers create the topic that the key is about.
    AtLeastUnderLoad(u64),
}

/// The key that has this name, or whose field has it. Panics if there is none; in a constant, that fails the build.
const fn row<'a>(table: &'a [ConfigKey], name: &str) -> &'a ConfigKey {
    let (name, mut nth) = (name.as_bytes(), 0);
    while nth < table.len() {
        let (key, mut at) = (table[nth].name.as_bytes(), 0);
        if key.len() == name.len() {
            while at < key.len() && (key[at] == name[at] || key[at] == b'.' && name[at] == b'_') {
                at += 1;
            }
            if at == key.len() {
                return &table[nth];
            }
        }
        nth += 1;
    }
    panic!("the table has no such key")
}

/// The reason why a setting was refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConfigError {
    /// The key does not exist, or has no effect in the model.
    UnknownKey,
    /// The value is not permitted.
    BadValue {
        /// A description of the permitted values.
        expected: String,
    },
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConfigError::UnknownKey => f.write_str("no such configuration key"),
            ConfigError::BadValue { expected } => write!(f, "expected {expected}"),
        }
    }
}

/// Converts `text`, a number of units, to milliseconds. One unit is `millis` milliseconds. A negative number
/// stays as it is.
fn in_millis(text: &str, millis: i64) -> Option<String> {
    let number = i64::from(text.trim().parse::<i32>().ok()?);
    Some(if number < 0 { number } else { number * millis }.to_string())
}

/// The reverse of `in_millis`. `None` if the value is not a whole number of units.
fn in_unit(text: &str, millis: i64) -> Option<String> {
    let number = text.parse::<i64>().ok()?;
    (number < 0)
        .then_some(number)
        .or((number % millis == 0).then_some(number / millis))
        .map(|it| it.to_string())
}

/// Kafka's type of a key whose values have the type `kind` and are at most `high`.
const fn kind_of(kind: ConfigType, high: i64) -> ConfigType {
    match kind {
        ConfigType::Long if high <= INT => ConfigType::Int,
        _ => kind,
    }
}

/// The value of a clause that a row may leave out.
macro_rules! optional {
    () => {
        None
    };
    ($value:expr) => {
        Some($value)
    };
}

macro_rules! config {
    (
        $(#[$doc:meta])* $name:ident { $(
            $field:ident: $ty:ty, $key:literal, $default:expr, $low:expr, $high:expr, $about:literal
            $(, from $from:ident)?
            $(, in_kafka $range:ident $bounds:tt)?
            $(, relations [$($relation:ident $others:tt),+])?
            $(, drawn $values:tt $(in $($set:ident($turn:literal))+)?)*;
        )* }
        $(other units { $($other:literal: $millis:literal of $of:literal, $other_expects:literal, $other_about:literal;)* })?
    ) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub struct $name { $(#[doc = concat!("`", $key, "`: ", $about)] pub $field: $ty,)* }

        impl Default for $name {
            fn default() -> Self { $name { $($field: $default,)* } }
        }

        impl $name {
            /// All keys, in the order of their documentation.
            pub const KEYS: &'static [ConfigKey] = &[
                $(ConfigKey {
                    name: $key,
                    kind: kind_of(<$ty as ConfigValue>::KIND, $high),
                    about: $about,
                    expects: || <$ty as ConfigValue>::expects($low, $high),
                    broker_key: optional!($(row(BrokerConfig::KEYS, stringify!($from)).name)?),
                    in_kafka: optional!($(KafkaRange::$range $bounds)?),
                    relations: &[$($(Relation::$relation $others),+)?],
                    draws: &[$(Draw { values: &$values, turns: &[$($(draws::Turn { set: DrawSet::$set, nth: $turn }),+)?] }),*],
                },)*
                $($(ConfigKey {
                    name: $other,
                    kind: ConfigType::Int,
                    about: $other_about,
                    expects: || $other_expects.into(),
                    broker_key: None,
                    in_kafka: None,
                    relations: &[],
                    draws: &[],
                },)*)?
            ];

            /// The pairs of values that Kafka rejects together, by the relations of the rows.
            pub fn broken_orders(&self) -> Vec<BrokenOrder> {
                relations::broken_orders(Self::KEYS, &|key| self.get(key), &|key| Self::default().get(key))
            }

            /// The values that Kafka rejects because they are below the sum of two others.
            pub fn broken_sums(&self) -> Vec<BrokenSum> {
                relations::broken_sums(Self::KEYS, &|key| self.get(key))
            }

            /// Takes the values of the keys that have their default in a broker's key.
            #[allow(dead_code, unused_variables, reason = "only topics have such keys")]
            fn inherit(&mut self, broker: &BrokerConfig) {
                $($(self.$field = broker.$from.into();)?)*
            }

            /// Sets a key to a value, written as in a properties file.
            ///
            /// Refuses unknown keys and values that are not permitted, and then changes nothing. Ignores
            /// spaces around a number or word, as Kafka does.
            ///
            /// Some settings have several keys with different units, such as `log.retention.hours` and
            /// `log.retention.ms`. Here the key that is set last counts. In Kafka the key with the smallest
            /// unit counts. Set the keys in alphabetical order to get the same result.
            pub fn set(&mut self, key: &str, text: &str) -> Result<(), ConfigError> {
                match key {
                    $($key => {
                        let expected = || <$ty as ConfigValue>::expects($low, $high);
                        let value = <$ty as ConfigValue>::parse(text).or_else(|| <$ty as ConfigValue>::parse(text.trim()));
                        let Some(value) = value else { return Err(ConfigError::BadValue { expected: expected() }) };
                        if value.number().is_some_and(|n| !($low..=$high).contains(&n)) {
                            return Err(ConfigError::BadValue { expected: expected() });
                        }
                        self.$field = value;
                        Ok(())
                    })*
                    $($($other => {
                        let wrong = ConfigError::BadValue { expected: $other_expects.into() };
                        let Some(text) = in_millis(text, $millis) else { return Err(wrong) };
                        self.set($of, &text).map_err(|_| wrong)
                    })*)?
                    _ => Err(ConfigError::UnknownKey),
                }
            }

            /// The value of a key as text; `None` for an unknown key.
            pub fn get(&self, key: &str) -> Option<String> {
                match key {
                    $($key => Some(self.$field.show()),)*
                    $($($other => in_unit(&self.get($of)?, $millis),)*)?
                    _ => None,
                }
            }
        }
    };
}

mod mirror;
mod security;
mod zookeeper;

pub use self::{mirror::MirrorConfig, security::SecurityConfig, zookeeper::ZooKeeperConfig};

const fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

const INT: i64 = i32::MAX as i64;
const LONG: i64 = i64::MAX;

config! {
    /// The settings of a broker. Some are defaults for its topics.
    BrokerConfig {
        log_segment_bytes: u64, "log.segment.bytes", 1 << 30, 14, INT, "how large a segment grows before the next begins",
            in_kafka AtLeast(1 << 20);
        log_roll_ms: Duration, "log.roll.ms", ms(7 * 24 * 3_600_000), 1, LONG, "how old a segment grows before the next begins",
            drawn [300, 2_000] in Hurried(1), drawn [4_000, 15_000] in Calm(2);
        log_index_interval_bytes: u32, "log.index.interval.bytes", 4096, 0, INT, "at least how many bytes lie between two entries of the offset index";
        log_cache_bytes: u32, "log.cache.bytes", 64 << 10, 0, INT, "how many bytes of its newest batches each partition's log keeps in memory, at least one batch (Trial's own)";
        log_cache_overhead_bytes: u32, "log.cache.overhead.bytes", 0, 0, INT, "how many bytes a batch in that cache counts beyond its own; 192 if a served broker has 0 (Trial's own)";
        log_flush_interval_messages: u64, "log.flush.interval.messages", i64::MAX as u64, 1, LONG, "after how many unflushed records a log is flushed";
        log_flush_interval_ms: Option<Duration>, "log.flush.interval.ms", None, 0, LONG, "how long after its last flush the log flusher flushes a log again; log.flush.scheduler.interval.ms, if not set",
            drawn [200, 1_000] in Hurried(2);
        log_flush_scheduler_interval_ms: Duration, "log.flush.scheduler.interval.ms", ms(i64::MAX as u64), 1, LONG, "how often the log flusher looks for logs to flush; by default only once",
            drawn [50, 300, 1_000], drawn [200, 1_000] in Hurried(3);
        log_initial_task_delay_ms: Duration, "log.initial.task.delay.ms", ms(30_000), 0, LONG, "how long after the start of the broker retention, the log flusher and the checkpoints run for the first time; earlier if their own interval is shorter, except for the flusher";
        log_retention_ms: Option<Duration>, "log.retention.ms", Some(ms(7 * 24 * 3_600_000)), 1, LONG, "how long records are kept",
            drawn [10_000, 30_000] in Calm(3);
        log_retention_bytes: Option<u64>, "log.retention.bytes", None, 0, LONG, "how many bytes of each partition are kept";
        log_retention_check_interval_ms: Duration, "log.retention.check.interval.ms", ms(300_000), 1, LONG, "how often the broker looks for segments that retention can delete. In compacted logs the log cleaner does that",
            drawn [500] in Base(9);
        log_segment_delete_delay_ms: Duration, "log.segment.delete.delay.ms", ms(60_000), 0, LONG, "how long the files of a deleted segment stay on the disk",
            drawn [100, 1_000] in Hurried(4);
        log_cleanup_policy: CleanupPolicy, "log.cleanup.policy", CleanupPolicy::Delete, 0, 0, "whether old segments are deleted, compacted, or both";
        log_cleaner_backoff_ms: Duration, "log.cleaner.backoff.ms", ms(15_000), 0, LONG, "how long the cleaner waits when there is nothing to clean. It also applies the retention of compacted logs";
        log_cleaner_min_cleanable_ratio: Ratio, "log.cleaner.min.cleanable.ratio", Ratio(5, 10), 0, 0, "which part of a compacted log must be dirty before it is cleaned";
        log_cleaner_delete_retention_ms: Duration, "log.cleaner.delete.retention.ms", ms(24 * 3_600_000), 0, LONG, "how long a tombstone stays after the first cleaning that saw it";
        log_cleaner_min_compaction_lag_ms: Duration, "log.cleaner.min.compaction.lag.ms", ms(0), 0, LONG, "how old a record must be before it may be cleaned away",
            relations [AtMost("log.cleaner.max.compaction.lag.ms")];
        log_cleaner_max_compaction_lag_ms: Duration, "log.cleaner.max.compaction.lag.ms", ms(i64::MAX as u64), 1, LONG, "after how long a record is cleaned in any case, however little of the log is dirty";
        log_message_timestamp_type: TimestampType, "log.message.timestamp.type", TimestampType::CreateTime, 0, 0, "whether records have the producer's time or the time of the append";
        log_message_timestamp_before_max_ms: Duration, "log.message.timestamp.before.max.ms", ms(LONG as u64), 0, LONG, "how far a record's timestamp may be in the past";
        log_message_timestamp_after_max_ms: Duration, "log.message.timestamp.after.max.ms", ms(3_600_000), 0, LONG, "how far a record's timestamp may be in the future";
        log_roll_jitter_ms: Duration, "log.roll.jitter.ms", ms(0), 0, LONG, "no effect: by how much log.roll.ms may be shorter at random";
        log_index_size_max_bytes: u32, "log.index.size.max.bytes", 10 << 20, 4, INT, "no effect: how large the index of a segment may be";
        log_preallocate: bool, "log.preallocate", false, 0, 0, "no effect: whether a new segment has its full size at once";
        compression_type: CompressionChoice, "compression.type", CompressionChoice::Producer, 0, 0, "no effect: the codec of stored batches. They keep the producer's";
        compression_gzip_level: Option<u32>, "compression.gzip.level", None, 1, 9, "no effect: how much gzip compresses";
        compression_lz4_level: u32, "compression.lz4.level", 9, 1, 17, "no effect: how much lz4 compresses";
        compression_zstd_level: i32, "compression.zstd.level", 3, -131_072, 22, "no effect: how much zstd compresses";
        log_local_retention_ms: i64, "log.local.retention.ms", -2, -2, LONG, "no effect: how long records with tiered storage stay on the broker";
        log_local_retention_bytes: i64, "log.local.retention.bytes", -2, -2, LONG, "no effect: how many bytes with tiered storage stay on the broker";
        message_max_bytes: u32, "message.max.bytes", 1_048_588, 0, INT, "how large a batch may be";
        min_insync_replicas: u32, "min.insync.replicas", 1, 1, INT, "how many replicas must be in sync for acks=all";
        unclean_leader_election_enable: bool, "unclean.leader.election.enable", false, 0, 0, "whether a replica outside the ISR may become leader if no other can";
        auto_create_topics_enable: bool, "auto.create.topics.enable", true, 0, 0, "whether the broker creates unknown topics if a client asks for that";
        num_partitions: u32, "num.partitions", 1, 1, INT, "how many partitions a new topic gets by default";
        default_replication_factor: u32, "default.replication.factor", 1, 1, 32_767, "how many replicas a new topic gets by default";
        broker_rack: TextSetting, "broker.rack", TextSetting::default(), 0, 0, "the rack, region or availability zone of the broker. The replicas of new partitions are spread over all racks; empty for none";
        replica_selector_class: ReplicaSelector, "replica.selector.class", ReplicaSelector::Leader, 0, 0, "which replica a consumer with client.rack reads from: the leader, or an in-sync one in its rack (KIP-392)";
        log_dirs: LogDirList, "log.dirs", LogDirList::default(), 0, 0, "the log directories, each on a disk of its own (KIP-112)";
        metadata_log_dir: TextSetting, "metadata.log.dir", TextSetting::default(), 0, 0, "the directory of the metadata log; the first of log.dirs, if empty. The broker ends when this directory fails";
        log_dir_failure_timeout_ms: Duration, "log.dir.failure.timeout.ms", ms(30_000), 1, LONG, "how long a broker tries to tell the controller of a failed log directory before it shuts down",
            drawn [1_000, 600_000, 600_000];
        leader_replication_throttled_rate: u64, "leader.replication.throttled.rate", LONG as u64, 0, LONG, "how many bytes a second the broker sends for throttled replicas (Kafka: only while it runs)";
        follower_replication_throttled_rate: u64, "follower.replication.throttled.rate", LONG as u64, 0, LONG, "how many bytes a second the broker fetches for throttled replicas (Kafka: only while it runs)";
        replica_alter_log_dirs_io_max_bytes_per_second: u64, "replica.alter.log.dirs.io.max.bytes.per.second", LONG as u64, 0, LONG, "how many bytes a second the broker copies between its log directories (Kafka: only while it runs)";
        replication_quota_window_num: u32, "replication.quota.window.num", 11, 1, INT, "over how many windows the rate of throttled replicas is measured";
        replication_quota_window_size_seconds: u32, "replication.quota.window.size.seconds", 1, 1, INT, "how long each of these windows is";
        kafka_version: Release, "kafka.version", Release::NEWEST, 0, 0, "which version of Kafka the broker runs (Trial's own)";
        replica_lag_time_max_ms: Duration, "replica.lag.time.max.ms", ms(30_000), 0, LONG, "how long a follower may lag behind before it is removed from the ISR",
            relations [WellAbove("replica.fetch.wait.max.ms", 4)], drawn [300, 800, 3_000] in Base(1);
        replica_fetch_wait_max_ms: Duration, "replica.fetch.wait.max.ms", ms(500), 0, INT, "how long a follower's fetch waits at the leader",
            relations [AtMost("replica.socket.timeout.ms"), AtMostOrNoted("replica.lag.time.max.ms", "idle followers would leave the ISR again and again")],
            drawn [5, 100] in Base(3);
        replica_fetch_min_bytes: u32, "replica.fetch.min.bytes", 1, 0, INT, "for how many bytes a follower's fetch waits";
        replica_fetch_max_bytes: u32, "replica.fetch.max.bytes", 1 << 20, 0, INT, "how many bytes a follower fetches from one partition at once",
            drawn [1, 2_000] in Base(4);
        replica_fetch_response_max_bytes: u32, "replica.fetch.response.max.bytes", 10 << 20, 0, INT, "how many bytes a follower fetches at once";
        replica_fetch_backoff_ms: Duration, "replica.fetch.backoff.ms", ms(1_000), 0, INT, "how long a follower waits after an error",
            drawn [10, 100, 500] in Base(2);
        replica_socket_timeout_ms: Duration, "replica.socket.timeout.ms", ms(30_000), 0, INT, "the greatest `replica.fetch.wait.max.ms`. A follower waits `request.timeout.ms` for a response",
            relations [WellAbove("replica.fetch.wait.max.ms", 4)], drawn [700, 2_000] in Base(6);
        replica_high_watermark_checkpoint_interval_ms: Duration, "replica.high.watermark.checkpoint.interval.ms", ms(5_000), 1, LONG, "how often high watermarks are saved",
            drawn [200, 1_000] in Base(5);
        log_flush_offset_checkpoint_interval_ms: Duration, "log.flush.offset.checkpoint.interval.ms", ms(60_000), 0, INT, "how often recovery points are saved",
            drawn [300, 2_000] in Base(8);
        log_flush_start_offset_checkpoint_interval_ms: Duration, "log.flush.start.offset.checkpoint.interval.ms", ms(60_000), 0, INT, "how often log starts are saved",
            drawn [100, 1_000] in Hurried(5);
        fetch_max_bytes: u32, "fetch.max.bytes", 55 << 20, 1024, INT, "how many bytes one fetch may return";
        // The drawn value is as long as `delivery.timeout.ms`, as Kafka advises.
        producer_id_expiration_ms: Duration, "producer.id.expiration.ms", ms(86_400_000), 1, INT, "how long the sequences of an inactive producer are remembered",
            drawn [30_000] in Calm(4);
        producer_id_expiration_check_interval_ms: Duration, "producer.id.expiration.check.interval.ms", ms(600_000), 1, INT, "how often the broker looks for inactive producers to forget",
            drawn [200, 1_000] in Hurried(6);
        broker_heartbeat_interval_ms: Duration, "broker.heartbeat.interval.ms", ms(2_000), 1, INT, "how often a broker sends a heartbeat",
            drawn [100, 300, 700];
        broker_session_timeout_ms: Duration, "broker.session.timeout.ms", ms(9_000), 1, INT, "how long a broker without heartbeats counts as alive (only the controller's value has an effect)";
        initial_broker_registration_timeout_ms: Duration, "initial.broker.registration.timeout.ms", ms(60_000), 1, INT, "how long a broker tries to register before it exits",
            drawn [5_000] in Hurried(11);
        listeners_open_at_start: bool, "listeners.open.at.start", false, 0, 0, "whether a simulated broker that starts again accepts connections at once, as behind a proxy. Requests then wait until it serves them (Trial's own)";
        controlled_shutdown_enable: bool, "controlled.shutdown.enable", true, 0, 0, "whether a broker moves its leaderships away before it stops";
        zookeeper_session_timeout_ms: Duration, "zookeeper.session.timeout.ms", ms(18_000), 1, INT, "on ZooKeeper: how long a silent broker stays registered";
        controller_socket_timeout_ms: Duration, "controller.socket.timeout.ms", ms(30_000), 1, INT, "on ZooKeeper: how long the controller waits for a broker's response",
            drawn [700, 3_000];
        controlled_shutdown_max_retries: u32, "controlled.shutdown.max.retries", 3, 1, INT, "on ZooKeeper: how often a broker asks the controller to move its leaderships before it stops anyway";
        controlled_shutdown_retry_backoff_ms: Duration, "controlled.shutdown.retry.backoff.ms", ms(5_000), 0, LONG, "on ZooKeeper: how long it waits in between",
            drawn [100, 1_000];
        request_timeout_ms: Duration, "request.timeout.ms", ms(30_000), 1, INT, "how long a request to another node waits for its response",
            relations [WellAbove("replica.fetch.wait.max.ms", 4)], drawn [700, 3_000] in Base(7);
        controller_quorum_fetch_timeout_ms: Duration, "controller.quorum.fetch.timeout.ms", ms(2_000), 1, INT, "after how long without a successful fetch the broker looks for another leader";
        controller_quorum_fetch_max_wait_ms: Duration, "controller.quorum.fetch.max.wait.ms", ms(500), 1, INT, "how long a fetch of the metadata log waits for records. Keep the quorum's fetch and request timeouts above it (Kafka: a constant)";
        controller_quorum_request_timeout_ms: Duration, "controller.quorum.request.timeout.ms", ms(2_000), 1, INT, "how long a quorum request waits for its response";
        controller_quorum_retry_backoff_ms: Duration, "controller.quorum.retry.backoff.ms", ms(20), 0, INT, "how long to wait after a failed quorum request";
        metadata_log_segment_bytes: u64, "metadata.log.segment.bytes", 1 << 30, 14, INT, "how large a segment of the metadata log grows before the next begins";
        metadata_log_max_record_bytes_between_snapshots: u64, "metadata.log.max.record.bytes.between.snapshots", 20 << 20, 1, LONG, "after how many bytes of records a metadata snapshot is written";
        metadata_log_cache_bytes: u32, "metadata.log.cache.bytes", 64 << 10, 0, INT, "how many bytes of its newest batches the metadata log keeps in memory, at least one batch (Trial's own)";
        metadata_log_max_snapshot_interval_ms: Duration, "metadata.log.max.snapshot.interval.ms", ms(3_600_000), 0, LONG, "after how long a metadata snapshot is written",
            drawn [500, 3_000] in Hurried(13), drawn [20_000] in Calm(6);
        metadata_max_retention_bytes: Option<u64>, "metadata.max.retention.bytes", Some(100 << 20), 0, LONG, "how many bytes of the metadata log and its snapshots are kept";
        metadata_max_retention_ms: Option<Duration>, "metadata.max.retention.ms", Some(ms(7 * 24 * 3_600_000)), 0, LONG, "after how long a metadata snapshot is deleted, with the log before the next one; the newest snapshot stays",
            drawn [500, 3_000] in Hurried(14);
        offsets_topic_num_partitions: u32, "offsets.topic.num.partitions", 50, 1, INT, "how many partitions __consumer_offsets has",
            drawn [1, 1, 2];
        offsets_topic_replication_factor: u16, "offsets.topic.replication.factor", 3, 1, 32_767, "how many replicas __consumer_offsets has";
        offsets_topic_segment_bytes: u64, "offsets.topic.segment.bytes", 100 << 20, 14, INT, "how large a segment of __consumer_offsets grows before the next begins",
            in_kafka AtLeastUnderLoad(1 << 20);
        offsets_load_buffer_size: u32, "offsets.load.buffer.size", 5 << 20, 1, INT, "how many bytes of its log a coordinator reads at once",
            drawn [1, 500, 5_000] in Groups(1);
        offset_metadata_max_bytes: u32, "offset.metadata.max.bytes", 4_096, 0, INT, "how many bytes of metadata a committed offset may have";
        transaction_version: u32, "transaction.version", 2, 0, 2, "which rules transactions follow in a new cluster: 2 raises the producer epoch at each end of a transaction (Kafka: kafka-storage format --feature transaction.version, KIP-890)";
        transaction_first_producer_epoch: u32, "transaction.first.producer.epoch", 0, 0, 32_765, "the first epoch of a producer id with transactions. With 32,760 an id is used up after a few transactions (Trial's own)";
        transaction_state_log_num_partitions: u32, "transaction.state.log.num.partitions", 50, 1, INT, "how many partitions __transaction_state has",
            drawn [1, 1, 2];
        transaction_state_log_replication_factor: u16, "transaction.state.log.replication.factor", 3, 1, 32_767, "how many replicas __transaction_state has";
        transaction_state_log_min_isr: u32, "transaction.state.log.min.isr", 2, 1, INT, "how many replicas of __transaction_state must be in sync for a write";
        transaction_state_log_segment_bytes: u64, "transaction.state.log.segment.bytes", 100 << 20, 14, INT, "how large a segment of __transaction_state grows before the next begins",
            in_kafka AtLeastUnderLoad(1 << 20), drawn [4_000, 20_000] in Transactions(2);
        transaction_state_log_load_buffer_size: u32, "transaction.state.log.load.buffer.size", 5 << 20, 1, INT, "how many bytes of its log a transaction coordinator reads at once",
            drawn [1, 500, 5_000] in Transactions(1);
        transaction_max_timeout_ms: Duration, "transaction.max.timeout.ms", ms(900_000), 1, INT, "the greatest transaction.timeout.ms that a producer may have";
        transaction_abort_timed_out_transaction_cleanup_interval_ms: Duration, "transaction.abort.timed.out.transaction.cleanup.interval.ms", ms(10_000), 1, INT, "how often the coordinator looks for transactions that have timed out",
            drawn [200, 1_000];
        transactional_id_expiration_ms: Duration, "transactional.id.expiration.ms", ms(604_800_000), 1, INT, "how long an unused transactional id is remembered",
            drawn [700, 3_000] in Hurried(7), drawn [2_000, 20_000] in Calm(5);
        transaction_remove_expired_transaction_cleanup_interval_ms: Duration, "transaction.remove.expired.transaction.cleanup.interval.ms", ms(3_600_000), 1, INT, "how often the coordinator looks for expired transactional ids",
            drawn [200, 1_000] in Hurried(8);
        transaction_partition_verification_enable: bool, "transaction.partition.verification.enable", true, 0, 0, "whether a leader checks that a partition was added to the transaction before it appends (KIP-890)";
        add_partitions_to_txn_retry_backoff_ms: Duration, "add.partitions.to.txn.retry.backoff.ms", ms(20), 1, INT, "how long a leader waits before it adds a partition to a transaction again";
        add_partitions_to_txn_retry_backoff_max_ms: Duration, "add.partitions.to.txn.retry.backoff.max.ms", ms(100), 0, INT, "for how long a leader tries to add a partition to a transaction whose predecessor is not complete";
        offsets_commit_timeout_ms: Duration, "offsets.commit.timeout.ms", ms(5_000), 1, INT, "how long a coordinator waits until a record is committed",
            drawn [300, 2_000] in Groups(2);
        offsets_retention_minutes: u32, "offsets.retention.minutes", 7 * 24 * 60, 1, INT, "how long the committed offsets of a group without members are kept",
            drawn [1] in Hurried(9) Calm(1);
        offsets_retention_check_interval_ms: Duration, "offsets.retention.check.interval.ms", ms(600_000), 1, LONG, "how often the coordinator looks for expired offsets",
            drawn [300, 1_000] in Hurried(10);
        group_initial_rebalance_delay_ms: Duration, "group.initial.rebalance.delay.ms", ms(3_000), 0, INT, "how long the first rebalance of an empty group waits for more members",
            drawn [0, 0, 200] in Groups(3);
        group_min_session_timeout_ms: Duration, "group.min.session.timeout.ms", ms(6_000), 1, INT, "the least session.timeout.ms that a member may have";
        group_max_session_timeout_ms: Duration, "group.max.session.timeout.ms", ms(1_800_000), 1, INT, "the greatest session.timeout.ms that a member may have";
        group_max_size: u32, "group.max.size", INT as u32, 1, INT, "how many members a classic group may have";
        group_consumer_heartbeat_interval_ms: Duration, "group.consumer.heartbeat.interval.ms", ms(5_000), 1, INT, "how often a member of a KIP-848 group must send a heartbeat",
            relations [Below("group.consumer.session.timeout.ms"), GroupLimits("group.consumer.min.heartbeat.interval.ms", "group.consumer.max.heartbeat.interval.ms")],
            drawn [100, 300];
        group_consumer_session_timeout_ms: Duration, "group.consumer.session.timeout.ms", ms(45_000), 1, INT, "how long a member of a KIP-848 group without heartbeats counts as alive",
            relations [WellAbove("group.consumer.heartbeat.interval.ms", 3), GroupLimits("group.consumer.min.session.timeout.ms", "group.consumer.max.session.timeout.ms")],
            drawn [700, 1_500, 3_000];
        group_consumer_min_heartbeat_interval_ms: Duration, "group.consumer.min.heartbeat.interval.ms", ms(5_000), 1, INT, "the least `group.consumer.heartbeat.interval.ms`; it counts only if it differs from its default";
        group_consumer_max_heartbeat_interval_ms: Duration, "group.consumer.max.heartbeat.interval.ms", ms(15_000), 1, INT, "the greatest `group.consumer.heartbeat.interval.ms`; it counts only if it differs from its default";
        group_consumer_min_session_timeout_ms: Duration, "group.consumer.min.session.timeout.ms", ms(45_000), 1, INT, "the least `group.consumer.session.timeout.ms`; it counts only if it differs from its default";
        group_consumer_max_session_timeout_ms: Duration, "group.consumer.max.session.timeout.ms", ms(60_000), 1, INT, "the greatest `group.consumer.session.timeout.ms`; it counts only if it differs from its default";
        group_consumer_min_assignment_interval_ms: Duration, "group.consumer.min.assignment.interval.ms", ms(0), 0, INT, "the least `group.consumer.assignment.interval.ms`; it counts only if it differs from its default";
        group_consumer_max_assignment_interval_ms: Duration, "group.consumer.max.assignment.interval.ms", ms(15_000), 0, INT, "the greatest `group.consumer.assignment.interval.ms`; it counts only if it differs from its default";
        group_consumer_max_size: u32, "group.consumer.max.size", INT as u32, 1, INT, "how many members a KIP-848 group may have";
        group_consumer_regex_refresh_interval_ms: Duration, "group.consumer.regex.refresh.interval.ms", ms(600_000), 10_000, INT, "after how long the topics that match the regular expressions of a KIP-848 group are looked up again",
            in_kafka AtLeast(10_000), drawn [10_000] in Hurried(12);
        group_consumer_migration_policy: MigrationPolicy, "group.consumer.migration.policy", MigrationPolicy::Bidirectional, 0, 0, "which groups can change to the other protocol while their members keep running";
        group_consumer_assignment_interval_ms: Duration, "group.consumer.assignment.interval.ms", ms(1_000), 0, 15_000, "at least how long the coordinator waits between two new assignments of a KIP-848 group",
            relations [GroupLimits("group.consumer.min.assignment.interval.ms", "group.consumer.max.assignment.interval.ms")];
        group_share_heartbeat_interval_ms: Duration, "group.share.heartbeat.interval.ms", ms(5_000), 1, INT, "how often a member of a share group must send a heartbeat",
            relations [Below("group.share.session.timeout.ms"), GroupLimits("group.share.min.heartbeat.interval.ms", "group.share.max.heartbeat.interval.ms")];
        group_share_min_heartbeat_interval_ms: Duration, "group.share.min.heartbeat.interval.ms", ms(5_000), 1, INT, "the least `group.share.heartbeat.interval.ms`; it counts only if it differs from its default";
        group_share_max_heartbeat_interval_ms: Duration, "group.share.max.heartbeat.interval.ms", ms(15_000), 1, INT, "the greatest `group.share.heartbeat.interval.ms`; it counts only if it differs from its default";
        group_share_session_timeout_ms: Duration, "group.share.session.timeout.ms", ms(45_000), 1, INT, "how long a member of a share group without heartbeats counts as alive",
            relations [WellAbove("group.share.heartbeat.interval.ms", 3), GroupLimits("group.share.min.session.timeout.ms", "group.share.max.session.timeout.ms")],
            drawn [1_000, 6_000];
        group_share_min_session_timeout_ms: Duration, "group.share.min.session.timeout.ms", ms(45_000), 1, INT, "the least `group.share.session.timeout.ms`; it counts only if it differs from its default";
        group_share_max_session_timeout_ms: Duration, "group.share.max.session.timeout.ms", ms(60_000), 1, INT, "the greatest `group.share.session.timeout.ms`; it counts only if it differs from its default";
        group_share_assignment_interval_ms: Duration, "group.share.assignment.interval.ms", ms(1_000), 0, INT, "at least how long the coordinator waits between two new assignments of a share group",
            relations [GroupLimits("group.share.min.assignment.interval.ms", "group.share.max.assignment.interval.ms")],
            drawn [0, 200];
        group_share_min_assignment_interval_ms: Duration, "group.share.min.assignment.interval.ms", ms(0), 0, INT, "the least `group.share.assignment.interval.ms`; it counts only if it differs from its default";
        group_share_max_assignment_interval_ms: Duration, "group.share.max.assignment.interval.ms", ms(15_000), 0, INT, "the greatest `group.share.assignment.interval.ms`; it counts only if it differs from its default";
        group_share_record_lock_duration_ms: Duration, "group.share.record.lock.duration.ms", ms(30_000), 1_000, 3_600_000, "how long a member of a share group may keep a record without acknowledging it",
            relations [GroupLimits("group.share.min.record.lock.duration.ms", "group.share.max.record.lock.duration.ms")],
            drawn [1_000, 3_000];
        group_share_min_record_lock_duration_ms: Duration, "group.share.min.record.lock.duration.ms", ms(15_000), 1_000, 3_600_000, "the least `group.share.record.lock.duration.ms`; it counts only if it differs from its default",
            in_kafka Within(1_000, 30_000);
        group_share_max_record_lock_duration_ms: Duration, "group.share.max.record.lock.duration.ms", ms(60_000), 1_000, 3_600_000, "the greatest `group.share.record.lock.duration.ms`; it counts only if it differs from its default",
            in_kafka Within(30_000, 3_600_000);
        group_share_delivery_count_limit: u32, "group.share.delivery.count.limit", 5, 2, 25, "after how many deliveries a share group gives a record up",
            in_kafka Within(2, 10),
            relations [ShareLimits("group.share.min.delivery.count.limit", "group.share.max.delivery.count.limit")],
            drawn [2, 3, 10] in Shares(1);
        group_share_min_delivery_count_limit: u32, "group.share.min.delivery.count.limit", 2, 2, 25, "the least `group.share.delivery.count.limit`",
            in_kafka Within(2, 5);
        group_share_max_delivery_count_limit: u32, "group.share.max.delivery.count.limit", 10, 2, 25, "the greatest `group.share.delivery.count.limit`",
            in_kafka Within(5, 25);
        group_share_partition_max_record_locks: u32, "group.share.partition.max.record.locks", 2_000, 100, 10_000, "how far a share group reads behind the first record of a partition that is not done",
            relations [ShareLimits("group.share.min.partition.max.record.locks", "group.share.max.partition.max.record.locks")],
            drawn [100, 500] in Shares(2);
        group_share_min_partition_max_record_locks: u32, "group.share.min.partition.max.record.locks", 100, 100, 10_000, "the least `group.share.partition.max.record.locks`",
            in_kafka Within(100, 2_000);
        group_share_max_partition_max_record_locks: u32, "group.share.max.partition.max.record.locks", 4_000, 100, 10_000, "the greatest `group.share.partition.max.record.locks`",
            in_kafka Within(2_000, 10_000);
        group_share_auto_offset_reset: AutoOffsetReset, "group.share.auto.offset.reset", AutoOffsetReset::Latest, 0, 0, "where a share group begins in a partition (Trial's own; in Kafka only groups have the setting)";
        group_share_isolation_level: IsolationLevel, "group.share.isolation.level", IsolationLevel::ReadUncommitted, 0, 0, "whether a share group also gets records of open and aborted transactions (Trial's own; in Kafka only groups have the setting)";
        group_share_renew_acknowledge_enable: bool, "group.share.renew.acknowledge.enable", true, 0, 0, "whether members of a share group may renew their locks (Trial's own; in Kafka only groups have the setting)";
        group_share_max_size: u32, "group.share.max.size", 200, 1, 1_000, "how many members a share group may have";
        group_share_max_share_sessions: u32, "group.share.max.share.sessions", 2_000, 1, INT, "how many share sessions a broker keeps";
        group_share_initialize_retry_interval_ms: Duration, "group.share.initialize.retry.interval.ms", ms(30_000), 1, INT, "after how long a group coordinator asks again for the first state of a partition";
        share_coordinator_state_topic_num_partitions: u32, "share.coordinator.state.topic.num.partitions", 50, 1, INT, "how many partitions __share_group_state has",
            drawn [1, 2];
        share_coordinator_state_topic_replication_factor: u16, "share.coordinator.state.topic.replication.factor", 3, 1, 32_767, "how many replicas __share_group_state has";
        share_coordinator_state_topic_min_isr: u16, "share.coordinator.state.topic.min.isr", 2, 1, 32_767, "how many replicas of __share_group_state must be in sync for a write";
        share_coordinator_state_topic_segment_bytes: u64, "share.coordinator.state.topic.segment.bytes", 100 << 20, 14, INT, "how large a segment of __share_group_state grows before the next begins",
            in_kafka AtLeastUnderLoad(1 << 20);
        share_coordinator_state_topic_prune_interval_ms: Duration, "share.coordinator.state.topic.prune.interval.ms", ms(300_000), 1, INT, "how often a share coordinator deletes the records before its oldest snapshot",
            drawn [300, 2_000] in Shares(4);
        share_coordinator_cold_partition_snapshot_interval_ms: Duration, "share.coordinator.cold.partition.snapshot.interval.ms", ms(300_000), 1, INT, "after how long a share coordinator writes a snapshot of a state that has not changed",
            drawn [500, 3_000] in Shares(5);
        share_coordinator_snapshot_update_records_per_snapshot: u32, "share.coordinator.snapshot.update.records.per.snapshot", 500, 0, INT, "after how many updates a share coordinator writes a snapshot",
            drawn [0, 5, 50] in Shares(3);
        share_coordinator_load_buffer_size: u32, "share.coordinator.load.buffer.size", 5 << 20, 1, INT, "how many bytes of its log a share coordinator reads at once",
            drawn [1, 500] in Shares(6);
        share_coordinator_write_timeout_ms: Duration, "share.coordinator.write.timeout.ms", ms(5_000), 1, INT, "how long a share coordinator waits until a record is committed",
            drawn [300, 2_000] in Shares(7);
        quota_window_num: u32, "quota.window.num", 11, 1, INT, "over how many windows the bytes and the thread time of a client with a quota are measured",
            drawn [2, 3, 3, 11];
        quota_window_size_seconds: u32, "quota.window.size.seconds", 1, 1, INT, "how long each of these windows is";
        socket_request_max_bytes: u32, "socket.request.max.bytes", 100 << 20, 1, INT, "how large a request on a real socket may be";
        socket_send_buffer_bytes: Option<u32>, "socket.send.buffer.bytes", Some(100 << 10), 0, INT, "how many bytes of responses the system keeps for a real connection; -1 leaves it to the system";
        num_network_threads: u32, "num.network.threads", 3, 1, INT, "how many threads read requests and send responses; they share the connections (in a simulation only with `request_costs`)",
            drawn [1, 1, 3];
        num_io_threads: u32, "num.io.threads", 8, 1, INT, "how many threads work on requests; one that writes waits for its disk (in a simulation only with `request_costs`)",
            drawn [1, 2, 8];
        num_recovery_threads_per_data_dir: u32, "num.recovery.threads.per.data.dir", 2, 1, INT, "how many logs of a directory are recovered at once (only in a simulation with `log_recovery`)";
        queued_max_requests: u32, "queued.max.requests", 500, 1, INT, "how many requests wait for the threads that work on them; while there are so many, no others are read",
            drawn [1, 5, 500];
        max_connections: u32, "max.connections", INT as u32, 0, INT, "how many connections a node on real sockets serves at once; others wait";
        connections_max_idle_ms: Option<Duration>, "connections.max.idle.ms", Some(ms(600_000)), 0, LONG, "after how long a real connection without requests is closed";
    }
    other units {
        "log.roll.jitter.hours": 3_600_000 of "log.roll.jitter.ms", "hours, at least 0", "log.roll.jitter.ms in hours; log.roll.jitter.ms wins over it";
        "log.retention.hours": 3_600_000 of "log.retention.ms", "hours, at least 1, or -1 for never", "log.retention.ms in hours; log.retention.minutes and log.retention.ms win over it";
        "log.retention.minutes": 60_000 of "log.retention.ms", "minutes, at least 1, or -1 for never", "log.retention.ms in minutes; log.retention.ms wins over it";
        "log.roll.hours": 3_600_000 of "log.roll.ms", "hours, at least 1", "log.roll.ms in hours; log.roll.ms wins over it";
    }
}

config! {
    /// The settings of a controller.
    ControllerConfig {
        controller_quorum_election_timeout_ms: Duration, "controller.quorum.election.timeout.ms", ms(1_000), 1, INT, "how long a candidate waits for votes",
            drawn [150, 300, 600] in Base(1);
        controller_quorum_first_election_timeout_ms: Option<Duration>, "controller.quorum.first.election.timeout.ms", None, 1, INT, "how long a voter that has never seen an epoch first waits for a leader; doubled each time, up to controller.quorum.election.timeout.ms (-1, as in Kafka: use that from the start)",
            drawn [5, 50];
        controller_quorum_election_backoff_max_ms: Duration, "controller.quorum.election.backoff.max.ms", ms(1_000), 0, INT, "the greatest time that a candidate waits after a lost election";
        controller_quorum_fetch_timeout_ms: Duration, "controller.quorum.fetch.timeout.ms", ms(2_000), 1, INT, "after how long without its leader a voter becomes a candidate, and without a majority of voters a leader resigns",
            drawn [400, 800, 2_000];
        controller_quorum_fetch_max_wait_ms: Duration, "controller.quorum.fetch.max.wait.ms", ms(500), 1, INT, "how long a fetch of the metadata log waits for records. Keep the quorum's fetch and request timeouts above it (Kafka: a constant)";
        controller_quorum_request_timeout_ms: Duration, "controller.quorum.request.timeout.ms", ms(2_000), 1, INT, "how long a quorum request waits for its response";
        controller_quorum_retry_backoff_ms: Duration, "controller.quorum.retry.backoff.ms", ms(20), 0, INT, "how long to wait after a failed quorum request";
        controller_quorum_append_linger_ms: Duration, "controller.quorum.append.linger.ms", ms(25), 0, INT, "how long the leader collects records before it flushes them",
            drawn [0, 5] in Base(2);
        broker_session_timeout_ms: Duration, "broker.session.timeout.ms", ms(9_000), 1, INT, "how long a broker without heartbeats counts as alive",
            relations [WellAboveOfBrokers("broker.heartbeat.interval.ms", 6)];
        unclean_leader_election_enable: bool, "unclean.leader.election.enable", false, 0, 0, "whether a replica outside the ISR may become leader if no other can; the default for topics";
        min_insync_replicas: MinInsyncReplicas, "min.insync.replicas", MinInsyncReplicas(None), 1, INT, "how many replicas must be in sync for acks=all; the default for topics. The first active controller sets it for the whole cluster";
        default_replication_factor: u32, "default.replication.factor", 1, 1, 32_767, "how many replicas a new topic gets by default";
        num_partitions: u32, "num.partitions", 1, 1, INT, "how many partitions a new topic gets by default";
        delete_topic_enable: bool, "delete.topic.enable", true, 0, 0, "whether topics can be deleted";
        auto_leader_rebalance_enable: bool, "auto.leader.rebalance.enable", true, 0, 0, "whether the controller moves leaderships back to the preferred replicas";
        leader_imbalance_check_interval_seconds: u64, "leader.imbalance.check.interval.seconds", 300, 1, LONG, "how often the controller checks for that",
            drawn [1, 3] in Base(5), drawn [10] in Calm(3);
        leader_imbalance_per_broker_percentage: u32, "leader.imbalance.per.broker.percentage", 10, 0, INT, "on ZooKeeper: which part of the partitions that prefer a broker may have another leader. No effect with KRaft";
        unclean_leader_election_interval_ms: Duration, "unclean.leader.election.interval.ms", ms(300_000), 1, LONG, "how often the controller looks for partitions without a leader that may get one by an unclean election",
            drawn [200, 1_000];
        transaction_version: u32, "transaction.version", 2, 0, 2, "which level of the feature transaction.version a new cluster has; the same as on the brokers";
        kafka_version: Release, "kafka.version", Release::NEWEST, 0, 0, "which version of Kafka the controller runs (Trial's own)";
        metadata_version: FirstMetadataVersion, "metadata.version", FirstMetadataVersion(None), 0, 0, "which level of the feature metadata.version a new cluster has; the highest of kafka.version, if empty (Kafka: kafka-storage format --release-version)";
        controller_quorum_initial_controllers: u32, "controller.quorum.initial.controllers", 0, 0, INT, "how many controllers are the first voters of a quorum that can change (KIP-853); the others observe. With 0 all are voters for ever (Kafka: kafka-storage format --initial-controllers)";
        controller_quorum_auto_join_enable: bool, "controller.quorum.auto.join.enable", false, 0, 0, "whether a controller that observes adds itself to the voters, in place of its former disk";
        eligible_leader_replicas_enable: bool, "eligible.leader.replicas.enable", true, 0, 0, "whether the controller keeps eligible leader replicas (Kafka: feature eligible.leader.replicas.version, KIP-966)";
        metadata_log_segment_bytes: u64, "metadata.log.segment.bytes", 1 << 30, 14, INT, "how large a segment of the metadata log grows before the next begins";
        metadata_log_max_record_bytes_between_snapshots: u64, "metadata.log.max.record.bytes.between.snapshots", 20 << 20, 1, LONG, "after how many bytes of records a metadata snapshot is written",
            drawn [100, 300, 1_000, 3_000] in Base(3);
        metadata_log_cache_bytes: u32, "metadata.log.cache.bytes", 64 << 10, 0, INT, "how many bytes of its newest batches the metadata log keeps in memory, at least one batch (Trial's own)";
        metadata_log_max_snapshot_interval_ms: Duration, "metadata.log.max.snapshot.interval.ms", ms(3_600_000), 0, LONG, "after how long a metadata snapshot is written",
            drawn [500, 3_000] in Hurried(1), drawn [5_000, 20_000] in Calm(1);
        metadata_max_retention_bytes: Option<u64>, "metadata.max.retention.bytes", Some(100 << 20), 0, LONG, "how many bytes of the metadata log and its snapshots are kept",
            drawn [300, 500, 2_000] in Base(4);
        metadata_max_retention_ms: Option<Duration>, "metadata.max.retention.ms", Some(ms(7 * 24 * 3_600_000)), 0, LONG, "after how long a metadata snapshot is deleted, with the log before the next one; the newest snapshot stays",
            drawn [500, 3_000] in Hurried(2), drawn [5_000] in Calm(2);
        metadata_max_idle_interval_ms: Duration, "metadata.max.idle.interval.ms", ms(500), 0, INT, "how often the active controller writes a no-op record; 0 for never",
            drawn [10, 20, 50];
        producer_ids_block_size: u32, "producer.ids.block.size", 1_000, 1, INT, "how many producer ids a broker gets at once (Kafka: a constant)";
        controller_quota_window_num: u32, "controller.quota.window.num", 11, 1, INT, "for how many windows a client may save up its controller_mutation_rate",
            drawn [1, 11];
        controller_quota_window_size_seconds: u32, "controller.quota.window.size.seconds", 1, 1, INT, "how long each of these windows is";
        socket_request_max_bytes: u32, "socket.request.max.bytes", 100 << 20, 1, INT, "how large a request on a real socket may be";
        socket_send_buffer_bytes: Option<u32>, "socket.send.buffer.bytes", Some(100 << 10), 0, INT, "how many bytes of responses the system keeps for a real connection; -1 leaves it to the system";
        num_network_threads: u32, "num.network.threads", 3, 1, INT, "how many threads read requests and send responses; they share the connections (in a simulation only with `request_costs`)";
        num_io_threads: u32, "num.io.threads", 8, 1, INT, "how many threads work on requests; one that writes waits for its disk (in a simulation only with `request_costs`)";
        queued_max_requests: u32, "queued.max.requests", 500, 1, INT, "how many requests wait for the threads that work on them; while there are so many, no others are read";
        max_connections: u32, "max.connections", INT as u32, 0, INT, "how many connections a node on real sockets serves at once; others wait";
        connections_max_idle_ms: Option<Duration>, "connections.max.idle.ms", Some(ms(600_000)), 0, LONG, "after how long a real connection without requests is closed";
    }
}

config! {
    /// The settings of a topic. Keys that a topic does not set come from the broker.
    TopicConfig {
        segment_bytes: u64, "segment.bytes", 1 << 30, 14, INT, "how large a segment grows before the next begins",
            from log_segment_bytes;
        segment_ms: Duration, "segment.ms", ms(7 * 24 * 3_600_000), 1, LONG, "how old a segment grows before the next begins",
            from log_roll_ms;
        index_interval_bytes: u32, "index.interval.bytes", 4096, 0, INT, "at least how many bytes lie between two entries of the offset index",
            from log_index_interval_bytes, drawn [0, 200] in Base(1);
        flush_messages: u64, "flush.messages", i64::MAX as u64, 1, LONG, "after how many unflushed records the log is flushed",
            from log_flush_interval_messages;
        flush_ms: FlushInterval, "flush.ms", FlushInterval::NEVER, 0, LONG, "for how long a record may stay unflushed",
            from log_flush_interval_ms;
        retention_ms: Option<Duration>, "retention.ms", Some(ms(7 * 24 * 3_600_000)), 0, LONG, "how long records are kept",
            from log_retention_ms;
        retention_bytes: Option<u64>, "retention.bytes", None, 0, LONG, "how many bytes of each partition are kept",
            from log_retention_bytes, drawn [5_000, 50_000];
        file_delete_delay_ms: Duration, "file.delete.delay.ms", ms(60_000), 0, LONG, "how long the files of a deleted segment stay on the disk",
            from log_segment_delete_delay_ms;
        cleanup_policy: CleanupPolicy, "cleanup.policy", CleanupPolicy::Delete, 0, 0, "whether old segments are deleted, compacted, or both",
            from log_cleanup_policy;
        min_cleanable_dirty_ratio: Ratio, "min.cleanable.dirty.ratio", Ratio(5, 10), 0, 0, "which part of a compacted log must be dirty before it is cleaned",
            from log_cleaner_min_cleanable_ratio;
        delete_retention_ms: Duration, "delete.retention.ms", ms(24 * 3_600_000), 0, LONG, "how long a tombstone stays after the first cleaning that saw it",
            from log_cleaner_delete_retention_ms, drawn [0, 500, 2_000, 86_400_000];
        // KIP-354: a record must not become due for compaction before it may be compacted.
        min_compaction_lag_ms: Duration, "min.compaction.lag.ms", ms(0), 0, LONG, "how old a record must be before it may be cleaned away",
            from log_cleaner_min_compaction_lag_ms,
            relations [AtMost("max.compaction.lag.ms")],
            drawn [300, 1_000] in Compacted(1);
        // No drawn value is below those of `min.compaction.lag.ms`.
        max_compaction_lag_ms: Duration, "max.compaction.lag.ms", ms(i64::MAX as u64), 1, LONG, "after how long a record is cleaned in any case, however little of the log is dirty",
            from log_cleaner_max_compaction_lag_ms, drawn [1_000, 3_000] in Overdue(1);
        message_timestamp_type: TimestampType, "message.timestamp.type", TimestampType::CreateTime, 0, 0, "whether records have the producer's time or the time of the append",
            from log_message_timestamp_type;
        max_message_bytes: u32, "max.message.bytes", 1_048_588, 0, INT, "how large a batch may be",
            from message_max_bytes, drawn [400, 700];
        min_insync_replicas: u32, "min.insync.replicas", 1, 1, INT, "how many replicas must be in sync for acks=all",
            from min_insync_replicas;
        unclean_leader_election_enable: bool, "unclean.leader.election.enable", false, 0, 0, "whether a replica outside the ISR may become leader if no other can",
            from unclean_leader_election_enable;
        message_timestamp_before_max_ms: Duration, "message.timestamp.before.max.ms", ms(LONG as u64), 0, LONG, "how far a record's timestamp may be in the past",
            from log_message_timestamp_before_max_ms;
        message_timestamp_after_max_ms: Duration, "message.timestamp.after.max.ms", ms(3_600_000), 0, LONG, "how far a record's timestamp may be in the future",
            from log_message_timestamp_after_max_ms;
        compression_type: CompressionChoice, "compression.type", CompressionChoice::Producer, 0, 0, "no effect: the codec of stored batches. They keep the producer's",
            from compression_type;
        compression_gzip_level: Option<u32>, "compression.gzip.level", None, 1, 9, "no effect: how much gzip compresses",
            from compression_gzip_level;
        compression_lz4_level: u32, "compression.lz4.level", 9, 1, 17, "no effect: how much lz4 compresses",
            from compression_lz4_level;
        compression_zstd_level: i32, "compression.zstd.level", 3, -131_072, 22, "no effect: how much zstd compresses",
            from compression_zstd_level;
        segment_jitter_ms: Duration, "segment.jitter.ms", ms(0), 0, LONG, "no effect: by how much segment.ms may be shorter at random",
            from log_roll_jitter_ms;
        segment_index_bytes: u32, "segment.index.bytes", 10 << 20, 4, INT, "no effect: how large the index of a segment may be",
            from log_index_size_max_bytes;
        preallocate: bool, "preallocate", false, 0, 0, "no effect: whether a new segment has its full size at once",
            from log_preallocate;
        leader_replication_throttled_replicas: ThrottledReplicas, "leader.replication.throttled.replicas", ThrottledReplicas::default(), 0, 0, "the replicas that, as leaders, send at most leader.replication.throttled.rate to followers outside the ISR";
        follower_replication_throttled_replicas: ThrottledReplicas, "follower.replication.throttled.replicas", ThrottledReplicas::default(), 0, 0, "the replicas that fetch at most follower.replication.throttled.rate while they lag";
        remote_storage_enable: bool, "remote.storage.enable", false, 0, 0, "tiered storage. There is none, so only false is accepted for a topic";
        remote_log_copy_disable: bool, "remote.log.copy.disable", false, 0, 0, "no effect: whether tiered storage only reads";
        remote_log_delete_on_disable: bool, "remote.log.delete.on.disable", false, 0, 0, "no effect: whether the end of tiered storage deletes its data";
        local_retention_ms: i64, "local.retention.ms", -2, -2, LONG, "no effect: how long records with tiered storage stay on the broker",
            from log_local_retention_ms;
        local_retention_bytes: i64, "local.retention.bytes", -2, -2, LONG, "no effect: how many bytes with tiered storage stay on the broker",
            from log_local_retention_bytes;
    }
}

config! {
    /// The settings of a producer.
    ProducerConfig {
        acks: AcksSetting, "acks", AcksSetting::All, 0, 0, "which replicas must have a record before it is acknowledged";
        enable_idempotence: bool, "enable.idempotence", true, 0, 0, "whether sequence numbers prevent duplicates and reordering by retries";
        batch_size: u32, "batch.size", 16_384, 0, INT, "how many bytes of records a batch can hold",
            drawn [200, 1_000, 1_200];
        linger_ms: Duration, "linger.ms", ms(5), 0, LONG, "how long a batch waits for more records",
            drawn [0, 5, 50];
        max_in_flight_requests_per_connection: u32, "max.in.flight.requests.per.connection", 5, 1, INT, "how many requests to one broker may be in flight";
        max_request_size: u32, "max.request.size", 1 << 20, 0, INT, "how large a request may be";
        buffer_memory: u64, "buffer.memory", 32 << 20, 0, LONG, "how many bytes of unsent records the producer can hold",
            relations [WellAbove("batch.size", 4)];
        max_block_ms: Duration, "max.block.ms", ms(60_000), 0, LONG, "how long a send may wait for metadata or for memory",
            drawn [300, 1_000, 3_000];
        retries: u32, "retries", i32::MAX as u32, 0, INT, "how often a batch is sent again";
        retry_backoff_ms: Duration, "retry.backoff.ms", ms(100), 0, LONG, "how long to wait before the first retry",
            drawn [5, 100] in Base(1);
        retry_backoff_max_ms: Duration, "retry.backoff.max.ms", ms(1_000), 0, LONG, "the greatest time between two attempts";
        request_timeout_ms: Duration, "request.timeout.ms", ms(30_000), 0, INT, "how long a request waits for its response",
            drawn [500, 1_000, 3_000];
        delivery_timeout_ms: Duration, "delivery.timeout.ms", ms(120_000), 0, INT, "after how long a record counts as failed",
            relations [AtLeastSum("linger.ms", "request.timeout.ms"), WellAbove("request.timeout.ms", 4), WellAbove("linger.ms", 4)],
            drawn [1_500, 5_000, 30_000];
        reconnect_backoff_ms: Duration, "reconnect.backoff.ms", ms(50), 0, LONG, "how long to wait before connecting again";
        reconnect_backoff_max_ms: Duration, "reconnect.backoff.max.ms", ms(1_000), 0, LONG, "the greatest time between two attempts";
        metadata_max_age_ms: Duration, "metadata.max.age.ms", ms(300_000), 0, LONG, "after how long the client asks for new metadata",
            drawn [500, 5_000];
        partitioner: Partitioner, "partitioner", Partitioner::Default, 0, 0, "how the producer chooses the partition of a record (Kafka: partitioner.class)";
        partitioner_adaptive_partitioning_enable: bool, "partitioner.adaptive.partitioning.enable", true, 0, 0, "whether records without a key rather go to partitions with few waiting batches";
        metadata_max_idle_ms: Duration, "metadata.max.idle.ms", ms(300_000), 5_000, LONG, "for how long after the last send the producer asks for the metadata of a topic";
        client_id: TextSetting, "client.id", TextSetting::default(), 0, 0, "the name by which quotas know the producer; empty for the name of its process";
        transactional_id: TextSetting, "transactional.id", TextSetting::default(), 0, 0, "the name under which the producer writes transactions, also after a restart; empty for none";
        transaction_timeout_ms: Duration, "transaction.timeout.ms", ms(60_000), 0, INT, "after how long the coordinator aborts an open transaction",
            relations [AllowedUpTo("transaction.max.timeout.ms")], drawn [1_000, 3_000, 10_000];
        transaction_version: u32, "transaction.version", 2, 0, 2, "which rules the producer's transactions follow until a broker tells it the cluster's level; Kafka's producers have no such setting",
            drawn [0, 1];
    }
}

config! {
    /// The settings of a consumer.
    ConsumerConfig {
        auto_offset_reset: AutoOffsetReset, "auto.offset.reset", AutoOffsetReset::Latest, 0, 0, "where to start without a committed offset";
        fetch_min_bytes: u32, "fetch.min.bytes", 1, 0, INT, "for how many bytes a fetch waits";
        fetch_max_wait_ms: Duration, "fetch.max.wait.ms", ms(500), 0, INT, "how long a fetch waits for them",
            drawn [10, 100] in Base(2);
        fetch_max_bytes: u32, "fetch.max.bytes", 50 << 20, 0, INT, "how many bytes a fetch returns";
        max_partition_fetch_bytes: u32, "max.partition.fetch.bytes", 1 << 20, 0, INT, "how many bytes a fetch returns from one partition",
            drawn [1, 1_000] in Base(3);
        max_poll_records: u32, "max.poll.records", 500, 1, INT, "how many records one poll returns",
            drawn [1, 20] in Base(5) Groups(3);
        retry_backoff_ms: Duration, "retry.backoff.ms", ms(100), 0, LONG, "how long to wait before the first retry",
            drawn [5, 100] in Groups(4);
        retry_backoff_max_ms: Duration, "retry.backoff.max.ms", ms(1_000), 0, LONG, "the greatest time between two attempts";
        request_timeout_ms: Duration, "request.timeout.ms", ms(30_000), 0, INT, "how long a request waits for its response",
            relations [WellAbove("fetch.max.wait.ms", 4)], drawn [1_000, 3_000] in Base(1) Groups(1);
        reconnect_backoff_ms: Duration, "reconnect.backoff.ms", ms(50), 0, LONG, "how long to wait before connecting again";
        reconnect_backoff_max_ms: Duration, "reconnect.backoff.max.ms", ms(1_000), 0, LONG, "the greatest time between two attempts";
        metadata_max_age_ms: Duration, "metadata.max.age.ms", ms(300_000), 0, LONG, "after how long the client asks for new metadata",
            drawn [500, 5_000] in Base(4) Groups(2);
        client_rack: TextSetting, "client.rack", TextSetting::default(), 0, 0, "the rack of the consumer, as in broker.rack; empty for none";
        client_id: TextSetting, "client.id", TextSetting::default(), 0, 0, "the name by which quotas know the consumer; empty for the name of its process";
        group_id: TextSetting, "group.id", TextSetting::default(), 0, 0, "the consumer group";
        group_instance_id: TextSetting, "group.instance.id", TextSetting::default(), 0, 0, "the permanent name of a static member in its group (KIP-345)";
        group_protocol: GroupProtocolChoice, "group.protocol", GroupProtocolChoice::Classic, 0, 0, "which group protocol the consumer uses (KIP-848)";
        group_remote_assignor: TextSetting, "group.remote.assignor", TextSetting::default(), 0, 0, "which assignor the coordinator should use (KIP-848); any, if empty";
        partition_assignment_strategy: Assignors, "partition.assignment.strategy", Assignors::default(), 0, 0, "the supported assignors, the preferred one first";
        session_timeout_ms: Duration, "session.timeout.ms", ms(45_000), 1, INT, "how long a member without heartbeats stays in its group",
            relations [AllowedFrom("group.min.session.timeout.ms"), AllowedUpTo("group.max.session.timeout.ms"), WellAbove("heartbeat.interval.ms", 3)],
            drawn [700, 1_500, 3_000];
        heartbeat_interval_ms: Duration, "heartbeat.interval.ms", ms(3_000), 1, INT, "how often the member sends a heartbeat",
            relations [Below("session.timeout.ms")], drawn [100, 300];
        max_poll_interval_ms: Duration, "max.poll.interval.ms", ms(300_000), 1, INT, "how long the application may take between two polls before the member leaves its group",
            drawn [1_000, 3_000, 6_000];
        zookeeper_session_timeout_ms: Duration, "zookeeper.session.timeout.ms", ms(6_000), 1, INT, "with group.protocol=zookeeper: how long a silent member keeps its partitions";
        rebalance_max_retries: u32, "rebalance.max.retries", 4, 1, INT, "with group.protocol=zookeeper: how often a member tries to claim its partitions";
        rebalance_backoff_ms: Duration, "rebalance.backoff.ms", ms(2_000), 0, INT, "with group.protocol=zookeeper: how long it waits in between";
        enable_auto_commit: bool, "enable.auto.commit", true, 0, 0, "whether the consumer automatically commits what earlier polls returned";
        auto_commit_interval_ms: Duration, "auto.commit.interval.ms", ms(5_000), 0, INT, "how often it commits automatically",
            drawn [50, 300, 1_000];
        default_api_timeout_ms: Duration, "default.api.timeout.ms", ms(60_000), 0, INT, "how long commitSync tries",
            drawn [2_000, 10_000];
        allow_auto_create_topics: bool, "allow.auto.create.topics", true, 0, 0, "whether brokers may create missing topics that the consumer reads";
        isolation_level: IsolationLevel, "isolation.level", IsolationLevel::ReadUncommitted, 0, 0, "whether the consumer also reads records of open and aborted transactions";
    }
}
