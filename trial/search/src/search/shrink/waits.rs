//! Lets the first passes wait one minute for a missing input, in place of eleven. All later runs have the whole wait.

use std::time::Duration;

use trial_sim::{Scenario, scenario::arrival::Arrives};

use crate::scenario::values::Span;

/// A missing input is awaited eleven times as long.
const WITHIN: Span = Span(Duration::from_secs(6));

/// Returns false, and changes nothing, if the user has chosen a wait.
pub fn shorten(scenario: &mut Scenario) -> bool {
    let is_default = scenario.arrives().iter().all(|it| it.within.is_none());
    entries(scenario).filter(|_| is_default).for_each(|it| it.within = Some(WITHIN));
    is_default
}

/// Takes [`shorten`] back.
pub fn restore(scenario: &mut Scenario) {
    entries(scenario).for_each(|it| it.within = None);
}

fn entries(scenario: &mut Scenario) -> impl Iterator<Item = &mut Arrives> {
    scenario.verify.iter_mut().flat_map(|it| &mut it.arrives)
}
