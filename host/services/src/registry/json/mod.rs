//! JSON Schemas as Confluent's registry sees them: each subschema is one constraint, or a combination of several.
//!
//! `{"type": "string", "enum": ["a"]}` is `allOf` a string and an enum. Compatibility compares these trees, and not the
//! documents that they accept.
//!
//! - `load`: from keywords to constraints, and which keywords are valid
//! - `links`: what a `$ref` points to
//! - `pattern`: which regular expressions are valid
//! - `compatibility`: which changes are compatible

mod load;
mod links;
mod pattern;
mod compatibility;

use std::collections::{BTreeMap, BTreeSet};

use super::{
    document::{Dialect, Json},
    formats::SchemaSource,
};

pub struct JsonSchema {
    /// The schema itself is the last.
    documents: Vec<NamedDocument>,
}

struct NamedDocument {
    name: String,
    json: Json,
}

/// All subschemas of a schema. Equal ones have the same index.
#[derive(Default)]
struct ConstraintTree {
    nodes: Vec<Subschema>,
    /// The subschema behind each `Constraint::Link`. The first is the schema itself.
    targets: Vec<SubschemaIndex>,
}

type SubschemaIndex = usize;

#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Subschema {
    constraint: Constraint,
    /// The numbers of `maxLength`, `multipleOf` and the like.
    limits: BTreeMap<&'static str, String>,
    has_default: bool,
    /// Whether Kafka Connect has marked it as bytes.
    is_bytes: bool,
    /// The title, description and default. They only tell the branches of a combination apart.
    annotations: String,
}

#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Constraint {
    #[default]
    Anything,
    Nothing,
    Null,
    Boolean,
    Text {
        pattern: Option<String>,
        format: Option<String>,
    },
    Number {
        is_integer: bool,
    },
    /// The JSON of each value that `enum` or `const` allows.
    Values(BTreeSet<String>),
    Object(Box<ObjectRules>),
    Array(Box<ArrayRules>),
    Not(SubschemaIndex),
    /// `if`, `then` and `else`, which the registry does not compare.
    Condition(Vec<Option<SubschemaIndex>>),
    Combination {
        criterion: Criterion,
        branches: Vec<SubschemaIndex>,
        is_implied: bool,
    },
    /// An index of `targets`.
    Link(usize),
    /// A URL that Confluent's registry would download.
    Remote(String),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Criterion {
    All,
    Any,
    One,
}

#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct ObjectRules {
    properties: BTreeMap<String, SubschemaIndex>,
    patterns: Vec<(String, SubschemaIndex)>,
    required: BTreeSet<String>,
    dependent_names: BTreeMap<String, BTreeSet<String>>,
    dependent_schemas: BTreeMap<String, SubschemaIndex>,
    others: Others,
}

#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct ArrayRules {
    each: Option<SubschemaIndex>,
    first: Vec<SubschemaIndex>,
    is_unique: bool,
    others: Others,
}

/// The rules for properties or items that have no schema of their own.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Others {
    are_forbidden: bool,
    additional: Option<SubschemaIndex>,
    unevaluated: Option<SubschemaIndex>,
}

impl JsonSchema {
    /// Only reads the JSON. See [`JsonSchema::validate`].
    pub fn parse(sources: &[SchemaSource]) -> Result<JsonSchema, String> {
        let document = |source: &SchemaSource| {
            Ok(NamedDocument {
                name: source.name.into(),
                json: Json::parse(source.text, Dialect::JsonSchema)?,
            })
        };
        Ok(JsonSchema { documents: sources.iter().map(document).collect::<Result<_, String>>()? })
    }

    pub fn document(&self) -> &Json {
        self.documents.last().map_or(&Json::Null, |it| &it.json)
    }

    /// Returns the URLs that Confluent's registry would download.
    pub fn validate(&self, validates_fields: bool) -> Result<Vec<String>, String> {
        let mut names = self.document().get("properties").into_iter().flat_map(Json::members);
        if let Some((name, _)) = names.find(|it| validates_fields && it.0.starts_with("$$")) {
            return Err(format!("the name of the property {name} begins with $$"));
        }
        let remote =
            |it: Subschema| if let Constraint::Remote(url) = it.constraint { Some(url) } else { None };
        Ok(self.load()?.nodes.into_iter().filter_map(remote).collect())
    }

    pub fn has_field(&self, name: &str) -> bool {
        self.document().get("properties").is_some_and(|it| it.get(name).is_some())
    }
}
