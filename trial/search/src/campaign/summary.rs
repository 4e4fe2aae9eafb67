//! The summary and the exit code of a campaign.

use std::{path::Path, time::Duration};

use trial_library::exit::Exit;
use trial_sim::{check::CATALOGUE, simulate::looked_at};

use super::{meter, plan::Plan, totals::CampaignTotals};
use crate::{
    interrupt,
    report::{
        Build,
        campaign::{Bucket, CampaignSummary, FORMAT, ScenarioRuns},
        repository::path_in_repository,
    },
};

/// The summary of the runs so far.
pub fn summary(plan: &Plan, seen: &CampaignTotals, buckets: Vec<Bucket>, took: Duration) -> CampaignSummary {
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let mut summary = CampaignSummary {
        format: FORMAT,
        build: Build::this(),
        what: plan.what.clone(),
        of: plan.campaign.shard.of,
        shards: vec![plan.campaign.shard.nth],
        scenarios: ran(plan, seen),
        runs: seen.runs,
        starts: seen.starts.clone(),
        faults_hit: Some(seen.hits.count()),
        cpu: meter::cpu_time(),
        broken: seen.broken.clone(),
        simulated_ms: millis(seen.simulated),
        took_ms: millis(took),
        interrupted: interrupt::interrupted(),
        folder: path_in_repository(Path::new(".")).unwrap_or_default(),
        regressions: seen.past.fixed.clone(),
        gone: seen.past.gone.clone(),
        events: seen.events.iter().map(|(kind, count)| ((*kind).into(), *count)).collect(),
        assertions: seen.assertions.clone(),
        unreached: seen
            .landmarks
            .iter()
            .flat_map(|it| it.missing())
            .map(|landmark| landmark.about().to_string())
            .collect(),
        buckets,
        kinds: seen.kinds.clone(),
        exit: 0,
    };
    for bucket in &mut summary.buckets {
        let place = bucket.file.take();
        bucket.file = place.and_then(|(file, line)| Some((path_in_repository(Path::new(&file))?, line)));
    }
    summary.rank();
    summary.update_commands();
    summary.exit = exit_code(&summary).code();
    summary
}

/// The number of runs for each scenario, in the order of the command line.
fn ran(plan: &Plan, seen: &CampaignTotals) -> Vec<ScenarioRuns> {
    let drawn = plan.campaign.scenarios.is_empty().then(|| {
        let on_kafka = plan.kafka.as_ref().and_then(|_| plan.search().propose());
        let judged = on_kafka.map(|it| looked_at(&it.scenario, &plan.campaign.without));
        let looks = |name: &'static str| {
            !plan.campaign.without.contains(name) && judged.as_ref().is_none_or(|it| it.contains(&name))
        };
        let is_unconditional = |name| crate::fuzz::unconditional_checks().any(|it| it == name);
        let all = CATALOGUE.iter().filter(|check| !plan.campaign.unlimited || is_unconditional(check.name));
        let all = all.filter(|check| looks(check.name)).map(|check| check.name.to_string());
        let mut ran = seen.ran("drawn", None, all.collect());
        // A random cluster of the model need not have work for each client.
        ran.inconclusive.take_if(|_| plan.kafka.is_none());
        ran
    });
    let mut given: Vec<ScenarioRuns> = Vec::new();
    for scenario in &plan.campaign.scenarios {
        if given.iter().all(|ran| ran.name != scenario.name) {
            let file = plan.files.get(&scenario.name).map(|(file, _)| file.clone());
            let checks = looked_at(scenario, &plan.campaign.without);
            let checks = checks.into_iter().map(str::to_string).collect();
            let mut ran = seen.ran(&scenario.name, file, checks);
            // The outages of `explore` are long on purpose.
            ran.against.retain(|it| {
                !scenario.explores() || !["lag", "produce_latency"].contains(&it.requirement.as_str())
            });
            given.push(ran);
        }
    }
    drawn.into_iter().chain(given).collect()
}

/// The exit code of a campaign with these results.
pub fn exit_code(summary: &CampaignSummary) -> Exit {
    let parts = summary.buckets.iter().any(|bucket| !bucket.parts.is_empty());
    let found = summary.counted().next().is_some();
    match () {
        () if parts => Exit::NotDeterministic,
        () if summary.interrupted => Exit::Interrupted,
        () if summary.what.canary => {
            if found {
                Exit::Ok
            } else {
                Exit::Failed
            }
        }
        () if found || summary.regressed().any(|it| it.verdict == crate::report::Verdict::Fail) => {
            Exit::Failed
        }
        () if summary.regressed().next().is_some() || summary.is_inconclusive() => Exit::Inconclusive,
        () => Exit::Ok,
    }
}
