//! Finds ids in a record or a body, whatever its encoding.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use apache_avro::reader::datum::GenericDatumReader;
use base64::{Engine, engine::general_purpose::STANDARD_NO_PAD};
use prost_reflect::{DynamicMessage, SerializeOptions, prost::encoding::decode_varint};
use serde_json::Value;

use super::{avro::read_count, protobuf::read_indexes};
use crate::{
    coding, ids,
    registry::{Registry, SchemaId, ValueSchema, Version},
};

/// The ids in one value.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Found {
    /// Each id once.
    pub ids: Vec<u64>,
    /// Whether the value is binary and has no known schema. Other bytes may then look like an id that was never sent.
    pub guessed: bool,
}

/// A key, a value or a body, with what tells its schema.
#[derive(Clone, Copy, Default)]
pub struct Payload<'a> {
    /// Its content.
    pub bytes: &'a [u8],
    /// The record's header that names its schema. Without one, its first bytes may do so.
    pub schema_header: Option<&'a [u8]>,
    /// The subject that is named after the record's topic.
    pub subject: Option<&'a str>,
}

impl<'a> From<&'a [u8]> for Payload<'a> {
    fn from(bytes: &'a [u8]) -> Payload<'a> {
        Payload { bytes, ..Payload::default() }
    }
}

/// By subject and version.
type ValueSchemas = BTreeMap<(String, i32), Option<Rc<ValueSchema>>>;

thread_local! {
    /// The last registry, and its schemas. Parsing a schema costs far more than decoding a value.
    static PARSED: RefCell<(Registry, ValueSchemas)> = RefCell::default();
}

fn value_schema(registry: &Registry, version: &Version) -> Option<Rc<ValueSchema>> {
    PARSED.with_borrow_mut(|parsed| {
        if parsed.0 != *registry {
            *parsed = (registry.clone(), BTreeMap::new());
        }
        let entry = parsed.1.entry((version.subject.clone(), version.number));
        entry.or_insert_with(|| registry.value_schema(version).map(Rc::new)).clone()
    })
}

/// Reads JSON, or Confluent's wire format with a schema of the registry. Protobuf fields have the names of their schema.
///
/// An id may stand for another schema in each context. A value that two of them read differently stays unread.
pub fn decode(payload: Payload<'_>, registry: &Registry) -> Option<Value> {
    let Some((id, rest)) = SchemaId::read(payload.schema_header.unwrap_or(payload.bytes)) else {
        return serde_json::from_slice(payload.bytes).ok();
    };
    let (indexes, body) =
        if payload.schema_header.is_some() { (Some(rest), payload.bytes) } else { (None, rest) };
    let writers = registry.writers(id, payload.subject);
    if writers.is_empty() {
        return serde_json::from_slice(body).ok();
    }
    let schemas = writers.into_iter().map(|it| value_schema(registry, it)).collect::<Option<Vec<_>>>()?;
    let mut values = schemas.iter().filter_map(|it| read_value(it, indexes, body));
    values.next().filter(|first| values.all(|it| it == *first))
}

/// Without `indexes`, those of a Protobuf message stand before it.
fn read_value(schema: &ValueSchema, indexes: Option<&[u8]>, mut body: &[u8]) -> Option<Value> {
    match schema {
        ValueSchema::Avro(schema) => {
            let value = GenericDatumReader::builder(schema).build().ok()?.read_value(&mut body).ok()?;
            Value::try_from(value).ok().filter(|_| body.is_empty())
        }
        ValueSchema::Protobuf(file) => {
            let message = match indexes {
                Some(mut indexes) => read_indexes(file, &mut indexes)?,
                None => read_indexes(file, &mut body)?,
            };
            let options = SerializeOptions::new().use_proto_field_name(true).stringify_64_bit_integers(false);
            let message = DynamicMessage::decode(message, body).ok()?;
            message.serialize_with_options(serde_json::value::Serializer, &options).ok()
        }
        ValueSchema::Json => serde_json::from_slice(body).ok(),
    }
}

/// Whether bytes are no text.
pub(crate) fn is_binary(bytes: &[u8]) -> bool {
    let is_control = |it: char| it.is_control() && !matches!(it, '\t' | '\n' | '\r' | '\x1b');
    !str::from_utf8(bytes).is_ok_and(|it| !it.contains(is_control))
}

/// The ids of all senders in one record or body.
pub fn find_ids(payload: Payload<'_>, registry: &Registry) -> Found {
    let value = payload.bytes;
    let (mut ids, decoded) = (ids::in_text(value), decode(payload, registry));
    ids.extend(decoded.iter().flat_map(|it| ids::in_text(it.to_string().as_bytes())));
    let guessed = decoded.is_none() && is_binary(value);
    if guessed {
        ids.extend(ids_in_binary(value));
    }
    // Kafka's IntegerSerializer. Within a longer value, four bytes would match by chance.
    let integer = <[u8; 4]>::try_from(value)
        .ok()
        .filter(|_| payload.schema_header.is_none())
        .map(|it| u64::from(u32::from_be_bytes(it)));
    ids.extend(integer);
    let mut seen = BTreeSet::new();
    ids.retain(|it| ids::split(*it).is_some() && seen.insert(*it));
    Found { ids, guessed: guessed || integer.is_some() }
}

/// Each place in binary data that may be an id, in order.
pub(crate) fn ids_in_binary(value: &[u8]) -> Vec<u64> {
    let numbers = (0..value.len()).flat_map(|at| numbers_at(&value[at..])).flatten();
    numbers.filter(|it| ids::split(*it).is_some()).collect()
}

/// Each id in the parts of a text that are base64, as the payload of an envelope often is.
pub(crate) fn ids_in_base64(text: &str) -> Vec<u64> {
    let payloads = base64_words(text).filter(|it| it.len() >= 12).filter_map(payload);
    payloads.flat_map(|it| ids::in_text(&it)).collect()
}

/// Whether a text has binary data in base64. Names, paths, UUIDs and hashes have no such mix of capital and small letters.
pub(crate) fn has_binary_base64(text: &str) -> bool {
    let is_mixed = |word: &&str| {
        let is_common = |kind: fn(&u8) -> bool| word.bytes().filter(kind).count() * 6 >= word.len();
        word.len() >= 32 && is_common(u8::is_ascii_uppercase) && is_common(u8::is_ascii_lowercase)
    };
    base64_words(text).filter(is_mixed).filter_map(payload).any(|it| is_binary(&it))
}

fn base64_words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|it: char| !it.is_ascii_alphanumeric() && !"+/-_".contains(it))
}

fn payload(word: &str) -> Option<Vec<u8>> {
    let bytes = STANDARD_NO_PAD.decode(word.replace('-', "+").replace('_', "/")).ok()?;
    Some(coding::unpacked(&bytes).unwrap_or(bytes))
}

/// The numbers that may begin here: a varint of Protobuf or Avro, eight bytes, four behind their tag in MessagePack or
/// CBOR, or nine digits.
fn numbers_at(bytes: &[u8]) -> [Option<u64>; 6] {
    let tagged = bytes.first_chunk::<5>().filter(|it| matches!(it[0], 0xce | 0xd2 | 0x1a));
    let (mut plain, mut zigzag, long) = (bytes, bytes, bytes.first_chunk::<8>().copied());
    [
        decode_varint(&mut plain).ok(),
        read_count(&mut zigzag),
        long.map(u64::from_be_bytes),
        long.map(u64::from_le_bytes),
        tagged.map(|&[_, number @ ..]| u64::from(u32::from_be_bytes(number))),
        // The next field's tag or length may look like a tenth digit.
        bytes.get(..9).and_then(ids::decimal),
    ]
}
