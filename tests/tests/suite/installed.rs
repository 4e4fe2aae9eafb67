//! The program without a checkout of Trial: scenarios by name, from files and from the program itself.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::Value;

const CRASH: &str = "leader-crash-mid-produce";

/// An empty directory, as a repository of somebody else may be.
fn scratch(name: &str) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("installed").join(name);
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir).expect("can be made");
    dir
}

/// Runs the program in `dir`; returns its exit code and what it printed.
fn trial(dir: &Path, args: &[&str]) -> (i32, String, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_trial-under-test"))
        .args(args)
        .arg("--no-progress")
        .current_dir(dir)
        .env_remove("GITHUB_ACTIONS")
        .output()
        .expect("can be started");
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("is text");
    (output.status.code().unwrap_or(-1), text(output.stdout), text(output.stderr))
}

/// Writes a scenario that passes within a second, and that has `name`.
fn write(dir: &Path, file: &str, name: &str) {
    let small = include_str!("cli/small.scenario.json").replace("\"small\"", &format!("\"{name}\""));
    fs::create_dir_all(dir.join(file).parent().expect("is below")).expect("can be made");
    fs::write(dir.join(file), small).expect("can be written");
}

/// The name of the scenario that is run for `asked`.
fn ran(dir: &Path, asked: &str) -> String {
    let (code, stdout, stderr) = trial(dir, &["run", asked, "--until", "1ms", "--trace", "none"]);
    assert_eq!(code, 3, "{asked}: {stdout}{stderr}");
    stdout.split(' ').next().unwrap_or_default().into()
}

#[test]
fn the_command_of_the_readme_runs_in_an_empty_directory() {
    let dir = scratch("readme");
    let (code, stdout, stderr) =
        trial(&dir, &["run", "scenarios/replication/leader-crash-mid-produce.scenario.json"]);
    assert_eq!(code, 0, "{stdout}{stderr}");
    let readme = fs::read_to_string(trial_tests::root().join("README.md")).expect("is there");
    let digest = readme.split("`trace ").nth(1).and_then(|rest| rest.get(..8)).expect("names a digest");
    assert!(stdout.contains(&format!("trace {digest}")), "{stdout}");
}

#[test]
fn a_name_may_have_its_folder_and_its_ending() {
    let dir = scratch("names");
    for name in
        [CRASH, "replication/leader-crash-mid-produce", "./scenarios/replication/leader-crash-mid-produce"]
    {
        assert_eq!(ran(&dir, name), CRASH);
    }
    let (code, stdout, stderr) = trial(&dir, &["check", CRASH, "groups"]);
    assert_eq!(code, 0, "{stderr}");
    assert!(stdout.starts_with("ok    leader-crash-mid-produce ") && stdout.lines().count() > 10, "{stdout}");
    let (code, stdout, stderr) = trial(&dir, &["fuzz", CRASH, "--seeds", "2"]);
    assert_eq!(code, 0, "{stdout}{stderr}");
    assert!(stdout.contains("1 scenario  2 runs"), "{stdout}");
}

#[test]
fn a_file_wins_over_a_scenario_of_the_program() {
    let dir = scratch("files");
    write(&dir, "scenarios/payments/leader-crash-mid-produce.scenario.json", "own");
    assert_eq!(ran(&dir, CRASH), "own");
    assert_eq!(ran(&dir, "payments/leader-crash-mid-produce"), "own");
    assert_eq!(ran(&dir, "replication/leader-crash-mid-produce"), CRASH);
    write(&dir, "scenarios/replication/leader-crash-mid-produce.scenario.json", "same-path");
    assert_eq!(ran(&dir, "replication/leader-crash-mid-produce"), "same-path");
    write(&dir, "leader-crash-mid-produce.scenario.json", "beside");
    assert_eq!(ran(&dir, CRASH), "beside");
    write(&dir, "leader-crash-mid-produce", "exact");
    assert_eq!(ran(&dir, CRASH), "exact");
    // The list has the own files first, and none of them twice.
    let (_, stdout, _) = trial(&dir, &["list", "scenarios", "--format", "json"]);
    let rows: Value = serde_json::from_str(&stdout).expect("is JSON");
    let files: Vec<&str> =
        rows.as_array().into_iter().flatten().filter_map(|row| row["file"].as_str()).collect();
    assert!(files[0].starts_with("scenarios/payments/") && files[1].starts_with("scenarios/replication/"));
    assert!(files.contains(&"elections/controllers-cut-in-half") || files.len() > 200, "{files:?}");
    assert!(!files.contains(&"replication/leader-crash-mid-produce"), "{files:?}");
}

#[test]
fn what_is_no_scenario_is_refused_with_the_right_word() {
    let dir = scratch("refused");
    write(&dir, "mine/order-lost.scenario.json", "order-lost");
    fs::create_dir(dir.join("empty")).expect("can be made");
    for (asked, says) in [
        ("leader-crash-mid-produc", "did you mean `leader-crash-mid-produce`?"),
        ("scenarios/replicaton/clock-jump.scenario.json", "did you mean `replication/clock-jump`?"),
        ("mine/order-lots.scenario.json", "did you mean `mine/order-lost.scenario.json`?"),
        ("mine/order-lots", "did you mean `mine/order-lost`?"),
        ("clock", "similar: "),
        ("nothing-like-it", "`trial list scenarios` prints the names"),
        ("last-replica-standing", "names several scenarios: "),
        ("mine", "mine is a directory; expected one scenario, such as mine/order-lost.scenario.json"),
        ("empty", "empty is a directory; expected a scenario file"),
        ("replication", "replication is a folder of scenarios; expected one of them, such as replication/"),
    ] {
        let (code, stdout, stderr) = trial(&dir, &["run", asked]);
        assert_eq!((code, stdout.as_str()), (2, ""), "{asked}");
        assert!(stderr.starts_with("error: ") && stderr.contains(says), "{asked}: {stderr}");
        assert_eq!(stderr.lines().count(), 1, "{stderr}");
    }
    assert!(!dir.join("target").exists());
}

#[test]
fn a_scenario_can_be_copied_with_its_comments() {
    let dir = scratch("copied");
    let (code, stdout, stderr) = trial(&dir, &["new", "mine", "--from", CRASH]);
    assert_eq!(code, 0, "{stderr}");
    assert!(stdout.starts_with("wrote mine.scenario.json\n"), "{stdout}");
    let text = fs::read_to_string(dir.join("mine.scenario.json")).expect("was written");
    assert!(text.contains("\"name\": \"mine\"") && text.contains("// A slow follower"), "{text}");
    assert_eq!(ran(&dir, "mine"), "mine");
    // In a repository with the schema, the copy names it as other new files do.
    fs::create_dir_all(dir.join("scenarios/schema")).expect("can be made");
    fs::write(dir.join("scenarios/schema/scenario-v1.json"), "{}").expect("can be written");
    assert_eq!(trial(&dir, &["new", "scenarios/other", "--from", "mine"]).0, 0);
    let text = fs::read_to_string(dir.join("scenarios/other.scenario.json")).expect("was written");
    assert!(
        text.contains("\"$schema\": \"schema/scenario-v1.json\"") && text.contains("\"name\": \"other\""),
        "{text}"
    );
    fs::write(dir.join("broken.scenario.json"), "{").expect("can be written");
    let (code, _, stderr) = trial(&dir, &["new", "third", "--from", "broken"]);
    assert!(code == 2 && stderr.contains("`trial check broken.scenario.json` shows them"), "{stderr}");
    assert_eq!(trial(&dir, &["new", "third", "--from", CRASH, "--template", "lesson"]).0, 2);
    assert!(!dir.join("third.scenario.json").exists());
}

#[test]
fn a_campaign_keeps_what_reached_something_new_for_the_next() {
    let dir = scratch("corpus");
    write(&dir, "small.scenario.json", "small");
    let files = || -> Vec<String> {
        let entries = fs::read_dir(dir.join("corpus")).expect("was made").flatten();
        let mut names: Vec<String> =
            entries.map(|it| it.file_name().to_string_lossy().into_owned()).collect();
        names.sort();
        names
    };
    let night = |base: &str| {
        let args = [
            "fuzz",
            "small",
            "--nemesis",
            "heavy",
            "--seeds",
            "8",
            "--base",
            base,
            "--corpus",
            "corpus",
            "--jobs",
            "1",
        ];
        // Whether this finds a failure is not what is tested here.
        let (code, stdout, stderr) =
            trial(&dir, &[&args[..], &["--shrink-time", "0s", "--format", "jsonl"]].concat());
        assert!([0, 1].contains(&code), "{stderr}");
        let runs = stdout.lines().map(|line| serde_json::from_str::<Value>(line).expect("is JSON"));
        runs.map(|run| run["strategy"].as_str().map(str::to_string)).collect::<Vec<_>>()
    };
    let from_corpus =
        |runs: &[Option<String>]| runs.iter().filter(|by| by.as_deref() == Some("corpus")).count();
    assert_eq!(from_corpus(&night("1")), 0);
    let first = files();
    assert!(first.len() >= 4, "{first:?}");
    assert_eq!(trial(&dir, &["check", "corpus"]).0, 0);
    // Every second run is one of the kept ones, the others are new.
    assert_eq!(from_corpus(&night("2")), 4);
    let second = files();
    assert!(second.iter().any(|name| !first.contains(name)), "{second:?}");
    // Runs of a scenario that has changed are of no use.
    let text = fs::read_to_string(dir.join("small.scenario.json")).expect("is there");
    fs::write(dir.join("small.scenario.json"), text.replace("\"rate\": \"", "\"rate\": \"1"))
        .expect("can be written");
    assert_eq!(from_corpus(&night("1")), 0);
    assert!(files().iter().all(|name| !second.contains(name)), "{second:?} and {:?}", files());
}

/// Pages refer to each other, so all of them must be there.
#[test]
fn every_command_has_a_manual_page() {
    let dir = scratch("manual");
    let (code, _, stderr) = trial(&dir, &["man", "--dir", "man1"]);
    assert_eq!(code, 0, "{stderr}");
    let read = |name: &str| fs::read_to_string(dir.join("man1").join(format!("{name}.1")));
    let (mut pages, mut seen) = (vec!["trial".to_string()], 0);
    while let Some(name) = pages.pop() {
        let page = read(&name).unwrap_or_else(|_| panic!("there is no page {name}"));
        seen += 1;
        assert!(page.contains(".SH \"EXIT STATUS\"") && page.contains("\\fB130\\fR\ninterrupted"), "{page}");
        // `trial\-run(1)`
        let named = page.split("(1)").filter_map(|before| before.rsplit(char::is_whitespace).next());
        let named = named.map(|name| name.replace('\\', "")).filter(|it| it.starts_with(&format!("{name}-")));
        pages.extend(named);
    }
    assert_eq!(seen, fs::read_dir(dir.join("man1")).expect("the pages are there").count());
    assert!(read("trial-run").is_ok_and(|page| page.contains("\\-\\-without\\-check")));
    let (_, one, _) = trial(&dir, &["man", "museum", "show"]);
    assert_eq!(Some(one), read("trial-museum-show").ok());
    let (code, _, stderr) = trial(&dir, &["man", "musem"]);
    assert!(code == 2 && stderr.contains("did you mean `museum`?"), "{stderr}");
}

#[test]
fn shells_complete_the_words_of_options_and_arguments() {
    let dir = scratch("completions");
    for shell in ["bash", "zsh", "fish"] {
        let (_, script, _) = trial(&dir, &["completions", shell]);
        for word in ["truncate-to-local-hw", "portfolio", "no_duplicates", "requirements", "leader.elected"] {
            assert!(script.contains(word), "{shell}: {word}");
        }
    }
    // Fish is told the words of arguments by hand.
    let (_, script, _) = trial(&dir, &["completions", "fish"]);
    for command in ["using_subcommand list\" -f -a \"checks", "seen_subcommand_from show\" -f -a \""] {
        assert!(script.contains(command), "{command}");
    }
}
