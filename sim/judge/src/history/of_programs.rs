//! Where consumers have read the values of programs.
//!
//! The values of Trial's own producers name their records. Those of a program may repeat, and a consumer may read one before
//! its acknowledgement. So the history only notes each sighting, and the ledger finds its record at the end.

use trial_model::units::Offset;

use super::{History, Value};
use crate::state::Lookup;

/// A value of a program at an offset.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sighting {
    pub(crate) place: u32,
    pub(crate) offset: Offset,
    pub(crate) value: Value,
    pub(crate) is_audited: bool,
}

#[derive(Default)]
pub(super) struct ProgramRecords {
    /// The last record that was acknowledged with a value at an offset of a partition.
    acknowledged: Lookup<(u32, Offset, Value), u32>,
    /// The values that were sent to each partition.
    sent: Lookup<(u32, Value), ()>,
    sightings: Vec<Sighting>,
    index: Lookup<(u32, Offset, Value), u32>,
}

impl ProgramRecords {
    pub(super) fn sent(&mut self, place: u32, value: Value) {
        self.sent.insert((place, value), ());
    }

    pub(super) fn acknowledged(&mut self, place: u32, offset: Offset, value: Value, record: u32) {
        self.acknowledged.insert((place, offset, value), record);
    }

    #[inline]
    pub(super) fn acknowledged_at(&self, place: u32, offset: Offset, value: Value) -> Option<u32> {
        if self.acknowledged.is_empty() {
            None
        } else {
            self.acknowledged.get(&(place, offset, value)).copied()
        }
    }

    /// Notes a sighting, and returns its index. `None` if no program has sent the value.
    pub(super) fn sighted(&mut self, it: Sighting) -> Option<u32> {
        self.sent.get(&(it.place, it.value))?;
        let nth = *self.index.entry((it.place, it.offset, it.value)).or_insert_with(|| {
            self.sightings.push(it);
            self.sightings.len() as u32 - 1
        });
        self.sightings[nth as usize].is_audited |= it.is_audited;
        Some(nth)
    }
}

impl History {
    pub(crate) fn sightings(&self) -> &[Sighting] {
        &self.of_programs.sightings
    }
}
