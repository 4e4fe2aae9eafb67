//! Decodes the content codings of an HTTP body (RFC 9110, section 8.4).

use std::io::Read;

use flate2::read::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};

use crate::MAX_BODY;

/// The body without its codings, which are listed in the order in which they were applied. `None` if one is unknown, or
/// if the body is damaged or grows beyond [`MAX_BODY`].
pub(crate) fn decode(codings: &[&str], body: &[u8]) -> Option<Vec<u8>> {
    codings.iter().rev().try_fold(body.to_vec(), |body, coding| decode_one(coding, &body))
}

/// The content of data that begins as gzip, zlib, Zstandard, or frames of LZ4 or Snappy do.
pub fn unpacked(bytes: &[u8]) -> Option<Vec<u8>> {
    match bytes {
        [0x1f, 0x8b, ..] => decode_one("gzip", bytes),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => zstd(bytes),
        // A text may begin with `x^`, too.
        [0x78, 0x01 | 0x5e | 0x9c | 0xda, ..] if str::from_utf8(bytes).is_err() => {
            read(ZlibDecoder::new(bytes)).filter(|it| !it.is_empty())
        }
        [0x04, 0x22, 0x4d, 0x18, ..] => decode_one("lz4", bytes),
        [0xff, 0x06, 0, 0, b's', b'N', ..] => snappy(bytes),
        _ => None,
    }
}

fn decode_one(coding: &str, body: &[u8]) -> Option<Vec<u8>> {
    match &*coding.to_ascii_lowercase() {
        _ if body.is_empty() => Some(Vec::new()),
        "" | "identity" => Some(body.to_vec()),
        "gzip" | "x-gzip" => read(MultiGzDecoder::new(body)),
        // Some clients leave out the zlib header.
        "deflate" => read(ZlibDecoder::new(body)).or_else(|| read(DeflateDecoder::new(body))),
        "zstd" => zstd(body),
        "lz4" => read(lz4_flex::frame::FrameDecoder::new(body)),
        "snappy" | "x-snappy-framed" => snappy(body),
        "aws-chunked" => aws_chunks(body),
        _ => None,
    }
}

fn read(decoder: impl Read) -> Option<Vec<u8>> {
    let mut all = Vec::new();
    decoder.take(MAX_BODY as u64 + 1).read_to_end(&mut all).ok()?;
    (all.len() <= MAX_BODY).then_some(all)
}

/// A stream may have several frames, and the decoder reads one.
fn zstd(mut rest: &[u8]) -> Option<Vec<u8>> {
    let mut all = Vec::new();
    while !rest.is_empty() && all.len() <= MAX_BODY {
        all.extend(read(ruzstd::decoding::StreamingDecoder::new(&mut rest).ok()?)?);
    }
    (all.len() <= MAX_BODY).then_some(all)
}

/// Frames, or one block as in Prometheus' remote write.
fn snappy(body: &[u8]) -> Option<Vec<u8>> {
    if body.starts_with(b"\xff\x06\0\0sNaPpY") {
        return read(snap::read::FrameDecoder::new(body));
    }
    snap::raw::decompress_len(body).ok().filter(|size| *size <= MAX_BODY)?;
    snap::raw::Decoder::new().decompress_vec(body).ok()
}

/// The SDKs of S3 send chunks with signatures, and then a checksum.
fn aws_chunks(mut rest: &[u8]) -> Option<Vec<u8>> {
    let mut all = Vec::new();
    loop {
        let httparse::Status::Complete((head, size)) = httparse::parse_chunk_size(rest).ok()? else {
            return None;
        };
        if size == 0 {
            return Some(all);
        }
        let (chunk, after) = rest[head..].split_at_checked(usize::try_from(size).ok()?)?;
        all.extend_from_slice(chunk);
        rest = after.strip_prefix(b"\r\n")?;
    }
}
