//! The records of `__share_group_state`, in Kafka's encoding: `ShareSnapshotValue` and `ShareUpdateValue`.

use alloc::vec::Vec;

use crate::{
    group::spelling::{Reader, Writer},
    protocol::share::{RecordState, ShareState, StateBatch},
    time::Timestamp,
    units::{GroupId, Offset, TopicPartition},
};

/// A record of a share coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateRecord {
    /// The group.
    pub group: GroupId,
    /// The partition that it reads.
    pub partition: TopicPartition,
    /// `None` is a tombstone.
    pub value: Option<StateValue>,
}

/// A whole state, or a change of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateValue {
    /// The number of the snapshot that this is, or that it changes.
    pub snapshot: i32,
    /// Only a snapshot has these: when its state was made, and when it was written.
    pub times: Option<(Timestamp, Timestamp)>,
    /// The state. A change has no state epoch.
    pub state: ShareState,
}

const SNAPSHOT_KEY: i16 = 0;
const UPDATE_KEY: i16 = 1;

impl StateRecord {
    /// The encoded key.
    pub fn key(&self) -> Vec<u8> {
        let mut out = Writer::default();
        let is_update = self.value.as_ref().is_some_and(|it| it.times.is_none());
        out.i16(if is_update { UPDATE_KEY } else { SNAPSHOT_KEY });
        out.string(self.group.as_str());
        out.topic(self.partition.topic);
        out.i32(self.partition.partition.cast_signed());
        out.done()
    }

    /// The encoded value. `None` for a tombstone.
    pub fn value(&self) -> Option<Vec<u8>> {
        let StateValue { snapshot, times, state } = self.value.as_ref()?;
        let mut out = Writer::default();
        out.i16(0);
        out.i32(*snapshot);
        times.iter().for_each(|_| out.i32(state.state_epoch));
        out.i32(state.leader_epoch);
        out.i64(state.start.map_or(-1, |it| it.0.cast_signed()));
        times.iter().flat_map(|(made, written)| [made, written]).for_each(|it| out.i64(it.0));
        out.count(Some(state.batches.len()));
        for batch in &state.batches {
            out.i64(batch.first.0.cast_signed());
            out.i64(batch.last.0.cast_signed());
            out.i8(batch.state as i8);
            out.i16(batch.deliveries.cast_signed());
            out.tags(&[]);
        }
        let done = [(0, state.done.to_be_bytes().to_vec())];
        out.tags(if state.done == -1 { &[] } else { &done });
        Some(out.done())
    }

    /// Decodes a record. `None` if its kind or version is unknown, or if it is malformed.
    pub fn decode(key: &[u8], value: Option<&[u8]>) -> Option<StateRecord> {
        let mut key = Reader::new(key);
        let kind = key.i16().filter(|it| [SNAPSHOT_KEY, UPDATE_KEY].contains(it))?;
        let group = GroupId(key.string()?);
        let partition = TopicPartition::new(key.topic()?, u32::try_from(key.i32()?).ok()?);
        let value = match value {
            Some(value) => Some(read_value(Reader::new(value), kind == SNAPSHOT_KEY)?),
            None => None,
        };
        Some(StateRecord { group, partition, value })
    }
}

fn read_value(mut from: Reader<'_>, is_snapshot: bool) -> Option<StateValue> {
    let offset = |number: i64| u64::try_from(number).ok().map(Offset);
    from.i16().filter(|version| *version == 0)?;
    let snapshot = from.i32()?;
    let state_epoch = if is_snapshot { from.i32()? } else { 0 };
    let (leader_epoch, start) = (from.i32()?, offset(from.i64()?));
    let times = if is_snapshot { Some((Timestamp(from.i64()?), Timestamp(from.i64()?))) } else { None };
    let mut batches = Vec::new();
    for _ in 0..from.count()?? {
        let (first, last) = (offset(from.i64()?)?, offset(from.i64()?)?);
        let (state, deliveries) = (RecordState::from_code(from.i8()?)?, from.i16()?.cast_unsigned());
        from.tagged(u32::MAX)?;
        batches.push(StateBatch { first, last, state, deliveries });
    }
    let done = from.tagged(0)?.map_or(Some(-1), |mut it| it.i32())?;
    Some(StateValue {
        snapshot,
        times,
        state: ShareState { state_epoch, leader_epoch, start, done, batches },
    })
}
