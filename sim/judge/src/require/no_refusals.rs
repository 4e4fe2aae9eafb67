//! Has a program asked for something that the simulation does not have?

use trial_model::{event::EventNames, units::NodeId};

use super::{Outcome, Requirement, declare};
use crate::{
    findings::Finding,
    found::{Label, Name, Violation},
    programs::is_of_system_call,
};

declare! {
    requirement(no_refusals);
    about "No program uses an address, a file or a system call that the simulation refuses.";
    leads_to [];
    finds ProgramIsRefused "{node} is refused something";
}

pub(super) fn look(_: &Requirement, run: Outcome<'_>, names: &dyn EventNames) -> Option<Violation> {
    violation(run.scene.history.programs.refusals.iter().collect(), names)
}

/// Software tries system calls that it can do without. The report only notes these.
pub(super) fn usual(run: Outcome<'_>, names: &dyn EventNames) -> Option<Violation> {
    violation(
        run.scene.history.programs.refusals.iter().filter(|it| !is_of_system_call(&it.1)).collect(),
        names,
    )
}

fn violation(refusals: Vec<&(NodeId, String)>, names: &dyn EventNames) -> Option<Violation> {
    let ((node, what), others) = refusals.split_first()?;
    let violation =
        Violation::new(Finding::ProgramIsRefused, format!("{} {what}", Name(names, *node))).by(*node);
    let others = others.iter().filter(|(_, other)| other != what).take(6);
    Some(others.fold(violation, |it, (node, what)| {
        it.line(Label::Refused, format!("{} {what}", Name(names, *node)))
    }))
}
