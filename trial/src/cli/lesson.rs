//! `trial lesson`: runs a lesson's scenario, and prints the lesson with the events of the run.

use std::path::Path;

use clap::Args;
use serde_json::json;
use trial_model::printable::printable;
use trial_sim::{Options, Run, trace::Reader};

use super::{
    Common, Exit, Format, Output, input,
    launch::{EngineName, Launch},
    named,
};
use crate::search::simulate;
use crate::{
    lesson::{Follower, Guess, Lesson, Reading, Seen, Wrong, follow, follow_guess, lessons},
    report::{
        Summary,
        commands::quoted,
        words::{seconds, wrapped},
    },
    scenario::{
        self, Scenario, diagnostic,
        values::{BugName, Seed},
    },
};

const COLUMNS: usize = 100;
/// The columns before the sentence of a step.
const TIME: usize = 12;

/// Learn Kafka by watching a cluster: each lesson has a run, a guess and something to try.
#[derive(Args)]
pub struct TellLesson {
    /// The number of a lesson, its name, or a word of its title. Without it, all lessons are listed.
    lesson: Option<String>,
    /// Your guess, by its number. A run decides it, and the second half of the lesson follows.
    #[arg(long, value_name = "N", requires = "lesson")]
    guess: Option<usize>,
    /// The second half of the lesson, without a guess: the answers, and changes to try.
    #[arg(long, requires = "lesson", conflicts_with = "guess")]
    answer: bool,
}

pub fn main(it: &TellLesson, common: &Common, output: &mut Output) -> Exit {
    let all = lessons();
    let Some(wanted) = &it.lesson else {
        let row = |(nth, (name, lesson)): (usize, &(&str, Lesson))| json!({ "lesson": nth + 1, "name": name, "title": lesson.title });
        match common.format {
            Format::Human => output.say(&list(&all)),
            format => output.documents(format, &all.iter().enumerate().map(row).collect::<Vec<_>>()),
        }
        return Exit::Ok;
    };
    let of_number = wanted.parse::<usize>().ok().and_then(|number| number.checked_sub(1));
    let of_name =
        || all.iter().position(|(name, _)| name == wanted || name.get(3..) == Some(wanted.as_str()));
    let word = wanted.to_lowercase();
    let has_word =
        |(name, lesson): &(&str, Lesson)| name.contains(&word) || lesson.title.to_lowercase().contains(&word);
    let of_word =
        || all.iter().position(has_word).filter(|_| word.contains(char::is_alphabetic) && word.len() > 2);
    let Some(at) = of_number.filter(|at| *at < all.len()).or_else(of_name).or_else(of_word) else {
        let nearest = diagnostic::suggest(wanted, all.iter().map(|(name, _)| &name[3..]));
        let instead = nearest.unwrap_or_else(|| format!("there are lessons 1 to {}", all.len()));
        let why = format!("there is no lesson `{}`: {instead}", printable(wanted));
        return output.fail(Exit::Usage, &why);
    };
    let choices = all[at].1.guess.choices.len();
    if it.guess.is_some_and(|guess| !(1..=choices).contains(&guess)) {
        return output.fail(Exit::Usage, &format!("--guess takes 1 to {choices} in this lesson"));
    }
    let told = match common.format {
        Format::Human if it.guess.is_some() || it.answer => answers(&all, at, it.guess),
        Format::Human => tell(&all, at),
        _ => tell(&all, at).and_then(|first| Ok(format!("{first}\n{}", answers(&all, at, it.guess)?))),
    };
    match told {
        Ok(text) => {
            let (name, lesson) = &all[at];
            match common.format {
                Format::Human => output.say(&text),
                format => output.document(
                    format,
                    &json!({ "lesson": at + 1, "name": name, "title": lesson.title, "text": text }),
                ),
            }
            Exit::Ok
        }
        Err(why) => output.fail(Exit::Usage, &why),
    }
}

pub fn list(all: &[(&str, Lesson)]) -> String {
    let lines =
        all.iter().enumerate().map(|(nth, (_, lesson))| format!("{:>3}  {}\n", nth + 1, lesson.title));
    format!("{}\n`trial lesson 1` begins.\n", lines.collect::<String>())
}

fn tell(all: &[(&str, Lesson)], at: usize) -> Result<String, String> {
    let (name, lesson) = &all[at];
    let own = format!("lessons/{name}");
    let mut out = format!("Lesson {} of {}: {}\n\n", at + 1, all.len(), lesson.title);
    paragraph(&mut out, 0, &lesson.intro);
    let scenario = variant(&own, &[], None)?;
    if let Some(about) = &scenario.about {
        out.push('\n');
        paragraph(&mut out, 0, about);
    }
    let (follower, reader) = follow(lesson);
    run(&scenario, vec![reader])?;
    out.push('\n');
    for (step, seen) in lesson.steps.iter().zip(follower.seen()) {
        match step.see.is_empty() {
            true => paragraph(&mut out, TIME, &step.words()),
            false => moment(&mut out, &seen, &step.words()),
        }
    }
    out.push_str("\nQuestion\n");
    paragraph(&mut out, 2, &lesson.question);
    out.push_str("\nGuess\n");
    paragraph(&mut out, 2, &lesson.guess.ask);
    for (nth, choice) in lesson.guess.choices.iter().enumerate() {
        out.push_str(&format!("    trial lesson {} --guess {}   {}\n", at + 1, nth + 1, choice.text));
    }
    Ok(out)
}

/// The second half of a lesson. `guess` is counted from 1.
fn answers(all: &[(&str, Lesson)], at: usize, guess: Option<usize>) -> Result<String, String> {
    let (name, lesson) = &all[at];
    let own = format!("lessons/{name}");
    let (follower, changed) = measured(&own, lesson, &lesson.guess.set)?;
    let right = lesson.guess.right(follower.measured(&lesson.guess.figure, &changed));
    let mut out = String::new();
    paragraph(&mut out, 0, &lesson.guess.ask);
    let verdict =
        guess.map_or("", |guess| if guess == right + 1 { "You are right. " } else { "Not quite. " });
    let says = &lesson.guess.choices[right].text;
    paragraph(&mut out, 2, &format!("{verdict}The run says: {says}. {}", lesson.guess.why));
    if let Some(Reading { label: Some(label), text, .. }) =
        follower.reading(&lesson.guess.figure, &lesson.labels, &changed)
    {
        paragraph(&mut out, 2, &format!("Measured: {label}: {text}"));
    }
    out.push_str(&format!("  {} --story\n\n", command(&own, &lesson.guess.set, None)));
    paragraph(&mut out, 0, &lesson.question);
    paragraph(&mut out, 2, &lesson.answer);
    out.push_str("\nTry it\n");
    for change in &lesson.r#try {
        let show = change.show.as_deref().unwrap_or("--story");
        out.push_str(&format!("  {} {show}\n", command(&own, &change.set, None)));
        paragraph(&mut out, 6, &change.look);
    }
    if let Some(task) = &lesson.task {
        out.push_str("\nTask\n");
        paragraph(&mut out, 2, &task.text);
        out.push_str(&format!("  trial studio {own}\n"));
    }
    out.push_str("\nWhat can go wrong\n");
    out.push_str(&wrong(&own, &lesson.wrong)?);
    if let Some((_, next)) = all.get(at + 1) {
        out.push_str(&format!("\nNext: {}   trial lesson {}\n", next.title, at + 2));
    }
    Ok(out)
}

/// Runs a lesson's scenario with changes, and measures the lesson's figures.
fn measured(own: &str, lesson: &Lesson, set: &[String]) -> Result<(Follower, Run), String> {
    let (scenario, (follower, reader)) = (variant(own, set, None)?, follow(lesson));
    let options = Options { readers: vec![reader], ..Options::default() };
    Ok((follower, simulate(&scenario, scenario.seed.unwrap_or(Seed(1)).0, options)))
}

/// Runs a scenario with the changes of a guess, and measures the guess's figures.
pub fn guessed(scenario: &str, guess: &Guess) -> Result<(Follower, Run), String> {
    let (scenario, (follower, reader)) = (variant(scenario, &guess.set, None)?, follow_guess(guess));
    let options = Options { readers: vec![reader], ..Options::default() };
    Ok((follower, simulate(&scenario, scenario.seed.unwrap_or(Seed(1)).0, options)))
}

/// Runs the variant that fails. Returns the text about what goes wrong, and the check that fails.
fn wrong(own: &str, wrong: &Wrong) -> Result<String, String> {
    let name = wrong.scenario.as_deref().unwrap_or(own);
    let scenario = variant(name, &wrong.set, wrong.plant)?;
    let summary = run(&scenario, Vec::new())?;
    let mut out = String::new();
    paragraph(&mut out, 2, &wrong.text);
    out.push_str(&format!("  {}\n", command(name, &wrong.set, wrong.plant)));
    if let Some(violation) = summary.main_violation(&scenario.expect) {
        paragraph(&mut out, 6, &format!("{}: {}", violation.check, violation.headline));
    }
    Ok(out)
}

/// A shipped scenario with changes.
fn variant(name: &str, set: &[String], plant: Option<BugName>) -> Result<Scenario, String> {
    let text = text_of(name)?;
    let changes = set.iter().map(|change| input::change(change)).collect::<Result<Vec<_>, String>>()?;
    let mut scenario = scenario::load(&text, &changes)
        .map_err(|problems| diagnostic::render(name, &text, &problems, false))?;
    scenario.plant.extend(plant);
    Ok(scenario)
}

/// The text of a scenario: the file of a checkout, or else the program's own.
fn text_of(name: &str) -> Result<String, String> {
    named::read(Path::new(name)).map(|source| source.text)
}

fn run(scenario: &Scenario, readers: Vec<Box<dyn Reader>>) -> Result<Summary, String> {
    let launch = Launch {
        scenario,
        seed: scenario.seed.unwrap_or(Seed(1)),
        engine: EngineName::Direct,
        until: None,
        stop_at_first: false,
        without: Vec::new(),
        bar: false,
    };
    launch.run(readers)
}

/// The command that runs a variant.
pub fn command(name: &str, set: &[String], plant: Option<BugName>) -> String {
    let set = set.iter().map(|change| format!(" --set {}", quoted(change))).collect::<String>();
    let plant = plant.map(|bug| format!(" --plant {bug}")).unwrap_or_default();
    format!("trial run {name}{set}{plant}")
}

/// Prints a step: its time, the sentence, and below them the event that the sentence describes.
fn moment(out: &mut String, seen: &Seen, text: &str) {
    for (nth, line) in wrapped(text, COLUMNS - TIME, usize::MAX).into_iter().enumerate() {
        let time = if nth == 0 { format!("{} s", seconds(seen.at.0, 3)) } else { String::new() };
        out.push_str(&format!("{time:>10}  {line}\n"));
    }
    out.push_str(&format!("{:TIME$}{}\n", "", seen.event.trim_end()));
}

fn paragraph(out: &mut String, indent: usize, text: &str) {
    for line in wrapped(text, COLUMNS - indent, usize::MAX) {
        out.push_str(&format!("{:indent$}{line}\n", ""));
    }
}

#[cfg(test)]
mod claims;

#[cfg(test)]
mod tests {
    use super::*;

    /// Each step of a lesson is an event of its run, each claim is true of its run, each task can be done, and each wrong
    /// variant fails.
    #[test]
    fn every_lesson_tells_what_happens() {
        let mistakes: Vec<String> =
            lessons().iter().flat_map(|(name, lesson)| mistakes(name, lesson)).collect();
        assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
    }

    #[test]
    fn the_chapter_on_groups_tells_what_happens() {
        let chapter = crate::site::chapter();
        for guess in chapter.changes.iter().map(|it| &it.guess) {
            let (follower, run) = guessed(&chapter.scenario, guess).expect("the changes fit");
            assert!(run.violations.is_empty() && guess.claims.iter().any(|it| it.figure == guess.figure));
            for claim in &guess.claims {
                let value = follower.measured(&claim.figure, &run);
                assert!(claim.holds(value), "`{}`, but it is {value:?}", claim.text);
            }
        }
    }

    fn mistakes(name: &str, lesson: &Lesson) -> Vec<String> {
        let own = format!("lessons/{name}");
        let (follower, first) = measured(&own, lesson, &[]).expect(name);
        let mut mistakes = Vec::new();
        if !first.violations.is_empty() {
            mistakes.push(format!("{name} fails: {:?}", first.violations));
        }
        if let Some(missed) = lesson.steps.get(follower.seen().len()) {
            let after = follower.seen().last().cloned();
            mistakes.push(format!("{name}: {} does not happen after {after:?}", missed.see));
        }
        if lesson.task.as_ref().is_some_and(|task| task.goal.iter().all(|it| follower.holds(it, &first))) {
            mistakes.push(format!("{name}: the task is done without any change"));
        }
        let tries = lesson.r#try.iter().map(|it| (&it.set[..], &it.claims));
        let task = lesson.task.iter().map(|it| (&it.solution[..], &it.goal));
        let own_and_guess = [(&[][..], &lesson.claims), (&lesson.guess.set[..], &lesson.guess.claims)];
        for (set, claims) in own_and_guess.into_iter().chain(tries).chain(task) {
            let (follower, run) = measured(&own, lesson, set).unwrap_or_else(|why| panic!("{name}: {why}"));
            if !set.is_empty() && run.digest == first.digest {
                mistakes.push(format!("{name}: {set:?} changes nothing"));
            }
            for claim in claims.iter().filter(|claim| !follower.holds(claim, &run)) {
                let value = follower.measured(&claim.figure, &run);
                mistakes.push(format!("{name} with {set:?}: `{}`, but it is {value:?}", claim.text));
            }
        }
        if lesson.guess.claims.iter().all(|claim| claim.figure != lesson.guess.figure) {
            mistakes.push(format!("{name}: no claim says how the guess ends"));
        }
        let said = wrong(&own, &lesson.wrong).expect(name);
        if !said.lines().any(|line| line.starts_with("      ") && line.contains(": ")) {
            mistakes.push(format!("{name} has no wrong variant:\n{said}"));
        }
        mistakes
    }

    #[test]
    fn the_first_half_asks_and_only_the_second_answers() {
        let all = lessons();
        let first = tell(&all, 5).expect("it runs");
        assert!(first.ends_with("trial lesson 6 --guess 2   Yes, some\n"), "{first}");
        assert!(!first.contains("a few lost records"), "{first}");
        let second = |guess| answers(&all, 5, guess).expect("it runs");
        assert!(second(Some(2)).contains("You are right. The run says: Yes, some."));
        assert!(second(None).contains("Measured: acknowledged records that are lost: 9\n"));
        assert!(second(Some(1)).contains("Not quite.") && second(None).contains("a few lost records"));
    }
}
