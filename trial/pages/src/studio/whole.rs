//! The page of `trial view` for a scenario of the studio. The scenario runs again, to record what caused each event.

use trial_model::printable::printable;
use trial_sim::{Scenario, simulate};

use super::running::Limits;
use crate::{
    explain::{Case, CauseRecorder, Needed, setup_of},
    report::{Summary, commands::NextSteps, human, summary::Decision},
    scenario::{self, values::Seed},
    view::{self, EventTexts, ViewedRun, Window},
};
use trial_sim::judge::expectation::Expectation;

/// The lines of the explanation: as many as `trial explain` prints.
const CHAIN: usize = 14;
/// The most events on the page.
const EVENTS: usize = 1_000_000;

/// The page of the run, or the reason why there is none. `took_ms` is how long the run took before.
pub fn page(text: &str, took_ms: u64, limits: Limits) -> Result<String, String> {
    let scenario = scenario::load(text, &[]).map_err(|_| "the scenario has mistakes")?;
    limits.check(&scenario)?;
    let seed = scenario.seed.unwrap_or(Seed(1));
    let recorder = CauseRecorder::new();
    let (mut options, exceeded) = limits.options(|| 0);
    options.scribe = Some(recorder.clone());
    let run = simulate(&scenario, seed.0, options);
    let mut summary = Summary::of(&scenario, &run, &limits.circumstances(&exceeded, took_ms));
    let (faults, mut violations) = (run.faults.clone(), run.violations.clone());
    let failed: Vec<&str> = violations.iter().map(|violation| violation.check).collect();
    let reported = scenario.expect.reported(&failed).map(str::to_owned);
    // The violation that the report is about comes first.
    violations.sort_by_key(|violation| Some(violation.check) != reported.as_deref());
    let (case, others) = match reported {
        Some(_) => (Case::from(&scenario, run, recorder.take()), None),
        None => (None, Some((run.names, recorder.take()))),
    };
    let of_case = case.as_ref().map(|case| (&case.names, &case.record));
    let of_others = others.as_ref().map(|(names, record)| (names, record));
    let (names, record) =
        of_case.or(of_others).ok_or("the reported violation is not among the violations")?;
    let decision = case.as_ref().and_then(Case::decision);
    summary.decision = decision.clone().map(|(what, but)| Decision { what, but });
    let chain = case.as_ref().map_or(Vec::new(), |case| case.chain(CHAIN));
    let file = crate::report::commands::quoted(&format!("{}.scenario.json", printable(&scenario.name)));
    let command = vec![format!("trial run {file} --seed {seed}")];
    let needed = case.as_ref().map(|case| Needed { command, ..case.needed_faults(&scenario, seed.0, None) });
    let viewed = ViewedRun {
        texts: &EventTexts::of_record(record, names),
        name: &scenario.name,
        about: human::head(&scenario, seed),
        verdict: summary.verdict.name(),
        but: summary.objection(),
        report: report(&summary, &scenario, seed),
        notes: Vec::new(),
        again: None,
        campaign: None,
        setup: &setup_of(&scenario),
        record,
        earlier: None,
        names,
        faults: &faults,
        violations: &violations,
        partition: case.as_ref().and_then(|case| case.focus.partition),
        chain: &chain,
        needed: needed.as_ref(),
        decision,
        lost: &summary.lost,
        lesson: &[],
        plotted: Some(crate::plot::PlottedRun { scenario: &scenario, summary: &summary, changes: "" }),
    };
    Ok(view::page(&viewed, Window::ALL, EVENTS)?.html)
}

fn report(summary: &Summary, scenario: &Scenario, seed: Seed) -> String {
    let file = format!("{}.scenario.json", printable(&scenario.name));
    let next = NextSteps::of_file("trial", &file, &[]);
    let verdict = human::verdict_with(summary, scenario, None, &next);
    format!("{}\n{}{verdict}", human::head(scenario, seed), human::phases(summary))
}
