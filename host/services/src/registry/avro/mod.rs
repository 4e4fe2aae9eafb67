//! Avro schemas as Avro's Java library understands them. It accepts more than the Rust library, which only reads values.
//!
//! - `parse`: from JSON to types, and which of them are valid
//! - `text`: from types to the registry's spelling
//! - `compatibility`: whether one schema can read the data of another

mod parse;
mod text;
mod compatibility;

use std::collections::{BTreeMap, BTreeSet};

pub use self::text::Spelling;
use super::document::{Json, Members};

const PRIMITIVES: [&str; 8] = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"];
/// How many types may lie inside each other, through their names, too.
const MAX_DEPTH: usize = 300;

pub struct AvroSchema {
    root: AvroType,
    /// By full name, with those of the references.
    definitions: BTreeMap<String, Definition>,
    /// The names of the referenced schemas.
    referenced: BTreeSet<String>,
}

/// `Members` are the attributes that Avro gives no meaning, and those of a logical type.
#[derive(Clone, PartialEq)]
enum AvroType {
    Primitive(&'static str, Members),
    Array(Box<AvroType>, Members),
    Map(Box<AvroType>, Members),
    Union(Vec<AvroType>),
    /// A full name.
    Named(String),
}

#[derive(Clone, PartialEq)]
struct Definition {
    shape: Shape,
    doc: Option<String>,
    /// Full names.
    aliases: Vec<String>,
    attributes: Members,
}

#[derive(Clone, PartialEq)]
enum Shape {
    Record { is_error: bool, fields: Vec<AvroField> },
    Enum { symbols: Vec<String>, default: Option<String> },
    Fixed { size: i32 },
}

#[derive(Clone, PartialEq)]
struct AvroField {
    name: String,
    kind: AvroType,
    doc: Option<String>,
    default: Option<Json>,
    /// `None` is ascending.
    order: Option<String>,
    aliases: Vec<String>,
    attributes: Members,
}

impl AvroSchema {
    pub fn has_field(&self, name: &str) -> bool {
        self.fields(&self.root).is_some_and(|all| all.iter().any(|it| it.name == name))
    }

    /// The schema for the library that reads values. It has its logical types, unless the library rejects those.
    pub fn for_values(&self) -> Result<apache_avro::Schema, String> {
        let parse =
            |spelling| apache_avro::Schema::parse_str(&self.text(spelling)?).map_err(|it| it.to_string());
        parse(Spelling::Logical).or_else(|_| parse(Spelling::Physical))
    }

    fn shape(&self, kind: &AvroType) -> Option<&Shape> {
        let AvroType::Named(name) = kind else { return None };
        self.definitions.get(name).map(|it| &it.shape)
    }

    fn fields(&self, kind: &AvroType) -> Option<&[AvroField]> {
        if let Shape::Record { fields, .. } = self.shape(kind)? { Some(fields) } else { None }
    }
}

impl AvroType {
    /// The full name, or else the kind.
    fn name(&self) -> &str {
        match self {
            AvroType::Primitive(name, _) => name,
            AvroType::Array(..) => "array",
            AvroType::Map(..) => "map",
            AvroType::Union(_) => "union",
            AvroType::Named(name) => name,
        }
    }
}

/// The namespace and the simple name.
fn split_name(full: &str) -> (&str, &str) {
    full.rsplit_once('.').unwrap_or(("", full))
}
