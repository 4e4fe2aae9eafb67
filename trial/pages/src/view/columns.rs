//! Packs numbers into bytes, and bytes into text that a page can hold.
//!
//! Neighbouring events differ little. So numbers are written as differences, in as few bytes as they need, and the
//! same kind of number stands side by side. That compresses well.

use base64::{Engine, engine::general_purpose::STANDARD};
use miniz_oxide::deflate::core::{
    CompressorOxide, TDEFLFlush, TDEFLStatus, compress_to_output, create_comp_flags_from_zip_params,
};

use super::parallel::both;

/// How hard to compress. Level 6 takes twice as long and saves a few percent.
const LEVEL: u8 = 3;

/// Appends a number: seven bits a byte, the lowest first, the highest bit set on all bytes but the last.
pub fn put(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

/// Appends the difference between two numbers. Small differences of either sign take few bytes.
pub fn put_difference(out: &mut Vec<u8>, before: u64, now: u64) {
    let difference = now.wrapping_sub(before) as i64;
    put(out, ((difference << 1) ^ (difference >> 63)) as u64);
}

/// Named columns, one after the other.
#[derive(Default)]
pub struct Columns {
    bytes: Vec<u8>,
    /// The name and the length of each column, in their order.
    lengths: Vec<(String, usize)>,
}

impl Columns {
    /// Adds a column.
    pub fn add(&mut self, name: &str, column: &[u8]) {
        self.bytes.extend_from_slice(column);
        self.lengths.push((name.into(), column.len()));
    }

    /// Adds the columns of `others`.
    pub fn append(&mut self, others: Columns) {
        self.bytes.extend_from_slice(&others.bytes);
        self.lengths.extend(others.lengths);
    }

    /// Compresses the columns, with a description before them, and writes the result as base64. The first four
    /// bytes are the length of the description, which gets the columns' names and lengths under `columns`.
    pub fn pack(self, mut description: serde_json::Value) -> String {
        description["columns"] = serde_json::json!(self.lengths);
        let description = description.to_string();
        let length = u32::try_from(description.len()).expect("a description is smaller than 4 GiB");
        let mut all = Vec::with_capacity(4 + description.len() + self.bytes.len());
        all.extend_from_slice(&length.to_le_bytes());
        all.extend_from_slice(description.as_bytes());
        all.extend_from_slice(&self.bytes);
        STANDARD.encode(compressed(&all))
    }
}

/// Compresses to the zlib format. Two threads compress a half each: the halves are separate blocks of one stream.
fn compressed(all: &[u8]) -> Vec<u8> {
    let (first, second) = all.split_at(all.len() / 2);
    let (first, second) = both(|| blocks(first, TDEFLFlush::Full), || blocks(second, TDEFLFlush::Finish));
    // The header says: deflate, a window of 32 KiB.
    let mut out = vec![0x78, 0x9c];
    out.extend_from_slice(&first);
    out.extend_from_slice(&second);
    out.extend_from_slice(&adler2::adler32_slice(all).to_be_bytes());
    out
}

/// Compresses to deflate blocks. The last one ends the stream only with `TDEFLFlush::Finish`.
fn blocks(data: &[u8], end: TDEFLFlush) -> Vec<u8> {
    let flags = create_comp_flags_from_zip_params(LEVEL.into(), 0, 0);
    let mut out = Vec::with_capacity(data.len() / 4);
    let (status, read) = compress_to_output(&mut CompressorOxide::new(flags), data, end, |bytes| {
        out.extend_from_slice(bytes);
        true
    });
    assert!(
        matches!(status, TDEFLStatus::Okay | TDEFLStatus::Done) && read == data.len(),
        "it fits into memory"
    );
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_differences_take_one_byte() {
        let mut out = Vec::new();
        put_difference(&mut out, 1_000_000, 999_999);
        put_difference(&mut out, 1_000_000, 1_000_001);
        put_difference(&mut out, 0, 100);
        assert_eq!(out, [1, 2, 0x80 | 72, 1]);
    }

    #[test]
    fn columns_come_back_with_their_description() {
        let mut columns = Columns::default();
        columns.add("second", &[1, 2, 3]);
        columns.add("first", &[4]);
        let packed = STANDARD.decode(columns.pack(serde_json::json!({ "a": 1 }))).expect("it is base64");
        let all = miniz_oxide::inflate::decompress_to_vec_zlib(&packed).expect("it is compressed");
        let length = u32::from_le_bytes(all[..4].try_into().expect("four bytes")) as usize;
        let description: serde_json::Value = serde_json::from_slice(&all[4..4 + length]).expect("it is JSON");
        assert_eq!(description, serde_json::json!({ "a": 1, "columns": [["second", 3], ["first", 1]] }));
        assert_eq!(all[4 + length..], [1, 2, 3, 4]);
    }
}
