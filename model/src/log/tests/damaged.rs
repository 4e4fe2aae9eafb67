//! A damaged file costs the records that were in the damaged bytes, and no others.

use super::*;
use crate::event::{DamageReason, LogDamage};

const CLEAN: RecoveryHints = RecoveryHints { clean: true, recovery_point: Offset(0), log_start: Offset(0) };

/// What can be read of a log: the base offsets of all whole batches, and the offsets that are refused as damaged. It does
/// not depend on the size of the reads.
fn readable(bench: &mut Bench) -> (Vec<u64>, Vec<u64>) {
    let all = readable_by(bench, 300);
    bench.log.reconfigure(LogConfig { index_interval_bytes: 1, ..tiny() });
    assert_eq!(readable_by(bench, 1), all, "small reads return the same");
    bench.log.reconfigure(tiny());
    all
}

fn readable_by(bench: &mut Bench, max_bytes: u32) -> (Vec<u64>, Vec<u64>) {
    let (mut read, mut damaged) = (Vec::new(), Vec::new());
    let mut next = bench.log.start();
    while next < bench.log.end() {
        let cached = bench.log.read(next, bench.log.end(), max_bytes, true);
        let answer = match cached.expect("the offset is in the log") {
            LogRead::Batches(batches) => Ok(batches),
            LogRead::Cold(cold) => {
                bench.log.begin_cold(cold, 1, &mut bench.work);
                let done =
                    bench.settle().into_iter().find_map(|p| p.cold).expect("the cold read is answered");
                done.answer.map(|answer| match answer {
                    ColdReadResult::Batches(batches) => batches,
                    ColdReadResult::Time(_) => panic!("the read must return batches"),
                })
            }
        };
        match answer {
            Ok(batches) => {
                let Some(last) = batches.last() else { break };
                read.extend(batches.iter().map(|batch| batch.base_offset().0));
                next = last.end_offset();
            }
            Err(error) => {
                assert_eq!(error, ErrorCode::CorruptMessage);
                damaged.push(next.0);
                next = next.next();
            }
        }
    }
    (read, damaged)
}

fn damage(bench: &Bench) -> Vec<LogDamage> {
    let recovered = bench.events.iter().rev().find_map(|event| match event {
        Event::Recovered { damage, .. } => Some(damage.0.clone()),
        _ => None,
    });
    recovered.expect("the log was recovered")
}

fn segment(base: u64) -> FileName {
    FileName::of_log(PARTITION, FileKind::Segment(Offset(base)))
}

fn index(base: u64) -> FileName {
    FileName::of_log(PARTITION, FileKind::OffsetIndex(Offset(base)))
}

/// A log of 40 batches with one record each, closed cleanly, and the base offsets of its segments.
fn closed() -> (Bench, Vec<u64>) {
    let mut bench = Bench::new(tiny());
    bench.append(20, 1, 1);
    bench.append(20, 1, 3);
    bench.log.close(&mut bench.work);
    bench.settle();
    let bases: Vec<u64> = bench.log.segments().map(|base| base.0).collect();
    assert!(bases.len() > 4);
    (bench, bases)
}

fn except(lost: core::ops::Range<u64>) -> Vec<u64> {
    (0..40).filter(|offset| !lost.contains(offset)).collect()
}

#[test]
fn after_a_clean_shutdown_a_short_segment_costs_only_the_records_that_are_gone() {
    let (whole, bases) = closed();
    for at in 0..bases.len() - 1 {
        let (base, next) = (bases[at], bases[at + 1]);
        let length = whole.disk.cache[&segment(base)].len();
        let size = length / (next - base) as usize;
        for left in [length - 1, length - size, length / 2, 1, 0] {
            let mut bench = Bench { disk: whole.disk.clone(), ..Bench::new(tiny()) };
            bench.disk.cache.get_mut(&segment(base)).expect("the segment has a file").truncate(left);
            let loaded = bench.load(CLEAN);
            bench.check_invariants();
            let from = base + (left / size) as u64;
            assert_eq!((loaded.cut, loaded.log.end()), (0, Offset(40)));
            assert_eq!(loaded.log.epochs(), whole.log.epochs());
            assert_eq!(loaded.log.producers(), whole.log.producers());
            assert_eq!(readable(&mut bench), (except(from..next), vec![]), "{left} bytes of segment {base}");
            let why = if left % size == 0 { DamageReason::Missing } else { DamageReason::Incomplete };
            let bytes = (length - left / size * size) as u64;
            let expected = LogDamage { from: Offset(from), to: Some(Offset(next)), bytes, why };
            assert_eq!(damage(&bench), [expected]);
            // The next start knows the damage, after a clean shutdown and after a crash.
            for hints in [CLEAN, RecoveryHints { recovery_point: Offset(40), ..unchecked() }, unchecked()] {
                bench.load(hints);
                let is_cut = hints == unchecked() && left % size != 0;
                assert_eq!(damage(&bench).len(), usize::from(is_cut), "{hints:?}, {left} bytes of {base}");
                if is_cut {
                    break;
                }
                assert_eq!(readable(&mut bench).0, except(from..next));
            }
        }
    }
}

#[test]
fn after_a_clean_shutdown_a_missing_segment_costs_only_its_own_records() {
    let (whole, bases) = closed();
    for at in 0..bases.len() - 1 {
        let (base, next) = (bases[at], bases[at + 1]);
        let length = whole.disk.cache[&segment(base)].len() as u64;
        for files in [vec![segment(base)], vec![segment(base), index(base)]] {
            let mut bench = Bench { disk: whole.disk.clone(), ..Bench::new(tiny()) };
            let has_index = files.len() == 1;
            files.iter().for_each(|file| drop(bench.disk.cache.remove(file)));
            bench.load(CLEAN);
            bench.check_invariants();
            assert_eq!(readable(&mut bench), (except(base..next), vec![]));
            let (bytes, why) = (if has_index { length } else { 0 }, DamageReason::Missing);
            let expected = LogDamage { from: Offset(base), to: Some(Offset(next)), bytes, why };
            // Without any file of it, nothing tells the first segment from one that was deleted.
            assert_eq!(damage(&bench), if at > 0 || has_index { vec![expected] } else { vec![] });
            bench.load(CLEAN);
            assert_eq!((damage(&bench), bench.log.end()), (vec![], Offset(40)));
        }
    }
}

#[test]
fn a_damaged_batch_is_refused_and_all_others_are_read() {
    let (whole, bases) = closed();
    for at in 0..bases.len() {
        let (base, next) = (bases[at], bases.get(at + 1).map_or(40, |next| *next));
        let length = whole.disk.cache[&segment(base)].len();
        let size = length / (next - base) as usize;
        for (batch, byte, has_index) in
            [(0, 8, true), (1, 70, true), (1, 70, false), (2, 10, false), (0, 16, false)]
        {
            if base + batch + 1 >= next {
                continue;
            }
            let mut bench = Bench { disk: whole.disk.clone(), ..Bench::new(tiny()) };
            let content = bench.disk.cache.get_mut(&segment(base)).expect("the segment has a file");
            content[batch as usize * size + byte] ^= 0x55;
            if !has_index {
                bench.disk.cache.remove(&index(base));
            }
            let loaded = bench.load(CLEAN);
            assert_eq!((loaded.cut, loaded.log.end()), (0, Offset(40)));
            let lost = base + batch..base + batch + 1;
            let read = readable(&mut bench);
            assert_eq!(
                read,
                (except(lost.clone()), vec![lost.start]),
                "byte {byte} of batch {batch} in {base}"
            );
            // A damaged batch is noticed only where the segment is read.
            assert_eq!(damage(&bench).len(), usize::from(!has_index));
            let time = 1_000 + lost.end as i64;
            let found = bench.find_time(Timestamp(time), Offset(40)).map(|found| found.offset.0);
            assert_eq!(found, Some(lost.end), "a search by timestamp skips the damage");
        }
    }
}

#[test]
fn the_incomplete_end_of_the_last_segment_is_removed_after_a_clean_shutdown_too() {
    let (mut bench, bases) = closed();
    let base = *bases.last().expect("there are segments");
    let content = bench.disk.cache.get_mut(&segment(base)).expect("the segment has a file");
    content.pop();
    let left = content.len() as u64;
    let size = (left + 1) / (40 - base);
    let loaded = bench.load(CLEAN);
    assert_eq!((loaded.cut, loaded.log.end()), (size - 1, Offset(39)));
    let expected = LogDamage { from: Offset(39), to: None, bytes: size, why: DamageReason::Incomplete };
    assert_eq!(damage(&bench), [expected]);
    bench.append(1, 1, 4);
    bench.settle();
    assert_eq!(readable(&mut bench), (except(0..0), vec![]));
}

#[test]
fn a_missing_byte_costs_one_batch_and_is_reported_once() {
    let (whole, bases) = closed();
    for (at, base) in bases.iter().enumerate() {
        let next = bases.get(at + 1).map_or(40, |next| *next);
        let length = whole.disk.cache[&segment(*base)].len();
        let size = length / (next - base) as usize;
        for batch in 0..next - base - 1 {
            let mut bench = Bench { disk: whole.disk.clone(), ..Bench::new(tiny()) };
            let content = bench.disk.cache.get_mut(&segment(*base)).expect("the segment has a file");
            content.remove(batch as usize * size + 70);
            let loaded = bench.load(CLEAN);
            assert_eq!((loaded.cut, loaded.log.end()), (0, Offset(40)));
            let lost = base + batch..base + batch + 1;
            let (from, to) = (Offset(lost.start), Some(Offset(lost.end)));
            let expected = LogDamage { from, to, bytes: size as u64 - 1, why: DamageReason::Corrupt };
            assert_eq!(damage(&bench), [expected], "batch {batch} of segment {base}");
            assert_eq!(readable(&mut bench), (except(lost.clone()), vec![lost.start]));
        }
    }
}

#[test]
fn as_in_kafka_a_missing_byte_costs_the_rest_of_a_full_segment() {
    let (whole, bases) = closed();
    let (base, next) = (bases[1], bases[2]);
    let size = whole.disk.cache[&segment(base)].len() / (next - base) as usize;
    // Byte 9 is part of the length. Without it the batch looks incomplete.
    for (batch, byte, is_refused) in [(0, 70, true), (1, 70, true), (1, 9, false)] {
        let mut bench = Bench { disk: whole.disk.clone(), ..Bench::new(tiny()) };
        bench.disk.loses_shifted = true;
        bench.disk.cache.get_mut(&segment(base)).expect("the segment has a file").remove(batch * size + byte);
        let from = base + batch as u64;
        for _ in 0..2 {
            bench.load(CLEAN);
            assert_eq!(
                readable(&mut bench),
                (except(from..next), Vec::from_iter(is_refused.then_some(from)))
            );
        }
    }
}

#[test]
fn as_in_kafka_a_missing_byte_before_the_last_index_entry_costs_the_whole_last_segment() {
    for (index_interval_bytes, end) in [(0, 0), (4_096, 1)] {
        let mut bench = Bench::new(LogConfig { index_interval_bytes, ..tiny() });
        bench.append(4, 1, 1);
        bench.log.close(&mut bench.work);
        bench.settle();
        bench.disk.loses_shifted = true;
        let content = bench.disk.cache.get_mut(&segment(0)).expect("the segment has a file");
        content.remove(content.len() / 4 + 70);
        assert_eq!(bench.load(CLEAN).log.end(), Offset(end));
        let fetched = Vec::from_iter((end..4).map(|base| crate::log::testing::batch_at(base, 1, 1_000)));
        assert_eq!(bench.log.meets_stale_index(&fetched), end == 0);
    }
}

#[test]
fn after_a_crash_a_flushed_segment_vouches_for_those_before_it() {
    let (whole, bases) = closed();
    let mut bench = Bench { disk: whole.disk.clone(), ..Bench::new(tiny()) };
    // The power failure has taken one index, and a failing disk the next segment.
    for file in [index(bases[0]), segment(bases[1]), index(bases[1])] {
        bench.disk.cache.remove(&file);
    }
    let loaded = bench.load(RecoveryHints { recovery_point: Offset(bases[4]), ..unchecked() });
    assert_eq!((loaded.cut, loaded.log.end()), (0, Offset(40)));
    assert_eq!(readable(&mut bench), (except(bases[1]..bases[2]), vec![]));
}

#[test]
fn a_log_whose_newest_records_are_missing_says_so() {
    let (whole, bases) = closed();
    for at in 0..bases.len() {
        let mut bench = Bench { disk: whole.disk.clone(), ..Bench::new(tiny()) };
        let lost = bases[at..].iter().filter_map(|base| bench.disk.cache.remove(&segment(*base)));
        let bytes = lost.map(|content| content.len() as u64).sum();
        let loaded = bench.load(CLEAN);
        assert_eq!((loaded.cut, loaded.log.end()), (0, Offset(bases[at])));
        let expected = LogDamage { from: Offset(bases[at]), to: None, bytes, why: DamageReason::Missing };
        assert_eq!(damage(&bench), [expected]);
        bench.append(3, 1, 4);
        bench.log.close(&mut bench.work);
        bench.settle();
        bench.load(CLEAN);
        assert_eq!((bench.log.end(), damage(&bench)), (Offset(bases[at] + 3), vec![]), "it is reported once");
    }
}

#[test]
fn after_a_crash_only_what_was_not_flushed_is_truncated() {
    let (whole, bases) = closed();
    for (at, base) in bases.iter().enumerate() {
        for recovery_point in bases.iter().copied() {
            let mut bench = Bench { disk: whole.disk.clone(), ..Bench::new(tiny()) };
            let content = bench.disk.cache.get_mut(&segment(*base)).expect("the segment has a file");
            content.pop();
            let hints = RecoveryHints { recovery_point: Offset(recovery_point), ..unchecked() };
            let loaded = bench.load(hints);
            let next = bases.get(at + 1).map_or(40, |next| *next);
            let is_flushed = next <= recovery_point;
            assert_eq!(loaded.log.end().0, if is_flushed { 40 } else { next - 1 });
            assert_eq!(loaded.cut > 0, !is_flushed);
            let damage = damage(&bench);
            assert_eq!(damage.len(), 1);
            assert_eq!((damage[0].from, damage[0].to.is_some()), (Offset(next - 1), is_flushed));
        }
    }
}

#[test]
fn a_segment_that_is_missing_after_a_crash_costs_only_its_own_records() {
    let (whole, bases) = closed();
    for at in 1..bases.len() - 1 {
        let mut bench = Bench { disk: whole.disk.clone(), ..Bench::new(tiny()) };
        // Its index shows that it was flushed.
        bench.disk.cache.remove(&segment(bases[at]));
        let loaded = bench.load(unchecked());
        assert_eq!((loaded.cut, loaded.log.end()), (0, Offset(40)));
        assert_eq!(readable(&mut bench), (except(bases[at]..bases[at + 1]), vec![]));
        assert_eq!(damage(&bench).len(), 1);
    }
}

#[test]
fn a_log_without_any_producer_snapshot_has_no_producers_after_a_clean_shutdown() {
    let mut bench = Bench::new(tiny());
    let stamp = ProducerStamp { id: ProducerId(3), epoch: ProducerEpoch(0), base_sequence: Sequence(0) };
    bench
        .log
        .append_leader(at(0), batch_of(stamp, 2, 2_000), LeaderEpoch(2), &mut bench.work, &mut bench.events)
        .expect("the leader's log accepts the batch");
    bench.log.close(&mut bench.work);
    bench.settle();
    bench.disk.cache.retain(|file, _| !matches!(file.kind, FileKind::ProducerSnapshot(_)));
    let mut crashed = Bench { disk: bench.disk.clone(), ..Bench::new(tiny()) };
    assert_eq!(bench.load(CLEAN).log.producers().len(), 0, "as in Kafka");
    assert_eq!(crashed.load(unchecked()).log.producers().len(), 1, "after a crash the log is read");
}

#[test]
fn a_truncation_keeps_the_records_behind_a_damaged_batch() {
    let (mut bench, bases) = closed();
    let base = bases[2];
    bench.load(CLEAN);
    let content = bench.disk.cache.get_mut(&segment(base)).expect("the segment has a file");
    content[70] ^= 0x55;
    bench.truncate(base + 3);
    bench.settle();
    assert_eq!(bench.log.end(), Offset(base + 3));
    let (read, damaged) = readable(&mut bench);
    assert_eq!(damaged, [base]);
    assert_eq!(read, (0..base + 3).filter(|offset| *offset != base).collect::<Vec<_>>());
}

#[test]
fn a_follower_copies_a_log_with_a_hole() {
    let (mut leader, bases) = closed();
    leader.disk.cache.remove(&segment(bases[1]));
    leader.load(CLEAN);
    let mut follower = Bench::new(tiny());
    let mut next = Offset(0);
    while next < leader.log.end() {
        let batches = match leader.log.read(next, Offset(40), 300, true).expect("the offset is in the log") {
            LogRead::Batches(batches) => batches,
            LogRead::Cold(cold) => {
                leader.log.begin_cold(cold, 1, &mut leader.work);
                let done = leader.settle().into_iter().find_map(|p| p.cold).expect("the read is answered");
                match done.answer {
                    Ok(ColdReadResult::Batches(batches)) => batches,
                    other => panic!("the read must return batches: {other:?}"),
                }
            }
        };
        for batch in batches {
            let (work, events) = (&mut follower.work, &mut follower.events);
            follower.log.append_follower(at(0), batch, work, events).expect("the follower accepts the batch");
        }
        next = follower.log.end();
    }
    follower.flush();
    assert_eq!(readable(&mut follower), (except(bases[1]..bases[2]), vec![]));
    // Its own log is whole: a crash costs nothing, and nothing is reported.
    follower.load(unchecked());
    assert_eq!(readable(&mut follower).0, except(bases[1]..bases[2]));
    assert_eq!(damage(&follower), []);
}

#[test]
fn damage_does_not_stop_retention() {
    let (mut bench, bases) = closed();
    for base in &bases[1..3] {
        bench.disk.cache.get_mut(&segment(*base)).expect("the segment has a file").clear();
    }
    bench.load(CLEAN);
    bench.load(CLEAN);
    let week = 7 * 24 * 3_600 * 1_000;
    let (work, events) = (&mut bench.work, &mut bench.events);
    bench.log.retain(at(week + 10_000), Offset(40), work, events);
    assert_eq!(bench.log.start(), Offset(40));
}
