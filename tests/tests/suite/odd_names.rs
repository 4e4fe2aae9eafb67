//! Names with line ends and control characters: they stay names in everything that the program prints.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

const SMALL: &str = include_str!("cli/small.scenario.json");
/// A name that would colour the text after it, and begin a command for GitHub Actions.
const ODD: &str = "x\n::error::y\u{1b}[31mz";

fn folder(name: &str) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("odd").join(name);
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir).expect("the test's directory can be created");
    fs::write(dir.join("small.scenario.json"), SMALL).expect("the file can be written");
    dir
}

/// What a command prints, on both streams, and whether a name has got out of its place there.
fn printed(dir: &Path, args: &[&str]) -> (String, bool) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
    // Without the guard that stands around all output there.
    command.args(args).current_dir(dir).env_remove("GITHUB_ACTIONS").env("NO_COLOR", "1");
    let output = command.output().expect("the program can be started");
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    let has_command = said.lines().any(|line| line.trim_start().starts_with("::"));
    let is_control = |c: char| c.is_control() && !matches!(c, '\n' | '\t');
    let is_wrong = has_command || said.contains(is_control) || said.contains("panicked") || said.is_empty();
    (said, is_wrong)
}

fn assert_in_place<'a>(dir: &Path, commands: impl IntoIterator<Item = &'a [&'a str]>) {
    let mut wrong = Vec::new();
    for args in commands {
        if let (said, true) = printed(dir, args) {
            wrong.push(format!("{args:?}:\n{said:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn an_argument_stays_in_its_line() {
    let dir = folder("arguments");
    printed(&dir, &["run", "small.scenario.json"]);
    let file = format!("{ODD}.scenario.json");
    let inside = format!("no-such-folder/{ODD}");
    let small = "small.scenario.json";
    let (property, name) = (format!("{ODD}=1"), format!("name={ODD}"));
    let (below_file, junit) = (format!("{small}/{ODD}"), format!("junit:{small}/{ODD}"));
    let (campaign, merged) = (format!("{ODD}/fuzz/latest"), format!("{ODD}-2"));
    let commands = [
        &["run", ODD][..],
        &["run", small, "--seed", ODD],
        &["run", small, "--plant", ODD],
        &["run", small, "--set", ODD],
        &["run", small, "--set", &property],
        &["run", small, "--set", &name],
        &["run", small, "--until", ODD],
        &["run", small, "--nemesis", ODD],
        &["run", small, "--require", ODD],
        &["run", small, "--properties", ODD],
        &["run", small, "--only", ODD],
        &["run", small, "--without-check", ODD],
        &["run", small, "--report", ODD],
        &["run", small, "--report", &junit],
        &["run", small, "--out", ODD],
        &["replay", "--out", ODD],
        &["replay", ODD],
        &["replay", "--show", ODD],
        &["trace", "show", ODD],
        &["trace", "show", "--only", ODD],
        &["trace", "export", ODD, "--as", "csv", "-o", "a.csv"],
        &["trace", "export", "--as", "csv", "-o", &inside],
        &["trace", "export", "--as", "csv", "-o", "a.csv", "--only", ODD],
        &["explain", ODD],
        &["explain", small],
        &["shrink", ODD],
        &[
            "shrink",
            "museum/truncate-to-local-hw",
            "--plant",
            "truncate-to-local-hw",
            "--runs",
            "2",
            "-o",
            ODD,
        ],
        &["shrink", "museum/truncate-to-local-hw", "--plant", "truncate-to-local-hw", "--keep", ODD],
        &["remedy", ODD],
        &["story", ODD],
        &["diff", ODD, small],
        &["diff", small, small, "--only", ODD],
        &["lesson", ODD],
        &["lessons", "--recorded", "--site", &below_file],
        &["view", ODD, "--no-open"],
        &["view", small, "--no-open", "-o", ODD],
        &["fuzz", ODD, "--seeds", "1"],
        &["fuzz", small, "--seeds", "1", "--out", ODD],
        &["fuzz", small, "--seeds", "1", "--new-since", ODD],
        &["fuzz", small, "--seeds", "1", "--corpus", ODD],
        &["fuzz", "--strategy", ODD],
        &["failures", "add", ODD],
        &["failures", "add", &below_file, "--name", ODD],
        &["failures", "fixed", ODD],
        &["failures", "reopen", ODD, "--ticket", ODD],
        &["merge", ODD],
        &["merge", &campaign, "-o", &merged],
        &["museum", "show", ODD],
        &["new", ODD],
        &["new", "mine", "--from", ODD],
        &["check", ODD],
        &["check", small, &file],
        &["check-determinism", ODD, "--seeds", "1", "--runs", "2"],
        &["list", ODD],
        &["list", "config", ODD],
        &["list", "scenarios", ODD],
        &["clean", "--out", ODD, "--dry-run"],
        &["clean", "--older", ODD],
        &["serve", ODD],
        &["serve", "--listen", ODD],
        &["serve", "--listen", "127.0.0.1:0", "--do", ODD],
        &["serve", "--listen", "127.0.0.1:0", "--metrics", ODD],
        &["node", ODD],
        &["man", ODD],
        &["completions", ODD],
        &["studio", ODD, "--no-open"],
    ];
    assert_in_place(&dir, commands);
}

/// Messages suggest the names of files that the user has not typed.
#[test]
fn a_file_beside_the_wanted_one_stays_in_its_line() {
    let dir = folder("files");
    for name in ["lost\n::error::a", "lost\n::error::b"] {
        fs::write(dir.join(format!("{name}.scenario.json")), SMALL).expect("the file can be written");
        let folder = dir.join("scenarios").join(name);
        fs::create_dir_all(&folder).expect("the folder can be created");
        fs::write(folder.join("leader\n::error::c.scenario.json"), SMALL).expect("the file can be written");
    }
    let commands = [
        &["run", "lost::error::a"][..],
        &["run", "leader::error::c"],
        &["run", "leader\n::error::c"],
        &["run", "scenarios"],
        &["run", "."],
        &["list", "scenarios"],
        &["list", "scenarios", "."],
        &["check", "."],
        &["check-determinism", "scenarios", "--seeds", "1", "--runs", "2"],
        &["fuzz", ".", "--seeds", "1"],
    ];
    assert_in_place(&dir, commands);
}

/// `about` may have several lines.
#[test]
fn the_text_about_a_scenario_stays_in_its_line() {
    let dir = folder("about");
    let about = r"A leader dies.\n::error::not from Trial \u001b[31mred";
    let text = SMALL.replace("A leader dies and comes back, in a hurry.", about);
    fs::write(dir.join("small.scenario.json"), text).expect("the file can be written");
    let commands = [
        &["list", "scenarios", "."][..],
        &["run", "small.scenario.json", "--story"],
        &["story", "small.scenario.json"],
        &["view", "small.scenario.json", "--no-open"],
    ];
    assert_in_place(&dir, commands);
    fs::remove_dir_all(dir.join("target")).expect("the runs can be removed");
    let (listed, _) = printed(&dir, &["list", "scenarios", "."]);
    assert!(listed.lines().count() == 1 && listed.contains("A leader dies."), "{listed}");
}

/// In GitHub Actions, no line of a report is taken for a command, wherever a long text is broken.
#[test]
fn only_annotations_are_commands_for_github() {
    let dir = folder("github");
    let group = "::stop-commands::a ::error::b ##[error]c ".repeat(6);
    let set = format!("workload.1.consumer.group={}", group.trim());
    let run = ["run", "committed_offsets_never_go_back", "--set", &set, "--set", "expect=pass"];
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
    command.args(run).args(["-v"]).current_dir(&dir).env("GITHUB_ACTIONS", "true");
    command.env_remove("GITHUB_STEP_SUMMARY").env_remove("GITHUB_WORKSPACE");
    let output = command.output().expect("the program can be started");
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    let is_command = |line: &&str| line.trim_start().starts_with("::") || line.contains("##[");
    let commands: Vec<&str> = said.lines().filter(is_command).collect();
    assert!(!commands.is_empty() && commands.iter().all(|line| line.starts_with("::error title=")), "{said}");
}
