//! A shrunk scenario still fails for the same reason, and is simpler.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Output},
};

use serde_json::{Value, json};
use trial::{Engine, Options, Scenario, simulate};
use trial_library::{
    bucket::Signature,
    scenario::{
        self,
        file::Fault,
        values::{BugName, Seed},
    },
};
use trial_model::museum::Bug;
use trial_search::search::shrink::{Limits, Refusal, ShrinkOptions, Shrunk, shrink};
use trial_tests::{root, scenario, searched, seed_of};

/// A scenario of the museum with its bug planted, and with `noise` more faults that the failure does not
/// need.
fn noisy(slug: &str, noise: u64) -> Scenario {
    let mut it = scenario(&format!("museum/{slug}"));
    it.plant = vec![BugName(Bug::from_slug(slug).expect("the slug names a planted bug"))];
    it.faults.extend((0..noise).map(|nth| {
        let act = match nth % 3 {
            0 => json!({ "clock_jump": { "node": "broker-1", "by": "3s" } }),
            1 => json!({ "slow_link": { "from": "broker-1", "to": "p", "by": "1ms" } }),
            _ => json!({ "lossy_link": { "from": "controller-1", "to": "controller-2", "loss": 0.01 } }),
        };
        let at = format!("{}ms", 2_500 + 137 * nth);
        let fault = json!({ "id": format!("noise-{nth}"), "when": { "at": at }, "do": act });
        serde_json::from_value::<Fault>(fault).expect("the fault is valid")
    }));
    it
}

fn at_most(runs: u64) -> Limits {
    Limits { runs: Some(runs), time: None, jobs: 1 }
}

fn shrunk(it: &Scenario, runs: u64, wishes: &ShrinkOptions) -> Shrunk {
    shrink(it, at_most(runs), wishes, &mut |_| true).expect("the scenario fails")
}

fn signature(it: &Scenario, seed: u64) -> Option<Signature> {
    let options = Options { engine: Engine::Direct, stop_at_first: true, ..Options::default() };
    Signature::of(&simulate(it, seed, options))
}

/// Checks what every shrunk scenario must satisfy: it loads, fails the same check, and is not larger.
fn assert_well_shrunk(before: &Scenario, after: &Shrunk) {
    let text = serde_json::to_string_pretty(&after.scenario).expect("the scenario can be written as JSON");
    let read = scenario::load(&text, &[]).expect("the shrunk scenario can be loaded");
    assert_eq!(read, after.scenario);
    let found = signature(&read, seed_of(&read)).expect("the shrunk scenario still fails");
    assert_eq!(found.check(), after.signature.check());
    assert_eq!(signature(before, seed_of(before)), Some(after.signature));
    let size = |it: &Scenario| {
        [
            it.faults.len(),
            it.topology.brokers as usize,
            it.topology.controllers as usize,
            it.clients().len(),
            it.topology.topics.len(),
        ]
    };
    assert!(size(&after.scenario).iter().zip(size(before)).all(|(after, before)| *after <= before));
    assert!(after.scenario.ends().1 <= before.ends().1);
    let origin = after.scenario.origin.as_ref().expect("the shrunk scenario tells its origin");
    assert_eq!(origin.bucket, Some(found.to_string()));
}

#[test]
fn unneeded_faults_are_removed_and_the_needed_one_stays() {
    let before = noisy("truncate-to-local-hw", 12);
    let after = shrunk(&before, 600, &ShrinkOptions { same_bucket: true, ..ShrinkOptions::default() });
    assert_well_shrunk(&before, &after);
    assert_eq!(after.scenario.faults.len(), 1, "{:?}", after.scenario.faults);
    assert_eq!(after.scenario.faults[0].id, "n4");
    assert_eq!(signature(&after.scenario, seed_of(&after.scenario)), Some(after.signature));
    // Without the planted bug, the shrunk scenario passes.
    let mended = Scenario { plant: Vec::new(), ..after.scenario.clone() };
    assert_eq!(signature(&mended, seed_of(&mended)), None);
    assert!(
        after.strength_after >= 40,
        "the shrunk scenario must fail in most seeds: {}",
        after.strength_after
    );
}

#[test]
fn faults_of_a_nemesis_are_written_out_and_shrunk() {
    let mut before = noisy("acks-all-without-min-isr", 0);
    let nemesis = json!({ "between": ["3s", "8s"], "every": "400ms", "at_most": 2,
        "weights": { "pause": 1, "slow_link": 2, "reset": 1 } });
    before.nemesis = Some(serde_json::from_value(nemesis).expect("the nemesis is valid"));
    let after = shrunk(&before, searched(200, 600), &ShrinkOptions::default());
    assert!(
        after.before.faults.len() > 8,
        "the nemesis must draw enough faults: {}",
        after.before.faults.len()
    );
    assert_well_shrunk(&before, &after);
    assert!(
        after.scenario.faults.len() <= 4,
        "the shrunk scenario must have few faults: {:?}",
        after.scenario.faults
    );
    assert_eq!(after.scenario.nemesis, None);
}

#[test]
fn the_same_limit_of_runs_gives_the_same_result_with_any_number_of_jobs() {
    let before = noisy("leader-resumes-same-epoch", 5);
    let wishes = ShrinkOptions::default();
    for runs in [1, 2, 90] {
        let one = shrunk(&before, runs, &wishes);
        let other = shrink(&before, Limits { jobs: 3, ..at_most(runs) }, &wishes, &mut |_| true);
        let other = other.expect("the scenario fails");
        assert_well_shrunk(&before, &one);
        assert_eq!(one.scenario, other.scenario);
        assert_eq!((one.runs, one.strength_after), (other.runs, other.strength_after));
        assert!(one.cut_short);
    }
}

#[test]
fn parts_named_by_keep_do_not_change() {
    let before = noisy("truncate-to-local-hw", 3);
    let path = |text: &str| text.split('.').map(str::to_string).collect::<Vec<_>>();
    let keep = vec![path("faults.noise-1"), path("topology.brokers"), path("workload.p.producer.rate")];
    let after = shrunk(&before, 300, &ShrinkOptions { keep, ..ShrinkOptions::default() });
    assert_well_shrunk(&before, &after);
    let ids: Vec<&str> = after.scenario.faults.iter().map(|fault| fault.id.as_str()).collect();
    assert_eq!(ids, ["n4", "noise-1"]);
    assert_eq!(after.scenario.faults[1], before.faults[2]);
    assert_eq!(after.scenario.topology.brokers, 3);
    assert_eq!(after.scenario.workload[0].count(), 1);
}

#[test]
fn faults_that_hit_no_node_are_removed_and_their_times_stay() {
    let mut before = noisy("truncate-to-local-hw", 0);
    // There is no leader yet, so nothing is paused. The fault that the failure needs waits for it.
    let idle =
        json!({ "id": "idle", "when": { "at": "1ms" }, "do": { "pause": { "node": "leader:orders-0" } } });
    before.faults.insert(0, serde_json::from_value(idle).expect("is a fault"));
    let needed = &mut before.faults[1].when;
    let delay = needed.at.take().map(|at| scenario::values::Span(at.0 - std::time::Duration::from_millis(1)));
    (needed.step, needed.delay) = (Some("idle".into()), delay);
    // Eight runs are enough to remove it, and for nothing else.
    let after = shrunk(&before, 8, &ShrinkOptions::default());
    assert_well_shrunk(&before, &after);
    let [fault] = &after.scenario.faults[..] else { panic!("{:?}", after.scenario.faults) };
    assert_eq!((fault.id.as_str(), fault.when.at.map(|at| at.to_string())), ("n4", Some("3700ms".into())));
}

#[test]
fn a_limit_of_time_also_limits_the_measurement_of_the_strength() {
    let before = noisy("truncate-to-local-hw", 5);
    let no_time = Limits { runs: None, time: Some(std::time::Duration::from_nanos(1)), jobs: 1 };
    let after = shrink(&before, no_time, &ShrinkOptions::default(), &mut |_| true).expect("fails");
    assert!(after.cut_short);
    assert_eq!((after.runs, after.tried_before, after.tried_after), (2, 0, 0));
    // A limit of runs leaves some for the strength of the result.
    let after = shrunk(&before, 60, &ShrinkOptions::default());
    assert!(
        after.runs <= 61 && (5..=50).contains(&after.tried_after),
        "{} {}",
        after.runs,
        after.tried_after
    );
}

#[test]
fn a_scenario_that_passes_is_refused() {
    let mut sound = noisy("truncate-to-local-hw", 0);
    sound.plant.clear();
    let refused = shrink(&sound, at_most(10), &ShrinkOptions::default(), &mut |_| true);
    assert_eq!(refused.err(), Some(Refusal::Passes));
    let keep = vec![vec!["faults".to_string(), "7".to_string()]];
    let wishes = ShrinkOptions { keep, ..ShrinkOptions::default() };
    let refused = shrink(&sound, at_most(10), &wishes, &mut |_| true);
    assert!(matches!(refused, Err(Refusal::Keep(why)) if why.contains("`faults.7`")));
}

// The command.

fn scratch(name: &str) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("shrink").join(name);
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir).expect("the test's directory can be created");
    dir
}

fn trial(dir: &Path, args: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
    command.args(args).current_dir(dir).env_remove("GITHUB_ACTIONS");
    command.output().expect("the program can be started")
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

/// Writes a failing scenario with its seed to a file.
fn failing(dir: &Path) -> Scenario {
    let mut it = noisy("truncate-to-local-hw", 4);
    it.seed = Some(Seed(seed_of(&it)));
    fs::write(
        dir.join("it.scenario.json"),
        serde_json::to_string(&it).expect("the scenario can be written as JSON"),
    )
    .expect("the test's file can be written");
    it
}

#[test]
fn the_command_writes_a_repro_that_replays() {
    let dir = scratch("writes");
    failing(&dir);
    let output = trial(&dir, &["shrink", "it.scenario.json", "--runs", "400", "--time", "0s"]);
    let text = stdout(&output);
    assert_eq!(code(&output), 0, "{text}{}", stderr(&output));
    let lines: Vec<&str> = text.lines().collect();
    assert!(
        lines[0].starts_with("shrink  no_truncation_below_high_watermark/"),
        "unexpected output:\n{text}"
    );
    assert!(
        lines[1].starts_with("  faults  5 → 1     controllers+brokers  3+3 → "),
        "unexpected output:\n{text}"
    );
    assert!(lines[2].starts_with("  n4           at 3700ms"), "unexpected output:\n{text}");
    assert!(
        text.contains("\n  failure rate ") && text.contains(" of 50 seeds\n"),
        "unexpected output:\n{text}"
    );
    assert!(lines.iter().all(|line| line.chars().count() <= 100), "{text}");
    let name = lines
        .iter()
        .find_map(|line| line.strip_prefix("wrote "))
        .expect("the command prints which file it has written");
    assert!(name.starts_with("no_truncation_below_high_watermark-") && name.ends_with(".repro.json"));
    let written = fs::read_to_string(dir.join(name)).expect("the file is there");
    let repro: Value = serde_json::from_str(&written).expect("the repro is strict JSON");
    assert_eq!(repro["origin"]["found_by"], "trial shrink");
    assert_eq!(repro["faults"].as_array().map(Vec::len), Some(1));
    // It tells what it shows itself, not what its parent showed.
    let about = repro["about"].as_str().expect("is told");
    assert!(about.contains("(no_truncation_below_high_watermark). Faults: crash broker-"), "{about}");
    let keys =
        ["version", "name", "about", "seed", "plant", "topology", "workload", "faults", "phases", "origin"];
    let places = keys
        .map(|key| written.find(&format!("\n  \"{key}\": ")).unwrap_or_else(|| panic!("{key}: {written}")));
    assert!(places.is_sorted(), "{written}");
    let again = trial(&dir, &["replay", name]);
    assert_eq!(code(&again), 1, "{}{}", stdout(&again), stderr(&again));
    assert!(stdout(&again).contains("identical to the recording"), "{}", stdout(&again));
    // A second result does not replace the first.
    let second = trial(&dir, &["shrink", "it.scenario.json", "--runs", "10", "--time", "0s", "-q"]);
    assert_eq!(stdout(&second), format!("{}\n", name.replace(".repro.json", "-2.repro.json")));
    assert_eq!(fs::read_to_string(dir.join(name)).expect("the file is there"), written);
    // Shrinking a shrunk scenario again changes nothing.
    let output = trial(
        &dir,
        &["shrink", name, "--runs", "400", "--time", "0s", "-o", "2.repro.json", "--format", "json"],
    );
    let document: Value = serde_json::from_str(&stdout(&output)).expect("the text is valid JSON");
    assert_eq!(document["after"]["faults"], 1);
    assert_eq!(document["repro"], "2.repro.json");
}

#[test]
fn the_directory_of_a_run_is_shrunk_too() {
    let dir = scratch("directory");
    failing(&dir);
    let run = trial(&dir, &["run", "it.scenario.json", "--out", "out", "--trace", "none"]);
    assert_eq!(code(&run), 1, "{}{}", stdout(&run), stderr(&run));
    let output =
        trial(&dir, &["shrink", "out/latest", "--runs", "60", "--time", "0s", "-o", "it.repro.json", "-q"]);
    assert_eq!((code(&output), stdout(&output)), (0, "it.repro.json\n".into()), "{}", stderr(&output));
    assert!(dir.join("it.repro.json").is_file());
}

#[test]
fn bad_input_gives_one_clear_error() {
    let dir = scratch("bad");
    let it = failing(&dir);
    let sound = Scenario { plant: Vec::new(), ..it.clone() };
    fs::write(
        dir.join("sound.json"),
        serde_json::to_string(&sound).expect("the value can be written as JSON"),
    )
    .expect("the file can be written");
    let unpinned = Scenario { seed: None, ..sound.clone() };
    fs::write(
        dir.join("unpinned.json"),
        serde_json::to_string(&unpinned).expect("the value can be written as JSON"),
    )
    .expect("the file can be written");
    fs::write(dir.join("newer.json"), r#"{ "version": 2, "name": "it" }"#).expect("the file can be written");
    let cases: &[(&[&str], i32, &str)] = &[
        (
            &["sound.json"],
            2,
            "sound.json fails no check with seed 0x3ad3ba9437ebeeaf, so there is nothing to shrink",
        ),
        (&["unpinned.json"], 2, "unpinned.json fails no check with seed 0x1, so there is nothing"),
        (&["newer.json"], 5, "this is format 2; this trial reads format 1"),
        (&["none.json"], 2, "none.json cannot be read"),
        (&["."], 2, ". is not a run"),
        (&["it.scenario.json", "--keep", "faults.n9"], 2, "--keep: there is nothing at `faults.n9`"),
        (&["it.scenario.json", "--keep", "faults..for"], 2, "expected keys and positions separated by dots"),
        (&["it.scenario.json", "-o", "."], 2, ". is a directory"),
        (&["it.scenario.json", "-o", "no/such/place.json"], 2, "there is no directory no/such"),
        (&["it.scenario.json", "--time", "0s"], 2, "--time 0s sets no time limit, so --runs is needed"),
        (&["it.scenario.json", "--runs", "0"], 2, "invalid value '0'"),
        (&["it.scenario.json", "--plant", "no-such-bug"], 2, "no-such-bug"),
    ];
    for (args, expected, sentence) in cases {
        let output = trial(&dir, &[&["shrink"], *args].concat());
        let text = stderr(&output);
        assert_eq!(code(&output), *expected, "{args:?}: {text}");
        assert!(text.contains(sentence), "unexpected output: {args:?}: {text}");
        assert_eq!(text.lines().filter(|line| line.starts_with("error")).count(), 1, "{args:?}: {text}");
        assert_eq!(stdout(&output), "", "{args:?}");
    }
    assert!(!root().join("sound.json").exists());
}

#[test]
fn an_unexpected_violation_is_kept_although_an_expected_one_comes_first() {
    let project = trial_tests::project!("shrink-unexpected");
    for (words, exit, part) in [
        ("run elections/unclean-election-loses-what-it-must --require no_loss", 1, "FAIL no_loss"),
        ("shrink --time 0s --runs 12 -o small.repro.json", 0, "shrink no_loss/"),
        ("replay small.repro.json", 1, "FAIL no_loss"),
    ] {
        let (code, text) = project.trial(words);
        assert!(code == exit && text.contains(part), "{words}: exit code {code}: {text}");
    }
}
