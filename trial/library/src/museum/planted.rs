//! Tells the user if a planted bug changed nothing, or made no check fail: such a run does not show that the scenario would
//! catch the bug.

use crate::{
    museum::{story, unfixed_note, witness_of},
    report::{Summary, Verdict},
    scenario::{Scenario, values::BugName},
};

/// Repeats the run without the planted bugs. Returns a sentence if both runs are the same, or if no check failed.
pub fn remark(
    scenario: &Scenario,
    summary: &Summary,
    run: impl FnOnce(&Scenario) -> Summary,
) -> Option<String> {
    let bugs = &scenario.plant;
    if bugs.is_empty() || summary.verdict == Verdict::Inconclusive {
        return None;
    }
    if let Some(note) = unfixed_note(bugs) {
        return Some(note);
    }
    let scenario = &Scenario { plant: Vec::new(), ..scenario.clone() };
    let sound = run(scenario);
    let what = if bugs.len() == 1 { "the planted bug" } else { "the planted bugs" };
    let shown = shown_by(bugs[0]);
    // A check that looks into a node sees a bug also before it changes the run.
    if sound.digest == summary.digest && sound.violations.len() >= summary.violations.len() {
        return Some(format!("{what} changed nothing: the run is the same without; {shown}"));
    }
    summary.violations.is_empty().then(|| format!("{what} made no check fail here; {shown}"))
}

/// A sentence for a campaign that found no failure although these bugs were planted. `None` without such bugs.
pub fn not_found(bugs: &[BugName]) -> Option<String> {
    let first = bugs.first()?;
    if let Some(note) = unfixed_note(bugs) {
        return Some(note);
    }
    let names: Vec<String> = bugs.iter().map(|bug| format!("`{bug}`")).collect();
    Some(format!("no run shows the planted {}; {}", names.join(", "), shown_by(*first)))
}

/// A command that shows what the bug does.
fn shown_by(bug: BugName) -> String {
    let of_story =
        story(bug).and_then(|story| story.scenario).map(|scenario| format!("{scenario} --plant {bug}"));
    match of_story.or_else(|| witness_of(bug.0)) {
        Some(run) => format!("`trial run {run}` shows it"),
        None => format!("`trial fuzz --plant {bug} --stop-after 1` looks for a run that shows it"),
    }
}
