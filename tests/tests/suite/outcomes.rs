//! A rule that lacks evidence is not judged, and only a rule that has held counts as passed.

use std::{fs, path::Path, process::Command};

use serde_json::{Value, json};
use trial_sim::{
    check::{self, CATALOGUE, Gap, Judge, JudgeSetup, Need, Reason},
    names::SharedNames,
};
use trial_tests::root;

/// What `trial` has said and written.
struct Reports {
    code: i32,
    /// With single spaces.
    text: String,
    json: Value,
    junit: String,
}

/// Runs a command on a small scenario with the keys of `more`, and those of `topology` in its topology.
fn trial(name: &str, words: &str, topology: Value, more: Value) -> Reports {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("outcomes").join(name);
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir).unwrap();
    let mut scenario = json!({
        "version": 1,
        "name": "it",
        "topology": { "controllers": 1, "brokers": 1, "topics": [{ "name": "orders", "replication": 1 }] },
        "workload": [{ "producer": { "name": "p", "topic": "orders", "rate": "10/s" } }],
        "phases": { "chaos": "3s", "settle": "10s" },
    });
    scenario["topology"].as_object_mut().unwrap().extend(topology.as_object().unwrap().clone());
    scenario.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    fs::write(dir.join("it.scenario.json"), scenario.to_string()).unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_trial-under-test"))
        .current_dir(&dir)
        .args(words.split(' '))
        .args(["it.scenario.json", "--no-ci", "--report=json:it.json", "--report=junit:it.xml"])
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    let read = |file: &str| fs::read_to_string(dir.join(file)).unwrap_or_else(|_| panic!("{text}"));
    Reports {
        code: output.status.code().unwrap(),
        text: text.split_whitespace().collect::<Vec<_>>().join(" "),
        json: serde_json::from_str(&read("it.json")).unwrap(),
        junit: read("it.xml"),
    }
}

impl Reports {
    fn is_skipped(&self, rule: &str) -> bool {
        let case = self.junit.split("<testcase ").find(|case| case.starts_with(&format!("name=\"{rule}\"")));
        case.unwrap_or_else(|| panic!("{rule} is missing in {}", self.junit)).contains("<skipped")
    }

    /// All reports agree that the rule is not judged for this reason.
    #[track_caller]
    fn assert_not_judged(&self, rule: &str, reason: Reason) {
        let outcomes = self.json["outcomes"].as_object().unwrap();
        assert_eq!(outcomes[rule]["not_judged"]["reason"], json!(reason), "{rule}: {}", self.text);
        assert!(self.json["not_judged"].as_array().unwrap().contains(&json!(rule)));
        assert!(self.is_skipped(rule), "{}", self.junit);
        let held = outcomes.values().filter(|outcome| **outcome == "held").count();
        let open = outcomes.values().filter(|outcome| outcome.get("not_judged").is_some()).count();
        assert!(self.text.contains(&format!(" {held} checks passed")), "{held}: {}", self.text);
        assert!(self.text.contains(&format!(", {open} not judged")), "{open}: {}", self.text);
    }
}

fn stall() -> Value {
    json!({ "faults": [{ "id": "it", "when": { "at": "2s" }, "do": { "stall_thread": { "node": "p" } }, "for": "100ms" }] })
}

#[test]
fn every_rule_holds_in_a_plain_run_and_with_credentials() {
    let secure =
        json!({ "security": { "clients": { "protocol": "SASL_SSL", "mechanism": "SCRAM-SHA-512" } } });
    for (name, topology) in [("plain", json!({})), ("secure", secure)] {
        let it = trial(name, "run", topology, json!({ "require": ["no_loss"] }));
        let outcomes = it.json["outcomes"].as_object().unwrap();
        assert!(it.code == 0 && outcomes.values().all(|outcome| *outcome == "held"), "{}", it.text);
        assert!(outcomes.len() > 150 && !it.junit.contains("<skipped"), "{}", it.junit);
    }
}

#[test]
fn a_stalled_thread_ends_only_the_monitors_of_its_process() {
    let it = trial("stall", "run", json!({}), stall());
    it.assert_not_judged("sends_get_outcomes", Reason::Lacks(Need::TimelyInputs));
    assert!(it.code == 0 && it.text.contains("checks are not judged, because `stall_thread`"), "{}", it.text);
    assert_eq!(it.json["outcomes"]["fetches_are_served"], "held");
}

#[test]
fn a_campaign_skips_a_check_that_has_held_in_no_run() {
    let it = trial("campaign", "fuzz --seeds 2", json!({}), stall());
    assert!(
        it.code == 0 && it.is_skipped("sends_get_outcomes") && !it.is_skipped("replicas_agree"),
        "{}",
        it.junit
    );
    assert_eq!(it.json["scenarios"][0]["not_held"]["sends_get_outcomes"]["runs"], 2);
}

#[test]
fn simulated_threads_leave_responses_and_delays_not_judged() {
    let it = trial("threads", "run", json!({ "request_costs": {} }), json!({}));
    it.assert_not_judged("refusals_have_a_cause", Reason::Lacks(Need::TimelyResponses));
    it.assert_not_judged("members_expire_on_time", Reason::Lacks(Need::TimelyResponses));
    it.assert_not_judged("planned_operations_are_brief", Reason::Lacks(Need::Calm));
    assert_eq!(it.code, 0, "{}", it.text);
}

#[test]
fn a_run_that_is_cut_short_judges_neither_liveness_nor_requirements() {
    let it = trial("short", "run --until 2s", json!({}), json!({ "require": ["no_loss"] }));
    for rule in ["isr_is_full", "acked_records_are_readable", "no_loss"] {
        it.assert_not_judged(rule, Reason::Lacks(Need::WholeRun));
    }
    assert_eq!((it.code, &it.json["outcomes"]["replicas_agree"]), (3, &json!("held")));
}

#[test]
fn a_run_that_ends_before_its_audit_cannot_tell_whether_records_are_lost() {
    let mut judge = Judge::new(JudgeSetup::default(), Box::new(SharedNames::default()));
    judge.finish(trial_model::time::Instant::ZERO);
    assert_eq!(judge.not_judged(&["no_loss"], &[])["no_loss"].reason, Reason::Lacks(Need::Audit));
}

/// A run on Apache Kafka needs Java, so these gaps are given to the judge directly.
#[test]
fn each_gap_of_apache_kafka_or_a_recording_leaves_its_rules_not_judged() {
    use Need::*;
    let mut judge = Judge::new(JudgeSetup::default(), Box::new(SharedNames::default()));
    judge.finish(trial_model::time::Instant::ZERO);
    for (need, rule) in [
        (Processes, "leaders_step_down"),
        (Memory, "sends_get_outcomes"),
        (Memory, "metadata_images_agree"),
        (InternalEvents, "valid_credentials_are_accepted"),
        (ShareLocks, "share_locks_end"),
        (FlushedCommits, "committed_metadata_is_durable"),
        (ClusterLines, "replicas_agree"),
        (ClusterLines, "controller_gap"),
        (ShutdownLines, "shutdown_completes"),
        (DuplicateLines, "only_retries_are_duplicates"),
        (CompactionLines, "compaction_keeps_newest"),
        (TransactionLines, "no_aborted_reads"),
        (CoordinatorLines, "share_groups_finish"),
        (GroupLines, "commits_are_fenced"),
        (ShareLines, "share_groups_finish"),
        (AccessLines, "refused_clients_recover"),
        (ThrottleLines, "isr_is_full"),
        (Frames, "no_stalls"),
    ] {
        assert!(!judge.not_judged(&[rule], &[]).get(rule).is_some_and(|it| it.reason == Reason::Lacks(need)));
        let found = judge.not_judged(&[rule, "no_panics"], &[Gap::new(need, "it is missing")]);
        let found: Vec<_> = found.iter().map(|(rule, it)| (*rule, it.reason)).collect();
        assert_eq!(found, [(rule, Reason::Lacks(need))]);
    }
}

#[test]
fn a_check_that_looks_at_the_end_needs_a_whole_run() {
    let subjects = fs::read_dir(root().join("sim/judge/src/check")).unwrap();
    let subjects: Vec<_> = subjects.map(|entry| entry.unwrap().path()).collect();
    for info in CATALOGUE {
        let mut files = subjects.iter().map(|subject| subject.join(format!("{}.rs", info.name)));
        let source = files.find_map(|file| fs::read_to_string(file).ok()).expect("each check has a file");
        let looks = ["    fn finish(&mut self, ", "    fn conclude(", "    fn doubt("]
            .iter()
            .any(|it| source.contains(it));
        assert!(!looks || check::needs(info.name).has(Need::WholeRun), "{} must declare it", info.name);
    }
}
