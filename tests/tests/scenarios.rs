//! Runs every scenario file on both engines, checks the verdict, and compares the golden trace.
//!
//! The golden trace of a scenario is under `snapshots/`, with the same path. `snapshots/digests.txt` has the digest of
//! each run, which covers more than the golden trace shows. An unexpected difference is a bug, or shows that a change had
//! more effects than intended.
//!
//! With `INSTA_UPDATE=always` the test writes the new traces and digests. `git diff snapshots` shows what changed.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Mutex,
};

use libtest_mimic::{Arguments, Failed, Trial};
use trial::{Engine, Scheduling};
use trial_tests::{accepts_new_texts, load, root, run_with_golden, scenario_files, seed_of, verdict};

/// The digests of the runs of this test, by scenario.
static DIGESTS: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

fn digests_path() -> PathBuf {
    root().join("snapshots/digests.txt")
}

/// The digests of `snapshots/digests.txt`, by scenario.
fn known_digests() -> BTreeMap<String, String> {
    let text = std::fs::read_to_string(digests_path()).expect("snapshots/digests.txt can be read");
    let pair = |line: &str| line.split_once(' ').map(|(digest, name)| (name.to_owned(), digest.to_owned()));
    text.lines()
        .map(|line| pair(line).expect("a line of snapshots/digests.txt has a digest and a scenario"))
        .collect()
}

/// Writes the new list. Scenarios that did not run keep their lines, and deleted ones lose theirs.
fn write_digests(all: &[String]) {
    let mut digests = known_digests();
    digests.extend(DIGESTS.lock().expect("no test panicked while it wrote").clone());
    digests.retain(|name, _| all.contains(name));
    let text: String = digests.iter().map(|(name, digest)| format!("{digest} {name}\n")).collect();
    std::fs::write(digests_path(), text).expect("snapshots/digests.txt can be written");
}

fn main() {
    let args = Arguments::from_args();
    let files = [
        "replication",
        "elections",
        "producers",
        "consumers",
        "groups",
        "disks",
        "quotas",
        "transactions",
        "regions",
        "operators",
        "lessons",
        "regressions",
    ];
    let trials: Vec<Trial> = files
        .iter()
        .filter(|folder| root().join("scenarios").join(folder).is_dir())
        .flat_map(|folder| {
            scenario_files(folder).into_iter().map(|path| {
                let name = path
                    .strip_prefix(root().join("scenarios"))
                    .expect("the file is below scenarios/")
                    .to_string_lossy()
                    .into_owned();
                let name = name.replace(".scenario.json", "").replace(".repro.json", "");
                Trial::test(name.clone(), move || check(&path, &name))
            })
        })
        .collect();
    let all: Vec<String> = trials.iter().map(|trial| trial.name().to_owned()).collect();
    let scenarios = all.clone();
    let listed = Trial::test("digests.txt names only scenarios that are there", move || {
        let gone: Vec<String> =
            known_digests().into_keys().filter(|name| !scenarios.contains(name)).collect();
        if gone.is_empty() || accepts_new_texts() {
            Ok(())
        } else {
            Err(format!("there is no {}", gone.join(", ")).into())
        }
    });
    let conclusion = libtest_mimic::run(&args, trials.into_iter().chain([listed]).collect());
    if !args.list && accepts_new_texts() {
        write_digests(&all);
    }
    conclusion.exit();
}

fn check(path: &Path, name: &str) -> Result<(), Failed> {
    let scenario = load(path);
    let seed = seed_of(&scenario);
    let (run, golden) = run_with_golden(&scenario, seed, Engine::Direct);
    verdict(&scenario, &run)?;
    let (other, other_golden) = run_with_golden(&scenario, seed, Engine::Tasks(Scheduling::default()));
    if run.digest != other.digest || golden != other_golden {
        return Err(format!("the engines differ: {} and {}", run.digest, other.digest).into());
    }
    let (folder, file) = name.rsplit_once('/').unwrap_or(("", name));
    let mut settings = insta::Settings::clone_current();
    settings.set_snapshot_path(root().join("snapshots").join(folder));
    settings.set_prepend_module_to_snapshot(false);
    settings.set_omit_expression(true);
    settings.set_description(scenario.about.clone().unwrap_or_default());
    let compared = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
        settings.bind(|| insta::assert_snapshot!(file, golden));
    }));
    let digest = run.digest.to_string();
    DIGESTS.lock().expect("no test panicked while it wrote").insert(name.to_owned(), digest.clone());
    const ACCEPT: &str = "if this is meant: INSTA_UPDATE=always cargo test -p trial-tests --test scenarios";
    compared.map_err(|_| Failed::from(format!("the golden trace differs; {ACCEPT}")))?;
    match known_digests().get(name) {
        _ if accepts_new_texts() => Ok(()),
        Some(known) if *known == digest => Ok(()),
        Some(known) => Err(format!("the digest is {digest}, no longer {known}; {ACCEPT}").into()),
        None => Err(format!("digests.txt lacks {digest} {name}; {ACCEPT}").into()),
    }
}
