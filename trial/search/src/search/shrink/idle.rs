//! Shrinking pass: removes faults that hit no node.

use trial_sim::{Run, Scenario, run::FaultRecord};

use super::{lab::Lab, mend};
use crate::scenario::{
    file::{Fault, When},
    values::Span,
};

/// Removes every fault that hits no node under the scenario's seed, even if it hits one under other seeds.
pub fn pass(lab: &mut Lab<'_>, now: &mut Scenario) {
    while !now.faults.is_empty() {
        let Some(run) = lab.watch(now, Vec::new()) else { return };
        let candidate = without(now, &run);
        if candidate == *now || !lab.fails(&candidate) {
            return;
        }
        *now = candidate;
    }
}

/// The scenario without the faults that hit nothing in `run`, and without those that never began. A fault that waited
/// for one of them begins at the time at which it began in the run.
pub fn without(scenario: &Scenario, run: &Run) -> Scenario {
    let records = |fault: &Fault| -> Vec<&FaultRecord> {
        run.faults.iter().filter(|record| record.id == fault.id).collect()
    };
    let mut candidate = scenario.clone();
    let (needed, idle): (Vec<Fault>, Vec<Fault>) =
        candidate.faults.drain(..).partition(|fault| records(fault).iter().any(|record| record.hit));
    let is_gone =
        |id: &Option<String>| id.as_ref().is_some_and(|id| idle.iter().any(|fault| fault.id == *id));
    candidate.faults = needed;
    for fault in &mut candidate.faults {
        let after = fault.when.event.as_ref().and_then(|event| event.after.clone());
        if (is_gone(&fault.when.step) || is_gone(&after))
            && let Some(first) = records(fault).first()
        {
            let at = Span(first.at.since(run.programs.ready.unwrap_or_default()));
            fault.when = When { at: Some(at), ..When::default() };
        }
    }
    mend::drop_dangling(&mut candidate);
    candidate
}
