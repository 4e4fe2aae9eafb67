//! Reads an Avro schema with its references, and decides whether it is valid.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    AvroField, AvroSchema, AvroType, Definition, MAX_DEPTH, PRIMITIVES, Shape, Spelling, split_name,
};
use crate::registry::{
    document::{Dialect, Json, Members, sorted_members},
    formats::SchemaSource,
};

const TYPE_KEYS: [&str; 10] =
    ["doc", "fields", "items", "name", "namespace", "size", "symbols", "values", "type", "aliases"];
const FIELD_KEYS: [&str; 6] = ["default", "doc", "name", "order", "type", "aliases"];

type Parsed<T> = Result<T, String>;

impl AvroSchema {
    /// The schema itself is the last source. Only a new one must have fitting defaults, and names in ASCII.
    pub fn parse(sources: &[SchemaSource], is_new: bool) -> Parsed<AvroSchema> {
        let mut parser = AvroParser { is_new, ..AvroParser::default() };
        let root = |source: &SchemaSource| parser.kind(&Json::parse(source.text, Dialect::Avro)?, "");
        let mut roots = sources.iter().map(root).collect::<Parsed<Vec<_>>>()?;
        let root = roots.pop().ok_or("it is empty")?;
        let referenced = roots.iter().map(|it| it.name().to_owned()).collect();
        let schema = AvroSchema { root, definitions: parser.definitions, referenced };
        // A name may come before its definition, so only the whole schema shows whether one is missing.
        schema.text(Spelling::Resolved)?;
        if is_new {
            schema.check_defaults()?;
        }
        Ok(schema)
    }

    fn check_defaults(&self) -> Parsed<()> {
        for (name, definition) in &self.definitions {
            let Shape::Record { fields, .. } = &definition.shape else { continue };
            for field in fields {
                if let Some(value) = field.default.as_ref().filter(|it| !self.fits(&field.kind, it, &mut 0)) {
                    return Err(format!(
                        "the default {value} does not fit the type of {name}.{}",
                        field.name
                    ));
                }
            }
        }
        Ok(())
    }

    /// `defaults` counts those that stood in for a missing field. They may contain themselves.
    fn fits(&self, kind: &AvroType, value: &Json, defaults: &mut usize) -> bool {
        match (kind, value) {
            (AvroType::Primitive(name, _), _) => match *name {
                "null" => *value == Json::Null,
                "boolean" => matches!(value, Json::Bool(_)),
                "int" => value.number::<i32>().is_some(),
                "long" => value.number::<i64>().is_some(),
                "float" | "double" => {
                    matches!(value, Json::Number(_))
                        || matches!(value.text(), Some("NaN" | "Infinity" | "-Infinity"))
                }
                _ => value.text().is_some(),
            },
            (AvroType::Array(item, _), Json::List(all)) => all.iter().all(|it| self.fits(item, it, defaults)),
            (AvroType::Map(item, _), Json::Object(all)) => {
                all.iter().all(|it| self.fits(item, &it.1, defaults))
            }
            (AvroType::Union(branches), _) => branches.iter().any(|it| self.fits(it, value, defaults)),
            (AvroType::Named(_), Json::Text(_)) => self.fields(kind).is_none(),
            (AvroType::Named(_), Json::Object(_)) => self.fields(kind).is_some_and(|fields| {
                fields.iter().all(|field| match (value.get(&field.name), &field.default) {
                    (Some(given), _) => self.fits(&field.kind, given, defaults),
                    (None, Some(default)) => {
                        *defaults += usize::from(matches!(default, Json::Object(_) | Json::List(_)));
                        *defaults < MAX_DEPTH && self.fits(&field.kind, default, defaults)
                    }
                    (None, None) => false,
                })
            }),
            _ => false,
        }
    }

    /// Rejects a schema that no record can have: one that always contains itself, an empty union or an empty enum.
    pub fn check_has_values(&self) -> Parsed<()> {
        fn has_values(kind: &AvroType, finite: &BTreeSet<&str>) -> bool {
            match kind {
                AvroType::Named(name) => finite.contains(name.as_str()),
                AvroType::Union(branches) => branches.iter().any(|it| has_values(it, finite)),
                _ => true,
            }
        }
        let mut finite = BTreeSet::new();
        while !has_values(&self.root, &finite) {
            let before = finite.len();
            for (name, definition) in &self.definitions {
                let is_finite = match &definition.shape {
                    Shape::Record { fields, .. } => fields.iter().all(|it| has_values(&it.kind, &finite)),
                    Shape::Enum { symbols, .. } => !symbols.is_empty(),
                    Shape::Fixed { .. } => true,
                };
                finite.extend(is_finite.then_some(name.as_str()));
            }
            if finite.len() == before {
                let name = self.root.name();
                return Err(format!(
                    "no value fits {name}: it always contains itself, or an empty union or enum"
                ));
            }
        }
        Ok(())
    }
}

#[derive(Default)]
struct AvroParser {
    is_new: bool,
    definitions: BTreeMap<String, Definition>,
    /// The records whose fields are being read.
    open: BTreeSet<String>,
}

impl AvroParser {
    fn kind(&mut self, json: &Json, namespace: &str) -> Parsed<AvroType> {
        let name = match json {
            Json::List(all) => return self.union(all, namespace),
            Json::Text(name) => name,
            _ => json.text_of("type").ok_or_else(|| format!("{:.80} has no type", json.to_string()))?,
        };
        let attributes = other_members(json, &TYPE_KEYS);
        if let Some(primitive) = PRIMITIVES.into_iter().find(|it| *it == name) {
            return Ok(AvroType::Primitive(primitive, attributes));
        }
        let mut inner = |key| {
            let kind = json.get(key).ok_or_else(|| format!("the {name} has no `{key}`"))?;
            self.kind(kind, namespace).map(Box::new)
        };
        match (json, name) {
            (Json::Object(_), "array") => Ok(AvroType::Array(inner("items")?, attributes)),
            (Json::Object(_), "map") => Ok(AvroType::Map(inner("values")?, attributes)),
            (Json::Object(_), "record" | "error" | "enum" | "fixed") => self.define(json, name, namespace),
            _ => {
                let is_known = |name: &str| self.definitions.contains_key(name) || self.open.contains(name);
                let full = full_name(name, namespace);
                Ok(AvroType::Named(if !is_known(&full) && is_known(name) { name.into() } else { full }))
            }
        }
    }

    fn union(&mut self, all: &[Json], namespace: &str) -> Parsed<AvroType> {
        let branches = all.iter().map(|it| self.kind(it, namespace)).collect::<Parsed<Vec<_>>>()?;
        if branches.iter().any(|it| matches!(it, AvroType::Union(_))) {
            return Err("a union contains a union".into());
        }
        check_unique(branches.iter().map(AvroType::name), "a union")?;
        Ok(AvroType::Union(branches))
    }

    fn define(&mut self, json: &Json, kind: &str, outer: &str) -> Parsed<AvroType> {
        let name = json.text_of("name").ok_or_else(|| format!("the {kind} has no `name`"))?;
        let name = self.checked_name(name, json.text_of("namespace").unwrap_or(outer))?;
        let (namespace, missing) = (split_name(&name).0, |key| format!("{name} has no valid `{key}`"));
        if PRIMITIVES.contains(&name.as_str()) || !self.open.insert(name.clone()) {
            return Err(format!("{name} is defined already"));
        }
        let mut attributes = other_members(json, &TYPE_KEYS);
        let shape = match kind {
            "fixed" => {
                let size = json.get("size").and_then(Json::number).filter(|it| *it >= 0);
                Shape::Fixed { size: size.ok_or_else(|| missing("size"))? }
            }
            "enum" => {
                let symbols = json.get("symbols").and_then(Json::texts).ok_or_else(|| missing("symbols"))?;
                symbols.iter().try_for_each(|it| self.check_word(it))?;
                check_unique(symbols.iter().map(String::as_str), &name)?;
                let default = json.text_of("default").map(String::from);
                if default.as_ref().is_some_and(|it| !symbols.contains(it)) {
                    return Err(missing("default"));
                }
                attributes.retain(|it| it.0 != "default");
                Shape::Enum { symbols, default }
            }
            _ => {
                let fields = json.get("fields").and_then(Json::list).ok_or_else(|| missing("fields"))?;
                let fields = fields.iter().map(|it| self.field(it, &name)).collect::<Parsed<Vec<_>>>()?;
                check_unique(fields.iter().map(|it| it.name.as_str()), &name)?;
                Shape::Record { is_error: kind == "error", fields }
            }
        };
        let aliases =
            aliases(json)?.iter().map(|it| self.checked_name(it, namespace)).collect::<Parsed<_>>()?;
        let definition = Definition { shape, doc: json.text_of("doc").map(Into::into), aliases, attributes };
        self.open.remove(&name);
        match self.definitions.get(&name) {
            Some(first) if first.essence() == definition.essence() => {}
            Some(_) => return Err(format!("{name} has two different definitions")),
            None => drop(self.definitions.insert(name.clone(), definition)),
        }
        Ok(AvroType::Named(name))
    }

    fn field(&mut self, json: &Json, record: &str) -> Parsed<AvroField> {
        let name = json.text_of("name").ok_or_else(|| format!("a field of {record} has no `name`"))?;
        self.check_word(name)?;
        let invalid = |key| format!("{record}.{name} has no valid `{key}`");
        let kind = self.kind(json.get("type").ok_or_else(|| invalid("type"))?, split_name(record).0)?;
        let default = match (&kind, json.get("default")) {
            (AvroType::Primitive("float" | "double", _), Some(Json::Text(text))) => {
                Some(Json::double(text.trim().parse().map_err(|_| invalid("default"))?))
            }
            (_, default) => default.cloned(),
        };
        let order = match json.get("order").map(|it| it.text().unwrap_or_default().to_lowercase()) {
            Some(order) if order == "descending" || order == "ignore" => Some(order),
            Some(order) if order != "ascending" => return Err(invalid("order")),
            _ => None,
        };
        Ok(AvroField {
            name: name.into(),
            kind,
            doc: json.text_of("doc").map(Into::into),
            default,
            order,
            aliases: aliases(json)?,
            attributes: other_members(json, &FIELD_KEYS),
        })
    }

    fn checked_name(&self, name: &str, namespace: &str) -> Parsed<String> {
        let full = full_name(name, namespace);
        full.split('.').try_for_each(|it| self.check_word(it))?;
        Ok(full)
    }

    fn check_word(&self, word: &str) -> Parsed<()> {
        let is_allowed = |it: char| it == '_' || (it.is_alphanumeric() && (it.is_ascii() || !self.is_new));
        match word.starts_with(|it: char| !it.is_numeric()) && word.chars().all(is_allowed) {
            true => Ok(()),
            false => Err(format!("{word:?} is not a valid name: use letters, digits and _")),
        }
    }
}

impl Definition {
    /// What a second definition of the same name must repeat.
    fn essence(&self) -> Definition {
        let mut shape = self.shape.clone();
        if let Shape::Record { fields, .. } = &mut shape {
            for field in fields {
                (field.doc, field.aliases, field.attributes) =
                    (None, Vec::new(), sorted_members(&field.attributes));
            }
        }
        Definition { shape, doc: None, aliases: Vec::new(), attributes: sorted_members(&self.attributes) }
    }
}

fn full_name(name: &str, namespace: &str) -> String {
    match name.rsplit_once('.').unwrap_or((namespace, name)) {
        ("", simple) => simple.into(),
        (namespace, simple) => format!("{namespace}.{simple}"),
    }
}

fn other_members(json: &Json, known: &[&str]) -> Members {
    json.members().iter().filter(|it| !known.contains(&it.0.as_str())).cloned().collect()
}

fn aliases(json: &Json) -> Parsed<Vec<String>> {
    let mut all =
        json.get("aliases").map_or(Some(Vec::new()), Json::texts).ok_or("`aliases` must list names")?;
    let mut seen = BTreeSet::new();
    all.retain(|it| seen.insert(it.clone()));
    Ok(all)
}

fn check_unique<'a>(mut names: impl Iterator<Item = &'a str>, owner: &str) -> Parsed<()> {
    let mut seen = BTreeSet::new();
    names.find(|it| !seen.insert(*it)).map_or(Ok(()), |name| Err(format!("{owner} has {name} twice")))
}
