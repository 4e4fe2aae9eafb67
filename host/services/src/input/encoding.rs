//! Encodes JSON by a schema, plain or in Confluent's wire format.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use prost_reflect::MessageDescriptor;
use serde_json::Value;

use super::{InputError, at, avro, protobuf, samples};
use crate::registry::{Format, Registry, Schema, SchemaId, Version, avro_with_defaults, guarded};

/// The schema of an input.
pub struct SchemaFile<'a> {
    /// Its language.
    pub format: Format,
    /// Its path from the scenario's folder.
    pub path: &'a str,
    /// The name of a Protobuf message. Default: the file's first.
    pub message: Option<&'a str>,
    /// What stands before each value.
    pub framing: Framing,
    /// Whether that goes into a header instead. A registered schema is then named by its GUID.
    pub in_header: bool,
}

/// What stands before an encoded value.
pub enum Framing {
    /// Nothing.
    Plain,
    /// This schema id.
    Id(u32),
    /// The id that the schema gets under this subject.
    Subject(String),
}

enum Codec {
    Json,
    Avro(Box<apache_avro::Schema>),
    Protobuf(MessageDescriptor),
}

pub(super) struct Encoding {
    codec: Codec,
    prefix: Vec<u8>,
    pub header: Option<Vec<u8>>,
    path: String,
    pub description: String,
}

impl Encoding {
    /// Adds the files that it reads to `files`.
    pub fn new(
        it: &SchemaFile<'_>,
        folder: &Path,
        registry: &mut Registry,
        files: &mut BTreeSet<PathBuf>,
    ) -> Result<Encoding, InputError> {
        let (wrong, mut name) = match it.format {
            Format::Avro => (at("avro"), "Avro".to_string()),
            Format::Protobuf => (at("protobuf"), "Protobuf".into()),
            Format::Json => (at("json_schema"), "JSON".into()),
        };
        let in_file = |why: String| wrong(format!("{}: {why}", it.path));
        let text = samples::read(folder, it.path).map_err(&wrong)?;
        files.insert(it.path.into());
        let json = || text.parse::<Value>().map_err(|error| wrong(samples::syntax_error(it.path, &error)));
        let mut schema = Schema::new(it.format, text.clone());
        let codec = match it.format {
            Format::Json => json().map(|_| Codec::Json)?,
            Format::Avro => Codec::Avro(avro_with_defaults(&text).map_err(in_file)?.into()),
            Format::Protobuf => {
                let compiled = guarded(|| protobuf::Compiled::new(folder, it.path)).map_err(&wrong)?;
                files.extend(compiled.paths());
                if let Framing::Subject(subject) = &it.framing {
                    schema.references = compiled.register_imports(subject, registry).map_err(in_file)?;
                }
                let message = compiled.message(it.message).map_err(at("message"))?;
                name = format!("{name} {}", message.full_name());
                Codec::Protobuf(message)
            }
        };
        let (id, mut description) = match &it.framing {
            Framing::Plain => (None, format!("as plain {name}")),
            Framing::Id(id) => (Some(SchemaId::Number(*id)), format!("as {name} with schema id {id}")),
            Framing::Subject(subject) => {
                let rejected = |error| in_file(format!("the registry rejects it for {subject}: {error}"));
                let Version { id, guid, .. } = registry.register(subject, schema).map_err(rejected)?;
                match it.in_header {
                    true => (
                        Some(SchemaId::Guid(guid)),
                        format!("as {name} with schema GUID {guid} of {subject}"),
                    ),
                    false => {
                        (Some(SchemaId::Number(id)), format!("as {name} with schema id {id} of {subject}"))
                    }
                }
            }
        };
        let mut prefix = id.map(SchemaId::to_bytes).unwrap_or_default();
        if let (Some(_), Codec::Protobuf(message)) = (id, &codec) {
            protobuf::write_indexes(message, &mut prefix);
        }
        let header = it.in_header.then(|| std::mem::take(&mut prefix));
        description.extend(it.in_header.then_some(" in a header"));
        Ok(Encoding { codec, prefix, header, path: it.path.into(), description })
    }

    pub fn content_type(&self) -> &'static str {
        match self.codec {
            _ if !self.prefix.is_empty() => "application/octet-stream",
            Codec::Json => "application/json",
            Codec::Avro(_) => "avro/binary",
            Codec::Protobuf(_) => "application/x-protobuf",
        }
    }

    pub fn encode(&self, text: &[u8]) -> Result<Vec<u8>, String> {
        let json: Value = serde_json::from_slice(text)
            .map_err(|error| format!("{} needs a value in JSON: {error}", self.path))?;
        let value = match &self.codec {
            Codec::Json => Ok(text.to_vec()),
            Codec::Avro(schema) => avro::encode(schema, &json),
            Codec::Protobuf(message) => protobuf::encode(message, &json),
        };
        let value = value.map_err(|why| format!("the value does not fit {}: {why}", self.path))?;
        Ok([&self.prefix[..], &value].concat())
    }
}
