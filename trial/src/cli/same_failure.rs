//! Finds a failure again after a log or a debug agent has changed its run: with the same faults, and another seed.

use trial_sim::{
    check::Label,
    judge::failure::{BEFORE_ORIGIN, origin_word, without_origin},
};

use super::{
    failure_changes::FailureChanges,
    failures::occurs,
    interrupt,
    launch::{EngineName, Launch},
    progress,
};
use crate::{
    campaign::failures::renamed::{recorded_service, service_of},
    explain::is_program_failure,
    report::{Summary, Verdict, summary::Broken},
    scenario::{
        Scenario,
        values::{CheckName, Seed},
    },
};
use trial_sim::judge::expectation::Expectation;

/// The number of seeds that a search tries by default.
pub const SEEDS: u64 = 50;

/// The failure that a run directory or a repro has recorded.
pub struct RecordedFailure {
    pub check: String,
    /// The name of a program's own failure. Without one, any violation of the check is the same failure.
    name: Option<String>,
    /// The service that failed, for a name of an earlier version.
    service: Option<String>,
    /// The names of all failures of the recorded run. Empty if an earlier version has recorded it.
    all: Vec<String>,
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
    /// What has become of each recorded failure, and which are new.
    pub changes: FailureChanges,
}

impl RecordedFailure {
    /// `summary` is that of the run directory, if there is one. `None` if no failure is recorded.
    pub fn of(scenario: &Scenario, summary: Option<&Summary>) -> Option<RecordedFailure> {
        let (check, name) = match summary {
            Some(it) if it.verdict != Verdict::Fail => return None,
            Some(it) => (it.main_violation(&scenario.expect)?.check.as_str(), &it.programs.failure),
            None => {
                let origin = scenario.origin.as_ref()?;
                (trial_library::bucket::check_of(origin.bucket.as_ref()?), &origin.cause)
            }
        };
        // No run violates `run_timeout` or a check that was renamed, so a search for it would always say "fixed".
        trial_sim::check::info(check)?;
        let focus =
            summary.map(|it| &it.programs).filter(|it| it.stalls.is_empty()).and_then(|it| it.focus.as_ref());
        let all = summary.map(|it| &it.programs.names).or(scenario.origin.as_ref().map(|it| &it.failures));
        Some(RecordedFailure {
            service: focus.map_or_else(|| recorded_service(scenario), |it| service_of(scenario, &it.program)),
            all: all.cloned().unwrap_or_default(),
            check: check.into(),
            name: name.clone().filter(|it| is_program_failure(it)),
            without: summary.map_or(Vec::new(), |it| it.without.clone()),
        })
    }

    /// Whether a run has the failure, also behind another one.
    pub fn is_shown_by(&self, scenario: &Scenario, summary: &Summary) -> bool {
        failures_of(scenario, summary).any(|(name, broken)| self.is(name, broken))
    }

    /// Its name, or that of its check.
    fn label(&self) -> &str {
        self.name.as_deref().unwrap_or(&self.check)
    }

    /// Whether it is the violation with this name.
    fn is(&self, now: &str, broken: &Broken) -> bool {
        let Some(name) = &self.name else { return broken.check == self.check };
        if !self.all.is_empty() || without_origin(name) != name {
            return is_same(name, now, broken);
        }
        // An earlier version has named no origin.
        let origin = now.split_once(BEFORE_ORIGIN).filter(|_| broken.check != "verify_passes");
        let service = origin.and_then(|(_, origin)| origin.split('-').next());
        is_same(name, without_origin(now), broken)
            && service.zip(self.service.as_deref()).is_none_or(|(own, recorded)| own == origin_word(recorded))
    }

    /// The name that a violation has in the recording, if it is there.
    fn recorded_name(&self, now: &str, broken: &Broken) -> Option<&str> {
        let other = || {
            self.all
                .iter()
                .find(|it| *it == now)
                .or_else(|| self.all.iter().find(|it| is_same(it, now, broken)))
        };
        if self.is(now, broken) { Some(self.label()) } else { other().map(String::as_str) }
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
        let faults = Scenario { seed: Some(seed), ..crate::search::written_out(changed, seed.0) };
        let bar = progress::bar(seeds, shows_progress);
        let changes = FailureChanges::of(self.label(), &self.all);
        let mut search = SeedSearch { found: None, tried: 0, others: 0, changes };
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
            for (name, broken) in failures_of(&scenario, &summary) {
                search.changes.add(self.recorded_name(name, broken), name, &broken.headline, seed);
            }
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

/// The violations of a run that its scenario does not expect, each with its name.
fn failures_of<'a>(
    scenario: &'a Scenario,
    summary: &'a Summary,
) -> impl Iterator<Item = (&'a str, &'a Broken)> {
    let main = summary.main_violation(&scenario.expect);
    let named = summary
        .violations
        .iter()
        .enumerate()
        .map(|(nth, broken)| (summary.programs.names.get(nth).unwrap_or(&broken.check).as_str(), broken));
    named.filter(move |(_, broken)| {
        main.is_some_and(|main| main.check == broken.check)
            || scenario.expect.first_unexpected([broken.check.as_str()]).is_some()
    })
}

/// Whether a recorded name is that of a violation, which is called `now`.
fn is_same(recorded: &str, now: &str, broken: &Broken) -> bool {
    // Without a stack trace, the hash in a name covers the last printed line. A log changes that line.
    let is_by_output = broken.lines.iter().any(|it| it.0 == Label::Printed.text());
    let is_ignored = |it: char| is_by_output && (it.is_ascii_digit() || it == '-');
    let [recorded, now] = [recorded, now].map(|name| {
        let (words, origin) = name.split_at(without_origin(name).len());
        (words.trim_end_matches(is_ignored), origin)
    });
    recorded == now
}

impl SeedSearch {
    /// The result in one line.
    pub fn sentence(&self) -> String {
        let SeedSearch { found, tried, others, .. } = self;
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
