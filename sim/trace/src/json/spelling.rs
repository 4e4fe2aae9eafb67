//! Writes an event's data as JSON: without its kind, and with the names of this run.

use std::fmt::{self, Display, Write as _};

use serde::{Serialize, Serializer, ser};
use serde_json::Error;
use trial_model::units::{NodeId, TopicId, TopicPartition};

use crate::{names::RunNames, state::Lookup};

/// Names as the model writes them, with the JSON text that replaces them. Most events name one of a few partitions.
pub type Spelled = Lookup<Vec<u8>, Vec<u8>>;

/// Replaces the model's names of partitions and clients by those of a run.
pub struct Called<'a> {
    /// The names of the run.
    pub names: &'a RunNames,
    /// Replacements that were found before.
    pub before: &'a mut Spelled,
}

impl Called<'_> {
    /// Appends the replacement of `text` to `line`, if that is a name of the model and has one.
    fn spell(&mut self, text: &str, line: &mut Vec<u8>) -> bool {
        if !text.starts_with("topic#") && !text.starts_with("client-") {
            return false;
        }
        if let Some(spelled) = self.before.get(text.as_bytes()) {
            line.extend_from_slice(spelled);
            return true;
        }
        // A topic without a name may get one later, so nothing is remembered of it.
        let Some(name) = name_of(text, self.names).filter(|name| name != text) else { return false };
        let start = line.len();
        quote(line, &name);
        self.before.insert(text.into(), line[start..].into());
        true
    }
}

/// The name in this run of the partition or client that the model writes as `text`. `None` for any other text.
fn name_of(text: &str, names: &RunNames) -> Option<String> {
    if let Some((topic, partition)) = text.strip_prefix("topic#").and_then(|rest| rest.rsplit_once('-')) {
        let partition = TopicPartition::new(TopicId(topic.parse().ok()?), partition.parse().ok()?);
        return Some(names.partition_name(partition));
    }
    let client = text.strip_prefix("client-")?.parse().ok()?;
    Some(names.node_name(NodeId::client(client)))
}

/// A serializer that writes JSON as `serde_json` does, with two differences. The outermost enum is written as the value
/// of its variant, without the variant's name. Partitions and clients appear by their names in this run, because the
/// model only knows numbers.
///
/// Runs have millions of events, so this writes straight into the line.
pub struct Spelling<'a> {
    line: &'a mut Vec<u8>,
    /// `None` keeps the names of the model.
    called: Option<Called<'a>>,
    /// Whether nothing has been written yet.
    is_outermost: bool,
}

/// Appends the data of an event to `line`.
pub fn spell(line: &mut Vec<u8>, said: &impl Serialize, called: Option<Called<'_>>) -> Result<(), Error> {
    said.serialize(&mut Spelling { line, called, is_outermost: true })
}

/// Appends a string as JSON to `line`.
pub fn quote(line: &mut Vec<u8>, text: &str) {
    let start = line.len();
    line.push(b'"');
    line.extend_from_slice(text.as_bytes());
    end_quote(line, start);
}

/// Appends what `value` displays, as a JSON string, to `line`.
pub fn quote_display(line: &mut Vec<u8>, value: &(impl Display + ?Sized)) {
    let start = line.len();
    line.push(b'"');
    append(line, value);
    end_quote(line, start);
}

/// Appends a number to `line`.
#[inline]
pub fn number(line: &mut Vec<u8>, number: u64) {
    match number {
        0..10 => line.push(b'0' + number as u8),
        10..100 => line.extend_from_slice(&[b'0' + (number / 10) as u8, b'0' + (number % 10) as u8]),
        _ => line.extend_from_slice(itoa::Buffer::new().format(number).as_bytes()),
    }
}

/// Ends the string whose opening quotation mark is at `start`, and escapes it if needed.
fn end_quote(line: &mut Vec<u8>, start: usize) {
    let text = &line[start + 1..];
    if text.iter().any(|byte| *byte < 0x20 || *byte == b'"' || *byte == b'\\') {
        let text = String::from_utf8_lossy(text).into_owned();
        line.truncate(start);
        serde_json::to_writer(line, &text).expect("writing to memory cannot fail");
    } else {
        line.push(b'"');
    }
}

fn append(line: &mut Vec<u8>, value: &(impl Display + ?Sized)) {
    struct Text<'a>(&'a mut Vec<u8>);
    impl fmt::Write for Text<'_> {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            self.0.extend_from_slice(text.as_bytes());
            Ok(())
        }
    }
    write!(Text(line), "{value}").expect("writing to memory cannot fail");
}

impl Spelling<'_> {
    /// Begins an enum's variant that has a value, and returns the text that ends it. For the outermost enum both are
    /// empty.
    fn begin_variant(&mut self, variant: &str) -> &'static [u8] {
        if std::mem::take(&mut self.is_outermost) {
            return b"";
        }
        self.line.push(b'{');
        quote(self.line, variant);
        self.line.push(b':');
        b"}"
    }
}

/// A list or an object that is being written.
pub struct Parts<'a, 'b> {
    out: &'a mut Spelling<'b>,
    is_first: bool,
    /// The text that ends it, and the text that ends the variant around it.
    ends: [&'static [u8]; 2],
}

impl<'a, 'b> Parts<'a, 'b> {
    #[inline]
    fn begin(
        out: &'a mut Spelling<'b>,
        variant: Option<&str>,
        [begin, end]: [&'static [u8]; 2],
    ) -> Parts<'a, 'b> {
        let after = variant.map_or(&b""[..], |variant| out.begin_variant(variant));
        out.line.extend_from_slice(begin);
        Parts { out, is_first: true, ends: [end, after] }
    }

    #[inline]
    fn next(&mut self) {
        if !std::mem::take(&mut self.is_first) {
            self.out.line.push(b',');
        }
    }

    fn element(&mut self, value: &(impl Serialize + ?Sized)) -> Result<(), Error> {
        self.next();
        value.serialize(&mut *self.out)
    }

    #[inline]
    fn field(&mut self, key: &'static str, value: &(impl Serialize + ?Sized)) -> Result<(), Error> {
        self.next();
        // Names of fields need no escapes.
        self.out.line.push(b'"');
        self.out.line.extend_from_slice(key.as_bytes());
        self.out.line.extend_from_slice(b"\":");
        value.serialize(&mut *self.out)
    }

    #[inline]
    fn close(self) -> Result<(), Error> {
        self.ends.iter().flat_map(|end| *end).for_each(|byte| self.out.line.push(*byte));
        Ok(())
    }
}

const LIST: [&[u8]; 2] = [b"[", b"]"];
const OBJECT: [&[u8]; 2] = [b"{", b"}"];

macro_rules! numbers {
    ($($name:ident: $number:ty as $wide:ident)*) => {
        $(fn $name(self, value: $number) -> Result<(), Error> {
            self.$wide(value.into())
        })*
    };
}

impl<'a, 'b> Serializer for &'a mut Spelling<'b> {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Parts<'a, 'b>;
    type SerializeTuple = Parts<'a, 'b>;
    type SerializeTupleStruct = Parts<'a, 'b>;
    type SerializeTupleVariant = Parts<'a, 'b>;
    type SerializeMap = Parts<'a, 'b>;
    type SerializeStruct = Parts<'a, 'b>;
    type SerializeStructVariant = Parts<'a, 'b>;

    numbers! {
        serialize_i8: i8 as serialize_i64
        serialize_i16: i16 as serialize_i64
        serialize_i32: i32 as serialize_i64
        serialize_u8: u8 as serialize_u64
        serialize_u16: u16 as serialize_u64
        serialize_u32: u32 as serialize_u64
    }

    fn serialize_i64(self, value: i64) -> Result<(), Error> {
        if value < 0 {
            self.line.push(b'-');
        }
        self.serialize_u64(value.unsigned_abs())
    }

    fn serialize_u64(self, value: u64) -> Result<(), Error> {
        number(self.line, value);
        Ok(())
    }

    fn serialize_f32(self, value: f32) -> Result<(), Error> {
        serde_json::to_writer(&mut *self.line, &value)
    }

    fn serialize_f64(self, value: f64) -> Result<(), Error> {
        serde_json::to_writer(&mut *self.line, &value)
    }

    #[inline]
    fn serialize_bool(self, value: bool) -> Result<(), Error> {
        self.line.extend_from_slice(if value { b"true" } else { b"false" });
        Ok(())
    }

    fn serialize_char(self, value: char) -> Result<(), Error> {
        self.collect_str(&value)
    }

    fn serialize_str(self, text: &str) -> Result<(), Error> {
        if !self.called.as_mut().is_some_and(|called| called.spell(text, self.line)) {
            quote(self.line, text);
        }
        Ok(())
    }

    fn collect_str<T: Display + ?Sized>(self, value: &T) -> Result<(), Error> {
        self.serialize_str(&value.to_string())
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Result<(), Error> {
        self.collect_seq(bytes)
    }

    fn serialize_none(self) -> Result<(), Error> {
        self.serialize_unit()
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), Error> {
        value.serialize(self)
    }

    fn serialize_unit(self) -> Result<(), Error> {
        self.line.extend_from_slice(b"null");
        Ok(())
    }

    fn serialize_unit_struct(self, _: &'static str) -> Result<(), Error> {
        self.serialize_unit()
    }

    fn serialize_unit_variant(self, _: &'static str, _: u32, variant: &'static str) -> Result<(), Error> {
        if std::mem::take(&mut self.is_outermost) {
            return self.serialize_unit();
        }
        quote(self.line, variant);
        Ok(())
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        value: &T,
    ) -> Result<(), Error> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> Result<(), Error> {
        let end = self.begin_variant(variant);
        value.serialize(&mut *self)?;
        self.line.extend_from_slice(end);
        Ok(())
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Parts<'a, 'b>, Error> {
        Ok(Parts::begin(self, None, LIST))
    }

    fn serialize_tuple(self, _: usize) -> Result<Parts<'a, 'b>, Error> {
        Ok(Parts::begin(self, None, LIST))
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Parts<'a, 'b>, Error> {
        Ok(Parts::begin(self, None, LIST))
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Parts<'a, 'b>, Error> {
        Ok(Parts::begin(self, Some(variant), LIST))
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Parts<'a, 'b>, Error> {
        Ok(Parts::begin(self, None, OBJECT))
    }

    fn serialize_struct(self, _: &'static str, _: usize) -> Result<Parts<'a, 'b>, Error> {
        Ok(Parts::begin(self, None, OBJECT))
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Parts<'a, 'b>, Error> {
        Ok(Parts::begin(self, Some(variant), OBJECT))
    }
}

macro_rules! parts {
    ($($trait:ident $part:ident)*) => {
        $(impl ser::$trait for Parts<'_, '_> {
            type Ok = ();
            type Error = Error;
            fn $part<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
                self.element(value)
            }
            fn end(self) -> Result<(), Error> {
                self.close()
            }
        })*
    };
}

parts! {
    SerializeSeq serialize_element
    SerializeTuple serialize_element
    SerializeTupleStruct serialize_field
    SerializeTupleVariant serialize_field
}

impl ser::SerializeStruct for Parts<'_, '_> {
    type Ok = ();
    type Error = Error;
    #[inline]
    fn serialize_field<T: Serialize + ?Sized>(&mut self, key: &'static str, value: &T) -> Result<(), Error> {
        self.field(key, value)
    }
    fn end(self) -> Result<(), Error> {
        self.close()
    }
}

impl ser::SerializeStructVariant for Parts<'_, '_> {
    type Ok = ();
    type Error = Error;
    #[inline]
    fn serialize_field<T: Serialize + ?Sized>(&mut self, key: &'static str, value: &T) -> Result<(), Error> {
        self.field(key, value)
    }
    fn end(self) -> Result<(), Error> {
        self.close()
    }
}

impl ser::SerializeMap for Parts<'_, '_> {
    type Ok = ();
    type Error = Error;
    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), Error> {
        self.next();
        // Keys keep the names of the model, and are always written as strings.
        let key = serde_json::to_value(key)?;
        quote(self.out.line, &key.as_str().map_or_else(|| key.to_string(), str::to_owned));
        Ok(())
    }
    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        self.out.line.push(b':');
        value.serialize(&mut *self.out)
    }
    fn end(self) -> Result<(), Error> {
        self.close()
    }
}

#[cfg(test)]
mod tests {
    use serde::Serialize;
    use serde_json::{Value, json};

    use super::*;

    #[derive(Serialize)]
    enum Sample {
        Nothing,
        Value(u8),
        Text(&'static str),
        Pair(i64, bool),
        Numbers([u64; 3]),
        Fields {
            at: &'static str,
            of: Vec<&'static str>,
            more: Option<std::collections::BTreeMap<&'static str, u8>>,
        },
        Nested(Box<Sample>),
    }

    fn written(said: &Sample, names: Option<&RunNames>) -> Value {
        let (mut out, mut before) = (Vec::new(), Spelled::default());
        let called = names.map(|names| Called { names, before: &mut before });
        spell(&mut out, said, called).expect("writing to memory cannot fail");
        serde_json::from_slice(&out).unwrap_or_else(|error| {
            panic!("the event was not written as valid JSON: {error}: {}", String::from_utf8_lossy(&out))
        })
    }

    fn fields(client: &'static str) -> Sample {
        let of = vec!["client-x", "topic#7-1", "a\n\"b\""];
        Sample::Fields { at: client, of, more: Some([("client-2", 3)].into()) }
    }

    #[test]
    fn an_event_is_written_without_its_kind_and_with_names() {
        let mut names = RunNames::default();
        names.call(NodeId::client(2), "the \"second\"");
        let more = json!({ "client-2": 3 });
        let told =
            json!({ "at": "the \"second\"", "of": ["client-x", "topic#7-1", "a\n\"b\""], "more": more });
        assert_eq!(written(&fields("client-2"), Some(&names)), told);
        let told = json!({ "at": "client-2", "of": ["client-x", "topic#7-1", "a\n\"b\""], "more": more });
        assert_eq!(written(&fields("client-2"), None), told);
        for names in [None, Some(&names)] {
            assert_eq!(written(&Sample::Nothing, names), Value::Null);
            assert_eq!(written(&Sample::Value(7), names), json!(7));
        }
        assert_eq!(written(&Sample::Text("client-2"), Some(&names)), json!("the \"second\""));
    }

    #[test]
    fn inner_values_are_written_as_serde_json_does() {
        let all = [
            Sample::Nothing,
            Sample::Value(7),
            Sample::Text("a\\b\u{1}ü"),
            Sample::Pair(i64::MIN, true),
            Sample::Numbers([0, 10, u64::MAX]),
            fields("x"),
        ];
        for said in all {
            let plain = serde_json::to_value(&said).expect("writing to memory cannot fail");
            assert_eq!(written(&Sample::Nested(Box::new(said)), None), plain);
        }
    }
}
