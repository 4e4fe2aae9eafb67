//! The museum: the story of each historical bug, and how soon it was found.
//!
//! The stories come from `trial_library`. The figures come from `trial museum bench --save`.

pub mod results;
pub mod page;
pub mod gate;

pub use trial_library::museum::{Story, is_mutant, stories, story, unfixed, unfixed_note};
use trial_model::museum::Bug;
pub use trial_search::museum::owns;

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
    fn only_an_unfixed_bug_has_a_note() {
        let fixed = BugName(Bug::TruncateToLocalHw);
        assert_eq!(unfixed_note(&[fixed]), None);
        for bug in unfixed() {
            let note = unfixed_note(&[fixed, BugName(bug)]).expect("one of the bugs is unfixed");
            assert!(note.contains(&format!("still has `{}`, and", bug.slug())), "{note}");
        }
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
