//! Gives a bucket to each bug that runs show only after another failure.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use super::{desk::RunExecutor, watch::CampaignTotals, wire::JudgeEngine};
use crate::{
    cli::findings::CampaignDir,
    scenario::{
        Scenario,
        file::Property,
        values::{CheckName, Seed},
    },
    search::{
        bucket::Signature,
        fuzz::{BestRun, Failure, FoundFailure},
        hidden::HiddenKind,
    },
};

/// Adds the bugs that runs show only after another failure. Each has a repro of its own, which one check alone judges.
pub fn uncover(
    found: &mut BTreeMap<String, FoundFailure>,
    seen: &mut CampaignTotals,
    executor: &RunExecutor<'_>,
    findings: &CampaignDir,
    took: Duration,
) {
    let alone = seen.hidden.alone(|cause| found.contains_key(cause));
    let hidden: Vec<(String, HiddenKind)> =
        alone.map(|(cause, kind)| (cause.clone(), kind.clone())).collect();
    for (cause, kind) in hidden {
        let HiddenKind { runs, behind, best } = kind;
        let shown = best.iter().find_map(|(run, signature)| judged_alone(&cause, run, *signature, executor));
        let Some((best, failure)) = shown else { continue };
        let line = format!("{} {:#x} {}\n", best.index, best.seed, best.scenario.name);
        // Without the file, the bucket still has its repro.
        let _ = findings.keep(&cause, "seeds.txt", &line);
        seen.noticed.entry(cause.clone()).or_default().insert(failure.kind());
        seen.times.entry(cause.clone()).or_default().insert(best.scenario.name.clone(), runs);
        let after = seen.runs;
        found.insert(cause, FoundFailure { failure, best, times: runs, after, found_in: took, behind });
    }
}

/// The run again, judged by one check alone. `None` if it does not fail for the same cause.
fn judged_alone(
    cause: &str,
    run: &BestRun,
    signature: Signature,
    executor: &RunExecutor<'_>,
) -> Option<(BestRun, Failure)> {
    let check = CheckName(signature.check());
    let only = Property { check, topic: None, event: None, at_least: None, when: None, within: None };
    let scenario = Scenario { properties: vec![only], ..Scenario::clone(&run.scenario) };
    let (mut worker, seed) = (executor.worker(), Seed(run.seed));
    let (summary, shown) = executor.judge(&mut worker, &scenario, seed, JudgeEngine::Direct).ok()?;
    let headline = summary.main_violation(&scenario.expect)?.headline.clone();
    let failure = Failure::Broken { signature: shown?.parse().ok()?, headline };
    let is_it = executor.kind_of(
        signature.check(),
        &executor.explain(&mut worker, &scenario, seed)?.cause,
        &scenario,
    ) == cause;
    is_it.then(|| (BestRun { scenario: Arc::new(scenario), digest: summary.digest, ..run.clone() }, failure))
}
