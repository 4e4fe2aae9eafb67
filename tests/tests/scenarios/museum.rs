//! Every scenario of the museum passes, and fails with its bug planted. That of an unfixed bug passes with a "but".

use libtest_mimic::{Failed, Trial};
use trial::{Engine, Options, Run};
use trial_model::museum::{Bug, Museum};
use trial_tests::{load, name_of, root, scenario_files, seed_of, verdict};

/// The bugs that a new reader should start with. At least twelve of them must have a scenario.
const FIRST_TIER: &[&str] = &[
    "acks-all-without-min-isr",
    "alterpartition-retry-lost",
    "controller-active-before-replay",
    "epoch-start-not-recorded-on-election",
    "fenced-broker-joins-isr",
    "hw-before-own-epoch-record",
    "hw-ignores-pending-isr",
    "last-replica-standing",
    "leader-resumes-same-epoch",
    "metadata-accepts-older-epoch",
    "raft-ack-before-flush",
    "read-limit-computed-twice",
    "truncate-to-local-hw",
    "unclean-election-any-replica",
];

pub fn tests() -> Vec<Trial> {
    let mut trials: Vec<Trial> = scenario_files("museum")
        .into_iter()
        .map(|path| Trial::test(name_of(&path), move || check(&path)))
        .collect();
    trials.push(Trial::test("museum/at_least_twelve_of_the_first_tier", || {
        let shown = |slug: &&&str| root().join(format!("scenarios/museum/{slug}.scenario.json")).is_file();
        let count = FIRST_TIER.iter().filter(shown).count();
        if count >= 12 { Ok(()) } else { Err(format!("only {count} have a scenario").into()) }
    }));
    trials.push(Trial::test("museum/what_is_left_of_old_positions_is_reported", old_positions));
    trials
}

/// The fix of `hw-counts-positions-from-old-epoch` leaves one case open in Kafka. It needs no planted bug.
fn old_positions() -> Result<(), Failed> {
    let scenario = load(&root().join("scenarios/regressions/leader-misses-another-leader.scenario.json"));
    let options = Options { engine: Engine::Direct, ..Options::default() };
    let against = format!("{:?}", trial::simulate(&scenario, seed_of(&scenario), options).against);
    let is_told = against.contains("broker-1 had counted its position from an earlier epoch");
    if is_told { Ok(()) } else { Err(format!("the loss and its cause are missing in {against}").into()) }
}

fn check(path: &std::path::Path) -> Result<(), Failed> {
    let scenario = load(path);
    if !scenario.plant.is_empty() {
        return Err("a scenario of the museum plants nothing itself".into());
    }
    let bug = Bug::from_slug(&scenario.name).ok_or("it has the name of no bug")?;
    let run = |museum: Museum| -> Run {
        let options = Options { engine: Engine::Direct, museum, ..Options::default() };
        trial::simulate(&scenario, seed_of(&scenario), options)
    };
    let plain = run(Museum::CLOSED);
    verdict(&scenario, &plain)?;
    if trial_library::museum::unfixed().contains(&bug) {
        let is_shown = !plain.against.is_empty();
        return if is_shown {
            Ok(())
        } else {
            Err("the report does not say that Kafka breaks a promise".into())
        };
    }
    let planted = run(Museum::CLOSED.with(bug));
    match planted.violations.first() {
        Some(first) if first.check == bug.caught_by() => Ok(()),
        Some(first) => Err(format!("{} is violated first, not {}", first.check, bug.caught_by()).into()),
        None => Err(format!("{} is not violated", bug.caught_by()).into()),
    }
}
