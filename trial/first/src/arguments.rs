//! Reads the command line, without a library that would lengthen the build.

use std::path::{Path, PathBuf};

use trial_library::{
    arguments::{COMMANDS, ChosenRun, SeedArg, change, with_suffixes},
    report::commands::quoted,
    scenario::{Change, named},
};

pub const HELP: &str = "\
Run one scenario on Trial's model of Kafka, with the shortest build.

Usage: cargo first NAME[@SEED] [OPTIONS]

  NAME              A scenario: a file, or a name such as leader-crash-mid-produce
  --seed SEED       Default: the seed in the file, or 1
  --set PATH=VALUE  Override a value of the scenario: faults.0.for=100ms
  --out DIR         Directory for results. Default: target/trial

`cargo trial --help` builds the whole program, and lists its commands.
";

pub struct Arguments {
    pub run: ChosenRun,
    pub set: Vec<Change>,
    pub out: PathBuf,
}

pub fn parse(words: &[String]) -> Result<Arguments, String> {
    if let Some(command) = command(words).filter(|it| *it != "run") {
        return Err(unsupported(&format!("has no command `{command}`"), words));
    }
    let (mut name, mut seed, mut set, mut out) = (None, None, Vec::new(), "target/trial");
    let mut rest = words.iter().map(String::as_str).skip(usize::from(command(words).is_some()));
    while let Some(word) = rest.next() {
        let (option, attached) =
            word.split_once('=').map_or((word, None), |(option, value)| (option, Some(value)));
        let mut value = || attached.or_else(|| rest.next()).ok_or_else(|| format!("{option} needs a value"));
        match option {
            "--seed" => seed = Some(value()?.parse::<SeedArg>()?.0),
            "--set" => set.push(change(value()?).map_err(|why| format!("--set: {why}"))?),
            "--out" => out = value()?,
            _ if word.starts_with('-') => return Err(unsupported(&format!("has no option {option}"), words)),
            _ if name.is_some() => {
                return Err(format!("unexpected argument `{word}`: expected one scenario"));
            }
            _ => name = Some(word),
        }
    }
    let name = name.ok_or("expected a scenario: cargo first leader-crash-mid-produce")?;
    let run = with_suffixes(Path::new(name))?;
    Ok(Arguments { run: ChosenRun { seed: run.seed.or(seed), ..run }, set, out: out.into() })
}

/// The first word, if it is a command of `trial` and not a scenario.
fn command(words: &[String]) -> Option<&str> {
    let first = words.first()?.as_str();
    (COMMANDS.split(' ').any(|it| it == first) && named::read(Path::new(first)).is_err()).then_some(first)
}

/// The error for what this program lacks, with the command that has it.
pub fn unsupported(what: &str, words: &[String]) -> String {
    let run = if command(words).is_some() { "" } else { "run " };
    let words: Vec<_> = words.iter().map(|word| quoted(word)).collect();
    format!("`cargo first` {what}. Use the whole program:\n  cargo trial {run}{}", words.join(" "))
}
