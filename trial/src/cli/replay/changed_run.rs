//! A replay whose programs run differently, as with more logging: finds the failure again, and saves that run with its logs.

use std::path::PathBuf;

use trial_library::single_run;

use super::{Recording, Replay};
use crate::{
    cli::{
        Common, Exit, Output,
        failure_changes::FailureChanges,
        interrupt,
        launch::{EngineName, Launch},
        limit, progress,
        rundir::UnfinishedRunDir,
        same_failure::{self, RecordedFailure},
        trace_file::Zstd,
        variables,
    },
    report::{
        Summary, machine, origin,
        test_report::{Outcome, TestCase},
    },
    scenario::{Scenario, file::Action},
};

/// The run that the replay reports.
pub(super) struct ChangedRun {
    pub scenario: Scenario,
    pub summary: Summary,
    /// Its new run directory.
    pub place: Option<PathBuf>,
    /// The result of the search, if the recorded run has failed.
    pub search: Option<TestCase>,
    /// The number of seeds that were tried.
    pub tried: u64,
    /// Which failures these runs show, and which of the recorded ones they lack.
    pub changes: FailureChanges,
    pub exit: Exit,
}

/// Whether `--env` is the only change of this scenario, which is as it was loaded.
pub(super) fn has_only_variables(it: &Replay, scenario: &Scenario) -> bool {
    let options = &it.options;
    let is_alone = options.words().len() == options.env.len()
        && options.seed().is_none_or(|it| Some(it) == scenario.seed);
    !options.env.is_empty() && is_alone && !origin::was_changed(scenario)
}

/// Follows up a replay whose trace differs from the recorded one. `None` unless variables or changed code explain that.
pub(super) fn follow(
    it: &Replay,
    common: &Common,
    recording: &Recording,
    first: &Summary,
    command: &str,
    output: &mut Output,
) -> Option<ChangedRun> {
    let Recording { scenario, has_only_variables, .. } = recording;
    let failure = RecordedFailure::of(scenario, recording.saved.as_ref().map(|it| &it.summary));
    let has_other_code = failure.is_some() && !recording.changed && !recording.is_of_this_code();
    if !scenario.starts_commands() || !(*has_only_variables || has_other_code) {
        return None;
    }
    let exit = first.verdict.into();
    let mut run = ChangedRun {
        scenario: scenario.clone(),
        summary: first.clone(),
        place: None,
        search: None,
        tried: 1,
        changes: FailureChanges::default(),
        exit,
    };
    // No seed helps a program that cannot start, or that prints too much.
    if first.broken().contains(&"programs_can_run") {
        return Some(run);
    }
    if let Some(failure) = failure {
        let seeds =
            it.seeds.unwrap_or(if has_other_code { recording.enough_seeds() } else { same_failure::SEEDS });
        let elsewhere = machine::other_architecture(scenario);
        let unpinned = elsewhere.and_then(|_| without_stall_places(scenario));
        if unpinned.is_some() {
            output.note("`preempt.only` names a place in the other architecture's code, so the search stalls threads anywhere\n");
        }
        let mut known = unpinned.is_none().then(|| first.clone());
        let scenario = unpinned.as_ref().unwrap_or(scenario);
        let simulate =
            |it: &super::Launch<'_>| known.take().unwrap_or_else(|| it.run_whole(Vec::new(), None).0);
        let search = failure.search(scenario, recording.seed, simulate, seeds, progress::shown(common));
        let fails =
            search.found.is_some() || search.others > 0 || has_other_code && search.changes.has_failures();
        let (check, tried) = (&failure.check, search.tried);
        let (outcome, message) = match fails {
            true if has_other_code && search.found.is_none() && !interrupt::interrupted() => (
                Outcome::Failed,
                format!("the recorded failure occurs with none of {tried} seeds, but other failures do"),
            ),
            true => (Outcome::Failed, search.sentence()),
            false if has_other_code && !interrupt::interrupted() => {
                let doubt = elsewhere.map_or(String::new(), |it| format!(", or only on {it}"));
                (
                    Outcome::Passed,
                    format!("{check} is no longer violated, with any of {tried} seeds: fixed{doubt}?"),
                )
            }
            false => (Outcome::Skipped, search.sentence() + "; --seeds tries more"),
        };
        run.search = Some(TestCase::of(format!("{check} with other seeds"), outcome, message));
        (run.tried, run.changes) = (tried, search.changes);
        run.exit = match outcome {
            Outcome::Failed => Exit::Failed,
            Outcome::Passed => Exit::Ok,
            _ => exit,
        };
        // Without the failure nothing is saved, so the recorded run stays the latest.
        let Some(found) = search.found else { return Some(run) };
        (run.scenario, run.summary) = found;
    }
    if !it.bisect && !interrupt::interrupted() {
        match save(&run.scenario, &run.summary, command, common) {
            Ok((summary, place)) => {
                limit::hold(common, &place, output);
                (run.summary, run.place) = (summary, Some(place));
            }
            Err(why) => output.note(&format!("the run is not saved: {why}\n")),
        }
    }
    Some(run)
}

/// The scenario without `preempt.only`, if it has any.
fn without_stall_places(scenario: &Scenario) -> Option<Scenario> {
    let (mut scenario, mut had_any) = (scenario.clone(), false);
    for fault in &mut scenario.faults {
        if let Action::Preempt(it) = &mut fault.act {
            had_any |= it.only.take().is_some();
        }
    }
    had_any.then_some(scenario)
}

/// Repeats a run into a new run directory.
fn save(
    scenario: &Scenario,
    like: &Summary,
    command: &str,
    common: &Common,
) -> Result<(Summary, PathBuf), String> {
    let draft = UnfinishedRunDir::begin(&common.out, scenario, like.seed)?;
    let (writer, trace) = draft.trace::<Zstd>(scenario, like.seed)?;
    let launch = Launch {
        scenario,
        seed: like.seed,
        engine: EngineName::Direct,
        until: like.until,
        stop_at_first: like.stop_at_first,
        without: like.without.clone(),
        bar: progress::shown(common),
    };
    let readers = draft.logs(scenario).into_iter().chain([writer]).collect();
    let mut summary = launch.run_reported(readers, Some(draft.files()));
    summary.explain(&crate::search::planned(scenario, like.seed.0));
    let report = |summary: &Summary| single_run::report(summary, scenario, command);
    let place = draft.finish(scenario, &mut summary, command, report, Some(trace))?.place;
    variables::save(&variables::given(scenario), &place)?;
    Ok((summary, place))
}
