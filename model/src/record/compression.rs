//! Compressed records: gzip, snappy, LZ4 and Zstandard, in the forms that Kafka's clients write and read.
//!
//! Brokers store and serve compressed batches as they are. They decompress them to validate a Produce request, to search
//! by time, and in compacted topics. The simulated clients never compress.
//!
//! The codecs need the standard library, so they are behind the feature `compression`. Without it, compressed records
//! count as unreadable.

use bytes::Bytes;

/// The greatest size of a batch's records after decompression, in bytes. A small batch of equal bytes could fill the
/// memory otherwise.
#[cfg(feature = "compression")]
const MOST: usize = 256 << 20;

/// Decompresses the records of a batch. `codec` has the compression bits of its attributes. `None` if the records are
/// damaged or too large, or if the codec is unknown.
#[cfg(feature = "compression")]
pub fn decompress(codec: u16, records: &Bytes) -> Option<Bytes> {
    use std::io::Read;

    if codec == SNAPPY {
        return snappy::decompress(records);
    }
    let (mut rest, mut all) = (&records[..], std::vec::Vec::new());
    loop {
        let room = (MOST + 1 - all.len()) as u64;
        let read = match codec {
            GZIP => flate2::read::MultiGzDecoder::new(&mut rest).take(room).read_to_end(&mut all),
            LZ4 => lz4_flex::frame::FrameDecoder::new(&mut rest).take(room).read_to_end(&mut all),
            ZSTD => ruzstd::decoding::StreamingDecoder::new(&mut rest).ok()?.take(room).read_to_end(&mut all),
            _ => return None,
        };
        if read.is_err() || all.len() > MOST {
            return None;
        }
        // A Zstandard stream may have several frames, and the decoder reads one.
        if codec != ZSTD || rest.is_empty() {
            return Some(all.into());
        }
    }
}

/// Compresses the records of a batch. `None` if the codec is unknown.
#[cfg(feature = "compression")]
pub fn compress(codec: u16, records: &[u8]) -> Option<Bytes> {
    use std::{io::Write, vec::Vec};

    match codec {
        GZIP => {
            let mut out = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
            out.write_all(records).ok()?;
            out.finish().ok().map(Bytes::from)
        }
        SNAPPY => snappy::compress(records),
        LZ4 => {
            // Kafka's clients read only independent blocks, which are the default here.
            let mut out = lz4_flex::frame::FrameEncoder::new(Vec::new());
            out.write_all(records).ok()?;
            out.finish().ok().map(Bytes::from)
        }
        ZSTD => {
            let level = ruzstd::encoding::CompressionLevel::Fastest;
            Some(ruzstd::encoding::compress_to_vec(records, level).into())
        }
        _ => None,
    }
}

/// Always `None`: this build has no codecs.
#[cfg(not(feature = "compression"))]
pub fn decompress(_codec: u16, _records: &Bytes) -> Option<Bytes> {
    None
}

/// Always `None`: this build has no codecs.
#[cfg(not(feature = "compression"))]
pub fn compress(_codec: u16, _records: &[u8]) -> Option<Bytes> {
    None
}

/// The compression bits of a batch's attributes.
#[cfg(feature = "compression")]
const GZIP: u16 = 1;
#[cfg(feature = "compression")]
const SNAPPY: u16 = 2;
#[cfg(feature = "compression")]
const LZ4: u16 = 3;
#[cfg(feature = "compression")]
const ZSTD: u16 = 4;

/// Snappy has two forms. The Java client writes a header and then blocks, each with its length (snappy-java). Others,
/// such as librdkafka, write a single block and nothing else.
#[cfg(feature = "compression")]
mod snappy {
    use std::vec::Vec;

    use bytes::Bytes;

    use super::MOST;

    /// Magic bytes, version 1, and the oldest version that can read this.
    const HEADER: [u8; 16] = *b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01";
    const MAGIC: usize = 8;
    /// How many bytes one block holds, as in snappy-java.
    const BLOCK: usize = 32 << 10;

    pub fn decompress(records: &Bytes) -> Option<Bytes> {
        let mut all = Vec::new();
        if !records.starts_with(&HEADER[..MAGIC]) {
            block(records, &mut all)?;
            return Some(all.into());
        }
        let mut rest = records.get(HEADER.len()..)?;
        while !rest.is_empty() {
            let (size, blocks) = rest.split_first_chunk::<4>()?;
            let size = u32::from_be_bytes(*size) as usize;
            block(blocks.get(..size)?, &mut all)?;
            rest = &blocks[size..];
        }
        Some(all.into())
    }

    /// Decompresses one block and appends the result to `all`.
    fn block(block: &[u8], all: &mut Vec<u8>) -> Option<()> {
        let size = snap::raw::decompress_len(block).ok()?;
        let before = all.len();
        if before + size > MOST {
            return None;
        }
        all.resize(before + size, 0);
        snap::raw::Decoder::new().decompress(block, &mut all[before..]).ok().map(drop)
    }

    pub fn compress(records: &[u8]) -> Option<Bytes> {
        let mut out = HEADER.to_vec();
        for block in records.chunks(BLOCK) {
            let block = snap::raw::Encoder::new().compress_vec(block).ok()?;
            out.extend_from_slice(&u32::try_from(block.len()).ok()?.to_be_bytes());
            out.extend_from_slice(&block);
        }
        Some(out.into())
    }
}

#[cfg(all(test, feature = "compression"))]
mod tests {
    use std::vec::Vec;

    use super::*;

    #[test]
    fn records_are_the_same_after_compression_and_decompression() {
        let long: Vec<u8> = (0..200_000u32).map(|nth| (nth / 100 % 251) as u8).collect();
        for codec in [GZIP, SNAPPY, LZ4, ZSTD] {
            for records in [&b""[..], b"a", &long] {
                let packed = compress(codec, records).expect("the codec is known");
                assert_eq!(decompress(codec, &packed).as_deref(), Some(records), "codec {codec}");
                assert!(records.len() < 1_000 || packed.len() < records.len() / 4, "codec {codec}");
            }
        }
        assert_eq!((compress(5, b"a"), decompress(5, &Bytes::from_static(b"a"))), (None, None));
    }

    /// Written by `gzip -n`, `lz4` and `zstd`. The snappy block follows the description of that format.
    #[test]
    fn the_output_of_other_programs_can_be_read() {
        let packed: [(u16, &[u8]); 4] = [
            (GZIP, b"\x1f\x8b\x08\0\0\0\0\0\0\x03\x4bLJL\x04\0\x1c[\xde\xaf\x04\0\0\0"),
            (SNAPPY, b"\x04\x0cabaa"),
            (LZ4, b"\x04\x22\x4d\x18\x64\x40\xa7\x04\0\0\x80abaa\0\0\0\0\xa8\x09\xb2\x99"),
            (ZSTD, b"\x28\xb5\x2f\xfd\x04\x58\x21\0\0abaa\xbc\x80\x29\x88"),
        ];
        for (codec, packed) in packed {
            assert_eq!(
                decompress(codec, &Bytes::from_static(packed)).as_deref(),
                Some(&b"abaa"[..]),
                "{codec}"
            );
        }
    }

    #[test]
    fn cut_off_records_are_not_taken_for_complete() {
        let records: Vec<u8> = (0..5_000u32).map(|nth| (nth % 251) as u8).collect();
        for codec in [GZIP, SNAPPY, LZ4, ZSTD] {
            let packed = compress(codec, &records).expect("the codec is known");
            for cut in [0, 1, 3, 9, packed.len() / 2] {
                let read = decompress(codec, &packed.slice(..cut));
                assert_ne!(read.as_deref(), Some(&records[..]), "codec {codec}, {cut} bytes");
            }
        }
    }
}
