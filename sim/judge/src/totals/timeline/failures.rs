//! When records were lost, expired, skipped or processed again. The sums are those of the totals.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    protocol::ErrorCode,
    time::Instant,
    units::{NodeId, Offset, TopicPartition},
};

use super::{Past, series::Steps};
use crate::{
    ledger::{ConsumedRecord, ConsumedState, ProducedState, Reader},
    totals::producers::senders,
};

/// What went wrong with a record, the worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RecordFailure {
    /// It was acknowledged or sent with `acks=0`, and is gone.
    Lost,
    /// The reader's position is past it.
    Skipped,
    /// It was deleted before the reader got it.
    Deleted,
    /// A share group has archived it.
    Archived,
    /// The send failed after `delivery.timeout.ms` or `max.block.ms`.
    Expired,
    /// The send failed with another error.
    Rejected,
    /// The reader processed it again.
    Reprocessed,
    /// The producer or the run ended before the response.
    Unanswered,
    /// A program or a share group got it again.
    Redelivered,
}

/// The records of one client that failed in one way.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailureSeries {
    /// The producer or the group.
    pub client: String,
    /// What went wrong.
    pub kind: RecordFailure,
    /// The records in each step. Errors and duplicates count when they occur, all others at their send time.
    pub records: Vec<u64>,
}

fn add(all: &mut Vec<FailureSeries>, steps: Steps, client: &str, kind: RecordFailure, at: Instant) {
    let nth = all.iter().position(|it| it.kind == kind && it.client == client).unwrap_or_else(|| {
        all.push(FailureSeries { client: client.into(), kind, records: vec![0; steps.count] });
        all.len() - 1
    });
    all[nth].records[steps.nth(at)] += 1;
}

impl Past<'_> {
    pub(super) fn failed_sends(&self) -> Vec<FailureSeries> {
        let names: BTreeMap<NodeId, &str> =
            senders(self.scene).map(|it| (it.node, it.application.as_str())).collect();
        let placed =
            self.scene.history.records.iter().zip(&self.ledger.produced).filter(|it| !it.1.is_of_audit);
        let placed = placed.map(|(sent, it)| (sent.node, it.state, it.from, it.until));
        let unplaced = self.ledger.unplaced.iter().map(|it| (it.node, it.state, it.from, it.until));
        let (steps, mut all) = (self.steps(), Vec::new());
        for (node, state, from, until) in placed.chain(unplaced) {
            let (kind, at) = match state {
                ProducedState::Lost | ProducedState::UnconfirmedLost => (RecordFailure::Lost, from),
                ProducedState::Abandoned | ProducedState::Pending => (RecordFailure::Unanswered, from),
                ProducedState::Rejected => {
                    match self.chronicle.nodes.get(&node).and_then(|it| it.send_error.at(until)) {
                        // A producer retries both errors until its time is up.
                        Some(ErrorCode::RequestTimedOut | ErrorCode::UnknownTopicOrPartition) => {
                            (RecordFailure::Expired, until)
                        }
                        _ => (RecordFailure::Rejected, until),
                    }
                }
                _ => continue,
            };
            if let Some(name) = names.get(&node) {
                add(&mut all, steps, name, kind, at);
            }
        }
        all
    }

    pub(super) fn failed_reads(&self, reader: &Reader) -> Vec<FailureSeries> {
        let (steps, origins) = (self.steps(), &self.ledger.origins);
        let (mut all, mut processed) = (Vec::new(), BTreeSet::new());
        let mut repeats: Vec<(ConsumedRecord, RecordFailure, u16)> = Vec::new();
        for it in self.ledger.consumed(reader) {
            if it.handling.deliveries > 1 {
                repeats.push((it, RecordFailure::Redelivered, it.handling.deliveries - 1));
            }
            let kind = match it.state {
                ConsumedState::Skipped => RecordFailure::Skipped,
                ConsumedState::Deleted => RecordFailure::Deleted,
                ConsumedState::Archived => RecordFailure::Archived,
                ConsumedState::Processed | ConsumedState::Uncommitted => {
                    // Results of the same input count as one record.
                    let is_first = origins.is_empty() || processed.insert(origins.of(it.record));
                    let again = it.handling.times - u16::from(is_first);
                    repeats.extend((again > 0).then_some((it, RecordFailure::Reprocessed, again)));
                    continue;
                }
                _ => continue,
            };
            add(&mut all, steps, &reader.name, kind, self.scene.history.records[it.record as usize].at);
        }
        let reads = self.reads(reader, repeats.iter().map(|it| it.0.record));
        for (it, kind, times) in repeats {
            // Without a known read, a duplicate counts at the time of the original.
            let latest = self.position(it.record).and_then(|it| reads.get(&it)).into_iter().flatten().rev();
            for at in latest.copied().chain(std::iter::repeat(it.handling.at)).take(usize::from(times)) {
                add(&mut all, steps, &reader.name, kind, at);
            }
        }
        all
    }

    fn position(&self, record: u32) -> Option<(TopicPartition, Offset)> {
        let sent = &self.scene.history.records[record as usize];
        let offset = self.ledger.produced[record as usize].offset.or(sent.read_at)?;
        Some((self.scene.history.partitions[sent.place as usize].id, offset))
    }

    /// When the reader got each of these records.
    fn reads(
        &self,
        reader: &Reader,
        records: impl Iterator<Item = u32>,
    ) -> BTreeMap<(TopicPartition, Offset), BTreeSet<Instant>> {
        let mut times: BTreeMap<(TopicPartition, Offset), BTreeSet<Instant>> =
            records.filter_map(|it| Some((self.position(it)?, BTreeSet::new()))).collect();
        if times.is_empty() {
            return times;
        }
        for (id, past) in &self.chronicle.partitions {
            for &(at, (from, to)) in
                reader.nodes.iter().filter_map(|node| past.read.get(node)).flat_map(|it| &it.0)
            {
                for (_, all) in times.range_mut((*id, from)..(*id, to.max(from))) {
                    all.insert(at);
                }
            }
        }
        times
    }
}
