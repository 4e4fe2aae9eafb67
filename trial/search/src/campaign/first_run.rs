//! The run without faults before a campaign: do the programs work at all?

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use trial_sim::{check::Label, family::campaign_seed};

use super::{desk::RunExecutor, plan::Plan, pool::WorkerSlot, wire::JudgeEngine};
use crate::{
    report::{
        campaign::{INCONCLUSIVE, met::Encounters},
        failure::paragraph,
        programs::is_of_cluster,
    },
    scenario::{Scenario, values::Seed},
    search::bucket::Signature,
    search::explore::learn::usage_within,
    search::fuzz::{Failure, FinishedRun, Proposal},
};

/// What the runs without faults leave to the campaign.
pub struct FirstRuns {
    /// If all scenarios are stacks that do not work: their runs, which take the place of the campaign.
    pub broken: Vec<FinishedRun>,
    /// The scenarios that lose a race at their start, and work with `retry_start`.
    pub raced: Vec<String>,
    /// Their worker. Its trunk may also serve the first family.
    pub worker: WorkerSlot,
}

/// Runs each scenario with programs once without faults, and calls `tell` about each that does not pass. These runs do not
/// count, unless they are `broken`.
pub fn check(
    plan: &Plan,
    executor: &RunExecutor<'_>,
    tell: &mut dyn FnMut(&str),
) -> Result<FirstRuns, String> {
    let (mut worker, mut raced) = (executor.worker(), Vec::new());
    let broken = broken_runs(plan, executor, &mut worker, &mut raced, tell)?;
    Ok(FirstRuns { broken, raced, worker })
}

fn broken_runs(
    plan: &Plan,
    executor: &RunExecutor<'_>,
    worker: &mut WorkerSlot,
    raced: &mut Vec<String>,
    tell: &mut dyn FnMut(&str),
) -> Result<Vec<FinishedRun>, String> {
    let (campaign, mut tries) = (&plan.campaign, executor.tries_in(worker));
    let (mut names, mut broken) = (BTreeSet::new(), Vec::new());
    for scenario in campaign.scenarios.iter().filter(|it| names.insert(&it.name)) {
        let mut calm = Scenario { faults: Vec::new(), nemesis: None, ..scenario.clone() };
        calm.remove_stub_faults();
        let is_meant_to_fail = !scenario.expect.violated().is_empty()
            || !scenario.plant.is_empty()
            || !plan.what.planted.is_empty();
        if scenario.programs().next().is_none()
            || is_meant_to_fail
            || calm == *scenario && !calm.waits_for_stack()
        {
            continue;
        }
        let mut proposal = Proposal {
            index: campaign.shard.index(broken.len() as u64),
            // The run 0 would be repeated, as a test of determinism.
            nth: 1,
            by: "given",
            seed: campaign_seed(scenario, campaign.base, 0),
            scenario: plan.with_requirements(&calm.into()),
            watched: false,
        };
        let Some(mut run) = tries(&proposal)? else { return Ok(Vec::new()) };
        if let Some(Failure::Broken { signature, headline }) = run.failure.clone()
            && signature == Signature::of_start_race()
        {
            Arc::make_mut(&mut proposal.scenario).retry_starts();
            let Some(again) = tries(&proposal)? else { return Ok(Vec::new()) };
            run = again;
            // If a second start fails, too, the order was not the cause.
            if run.failure.as_ref().is_none_or(|it| it.check() != "programs_can_run") {
                raced.push(scenario.name.clone());
                let then =
                    "Its first run shows the race. The others start a dead program again (`retry_start`)";
                let lines =
                    [paragraph("error", &headline, 5), paragraph("then", then, 2)].concat().join("\n");
                tell(&format!("{} has a race at its start\n{lines}\n\n", scenario.name));
            }
        }
        let Some(lines) = diagnosis(plan, executor, &run) else { continue };
        tell(&format!(
            "your stack does not work yet: {} does not pass without faults\n{}\n\n",
            scenario.name,
            lines.join("\n")
        ));
        // `verify` may count on the faults that the scenario lists.
        let never_starts = run.failure.as_ref().is_some_and(|it| it.check() == "programs_can_run");
        if scenario.waits_for_stack() && (scenario.faults.is_empty() || never_starts) {
            broken.push(run);
        }
    }
    Ok(if broken.len() == names.len() { broken } else { Vec::new() })
}

/// Learns what the programs of each scenario with `explore` do. Returns what they can meet, by the scenario's name.
pub fn learn(plan: &Plan) -> Result<BTreeMap<String, Encounters>, String> {
    let mut all = BTreeMap::new();
    for it in plan.campaign.scenarios.iter().filter(|it| it.explores()) {
        match usage_within(it, plan.campaign.limits.run) {
            Some(usage) => all.insert(it.name.clone(), Encounters::possible(it, &usage)),
            None if crate::interrupt::interrupted() => break,
            None => {
                return Err(format!("the first run of {} did not end in time: raise --run-timeout", it.name));
            }
        };
    }
    Ok(all)
}

/// The error and the likely next step. `None` if the run passes, or its failure is known or one of the cluster.
fn diagnosis(plan: &Plan, executor: &RunExecutor<'_>, run: &FinishedRun) -> Option<Vec<String>> {
    let (error, mut step) = match &run.failure {
        Some(it)
            if is_of_cluster(it.check()) || plan.is_new(&run.kind()?, &[it.kind()].into()) == Some(false) =>
        {
            return None;
        }
        Some(it) => (it.headline(), usual_step(it).map(String::from)),
        None => {
            let step = "compare the addresses and topics of the programs with those of the scenario; `trial run` keeps their logs";
            (run.against.iter().find(|it| it.0 == INCONCLUSIVE)?.1.as_str(), Some(step.into()))
        }
    };
    let mut lines = paragraph("error", error, 5);
    if !matches!(run.failure, None | Some(Failure::TooLong | Failure::Memory(_) | Failure::Crashed(_)))
        && let Ok((summary, _)) =
            executor.judge(&mut executor.worker(), &run.scenario, Seed(run.seed), JudgeEngine::Direct)
    {
        let printed = summary.programs.history.iter().rfind(|it| it.label == "printed");
        lines.extend(printed.into_iter().flat_map(|it| paragraph(&it.label, &it.text, 3)));
        for (label, text) in summary.violations.iter().take(1).flat_map(|it| &it.lines) {
            if label == Label::Try.text() {
                step = Some(text.clone());
            } else if [Label::Probe, Label::Refused, Label::Holds].iter().any(|it| label == it.text()) {
                lines.extend(paragraph(label, text, 3));
            }
        }
    }
    lines.extend(step.iter().flat_map(|it| paragraph(Label::Try.text(), it, 3)));
    Some(lines)
}

fn usual_step(failure: &Failure) -> Option<&'static str> {
    Some(match (failure, failure.check()) {
        (Failure::TooLong, _) => "raise --run-timeout, or shorten the phases",
        (Failure::Memory(_), _) => "raise --run-memory",
        // The headline has the advice.
        (Failure::Crashed(_) | Failure::Differs(_), _) | (_, "programs_can_run") => return None,
        (_, "programs_do_not_fail") => {
            "check its `env`, and that it can read the input. If it only starts too early, give the programs `ready` and `after`"
        }
        (_, check) if crate::explain::is_requirement(check) => {
            "check the programs' settings, and whether the scenario should require this"
        }
        _ => "check in the logs that the programs accept the input, and that `verify` looks where they write",
    })
}
