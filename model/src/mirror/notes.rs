//! The records in a mirror's own topics.
//!
//! They are text here, so that a trace shows them. Each value begins with a name, as all records of a simulation do.

use alloc::{format, string::String};

use crate::{
    protocol::NamedPartition,
    units::{GroupId, Offset},
};

/// The offsets of one record in both clusters, or two positions that mean the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct OffsetPair {
    /// In the source.
    pub upstream: Offset,
    /// In the target.
    pub downstream: Offset,
}

/// What a mirror notes about a partition of the source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Note {
    /// All records before this offset are copied.
    Copied(NamedPartition, Offset),
    /// An offset sync: a record and its copy.
    Sync(NamedPartition, OffsetPair),
    /// A checkpoint: the committed offset of a group, and its translation.
    Checkpoint(NamedPartition, OffsetPair, GroupId),
}

impl Note {
    /// The key of its record. Compaction keeps the newest note of each key.
    pub fn key(&self) -> String {
        match self {
            Note::Copied(source, _) | Note::Sync(source, _) => format!("{source}"),
            Note::Checkpoint(source, _, group) => format!("{source} {group}"),
        }
    }

    /// The value of its record, behind the record's name.
    pub fn text(&self) -> String {
        match self {
            Note::Copied(source, end) => format!(" copied {source} {end}"),
            Note::Sync(source, it) => format!(" sync {source} {} {}", it.upstream, it.downstream),
            Note::Checkpoint(source, it, group) => {
                format!(" checkpoint {source} {} {} {}", it.upstream, it.downstream, group.as_str())
            }
        }
    }

    /// The note in a value. `None` for records that no mirror wrote.
    pub fn of(value: &[u8]) -> Option<Note> {
        let mut words = core::str::from_utf8(value).ok()?.splitn(6, ' ').skip(1);
        let kind = words.next()?;
        let (topic, partition) = words.next()?.rsplit_once('-')?;
        let source = NamedPartition { topic: topic.into(), partition: partition.parse().ok()? };
        let upstream = Offset(words.next()?.parse().ok()?);
        if kind == "copied" {
            return Some(Note::Copied(source, upstream));
        }
        let pair = OffsetPair { upstream, downstream: Offset(words.next()?.parse().ok()?) };
        match kind {
            "sync" => Some(Note::Sync(source, pair)),
            "checkpoint" => Some(Note::Checkpoint(source, pair, words.next()?.into())),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notes_are_read_as_they_were_written() {
        let source = NamedPartition { topic: "my-orders".into(), partition: 3 };
        let pair = OffsetPair { upstream: Offset(17), downstream: Offset(9) };
        let checkpoint = Note::Checkpoint(source.clone(), pair, "a group with spaces".into());
        for note in [Note::Copied(source.clone(), Offset(5)), Note::Sync(source, pair), checkpoint] {
            assert_eq!(Note::of(format!("mirror/000001{}", note.text()).as_bytes()), Some(note));
        }
        assert_eq!(Note::of(b"prober/000001......"), None);
    }
}
