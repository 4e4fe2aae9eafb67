//! The scenario for the user's own programs.

use serde_json::Value;

/// Characters that need a shell.
const OF_SHELL: &str = "|&;<>()$`\\\"'*?~=\n";

/// The words of a command.
pub(super) fn words_of(command: &str) -> Vec<String> {
    // A shell in front of a JVM may keep SIGTERM from it.
    if let Some(words) = words_of_java(command) {
        return words;
    }
    let words: Vec<&str> = match command.contains(|it| OF_SHELL.contains(it)) {
        true => vec!["sh", "-c", command],
        false => command.split_whitespace().collect(),
    };
    words.into_iter().map(str::to_owned).collect()
}

/// The words of a `java` command in which a shell would only remove quotes.
fn words_of_java(command: &str) -> Option<Vec<String>> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    for it in command.chars() {
        match (quote, it) {
            (None, ' ' | '\t') => words.extend(word.take()),
            (None, '\'' | '"') => (quote, word) = (Some(it), Some(word.unwrap_or_default())),
            (None, '=') if !words.is_empty() => word.get_or_insert_default().push(it),
            (None, _) if OF_SHELL.contains(it) => return None,
            (None, '#' | '[') | (Some('"'), '$' | '`' | '\\') => return None,
            _ if quote == Some(it) => quote = None,
            _ => word.get_or_insert_default().push(it),
        }
    }
    words.extend(word);
    (quote.is_none() && words.first()?.rsplit('/').next() == Some("java")).then_some(words)
}

/// The words of a command as a JSON list.
fn run_of(command: &str) -> String {
    let words: Vec<String> =
        words_of(command).into_iter().map(|word| Value::from(word).to_string()).collect();
    format!("[{}]", words.join(", "))
}

/// A host name from the file that a command runs: `ledger` for `python src/ledger.py`.
pub(super) fn name_of(command: &str, taken: &[String]) -> String {
    let stem = |word: &str| Some(word.rsplit('/').next()?.split_once('.')?.0.to_ascii_lowercase());
    let is_name = |it: &String| {
        it.len() < 40
            && it.starts_with(|it: char| it.is_ascii_alphabetic())
            && it.chars().all(|it| it.is_ascii_alphanumeric() || it == '_')
    };
    let is_free = |it: &String| {
        !taken.contains(it) && !["kafka", "localhost", "verify", "feed", "setup"].contains(&it.as_str())
    };
    let numbered = (1..).map(|nth| if nth == 1 { "app".into() } else { format!("app{nth}") });
    command
        .split_whitespace()
        .rev()
        .filter_map(stem)
        .filter(is_name)
        .chain(numbered)
        .find(is_free)
        .unwrap_or_default()
}

/// The text of the file, with `@NAME@` in place of the scenario's name. A producer writes to each of the `inputs`.
pub fn text(programs: &[String], verify: Option<&str>, inputs: &[String], folder: Option<&str>) -> String {
    // One address suits every program. Some take a list for one host name.
    const ENV: &str = r#"{ "BOOTSTRAP": "kafka:9092", "KAFKA_BOOTSTRAP_SERVERS": "kafka:9092" }"#;
    let quoted = |text: &str| Value::from(text).to_string();
    let topics: Vec<String> = inputs
        .iter()
        .map(|it| format!(r#"{{ "name": {}, "partitions": 3, "replication": 3 }}"#, quoted(it)))
        .collect();
    let mut workload = Vec::new();
    for (nth, topic) in inputs.iter().enumerate() {
        let name = if nth == 0 { "feed".into() } else { format!("feed{}", nth + 1) };
        workload.push(format!(
            r#"{{ "producer": {{ "name": "{name}", "topic": {}, "rate": "20/s", "keys": "any" }} }}"#,
            quoted(topic)
        ));
    }
    let mut names = Vec::new();
    for command in programs {
        let (name, run) = (name_of(command, &names), run_of(command));
        workload.push(format!("{{ \"program\": {{\n      \"name\": \"{name}\",\n      \"run\": {run},\n      \"max_count\": 5,\n      \"env\": {ENV}\n    }} }}"));
        names.push(name);
    }
    let verify = match verify {
        Some(command) => {
            format!("\"verify\": {{\n    \"run\": {},\n    \"env\": {ENV}\n  }},", run_of(command))
        }
        None => r#"// "verify": { "run": ["python", "verify.py"] },"#.into(),
    };
    let folder = folder
        .map_or(String::new(), |it| format!("  // Paths count from here.\n  \"folder\": {},\n", quoted(it)));
    let parts = [
        ("@FOLDER@", folder),
        ("@TOPICS@", topics.join(", ")),
        ("@WORKLOAD@", workload.join(",\n    ")),
        ("@VERIFY@", verify),
    ];
    let (mut text, mut rest) = (String::new(), include_str!("programs.scenario.txt"));
    for (placeholder, value) in parts {
        let (before, after) =
            rest.split_once(placeholder).expect("the template has its placeholders in this order");
        text = text + before + &value;
        rest = after;
    }
    text + rest
}
