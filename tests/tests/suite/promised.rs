//! The commands and options that the help, the manual or `deploy/` show keep working. `promised.txt` lists them.

use std::{collections::BTreeMap, process::Command};

/// The lines of `promised.txt`: a command with its arguments, and its options.
fn promised() -> impl Iterator<Item = (&'static str, Vec<&'static str>)> {
    let lines = include_str!("promised.txt").lines().filter_map(|line| line.strip_prefix("trial"));
    lines
        .map(|line| line.split_once(':').expect(line))
        .map(|(command, options)| (command, options.split_whitespace().collect()))
}

/// Every text that `word` stands for: `--a=b|c` is `--a=b` and `--a=c`.
fn each(word: &str) -> Vec<String> {
    let (option, values) = word.split_at(word.find('=').map_or(0, |at| at + 1));
    values.split('|').map(|value| format!("{option}{value}")).collect()
}

/// The help after these arguments, or the error if the program rejects one of them. No command runs.
fn help_after(arguments: &[String]) -> Result<String, String> {
    let output = Command::new(env!("CARGO_BIN_EXE_trial-under-test")).args(arguments).arg("--help").output();
    let output = output.expect("the program can be started");
    match output.status.success() {
        true => Ok(String::from_utf8_lossy(&output.stdout).into()),
        false => Err(format!("trial {}: {}", arguments.join(" "), String::from_utf8_lossy(&output.stderr))),
    }
}

#[test]
fn every_promised_command_and_option_is_accepted() {
    let mut rejected = Vec::new();
    for (command, options) in promised() {
        let words: Vec<Vec<String>> = command.split_whitespace().chain(options).map(each).collect();
        // Each call takes the next value of every word.
        for nth in 0..words.iter().map(Vec::len).max().expect("the line has a word") {
            let call: Vec<String> = words.iter().map(|values| values[nth % values.len()].clone()).collect();
            rejected.extend(help_after(&call).err());
        }
    }
    assert!(rejected.is_empty(), "{}", rejected.join("\n"));
}

/// The names at the start of the rows of the help, in the paragraphs that begin with `heading`.
fn rows_of<'a>(help: &'a str, heading: &str) -> impl Iterator<Item = &'a str> {
    let sections = help.split("\n\n").filter(move |section| section.starts_with(heading));
    let rows =
        sections.flat_map(str::lines).filter(|row| row.starts_with("  ") && !row.starts_with("       "));
    rows.filter_map(|row| row.split_whitespace().find(|word| !word.ends_with(',')))
}

#[test]
fn every_command_and_option_of_the_help_is_promised() {
    let mut paths: Vec<String> = trial_library::arguments::COMMANDS.split(' ').map(String::from).collect();
    let mut missing = BTreeMap::new();
    while let Some(path) = paths.pop() {
        let help =
            help_after(&Vec::from_iter(path.split(' ').map(String::from))).expect("the command exists");
        paths.extend(
            rows_of(&help, "Commands:").filter(|name| *name != "help").map(|name| format!("{path} {name}")),
        );
        let is_its_line = |command: &str| {
            let mut words = command.split_whitespace();
            path.split(' ')
                .all(|name| words.next().is_some_and(|word| word.split('|').any(|one| one == name)))
        };
        let lines = promised().filter(|(command, _)| command.is_empty() || is_its_line(command));
        let listed: Vec<&str> =
            lines.flat_map(|(_, options)| options).filter_map(|word| word.split('=').next()).collect();
        let shown = rows_of(&help, "")
            .filter(|word| word.starts_with('-'))
            .filter_map(|word| word.split(['.', '[']).next());
        let lacking: Vec<String> =
            shown.filter(|word| *word != "--help" && !listed.contains(word)).map(String::from).collect();
        if !lacking.is_empty() || !promised().any(|(command, _)| is_its_line(command)) {
            missing.insert(path, lacking);
        }
    }
    assert!(missing.is_empty(), "add these to promised.txt: {missing:?}");
}
