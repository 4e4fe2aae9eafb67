//! Are the sequence numbers of every producer in the log without gaps or repetitions? (`WB-Producer`)

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    event::{Event, EventKind, ReplicaRole},
    log::batch::ProducerStamp,
    time::Instant,
    units::{NodeId, Offset, ProducerEpoch, ProducerId, Sequence, TopicPartition},
};
use trial_trace::clock::EPOCH;

use super::{Check, Cited, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::{LoggedBatch, Lookup, Partition};

declare! {
    safety(producer_state_matches_log, "WB-Producer");
    about "In the committed log the sequence numbers of a producer epoch have no gaps and no repetitions (KIP-98).";
    needs [CompactionLines];
    judged_by Check: ProducerStateMatchesLog::default();
    leads_to [no_duplicates acked_records_are_readable producers_fail_for_a_reason];
    relies_on OwnTopic;
    finds BatchOfOldProducerEpoch "producer sequence comes from an epoch that is over in {partition}"
        ["batch" "producer" "before it"];
    finds ProducerEpochBeginsInMiddle "producer sequence begins a new epoch in the middle in {partition}"
        ["batch" "producer" "before it"];
    finds SequenceRepeated "producer sequence stands there twice in {partition}"
        ["batch" "producer" "before it"] as AppendedTwice;
    finds SequenceSkipped "producer sequence leaves a gap in {partition}" ["batch" "producer" "before it"];
}

/// Kafka's default of `producer.id.expiration.ms`.
const NEVER: Duration = Duration::from_secs(86_400);

#[derive(Clone, Copy)]
struct LastBatch {
    epoch: ProducerEpoch,
    next: Sequence,
    end: Offset,
    /// The batch's timestamp, from which its producer expires. A batch may be committed long after it.
    at: Instant,
    /// Whether this part of the log was already compacted when the batch was committed. Batches around it may then be
    /// missing.
    cleaned: bool,
    /// Whether a compaction may have removed the batch. Compaction keeps only the newest batch of each producer. That
    /// batch can be uncommitted and be truncated later. A new replica then does not know the producer.
    superseded: bool,
}

/// For each partition, the last committed batch of each producer, and how many losses the partition had at that time. A
/// further loss clears the batches.
#[derive(Default)]
struct ProducerStateMatchesLog {
    partitions: Lookup<TopicPartition, (usize, BTreeMap<ProducerId, LastBatch>)>,
    /// The timestamps of batches that are not committed yet, by their CRC. Empty if no producer can expire.
    stamped: Lookup<u32, Instant>,
}

impl Check for ProducerStateMatchesLog {
    fn hears(&self) -> Hears {
        Hears {
            // A leader that begins with a higher high watermark than the last one commits records, too.
            after: &[
                EventKind::HighWatermarkAdvanced,
                EventKind::LeaderStarted,
                EventKind::LogCleaned,
                EventKind::Appended,
            ],
            ..Hears::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        if let Event::Appended { role, producer, crc, max_timestamp, .. } = event {
            if *role == ReplicaRole::Leader
                && producer.is_some()
                && scene.setup.patience.producer_expiration < NEVER
            {
                let since_start = u64::try_from(max_timestamp.0.saturating_sub(EPOCH.0)).unwrap_or(0);
                self.stamped.insert(*crc, scene.at.min(Instant::ZERO + Duration::from_millis(since_start)));
            }
            return;
        }
        let Some(partition) = event.partition().and_then(|id| scene.cluster.partition(id)) else { return };
        if let Event::LogCleaned { to, .. } = event {
            return self.cleaned(scene.node, partition, *to);
        }
        for entry in partition.grown.iter().filter(|entry| !entry.control) {
            // Markers have no sequence numbers, nor have the offsets that a coordinator writes for a transaction.
            if let Some(stamp) = entry.producer.as_ref().filter(|it| it.base_sequence != Sequence::NONE) {
                self.committed(scene, partition, entry, stamp, found);
            }
        }
    }
}

impl ProducerStateMatchesLog {
    /// A replica has compacted its log up to `to`.
    fn cleaned(&mut self, node: NodeId, partition: &Partition, to: Offset) {
        let Some((_, producers)) = self.partitions.get_mut(&partition.id) else { return };
        let Some(replica) = partition.replica(node) else { return };
        for entry in &replica.tail {
            let last = entry.producer.and_then(|stamp| producers.get_mut(&stamp.id));
            if let Some(last) = last.filter(|last| last.end <= to && last.end <= entry.base) {
                last.superseded = true;
            }
        }
    }

    fn committed(
        &mut self,
        scene: Scene<'_>,
        partition: &Partition,
        entry: &LoggedBatch,
        stamp: &ProducerStamp,
        found: &mut Found,
    ) {
        let (losses, producers) = self.partitions.entry(partition.id).or_default();
        if *losses != partition.losses.len() {
            *losses = partition.losses.len();
            producers.clear();
        }
        let next = stamp.base_sequence.plus(entry.end - entry.base);
        let cleaned = entry.base < partition.committed_log.cleaned.max(partition.committed_log.copied);
        let at = self.stamped.remove(&entry.crc).unwrap_or(scene.at);
        let now = LastBatch { epoch: stamp.epoch, next, end: entry.end, at, cleaned, superseded: false };
        let Some(last) = producers.insert(stamp.id, now) else { return };
        // A replica rebuilds producer state from records. Once all records of a producer are deleted, a new replica
        // does not know the producer and accepts any sequence number, also a repeated one (KIP-360).
        let forgotten = last.superseded
            || scene.may_forget_transactions(partition)
            || last.end <= partition.committed_log.start
            || scene.at.since(last.at) >= scene.setup.patience.producer_expiration;
        let wrong = if stamp.epoch < last.epoch {
            (!forgotten).then_some((Finding::BatchOfOldProducerEpoch, "is of an old producer epoch"))
        } else if stamp.epoch > last.epoch {
            (stamp.base_sequence != Sequence(0) && !forgotten).then_some((
                Finding::ProducerEpochBeginsInMiddle,
                "starts a new producer epoch, but not at 0,",
            ))
        } else if stamp.base_sequence == last.next {
            None
        } else if stamp.base_sequence.since(last.next).0 > u64::from(u32::MAX / 4) {
            (!forgotten).then_some((Finding::SequenceRepeated, "is repeated"))
        } else {
            (!forgotten && !cleaned && !last.cleaned).then_some((Finding::SequenceSkipped, "leaves a gap"))
        };
        let Some((finding, wrong)) = wrong else { return };
        found.report(INFO.name, |n| {
            Violation::new(
                finding,
                format!(
                    "producer {} sequence {} {wrong} in {}",
                    stamp.id,
                    stamp.base_sequence,
                    Name(n, partition.id)
                ),
            )
            .in_partition(partition.id)
            .of_record(entry.base)
            .decided(Cited::append_of(partition.id, entry.base))
            .against(Cited::append_of(partition.id, last.end.before().unwrap_or_default()))
            .line(Label::Batch, format!("@{}..{} epoch {}", entry.base, entry.end, entry.epoch))
            .line(
                Label::Producer,
                format!("{} epoch {} sequence {}", stamp.id, stamp.epoch, stamp.base_sequence),
            )
            .line(
                Label::BeforeIt,
                format!("epoch {}, next sequence {}, to @{}", last.epoch, last.next, last.end),
            )
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{event::LogStartReason, units::LeaderEpoch};

    use super::{Event, INFO, Offset};
    use crate::testing::*;

    fn commit(bench: &mut Bench, base: u64, epoch: u16, sequence: u32) {
        let crc = base as u32;
        for (node, role) in [(b(1), Leader), (b(2), Follower), (b(3), Follower)] {
            bench.append_as(node, role, P, base, 1, crc, stamp(9, epoch, sequence));
        }
        bench.hw(1, 1, base + 1, &[1, 2, 3]);
    }

    #[test]
    fn a_repeated_sequence_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        commit(&mut bench, 0, 0, 0);
        commit(&mut bench, 1, 0, 0);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_batch_that_is_committed_as_a_leader_begins_counts() {
        let mut bench = Bench::of(INFO.name).begun();
        commit(&mut bench, 0, 0, 0);
        for (node, role) in [(b(1), Leader), (b(2), Follower), (b(3), Follower)] {
            bench.append_as(node, role, P, 1, 1, 1, stamp(9, 0, 1));
        }
        let (epoch, isr) = (LeaderEpoch(2), set(&[1, 2, 3]));
        let (log_end, high_watermark) = (Offset(2), Offset(2));
        bench.elect(2, 2, &[1, 2, 3]);
        bench.say(b(2), Event::LeaderStarted { partition: P, epoch, log_end, high_watermark, isr });
        for (node, role) in [(b(2), Leader), (b(1), Follower), (b(3), Follower)] {
            bench.append_as(node, role, P, 2, 2, 2, stamp(9, 0, 2));
        }
        bench.hw(2, 2, 3, &[1, 2, 3]);
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn deleted_records_may_be_written_again() {
        for (start, fired) in [(1, 0), (0, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            commit(&mut bench, 0, 0, 0);
            let (from, to, why) = (Offset(0), Offset(start), LogStartReason::DeleteRecords);
            bench.say(b(1), Event::LogStartMoved { partition: P, from, to, why });
            commit(&mut bench, 1, 0, 0);
            assert_eq!(bench.fired(), fired);
        }
    }

    /// The batches have the timestamp of the run's start, and are committed much later.
    #[test]
    fn a_producer_expires_by_the_timestamp_of_its_batch() {
        for (committed_after, fired) in [(29, 0), (20, 1)] {
            let expiration = super::Duration::from_secs(30);
            let mut bench = Bench::with(INFO.name, |it| it.patience.producer_expiration = expiration).begun();
            commit(bench.wait(committed_after), 0, 0, 0);
            commit(bench.wait(2), 1, 1, 2);
            assert_eq!(bench.fired(), fired);
        }
    }

    /// A request that the producer gave up long ago arrives at a leader that does not know the producer's next epoch.
    #[test]
    fn a_producer_epoch_without_records_is_unknown() {
        for (start, fired) in [(2, 0), (1, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            commit(&mut bench, 0, 0, 0);
            commit(&mut bench, 1, 1, 0);
            let (from, to, why) = (Offset(0), Offset(start), LogStartReason::DeleteRecords);
            bench.say(b(1), Event::LogStartMoved { partition: P, from, to, why });
            commit(&mut bench, 2, 0, 1);
            assert_eq!(bench.fired(), fired);
        }
    }

    /// Broker 1 leads and has a second batch of the producer, which is not committed yet. Its cleaner removes the first
    /// batch. Broker 2 copies the compacted log, becomes the leader, and does not know the producer.
    #[test]
    fn a_batch_that_compaction_removed_for_an_uncommitted_one_is_unknown() {
        for (has_newer, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            commit(&mut bench, 0, 0, 0);
            if has_newer {
                bench.append_as(b(1), Leader, P, 1, 1, 7, stamp(9, 0, 1));
            }
            let (from, to, kept, dropped) = (Offset(0), Offset(1), 0, 1);
            bench.say(b(1), Event::LogCleaned { partition: P, from, to, kept, dropped });
            for (node, role) in [(b(2), Leader), (b(3), Follower)] {
                bench.append_as(node, role, P, 1, 2, 8, stamp(9, 2, 42));
            }
            bench.hw(2, 1, 2, &[2, 3]);
            assert_eq!(bench.fired(), fired);
        }
    }

    #[test]
    fn contiguous_sequences_and_a_new_epoch_pass() {
        let mut bench = Bench::of(INFO.name).begun();
        for (base, epoch, sequence) in [(0, 0, 0), (1, 0, 1), (2, 1, 0), (3, 1, 1)] {
            commit(&mut bench, base, epoch, sequence);
        }
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn a_gap_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        commit(&mut bench, 0, 0, 0);
        commit(&mut bench, 1, 0, 2);
        assert_eq!(bench.fired(), 1);
    }
}
