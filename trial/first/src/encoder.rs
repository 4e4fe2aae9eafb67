//! Compresses a trace as a series of Zstandard frames, which decoders read as one stream.

use std::io::{self, Write};

use ruzstd::encoding::{CompressionLevel, compress_to_vec};
use trial_library::saved::trace_file::{Encoder, HashingFile};

/// The number of bytes after which a frame ends.
const FRAME: usize = 1 << 18;

pub struct FrameEncoder {
    file: HashingFile,
    pending: Vec<u8>,
}

impl Encoder for FrameEncoder {
    fn start(file: HashingFile) -> io::Result<Self> {
        Ok(FrameEncoder { file, pending: Vec::new() })
    }

    fn finish(mut self) -> io::Result<HashingFile> {
        self.flush()?;
        Ok(self.file)
    }
}

impl Write for FrameEncoder {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.pending.extend_from_slice(bytes);
        if self.pending.len() >= FRAME {
            self.flush()?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        if !self.pending.is_empty() {
            self.file.write_all(&compress_to_vec(&self.pending[..], CompressionLevel::Fastest))?;
            self.pending.clear();
        }
        self.file.flush()
    }
}
