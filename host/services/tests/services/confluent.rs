//! Replays the recorded requests to Confluent's Schema Registry 8.4.2, and compares all fields of each response.
//!
//! `tests/verdicts/registry/record.py` makes the recording. It reduces times and messages as `reduced` does here.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::registry::Client;

fn error_types(text: &str) -> Vec<Value> {
    let name = |it: &str| it[1..].split(['\'', '"']).next().unwrap_or_default().to_owned();
    BTreeSet::from_iter(text.split("errorType:").skip(1).map(name)).into_iter().map(Value::String).collect()
}

/// Keeps the error types of a message, and the presence of a time.
fn reduced(response: &Value) -> Value {
    let field = |key: &str, value: &Value| match (key, value) {
        ("ts" | "createTs", Value::Number(_)) => json!(0),
        ("message", Value::String(text)) if !text.is_empty() => error_types(text).into(),
        ("messages", Value::Array(all)) => {
            let texts: Vec<&str> = all.iter().filter_map(Value::as_str).collect();
            let facts =
                texts.iter().filter(|it| it.starts_with("{oldSchema") || it.starts_with("{validateFields"));
            error_types(&texts.join(" ")).into_iter().chain(facts.map(|it| json!(it))).collect()
        }
        _ => value.clone(),
    };
    match response {
        Value::Array(all) => all.iter().map(reduced).collect(),
        Value::Object(all) => all.iter().map(|(key, value)| (key.clone(), field(key, value))).collect(),
        other => other.clone(),
    }
}

/// Returns the requests that get another response.
fn replay(recording: &str) -> Vec<String> {
    let (mut client, mut different) = (Client::default(), Vec::new());
    let mut compare = |line: String, body: &Value, ours: Value, theirs: Value| {
        if ours != theirs {
            println!("{line} {body}\n      Trial: {ours}\n  Confluent: {theirs}");
            different.push(line);
        }
    };
    for text in recording.lines() {
        let recorded: Value = serde_json::from_str(text).unwrap();
        let (line, body) = (recorded["request"].as_str().unwrap(), &recorded["body"]);
        let Some(errors) = recorded["errors"].as_array() else {
            let (status, response) = client.call(line, body);
            let theirs = json!([recorded["status"], recorded["response"]]);
            compare(line.into(), body, json!([status, reduced(&response)]), theirs);
            continue;
        };
        for (nth, errors) in errors.iter().enumerate() {
            let (line, errors) = (line.replace("{}", &nth.to_string()), errors.as_str().unwrap());
            let (status, response) = client.call(&line, body);
            let messages = response["messages"].as_array().into_iter().flatten().filter_map(Value::as_str);
            let ours = json!([status, response["is_compatible"], error_types(&messages.collect::<String>())]);
            compare(
                line,
                body,
                ours,
                json!([200, errors.is_empty(), Vec::from_iter(errors.split_whitespace())]),
            );
        }
    }
    assert!(recording.lines().count() > 100);
    different
}

#[test]
fn the_api_responds_alike() {
    assert_eq!(replay(include_str!("../confluent/api.jsonl")), [""; 0]);
}

#[test]
fn avro_is_validated_and_spelled_alike() {
    assert_eq!(replay(include_str!("../confluent/avro.jsonl")), [""; 0]);
}

#[test]
fn json_schema_is_validated_and_spelled_alike() {
    assert_eq!(replay(include_str!("../confluent/json.jsonl")), [""; 0]);
}

#[test]
fn protobuf_is_validated_and_spelled_alike() {
    // Normalizing drops an empty oneof, which protoc rejects. Confluent's registry leaves a line break in its place, so the
    // text has an id of its own, and the next id is higher.
    let empty_oneof =
        ["b/versions?normalize=true", "c/versions"].map(|it| format!("POST /subjects/:.protobuf51:{it}"));
    assert_eq!(replay(include_str!("../confluent/protobuf.jsonl")), empty_oneof);
}

#[test]
fn the_same_changes_are_compatible() {
    assert_eq!(replay(include_str!("../confluent/compatibility.jsonl")), [""; 0]);
}
