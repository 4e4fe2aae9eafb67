//! The counts and lists in the manual that come from the program. `INSTA_UPDATE=always` writes them.

use std::{collections::BTreeMap, fs, process::Command};

use serde_json::Value;
use trial_model::config::{BrokerConfig, KeyOwner, TopicConfig};
use trial_sim::check::CATALOGUE;
use trial_tests::{assert_committed, root};

fn page(name: &str) -> String {
    fs::read_to_string(root().join(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
}

/// The page with `number` in place of the one that stands before `after`.
fn with_number(page: &str, after: &str, number: usize) -> String {
    let (before, rest) = page.split_once(after).unwrap_or_else(|| panic!("the page must have `{after}`"));
    format!("{}{number}{after}{rest}", before.trim_end_matches(|c: char| c.is_ascii_digit()))
}

/// The page with `rows` in the table that has this head.
fn with_table(page: &str, head: &str, rows: impl Iterator<Item = String>) -> String {
    let (before, after) = page.split_once(head).unwrap_or_else(|| panic!("the page must have `{head}`"));
    let old = after.split_inclusive('\n').take_while(|line| line.starts_with('|'));
    let rest = &after[old.map(str::len).sum()..];
    format!("{before}{head}{}{rest}", rows.map(|row| format!("| {row} |\n")).collect::<String>())
}

#[test]
fn the_numbers_of_checks_and_lessons_are_those_of_the_program() {
    let (checks, lessons) = (CATALOGUE.len(), trial_pages::lesson::lessons().len());
    for (name, after_checks, after_lessons) in [
        ("README.md", " checks and repeats", " lessons with a running cluster"),
        ("CHANGELOG.md", " checks, each with a witness", " lessons about Kafka"),
    ] {
        let text = with_number(&with_number(&page(name), after_checks, checks), after_lessons, lessons);
        assert_committed(&root().join(name), &text);
    }
}

#[test]
fn the_newest_format_of_data_directories_is_the_one_that_is_written() {
    let data = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("manual");
    let _ = fs::remove_dir_all(&data);
    let serve = "serve --listen 127.0.0.1:0 --duration 1ms --set topology.brokers=1 --set topology.controllers=1 --data";
    let output =
        Command::new(env!("CARGO_BIN_EXE_trial-under-test")).args(serve.split(' ')).arg(&data).output();
    assert!(output.expect("the program can be started").status.success());
    let marks = fs::read_to_string(data.join("broker-1/trial.properties")).expect("the directory is marked");
    let format =
        marks.lines().find_map(|line| line.strip_prefix("version=")?.parse().ok()).expect("it has a format");
    let changelog = with_number(&page("CHANGELOG.md"), "; older builds then reject them", format);
    assert_committed(&root().join("CHANGELOG.md"), &changelog);
    assert!(
        page("docs/reference/serve.md").contains(&format!("\n| {format} | ")),
        "docs/reference/serve.md must describe format {format}"
    );
}

/// The rows of the keys that the program has and Kafka lacks.
fn own_keys() -> impl Iterator<Item = String> {
    let list = Command::new(env!("CARGO_BIN_EXE_trial-under-test"))
        .args(["list", "config", "--format", "json"])
        .output();
    let all: Vec<Value> =
        serde_json::from_slice(&list.expect("it can be started").stdout).expect("it prints JSON");
    let former = page("model/src/config/kafka_keys/former.txt");
    let mut own: BTreeMap<String, (Vec<String>, String)> = BTreeMap::new();
    for row in all {
        let [key, of, default, about] =
            ["key", "of", "default", "about"].map(|it| row[it].as_str().expect(it));
        let owner = match of {
            "broker" | "controller" => KeyOwner::Server,
            "topic" => KeyOwner::Topic,
            "producer" => KeyOwner::Producer,
            "consumer" => KeyOwner::Consumer,
            _ => continue,
        };
        // Kafka has the throttles, but not in its files.
        if !BrokerConfig::is_throttle(key)
            && !owner.kafka_keys().any(|it| it == key)
            && !former.lines().any(|it| it == key)
        {
            let about = about.replace(" (Trial's own)", "");
            // The last parentheses have the permitted values.
            let about = about.rsplit_once(" (").map_or(about.as_str(), |it| it.0);
            own.entry(key.into()).or_insert((Vec::new(), format!("{default} | {about}"))).0.push(of.into());
        }
    }
    own.into_iter().map(|(key, (of, rest))| format!("`{key}` | {} | {rest}", of.join(", ")))
}

#[test]
fn the_tables_of_keys_are_those_of_the_program() {
    let idle = TopicConfig::KEYS
        .iter()
        .filter_map(|key| Some(format!("`{}` | {}", key.name, key.about.strip_prefix("no effect: ")?)));
    let is_of_topics =
        |key: &str| TopicConfig::KEYS.iter().any(|it| TopicConfig::broker_key(it.name) == Some(key));
    let dynamic =
        BrokerConfig::KEYS.iter().filter(|key| BrokerConfig::is_dynamic(key.name) && !is_of_topics(key.name));
    let dynamic = dynamic.map(|key| format!("`{}` | {}", key.name, key.about));
    let text = with_table(&page("docs/reference/configuration.md"), "| key | in Kafka |\n|---|---|\n", idle);
    let text = with_table(&text, "| own key | for | default | meaning |\n|---|---|--:|---|\n", own_keys());
    let text = with_table(&text, "| key of a running broker | meaning |\n|---|---|\n", dynamic);
    assert_committed(&root().join("docs/reference/configuration.md"), &text);
}
