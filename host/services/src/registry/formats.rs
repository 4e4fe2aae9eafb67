//! Parses a schema of any format with its references, and compares two of them.

use std::panic::{AssertUnwindSafe, catch_unwind};

use prost_reflect::FileDescriptor;

use super::{
    Format, Registry, Result, Schema, StoredSchema, avro::AvroSchema, error::*, json::JsonSchema, proto_text,
    protobuf,
};

/// A real registry writes each schema as one Kafka record.
const MAX_SCHEMA_BYTES: usize = 1 << 20;
const MAX_REFERENCE_DEPTH: usize = 100;
/// The name of the schema itself among its sources. Descriptors show it as their file name.
pub const OWN_NAME: &str = "default";

/// A schema's text, with the name by which others refer to it.
pub struct SchemaSource<'a> {
    pub name: &'a str,
    pub text: &'a str,
}

pub enum ParsedSchema {
    Avro(AvroSchema),
    Json(JsonSchema),
    Protobuf(FileDescriptor),
    /// Protobuf with `edition`, which protox cannot compile.
    Editions,
}

impl ParsedSchema {
    /// Fails if data of `writer` may be unreadable with this schema. Otherwise lists what was not compared.
    pub fn can_read(&self, writer: &ParsedSchema) -> Result<Vec<String>, String> {
        use ParsedSchema::{Avro, Editions, Json, Protobuf};
        match (writer, self) {
            (Avro(writer), Avro(reader)) => reader.can_read(writer).map(|()| Vec::new()),
            (Json(writer), Json(reader)) => reader.can_read(writer),
            (Protobuf(writer), Protobuf(reader)) => {
                guarded(|| protobuf::can_read(writer, reader)).map(|()| Vec::new())
            }
            (Protobuf(_) | Editions, Protobuf(_) | Editions) => Ok(vec!["Protobuf editions".into()]),
            _ => Err("the schema types differ".into()),
        }
    }
}

impl Registry {
    /// Validates the schema of a request. `deleted` allows references to soft deleted versions.
    pub(super) fn prepare(
        &mut self,
        mut schema: Schema,
        deleted: bool,
    ) -> Result<(StoredSchema, ParsedSchema)> {
        if schema.text.len() > MAX_SCHEMA_BYTES {
            return Err(error(SCHEMA_TOO_LARGE, "The schema is larger than 1 MiB"));
        }
        for it in &mut schema.references {
            let found = self.version(&it.subject, it.version, deleted);
            it.version =
                found.map_err(|why| invalid_schema(format!("reference '{}': {}", it.name, why.message)))?.0;
        }
        let parsed = self.parse(&schema)?;
        let canonical = match &parsed {
            ParsedSchema::Avro(it) => it.canonical.clone(),
            ParsedSchema::Json(it) => it.canonical(),
            ParsedSchema::Protobuf(file) => guarded(|| Ok(proto_text::of(file))).map_err(invalid_schema)?,
            ParsedSchema::Editions => {
                self.note(
                    "not checked: a Protobuf schema with `edition` is stored and returned as it was sent",
                );
                schema.text.clone()
            }
        };
        if schema.format != Format::Protobuf {
            schema.text = without_whitespace(&schema.text);
        }
        for key in schema.contract.keys() {
            self.note(format!(
                "not checked: `{key}` is stored as it was sent, and later versions do not inherit it"
            ));
        }
        Ok((StoredSchema { schema, canonical }, parsed))
    }

    pub(super) fn parse(&self, schema: &Schema) -> Result<ParsedSchema> {
        let sources = self.sources(schema)?;
        let parsed = guarded(|| match schema.format {
            Format::Avro => AvroSchema::parse(&sources).map(ParsedSchema::Avro),
            Format::Json => JsonSchema::parse(&sources).map(ParsedSchema::Json),
            Format::Protobuf if sources.iter().any(|it| protobuf::has_edition(it.text)) => {
                Ok(ParsedSchema::Editions)
            }
            Format::Protobuf => protobuf::compile(&sources).map(ParsedSchema::Protobuf),
        });
        parsed.map_err(|why| error(INVALID_SCHEMA, format!("Invalid {} schema: {why}", schema.format.name())))
    }

    /// The schema and all that it refers to. Each comes after its own references.
    pub(super) fn sources<'a>(&'a self, schema: &'a Schema) -> Result<Vec<SchemaSource<'a>>> {
        let mut sources = Vec::new();
        self.add_sources(OWN_NAME, schema, 0, &mut sources)?;
        Ok(sources)
    }

    fn add_sources<'a>(
        &'a self,
        name: &'a str,
        schema: &'a Schema,
        depth: usize,
        sources: &mut Vec<SchemaSource<'a>>,
    ) -> Result<()> {
        if depth > MAX_REFERENCE_DEPTH {
            return Err(invalid_schema(format!(
                "references are nested more than {MAX_REFERENCE_DEPTH} deep"
            )));
        }
        for reference in &schema.references {
            if sources.iter().all(|it| it.name != reference.name) {
                let (_, id) = self.version(&reference.subject, reference.version, true)?;
                self.add_sources(&reference.name, &self.stored(id)?.schema, depth + 1, sources)?;
            }
        }
        sources.push(SchemaSource { name, text: &schema.text });
        Ok(())
    }

    /// The text for a response. Protobuf is a descriptor if `serialized`, and otherwise a `.proto` file.
    pub(super) fn text(&self, id: u32, serialized: bool) -> Result<String> {
        let StoredSchema { schema, canonical } = self.stored(id)?;
        Ok(match schema.format {
            Format::Protobuf => match (protobuf::is_descriptor(&schema.text), serialized) {
                (true, false) => Some(canonical.clone()),
                (false, true) => self.protobuf(id).and_then(|it| protobuf::serialized(&it)),
                _ => None,
            },
            _ => None,
        }
        .unwrap_or_else(|| schema.text.clone()))
    }
}

/// Calls a library that may panic on a malformed schema.
pub fn guarded<T>(call: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(call))
        .unwrap_or_else(|_| Err("the library for this format cannot process it".into()))
}

/// Compacts valid JSON. It keeps the order of keys and the digits of numbers, which a `Value` would lose.
fn without_whitespace(json: &str) -> String {
    let (mut in_string, mut is_escaped) = (false, false);
    let stays = |it: &char| {
        in_string ^= *it == '"' && !is_escaped;
        is_escaped = *it == '\\' && !is_escaped;
        in_string || !it.is_ascii_whitespace()
    };
    json.chars().filter(stays).collect()
}
