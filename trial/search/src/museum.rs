//! What a search must know of planted bugs: which clusters can show one.

use trial_library::museum::{is_mutant, stories};
use trial_model::museum::{Bug, Museum};
use trial_sim::{check, scenario::file::Coordination};

/// Whether only clusters with transactions can have one of these bugs, according to their area. A mutant has no
/// story, so its name says it.
pub(crate) fn need_transactions(bugs: Museum) -> bool {
    // Most searches plant nothing, and need not read the stories.
    bugs != Museum::CLOSED
        && (bugs.bugs().any(|bug| is_mutant(bug) && bug.slug().contains("transaction"))
            || stories().iter().any(|it| it.area == "transactions" && bugs.has(it.bug.0)))
}

/// Whether only clusters on ZooKeeper can have one of these bugs, according to their area or their check.
pub(crate) fn need_zookeeper(bugs: Museum) -> bool {
    let is_there =
        |bug: Bug| check::info(bug.caught_by()).is_some_and(|it| !it.applies_under(Coordination::KRaft));
    bugs != Museum::CLOSED
        && (bugs.bugs().any(is_there)
            || stories().iter().any(|it| it.area == "ZooKeeper" && bugs.has(it.bug.0)))
}

/// Whether only consumer groups show one of these bugs, according to their area. A mutant has no area, so its check decides.
pub(crate) fn need_groups(bugs: Museum) -> bool {
    bugs != Museum::CLOSED
        && (bugs
            .bugs()
            .any(|bug| is_mutant(bug) && check::info(bug.caught_by()).is_some_and(|it| it.of_groups))
            || stories().iter().any(|it| it.area == "consumer groups" && bugs.has(it.bug.0)))
}

/// Whether only the work of an operator shows one of these bugs, according to their area.
pub(crate) fn need_operators(bugs: Museum) -> bool {
    bugs != Museum::CLOSED && stories().iter().any(|it| it.area == "operators" && bugs.has(it.bug.0))
}

/// Whether only TLS, SASL or ACLs show one of these bugs, according to their area.
pub(crate) fn need_security(bugs: Museum) -> bool {
    bugs != Museum::CLOSED && stories().iter().any(|it| it.area == "security" && bugs.has(it.bug.0))
}

/// Whether only share groups show one of these bugs.
pub(crate) fn need_shares(bugs: Museum) -> bool {
    bugs.bugs().any(|bug| bug.slug().starts_with("share-"))
}

/// Whether only quotas show one of these bugs.
pub(crate) fn need_quotas(bugs: Museum) -> bool {
    bugs.bugs().any(|bug| bug.caught_by() == "quotas_are_kept")
}

/// Whether only damaged files show one of these bugs.
pub(crate) fn need_damage(bugs: Museum) -> bool {
    Bug::ALL.iter().any(|bug| bugs.has(*bug) && bug.caught_by() == "recovery_keeps_undamaged")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_story_names_only_a_drill_that_exists() {
        let drills = include_str!("search/fuzz/drill.rs");
        for drill in stories().into_iter().filter_map(|story| story.drill) {
            assert!([',', ']'].iter().any(|end| drills.contains(&format!("::{drill}{end}"))), "{drill}");
        }
    }

    #[test]
    fn only_searches_for_bugs_of_transactions_need_them() {
        let plant = |bug| Museum::CLOSED.with(bug);
        assert!(!need_transactions(Museum::CLOSED));
        assert!(!need_transactions(plant(Bug::TruncateToLocalHw)));
        assert!(need_transactions(plant(Bug::TruncateToLocalHw).with(Bug::PendingStateNotCleared)));
    }
}
