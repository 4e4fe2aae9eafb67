//! Runs every scenario file, checks the verdict, and compares the golden trace. The second engine runs every sixth
//! scenario, and all with `TRIAL_LONG`.
//!
//! The golden trace of a scenario is under `snapshots/`, with the same path. A long trace is kept as an excerpt.
//! `snapshots/digests.txt` has the digest of each whole run. A regression has only its digest.
//! An unexpected difference is a bug, or shows that a change had more effects than intended.
//!
//! With `INSTA_UPDATE=always` the test writes the new traces and digests. `git diff snapshots` shows what changed.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Mutex,
};

use libtest_mimic::{Failed, Trial};
use trial::{Engine, Options, Run, Scenario, Scheduling, simulate};
use trial_sim::require::REQUIREMENTS;
use trial_tests::{
    accepts_new_texts, has_second_engine, load, name_of, root, run_with_golden, scenario_files, seed_of,
    verdict,
};

/// A golden trace with at most this many lines is kept whole.
const WHOLE_LINES: usize = 300;
/// How many lines of a longer trace are kept.
const EXCERPT_LINES: usize = 100;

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

/// What is kept of the run of a scenario.
#[derive(Clone, Copy, PartialEq)]
enum Kept {
    Digest,
    DigestAndTrace,
}

/// What is kept of a scenario's run, by its folder. `None` if this file does not run it.
fn kept(name: &str) -> Option<Kept> {
    match name.split('/').next() {
        // These have tests of their own, with their bugs.
        Some("gate" | "museum") => None,
        // These are too large.
        Some("bench") => None,
        // Their traces are too many and too long for a review.
        Some("regressions" | "soak" | "outages" | "security") => Some(Kept::Digest),
        _ => Some(Kept::DigestAndTrace),
    }
}

fn scenarios() -> impl Iterator<Item = (PathBuf, String, Kept)> {
    scenario_files("").into_iter().filter_map(|path| {
        let name = name_of(&path);
        kept(&name).map(|kept| (path, name, kept))
    })
}

/// Writes the new list. Scenarios that did not run keep their lines, and deleted ones lose theirs.
pub fn write_digests() {
    let all: Vec<String> = scenarios().map(|(_, name, _)| name).collect();
    let mut digests = known_digests();
    digests.extend(DIGESTS.lock().expect("no test panicked while it wrote").clone());
    digests.retain(|name, _| all.contains(name));
    let text: String = digests.iter().map(|(name, digest)| format!("{digest} {name}\n")).collect();
    std::fs::write(digests_path(), text).expect("snapshots/digests.txt can be written");
}

pub fn tests() -> Vec<Trial> {
    let runs =
        scenarios().map(|(path, name, kept)| Trial::test(name.clone(), move || check(&path, &name, kept)));
    let listed = Trial::test("digests.txt names only scenarios that are there", || {
        let all: Vec<String> = scenarios().map(|(_, name, _)| name).collect();
        let gone: Vec<String> = known_digests().into_keys().filter(|name| !all.contains(name)).collect();
        if gone.is_empty() || accepts_new_texts() {
            Ok(())
        } else {
            Err(format!("there is no {}", gone.join(", ")).into())
        }
    });
    let excerpts = Trial::test("a long golden trace is kept from its first fault", || {
        excerpts_begin_at_the_first_fault();
        Ok(())
    });
    runs.chain([listed, excerpts]).collect()
}

const ACCEPT: &str = "if this is meant: INSTA_UPDATE=always cargo test --workspace --test scenarios";

/// The failure of a run that has changed, with the commands that show the whole difference.
fn changed(what: &str, path: &Path) -> Failed {
    let file = path.strip_prefix(root()).unwrap_or(path).display();
    let show = format!("cargo run -q -p trial -- trace show {file} --format jsonl");
    format!(
        "{what}; {ACCEPT}\n\
         To see the whole difference:\n  \
         {show} > /tmp/after.jsonl\n  \
         {show} > /tmp/before.jsonl  # in a checkout without the change\n  \
         diff /tmp/before.jsonl /tmp/after.jsonl"
    )
    .into()
}

fn check(path: &Path, name: &str, kept: Kept) -> Result<(), Failed> {
    let scenario = load(path);
    let seed = seed_of(&scenario);
    let run_on = |engine: Engine| match kept {
        Kept::DigestAndTrace => run_with_golden(&scenario, seed, engine),
        Kept::Digest => (simulate(&scenario, seed, Options { engine, ..Options::default() }), String::new()),
    };
    let (run, golden) = run_on(Engine::Direct);
    if name.starts_with("outages/") { is_outage(&run) } else { verdict(&scenario, &run) }?;
    if let Some(idle) = scenario.faults.iter().find(|fault| run.faults.iter().all(|done| done.id != fault.id))
    {
        return Err(format!("the fault `{}` never begins, so the scenario has lost its case", idle.id).into());
    }
    if has_second_engine(name) {
        let (other, other_golden) = run_on(Engine::Tasks(Scheduling::default()));
        if run.digest != other.digest || golden != other_golden {
            return Err(format!("the engines differ: {} and {}", run.digest, other.digest).into());
        }
    }
    let digest = run.digest.to_string();
    DIGESTS.lock().expect("no test panicked while it wrote").insert(name.to_owned(), digest.clone());
    if kept == Kept::DigestAndTrace && !is_golden(&scenario, name, &excerpt(&golden)) {
        return Err(changed("the golden trace differs", path));
    }
    match known_digests().get(name) {
        _ if accepts_new_texts() => Ok(()),
        Some(known) if *known == digest => Ok(()),
        Some(known) => Err(changed(&format!("the digest is {digest}, no longer {known}"), path)),
        None => Err(format!("digests.txt lacks {digest} {name}; {ACCEPT}").into()),
    }
}

/// An outage breaks a requirement of its user, and no check.
fn is_outage(run: &Run) -> Result<(), String> {
    let is_requirement = |check: &str| REQUIREMENTS.iter().any(|it| it.name == check);
    let broken: Vec<&str> = run.violations.iter().map(|it| it.check).collect();
    if !broken.is_empty() && broken.iter().all(|check| is_requirement(check)) {
        Ok(())
    } else {
        Err(format!("an outage must break only requirements, but this breaks {broken:?}"))
    }
}

/// The part of a golden trace that is kept for review. The excerpt of a long trace begins at the first fault, or at the
/// start of a run without faults. It begins earlier if the trace would end before the excerpt is full.
fn excerpt(golden: &str) -> String {
    let lines: Vec<&str> = golden.split_inclusive('\n').collect();
    if lines.len() <= WHOLE_LINES {
        return golden.to_owned();
    }
    // The columns are the time, the node and the kind of the event.
    let first_fault = lines.iter().position(|line| line.split_whitespace().nth(2) == Some("fault.begin"));
    let from = first_fault.unwrap_or(0).min(lines.len() - EXCERPT_LINES);
    let to = from + EXCERPT_LINES;
    let omitted =
        |count: usize| if count == 0 { String::new() } else { format!("[lines omitted: {count}]\n") };
    [omitted(from), lines[from..to].concat(), omitted(lines.len() - to)].concat()
}

fn excerpts_begin_at_the_first_fault() {
    let events = |count: usize| "   1.000000 broker-1       node.start\n".repeat(count);
    let fault = "   1.000000 nemesis        fault.begin        crash: broker-1\n";
    let short = [&events(299), fault].concat();
    assert_eq!(excerpt(&short), short);
    assert_eq!(excerpt(&events(301)), events(100) + "[lines omitted: 201]\n");
    assert_eq!(
        excerpt(&[&events(150), fault, &events(200), fault].concat()),
        ["[lines omitted: 150]\n", fault, &events(99), "[lines omitted: 102]\n"].concat()
    );
    assert_eq!(
        excerpt(&[&events(400), fault, &events(9)].concat()),
        ["[lines omitted: 310]\n", &events(90), fault, &events(9)].concat()
    );
}

/// Compares a trace with the kept one, and prints the difference.
fn is_golden(scenario: &Scenario, name: &str, golden: &str) -> bool {
    let (folder, file) = name.rsplit_once('/').unwrap_or(("", name));
    let mut settings = insta::Settings::clone_current();
    settings.set_snapshot_path(root().join("snapshots").join(folder));
    settings.set_prepend_module_to_snapshot(false);
    settings.set_omit_expression(true);
    settings.set_description(scenario.about.clone().unwrap_or_default());
    let compared = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
        settings.bind(|| insta::assert_snapshot!(file, golden));
    }));
    compared.is_ok()
}
