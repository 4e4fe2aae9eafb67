//! Records runs for explanations: a short run as a whole, a long run only around the failure.
//!
//! Outside of that time, only rare events stay in the record: elections, faults, changes of groups. The search for
//! wrong decisions sees every event while the run goes on.

use std::{
    ops::Range,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use trial_model::{
    event::{Event, EventKind},
    protocol::ApiKey,
    time::Instant,
    units::NodeRole,
};
use trial_sim::{
    Engine, Options, Run, Scenario,
    check::{JudgeSetup, Violation},
    judge::totals::queued::NOTABLE,
    simulate,
    trace::names::RunNames,
};

use super::{
    record::{CausalTrace, CauseRecorder, EventSource, Selection, TraceEntry},
    wrong::{WrongSearch, committed_at},
};

/// A run with at most this many events is recorded as a whole.
pub const WHOLE: usize = 50_000;
/// About how many events are recorded around a moment of a longer run.
const AROUND: u64 = 15_000;

/// Runs a scenario and records it, up to `until` if that is given.
pub fn recorded(scenario: &Scenario, seed: u64, until: Option<Instant>) -> (Run, CausalTrace) {
    run(scenario, seed, until, &CauseRecorder::new())
}

/// Runs a scenario. If the run has more than [`WHOLE`] events, the record has only their number.
pub(super) fn recorded_if_short(scenario: &Scenario, seed: u64) -> (Run, CausalTrace) {
    run(scenario, seed, None, &CauseRecorder::up_to(WHOLE))
}

fn run(
    scenario: &Scenario,
    seed: u64,
    until: Option<Instant>,
    recorder: &CauseRecorder,
) -> (Run, CausalTrace) {
    let options =
        Options { engine: Engine::Direct, scribe: Some(recorder.clone()), until, ..Options::default() };
    let run = simulate(scenario, seed, options);
    (run, recorder.take())
}

/// The time around `at` that is recorded of a run with `events` events. `percent` of this time lies before `at`.
pub(super) fn around(at: Instant, run: &Run, events: usize, percent: u32) -> Range<Instant> {
    let rate = (events as u64 / (run.ended.0 / 1_000_000_000).max(1)).max(1);
    let all = Duration::from_secs((AROUND / rate).max(2));
    let before = all * percent / 100;
    let from = at.0.saturating_sub(u64::try_from(before.as_nanos()).unwrap_or(u64::MAX));
    Instant(from)..at + (all - before) + Duration::from_nanos(1)
}

/// Runs a long scenario again. Records every event within the time `whole`, and outside of it only events that may
/// explain `violation`. Returns the record up to the violation, and what the search found.
pub(super) fn recorded_in_part(
    scenario: &Scenario,
    seed: u64,
    setup: &JudgeSetup,
    names: &RunNames,
    violation: &Violation,
    whole: Range<Instant>,
) -> (CausalTrace, WrongSearch) {
    let search = Arc::new(Mutex::new(Some(WrongSearch::new(setup, names))));
    let (here, within, about) = (search.clone(), whole.clone(), violation.clone());
    let keep = move |record: &CausalTrace, entry: &TraceEntry| {
        let mut search = here.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(search) = search.as_mut() else { return false };
        let recorded = within.contains(&entry.at) || is_rare(search, entry) || is_about(&about, entry);
        search.event(record, record.entries.len(), recorded, entry) || recorded
    };
    let recorder = CauseRecorder::selecting(Selection { whole, keep: Box::new(keep) });
    // The run ends just after the violation, so that the record has all events of that instant.
    let until = violation.at + Duration::from_micros(1);
    let (_, record) = run(scenario, seed, Some(until), &recorder);
    let search = search.lock().unwrap_or_else(PoisonError::into_inner).take();
    (record, search.expect("only this takes it"))
}

/// If a leader waited so long for its followers, their fetches may have been in its request queue.
const LONG_FOR_FOLLOWERS: Duration = Duration::from_millis(50);

/// Whether an event is of a kind that happens rarely, and so stays in the record of a long run.
fn is_rare(search: &WrongSearch, entry: &TraceEntry) -> bool {
    let EventSource::Stated { node, event, .. } = &entry.what else { return true };
    // All controllers and brokers report committed metadata. The first report is enough.
    if committed_at(event).is_some() {
        return search.is_news(*node, event);
    }
    if let Event::RequestDone { api, times, .. } = event {
        return times.request_queue.max(times.local) >= NOTABLE
            || (*api == ApiKey::Produce && times.remote >= LONG_FOR_FOLLOWERS);
    }
    !matches!(
        event.kind(),
        EventKind::RecordSent
            | EventKind::RecordAcked
            | EventKind::Appended
            | EventKind::Written
            | EventKind::Flushed
            | EventKind::ReadServed
            | EventKind::HighWatermarkAdvanced
            | EventKind::HighWatermarkAdopted
            | EventKind::Delivered
            | EventKind::Processed
            | EventKind::ProduceAnswered
            | EventKind::MetadataApplied
            | EventKind::QuorumHighWatermarkAdvanced
            | EventKind::CommitSent
            | EventKind::CommitAcked
            | EventKind::OffsetAccepted
    )
}

/// Whether an event is about the record that a violation is about, or refuses records while a client is stuck.
fn is_about(violation: &Violation, entry: &TraceEntry) -> bool {
    let Some((_, event)) = entry.event() else { return false };
    if let Event::ProduceAnswered { error: Some(error), .. } = event {
        return !error.is_retriable() && violation.node.is_some_and(|node| node.role() == NodeRole::Client);
    }
    let (Some(id), Some(at)) = (violation.partition, violation.offset) else { return false };
    event.partition() == Some(id)
        && match event {
            Event::Appended { base, end, .. }
            | Event::ProduceAnswered { base: Some(base), end: Some(end), .. }
            | Event::HighWatermarkAdvanced { from: base, to: end, .. } => (*base..*end).contains(&at),
            Event::RecordAcked { offset: Some(offset), .. } | Event::Delivered { offset, .. } => {
                *offset == at
            }
            _ => false,
        }
}
