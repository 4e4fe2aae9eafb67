//! What Kafka accepts as settings, and what they mean.

use alloc::vec::Vec;

use super::*;

#[test]
fn a_key_accepts_only_values_that_kafka_accepts() {
    let mut config = BrokerConfig::default();
    assert_eq!(config.set("min.insync.replicas", "2"), Ok(()));
    assert_eq!(config.min_insync_replicas, 2);
    assert_eq!(
        config.set("min.insync.replicas", "0"),
        Err(ConfigError::BadValue { expected: "a whole number from 1 to 2147483647".into() })
    );
    assert_eq!(config.set("min.insync.replica", "2"), Err(ConfigError::UnknownKey));
    assert_eq!(config.set("log.retention.bytes", "-1"), Ok(()));
    assert_eq!(config.get("log.retention.bytes").as_deref(), Some("-1"));
}

#[test]
fn numbers_above_a_long_are_refused_as_in_kafka() {
    let (mut topic, mut broker) = (TopicConfig::default(), BrokerConfig::default());
    for number in ["9223372036854775808", "18446744073709551615", "18446744073709551616"] {
        for key in ["retention.ms", "retention.bytes", "flush.messages", "segment.ms"] {
            assert!(topic.set(key, number).is_err(), "{key}={number}");
        }
        assert!(broker.set("replica.lag.time.max.ms", number).is_err(), "{number}");
    }
    assert_eq!(topic.set("retention.ms", "9223372036854775807"), Ok(()));
    assert_eq!(topic, TopicConfig { retention_ms: Some(ms(i64::MAX as u64)), ..TopicConfig::default() });
}

#[test]
fn retention_can_be_set_in_hours_and_minutes() {
    let mut config = BrokerConfig::default();
    assert_eq!(config.get("log.retention.hours").as_deref(), Some("168"));
    assert_eq!(config.get("log.roll.hours").as_deref(), Some("168"));
    for (key, text, retention) in [
        ("log.retention.hours", "2", Some(ms(7_200_000))),
        ("log.retention.minutes", "90", Some(ms(5_400_000))),
        ("log.retention.hours", "-1", None),
        ("log.retention.hours", "2147483647", Some(ms(7_730_941_129_200_000))),
        ("log.retention.ms", "7", Some(ms(7))),
    ] {
        assert_eq!(config.set(key, text), Ok(()), "{key}={text}");
        assert_eq!(config.log_retention_ms, retention);
    }
    assert_eq!(config.get("log.retention.minutes"), None, "7 ms are no whole number of minutes");
    assert_eq!(config.set("log.roll.hours", "1"), Ok(()));
    assert_eq!(config.log_roll_ms, ms(3_600_000));
    for (key, text) in [
        ("log.retention.hours", "0"),
        ("log.retention.minutes", "0"),
        ("log.retention.ms", "0"),
        ("log.retention.hours", "2147483648"),
        ("log.retention.hours", "1.5"),
        ("log.roll.hours", "0"),
        ("log.roll.hours", "-1"),
    ] {
        assert!(matches!(config.set(key, text), Err(ConfigError::BadValue { .. })), "{key}={text}");
    }
}

#[test]
fn values_may_have_spaces_around_them_and_words_a_second_spelling() {
    let mut broker = BrokerConfig::default();
    assert_eq!(broker.set("num.partitions", " 5 "), Ok(()));
    assert_eq!(broker.set("auto.create.topics.enable", "FALSE"), Ok(()));
    assert_eq!((broker.num_partitions, broker.auto_create_topics_enable), (5, false));
    let mut producer = ProducerConfig::default();
    producer.set("acks", "1").expect("is known");
    assert_eq!(producer.set("acks", "-1"), Ok(()));
    assert_eq!(producer.get("acks").as_deref(), Some("all"));
    assert!(producer.set("acks", "ALL").is_err() && producer.set("acks", "2").is_err());
}

#[test]
fn a_ratio_is_written_in_decimals_and_is_at_most_one() {
    let mut config = TopicConfig::default();
    for (text, ratio) in
        [("0.25", Ratio(25, 100)), ("1", Ratio(1, 1)), ("1.0", Ratio(10, 10)), (".5", Ratio(5, 10))]
    {
        assert_eq!(config.set("min.cleanable.dirty.ratio", text), Ok(()), "{text}");
        assert_eq!(config.min_cleanable_dirty_ratio, ratio);
    }
    for text in ["1.1", "-0.5", "half", ".", "", "0.5.5"] {
        assert!(config.set("min.cleanable.dirty.ratio", text).is_err(), "the ratio must be refused: {text}");
    }
    assert_eq!(Ratio(25, 100).show(), "0.25");
    assert_eq!(Ratio(10, 10).show(), "1.0");
}

#[test]
fn a_cleanup_policy_is_a_list_in_any_order() {
    let mut config = TopicConfig::default();
    assert_eq!(config.set("cleanup.policy", "delete, compact"), Ok(()));
    assert_eq!(config.get("cleanup.policy").as_deref(), Some("compact,delete"));
    assert!(config.cleanup_policy.compacts() && config.cleanup_policy.deletes());
    for (text, shown) in [("compact, compact", "compact"), ("", ""), (" ", "")] {
        assert_eq!(config.set("cleanup.policy", text), Ok(()), "{text:?}");
        assert_eq!(config.get("cleanup.policy").as_deref(), Some(shown), "{text:?}");
    }
    assert!(!config.cleanup_policy.compacts() && !config.cleanup_policy.deletes());
    for text in ["compress", "delete,", ",", "DELETE"] {
        assert!(config.set("cleanup.policy", text).is_err(), "{text:?}");
    }
}

/// `LogConfig.java`, the definitions of all keys. Each has the default, values that Kafka accepts, and values
/// that it refuses.
#[test]
fn a_topic_has_all_keys_of_kafka_with_their_defaults_and_bounds() {
    const NEVER: &str = "9223372036854775807";
    let table: &[(&str, ConfigType, &str, &[&str], &[&str])] = &[
        ("cleanup.policy", ConfigType::List, "delete", &["", "compact,delete"], &["none"]),
        ("compression.gzip.level", ConfigType::Int, "-1", &["1", "9", "-1"], &["0", "10", "-2"]),
        ("compression.lz4.level", ConfigType::Int, "9", &["1", "17"], &["0", "18", "-1"]),
        ("compression.type", ConfigType::String, "producer", &["uncompressed", "zstd"], &["none", "ZSTD"]),
        ("compression.zstd.level", ConfigType::Int, "3", &["-131072", "22"], &["-131073", "23"]),
        ("delete.retention.ms", ConfigType::Long, "86400000", &["0"], &["-1"]),
        ("file.delete.delay.ms", ConfigType::Long, "60000", &["0"], &["-1"]),
        ("flush.messages", ConfigType::Long, NEVER, &["1"], &["0"]),
        ("flush.ms", ConfigType::Long, NEVER, &["0", NEVER], &["-1"]),
        (
            "follower.replication.throttled.replicas",
            ConfigType::List,
            "",
            &["*", "0:1,12:3", ""],
            &["0", "a:b", "*,0:1"],
        ),
        ("index.interval.bytes", ConfigType::Int, "4096", &["0"], &["-1"]),
        (
            "leader.replication.throttled.replicas",
            ConfigType::List,
            "",
            &["*", "0:1 , 1:2"],
            &[":", "0:1;1:2"],
        ),
        ("local.retention.bytes", ConfigType::Long, "-2", &["-1", "0"], &["-3"]),
        ("local.retention.ms", ConfigType::Long, "-2", &["-1", "0"], &["-3"]),
        ("max.compaction.lag.ms", ConfigType::Long, NEVER, &["1"], &["0"]),
        ("max.message.bytes", ConfigType::Int, "1048588", &["0"], &["-1", "2147483648"]),
        ("message.timestamp.after.max.ms", ConfigType::Long, "3600000", &["0"], &["-1"]),
        ("message.timestamp.before.max.ms", ConfigType::Long, NEVER, &["0"], &["-1"]),
        ("message.timestamp.type", ConfigType::String, "CreateTime", &["LogAppendTime"], &["logappendtime"]),
        ("min.cleanable.dirty.ratio", ConfigType::Double, "0.5", &["0", "1"], &["1.1", "-0.1"]),
        ("min.compaction.lag.ms", ConfigType::Long, "0", &["1"], &["-1"]),
        ("min.insync.replicas", ConfigType::Int, "1", &["2"], &["0"]),
        ("preallocate", ConfigType::Boolean, "false", &["true", "TRUE"], &["yes"]),
        ("remote.log.copy.disable", ConfigType::Boolean, "false", &["true"], &["1"]),
        ("remote.log.delete.on.disable", ConfigType::Boolean, "false", &["true"], &[""]),
        ("remote.storage.enable", ConfigType::Boolean, "false", &["true"], &["on"]),
        ("retention.bytes", ConfigType::Long, "-1", &["0", "-5"], &["many"]),
        ("retention.ms", ConfigType::Long, "604800000", &["-1", "0"], &["-2"]),
        ("segment.bytes", ConfigType::Int, "1073741824", &["1048576"], &["0", "2147483648"]),
        ("segment.index.bytes", ConfigType::Int, "10485760", &["4"], &["3"]),
        ("segment.jitter.ms", ConfigType::Long, "0", &["5"], &["-1"]),
        ("segment.ms", ConfigType::Long, "604800000", &["1"], &["0"]),
        ("unclean.leader.election.enable", ConfigType::Boolean, "false", &["true"], &["maybe"]),
    ];
    let mut known: Vec<&str> = TopicConfig::KEYS.iter().map(|key| key.name).collect();
    known.sort_unstable();
    assert_eq!(known, table.iter().map(|row| row.0).collect::<Vec<_>>());
    for (name, kind, default, accepted, refused) in table {
        let mut config = TopicConfig::default();
        let key = TopicConfig::KEYS.iter().find(|key| key.name == *name).expect(name);
        assert_eq!((key.kind, config.get(name).as_deref()), (*kind, Some(*default)), "{name}");
        for value in *accepted {
            assert_eq!(config.set(name, value), Ok(()), "{name}={value}");
        }
        for value in *refused {
            assert!(config.set(name, value).is_err(), "{name}={value}");
        }
    }
}

#[test]
fn a_topic_inherits_from_its_broker() {
    let mut broker = BrokerConfig::default();
    broker.set("log.segment.bytes", "4096").expect("the value is within the key's bounds");
    assert_eq!(TopicConfig::of_broker(&broker).segment_bytes, 4096);
}

/// The types of Kafka's `ConfigDef`s, which DescribeConfigs reports.
#[test]
fn broker_keys_have_the_types_of_kafka() {
    let of = |kind| {
        let keys = BrokerConfig::KEYS.iter().filter(move |key| key.kind == kind);
        keys.map(|key| key.name).collect::<Vec<_>>()
    };
    for key in [
        "log.segment.bytes",
        "default.replication.factor",
        "broker.heartbeat.interval.ms",
        "broker.session.timeout.ms",
        "group.min.session.timeout.ms",
        "replica.fetch.wait.max.ms",
        "log.retention.hours",
    ] {
        assert!(of(ConfigType::Int).contains(&key), "{key}");
    }
    for key in ["log.retention.ms", "log.retention.bytes", "replica.lag.time.max.ms", "log.roll.ms"] {
        assert!(of(ConfigType::Long).contains(&key), "{key}");
    }
    let replication = [
        "offsets.topic.replication.factor",
        "transaction.state.log.replication.factor",
        "share.coordinator.state.topic.replication.factor",
        "share.coordinator.state.topic.min.isr",
    ];
    assert_eq!(of(ConfigType::Short), replication);
}

#[test]
fn topic_keys_have_their_defaults_in_broker_keys() {
    let without = [
        "leader.replication.throttled.replicas",
        "follower.replication.throttled.replicas",
        "remote.storage.enable",
        "remote.log.copy.disable",
        "remote.log.delete.on.disable",
    ];
    for key in TopicConfig::KEYS.iter().filter(|key| !without.contains(&key.name)) {
        let name = TopicConfig::broker_key(key.name).expect(key.name);
        let mut broker = BrokerConfig::default();
        let before = TopicConfig::of_broker(&broker).get(key.name);
        let others = ["17", "7", "0.25", "true", "compact", "LogAppendTime", "zstd"];
        let other = others.iter().find(|other| broker.set(name, other).is_ok()).expect(name);
        let after = TopicConfig::of_broker(&broker);
        assert_eq!(after.get(key.name).as_deref(), Some(*other), "{name}");
        let changed = TopicConfig::KEYS
            .iter()
            .filter(|it| after.get(it.name) != TopicConfig::of_broker(&BrokerConfig::default()).get(it.name));
        assert_eq!(changed.map(|it| it.name).collect::<Vec<_>>(), [key.name], "{before:?}");
    }
}

#[test]
fn ratios_are_read_as_java_prints_them() {
    for (text, value) in
        [("1.0E-4", Some("0.0001")), ("5e-1", Some("0.5")), ("1.0E0", Some("1.0")), ("1E1", None)]
    {
        let mut config = TopicConfig::default();
        let set = config.set("min.cleanable.dirty.ratio", text).ok();
        assert_eq!(set.and_then(|()| config.get("min.cleanable.dirty.ratio")).as_deref(), value, "{text}");
    }
}

#[test]
fn the_limits_of_modern_groups_count_once_they_are_changed() {
    let mut config = BrokerConfig::default();
    let mut holds_with = |key: &str, value: &str| {
        config.set(key, value).expect("the value is permitted");
        config.broken_orders().is_empty()
    };
    assert!(holds_with("group.consumer.heartbeat.interval.ms", "500"));
    assert!(!holds_with("group.consumer.min.heartbeat.interval.ms", "501"));
    assert!(holds_with("group.consumer.min.heartbeat.interval.ms", "500"));
    assert!(!holds_with("group.consumer.max.session.timeout.ms", "44999"));
}

/// A table of keys, and whether its configuration accepts a value for a key.
struct Table {
    keys: &'static [ConfigKey],
    accepts: fn(&str, &str) -> bool,
}

macro_rules! tables {
    ($($name:ident)*) => {
        [$(Table { keys: $name::KEYS, accepts: |key, text| $name::default().set(key, text).is_ok() },)*]
    };
}

const TABLES: [Table; 8] = tables!(
    BrokerConfig ControllerConfig TopicConfig ProducerConfig ConsumerConfig MirrorConfig SecurityConfig ZooKeeperConfig
);

#[test]
fn relations_name_keys_that_exist_and_are_numbers() {
    use Relation::*;
    let is_number = |keys: &[ConfigKey], name: &str| {
        let numbers = [ConfigType::Short, ConfigType::Int, ConfigType::Long];
        keys.iter().any(|key| key.name == name && numbers.contains(&key.kind))
    };
    for Table { keys, .. } in TABLES {
        for key in keys {
            for relation in key.relations {
                let (table, others) = match *relation {
                    Below(other) | AtMost(other) | AtMostOrNoted(other, _) | WellAbove(other, _) => {
                        (keys, [other; 2])
                    }
                    AtLeastSum(first, second) => (keys, [first, second]),
                    GroupLimits(min, max) | ShareLimits(min, max) => (BrokerConfig::KEYS, [min, max]),
                    AllowedFrom(other) | AllowedUpTo(other) | WellAboveOfBrokers(other, _) => {
                        (BrokerConfig::KEYS, [other; 2])
                    }
                };
                let exist = others.iter().all(|other| is_number(table, other));
                assert!(is_number(keys, key.name) && exist, "{}: {relation:?}", key.name);
            }
        }
    }
}

#[test]
fn drawn_values_are_valid_and_a_set_has_each_turn_once() {
    for Table { keys, accepts } in TABLES {
        for key in keys {
            for draw in key.draws {
                assert!(
                    draw.values.iter().all(|value| accepts(key.name, &value.to_string())),
                    "{}",
                    key.name
                );
                for turn in draw.turns {
                    let set = turn.set.keys(keys);
                    assert!(set.iter().zip(1..).all(|(drawn, nth)| drawn.nth == nth), "{set:?}");
                }
            }
        }
    }
}

#[test]
fn a_key_is_drawn_by_its_name_from_its_first_values() {
    let key = "log.flush.scheduler.interval.ms";
    assert_eq!(drawn_values(BrokerConfig::KEYS, key), [50, 300, 1_000]);
    assert_eq!(
        DrawSet::Hurried.keys(BrokerConfig::KEYS)[2],
        DrawnKey { name: key, values: &[200, 1_000], nth: 3 }
    );
}

#[test]
fn orders_are_broken_only_beyond_their_bounds() {
    let broken = |key: &str, value: &str| {
        let mut config = BrokerConfig::default();
        config.set(key, value).expect("the value is permitted");
        config.broken_orders().iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")
    };
    assert_eq!(broken("group.share.heartbeat.interval.ms", "44999"), "");
    assert_eq!(
        broken("group.share.heartbeat.interval.ms", "45000"),
        "`group.share.heartbeat.interval.ms` (45000) must be below `group.share.session.timeout.ms` (45000)"
    );
    assert_eq!(broken("replica.lag.time.max.ms", "500"), "");
    assert_eq!(
        broken("replica.lag.time.max.ms", "499"),
        "`replica.fetch.wait.max.ms` (500) must not be above `replica.lag.time.max.ms` (499): idle followers would \
         leave the ISR again and again"
    );
}

#[test]
fn a_delivery_timeout_covers_the_linger_and_one_request() {
    let broken =
        |millis| ProducerConfig { delivery_timeout_ms: ms(millis), ..Default::default() }.broken_sums();
    assert_eq!(broken(30_005), []);
    let parts = ["linger.ms", "request.timeout.ms"];
    assert_eq!(broken(30_004), [BrokenSum { key: "delivery.timeout.ms", parts, least: 30_005 }]);
}

#[test]
fn the_counts_of_share_groups_keep_the_default_limits_too() {
    let keeps = |count| {
        BrokerConfig { group_share_delivery_count_limit: count, ..Default::default() }.keeps_share_limits()
    };
    assert!(keeps(2) && keeps(10) && !keeps(11));
}
