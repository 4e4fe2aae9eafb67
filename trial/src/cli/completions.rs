//! `trial completions`: prints a completion script for a shell.

use std::fmt::Write as _;

use clap::{Arg, Command, builder::PossibleValuesParser};
use clap_complete::{Shell, generate};
use trial_model::{event::EventKind, museum::Bug};
use trial_sim::{check::CATALOGUE, judge::require::REQUIREMENTS};

use crate::search::fuzz::StrategyKind;

/// The script. It knows the words of each option and argument that takes words.
pub fn script(shell: Shell, command: Command) -> String {
    let mut command = with_words(command);
    let mut text = Vec::new();
    generate(shell, &mut command, "trial", &mut text);
    let mut text = String::from_utf8_lossy(&text).into_owned();
    if shell == Shell::Fish {
        arguments_in_fish(&command, &[], &mut text);
    }
    text
}

/// The command line, for which every argument with names has a list of them. The program itself reads these arguments with
/// functions that also take a ticket for a bug, and suggest the nearest name for a wrong one.
fn with_words(command: Command) -> Command {
    let command = command.mut_args(|arg| match words(&arg) {
        Some(words) if arg.get_possible_values().is_empty() => {
            arg.value_parser(PossibleValuesParser::new(words))
        }
        _ => arg,
    });
    command.mut_subcommands(with_words)
}

/// The names that an option or argument takes.
fn words(arg: &Arg) -> Option<Vec<&'static str>> {
    let checks = CATALOGUE.iter().chain(REQUIREMENTS).map(|check| check.name);
    let takes_kind = arg.get_value_names().is_some_and(|names| names[..] == ["KIND"]);
    Some(match arg.get_id().as_str() {
        "plant" | "bug" | "bugs" | "listed" => Bug::ALL.iter().map(|bug| bug.slug()).collect(),
        "without_check" => checks.collect(),
        "require" => REQUIREMENTS.iter().map(|it| it.name).collect(),
        "strategy" => StrategyKind::ALL.iter().map(|kind| kind.name()).collect(),
        "only" if takes_kind => EventKind::ALL.iter().map(|kind| kind.name()).collect(),
        _ => return None,
    })
}

/// Adds the words of arguments without a dash, which the script for fish lacks. `parents` are the names of the commands
/// that lead to this one.
fn arguments_in_fish(command: &Command, parents: &[&str], out: &mut String) {
    let condition = match parents {
        [] => String::new(),
        [parent] => format!("__fish_trial_using_subcommand {parent}"),
        [parent, child, ..] => {
            format!("__fish_trial_using_subcommand {parent}; and __fish_seen_subcommand_from {child}")
        }
    };
    let words = |arg: &Arg| -> Vec<String> {
        let values = arg.get_possible_values();
        let told = |value: &clap::builder::PossibleValue| {
            let help = value.get_help().map(ToString::to_string).unwrap_or_default();
            format!("{}\\t'{}'", value.get_name(), help.replace('\\', "\\\\").replace('\'', "\\'"))
        };
        values.iter().filter(|value| !value.is_hide_set()).map(told).collect()
    };
    let words: Vec<String> = command.get_positionals().flat_map(words).collect();
    if !parents.is_empty() && !words.is_empty() {
        let _ = writeln!(out, "complete -c trial -n \"{condition}\" -f -a \"{}\"", words.join("\n"));
    }
    for child in command.get_subcommands() {
        arguments_in_fish(child, &[parents, &[child.get_name()]].concat(), out);
    }
}
