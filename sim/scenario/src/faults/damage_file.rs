//! The fault `damage_file`: which file of a node is damaged, and how.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::names::{PartitionName, Selector};

/// Damages a stored file, as a failing disk or a repair of its file system does.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DamageFile {
    /// The node or nodes, such as `"follower:orders-0"`.
    pub node: Selector,
    /// What is wrong with the file afterwards. Default: random, by the seed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub damage: Option<Damage>,
    /// The kind of file. Default: random, by the seed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<DamagedFile>,
    /// Whether the oldest or the newest of several such files is damaged. Default: random, by the seed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<SegmentPlace>,
    /// Only files of this topic's partitions, such as `"orders"`. Default: any topic.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// Only files of this partition, such as `"orders-0"`. Default: any partition.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partition: Option<PartitionName>,
}

impl Disturbance for kind::DamageFile {
    type Fields = DamageFile;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Disk,
        length: Length::AtOnce,
        on_sockets: Err("real files are never damaged"),
    };

    fn parts(it: &mut DamageFile) -> Parts<'_> {
        vec![
            ("node", Part::Disk(&mut it.node)),
            ("partition", Part::Partition(&mut it.partition)),
            ("topic", Part::Topic(&mut it.topic)),
        ]
    }
}

impl DamageFile {
    /// The fault in a few words, without the node: `flip a bit of the oldest segment of orders-0`.
    pub fn about(&self) -> String {
        let verb = match self.damage {
            Some(Damage::LastByteMissing) => "remove the last byte of",
            Some(Damage::ByteMissing) => "remove a byte of",
            Some(Damage::ByteFlipped) => "flip a bit of",
            Some(Damage::FileMissing) => "remove",
            None => "damage",
        };
        let (article, file) =
            self.file.and_then(|file| file.about().split_once(' ')).unwrap_or(("a", "file"));
        let article = match self.place {
            Some(SegmentPlace::Oldest) => "the oldest",
            Some(SegmentPlace::Newest) => "the newest",
            Some(SegmentPlace::Any) | None => article,
        };
        let of = match (&self.partition, &self.topic) {
            (Some(partition), _) => format!(" of {partition}"),
            (None, Some(topic)) => format!(" of {topic}"),
            (None, None) => String::new(),
        };
        format!("{verb} {article} {file}{of}")
    }
}

/// What is wrong with a damaged file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Damage {
    /// The last byte is missing.
    LastByteMissing,
    /// A byte in the middle is missing, so all later bytes have moved.
    ByteMissing,
    /// One bit is flipped. In a segment it is a bit that the checksum of a batch covers.
    ByteFlipped,
    /// The file is gone.
    FileMissing,
}

impl Damage {
    /// All kinds of damage.
    pub const ALL: [Damage; 4] =
        [Damage::LastByteMissing, Damage::ByteMissing, Damage::ByteFlipped, Damage::FileMissing];

    /// The damage in two or three words: `byte missing`.
    pub fn name(self) -> &'static str {
        match self {
            Damage::LastByteMissing => "last byte missing",
            Damage::ByteMissing => "byte missing",
            Damage::ByteFlipped => "bit flipped",
            Damage::FileMissing => "file missing",
        }
    }

    /// The damage of a file in a sentence without its full stop.
    pub fn of(self, file: &str) -> String {
        match self {
            Damage::LastByteMissing => format!("the last byte of {file} is missing"),
            Damage::ByteMissing => format!("a byte of {file} is missing"),
            Damage::ByteFlipped => format!("a bit of {file} is flipped"),
            Damage::FileMissing => format!("{file} is missing"),
        }
    }
}

/// A kind of file that can be damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DamagedFile {
    /// A segment of a partition: `.log`.
    Segment,
    /// An offset index: `.index`.
    Index,
    /// A time index: `.timeindex`.
    TimeIndex,
    /// The state of the producers: `.snapshot`.
    ProducerSnapshot,
    /// `leader-epoch-checkpoint`.
    LeaderEpochs,
    /// A checkpoint of the whole broker, such as `recovery-point-offset-checkpoint`.
    Checkpoint,
    /// A segment of the controllers' metadata log.
    MetadataLog,
}

impl DamagedFile {
    /// All kinds of files.
    pub const ALL: [DamagedFile; 7] = [
        DamagedFile::Segment,
        DamagedFile::Index,
        DamagedFile::TimeIndex,
        DamagedFile::ProducerSnapshot,
        DamagedFile::LeaderEpochs,
        DamagedFile::Checkpoint,
        DamagedFile::MetadataLog,
    ];

    /// Whether such files belong to a partition of a topic.
    pub fn is_of_partition(self) -> bool {
        !matches!(self, DamagedFile::Checkpoint | DamagedFile::MetadataLog)
    }

    /// Whether a log has several such files, one for each segment.
    pub fn is_of_segment(self) -> bool {
        !matches!(self, DamagedFile::Checkpoint | DamagedFile::LeaderEpochs)
    }

    /// The kind of file in a few words: `an offset index`.
    pub fn about(self) -> &'static str {
        match self {
            DamagedFile::Segment => "a segment",
            DamagedFile::Index => "an offset index",
            DamagedFile::TimeIndex => "a time index",
            DamagedFile::ProducerSnapshot => "a producer snapshot",
            DamagedFile::LeaderEpochs => "a leader epoch file",
            DamagedFile::Checkpoint => "a checkpoint",
            DamagedFile::MetadataLog => "a segment of the metadata log",
        }
    }
}

/// Which of a log's files is damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SegmentPlace {
    /// The file with the oldest records.
    Oldest,
    /// The file with the newest records.
    Newest,
    /// A random one of them, by the seed.
    Any,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_says_what_it_damages() {
        let about = |text: &str| serde_json::from_str::<DamageFile>(text).map(|it| it.about()).ok();
        let cases = [
            (r#"{"node":"broker-1"}"#, "damage a file"),
            (r#"{"node":"broker-1","file":"index","damage":"file_missing"}"#, "remove an offset index"),
            (
                r#"{"node":"broker-1","file":"segment","place":"oldest","partition":"a-0","damage":"byte_flipped"}"#,
                "flip a bit of the oldest segment of a-0",
            ),
            (
                r#"{"node":"broker-1","file":"leader_epochs","topic":"a","damage":"last_byte_missing"}"#,
                "remove the last byte of a leader epoch file of a",
            ),
        ];
        for (written, expected) in cases {
            assert_eq!(about(written).as_deref(), Some(expected));
        }
    }
}
