//! Has a program moved a committed offset of its group back?

use trial_model::event::EventNames;
use trial_scenario::words::brief;

use super::{Outcome, Requirement, declare};
use crate::{
    findings::Finding,
    found::{Label, Name, Violation},
    programs::Rewind,
};

declare! {
    requirement(no_rewinds);
    about "No program commits a smaller offset than its group has. Kafka accepts such a commit.";
    needs [Frames ProgramWork];
    leads_to [];
    finds ProgramRewinds "{node} moves a committed offset back";
}

pub(super) fn look(_: &Requirement, run: Outcome<'_>, names: &dyn EventNames) -> Option<Violation> {
    usual(run, names)
}

pub(super) fn usual(run: Outcome<'_>, names: &dyn EventNames) -> Option<Violation> {
    let Rewind { at, node, group, partition, from, to } = run.scene.history.programs.rewinds.first()?;
    let headline = format!(
        "{} commits {} @{to} after @{from}, at {}",
        Name(names, *node),
        Name(names, *partition),
        brief(at.0)
    );
    let violation =
        Violation::new(Finding::ProgramRewinds, headline).by(*node).in_partition(*partition).of_group(group);
    Some(violation.line(
        Label::Cause,
        "unknown: the wire does not show whether the program or its library chose the offset".into(),
    ))
}
