//! Does the run get by without an excuse?

use trial_model::event::EventNames;

use super::{Outcome, Requirement, declare, no_kafka_bugs};
use crate::{
    check::Kind,
    excuse::Excused,
    findings::Finding,
    found::{Label, Violation},
};

declare! {
    requirement(no_excuse);
    about "No check needs this excuse, or with `all` any excuse (`trial list excuses`).";
    leads_to [];
    finds NeedsExcuse "a check needs the excuse {detail}";
}

pub(super) fn look(required: &Requirement, run: Outcome<'_>, _: &dyn EventNames) -> Option<Violation> {
    let Requirement::NoExcuse(name) = required else { return None };
    worst(run.excused.iter().filter(|it| name.means(it.excuse.name))).map(violation)
}

/// [`beside`] says what stands against a pass.
pub(super) fn usual(_: Outcome<'_>, _: &dyn EventNames) -> Option<Violation> {
    None
}

/// What an excuse adds to the `others` that stand against a pass. These tell lost and repeated records already, but not that
/// something never ends, or that a transaction is not atomic.
pub(crate) fn beside(others: &[Violation], excused: &[Excused]) -> Option<Violation> {
    let is_told = others.iter().any(|it| it.check == no_kafka_bugs::INFO.name);
    worst(excused.iter())
        .filter(|it| others.is_empty() || is_given_up(it) || !is_told && never_ends(it))
        .or_else(|| {
            excused
                .iter()
                .find(|it| matches!(it.first.finding, Finding::TransactionTorn | Finding::ReadsAbortedRecord))
        })
        .map(violation)
}

fn is_given_up(excused: &Excused) -> bool {
    excused.excuse.name == crate::excuse::EARLY_COMMITS.name
}

fn never_ends(excused: &Excused) -> bool {
    crate::check::info(excused.first.check).is_some_and(|it| it.kind == Kind::Liveness)
}

/// The first one that never ends, or else the first that clients see, or else the first. After forgotten metadata the
/// judge's state is stale, so only the first one is true.
pub(super) fn worst<'a>(all: impl Iterator<Item = &'a Excused>) -> Option<&'a Excused> {
    let is_seen =
        |it: &Excused| crate::check::info(it.first.check).is_some_and(|it| it.code.starts_with("BB"));
    all.min_by_key(|it| (!is_given_up(it)).then(|| (!never_ends(it), !is_seen(it))))
}

pub(super) fn violation(Excused { excuse, first, .. }: &Excused) -> Violation {
    let how = if excuse.is_bug { "breaks a promise" } else { "promises nothing" };
    let headline = format!("Kafka {how} here: {}", first.headline);
    let (finding, detail) = (Finding::NeedsExcuse, excuse.name.into());
    let cause = (Label::Excuse.text(), format!("{}: {}", excuse.name, excuse.happens));
    let lines = [cause].into_iter().chain(first.lines.iter().cloned()).collect();
    Violation { check: INFO.name, finding, headline, detail, lines, ..first.clone() }
}
