//! Compresses and opens trace files with the C library of Zstandard.

use std::{
    fs::File,
    io::{self, BufRead, BufReader, Write},
    path::Path,
};

pub use trial_library::saved::trace_file::TraceOutcome;
use trial_library::saved::trace_file::{Encoder, HashingFile};
use zstd::zstd_safe::CParameter;

/// The fastest level of zstd. Higher levels take longer than the run itself.
const LEVEL: i32 = 1;
/// A window of 64 KiB and a small table stay in the processor's cache. They save a third of the time, for a file that is
/// 7 % larger.
const SMALL: [CParameter; 2] = [CParameter::WindowLog(16), CParameter::HashLog(11)];

/// The encoder of the C library.
pub struct Zstd(zstd::Encoder<'static, HashingFile>);

impl Encoder for Zstd {
    fn start(file: HashingFile) -> io::Result<Zstd> {
        let mut encoder = zstd::Encoder::new(file, LEVEL)?;
        SMALL.into_iter().try_for_each(|it| encoder.set_parameter(it))?;
        Ok(Zstd(encoder))
    }

    fn finish(self) -> io::Result<HashingFile> {
        self.0.finish()
    }
}

impl Write for Zstd {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// The lines of a recorded trace.
pub type TraceLines = BufReader<zstd::Decoder<'static, BufReader<File>>>;

/// Opens a trace. Returns its header and the lines after that. Refuses a file that does not begin with a header.
pub fn open(path: &Path) -> io::Result<(serde_json::Value, TraceLines)> {
    let mut lines = BufReader::new(zstd::Decoder::new(File::open(path)?)?);
    let mut header = String::new();
    lines.read_line(&mut header)?;
    let header: serde_json::Value = serde_json::from_str(&header).map_err(io::Error::other)?;
    match header.get("trial_trace") {
        Some(_) => Ok((header, lines)),
        None => Err(io::Error::other("it does not begin with a trace header")),
    }
}

/// The header of a trace.
pub fn header(path: &Path) -> io::Result<serde_json::Value> {
    open(path).map(|(header, _)| header)
}

#[cfg(test)]
mod tests {
    use trial_library::saved::trace_file::TraceWriter;

    use super::*;
    use crate::report::summary::TraceFile;

    #[test]
    fn a_trace_file_has_the_recorded_size_and_hash() {
        let path = std::env::temp_dir().join(format!("trial-trace-file-{}", std::process::id()));
        let (mut writer, outcome) =
            TraceWriter::<Zstd>::create(&path).expect("the trace file can be created");
        let text: Vec<u8> = (0..100_000).flat_map(|nth| format!("{nth}\n").into_bytes()).collect();
        text.chunks(777).for_each(|piece| writer.write_all(piece).expect("errors come with the outcome"));
        assert!(outcome.take().is_err(), "there is no result before the writer is closed");
        drop(writer);
        let bytes = std::fs::read(&path).expect("the trace file can be read");
        let expected =
            TraceFile { bytes: bytes.len() as u64, hash: blake3::hash(&bytes).to_hex().to_string() };
        assert_eq!(outcome.take().expect("the trace was written without an error"), expected);
        assert_eq!(zstd::decode_all(&bytes[..]).expect("the trace file is a complete zstd stream"), text);
        std::fs::remove_file(&path).expect("the file can be removed");
    }

    /// Writes to `/dev/full` fail as on a full disk.
    #[test]
    #[cfg(target_os = "linux")]
    fn a_full_disk_is_reported() {
        let (mut writer, outcome) =
            TraceWriter::<Zstd>::create(Path::new("/dev/full")).expect("/dev/full can be opened");
        writer.write_all(b"a line\n").expect("errors come with the outcome");
        drop(writer);
        assert_eq!(
            outcome.take().expect_err("writing to a full disk fails").kind(),
            io::ErrorKind::StorageFull
        );
    }
}
