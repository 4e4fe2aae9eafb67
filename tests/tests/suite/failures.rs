//! The life of a failure in continuous integration, night by night: found, known, fixed, and back. A planted bug stands for
//! one of the program.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Output},
};

use serde_json::Value;

const TRIAL: &str = env!("CARGO_BIN_EXE_trial-under-test");
/// Two bugs, each with a scenario that shows it with most seeds, and the names of their causes.
const FIRST: (&str, &str) = ("truncate-to-local-hw", "truncated-committed");
const SECOND: (&str, &str) = ("lso-off-by-one", "served-open-transaction");

/// The repository of a team, with a scenario for each bug.
struct Repository(PathBuf);

impl Repository {
    fn new(name: &str) -> Repository {
        let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("failures").join(name);
        let _ = fs::remove_dir_all(&dir);
        fs::create_dir_all(&dir).expect("the test's directory can be created");
        let repository = Repository(dir);
        for (bug, _) in [FIRST, SECOND] {
            let (file, from) = (format!("scenarios/{bug}"), format!("museum/{bug}"));
            assert!(repository.trial(&["new", &file, "--from", &from]).status.success());
        }
        repository
    }

    fn trial(&self, args: &[&str]) -> Output {
        let mut command = Command::new(TRIAL);
        for name in ["RUST_LOG", "GITHUB_ACTIONS", "GITHUB_STEP_SUMMARY", "GITHUB_BASE_REF", "TRIAL_SHARD"] {
            command.env_remove(name);
        }
        command.current_dir(&self.0).args(args).output().expect("the program can be started")
    }

    /// Searches the scenarios with a program that has these bugs. Returns the exit code and the line with the result.
    fn night(&self, base: &str, bugs: &[&str], more: &[&str]) -> (i32, String) {
        let quick = ["--seeds", "4", "--shrink-time", "0s", "--no-progress", "--quiet"];
        let planted = bugs.iter().flat_map(|bug| ["--plant", bug]);
        let args: Vec<&str> = ["fuzz", "scenarios", "--base", base].into_iter().chain(quick).collect();
        let output =
            self.trial(&args.into_iter().chain(planted).chain(more.iter().copied()).collect::<Vec<_>>());
        (output.status.code().unwrap_or(-1), first_line(&output))
    }

    /// Carries out a step of `trial failures`, and returns what it says.
    fn failures(&self, args: &[&str]) -> String {
        let output = self.trial(&[&["failures"], args].concat());
        assert_eq!(output.status.code(), Some(0), "{args:?}: {}", text(&output.stderr));
        text(&output.stdout)
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn first_line(output: &Output) -> String {
    text(&output.stdout).lines().next().unwrap_or_default().into()
}

#[test]
fn a_month_of_nights() {
    let it = Repository::new("month");
    let (bug, cause) = FIRST;
    let (other, other_cause) = SECOND;

    let (exit, line) = it.night("1", &[bug], &[]);
    assert!(exit == 1 && line.starts_with("1 bucket, "), "a new bug is found: {exit} {line}");
    it.failures(&["add", "--ticket", "ticket 7"]);
    let (exit, line) = it.night("2", &[bug], &[]);
    assert!(exit == 0 && line.starts_with("no new failures (1 known, in "), "it is known: {exit} {line}");
    let listed = it.failures(&[]);
    assert!(listed.starts_with(&format!("open   {cause}")) && listed.contains("ticket 7"), "{listed}");

    let (exit, line) = it.night("3", &[bug, other], &[]);
    assert!(exit == 1 && line.starts_with("1 bucket, ") && line.contains("(1 known, in "), "{exit} {line}");
    it.failures(&["add"]);
    assert!(it.failures(&[]).contains(&format!("open   {other_cause}")));

    let (exit, line) = it.night("4", &[other], &[]);
    assert!(exit == 0 && line.starts_with("no new failures"), "the first bug is fixed: {exit} {line}");
    let checked = it.failures(&["check", "--plant", other]);
    assert!(checked.contains(&format!("{cause} no longer occurs")), "{checked}");
    assert!(checked.contains(&format!("open   {other_cause}   fails")), "{checked}");
    it.failures(&["fixed", cause]);
    let (exit, line) = it.night("5", &[other], &[]);
    assert!(exit == 0 && line.starts_with("no new failures"), "the second is still open: {exit} {line}");

    let (exit, line) = it.night("6", &[bug, other], &[]);
    assert!(
        exit == 1 && line.starts_with(&format!("BACK: {cause} ")),
        "the first one is back: {exit} {line}"
    );
    assert!(it.failures(&[]).contains(&format!("BACK   {cause}")));
    it.failures(&["reopen", cause]);
    let (exit, line) = it.night("7", &[bug, other], &[]);
    assert!(exit == 0 && line.starts_with("no new failures (2 known, in "), "both are known: {exit} {line}");
}

/// The second bug shows in every run, also in the repro of the first.
#[test]
fn an_open_failure_does_not_bring_a_fixed_one_back() {
    const ALWAYS: &str = "epoch-start-not-recorded-on-election";
    let it = Repository::new("beside");
    let (bug, cause) = FIRST;
    for (base, bug) in [("1", bug), ("2", ALWAYS)] {
        assert_eq!(it.night(base, &[bug], &[]).0, 1);
        it.failures(&["add"]);
    }
    let checked = it.failures(&["check", "--plant", ALWAYS]);
    assert!(checked.contains(&format!("{cause} no longer occurs")), "{checked}");
    assert!(checked.contains("open   epoch-start-not-recorded   fails"), "{checked}");
    it.failures(&["fixed", cause]);
    let (exit, line) = it.night("3", &[ALWAYS], &[]);
    assert!(exit == 0 && line.starts_with("no new failures (1 known, in "), "{exit} {line}");
    let (exit, line) = it.night("4", &[bug, ALWAYS], &[]);
    assert!(exit == 1 && line.starts_with(&format!("BACK: {cause}")), "{exit} {line}");
}

/// The second of three shards is killed in the middle, as when its machine runs out of memory.
#[test]
fn a_night_with_a_killed_shard_shows_what_there_is() {
    let it = Repository::new("killed");
    let shard = |nth: &str, out: &str| it.night("1", &[FIRST.0], &["--shard", nth, "--out", out]);
    assert_eq!([shard("1/3", "a").0, shard("3/3", "c").0], [1, 1]);
    let args = ["fuzz", "scenarios", "--seeds", "100000", "--plant", FIRST.0, "--no-progress", "--jobs", "1"];
    let mut killed = Command::new(TRIAL)
        .current_dir(&it.0)
        .args([&args[..], &["--shrink-time", "0s", "--shard", "2/3", "--out", "b"]].concat())
        .stdout(std::process::Stdio::null())
        .stderr(std::process::Stdio::null())
        .spawn()
        .expect("the program can be started");
    let summary = it.0.join("b/fuzz/latest/summary.json");
    let has_found = || {
        let text = fs::read_to_string(&summary).unwrap_or_default();
        let value: Value = serde_json::from_str(&text).unwrap_or_default();
        value["buckets"].as_array().is_some_and(|buckets| !buckets.is_empty())
    };
    while !has_found() {
        assert!(killed.try_wait().expect("it can be asked").is_none(), "it ended by itself");
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
    killed.kill().expect("it can be killed");
    killed.wait().expect("it has ended");

    // It was another campaign only by its length, which a test must keep short.
    let saved = fs::read_to_string(&summary).expect("a killed campaign leaves its summary");
    let mut left: Value = serde_json::from_str(&saved).expect("the summary is whole");
    assert_eq!(left["interrupted"], true);
    let whole: Value = serde_json::from_str(
        &fs::read_to_string(it.0.join("a/fuzz/latest/summary.json")).expect("the first shard has a summary"),
    )
    .expect("it is JSON");
    left["what"] = whole["what"].clone();
    fs::write(&summary, left.to_string()).expect("the test's file can be written");
    let merged = it.trial(&["merge", "a", "b", "c", "-o", "all"]);
    assert_eq!(merged.status.code(), Some(1), "{}", text_of(&merged));
    assert!(first_line(&merged).starts_with("interrupted: 1 bucket, "), "{}", text_of(&merged));
    assert!(text(&merged.stderr).contains("ended early: b/fuzz/latest, after "), "{}", text_of(&merged));

    // Nothing is left of the second shard.
    fs::remove_file(&summary).expect("the test's file can be removed");
    let merged = it.trial(&["merge", "a", "b/fuzz/latest", "c"]);
    assert_eq!(merged.status.code(), Some(1), "{}", text_of(&merged));
    let said = text(&merged.stderr);
    assert!(said.contains("left out: ") && said.contains("missing: shard 2 of 3"), "{said}");
}

fn text_of(output: &Output) -> String {
    text(&output.stdout) + &text(&output.stderr)
}

#[test]
fn steps_that_do_not_fit_are_refused_with_the_nearest_name() {
    let it = Repository::new("refused");
    let refused = |args: &[&str]| {
        let output = it.trial(&[&["failures"], args].concat());
        assert_eq!(output.status.code(), Some(2), "{args:?}: {}", text_of(&output));
        text(&output.stderr)
    };
    assert!(refused(&["add"]).contains("there is no campaign in target/trial yet"));
    assert!(refused(&["add", "scenarios/truncate-to-local-hw"]).contains("is no repro of a failure"));
    assert_eq!(it.night("1", &[FIRST.0], &[]).0, 1);
    assert!(refused(&["add", "--name", "a/b"]).contains("expected letters, digits"));
    it.failures(&["add", "--name", "lost"]);
    assert!(refused(&["fixed", "lots"]).contains("did you mean `lost`?"));
    assert!(refused(&["reopen", "lost"]).contains("lost is open already"));
    // The program still has the bug, and so does the repro.
    fs::write(it.0.join("regressions/known-buckets.txt"), "no_panics/3f7a # ticket 9\n")
        .expect("it is written");
    assert!(it.failures(&[]).contains("ticket 9"));
    it.failures(&["fixed", "no_panics/3f7a"]);
    assert!(!it.failures(&[]).contains("ticket 9"));
}

/// One program has three unknown bugs. The first shows in every run, before the others.
#[test]
fn three_bugs_make_three_buckets() {
    let it = Repository::new("three");
    let bugs = ["epoch-start-not-recorded-on-election", "lso-off-by-one", "truncate-to-local-hw"];
    // In larger clusters, some consequences of these bugs get buckets of their own.
    let planted = bugs.iter().flat_map(|bug| ["--plant", bug]).chain(["--strategy", "drill"]);
    let campaign = ["fuzz", "--seeds", "40", "--shrink-time", "0s", "--no-progress", "--format", "json"];
    let output = it.trial(&campaign.into_iter().chain(planted).collect::<Vec<_>>());
    let summary: Value = serde_json::from_slice(&output.stdout).expect("the summary is JSON");
    let buckets = summary["buckets"].as_array().expect("it lists its buckets");
    let mut kinds: Vec<&str> = buckets.iter().filter_map(|it| it["kind"].as_str()).collect();
    kinds.sort_unstable();
    assert_eq!(kinds, ["epoch-start-not-recorded", "served-open-transaction", "truncated-committed"]);
    for bucket in buckets.iter().filter(|it| !it["behind"].is_null()) {
        assert_eq!(bucket["confirmed"], true, "{bucket}");
        // The repro shows this bug, and not the one that every run shows first.
        let repro = format!("target/trial/fuzz/latest/{}", bucket["repro"].as_str().unwrap_or_default());
        let again = it.trial(&["run", &repro, "--format", "json"]);
        let again: Value = serde_json::from_slice(&again.stdout).expect("the result is JSON");
        assert_eq!(again["violations"][0]["check"], bucket["check"], "{again}");
    }
    assert!(buckets.iter().any(|it| !it["behind"].is_null()), "two bugs are seen only behind the first");
}

/// The buckets that a command prints: for each its name and its other names, sorted.
fn names_in(it: &Repository, args: &[&str]) -> Vec<Vec<String>> {
    let output = it.trial(&[args, &["--no-progress", "--format", "json"]].concat());
    let summary: Value = serde_json::from_slice(&output.stdout).expect("the summary is JSON");
    let names = |bucket: &Value| {
        let noticed = bucket["noticed"].as_array().into_iter().flatten();
        let all = noticed.chain([&bucket["kind"]]).filter_map(Value::as_str);
        let mut names: Vec<String> = all.filter(|name| !name.contains('/')).map(str::to_string).collect();
        names.sort_unstable();
        names
    };
    let mut all: Vec<Vec<String>> = summary["buckets"].as_array().into_iter().flatten().map(names).collect();
    all.sort_unstable();
    all
}

/// Every run commits metadata too early, and loses nothing by it.
#[test]
fn a_harmless_decision_is_not_blamed_for_the_panic_of_another_bug() {
    let it = Repository::new("harmless");
    let planted = ["--plant", "raft-ack-before-flush", "--plant", "log-truncation-not-allowed"];
    let names = names_in(&it, &[&["fuzz", "--seeds", "12", "--shrink-time", "0s"][..], &planted].concat());
    assert_eq!(names, [["committed-unflushed"], ["run-panicked-model-broker-replica-fetcher"]]);
}

#[test]
fn a_known_bug_does_not_hide_another_one() {
    let it = Repository::new("hides");
    let (known, new) = ("unclean-election-any-replica", "stale-broker-epoch-joins-isr");
    // Run 14 shows the known bug, and run 3 the new one.
    let seeds = trial_tests::searched(35, 250).to_string();
    let code = |bugs: &[&str]| {
        let campaign = [
            "fuzz",
            "--base",
            "2",
            "--strategy",
            "drill",
            "--seeds",
            &seeds,
            "--shrink-time",
            "0s",
            "--no-progress",
        ];
        it.trial(
            &campaign.into_iter().chain(bugs.iter().flat_map(|bug| ["--plant", bug])).collect::<Vec<_>>(),
        )
        .status
        .code()
    };
    assert_eq!(code(&[known]), Some(1));
    it.failures(&["add"]);
    assert_eq!([code(&[known]), code(&[known, new])], [Some(0), Some(1)]);
}

#[test]
fn a_broken_requirement_is_known_by_its_scenario_and_cause_and_fixed_by_a_setting() {
    let it = Repository::new("required");
    let write = |name: &str, flush: &str| {
        let text = format!(
            r#"{{ "version": 1, "name": "{name}", "require": ["no_loss"], "phases": {{ "chaos": "8s", "settle": "30s" }},
              "topology": {{ "controllers": 1, "brokers": 1, "topics": [{{ "name": "orders", "config": {{ {flush} }} }}] }},
              "workload": [{{ "producer": {{ "name": "p", "topic": "orders", "rate": "20/s" }} }}],
              "faults": [{{ "id": "power", "when": {{ "at": "5s" }}, "do": {{ "crash": {{ "node": "broker-1", "lose_unsynced": true }} }}, "for": "1s" }}] }}"#
        );
        fs::write(it.0.join(format!("{name}.scenario.json")), text).unwrap();
    };
    let fuzz = |name: &str| {
        let file = format!("{name}.scenario.json");
        it.trial(&["fuzz", &file, "--base", "1", "--seeds", "6", "--shrink-time", "0s", "--no-progress"])
            .status
            .code()
    };
    write("shop", "");
    write("audit", "");
    assert_eq!(fuzz("shop"), Some(1));
    it.failures(&["add"]);
    assert_eq!([fuzz("shop"), fuzz("audit")], [Some(0), Some(1)]);
    let name = "acknowledged-records-lost-unflushed-in-shop";
    assert_eq!(it.trial(&["failures", "fixed", name]).status.code(), Some(1));
    write("shop", r#""flush.messages": 1"#);
    it.failures(&["fixed", name]);
    write("shop", "");
    let back = it.trial(&["fuzz", "--seeds", "1", "--base", "1", "--no-progress"]);
    assert!(text(&back.stdout).contains("BACK  regression"), "{}", text(&back.stdout));
    // An earlier version has written this name.
    fs::write(it.0.join("regressions/known-buckets.txt"), "acknowledged-records-lost\n").unwrap();
    write("shop", r#""flush.messages": 1"#);
    assert_eq!(fuzz("audit"), Some(0));
}

#[test]
fn a_damaged_repro_is_an_error_here_and_a_note_elsewhere() {
    let it = Repository::new("damaged");
    let write = |folder: &str| {
        fs::create_dir_all(it.0.join(folder)).expect("the folder can be created");
        fs::write(it.0.join(folder).join("lost.repro.json"), "{}\n<<<<<<< HEAD\n")
            .expect("it can be written");
        fs::write(it.0.join(folder).join("a-note.md"), "no JSON").expect("it can be written");
    };
    write("before/regressions/open");
    let output = it.trial(&["fuzz", "scenarios", "--seeds", "1", "--new-since", "before"]);
    let said = text(&output.stderr);
    assert!(output.status.success() && said.contains("lost.repro.json: line 2"), "{said}");
    assert!(!said.contains("a-note.md"), "{said}");
    write("regressions/open");
    let output = it.trial(&["fuzz", "--no-regressions", "--seeds", "1"]);
    let said = text(&output.stderr);
    assert!(output.status.success() && said.contains("lost.repro.json: line 2"), "{said}");
    for args in [&["failures"][..], &["failures", "check"], &["failures", "fixed", "lost"]] {
        let output = it.trial(args);
        let said = text(&output.stderr);
        assert!(output.status.code() == Some(2) && said.contains("lost.repro.json:2"), "{args:?}: {said}");
    }
}
