//! Compaction keeps the newest record of every key, and deleted keys never come back, whenever the node
//! crashes.

mod crashing;
mod drawn;
mod gaps;
mod transactions;

use alloc::{collections::BTreeMap, string::String, vec::Vec};
use core::time::Duration;

use super::*;
use crate::{
    config::CleanupPolicy,
    disk::{DiskReply, DiskRequest},
    log::{
        ColdReadResult, LogProgress, LogRead,
        config::LogConfig,
        producers::Producers,
        recovery::{LogLoader, RecoveryHints, logs_of},
        testing::{PARTITION, TestDisk, tiny},
    },
    museum::Museum,
    record::{batch::ProducerStamp, codec::BatchBuilder},
    rng::Rng,
    time::Instant,
    units::{LeaderEpoch, ProducerEpoch, ProducerId, Sequence},
};

const HOUR: u64 = 3_600_000;

fn at(millis: u64) -> Now {
    Now { monotonic: Instant(millis * 1_000_000), wall: Timestamp(millis as i64) }
}

/// A log with tiny segments that is cleaned as soon as it has a dirty segment.
fn compacted() -> LogConfig {
    LogConfig {
        cleanup_policy: CleanupPolicy::Compact,
        min_cleanable_dirty_ratio: Ratio(0, 1),
        delete_retention_ms: Duration::from_millis(HOUR),
        ..tiny()
    }
}

/// The latest offset and value of each key.
type LatestValues = BTreeMap<String, (Offset, String)>;

/// A log with its disk, and everything that was appended to it.
#[derive(Clone)]
struct Bench {
    log: Log,
    disk: TestDisk,
    work: DiskWork,
    events: Vec<Event>,
    now: u64,
    appended: BTreeMap<String, (Offset, Option<String>)>,
}

impl Bench {
    fn new(config: LogConfig) -> Bench {
        Bench::with(config, Museum::CLOSED)
    }

    fn with(config: LogConfig, museum: Museum) -> Bench {
        let mut work = DiskWork::new();
        let log = Log::create(PARTITION, config, Offset(0), at(0), museum, &mut work);
        let (disk, events, appended) = (TestDisk::default(), Vec::new(), BTreeMap::new());
        let mut bench = Bench { log, disk, work, events, now: 1_000, appended };
        bench.settle();
        bench
    }

    /// Carries out all disk requests.
    fn settle(&mut self) -> Vec<LogProgress> {
        let mut all = Vec::new();
        while !self.work.is_empty() {
            let request = self.work.remove(0);
            all.push(self.perform(request));
        }
        all
    }

    fn perform(&mut self, request: DiskRequest) -> LogProgress {
        let reply = self.disk.perform(request);
        self.handle_reply(&reply)
    }

    fn handle_reply(&mut self, reply: &DiskReply) -> LogProgress {
        let now = at(self.now);
        self.log.on_disk(now, reply, &mut self.work, &mut self.events).expect("no disk operation failed")
    }

    /// Appends one batch of keys with their values. `None` is a tombstone.
    fn append(&mut self, producer: Option<ProducerStamp>, records: &[(&str, Option<&str>)]) {
        let mut builder = BatchBuilder::new();
        for (key, value) in records {
            let time = Timestamp(self.now as i64);
            builder.push(time, Some(key.as_bytes()), value.map(str::as_bytes), &[]);
        }
        if let Some(stamp) = producer {
            builder.producer(stamp);
        }
        let base = self.log.end();
        let (work, events) = (&mut self.work, &mut self.events);
        self.log
            .append_leader(at(self.now), builder.build(), LeaderEpoch(1), work, events)
            .expect("the leader's log accepts the batch");
        for (nth, (key, value)) in (0u64..).zip(records) {
            self.appended.insert(String::from(*key), (Offset(base.0 + nth), value.map(String::from)));
        }
        self.now += 10;
    }

    /// Begins a new segment, so that everything before can be cleaned, and flushes.
    fn roll(&mut self) {
        self.log.roll(&mut self.work, &mut self.events);
        self.append(None, &[("roller", Some("still here"))]);
        self.log.flush(&mut self.work);
        self.settle();
    }

    fn begin(&mut self) -> bool {
        let Some(cleanable) = self.log.cleanable(at(self.now), self.log.end()) else { return false };
        self.log.clean(at(self.now), cleanable, &mut self.work);
        true
    }

    fn clean(&mut self) -> bool {
        let begun = self.begin();
        let ended = self.settle().iter().filter(|progress| progress.cleaned).count();
        assert_eq!(ended, usize::from(begun), "every cleaning that begins must end");
        begun
    }

    /// Every batch from `from` on, with cold reads where needed.
    fn batches(&mut self, from: Offset) -> Vec<Batch> {
        let (mut all, mut next): (Vec<Batch>, _) = (Vec::new(), from);
        while next < self.log.end() {
            let batches = match self
                .log
                .read(next, self.log.end(), 300, true)
                .expect("the offset is within the log")
            {
                LogRead::Batches(batches) => batches,
                LogRead::Cold(cold) => {
                    self.log.begin_cold(cold, 7, &mut self.work);
                    let done =
                        self.settle().into_iter().find_map(|p| p.cold).expect("the cold read is answered");
                    match done.answer {
                        Ok(ColdReadResult::Batches(batches)) => batches,
                        other => panic!("the cold read must return batches: {other:?}"),
                    }
                }
            };
            next = batches.last().expect("the read returns at least one batch").end_offset();
            all.extend(batches);
        }
        all
    }

    /// What a consumer knows after it has read the whole log.
    fn view(&mut self) -> LatestValues {
        let mut view = LatestValues::new();
        for batch in self.batches(self.log.start()) {
            for record in batch.decode_records() {
                let record = record.expect("the record can be decoded");
                let text = |bytes: Bytes| {
                    String::from_utf8(bytes.to_vec()).expect("keys and values are valid UTF-8")
                };
                let key = text(record.key.expect("every record has a key"));
                match record.value {
                    Some(value) => drop(view.insert(key, (record.offset, text(value)))),
                    None => drop(view.remove(&key)),
                }
            }
        }
        view
    }

    /// What a consumer must know, according to what was appended.
    fn expected(&self) -> LatestValues {
        let valued = |(key, (offset, value)): (&String, &(Offset, Option<String>))| {
            Some((key.clone(), (*offset, value.clone()?)))
        };
        self.appended.iter().filter_map(valued).collect()
    }

    fn records(&mut self) -> usize {
        self.batches(Offset(0)).iter().map(|batch| batch.header().record_count as usize).sum()
    }

    fn load(&mut self, hints: RecoveryHints) {
        self.work.clear();
        let cleaned = self.log.cleaned();
        let mut loaded = self.disk.load(self.log.config().clone(), hints, &mut self.events);
        loaded.log.restore_cleaned(cleaned);
        self.log = loaded.log;
    }
}

fn stamp(id: u64, sequence: u32) -> Option<ProducerStamp> {
    Some(ProducerStamp { id: ProducerId(id), epoch: ProducerEpoch(0), base_sequence: Sequence(sequence) })
}

const LONG: &str = "a value that takes some room, so that segments come to their end soon enough";

/// A log in which every key has several records, and some keys end with a tombstone.
fn with_old_records() -> Bench {
    let mut bench = Bench::new(compacted());
    for round in 0..12 {
        for key in ["a", "b", "c"] {
            let value = alloc::format!("{key}{round} {LONG}");
            bench.append(None, &[(key, Some(&value)), ("x", Some(&value))]);
        }
    }
    bench.append(None, &[("b", None), ("x", None)]);
    bench.roll();
    bench
}

#[test]
fn the_newest_record_of_each_key_stays_at_its_offset() {
    let mut bench = with_old_records();
    let (end, before, size) = (bench.log.end(), bench.records(), bench.log.size());
    assert!(bench.log.segments().count() > 5);
    assert!(bench.clean());
    assert_eq!((bench.view(), bench.log.end()), (bench.expected(), end));
    assert!(bench.log.size() < size / 2);
    // These are a, c, the tombstones of b and x, and what was appended to the last segment.
    assert_eq!(bench.records(), 5);
    let cleaned = Event::LogCleaned {
        partition: PARTITION,
        from: Offset(0),
        to: Offset(end.0 - 1),
        kept: 4,
        dropped: before as u64 - 5,
    };
    assert!(
        bench.events.contains(&cleaned),
        "the log must report what the cleaning removed: {:?}",
        bench.events.last()
    );
    assert!(!bench.clean(), "a second cleaning must find nothing to do");
    bench.roll();
    assert!(bench.clean());
    assert_eq!(bench.log.segments().count(), 2, "small segments are merged into one");
    assert_eq!(bench.view(), bench.expected());
}

#[test]
fn a_consumer_passes_over_segments_that_have_only_a_placeholder() {
    let mut bench = Bench::new(compacted());
    let value = "v".repeat(600);
    (0..5).for_each(|_| bench.append(None, &[("key", Some(&value))]));
    bench.roll();
    assert!(bench.clean());
    assert!(bench.batches(Offset(0))[0].is_placeholder(), "a follower gets it");
    let Ok(LogRead::Cold(cold)) = bench.log.read_for(true, Offset(0), bench.log.end(), 300, true) else {
        panic!("the first segment is not in memory")
    };
    bench.log.begin_cold(cold, 7, &mut bench.work);
    let done = bench.settle().into_iter().find_map(|it| it.cold).expect("the cold read is answered");
    let Ok(ColdReadResult::Batches(batches)) = done.answer else { panic!("the cold read returns batches") };
    assert_eq!((batches[0].base_offset(), batches[0].header().record_count), (Offset(4), 1));
}

#[test]
fn a_tombstone_is_removed_after_delete_retention_ms_and_not_before() {
    let mut bench = with_old_records();
    bench.clean();
    let horizon = bench.batches(Offset(0)).iter().find_map(Batch::delete_horizon);
    assert_eq!(horizon, Some(Timestamp(bench.now as i64 + HOUR as i64)));
    bench.roll();
    bench.now += HOUR - 1_000;
    assert!(bench.clean());
    let tombstones = |bench: &mut Bench| {
        let all = bench.batches(Offset(0));
        all.iter().flat_map(|b| b.decode_records()).filter(|r| r.as_ref().unwrap().value.is_none()).count()
    };
    assert_eq!(tombstones(&mut bench), 2, "tombstones are kept until delete.retention.ms is over");
    bench.now += 1_000;
    bench.roll();
    assert!(bench.clean());
    assert_eq!(tombstones(&mut bench), 0);
    assert_eq!(bench.view(), bench.expected());
}

#[test]
fn the_last_batch_of_a_producer_stays_empty_and_keeps_its_sequence() {
    let mut bench = Bench::new(compacted());
    bench.append(stamp(7, 0), &[("a", Some("1"))]);
    bench.append(stamp(7, 1), &[("a", Some("2")), ("a", Some("3"))]);
    bench.append(None, &[("a", Some("4"))]);
    bench.roll();
    bench.clean();
    let left = bench.batches(Offset(0));
    let empty = left
        .iter()
        .find(|batch| batch.header().producer.is_some())
        .expect("the producer's last batch is kept without records");
    assert_eq!(
        (empty.header().record_count, empty.base_offset(), empty.last_offset()),
        (0, Offset(1), Offset(2))
    );
    bench.load(RecoveryHints::default());
    let producer = bench.log.producers().get(ProducerId(7)).expect("the log knows the producer");
    assert_eq!(producer.batches.last().map(|batch| batch.next_sequence()), Some(Sequence(3)));
    bench.append(stamp(7, 3), &[("a", Some("5"))]);
    assert_eq!(bench.view(), bench.expected());
}

#[test]
fn a_new_record_without_a_key_is_refused_and_an_old_one_is_removed() {
    let keyless = || {
        let mut builder = BatchBuilder::new();
        builder.push(Timestamp(1), None, Some(b"?"), &[]);
        builder.build()
    };
    let mut bench = Bench::new(tiny());
    let append = |bench: &mut Bench| {
        let (work, events) = (&mut bench.work, &mut bench.events);
        bench.log.append_leader(at(0), keyless(), LeaderEpoch(1), work, events)
    };
    append(&mut bench).expect("the topic is not compacted yet");
    bench.log.reconfigure(compacted());
    assert_eq!(append(&mut bench), Err(crate::protocol::ErrorCode::InvalidRecord));
    bench.append(None, &[("a", Some("1"))]);
    bench.roll();
    bench.clean();
    assert_eq!(bench.view(), bench.expected());
}

#[test]
fn uncommitted_young_and_active_segments_are_not_cleaned() {
    let mut bench = with_old_records();
    let bases: Vec<Offset> = bench.log.segments().collect();
    let to = |bench: &Bench, high_watermark: u64| {
        bench.log.cleanable(at(bench.now), Offset(high_watermark)).map(|cleanable| cleanable.to)
    };
    assert_eq!(to(&bench, u64::MAX), bases.last().copied());
    assert_eq!(to(&bench, bases[3].0 + 1), Some(bases[3]), "the high watermark lies in a segment");
    assert_eq!(to(&bench, bases[1].0 - 1), None);
    bench.log.reconfigure(LogConfig { min_compaction_lag_ms: Duration::from_millis(200), ..compacted() });
    let young = to(&bench, u64::MAX).expect("the first are old enough");
    assert!(young < *bases.last().expect("the log has a segment") && bases.contains(&young));
    bench.log.reconfigure(LogConfig { min_cleanable_dirty_ratio: Ratio(1, 1), ..compacted() });
    assert_eq!(to(&bench, u64::MAX), None, "no more than all of it is dirty");
    let max_compaction_lag_ms = Duration::from_millis(100);
    let config = LogConfig { min_cleanable_dirty_ratio: Ratio(1, 1), max_compaction_lag_ms, ..compacted() };
    bench.log.reconfigure(config);
    assert_eq!(to(&bench, u64::MAX), bases.last().copied(), "KIP-354: it is too old to stay");
    bench.log.reconfigure(tiny());
    assert_eq!(to(&bench, u64::MAX), None, "a topic with cleanup.policy=delete is not cleaned");
}

#[test]
fn a_damaged_log_is_not_cleaned_and_stays_as_it_is() {
    let mut bench = with_old_records();
    let before = bench.disk.clone();
    let second = bench.log.segments().nth(1).expect("the log has a second segment");
    let file = FileName::of_log(PARTITION, FileKind::Segment(second));
    bench.disk.cache.get_mut(&file).expect("the file is in the page cache")[70] ^= 1;
    assert!(bench.begin());
    let ended = bench.settle();
    assert!(ended.iter().any(|progress| progress.cleaned));
    let why = Uncleanable::Corrupt;
    assert!(bench.events.contains(&Event::LogUncleanable { partition: PARTITION, why }));
    assert!(!bench.begin());
    assert_eq!(bench.disk.list(), before.list(), "an interrupted cleaning leaves no file behind");
    bench.disk = before;
    assert_eq!(bench.view(), bench.expected());
}

#[test]
fn only_a_cleanup_policy_with_delete_applies_retention() {
    let retention_ms = Some(Duration::from_millis(1));
    for (policy, loses) in [(CleanupPolicy::Compact, false), (CleanupPolicy::CompactDelete, true)] {
        let mut bench = with_old_records();
        bench.log.reconfigure(LogConfig { cleanup_policy: policy, retention_ms, ..compacted() });
        let now = at(bench.now + HOUR);
        bench.log.retain(now, bench.log.end(), &mut bench.work, &mut bench.events);
        bench.settle();
        assert_eq!(bench.log.start() > Offset(0), loses);
    }
}

#[cfg(feature = "compression")]
#[test]
fn compressed_batches_are_cleaned_and_stay_compressed() {
    for codec in 1..=4 {
        let mut bench = Bench::new(compacted());
        for round in 0..6 {
            let mut builder = BatchBuilder::new();
            for key in ["a", "b", if round == 0 { "once" } else { "c" }] {
                let value = alloc::format!("{key}{round}");
                builder.push(Timestamp(1_000), Some(key.as_bytes()), Some(value.as_bytes()), &[]);
            }
            let (work, events) = (&mut bench.work, &mut bench.events);
            let batch = builder.build().compressed(codec);
            bench.log.append_leader(at(1_000), batch, LeaderEpoch(1), work, events).expect("all have keys");
        }
        bench.roll();
        assert!(bench.clean());
        let left = bench.batches(Offset(0));
        let of_clients = &left[..left.len() - 1];
        let values: Vec<String> = of_clients
            .iter()
            .flat_map(Batch::decode_records)
            .map(|record| record.expect("the record can be read").value.expect("there are no tombstones"))
            .map(|value| String::from_utf8_lossy(&value).into_owned())
            .collect();
        assert_eq!(values, ["once0", "a5", "b5", "c5"], "codec {codec}");
        let codecs: Vec<u16> =
            of_clients.iter().map(|it| it.header().attributes & Batch::COMPRESSION).collect();
        assert_eq!(codecs, [codec; 2]);
        let mut builder = BatchBuilder::new();
        builder.push(Timestamp(0), None, Some(b"keyless"), &[]);
        let (work, events) = (&mut bench.work, &mut bench.events);
        let keyless =
            bench.log.append_leader(at(0), builder.build().compressed(codec), LeaderEpoch(1), work, events);
        assert_eq!(keyless, Err(crate::protocol::ErrorCode::InvalidRecord));
    }
}
