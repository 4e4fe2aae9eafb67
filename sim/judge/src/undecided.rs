//! What a run leaves open about a program, because the wire does not show the inside of its process.

use trial_model::time::Instant;
use trial_scenario::{
    require::{LagLimits, WaitLimits},
    words::{brief, moment, records},
};
use trial_trace::names::VERIFY;

use super::{
    client::commits::Commits,
    ledger::{Ledger, Reader, ReaderKind},
    require::{Outcome, Requirement, limit_note},
    totals::Waits,
};

/// Why a requirement that is not violated has not held either.
pub(super) fn undecided(requirement: &Requirement, run: Outcome<'_>) -> Option<String> {
    let (ledger, programs) = (run.ledger, &run.scene.setup.programs);
    match requirement {
        _ if programs.is_empty() => None,
        Requirement::NoRepeats => redelivered(ledger),
        Requirement::NoGaps if !programs.contains(&VERIFY) => {
            left_behind(ledger).or_else(|| unknown_start(ledger, None))
        }
        Requirement::NoGaps => unknown_start(ledger, None),
        Requirement::Wait(limits) => held_back(ledger, limits),
        Requirement::Lag(limits) => committed_late(ledger, run.commits, limits)
            .or_else(|| unknown_start(ledger, limits.group.as_deref())),
        Requirement::TimeToRecover(limit) => {
            let mut own = run.scene.history.served.iter().filter(|it| limit.applies_to(&it.client));
            own.find_map(|it| it.recovery_not_judged.clone())
        }
        _ => None,
    }
}

/// A library drops what it has fetched ahead, so a record that is fetched twice may be processed once. With offsets in
/// transactions, only one attempt counts.
fn redelivered(ledger: &Ledger<'_>) -> Option<String> {
    let wire = &ledger.scene.history.wire;
    ledger.readers().find_map(|reader| {
        let mut transactional = wire.nodes.values().flat_map(|it| &it.transactional_groups);
        let is_open = reader.nodes.iter().any(|node| wire.nodes.contains_key(node))
            && !transactional.any(|it| reader.group.as_ref() == Some(it));
        let again = reader.handled.iter().filter(|it| is_open && it.deliveries > 1).count() as u64;
        let advice = "Check in `verify` instead whether it processed them twice";
        (again > 0).then(|| format!("{} got {} again. {advice}", reader.name, records(again)))
    })
}

/// A program that keeps its offsets in a database looks like one that restarts at the log end.
fn left_behind(ledger: &Ledger<'_>) -> Option<String> {
    ledger.readers().find_map(|reader| {
        let open = reader.handled.iter().filter(|it| it.is_in_doubt).count() as u64;
        let advice = "Only `verify` can tell whether it processed them";
        (open > 0).then(|| {
            format!("{} restarted after {} without their commit. {advice}", reader.name, records(open))
        })
    })
}

/// With `earliest`, the deleted records would have been due.
fn unknown_start(ledger: &Ledger<'_>, group: Option<&str>) -> Option<String> {
    let is_meant = |it: &Reader| it.has_unknown_start && group.is_none_or(|name| name == it.name);
    let name = ledger.readers().find(is_meant)?.name;
    Some(format!(
        "{name} began after all earlier records were deleted. The wire does not show whether its auto.offset.reset is earliest"
    ))
}

/// A program processes a record between its fetch and its commit, and `lag` has judged the fetch.
fn committed_late(ledger: &Ledger<'_>, commits: &Commits, limits: &LagLimits) -> Option<String> {
    limited_groups(ledger, limits).find_map(|reader| {
        let latencies = commits.latencies(ledger, &reader)?;
        let (what, took, limit) = crate::require::exceeded_by(limits, Waits::of(latencies)?)?;
        let latency = format!("{what} {} {}", brief(took), limit_note(limit));
        let doubt = "The wire does not show when it processed them: commit more often (auto.commit.interval.ms), or raise the limit";
        Some(format!("{} fetched records in time, and committed them late: {latency}. {doubt}", reader.name))
    })
}

fn limited_groups(ledger: &Ledger<'_>, limits: &LagLimits) -> impl Iterator<Item = Reader> {
    let groups = ledger.readers().filter(|it| it.kind == ReaderKind::ProgramGroup);
    groups.filter(|it| limits.group.as_ref().is_none_or(|name| *name == it.name))
}

/// Without a connection, records wait or expire in the library.
fn held_back(ledger: &Ledger<'_>, limits: &WaitLimits) -> Option<String> {
    let (history, limit) = (ledger.scene.history, limits.longest.or(limits.p99)?.0);
    history.wire.nodes.iter().filter(|it| *it.0 != VERIFY).find_map(|(node, traffic)| {
        let client = ledger.scene.setup.client(*node)?;
        if limits.client.as_ref().is_some_and(|name| *name != client.application) {
            return None;
        }
        let sends: Vec<Instant> =
            history.records.iter().filter(|it| it.node == *node).map(|it| it.at).collect();
        let gap = sends.windows(2).filter(|it| it[1].since(it[0]) > limit).find(|gap| {
            let mut failed =
                traffic.failed_connections.iter().map(|it| it.0).filter(|at| (gap[0]..gap[1]).contains(at));
            failed.next().zip(failed.next_back()).is_some_and(|(first, last)| last.since(first) > limit)
        })?;
        let (from, to) = (moment(gap[0].0), moment(gap[1].0));
        let silence = format!("from {from} to {to} {} could not connect, and sent nothing", client.name);
        Some(format!("{silence}. Records may have waited in its library"))
    })
}
