//! Splits a destination into rows, and a row that is a batch into its elements.

use std::collections::BTreeSet;

use serde_json::Value;

use super::fields::{self, Mention};
use crate::{
    coding,
    http::Request,
    ids,
    input::{
        KEY_SCHEMA_HEADER, Payload, VALUE_SCHEMA_HEADER, decode, find_ids, has_binary_base64, ids_in_base64,
        ids_in_binary, is_binary,
    },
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
    /// Whether it is binary data without a schema, or has such data in base64. Then it may have ids that were not found.
    pub is_binary: bool,
    /// Whether it is the response about one id, whatever its text.
    pub is_lookup: bool,
    /// Whether it is a record without a value. Its text is then its key.
    pub is_tombstone: bool,
    /// The partition of a record.
    pub partition: Option<u32>,
    /// When a record or a request was sent, in nanoseconds of the run.
    pub at: Option<u64>,
    /// Each occurrence of an id in binary data or base64, where fields are not known.
    pub encoded_ids: Vec<u64>,
    /// The length of the method and the URL with which the text of a request begins.
    pub head: usize,
    /// Its elements, if it is a batch.
    pub parts: Vec<Row>,
}

/// What a program has produced.
#[derive(Default)]
pub struct RecordContent<'a> {
    pub topic: &'a str,
    pub key: Option<&'a [u8]>,
    /// `None` for a tombstone.
    pub value: Option<&'a [u8]>,
    /// Those that have a value.
    pub headers: Vec<(&'a [u8], &'a [u8])>,
}

impl Row {
    /// The rows of a file, a response or a command's output: its JSON values, or else its lines.
    pub fn split(bytes: &[u8]) -> Vec<Row> {
        let unpacked = coding::unpacked(bytes);
        let bytes = unpacked.as_deref().unwrap_or(bytes);
        let text = String::from_utf8_lossy(bytes);
        let rows: Vec<Row> = match json_values(&text) {
            Some(values) => {
                let list = if let [only] = &values[..] { list_in(only) } else { None };
                // In a list of rows, a list is the columns of one row.
                let row = |it: &Value| match list.is_some() && it.is_array() {
                    true => Row::of_json(it),
                    false => Row::of_json(it).with_parts(None),
                };
                list.unwrap_or(&values).iter().map(row).collect()
            }
            None => bytes.split(|it| *it == b'\n').map(|it| Row::of_line(it).with_parts(None)).collect(),
        };
        let numbered = rows.into_iter().zip(1..).filter(|(row, _)| !row.text.is_empty());
        numbered.map(|(row, nth)| Row { place: format!("row {nth}"), ..row.with_base64() }).collect()
    }

    fn of_json(value: &Value) -> Row {
        let text = value.to_string();
        Row { ids: ids_in(&text), text, json: Some(value.clone()), ..Row::default() }
    }

    pub(super) fn of_line(line: &[u8]) -> Row {
        let text = String::from_utf8_lossy(line);
        let (json, ids) = (serde_json::from_str(&text).ok(), ids_in(&text));
        Row { text: text.trim().into(), json, ids, is_binary: is_binary(line), ..Row::default() }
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
            .map(|text| Row { place: url.into(), text, ids: [id].into(), is_lookup: true, ..Row::default() })
            .collect()
    }

    /// A record. The ids in its key and its headers count only if the value has none.
    pub fn of_record(record: &RecordContent<'_>, registry: &Registry) -> Row {
        let header = |name: &str| record.headers.iter().rfind(|it| it.0 == name.as_bytes()).map(|it| it.1);
        let subjects = ["key", "value"].map(|part| format!("{}-{part}", record.topic));
        let key = record.key.map(|bytes| Payload {
            bytes,
            schema_header: header(KEY_SCHEMA_HEADER),
            subject: Some(&subjects[0]),
        });
        // The bytes of a GUID may look like an id.
        let others = record
            .headers
            .iter()
            .filter(|it| ![KEY_SCHEMA_HEADER, VALUE_SCHEMA_HEADER].map(str::as_bytes).contains(&it.0));
        let metadata: Vec<Payload> = key.into_iter().chain(others.map(|it| it.1.into())).collect();
        match record.value {
            Some(bytes) => {
                let value = Payload {
                    bytes,
                    schema_header: header(VALUE_SCHEMA_HEADER),
                    subject: Some(&subjects[1]),
                };
                Row::of_payload(value, &metadata, registry)
            }
            None => Row {
                is_tombstone: true,
                parts: Vec::new(),
                ..Row::of_payload(key.unwrap_or_default(), &metadata, registry)
            },
        }
    }

    fn of_payload(payload: Payload<'_>, metadata: &[Payload<'_>], registry: &Registry) -> Row {
        let unpacked = coding::unpacked(payload.bytes);
        let value = unpacked.as_deref().unwrap_or(payload.bytes);
        let payload = Payload { bytes: value, ..payload };
        let json = decode(payload, registry);
        let text =
            json.as_ref().map_or_else(|| String::from_utf8_lossy(value).into_owned(), Value::to_string);
        let mut row = Row { is_binary: json.is_none() && is_binary(value), text, json, ..Row::default() };
        for part in [payload].iter().chain(metadata) {
            if row.ids.is_empty() || row.is_guessed {
                let found = find_ids(*part, registry);
                row.is_guessed |= found.guessed && !found.ids.is_empty();
                row.ids.extend(found.ids);
            }
        }
        if row.is_binary {
            row.encoded_ids = ids_in_binary(value);
        }
        row.with_parts(Some(value)).with_base64()
    }

    /// Looks into base64, if the row has no plain id.
    fn with_base64(self) -> Row {
        let encoded_ids = if self.ids.is_empty() { ids_in_base64(&self.text) } else { Vec::new() };
        if encoded_ids.is_empty() {
            let is_binary = self.is_binary || (self.ids.is_empty() && has_binary_base64(&self.text));
            return Row { is_binary, ..self };
        }
        Row { ids: encoded_ids.iter().copied().collect(), encoded_ids, parts: Vec::new(), ..self }
    }

    /// Finds the elements of a batch: a JSON list, or the JSON values or the lines of a `message`.
    fn with_parts(self, message: Option<&[u8]>) -> Row {
        let of_json = |all: &[Value]| all.iter().map(Row::of_json).collect::<Vec<_>>();
        let (parts, is_list) = match (&self.json, message) {
            (Some(Value::Array(all)), _) => (of_json(all), true),
            (Some(document), _) => (wrapped_list(document).map_or(Vec::new(), |it| of_json(it)), false),
            (None, Some(bytes)) if !self.is_binary => match json_values(&self.text) {
                Some(all) => (of_json(&all), true),
                None => (bytes.trim_ascii().split(|it| *it == b'\n').map(Row::of_line).collect(), false),
            },
            (None, _) => (Vec::new(), false),
        };
        let is_plain = self.json.is_none() && parts.len() == 1;
        if !is_plain && self.is_batch_of(&parts, is_list) { Row { parts, ..self } } else { self }
    }

    /// The elements of a batch have all its ids, in the same field. Unless they are a list of their own, those with only
    /// one id must be equal: the lines of an email and the items of an order are no duplicates.
    fn is_batch_of(&self, parts: &[Row], is_list: bool) -> bool {
        let named: Vec<&Row> = parts.iter().filter(|it| !it.ids.is_empty()).collect();
        let fields = |row: &&Row| row.mentions().into_iter().map(|it| it.field).collect::<BTreeSet<_>>();
        let shared = named.iter().map(fields).reduce(|all, more| &all & &more);
        let is_scalar = |row: &Row| row.json.as_ref().is_some_and(|it| !it.is_object() && !it.is_array());
        let is_tuple = is_list && named.len() < parts.len() && parts.iter().any(is_scalar);
        let has_all_ids = named.iter().flat_map(|it| &it.ids).copied().collect::<BTreeSet<_>>() == self.ids;
        let is_one_thing = self.ids.len() == 1 && named.iter().any(|it| it.text != named[0].text);
        has_all_ids && !is_tuple && shared.map_or(is_list, |it| !it.is_empty()) && (is_list || !is_one_thing)
    }

    /// Each occurrence of its `ids`.
    pub(super) fn mentions(&self) -> Vec<Mention<u64>> {
        let mut all = match &self.json {
            _ if !self.encoded_ids.is_empty() => {
                self.encoded_ids.iter().copied().map(Mention::unnamed).collect()
            }
            _ if self.ids.is_empty() || self.is_binary || self.is_lookup => Vec::new(),
            Some(json) => mentions_in(json),
            None => mentions_in_text(self.text.get(self.head..).unwrap_or_default()),
        };
        all.retain(|it| self.ids.contains(&it.id));
        let placed: BTreeSet<u64> = all.iter().map(|it| it.id).collect();
        all.extend(self.ids.difference(&placed).copied().map(Mention::unnamed));
        all
    }

    /// A request to a stub.
    pub fn of_request(request: &Request, registry: &Registry) -> Row {
        let Request { method, target, headers, body } = request;
        let metadata = [target].into_iter().chain(headers.iter().map(|it| &it.1));
        let row = Row::of_payload(
            body[..].into(),
            &Vec::from_iter(metadata.map(|it| it.as_bytes().into())),
            registry,
        );
        Row {
            text: format!("{method} {target} {}", row.text).trim_end().into(),
            head: method.len() + target.len() + 2,
            ..row
        }
    }

    /// Whether it has this text as whole words: `PAID` is not in `UNPAID`. White space is ignored, because JSON may have any.
    pub fn contains(&self, text: &str) -> bool {
        self.occurrences(text).next().is_some()
    }

    /// Whether it has this text other than as the key of a counter or of an unset value, as in `"SHIPPED": 0`.
    pub(super) fn states(&self, text: &str) -> bool {
        self.statements(text) > 0
    }

    /// Whether a batch has this text outside of its elements, as in its URL.
    pub(super) fn contains_around_parts(&self, text: &str) -> bool {
        self.occurrences(text).count()
            > self.parts.iter().map(|it| it.occurrences(text).count()).sum::<usize>()
    }

    /// Whether a batch states this text outside of its elements.
    pub(super) fn states_around_parts(&self, text: &str) -> bool {
        self.statements(text) > self.parts.iter().map(|it| it.statements(text)).sum::<usize>()
    }

    fn statements(&self, text: &str) -> usize {
        self.occurrences(text).filter(|rest| !follows_counter(rest)).count()
    }

    /// What follows each occurrence of a text.
    fn occurrences(&self, text: &str) -> impl Iterator<Item = &str> {
        let wanted: Vec<char> = text.chars().filter(|it| !it.is_whitespace()).collect();
        let is_in_word = |it: char| it.is_alphanumeric() || it == '_';
        let joins = move |one: Option<char>, other: Option<char>| {
            one.is_some_and(is_in_word) && other.is_some_and(is_in_word)
        };
        self.text.char_indices().filter_map(move |(at, first)| {
            let mut rest = self.text[at..].chars();
            let is_here = !first.is_whitespace()
                && wanted.iter().all(|letter| rest.find(|it| !it.is_whitespace()) == Some(*letter))
                && !joins(self.text[..at].chars().next_back(), wanted.first().copied())
                && !joins(wanted.last().copied(), rest.clone().next());
            is_here.then_some(rest.as_str())
        })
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

pub(super) fn mentions_in(document: &Value) -> Vec<Mention<u64>> {
    fields::in_json(document, &mentions_in_text)
}

fn mentions_in_text(text: &str) -> Vec<Mention<u64>> {
    fields::in_text(text, |word| ids::in_text(word.as_bytes()))
}

/// The JSON objects and lists that a text consists of.
fn json_values(text: &str) -> Option<Vec<Value>> {
    let text = Some(text).filter(|it| it.trim_start().starts_with(['[', '{']))?;
    serde_json::Deserializer::from_str(text).into_iter().map(Result::ok).collect()
}

/// Whether the text after a word makes it the key of `false`, `null` or a number that is no id. In a sentence, such as
/// `SHIPPED: 2 parcels`, only zero is a counter.
fn follows_counter(rest: &str) -> bool {
    let Some(value) = rest.trim_start_matches(['\\', '"', '\'', ' ']).strip_prefix([':', '=']) else {
        return false;
    };
    let is_sentence = rest.starts_with(": ");
    let ends = |it: char| it.is_whitespace() || ",;&|)]}\"\\".contains(it);
    let value = value.trim_start().split(ends).next().unwrap_or_default();
    let is_counter = |number: f64| number == 0.0 || (!is_sentence && ids_in(value).is_empty());
    ["false", "null", "none"].iter().any(|it| value.eq_ignore_ascii_case(it))
        || value.parse::<f64>().is_ok_and(is_counter)
}

fn lists(value: &Value) -> Vec<&Value> {
    match value {
        Value::Array(_) => vec![value],
        Value::Object(it) => it.values().flat_map(lists).collect(),
        _ => Vec::new(),
    }
}

/// The list in a row outside of which it has no id.
fn wrapped_list(row: &Value) -> Option<&Vec<Value>> {
    let count = |value: &Value| ids::in_text(value.to_string().as_bytes()).len();
    let all = Some(lists(row)).filter(|it| !it.is_empty())?;
    let total = Some(count(row)).filter(|it| *it > 0)?;
    all.into_iter().find(|it| count(it) == total)?.as_array()
}

/// The list that a document is, or wraps as in `{"total": 2, "orders": [..]}`.
fn list_in(document: &Value) -> Option<&Vec<Value>> {
    document.as_array().or_else(|| {
        // A document with one id is a row, and its lists are details.
        let all = Some(ids_in(&document.to_string())).filter(|it| it.len() != 1)?;
        let complete = lists(document).into_iter().filter(|it| ids_in(&it.to_string()) == all);
        complete.filter_map(Value::as_array).max_by_key(|it| it.len())
    })
}
