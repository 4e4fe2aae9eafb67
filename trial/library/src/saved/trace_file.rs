//! Writes the trace of a run to a compressed file, with a hash that shows later damage.

use std::{
    fs::File,
    io::{self, Write},
    path::Path,
    sync::{Arc, Mutex, PoisonError},
};

use crate::report::summary::TraceFile;

/// A Zstandard encoder. Each program brings its own, because the fastest one takes long to compile.
pub trait Encoder: Write + Send + Sized + 'static {
    /// Starts a stream.
    fn start(file: HashingFile) -> io::Result<Self>;
    /// Writes the rest of the stream.
    fn finish(self) -> io::Result<HashingFile>;
}

/// Writes a trace to its file. Write errors are not returned but stored in the [`TraceOutcome`]. The file is
/// complete once the writer is dropped.
pub struct TraceWriter<E: Encoder> {
    /// `None` after a write error.
    encoder: Option<E>,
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

impl<E: Encoder> TraceWriter<E> {
    /// Creates the file, replacing an existing one.
    pub fn create(path: &Path) -> io::Result<(Self, TraceOutcome)> {
        let file = HashingFile { file: File::create(path)?, hasher: blake3::Hasher::new(), bytes: 0 };
        let encoder = E::start(file)?;
        let outcome = TraceOutcome::default();
        Ok((TraceWriter { encoder: Some(encoder), outcome: outcome.clone() }, outcome))
    }
}

/// `write` always succeeds. After an error the rest of the trace is dropped.
impl<E: Encoder> Write for TraceWriter<E> {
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
        self.encoder.as_mut().map_or(Ok(()), E::flush)
    }
}

impl<E: Encoder> Drop for TraceWriter<E> {
    fn drop(&mut self) {
        if let Some(encoder) = self.encoder.take() {
            self.outcome.set(encoder.finish().map(HashingFile::outcome));
        }
    }
}

/// A file that hashes and counts the bytes written to it.
pub struct HashingFile {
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
