//! The content of one file, and how much of it is on the platter, where it survives a power loss.

use bytes::Bytes;
use trial_model::{
    disk::{Content, Extent},
    record::batch::Batch,
    rng::Rng,
    time::Instant,
    units::Ratio,
};

/// The content of a file, independent of its name.
///
/// Reads return the content of the page cache. A power loss leaves the flushed beginning of the file, and a random part
/// of the rest.
#[derive(Clone, Debug, Default)]
pub(super) struct Inode {
    now: Pieces,
    /// How many bytes at the beginning of `now` are also on the platter.
    flushed: u64,
    /// The old content on the platter, if flushed bytes were truncated or replaced since the last flush.
    before: Option<Pieces>,
    /// The first write since the last flush or write-back: its time, and the length of the file after it. A truncation
    /// or replacement takes the place of earlier writes.
    written: Option<(Instant, u64)>,
}

/// Content in the pieces in which it was written. A record batch is kept as a value, and encoded only when its bytes
/// are needed.
#[derive(Clone, Debug, Default)]
struct Pieces {
    pieces: Vec<Piece>,
    len: u64,
}

#[derive(Clone, Debug)]
struct Piece {
    start: u64,
    content: Stored,
}

/// [`Content`] in half the space. A long run keeps a piece for each batch on each replica.
#[derive(Clone, Debug)]
enum Stored {
    Bytes(Box<Bytes>),
    Batch(Batch),
}

impl Stored {
    fn of_bytes(bytes: Bytes) -> Stored {
        Stored::Bytes(Box::new(bytes))
    }

    fn len(&self) -> u64 {
        match self {
            Stored::Bytes(bytes) => bytes.len() as u64,
            Stored::Batch(batch) => batch.size() as u64,
        }
    }

    fn bytes(&self) -> Bytes {
        match self {
            Stored::Bytes(bytes) => Bytes::clone(bytes),
            Stored::Batch(batch) => batch.encode(),
        }
    }
}

impl From<Content> for Stored {
    fn from(content: Content) -> Stored {
        match content {
            Content::Bytes(bytes) => Stored::of_bytes(bytes),
            Content::Batch(batch) => Stored::Batch(batch),
        }
    }
}

impl Inode {
    pub(super) fn len(&self) -> u64 {
        self.now.len
    }

    pub(super) fn append(&mut self, at: Instant, content: Content) {
        self.now.push(content);
        self.note_written(at);
    }

    /// Appends only the first `len` bytes of `content`.
    pub(super) fn append_part(&mut self, at: Instant, content: &Content, len: u64) {
        if len > 0 {
            self.append(at, Content::Bytes(bytes_of(content).slice(..len as usize)));
        }
    }

    pub(super) fn replace(&mut self, at: Instant, bytes: Bytes) {
        self.keep_flushed();
        self.now = Pieces::default();
        self.flushed = 0;
        self.written = None;
        self.append(at, Content::Bytes(bytes));
    }

    /// Truncates the file to `len`. Does nothing if it is shorter.
    pub(super) fn truncate(&mut self, at: Instant, len: u64) {
        if len >= self.now.len {
            return;
        }
        if len < self.flushed {
            self.keep_flushed();
            self.flushed = len;
        }
        self.now.truncate(len);
        self.written = None;
        self.note_written(at);
    }

    /// Brings the whole content to the platter.
    pub(super) fn flush(&mut self) {
        self.flushed = self.now.len;
        self.before = None;
        self.written = None;
    }

    /// Brings the oldest unflushed write to the platter if its time is at most `until`. Later writes stay
    /// unflushed, because their times are not stored.
    pub(super) fn write_back(&mut self, until: Instant) {
        if let Some((at, len)) = self.written
            && at <= until
        {
            self.flushed = self.flushed.max(len);
            self.before = None;
            self.written = None;
        }
    }

    pub(super) fn read(&self, at: u64, len: u64) -> Extent {
        self.now.read(at, len)
    }

    /// Flips one bit of the byte at `at`, on the platter and in the page cache.
    pub(super) fn flip(&mut self, at: u64, bit: u8) {
        self.now.rewrite(at, at + 1, |bytes| bytes[0] ^= 1 << bit);
    }

    /// Removes the byte at `at`, on the platter and in the page cache.
    pub(super) fn remove_byte(&mut self, at: u64) {
        let mut bytes = self.now.read(0, u64::MAX).to_bytes().to_vec();
        bytes.remove(at as usize);
        self.now = Pieces::default();
        self.now.push(Content::Bytes(bytes.into()));
        self.flushed -= u64::from(at < self.flushed);
        self.written = self.written.map(|(time, len)| (time, len.min(self.now.len)));
    }

    /// Applies a power loss. Of the unflushed bytes, all, none or a beginning of any length remain. With the
    /// probability `holes`, some of these are zero. If flushed bytes were truncated or replaced, the old content may
    /// come back instead.
    pub(super) fn lose_power(&mut self, rng: &mut Rng, holes: Ratio) {
        if let Some(before) = self.before.take()
            && rng.chance(Ratio(1, 2))
        {
            self.now = before;
            return self.flush();
        }
        let unflushed = self.now.len - self.flushed;
        if unflushed > 0 {
            let kept = match rng.below(4) {
                0 => 0,
                1 => unflushed,
                _ => rng.below(unflushed),
            };
            self.now.truncate(self.flushed + kept);
            if kept > 0 && rng.chance(holes) {
                let from = self.flushed + rng.below(kept);
                let most = (self.now.len - from).min(PAGE);
                let to = from + rng.between(1, most);
                self.now.rewrite(from, to, |bytes| bytes.fill(0));
            }
        }
        self.flush();
    }

    fn note_written(&mut self, at: Instant) {
        // Keeps the oldest write, because that reaches the platter first.
        self.written.get_or_insert((at, self.now.len));
    }

    fn keep_flushed(&mut self) {
        if self.before.is_none() && self.flushed > 0 {
            let mut before = self.now.clone();
            before.truncate(self.flushed);
            self.before = Some(before);
        }
    }
}

/// The size of a page in bytes. A power loss leaves holes of at most this size.
const PAGE: u64 = 4_096;

impl Pieces {
    fn push(&mut self, content: Content) {
        let len = content.len();
        if len > 0 {
            self.pieces.push(Piece { start: self.len, content: content.into() });
            self.len += len;
        }
    }

    fn truncate(&mut self, len: u64) {
        if len >= self.len {
            return;
        }
        let keep = self.pieces.partition_point(|piece| piece.start < len);
        self.pieces.truncate(keep);
        self.len = len;
        if let Some(last) = self.pieces.last_mut()
            && last.start + last.content.len() > len
        {
            last.content = Stored::of_bytes(last.content.bytes().slice(..(len - last.start) as usize));
        }
    }

    fn read(&self, mut at: u64, len: u64) -> Extent {
        let end = at.saturating_add(len).min(self.len);
        if at >= end {
            return Extent::default();
        }
        let first = self.pieces.partition_point(|piece| piece.start <= at) - 1;
        let mut pieces = &self.pieces[first..];
        let mut batches = Vec::new();
        while let Some((Piece { start, content: Stored::Batch(batch) }, others)) = pieces.split_first()
            && *start == at
            && at + batch.size() as u64 <= end
        {
            batches.push(batch.clone());
            at += batch.size() as u64;
            pieces = others;
        }
        Extent::new(batches, bytes_between(pieces, at, end))
    }

    fn rewrite(&mut self, from: u64, to: u64, change: impl Fn(&mut [u8])) {
        for piece in &mut self.pieces {
            let end = piece.start + piece.content.len();
            if piece.start < to && from < end {
                let mut bytes = piece.content.bytes().to_vec();
                let within = from.max(piece.start) - piece.start..to.min(end) - piece.start;
                change(&mut bytes[within.start as usize..within.end as usize]);
                piece.content = Stored::of_bytes(bytes.into());
            }
        }
    }
}

/// The bytes from `at` to `end`. The first of `pieces` must contain the byte at `at`.
fn bytes_between(pieces: &[Piece], at: u64, end: u64) -> Bytes {
    let part = |piece: &Piece| {
        let bytes = piece.content.bytes();
        let to = (end - piece.start).min(bytes.len() as u64) as usize;
        bytes.slice(at.saturating_sub(piece.start) as usize..to)
    };
    let mut parts = pieces.iter().take_while(|piece| piece.start < end).map(part);
    let first = parts.next().unwrap_or_default();
    if first.len() as u64 == end - at {
        return first;
    }
    let mut all = Vec::with_capacity((end - at) as usize);
    all.extend_from_slice(&first);
    parts.for_each(|part| all.extend_from_slice(&part));
    all.into()
}

/// The bytes of `content`, encoded if it is a batch.
pub(super) fn bytes_of(content: &Content) -> Bytes {
    match content {
        Content::Bytes(bytes) => bytes.clone(),
        Content::Batch(batch) => batch.encode(),
    }
}
