//! The museum: the story of each historical bug, and how soon it was found.
//!
//! The stories come from `trial_library`. The figures come from `trial museum bench --save`.

pub mod results;
pub mod page;
pub mod gate;
pub mod owns;

pub use trial_library::museum::{Story, is_mutant, stories, story, unfixed, unfixed_note};
use trial_model::museum::{Bug, Museum};
use trial_sim::{check, scenario::file::Coordination};

/// Whether only clusters with transactions can have one of these bugs, according to their area. A mutant has no
/// story, so its name says it.
pub fn need_transactions(bugs: Museum) -> bool {
    // Most searches plant nothing, and need not read the stories.
    bugs != Museum::CLOSED
        && (bugs.bugs().any(|bug| is_mutant(bug) && bug.slug().contains("transaction"))
            || stories().iter().any(|it| it.area == "transactions" && bugs.has(it.bug.0)))
}

/// Whether only clusters on ZooKeeper can have one of these bugs, according to their area or their check.
pub fn need_zookeeper(bugs: Museum) -> bool {
    let is_there =
        |bug: Bug| check::info(bug.caught_by()).is_some_and(|it| !it.applies_under(Coordination::KRaft));
    bugs != Museum::CLOSED
        && (bugs.bugs().any(is_there)
            || stories().iter().any(|it| it.area == "ZooKeeper" && bugs.has(it.bug.0)))
}

/// Whether only consumer groups show one of these bugs, according to their area. A mutant has no area, so its check decides.
pub fn need_groups(bugs: Museum) -> bool {
    bugs != Museum::CLOSED
        && (bugs
            .bugs()
            .any(|bug| is_mutant(bug) && check::info(bug.caught_by()).is_some_and(|it| it.of_groups))
            || stories().iter().any(|it| it.area == "consumer groups" && bugs.has(it.bug.0)))
}

/// Whether only the work of an operator shows one of these bugs, according to their area.
pub fn need_operators(bugs: Museum) -> bool {
    bugs != Museum::CLOSED && stories().iter().any(|it| it.area == "operators" && bugs.has(it.bug.0))
}

/// Whether only TLS, SASL or ACLs show one of these bugs, according to their area.
pub fn need_security(bugs: Museum) -> bool {
    bugs != Museum::CLOSED && stories().iter().any(|it| it.area == "security" && bugs.has(it.bug.0))
}

/// Whether only share groups show one of these bugs.
pub fn need_shares(bugs: Museum) -> bool {
    bugs.bugs().any(|bug| bug.slug().starts_with("share-"))
}

/// Whether only quotas show one of these bugs.
pub fn need_quotas(bugs: Museum) -> bool {
    bugs.bugs().any(|bug| bug.caught_by() == "quotas_are_kept")
}

/// Whether only damaged files show one of these bugs.
pub fn need_damage(bugs: Museum) -> bool {
    Bug::ALL.iter().any(|bug| bugs.has(*bug) && bug.caught_by() == "recovery_keeps_undamaged")
}

/// The bugs that a real system once had.
pub fn historical() -> impl Iterator<Item = Bug> {
    Bug::ALL.iter().copied().filter(|bug| !is_mutant(*bug))
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path};

    use super::*;
    use crate::scenario::values::BugName;

    const AREAS: [&str; 13] = [
        "replication",
        "in-sync replicas",
        "log",
        "quorum",
        "controller",
        "producer",
        "consumer",
        "consumer groups",
        "transactions",
        "ZooKeeper",
        "operators",
        "security",
        "share groups",
    ];

    #[test]
    fn every_bug_has_one_complete_story() {
        let known: Vec<Bug> = stories().iter().map(|story| story.bug.0).collect();
        let expected: Vec<Bug> = historical().collect();
        assert_eq!(known, expected, "every bug must have one story, in the order of the catalogue");
        for story in stories() {
            let slug = story.bug.0.slug();
            assert!(AREAS.contains(&&story.area[..]), "{slug}: there is no area {:?}", story.area);
            let texts = [("story", &story.story), ("trigger", &story.trigger), ("mended", &story.mended)];
            for (what, text) in texts.into_iter().chain(story.unfixed.iter().map(|text| ("unfixed", text))) {
                let whole = text.len() > 15 && text.ends_with('.');
                assert!(whole, "{slug}: its {what} is not a sentence: {text:?}");
            }
        }
    }

    #[test]
    fn a_story_names_only_a_drill_that_exists() {
        let drills = include_str!("../search/fuzz/drill.rs");
        for drill in stories().into_iter().filter_map(|story| story.drill) {
            assert!([',', ']'].iter().any(|end| drills.contains(&format!("::{drill}{end}"))), "{drill}");
        }
    }

    #[test]
    fn only_an_unfixed_bug_has_a_note() {
        let fixed = BugName(Bug::TruncateToLocalHw);
        assert_eq!(unfixed_note(&[fixed]), None);
        for bug in unfixed() {
            let note = unfixed_note(&[fixed, BugName(bug)]).expect("one of the bugs is unfixed");
            assert!(note.contains(&format!("still has `{}`, and", bug.slug())), "{note}");
        }
    }

    #[test]
    fn only_searches_for_bugs_of_transactions_need_them() {
        let plant = |bug| Museum::CLOSED.with(bug);
        assert!(!need_transactions(Museum::CLOSED));
        assert!(!need_transactions(plant(Bug::TruncateToLocalHw)));
        assert!(need_transactions(plant(Bug::TruncateToLocalHw).with(Bug::PendingStateNotCleared)));
    }

    #[test]
    fn each_bug_is_planted_where_its_story_says() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        for story in stories() {
            let bug = match story.unfixed {
                Some(_) => format!("// UNFIXED({}, {}):", story.bug.0.slug(), story.bug.0.ticket()),
                None => format!("Bug::{:?}", story.bug.0),
            };
            let text =
                fs::read_to_string(root.join(&story.file)).expect("the story names a file that exists");
            let begins = text.find(&format!("fn {}(", story.function));
            let from =
                begins.unwrap_or_else(|| panic!("{} has no function `{}`", story.file, story.function));
            let body = &text[from + 3..];
            let ends = ["\nfn ", "\n    fn ", "\n    pub"].iter().filter_map(|next| body.find(next)).min();
            let here = body[..ends.unwrap_or(body.len())].match_indices(&bug).any(|(at, _)| {
                body[at + bug.len()..].chars().next().is_none_or(|next| !next.is_alphanumeric())
            });
            assert!(here, "{}: no {bug} in fn {}", story.file, story.function);
        }
    }

    #[test]
    fn each_story_names_its_scenario() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        for story in stories() {
            let own = format!("scenarios/museum/{}.scenario.json", story.bug.0.slug());
            let there = root.join(&own).is_file().then_some(own);
            assert_eq!(story.scenario, there, "{}", story.bug.0.slug());
            assert!(story.scenario.is_none() || story.decision.is_some(), "{}", story.bug.0.slug());
        }
    }
}
