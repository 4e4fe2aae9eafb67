//! The command line as a whole: its help, and which commands have which of the options that they share.

use clap::{ArgMatches, Command, CommandFactory};

use super::{
    Cli, Common, Format,
    commands::{self, Writes},
    help,
};

/// The command line. Each command has an example, and lists only the shared options that have an effect on it.
pub fn command_line() -> Command {
    let mut whole = Cli::command().bin_name(crate::report::commands::program());
    let shared: Vec<clap::Arg> = whole.get_arguments().cloned().collect();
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
    whole = whole.mut_subcommand("new", |new| {
        let template = help::of_new(&new);
        new.help_template(template)
    });
    let template = help::first_screen(&whole);
    whole.help_template(template)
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
    fn the_examples_of_the_help_are_valid() {
        for example in help::FIRST_STEPS.iter().chain(help::WHAT_TO_TEST) {
            // Every second piece stands in double quotes, and is one word.
            let pieces = example.command.split('"').enumerate();
            let words = pieces.flat_map(|(nth, piece)| match nth % 2 {
                0 => piece.split_whitespace().filter(|word| *word != "\\").collect(),
                _ => vec![piece],
            });
            let parsed = command_line().try_get_matches_from(words);
            assert!(parsed.is_ok(), "{}: {parsed:?}", example.command);
        }
    }

    #[test]
    fn the_help_groups_the_options_of_fuzz() {
        let mut whole = command_line();
        whole.build();
        let fuzz = found(&whole, "fuzz");
        let lacking = fuzz.get_opts().filter(|it| it.get_help_heading().is_none() && !it.is_hide_set());
        assert_eq!(lacking.map(|it| it.get_id().as_str()).collect::<Vec<_>>(), [""; 0]);
        assert!(fuzz.clone().render_help().to_string().contains("Example:\n  trial fuzz "));
    }

    #[test]
    fn the_help_wraps() {
        let mut whole = command_line();
        whole.build();
        for command in commands::rows().map(|row| found(&whole, row.0)).chain([&whole]) {
            let help = command.clone().render_long_help().to_string();
            help.lines().for_each(|line| assert!(line.chars().count() <= 100, "{line}"));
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
        assert!(["man", "completions"].iter().all(|path| !lists(path, "format")));
        for path in ["run", "fuzz", "check", "explain", "failures check"] {
            assert!(lists(path, "reports") && lists(path, "format"), "{path}");
        }
        assert!(lists("list", "format") && lists("trace export", "quiet"));
    }
}
