//! Makes the records and requests that built-in clients send, each with an id.
//!
//! - `samples`: files, and the samples in them.
//! - `template`: texts with placeholders.
//! - `json`: a JSON sample as a template, and the field that gets the id.
//! - `encoding`, `avro`, `protobuf`: from JSON to bytes, and Confluent's wire format.
//! - `schema_id`: how a record names its schema.
//! - `finding`: the ids in such bytes.

mod samples;
mod template;
mod json;
mod encoding;
mod avro;
mod protobuf;
mod schema_id;
mod finding;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    sync::OnceLock,
};

use serde_json::Value;

pub(crate) use self::finding::{has_binary_base64, ids_in_base64, ids_in_binary, is_binary};
use self::{
    encoding::Encoding,
    json::IdRule,
    samples::Sample,
    template::{Dice, Filling, Placeholder, Template},
};
pub use self::{
    encoding::{Framing, SchemaFile},
    finding::{Found, Payload, decode, find_ids},
    schema_id::{KEY_SCHEMA_HEADER, VALUE_SCHEMA_HEADER},
    template::map_literals,
};
use crate::{ids, registry::Registry};

/// How many values `{key}` has by default.
const KEYS: u32 = 10;

/// What a scenario says about a client's input.
pub struct InputSpec<'a> {
    /// The folder that paths count from.
    pub folder: &'a Path,
    /// The only sample: a text, or any other JSON.
    pub value: Option<&'a Value>,
    /// A file of samples.
    pub samples: Option<&'a str>,
    /// The template of the key.
    pub key: Option<&'a str>,
    /// How many values `{key}` has.
    pub keys: Option<u32>,
    /// The templates of the headers.
    pub headers: &'a BTreeMap<String, String>,
    /// The values for `{env:NAME}` in the headers and the URL. A missing one becomes `$NAME`.
    pub variables: &'a BTreeMap<String, String>,
    /// The JSON pointer of the field that gets the id.
    pub id: Option<&'a str>,
    /// The schema of the values.
    pub schema: Option<SchemaFile<'a>>,
    /// The topic, or the template of the URL.
    pub target: &'a str,
    /// Whether `target` is a URL. The id may then be in it, or in a header.
    pub is_http: bool,
    /// False if the server assigns the ids.
    pub needs_id: bool,
}

/// A mistake in an input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InputError {
    /// The scenario's key that it belongs to: one of `input`, or `url`.
    pub key: &'static str,
    /// What is wrong. It begins with the file and the line, if the mistake is in a file.
    pub message: String,
}

fn at(key: &'static str) -> impl Fn(String) -> InputError {
    move |message| InputError { key, message }
}

/// One record or request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Item {
    /// Its key.
    pub key: Option<String>,
    /// Its value or body.
    pub value: Vec<u8>,
    /// Its headers.
    pub headers: Vec<(String, String)>,
    /// The URL of a request.
    pub url: String,
}

/// A sample with its placeholders, and the field that has got the id.
type Prepared = (Template, Option<String>);

/// Makes items. Equal arguments give equal items.
pub struct Generator {
    /// At least one. A run prepares only those that it sends.
    samples: Vec<(Sample, OnceLock<Result<Prepared, String>>)>,
    samples_file: Option<String>,
    key: Option<Template>,
    keys: Option<u32>,
    headers: Vec<(String, Template)>,
    url: Option<Template>,
    id: IdRule,
    encoding: Option<Encoding>,
    files: BTreeSet<PathBuf>,
}

impl Generator {
    /// Reads the files of an input, and registers its schema. [`Generator::check`] finds the remaining mistakes.
    pub fn new(spec: &InputSpec<'_>, registry: &mut Registry) -> Result<Generator, InputError> {
        let parse = |text: &str, key| Template::parse(text, true).map_err(at(key));
        let with_variables = |text: &str, key| parse(text, key).map(|it| it.with_variables(spec.variables));
        let url = spec.is_http.then(|| with_variables(spec.target, "url")).transpose()?;
        let headers =
            spec.headers.iter().map(|(name, text)| Ok((name.clone(), with_variables(text, "headers")?)));
        let headers = headers.collect::<Result<Vec<_>, InputError>>()?;
        let is_outside =
            spec.is_http && url.iter().chain(headers.iter().map(|it| &it.1)).any(Template::has_id);
        let is_needed = spec.needs_id && !is_outside;
        let only = |text: &str, is_json| vec![Sample { text: text.into(), is_json, line: 1 }];
        let samples = match (spec.samples, spec.value) {
            (Some(file), _) => samples::of_file(spec.folder, file).map_err(at("samples"))?,
            (_, Some(Value::String(text))) => only(text, false),
            (_, Some(json)) => only(&json.to_string(), true),
            _ if is_needed => only(r#"{"id":0}"#, true),
            _ => only("", false),
        };
        let mut files = spec.samples.iter().map(PathBuf::from).collect();
        let encoding = spec.schema.as_ref().map(|it| Encoding::new(it, spec.folder, registry, &mut files));
        Ok(Generator {
            samples: samples.into_iter().map(|it| (it, OnceLock::new())).collect(),
            samples_file: spec.samples.map(Into::into),
            key: spec.key.map(|it| parse(it, "key")).transpose()?,
            keys: spec.keys,
            headers,
            url,
            id: IdRule { field: spec.id.map(Into::into), target: spec.target.into(), is_needed, is_outside },
            encoding: encoding.transpose()?,
            files,
        })
    }

    /// The files that were read, from the scenario's folder.
    pub fn files(&self) -> &BTreeSet<PathBuf> {
        &self.files
    }

    /// The media type of the values. `None` if they are empty.
    pub fn content_type(&self) -> Option<&'static str> {
        let first = &self.samples[0].0;
        match &self.encoding {
            Some(encoding) => Some(encoding.content_type()),
            None if first.text.is_empty() => None,
            None if first.is_json || samples::looks_like_json(&first.text) => Some("application/json"),
            None => Some("text/plain; charset=utf-8"),
        }
    }

    /// The value of the header that names the schema, if the values do not begin with it.
    pub fn schema_header(&self) -> Option<&[u8]> {
        self.encoding.as_ref()?.header.as_deref()
    }

    /// The item with this id. The samples take turns.
    pub fn item(&self, seed: u64, id: u64, unix_millis: i64) -> Result<Item, String> {
        let filling = self.filling(id, unix_millis, Dice::seeded(seed, id));
        self.encoded(self.sample_of(id), filling).map_err(|it| it.message)
    }

    /// The key of the item with this id.
    pub fn key(&self, seed: u64, id: u64) -> Option<String> {
        self.filled(self.sample_of(id), self.filling(id, 0, Dice::seeded(seed, id))).ok()?.key
    }

    /// Tries each sample with each choice, and with the ends of each range. Returns a line that describes the input.
    pub fn check(&self, sender: u32, unix_millis: i64) -> Result<String, InputError> {
        let too_late = || at("value")(format!("only the first {} clients can send ids", ids::SENDERS));
        let id = ids::id(sender, 1).ok_or_else(too_late)?;
        let filling = |nth| self.filling(id, unix_millis, Dice::Nth(nth));
        let mut fields = BTreeSet::new();
        for nth in 0..self.samples.len() {
            let (template, field) = self.prepared(nth)?;
            fields.extend(field.as_deref());
            let first = self.encoded(nth, filling(0))?;
            for variant in 1..template.variants() {
                self.encoded(nth, filling(variant))?;
            }
            let may_round = self.encoding.is_some() && template.has_id();
            if may_round && self.encoded(nth, Filling { id: id + 1, ..filling(0) })?.value == first.value {
                return Err(self.in_sample(
                    nth,
                    "value",
                    "the type of the id's field cannot hold nine digits",
                ));
            }
        }
        let first = self.filled(0, filling(0))?;
        if self.filled(0, Filling { unix_millis: 0, ..filling(0) })?.key != first.key {
            return Err(at("key")("a key cannot contain the time; use {id} for unique keys".into()));
        }
        let text = String::from_utf8_lossy(&first.value);
        let mut parts = vec![match text.char_indices().nth(120) {
            _ if text.is_empty() => first.url.clone(),
            Some((end, _)) => format!("{}…", &text[..end]),
            None => text.to_string(),
        }];
        parts.extend(first.key.map(|it| format!("key {it}")));
        parts.extend(fields.iter().take(5).map(|it| format!("id in {it}")));
        parts.extend((self.samples.len() > 1).then(|| format!("first of {} samples", self.samples.len())));
        parts.extend(self.encoding.as_ref().map(|it| it.description.clone()));
        Ok(parts.join(", "))
    }

    fn sample_of(&self, id: u64) -> usize {
        ids::split(id).map_or(0, |(_, sequence)| (sequence - 1) as usize % self.samples.len())
    }

    fn filling(&self, id: u64, unix_millis: i64, mut dice: Dice) -> Filling {
        let key = dice.between(1, self.keys.unwrap_or(KEYS).max(1).into());
        let sequence = ids::split(id).map_or(0, |it| it.1);
        Filling { id, sequence, key, unix_millis, dice, value: None }
    }

    fn in_sample(&self, nth: usize, key: &'static str, why: &str) -> InputError {
        let Some(file) = &self.samples_file else { return at(key)(why.into()) };
        at(if key == "value" { "samples" } else { key })(format!(
            "{file}:{}: {why}",
            self.samples[nth].0.line
        ))
    }

    fn prepared(&self, nth: usize) -> Result<&Prepared, InputError> {
        // Recorded data may have braces of its own.
        let ((sample, prepared), strict) = (&self.samples[nth], self.samples_file.is_none());
        let prepared = prepared.get_or_init(|| {
            if sample.is_json {
                return json::template(&sample.text, &self.id, strict);
            }
            match Template::parse(&sample.text, strict)? {
                _ if self.id.field.is_some() => Err("`id` names a field, but this is text, not JSON".into()),
                it if self.id.is_needed && !it.has_id() => Err("this text needs {id} or {uuid}".into()),
                it => Ok((it, None)),
            }
        });
        prepared.as_ref().map_err(|why| self.in_sample(nth, "value", why))
    }

    /// An item whose value is still text.
    fn filled(&self, nth: usize, mut filling: Filling) -> Result<Item, InputError> {
        let wrong = |key| move |why: String| self.in_sample(nth, key, &why);
        let template = &self.prepared(nth)?.0;
        let value = template.fill(&mut filling).map_err(wrong("value"))?;
        filling.value = Some(value.clone());
        let mut all = self.headers.iter().map(|it| &it.1).chain(&self.url).chain([template]);
        let has_keys = self.keys.is_some() || all.any(|it| it.has(&Placeholder::Key));
        let key = match &self.key {
            Some(key) => Some(key.fill(&mut filling).map_err(wrong("key"))?),
            None => has_keys.then(|| filling.key.to_string()),
        };
        let mut headers = Vec::new();
        for (name, template) in &self.headers {
            let text = template.fill(&mut filling).map_err(wrong("headers"))?;
            if self.url.is_some() && text.contains(['\r', '\n', '\0']) {
                return Err(wrong("headers")(format!("the header {name} has a line break or a NUL")));
            }
            headers.push((name.clone(), text));
        }
        let url = self.url.as_ref().map(|it| it.fill_url(&mut filling)).transpose().map_err(wrong("url"))?;
        Ok(Item { key, value: value.into_bytes(), headers, url: url.unwrap_or_default() })
    }

    fn encoded(&self, nth: usize, filling: Filling) -> Result<Item, InputError> {
        let mut item = self.filled(nth, filling)?;
        if let Some(encoding) = &self.encoding {
            item.value = encoding.encode(&item.value).map_err(|why| self.in_sample(nth, "value", &why))?;
        }
        Ok(item)
    }
}
