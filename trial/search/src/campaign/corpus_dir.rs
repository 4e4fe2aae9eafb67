//! The directory of `--corpus`: runs that reached something new, kept from one campaign to the next.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use crate::{
    report::words::counted,
    saved::findings::{text, write_file},
    scenario::{self, Scenario, Source},
    search::fuzz::{Corpus, InterestingRuns, prepared},
    shown::ShowPath,
};

const ENDING: &str = ".scenario.json";

/// The directory, and the runs that it contained when the campaign began.
pub struct CorpusDir {
    dir: PathBuf,
    /// The runs that the campaign can use, by name. The name of a run is derived from its content.
    before: BTreeMap<String, Scenario>,
    /// Files of runs whose scenario has changed since they were saved.
    outdated: Vec<PathBuf>,
}

impl CorpusDir {
    /// Reads the directory, or creates it. In a campaign of `given` scenarios, only their runs are used.
    ///
    /// A file that this version of Trial cannot read is left out with a note: the corpus may come from another version,
    /// and is no reason to stop.
    pub fn open(dir: &Path, given: &[Scenario], note: &mut dyn FnMut(&str)) -> Result<CorpusDir, String> {
        fs::create_dir_all(dir)
            .map_err(|error| format!("--corpus {} cannot be created: {error}", dir.shown()))?;
        let (mut before, mut outdated) = (BTreeMap::new(), Vec::new());
        for file in scenario::named::files_below(dir)? {
            let name = file.file_name().unwrap_or_default().to_string_lossy().into_owned();
            // Text that is no UTF-8 is left out like any other text that is no scenario.
            let loaded = Source::read(&file).ok().and_then(|source| scenario::load(&source.text, &[]).ok());
            match loaded {
                Some(scenario) if !given.is_empty() && !given.iter().any(|it| is_run_of(&scenario, it)) => {
                    // A run of a scenario that this campaign does not have may serve another campaign.
                    if given.iter().any(|it| it.name == scenario.name) {
                        outdated.push(file);
                    }
                }
                // A corpus may come from elsewhere. It starts no command that the user has not named.
                Some(scenario) if given.is_empty() && scenario.starts_commands() => {}
                Some(scenario) => {
                    before.insert(name.trim_end_matches(ENDING).into(), scenario);
                }
                None => {
                    let file = crate::report::commands::path(&file);
                    note(&format!("note: {file} is left out; `trial check {file}` says why\n"));
                }
            }
        }
        Ok(CorpusDir { dir: dir.into(), before, outdated })
    }

    /// The runs as a starting point for strategies.
    pub fn corpus(&self) -> Corpus {
        Corpus::of(self.before.values().cloned())
    }

    /// Writes the new runs, and removes those that reach nothing more than the others. Returns a line for the user.
    pub fn save(&self, found: &InterestingRuns) -> Result<String, String> {
        let kept = found.kept();
        let file = |name: &str| self.dir.join(format!("{name}{ENDING}"));
        let new: Vec<_> = kept.iter().filter(|(name, _)| !self.before.contains_key(*name)).collect();
        for (name, scenario) in &new {
            write_file(&file(name), &text(scenario))?;
        }
        let superfluous = self.before.keys().filter(|name| found.repeated(name) && !kept.contains_key(*name));
        let superfluous: Vec<PathBuf> = superfluous.map(|name| file(name)).collect();
        for old in self.outdated.iter().chain(&superfluous) {
            fs::remove_file(old).map_err(|error| format!("{} cannot be removed: {error}", old.shown()))?;
        }
        let all = counted(self.before.len() + new.len() - superfluous.len(), "run");
        let removed = self.outdated.len() + superfluous.len();
        Ok(format!("corpus {}: {all}, {} of them new, {removed} removed", self.dir.shown(), new.len()))
    }
}

/// Whether `run` is `scenario` as it is today, with drawn faults added.
fn is_run_of(run: &Scenario, scenario: &Scenario) -> bool {
    let bare =
        |it: &Scenario| Scenario { seed: None, nemesis: None, faults: Vec::new(), ..prepared(it.clone()) };
    run.faults.starts_with(&scenario.faults) && bare(run) == bare(scenario)
}
