//! `trial fuzz` finds a planted bug, keeps a scenario that shows it, and tries every run of every shard
//! exactly once.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    process::{Command, Output},
};

use serde_json::Value;

/// An empty directory for one test.
fn scratch(name: &str) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("fuzz").join(name);
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir).expect("the test's directory can be created");
    dir
}

fn trial(out: &Path, args: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
    command.args(args).arg("--out").arg(out);
    for name in ["RUST_LOG", "GITHUB_ACTIONS", "TRIAL_SHARD", "TRIAL_SHARDS", "JOB_COMPLETION_INDEX"] {
        command.env_remove(name);
    }
    command.output().expect("the program can be started")
}

fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn json(file: &Path) -> Value {
    serde_json::from_str(&fs::read_to_string(file).expect("the file can be read"))
        .expect("the value can be written as JSON")
}

/// The only campaign below `out`.
fn campaign(out: &Path) -> PathBuf {
    let entries = fs::read_dir(out.join("fuzz"))
        .expect("the campaigns' parent directory can be read")
        .flatten()
        .map(|entry| entry.path());
    let mut dirs = entries.filter(|path| !path.is_symlink());
    let dir = dirs.next().expect("the command has created one campaign");
    assert_eq!(dirs.next(), None);
    let latest = fs::canonicalize(out.join("fuzz/latest")).expect("the link `latest` leads to the campaign");
    assert_eq!(latest, fs::canonicalize(&dir).expect("the run's directory exists"));
    dir
}

#[test]
fn shards_try_every_run_once_and_nothing_breaks() {
    let mut indices = Vec::new();
    for shard in ["1/3", "2/3", "3/3"] {
        let out = scratch(&format!("shard-{}", &shard[..1]));
        let output = trial(&out, &["fuzz", "--seeds", "10", "--shard", shard, "--format", "jsonl"]);
        assert_eq!(
            output.status.code(),
            Some(0),
            "{}{}",
            stdout(&output),
            String::from_utf8_lossy(&output.stderr)
        );
        let lines = stdout(&output);
        let runs = lines
            .lines()
            .map(|line| serde_json::from_str::<Value>(line).expect("every line of the output is valid JSON"));
        let before = indices.len();
        indices.extend(runs.map(|run| run["index"].as_u64().expect("the run has an index")));
        let summary = json(&campaign(&out).join("summary.json"));
        assert_eq!(summary["runs"], indices.len() - before);
        assert_eq!(summary["buckets"].as_array().map(Vec::len), Some(0));
    }
    indices.sort_unstable();
    assert_eq!(indices, (0..10).collect::<Vec<_>>());
}

#[test]
fn a_planted_bug_is_found_kept_and_replayed() {
    let out = scratch("planted");
    let args = ["fuzz", "--seeds", "300", "--plant", "truncate-to-local-hw", "--stop-after", "1"];
    let output = trial(&out, &[&args[..], &["--shrink-time", "2s"]].concat());
    let text = stdout(&output);
    assert_eq!(output.status.code(), Some(1), "{text}{}", String::from_utf8_lossy(&output.stderr));
    assert!(
        text.contains("planted truncate-to-local-hw") && text.contains("\nFAIL  "),
        "unexpected output:\n{text}"
    );
    let dir = campaign(&out);
    let summary = json(&dir.join("summary.json"));
    let bucket = &summary["buckets"][0];
    let repro = dir.join(bucket["repro"].as_str().expect("the summary has the path of the repro"));
    let kept = json(&repro);
    assert_eq!(kept["plant"][0], "truncate-to-local-hw");
    assert_eq!(kept["origin"]["cause"], bucket["kind"]);
    let report =
        fs::read_to_string(repro.with_file_name("report.txt")).expect("the command has written report.txt");
    // A command is never cut, however long the path in it is.
    let fits = |line: &str| line.chars().count() <= 100 || line.contains(" trial ");
    assert!(report.lines().count() <= 20 && report.lines().all(fits), "{report}");
    let again = trial(&out, &["replay", repro.to_str().expect("the output is valid UTF-8")]);
    assert_eq!(again.status.code(), Some(1), "{}", stdout(&again));
    assert!(stdout(&again).contains("identical"), "unexpected output:\n{}", stdout(&again));
}

#[test]
fn a_bug_of_the_mirror_is_found_and_its_repro_is_about_the_target() {
    let out = scratch("mirror");
    let args = ["fuzz", "--seeds", "40", "--plant", "mirror-guesses-offsets", "--stop-after", "1"];
    let output = trial(&out, &[&args[..], &["--shrink-time", "0s"]].concat());
    assert_eq!(output.status.code(), Some(1), "{}", stdout(&output));
    let dir = campaign(&out);
    let summary = json(&dir.join("summary.json"));
    assert_eq!(summary["what"]["mirror"], true);
    let bucket = &summary["buckets"][0];
    assert_eq!((&bucket["kind"], &bucket["confirmed"]), (&"translation-skips-records".into(), &true.into()));
    let repro = dir.join(bucket["repro"].as_str().expect("the summary has the path of the repro"));
    assert_eq!(json(&repro)["second_cluster"]["is_source"], true);
    let again = trial(&out, &["replay", repro.to_str().expect("the output is valid UTF-8")]);
    assert!(stdout(&again).contains("identical"), "unexpected output:\n{}", stdout(&again));
}

#[test]
fn the_canary_is_found_and_a_search_that_misses_it_fails() {
    let out = scratch("canary");
    let output =
        trial(&out, &["fuzz", "--canary", "--seeds", "300", "--stop-after", "1", "--shrink-time", "0s"]);
    assert_eq!(output.status.code(), Some(0), "{}", stdout(&output));
    // A single run without faults cannot show the bug.
    let scenario = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/suite/cli/small.scenario.json");
    let output = trial(&out, &["fuzz", scenario, "--canary", "--seeds", "1", "--nemesis", "none"]);
    assert_eq!(output.status.code(), Some(1), "{}", stdout(&output));
    assert!(String::from_utf8_lossy(&output.stderr).contains("the canary was missed"));
}

#[test]
fn given_scenarios_run_in_turn_with_the_same_seeds() {
    let out = scratch("turns");
    let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/suite/cli");
    let output =
        trial(&out, &["fuzz", dir, "--seeds", "2", "--nemesis", "light", "--format", "jsonl", "--jobs", "1"]);
    let text = stdout(&output);
    let runs: Vec<Value> =
        text.lines().map(|line| serde_json::from_str(line).expect("the text is valid JSON")).collect();
    let names: BTreeSet<&str> = runs.iter().filter_map(|run| run["scenario"].as_str()).collect();
    assert_eq!(runs.len(), 2 * names.len(), "{text}");
}

#[test]
fn invalid_options_are_refused_and_write_nothing() {
    let out = scratch("refused");
    for args in [
        &["fuzz", "--shard", "5/4"][..],
        &["fuzz", "--shard", "0/1"],
        &["fuzz", "--shard", "auto"],
        &["fuzz", "--seeds", "0"],
        &["fuzz", "--time", "soon"],
        &["fuzz", "--plant", "no-such-bug"],
        // The directory of the tests has no kept scenarios.
        &["fuzz", "--strategy", "corpus"],
        &["fuzz", "--nemesis", "heavy"],
        &["fuzz", "--with", "no-such-area"],
        &["fuzz", "--with", "zookeeper,operators"],
        &["fuzz", "no/such/file.scenario.json"],
    ] {
        let output = trial(&out, args);
        assert_eq!(output.status.code(), Some(2), "{args:?}: {}", stdout(&output));
        assert!(!output.stderr.is_empty(), "{args:?}: the command must print an error");
    }
    assert!(!out.join("fuzz").exists(), "a refused campaign must not create a directory");
}
