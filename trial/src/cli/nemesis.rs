//! The random faults that `--nemesis` selects: `light`, `default` and `heavy`, or a JSON file.

use std::{collections::BTreeMap, path::Path};

use crate::{
    json,
    scenario::{
        Change, Scenario, check_nemesis,
        file::{Keep, KeepRule, Nemesis, NemesisKind},
        values::{Chance, Ratio, Span, Spread},
    },
    shown::ShowPath,
};

/// The changes with which to load a scenario. A nemesis that `--nemesis` replaces is removed first: it need not fit
/// what `--set` changes, such as a shorter chaos phase.
pub fn changes(replacement: Option<&str>, set: &[Change]) -> Vec<Change> {
    let removal = Change { path: vec!["nemesis".into()], value: serde_json::Value::Null };
    let removes =
        replacement.is_some() && !set.is_empty() && !set.iter().any(|it| it.path.starts_with(&removal.path));
    removes.then_some(removal).into_iter().chain(set.iter().cloned()).collect()
}

/// Sets the nemesis of a scenario: a preset, the contents of a file, or none with `none`.
pub fn put(scenario: &mut Scenario, name: &str) -> Result<(), String> {
    let chaos = scenario.phases.chaos;
    let part = |tenths: u32| Span(chaos.0 * tenths / 10);
    let millis =
        |min, mean, max| Spread { min: Span::millis(min), mean: Span::millis(mean), max: Span::millis(max) };
    let preset = |every: u64, at_most: u32, kinds: &[(NemesisKind, u32)]| Nemesis {
        explore: None,
        except: Vec::new(),
        longest: None,
        between: [part(1), part(9)],
        rounds: None,
        every: millis(every / 10, every, every * 10),
        lasts: millis(100, 1_500, 6_000),
        at_most,
        swarm: Some(Chance(Ratio(1, 2))),
        keep: Keep { controllers: KeepRule::Majority, brokers: KeepRule::Majority },
        weights: kinds.iter().copied().collect::<BTreeMap<_, _>>(),
    };
    use NemesisKind as K;
    let light = [(K::Crash, 2), (K::Pause, 2), (K::SlowLink, 2), (K::LossyLink, 1), (K::Reset, 1)];
    let usual = [
        (K::Crash, 3),
        (K::Shutdown, 1),
        (K::Pause, 3),
        (K::Cut, 2),
        (K::OneWayCut, 2),
        (K::SlowLink, 2),
        (K::LossyLink, 2),
        (K::Reset, 2),
        (K::SlowDisk, 1),
        (K::ClockJump, 1),
        (K::ClientPause, 1),
    ];
    scenario.nemesis = match name {
        "none" => None,
        "light" => Some(preset(3_000, 1, &light)),
        "default" => Some(preset(1_500, 2, &usual)),
        "heavy" => Some(preset(500, 4, &usual)),
        file => Some(read(Path::new(file), scenario)?),
    };
    Ok(())
}

/// Reads a nemesis: an object as in a scenario, or a whole scenario, of which it takes the nemesis.
fn read(path: &Path, scenario: &Scenario) -> Result<Nemesis, String> {
    let shown = path.shown();
    if !path.exists() {
        return Err(format!(
            "unknown nemesis `{shown}`: expected none, light, default, heavy or a JSON file; there is no such file"
        ));
    }
    let text = json::text_of(path)?;
    let checked = json::parse_checked(&text, "nemesis", |nemesis, at| check_nemesis(scenario, nemesis, at));
    checked.map_err(|error| format!("{shown} is not a valid nemesis: {error}"))
}
