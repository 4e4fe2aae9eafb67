//! Splits a destination into rows. A row is one arrival of each id in it.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::{
    http::Request,
    ids,
    input::{decode, find_ids},
    registry::Registry,
};

/// A report shows this many characters of a row.
const SHOWN: usize = 100;

/// A line, an element of a JSON list, a record or a request.
#[derive(Clone, Debug, Default)]
pub struct Row {
    /// Where it is: `row 7`, `invoices-0@12`.
    pub place: String,
    pub text: String,
    pub json: Option<Value>,
    /// Whatever looks like an id of any client.
    pub ids: BTreeSet<u64>,
    /// Whether the ids come from binary data without a schema. Then some may be chance.
    pub is_guessed: bool,
}

impl Row {
    /// The rows of a file, a response or a command's output: its JSON values, or else its lines.
    pub fn split(bytes: &[u8]) -> Vec<Row> {
        let text = String::from_utf8_lossy(bytes);
        let values: Option<Vec<Value>> = match text.trim_start().starts_with(['[', '{']) {
            true => serde_json::Deserializer::from_str(&text).into_iter().map(Result::ok).collect(),
            false => None,
        };
        let rows: Vec<(String, Option<Value>)> = match &values {
            Some(values) => {
                let list = if let [only] = &values[..] { list_in(only) } else { None };
                list.unwrap_or(values).iter().map(|it| (it.to_string(), Some(it.clone()))).collect()
            }
            None => text.lines().map(|it| (it.trim().into(), serde_json::from_str(it).ok())).collect(),
        };
        let numbered = rows.into_iter().enumerate().filter(|(_, (text, _))| !text.is_empty());
        let row = |(nth, (text, json)): (usize, (String, _))| Row {
            place: format!("row {}", nth + 1),
            ids: ids_in(&text),
            text,
            json,
            is_guessed: false,
        };
        numbered.map(row).collect()
    }

    /// The rows of the response about one id. `[]`, `{}` and `null` have none.
    pub fn of_lookup(id: u64, url: &str, body: &[u8]) -> Vec<Row> {
        let texts = match serde_json::from_slice(body) {
            Ok(Value::Array(all)) => all.iter().map(Value::to_string).collect(),
            Ok(Value::Null) => Vec::new(),
            Ok(Value::Object(it)) if it.is_empty() => Vec::new(),
            _ => vec![String::from_utf8_lossy(body).into_owned()],
        };
        texts
            .into_iter()
            .map(|text| Row { place: url.into(), text, ids: [id].into(), ..Row::default() })
            .collect()
    }

    /// A record. Its key and headers are `metadata`, whose ids count only if the value has none.
    pub fn of_record(value: &[u8], metadata: &[&[u8]], registry: &Registry) -> Row {
        let json = decode(value, registry);
        let text =
            json.as_ref().map_or_else(|| String::from_utf8_lossy(value).into_owned(), Value::to_string);
        let mut row = Row { text, json, ..Row::default() };
        for part in [value].iter().chain(metadata) {
            if row.ids.is_empty() || row.is_guessed {
                let found = find_ids(part, registry);
                row.is_guessed |= found.guessed && !found.ids.is_empty();
                row.ids.extend(found.ids);
            }
        }
        row
    }

    /// A request to a stub.
    pub fn of_request(request: &Request, registry: &Registry) -> Row {
        let Request { method, target, headers, body } = request;
        let metadata = [target].into_iter().chain(headers.iter().map(|it| &it.1));
        let row = Row::of_record(body, &metadata.map(String::as_bytes).collect::<Vec<_>>(), registry);
        Row { text: format!("{method} {target} {}", row.text).trim_end().into(), ..row }
    }

    /// Whether it has this text. White space is ignored, because JSON may have any.
    pub fn contains(&self, text: &str) -> bool {
        let dense = |text: &str| text.split_whitespace().collect::<String>();
        dense(&self.text).contains(&dense(text))
    }

    /// Its place and the start of its text.
    pub fn show(&self) -> String {
        format!("{}: {}", self.place, excerpt(&self.text))
    }
}

/// The start of a text, on one line.
pub fn excerpt(text: &str) -> String {
    let line = text.split_whitespace().take(SHOWN).collect::<Vec<_>>().join(" ");
    if line.chars().count() > SHOWN { format!("{line:.SHOWN$}…") } else { line }
}

pub(super) fn ids_in(text: &str) -> BTreeSet<u64> {
    ids::in_text(text.as_bytes()).into_iter().collect()
}

/// The list that a document is, or wraps as in `{"total": 2, "orders": [..]}`.
fn list_in(document: &Value) -> Option<&Vec<Value>> {
    fn lists(value: &Value) -> Vec<&Value> {
        match value {
            Value::Array(_) => vec![value],
            Value::Object(it) => it.values().flat_map(lists).collect(),
            _ => Vec::new(),
        }
    }
    document.as_array().or_else(|| {
        // A document with one id is a row, and its lists are details.
        let all = Some(ids_in(&document.to_string())).filter(|it| it.len() != 1)?;
        let complete = lists(document).into_iter().filter(|it| ids_in(&it.to_string()) == all);
        complete.filter_map(Value::as_array).max_by_key(|it| it.len())
    })
}
