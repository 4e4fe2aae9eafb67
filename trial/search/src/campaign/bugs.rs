//! Gives a bucket to each bug that runs show only after another failure.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use super::{desk::RunExecutor, plan::Plan, totals::CampaignTotals, wire::JudgeEngine};
use crate::{
    explain::LaterFailure,
    saved::findings::CampaignDir,
    scenario::{
        Scenario,
        file::Property,
        values::{CheckName, Seed},
    },
    search::{
        fuzz::{BestRun, Failure, FoundFailure},
        hidden::HiddenKind,
    },
};

/// A campaign uncovers at most this many new bugs. Each takes time to shrink, and one is enough to break the build.
const MOST_NEW: usize = 10;

/// Adds the bugs that runs show only after another failure. Each has a repro of its own, which reports it first.
pub(crate) fn uncover(
    found: &mut BTreeMap<String, FoundFailure>,
    seen: &mut CampaignTotals,
    executor: &RunExecutor<'_>,
    plan: &Plan,
    findings: &CampaignDir,
    took: Duration,
) {
    let alone = seen.hidden.alone(|cause| found.contains_key(cause));
    let hidden: Vec<(String, HiddenKind)> =
        alone.map(|(cause, kind)| (cause.clone(), kind.clone())).collect();
    let mut new = 0;
    for (cause, kind) in hidden {
        let HiddenKind { runs, behind, best, is_independent } = kind;
        let is_new = plan.is_new(&cause, &BTreeSet::new()) != Some(false);
        if is_new && new == MOST_NEW {
            continue;
        }
        let shown = best.iter().find_map(|(run, later)| judged_alone(run, later, is_independent, executor));
        let Some((best, failure)) = shown else { continue };
        new += usize::from(is_new);
        let line = format!("{} {:#x} {}\n", best.index, best.seed, best.scenario.name);
        // Without the file, the bucket still has its repro.
        let _ = findings.keep(&cause, "seeds.txt", &line);
        seen.noticed.entry(cause.clone()).or_default().insert(failure.kind());
        seen.times.entry(cause.clone()).or_default().insert(best.scenario.name.clone(), runs);
        let after = seen.runs;
        found.insert(cause, FoundFailure { failure, best, times: runs, after, found_in: took, behind });
    }
}

/// The run again, with a later failure as its first. `None` if it does not fail for the same cause.
fn judged_alone(
    run: &BestRun,
    later: &LaterFailure,
    is_independent: bool,
    executor: &RunExecutor<'_>,
) -> Option<(BestRun, Failure)> {
    let (mut scenario, signature) = (Scenario::clone(&run.scenario), later.signature);
    if is_independent {
        // `properties` cannot switch off requirements or the checks of programs.
        scenario.origin.get_or_insert_default().report_first = Some(later.identity.clone());
    } else {
        let check = CheckName(signature.check());
        scenario.properties =
            vec![Property { check, topic: None, event: None, at_least: None, when: None, within: None }];
    }
    let (mut worker, seed) = (executor.worker(), Seed(run.seed));
    let (summary, shown) = executor.judge(&mut worker, &scenario, seed, JudgeEngine::Direct).ok()?;
    let headline = summary.main_violation(&scenario.expect)?.headline.clone();
    let failure = Failure::Broken { signature: shown?.parse().ok()?, headline };
    let is_it = executor.kind_of(
        signature.check(),
        &executor.explain(&mut worker, &scenario, seed)?.cause,
        &scenario,
    ) == later.cause;
    is_it.then(|| (BestRun { scenario: Arc::new(scenario), digest: summary.digest, ..run.clone() }, failure))
}
