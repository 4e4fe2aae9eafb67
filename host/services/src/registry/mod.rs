//! A schema registry with Confluent's REST API. Its responses depend only on the requests so far.
//!
//! - `api`: paths, queries and JSON bodies
//! - `subjects`: registration, lookup and deletion of versions
//! - `config`: compatibility levels and modes
//! - `formats`: what the three formats have in common
//! - `avro`, `json`, `protobuf`: validity and compatibility in each format
//! - `proto_text`, `proto_imports`: descriptors as text, and the imports that need no reference
//! - `error`: the error codes

mod api;
mod subjects;
mod config;
mod formats;
mod avro;
mod json;
mod protobuf;
mod proto_text;
mod proto_imports;
mod error;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::error::RegistryError;
use self::{config::Settings, formats::ParsedSchema};
pub(crate) use self::{formats::guarded, proto_imports::text as known_import, protobuf::check_nesting};

type Result<T, E = RegistryError> = std::result::Result<T, E>;

/// All subjects, schemas and settings. `trial serve` keeps its serialised form in a file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Registry {
    schemas: BTreeMap<u32, StoredSchema>,
    /// The highest id so far. The id of a deleted schema is not used again.
    last_id: u32,
    /// Each subject has at least one version.
    subjects: BTreeMap<String, BTreeMap<i32, SubjectVersion>>,
    /// By subject. The global settings have the empty name.
    settings: BTreeMap<String, Settings>,
    #[serde(skip)]
    notes: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum Format {
    Avro,
    Protobuf,
    Json,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Schema {
    pub format: Format,
    /// For Protobuf, the text of a `.proto` file or a `FileDescriptorProto` in base64.
    pub text: String,
    pub references: Vec<Reference>,
    /// `metadata` and `ruleSet`. Clients act on them, and the registry only stores them.
    pub contract: BTreeMap<String, Value>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reference {
    /// The Avro type, the Protobuf import or the URL in `$ref`.
    pub name: String,
    pub subject: String,
    /// A request may say -1 for the latest.
    pub version: i32,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct StoredSchema {
    schema: Schema,
    /// The same for all spellings of the schema.
    canonical: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
struct SubjectVersion {
    id: u32,
    /// Soft deleted: the id still resolves.
    deleted: bool,
}

impl Format {
    /// The value of `schemaType`.
    pub fn name(self) -> &'static str {
        match self {
            Format::Avro => "AVRO",
            Format::Protobuf => "PROTOBUF",
            Format::Json => "JSON",
        }
    }
}

impl Schema {
    pub fn new(format: Format, text: impl Into<String>) -> Schema {
        Schema { format, text: text.into(), references: Vec::new(), contract: BTreeMap::new() }
    }
}

impl Registry {
    /// Adds a version to the subject, unless it has this schema already. Returns the schema's id.
    pub fn register(&mut self, subject: &str, schema: Schema) -> Result<u32> {
        self.notes.clear();
        self.add_version(subject, schema, None, None)
    }

    pub fn schema(&self, id: u32) -> Option<&Schema> {
        self.schemas.get(&id).map(|it| &it.schema)
    }

    /// Parses an Avro schema. It comes last, after those that it refers to.
    pub fn avro(&self, id: u32) -> Option<Vec<apache_avro::Schema>> {
        let schema = self.schema(id).filter(|it| it.format == Format::Avro)?;
        let sources = self.sources(schema).ok()?;
        formats::guarded(|| avro::for_values(&sources)).ok()
    }

    /// Compiles a Protobuf schema with its imports.
    pub fn protobuf(&self, id: u32) -> Option<prost_reflect::FileDescriptor> {
        match self.parse(self.schema(id)?).ok()? {
            ParsedSchema::Protobuf(file) => Some(file),
            _ => None,
        }
    }

    /// What a user should know about the last request. Each note starts with `registered`, `rejected:`, `not checked:`
    /// or `not supported:`, and may contain the client's text.
    pub fn take_notes(&mut self) -> Vec<String> {
        std::mem::take(&mut self.notes)
    }

    fn note(&mut self, note: impl Into<String>) {
        let note = note.into();
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }
}
