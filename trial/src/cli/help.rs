//! The three screens of help that clap cannot lay out: `trial --help`, `trial help` and `trial new --help`.
//!
//! Each function returns a template for clap. Clap does not wrap the text of a template.

use clap::Command;

use super::{commands::TASKS, exit};
use crate::report::words::wrapped;

const COLUMNS: usize = 100;

/// A command line, and what it is for.
pub struct Example {
    pub purpose: &'static str,
    pub command: &'static str,
}

/// What a new user types first, in this order.
#[rustfmt::skip]
pub const FIRST_STEPS: &[Example] = &[
    Example { purpose: "Watch a leader crash in a built-in scenario", command: "trial run leader-crash-mid-produce --story" },
    Example { purpose: "Write a scenario of your own", command: "trial new my-test" },
    Example { purpose: "Run it 20 times with random faults", command: "trial fuzz my-test --nemesis default --seeds 20" },
];

/// The commands that the first screen describes. It only names the others.
const MAIN_COMMANDS: [&str; 8] = ["new", "run", "fuzz", "explain", "view", "replay", "serve", "list"];

/// An example for each group of the options of `trial new`.
pub const WHAT_TO_TEST: &[Example] = &[
    Example {
        purpose: "An outage, on a cluster from a template",
        command: "trial new my-test --template rack-outage",
    },
    Example {
        purpose: "Your cluster, from its config files or from a running broker",
        command: "trial new shop --from server.properties",
    },
    Example {
        purpose: "Your program, unmodified and under random faults",
        command: r#"trial new ledger --program "python ledger.py" --input orders --verify "python verify.py""#,
    },
    Example {
        purpose: "Your stack: the services of a compose file get a load, and each input must arrive",
        command: "trial new shop --from compose.yaml --post http://api:8000/orders order.json \\\n      \
                  --arrives \"psql -h db -Atc 'select id from orders'\"",
    },
];

const HEAD: &str = "{about-with-newline}\n{usage-heading} {usage}\n";

/// `trial` and `trial --help`: what a new user needs.
pub fn first_screen(whole: &Command) -> String {
    let mut text = HEAD.to_owned() + &heading(whole, "First steps");
    for Example { purpose, command } in FIRST_STEPS {
        text += &format!("  {command:<49} {purpose}\n");
    }
    text += &heading(whole, "Main commands");
    text.extend(MAIN_COMMANDS.iter().filter_map(|name| described(whole.find_subcommand(name)?, 8)));
    text += &heading(whole, "More commands");
    for (task, rows) in TASKS {
        let is_further = |path: &&str| !MAIN_COMMANDS.contains(path) && whole.find_subcommand(path).is_some();
        let names: Vec<&str> = rows.iter().map(|(path, ..)| *path).filter(is_further).collect();
        if !names.is_empty() {
            text += &format!("  {task:<20} {}\n", names.join(", "));
        }
    }
    text + "\n`trial help COMMAND` shows the options of a command. `trial help` describes all commands.\n"
}

/// `trial help`: all commands with a heading for each task, and the exit codes.
pub fn all_commands(whole: &Command) -> String {
    let mut text = HEAD.to_owned();
    for (task, rows) in TASKS {
        text += &heading(whole, task);
        text.extend(rows.iter().filter_map(|(path, ..)| described(whole.find_subcommand(path)?, 18)));
    }
    format!(
        "{text}\n`trial help COMMAND` shows the options of a command, and an example.\n\n{}\n",
        exit::meanings()
    )
}

/// `trial new --help`: the examples stand before the options.
pub fn of_new(new: &Command) -> String {
    let mut text = HEAD.to_owned() + &heading(new, "What you can test");
    for Example { purpose, command } in WHAT_TO_TEST {
        text += &format!("  {purpose}:\n    {command}\n\n");
    }
    text + "{all-args}\n"
}

fn heading(command: &Command, title: &str) -> String {
    let style = command.get_styles().get_header();
    format!("\n{style}{title}:{style:#}\n")
}

/// The name of a command in a column of this width, and what it does. `None` if it has no description.
fn described(command: &Command, width: usize) -> Option<String> {
    let lines = wrapped(&command.get_about()?.to_string(), COLUMNS - width - 3, usize::MAX);
    let indent = format!("\n{}", " ".repeat(width + 3));
    Some(format!("  {:<width$} {}\n", command.get_name(), lines.join(&indent)))
}
