//! Reads the structure of a batch's records without copying keys, values or headers. A leader does this with every
//! batch that a client sends.

use super::varint;

/// One record whose lengths are consistent.
pub(crate) struct ScannedRecord {
    pub(crate) timestamp_delta: i64,
    pub(crate) offset_delta: i64,
    pub(crate) has_key: bool,
}

impl ScannedRecord {
    /// Takes one record off the front of uncompressed records. `None` if it is malformed.
    pub(crate) fn take(records: &mut &[u8]) -> Option<ScannedRecord> {
        let (_attributes, mut body) = nullable_bytes(records)??.split_first()?;
        let (timestamp_delta, offset_delta) = (number(&mut body)?, number(&mut body)?);
        let has_key = nullable_bytes(&mut body)?.is_some();
        let _value = nullable_bytes(&mut body)?;
        for _ in 0..u32::try_from(number(&mut body)?).ok()? {
            let _header = (nullable_bytes(&mut body)??, nullable_bytes(&mut body)?);
        }
        body.is_empty().then_some(ScannedRecord { timestamp_delta, offset_delta, has_key })
    }
}

fn number(bytes: &mut &[u8]) -> Option<i64> {
    let (number, size) = varint::read(bytes)?;
    *bytes = &bytes[size..];
    Some(number)
}

/// Takes a length and that many bytes. The inner `None` is null.
fn nullable_bytes<'a>(bytes: &mut &'a [u8]) -> Option<Option<&'a [u8]>> {
    match number(bytes)? {
        ..0 => Some(None),
        length => bytes.split_off(..usize::try_from(length).ok()?).map(Some),
    }
}
