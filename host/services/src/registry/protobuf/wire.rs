//! A Protobuf message without a schema. The library's descriptor types would drop Confluent's options.

use prost_reflect::prost::encoding::{
    WireType, decode_key, decode_varint, encode_key, encode_varint, skip_field,
};

/// The varints and the length-delimited fields, with their numbers.
#[derive(Clone, Default)]
pub struct WireMessage(Vec<(u32, WireValue)>);

#[derive(Clone)]
enum WireValue {
    Number(i32),
    Bytes(Vec<u8>),
}

impl WireMessage {
    pub fn decode(mut bytes: &[u8]) -> Option<WireMessage> {
        let mut fields = Vec::new();
        while !bytes.is_empty() {
            match decode_key(&mut bytes).ok()? {
                (field, WireType::Varint) => {
                    fields.push((field, WireValue::Number(decode_varint(&mut bytes).ok()? as i32)))
                }
                (field, WireType::LengthDelimited) => {
                    let length = usize::try_from(decode_varint(&mut bytes).ok()?).ok()?;
                    fields.push((field, WireValue::Bytes(bytes.split_off(..length)?.into())));
                }
                (field, other) => skip_field(other, field, &mut bytes, Default::default()).ok()?,
            }
        }
        Some(WireMessage(fields))
    }

    /// In the order of the numbers.
    pub fn encode(mut self) -> Vec<u8> {
        let mut out = Vec::new();
        self.0.sort_by_key(|it| it.0);
        for (field, value) in self.0 {
            let (kind, number, bytes) = match value {
                WireValue::Number(number) => (WireType::Varint, i64::from(number) as u64, Vec::new()),
                WireValue::Bytes(bytes) => (WireType::LengthDelimited, bytes.len() as u64, bytes),
            };
            encode_key(field, kind, &mut out);
            encode_varint(number, &mut out);
            out.extend(bytes);
        }
        out
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn numbers(&self, field: u32) -> impl Iterator<Item = i32> {
        self.0.iter().filter_map(move |it| match it.1 {
            WireValue::Number(number) if it.0 == field => Some(number),
            _ => None,
        })
    }

    pub fn number(&self, field: u32) -> Option<i32> {
        self.numbers(field).last()
    }

    fn bytes(&self, field: u32) -> impl Iterator<Item = &[u8]> {
        self.0.iter().filter_map(move |it| match &it.1 {
            WireValue::Bytes(bytes) if it.0 == field => Some(&bytes[..]),
            _ => None,
        })
    }

    pub fn texts(&self, field: u32) -> impl Iterator<Item = String> {
        self.bytes(field).map(|it| String::from_utf8_lossy(it).into())
    }

    pub fn text(&self, field: u32) -> Option<String> {
        self.texts(field).last()
    }

    /// Reads each message of a field. `None` if one is malformed.
    pub fn each<T>(&self, field: u32, mut read: impl FnMut(WireMessage) -> Option<T>) -> Option<Vec<T>> {
        self.bytes(field).map(|it| read(WireMessage::decode(it)?)).collect()
    }

    pub fn with_numbers(mut self, field: u32, all: impl IntoIterator<Item = i32>) -> WireMessage {
        self.0.extend(all.into_iter().map(|it| (field, WireValue::Number(it))));
        self
    }

    pub fn with_texts(mut self, field: u32, all: impl IntoIterator<Item: AsRef<str>>) -> WireMessage {
        self.0.extend(all.into_iter().map(|it| (field, WireValue::Bytes(it.as_ref().into()))));
        self
    }

    pub fn with_messages(mut self, field: u32, all: impl IntoIterator<Item = WireMessage>) -> WireMessage {
        self.0.extend(all.into_iter().map(|it| (field, WireValue::Bytes(it.encode()))));
        self
    }

    /// Each part of a descriptor has its name as field 1.
    pub fn named(name: &str) -> WireMessage {
        WireMessage::default().with_texts(1, [name])
    }
}
