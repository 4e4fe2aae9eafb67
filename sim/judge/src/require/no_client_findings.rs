//! Do the clients of programs get by without any finding of [`client`](crate::client)?

use trial_model::event::EventNames;

use super::{Outcome, Requirement, declare};
use crate::{findings::Finding, found::Violation};

declare! {
    requirement(no_client_findings);
    about "The Kafka clients of programs do nothing wrong on the wire: all requirements from `no_stalls` on hold.";
    needs [Frames Subscriptions Assignments Records ProgramWork];
    leads_to [];
    finds ClientHasFinding "a client breaks {detail}";
}

pub(super) fn look(_: &Requirement, run: Outcome<'_>, _: &dyn EventNames) -> Option<Violation> {
    Some(run.findings.first()?.violation(Finding::ClientHasFinding))
}

/// An uncertain finding. Each other finding stands against a pass under its own name.
pub(super) fn usual(run: Outcome<'_>, _: &dyn EventNames) -> Option<Violation> {
    Some(run.findings.iter().find(|it| it.uncertain)?.violation(Finding::ClientHasFinding))
}
