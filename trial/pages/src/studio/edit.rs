//! Changes single values in the text of a scenario. Comments, and the layout of everything else, stay as they are.

use jsonc_parser::{
    ParseOptions, ast,
    cst::{CstArray, CstInputValue, CstNode, CstObject, CstRootNode},
};
use serde::Deserialize;
use serde_json::Value;

use crate::scenario::{
    aliases::{other_name, standard_name},
    diagnostic::Problem,
    plain,
};

/// The longest line that is written, as long as a value can be divided.
const COLUMNS: usize = 120;

/// A change of one value.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Edit {
    /// Keys and positions from the root of the file. Objects and lists that are missing on the way are added; a list if
    /// a position follows.
    pub path: Vec<String>,
    /// The new value as JSON, whose keys keep their order. `None` removes the value.
    pub value: Option<String>,
}

/// Why a text cannot be changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EditError {
    /// The text is not JSON, so there are no values to change.
    Unreadable(Vec<Problem>),
    /// The change does not fit the text: a sentence.
    Refused(String),
}

/// Makes the changes, one after the other.
pub fn edited(text: &str, edits: &[Edit]) -> Result<String, EditError> {
    if edits.is_empty() {
        return Ok(text.into());
    }
    plain(text).map_err(EditError::Unreadable)?;
    edits.iter().try_fold(text.to_string(), |text, edit| changed(&text, edit).map_err(EditError::Refused))
}

fn changed(text: &str, edit: &Edit) -> Result<String, String> {
    let shown = edit.path.join(".");
    let path = path_in(text, &edit.path);
    let (last, parents) = path.split_last().ok_or("the path of a change is empty")?;
    // The tree must live as long as its parts are used.
    let root = CstRootNode::parse(text, &ParseOptions::default()).map_err(|error| error.to_string())?;
    let mut at = root.value().ok_or("the file is empty")?;
    for (step, next) in parents.iter().zip(&edit.path[1..]) {
        at = match child(&at, step) {
            Some(next) => next,
            None if edit.value.is_none() => return Ok(text.into()),
            None => {
                let empty = if next.parse::<usize>().is_ok() { "[]" } else { "{}" };
                put(&at, step, empty).ok_or_else(|| format!("{shown}: there is no place for `{step}`"))?;
                return changed(&root.to_string(), edit);
            }
        };
    }
    match &edit.value {
        None => {
            if let Some(property) = at.as_object().and_then(|object| object.get(last)) {
                property.remove();
            } else if let Some(element) = child(&at, last) {
                element.remove();
            }
        }
        Some(value) => {
            let depth = edit.path.len();
            let key = if at.as_array().is_some() { 0 } else { last.len() + 4 };
            let value =
                laid_out(value, depth, key).ok_or_else(|| format!("{shown}: the new value is not JSON"))?;
            put(&at, last, &value).ok_or_else(|| format!("{shown}: there is no place for `{last}`"))?;
        }
    }
    Ok(root.to_string())
}

/// The content of a file for the forms, which know only the standard names of keys. `None` if it is not JSON.
pub fn content(text: &str) -> Option<Value> {
    plain(text).ok().map(|value| with_standard_names(value, &[]))
}

fn with_standard_names(value: Value, parent: &[String]) -> Value {
    let standard =
        |name: &str| if other_name(parent, name).is_some() { standard_name(name) } else { name }.to_owned();
    match value {
        Value::String(name) => Value::String(standard(&name)),
        Value::Array(list) => {
            Value::Array(list.into_iter().map(|it| with_standard_names(it, parent)).collect())
        }
        Value::Object(map) => Value::Object(
            map.into_iter().map(|(key, it)| (standard(&key), with_standard_names(it, &[key]))).collect(),
        ),
        other => other,
    }
}

/// The path with the names that its keys have in the text.
fn path_in(text: &str, path: &[String]) -> Vec<String> {
    let root = plain(text).unwrap_or_default();
    let (mut at, mut found) = (&root, Vec::<String>::new());
    for step in path {
        let key = other_name(&found, step).filter(|other| at.get(*other).is_some()).unwrap_or(step.as_str());
        at = match key.parse::<usize>() {
            Ok(nth) => &at[nth],
            Err(_) => &at[key],
        };
        found.push(key.to_owned());
    }
    found
}

fn child(at: &CstNode, step: &str) -> Option<CstNode> {
    match (at.as_object(), at.as_array()) {
        (Some(object), _) => object.get(step)?.value(),
        (_, Some(array)) => array.elements().into_iter().nth(step.parse().ok()?),
        _ => None,
    }
}

/// Sets or adds a value. `None` if `at` is neither an object nor a list, or the list is too short.
fn put(at: &CstNode, step: &str, value: &str) -> Option<()> {
    if let Some(object) = at.as_object() {
        match object.get(step) {
            Some(property) => property.set_value(as_written(value)),
            None => add_to_object(object, step, value),
        }
        return Some(());
    }
    let (array, position) = (at.as_array()?, step.parse::<usize>().ok()?);
    let elements = array.elements();
    match elements.get(position) {
        Some(element) => replace(element.clone(), value),
        None if position == elements.len() => add_to_array(array, value),
        None => return None,
    }
    Some(())
}

/// A value that stands in the text exactly like this. The library writes the text of a number as it is.
fn as_written(value: &str) -> CstInputValue {
    CstInputValue::Number(value.into())
}

fn add_to_object(object: CstObject, key: &str, value: &str) {
    let key_text = Value::from(key).to_string();
    match with_entry(&object.to_string(), ['{', '}'], &format!("{key_text}: {value}")) {
        Some(text) => replace(CstNode::from(object), &text),
        None => {
            object.append(key, as_written(value));
        }
    }
}

fn add_to_array(array: CstArray, value: &str) {
    match with_entry(&array.to_string(), ['[', ']'], value) {
        // A list of objects grows downwards.
        Some(text) if !value.starts_with('{') => replace(CstNode::from(array), &text),
        _ => {
            array.ensure_multiline();
            array.append(as_written(value));
        }
    }
}

fn replace(node: CstNode, value: &str) {
    let value = as_written(value);
    if let Some(object) = node.as_object() {
        object.replace_with(value);
    } else if let Some(array) = node.as_array() {
        array.replace_with(value);
    } else if let Some(text) = node.as_string_lit() {
        text.replace_with(value);
    } else if let Some(number) = node.as_number_lit() {
        number.replace_with(value);
    } else if let Some(boolean) = node.as_boolean_lit() {
        boolean.replace_with(value);
    } else if let Some(null) = node.as_null_keyword() {
        null.replace_with(value);
    }
}

/// An object or a list that stands in one line, with another entry at its end. `None` if it has several lines, or the
/// line would be too long.
fn with_entry(text: &str, [open, close]: [char; 2], entry: &str) -> Option<String> {
    let inside = text.strip_prefix(open)?.strip_suffix(close)?.trim().trim_end_matches(',').trim_end();
    let room = if open == '{' { " " } else { "" };
    let all = match inside {
        "" => format!("{open}{room}{entry}{room}{close}"),
        before => format!("{open}{room}{before}, {entry}{room}{close}"),
    };
    (!all.contains('\n') && all.len() <= COLUMNS).then_some(all)
}

/// Writes JSON as the scenarios of the repository are written: in one line if it fits, else one entry a line.
/// `before` is the length of the text that stands before the value. `None` if `json` is not JSON.
fn laid_out(json: &str, depth: usize, before: usize) -> Option<String> {
    let parsed = jsonc_parser::parse_to_ast(json, &Default::default(), &ParseOptions::default()).ok()?;
    let mut out = String::new();
    write(&parsed.value?, depth, before, &mut out);
    Some(out)
}

fn write(value: &ast::Value<'_>, depth: usize, before: usize, out: &mut String) {
    let line = one_line(value);
    let is_small = 2 * depth + before + line.len() <= COLUMNS;
    let entries: Vec<(String, &ast::Value<'_>)> = match value {
        ast::Value::Object(it) => {
            let key = |name: &str| format!("{}: ", Value::from(name));
            it.properties.iter().map(|property| (key(property.name.as_str()), &property.value)).collect()
        }
        ast::Value::Array(it) => it.elements.iter().map(|element| (String::new(), element)).collect(),
        _ => Vec::new(),
    };
    if is_small || entries.is_empty() {
        return out.push_str(&line);
    }
    let [open, close] = if matches!(value, ast::Value::Object(_)) { ['{', '}'] } else { ['[', ']'] };
    out.push(open);
    for (nth, (key, value)) in entries.iter().enumerate() {
        out.push_str(if nth == 0 { "\n" } else { ",\n" });
        out.push_str(&" ".repeat(2 * (depth + 1)));
        out.push_str(key);
        write(value, depth + 1, key.len(), out);
    }
    out.push('\n');
    out.push_str(&" ".repeat(2 * depth));
    out.push(close);
}

fn one_line(value: &ast::Value<'_>) -> String {
    let joined = |parts: Vec<String>| parts.join(", ");
    match value {
        ast::Value::StringLit(it) => Value::from(it.value.as_ref()).to_string(),
        ast::Value::NumberLit(it) => it.value.into(),
        ast::Value::BooleanLit(it) => it.value.to_string(),
        ast::Value::NullKeyword(_) => "null".into(),
        ast::Value::Array(it) => format!("[{}]", joined(it.elements.iter().map(one_line).collect())),
        ast::Value::Object(it) if it.properties.is_empty() => "{}".into(),
        ast::Value::Object(it) => {
            let entry = |property: &ast::ObjectProp<'_>| {
                format!("{}: {}", Value::from(property.name.as_str()), one_line(&property.value))
            };
            format!("{{ {} }}", joined(it.properties.iter().map(entry).collect()))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = r#"{
  // The cluster.
  "topology": { "brokers": 3, "broker_config": { "replica.lag.time.max.ms": 500 } },
  "faults": [
    // The first one.
    { "id": "a", "when": { "at": "4s" }, "do": { "crash": { "node": "broker-1" } } }, // dies
    { "id": "b", "when": { "at": "5s" }, "do": { "pause": { "node": "broker-2" } } }
  ],
  "properties": []
}
"#;

    fn with(path: &str, value: Option<&str>) -> String {
        let path = path.split('/').map(Into::into).collect();
        edited(TEXT, &[Edit { path, value: value.map(Into::into) }]).expect(TEXT)
    }

    #[test]
    fn the_forms_reach_keys_with_older_names() {
        let text = r#"{ "require": [{ "wait": { "longest": "1s" } }], "nemesis": { "longest": "2s" } }"#;
        let standard = serde_json::json!({ "require": [{ "produce_latency": { "max": "1s" } }], "nemesis": { "longest": "2s" } });
        assert_eq!(content(text), Some(standard));
        let path = ["require", "0", "produce_latency", "max"].map(String::from);
        assert_eq!(path_in(text, &path), ["require", "0", "wait", "longest"]);
    }

    #[test]
    fn a_changed_value_leaves_the_rest_alone() {
        let text = with("faults/0/when/at", Some("\"4.25s\""));
        assert_eq!(text, TEXT.replace("\"4s\"", "\"4.25s\""));
        let text = with("topology/broker_config/replica.lag.time.max.ms", Some("900"));
        assert_eq!(text, TEXT.replace("500", "900"));
    }

    #[test]
    fn new_values_stand_where_a_person_would_write_them() {
        let text = with("faults/0/for", Some("\"3s\""));
        assert_eq!(text, TEXT.replace("\"broker-1\" } } }", "\"broker-1\" } }, \"for\": \"3s\" }"));
        let text = with("topology/broker_config/min.insync.replicas", Some("2"));
        assert_eq!(text, TEXT.replace("500 }", "500, \"min.insync.replicas\": 2 }"));
        let fault = r#"{"id":"c","when":{"at":"6s"},"do":{"crash":{"node":"broker-3"}}}"#;
        let line = r#"    { "id": "c", "when": { "at": "6s" }, "do": { "crash": { "node": "broker-3" } } }"#;
        let text = with("faults/2", Some(fault));
        assert_eq!(text, TEXT.replace("\"broker-2\" } } }\n", &format!("\"broker-2\" }} }} }},\n{line}\n")));
        let text = with("topology/controller_config/broker.session.timeout.ms", Some("900"));
        assert!(text.contains(r#""controller_config": { "broker.session.timeout.ms": 900 }"#), "{text}");
        let text = with("nemesis/every", Some("\"2s\""));
        assert!(text.contains("\"properties\": [],\n  \"nemesis\": { \"every\": \"2s\" }\n}"), "{text}");
        let text = with("workload/0", Some("{}"));
        assert_eq!(crate::scenario::plain(&text).expect("it is JSON")["workload"], serde_json::json!([{}]));
    }

    #[test]
    fn a_removed_value_leaves_no_trace() {
        let text = with("faults/1", None);
        let (before, _) = TEXT.split_once(", // dies").expect("the text has it");
        assert_eq!(text, format!("{before} // dies\n  ],\n  \"properties\": []\n}}\n"));
        assert_eq!(with("faults/7", None), TEXT);
        assert_eq!(with("nemesis/every", None), TEXT);
        let text = with("topology/broker_config/replica.lag.time.max.ms", None);
        assert_eq!(
            crate::scenario::plain(&text).expect("it is JSON")["topology"]["broker_config"],
            serde_json::json!({})
        );
    }

    #[test]
    fn a_change_that_does_not_fit_is_refused() {
        let refused = |path: &str, value: &str| {
            let edit = Edit { path: path.split('/').map(Into::into).collect(), value: Some(value.into()) };
            matches!(edited(TEXT, &[edit]), Err(EditError::Refused(_)))
        };
        assert!(refused("faults/5", "{}"), "the list has two entries");
        assert!(refused("faults/first", "{}"), "a list has no keys");
        assert!(refused("topology/brokers/x", "1"), "a number has no keys");
        assert!(refused("topology/brokers", "{"), "the value is not JSON");
        let edit = Edit { path: vec!["a".into()], value: None };
        assert!(matches!(edited("{ \"a\": ", &[edit]), Err(EditError::Unreadable(_))));
    }
}
