//! Finds a failure again after a log or a debug agent has changed its run: with the same faults, and another seed.

use trial_sim::{check::Label, world::director::nemesis};

use super::{
    failures::occurs,
    interrupt,
    launch::{EngineName, Launch},
    progress,
};
use crate::{
    explain::is_program_failure,
    report::{Summary, Verdict},
    scenario::{
        Scenario,
        values::{CheckName, Seed},
    },
};

/// The number of seeds that a search tries by default.
pub const SEEDS: u64 = 50;

/// The failure that a run directory or a repro has recorded.
pub struct RecordedFailure {
    pub check: String,
    /// The name of a program's own failure. Without one, any violation of the check is the same failure.
    name: Option<String>,
    /// The checks that were switched off.
    without: Vec<CheckName>,
}

/// The result of [`RecordedFailure::search`].
pub struct SeedSearch {
    /// The scenario with its faults written out and the seed that fails, and the summary of that run.
    pub found: Option<(Scenario, Summary)>,
    /// How many seeds were tried, with the recorded one.
    pub tried: u64,
    /// How many of them violate the same check in another way.
    pub others: u64,
}

impl RecordedFailure {
    /// `summary` is that of the run directory, if there is one. `None` if no failure is recorded.
    pub fn of(scenario: &Scenario, summary: Option<&Summary>) -> Option<RecordedFailure> {
        let (check, name) = match summary {
            Some(it) if it.verdict != Verdict::Fail => return None,
            Some(it) => (it.main_violation(&scenario.expect)?.check.as_str(), &it.programs.failure),
            None => {
                let origin = scenario.origin.as_ref()?;
                (origin.bucket.as_ref()?.split_once('/')?.0, &origin.cause)
            }
        };
        // No run violates `run_timeout` or a check that was renamed, so a search for it would always say "fixed".
        trial_sim::check::info(check)?;
        Some(RecordedFailure {
            check: check.into(),
            name: name.clone().filter(|it| is_program_failure(it)),
            without: summary.map_or(Vec::new(), |it| it.without.clone()),
        })
    }

    pub fn is_shown_by(&self, scenario: &Scenario, summary: &Summary) -> bool {
        let main = summary.main_violation(&scenario.expect).filter(|it| it.check == self.check);
        let (Some(main), Some(name)) = (main, &self.name) else { return main.is_some() };
        // Without a stack trace, the hash in a name covers the last printed line. A log changes that line.
        let is_by_output = main.lines.iter().any(|it| it.0 == Label::Printed.text());
        let is_ignored = |it: char| is_by_output && (it.is_ascii_digit() || it == '-');
        let now = summary.programs.failure.as_deref().unwrap_or_default();
        now.trim_end_matches(is_ignored) == name.trim_end_matches(is_ignored)
    }

    /// Runs the `changed` scenario with the faults that the recorded `seed` draws, until one of `seeds` seeds shows the
    /// failure. The recorded seed is first. `run` makes each run. Ctrl-c ends the search.
    pub fn search(
        &self,
        changed: &Scenario,
        seed: Seed,
        mut run: impl FnMut(&Launch<'_>) -> Summary,
        seeds: u64,
        shows_progress: bool,
    ) -> SeedSearch {
        let faults = Scenario { seed: Some(seed), ..nemesis::written_out(changed, seed.0) };
        let bar = progress::bar(seeds, shows_progress);
        let mut search = SeedSearch { found: None, tried: 0, others: 0 };
        while search.tried < seeds.max(1) && !interrupt::interrupted() {
            let seed = occurs::seed_at(&faults, search.tried);
            let scenario = Scenario { seed: Some(seed), ..faults.clone() };
            let launch = Launch {
                scenario: &scenario,
                seed,
                engine: EngineName::Direct,
                until: None,
                stop_at_first: false,
                without: self.without.clone(),
                bar: false,
            };
            let summary = run(&launch);
            search.tried += 1;
            if self.is_shown_by(&scenario, &summary) {
                search.found = Some((scenario, summary));
                break;
            }
            search.others += u64::from(summary.broken().contains(&self.check.as_str()));
            bar.inc(1);
        }
        bar.finish_and_clear();
        search
    }
}

impl SeedSearch {
    /// The result in one line.
    pub fn sentence(&self) -> String {
        let SeedSearch { found, tried, others } = self;
        match found {
            Some(_) if *tried == 1 => "the same failure occurs with the same seed".into(),
            Some((_, Summary { seed, .. })) => {
                format!("the same faults give the same failure with another seed: {seed} ({tried} tried)")
            }
            None if *others == 0 => format!("the same faults give that failure with none of {tried} seeds"),
            None => format!(
                "the same faults give that failure with none of {tried} seeds, and another failure with {others}"
            ),
        }
    }
}
