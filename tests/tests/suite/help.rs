//! What a new user sees of the help.

use std::process::Command;

use trial_library::arguments::COMMANDS;

/// All that the program prints for these arguments.
fn printed(arguments: &[&str]) -> String {
    let output =
        Command::new(env!("CARGO_BIN_EXE_trial-under-test")).args(arguments).env_remove("COLUMNS").output();
    let output = output.expect("the program can be started");
    String::from_utf8([output.stdout, output.stderr].concat()).expect("the help is text")
}

fn assert_in_order(text: &str, parts: &[&str]) {
    parts.iter().fold(text, |rest, part| {
        rest.split_once(part).unwrap_or_else(|| panic!("no {part:?} in its place:\n{text}")).1
    });
}

#[test]
fn the_first_screen_is_short_and_names_every_command() {
    let help = printed(&["--help"]);
    assert_eq!([&printed(&[]), &printed(&["-h"])], [&help; 2]);
    assert!(help.lines().count() <= 30, "{help}");
    assert_in_order(
        &help,
        &["First steps:\n  trial run ", "Main commands:\n  new ", "More commands:", "`trial help`"],
    );
    let (_, lists) = help.split_once("Main commands:").expect("it has been found");
    for command in COMMANDS.split(' ') {
        assert!(lists.split([' ', ',', '\n']).any(|word| word == command), "{command}:\n{help}");
    }
}

#[test]
fn the_command_help_describes_every_command_and_the_exit_codes() {
    let help = printed(&["help"]);
    let rows: Vec<String> = COMMANDS.split(' ').map(|command| format!("\n  {command}  ")).collect();
    assert_in_order(&help, &Vec::from_iter(rows.iter().map(String::as_str).chain(["\nExit codes:\n"])));
    assert!(help.lines().all(|line| line.chars().count() <= 100), "{help}");
}

#[test]
fn the_help_of_new_is_grouped_by_what_is_tested() {
    let help = printed(&["new", "--help"]);
    assert_eq!(help, printed(&["help", "new"]));
    let examples = [
        "trial new my-test --template",
        "trial new shop --from",
        "trial new ledger --program",
        "--arrives \"psql",
    ];
    let groups = [
        "\nTo test an outage:\n      --template",
        "- rack-outage: ",
        "\nTo test your cluster:\n      --from",
        "\nTo test your program:\n      --program",
        "\nTo test your stack: the services",
        "\nTo test your stack: the load:\n      --post",
        "\nTo test your stack: where the load must arrive:\n      --arrives",
    ];
    assert_in_order(&help, &[&examples[..], &groups].concat());
}

#[test]
fn the_tools_of_contributors_are_no_commands() {
    for tool in ["bench", "gate", "page"] {
        assert!(printed(&["museum", tool]).contains("unrecognized subcommand"), "{tool}");
    }
}
