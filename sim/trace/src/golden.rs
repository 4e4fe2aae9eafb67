//! Writes a run as text that people can read and golden files can hold: one line for each important event.

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    sync::{Arc, Mutex},
};

use trial_model::{
    disk::{Dir, FileName},
    event::{Event, EventKind},
    time::Instant,
};

use super::{Reader, Step};
use crate::{
    names::RunNames,
    world_event::{WorldEvent, world_line},
};

/// Writes a trace for people and golden files.
///
/// Frequent kinds of events get a line only the first time for each partition. Later ones are counted, and the counts
/// appear in one line before the next important event.
#[derive(Default)]
pub struct Golden {
    text: Arc<Mutex<String>>,
    /// The frequent kinds that were shown, with the partition.
    shown: BTreeMap<(EventKind, String), ()>,
    /// Events since the last line.
    counted: BTreeMap<EventKind, u64>,
}

impl Golden {
    /// A reader, and the text that it writes.
    pub fn new() -> (Golden, Arc<Mutex<String>>) {
        let golden = Golden::default();
        let text = golden.text.clone();
        (golden, text)
    }

    fn line(&mut self, line: &str) {
        let mut text = self.text.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        if !self.counted.is_empty() {
            let counts: Vec<String> =
                self.counted.iter().map(|(kind, n)| format!("{} ×{n}", kind.name())).collect();
            let _ = writeln!(text, "             … {}", counts.join(", "));
            self.counted.clear();
        }
        text.push_str(line);
        text.push('\n');
    }
}

/// Whether an event is so frequent that only the first one is worth a line.
pub fn is_chatter(event: &Event) -> bool {
    matches!(
        event.kind(),
        EventKind::Appended
            | EventKind::Written
            | EventKind::Flushed
            | EventKind::SegmentRolled
            | EventKind::HighWatermarkAdvanced
            | EventKind::HighWatermarkAdopted
            | EventKind::ProduceAnswered
            | EventKind::ReadServed
            | EventKind::FetchRefused
            | EventKind::MetadataApplied
            | EventKind::QuorumHighWatermarkAdvanced
            | EventKind::RecordSent
            | EventKind::RecordAcked
            | EventKind::Delivered
            | EventKind::OffsetListed
            | EventKind::MetadataLearned
            | EventKind::BatchRetried
            | EventKind::RecordsRenumbered
            | EventKind::RecordFailed
            | EventKind::RecordCounted
            | EventKind::RecordMirrored
            | EventKind::QuotaUsed
            | EventKind::ZooKeeperProposed
            | EventKind::ZooKeeperFlushed
            | EventKind::ZooKeeperApplied
            | EventKind::ZooKeeperAnswered
    ) || is_conversation(event)
}

/// Whether an event is a program's request, response or failed connection. These only describe a run: they are no part of
/// its digest, and guide no search.
#[inline]
pub fn is_conversation(event: &Event) -> bool {
    matches!(
        event.kind(),
        EventKind::ProgramRequest | EventKind::ProgramResponse | EventKind::ProgramDisconnected
    )
}

/// Whether consumer groups cause this event so often that golden files would hold little else. The live view of a run
/// still shows it.
fn is_routine(kind: EventKind) -> bool {
    matches!(
        kind,
        EventKind::CommitSent | EventKind::CommitAcked | EventKind::OffsetAccepted | EventKind::Processed
    )
}

/// Whether a standby controller repeats what the active controller reports, too.
pub fn is_echo(event: &Event) -> bool {
    match event {
        Event::TopicCreated { active, .. }
        | Event::TopicDeleted { active, .. }
        | Event::LeaderElected { active, .. }
        | Event::IsrShrunk { active, .. }
        | Event::IsrExpanded { active, .. }
        | Event::PartitionChanged { active, .. }
        | Event::BrokerRegistered { active, .. }
        | Event::BrokerFenced { active, .. }
        | Event::BrokerUnfenced { active, .. }
        | Event::BrokerLeaving { active, .. }
        | Event::FeatureLevelChanged { active, .. }
        | Event::ReplicasMoved { active, .. }
        | Event::QuotaChanged { active, .. }
        | Event::DirectoryAssigned { active, .. }
        | Event::DirectoriesOnline { active, .. }
        | Event::BrokerUnregistered { active, .. }
        | Event::SettingChanged { active, .. }
        | Event::ProducerIdsAllocated { active, .. } => !active,
        _ => false,
    }
}

impl Reader for Golden {
    fn step(&mut self, step: Step<'_>, names: &RunNames) {
        for event in step.events.iter().filter(|event| !is_echo(event) && !is_conversation(event)) {
            let kind = event.kind();
            if is_chatter(event) || is_routine(kind) {
                let about = event.partition().map_or(String::new(), |p| names.partition_name(p));
                if self.shown.insert((kind, about), ()).is_some() {
                    *self.counted.entry(kind).or_default() += 1;
                    continue;
                }
            }
            let node = names.node_name(step.node);
            let line = format!("{} {node:<14} {:<18} {}", short(step.at), kind.name(), event.show(names));
            self.line(line.trim_end());
        }
    }

    fn world(&mut self, at: Instant, event: &WorldEvent, names: &RunNames) {
        let line = format!("{} {}", short(at), world_line(event, names));
        self.line(&line);
    }
}

/// A file's path in the log directory, with the topic's name: `orders-0/00000000000000000000.log`.
pub fn file_name(file: &FileName, names: &RunNames) -> String {
    let whole = file.to_string();
    match (file.dir, whole.split_once('/')) {
        (Dir::Log(partition), Some((_, name))) => format!("{}/{name}", names.partition_name(partition)),
        _ => whole,
    }
}

/// The time in seconds, with six decimals, aligned.
fn short(at: Instant) -> String {
    format!("{:>11}", at.to_string())
}
