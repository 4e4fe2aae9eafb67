//! Do HTTP requests go on failing for long after a fault has ended?

use trial_model::event::EventNames;
use trial_scenario::words::{brief, moment};

use super::{Outcome, Requirement, declare, limit_note};
use crate::{
    findings::Finding,
    found::{Label, Violation},
    served::RecoveryTime,
};

declare! {
    requirement(time_to_recover);
    about "Whenever all faults have ended, HTTP requests stop failing within the time that the scenario allows.";
    needs [ProgramWork];
    leads_to [];
    finds RecoversTooSlowly "a service recovers too slowly";
}

/// `services_recover` has the usual limit.
pub(super) fn usual(_: Outcome<'_>, _: &dyn EventNames) -> Option<Violation> {
    None
}

pub(super) fn look(it: &Requirement, run: Outcome<'_>, _: &dyn EventNames) -> Option<Violation> {
    let Requirement::TimeToRecover(limit) = it else { return None };
    let all = run.scene.history.served.iter().filter(|totals| limit.applies_to(&totals.client));
    let (client, RecoveryTime { healed, took }) = all
        .filter_map(|totals| Some((&totals.client, totals.slowest_recovery?)))
        .find(|(_, time)| time.took > limit.max.nanos())?;
    let headline = format!(
        "requests of {client} failed for {} after the faults had ended {}",
        brief(took),
        limit_note(limit.max)
    );
    let text =
        format!("{}, when no fault was active any more, until {}", moment(healed), moment(healed + took));
    Some(Violation::new(Finding::RecoversTooSlowly, headline).line(Label::Since, text))
}
