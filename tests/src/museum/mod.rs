//! `cargo museum`: the contributors' tool for planted bugs. It is not installed.
//!
//! - `gate` shows that every check can fail, and `gate_command` prints that as a table.
//! - `bench` measures how soon a search finds each bug. `owns` decides whether a failure is the bug's.
//! - `results` has the figures of the bench, and `page` makes `MUSEUM.md` from them.

pub mod gate;
mod gate_command;
mod bench;
mod owns;
pub mod results;
pub mod page;

use std::{path::Path, process::ExitCode};

use clap::Parser;
use trial_library::exit::Exit;

/// Tools for the planted bugs of Trial. Run them in the root of the repository.
#[derive(Parser)]
#[command(name = "museum", bin_name = "cargo museum", max_term_width = 100)]
enum Tool {
    /// Show that every check can fail, by running a scenario that violates it.
    Gate(gate_command::Gate),
    /// Measure how long fuzzing takes to find each bug.
    Bench(bench::Bench),
    /// Print the contents of MUSEUM.md: all bugs with the results of the bench.
    Page,
}

/// Why a tool has not succeeded.
struct ToolError {
    exit: Exit,
    why: String,
}

impl ToolError {
    fn interrupted() -> ToolError {
        ToolError { exit: Exit::Interrupted, why: "interrupted".into() }
    }
}

/// An argument or a file cannot be used.
impl From<String> for ToolError {
    fn from(why: String) -> ToolError {
        ToolError { exit: Exit::Usage, why }
    }
}

/// Runs the tool that the command line names.
pub fn main() -> ExitCode {
    let result = match Tool::parse() {
        Tool::Gate(it) => gate_command::main(&it),
        Tool::Bench(it) => bench::main(&it),
        Tool::Page => page::of_checkout(Path::new(".")).map(|page| print!("{page}")).map_err(ToolError::from),
    };
    let Err(ToolError { exit, why }) = result else { return ExitCode::SUCCESS };
    eprintln!("error: {why}");
    exit.into()
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path};

    use trial_library::{
        museum::{is_mutant, stories, unfixed, unfixed_note},
        scenario::values::BugName,
    };
    use trial_model::museum::Bug;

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
        let expected: Vec<Bug> = Bug::ALL.iter().copied().filter(|bug| !is_mutant(*bug)).collect();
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
