//! The museum: the story of each historical bug, and how soon it was found.
//!
//! The stories are in `stories.json`. The figures come from `trial museum bench --save`.

pub mod results;
pub mod page;
pub mod gate;
pub mod owns;

use serde::Deserialize;
use trial_model::museum::{Bug, Museum};
use trial_sim::{check, scenario::file::Coordination};

use crate::{explain::Mistake, scenario::values::BugName};

/// The story of one bug.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Story {
    /// The bug.
    pub bug: BugName,
    /// The part of Kafka: replication, in-sync replicas, log, quorum, controller, producer, consumer,
    /// consumer groups, transactions.
    pub area: String,
    /// What went wrong in Kafka or a related project.
    pub story: String,
    /// What makes the bug show.
    pub trigger: String,
    /// How it was fixed. For an unfixed bug: how it could be.
    pub mended: String,
    /// Where Kafka 4.3.1 still has the bug, in a sentence. Then every run has it, and planting it changes nothing.
    #[serde(default)]
    pub unfixed: Option<String>,
    /// The file of the model that has the planted bug.
    pub file: String,
    /// The function in that file.
    pub function: String,
    /// The drill that has the outline of its trigger: a function in `search/fuzz/drill`.
    #[serde(default)]
    pub drill: Option<String>,
    /// The scenario that fails with the bug and passes without it, if there is one. That of an unfixed bug shows it as it is.
    #[serde(default)]
    pub scenario: Option<String>,
    /// What a node decides wrongly because of the bug. `trial explain` must find exactly this decision. Every story
    /// with a scenario has it.
    #[serde(default)]
    pub decision: Option<Mistake>,
}

/// All stories, in the order of the catalogue of bugs.
pub fn stories() -> Vec<Story> {
    serde_json::from_str(include_str!("stories.json")).expect("stories.json is valid: a test reads it")
}

/// The story of a bug. `None` for a mutant.
pub fn story(bug: BugName) -> Option<Story> {
    stories().into_iter().find(|story| story.bug == bug)
}

/// The bugs that Kafka 4.3.1 still has, and so every run. Their names remain valid wherever a bug is named.
pub fn unfixed() -> Vec<Bug> {
    stories().iter().filter(|story| story.unfixed.is_some()).map(|story| story.bug.0).collect()
}

/// A note for a user who plants one of the [`unfixed`] bugs. `None` if Kafka has fixed all of `bugs`.
pub fn unfixed_note(bugs: &[BugName]) -> Option<String> {
    let unfixed = if bugs.is_empty() { Vec::new() } else { unfixed() };
    let names: Vec<String> =
        bugs.iter().filter(|bug| unfixed.contains(&bug.0)).map(|bug| format!("`{bug}`")).collect();
    let (names, them) = (names.join(", "), if names.len() == 1 { "it" } else { "them" });
    (!names.is_empty()).then(|| {
        format!("Kafka 4.3.1 still has {names}, and so has every run: planting {them} changes nothing")
    })
}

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

/// Whether the bug is invented. Such mutants exist for checks that no historical bug breaks first.
pub fn is_mutant(bug: Bug) -> bool {
    bug.ticket().starts_with("none")
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path};

    use super::*;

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
