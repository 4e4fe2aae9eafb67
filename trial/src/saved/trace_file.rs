//! Writes the trace of a run to a compressed file, with a hash that shows later damage, and opens it again.

use std::{
    fs::File,
    io::{self, BufRead, BufReader, Write},
    path::Path,
    sync::{Arc, Mutex, PoisonError},
};

use zstd::zstd_safe::CParameter;

use crate::report::summary::TraceFile;

/// The fastest level of zstd. Higher levels take longer than the run itself.
const LEVEL: i32 = 1;
/// A window of 64 KiB and a small table stay in the processor's cache. They save a third of the time, for a file that is
/// 7 % larger.
const SMALL: [CParameter; 2] = [CParameter::WindowLog(16), CParameter::HashLog(11)];

/// Writes a trace to its file. Write errors are not returned but stored in the [`TraceOutcome`]. The file is
/// complete once the writer is dropped.
pub struct TraceWriter {
    /// `None` after a write error.
    encoder: Option<zstd::Encoder<'static, HashingFile>>,
    outcome: TraceOutcome,
}

/// The result of writing a trace file: its size and hash, or the first error.
#[derive(Clone, Default)]
pub struct TraceOutcome(Arc<Mutex<Option<io::Result<TraceFile>>>>);

impl TraceOutcome {
    fn set(&self, outcome: io::Result<TraceFile>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(outcome);
    }

    /// Takes the result. Fails while the [`TraceWriter`] still exists.
    pub fn take(&self) -> io::Result<TraceFile> {
        let outcome = self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
        outcome.unwrap_or_else(|| Err(io::Error::other("the trace was not finished")))
    }
}

impl TraceWriter {
    /// Creates the file, replacing an existing one.
    pub fn create(path: &Path) -> io::Result<(TraceWriter, TraceOutcome)> {
        let file = HashingFile { file: File::create(path)?, hasher: blake3::Hasher::new(), bytes: 0 };
        let mut encoder = zstd::Encoder::new(file, LEVEL)?;
        SMALL.into_iter().try_for_each(|it| encoder.set_parameter(it))?;
        let outcome = TraceOutcome::default();
        Ok((TraceWriter { encoder: Some(encoder), outcome: outcome.clone() }, outcome))
    }
}

/// `write` always succeeds. After an error the rest of the trace is dropped.
impl Write for TraceWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if let Some(encoder) = &mut self.encoder
            && let Err(error) = encoder.write_all(bytes)
        {
            self.encoder = None;
            self.outcome.set(Err(error));
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.encoder.as_mut().map_or(Ok(()), zstd::Encoder::flush)
    }
}

impl Drop for TraceWriter {
    fn drop(&mut self) {
        if let Some(encoder) = self.encoder.take() {
            self.outcome.set(encoder.finish().map(HashingFile::outcome));
        }
    }
}

/// A file that hashes and counts the bytes written to it.
struct HashingFile {
    file: File,
    hasher: blake3::Hasher,
    bytes: u64,
}

impl HashingFile {
    fn outcome(self) -> TraceFile {
        TraceFile { bytes: self.bytes, hash: self.hasher.finalize().to_hex().to_string() }
    }
}

impl Write for HashingFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.file.write(bytes)?;
        self.hasher.update(&bytes[..written]);
        self.bytes += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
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
    use super::*;

    #[test]
    fn a_trace_file_has_the_recorded_size_and_hash() {
        let path = std::env::temp_dir().join(format!("trial-trace-file-{}", std::process::id()));
        let (mut writer, outcome) = TraceWriter::create(&path).expect("the trace file can be created");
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
            TraceWriter::create(Path::new("/dev/full")).expect("/dev/full can be opened");
        writer.write_all(b"a line\n").expect("errors come with the outcome");
        drop(writer);
        assert_eq!(
            outcome.take().expect_err("writing to a full disk fails").kind(),
            io::ErrorKind::StorageFull
        );
    }
}
