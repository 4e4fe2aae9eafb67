//! Which partitions and which time a film has. A page must stay small, also for an hour of a large cluster.

use std::collections::BTreeMap;

use trial_model::{event::Event, time::Instant, units::TopicPartition};
use trial_sim::trace::{
    causes::{EventSource, TraceEntry},
    names::is_internal,
    world_event::{Phase, WorldEvent},
};

use super::FilmedRun;

/// A film has at most this many partitions.
const PARTITIONS: usize = 24;
/// A film has about this many events of records.
pub const RECORD_EVENTS: usize = 24_000;

pub struct Excerpt {
    /// The one that matters most is first, the others follow by name.
    pub partitions: Vec<TopicPartition>,
    pub more_partitions: usize,
    /// The time for which the film has records, both ends included. The audit is left out.
    pub from: Instant,
    pub to: Instant,
    /// Whether that is all the time of the run.
    pub is_whole: bool,
}

/// The partition of an event that happens for every record or batch.
fn of_record(entry: &TraceEntry) -> Option<TopicPartition> {
    match entry.event()?.1 {
        Event::RecordSent { partition, .. }
        | Event::Appended { partition, .. }
        | Event::Delivered { partition, .. } => Some(*partition),
        _ => None,
    }
}

impl Excerpt {
    /// `None` if there are no events.
    pub fn of(run: &FilmedRun<'_>) -> Option<Excerpt> {
        let all = &run.record.entries[run.range.clone()];
        let is_audit =
            |entry: &TraceEntry| entry.what == EventSource::Done(WorldEvent::PhaseBegan(Phase::Audit));
        let entries = &all[..all.iter().position(is_audit).unwrap_or(all.len()).max(1).min(all.len())];
        let (first, last) = (entries.first()?.at, entries.last()?.at);
        let (partitions, more_partitions) = partitions(run, entries);
        let times: Vec<Instant> = entries
            .iter()
            .filter(|entry| of_record(entry).is_some_and(|id| partitions.contains(&id)))
            .map(|entry| entry.at)
            .collect();
        let is_whole = times.len() <= RECORD_EVENTS;
        let (from, to) = if is_whole {
            (first, last)
        } else {
            let loss = run.lost.iter().find_map(|it| it.at).map(Instant);
            let fault = run.faults.iter().map(|it| it.at).find(|at| *at > Instant::ZERO);
            let around = run.around.or(loss).or(fault).unwrap_or(first);
            let middle = times.partition_point(|at| *at < around);
            let begin = middle.saturating_sub(RECORD_EVENTS / 2).min(times.len() - RECORD_EVENTS);
            (times[begin], times[begin + RECORD_EVENTS - 1])
        };
        Some(Excerpt { partitions, more_partitions, from, to, is_whole: is_whole && run.range.start == 0 })
    }

    pub fn has(&self, at: Instant) -> bool {
        self.from <= at && at <= self.to
    }
}

/// The partitions of the film, and how many are left out. Those of Kafka's own topics come only on request.
fn partitions(run: &FilmedRun<'_>, entries: &[TraceEntry]) -> (Vec<TopicPartition>, usize) {
    // The events of records, and whether the leader has changed.
    let mut seen: BTreeMap<TopicPartition, (usize, bool)> = BTreeMap::new();
    for entry in entries {
        match (of_record(entry), entry.event()) {
            (Some(id), _) => seen.entry(id).or_default().0 += 1,
            (_, Some((_, Event::LeaderStarted { partition, .. }))) => {
                seen.entry(*partition).or_default();
            }
            (_, Some((_, Event::LeaderElected { partition, from: Some(_), .. }))) => {
                seen.entry(*partition).or_default().1 = true;
            }
            _ => {}
        }
    }
    let name = |id: &TopicPartition| run.names.partition_name(*id);
    let is_users = |id: &TopicPartition| run.names.topic(id.topic).is_none_or(|it| !is_internal(it.as_str()));
    seen.retain(|id, _| !id.is_metadata() && (Some(*id) == run.partition || is_users(id)));
    let mut chosen: Vec<TopicPartition> = seen.keys().copied().collect();
    chosen.sort_by_cached_key(|id| {
        let (events, has_election) = seen[id];
        let has_loss = run.lost.iter().any(|lost| lost.partition == name(id));
        (Some(*id) != run.partition, !has_loss, events == 0, !has_election, id.partition, name(id))
    });
    // A partition is only worth its place if a good part of its records fits.
    let mut events = 0;
    let fits = |(nth, id): &(usize, &TopicPartition)| {
        events += seen[*id].0;
        *nth == 0
            || (*nth < PARTITIONS && events <= RECORD_EVENTS)
            || (*nth < 3 && events <= 8 * RECORD_EVENTS)
    };
    let kept = chosen.iter().enumerate().take_while(fits).count();
    chosen.truncate(kept);
    if let Some(others) = chosen.get_mut(1..) {
        others.sort_by_cached_key(|id| (run.names.topic(id.topic), id.partition));
    }
    (chosen, seen.len() - kept)
}
