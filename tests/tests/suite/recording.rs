//! The checks find the same violations in a recording as in the run itself.

use std::path::{Path, PathBuf};

use trial::{
    Options, Scenario,
    live::recording::{RecordedEvent, Trace, judge, simulated},
    simulate,
};
use trial_library::scenario;
use trial_model::{event::EventKind, units::NodeId};
use trial_sim::check::look_inside;
use trial_tests::root;

/// A temporary directory that is removed when dropped.
struct Directory(PathBuf);

impl Directory {
    fn new(name: &str) -> Directory {
        let path = std::env::temp_dir().join(format!("trial-recording-{}-{name}", std::process::id()));
        // An earlier process with the same id may have left it behind.
        let _ = std::fs::remove_dir_all(&path);
        Directory(path)
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

fn load(path: &Path) -> Scenario {
    let text = std::fs::read_to_string(path).expect("the scenario file can be read");
    scenario::load(&text, &[]).expect("the scenario is valid")
}

fn record(scenario: &Scenario, dir: &Path) -> Vec<(String, String)> {
    let seed = scenario.seed.map_or(1, |seed| seed.0);
    let readers = vec![simulated(dir, scenario).expect("the recording can be written")];
    let run = simulate(scenario, seed, Options { readers, ..Options::default() });
    run.violations.into_iter().map(|it| (it.check.to_owned(), it.headline)).collect()
}

fn without_numbers(found: &[(String, String)]) -> Vec<(&str, String)> {
    let text = |headline: &str| headline.chars().filter(|c| !c.is_ascii_digit()).collect();
    found.iter().map(|(check, headline)| (check.as_str(), text(headline))).collect()
}

/// Runs the witness of every check that needs only events. The check must find the same violation in the
/// recording.
#[test]
fn a_recording_has_the_same_violations_as_its_run() {
    let blind = look_inside();
    let mut seen = 0;
    let mut files: Vec<PathBuf> = std::fs::read_dir(root().join("scenarios/gate"))
        .expect("scenarios/gate can be read")
        .map(|entry| entry.expect("the directory entry can be read").path())
        .filter(|path| path.to_string_lossy().ends_with(".scenario.json"))
        .collect();
    files.sort();
    let step = trial_tests::searched(5, 1) as usize;
    for path in files.into_iter().step_by(step) {
        let name = path.file_name().unwrap_or_default().to_string_lossy().replace(".scenario.json", "");
        if blind.contains(&name.as_str()) || name == "no_panics" {
            continue;
        }
        let scenario = load(&path);
        // Programs run only in a simulation.
        if scenario.starts_commands() {
            continue;
        }
        let dir = Directory::new(&name);
        let mut of_run = record(&scenario, &dir.0);
        of_run.retain(|(check, _)| !blind.contains(&check.as_str()));
        let (_, judged) = judge(&dir.0, &mut [])
            .unwrap_or_else(|why| panic!("the recording cannot be judged: {name}: {why:?}"));
        let of_record: Vec<(String, String)> =
            judged.violations.iter().map(|it| (it.check.to_owned(), it.headline.clone())).collect();
        // A run is also checked at instants without events, so the numbers in a headline may differ.
        assert_eq!(without_numbers(&of_record), without_numbers(&of_run), "{name}");
        assert!(of_record.iter().any(|(check, _)| *check == name), "{name} is not seen: {of_record:?}");
        seen += 1;
    }
    assert!(seen * step >= 50, "{seen} checks were seen to fail");
}

#[test]
fn a_recording_is_read_back_and_a_damaged_one_refused() {
    let path = root().join("scenarios/replication/leader-crash-mid-produce.scenario.json");
    let dir = Directory::new("read");
    let scenario = load(&path);
    assert_eq!(record(&scenario, &dir.0), []);
    let (_, judged) = judge(&dir.0, &mut []).expect("the recording can be read");
    assert!(
        judged.violations.is_empty() && judged.rested && judged.clients,
        "the recording must pass all checks: {judged:?}"
    );
    let elected = Trace::open(&dir.0)
        .expect("the directory contains a recording")
        .map(|entry| entry.expect("every line of the recording can be read"))
        .any(|entry| {
            matches!(entry, RecordedEvent::Stated(_, node, event)
            if event.kind() == EventKind::LeaderElected && node == NodeId::controller(1))
        });
    assert!(elected, "the recording must contain an elected controller");
    assert!(simulated(&dir.0, &scenario).is_err(), "the directory is not empty");

    let trace = dir.0.join("trace.jsonl.zst");
    let whole = std::fs::read(&trace).expect("the trace file can be read");
    std::fs::write(&trace, &whole[..whole.len() / 2]).expect("the trace file can be written");
    let (_, torn) = judge(&dir.0, &mut []).expect("the complete part of a damaged recording can be read");
    assert!(torn.torn && !torn.rested && torn.events < judged.events);
    std::fs::write(&trace, b"nothing").expect("the trace file can be written");
    assert!(judge(&dir.0, &mut []).is_err());
}
