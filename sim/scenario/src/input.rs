//! What a built-in client sends to the user's programs: a template or samples, each with an id.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::file::Scenario;

/// The content of records or requests. Each gets a unique id of nine digits. Texts may have the placeholders `{id}`,
/// `{uuid}`, `{key}`, `{seq}`, `{time}`, `{millis}`, `{random:1..9}` and `{choice:a|b}`. In JSON, `"{#id}"` drops the quotes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Input {
    /// The value or body: a text, or any other JSON. Default: `{ "id": "{#id}" }`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<serde_json::Value>,
    /// A file in place of `value`: one JSON value, an array, JSON lines, or lines of text. The samples take turns.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub samples: Option<String>,
    /// The key, such as `"customer-{key}"`. `{/customer}` is a field of the value. Default: `"{key}"` if that or `keys` is used.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// `{key}` is a random number from 1 to this one. Default: 10.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<u32>,
    /// Headers by name, with the placeholders of `key`. Here and in a URL, `{env:NAME}` stands for a variable.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    /// A file with values for `{env:NAME}`, as lines `NAME=VALUE`. Other names are looked up in your environment.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub env_file: Option<String>,
    /// The field that gets the id, such as `"/order_id"`. Default, without `{id}` or `{uuid}`: the field named like an id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// An Avro schema that encodes the values, such as `"order.avsc"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub avro: Option<String>,
    /// A Protobuf schema that encodes the values, such as `"order.proto"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protobuf: Option<String>,
    /// A file with a JSON Schema, for Confluent's wire format. The values are not validated against it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub json_schema: Option<String>,
    /// The message in `protobuf`. Default: the first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// The schema's subject in the scenario's `schema_registry`. Default for a producer: `TOPIC-value`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    /// Sends this schema id and registers nothing, for a registry that is one of your programs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema_id: Option<u32>,
    /// Names the schema in the record's header `__value_schema_id`, and not before the value: by its GUID, or by `schema_id`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub schema_header: bool,
    /// Sends Avro or Protobuf without Confluent's wire format, as an HTTP client does by default.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub plain: bool,
}

/// A client that sends ids.
#[derive(Clone, Copy, Debug)]
pub struct Sender<'a> {
    /// What it sends, unless that is the default.
    pub input: Option<&'a Input>,
    /// Where it sends to.
    pub target: Target<'a>,
}

/// Where a client sends its input.
#[derive(Clone, Copy, Debug)]
pub enum Target<'a> {
    /// To this topic.
    Topic(&'a str),
    /// To an HTTP server.
    Url {
        /// The URL, with placeholders.
        url: &'a str,
        /// False if the server assigns the ids.
        needs_id: bool,
    },
}

impl<'a> Sender<'a> {
    /// The names of the variables in its headers and its URL.
    pub fn variables(self) -> impl Iterator<Item = &'a str> {
        let url = if let Target::Url { url, .. } = self.target { Some(url) } else { None };
        let headers = self.input.into_iter().flat_map(|it| it.headers.values()).map(String::as_str);
        headers.chain(url).flat_map(super::variables::named_in)
    }
}

impl Scenario {
    /// Whether a client sends ids. A run may then read files.
    pub fn has_input(&self) -> bool {
        self.workload.iter().any(|it| it.sender().is_some())
    }
}
