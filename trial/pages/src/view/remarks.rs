//! Sentences about single events: the steps of a lesson, and the loss of acknowledged records. The page stops at them.

use std::ops::Range;

use serde_json::{Value, json};
use trial_model::{event::Event, time::Instant};
use trial_sim::trace::causes::TraceEntry;

use super::{ViewedRun, text::visible};
use crate::{picture::Film, report::words::are};

/// Each remark has the number of its event within the range, its text, and whether it is about a loss.
pub fn of(run: &ViewedRun<'_>, film: &Film, range: Range<usize>) -> Vec<Value> {
    let entries = &run.record.entries[range];
    // Of the events of an instant, the first that fits, or else the last.
    let event_at = |at: Instant, fits: &dyn Fn(&TraceEntry) -> bool| {
        let from = entries.partition_point(|entry| entry.at < at);
        let instant = &entries[from..entries.partition_point(|entry| entry.at <= at)];
        Some(from + instant.iter().position(fits).or(instant.len().checked_sub(1))?)
    };
    let steps = run.lesson.iter().filter_map(|(seen, text)| {
        let fits = |entry: &TraceEntry| {
            entry.event().is_some_and(|(_, it)| {
                seen.event.ends_with(&format!("{}  {}", it.kind().name(), it.show(run.names)))
            })
        };
        Some(json!({ "event": event_at(seen.at, &fits)?, "text": visible(text), "is_loss": false }))
    });
    let losses = film.losses().filter_map(|loss| {
        let fits = |entry: &TraceEntry| match entry.event() {
            Some((_, Event::LeaderStarted { partition, .. } | Event::RecordAcked { partition, .. })) => {
                run.names.partition_name(*partition) == loss.partition
            }
            _ => false,
        };
        let text = format!(
            "{} lost here: the leader of {} lacks them.",
            are(loss.records, "acknowledged record"),
            loss.partition
        );
        Some(json!({ "event": event_at(loss.at, &fits)?, "text": text, "is_loss": true }))
    });
    steps.chain(losses).collect()
}
