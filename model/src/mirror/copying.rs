//! Copies records, and stores how far that has come, as Kafka's `MirrorSourceTask` in a worker of Connect.
//!
//! The mirror stores its offsets only every `offset.flush.interval.ms`. After a crash it goes on at the stored offsets, so
//! the target gets the records since then a second time.

use alloc::{collections::BTreeMap, vec, vec::Vec};

use bytes::Bytes;

use super::{
    Mirror,
    notes::{Note, OffsetPair},
    syncs::SyncWriter,
};
use crate::{
    command::{NewRecord, NodeCommand},
    event::{Event, Payload, RecordTag},
    flat::FlatMap,
    machine::{Input, Machine},
    protocol::{ErrorCode, NamedPartition, TopicName},
    time::{Now, Timestamp},
    units::Offset,
};

/// How many offset syncs may be without an outcome. Kafka's constant.
const MOST_SYNCS: usize = 10;
/// The name of a record stands in so many bytes at its beginning.
const NAMED: usize = 80;

/// A partition of the source that the mirror knows.
#[derive(Clone, Debug, Default)]
pub(super) struct Progress {
    /// The topic of its copies. `None` while it is not read.
    target: Option<TopicName>,
    /// The copies of all records before this offset are acknowledged.
    copied: Option<Offset>,
    /// Whether a copy was acknowledged since `copied` was stored. After a truncation of the source, `copied` may be the same.
    pub is_unstored: bool,
    /// The records behind `copied` by the numbers of their copies, and whether each is acknowledged.
    sent: BTreeMap<RecordTag, (Offset, bool)>,
    pub syncs: SyncWriter,
}

/// What the mirror copies, and how far it is.
#[derive(Clone, Debug, Default)]
pub(super) struct Copying {
    pub partitions: FlatMap<NamedPartition, Progress>,
    /// The copies without an outcome: the partition in the source, and their size.
    pub unacked: BTreeMap<RecordTag, (NamedPartition, u64)>,
    pub unacked_bytes: u64,
    /// Whether the consumer is paused, because the producer's buffer is full.
    is_paused: bool,
    /// Whether the mirror copies no more: it shuts down, or a copy was refused.
    pub has_stopped: bool,
}

impl Copying {
    /// Whether all copies have an outcome.
    pub fn is_flushed(&self) -> bool {
        self.unacked.is_empty()
    }

    /// Learns an offset that an earlier process has stored.
    pub fn load(&mut self, source: NamedPartition, end: Offset) {
        let progress = self.partitions.get_or_insert_with(source, Progress::default);
        (progress.copied, progress.is_unstored) = (Some(end), false);
    }

    fn read(&self) -> Vec<NamedPartition> {
        self.partitions
            .iter()
            .filter(|(_, it)| it.target.is_some())
            .map(|(source, _)| source.clone())
            .collect()
    }
}

impl Mirror {
    /// Reads exactly these partitions from now on. New ones begin at their stored offsets.
    pub(super) fn copy_partitions(&mut self, now: Now, wanted: Vec<NamedPartition>) {
        let before = self.copying.read();
        if wanted == before || self.copying.has_stopped {
            return;
        }
        self.copying.partitions.values_mut().for_each(|it| it.target = None);
        let mut commands = vec![NodeCommand::Assign(wanted.clone())];
        for source in wanted {
            let progress = self.copying.partitions.get_or_insert_with(source.clone(), Progress::default);
            progress.target = Some(self.config.target_of(&source).topic);
            if before.binary_search(&source).is_err() {
                let (topic, nth, offset) = (source.topic.clone(), source.partition, progress.copied);
                self.target.effects.note(Event::MirrorResumed { topic, nth, offset });
                commands.extend(offset.map(|offset| NodeCommand::Seek(source, offset)));
            }
        }
        self.copying.is_paused = false;
        commands.into_iter().for_each(|command| self.consume(now, Input::Told(command.into())));
    }

    /// Stops reading.
    pub(super) fn stop_copying(&mut self, now: Now) {
        self.copy_partitions(now, Vec::new());
        self.copying.has_stopped = true;
    }

    /// Gives the consumer an input, and copies the records that it returns.
    pub(super) fn consume(&mut self, now: Now, input: Input) {
        let first = self.source.effects.events.len();
        self.consumer.step(now, input, &mut self.source.effects);
        let mut keys = self.consumer.take_all_keys().into_iter();
        for at in first..self.source.effects.events.len() {
            let Event::Delivered { partition, offset, timestamp, value, .. } =
                self.source.effects.events[at].clone()
            else {
                continue;
            };
            let key = keys.next().unwrap_or_default();
            if let Some(source) = self.consumer.name_of(partition) {
                self.copy(now, (source, offset), timestamp, key, &value.0);
            }
        }
    }

    /// Sends the copy of a record. `payload` is its value, or the name of a tombstone.
    fn copy(
        &mut self,
        now: Now,
        (source, offset): (NamedPartition, Offset),
        timestamp: Timestamp,
        (key, has_value): (Option<Bytes>, bool),
        payload: &Bytes,
    ) {
        let Some(progress) = self.copying.partitions.get_mut(&source) else { return };
        let Some(topic) = progress.target.clone() else { return };
        let (tag, name) = self.target.next_name();
        progress.sent.insert(tag, (offset, false));
        let origin = Payload(payload.slice(..payload.len().min(NAMED)));
        let nth = source.partition;
        self.target.effects.note(Event::RecordMirrored {
            topic: source.topic.clone(),
            nth,
            offset,
            origin,
            tag,
        });
        let named = renamed(&name, payload);
        let size = (named.len() + key.as_ref().map_or(0, Bytes::len)) as u64;
        self.copying.unacked.insert(tag, (source, size));
        self.copying.unacked_bytes += size;
        let (value, headers) =
            if has_value { (Some(named), vec![]) } else { (None, vec![("name".into(), named)]) };
        let (partition, timestamp) = (Some(nth), Some(timestamp));
        self.target.send(now, NewRecord { tag, topic, partition, key, value, headers, timestamp });
    }

    /// A copy has its outcome. If it was refused, the task fails, and stays so until the process starts again.
    pub(super) fn copied(&mut self, now: Now, tag: RecordTag, outcome: Result<Option<Offset>, ErrorCode>) {
        let Some((source, size)) = self.copying.unacked.remove(&tag) else { return };
        self.copying.unacked_bytes -= size;
        let downstream = match outcome {
            Ok(downstream) => downstream,
            Err(_) if self.copying.has_stopped => return,
            Err(error) => {
                self.target.effects.note(Event::MirrorFailed {
                    topic: source.topic,
                    nth: source.partition,
                    error,
                });
                return self.stop_copying(now);
            }
        };
        let Some(progress) = self.copying.partitions.get_mut(&source) else { return };
        let Some((upstream, is_acked)) = progress.sent.get_mut(&tag) else { return };
        *is_acked = true;
        if let Some(downstream) = downstream {
            progress.syncs.copied(OffsetPair { upstream: *upstream, downstream }, self.config.offset_lag_max);
        }
        while let Some(first) = progress.sent.first_entry().filter(|first| first.get().1) {
            (progress.copied, progress.is_unstored) = (Some(first.remove().0.next()), true);
        }
        self.write_syncs(now);
    }

    /// Writes the offset syncs that are due.
    pub(super) fn write_syncs(&mut self, now: Now) {
        for (source, progress) in self.copying.partitions.iter_mut() {
            if let Some(sync) = progress.syncs.due.take_if(|_| self.source.unacked_notes() < MOST_SYNCS) {
                self.source.note(now, self.config.syncs_topic().name, &Note::Sync(source.clone(), sync));
            }
        }
    }

    /// Stores how far each partition is copied.
    pub(super) fn store_offsets(&mut self, now: Now) {
        for (source, progress) in self.copying.partitions.iter_mut() {
            progress.syncs.catch_up();
            let Some(offset) = progress.copied.filter(|_| core::mem::take(&mut progress.is_unstored)) else {
                continue;
            };
            let (topic, nth) = (source.topic.clone(), source.partition);
            self.target.effects.note(Event::MirrorStored { topic, nth, offset });
            self.target.note(now, self.config.offsets_topic().name, &Note::Copied(source.clone(), offset));
        }
    }

    /// The task does not poll while its producer has no room (`buffer.memory`).
    pub(super) fn wait_for_room(&mut self, now: Now) {
        let is_full = self.copying.unacked_bytes >= self.buffer_memory.max(1);
        if is_full != core::mem::replace(&mut self.copying.is_paused, is_full) {
            let command = if is_full { NodeCommand::Pause } else { NodeCommand::Resume };
            self.consume(now, Input::Told(command(self.copying.read()).into()));
        }
    }
}

/// The payload of a copy. Checks know a record by the name at its beginning, and a record may be copied twice. So each copy
/// begins with a name of its own. It has less padding instead, and keeps its size if it can.
fn renamed(name: &str, payload: &[u8]) -> Bytes {
    let mut named = [name.as_bytes(), b" of ", payload].concat();
    while named.len() > payload.len() && named.last() == Some(&b'.') {
        named.pop();
    }
    named.into()
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_copy_keeps_its_size_if_it_can() {
        assert_eq!(super::renamed("m/1", b"p/7........."), "m/1 of p/7..");
        assert_eq!(super::renamed("m/1", b"p/7.."), "m/1 of p/7");
    }
}
