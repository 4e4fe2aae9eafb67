//! Quotas: which quota throttles which client, how much gets through, and what survives a restart.

use serde_json::{Value, json};
use trial::{Options, Run, simulate};
use trial_library::scenario;

/// Runs 20 s of one broker and the topic `orders`, with windows of three seconds in all, and in Kafka's frames. `more` goes
/// into the topology.
fn run(more: Value, workload: Value, faults: Value) -> Run {
    let mut text = json!({
        "version": 1, "name": "quotas", "wire": true, "workload": workload, "faults": faults,
        "topology": { "controllers": 1, "brokers": 1, "topics": [{ "name": "orders", "partitions": 2 }],
                      "broker_config": { "quota.window.num": 3 } },
        "phases": { "chaos": "20s", "settle": "10s" }
    });
    for (key, value) in more.as_object().into_iter().flatten() {
        text["topology"][key] = value.clone();
    }
    let scenario = scenario::load(&text.to_string(), &[]).unwrap_or_else(|problems| panic!("{problems:#?}"));
    let run = simulate(&scenario, 1, Options::default());
    assert!(run.kept(), "{:#?}", run.violations);
    run
}

/// The throttled clients with their quotas, in the order of their names.
fn throttled(run: &Run) -> Vec<String> {
    let all =
        run.clients.throttles.iter().map(|it| format!("{}: {} of {}", it.client, it.quota, it.shared_by));
    let mut all: Vec<String> = all.collect();
    all.sort();
    all
}

fn seconds(run: &Run) -> u64 {
    run.ended.0 / 1_000_000_000
}

/// A producer of 10,000 bytes a second.
fn producer(name: &str) -> Value {
    json!({ "producer": { "name": name, "topic": "orders", "rate": "10/s", "size": "1000B", "config": { "batch.size": 1_200 } } })
}

fn with(mut actor: Value, key: &str, value: Value) -> Value {
    actor["producer"][key] = value;
    actor
}

#[test]
fn a_noisy_producer_is_held_to_its_quota_and_the_other_is_not_touched() {
    let run = simulate(&trial_tests::scenario("quotas/noisy-producer"), 1, Options::default());
    assert_eq!(throttled(&run), ["importer: producer_byte_rate=20000 of client-id importer"]);
    let longest = |nth: usize| run.clients.producers[nth].waits.map_or(0, |it| it.longest / 1_000_000);
    assert!(longest(0) > 5_000 && longest(1) < 100, "{:#?}", run.clients.producers);
}

/// 200 requests of 1,160 bytes need 58 s at 4,000 bytes a second. The run goes on for them.
#[test]
fn a_producer_gets_its_rate_whether_it_is_told_to_wait_or_not() {
    for acks in ["all", "0"] {
        let quotas = json!({ "quotas": [{ "client_id": "p", "producer_byte_rate": 4_000 }] });
        let run = run(quotas, json!([with(producer("p"), "acks", acks.into())]), json!([]));
        assert!((50..75).contains(&seconds(&run)), "acks={acks}: {} s", seconds(&run));
        assert!(run.lost.is_empty() && run.clients.producers[0].refused == 0, "{:#?}", run.clients);
    }
}

#[test]
fn the_clients_of_a_user_share_its_quota_unless_they_have_their_own() {
    let quotas = json!({ "quotas": [
        { "user": "ann", "producer_byte_rate": 16_000 },
        { "user": "ann", "client_id": "vip", "producer_byte_rate": 17_000 },
        { "user": "<default>", "producer_byte_rate": 18_000 }] });
    let of = |name, user: &str| with(producer(name), "user", user.into());
    let vip = with(of("c", "ann"), "config", json!({ "client.id": "vip" }));
    let run =
        run(quotas, json!([of("a", "ann"), of("b", "ann"), vip, of("d", "bob"), producer("e")]), json!([]));
    assert_eq!(throttled(&run), ["a", "b"].map(|it| format!("{it}: producer_byte_rate=16000 of user ann")));
}

/// 214,000 bytes of batches need at least 43 s at 5,000 bytes a second.
#[test]
fn a_throttled_group_still_gets_every_record() {
    let reader = json!({ "consumer": { "name": "slow", "group": "g", "topic": "orders" } });
    let other = json!({ "consumer": { "name": "fast", "topic": "orders" } });
    let more = json!({
        "quotas": [{ "client_id": "slow", "consumer_byte_rate": 5_000 }],
        "broker_config": { "quota.window.num": 3, "offsets.topic.replication.factor": 1 } });
    let run = run(more, json!([producer("p"), reader, other]), json!([]));
    assert_eq!(throttled(&run), ["slow: consumer_byte_rate=5000 of client-id slow"]);
    let sent = run.clients.producers[0].acknowledged;
    assert!(
        sent > 190 && run.clients.groups.iter().all(|it| it.lag == 0 && it.processed == sent),
        "{:#?}",
        run.clients.groups
    );
    assert!((40..100).contains(&seconds(&run)), "{} s", seconds(&run));
}

/// Kafka does not promise that a client ever catches up, so the checks let it pass. The totals say what is left.
#[test]
fn a_group_that_cannot_catch_up_passes_with_its_lag() {
    let reader = json!({ "consumer": { "name": "slow", "group": "g", "topic": "orders" } });
    let more = json!({
        "quotas": [{ "client_id": "slow", "consumer_byte_rate": 200 }],
        "broker_config": { "offsets.topic.replication.factor": 1 } });
    let run = run(more, json!([producer("p"), reader]), json!([]));
    assert!(
        run.clients.groups[0].processed > 10 && run.clients.groups[0].lag > 10,
        "{:#?}",
        run.clients.groups
    );
}

#[test]
fn the_time_of_threads_is_limited_and_no_wait_is_longer_than_a_window() {
    let more = json!({
        "request_costs": { "handlers": { "PRODUCE": { "each": "20ms" } } },
        "quotas": [{ "client_id": "p", "request_percentage": 10 }, { "client_id": "q", "request_percentage": 30 }] });
    let run = run(more, json!([producer("p"), producer("q")]), json!([]));
    assert_eq!(throttled(&run), ["p: request_percentage=10 of client-id p"]);
    assert!(run.clients.throttles[0].longest <= 1_000_000_000);
}

/// Its empty fetches alone are above its quota, for ever.
#[test]
fn a_run_does_not_wait_for_a_throttled_client_without_work() {
    let more = json!({
        "request_costs": { "others": { "each": "1ms" } },
        "quotas": [{ "client_id": "idle", "request_percentage": 0.5 }] });
    let idle =
        json!({ "consumer": { "name": "idle", "topic": "orders", "config": { "fetch.max.wait.ms": 10 } } });
    let run = run(more, json!([idle]), json!([]));
    assert_eq!(throttled(&run), ["idle: request_percentage=0.5 of client-id idle"]);
    assert!(run.settled.is_some() && seconds(&run) < 30, "{} s", seconds(&run));
}

/// The bucket holds 11 partitions. The first topic leaves a debt of 4, which is paid back in 4 s.
#[test]
fn an_operator_waits_until_his_partitions_are_paid_for() {
    let create = |at, name| json!({ "at": at, "do": { "create_topic": { "name": name, "partitions": 15 } } });
    let operator =
        json!([{ "admin": { "name": "ops", "steps": [create("5s", "first"), create("6s", "second")] } }]);
    let run = run(
        json!({ "quotas": [{ "user": "ANONYMOUS", "controller_mutation_rate": 1 }] }),
        operator,
        json!([]),
    );
    assert_eq!(throttled(&run), ["ops: controller_mutation_rate=1 of user ANONYMOUS"]);
    assert!(
        (2_900..3_100).contains(&(run.clients.throttles[0].longest / 1_000_000)),
        "{:?}",
        run.clients.throttles
    );
    assert_eq!(run.events.get("topic.create"), Some(&3));
}

/// The producer begins after both servers have lost their power, and have read the metadata from a snapshot.
#[test]
fn what_an_operator_has_changed_survives_a_restart() {
    let alter = |quota: Value| json!({ "at": "4s", "do": { "alter_quota": quota } });
    let steps = [
        alter(json!({ "client_id": "freed", "producer_byte_rate": null })),
        alter(json!({ "client_id": "held", "producer_byte_rate": 5_000 })),
    ];
    let late = |name| with(producer(name), "from", "12s".into());
    let workload = json!([late("freed"), late("held"), { "admin": { "name": "ops", "steps": steps } }]);
    let snapshots = json!({ "metadata.log.max.record.bytes.between.snapshots": 1, "quota.window.num": 3 });
    let more = json!({
        "quotas": [{ "client_id": "freed", "producer_byte_rate": 5_000 }], "broker_config": snapshots,
        "controller_config": { "metadata.log.max.record.bytes.between.snapshots": 1, "broker.session.timeout.ms": 3_000 } });
    let crash = json!({ "crash": { "node": "all:servers", "lose_unsynced": true } });
    let run =
        run(more, workload, json!([{ "id": "power", "when": { "at": "6s" }, "do": crash, "for": "1s" }]));
    assert!(run.events.contains_key("snapshot.load"));
    assert_eq!(throttled(&run), ["held: producer_byte_rate=5000 of client-id held"]);
}
