//! Reads and writes frames on a connection.
//!
//! Logs and groups keep parts of frames for a long time, and each part keeps its whole buffer in memory. So every frame
//! gets a buffer of its own. A batch that is much smaller than its frame is copied into a buffer of its own, too.

use std::{fmt, io};

use bytes::{BufMut, Bytes};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use trial_model::{
    protocol::{Request, Response},
    record::batch::Batch,
};
use trial_wire::SIZE_BYTES;

/// The size of a connection's read buffer. Frames that fit are copied out of it; longer ones are read directly into
/// their own buffer.
const BUFFER_SIZE: usize = 8 << 10;
/// How much memory a long frame gets at first. A client that announces 100 MiB takes up that much only after it has
/// sent the bytes.
const FIRST_ALLOCATION: usize = 64 << 10;

/// Why no more frames can be read from a stream.
#[derive(Debug)]
pub(crate) enum StreamError {
    /// The other side closed the connection between two frames.
    Closed,
    /// Reading failed, or the stream ended within a frame.
    Io(io::Error),
    /// The size of a frame is negative or too large.
    InvalidSize(i32),
}

impl fmt::Display for StreamError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StreamError::Closed => f.write_str("the other side closed the connection"),
            StreamError::Io(error) => write!(f, "{error}"),
            StreamError::InvalidSize(size) => write!(f, "a frame has the invalid size {size}"),
        }
    }
}

/// Splits a stream into frames.
pub(crate) struct FrameReader {
    /// Received bytes, at most [`BUFFER_SIZE`].
    buffer: Vec<u8>,
    /// The bytes before this position were already returned.
    taken: usize,
    /// The beginning of a frame that does not fit into `buffer`. Until the frame is complete, `buffer` is empty.
    long: Option<PartialFrame>,
    largest: usize,
}

/// A long frame that has not arrived completely.
struct PartialFrame {
    bytes: Vec<u8>,
    size: usize,
}

impl PartialFrame {
    /// How many bytes have not arrived yet.
    fn missing(&self) -> usize {
        self.size - self.bytes.len()
    }

    /// Reserves memory for more bytes: doubles it, but never beyond the size of the frame.
    fn reserve(&mut self) {
        if self.bytes.len() == self.bytes.capacity() {
            self.bytes.reserve_exact(self.missing().min(self.bytes.len().max(FIRST_ALLOCATION)));
        }
    }
}

impl FrameReader {
    pub(crate) fn new(largest: usize) -> FrameReader {
        FrameReader { buffer: Vec::new(), taken: 0, long: None, largest }
    }

    /// From now on no frame may be larger than this.
    pub(crate) fn limit_to(&mut self, largest: usize) {
        self.largest = largest;
    }

    /// The next frame without its size, in a buffer of its own.
    ///
    /// Cancel safe: if the future is dropped, no byte is lost, and `next` can be called again.
    pub(crate) async fn next(&mut self, stream: &mut (impl AsyncRead + Unpin)) -> Result<Bytes, StreamError> {
        loop {
            if let Some(frame) = self.take_frame()? {
                return Ok(frame);
            }
            let read = match &mut self.long {
                Some(long) => {
                    long.reserve();
                    let missing = long.missing();
                    stream.read_buf(&mut (&mut long.bytes).limit(missing)).await
                }
                None => {
                    self.buffer.drain(..self.taken);
                    self.taken = 0;
                    let room = BUFFER_SIZE - self.buffer.len();
                    self.buffer.reserve_exact(room);
                    stream.read_buf(&mut (&mut self.buffer).limit(room)).await
                }
            };
            if read.map_err(StreamError::Io)? == 0 {
                return Err(match self.long.is_none() && self.buffer.is_empty() {
                    true => StreamError::Closed,
                    false => StreamError::Io(io::ErrorKind::UnexpectedEof.into()),
                });
            }
        }
    }

    /// The next frame, if it has arrived completely.
    fn take_frame(&mut self) -> Result<Option<Bytes>, StreamError> {
        if let Some(long) = self.long.take_if(|long| long.missing() == 0) {
            return Ok(Some(long.bytes.into()));
        }
        let received = &self.buffer[self.taken..];
        let Some((size, received)) = received.split_first_chunk::<SIZE_BYTES>() else { return Ok(None) };
        let announced = i32::from_be_bytes(*size);
        let size = usize::try_from(announced)
            .ok()
            .filter(|size| *size <= self.largest)
            .ok_or(StreamError::InvalidSize(announced))?;
        if let Some(frame) = received.get(..size) {
            let frame = Bytes::copy_from_slice(frame);
            self.taken += SIZE_BYTES + size;
            return Ok(Some(frame));
        }
        if SIZE_BYTES + size > BUFFER_SIZE {
            let mut bytes = Vec::with_capacity(size.min(FIRST_ALLOCATION));
            bytes.extend_from_slice(received);
            self.long = Some(PartialFrame { bytes, size });
            self.buffer.clear();
            self.taken = 0;
        }
        Ok(None)
    }
}

/// Copies those batches of a Produce request out of their frame that are much smaller than the frame. `frame` is the
/// size of the frame in bytes.
pub(crate) fn detach_batches_of_request(request: &mut Request, frame: usize) {
    if let Request::Produce(produce) = request {
        produce
            .partitions
            .iter_mut()
            .for_each(|partition| detach_unless_nearly_whole(&mut partition.batch, frame));
    }
}

/// Copies those batches of a Fetch response out of their frame that are much smaller than the frame. `frame` is the
/// size of the frame in bytes.
pub(crate) fn detach_batches_of_response(response: &mut Response, frame: usize) {
    if let Response::Fetch(fetch) = response {
        let batches = fetch.partitions.iter_mut().flat_map(|partition| &mut partition.batches);
        batches.for_each(|batch| detach_unless_nearly_whole(batch, frame));
    }
}

/// Copies a batch out of its frame if the batch is smaller than seven eighths of the frame. A larger batch stays where
/// it is, because its frame takes up hardly more memory than the batch alone.
fn detach_unless_nearly_whole(batch: &mut Batch, frame: usize) {
    if batch.size() < frame / 8 * 7 {
        batch.detach();
    }
}

/// Sends a frame that includes its size. Not cancel safe: a dropped future may have sent a part of the frame.
pub(crate) async fn send(stream: &mut (impl AsyncWrite + Unpin), frame: &[u8]) -> io::Result<()> {
    stream.write_all(frame).await?;
    // Real sockets need no flush, but madsim's sockets in `tests/tests/adapter.rs` send nothing before it.
    stream.flush().await
}

#[cfg(test)]
mod tests {
    use std::{
        pin::Pin,
        task::{Context, Poll},
    };

    use tokio::io::ReadBuf;
    use trial_model::{record::codec::BatchBuilder, time::Timestamp};

    use super::*;

    #[tokio::test]
    async fn frames_are_split_wherever_reads_end() {
        let mut frames = FrameReader::new(16);
        let mut bytes: &[u8] = &[0, 0, 0, 3, 1, 2, 3, 0, 0, 0, 0, 0, 0, 0, 1, 9];
        assert_eq!(frames.next(&mut bytes).await.ok().as_deref(), Some(&[1, 2, 3][..]));
        assert_eq!(frames.next(&mut bytes).await.ok().as_deref(), Some(&[][..]));
        assert_eq!(frames.next(&mut bytes).await.ok().as_deref(), Some(&[9][..]));
        assert!(matches!(frames.next(&mut bytes).await, Err(StreamError::Closed)));
    }

    /// A stream that returns at most this many bytes for each read.
    struct Slow<'a>(&'a [u8], usize);

    impl AsyncRead for Slow<'_> {
        fn poll_read(
            mut self: Pin<&mut Self>,
            _: &mut Context<'_>,
            buffer: &mut ReadBuf<'_>,
        ) -> Poll<io::Result<()>> {
            let (now, later) = self.0.split_at(self.1.min(buffer.remaining()).min(self.0.len()));
            buffer.put_slice(now);
            self.0 = later;
            Poll::Ready(Ok(()))
        }
    }

    #[tokio::test]
    async fn every_frame_has_a_buffer_of_its_own_size() {
        let sizes = [
            130,
            BUFFER_SIZE - SIZE_BYTES,
            BUFFER_SIZE - SIZE_BYTES + 1,
            7,
            FIRST_ALLOCATION,
            3 * FIRST_ALLOCATION + 1,
            130,
            130,
        ];
        let mut bytes = Vec::new();
        for (size, nth) in sizes.into_iter().zip(0u8..) {
            bytes.extend((size as u32).to_be_bytes());
            bytes.resize(bytes.len() + size, nth);
        }
        for at_once in [1, 1_000, usize::MAX] {
            let (mut frames, mut stream) = (FrameReader::new(1 << 20), Slow(&bytes, at_once));
            for (size, nth) in sizes.into_iter().zip(0u8..) {
                let frame = frames.next(&mut stream).await.ok();
                assert!(frame.as_deref() == Some(&vec![nth; size]), "frame {nth}, {at_once} bytes at once");
                let own = frame.and_then(|frame| frame.try_into_mut().ok());
                assert_eq!(own.map(|own| own.capacity()), Some(size), "frame {nth}");
            }
        }
    }

    #[test]
    fn a_batch_is_copied_unless_it_is_nearly_its_whole_frame() {
        let encoded = [100, 10_000].map(|size| {
            let mut builder = BatchBuilder::new();
            builder.push(Timestamp(0), None, Some(&vec![0; size]), &[]);
            builder.build().encode()
        });
        let mut rest = Bytes::from(encoded.concat());
        let frame = rest.len();
        let mut batches =
            [(); 2].map(|()| Batch::decode(&mut rest).expect("the frame contains two complete batches"));
        drop(rest);
        let places = batches.each_ref().map(|batch| batch.records().as_ptr());
        batches.iter_mut().for_each(|batch| detach_unless_nearly_whole(batch, frame));
        let stay = [0, 1].map(|nth| batches[nth].records().as_ptr() == places[nth]);
        assert_eq!(stay, [false, true]);
        assert!(batches.iter().all(|batch| batch.records().is_unique()));
    }

    #[tokio::test]
    async fn an_invalid_size_is_an_error() {
        for size in [17_i32, i32::MAX, -1, i32::MIN] {
            let bytes = size.to_be_bytes();
            let broken = FrameReader::new(16).next(&mut &bytes[..]).await;
            assert!(matches!(broken, Err(StreamError::InvalidSize(invalid)) if invalid == size));
        }
        let mut cut: &[u8] = &[0, 0, 0, 3, 1];
        assert!(matches!(FrameReader::new(16).next(&mut cut).await, Err(StreamError::Io(_))));
    }
}
