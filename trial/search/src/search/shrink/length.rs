//! Shrinking pass: shortens the chaos phase.

use std::time::Duration;

use trial_sim::Scenario;

use super::{lab::Lab, reading};
use crate::scenario::values::Span;

/// In the first round the phase stays this much longer than needed: under other seeds, events come slightly
/// later.
const SLACK: Duration = Duration::from_secs(2);

/// Ends the chaos phase soon after the violation. If a check finds the violation only in a later phase, ends the chaos
/// phase soon after the start of the last fault.
///
/// The settle phase stays. It takes no longer than the cluster needs, and a shorter one could itself break a
/// check that gives the cluster time to recover.
pub fn pass(lab: &mut Lab<'_>, now: &mut Scenario, slack: bool) {
    let Some((run, _)) = reading::read(lab, now) else { return };
    let Some(violation) = run.violations.first() else { return };
    let chaos = now.phases.chaos.0;
    let origin = run.programs.ready.unwrap_or_default();
    let noticed = violation.at.since(origin);
    let last = run.faults.iter().map(|fault| fault.at.since(origin)).max().unwrap_or_default();
    let from = if noticed < chaos { noticed } else { last };
    let steps = [0, 100, 200, 500, 1_000, 2_000, 3_000, 5_000, 8_000];
    for step in steps {
        let ends = round_up(from + Duration::from_millis(step)) + if slack { SLACK } else { Duration::ZERO };
        if ends >= chaos {
            return;
        }
        if lab.adopt(now, ending(now, ends)) {
            return;
        }
    }
}

/// Rounds up to the next tenth of a second.
fn round_up(time: Duration) -> Duration {
    Duration::from_millis((time.as_millis() as u64 / 100 + 1) * 100)
}

fn ending(scenario: &Scenario, chaos: Duration) -> Scenario {
    let mut candidate = scenario.clone();
    candidate.phases.chaos = Span(chaos);
    candidate
}
