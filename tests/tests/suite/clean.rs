//! `trial clean`, and the limit for the runs in `target/trial`.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::Command,
    time::{Duration, SystemTime},
};

use serde_json::Value;

const SMALL: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/suite/cli/small.scenario.json");
const DAY: Duration = Duration::from_secs(86_400);

/// A directory with one run, and copies of it that are one, two, ... days old.
struct Desk {
    dir: PathBuf,
    /// The run directories, the newest first.
    runs: Vec<PathBuf>,
}

impl Desk {
    fn new(name: &str, old: u32) -> Desk {
        let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("clean").join(name);
        let _ = fs::remove_dir_all(&dir);
        fs::create_dir_all(&dir).expect("can be made");
        let mut desk = Desk { dir, runs: Vec::new() };
        desk.run(&[]);
        let first = desk.runs().pop().expect("left one");
        desk.runs.push(first.clone());
        for days in 1..=old {
            let copy = first.with_file_name(format!("20250101-0000{days:02}-small-00000001"));
            fs::create_dir(&copy).expect("can be made");
            for entry in fs::read_dir(&first).expect("is there").flatten() {
                let file = copy.join(entry.file_name());
                fs::copy(entry.path(), &file).expect("can be copied");
                touch(&file, days);
            }
            touch(&copy, days);
            desk.runs.push(copy);
        }
        desk
    }

    fn trial(&self, args: &[&str], keep: Option<&str>) -> (i32, String, String) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
        command.args(args).current_dir(&self.dir).env_remove("GITHUB_ACTIONS").env_remove("TRIAL_KEEP");
        command.envs(keep.map(|keep| ("TRIAL_KEEP", keep)));
        let output = command.output().expect("can be started");
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("is text");
        (output.status.code().unwrap_or(-1), text(output.stdout), text(output.stderr))
    }

    /// Makes a short run; returns what it printed to standard error.
    fn run(&self, keep: &[&str]) -> String {
        let (code, stdout, stderr) = self.trial(&["run", SMALL, "--until", "10ms"], keep.first().copied());
        assert_eq!(code, 3, "{stdout}{stderr}");
        stderr
    }

    /// All that lies beside the runs, in order of name.
    fn runs(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.dir.join("target/trial/runs")).into_iter().flatten().flatten();
        let mut found: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
        found.sort();
        found
    }
}

fn touch(path: &Path, days: u32) {
    let file = File::open(path).expect("is there");
    file.set_modified(SystemTime::now() - DAY * days).expect("can be changed");
}

#[test]
fn clean_removes_by_number_and_by_age() {
    let desk = Desk::new("number", 5);
    let clean = |args: &[&str]| {
        let (code, stdout, stderr) = desk.trial(&[&["clean"], args].concat(), None);
        assert_eq!(code, 0, "{stdout}{stderr}");
        stdout
    };
    let text = clean(&["--dry-run", "--keep", "2"]);
    assert!(
        text.contains("would remove 4 runs (") && text.contains("5.0 days old  target/trial/runs/2025"),
        "{text}"
    );
    assert_eq!(desk.runs().len(), 6);
    assert!(clean(&["--older", "3d"]).starts_with("removed 3 runs ("));
    assert_eq!(desk.runs().len(), 3);
    assert!(clean(&["--keep", "2"]).starts_with("removed 1 run ("));
    assert!(desk.runs[0].exists() && desk.runs[1].exists());
    // The newest was `latest`, and is so again after it has gone.
    let latest = desk.dir.join("target/trial/latest");
    assert!(latest.join("result.json").is_file());
    fs::remove_dir_all(&desk.runs[0]).expect("can be removed");
    clean(&["--keep", "1"]);
    assert_eq!(
        fs::canonicalize(&latest).expect("leads there"),
        fs::canonicalize(&desk.runs[1]).expect("is there")
    );
    assert!(clean(&[]).starts_with("removed 1 run ("));
    assert!(desk.runs().is_empty() && !latest.is_symlink());
    assert_eq!(clean(&[]), "nothing to remove in target/trial\n");
}

#[test]
fn clean_leaves_what_trial_did_not_write() {
    let desk = Desk::new("foreign", 3);
    fs::write(desk.runs[1].join("notes.txt"), "do not lose this").expect("can be written");
    let kept = desk.runs[2].with_file_name("for-the-ticket");
    fs::rename(&desk.runs[2], &kept).expect("can be renamed");
    fs::create_dir(kept.with_file_name("mine")).expect("can be made");
    fs::write(kept.with_file_name("file"), "").expect("can be written");
    let (code, stdout, _) = desk.trial(&["clean", "--format", "json"], None);
    let value: Value = serde_json::from_str(&stdout).expect("is JSON");
    assert_eq!((code, value["removed"].as_array().map(Vec::len)), (0, Some(2)), "{value}");
    let left: Vec<&str> =
        value["left"].as_array().into_iter().flatten().filter_map(|it| it["why"].as_str()).collect();
    assert_eq!(
        left.iter().filter(|why| **why == "notes.txt is not one of Trial's files").count(),
        1,
        "{left:?}"
    );
    assert_eq!(left.len(), 3, "{left:?}");
    assert!(desk.runs[1].join("notes.txt").is_file() && kept.join("result.json").is_file());
    assert_eq!(desk.runs().len(), 4);
}

#[test]
fn clean_removes_campaigns_with_their_buckets() {
    let desk = Desk::new("campaigns", 0);
    let fuzz = [
        "fuzz",
        SMALL,
        "--seeds",
        "2",
        "--plant",
        "truncate-to-local-hw",
        "--shrink-time",
        "0s",
        "--no-progress",
    ];
    for _ in 0..2 {
        assert!([0, 1].contains(&desk.trial(&fuzz, None).0));
    }
    let bucket = desk.dir.join("target/trial/fuzz/1/buckets/no_panics-0a1b");
    fs::create_dir_all(&bucket).expect("can be made");
    fs::write(bucket.join("repro.json"), "{}").expect("can be written");
    let (_, stdout, _) = desk.trial(&["clean", "--keep", "1"], None);
    assert!(stdout.starts_with("removed 1 campaign ("), "{stdout}");
    let (_, stdout, _) = desk.trial(&["clean"], None);
    assert!(stdout.starts_with("removed 1 run (") && stdout.contains(") and 1 campaign ("), "{stdout}");
    assert_eq!(fs::read_dir(desk.dir.join("target/trial/fuzz")).expect("is there").count(), 0);
}

#[test]
fn a_new_run_removes_the_oldest_beyond_the_limit_and_says_so_once() {
    let desk = Desk::new("limit", 5);
    assert_eq!(desk.run(&[]), "");
    assert_eq!(desk.runs().len(), 7);
    let text = desk.run(&["4"]);
    assert!(
        text.contains("note: removed 4 old runs from target/trial.") && text.contains("TRIAL_KEEP=all"),
        "{text}"
    );
    assert_eq!(desk.runs().len(), 4);
    assert!(desk.runs[1].exists() && !desk.runs[2].exists());
    assert_eq!(desk.run(&["4"]), "", "it was said before");
    assert_eq!(desk.runs().len(), 4);
    // The run of the command itself stays, whatever the limit.
    assert_eq!(desk.run(&["1B"]), "");
    assert_eq!(desk.runs().len(), 1);
    assert!(desk.run(&["few"]).contains("TRIAL_KEEP: `few` is neither"));
    assert_eq!(desk.run(&["all"]), "");
    assert_eq!(desk.runs().len(), 3);
    // A place that `--out` names has no limit.
    for _ in 0..2 {
        desk.trial(&["run", SMALL, "--until", "10ms", "--out", "kept"], Some("1"));
    }
    assert_eq!(fs::read_dir(desk.dir.join("kept/runs")).expect("was made").count(), 2);
}
