//! Bodies with a `Content-Encoding`.

use std::io::{Read, Write};

use flate2::{
    Compression,
    read::{DeflateEncoder, GzEncoder, ZlibEncoder},
};
use ruzstd::encoding::{CompressionLevel, compress_to_vec};
use trial_http::{MAX_BODY, Parser, Request};

const BODY: &[u8] = br#"{"order":710000001}"#;

fn all(mut encoder: impl Read) -> Vec<u8> {
    let mut bytes = Vec::new();
    encoder.read_to_end(&mut bytes).expect("it reads from memory");
    bytes
}

fn gzip(body: &[u8], level: u32) -> Vec<u8> {
    all(GzEncoder::new(body, Compression::new(level)))
}

fn zstd(body: &[u8]) -> Vec<u8> {
    compress_to_vec(body, CompressionLevel::Fastest)
}

fn parsed(coding: &str, body: &[u8]) -> Request {
    let headers = vec![("Content-Encoding".into(), coding.into())];
    let sent = Request { method: "POST".into(), target: "/".into(), headers, body: body.into() };
    let mut parser = Parser::default();
    parser.push(&sent.to_bytes());
    parser.request().expect("it is HTTP").expect("it is complete")
}

#[test]
fn each_known_coding_is_decoded() {
    let mut lz4 = lz4_flex::frame::FrameEncoder::new(Vec::new());
    lz4.write_all(BODY).expect("it writes to memory");
    for (coding, body) in [
        ("identity", BODY.to_vec()),
        ("GZIP", gzip(BODY, 6)),
        ("x-gzip", [gzip(&BODY[..5], 6), gzip(&BODY[5..], 6)].concat()),
        ("deflate", all(ZlibEncoder::new(BODY, Compression::fast()))),
        ("deflate", all(DeflateEncoder::new(BODY, Compression::fast()))),
        ("zstd", [zstd(&BODY[..5]), zstd(&BODY[5..])].concat()),
        ("lz4", lz4.finish().expect("it writes to memory")),
        ("snappy", snap::raw::Encoder::new().compress_vec(BODY).expect("it is short")),
        ("snappy", all(snap::read::FrameEncoder::new(BODY))),
        (
            "aws-chunked",
            [b"13;chunk-signature=ab\r\n", BODY, b"\r\n0\r\nx-amz-checksum-crc32:AA\r\n\r\n"].concat(),
        ),
        ("gzip, zstd", zstd(&gzip(BODY, 6))),
    ] {
        let request = parsed(coding, &body);
        assert_eq!((&request.body[..], request.unreadable_coding()), (BODY, None), "{coding}");
    }
}

#[test]
fn an_unknown_coding_a_damaged_body_and_a_huge_one_stay_as_they_are() {
    let huge = gzip(&vec![0; 1 << 20], 1).repeat((MAX_BODY >> 20) + 1);
    for (coding, body) in [("br", BODY), ("gzip", BODY), ("gzip", &gzip(BODY, 6)[..20]), ("gzip", &huge)] {
        let request = parsed(coding, body);
        assert_eq!((&request.body[..], request.unreadable_coding()), (body, Some(coding)));
    }
}
