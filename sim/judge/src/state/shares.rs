//! The records of share groups: which member holds each, and what has become of it.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

use trial_model::{
    event::Event,
    protocol::{
        ErrorCode,
        share::{RecordState, StateBatch},
    },
    time::Instant,
    units::{GroupId, NodeId, Offset, TopicPartition},
};

use super::Partition;

/// What the events tell about share groups.
#[derive(Clone, Debug, Default)]
pub struct Shares(BTreeMap<GroupId, BTreeMap<TopicPartition, SharedLog>>);

/// A partition as one share group reads it.
#[derive(Clone, Debug, Default)]
pub struct SharedLog {
    /// The partition.
    pub partition: TopicPartition,
    /// The offset at which the group has last begun without a written start.
    pub began: u64,
    /// The end of the offsets that were delivered since, or `began`.
    pub end: u64,
    /// When its state was last initialised or deleted.
    pub reset_at: Instant,
    /// When a leader has first loaded it, and when last.
    used: Option<(Instant, Instant)>,
    /// The former `reset_at`, if a state in use was initialised and no leader has shown yet whether that gave a start.
    /// An operator's reset does.
    pub replaced: Option<Instant>,
    /// Whether a state in use was initialised without an operator.
    is_initialized_again: bool,
    /// Whether the last acknowledgement has failed as one does whose share coordinator has no state.
    pub is_refused: bool,
    /// The records that were delivered.
    pub records: BTreeMap<u64, SharedRecord>,
    /// The brokers that have loaded it and not forgotten it. A former leader may be among them.
    pub leaders: BTreeMap<NodeId, ShareLeader>,
}

/// A record that a share group has got.
#[derive(Clone, Copy, Debug, Default)]
pub struct SharedRecord {
    /// How often it was delivered, by all leaders.
    pub deliveries: u32,
    /// The last final state that a leader has given it, written or not.
    pub ended: Option<RecordState>,
    /// When a leader has first learned that such a state is written.
    pub written_at: Option<Instant>,
    /// When its share coordinator has forgotten that, unless a final state was written since.
    pub forgotten_at: Option<Instant>,
    /// The highest count of deliveries that was written with a final state.
    pub(crate) ended_in: u16,
    /// The highest one with which a leader has released it. The state with the higher count wins.
    pub(crate) released_in: u16,
    /// When it was first delivered.
    pub delivered_at: Instant,
    /// Whether a final state was written after its last delivery.
    pub is_settled: bool,
    /// How often the application of a scenario has worked on it with success, and when first.
    pub processed: (u32, Instant),
}

/// What one broker knows of a share partition since it has loaded it.
#[derive(Clone, Debug, Default)]
pub struct ShareLeader {
    /// When that was.
    pub loaded_at: Instant,
    /// The first offset that was not done then.
    pub start: u64,
    /// The last delivery of each record that is not done.
    pub open: BTreeMap<u64, Delivery>,
    /// The records that it has seen done.
    pub done: BTreeSet<u64>,
}

/// A delivery of a record.
#[derive(Clone, Copy, Debug)]
pub struct Delivery {
    /// The member that has got it.
    pub client: NodeId,
    /// The count of deliveries.
    pub count: u16,
    /// The limit of that count at the time.
    pub limit: u16,
    /// The end of its lock.
    pub until: Instant,
    /// What has become of it.
    pub hold: Hold,
}

/// Whether a member holds a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hold {
    /// It does.
    Held,
    /// It has given the record back, and has it again if the write of that fails.
    Returning,
    /// The record is free for the next member.
    Free,
}

/// The offsets of a batch.
pub fn offsets(records: &StateBatch) -> RangeInclusive<u64> {
    records.first.0..=records.last.0.max(records.first.0)
}

impl Shares {
    /// A partition of a group.
    pub fn log(&self, group: &GroupId, partition: TopicPartition) -> Option<&SharedLog> {
        self.0.get(group)?.get(&partition)
    }

    /// All groups with their partitions.
    pub fn groups(&self) -> impl Iterator<Item = (&GroupId, &BTreeMap<TopicPartition, SharedLog>)> {
        self.0.iter()
    }

    /// Whether a group has read the topic of a partition before that existed, and has never read the partition.
    pub(crate) fn was_added(&self, group: &GroupId, partition: &Partition) -> bool {
        let first_use = |it: &SharedLog| it.used.map(|(first, _)| first);
        let of_topic =
            self.0.get(group).into_iter().flatten().filter(|(id, _)| id.topic == partition.id.topic);
        self.log(group, partition.id).and_then(first_use).is_none()
            && of_topic.filter_map(|(_, it)| first_use(it)).any(|at| at < partition.created_at)
    }

    /// A process has ended, and has forgotten its locks.
    pub(super) fn stopped(&mut self, node: NodeId) {
        self.0.values_mut().flat_map(BTreeMap::values_mut).for_each(|it| drop(it.leaders.remove(&node)));
    }

    /// Takes an event about the records of a share group.
    pub(super) fn apply(&mut self, now: Instant, node: NodeId, event: &Event) {
        let Some((group, partition)) = event.group().zip(event.partition()) else { return };
        let log = self
            .0
            .entry(group.clone())
            .or_default()
            .entry(partition)
            .or_insert_with(|| SharedLog { partition, ..SharedLog::default() });
        match *event {
            Event::ShareSnapshotKept { is_reset: true, at, .. } => {
                let in_use = (!log.was_reset_since_use()).then_some(log.reset_at);
                log.replaced = log.replaced.or(in_use).filter(|_| at.is_some());
                log.reset_at = now;
                log.records.values_mut().for_each(|it| (it.ended_in, it.released_in) = (0, 0));
            }
            Event::ShareStartRewound { from, to, .. } => {
                log.records.range_mut(to.0..from.0.max(to.0)).for_each(|(_, it)| it.forgotten_at = Some(now));
            }
            Event::SharePartitionLoaded { start: Offset(start), is_reset, .. } => {
                log.goes_on(is_reset);
                if is_reset || log.was_reset_since_use() {
                    (log.began, log.end) = (start, start);
                }
                log.used = Some((log.used.map_or(now, |(first, _)| first), now));
                log.leaders.insert(node, ShareLeader { loaded_at: now, start, ..ShareLeader::default() });
            }
            Event::SharePartitionDropped { .. } => drop(log.leaders.remove(&node)),
            Event::ShareAcquired { client, records, lock, limit, .. } => {
                log.end = log.end.max(records.last.0 + 1);
                for offset in offsets(&records) {
                    let new = SharedRecord { delivered_at: now, ..SharedRecord::default() };
                    let record = log.records.entry(offset).or_insert(new);
                    (record.deliveries, record.is_settled) = (record.deliveries + 1, false);
                    let delivery = Delivery {
                        client,
                        count: records.deliveries,
                        limit,
                        until: now + lock,
                        hold: Hold::Held,
                    };
                    log.leaders.entry(node).or_default().open.insert(offset, delivery);
                }
            }
            Event::ShareRenewed { records, lock, .. } => {
                log.deliveries(node, &records).for_each(|it| it.until = now + lock)
            }
            Event::ShareLockExpired { records, .. } => {
                log.deliveries(node, &records).for_each(|it| it.hold = Hold::Free);
                log.end_records(node, &records, true);
            }
            Event::ShareChanged { records, .. } => {
                let open = log.leaders.entry(node).or_default().open.range_mut(offsets(&records));
                open.filter(|(_, it)| it.hold == Hold::Held).for_each(|(_, it)| it.hold = Hold::Returning);
                log.end_records(node, &records, false);
                log.release(&records);
            }
            Event::ShareWritten { records, error, is_late, .. } => {
                let hold = if error.is_some() { Hold::Held } else { Hold::Free };
                if error.is_none() {
                    log.goes_on(true);
                    log.release(&records);
                }
                log.deliveries(node, &records)
                    .filter(|it| it.hold == Hold::Returning && !is_late)
                    .for_each(|it| it.hold = hold);
                if error.is_none() && records.state.is_final() {
                    log.records.range_mut(offsets(&records)).for_each(|(_, it)| {
                        it.ended_in = it.ended_in.max(records.deliveries);
                        (it.written_at, it.forgotten_at, it.is_settled) =
                            (it.written_at.or(Some(now)), None, true)
                    });
                    log.end_records(node, &records, !is_late);
                }
            }
            Event::ShareAcknowledged { error, .. } => {
                log.is_refused = error == Some(ErrorCode::UnknownServerError)
            }
            Event::ShareProcessed { offset, has_failed: false, .. } => {
                let (times, first) = &mut log.records.entry(offset.0).or_default().processed;
                (*times, *first) = (*times + 1, if *times == 0 { now } else { *first });
            }
            _ => {}
        }
    }
}

impl SharedLog {
    /// Whether a leader has ever loaded its state.
    pub(crate) fn was_used(&self) -> bool {
        self.used.is_some()
    }

    /// Whether its state was initialised after a leader has last loaded it.
    pub(crate) fn was_reset_since_use(&self) -> bool {
        self.used.is_none_or(|(_, last)| last <= self.reset_at)
    }

    /// Whether a state in use was replaced by an empty one, and not by an operator as far as is known.
    pub(crate) fn was_replaced(&self) -> bool {
        self.is_initialized_again || self.replaced.is_some()
    }

    /// A leader uses the state. That shows whether its last initialisation was without an operator.
    fn goes_on(&mut self, is_without_operator: bool) {
        if let Some(former) = self.replaced.take().filter(|_| is_without_operator) {
            (self.reset_at, self.is_initialized_again) = (former, true);
        }
    }

    /// The first offset since its beginning that has no final state.
    pub fn first_open(&self) -> u64 {
        self.records
            .range(self.began..)
            .find(|(_, it)| it.ended.is_none())
            .map_or(self.end, |(offset, _)| *offset)
    }

    /// The deliveries of a broker that a batch is about. A later delivery has a greater count.
    fn deliveries(&mut self, node: NodeId, records: &StateBatch) -> impl Iterator<Item = &mut Delivery> {
        let (range, count) = (offsets(records), records.deliveries);
        let open = self.leaders.get_mut(&node).map(|it| it.open.range_mut(range));
        open.into_iter().flatten().map(|(_, it)| it).filter(move |it| it.count == count)
    }

    /// Notes a state that is not final. It may be written although its leader never learns so.
    fn release(&mut self, records: &StateBatch) {
        if !records.state.is_final() {
            for (_, it) in self.records.range_mut(offsets(records)) {
                it.released_in = it.released_in.max(records.deliveries);
            }
        }
    }

    /// Notes a final state. With `is_sure` the leader cannot take it back.
    fn end_records(&mut self, node: NodeId, records: &StateBatch, is_sure: bool) {
        if !records.state.is_final() {
            return;
        }
        self.records.range_mut(offsets(records)).for_each(|(_, it)| it.ended = Some(records.state));
        if let Some(leader) = self.leaders.get_mut(&node).filter(|_| is_sure) {
            offsets(records).for_each(|offset| _ = leader.open.remove(&offset));
            leader.done.extend(offsets(records));
        }
    }
}
