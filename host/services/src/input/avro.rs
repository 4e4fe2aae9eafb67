//! Writes JSON as Avro. The library's own writer orders maps at random, which would change a run.

use apache_avro::{
    Schema, Uuid,
    schema::{
        DecimalSchema, InnerDecimalSchema, NamesRef, RecordSchema, ResolvedSchema, SchemaKind, UuidSchema,
    },
};
use prost_reflect::prost::encoding::{decode_varint, encode_varint};
use serde_json::{Map, Value};

use super::template::scaled;

/// A default may contain itself, and nested unions multiply the attempts.
const DEEPEST: usize = 64;
const MOST_STEPS: usize = 1_000_000;

pub(super) fn encode(schema: &Schema, value: &Value) -> Result<Vec<u8>, String> {
    let resolved = ResolvedSchema::new(schema).map_err(|it| it.to_string())?;
    let mut writer = Writer { names: resolved.get_names(), out: Vec::new(), steps: 0 };
    writer.write(schema, value, "")?;
    Ok(writer.out)
}

/// Writes a zigzag varint.
pub(super) fn write_long(number: i64, out: &mut Vec<u8>) {
    encode_varint(((number << 1) ^ (number >> 63)) as u64, out);
}

/// Reads a zigzag varint that is not negative.
pub(super) fn read_count(bytes: &mut &[u8]) -> Option<u64> {
    decode_varint(bytes).ok().filter(|it| it.is_multiple_of(2)).map(|it| it / 2)
}

struct Writer<'a> {
    names: &'a NamesRef<'a>,
    out: Vec<u8>,
    steps: usize,
}

impl Writer<'_> {
    fn write(&mut self, schema: &Schema, value: &Value, path: &str) -> Result<(), String> {
        self.steps += 1;
        if self.steps > MOST_STEPS || path.matches('/').count() > DEEPEST {
            return Err("it is too large, or nested too deeply".into());
        }
        match (schema, value) {
            (Schema::Ref { name }, _) => {
                let named = *self.names.get(name).ok_or_else(|| format!("there is no type {name}"))?;
                self.write(named, value, path)
            }
            (Schema::Union(union), _) => self.union(union.variants(), value, path),
            (Schema::Record(record), Value::Object(fields)) => self.record(record, fields, path),
            (Schema::Array(array), Value::Array(items)) => {
                write_long(items.len() as i64, &mut self.out);
                for (nth, item) in items.iter().enumerate() {
                    self.write(&array.items, item, &format!("{path}/{nth}"))?;
                }
                self.out.extend((!items.is_empty()).then_some(0));
                Ok(())
            }
            (Schema::Map(map), Value::Object(entries)) => {
                write_long(entries.len() as i64, &mut self.out);
                for (key, entry) in entries {
                    self.bytes(key.as_bytes());
                    self.write(&map.types, entry, &format!("{path}/{key}"))?;
                }
                self.out.extend((!entries.is_empty()).then_some(0));
                Ok(())
            }
            _ => self.scalar(schema, value).ok_or_else(|| {
                let place = if path.is_empty() { "it" } else { path };
                format!("{place} is {:.60}, expected {}", value.to_string(), expected(schema))
            }),
        }
    }

    fn record(
        &mut self,
        record: &RecordSchema,
        fields: &Map<String, Value>,
        path: &str,
    ) -> Result<(), String> {
        let known: Vec<&str> = record.fields.iter().map(|it| it.name.as_str()).collect();
        if let Some(name) = fields.keys().find(|it| !known.contains(&it.as_str())) {
            return Err(format!("{path}/{name} is unknown; {} has {}", record.name.name(), known.join(", ")));
        }
        record.fields.iter().try_for_each(|field| {
            let path = format!("{path}/{}", field.name);
            match (fields.get(&field.name), &field.default) {
                (Some(value), _) => self.write(&field.schema, value, &path),
                (_, Some(value)) => self.write(&type_of_default(&field.schema), value, &path),
                _ => Err(format!("{path} is missing, and has no default")),
            }
        })
    }

    /// Takes the branch that Avro's JSON names, as in `{"string": "a"}`, or else the first that fits.
    fn union(&mut self, branches: &[Schema], value: &Value, path: &str) -> Result<(), String> {
        let mut attempts: Vec<_> = branches.iter().zip(0..).map(|(it, nth)| (it, nth, value)).collect();
        // "12" stays a string. The error of `null` says least.
        attempts.sort_by_key(|it| (matches!(it.0, Schema::Null), value.is_string() && is_number(it.0)));
        if let Some((name, inner)) =
            value.as_object().filter(|it| it.len() == 1).and_then(|it| it.iter().next())
        {
            let is_named =
                |it: &Schema| type_name(it) == *name || it.name().is_some_and(|it| it.name() == name);
            if let Some((branch, nth)) = branches.iter().zip(0..).find(|it| is_named(it.0)) {
                attempts.insert(0, (branch, nth, inner));
            }
        }
        let (start, mut first_error) = (self.out.len(), None);
        for (branch, nth, value) in attempts {
            write_long(nth, &mut self.out);
            let Err(why) = self.write(branch, value, path) else { return Ok(()) };
            first_error.get_or_insert(why);
            self.out.truncate(start);
        }
        Err(first_error.unwrap_or_else(|| format!("{path} has an empty union")))
    }

    /// A number may be in quotes, as a placeholder is.
    fn scalar(&mut self, schema: &Schema, value: &Value) -> Option<()> {
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let latin_1 = || value.as_str()?.chars().map(|it| u8::try_from(it).ok()).collect::<Option<Vec<u8>>>();
        match schema {
            Schema::Null => value.as_null()?,
            Schema::Boolean => self.out.push(value.as_bool()?.into()),
            Schema::Float => self.out.extend(text.parse::<f32>().ok()?.to_le_bytes()),
            Schema::Double => self.out.extend(text.parse::<f64>().ok()?.to_le_bytes()),
            Schema::String => self.bytes(value.as_str()?.as_bytes()),
            Schema::BigDecimal => return None,
            Schema::Bytes => self.bytes(&latin_1()?),
            Schema::Fixed(it) | Schema::Duration(it) => {
                self.out.extend(latin_1().filter(|all| all.len() == it.size)?)
            }
            Schema::Enum(it) => {
                write_long(it.symbols.iter().position(|it| value == it)? as i64, &mut self.out)
            }
            Schema::Decimal(it) => self.decimal(it, &text)?,
            Schema::Uuid(it) => match (it, Uuid::parse_str(&text).ok()?) {
                (UuidSchema::String, _) => self.bytes(text.as_bytes()),
                (UuidSchema::Bytes, uuid) => self.bytes(uuid.as_bytes()),
                (UuidSchema::Fixed(_), uuid) => self.out.extend(uuid.as_bytes()),
            },
            _ => match type_name(schema).as_str() {
                "int" => write_long(text.parse::<i32>().ok()?.into(), &mut self.out),
                "long" => write_long(text.parse().ok()?, &mut self.out),
                _ => return None,
            },
        }
        Some(())
    }

    fn decimal(&mut self, schema: &DecimalSchema, text: &str) -> Option<()> {
        let number = scaled(text, schema.scale)
            .filter(|it| it.unsigned_abs().to_string().len() <= schema.precision.get())?;
        let sign_bytes = (number.leading_zeros().max(number.leading_ones()) as usize - 1) / 8;
        let bytes = &number.to_be_bytes()[sign_bytes..];
        match &schema.inner {
            InnerDecimalSchema::Bytes => self.bytes(bytes),
            InnerDecimalSchema::Fixed(it) => {
                let padding = it.size.checked_sub(bytes.len()).filter(|it| *it < 1024)?;
                self.out.extend(std::iter::repeat_n(if number < 0 { 0xff } else { 0 }, padding));
                self.out.extend(bytes);
            }
        }
        Some(())
    }

    fn bytes(&mut self, bytes: &[u8]) {
        write_long(bytes.len() as i64, &mut self.out);
        self.out.extend(bytes);
    }
}

/// A schema gives the default of a decimal as bytes.
fn type_of_default(schema: &Schema) -> Schema {
    match schema {
        Schema::Decimal(DecimalSchema { inner: InnerDecimalSchema::Fixed(it), .. }) => {
            Schema::Fixed(it.clone())
        }
        Schema::Decimal(_) => Schema::Bytes,
        other => other.clone(),
    }
}

fn is_number(schema: &Schema) -> bool {
    matches!(schema, Schema::Decimal(_))
        || matches!(type_name(schema).as_str(), "int" | "long" | "float" | "double")
}

/// The name of a type, or of the type below a logical one.
fn type_name(schema: &Schema) -> String {
    let kind = format!("{:?}", SchemaKind::from(schema)).to_lowercase();
    match (schema.name(), schema) {
        (Some(name), _) => name.fullname(None),
        (_, Schema::Date | Schema::TimeMillis) => "int".into(),
        (_, Schema::Uuid(UuidSchema::String)) => "string".into(),
        (_, Schema::Uuid(_) | Schema::Decimal(_) | Schema::BigDecimal) => "bytes".into(),
        _ if kind.contains("time") => "long".into(),
        _ => kind,
    }
}

fn expected(schema: &Schema) -> String {
    match schema {
        Schema::Enum(it) => format!("one of {}", it.symbols.join(", ")),
        Schema::Fixed(it) | Schema::Duration(it) => format!("a string of {} bytes", it.size),
        Schema::Decimal(it) => format!("a decimal with precision {} and scale {}", it.precision, it.scale),
        Schema::BigDecimal => "a big-decimal, which Trial cannot write".into(),
        Schema::Uuid(_) => "a UUID".into(),
        Schema::TimestampMillis => "long, such as \"{millis}\"".into(),
        Schema::TimestampMicros => "long, such as \"{millis}000\"".into(),
        other => type_name(other),
    }
}
