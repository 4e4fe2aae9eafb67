//! Puts the failures of one bug into one bucket, once the campaign has shown which belong together.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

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

/// Joins the kinds of failure that come from one bug. One of them names the bucket; `noticed` has the other names.
pub fn join(found: &mut BTreeMap<String, FoundFailure>, seen: &mut CampaignTotals, findings: &CampaignDir) {
    for (kind, into) in seen.kinds.same(|kind| found.contains_key(kind)) {
        let (Some(one), true) = (found.get(&kind).cloned(), found.contains_key(&into)) else { continue };
        // If the files cannot be moved, both buckets stay.
        if findings.join(&kind, &into).is_err() {
            continue;
        }
        found.remove(&kind);
        for (name, other) in found.iter_mut() {
            if other.behind.remove(&kind) && *name != into {
                other.behind.insert(into.clone());
            }
        }
        let mut times = seen.times.remove(&kind).unwrap_or_default();
        if let Some(all) = found.get_mut(&into) {
            // Runs that show another failure first count for that one. They count here only if no others do.
            match (all.behind.is_empty(), one.behind.is_empty()) {
                (true, false) => times.clear(),
                (false, true) => {
                    seen.times.remove(&into);
                    (all.times, all.behind) = (0, BTreeSet::new());
                }
                _ => all.behind.extend(one.behind.into_iter().filter(|it| *it != into)),
            }
            all.times += times.values().sum::<u64>();
            all.after = all.after.min(one.after);
            all.found_in = all.found_in.min(one.found_in);
        }
        let all = seen.times.entry(into.clone()).or_default();
        times.into_iter().for_each(|(scenario, runs)| *all.entry(scenario).or_default() += runs);
        let noticed = seen.noticed.remove(&kind).unwrap_or_default();
        seen.noticed.entry(into).or_default().extend(noticed.into_iter().chain([kind]));
    }
}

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
    let is_it = executor.explain(&mut worker, &scenario, seed)?.cause == cause;
    is_it.then(|| (BestRun { scenario: Arc::new(scenario), digest: summary.digest, ..run.clone() }, failure))
}
