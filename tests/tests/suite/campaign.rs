//! `trial fuzz` in continuous integration: a run that misbehaves fails alone, findings are never lost, all
//! reports are written, and shards can be merged.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
    time::{Duration, Instant},
};

use serde_json::Value;
use trial_tests::searched;

const TRIAL: &str = env!("CARGO_BIN_EXE_trial-under-test");
const HERE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/suite");
/// A campaign that soon finds a planted bug.
const PLANTED: [&str; 7] =
    ["fuzz", "--plant", "truncate-to-local-hw", "--shrink-time", "0s", "--stop-after", "1"];

/// An empty directory for one test.
fn scratch(name: &str) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("campaign").join(name);
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir).expect("the test's directory can be created");
    dir
}

fn clean(program: &str, dir: &Path) -> Command {
    let mut command = Command::new(program);
    command.current_dir(dir);
    for name in ["RUST_LOG", "GITHUB_ACTIONS", "GITHUB_STEP_SUMMARY", "GITHUB_BASE_REF", "TRIAL_SHARD"] {
        command.env_remove(name);
    }
    command
}

fn trial(dir: &Path, args: &[&str]) -> Output {
    clean(TRIAL, dir).args(args).output().expect("the program can be started")
}

fn code(output: &Output) -> i32 {
    output.status.code().unwrap_or(-1)
}

fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn both(output: &Output) -> String {
    stdout(output) + &stderr(output)
}

fn json(file: &Path) -> Value {
    serde_json::from_str(&fs::read_to_string(file).expect("the file can be read"))
        .expect("the value can be written as JSON")
}

fn latest(dir: &Path) -> PathBuf {
    fs::canonicalize(dir.join("target/trial/fuzz/latest")).expect("the link `latest` leads to the campaign")
}

fn kinds(summary: &Value) -> Vec<String> {
    let buckets = summary["buckets"].as_array().expect("`buckets` is a list");
    let mut kinds: Vec<String> = buckets
        .iter()
        .map(|bucket| bucket["kind"].as_str().expect("the output is valid UTF-8").into())
        .collect();
    kinds.sort();
    kinds
}

/// A script that stands in for the worker program, with a changed behaviour.
fn worker(dir: &Path, script: &str) -> String {
    use std::os::unix::fs::PermissionsExt;
    let file = dir.join("worker");
    fs::write(&file, format!("#!/bin/sh\n{script}\n")).expect("the test's file can be written");
    fs::set_permissions(&file, fs::Permissions::from_mode(0o755)).expect("the script can be made executable");
    file.display().to_string()
}

/// Runs the scenario `name`, which breaks a limit, and a sound one. Returns the headline of the failure.
fn broken_limit(name: &str, kind: &str, limits: &[&str]) -> String {
    let dir = scratch(kind);
    let (broken, sound) =
        (format!("{HERE}/campaign/{name}.scenario.json"), format!("{HERE}/cli/small.scenario.json"));
    let output = trial(&dir, &[&["fuzz", &broken, &sound, "--seeds", "2"], limits].concat());
    assert_eq!(code(&output), 1, "{}", both(&output));
    let summary = json(&latest(&dir).join("summary.json"));
    assert_eq!(kinds(&summary), [kind], "{}", both(&output));
    assert_eq!(summary["runs"], 4, "the campaign must continue after a failed run");
    let bucket = &summary["buckets"][0];
    assert_eq!(bucket["times"], serde_json::json!({ name: 2 }));
    assert_eq!(bucket["confirmed"], true, "{bucket}");
    let text = |field: &str| bucket[field].as_str().expect("the field is a text").to_owned();
    assert_eq!(json(&latest(&dir).join(text("repro")))["seed"], bucket["seed"]);
    assert!(text("report").contains(&text("seed")));
    let junit = fs::read_to_string(latest(&dir).join("junit.xml")).expect("the file exists and can be read");
    assert!(
        junit.contains(&format!(r#"<testcase name="{kind}" classname="small"/>"#)),
        "unexpected output:\n{junit}"
    );
    text("headline")
}

// Each limit has a campaign of its own: on a busy machine a run may need more time until it has used up its memory.
#[test]
fn a_run_that_exceeds_its_memory_fails_alone() {
    let headline =
        broken_limit("explodes", "run_memory", &["--run-memory", "256MiB", "--run-timeout", "10m"]);
    assert!(headline.contains("exceeded its memory limit: memory allocation of"), "{headline}");
}

#[test]
fn a_run_that_exceeds_its_time_fails_alone() {
    let headline = broken_limit("endless", "run_timeout", &["--run-timeout", "5s"]);
    assert_eq!(headline, "the run did not end in time");
}

#[test]
fn a_process_that_dies_is_a_failure_of_its_run() {
    let dir = scratch("dies");
    let script = "read line; echo 'thread has overflowed its stack' >&2; kill -ABRT $$";
    let output = trial(&dir, &["fuzz", "--seeds", "3", "--jobs", "1", "--worker", &worker(&dir, script)]);
    assert_eq!(code(&output), 1, "{}", both(&output));
    let summary = json(&latest(&dir).join("summary.json"));
    assert_eq!((kinds(&summary), &summary["runs"]), (vec!["run_crash".into()], &Value::from(3)));
    assert!(stdout(&output).contains("overflowed its stack"), "unexpected output:\n{}", stdout(&output));
}

#[test]
fn a_difference_between_the_engines_is_reported_with_both_digests() {
    let dir = scratch("parts");
    // The real worker, but with another digest for runs on the other engine.
    let sed = r#"sed -u '/"engine":"tasks"/s/"digest":"......../"digest":"ffffffff/'"#;
    let worker = worker(&dir, &format!("{TRIAL} \"$@\" | {sed}"));
    let output = trial(&dir, &[&PLANTED[..], &["--worker", &worker]].concat());
    assert_eq!(code(&output), 4, "{}", both(&output));
    let parts = &json(&latest(&dir).join("summary.json"))["buckets"][0]["parts"];
    let of =
        |nth: usize| (parts[nth][0].as_str().unwrap_or_default(), parts[nth][1].as_str().unwrap_or_default());
    let ((first, here), (_, fresh), (other, there)) = (of(0), of(1), of(2));
    assert_eq!((first, here, other), ("in the campaign", fresh, "as tasks"), "{parts}");
    assert!(there.starts_with("ffffffff") && there[8..] == here[8..], "unexpected output: {parts}");
    for digest in [here, there] {
        assert!(stdout(&output).contains(&format!(" {digest}\n")), "unexpected output:\n{}", stdout(&output));
    }
}

#[test]
fn findings_are_kept_when_the_campaign_is_terminated() {
    let dir = scratch("ended");
    let args = ["fuzz", "--plant", "truncate-to-local-hw", "--time", "600s"];
    let mut command = clean(TRIAL, &dir);
    let child = command
        .args(args)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the program can be started");
    let began = Instant::now();
    let found = || {
        let buckets = fs::read_dir(dir.join("target/trial/fuzz/1/buckets"));
        buckets.into_iter().flatten().flatten().any(|bucket| bucket.path().join("repro.json").is_file())
    };
    while !found() {
        assert!(began.elapsed() < Duration::from_secs(300), "the campaign must find a failure within 300 s");
        std::thread::sleep(Duration::from_millis(50));
    }
    let kill = Command::new("kill")
        .args(["-TERM", &child.id().to_string()])
        .status()
        .expect("`kill` can be started");
    assert!(kill.success());
    let output = child.wait_with_output().expect("the program ends");
    assert_eq!(code(&output), 130, "{}", both(&output));
    let summary = json(&latest(&dir).join("summary.json"));
    assert_eq!(summary["interrupted"], true);
    let bucket =
        latest(&dir).join(summary["buckets"][0]["repro"].as_str().expect("the output is valid UTF-8"));
    let replayed = trial(&dir, &["replay", bucket.to_str().expect("the output is valid UTF-8")]);
    assert_eq!(code(&replayed), 1, "{}", both(&replayed));
    assert!(bucket.with_file_name("seeds.txt").is_file() && bucket.with_file_name("report.txt").is_file());
}

#[test]
fn a_scenario_that_cannot_be_written_is_printed() {
    let dir = scratch("full");
    // The limit on file sizes makes every write to a file fail early. Pipes have no such limit.
    let args = [&PLANTED[..], &["--jobs", "1"]].concat().join(" ");
    let script = format!("trap '' XFSZ; ulimit -f 1; exec {TRIAL} {args}");
    let output = clean("/bin/sh", &dir).args(["-c", &script]).output().expect("the program can be started");
    assert_eq!(code(&output), 1, "the verdict counts: {}", both(&output));
    assert!(stderr(&output).contains("repro.json cannot be written: File too large"), "{}", stderr(&output));
    let text = stdout(&output);
    let begins = text.find("\n{\n").expect("the printed text contains the repro");
    let mut documents = serde_json::Deserializer::from_str(&text[begins..]).into_iter::<Value>();
    let repro =
        documents.next().expect("the output contains a JSON document").expect("the text is valid JSON");
    assert_eq!(repro["plant"][0], "truncate-to-local-hw");
    fs::write(dir.join("saved.json"), repro.to_string()).expect("the test's file can be written");
    let replayed = trial(&dir, &["replay", "saved.json"]);
    assert_eq!(code(&replayed), 1, "{}", both(&replayed));
    assert!(
        stdout(&replayed).contains("identical to the recording"),
        "unexpected output:\n{}",
        stdout(&replayed)
    );
    assert!(!latest(&dir).join("summary.json").exists(), "half a summary is none");
}

#[test]
fn all_reports_are_written_and_github_gets_its_own() {
    let dir = scratch("reports");
    let reports = ["--report", "junit:it.xml", "--report", "md:it.md", "--report", "json:it.json"];
    let more = ["--report", "github:it.txt", "--format", "jsonl"];
    let output = trial(&dir, &[&PLANTED[..], &reports, &more].concat());
    assert_eq!(code(&output), 1, "{}", both(&output));
    let runs: Vec<Value> =
        stdout(&output).lines().map(|line| serde_json::from_str(line).expect("a line is JSON")).collect();
    let summary = json(&dir.join("it.json"));
    assert_eq!(summary["runs"], runs.len());
    assert_eq!(summary, json(&latest(&dir).join("summary.json")));
    let kind = &kinds(&summary)[0];
    assert_eq!(runs.iter().filter(|run| run["failure"] == kind.as_str()).count() as u64, times(&summary));
    let read = |name: &str| fs::read_to_string(dir.join(name)).expect("the command has written the report");
    let check = summary["buckets"][0]["check"].as_str().expect("a failure has a check");
    let annotation = format!("::error title={check}::");
    assert!(read("it.txt").starts_with(&annotation), "unexpected output:\n{}", read("it.txt"));
    assert!(
        read("it.md").starts_with("### ❌ trial fuzz: 1 bucket, "),
        "unexpected output:\n{}",
        read("it.md")
    );
    assert!(
        read("it.xml").contains(&format!("type=\"{kind}\">FAIL  {check}")),
        "unexpected output:\n{}",
        read("it.xml")
    );
    // The same reports as annotations and a page on GitHub.
    let page = dir.join("page.md");
    fs::write(&page, "before\n").expect("the test's file can be written");
    let github = |more: &[&str]| {
        let mut command = clean(TRIAL, &dir);
        command.env("GITHUB_ACTIONS", "true").env("GITHUB_STEP_SUMMARY", &page);
        command.args(PLANTED).args(more).output().expect("the program can be started")
    };
    let silent = github(&["--no-ci"]);
    assert!(!both(&silent).contains("::error"), "unexpected output:\n{}", both(&silent));
    assert_eq!(read("page.md"), "before\n");
    let output = github(&[]);
    assert!(stdout(&output).contains(&annotation), "unexpected output:\n{}", both(&output));
    assert!(
        read("page.md").starts_with("before\n### ❌ trial fuzz: 1 bucket, "),
        "unexpected output:\n{}",
        read("page.md")
    );
}

fn times(summary: &Value) -> u64 {
    let times = summary["buckets"][0]["times"].as_object().expect("`times` has an entry for each scenario");
    times.values().filter_map(Value::as_u64).sum()
}

#[test]
fn only_new_kinds_of_failure_count() {
    let dir = scratch("new");
    assert_eq!(code(&trial(&dir, &PLANTED)), 1);
    let first = latest(&dir);
    let known = kinds(&json(&first.join("summary.json")));
    let since = |place: &str| {
        // Limits the runs, because a known failure does not end the campaign.
        let args = ["fuzz", "--plant", "truncate-to-local-hw", "--shrink-time", "0s", "--seeds", "5"];
        trial(&dir, &[&args[..], &["--new-since", place]].concat())
    };
    let is_known = |place: &str| {
        let output = since(place);
        let summary = json(&latest(&dir).join("summary.json"));
        assert_eq!(kinds(&summary), known, "{}", both(&output));
        assert_eq!(
            (code(&output), &summary["buckets"][0]["new"]),
            (0, &Value::Bool(false)),
            "{}",
            both(&output)
        );
        let xml =
            fs::read_to_string(latest(&dir).join("junit.xml")).expect("the file exists and can be read");
        assert!(xml.contains("<skipped message=\"known before: "), "unexpected output: {xml}");
    };
    is_known(first.to_str().expect("the output is valid UTF-8"));
    fs::write(dir.join("known.txt"), format!("# a comment\n{}\n", known[0]))
        .expect("the test's file can be written");
    is_known("known.txt");
    // A git revision with the scenario, and the one before it.
    let git = |args: &[&str]| {
        let mut git = clean("git", &dir);
        git.args(["-c", "user.name=t", "-c", "user.email=t@localhost", "-c", "init.defaultBranch=main"]);
        let output = git.args(args).output().expect("git can be started");
        assert!(output.status.success(), "{args:?}: {}", both(&output));
    };
    git(&["init", "-q"]);
    git(&["add", "known.txt"]);
    git(&["commit", "-q", "-m", "before"]);
    fs::create_dir_all(dir.join("regressions/open")).expect("the test's directory can be created");
    let repro = first.join(
        json(&first.join("summary.json"))["buckets"][0]["repro"].as_str().expect("the output is valid UTF-8"),
    );
    let open = dir.join("regressions/open/it.repro.json");
    fs::copy(&repro, &open).expect("the scenario file can be copied");
    git(&["add", "regressions"]);
    git(&["commit", "-q", "-m", "after"]);
    fs::remove_file(&open).expect("the test's file can be removed");
    is_known("HEAD");
    let output = since("HEAD~1");
    assert_eq!(code(&output), 1, "{}", both(&output));
    assert!(
        stdout(&output).contains("new since HEAD~1 (0 known)"),
        "unexpected output:\n{}",
        stdout(&output)
    );
    assert_eq!(json(&latest(&dir).join("summary.json"))["buckets"][0]["new"], true);
    let output = since("no-such-branch");
    assert_eq!(code(&output), 2);
    assert_eq!(
        stderr(&output),
        "error: --new-since: there is no file, directory or git revision `no-such-branch`\n"
    );
}

#[test]
fn a_fixed_failure_runs_first() {
    let dir = scratch("fixed");
    assert_eq!(code(&trial(&dir, &PLANTED)), 1);
    let first = latest(&dir);
    let summary = json(&first.join("summary.json"));
    let repro = first.join(summary["buckets"][0]["repro"].as_str().expect("the output is valid UTF-8"));
    fs::create_dir_all(dir.join("regressions")).expect("the test's directory can be created");
    // The program still has its bug.
    fs::copy(repro, dir.join("regressions/it.repro.json")).expect("the scenario file can be copied");
    let output = trial(&dir, &[&PLANTED[..5], &["--seeds", "1"]].concat());
    assert_eq!(code(&output), 1, "{}", both(&output));
    assert!(
        stdout(&output).contains("(regressions: 1 of 1 FAILED)"),
        "unexpected output:\n{}",
        stdout(&output)
    );
    let output = trial(&dir, &["fuzz", "--seeds", "1", "--no-regressions"]);
    assert_eq!(code(&output), 0, "{}", both(&output));
    fs::copy(format!("{HERE}/cli/small.scenario.json"), dir.join("regressions/it.repro.json"))
        .expect("the scenario file can be copied");
    let output = trial(&dir, &["fuzz", "--seeds", "1"]);
    assert_eq!(code(&output), 0, "{}", both(&output));
    assert!(stdout(&output).contains("(regressions: 1 passed)"), "unexpected output:\n{}", stdout(&output));
    // With `--no-regressions`, invalid regression files are ignored.
    fs::write(dir.join("regressions/broken.scenario.json"), "{").expect("the test's file can be written");
    for (more, ends) in [(&["--no-regressions"][..], 0), (&[], 2)] {
        let output = trial(&dir, &[&["fuzz", "--seeds", "1"], more].concat());
        assert_eq!(code(&output), ends, "{}", both(&output));
    }
}

#[test]
fn shards_are_merged_and_those_of_different_campaigns_are_refused() {
    let dir = scratch("merge");
    let shard = |nth: &str, out: &str, more: &[&str]| {
        let args = [&PLANTED[..5], &["--strategy", "swarm", "--shard", nth, "--out", out]].concat();
        code(&trial(&dir, &[&args[..], more].concat()))
    };
    let seeds = ["--seeds", "6"];
    let codes = [("1/3", "a"), ("2/3", "b"), ("3/3", "c")].map(|(nth, out)| shard(nth, out, &seeds));
    assert!(codes.contains(&1), "unexpected output: {codes:?}");
    // `swarm` does not learn, so the shards together try the same runs as the whole campaign.
    trial(&dir, &[&PLANTED[..5], &["--strategy", "swarm"], &seeds].concat());
    let whole = json(&latest(&dir).join("summary.json"));
    let [a, b, c] = ["a/fuzz/latest", "b/fuzz/latest", "c/fuzz/latest"];
    let reports = ["--report", "junit:it.xml", "--report", "md:it.md"];
    let output = trial(&dir, &[&["merge", c, a, b, "-o", "all"][..], &reports].concat());
    assert_eq!(code(&output), 1, "{}", both(&output));
    let merged = json(&dir.join("all/summary.json"));
    assert_eq!(kinds(&merged), kinds(&whole), "shards find what the whole finds");
    for what in ["runs", "simulated_ms", "events", "faults_hit"] {
        assert_eq!(merged[what], whole[what], "{what}");
    }
    assert_eq!((times(&merged), &merged["shards"]), (times(&whole), &serde_json::json!([1, 2, 3])));
    let bucket =
        dir.join("all").join(merged["buckets"][0]["repro"].as_str().expect("the output is valid UTF-8"));
    assert_eq!(code(&trial(&dir, &["replay", bucket.to_str().expect("the output is valid UTF-8")])), 1);
    let seeds =
        fs::read_to_string(bucket.with_file_name("seeds.txt")).expect("the file exists and can be read");
    assert_eq!(seeds.lines().count() as u64, times(&merged), "{seeds}");
    for index in seeds.lines().filter_map(|line| line.split(' ').next()) {
        let run = bucket.with_file_name(format!("run-{index}.json"));
        let output = trial(&dir, &["replay", &run.to_string_lossy()]);
        assert!(code(&output) == 1 && stdout(&output).contains("identical"), "{index}: {}", both(&output));
    }
    for name in ["it.xml", "it.md", "all/summary.md", "all/junit.xml"] {
        assert!(dir.join(name).is_file(), "{name}");
    }
    // A missing shard is named. The failures of the others still count.
    let output = trial(&dir, &["merge", a, c]);
    assert!(stdout(&output).contains("missing: shard 2 of 3\n"), "unexpected output:\n{}", both(&output));
    assert_eq!(stderr(&output), "missing: shard 2 of 3\n");
    shard("2/3", "other", &["--seeds", "6", "--base", "7"]);
    shard("2/3", "longer", &["--seeds", "7"]);
    let mut newer = merged;
    newer["format"] = 9.into();
    fs::write(dir.join("newer.json"), newer.to_string()).expect("the test's file can be written");
    for (args, expected, why) in [
        (&["merge", a, b, b][..], 2, "shard 2/3 occurs twice: in b/fuzz/latest and in b/fuzz/latest"),
        (
            &["merge", a, "other/fuzz/latest"],
            2,
            "other/fuzz/latest is from another campaign than a/fuzz/latest: its base is `7`, not `1`",
        ),
        (
            &["merge", a, "longer/fuzz/latest"],
            2,
            "longer/fuzz/latest is from another campaign than a/fuzz/latest: its limit is `7 runs`, not `6 runs`",
        ),
        (&["merge", "newer.json"], 5, "newer.json has format 9, but this version of trial reads format 2"),
        (
            &["merge", "all/buckets"],
            2,
            "all/buckets is not a campaign's directory: \
             all/buckets/summary.json cannot be read: No such file or directory (os error 2)",
        ),
    ] {
        let output = trial(&dir, args);
        assert_eq!((code(&output), stderr(&output)), (expected, format!("error: {why}\n")), "{args:?}");
    }
    // No failure was found, but a shard is missing.
    let clean = ["fuzz", "--seeds", "2", "--shard", "1/2", "--out", "clean"];
    assert_eq!(code(&trial(&dir, &clean)), 0);
    assert_eq!(code(&trial(&dir, &["merge", "clean/fuzz/latest"])), 3);
}

#[test]
fn contradictory_options_give_one_clear_error() {
    let dir = scratch("bad");
    let small = format!("{HERE}/cli/small.scenario.json");
    fs::copy(&small, dir.join("again.scenario.json")).expect("the scenario file can be copied");
    fs::write(dir.join("newer.repro.json"), r#"{ "version": 2, "name": "it" }"#)
        .expect("the test's file can be written");
    fs::write(dir.join("list.txt"), "no kind\n").expect("the test's file can be written");
    let cases: &[(&[&str], i32, &str)] = &[
        (&["--seeds", "1x"], 2, "expected a whole number of at least 1, such as 500 or 10k"),
        (&["--time", "0s"], 2, "--time must be longer than 0s"),
        (&["--cpu-time", "0s"], 2, "--cpu-time must be longer than 0s"),
        (&["--run-timeout", "0s"], 2, "--run-timeout must be longer than 0s"),
        (&["--seeds", "2", "--shard", "3/4"], 2, "shard 3/4 has nothing to do: the campaign has only 2 runs"),
        (&["--shard", "5/4"], 2, "there is no shard 5/4: shards are counted from 1"),
        (&["--canary", "--new-since", "HEAD"], 2, "--canary with --new-since: a canary must be found"),
        (&["--canary", "--profile", "pr"], 2, "--canary with --profile pr: a canary must be found"),
        (&["--profile", "weekly"], 2, "[possible values: pr, nightly]"),
        (&["--plant", "truncate-to-local-hv"], 2, "did you mean `truncate-to-local-hw`"),
        (&["--run-memory", "much"], 2, "`much` is not a size"),
        (
            &["--new-since", "list.txt"],
            2,
            "list.txt:1: `no kind` is not a kind of failure; expected a name such as truncated-committed",
        ),
        (&["newer.repro.json"], 5, "this is format 2; this trial reads format 1"),
        (
            &[&small, "again.scenario.json"],
            2,
            "have the same name `small`: reports could not tell them apart",
        ),
        (&["--worker", "no/such/program", "--seeds", "1"], 70, "no/such/program cannot be started"),
    ];
    for (args, expected, sentence) in cases {
        let output = trial(&dir, &[&["fuzz"], *args].concat());
        assert_eq!(code(&output), *expected, "{args:?}: {}", both(&output));
        assert!(stderr(&output).contains(sentence), "unexpected output: {args:?}: {}", stderr(&output));
        let errors = stderr(&output).lines().filter(|line| line.starts_with("error")).count();
        assert_eq!(errors, 1, "{args:?}: {}", stderr(&output));
    }
}

#[test]
fn a_nightly_campaign_begins_with_a_canary() {
    let dir = scratch("night");
    let args = ["fuzz", "--profile", "nightly", "--seeds", "2", "--base", "1"];
    let output = trial(&dir, &args);
    assert_eq!(code(&output), 0, "{}", both(&output));
    assert!(
        stdout(&output).contains("canary truncate-to-local-hw found after "),
        "unexpected output:\n{}",
        stdout(&output)
    );
    // A worker that plants no bugs misses the canary, so the nightly campaign fails. The search takes minutes.
    if searched(0, 1) == 0 {
        return;
    }
    let script = format!(r#"exec {TRIAL} fuzz-worker --run-timeout 60s --run-memory 2GiB"#);
    let small = format!("{HERE}/cli/small.scenario.json");
    let output = trial(&dir, &[&args[..], &[&small, "--worker", &worker(&dir, &script)]].concat());
    assert_eq!(code(&output), 1, "{}", both(&output));
    assert!(
        stderr(&output).contains("the canary was missed: the planted bug truncate-to-local-hw"),
        "unexpected output:\n{}",
        stderr(&output)
    );
}
