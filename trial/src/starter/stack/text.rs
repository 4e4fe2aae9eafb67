//! Writes the scenario of a stack, for a reader who will edit it.

use std::path::Path;

use serde_json::{Map, Value, json};
use trial_model::printable::printable;

use super::{Stack, StackRequest, member::MemberKind};
use crate::starter::existing::{DescribedScenario, comment, line, spaced, without_last_commas};

/// The first keys of an entry. The others follow by the alphabet.
const ORDER: &str =
    "name image entrypoint run workdir method url topic rate input env env_file ready job after";
/// A longer value has a line for each of its parts.
const WIDTH: usize = 96;

pub fn scenario(request: &StackRequest<'_>, stack: &Stack<'_>, topology: &DescribedScenario) -> String {
    let mut text = String::from("{\n");
    let out = &mut text;
    request.schema.into_iter().for_each(|it| field(out, 1, "$schema", &json!(it)));
    field(out, 1, "version", &json!(1));
    field(out, 1, "name", &json!(request.name));
    field(
        out,
        1,
        "about",
        &json!("Your stack under random faults. This file starts commands: treat it like a script."),
    );
    if let Some(folder) = stack.folder.seen_from(request.file.parent().unwrap_or(Path::new("."))) {
        line(out, 1, "// Paths count from here.");
        field(out, 1, "folder", &json!(folder));
    }
    out.push('\n');
    if !topology.notes.is_empty() {
        line(out, 1, "// Where this may differ from your stack:");
        topology.notes.iter().for_each(|note| comment(out, note));
    }
    out.push_str(&topology.text);
    line(out, 1, "// A program that exits with an error fails the run, unless it has \"may_fail\": true.");
    line(
        out,
        1,
        "// The load begins late, so that consumers with auto.offset.reset=latest have joined their groups.",
    );
    line(out, 1, "\"workload\": [");
    for member in stack.members.iter().filter(|it| it.kind == MemberKind::Absent) {
        line(out, 2, &printable(&format!("// {}: {}", member.name, member.became)));
    }
    for member in &stack.members {
        let key = match member.kind {
            MemberKind::Program => "program",
            MemberKind::BuiltIn(key) => key,
            MemberKind::Absent | MemberKind::Verify => continue,
        };
        line(out, 2, &format!("{{ \"{key}\": {{"));
        entry(out, 3, &member.entry());
        line(out, 2, "} },");
    }
    line(out, 1, "],\n");
    if let Some(verify) = stack.members.iter().find(|it| it.kind == MemberKind::Verify) {
        line(out, 1, "\"verify\": {");
        entry(out, 2, &verify.entry());
        line(out, 1, "},\n");
    }
    without_last_commas(&(text + FAULTS))
}

const FAULTS: &str = r#"  // Times count from the moment when all programs are ready. client_restart kills a service or a database, which then
  // starts again. crash kills a broker or a controller, if a majority remains.
  "nemesis": {
    "between": ["8s", "34s"],
    "every": { "min": "1s", "mean": "3s", "max": "6s" },
    "lasts": { "min": "500ms", "mean": "3s", "max": "10s" },
    "weights": { "client_restart": 6, "client_pause": 1, "crash": 2, "network_partition": 2, "reset": 1, "slow_link": 1 }
  },

  "phases": { "chaos": "40s", "settle": "20s" },
  "require": ["no_loss"]
}
"#;

fn entry(out: &mut String, depth: usize, fields: &Map<String, Value>) {
    let mut all: Vec<_> = fields.iter().collect();
    all.sort_by_key(|(key, _)| ORDER.split(' ').position(|it| it == *key).unwrap_or(usize::MAX));
    all.into_iter().for_each(|(key, value)| field(out, depth, key, value));
}

fn field(out: &mut String, depth: usize, key: &str, value: &Value) {
    let (key, short) = (json!(key), spaced(value));
    match value {
        Value::Object(fields) if short.len() > WIDTH => {
            line(out, depth, &format!("{key}: {{"));
            entry(out, depth + 1, fields);
            line(out, depth, "},");
        }
        Value::Array(items) if short.len() > WIDTH && key != "run" => {
            line(out, depth, &format!("{key}: ["));
            items.iter().for_each(|it| line(out, depth + 1, &format!("{},", spaced(it))));
            line(out, depth, "],");
        }
        _ => line(out, depth, &format!("{key}: {short},")),
    }
}
