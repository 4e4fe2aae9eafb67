//! Whether an Avro schema is valid, and whether it can read the data of another.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use apache_avro::{Schema, schema::SchemaKind};
use serde_json::{Value, json};

use super::formats::SchemaSource;

const PRIMITIVES: [&str; 8] = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"];

/// A schema without its logical types. A registry ignores them in defaults and in compatibility.
pub struct AvroSchema {
    root: Schema,
    /// By full name.
    definitions: BTreeMap<String, Schema>,
    pub canonical: String,
}

impl AvroSchema {
    pub fn parse(sources: &[SchemaSource]) -> Result<AvroSchema, String> {
        let mut schemas = parse_in_order(documents(sources, false)?)?;
        let mut definitions = BTreeMap::new();
        for schema in &schemas {
            let mut own = BTreeMap::new();
            add_definitions(schema, &mut own)?;
            definitions.extend(own);
        }
        let canonical = documents(sources, true)?.pop().unwrap_or_default().to_string();
        Ok(AvroSchema { root: schemas.pop().ok_or("it is empty")?, definitions, canonical })
    }

    /// The specification's schema resolution. The library's own check follows neither names nor their aliases.
    pub fn can_read(&self, other: &AvroSchema) -> Result<(), String> {
        let mut pending = VecDeque::from([(&other.root, &self.root, "top level".to_owned())]);
        let mut compared = BTreeSet::new();
        while let Some((writer, reader, path)) = pending.pop_front() {
            let offered: Vec<&Schema> = self.branches(reader).collect();
            for writer in other.branches(writer) {
                let matching = offered.iter().filter(|it| matches(writer, it));
                let Some(&reader) = matching.min_by_key(|it| it.name() != writer.name()) else {
                    let offered: Vec<String> = offered.iter().map(|it| described(it)).collect();
                    return Err(format!(
                        "{path}: {} cannot be read as {}",
                        described(writer),
                        offered.join(" or ")
                    ));
                };
                match (writer, reader) {
                    (Schema::Array(from), Schema::Array(to)) => {
                        pending.push_back((&from.items, &to.items, path.clone()))
                    }
                    (Schema::Map(from), Schema::Map(to)) => {
                        pending.push_back((&from.types, &to.types, path.clone()))
                    }
                    (Schema::Fixed(from), Schema::Fixed(to)) if from.size != to.size => {
                        return Err(format!("{path}: {} bytes cannot be read as {}", from.size, to.size));
                    }
                    (Schema::Enum(from), Schema::Enum(to)) if to.default.is_none() => {
                        if let Some(symbol) = from.symbols.iter().find(|it| !to.symbols.contains(it)) {
                            return Err(format!(
                                "{path}: the reader has neither the symbol {symbol} nor a default"
                            ));
                        }
                    }
                    (Schema::Record(from), Schema::Record(to))
                        if compared.insert((described(writer), described(reader))) =>
                    {
                        for field in &to.fields {
                            let path = format!("{}.{}", described(reader), field.name);
                            let mut names = [&field.name].into_iter().chain(&field.aliases);
                            match names.find_map(|name| from.fields.iter().find(|it| it.name == *name)) {
                                Some(written) => pending.push_back((&written.schema, &field.schema, path)),
                                None if field.default.is_some() => {}
                                None => {
                                    return Err(format!("{path} is missing in the data, and has no default"));
                                }
                            }
                        }
                    }
                    _ => {}
                }
            }
        }
        Ok(())
    }

    /// The types of a union, or else the type itself. Names are replaced by their definitions.
    fn branches<'a>(&'a self, schema: &'a Schema) -> impl Iterator<Item = &'a Schema> {
        let all =
            if let Schema::Union(union) = schema { union.variants() } else { std::slice::from_ref(schema) };
        all.iter().map(|it| match it {
            Schema::Ref { name } => self.definitions.get(&name.fullname(None)).unwrap_or(it),
            _ => it,
        })
    }
}

/// The schemas with their logical types, unless the library rejects those.
pub fn for_values(sources: &[SchemaSource]) -> Result<Vec<Schema>, String> {
    parse_in_order(documents(sources, true)?).or_else(|_| parse_in_order(documents(sources, false)?))
}

/// Parses the documents as the fields of one record. The library's `parse_list` takes them in the order of a hash map.
fn parse_in_order(documents: Vec<Value>) -> Result<Vec<Schema>, String> {
    let field = |(index, it)| json!({ "name": format!("_{index}"), "type": it });
    let fields: Vec<Value> = documents.into_iter().enumerate().map(field).collect();
    match Schema::parse(json!({ "type": "record", "name": "_TrialSources", "fields": fields })) {
        Ok(Schema::Record(record)) => Ok(record.fields.into_iter().map(|it| it.schema).collect()),
        Ok(_) => Err("expected a type".into()),
        Err(error) => Err(match error.details() {
            // The library's message takes definitions from a hash map.
            apache_avro::error::Details::GetDefaultRecordField(field, record, _, value) => {
                format!("the default {value} does not fit the type of {record}.{field}")
            }
            _ => error.to_string(),
        }),
    }
}

fn documents(sources: &[SchemaSource], logical_types: bool) -> Result<Vec<Value>, String> {
    let document = |source: &SchemaSource| {
        let mut value = serde_json::from_str(source.text).map_err(|why| format!("it is not JSON: {why}"))?;
        canonicalize(&mut value, "", logical_types);
        Ok(value)
    };
    sources.iter().map(document).collect()
}

/// Writes all names in full, and `{"type": "int"}` as `"int"`. Docs, defaults and properties stay.
fn canonicalize(schema: &mut Value, namespace: &str, logical_types: bool) {
    let full = |name: &str, namespace: &str| match name.contains('.') {
        true => name.to_owned(),
        false => format!("{namespace}.{name}"),
    };
    match schema {
        Value::String(name) if !namespace.is_empty() && !PRIMITIVES.contains(&name.as_str()) => {
            *name = full(name, namespace)
        }
        Value::Array(union) => union.iter_mut().for_each(|it| canonicalize(it, namespace, logical_types)),
        Value::Object(object) => {
            // Unlike the library, Java's parser ignores a doc that is no text, rejects such a type, and knows `error`.
            object.retain(|key, value| match key.as_str() {
                "doc" | "type" => value.is_string(),
                key => logical_types || key != "logicalType",
            });
            if let Some(kind) = object.get_mut("type").filter(|it| *it == "error") {
                *kind = "record".into();
            }
            let text = |key| object.get(key).and_then(Value::as_str);
            let mut namespace = namespace.to_owned();
            match (text("type"), text("name")) {
                (Some(kind), _) if object.len() == 1 && PRIMITIVES.contains(&kind) => {
                    return *schema = kind.into();
                }
                (Some("record" | "enum" | "fixed"), Some(name)) => {
                    let name = full(name, text("namespace").unwrap_or(&namespace));
                    namespace = name.rsplit_once('.').unwrap_or_default().0.into();
                    if !namespace.is_empty() {
                        object.remove("namespace");
                        object.insert("name".into(), name.into());
                    }
                }
                _ => {}
            }
            let inner = |it: &mut Value| canonicalize(it, &namespace, logical_types);
            for (key, value) in object {
                match (key.as_str(), value) {
                    ("items" | "values", value) => inner(value),
                    ("fields", Value::Array(fields)) => {
                        for field in fields.iter_mut().filter_map(Value::as_object_mut) {
                            field.retain(|key, value| key != "doc" || value.is_string());
                            field.get_mut("type").into_iter().for_each(inner);
                        }
                    }
                    _ => {}
                }
            }
        }
        _ => {}
    }
}

fn add_definitions(schema: &Schema, all: &mut BTreeMap<String, Schema>) -> Result<(), String> {
    if matches!(schema, Schema::Record(_) | Schema::Enum(_) | Schema::Fixed(_))
        && all.insert(described(schema), schema.clone()).is_some()
    {
        return Err(format!("{} is defined twice", described(schema)));
    }
    match schema {
        Schema::Record(record) => record.fields.iter().try_for_each(|it| add_definitions(&it.schema, all)),
        Schema::Union(union) => union.variants().iter().try_for_each(|it| add_definitions(it, all)),
        Schema::Array(array) => add_definitions(&array.items, all),
        Schema::Map(map) => add_definitions(&map.types, all),
        _ => Ok(()),
    }
}

/// Whether the kinds and names fit, without a look inside.
fn matches(writer: &Schema, reader: &Schema) -> bool {
    use SchemaKind::{Bytes, Double, Float, Int, Long, String};
    let kinds = (SchemaKind::from(writer), SchemaKind::from(reader));
    let names_fit = writer.name().zip(reader.name()).is_none_or(|(from, to)| {
        let mut aliases = reader.aliases().into_iter().flatten();
        from.name() == to.name() || aliases.any(|it| it.fullname(to.namespace()) == from.fullname(None))
    });
    (kinds.0 == kinds.1 && names_fit)
        || matches!(
            kinds,
            (Int, Long)
                | (Int | Long, Float)
                | (Int | Long | Float, Double)
                | (String, Bytes)
                | (Bytes, String)
        )
}

/// The full name, or else the kind.
fn described(schema: &Schema) -> String {
    schema
        .name()
        .map_or_else(|| format!("{:?}", SchemaKind::from(schema)).to_lowercase(), |it| it.fullname(None))
}
