//! Kafka's bug `hidden_aborts`: a follower's transaction index ends the search for aborted transactions too early.
//!
//! Kafka: `ProducerStateManager.lastStableOffset` and `TransactionIndex.collectAbortedTxns`.

use super::Log;
use crate::{record::batch::Batch, units::Offset};

impl Log {
    /// Gives the index entries of these batches, which one fetch has brought, the last stable offsets that Kafka writes.
    ///
    /// Kafka takes the first transaction of another producer, even if it begins behind the marker. It appends a fetch to one
    /// segment, so no entry reaches into the next.
    pub(crate) fn overstate_stable_offsets(&mut self, fetched: &[Batch]) {
        for (nth, marker) in fetched.iter().enumerate().filter(|(_, it)| it.is_control()) {
            let (last, at) = (marker.base_offset(), self.segment_of(marker.base_offset()));
            let segment = &mut self.segments[at];
            let Ok(entry) = segment.aborted.binary_search_by_key(&last, |it| it.last) else { continue };
            let entry = &mut segment.aborted[entry];
            let mut later = fetched[nth..].iter().filter(|it| it.is_transactional() && !it.is_control());
            if entry.last_stable == marker.end_offset()
                && let Some(other) =
                    later.find(|it| it.header().producer.map(|it| it.id) != Some(entry.producer))
                && other.base_offset() < segment.end
            {
                entry.last_stable = other.base_offset();
            }
        }
    }

    /// A response whose records end at `end` names the aborted transactions that begin before this offset. It is `end`, unless
    /// an overstated entry calls everything stable up to the next entry of the offset index.
    pub(crate) fn finds_aborts_before(&self, end: Offset) -> Offset {
        let segment = &self.segments[self.segment_of(end.before().unwrap_or(end))];
        let searched = segment.indexed_from(end).max(end);
        let stop = segment.aborted.iter().find(|it| it.last_stable >= searched);
        stop.map_or(end, |it| it.last.next().min(end))
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;
    use crate::{
        disk::DiskWork,
        log::{
            config::LogConfig,
            markers::EndMarker,
            testing::{at, tiny, transactional_at},
        },
        museum::Museum,
        protocol::transactions::TransactionResult,
        time::Timestamp,
        units::{LeaderEpoch, ProducerEpoch, ProducerId, TopicId, TopicPartition},
    };

    /// `a` and `b` are records of two producers, and `A` aborts the transaction of the first.
    fn batch((kind, base): (char, u64)) -> Batch {
        let id = ProducerId(u64::from(kind == 'b'));
        if kind != 'A' {
            return transactional_at(id, 0, base as u32, base);
        }
        let marker = EndMarker { result: TransactionResult::Abort, coordinator: None };
        let mut batch = marker.batch(id, ProducerEpoch(0), Timestamp(0));
        batch.assign(Offset(base), LeaderEpoch(1));
        batch
    }

    #[test]
    fn only_a_short_read_of_one_fetch_misses_an_abort() {
        for (case, fetches, index_interval_bytes, end, named) in [
            ("hidden", "aAaAb", 1, 4, 1),
            ("the read passes the other transaction", "aAaAb", 1, 5, 2),
            ("the next index entry does", "aAaAb", 4_096, 4, 2),
            ("two fetches", "aAaA b", 1, 4, 2),
            ("no other producer", "aAaAa", 1, 4, 2),
            ("the other transaction was open before", "baAaAb", 1, 5, 2),
        ] {
            let (config, mut disk) = (LogConfig { index_interval_bytes, ..tiny() }, DiskWork::default());
            let partition = TopicPartition::new(TopicId(7), 0);
            let mut log = Log::create(partition, config, Offset::ZERO, at(0), Museum::CLOSED, &mut disk);
            for fetch in fetches.split(' ') {
                let batches = Vec::from_iter(fetch.chars().zip(log.end().0..).map(batch));
                for it in &batches {
                    log.append_follower(at(0), it.clone(), &mut disk, &mut Vec::new())
                        .expect("it is the next");
                }
                log.overstate_stable_offsets(&batches);
            }
            let aborted = log.aborted_between(Offset::ZERO, log.finds_aborts_before(Offset(end)));
            assert_eq!(aborted.len(), named, "{case}");
        }
    }
}
