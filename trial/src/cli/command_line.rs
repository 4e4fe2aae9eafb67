//! The command line as a whole: its help, and which commands have which of the options that they share.

use clap::{ArgMatches, Command, CommandFactory};

use super::{
    Cli, Common, Format,
    commands::{self, TASKS, Writes},
};

/// The command line. Each command has an example, and lists only the shared options that have an effect on it.
pub fn command_line() -> Command {
    let mut whole = Cli::command().bin_name(crate::report::commands::program());
    let shared: Vec<clap::Arg> = whole.get_arguments().cloned().collect();
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n{}\n`trial help COMMAND` has its options and an \
         example.{{after-help}}",
        by_task(&whole)
    );
    for row @ (path, _, writes) in commands::rows() {
        let useless: &[&str] = match writes {
            Writes::Reports => &[],
            Writes::NoReport(_) => &["reports"],
            Writes::OneFormat(_) => &["reports", "format"],
        };
        let hidden = shared.iter().filter(|arg| useless.contains(&arg.get_id().as_str()));
        whole = with_command(whole, path, |it| {
            // The commands below it would inherit the hidden option.
            let is_shown_below = commands::rows().any(|(below, _, writes)| {
                below.starts_with(&format!("{path} ")) && matches!(writes, Writes::Reports)
            });
            // A command with an argument of its own does not get the shared one.
            let hidden = hidden.filter(|_| !is_shown_below).map(|arg| arg.clone().hide(true));
            it.args(hidden).after_help(format!("Example:\n  {}", commands::example(row)))
        });
    }
    whole = whole.mut_subcommand("fuzz", |fuzz| {
        let help = "Base seed, from which all seeds are derived. Default: 1, or with --profile the commit";
        let fuzz = fuzz.mut_arg("seed", |it| it.help(help));
        ["set", "env", "properties"].iter().fold(fuzz, |fuzz, id| fuzz.mut_arg(id, |it| it.requires("files")))
    });
    whole.help_template(template)
}

/// The list of commands, with a heading for each task.
fn by_task(whole: &Command) -> String {
    let heading = whole.get_styles().get_header();
    let mut text = String::new();
    for (task, rows) in TASKS {
        text += &format!("\n{heading}{task}:{heading:#}\n");
        for command in rows.iter().filter_map(|(path, ..)| whole.find_subcommand(path)) {
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            // Clap does not wrap the text of a template.
            let mut line = format!("  {:<17} ", command.get_name());
            for word in about.split(' ') {
                if line.chars().count() + word.chars().count() >= 100 {
                    text += &format!("{line}\n");
                    line = " ".repeat(20);
                }
                line += &format!(" {word}");
            }
            text += &format!("{line}\n");
        }
    }
    text
}

fn with_command(command: Command, path: &str, change: impl FnOnce(Command) -> Command) -> Command {
    match path.split_once(' ') {
        Some((first, last)) => command.mut_subcommand(first, |it| it.mut_subcommand(last, change)),
        None => command.mut_subcommand(path, change),
    }
}

/// Takes the options out of `common` that the command has no use for, and returns a warning for each. They are no error:
/// scripts give the same options to all commands.
pub fn drop_useless_options(matches: &ArgMatches, common: &mut Common) -> Vec<String> {
    let (mut path, mut at) = (Vec::new(), matches);
    while let Some((name, inner)) = at.subcommand() {
        path.push(name);
        at = inner;
    }
    let path = path.join(" ");
    let writes = commands::rows().find(|row| row.0 == path).map_or(Writes::Reports, |row| row.2);
    let mut warnings = Vec::new();
    if let Writes::NoReport(instead) | Writes::OneFormat(instead) = writes
        && !common.reports.is_empty()
    {
        common.reports.clear();
        warnings.push(format!("--report is ignored, because `trial {path}` writes no report: {instead}"));
    }
    if let Writes::OneFormat(instead) = writes
        && common.format != Format::Human
    {
        common.format = Format::Human;
        warnings.push(format!("--format is ignored, because `trial {path}` has one format: {instead}"));
    }
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Every text that `word` stands for: `--a=b|c` is `--a=b` and `--a=c`.
    fn each(word: &str) -> Vec<String> {
        let (option, values) = word.split_at(word.find('=').map_or(0, |at| at + 1));
        values.split('|').map(|value| format!("{option}{value}")).collect()
    }

    #[test]
    fn the_commands_and_options_of_every_release_are_taken() {
        let lines = include_str!("released.txt").lines().filter(|line| line.starts_with("trial"));
        let lines: Vec<(&str, &str)> = lines.map(|line| line.split_once(':').expect(line)).collect();
        let (own, lines): (Vec<_>, Vec<_>) = lines.into_iter().partition(|(command, _)| *command == "trial");
        assert!(!own.is_empty() && lines.len() > 30);
        let mut whole = command_line();
        let mut refused = Vec::new();
        for (command, options) in lines {
            let mut calls = vec![String::new()];
            for word in command.split(' ') {
                let longer = |call: &String| {
                    each(word).into_iter().map(|it| format!("{call} {it}")).collect::<Vec<_>>()
                };
                calls = calls.iter().flat_map(longer).collect();
            }
            let options =
                own.iter().map(|it| it.1).chain([options]).flat_map(str::split_whitespace).flat_map(each);
            let with_options: Vec<String> = options.map(|option| format!("{} {option}", calls[0])).collect();
            for call in calls.into_iter().chain(with_options) {
                // An option may need another one, and a command a second word.
                let error = whole.try_get_matches_from_mut(call.split_whitespace()).err().map(|it| it.kind());
                let is_incomplete = |kind| {
                    use clap::error::ErrorKind::*;
                    matches!(
                        kind,
                        MissingRequiredArgument
                            | MissingSubcommand
                            | DisplayHelpOnMissingArgumentOrSubcommand
                    )
                };
                refused
                    .extend(error.filter(|kind| !is_incomplete(*kind)).map(|kind| format!("{call}: {kind}")));
            }
        }
        assert!(refused.is_empty(), "{}", refused.join("\n"));
    }

    #[test]
    fn every_command_has_a_row_with_a_valid_example() {
        fn all(command: &Command, path: &str, found: &mut Vec<String>) {
            for inner in command.get_subcommands().filter(|it| !it.is_hide_set()) {
                let path = format!("{path} {}", inner.get_name()).trim().to_string();
                all(inner, &path, found);
                found.push(path);
            }
        }
        let mut commands = Vec::new();
        all(&command_line(), "", &mut commands);
        for command in commands {
            let row = commands::rows().find(|row| row.0 == command).expect(&command);
            let parsed =
                command_line().try_get_matches_from(commands::example(row).replace('\'', "").split(' '));
            assert!(parsed.is_ok(), "{command}: {parsed:?}");
        }
    }

    #[test]
    fn the_help_groups_commands_and_options() {
        let mut whole = command_line();
        let help = whole.render_help().to_string();
        assert!(help.contains("\nStart:\n  run ") && help.contains("\n  remedy "), "{help}");
        whole.build();
        let fuzz = found(&whole, "fuzz");
        let lacking = fuzz.get_opts().filter(|it| it.get_help_heading().is_none() && !it.is_hide_set());
        assert_eq!(lacking.map(|it| it.get_id().as_str()).collect::<Vec<_>>(), [""; 0]);
        assert!(fuzz.clone().render_help().to_string().contains("Example:\n  trial fuzz "));
    }

    #[test]
    fn the_help_wraps_and_hides_old_spellings() {
        let mut whole = command_line();
        whole.build();
        for command in commands::rows().map(|row| found(&whole, row.0)).chain([&whole]) {
            let help = command.clone().render_long_help().to_string();
            help.lines().for_each(|line| assert!(line.chars().count() <= 100, "{line}"));
            for old in ["--state-at", "--window", "--base ", "--engine", "--forks", "--unlimited"] {
                assert!(command.is_hide_set() || !help.contains(old), "{old}: {help}");
            }
        }
    }

    #[test]
    fn cargo_first_knows_all_commands() {
        let names: Vec<&str> = commands::rows().map(|row| row.0).filter(|it| !it.contains(' ')).collect();
        assert_eq!(names.join(" "), trial_library::arguments::COMMANDS);
    }

    fn found<'a>(whole: &'a Command, path: &str) -> &'a Command {
        path.split(' ').fold(whole, |command, name| command.find_subcommand(name).expect(path))
    }

    #[test]
    fn a_command_lists_only_options_that_it_has() {
        let mut whole = command_line();
        whole.build();
        let lists = |path: &str, option: &str| {
            found(&whole, path).get_arguments().any(|arg| arg.get_id() == option && !arg.is_hide_set())
        };
        assert!(["view", "trace show", "museum list", "man"].iter().all(|path| !lists(path, "reports")));
        assert!(["museum page", "completions"].iter().all(|path| !lists(path, "format")));
        for path in ["run", "fuzz", "check", "explain", "museum gate", "failures check"] {
            assert!(lists(path, "reports") && lists(path, "format"), "{path}");
        }
        assert!(lists("list", "format") && lists("trace export", "quiet"));
    }
}
