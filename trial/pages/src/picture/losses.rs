//! Which acknowledged records of a partition are gone, and since when. The audit says that some are.

use trial_model::{time::Instant, units::Offset};
use trial_sim::judge::losses::LostRecords;

use super::{
    Loss,
    logs::{Acknowledged, PartitionLog},
    rows::number,
};

/// Adds a row for each lost record. Returns how many are lost at which moment.
pub fn mark(log: &mut PartitionLog, lost: &LostRecords, partition: &str) -> Vec<Loss> {
    let Some(last) = log.leaders.last().and_then(|(_, leader, _)| log.replicas.get(leader)) else {
        return Vec::new();
    };
    let is_kept = |it: &Acknowledged| {
        last.range(..=it.offset).next_back().is_some_and(|(base, (first, end))| {
            let nth = first.nth + number(it.offset.0 - base.0);
            it.offset < *end && (first.producer, nth) == (it.record.producer, it.record.nth)
        })
    };
    let is_missing = |it: &&Acknowledged| (lost.first..lost.end).contains(&it.offset) && !is_kept(it);
    let mut gone: Vec<(Instant, &Acknowledged)> =
        log.acknowledged.iter().filter(is_missing).map(|it| (since(&log.leaders, it), it)).collect();
    gone.sort_by_key(|(at, it)| (*at, it.record));
    let mut losses: Vec<Loss> = Vec::new();
    for (at, it) in gone {
        log.rows.add_record(at, 'L', [it.record.producer], it.record.nth);
        match losses.last_mut().filter(|last| last.at == at) {
            Some(last) => last.records += 1,
            None => losses.push(Loss { at, partition: partition.into(), records: 1 }),
        }
    }
    losses
}

/// The start of the first leader that lacks a record. If a former leader has acknowledged it, that moment.
fn since<T>(leaders: &[(Instant, T, Offset)], record: &Acknowledged) -> Instant {
    let without = leaders.iter().find(|(at, _, end)| *at > record.appended && *end <= record.offset);
    without.map_or(record.at, |(at, ..)| record.at.max(*at))
}
