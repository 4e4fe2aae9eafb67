//! `trial museum show BUG`: describes one planted bug and how to reproduce it.

use std::fmt::Write as _;

use serde_json::json;
use trial_library::museum::{Story, story, witness_of};
use trial_model::museum::Bug;
use trial_sim::check::CATALOGUE;

use crate::{
    cli::{Common, Format, Output},
    report::words::wrapped,
    scenario::values::BugName,
};

/// The maximum width of a line, without its indentation.
const COLUMNS: usize = 92;

/// The title above the place where Kafka has an unfixed bug.
const STILL_THERE: &str = "Kafka 4.3.1 still has it, and so has every run";

pub fn main(bug: BugName, common: &Common, output: &mut Output) {
    output.say(&match (story(bug), common.format) {
        (Some(story), Format::Human) => historical_text(&story),
        (Some(story), _) => format!("{}\n", as_json(&story)),
        (None, Format::Human) => mutant_text(bug.0),
        (None, _) => {
            let (slug, breaks, caught_by) = (bug.0.slug(), bug.0.breaks(), bug.0.caught_by());
            let line = json!({
                "bug": slug, "ticket": null, "breaks": breaks, "caught_by": caught_by,
                "witness": witness_of(bug.0),
            });
            format!("{line}\n")
        }
    });
}

fn historical_text(story: &Story) -> String {
    let bug = story.bug.0;
    let slug = bug.slug();
    let mut out = format!("{slug}   {}   {}\n", bug.ticket(), story.area);
    let breaks = format!("{}.", capital(bug.breaks()));
    let mut parts =
        vec![("the mistake", &story.story), ("when it happens", &story.trigger), ("the effect", &breaks)];
    match &story.unfixed {
        Some(place) => parts.extend([(STILL_THERE, place), ("a possible fix", &story.mended)]),
        None => parts.push(("the fix", &story.mended)),
    }
    for (title, text) in parts {
        let _ = writeln!(out, "\n  {title}");
        for line in wrapped(text, COLUMNS, usize::MAX) {
            let _ = writeln!(out, "    {line}");
        }
    }
    let about = CATALOGUE.iter().find(|check| check.name == bug.caught_by()).map_or("", |check| check.about);
    let verb = if story.unfixed.is_some() { "breaks" } else { "caught by" };
    let _ = writeln!(out, "\n  {verb} {}", bug.caught_by());
    for line in wrapped(about, COLUMNS, usize::MAX) {
        let _ = writeln!(out, "    {line}");
    }
    let _ = writeln!(out, "\n  code        {}, fn {}", story.file, story.function);
    match (&story.unfixed, &story.scenario) {
        (Some(_), Some(scenario)) => out + &format!("  reproduce   trial run {scenario}\n"),
        (Some(_), None) => out,
        (None, scenario) => out + &commands(bug, scenario.as_deref()),
    }
}

/// The commands that reproduce the bug and search for it. Without a `scenario`, a witness reproduces the bug. The
/// witness plants the bug itself, so its command needs no `--plant`.
fn commands(bug: Bug, scenario: Option<&str>) -> String {
    let slug = bug.slug();
    let reproduce = match scenario {
        Some(scenario) => Some(format!("{scenario} --plant {slug}")),
        None => witness_of(bug),
    };
    let reproduce = reproduce.map(|run| format!("  reproduce   trial run {run}\n")).unwrap_or_default();
    format!("{reproduce}  find        trial fuzz --plant {slug} --stop-after 1\n")
}

/// The text for a mutant: a bug that no release of Kafka had.
fn mutant_text(bug: Bug) -> String {
    let slug = bug.slug();
    let breaks = capital(bug.breaks());
    format!(
        "{slug}   a mutant\n\n  No release of Kafka had this bug. It tests a check that no historical bug violates first.\n\n  \
         the effect\n    {breaks}.\n\n  caught by {}\n{}",
        bug.caught_by(),
        commands(bug, None)
    )
}

fn capital(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or(String::new(), |first| first.to_uppercase().chain(letters).collect())
}

fn as_json(story: &Story) -> serde_json::Value {
    let bug = story.bug.0;
    json!({
        "bug": bug.slug(), "ticket": bug.ticket(), "area": story.area, "story": story.story,
        "trigger": story.trigger, "breaks": bug.breaks(), "mended": story.mended, "unfixed": story.unfixed,
        "caught_by": bug.caught_by(), "file": story.file, "function": story.function,
        "scenario": story.scenario, "witness": witness_of(bug),
    })
}

#[cfg(test)]
mod tests {
    use trial_library::museum::is_mutant;

    use super::*;

    #[test]
    fn the_text_is_complete_and_fits_the_width() {
        for bug in Bug::ALL.iter().copied().filter(|bug| !is_mutant(*bug)) {
            let story = story(BugName(bug)).expect("every historical bug has a story");
            let text = historical_text(&story);
            let advice = if story.unfixed.is_some() { STILL_THERE } else { "--plant" };
            for part in [bug.slug(), bug.ticket(), bug.caught_by(), "when it happens", "code  ", advice] {
                assert!(text.contains(part), "the text must contain {part}:\n{text}");
            }
            let commands = |line: &&str| !line.contains("trial ") && !line.starts_with(bug.slug());
            let wide = text.lines().filter(commands).find(|line| line.chars().count() > 100);
            assert_eq!(wide, None);
            assert!(!text.contains('…'), "the text must not be cut off:\n{text}");
        }
    }

    #[test]
    fn a_mutant_says_that_it_is_one() {
        let bug =
            Bug::ALL.iter().copied().find(|bug| is_mutant(*bug)).expect("the catalogue contains mutants");
        assert!(mutant_text(bug).contains("No release of Kafka") && story(BugName(bug)).is_none());
    }

    #[test]
    fn a_sentence_begins_with_a_capital() {
        assert_eq!(capital("a client"), "A client");
        assert_eq!(capital(""), "");
    }
}
