//! Reads scenarios from files and run directories, and applies the command line's changes to them.

use std::path::{Path, PathBuf};

pub use trial_library::{
    arguments::{change, path},
    scenario::named::{files_below, is_scenario, walk},
    single_run::notes,
};
use trial_model::time::billionths;

pub use super::names::{bug_name, check_name};
use super::{Exit, Output, named};
use crate::{
    scenario::{Change, Scenario, Source, diagnostic, values::Seed},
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
    output.note(&notes(&loaded.source, changes, &loaded.scenario));
    Ok(loaded)
}

/// Does the same as [`load`] without notes about settings: they would hide the result of a command with many files.
pub fn load_quietly(path: &Path, changes: &[Change], output: &mut Output) -> Result<LoadedScenario, Exit> {
    let source = named::read(path).map_err(|why| output.fail(Exit::Usage, &why))?;
    match super::samples::load(&source, changes) {
        Ok((scenario, _)) => {
            if let Some(file) = &source.file {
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

impl SeededScenario {
    /// Draws the faults of `explore`, for a command that repeats one run. They depend on the requirements, too.
    pub fn planned(self) -> SeededScenario {
        if !self.scenario.explores() {
            return self;
        }
        crate::interrupt::listen();
        SeededScenario { scenario: crate::search::written_out(&self.scenario, self.seed.0), ..self }
    }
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

#[cfg(test)]
mod tests {
    use super::*;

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
}
