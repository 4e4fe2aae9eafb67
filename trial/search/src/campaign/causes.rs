//! Names the cause of failing runs, so that one bug makes one bucket.

use std::{collections::BTreeMap, sync::Mutex};

use crate::explain::LaterFailure;

/// To explain a run takes longer than the run. Of the runs in which the checks find the same, this many are
/// explained ...
const FIRST: u64 = 8;
/// ... and then one in this many, as long as all have had the same causes. The others get these causes.
const THEN_ONE_IN: u64 = 8;

/// The cause of a failure, and what else went wrong in its run.
type Causes = (String, Vec<LaterFailure>);

/// The causes that were found in a campaign, by all that the checks found in a run.
#[derive(Default)]
pub struct KnownCauses(Mutex<BTreeMap<String, CausesOfFindings>>);

#[derive(Default)]
struct CausesOfFindings {
    /// How many runs had these findings.
    runs: u64,
    /// The causes of the first one that was explained.
    first: Option<Causes>,
    /// Whether another one had other causes.
    differ: bool,
}

impl KnownCauses {
    /// The causes of the next run with these `findings`. `explain` looks for them. It is called only if that is worth the
    /// time.
    pub fn name(&self, findings: &str, explain: impl FnOnce() -> Option<Causes>) -> Option<Causes> {
        let usual = {
            let mut all = self.0.lock().ok()?;
            let known = all.entry(findings.into()).or_default();
            known.runs += 1;
            let is_explained = known.differ || known.runs <= FIRST || known.runs % THEN_ONE_IN == 0;
            known.first.clone().filter(|_| !is_explained)
        };
        if usual.is_some() {
            return usual;
        }
        // Other threads go on meanwhile.
        let causes = explain()?;
        let mut all = self.0.lock().ok()?;
        let known = all.entry(findings.into()).or_default();
        let first = known.first.get_or_insert_with(|| causes.clone());
        known.differ |= names(first) != names(&causes);
        Some(causes)
    }
}

fn names((cause, later): &Causes) -> Vec<&String> {
    [cause].into_iter().chain(later.iter().map(|it| &it.cause)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How many of 100 runs with the same findings are explained. Each must get its own cause.
    fn explained(cause_of: impl Fn(u64) -> &'static str) -> u64 {
        let causes = KnownCauses::default();
        let mut explained = 0;
        for run in 1..=100 {
            let named = causes.name("no_duplicates/3f7a", || {
                explained += 1;
                Some((cause_of(run).into(), Vec::new()))
            });
            assert_eq!(named.expect("the cause was found").0, cause_of(run), "run {run}");
        }
        explained
    }

    #[test]
    fn most_runs_get_the_usual_cause() {
        assert_eq!(explained(|_| "appended-twice"), 19);
        assert_eq!(KnownCauses::default().name("another/0000", || None), None);
    }

    #[test]
    fn every_run_is_explained_once_the_same_findings_have_had_two_causes() {
        assert_eq!(explained(|run| if run % 3 == 0 { "reused-sequence" } else { "appended-twice" }), 100);
    }
}
