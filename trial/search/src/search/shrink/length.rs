//! Shrinking pass: shortens the chaos phase.

use std::time::Duration;

use trial_sim::Scenario;

use super::shrinker::Shrinker;
use crate::scenario::values::Span;

/// In the first round the phase stays this much longer than needed: under other seeds, events come slightly
/// later.
pub const SLACK: Duration = Duration::from_secs(2);

/// Ends the chaos phase soon after the violation. If a check finds the violation only in a later phase, ends the chaos
/// phase soon after the start of the last fault.
///
/// The settle phase stays. It takes no longer than the cluster needs, and a shorter one could itself break a
/// check that gives the cluster time to recover.
pub fn pass(shrinker: &mut Shrinker<'_>, now: &mut Scenario, slack: bool) {
    let Some(run) = shrinker.facts(now) else { return };
    let Some(violation) = &run.violation else { return };
    let (chaos, noticed) = (now.phases.chaos.0, run.time(violation.noticed));
    let last = run.faults.iter().map(|fault| run.time(fault.at)).max().unwrap_or_default();
    let from = if noticed < chaos { noticed } else { last };
    let steps = [0, 100, 200, 500, 1_000, 2_000, 3_000, 5_000, 8_000];
    for step in steps {
        let ends = round_up(from + Duration::from_millis(step)) + if slack { SLACK } else { Duration::ZERO };
        if ends >= chaos {
            return;
        }
        if shrinker.adopt(now, ending(now, ends)) {
            return;
        }
    }
}

/// Rounds up to the next tenth of a second.
pub fn round_up(time: Duration) -> Duration {
    Duration::from_millis((time.as_millis() as u64 / 100 + 1) * 100)
}

fn ending(scenario: &Scenario, chaos: Duration) -> Scenario {
    let mut candidate = scenario.clone();
    candidate.phases.chaos = Span(chaos);
    candidate
}
