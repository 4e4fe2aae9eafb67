//! Packs the simulator for the site. `engines.js` of the studio unpacks it.

use std::io::Write;

use base64::{Engine, engine::general_purpose::STANDARD};
use lzma_rust2::{LzmaOptions, LzmaWriter};

const STREAMS: usize = 6;
/// The stream for the addresses of loads and stores. Their instructions have one more byte before the number.
const ADDRESSES: u8 = 1;

/// The stream that takes the number behind an instruction of WebAssembly. Zero if the instruction keeps it.
const fn stream_behind(instruction: u8) -> u8 {
    match instruction {
        0x28..=0x3e => ADDRESSES,
        // `local.get`, `local.set`, `local.tee`.
        0x20..=0x22 => 2,
        // `i32.const`, `i64.const`.
        0x41 | 0x42 => 3,
        // `br`, `br_if`.
        0x0c | 0x0d => 4,
        // `call`.
        0x10 => 5,
        _ => 0,
    }
}

/// Sorts the bytes into streams, in which LZMA finds more repeats: functions often differ only in their numbers. A byte that
/// only looks like an instruction does no harm, because the reader takes it for one, too.
///
/// The result has the stream behind each of the 256 bytes, the lengths of the streams, and the streams.
fn sorted(module: &[u8]) -> Vec<u8> {
    let mut streams: [Vec<u8>; STREAMS] = Default::default();
    let mut bytes = module.iter().copied();
    while let Some(byte) = bytes.next() {
        let stream = stream_behind(byte);
        streams[0].push(byte);
        if stream == ADDRESSES {
            streams[0].extend(bytes.next());
        }
        // The last byte of a number is below 128.
        while let Some(part) = (stream != 0).then(|| bytes.next()).flatten() {
            streams[usize::from(stream)].push(part);
            if part < 128 {
                break;
            }
        }
    }
    let lengths = streams.iter().flat_map(|it| (it.len() as u32).to_le_bytes());
    (0..=u8::MAX).map(stream_behind).chain(lengths).chain(streams.concat()).collect()
}

/// The simulator as a script. A page that was opened from a disk can load scripts, but no other files.
pub fn packed(simulator: &[u8]) -> String {
    let pack = |bytes: &[u8]| {
        let options =
            LzmaOptions { dict_size: 1 << 23, lc: 4, pb: 0, nice_len: 273, ..LzmaOptions::with_preset(9) };
        let mut writer = LzmaWriter::new_use_header(Vec::new(), &options, Some(bytes.len() as u64))?;
        writer.write_all(bytes)?;
        writer.finish()
    };
    let packed = pack(&sorted(simulator)).expect("memory can be written");
    format!("globalThis.trialSimulator = '{}';\n", STANDARD.encode(packed))
}
