//! Plots show what failed, with the figures of the report.

use serde_json::{Value, json};
use trial::{Options, Run, simulate};
use trial_sim::judge::totals::timeline::{
    MarkKind,
    RecordFailure::{self, *},
};
use trial_tests::project;

/// One controller, one broker, a producer and a group.
fn small(faults: Value) -> Value {
    json!({
        "version": 1, "name": "it",
        "topology": {
            "controllers": 1, "brokers": 1, "topics": [{ "name": "orders" }],
            "broker_config": { "offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 1, "initial.broker.registration.timeout.ms": 10_000 },
        },
        "workload": [
            { "producer": { "name": "p", "topic": "orders", "rate": "20/s", "config": { "delivery.timeout.ms": 35_000 } } },
            { "consumer": { "name": "c", "topic": "orders", "group": "g" } },
        ],
        "faults": faults,
        "phases": { "chaos": "60s", "settle": "60s" },
    })
}

fn crash(id: &str, node: &str, at: &str, lasts: &str) -> Value {
    json!({ "id": id, "when": { "at": at }, "do": { "crash": { "node": node } }, "for": lasts })
}

/// The broker restarts at 12 s without a controller, and gives up at 22 s.
fn outage() -> Value {
    small(json!([crash("quorum", "controller-1", "9s", "50s"), crash("restart", "broker-1", "10s", "2s")]))
}

fn run(text: &str) -> Run {
    let scenario = trial::scenario::load(text, &[]).expect("the scenario is valid");
    simulate(&scenario, 1, Options { timeline: true, ..Options::default() })
}

fn shipped(name: &str) -> String {
    trial_library::scenario::shipped().iter().find(|it| it.name == name).expect(name).text.into()
}

/// The report, the SVG and the CSV.
fn plotted(name: &str, text: &str) -> [String; 3] {
    let project = project!(name);
    project.write("it.scenario.json", text);
    let (_, report) = project.trial("run it --trace none");
    let [svg, csv] = ["a.svg", "a.csv"].map(|file| {
        assert_eq!(project.trial(&format!("plot -o {file}")).0, 0, "{report}");
        project.read(file)
    });
    [report, svg, csv]
}

/// From, until and value of each row of a figure, in whole numbers.
fn rows(csv: &str, figure: &str) -> Vec<[u64; 3]> {
    let all = csv.lines().map(|it| it.split(',').collect::<Vec<_>>()).filter(|it| it[3] == figure);
    all.map(|it| [1, 2, 5].map(|nth| it[nth].parse::<f64>().unwrap_or(0.0) as u64)).collect()
}

#[test]
fn the_curves_of_failed_records_end_at_the_totals() {
    let mut grown = small(json!([]));
    let step = json!({ "at": "10s", "do": { "create_partitions": { "topic": "orders", "total": 4 } } });
    grown["workload"] = json!([
        { "producer": { "name": "p", "topic": "orders", "rate": "5/s", "keys": { "uniform": { "count": 20 } }, "config": { "metadata.max.age.ms": 2_000 } } },
        { "consumer": { "name": "c", "topic": "orders", "group": "g", "from": "latest", "config": { "metadata.max.age.ms": 30_000 } } },
        { "admin": { "name": "ops", "steps": [step] } },
    ]);
    for (text, kind) in [
        (outage().to_string(), Expired),
        (small(json!([crash("dies", "c", "12s", "1s")])).to_string(), Reprocessed),
        (shipped("outages/power-loss"), Lost),
        (shipped("outages/retention"), Deleted),
        (grown.to_string(), Skipped),
        (shipped("lessons/28-a-record-that-always-fails"), Archived),
    ] {
        let run = run(&text);
        assert!(run.timeline.failures.iter().any(|it| it.kind == kind), "{kind:?}: {:?}", run.clients);
        let sum = |client: &str, kind: RecordFailure| -> u64 {
            run.timeline
                .failures
                .iter()
                .filter(|it| it.client == client && it.kind == kind)
                .flat_map(|it| &it.records)
                .sum()
        };
        for it in &run.clients.producers {
            let [lost, expired, rejected, unanswered] =
                [Lost, Expired, Rejected, Unanswered].map(|kind| sum(&it.client, kind));
            assert_eq!([lost, expired + rejected, unanswered], [it.lost, it.refused, it.unanswered]);
        }
        for it in &run.clients.groups {
            let drawn =
                [Skipped, Deleted, Archived, Reprocessed, Redelivered].map(|kind| sum(&it.group, kind));
            assert_eq!(drawn, [it.skipped, it.deleted, it.given_up, it.again, it.redelivered]);
        }
    }
}

#[test]
fn a_broker_that_gives_up_is_not_blamed_on_an_earlier_crash() {
    let [report, svg, csv] = plotted("plot-outage", &outage().to_string());
    assert_eq!(rows(&csv, "fault"), [[9, 59, 0], [10, 12, 0]]);
    assert_eq!(rows(&csv, "server_exit")[0], [22, 60, 0]);
    assert_eq!(rows(&csv, "no_active_controller")[0][0], 9);
    assert!(
        rows(&csv, "partitions_offline")
            .iter()
            .filter(|it| (5..60).contains(&it[0]))
            .all(|it| it[2] == u64::from(it[0] >= 10))
    );
    assert!(
        report.contains("exited at 22.0 s (not registered") && report.contains("no controller was active"),
        "{report}"
    );
    for text in
        [">no controller<", "initial.broker.registration.timeout.ms", "failed (expired)", ">peaks<", ">20<"]
    {
        assert!(svg.contains(text), "{text}");
    }
}

#[test]
fn a_disk_fills_up_to_its_capacity() {
    let mut scenario = small(json!([]));
    scenario["topology"]["disk"] = json!({ "capacity": "1MB" });
    scenario["phases"] = json!({ "chaos": "15s", "settle": "2s" });
    scenario["workload"][0]["producer"]["size"] = json!("4kB");
    let [_, svg, csv] = plotted("plot-disk", &scenario.to_string());
    let full =
        rows(&csv, "disk_bytes").into_iter().find(|it| it[2] == 1_000_000).expect("the disk gets full");
    assert_eq!(rows(&csv, "server_exit")[0][0], full[0]);
    assert!(svg.contains("capacity: 1.0 MB") && svg.contains(": disk full."));
}

#[test]
fn kills_by_a_probe_are_no_faults() {
    let mut scenario = small(json!([crash("oom", "broker-1", "10s", "1s")]));
    scenario["topology"]["pods"] = json!({ "brokers": { "liveness_probe": { "check": "tcp", "period": "2s" }, "termination_grace_period": "1s" } });
    scenario["topology"]["log_recovery"] = json!({ "data": "20GB" });
    let [_, svg, csv] = plotted("plot-probe", &scenario.to_string());
    assert!(rows(&csv, "kubelet_kill").len() > 1 && rows(&csv, "fault").len() == 1);
    assert!(svg.contains(">kubelet kills<") && svg.contains("probe"));
}

#[test]
fn a_replaced_coordinator_shows_no_rebalance() {
    let member =
        json!({ "heartbeat.interval.ms": 200, "session.timeout.ms": 10_000, "request.timeout.ms": 1_000 });
    let sides = json!([["broker-1"], ["controller-1", "broker-2", "c", "p"]]);
    let scenario = json!({
        "version": 1, "name": "it",
        "topology": {
            "controllers": 1, "brokers": 2,
            "broker_config": { "broker.heartbeat.interval.ms": 250, "offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 2 },
            "controller_config": { "broker.session.timeout.ms": 1_000 },
            "topics": [
                { "name": "orders", "assignment": [[2]] },
                { "name": "__consumer_offsets", "assignment": [[1, 2]], "config": { "cleanup.policy": "compact" } },
            ],
        },
        "workload": [
            { "producer": { "name": "p", "topic": "orders", "rate": "1/s" } },
            { "consumer": { "name": "c", "topic": "orders", "group": "g", "config": member } },
        ],
        "faults": [{ "id": "cut", "when": { "at": "6s" }, "do": { "network_partition": { "sides": sides } }, "for": "14s" }],
        "phases": { "chaos": "20s", "settle": "20s" },
    });
    // The member moves to broker-2 in time. At 16 s broker-1 expires its session, which no longer concerns the group.
    let marks = run(&scenario.to_string()).timeline.marks;
    let rebalances: Vec<u64> =
        marks.iter().filter(|it| it.kind == MarkKind::Rebalance).map(|it| it.from).collect();
    assert!(!rebalances.is_empty() && rebalances.iter().all(|from| *from < 6_000_000_000), "{rebalances:?}");
}
