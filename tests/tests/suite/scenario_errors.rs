//! Every mistake in a scenario file gives a clear message at the right position.
//!
//! Each case changes one thing in a valid scenario. The golden texts are what a user sees.

use trial::scenario::{Change, load};
use trial_library::scenario::diagnostic;

const BASE: &str = include_str!("scenario_errors/base.scenario.json");

/// The valid scenario with `from` replaced by `to`. `from` must occur exactly once.
fn spoiled(from: &str, to: &str) -> String {
    assert_eq!(BASE.matches(from).count(), 1, "{from} must stand once in the base");
    BASE.replace(from, to)
}

fn problems_of(text: &str) -> String {
    match load(text, &[]) {
        Ok(_) => "no problem".into(),
        Err(problems) => uncounted(&diagnostic::render("base.scenario.json", text, &problems, false)),
    }
}

/// Replaces the number of known names, which grows with every new event, check or bug.
fn uncounted(text: &str) -> String {
    let mut parts = text.split("one of ");
    let mut out = parts.next().unwrap_or_default().to_string();
    for part in parts {
        let rest = part.trim_start_matches(|c: char| c.is_ascii_digit());
        let counted = rest.len() < part.len() && rest.starts_with(" names");
        out.push_str("one of ");
        out.push_str(if counted { "many" } else { "" });
        out.push_str(if counted { rest } else { part });
    }
    out
}

/// The lists of an assignment are also the number of partitions, and a scenario that was written can be read again.
#[test]
fn an_assignment_counts_the_partitions() {
    let assigned = r#""assignment": [[1, 2, 3], [2, 3, 1], [3, 1, 2]]"#;
    let scenario =
        load(&spoiled(r#""partitions": 2, "replication": 3"#, assigned), &[]).expect("it is valid");
    assert_eq!(scenario.topology.topics[0].partitions, 3);
    let written = serde_json::to_string(&scenario).expect("a scenario can be written as JSON");
    assert_eq!(load(&written, &[]).expect("it is still valid"), scenario);
}

/// Each mistake in a change of a feature, with the words that must occur in the message.
#[test]
fn features_that_cannot_change_are_reported() {
    let action = r#"{ "create_partitions": { "topic": "orders", "total": 4 } }"#;
    let to = |feature, level| {
        format!(r#"{{ "upgrade_feature": {{ "feature": "{feature}", "level": {level} }} }}"#)
    };
    for (feature, level, expected) in [
        ("transaction.versions", 2, "did you mean `transaction.version`"),
        ("kraft.version", 1, "keeps its level while a cluster runs"),
        ("metadata.version", 31, "has no level 31"),
        ("transaction.version", 3, "expected 0 to 2"),
        ("transaction.version", 1, "no problem"),
    ] {
        let problems = problems_of(&spoiled(action, &to(feature, level)));
        assert!(problems.contains(expected), "{feature} {level} should say {expected}:\n{problems}");
    }
}

/// Each mistake of an HTTP actor, with the text that is marked and the words that must occur in the message.
#[test]
fn http_actors_report_their_own_mistakes() {
    let stub = |fields: &str| format!(r#"{{ "http_stub": {{ "name": "pay", {fields} }} }}"#);
    let route = |fields: &str| stub(&format!(r#""routes": [{{ "path": "/" }}, {{ {fields} }}]"#));
    let client =
        |fields: &str| format!(r#"{{ "http_client": {{ "name": "load", "rate": "1/s", {fields} }} }}"#);
    for (actor, marked, expected) in [
        (stub(r#""status": 600"#), "600", "from 200 to 599"),
        (stub(r#""fails": { "chance": 0.1, "status": 200 }"#), "200", "from 400 to 599"),
        (stub(r#""fails": { "chance": 0.1, "status": 503, "reset": true }"#), "503", "a reset has no status"),
        (stub(r#""idempotency_header": "a b""#), r#""a b""#, "cannot name a header"),
        (stub(r#""oidc": { "path": "auth" }"#), r#""auth""#, "`auth` is no path"),
        (stub(r#""oidc": { "hostname": "a b" }"#), r#""a b""#, "no host name and no URL"),
        (stub(r#""oidc": { "lifetime": "0s" }"#), r#""0s""#, "at least 1s"),
        (
            client(r#""url": "http://registry", "login": { "issuer": "http://a" }"#),
            r#"{ "issuer": "http://a" }"#,
            "no stub signs tokens",
        ),
        (stub(r#""port": 0"#), "0", "there is no port 0"),
        (stub(r#""hosts": ["registry"]"#), r#""registry""#, "the host name `registry` is taken"),
        (route(r#""path": "/a?b""#), r#""/a?b""#, "no request matches `/a?b`"),
        (route(r#""path": "/a", "method": "PATHC""#), r#""PATHC""#, "did you mean `PATCH`"),
        (client(r#""url": "https://registry""#), r#""https://registry""#, "expected plain HTTP"),
        (client(r#""url": "http://registri""#), r#""http://registri""#, "did you mean `registry`"),
        (client(r#""url": "http://load""#), r#""http://load""#, "the hosts are registry"),
        (client(r#""url": "http://registry", "id_from": "order""#), r#""order""#, "did you mean `/order`"),
        (
            client(r#""url": "http://registry", "id_from": "locaton""#),
            r#""locaton""#,
            "did you mean `location`",
        ),
        (client(r#""url": "http://registry", "requests": 0"#), "0", "would send nothing"),
        (r#"{ "schema_registry": { "name": "second" } }"#.into(), r#""second""#, "one schema registry"),
    ] {
        let first = r#""workload": [{ "schema_registry": { "name": "registry" } },"#;
        let text = spoiled(r#""workload": ["#, &format!("{first} {actor},"));
        let (problems, message) = (load(&text, &[]).expect_err(&actor), problems_of(&text));
        assert!(message.contains(expected), "{actor} should say {expected}:\n{message}");
        assert!(
            problems.iter().any(|it| text[it.at.clone()] == *marked),
            "{marked} should be marked:\n{message}"
        );
    }
}

/// Each mistake in the costs of requests, with the words that must occur in the message.
#[test]
fn presets_of_costs_are_checked() {
    let with =
        |costs: &str| spoiled(r#""topology": {"#, &format!(r#""topology": {{ "request_costs": {costs},"#));
    for (costs, expected) in [
        (r#""kafka-4.3""#, "did you mean `kafka-4.3.1`"),
        (r#"{ "preset": "kafak-4.3.1" }"#, "did you mean `kafka-4.3.1`"),
        (r#""fast""#, "kafka-4.3.1"),
        (r#"{ "prest": "kafka-4.3.1" }"#, "did you mean `preset`"),
        ("4.3", r#"expected a preset such as "kafka-4.3.1""#),
        (r#""kafka-4.3.1""#, "no problem"),
    ] {
        let problems = problems_of(&with(costs));
        assert!(problems.contains(expected), "{costs} should say {expected}:\n{problems}");
    }
    let change = Change {
        path: ["topology", "request_costs", "others", "each"].map(String::from).into(),
        value: "1ms".into(),
    };
    let changed = load(&with(r#""kafka-4.3.1""#), &[change]).expect("a value of a preset can be set");
    assert_eq!(
        load(&with(r#"{ "preset": "kafka-4.3.1", "others": { "each": "1ms" } }"#), &[]).ok(),
        Some(changed)
    );
}

/// Each mistake in a requirement, with the words that must occur in the message.
#[test]
fn requirements_that_mean_nothing_are_reported() {
    for (require, expected) in [
        (r#""no_los""#, "did you mean `no_loss`"),
        (r#"{ "produce_latency": {} }"#, "needs `p50`, `p99` or `max`"),
        (r#"{ "produce_latency": { "client": "p2", "p99": "1s" } }"#, "there is no producer `p2`"),
        (r#"{ "produce_latency": { "p99": 500 } }"#, "ms"),
        (r#"{ "lag": { "group": "bill", "max_records": 0 } }"#, "there is no consumer group `bill`"),
        (r#""no_loss", "no_loss""#, "`no_loss` is required twice"),
        (r#""no_loss", { "produce_latency": { "max": "5s" } }"#, "no problem"),
    ] {
        let problems = problems_of(&spoiled(r#""phases""#, &format!(r#""require": [{require}], "phases""#)));
        assert!(problems.contains(expected), "{require} should say {expected}:\n{problems}");
        assert_eq!(problems == "no problem", expected == "no problem", "{require}:\n{problems}");
    }
}

/// `ProducerConfig.postProcessAndValidateIdempotenceConfigs`: producers are idempotent by default, and `acks` does not
/// excuse more than five requests in flight.
#[test]
fn more_than_five_requests_in_flight_need_a_producer_without_idempotence() {
    let (base, six) = (r#""acks": "all", "idempotent": true, "max_in_flight": 5"#, r#""max_in_flight": 6"#);
    for (acks, idempotent, is_refused) in [
        (r#""acks": "all", "#, "", true),
        (r#""acks": "1", "#, "", true),
        ("", r#""idempotent": true, "#, true),
        ("", r#""idempotent": false, "#, false),
    ] {
        let problems = problems_of(&spoiled(base, &format!("{acks}{idempotent}{six}")));
        assert_eq!(problems.contains("at most 5"), is_refused, "{acks}{idempotent}:\n{problems}");
        assert_eq!(problems == "no problem", !is_refused, "{problems}");
    }
}

/// Each mistake in the transactions of a producer, with the words that must occur in the message.
#[test]
fn transactions_that_kafka_refuses_are_reported() {
    let acks = r#""acks": "all", "idempotent": true, "max_in_flight": 5"#;
    let cases = [
        (r#""acks": "1", "transactions": { "records": 5 }"#, "it would not be idempotent"),
        (r#""idempotent": false, "transactions": { "records": 5 }"#, "must be true"),
        (r#""max_in_flight": 6, "transactions": { "records": 5 }"#, "at most 5"),
        (r#""transactions": {}"#, "needs `records` or `for`"),
        (r#""transactions": { "records": 0 }"#, "must be at least 1"),
        (r#""transactions": { "for": "0s" }"#, "must be longer than 0s"),
        (r#""transactions": { "record": 5 }"#, "did you mean `records`"),
        (r#""transactions": { "records": 5, "abort": 2 }"#, "from 0 to 1"),
    ];
    for (text, expected) in cases {
        let problems = problems_of(&spoiled(acks, text));
        assert!(problems.contains(expected), "{text} should say {expected}:\n{problems}");
    }
    let linger = r#""linger.ms": 5"#;
    let without = problems_of(&spoiled(linger, r#""transactional.id": "tx""#));
    assert!(without.contains("needs `transactions`"), "{without}");
    let valid = spoiled(acks, r#""transactions": { "records": 5, "for": "1s", "abort": 0.1 }"#);
    assert_eq!(problems_of(&valid), "no problem");
}

/// Each mistake around the state store of a processor, with the words that must occur in the message.
#[test]
fn stores_that_kafka_streams_refuses_are_reported() {
    let admin = r#"{ "admin": { "name": "ops", "steps": [{ "at": "3s", "do": { "create_partitions": { "topic": "orders", "total": 4 } } }] } }"#;
    let orders =
        r#"{ "name": "orders", "partitions": 2, "replication": 3, "config": { "min.insync.replicas": 2 } }"#;
    let with = |processor: &str, topic: &str| {
        let topics = format!(r#"{orders}, {{ "name": "totals" }}{topic}"#);
        let processor = format!(r#"{{ "processor": {{ "name": "sums", "to": "totals", {processor} }} }}"#);
        problems_of(&spoiled(admin, &processor).replace(orders, &topics))
    };
    let store = r#""from": ["orders"], "store": "counts""#;
    let declared = |more: &str| format!(r#", {{ "name": "sums-counts-changelog", {more} }}"#);
    assert_eq!(with(store, ""), "no problem");
    assert_eq!(
        with(store, &declared(r#""partitions": 2, "config": { "cleanup.policy": "compact" }"#)),
        "no problem"
    );
    let cases = [
        (r#""from": ["orders"], "stores": "counts""#, String::new(), "did you mean `store`"),
        (r#""from": ["orders"], "store": "my counts""#, String::new(), "which cannot exist"),
        (
            r#""from": ["orders", "clicks"], "store": "counts""#,
            r#", { "name": "clicks" }"#.into(),
            "a single topic",
        ),
        (
            store,
            declared(r#""config": { "cleanup.policy": "compact" }"#),
            "must have 2 partitions, as many as `orders`",
        ),
        (store, declared(r#""partitions": 2"#), "needs `cleanup.policy=compact`"),
    ];
    for (processor, topic, expected) in &cases {
        let problems = with(processor, topic);
        assert!(problems.contains(expected), "{processor}{topic} should say {expected}:\n{problems}");
    }
    let both = format!(r#"{admin}, {{ "processor": {{ "name": "sums", "to": "totals", {store} }} }}"#);
    let grows = spoiled(admin, &both).replace(orders, &format!(r#"{orders}, {{ "name": "totals" }}"#));
    assert!(problems_of(&grows).contains("when `orders` gets more partitions"), "{}", problems_of(&grows));
    let no_keys = grows.replace(r#""keys": { "zipf": { "count": 64 } }, "#, "");
    assert!(problems_of(&no_keys).contains("have no keys"), "{}", problems_of(&no_keys));
}

/// One kind of mistake: the text to replace, and its replacement.
macro_rules! mistakes {
    ($($name:ident: $from:expr => $to:expr;)*) => { $(
        #[test]
        fn $name() {
            insta::with_settings!({ snapshot_path => "../../../snapshots/scenario_errors", prepend_module_to_snapshot => false, omit_expression => true }, {
                insta::assert_snapshot!(stringify!($name), problems_of(&spoiled($from, $to)));
            });
        }
    )* };
}

#[test]
fn the_base_is_valid() {
    assert_eq!(problems_of(BASE), "no problem");
}

mistakes! {
    syntax_missing_comma: r#""partitions": 2, "replication": 3,"# => r#""partitions": 2 "replication": 3,"#;
    syntax_single_quotes: r#""acks": "all""# => r#""acks": 'all'"#;
    syntax_ends_too_early: r#""expect": "pass""# => r#""expect": "#;
    key_twice: r#""phases": { "chaos": "15s""# => r#""faults": [], "phases": { "chaos": "15s""#;
    unknown_key: r#""lose_unsynced": true"# => r#""lose_unsyncd": true"#;
    unknown_top_key: r#""about": "#  => r#""abuot": "#;
    missing_key: r#""id": "slow-follower", "# => "";
    list_for_an_object: r#""phases": { "chaos": "15s", "settle": "10s" }"# => r#""phases": ["15s", "10s"]"#;
    wrong_type: r#""brokers": 3"# => r#""brokers": "three""#;
    count_in_quotes: r#""brokers": 3"# => r#""brokers": "3""#;
    negative_count: r#""brokers": 3"# => r#""brokers": -3"#;
    duration_without_unit: r#""for": "900ms""# => r#""for": 900"#;
    duration_without_unit_in_string: r#""for": "900ms""# => r#""for": "900""#;
    duration_with_unknown_unit: r#""for": "900ms""# => r#""for": "900 parsecs""#;
    duration_too_fine: r#""for": "900ms""# => r#""for": "5ns""#;
    tombstones_without_keys: r#""keys": { "zipf": { "count": 64 } }"# => r#""tombstones": "1/4""#;
    duration_out_of_order: r#""for": "900ms""# => r#""for": "30s1m""#;
    size_in_bits: r#""size": "1KiB""# => r#""size": "1Mb""#;
    rate_without_per: r#""rate": "400/s""# => r#""rate": 400"#;
    size_without_unit: r#""size": "1KiB""# => r#""size": 1024"#;
    chance_above_one: r#""loss": 0.001"# => r#""loss": 1.5"#;
    spread_out_of_order: r#"{ "min": "200us", "mean": "1ms", "max": "20ms" }"# => r#"{ "min": "2ms", "mean": "1ms", "max": "20ms" }"#;
    seed_as_number: r#""name": "base""# => r#""name": "base", "seed": 11234"#;
    name_that_is_no_path: r#""name": "base""# => r#""name": "../base""#;
    other_version: r#""version": 1"# => r#""version": 2"#;
    wire_that_is_a_word: r#""expect": "pass""# => r#""wire": "kafka", "expect": "pass""#;
    wire_misspelled: r#""expect": "pass""# => r#""wired": true, "expect": "pass""#;

    unknown_event: r#""kind": "leader.elected""# => r#""kind": "leader_elected""#;
    unknown_check: r#""check": "replicas_agree""# => r#""check": "replicas_agreed""#;
    unknown_request: r#""api": "FETCH""# => r#""api": "FECTH""#;
    unknown_bug: r#""plant": []"# => r#""plant": ["truncate-to-local-hwm"]"#;
    unknown_fault: r#"{ "pause": { "node": "follower:orders-0" } }"# => r#"{ "puase": { "node": "follower:orders-0" } }"#;
    unknown_actor: r#"{ "consumer": {"# => r#"{ "consummer": {"#;
    pattern_that_is_none: r#""name": "c1", "topic": "orders""# => r#""name": "c1", "group": "billing", "pattern": "ord(ers""#;
    unknown_acks: r#""acks": "all""# => r#""acks": "quorum""#;
    unknown_selector_head: r#"{ "node": "leader:orders-0", "lose"# => r#"{ "node": "leadr:orders-0", "lose"#;
    unknown_selector_group: r#"{ "slow_disk": { "node": "any:broker""# => r#"{ "slow_disk": { "node": "any:brokers""#;
    selector_that_is_none: r#"{ "slow_disk": { "node": "any:broker""# => r#"{ "slow_disk": { "node": "some broker""#;

    unknown_broker: r#""to": "broker-2""# => r#""to": "broker-9""#;
    unknown_controller: r#"["controller:active", "any:controller"]"# => r#"["controller-4", "any:controller"]"#;
    unknown_client: r#""from": "c1""# => r#""from": "c2""#;
    client_of_many_by_its_actor: r#""from": "c1""# => r#""from": "p""#;
    unknown_topic_in_trigger: r#""kind": "produce.ack", "partition": "orders-0""# => r#""kind": "produce.ack", "partition": "order-0""#;
    unknown_partition_in_trigger: r#""kind": "produce.ack", "partition": "orders-0""# => r#""kind": "produce.ack", "partition": "orders-7""#;
    unknown_topic_of_producer: r#""name": "p", "count": 2, "topic": "orders""# => r#""name": "p", "count": 2, "topic": "orderz""#;
    unknown_fault_in_after: r#""after": "kill-leader""# => r#""after": "kill-leaders""#;
    unknown_fault_in_step: r#""step": "split""# => r#""step": "spilt""#;
    unknown_victim: r#""node": "victim:kill-leader""# => r#""node": "victim:killleader""#;
    event_without_a_partition: r#""kind": "leader.elected", "partition": "orders-0""# => r#""kind": "controller.elected", "partition": "orders-0""#;

    unknown_config_key: r#""min.insync.replicas": 2"# => r#""min.insync.replica": 2"#;
    config_key_of_somebody_else: r#""replica.lag.time.max.ms": 500"# => r#""retention.ms": 500"#;
    config_key_that_only_kafka_has: r#""replica.lag.time.max.ms": 500"# => r#""background.threads": 8"#;
    config_key_of_earlier_versions: r#""replica.lag.time.max.ms": 500"# => r#""inter.broker.protocol.version": "3.7""#;
    config_key_that_producers_have_in_kafka: r#""linger.ms": 5"# => r#""compression.type": "lz4""#;
    config_value_out_of_bounds: r#""min.insync.replicas": 2"# => r#""min.insync.replicas": 0"#;
    config_value_of_another_type: r#""min.insync.replicas": 2"# => r#""min.insync.replicas": "two""#;
    config_value_that_is_a_list: r#""min.insync.replicas": 2"# => r#""min.insync.replicas": [2]"#;
    retention_above_a_long: r#""min.insync.replicas": 2"# => r#""retention.ms": 9223372036854775808"#;
    retention_of_no_time: r#""replica.lag.time.max.ms": 500"# => r#""log.retention.hours": 0"#;
    compaction_lag_out_of_order: r#""min.insync.replicas": 2"# => r#""min.compaction.lag.ms": 5, "max.compaction.lag.ms": 4"#;
    session_of_members_before_their_heartbeat: r#""replica.lag.time.max.ms": 500"# => r#""group.consumer.session.timeout.ms": 5000"#;
    replication_above_brokers: r#""replication": 3"# => r#""replication": 5"#;
    assignment_of_no_broker: r#""partitions": 2, "replication": 3"# => r#""assignment": [[1, 2, 4], [2, 2, 3]]"#;
    topic_twice: r#""topics": ["# => r#""topics": [ { "name": "orders" },"#;
    topics_that_collide: r#""topics": ["# => r#""topics": [ { "name": "shop.orders" }, { "name": "shop_orders" },"#;
    topic_that_collides_with_group_offsets: r#""topics": ["# => r#""topics": [ { "name": "__consumer.offsets" },"#;
    topic_without_partitions: r#""partitions": 2"# => r#""partitions": 0"#;
    assignment_of_different_lengths: r#""partitions": 2, "replication": 3"# => r#""assignment": [[1, 2, 3], [2, 3]]"#;
    topic_without_a_legal_name: r#"{ "name": "orders", "#  => r#"{ "name": "or ders", "#;
    client_twice: r#""name": "c1""# => r#""name": "p-2""#;
    client_without_a_legal_name: r#""name": "c1""# => r#""name": "größe 1""#;
    client_named_like_a_broker: r#""name": "c1""# => r#""name": "broker-1""#;
    idempotence_without_acks_all: r#""acks": "all""# => r#""acks": "1""#;
    idempotence_with_six_in_flight: r#""max_in_flight": 5"# => r#""max_in_flight": 6"#;
    idempotence_without_retries: r#""linger.ms": 5"# => r#""retries": 0"#;
    instance_without_a_legal_name: r#""name": "c1", "topic": "orders""# => r#""name": "c1", "group": "billing", "instance": "till 1", "topic": "orders""#;
    remote_assignor_in_a_classic_group: r#""name": "c1", "topic": "orders""# => r#""name": "c1", "group": "billing", "config": { "group.remote.assignor": "uniform" }, "topic": "orders""#;
    automatic_commits_without_a_group: r#""name": "c1", "topic": "orders""# => r#""name": "c1", "config": { "enable.auto.commit": true }, "topic": "orders""#;
    control_characters_in_a_name: r#""name": "c1", "topic": "orders""# => r#""name": "c1", "topic": "\u001b[31m\u009b1mred\u202e""#;
    config_said_twice: r#""linger.ms": 5"# => r#""acks": "all""#;
    delivery_timeout_too_short: r#""linger.ms": 5"# => r#""delivery.timeout.ms": 1000"#;
    consumer_of_topic_and_partitions: r#""topic": "orders", "from": "earliest""# => r#""topic": "orders", "partitions": ["orders-0"]"#;
    step_after_the_end: r#"{ "at": "4s", "do": { "seek_to_time""# => r#"{ "at": "4h", "do": { "seek_to_time""#;
    admin_topics_that_collide: r#"{ "create_partitions": { "topic": "orders", "total": 4 } } }"# => r#"{ "create_topic": { "name": "shop.a" } } }, { "at": "4s", "do": { "create_topic": { "name": "shop_a" } } }"#;
    admin_deletes_an_unknown_group: r#"{ "create_partitions": { "topic": "orders", "total": 4 } }"# => r#"{ "delete_group": { "group": "biling" } }"#;
    admin_deletes_no_offsets: r#"{ "create_partitions": { "topic": "orders", "total": 4 } }"# => r#"{ "delete_offsets": { "group": "billing", "partitions": [] } }"#;
    admin_alters_no_setting: r#"{ "create_partitions": { "topic": "orders", "total": 4 } }"# => r#"{ "alter_topic": { "topic": "orders", "config": {} } }"#;
    admin_grows_to_less: r#""total": 4"# => r#""total": 2"#;

    fault_id_twice: r#""id": "split""# => r#""id": "kill-leader""#;
    two_triggers: r#""when": { "at": "2s" }"# => r#""when": { "at": "2s", "step": "split" }"#;
    no_trigger: r#""when": { "at": "2s" }"# => r#""when": { "delay": "2s" }"#;
    trigger_after_the_chaos: r#""when": { "at": "2s" }"# => r#""when": { "at": "20s" }"#;
    triggers_in_a_circle: r#""when": { "at": "5s" }"# => r#""when": { "step": "one-way" }"#;
    trigger_of_itself: r#""when": { "at": "5s" }"# => r#""when": { "step": "split" }"#;
    times_of_what_comes_once: r#""for": "900ms""# => r#""times": 3"#;
    duration_of_what_takes_none: r#""by": "-30s" } } }"# => r#""by": "-30s" } }, "for": "3s" }"#;
    one_sided_cut: r#"[["controller:active", "any:controller"], ["rest"]]"# => r#"[["controller:active"]]"#;
    node_on_both_sides: r#"[["controller:active", "any:controller"], ["rest"]]"# => r#"[["broker-1"], ["broker-1", "rest"]]"#;
    rest_outside_a_cut: r#""node": "victim:kill-leader""# => r#""node": "rest""#;
    disk_of_a_client: r#"{ "slow_disk": { "node": "any:broker""# => r#"{ "slow_disk": { "node": "c1""#;
    chance_of_never: r#""api": "FETCH""# => r#""api": "FETCH", "chance": 0"#;
    role_before_the_run: r#""from": "broker-1", "to": "broker-2""# => r#""from": "leader:orders-0", "to": "broker-2""#;

    chaos_of_no_length: r#""chaos": "15s", "settle": "10s""# => r#""chaos": "0s", "settle": "10s""#;
    settled_without_settling: r#""chaos": "15s", "settle": "10s""# => r#""chaos": "15s", "settle": "0s""#;
    within_longer_than_settle: r#""check": "metadata_converges""# => r#""check": "metadata_converges", "within": "20s""#;
    goal_without_event: r#""check": "sometimes", "event": "leader.elected", "at_least": 2"# => r#""check": "sometimes""#;
    count_on_a_promise: r#""check": "replicas_agree""# => r#""check": "replicas_agree", "at_least": 2"#;
    promise_twice: r#""check": "replicas_agree" },"# => r#""check": "replicas_agree" }, { "check": "replicas_agree" },"#;
    expects_what_is_not_checked: r#""expect": "pass""# => r#""expect": { "violates": "no_duplicates" }"#;
    nemesis_after_the_chaos: r#""between": ["1s", "14s"]"# => r#""between": ["1s", "24s"]"#;
    nemesis_of_nothing: r#""weights": { "crash": 2, "network_partition": 1 }"# => r#""weights": { "crash": 0 }"#;
    nemesis_of_unknown_kind: r#""weights": { "crash": 2, "network_partition": 1 }"# => r#""weights": { "crash": 2, "partition": 1 }"#;
    after_wide_characters: r#""about": "the base""# => r#""about": "é→名", "abuot": "twice as wide""#;
}

fn shown(name: &str, text: &str) {
    insta::with_settings!({ snapshot_path => "../../../snapshots/scenario_errors", prepend_module_to_snapshot => false, omit_expression => true }, {
        insta::assert_snapshot!(name, problems_of(text));
    });
}

#[test]
fn an_empty_file_is_refused() {
    shown("empty_file", "// nothing\n");
}

#[test]
fn a_markdown_fence_is_not_json() {
    shown("markdown_fence", &format!("```json\n{BASE}\n```\n"));
}

/// What people look for in vain, and where to find it.
#[test]
fn what_trial_lacks_is_no_typing_mistake() {
    let settings = problems_of("services:\n  kafka:\n");
    assert!(settings.contains("trial new NAME --from FILE"), "{settings}");
    let action = r#""create_partitions": { "topic": "orders", "total": 4 }"#;
    let problems = problems_of(&spoiled(action, r#""acls": { "topic": "orders" }"#));
    assert!(problems.contains("Trial does not simulate security"), "{problems}");
}

#[test]
fn a_list_is_not_a_scenario() {
    shown("not_an_object", "[1, 2]");
}

#[test]
fn a_created_topic_must_not_collide_with_one_that_stays() {
    let text = spoiled(r#""topics": ["#, r#""topics": [ { "name": "shop_orders" },"#);
    let grown = r#""create_partitions": { "topic": "orders", "total": 4 }"#;
    let text = text.replace(grown, r#""create_topic": { "name": "shop.orders" }"#);
    shown("created_topic_that_collides", &text);
    let deleted =
        r#""do": { "delete_topic": { "topic": "shop_orders" } } }, { "at": "4s", "do": { "create_topic""#;
    let text = text.replace(r#""do": { "create_topic""#, deleted);
    assert_eq!(problems_of(&text), "no problem");
}

#[test]
fn all_mistakes_of_meaning_are_reported_at_once() {
    let text = spoiled(r#""min.insync.replicas": 2"#, r#""min.insync.replicas": 0"#)
        .replace(r#""after": "kill-leader""#, r#""after": "kill-leaders""#)
        .replace(r#""to": "broker-2""#, r#""to": "broker-9""#);
    let problems = load(&text, &[]).expect_err("the scenario with three mistakes is refused");
    assert_eq!(problems.len(), 3, "{problems:#?}");
}

#[test]
fn several_type_errors_are_reported_at_once() {
    let text =
        spoiled(r#""for": "900ms""#, r#""for": 900"#).replace(r#""api": "FETCH""#, r#""api": "FECTH""#);
    let problems = load(&text, &[]).expect_err("the scenario with two mistakes is refused");
    assert_eq!(problems.len(), 2, "{problems:#?}");
}

#[test]
fn a_name_longer_than_kafkas_strings_is_refused() {
    let group = |length: usize| {
        let group = "g".repeat(length);
        load(&spoiled(r#""name": "c1""#, &format!(r#""name": "c1", "group": "{group}""#)), &[])
    };
    assert!(group(32_767).is_ok());
    let problems = group(32_768).expect_err("it is too long");
    assert_eq!(problems[0].title, "the name of the group is too long for Kafka's protocol");
}

#[test]
fn only_the_first_twenty_mistakes_are_shown() {
    let client =
        |nth| format!(r#"{{ "producer": {{ "name": "p{nth}", "topic": "renamed{nth}", "rate": "1/s" }} }},"#);
    let many: String = (0..5_000).map(client).collect();
    let text = spoiled(r#""workload": ["#, &format!(r#""workload": [ {many}"#));
    let problems = load(&text, &[]).expect_err("no producer has its topic");
    assert_eq!(problems.len(), 5_000);
    let shown = diagnostic::render("base.scenario.json", &text, &problems, false);
    assert_eq!(shown.matches("error: ").count(), 20);
    assert!(shown.ends_with("\n\nand 4,980 more\n\n"), "{}", &shown[shown.len() - 200..]);
    // Mistakes of types are counted, too.
    let text = text.replace(r#""rate": "1/s""#, r#""rate": 1"#);
    assert_eq!(load(&text, &[]).expect_err("no rate has a unit").len(), 5_000);
}

#[test]
fn thousands_of_faults_may_follow_on_one_another() {
    let fault = |nth: u32| {
        let when = if nth == 0 { r#""at": "1s""#.into() } else { format!(r#""step": "f{}""#, nth - 1) };
        format!(
            r#"{{ "id": "f{nth}", "when": {{ {when} }}, "do": {{ "pause": {{ "node": "broker-1" }} }} }},"#
        )
    };
    let many: String = (0..20_000).map(fault).collect();
    let text = spoiled(r#""faults": ["#, &format!(r#""faults": [ {many}"#));
    assert_eq!(load(&text, &[]).map(|scenario| scenario.faults.len()), Ok(20_007));
    let text = text.replace(r#""at": "1s""#, r#""step": "f19999""#);
    assert_eq!(load(&text, &[]).expect_err("all wait for each other").len(), 1);
}

#[test]
fn the_marked_bytes_are_the_mistake() {
    for (from, to, marked) in [
        (r#""kind": "leader.elected""#, r#""kind": "é名.elected""#, "\"é名.elected\""),
        (r#""to": "broker-2""#, r#""to": "broker-9""#, "\"broker-9\""),
        (r#""lose_unsynced": true"#, r#""lose_unsyncd": true"#, "\"lose_unsyncd\""),
        (r#"{ "pause": { "node": "follower:orders-0" } }"#, r#"{ "puase": { "node": "x" } }"#, "\"puase\""),
    ] {
        // The comment puts multi-byte characters before the mistake.
        let text = format!("// «é名→»\n{}", spoiled(from, to));
        let problems = load(&text, &[]).expect_err(to);
        assert_eq!(&text[problems[0].at.clone()], marked);
    }
}

#[test]
fn a_change_is_checked_like_the_file() {
    let change = |path: &str, value: serde_json::Value| Change {
        path: path.split('.').map(str::to_string).collect(),
        value,
    };
    let loaded = load(BASE, &[change("faults.0.for", "100ms".into())]).expect("the scenario is valid");
    assert_eq!(loaded.faults[0].lasts.map(|span| span.to_string()).as_deref(), Some("100ms"));
    for (path, value) in
        [("faults.9.for", "1s"), ("faults.0.for", "soon"), ("name.x", "1s"), ("fautls", "1s")]
    {
        assert!(
            load(BASE, &[change(path, value.into())]).is_err(),
            "the change must be refused: {path}={value}"
        );
    }
}

#[test]
fn a_written_scenario_reads_back_the_same() {
    let scenario = load(BASE, &[]).expect("the scenario is valid");
    let written = serde_json::to_string_pretty(&scenario).expect("the value can be written as JSON");
    assert_eq!(load(&written, &[]).expect("the rate is valid"), scenario);
}
