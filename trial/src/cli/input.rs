//! Reads scenarios from files and run directories, and applies the command line's changes to them.

use std::{
    fs,
    path::{Path, PathBuf},
};

use trial_model::time::billionths;

pub use super::names::{bug_name, check_name};
use super::{Exit, Output, named};
use crate::{
    scenario::{self, Change, Scenario, Source, diagnostic, values::Seed},
    shown::ShowPath,
};

/// A scenario and its source file.
pub struct LoadedScenario {
    /// The path and text of the file.
    pub source: Source,
    /// The parsed scenario, with all `--set` changes applied.
    pub scenario: Scenario,
}

/// Reads the scenario with this path or name, and applies `changes`. If the file is invalid, prints why and returns the
/// exit code.
pub fn load(path: &Path, changes: &[Change], output: &mut Output) -> Result<LoadedScenario, Exit> {
    let loaded = load_quietly(path, changes, output)?;
    output.note(&notes(&loaded.source, &loaded.scenario));
    Ok(loaded)
}

/// Does the same as [`load`] without notes about settings: they would hide the result of a command with many files.
pub fn load_quietly(path: &Path, changes: &[Change], output: &mut Output) -> Result<LoadedScenario, Exit> {
    let source = named::read(path).map_err(|why| output.fail(Exit::Usage, &why))?;
    match scenario::load(&source.text, changes) {
        Ok(mut scenario) => {
            if let Some(file) = &source.file {
                scenario.anchor_folder(file);
                super::variables::restore(file, &scenario).map_err(|why| output.fail(Exit::Usage, &why))?;
            }
            Ok(LoadedScenario { source, scenario })
        }
        Err(problems) => {
            output.note(&diagnostic::render(&source.path, &source.text, &problems, true));
            let other = problems.iter().any(|problem| problem.other_version);
            Err(if other { Exit::OtherFormat } else { Exit::Usage })
        }
    }
}

/// Notes about settings that do not do what they seem to do in this scenario; empty if there are none.
pub fn notes(source: &Source, scenario: &Scenario) -> String {
    let line = |note: String| format!("note: {}: {note}\n", source.path);
    scenario::notes(scenario).into_iter().map(line).collect()
}

/// Gives the cluster with this alias the first place in a scenario with two clusters.
pub fn put_first(scenario: &mut Scenario, alias: &str) -> Result<(), String> {
    let [first, second] = scenario.aliases().ok_or("--cluster: the scenario has no `second_cluster`")?;
    match scenario.of_other_cluster() {
        _ if alias == first => {}
        Some(other) if alias == second => *scenario = other,
        _ => return Err(format!("--cluster: there is no cluster {alias:?}; there are {first} and {second}")),
    }
    Ok(())
}

/// A scenario and the seed to run it with.
pub struct SeededScenario {
    /// The scenario, including planted bugs.
    pub scenario: Scenario,
    /// The seed.
    pub seed: Seed,
}

/// Parses a number of runs or seeds, at least one: `1000`, `1_000`, `1k`, `2.5M`.
pub fn count(text: &str) -> Result<u64, String> {
    let wrong = || "expected a whole number of at least 1, such as 500 or 10k".to_string();
    let plain = text.trim().replace(['_', ' '], "");
    let (number, times) = match plain.strip_suffix(['k', 'K']) {
        Some(number) => (number, 1_000),
        None => plain.strip_suffix('M').map_or((plain.as_str(), 1), |number| (number, 1_000_000)),
    };
    if times == 1 {
        return number.parse().ok().filter(|number| *number > 0).ok_or_else(wrong);
    }
    let total = u128::from(billionths(number).ok_or_else(wrong)?) * times;
    let whole = total.is_multiple_of(1_000_000_000).then_some(total / 1_000_000_000);
    whole.and_then(|total| u64::try_from(total).ok()).filter(|total| *total > 0).ok_or_else(wrong)
}

/// Parses `PATH=VALUE` of `--set`. A value that is not valid JSON is taken as a string.
pub fn change(text: &str) -> Result<Change, String> {
    let (path, value) = text.split_once('=').ok_or("expected PATH=VALUE, such as faults.0.for=100ms")?;
    let path = self::path(path)?;
    let value = serde_json::from_str(value).unwrap_or_else(|_| value.into());
    Ok(Change { path, value })
}

/// Parses the path of a value in a scenario: `faults.0.for`.
pub fn path(text: &str) -> Result<Vec<String>, String> {
    let path = keys(text);
    if path.iter().any(String::is_empty) {
        return Err("expected keys and positions separated by dots, such as faults.0.for".into());
    }
    Ok(path)
}

/// Splits a path at its dots. Configuration keys that contain dots are in brackets: `broker_config[a.b.c]`.
fn keys(path: &str) -> Vec<String> {
    let mut keys = vec![String::new()];
    let mut bracketed = false;
    for c in path.chars() {
        match c {
            '[' if !bracketed => {
                bracketed = true;
                keys.push(String::new());
            }
            ']' if bracketed => bracketed = false,
            '.' if !bracketed => keys.push(String::new()),
            c => {
                if let Some(last) = keys.last_mut() {
                    last.push(c);
                }
            }
        }
    }
    keys
}

/// Expands directories to all scenario and repro files below them, sorted by path, and names of scenario folders, such
/// as `replication`, to the scenarios in them. Files and names of scenarios stay as they are.
///
/// Fails if a directory contains no scenario or repro file.
pub fn scenarios(paths: &[PathBuf]) -> Result<Vec<PathBuf>, String> {
    let mut found = Vec::new();
    for path in paths {
        if path.is_dir() && named::file_meant_by(path).is_none() {
            let files = files_below(path)?;
            if files.is_empty() {
                let shown = path.shown();
                let other = if named::below(path).is_empty() {
                    String::new()
                } else {
                    format!("; scenarios/{shown} does")
                };
                return Err(format!("{shown} contains no *.scenario.json or *.repro.json files{other}"));
            }
            found.extend(files);
        } else {
            let named = if path.exists() { Vec::new() } else { named::below(path) };
            if named.is_empty() {
                found.push(path.clone());
            }
            found.extend(named);
        }
    }
    Ok(found)
}

/// All scenario and repro files below a directory, sorted by path.
///
/// These are `NAME.scenario.json`, `NAME.repro.json`, and what `trial` itself writes into the directories of buckets
/// and runs: `repro.json` and `scenario.json`.
pub fn files_below(dir: &Path) -> Result<Vec<PathBuf>, String> {
    Ok(walk(dir)?.into_iter().filter(|file| is_scenario(file)).collect())
}

/// True if a file has the name of a scenario or repro.
pub fn is_scenario(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    ["repro.json", "scenario.json"]
        .iter()
        .any(|own| name.strip_suffix(own).is_some_and(|before| before.is_empty() || before.ends_with('.')))
}

/// All files below a directory, sorted by path. Symbolic links are listed like files. Links to directories are not
/// followed, because they may form a loop.
pub fn walk(dir: &Path) -> Result<Vec<PathBuf>, String> {
    let failed = |error: std::io::Error| format!("{} cannot be read: {error}", dir.shown());
    let mut entries: Vec<PathBuf> = Vec::new();
    for entry in fs::read_dir(dir).map_err(failed)? {
        entries.push(entry.map_err(failed)?.path());
    }
    entries.sort();
    let mut found = Vec::new();
    for path in entries {
        if path.is_dir() && !path.is_symlink() {
            found.extend(walk(&path)?);
        } else {
            found.push(path);
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scenarios_are_known_by_their_names() {
        for name in ["a.scenario.json", "b/a.repro.json", "b/repro.json", "scenario.json"] {
            assert!(is_scenario(Path::new(name)), "{name}");
        }
        for name in ["found.json", "a.json", "my-repro.json", "a.repro (1).json", "a.repro.json.bak"] {
            assert!(!is_scenario(Path::new(name)), "{name}");
        }
    }

    #[test]
    fn a_count_may_be_short() {
        let counts = [("7", 7), ("1_000", 1_000), ("1k", 1_000), ("2.5K", 2_500), ("3M", 3_000_000)];
        for (text, number) in counts {
            assert_eq!(count(text), Ok(number), "{text}");
        }
        assert_eq!(count("18446744073709551615"), Ok(u64::MAX));
        for text in ["", "0", "0k", "-1", "1,000", "1.5", "0.0001k", "k", "1kk", "1m", "18446744073709551616"]
        {
            assert!(count(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_change_is_a_path_and_a_value() {
        let it = change("faults.0.for=100ms").expect("the change is valid");
        assert_eq!((it.path, it.value), (vec!["faults".into(), "0".into(), "for".into()], "100ms".into()));
        let it = change("topology.broker_config[replica.lag.time.max.ms]=500").expect("the change is valid");
        assert_eq!(it.path, ["topology", "broker_config", "replica.lag.time.max.ms"]);
        assert_eq!(it.value, 500);
        assert!(change("faults.0.for").is_err() && change("=3").is_err() && change("a..b=3").is_err());
    }
}
