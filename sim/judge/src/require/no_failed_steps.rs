//! Does every step of an operator succeed?

use trial_model::{event::EventNames, protocol::ErrorCode, time::Instant, units::NodeId};
use trial_scenario::{
    own_nodes::{BuiltInClients, MIRROR},
    words::{brief, grouped},
};

use super::{Outcome, Requirement, declare};
use crate::{
    findings::Finding,
    found::{Label, Violation},
    setup::ClientKind,
};

declare! {
    requirement(no_failed_steps);
    about "Every step of an operator succeeds: the cluster rejects none, and none times out.";
    leads_to [];
    finds OperatorStepFails "a step of {node} fails";
}

/// So many failed steps are listed.
const LISTED: usize = 3;

/// A request of a client's admin that has ended with an error.
#[derive(Clone, Debug)]
pub(crate) struct FailedCall {
    pub(crate) at: Instant,
    pub(crate) node: NodeId,
    /// The request in words.
    pub(crate) what: String,
    pub(crate) error: ErrorCode,
}

pub(super) fn look(_: &Requirement, run: Outcome<'_>, names: &dyn EventNames) -> Option<Violation> {
    usual(run, names)
}

pub(super) fn usual(run: Outcome<'_>, _: &dyn EventNames) -> Option<Violation> {
    let operator = |node: NodeId| {
        let is_own = !BuiltInClients::include(node) && node != MIRROR;
        // A processor reports only the failure that ends it.
        run.scene
            .setup
            .client(node)
            .filter(|it| is_own && (it.kind == ClientKind::Admin || it.member.is_some()))
    };
    // The wanted leader leads already.
    let calls = run.accounts.failed_calls().iter().filter(|it| it.error != ErrorCode::ElectionNotNeeded);
    let failed: Vec<_> = calls.filter_map(|it| Some((it, &operator(it.node)?.name))).collect();
    let (first, name) = failed.first()?;
    let headline = match failed.len() {
        1 => format!("a step of {name} fails"),
        many if failed.iter().all(|(_, other)| other == name) => {
            format!("{} steps of {name} fail", grouped(many as u64))
        }
        many if failed.iter().any(|(it, _)| operator(it.node).is_some_and(|it| it.member.is_some())) => {
            format!("{} steps of clients fail", grouped(many as u64))
        }
        many => format!("{} steps of operators fail", grouped(many as u64)),
    };
    let mut violation = Violation::new(Finding::OperatorStepFails, headline).by(first.node);
    for (FailedCall { at, what, error, .. }, name) in failed.iter().take(LISTED) {
        violation =
            violation.line(Label::Wrong, format!("{name} at {}: {what}: {}", brief(at.0), error.name()));
    }
    Some(violation)
}
