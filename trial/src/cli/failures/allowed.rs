//! `trial run --allow-known`: a run that shows only open failures breaks no build.

use std::collections::BTreeSet;

use super::list::{FailureList, Standing, State, kind_in};
use crate::{
    cli::reports::Reported,
    escape::{github::message, markdown::sentence},
    explain::Case,
    report::{
        Summary, Verdict, ci,
        test_report::{self, Outcome},
    },
    scenario::Scenario,
    search::{bucket::Signature, hidden::is_independent},
};
use trial_sim::judge::expectation::Expectation;

/// The kinds of failure of a run, as a campaign would name them.
#[derive(Default)]
pub struct RunFailures {
    known: Vec<String>,
    /// Each with its headline.
    new: Vec<String>,
}

impl RunFailures {
    /// Repeats a failed run to name its failures. Empty if no failure is open, or if the run misses its `expect`.
    pub fn of(scenario: &Scenario, summary: &Summary, kept: &FailureList) -> RunFailures {
        let mut all = RunFailures::default();
        let is_missing = scenario.expect.violated().iter().any(|it| !summary.broken().contains(&it.0));
        if summary.verdict != Verdict::Fail || is_missing || kept.in_state(State::Open).next().is_none() {
            return all;
        }
        let Some((case, cause, later)) = Case::with_causes(scenario, summary.seed.0) else { return all };
        let first = Signature::of_violation(&case.violation, &case.names);
        let later = later.into_iter().filter(|it| {
            is_independent(first.check(), it)
                && scenario.expect.first_unexpected([it.signature.check()]).is_some()
        });
        let later = later.map(|it| (it.cause, it.signature, it.headline));
        for (cause, signature, headline) in [(cause, first, case.violation.headline)].into_iter().chain(later)
        {
            let kind = kind_in(signature.check(), &cause, scenario);
            match kept.standing(&kind, &BTreeSet::from([signature.to_string()])) {
                Standing::Known => all.known.push(kind),
                _ => all.new.push(format!("{kind}: {headline}")),
            }
        }
        all
    }

    pub fn are_all_known(&self) -> bool {
        !self.known.is_empty() && self.new.is_empty()
    }

    /// A line for each failure.
    pub fn text(&self) -> String {
        let known = self.known.iter().map(|it| format!("known  {it}\n"));
        let verdict = self.are_all_known().then(|| "no new failures\n".to_string());
        known.chain(self.new.iter().map(|it| format!("NEW    {it}\n"))).chain(verdict).collect()
    }
}

/// The reports of a run whose failures are all known.
pub struct KnownRun<'a>(pub &'a ci::Case<'a>, pub &'a RunFailures);

impl KnownRun<'_> {
    fn remark(&self) -> String {
        format!("{} shows only known failures: {}", self.0.summary.scenario, self.1.known.join(", "))
    }
}

impl Reported for KnownRun<'_> {
    fn junit(&self) -> String {
        let mut tests = ci::tested(self.0);
        let cases = tests.suites.iter_mut().flat_map(|it| &mut it.cases);
        for case in cases.filter(|it| it.outcome == Outcome::Failed) {
            (case.outcome, case.message) = (Outcome::Skipped, format!("known: {}", case.message));
        }
        test_report::junit(&tests)
    }

    fn github(&self) -> String {
        format!("::warning title=known failure::{}\n", message(&self.remark()))
    }

    fn markdown(&self) -> String {
        format!("### ⚠️ {}\n\n", sentence(&self.remark()))
    }

    fn json(&self) -> Result<String, String> {
        self.0.json()
    }
}
