//! Shrinking pass: removes faults that hit no node.

use trial_sim::Scenario;

use super::{facts::RunFacts, mend, shrinker::Shrinker};
use crate::scenario::{
    file::{Fault, When},
    values::Span,
};

/// Removes every fault that hits no node under the scenario's seed, even if it hits one under other seeds.
pub fn pass(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    while !now.faults.is_empty() {
        let Some(run) = shrinker.facts(now) else { return };
        let candidate = without(now, &run);
        if candidate == *now || !shrinker.fails(&candidate) {
            return;
        }
        *now = candidate;
    }
}

/// The scenario without the faults that hit nothing in `run`, and without those that never began.
pub fn without(scenario: &Scenario, run: &RunFacts) -> Scenario {
    keeping(scenario, run, |fault| run.starts(&fault.id).any(|it| it.hit))
}

/// The scenario with some of its faults. One that waited for another begins at the time at which it began in `run`.
pub(super) fn keeping(scenario: &Scenario, run: &RunFacts, is_kept: impl Fn(&Fault) -> bool) -> Scenario {
    let mut candidate = scenario.clone();
    let (needed, idle): (Vec<Fault>, Vec<Fault>) = candidate.faults.drain(..).partition(is_kept);
    let is_gone =
        |id: &Option<String>| id.as_ref().is_some_and(|id| idle.iter().any(|fault| fault.id == *id));
    candidate.faults = needed;
    for fault in &mut candidate.faults {
        let after = fault.when.event.as_ref().and_then(|event| event.after.clone());
        if (is_gone(&fault.when.step) || is_gone(&after))
            && let Some(began) = run.faults.iter().find(|it| it.id == fault.id)
        {
            fault.when = When::at(Span(run.time(began.at)));
        }
    }
    mend::drop_dangling(&mut candidate);
    candidate
}
