//! `--report` and `--format`: every command that lists them obeys them, and the others ignore them with a warning.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Output},
};

use serde_json::Value;
use trial_tests::junit::assert_junit;

/// A scenario that fails with a planted bug, and one that is wrong.
const FAILING: &str = "museum/truncate-to-local-hw";
const SMALL: &str = include_str!("cli/small.scenario.json");

fn folder(name: &str) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("formats").join(name);
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir).expect("the test's directory can be created");
    fs::write(dir.join("small.scenario.json"), SMALL).expect("the file can be written");
    let wrong = SMALL.replace("\"replication\": 3", "\"replication\": 4");
    fs::write(dir.join("wrong.scenario.json"), wrong).expect("the file can be written");
    dir
}

fn trial(dir: &Path, args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
    command.args(args).current_dir(dir);
    for name in ["RUST_LOG", "GITHUB_ACTIONS", "GITHUB_STEP_SUMMARY", "GITHUB_WORKSPACE", "CLICOLOR_FORCE"] {
        command.env_remove(name);
    }
    command
}

fn done(dir: &Path, args: &[&str]) -> Output {
    trial(dir, args).output().expect("the program can be started")
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).expect("it is text")
}

/// Arguments for each command that lists `--report`, with its exit code. Whether its test cases are a verdict: then they
/// agree with the exit code.
const REPORTING: [(&[&str], i32, bool); 16] = [
    (&["run", "small.scenario.json"], 0, true),
    (&["run", FAILING, "--plant", "truncate-to-local-hw"], 1, true),
    (&["run", "small.scenario.json", "--set", "faults=[]"], 3, true),
    (&["replay", "latest"], 3, true),
    (&["replay", "latest", "--show", "broker-1"], 0, true),
    (&["check", "small.scenario.json"], 0, true),
    (&["check", "small.scenario.json", "wrong.scenario.json"], 2, true),
    (&["check-determinism", "small.scenario.json", "--seeds", "1", "--runs", "2"], 0, true),
    (&["story", "small.scenario.json"], 0, true),
    (&["diff", "small.scenario.json@1", "small.scenario.json@2"], 0, true),
    (&["explain", FAILING, "--plant", "truncate-to-local-hw", "--runs", "0", "--forks", "0"], 0, false),
    (&["shrink", FAILING, "--plant", "truncate-to-local-hw", "--time", "0s", "--runs", "3"], 0, false),
    (&["remedy", "outages/power-loss", "--seeds", "0"], 0, true),
    (&["remedy", "outages/power-loss", "--time", "1ms"], 3, true),
    (&["fuzz", "small.scenario.json", "--seeds", "2"], 0, true),
    (&["merge", "target/trial/fuzz/latest"], 0, true),
];

#[test]
fn every_command_writes_the_reports_that_it_lists() {
    let dir = folder("reports");
    for (args, code, is_verdict) in REPORTING {
        let reports = ["junit:a.xml", "md:a.md", "json:a.json", "github:a.txt"];
        let reports: Vec<&str> = reports.iter().flat_map(|report| ["--report", report]).collect();
        for file in ["a.xml", "a.md", "a.json", "a.txt"] {
            let _ = fs::remove_file(dir.join(file));
        }
        let output = done(&dir, &[args, &reports].concat());
        let said = text(&output.stdout) + &text(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{args:?}: {said}");
        let [xml, md, json, github] = ["a.xml", "a.md", "a.json", "a.txt"]
            .map(|file| fs::read_to_string(dir.join(file)).unwrap_or_else(|_| panic!("{args:?}: no {file}")));
        let [cases, failures, errors, _] = assert_junit(&xml);
        assert!(cases > 0, "{args:?}: {xml}");
        assert!(!is_verdict || (failures + errors > 0) == (code != 0), "{args:?}, exit code {code}: {xml}");
        assert!(md.starts_with("### "), "{args:?}: {md}");
        serde_json::from_str::<Value>(&json).unwrap_or_else(|error| panic!("{args:?}: {error}: {json}"));
        assert!(github.lines().all(|line| line.starts_with("::")), "{args:?}: {github}");
        assert!(!is_verdict || github.is_empty() == (code == 0), "{args:?}: {github}");
    }
}

/// Arguments for each command that has a result for programs. The others have one above.
const WITH_FORMAT: [&[&str]; 18] = [
    &["list", "bugs"],
    &["list", "checks"],
    &["list", "scenarios"],
    &["museum", "list"],
    &["museum", "show", "truncate-to-local-hw"],
    &["lesson"],
    &["lesson", "1"],
    &["trace", "show"],
    &["trace", "export", "--as", "csv", "-o", "a.csv"],
    &["replay", "latest"],
    &["replay", "latest", "--show", "orders-0", "--from", "1s", "--at", "3s"],
    &["view", "small.scenario.json", "--no-open", "-o", "a.html"],
    &["clean", "--dry-run"],
    &["schema"],
    &["story", "small.scenario.json"],
    &["diff", "small.scenario.json@1", "small.scenario.json@2"],
    &["check", "small.scenario.json", "wrong.scenario.json"],
    &["explain", FAILING, "--plant", "truncate-to-local-hw", "--runs", "0", "--forks", "0"],
];

#[test]
fn json_is_one_document_and_jsonl_one_a_line() {
    let dir = folder("json");
    done(&dir, &["run", "small.scenario.json"]);
    let each = REPORTING.iter().map(|(args, ..)| *args);
    for args in WITH_FORMAT.into_iter().chain(each) {
        let printed = text(&done(&dir, &[args, &["--format", "json"]].concat()).stdout);
        serde_json::from_str::<Value>(&printed)
            .unwrap_or_else(|error| panic!("{args:?}: {error}: {printed}"));
        let lines = text(&done(&dir, &[args, &["--format", "jsonl"]].concat()).stdout);
        assert!(!lines.is_empty(), "{args:?}");
        for line in lines.lines() {
            serde_json::from_str::<Value>(line).unwrap_or_else(|error| panic!("{args:?}: {error}: {line}"));
        }
    }
    for (nth, format) in ["json", "jsonl"].into_iter().enumerate() {
        let printed = text(&done(&dir, &["new", &format!("mine-{nth}"), "--format", format]).stdout);
        assert!(serde_json::from_str::<Value>(&printed).is_ok_and(|it| it["name"] == format!("mine-{nth}")));
    }
}

#[test]
fn a_command_without_a_use_for_an_option_warns_and_does_its_work() {
    let dir = folder("ignored");
    for (args, option, says) in [
        (&["list", "bugs"][..], "--report=junit:a.xml", "`trial list` writes no report"),
        (&["list", "checks"], "--report=json:-", "`trial list` writes no report"),
        (&["schema"], "--report=md:small.scenario.json/a.md", "`trial schema` writes no report"),
        (&["man"], "--format=json", "`trial man` has one format"),
        (&["completions", "bash"], "--format=json", "`trial completions` has one format"),
    ] {
        let (plain, output) = (done(&dir, args), done(&dir, &[args, &[option]].concat()));
        assert_eq!(output.status.code(), Some(0), "{args:?}");
        assert!(!plain.stdout.is_empty() && output.stdout == plain.stdout, "{args:?}");
        let said = text(&output.stderr);
        assert!(said.starts_with("warning: ") && said.contains(says), "{args:?}: {said}");
    }
    assert!(!dir.join("a.xml").exists());
}

/// GitHub knows files by their paths from the root of the repository.
#[test]
fn annotations_and_the_summary_of_the_job_are_written_wherever_a_command_runs() {
    let dir = folder("github");
    let sub = dir.join("sub");
    fs::create_dir_all(sub.join("regressions")).expect("a folder for the test");
    let set = r#""expect": { "violates": "no_duplicates" }, "properties""#;
    let failing = SMALL.replace("\"properties\"", set);
    for file in ["a.scenario.json", "regressions/old.repro.json"] {
        fs::write(sub.join(file), &failing).expect("the file can be written");
    }
    fs::copy(dir.join("wrong.scenario.json"), sub.join("wrong.scenario.json")).expect("it can be copied");
    let summary = dir.join("summary.md");
    let told = |args: &[&str]| {
        let mut command = trial(&sub, args);
        command.env("GITHUB_ACTIONS", "true").env("GITHUB_WORKSPACE", &dir);
        let output = command.env("GITHUB_STEP_SUMMARY", &summary).output().expect("it can be started");
        let said = text(&output.stdout) + &text(&output.stderr);
        let commands = said.lines().filter(|line| line.starts_with("::")).map(str::to_string);
        (commands.collect::<Vec<_>>(), fs::read_to_string(&summary).unwrap_or_default())
    };
    let (commands, page) = told(&["run", "a.scenario.json"]);
    assert!(
        commands.len() == 1 && commands[0].starts_with("::error file=sub/a.scenario.json,"),
        "{commands:?}"
    );
    assert!(page.starts_with("### ❌ small: "), "{page}");
    let (commands, later) = told(&["fuzz", "a.scenario.json", "--seeds", "1"]);
    let old = "::error file=sub/regressions/old.repro.json,";
    assert!(commands.iter().any(|line| line.starts_with(old)), "{commands:?}");
    assert!(later.starts_with(&page) && later.len() > page.len(), "earlier steps have written to the page");
    let (commands, _) = told(&["check", "wrong.scenario.json"]);
    assert!(commands[0].starts_with("::error file=sub/wrong.scenario.json,line=8,"), "{commands:?}");
    // The repository has no file of a scenario that is part of the program.
    let (commands, _) = told(&["run", FAILING, "--plant", "truncate-to-local-hw"]);
    assert!(
        !commands.is_empty() && commands.iter().all(|line| line.starts_with("::error title=")),
        "{commands:?}"
    );
    assert!(told(&["run", "a.scenario.json", "--no-ci"]).0.is_empty());
}

/// `--report junit:- > it.xml` is a file that programs can read.
#[test]
fn a_report_has_standard_output_for_itself() {
    let dir = folder("alone");
    for (kind, args) in [
        ("junit", &["run", "small.scenario.json", "-v"][..]),
        ("junit", &["run", "small.scenario.json", "-q"]),
        ("json", &["fuzz", "small.scenario.json", "--seeds", "1"]),
        ("json", &["check", "small.scenario.json", "--format", "json"]),
    ] {
        let output = done(&dir, &[args, &["--report", &format!("{kind}:-")]].concat());
        let (report, others) = (text(&output.stdout), text(&output.stderr));
        assert!(!others.is_empty(), "{args:?}");
        match kind {
            "junit" => drop(assert_junit(&report)),
            _ => assert!(serde_json::from_str::<Value>(&report).is_ok(), "{args:?}: {report}"),
        }
    }
}
