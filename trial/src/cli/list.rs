//! `trial list`: prints the names that scenarios and options accept.

use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum, builder::PossibleValue};
use serde_json::{Value, json};
use trial_library::museum::{Story, story};
use trial_model::{event::EventKind, museum::Bug, printable::printable};
use trial_sim::{
    check::{CATALOGUE, CheckInfo, Kind},
    judge::require::REQUIREMENTS,
};

use trial_sim::judge::excuse::{EXCUSES, Excuse};

use super::{Common, Exit, Format, Output, input, named, names::nearest};
use crate::scenario::{
    self, settings,
    values::{BugName, Selector, WorldKind},
};

/// List the names that scenarios and options accept.
#[derive(Args)]
pub struct List {
    /// What to list.
    what: Option<ListedKind>,
    /// Print only what contains all these words: `list bugs zombie`, `list config replica.lag`. For scenarios, the
    /// first word may be a directory to search instead of `scenarios`.
    words: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum ListedKind {
    /// Checks, for `properties` and `expect`.
    Checks,
    /// Requirements, for `require` and `--require`.
    Requirements,
    /// Excuses, for `--no-excuse`.
    Excuses,
    /// Events, for triggers and goals.
    Events,
    /// Faults, for `faults`.
    Faults,
    /// Selectors of nodes, for faults.
    Selectors,
    /// Historical bugs, for `--plant`.
    Bugs,
    /// Scenarios, by file or name.
    Scenarios,
    /// Kafka's configuration keys.
    Config,
}

/// One row: the fields with their names. [`name`] returns the field that scenarios and options use.
type Row = Vec<(&'static str, String)>;

pub fn main(it: &List, common: &Common, output: &mut Output) -> Exit {
    let Some(what) = it.what else { return output.fail(Exit::Usage, &kinds()) };
    let (rows, words) = match rows(what, &it.words) {
        Ok(listed) => listed,
        Err(why) => return output.fail(Exit::Usage, &why),
    };
    let chosen: Vec<&Row> = rows.iter().filter(|row| has_words(what, row, words)).collect();
    let value = |row: &&Row| -> Value {
        Value::Object(row.iter().map(|(key, text)| ((*key).into(), text.as_str().into())).collect())
    };
    match common.format {
        Format::Human if chosen.is_empty() && !words.is_empty() => {
            return output.fail(Exit::Usage, &nothing_found(what, &rows, words));
        }
        Format::Human => {
            // No option or scenario takes the code of a check.
            let shown = |row: &&Row| row.iter().filter(|it| it.0 != "code").cloned().collect();
            output.say(&table(&chosen.iter().map(shown).collect::<Vec<Row>>()));
        }
        Format::Json => {
            let all: Vec<Value> = chosen.iter().map(value).collect();
            output.say(&(serde_json::to_string_pretty(&json!(all)).unwrap_or_default() + "\n"));
        }
        Format::Jsonl => chosen.iter().for_each(|row| output.say(&format!("{}\n", value(row)))),
    }
    Exit::Ok
}

/// Says what can be listed.
fn kinds() -> String {
    let kinds = ListedKind::value_variants().iter().filter_map(ValueEnum::to_possible_value);
    let line = |kind: PossibleValue| {
        let about = kind.get_help().map(ToString::to_string).unwrap_or_default();
        format!("\n  trial list {:<12} {about}", kind.get_name())
    };
    format!("say what to list:{}", kinds.map(line).collect::<String>())
}

/// All rows of a list, and the words that a row must contain.
fn rows(what: ListedKind, words: &[String]) -> Result<(Vec<Row>, &[String]), String> {
    let rows = match what {
        ListedKind::Checks => checks(),
        ListedKind::Requirements => requirements(),
        ListedKind::Excuses => excuses(),
        ListedKind::Events => events(),
        ListedKind::Faults => faults(),
        ListedKind::Selectors => selectors(),
        ListedKind::Bugs => bugs(),
        ListedKind::Config => settings::rows(),
        ListedKind::Scenarios => {
            return match words {
                [dir, words @ ..] if Path::new(dir).exists() || !named::below(Path::new(dir)).is_empty() => {
                    Ok((scenarios(Some(&dir.into()))?, words))
                }
                _ => Ok((scenarios(None)?, words)),
            };
        }
    };
    Ok((rows, words))
}

/// Whether a row contains all words. Upper and lower case are the same. For a bug, the text of its story counts, too.
fn has_words(what: ListedKind, row: &Row, words: &[String]) -> bool {
    let mut text: String = row.iter().map(|(_, text)| format!("{text}\n")).collect();
    if what == ListedKind::Bugs
        && !words.is_empty()
        && let Some(story) = story_of(name(row))
    {
        text += &[story.area, story.story, story.trigger, story.mended].join("\n");
    }
    let text = text.to_lowercase();
    words.iter().all(|word| text.contains(&word.to_lowercase()))
}

fn story_of(slug: &str) -> Option<Story> {
    Bug::from_slug(slug).and_then(|bug| story(BugName(bug)))
}

fn nothing_found(what: ListedKind, rows: &[Row], words: &[String]) -> String {
    let what = what.to_possible_value().map(|what| what.get_name().to_string()).unwrap_or_default();
    let words = printable(&words.join(" ")).into_owned();
    let near = nearest(&words, rows.iter().map(name));
    let near = near.unwrap_or_else(|| format!("`trial list {what}` prints all"));
    format!("nothing in the list of {what} contains `{words}`; {near}")
}

/// The name that scenarios and options use for what a row describes.
fn name(row: &Row) -> &str {
    let is_name = |key: &str| ["name", "form", "key", "file"].contains(&key);
    row.iter().find(|(key, _)| is_name(key)).map_or("", |(_, name)| name)
}

/// Aligns the columns.
fn table(rows: &[Row]) -> String {
    let columns = rows.iter().map(|row| row.len()).max().unwrap_or(0);
    // A longer text moves the rest of its own line, and does not widen all others.
    const WIDEST: usize = 80;
    let lengths =
        |nth: usize| rows.iter().filter_map(move |row| row.get(nth)).map(|(_, text)| text.chars().count());
    let width = |nth: usize| lengths(nth).filter(|length| *length <= WIDEST).max();
    let widths: Vec<usize> = (0..columns).map(|nth| width(nth).unwrap_or(0)).collect();
    let line = |row: &Row| {
        let cells =
            row.iter().zip(&widths).map(|((_, text), width)| format!("{:<width$}  ", printable(text)));
        cells.collect::<String>().trim_end().to_string() + "\n"
    };
    rows.iter().map(line).collect()
}

fn checks() -> Vec<Row> {
    let row = |name: &str, code: &str, when: &str, about: &str| -> Row {
        vec![("name", name.into()), ("code", code.into()), ("when", when.into()), ("about", about.into())]
    };
    let checks = CATALOGUE.iter().map(|check| {
        let when = if check.kind == Kind::Liveness { "settled" } else { "always" };
        row(check.name, check.code, when, check.about)
    });
    let goal =
        row("sometimes", "-", "once", "A goal: the event must occur, otherwise the run is inconclusive.");
    checks.chain([goal]).collect()
}

fn requirements() -> Vec<Row> {
    let row = |it: &CheckInfo| vec![("name", it.name.into()), ("about", it.about.into())];
    REQUIREMENTS.iter().map(row).collect()
}

fn excuses() -> Vec<Row> {
    let row = |it: &Excuse| {
        vec![
            ("name", it.name.into()),
            ("about", format!("Cause: {}. Effect: {}.", it.happens, it.then)),
            ("on_kafka", it.on_kafka.to_string()),
        ]
    };
    EXCUSES.iter().map(row).collect()
}

fn events() -> Vec<Row> {
    let model = EventKind::ALL.iter().map(|kind| (kind.name(), kind.about()));
    let world = WorldKind::ALL.iter().map(|kind| (kind.name(), kind.about()));
    model.chain(world).map(|(name, about)| vec![("name", name.into()), ("about", about.into())]).collect()
}

/// The faults as the schema of scenario files describes them. A `?` marks fields that can be left out.
fn faults() -> Vec<Row> {
    let schema: Value = serde_json::from_str(&scenario::schema()).unwrap_or_default();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let row = |fault: &Value| -> Option<Row> {
        let (name, of) = fault["properties"].as_object()?.iter().next()?;
        let kind = of["$ref"].as_str()?.strip_prefix('#')?;
        let kind = schema.pointer(kind)?;
        let required = kind["required"].as_array();
        let field = |field: &String| {
            let needed = required.is_some_and(|all| all.iter().any(|it| it == field));
            format!("{field}{}", if needed { "" } else { "?" })
        };
        let fields: Vec<String> = kind["properties"].as_object()?.keys().map(field).collect();
        let about = text(&fault["description"]);
        Some(vec![("name", name.clone()), ("fields", fields.join(" ")), ("about", about.replace('\n', " "))])
    };
    let all = schema["$defs"]["Action"]["oneOf"].as_array().into_iter().flatten();
    all.filter(|fault| fault["deprecated"] != true).filter_map(row).collect()
}

fn selectors() -> Vec<Row> {
    Selector::FORMS
        .iter()
        .map(|(form, about)| vec![("form", (*form).into()), ("about", (*about).into())])
        .collect()
}

fn bugs() -> Vec<Row> {
    let row = |bug: &Bug| {
        vec![
            ("name", bug.slug().into()),
            ("ticket", bug.ticket().into()),
            ("caught_by", bug.caught_by().into()),
            ("breaks", bug.breaks().into()),
        ]
    };
    Bug::ALL.iter().map(row).collect()
}

fn scenarios(dir: Option<&PathBuf>) -> Result<Vec<Row>, String> {
    let files = match dir {
        Some(dir) => input::scenarios(std::slice::from_ref(dir))?,
        None => named::all().iter().map(named::NamedScenario::path).collect(),
    };
    let row = |file: &PathBuf| -> Result<Row, String> {
        let source = named::read(file)?;
        let about = match scenario::load(&source.text, &[]) {
            Ok(scenario) => scenario.about.unwrap_or_default(),
            Err(problems) => {
                let many = problems.len();
                format!(
                    "(invalid: {many} {}, see `trial check`)",
                    if many == 1 { "mistake" } else { "mistakes" }
                )
            }
        };
        let about = about.split_whitespace().collect::<Vec<_>>().join(" ");
        let sentence = about.split_inclusive(". ").next().unwrap_or_default().trim().to_string();
        Ok(vec![("file", source.path), ("about", sentence)])
    };
    files.iter().map(row).collect()
}
