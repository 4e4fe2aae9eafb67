//! Compares films with what their runs report.

use trial_sim::Run;

use super::*;
use crate::{
    explain::{recorded, setup_of},
    scenario,
    studio::edit::{Edit, edited},
};

fn filmed(name: &str, set: &[&str]) -> (Film, Run) {
    let file = format!("{}/../../scenarios/{name}.scenario.json", env!("CARGO_MANIFEST_DIR"));
    let text = std::fs::read_to_string(file).expect("the scenario exists");
    let edit = |it: &&str| {
        let (path, value) = it.split_once('=').expect("it is a change");
        Edit { path: path.split('.').map(String::from).collect(), value: Some(value.into()) }
    };
    let text = edited(&text, &set.iter().map(edit).collect::<Vec<_>>()).expect("the changes fit");
    let scenario = scenario::load(&text, &[]).expect("it is valid");
    let (run, record) = recorded(&scenario, scenario.seed.map_or(1, |seed| seed.0), None);
    (Film::of(&FilmedRun::whole(&run, &record, &setup_of(&scenario))), run)
}

/// The numbers of the rows of one kind.
fn of_kind(rows: &Rows, kind: char) -> Vec<&[i64]> {
    rows.0.iter().filter(|row| row.kind == kind).map(|row| &row.numbers[..]).collect()
}

fn records(rows: &Rows, kind: char) -> u64 {
    of_kind(rows, kind).iter().map(|numbers| numbers[numbers.len() - 1].unsigned_abs()).sum()
}

#[test]
fn a_record_keeps_its_number_from_the_producer_to_the_reader() {
    let (film, run) = filmed("lessons/living-cluster", &[]);
    let FilmPartition { rows, flights, .. } = &film.partitions[0];
    let acked = run.clients.producers[0].acknowledged;
    assert_eq!(['s', 'k', 'd'].map(|kind| records(rows, kind)), [acked; 3]);
    // Nothing is lost or repeated, so each record's number is its offset, in every log.
    assert!(of_kind(rows, 'a').iter().all(|it| it[3] >= 0 && it[1] == it[4]), "{rows:?}");
    for kind in ['p', 'k', 'c', 'g', 'q'] {
        assert!(of_kind(flights, kind).len() > 20, "{kind}");
    }
    let lost = of_kind(flights, 'p').into_iter().filter(|it| it[0] == rows::NONE);
    assert!(lost.count() > 0, "the crash takes requests with it");
}

#[test]
fn the_film_marks_as_many_lost_records_as_the_audit_misses() {
    let cut = r#"faults=[{"id":"c","when":{"at":"4s"},"do":{"network_partition":{"sides":[["broker-1"],["broker-2","broker-3","controller-1"]]}},"for":"4s"}]"#;
    let disk =
        r#"faults=[{"id":"d","when":{"at":"4s"},"do":{"lose_disk":{"node":"leader:orders-1"}},"for":"1s"}]"#;
    let hasty = "workload.0.producer.acks=1";
    for (name, set) in [
        ("lessons/living-cluster", &[hasty][..]),
        ("lessons/living-cluster", &[hasty, cut]),
        ("replication/leader-power-loss-with-acks-1", &[]),
        ("elections/unclean-election-loses-what-it-must", &[]),
        ("disks/power-loss-of-all-without-flush", &[]),
        ("zookeeper/leader-comes-back-with-less", &[]),
        ("outages/rack-loss", &[]),
        ("lessons/01-topics-and-partitions", &[disk]),
    ] {
        let (film, run) = filmed(name, set);
        let audit: u64 = run.lost.iter().map(|it| it.records).sum();
        let marked: u64 = film.losses().map(|it| it.records).sum();
        assert!(audit > 0 && marked == audit, "{name} {set:?}: {marked} of {audit}");
    }
    assert_eq!(filmed("lessons/living-cluster", &[]).0.losses().count(), 0);
}

#[test]
fn records_are_lost_when_the_leader_without_them_begins() {
    let (film, run) = filmed("lessons/living-cluster", &["workload.0.producer.acks=1"]);
    let (elected, _) = run.elections[0];
    let late: Vec<u64> = film.losses().map(|loss| (loss.at.0 - elected.0) / 1_000_000).collect();
    assert!(matches!(late[..], [1..100]), "{late:?}");
}

#[test]
fn a_duplicate_has_the_number_of_its_original() {
    let (film, _) = filmed("lessons/09-a-producer-retries", &["workload.0.producer.idempotent=false"]);
    let appended = of_kind(&film.partitions[0].rows, 'a');
    let is_copy = |it: &&[i64]| appended.iter().any(|other| other[4] == it[4] && other[1] < it[1]);
    assert!(appended.iter().any(is_copy) && appended.iter().all(|it| it[3] >= 0));
}

#[test]
fn every_replica_has_the_markers_and_internal_topics_are_left_out() {
    let (film, _) = filmed("lessons/17-a-transaction-commits", &[]);
    let names: Vec<&str> = film.partitions.iter().map(|it| it.name.as_str()).collect();
    assert_eq!(names, ["orders-0", "orders-1"]);
    let markers = of_kind(&film.partitions[0].rows, 'm');
    let commits = |offset| markers.iter().filter(|it| it[1] == offset).map(|it| it[3]).collect::<Vec<_>>();
    assert_eq!([commits(6), commits(12)], [[1; 3], [0; 3]]);
}

#[test]
fn a_film_of_a_large_run_is_small_and_says_what_it_lacks() {
    let set = [
        r#"topology.topics.0={"name":"orders","partitions":40,"replication":3}"#,
        r#"workload.0.producer.rate="3000/s""#,
        r#"workload.0.producer.keys={"cycle":{"count":400}}"#,
    ];
    let (film, _) = filmed("lessons/04-a-leader-dies", &set);
    assert_eq!(film.partitions.len() + film.more_partitions, 40);
    assert!(film.more_partitions > 0 && serde_json::to_string(&film).expect("it is data").len() < 3_000_000);
    let (one, _) = filmed("lessons/04-a-leader-dies", &set[1..2]);
    let (from, to) = one.window.expect("not all records fit");
    assert!(from < 4_000_000 && 4_000_000 < to, "the crash is in the film: {from} to {to}");
}
