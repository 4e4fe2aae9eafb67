//! What a page shows of the user's programs: their folded requests, the findings, and the record that the failure names.

use std::ops::Range;

use serde_json::{Value, json};
use trial_library::conversation::{Conversation, Row, RowKind};
use trial_sim::trace::names::VERIFY;

use super::{
    ViewedRun,
    decisive::DecisiveMoment,
    lanes::{Lanes, OUTSIDE},
    text::visible,
};
use crate::explain::RecordHistory;

/// `None` without programs. Events have their numbers in the trace.
pub fn of(
    run: &ViewedRun<'_>,
    lanes: &Lanes,
    range: Range<usize>,
    decisive: Option<&DecisiveMoment<'_>>,
) -> Option<Value> {
    run.setup.programs.first()?;
    let entries = &run.record.entries;
    let shown = entries[range.start].number..=entries[range.end - 1].number;
    let rows = Conversation::rows_of(entries, run.names, run.faults, &|it| shown.contains(&it.number));
    let requests = rows.iter().filter(|it| matches!(it.kind, RowKind::Request | RowKind::Connection));
    let request = |it: &Row| {
        json!([it.first.number, it.last.number, it.times, visible(&it.to_string()), it.is_trouble])
    };
    let told = |event: usize, at: u64, text: &str| json!({ "event": event, "at": at / 1_000, "text": visible(text) });
    let summary = run.plotted.as_ref().map(|it| it.summary);
    let findings = summary
        .iter()
        .flat_map(|it| &it.client_findings)
        .filter_map(|it| Some(told(DecisiveMoment::of_finding(run, it)?.entry.number, it.at, &it.headline)));
    let named = summary.and_then(|it| it.record.as_ref()?.name.parse().ok());
    let record = named.and_then(|it| RecordHistory::of_trace(it, run.record, run.names, run.faults));
    let input = run.violations.first().and_then(|it| it.evidence.input.as_ref()).map(RecordHistory::of_trail);
    let record = record.or(input).map(|it| {
        let events: Value = it.events.iter().map(|it| told(it.event, it.at, &format!("{} {}", it.who(), it.what))).collect();
        json!({ "name": it.summary.name, "turning_point": it.summary.turning_point.map(|it| it.event), "events": events })
    });
    Some(json!({
        "lanes": run.setup.programs.iter().map(|it| lanes.of(*it)).filter(|it| *it != OUTSIDE).collect::<Value>(),
        "verify": lanes.of(VERIFY),
        "decisive": decisive.filter(|it| shown.contains(&it.entry.number)).map(|it| it.describe(run)),
        "requests": requests.map(request).collect::<Value>(),
        "findings": findings.collect::<Value>(),
        "record": record,
    }))
}
