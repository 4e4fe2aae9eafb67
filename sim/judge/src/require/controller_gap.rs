//! Is the cluster without a controller for long?

use std::time::Duration;

use trial_model::event::EventNames;
use trial_scenario::{require::GapLimit, words::brief};

use super::{Outcome, Requirement, declare};
use crate::{
    findings::Finding,
    found::{Label, Violation},
};

declare! {
    requirement(controller_gap);
    about "The cluster is never without a controller for longer than the scenario allows. Without one, no leader is elected and no topic changes.";
    leads_to [];
    finds LongWithoutController "the cluster is without a controller for too long";
}

/// A longer gap stands against a pass. With Kafka's timeouts, a controller on ZooKeeper is replaced within 20 seconds.
const LONG: Duration = Duration::from_secs(30);

pub(super) fn usual(run: Outcome<'_>, _: &dyn EventNames) -> Option<Violation> {
    longer_than(LONG, run, "")
}

pub(super) fn look(it: &Requirement, run: Outcome<'_>, _: &dyn EventNames) -> Option<Violation> {
    let Requirement::ControllerGap(GapLimit { longest }) = it else { return None };
    longer_than(longest.0, run, &format!(" {}", super::limit_note(*longest)))
}

fn longer_than(limit: Duration, run: Outcome<'_>, allowed: &str) -> Option<Violation> {
    let gap =
        run.accounts.longest_without_controller(run.scene).filter(|it| it.end.since(it.start) > limit)?;
    let headline = format!("the cluster has no controller for {}{allowed}", brief(gap.end.0 - gap.start.0));
    let text = format!("{}, until {}", brief(gap.start.0), brief(gap.end.0));
    Some(Violation::new(Finding::LongWithoutController, headline).line(Label::Since, text))
}
