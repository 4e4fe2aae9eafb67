//! Whether a JSON Schema is well-formed, and whether it accepts all documents of another.
//!
//! Keywords are compared one by one, as in Confluent's registry. So a new property is incompatible with a schema that
//! allows additional properties: old documents may have it, with any value.

use std::{collections::BTreeSet, ptr};

use serde_json::{Map, Value};

use super::{api::percent_decode, formats::SchemaSource};

const TYPES: [&str; 7] = ["null", "boolean", "object", "array", "number", "integer", "string"];
/// Upper and lower limits, and the type to which they apply.
const LIMITS: [(&str, &str, &str); 6] = [
    ("maxLength", "minLength", "string"),
    ("maximum", "minimum", "number"),
    ("exclusiveMaximum", "exclusiveMinimum", "number"),
    ("maxItems", "minItems", "array"),
    ("maxContains", "minContains", "array"),
    ("maxProperties", "minProperties", "object"),
];
const COMPARED: &str = "type enum const not pattern multipleOf required properties additionalProperties dependencies \
    dependentRequired dependentSchemas items prefixItems additionalItems uniqueItems";
/// A change of these is accepted, with a note.
const NOT_COMPARED: &str = "if then else format contains propertyNames patternProperties unevaluatedProperties \
    unevaluatedItems $dynamicRef $recursiveRef";
const MAX_DEPTH: usize = 150;
const MAX_STEPS: usize = 50_000;
static ANYTHING: Value = Value::Bool(true);

/// Documents by name. The schema itself is the last.
pub struct JsonSchema(Vec<(String, Value)>);

impl JsonSchema {
    pub fn parse(sources: &[SchemaSource]) -> Result<JsonSchema, String> {
        let document = |source: &SchemaSource| {
            let value = serde_json::from_str(source.text).map_err(|why| format!("it is not JSON: {why}"))?;
            Ok((source.name.to_owned(), value))
        };
        let schema = JsonSchema(sources.iter().map(document).collect::<Result<_, String>>()?);
        schema.root().validate("#")?;
        Ok(schema)
    }

    pub fn canonical(&self) -> String {
        self.root().value.to_string()
    }

    /// Returns what was not compared.
    pub fn can_read(&self, writer: &JsonSchema) -> Result<Vec<String>, String> {
        let mut comparison = Comparison::default();
        comparison.check(writer.root(), self.root(), "$")?;
        Ok(comparison.unchecked.into_iter().collect())
    }

    fn root(&self) -> Subschema<'_> {
        let document = self.0.last().map_or(&ANYTHING, |it| &it.1);
        Subschema { schema: self, document, value: document, part: Keywords::All }
    }
}

#[derive(Clone, Copy)]
struct Subschema<'a> {
    schema: &'a JsonSchema,
    document: &'a Value,
    value: &'a Value,
    part: Keywords<'a>,
}

/// The keywords of a subschema that count.
#[derive(Clone, Copy, PartialEq)]
enum Keywords<'a> {
    All,
    /// Only this one: `anyOf` or `oneOf`.
    Choice(&'a str),
    /// Those that do not combine schemas. `Some` selects one type of several.
    Plain(Option<&'a str>),
}

impl<'a> Subschema<'a> {
    /// A missing subschema accepts anything.
    fn at(self, value: &'a Value) -> Self {
        Subschema { value: if value.is_null() { &ANYTHING } else { value }, part: Keywords::All, ..self }
    }

    fn child(self, key: &str) -> Self {
        self.at(&self.value[key])
    }

    fn has(self, key: &str) -> bool {
        self.value.get(key).is_some()
    }

    fn is(self, other: Self) -> bool {
        ptr::eq(self.value, other.value) && self.part == other.part
    }

    fn validate(self, path: &str) -> Result<(), String> {
        if !self.value.is_object() && !self.value.is_boolean() {
            return Err(format!("{path}: expected an object or a boolean"));
        }
        let is_type = |value: &Value| TYPES.iter().any(|it| value == it);
        for (key, value) in members(self.value) {
            let path = format!("{path}/{key}");
            let is_valid = match key.as_str() {
                "properties" | "patternProperties" | "definitions" | "$defs" => {
                    members(value)
                        .try_for_each(|(name, it)| self.at(it).validate(&format!("{path}/{name}")))?;
                    value.is_object()
                }
                "allOf" | "anyOf" | "oneOf" | "prefixItems" | "items"
                    if key != "items" || value.is_array() =>
                {
                    list(value).iter().try_for_each(|it| self.at(it).validate(&path))?;
                    value.is_array()
                }
                "items" | "additionalItems" | "additionalProperties" | "not" | "if" | "then" | "else" => {
                    self.at(value).validate(&path).map(|()| true)?
                }
                "type" => value.as_array().map_or(is_type(value), |all| all.iter().all(is_type)),
                "required" => value.as_array().is_some_and(|all| all.iter().all(Value::is_string)),
                "enum" => value.is_array(),
                "pattern" => value.is_string(),
                "$ref" => value.as_str().is_some_and(|it| !it.starts_with("#/") || self.target().is_some()),
                // Draft 4 has booleans here.
                "exclusiveMaximum" | "exclusiveMinimum" if value.is_boolean() => true,
                key => value.is_number() || !(is_limit(key) || key == "multipleOf"),
            };
            if !is_valid {
                return Err(format!("{path}: {value} is not valid here"));
            }
        }
        Ok(())
    }

    /// What `$ref` points to. Nothing is downloaded.
    fn target(self) -> Option<Self> {
        let url = self.value["$ref"].as_str()?;
        let (name, pointer) = url.split_once('#').unwrap_or((url, ""));
        let is_named = |it: &&(String, Value)| {
            it.0.trim_start_matches("./") == name.trim_start_matches("./") || it.1["$id"] == name
        };
        let document = if name.is_empty() { self.document } else { &self.schema.0.iter().find(is_named)?.1 };
        let pointer = percent_decode(pointer);
        let value = document.pointer(&pointer).or_else(|| self.value.pointer(&pointer))?;
        Some(Subschema { document, ..self.at(value) })
    }

    /// The parts that a document must all match. A schema that accepts anything has none.
    fn conjuncts(self) -> Option<Vec<Self>> {
        let is_plain = |key: &str| {
            is_limit(key) || COMPARED.split(' ').chain(NOT_COMPARED.split(' ')).any(|it| it == key)
        };
        (self.part == Keywords::All).then(|| {
            let has_plain = self.value == false || members(self.value).any(|it| is_plain(it.0));
            let choices = ["anyOf", "oneOf"].into_iter().filter(|it| self.has(it)).map(Keywords::Choice);
            let own = has_plain.then_some(Keywords::Plain(None)).into_iter().chain(choices);
            let others = list(&self.value["allOf"]).iter().map(|it| self.at(it)).chain(self.target());
            own.map(|part| Subschema { part, ..self }).chain(others).collect()
        })
    }

    /// The parts of which a document must match one.
    fn alternatives(self) -> Option<Vec<Self>> {
        let of_type = |name: &'a Value| Subschema { part: Keywords::Plain(name.as_str()), ..self };
        match self.part {
            Keywords::Choice(key) => Some(list(&self.value[key]).iter().map(|it| self.at(it)).collect()),
            Keywords::Plain(None) => Some(self.value["type"].as_array()?.iter().map(of_type).collect()),
            _ => None,
        }
    }

    fn type_name(self) -> Option<&'a str> {
        let selected = if let Keywords::Plain(name) = self.part { name } else { None };
        let is_object = ["properties", "patternProperties", "additionalProperties", "required"]
            .iter()
            .any(|it| self.has(it));
        selected.or(self.value["type"].as_str()).or(is_object.then_some("object"))
    }

    fn constants(self) -> Option<&'a [Value]> {
        self.value.get("const").map(std::slice::from_ref).or(self.value.get("enum").map(list))
    }

    fn property(self, name: &str) -> Self {
        let fits = |it: &(&String, _)| regex_lite::Regex::new(it.0).is_ok_and(|it| it.is_match(name));
        let by_pattern = || members(&self.value["patternProperties"]).find(fits).map(|it| it.1);
        self.value["properties"]
            .get(name)
            .or_else(by_pattern)
            .map_or(self.other_properties(), |it| self.at(it))
    }

    fn other_properties(self) -> Self {
        self.child(if self.has("additionalProperties") {
            "additionalProperties"
        } else {
            "unevaluatedProperties"
        })
    }

    /// The schemas of the first items, and that of the rest.
    fn items(self) -> (&'a [Value], Self) {
        let (first, rest) = if self.value["items"].is_array() {
            ("items", "additionalItems")
        } else {
            ("prefixItems", "items")
        };
        (list(&self.value[first]), self.child(if self.has(rest) { rest } else { "unevaluatedItems" }))
    }
}

#[derive(Default)]
struct Comparison<'a> {
    /// The pairs under comparison. A recursive schema comes back to one of them.
    stack: Vec<(Subschema<'a>, Subschema<'a>)>,
    steps: usize,
    unchecked: BTreeSet<String>,
}

type Compared = Result<(), String>;

impl<'a> Comparison<'a> {
    fn check(&mut self, writer: Subschema<'a>, reader: Subschema<'a>, path: &str) -> Compared {
        if writer.value == false || self.stack.iter().any(|it| it.0.is(writer) && it.1.is(reader)) {
            return Ok(());
        }
        self.steps += 1;
        if self.steps > MAX_STEPS || self.stack.len() > MAX_DEPTH {
            self.unchecked.insert("a part of a very large or deep JSON Schema".into());
            return Ok(());
        }
        if let Some(it) = [writer, reader].iter().find(|it| it.has("$ref") && it.target().is_none()) {
            self.unchecked.insert(format!("the unresolved $ref {}", it.value["$ref"]));
            return Ok(());
        }
        self.stack.push((writer, reader));
        let result = self.check_parts(writer, reader, path);
        self.stack.pop();
        result
    }

    fn check_parts(&mut self, writer: Subschema<'a>, reader: Subschema<'a>, path: &str) -> Compared {
        let conjuncts = writer.conjuncts().unwrap_or_default();
        if let Some(all) = reader.conjuncts() {
            return all.into_iter().try_for_each(|it| self.check(writer, it, path));
        }
        if let Some(all) = writer.alternatives().or((conjuncts.len() == 1).then(|| conjuncts.clone())) {
            return all.into_iter().try_for_each(|it| self.check(it, reader, path));
        }
        let alternatives = reader.alternatives().into_iter().flatten().map(|it| (writer, it));
        let mut problems = Vec::new();
        for (writer, reader) in conjuncts.into_iter().map(|it| (it, reader)).chain(alternatives) {
            match self.check(writer, reader, path) {
                Ok(()) => return Ok(()),
                Err(why) => problems.push(why),
            }
        }
        // The longest path belongs to the alternative that fits best.
        problems
            .into_iter()
            .max_by_key(|it| it.find(": "))
            .map_or_else(|| self.check_plain(writer, reader, path), Err)
    }

    fn check_plain(&mut self, writer: Subschema<'a>, reader: Subschema<'a>, path: &str) -> Compared {
        if reader.value == false {
            return Err(format!("{path}: the data may have it, but the reader forbids it"));
        }
        let written = writer.type_name();
        if let Some(read) = reader.type_name()
            && written != Some(read)
            && (written, read) != (Some("integer"), "number")
        {
            return Err(format!("{path}: {} cannot be read as {read}", written.unwrap_or("any value")));
        }
        let may_be = |name: &str| written.is_none_or(|it| it == name || (it, name) == ("integer", "number"));
        if let Some(key) = stricter_keyword(writer, reader, may_be) {
            return Err(format!("{path}: the data may violate the reader's `{key}`"));
        }
        if reader.has("not")
            && (!writer.has("not") || self.check(reader.child("not"), writer.child("not"), path).is_err())
        {
            return Err(format!("{path}: the data may violate the reader's `not`"));
        }
        let changed = NOT_COMPARED.split(' ').filter(|key| writer.value[key] != reader.value[key]);
        self.unchecked.extend(changed.map(|key| format!("`{key}`")));
        if may_be("array") {
            // Confluent's registry compares this also where it has no effect.
            self.check(
                writer.child("additionalItems"),
                reader.child("additionalItems"),
                &format!("{path}[*]"),
            )?;
            let ((from, other_from), (to, other_to)) = (writer.items(), reader.items());
            for index in 0..=from.len().max(to.len()) {
                let from = from.get(index).map_or(other_from, |it| writer.at(it));
                self.check(
                    from,
                    to.get(index).map_or(other_to, |it| reader.at(it)),
                    &format!("{path}[{index}]"),
                )?;
            }
        }
        if may_be("object") { self.check_object(writer, reader, path) } else { Ok(()) }
    }

    fn check_object(&mut self, writer: Subschema<'a>, reader: Subschema<'a>, path: &str) -> Compared {
        let required =
            list(&reader.value["required"]).iter().filter(|it| !list(&writer.value["required"]).contains(it));
        let mut declared = required.filter_map(Value::as_str).filter(|it| reader.child("properties").has(it));
        if let Some(name) = declared.find(|it| !reader.property(it).has("default")) {
            return Err(format!(
                "{path}.{name}: the data may lack it, but it is required and has no default"
            ));
        }
        let names = [writer, reader].into_iter().flat_map(|it| members(&it.value["properties"]));
        for name in names.map(|it| it.0).collect::<BTreeSet<_>>() {
            let is_new = writer.value["properties"].get(name).is_none();
            let hint = if is_new { " (the writer allows additional properties)" } else { "" };
            self.check(writer.property(name), reader.property(name), &format!("{path}.{name}"))
                .map_err(|why| why + hint)?;
        }
        for key in ["dependencies", "dependentRequired", "dependentSchemas"] {
            for (name, to) in members(&reader.value[key]) {
                let from = &writer.value[key][name];
                if list(to).iter().any(|it| !list(from).contains(it)) {
                    return Err(format!("{path}.{name}: the data may violate the reader's `{key}`"));
                }
                self.check(writer.at(from), reader.at(to), path)?;
            }
        }
        self.check(writer.other_properties(), reader.other_properties(), &format!("{path}.*"))
    }
}

/// A keyword without subschemas that rejects values of the writer.
fn stricter_keyword(
    writer: Subschema,
    reader: Subschema,
    may_be: impl Fn(&str) -> bool,
) -> Option<&'static str> {
    let is_changed =
        |key: &str| reader.has(key) && reader.value[key] != false && reader.value[key] != writer.value[key];
    let violates = |key, fits: fn(f64, f64) -> bool| {
        let numbers = writer.value[key].as_f64().zip(reader.value[key].as_f64());
        (is_changed(key) && !numbers.is_some_and(|(from, to)| fits(from, to))).then_some(key)
    };
    if reader
        .constants()
        .is_some_and(|to| writer.constants().is_none_or(|from| from.iter().any(|it| !to.contains(it))))
    {
        return Some(if reader.has("const") { "const" } else { "enum" });
    }
    let mut limits = LIMITS.into_iter().filter(|it| may_be(it.2));
    let limit = limits.find_map(|(max, min, _)| {
        violates(max, |from, to| from <= to).or(violates(min, |from, to| from >= to))
    });
    let multiple = violates("multipleOf", |from, to| ((from / to).round() * to / from - 1.0).abs() < 1e-12);
    let other = [("pattern", "string"), ("uniqueItems", "array")]
        .into_iter()
        .find(|it| may_be(it.1) && is_changed(it.0));
    limit.or(multiple.filter(|_| may_be("number"))).or(other.map(|it| it.0))
}

fn is_limit(key: &str) -> bool {
    LIMITS.iter().any(|it| key == it.0 || key == it.1)
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flat_map(Map::iter)
}
