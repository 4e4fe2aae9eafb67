//! Runs past failures again before a campaign starts, to see whether they still pass.

use std::{path::PathBuf, sync::Mutex};

use super::{desk::RunExecutor, pool::WorkerSlot, wire::JudgeEngine};
use crate::{
    campaign::failures::{
        list::{FailureList, name_of},
        occurs::{self, Rerun},
    },
    report::{
        Verdict,
        campaign::{GoneFailure, Regression},
    },
    scenario::{Scenario, values::Seed},
    shown::ShowPath,
};

/// At most this many seeds are tried before the campaign to see whether an open failure still occurs.
const MOST_SEEDS: u64 = 300;

/// A scenario that failed in the past.
pub struct PastFailure {
    pub file: PathBuf,
    pub scenario: Scenario,
    /// It is known and not fixed.
    pub open: bool,
    /// It was made from a failure, and not written by hand.
    pub found: bool,
}

/// What running the past failures has shown.
#[derive(Clone, Debug, Default)]
pub struct PastResults {
    /// The results of those that are fixed.
    pub fixed: Vec<Regression>,
    /// The open ones that no longer occur.
    pub gone: Vec<GoneFailure>,
}

/// Runs the past failures, in parallel. None of them fails because of another one that is open in `kept`.
pub fn run(executor: &RunExecutor<'_>, all: Vec<PastFailure>, kept: &FailureList) -> PastResults {
    let waiting = Mutex::new(all.into_iter());
    let done = Mutex::new(PastResults::default());
    std::thread::scope(|scope| {
        for _ in 0..executor.campaign.jobs.max(1) {
            scope.spawn(|| {
                let mut worker = executor.worker();
                while (executor.keeps_waiting)() {
                    let next = waiting.lock().map(|mut all| all.next());
                    let Ok(Some(once)) = next else { return };
                    let (fixed, gone) = if once.open {
                        (None, no_longer(executor, &mut worker, once, kept))
                    } else {
                        (repeated(executor, &mut worker, once, kept), None)
                    };
                    if let Ok(mut done) = done.lock() {
                        done.fixed.extend(fixed);
                        done.gone.extend(gone);
                    }
                }
            });
        }
    });
    let mut done = done.into_inner().unwrap_or_default();
    done.fixed.sort_by(|one, other| one.file.cmp(&other.file));
    done.gone.sort_by(|one, other| one.name.cmp(&other.name));
    done
}

/// The verdict of one run of a past failure, and its reason. `None` after an interruption.
fn judged(
    executor: &RunExecutor<'_>,
    worker: &mut WorkerSlot,
    rerun: Rerun<'_>,
    seed: Seed,
) -> Option<(Verdict, Option<String>)> {
    let judged = executor.judge(worker, rerun.regression, seed, JudgeEngine::Direct);
    if !(executor.keeps_waiting)() {
        return None;
    }
    let (summary, noticed) = match judged {
        Ok(judged) => judged,
        Err(why) => return Some((Verdict::Fail, Some(why))),
    };
    if summary.verdict == Verdict::Fail && rerun.shows_only_others(seed, noticed) {
        return Some((Verdict::Pass, None));
    }
    let headline = summary.violations.first().map(|broken| broken.headline.clone());
    Some((summary.verdict, summary.because.or(headline)))
}

/// Runs a past failure that is fixed. `None` after an interruption.
fn repeated(
    executor: &RunExecutor<'_>,
    worker: &mut WorkerSlot,
    once: PastFailure,
    kept: &FailureList,
) -> Option<Regression> {
    let name = if once.found { name_of(&once.file) } else { once.scenario.name.clone() };
    let scenario = if once.found { occurs::as_regression(&once.scenario) } else { once.scenario };
    let seed = scenario.seed.unwrap_or(Seed(1));
    let rerun = Rerun { name: &name, regression: &scenario, planted: executor.campaign.museum, kept };
    let (verdict, because) = judged(executor, worker, rerun, seed)?;
    let because = because.filter(|_| verdict != Verdict::Pass);
    let file = once.file.shown().to_string();
    Some(Regression { name, file, verdict, because, was_fixed: once.found })
}

/// Runs an open failure with so many seeds that it would occur. `None` if it does, or after an interruption.
fn no_longer(
    executor: &RunExecutor<'_>,
    worker: &mut WorkerSlot,
    once: PastFailure,
    kept: &FailureList,
) -> Option<GoneFailure> {
    let seeds = occurs::enough_seeds(occurs::strength_of(&once.scenario)).min(MOST_SEEDS);
    let regression = occurs::as_regression(&once.scenario);
    let name = name_of(&once.file);
    let rerun = Rerun { name: &name, regression: &regression, planted: executor.campaign.museum, kept };
    let found = occurs::find(&regression, seeds, |seed| {
        Some(judged(executor, worker, rerun, seed)?.0 == Verdict::Fail)
    });
    let (None, seeds) = found? else { return None };
    Some(GoneFailure { name, seeds })
}
