//! Is a failure the planted bug's?
//!
//! A planted bug also shifts the timing of a run. So a run may pass without the bug, and yet fail with it for another reason.

use trial_library::{
    explain::{Case, Mistake, is_decision},
    museum::story,
    scenario::values::BugName,
};
use trial_model::museum::Bug;
use trial_search::search::planned;
use trial_sim::{Scenario, judge::consequences::leads_to};

/// Whether the run fails in the bug's way when only this bug is planted.
pub fn is_failure_of(bug: Bug, scenario: &Scenario, seed: u64) -> bool {
    let planted = Scenario { plant: vec![BugName(bug)], ..scenario.clone() };
    Case::with_later(&planned(&planted, seed), seed).is_some_and(|(case, later)| {
        let decision = case.wrong.as_ref().map(|it| it.mistake).filter(|_| is_decision(&case.cause()));
        // One step can fail several checks, and the catalogue decides which is reported.
        let is_caught = later.iter().any(|it| it.related && it.signature.check() == bug.caught_by());
        is_own(bug, if is_caught { bug.caught_by() } else { case.violation.check }, decision)
    })
}

/// Whether a failure of `check` is the bug's. `decision` is the wrong decision behind it, if one was found.
///
/// That must be the decision of the bug's story. If the story names none, the bug's own check must fail. Without a decision,
/// the failure must be one that can follow from the bug's.
fn is_own(bug: Bug, check: &str, decision: Option<Mistake>) -> bool {
    match (decision, story(BugName(bug)).and_then(|it| it.decision)) {
        (Some(found), Some(own)) => found == own,
        (Some(_), None) => check == bug.caught_by(),
        (None, _) => leads_to(bug.caught_by(), check),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_decision_or_a_check_out_of_reach_is_not_the_bugs() {
        let (bug, check) = (Bug::TruncateToLocalHw, Bug::TruncateToLocalHw.caught_by());
        assert!(is_own(bug, check, Some(Mistake::TruncatedCommitted)));
        assert!(!is_own(bug, check, Some(Mistake::ElectedOutsideIsr)));
        assert!(is_own(bug, "committed_records_exist", None));
        assert!(!is_own(bug, "commits_are_fenced", None));
    }
}
