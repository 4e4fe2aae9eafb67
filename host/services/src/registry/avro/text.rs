//! Writes an Avro schema as Confluent's registry does.

use std::collections::BTreeSet;

use super::{AvroField, AvroSchema, AvroType, MAX_DEPTH, PRIMITIVES, Shape, split_name};
use crate::registry::document::{Json, Members, sorted_members};

const COMPLEX: [&str; 6] = ["record", "enum", "array", "map", "union", "fixed"];
/// Each of these attributes rules out a logical type.
const JAVA_TYPES: [&str; 4] = ["avro.java.string", "java-class", "java-key-class", "java-element-class"];

#[derive(Clone, Copy, PartialEq)]
pub enum Spelling {
    /// What the registry stores.
    Canonical,
    /// With the definitions of referenced schemas.
    Resolved,
    /// Resolved, with sorted attributes and aliases. A lookup compares this.
    Sorted,
    /// What `normalize` makes of it.
    Normalized,
    /// Resolved, with only the types and their attributes.
    Logical,
    /// Resolved, with only the types.
    Physical,
}

impl AvroSchema {
    pub fn text(&self, spelling: Spelling) -> Result<String, String> {
        let has_references = matches!(spelling, Spelling::Canonical | Spelling::Normalized);
        let written = if has_references { self.referenced.clone() } else { BTreeSet::new() };
        Ok(AvroWriter { schema: self, spelling, written }.kind(&self.root, "", 0)?.to_string())
    }
}

struct AvroWriter<'a> {
    schema: &'a AvroSchema,
    spelling: Spelling,
    /// The names that need no definition any more.
    written: BTreeSet<String>,
}

type Written<T = Json> = Result<T, String>;

impl AvroWriter<'_> {
    fn kind(&mut self, kind: &AvroType, namespace: &str, depth: usize) -> Written {
        if depth > MAX_DEPTH {
            return Err(format!("its types are nested more than {MAX_DEPTH} deep"));
        }
        let mut members = vec![member("type", kind.name())];
        let attributes = match kind {
            AvroType::Named(name) if !self.written.insert(name.clone()) => {
                return Ok(relative(name, namespace));
            }
            AvroType::Named(name) => return self.definition(name, namespace, depth),
            AvroType::Union(branches) => {
                let branches = branches.iter().map(|it| self.kind(it, namespace, depth + 1));
                return branches.collect::<Written<_>>().map(Json::List);
            }
            AvroType::Primitive(_, attributes) => attributes,
            AvroType::Array(inner, attributes) | AvroType::Map(inner, attributes) => {
                let key = if matches!(kind, AvroType::Array(..)) { "items" } else { "values" };
                members.push(member(key, self.kind(inner, namespace, depth + 1)?));
                attributes
            }
        };
        members.extend(self.attributes(attributes, kind.name(), 0)?);
        Ok(if members.len() == 1 { kind.name().into() } else { Json::Object(members) })
    }

    fn definition(&mut self, name: &str, outer: &str, depth: usize) -> Written {
        let definition =
            self.schema.definitions.get(name).ok_or_else(|| format!("there is no type {name}"))?;
        let ((namespace, simple), normalizes) = (split_name(name), self.spelling == Spelling::Normalized);
        let (kind, size, body) = match &definition.shape {
            Shape::Fixed { size } => ("fixed", *size, vec![member("size", Json::Number(size.to_string()))]),
            Shape::Enum { symbols, default } => {
                let symbols =
                    member("symbols", Json::List(symbols.iter().cloned().map(Json::Text).collect()));
                (
                    "enum",
                    0,
                    [symbols].into_iter().chain(default.as_deref().map(|it| member("default", it))).collect(),
                )
            }
            Shape::Record { is_error, fields } => {
                let fields =
                    fields.iter().map(|it| self.field(it, namespace, depth)).collect::<Written<_>>()?;
                let stays_error = *is_error && !normalizes && !self.is_for_values();
                (if stays_error { "error" } else { "record" }, 0, vec![member("fields", Json::List(fields))])
            }
        };
        let mut members = vec![member("type", kind), member("name", simple)];
        // Normalizing moves a type without a namespace into that of its parent.
        if namespace != outer && !(normalizes && namespace.is_empty()) {
            members.push(member("namespace", namespace));
        }
        let doc =
            definition.doc.as_deref().filter(|it| !(self.is_for_values() || normalizes && it.is_empty()));
        members.extend(doc.map(|it| member("doc", it)));
        members.extend(body);
        members.extend(self.attributes(&definition.attributes, kind, size)?);
        members.extend(self.aliases(&definition.aliases, namespace));
        Ok(Json::Object(members))
    }

    fn field(&mut self, field: &AvroField, namespace: &str, depth: usize) -> Written {
        let kind = self.kind(&field.kind, namespace, depth + 1)?;
        let mut members = vec![member("name", field.name.as_str()), member("type", kind)];
        if self.is_for_values() {
            return Ok(Json::Object(members));
        }
        let default = match (&field.default, self.spelling) {
            (Some(value), Spelling::Normalized) => self.typed(value, &field.kind)?,
            (Some(value), Spelling::Sorted) => Some(value.sorted()),
            (value, _) => value.clone(),
        };
        members.extend(field.doc.as_deref().map(|it| member("doc", it)));
        members.extend(default.map(|it| member("default", it)));
        members.extend(field.order.as_deref().map(|it| member("order", it)));
        members.extend(self.aliases(&field.aliases, ""));
        members.extend(self.attributes(&field.attributes, "field", 0)?);
        Ok(Json::Object(members))
    }

    /// A default as a value of its type. A union's default is dropped unless it fits the first branch.
    fn typed(&self, value: &Json, kind: &AvroType) -> Written<Option<Json>> {
        let inner = |value: &Json, kind: &AvroType| {
            self.typed(value, kind)?.ok_or_else(|| format!("the default {value} cannot be normalized"))
        };
        let fields = self.schema.fields(kind);
        Ok(Some(match (value, kind) {
            (_, AvroType::Union(branches)) => {
                return branches.first().map_or(Ok(None), |it| self.typed(value, it));
            }
            (Json::Null | Json::Bool(_), _) => value.clone(),
            (Json::Number(_), AvroType::Primitive("int" | "long", _)) => value.clone(),
            (Json::Number(_), AvroType::Primitive("double", _)) => {
                Json::double(value.number().unwrap_or_default())
            }
            (Json::Number(_), AvroType::Primitive("float", _)) => Json::double(
                value.number::<f32>().unwrap_or_default().to_string().parse().unwrap_or_default(),
            ),
            (Json::Text(_), AvroType::Primitive("string" | "bytes" | "float" | "double", _)) => value.clone(),
            (Json::Text(_), AvroType::Named(_)) if fields.is_none() => value.clone(),
            (Json::List(all), AvroType::Array(item, _)) => {
                Json::List(all.iter().map(|it| inner(it, item)).collect::<Written<_>>()?)
            }
            (Json::Object(all), _) => {
                let entry = |(key, value): &(String, Json)| {
                    let kind = match kind {
                        AvroType::Map(item, _) => Some(&**item),
                        _ => fields.into_iter().flatten().find(|it| it.name == *key).map(|it| &it.kind),
                    };
                    let kind = kind.ok_or_else(|| format!("a default has the unknown field {key}"))?;
                    Ok((key.clone(), inner(value, kind)?))
                };
                Json::Object(sorted_members(&all.iter().map(entry).collect::<Written<Members>>()?))
            }
            _ => return Ok(None),
        }))
    }

    /// `size` is that of a `fixed`.
    fn attributes(&self, all: &Members, kind: &str, size: i32) -> Written<Members> {
        Ok(match self.spelling {
            Spelling::Physical => Vec::new(),
            Spelling::Sorted => sorted_members(all),
            Spelling::Normalized => {
                let is_huge = |it: &Json| matches!(it, Json::Number(digits) if !digits.contains('.') && it.number::<i64>().is_none());
                if let Some((key, _)) = all.iter().find(|it| is_huge(&it.1)) {
                    return Err(format!("`{key}` is too large to be normalized"));
                }
                let (first, mut all) =
                    (logical_keys(&Json::Object(all.clone()), kind, size), sorted_members(all));
                all.sort_by_key(|it| !first.contains(&it.0.as_str()));
                all
            }
            _ => all.clone(),
        })
    }

    fn aliases(&self, names: &[String], namespace: &str) -> Option<(String, Json)> {
        let mut names = names.to_vec();
        if matches!(self.spelling, Spelling::Sorted | Spelling::Normalized) {
            names.sort();
        }
        let list = Json::List(names.iter().map(|it| relative(it, namespace)).collect());
        (!names.is_empty() && !self.is_for_values()).then(|| member("aliases", list))
    }

    fn is_for_values(&self) -> bool {
        matches!(self.spelling, Spelling::Logical | Spelling::Physical)
    }
}

/// The attributes that make up a valid logical type.
fn logical_keys(attributes: &Json, kind: &str, size: i32) -> &'static [&'static str] {
    if JAVA_TYPES.iter().any(|it| attributes.get(it).is_some()) {
        return &[];
    }
    let number = |key| attributes.get(key).map(Json::number::<i32>);
    let is_valid = match (attributes.text_of("logicalType").unwrap_or_default(), kind) {
        ("decimal", "bytes" | "fixed") => {
            // log10(2) is 0.30103.
            let most = if kind == "fixed" { (i64::from(size) * 8 - 1) * 30_103 / 100_000 } else { i64::MAX };
            let precision = number("precision").flatten().filter(|it| (1..=most).contains(&i64::from(*it)));
            return match (precision, number("scale").unwrap_or(Some(0))) {
                (Some(_), Some(0)) => &["logicalType", "precision"],
                (Some(precision), Some(scale)) if (0..=precision).contains(&scale) => {
                    &["logicalType", "precision", "scale"]
                }
                _ => &[],
            };
        }
        ("big-decimal", "bytes") | ("date" | "time-millis", "int") | ("time-micros", "long") => true,
        ("uuid", _) => kind == "string" || size == 16,
        ("duration", _) => size == 12,
        (name, "long") => {
            let name = name.strip_prefix("local-").unwrap_or(name);
            matches!(name, "timestamp-millis" | "timestamp-micros" | "timestamp-nanos")
        }
        _ => false,
    };
    if is_valid { &["logicalType"] } else { &[] }
}

/// A name as it is written within this namespace.
fn relative(full: &str, namespace: &str) -> Json {
    let (own, simple) = split_name(full);
    let is_keyword = PRIMITIVES.contains(&simple) || COMPLEX.contains(&simple);
    if own == namespace && !is_keyword { simple } else { full }.into()
}

fn member(key: &str, value: impl Into<Json>) -> (String, Json) {
    (key.into(), value.into())
}
