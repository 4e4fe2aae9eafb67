//! Whether an Avro schema can read the data of another: the specification's schema resolution.

use std::collections::BTreeMap;

use super::{AvroField, AvroSchema, AvroType, MAX_DEPTH, Shape, split_name};
use crate::registry::compatibility::Differences;

impl AvroSchema {
    pub fn differences_from(&self, writer: &AvroSchema) -> Differences {
        let mut resolution = Resolution { writer, reader: self, known: BTreeMap::new(), depth: 0 };
        resolution.compare(&writer.root, &self.root, "top level")
    }
}

struct Resolution<'a> {
    writer: &'a AvroSchema,
    reader: &'a AvroSchema,
    /// By the names of the writer's and the reader's type. A pair that is being compared has no differences yet.
    known: BTreeMap<(&'a str, &'a str), Differences>,
    depth: usize,
}

impl<'a> Resolution<'a> {
    fn compare(&mut self, from: &'a AvroType, to: &'a AvroType, path: &str) -> Differences {
        if self.depth > MAX_DEPTH {
            return Differences::unchecked("a part of a very deep Avro schema");
        }
        self.depth += 1;
        let mut found = Differences::default();
        let mismatch = || format!("{path}: {} cannot be read as {}", from.name(), to.name());
        match (from, to) {
            (AvroType::Union(branches), _) => {
                branches.iter().for_each(|it| found.extend(self.compare(it, to, path)));
            }
            (_, AvroType::Union(branches)) => {
                match branches.iter().map(|it| self.compare(from, it, path)).find(Differences::is_compatible)
                {
                    Some(fitting) => found = fitting,
                    None => {
                        let why = format!("{path}: no branch of the reader's union can read {}", from.name());
                        found.add("MISSING_UNION_BRANCH", why);
                    }
                }
            }
            (AvroType::Array(from, _), AvroType::Array(to, _))
            | (AvroType::Map(from, _), AvroType::Map(to, _)) => {
                found = self.compare(from, to, path);
            }
            (AvroType::Primitive(from, _), AvroType::Primitive(to, _))
                if from == to || is_promotion(from, to) => {}
            (AvroType::Named(written), AvroType::Named(read)) => {
                let pair = (written.as_str(), read.as_str());
                if !self.known.contains_key(&pair) {
                    self.known.insert(pair, Differences::default());
                    let differences = self.compare_definitions(written, read, path);
                    self.known.insert(pair, differences);
                }
                found = self.known[&pair].clone();
            }
            _ => found.add("TYPE_MISMATCH", mismatch()),
        }
        self.depth -= 1;
        found
    }

    fn compare_definitions(&mut self, written: &str, read: &str, path: &str) -> Differences {
        let (from, to) = (&self.writer.definitions[written], &self.reader.definitions[read]);
        let (mut found, mismatch) =
            (Differences::default(), format!("{path}: {written} cannot be read as {read}"));
        match (&from.shape, &to.shape) {
            (Shape::Fixed { size: from }, Shape::Fixed { size: to }) => {
                if from != to {
                    found.add("FIXED_SIZE_MISMATCH", format!("{path}: {from} bytes cannot be read as {to}"));
                }
            }
            (Shape::Enum { symbols: from, .. }, Shape::Enum { symbols: to, default }) => {
                if let Some(symbol) = from.iter().find(|it| default.is_none() && !to.contains(it)) {
                    let why = format!("{path}: the reader has neither the symbol {symbol} nor a default");
                    found.add("MISSING_ENUM_SYMBOLS", why);
                }
            }
            (Shape::Record { fields: from, .. }, Shape::Record { fields: to, .. }) => {
                to.iter().for_each(|it| found.extend(self.compare_field(from, it, read)));
            }
            _ => {
                found.add("TYPE_MISMATCH", mismatch);
                return found;
            }
        }
        if split_name(written).1 != split_name(read).1 && !to.aliases.iter().any(|it| it == written) {
            found.add("NAME_MISMATCH", mismatch);
        }
        found
    }

    fn compare_field(&mut self, written: &'a [AvroField], field: &'a AvroField, record: &str) -> Differences {
        let (mut found, path) = (Differences::default(), format!("{record}.{}", field.name));
        let mut sources =
            written.iter().filter(|it| it.name == field.name || field.aliases.contains(&it.name));
        match (sources.next(), sources.next()) {
            (Some(source), None) => return self.compare(&source.kind, &field.kind, &path),
            (Some(_), Some(_)) => {
                found.add("UNEXPECTED_ERROR", format!("{path}: its aliases name several fields"))
            }
            (None, _) if field.default.is_some() => {}
            (None, _) => {
                // The default of an enum does not stand in for the field. Avro's library has another name for this case.
                let kind = match self.reader.shape(&field.kind) {
                    Some(Shape::Enum { default: Some(_), .. }) => "TYPE_MISMATCH",
                    _ => "READER_FIELD_MISSING_DEFAULT_VALUE",
                };
                found.add(kind, format!("{path} is missing in the data, and has no default"));
            }
        }
        found
    }
}

fn is_promotion(from: &str, to: &str) -> bool {
    matches!(
        (from, to),
        ("int", "long")
            | ("int" | "long", "float")
            | ("int" | "long" | "float", "double")
            | ("string", "bytes")
            | ("bytes", "string")
    )
}
