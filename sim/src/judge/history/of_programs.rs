//! Finds the record of a program that a consumer has read.
//!
//! The values of Trial's own producers name their records. Those of a program may repeat, so the offset counts, too.

use trial_model::units::Offset;

use super::{History, SendOutcome, Value};
use crate::judge::state::Lookup;

/// The records of programs, by their indexes in the history.
#[derive(Default)]
pub(super) struct ProgramRecords {
    /// The last one that was acknowledged at each offset of a partition.
    acknowledged: Lookup<(u32, Offset), u32>,
    /// All that were sent to a partition with a value.
    sent: Lookup<(u32, Value), Vec<u32>>,
}

impl ProgramRecords {
    pub(super) fn sent(&mut self, place: u32, value: Value, record: u32) {
        self.sent.entry((place, value)).or_default().push(record);
    }

    pub(super) fn acknowledged(&mut self, place: u32, offset: Offset, record: u32) {
        self.acknowledged.insert((place, offset), record);
    }
}

impl History {
    /// The record that was acknowledged at this offset with this value.
    #[inline]
    pub(super) fn acknowledged_to_program(&self, place: u32, offset: Offset, value: Value) -> Option<u32> {
        let known = &self.of_programs.acknowledged;
        let record = if known.is_empty() { None } else { known.get(&(place, offset)).copied() };
        record.filter(|record| self.records[*record as usize].value == value)
    }

    /// A record with this value that may lie anywhere: the oldest without an answer, or else the last one. A library may
    /// have sent it twice.
    pub(super) fn sent_by_program(&self, place: u32, value: Value) -> Option<u32> {
        let all = self.of_programs.sent.get(&(place, value))?;
        let open = all
            .iter()
            .rev()
            .take_while(|record| self.records[**record as usize].outcome == SendOutcome::InFlight);
        open.last().or(all.last()).copied()
    }
}
