//! The command line: exit codes, files, streams and colours.

use std::{
    fs,
    io::Read,
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
};

use serde_json::Value;

const SMALL: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/suite/cli/small.scenario.json");

/// An empty directory for one test.
fn scratch(name: &str) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("cli").join(name);
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir).expect("the test's directory can be created");
    dir
}

fn trial(args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
    command.args(args);
    for name in ["RUST_LOG", "NO_COLOR", "CLICOLOR_FORCE", "CLICOLOR", "GITHUB_ACTIONS"] {
        command.env_remove(name);
    }
    command
}

fn done(args: &[&str]) -> Output {
    trial(args).output().expect("the program can be started")
}

fn code(output: &Output) -> i32 {
    output.status.code().unwrap_or(-1)
}

fn stdout(output: &Output) -> String {
    String::from_utf8(output.stdout.clone()).expect("the output is valid UTF-8")
}

fn stderr(output: &Output) -> String {
    String::from_utf8(output.stderr.clone()).expect("the output is valid UTF-8")
}

fn path(path: &Path) -> &str {
    path.to_str().expect("the output is valid UTF-8")
}

/// Runs the small scenario with more arguments; returns the output and the run's directory.
fn run(out: &Path, more: &[&str]) -> (Output, PathBuf) {
    let mut args = vec!["run", SMALL, "--out", path(out)];
    args.extend(more);
    let output = done(&args);
    let mut dirs: Vec<_> = fs::read_dir(out.join("runs"))
        .expect("the run's parent directory can be read")
        .flatten()
        .map(|e| e.path())
        .collect();
    dirs.sort();
    assert!(
        dirs.iter().all(|dir| !dir
            .file_name()
            .expect("the directory has a name")
            .to_string_lossy()
            .starts_with('.')),
        "unexpected output: {dirs:?}"
    );
    (output, dirs.pop().expect("the run has created one directory"))
}

fn json(file: &Path) -> Value {
    serde_json::from_str(&fs::read_to_string(file).expect("the file can be read"))
        .expect("the value can be written as JSON")
}

#[test]
fn a_run_passes_and_leaves_its_directory() {
    let out = scratch("run");
    let (output, dir) = run(&out, &[]);
    let text = stdout(&output);
    assert_eq!(code(&output), 0, "{text}{}", stderr(&output));
    assert!(
        text.starts_with("small   seed 0x1   1 controller, 3 brokers, 2 clients\n"),
        "unexpected output:\n{text}"
    );
    assert!(text.contains("\nPASS   4 checks passed   "), "unexpected output:\n{text}");
    for name in ["scenario.json", "result.json", "report.txt", "trace.jsonl.zst"] {
        assert!(dir.join(name).is_file(), "{name}");
    }
    let result = json(&dir.join("result.json"));
    assert_eq!(result["verdict"], "pass");
    assert_eq!(result["seed"], "0x1");
    let digest = result["digest"].as_str().expect("result.json has a digest");
    assert!(text.contains(&format!("trace {}", &digest[..8])), "unexpected output:\n{text}");
    assert_eq!(json(&dir.join("scenario.json"))["seed"], "0x1");
    assert_eq!(
        fs::canonicalize(out.join("latest")).expect("the link `latest` leads to a directory"),
        fs::canonicalize(&dir).expect("the run's directory exists")
    );
}

#[test]
fn a_pipe_gets_no_colour_and_no_bar() {
    let out = scratch("pipe");
    let outputs = [
        run(&out, &["-v"]).0,
        done(&["check", SMALL, "no-such-file"]),
        done(&["list", "config"]),
        done(&["--help"]),
        done(&["run", SMALL, "--set", "faults.0.for=soon", "--out", path(&out)]),
    ];
    for output in &outputs {
        for stream in [&output.stdout, &output.stderr] {
            assert!(
                !stream.contains(&0x1b) && !stream.contains(&b'\r'),
                "unexpected output:\n{}",
                String::from_utf8_lossy(stream)
            );
        }
    }
}

#[test]
fn colours_can_be_forced_and_switched_off() {
    let bad = ["run", SMALL, "--set", "faults.0.for=soon"];
    let coloured =
        |command: &mut Command| command.output().expect("the program can be started").stderr.contains(&0x1b);
    assert!(coloured(trial(&bad).env("CLICOLOR_FORCE", "1")));
    assert!(!coloured(trial(&bad).env("NO_COLOR", "1").env("CLICOLOR_FORCE", "1")));
    assert!(coloured(trial(&bad).args(["--color", "always"]).env("NO_COLOR", "1")));
    assert!(!coloured(trial(&bad).args(["--color", "never"]).env("CLICOLOR_FORCE", "1")));
}

#[test]
fn a_replay_is_identical_to_its_recording() {
    let out = scratch("replay");
    let (_, dir) = run(&out, &["--seed", "0xabc"]);
    let output = done(&["replay", path(&dir)]);
    assert_eq!(code(&output), 0, "{}{}", stdout(&output), stderr(&output));
    assert!(
        stdout(&output).contains("identical to the recording\n") && !stdout(&output).contains("NOT"),
        "unexpected output:\n{}",
        stdout(&output)
    );
    // Without its origin, the scenario file pins the seed, but has no digest to compare with.
    let mut scenario = json(&dir.join("scenario.json"));
    scenario["origin"].take();
    fs::write(out.join("alone.json"), scenario.to_string()).expect("the file can be written");
    let output = done(&["replay", path(&out.join("alone.json"))]);
    assert!(stdout(&output).contains("no recorded trace to compare with"), "{}", stdout(&output));
}

#[test]
fn a_replay_that_differs_shows_the_first_different_event() {
    let out = scratch("parted");
    let (_, dir) = run(&out, &[]);
    // Changes the recorded scenario, so that the replay differs from the recording. Without its origin the
    // change is not noticed.
    let mut scenario = json(&dir.join("scenario.json"));
    scenario["workload"][0]["producer"]["rate"] = "60/s".into();
    scenario["origin"].take();
    fs::write(dir.join("scenario.json"), scenario.to_string()).expect("the file can be written");
    let output = done(&["replay", path(&dir)]);
    assert_eq!(code(&output), 4, "{}{}", stdout(&output), stderr(&output));
    assert!(
        stdout(&output).contains("NOT identical") && stdout(&output).contains("first difference at event #"),
        "unexpected output:\n{}",
        stdout(&output)
    );
}

#[test]
fn a_damaged_run_directory_gives_a_one_line_error() {
    let out = scratch("damaged");
    let (_, dir) = run(&out, &[]);
    let (result, trace) = (dir.join("result.json"), dir.join("trace.jsonl.zst"));
    let whole = fs::read_to_string(&result).expect("the file can be read");
    let refused = |expected: i32, says: &str| {
        let output = done(&["replay", path(&dir)]);
        assert_eq!(code(&output), expected, "{}", stderr(&output));
        let text = stderr(&output);
        assert!(
            text.starts_with("error: ") && text.contains(says) && text.lines().count() == 1,
            "unexpected output:\n{text}"
        );
        assert_eq!(stdout(&output), "");
    };
    fs::write(&result, &whole[..whole.len() / 2]).expect("the test's file can be written");
    refused(2, "is damaged");
    fs::write(&result, whole.replacen("\"format\": 1", "\"format\": 7", 1))
        .expect("the test's file can be written");
    refused(5, "has format 7, but this version of trial reads format 1");
    fs::write(&result, &whole).expect("the test's file can be written");
    let mut bytes = fs::read(&trace).expect("the file can be read");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&trace, &bytes).expect("the test's file can be written");
    refused(2, "is damaged");
    fs::remove_file(&trace).expect("the file can be removed");
    refused(2, "trace.jsonl.zst cannot be read");
    fs::remove_file(&result).expect("the file can be removed");
    refused(2, "is incomplete: result.json is missing");
    fs::remove_file(dir.join("scenario.json")).expect("the file can be removed");
    refused(2, "is not a run");
}

#[test]
fn another_version_of_the_format_has_an_exit_code_of_its_own() {
    let dir = scratch("version");
    let file = dir.join("new.repro.json");
    let text = fs::read_to_string(SMALL).expect("the file can be read");
    fs::write(&file, text.replacen("\"version\": 1", "\"version\": 2", 1))
        .expect("the test's file can be written");
    for command in ["run", "replay", "check"] {
        let output = done(&[command, path(&file), "--out", path(&dir.join("out"))]);
        assert_eq!(code(&output), 5, "{command}: {}", stderr(&output));
        assert!(stderr(&output).contains("this is format 2"), "unexpected output:\n{}", stderr(&output));
    }
    let output = done(&["replay", SMALL]);
    assert_eq!((code(&output), stderr(&output).contains("contains no seed")), (2, true));
}

#[test]
fn refused_options_leave_no_files_behind() {
    let out = scratch("refused").join("out");
    for more in [
        &["--set", "faults.0.for=soon"][..],
        &["--set", "topology.brokers=2"],
        &["--seed", "many"],
        &["--plant", "no-such-bug"],
        &["--engine", "turbo"],
        &["--until", "5"],
        &["--report", "pdf:x"],
        &["--nemesis", "no-such-file"],
        &["--set", "faults"],
    ] {
        let mut args = vec!["run", SMALL, "--out", path(&out)];
        args.extend(more);
        let output = done(&args);
        assert_eq!(code(&output), 2, "{more:?}: {}", stderr(&output));
        assert!(stderr(&output).starts_with("error: "), "unexpected output: {more:?}: {}", stderr(&output));
        assert!(!out.exists(), "{more:?}");
    }
    assert_eq!(code(&done(&["run", "no-such-file"])), 2);
    assert_eq!(code(&done(&["fly"])), 2);
}

#[test]
fn the_exit_code_says_how_it_ended() {
    let out = scratch("codes");
    let inconclusive = r#"properties=[{"check":"sometimes","event":"snapshot.load","at_least":9}]"#;
    for (set, expected, says) in [
        (
            r#"expect={"violates":"no_duplicates"}"#,
            1,
            "expected a violation of no_duplicates, but no check was violated",
        ),
        (inconclusive, 3, "snapshot.load occurred 0 of 9 times"),
    ] {
        let (output, dir) = run(&out, &["--set", set]);
        assert_eq!(code(&output), expected, "{}", stdout(&output));
        assert!(stdout(&output).contains(says), "unexpected output:\n{}", stdout(&output));
        assert!(
            fs::read_to_string(dir.join("report.txt"))
                .expect("the file exists and can be read")
                .contains(says)
        );
    }
    let output = run(&out, &["--until", "1s"]).0;
    assert_eq!(
        (code(&output), stdout(&output).contains("ended at 1s because of --until")),
        (3, true),
        "{}",
        stdout(&output)
    );
}

#[test]
fn a_seed_has_four_forms() {
    let out = scratch("seeds");
    let head = |seed: &str| {
        stdout(&run(&out, &["--seed", seed, "--until", "1ms", "--trace", "none"]).0)
            .lines()
            .next()
            .map(str::to_string)
    };
    let sixteen = head("0x10");
    assert_eq!(sixteen, head("16"));
    assert!(sixteen.is_some_and(|line| line.contains("seed 0x10 ")));
    let commit = head("4be1f07c00112233445566778899aabbccddeeff");
    assert!(commit.is_some_and(|line| line.contains("seed 0x4be1f07c00112233 ")));
    assert_ne!(head("random"), head("random"));
}

#[test]
fn json_is_json_and_the_engines_agree() {
    let out = scratch("json");
    let digest = |engine: &str, format: &str| {
        let output = run(&out, &["--engine", engine, "--format", format, "--trace", "none"]).0;
        let text = stdout(&output);
        assert_eq!(format == "jsonl", text.lines().count() == 1, "{text}");
        let value: Value = serde_json::from_str(&text).expect("the text is valid JSON");
        assert!(stderr(&output).is_empty(), "{}", stderr(&output));
        value["digest"].clone()
    };
    let direct = digest("direct", "json");
    assert_eq!(direct, digest("direct", "jsonl"));
    assert_eq!(direct, digest("tasks", "json"));
}

#[test]
fn reports_go_where_they_are_told() {
    let out = scratch("reports");
    let file = |name: &str| out.join(name);
    let reports: Vec<String> = ["junit", "github", "md", "json"]
        .iter()
        .map(|kind| format!("{kind}:{}", file(kind).display()))
        .collect();
    let mut args: Vec<&str> = reports.iter().flat_map(|report| ["--report", report]).collect();
    args.extend(["--set", r#"expect={"violates":"no_duplicates"}"#]);
    run(&out, &args);
    let text = |kind: &str| fs::read_to_string(file(kind)).expect("the command has written the report");
    assert!(
        text("junit").contains("<failure message=\"expected a violation of no_duplicates"),
        "unexpected output:\n{}",
        text("junit")
    );
    assert!(text("github").starts_with("::error file="), "unexpected output:\n{}", text("github"));
    assert!(text("md").starts_with("### ❌ small: "), "unexpected output:\n{}", text("md"));
    assert_eq!(json(&file("json"))["verdict"], "fail");
    // On GitHub, annotations are printed unless `--no-ci` is given.
    let args = ["run", SMALL, "--out", path(&out), "--set", r#"expect={"violates":"no_duplicates"}"#];
    let on_github = |more: &[&str]| {
        stdout(
            &trial(&args)
                .args(more)
                .env("GITHUB_ACTIONS", "true")
                .output()
                .expect("the program can be started"),
        )
    };
    assert!(on_github(&[]).contains("::error file="));
    assert!(!on_github(&["--no-ci"]).contains("::error file="));
}

#[test]
fn determinism_is_checked_in_every_way() {
    let output = done(&["check-determinism", SMALL, "--seeds", "2"]);
    assert_eq!(code(&output), 0, "{}{}", stdout(&output), stderr(&output));
    assert!(
        stdout(&output).contains("✓ small") && stdout(&output).contains("fresh process"),
        "unexpected output:\n{}",
        stdout(&output)
    );
}

#[test]
fn check_reports_valid_and_invalid_files() {
    let dir = scratch("check");
    assert_eq!(code(&done(&["check", path(&dir)])), 2);
    let bad = dir.join("bad.scenario.json");
    fs::write(
        &bad,
        fs::read_to_string(SMALL)
            .expect("the file exists and can be read")
            .replace("leader:orders-0", "leader:order-0"),
    )
    .expect("the test's file can be written");
    fs::copy(SMALL, dir.join("good.scenario.json")).expect("the scenario file can be copied");
    let output = done(&["check", path(&dir)]);
    assert_eq!(code(&output), 2);
    assert!(stdout(&output).starts_with("ok    small "), "unexpected output:\n{}", stdout(&output));
    assert!(
        stderr(&output).contains("help: did you mean `orders-0`?"),
        "unexpected output:\n{}",
        stderr(&output)
    );
    let output = done(&["check", path(&dir), "--format", "json"]);
    let value: Value = serde_json::from_str(&stdout(&output)).expect("the text is valid JSON");
    assert_eq!((&value[0]["ok"], &value[1]["ok"]), (&false.into(), &true.into()));
    assert_eq!(value[0]["problems"][0]["line"], 15, "{value}");
}

#[test]
fn lists_show_every_name_that_scenarios_can_use() {
    for (what, name) in [
        ("checks", "acked_records_are_readable"),
        ("events", "hw.advance"),
        ("faults", "slow_link           by from one_way? to "),
        ("selectors", "leader:orders-0"),
        ("bugs", "truncate-to-local-hw"),
        ("config", "min.insync.replicas"),
    ] {
        let output = done(&["list", what]);
        assert!(
            code(&output) == 0 && stdout(&output).contains(name),
            "unexpected output: {what}: {}",
            stdout(&output)
        );
        let rows: Value = serde_json::from_str(&stdout(&done(&["list", what, "--format", "json"])))
            .expect("the text is valid JSON");
        assert!(rows.as_array().is_some_and(|rows| rows.len() > 5), "{what}");
    }
    let output = done(&[
        "list",
        "scenarios",
        path(Path::new(SMALL).parent().expect("the scenario file has a parent directory")),
    ]);
    assert!(
        stdout(&output).contains("A leader dies and comes back, in a hurry."),
        "unexpected output:\n{}",
        stdout(&output)
    );
    for shell in ["bash", "zsh", "fish"] {
        assert!(
            stdout(&done(&["completions", shell])).contains("check-determinism"),
            "unexpected output: {shell}"
        );
    }
    assert!(stdout(&done(&["man"])).contains(".TH trial"));
    assert!(stdout(&done(&["schema"])).starts_with('{'));
}

#[test]
fn a_closed_pipe_is_not_an_error() {
    let mut child = trial(&["list", "config"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the program can be started");
    drop(child.stdout.take());
    let status = child.wait().expect("the program ends");
    let mut text = String::new();
    child
        .stderr
        .take()
        .expect("the program's stderr is a pipe")
        .read_to_string(&mut text)
        .expect("the program's stderr is valid UTF-8");
    assert_eq!((status.code(), text.as_str()), (Some(0), ""));
}

#[test]
fn the_log_has_the_simulated_time() {
    let out = scratch("log");
    let output = trial(&["run", SMALL, "--out", path(&out), "--until", "2100ms", "-q"])
        .env("RUST_LOG", "trial=debug")
        .output()
        .expect("the program can be started");
    let text = stderr(&output);
    assert!(
        text.contains("   0.000000  INFO trial::world      broker-1       node.start"),
        "unexpected output:\n{text}"
    );
    assert!(text.contains("   2.000000  INFO trial::world "), "unexpected output:\n{text}");
    assert!(text.contains(" DEBUG trial::broker "), "unexpected output:\n{text}");
}

#[cfg(unix)]
#[test]
fn an_interrupted_run_saves_its_result() {
    let out = scratch("interrupted");
    let long = r#"phases={"chaos":"10h","settle":"10s"}"#;
    let child = trial(&["run", SMALL, "--out", path(&out), "--set", long, "--trace", "none"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the program can be started");
    // Waits until the run has begun and listens for the signal.
    let runs = out.join("runs");
    while fs::read_dir(&runs).map_or(0, |entries| entries.count()) == 0 {
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
    std::thread::sleep(std::time::Duration::from_millis(500));
    let killed =
        Command::new("kill").args(["-INT", &child.id().to_string()]).status().expect("`kill` can be started");
    assert!(killed.success());
    let output = child.wait_with_output().expect("the program ends");
    assert_eq!(code(&output), 130, "{}{}", stdout(&output), stderr(&output));
    assert!(stdout(&output).contains("interrupted"), "unexpected output:\n{}", stdout(&output));
    let dirs: Vec<_> = fs::read_dir(&runs)
        .expect("the runs' directory can be read")
        .flatten()
        .map(|entry| entry.path())
        .collect();
    assert_eq!(dirs.len(), 1, "{dirs:?}");
    assert!(dirs[0].join("result.json").is_file());
}

#[test]
fn a_run_is_exported_for_other_tools() {
    let dir = scratch("export");
    let out = path(&dir).to_string();
    assert_eq!(code(&done(&["run", SMALL, "--out", &out, "--quiet"])), 0);
    for (format, sign) in
        [("csv", "seconds,node,kind"), ("mermaid", "sequenceDiagram"), ("shiviz", "broker-1 {")]
    {
        let exported = done(&["trace", "export", "--as", format, "-o", "-", "--out", &out]);
        assert_eq!(code(&exported), 0, "{}", stderr(&exported));
        assert!(
            stdout(&exported).contains(sign),
            "{format}: {}",
            stdout(&exported).lines().take(3).collect::<String>()
        );
    }
    let file = dir.join("run.pftrace");
    let exported = done(&["trace", "export", "--as", "perfetto", "-o", path(&file), "--out", &out]);
    assert!(stderr(&exported).contains("events and "), "{}", stderr(&exported));
    assert!(fs::metadata(&file).is_ok_and(|file| file.len() > 10_000));
    let only = done(&["trace", "export", "--as", "csv", "-o", "-", "--only", "broker-1", "--out", &out]);
    assert!(stdout(&only).lines().count() > 10, "{}", stderr(&only));
    // Faults and phases stay.
    let fits = |line: &str| [",broker-1,", ",world,"].iter().any(|node| line.contains(node));
    assert!(stdout(&only).lines().skip(1).all(fits), "{}", stdout(&only));
    let unknown = done(&["trace", "export", "--as", "csv", "-o", "-", "--only", "broker-9", "--out", &out]);
    assert!(
        code(&unknown) == 2 && stderr(&unknown).contains("there is no node `broker-9`"),
        "{}",
        stderr(&unknown)
    );
}
