//! Are enough HTTP requests served while faults happen?

use trial_model::{event::EventNames, units::Ratio};
use trial_scenario::{require::AvailabilityLimit, words::grouped};

use super::{Outcome, Requirement, declare};
use crate::{
    findings::Finding,
    found::{Label, Violation},
    served::{RequestTotals, percent},
};

declare! {
    requirement(availability);
    about "At least the share of HTTP requests that the scenario names is served in the chaos phase. A rejection with 4xx counts as served, unless a fault has started a series of them.";
    needs [ProgramWork];
    leads_to [];
    finds TooFewRequestsServed "too few requests are served";
}

/// Requests fail during most faults, so no share is usual.
pub(super) fn usual(_: Outcome<'_>, _: &dyn EventNames) -> Option<Violation> {
    None
}

pub(super) fn look(it: &Requirement, run: Outcome<'_>, _: &dyn EventNames) -> Option<Violation> {
    let Requirement::Availability(AvailabilityLimit { client, min }) = it else { return None };
    let Ratio(least, of) = min.0;
    let is_below = |totals: &&RequestTotals| {
        u128::from(totals.due() - totals.unserved()) * u128::from(of)
            < u128::from(totals.due()) * u128::from(least)
    };
    let all = run.scene.history.served.iter();
    let totals =
        all.filter(|totals| client.as_ref().is_none_or(|name| *name == totals.client)).find(is_below)?;
    let headline = format!(
        "{} of the requests of {} were served (at least {} required)",
        totals.availability(),
        totals.client,
        percent(least, of)
    );
    let mut text =
        format!("{} of {} requests in the chaos phase", grouped(totals.unserved()), grouped(totals.due()));
    if totals.unsent > 0 {
        text += &format!(", with {} that still waited for earlier ones at its end", grouped(totals.unsent));
    }
    Some(Violation::new(Finding::TooFewRequestsServed, headline).line(Label::Failed, text))
}
