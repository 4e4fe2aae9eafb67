//! Reads the batches of a log from its segments, while the server stands still between two turns.

use std::{
    fs::{self, File},
    io::{Read, Seek, SeekFrom},
    ops::Range,
    path::{Path, PathBuf},
};

use bytes::Bytes;
use trial_model::{
    disk::FileKind,
    record::{
        batch::{Batch, HEADER_SIZE},
        crc32c::crc32c,
    },
    units::Offset,
};

/// The directory of one log.
pub struct LogFiles {
    directory: PathBuf,
    /// The segment and the position behind the last batch that was read.
    cursor: Option<(u64, u64)>,
}

/// What a file of a log or of a log directory is, by its name.
pub fn file_named(name: &str) -> Option<FileKind> {
    let fixed = [
        ("recovery-point-offset-checkpoint", FileKind::RecoveryPoints),
        ("replication-offset-checkpoint", FileKind::HighWatermarks),
        ("log-start-offset-checkpoint", FileKind::LogStarts),
        ("cleaner-offset-checkpoint", FileKind::CleanerOffsets),
        ("leader-epoch-checkpoint", FileKind::LeaderEpochs),
    ];
    let numbered = || {
        let (offset, ending) = name.split_once('.')?;
        let offset = Offset(offset.parse().ok()?);
        match ending {
            "log" => Some(FileKind::Segment(offset)),
            "index" => Some(FileKind::OffsetIndex(offset)),
            "timeindex" => Some(FileKind::TimeIndex(offset)),
            "snapshot" => Some(FileKind::ProducerSnapshot(offset)),
            _ => None,
        }
    };
    fixed.iter().find(|(it, _)| *it == name).map(|(_, kind)| *kind).or_else(numbered)
}

/// Kafka's group and share coordinators give all their batches the sequence 0, which no leader checks. The model's have none, so whole
/// batches get -1, and the checksum that goes with it.
fn without_sequences(mut rest: &mut [u8]) {
    const CHECKSUM: Range<usize> = 17..21;

    const SEQUENCE: Range<usize> = 53..57;
    while let Some(length) =
        rest.get(8..).and_then(<[u8]>::first_chunk).map(|it| u32::from_be_bytes(*it) as usize)
        && let Some(batch) = rest.split_off_mut(..12 + length).filter(|it| it.len() >= HEADER_SIZE)
    {
        let checksum = |batch: &[u8]| crc32c(&batch[CHECKSUM.end..]).to_be_bytes();
        if batch[SEQUENCE] != [0xff; 4] && batch[CHECKSUM] == checksum(batch) {
            batch[SEQUENCE].fill(0xff);
            let new = checksum(batch);
            batch[CHECKSUM].copy_from_slice(&new);
        }
    }
}

impl LogFiles {
    pub fn of(directory: PathBuf) -> LogFiles {
        LogFiles { directory, cursor: None }
    }

    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// The first offsets of the segments, in order.
    pub fn segments(&self) -> Vec<u64> {
        let names = fs::read_dir(&self.directory).into_iter().flatten().flatten().map(|it| it.file_name());
        let base = |kind| if let FileKind::Segment(base) = kind { Some(base.0) } else { None };
        let mut all: Vec<u64> = names.filter_map(|name| base(file_named(name.to_str()?)?)).collect();
        all.sort_unstable();
        all
    }

    /// The segments have changed in another way than by an append.
    pub fn forget_place(&mut self) {
        self.cursor = None;
    }

    /// After a clean shutdown Kafka keeps damaged bytes, and appends behind them. So the next read begins there.
    pub fn skip_damage(&mut self) {
        let Some(segment) = self.segments().pop() else { return };
        let bytes = fs::read(self.directory.join(format!("{segment:020}.log"))).unwrap_or_default();
        let (length, mut rest) = (bytes.len() as u64, Bytes::from(bytes));
        while Batch::decode_external(&mut rest).is_ok() {}
        if rest.iter().any(|byte| *byte != 0) {
            self.cursor = Some((segment, length));
        }
    }

    /// The whole batches that end after `from` and begin before `to`.
    pub fn read(&mut self, from: Offset, to: Offset) -> Vec<Batch> {
        let mut batches = Vec::new();
        if let Some((segment, position)) = self.cursor {
            self.read_segment(segment, position, (from, to), &mut batches);
        }
        if batches.last().is_none_or(|last| last.end_offset() < to) {
            let from = batches.last().map_or(from, Batch::end_offset);
            let all = self.segments();
            let first = all.partition_point(|base| *base <= from.0).saturating_sub(1);
            for segment in all[first..].iter().filter(|base| **base < to.0) {
                self.read_segment(*segment, 0, (from, to), &mut batches);
            }
        }
        batches
    }

    fn read_segment(
        &mut self,
        segment: u64,
        position: u64,
        (from, to): (Offset, Offset),
        into: &mut Vec<Batch>,
    ) {
        let mut bytes = Vec::new();
        let opened = File::open(self.directory.join(format!("{segment:020}.log")));
        let _ = opened
            .and_then(|mut file| file.seek(SeekFrom::Start(position)).and(file.read_to_end(&mut bytes)));
        let name = self.directory.file_name().unwrap_or_default().to_string_lossy();
        if ["__consumer_offsets-", "__share_group_state-"].iter().any(|it| name.starts_with(it)) {
            without_sequences(&mut bytes);
        }
        let (end, mut rest) = (position + bytes.len() as u64, Bytes::from(bytes));
        while let Ok(batch) = Batch::decode_external(&mut rest)
            && batch.base_offset() < to
        {
            self.cursor = Some((segment, end - rest.len() as u64));
            into.extend((batch.end_offset() > from).then_some(batch));
        }
    }
}
