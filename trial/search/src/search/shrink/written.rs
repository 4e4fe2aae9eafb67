//! Writes a scenario as a person would: without defaults, and with its keys in the usual order.

use std::fmt;

use serde::{
    Deserialize, Deserializer,
    de::{MapAccess, SeqAccess, Visitor},
};
use serde_json::Value;
use trial_sim::Scenario;

/// A value that fits into this many columns stands on one line.
const COLUMNS: usize = 110;

/// The scenario as strict JSON, without the keys that only repeat a default.
pub fn written(scenario: &Scenario) -> String {
    let Ok(mut value) = serde_json::to_value(scenario) else { return String::new() };
    let mut path = Vec::new();
    prune(scenario, &mut value, &mut path);
    let order = serde_json::to_string(scenario).and_then(|text| serde_json::from_str(&text));
    let mut text = String::new();
    write(&mut text, &value, &order.unwrap_or(KeyOrder::Plain), 0);
    text + "\n"
}

/// One step of a path from the root.
#[derive(Clone)]
enum PathStep {
    Key(String),
    Nth(usize),
}

/// Removes every key that makes no difference: the file reads as the same scenario without it.
fn prune(scenario: &Scenario, root: &mut Value, path: &mut Vec<PathStep>) {
    let below: Vec<PathStep> = match at(root, path) {
        Some(Value::Object(map)) => map.keys().cloned().map(PathStep::Key).collect(),
        Some(Value::Array(list)) => (0..list.len()).map(PathStep::Nth).collect(),
        _ => return,
    };
    for step in below {
        if let PathStep::Key(key) = &step {
            // A repro without this key counts as an old one.
            if scenario.origin.is_some() && key == "start" {
                continue;
            }
            let Some(Value::Object(map)) = at(root, path) else { return };
            let Some(taken) = map.remove(key) else { continue };
            if Scenario::from_json(root).is_ok_and(|read| read == *scenario) {
                continue;
            }
            let Some(Value::Object(map)) = at(root, path) else { return };
            map.insert(key.clone(), taken);
        }
        path.push(step);
        prune(scenario, root, path);
        path.pop();
    }
}

fn at<'a>(root: &'a mut Value, path: &[PathStep]) -> Option<&'a mut Value> {
    path.iter().try_fold(root, |at, step| match step {
        PathStep::Key(key) => at.get_mut(key),
        PathStep::Nth(nth) => at.get_mut(nth),
    })
}

/// The keys of a JSON document in their order, which [`Value`] does not keep.
enum KeyOrder {
    Object(Vec<(String, KeyOrder)>),
    List(Vec<KeyOrder>),
    Plain,
}

impl<'de> Deserialize<'de> for KeyOrder {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<KeyOrder, D::Error> {
        struct Keys;
        impl<'de> Visitor<'de> for Keys {
            type Value = KeyOrder;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("JSON")
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<KeyOrder, A::Error> {
                let mut all = Vec::new();
                while let Some(entry) = map.next_entry()? {
                    all.push(entry);
                }
                Ok(KeyOrder::Object(all))
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<KeyOrder, A::Error> {
                let mut all = Vec::new();
                while let Some(element) = list.next_element()? {
                    all.push(element);
                }
                Ok(KeyOrder::List(all))
            }
            fn visit_bool<E>(self, _: bool) -> Result<KeyOrder, E> {
                Ok(KeyOrder::Plain)
            }
            fn visit_i64<E>(self, _: i64) -> Result<KeyOrder, E> {
                Ok(KeyOrder::Plain)
            }
            fn visit_u64<E>(self, _: u64) -> Result<KeyOrder, E> {
                Ok(KeyOrder::Plain)
            }
            fn visit_f64<E>(self, _: f64) -> Result<KeyOrder, E> {
                Ok(KeyOrder::Plain)
            }
            fn visit_str<E>(self, _: &str) -> Result<KeyOrder, E> {
                Ok(KeyOrder::Plain)
            }
            fn visit_unit<E>(self) -> Result<KeyOrder, E> {
                Ok(KeyOrder::Plain)
            }
        }
        deserializer.deserialize_any(Keys)
    }
}

/// Writes a value whose first line is indented by `indent` columns. The root never stands on one line.
fn write(out: &mut String, value: &Value, order: &KeyOrder, indent: usize) {
    if indent > 0 {
        let start = out.len();
        write_line(out, value, order);
        let before = out[..start].rfind('\n').map_or(0, |at| at + 1);
        if out[before..].chars().count() <= COLUMNS {
            return;
        }
        out.truncate(start);
    }
    let margin = " ".repeat(indent + 2);
    match (value, order) {
        (Value::Object(map), KeyOrder::Object(keys)) => {
            out.push('{');
            for (nth, (key, below)) in keys.iter().filter(|(key, _)| map.contains_key(key)).enumerate() {
                out.push_str(if nth == 0 { "\n" } else { ",\n" });
                out.push_str(&format!("{margin}{}: ", Value::from(key.as_str())));
                write(out, &map[key], below, indent + 2);
            }
            out.push_str(&format!("\n{}}}", " ".repeat(indent)));
        }
        (Value::Array(list), KeyOrder::List(orders)) => {
            out.push('[');
            for (nth, (element, below)) in list.iter().zip(orders).enumerate() {
                out.push_str(if nth == 0 { "\n" } else { ",\n" });
                out.push_str(&margin);
                write(out, element, below, indent + 2);
            }
            out.push_str(&format!("\n{}]", " ".repeat(indent)));
        }
        _ => out.push_str(&value.to_string()),
    }
}

/// Writes a value on one line.
fn write_line(out: &mut String, value: &Value, order: &KeyOrder) {
    match (value, order) {
        (Value::Object(map), KeyOrder::Object(keys)) if !map.is_empty() => {
            out.push_str("{ ");
            for (nth, (key, below)) in keys.iter().filter(|(key, _)| map.contains_key(key)).enumerate() {
                out.push_str(if nth == 0 { "" } else { ", " });
                out.push_str(&format!("{}: ", Value::from(key.as_str())));
                write_line(out, &map[key], below);
            }
            out.push_str(" }");
        }
        (Value::Array(list), KeyOrder::List(orders)) => {
            out.push('[');
            for (nth, (element, below)) in list.iter().zip(orders).enumerate() {
                out.push_str(if nth == 0 { "" } else { ", " });
                write_line(out, element, below);
            }
            out.push(']');
        }
        _ => out.push_str(&value.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WRITTEN: &str = r#"{
  "version": 1,
  "name": "it",
  "about": "Says what it shows.",
  "topology": {
    "controllers": 1,
    "brokers": 3,
    "topics": [{ "name": "t", "replication": 3, "config": { "min.insync.replicas": 1 } }],
    "network": { "loss": 0.25 }
  },
  "workload": [{ "producer": { "name": "p", "topic": "t", "acks": "1", "rate": "9/s" } }],
  "faults": [
    { "id": "first", "when": { "at": "1s" }, "do": { "crash": { "node": "broker-2" } }, "for": "100ms" },
    { "id": "second", "when": { "step": "first" }, "do": { "pause": { "node": "broker-3" } } }
  ],
  "phases": { "chaos": "9s" }
}
"#;

    #[test]
    fn a_scenario_is_written_as_a_person_writes_it() {
        let scenario: Scenario = serde_json::from_str(WRITTEN).expect("it is a scenario");
        assert_eq!(written(&scenario), WRITTEN);
    }
}
