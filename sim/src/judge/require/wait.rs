//! Do acknowledgements come in time?

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::event::EventNames;

use super::{Outcome, Requirement, SLOW, about, declare};
use crate::{
    judge::{
        findings::Finding,
        found::{Label, Violation},
        totals::{ProducerTotal, Waits},
    },
    scenario::values::Span,
    words::{brief, grouped},
};

declare! {
    requirement(wait);
    about "Acknowledgements take no longer than the scenario allows. A record that is refused is never acknowledged, so it breaks every limit.";
    leads_to [];
    finds AcknowledgementsTooLate "acknowledgements come too late";
}

/// How long acknowledgements may take, over the whole run. At least one limit is needed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WaitLimits {
    /// The producer, by its name in `workload`. Default: each of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<String>,
    /// Half of the records are acknowledged within this time, such as `"20ms"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub median: Option<Span>,
    /// 99 of a hundred records are acknowledged within this time, such as `"500ms"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub p99: Option<Span>,
    /// Every record is acknowledged within this time, such as `"5s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub longest: Option<Span>,
}

/// Whether half of the records of a producer waited for long, or more than one in a hundred was refused.
pub(super) fn usual(run: Outcome<'_>, _: &dyn EventNames) -> Option<Violation> {
    late(run).or_else(|| refused(run))
}

fn refused(run: Outcome<'_>) -> Option<Violation> {
    let is_meant =
        |it: &&ProducerTotal| it.refused > 0 && waits_of(run, it).is_some_and(|waits| waits.p99 == u64::MAX);
    let it = run.clients.producers.iter().find(is_meant)?;
    Some(Violation::new(Finding::AcknowledgementsTooLate, refusals(it)))
}

/// How many records of a producer are refused.
fn refusals(it: &ProducerTotal) -> String {
    let all = it.acknowledged + it.refused + it.unanswered;
    let verb = if it.refused == 1 { "is" } else { "are" };
    format!("{} of {} records of {} {verb} refused", grouped(it.refused), grouped(all), it.client)
}

fn late(run: Outcome<'_>) -> Option<Violation> {
    let (it, median) = run.clients.producers.iter().find_map(|it| {
        let median = waits_of(run, it)?.median;
        (u128::from(median) >= SLOW.as_nanos()).then_some((it, median))
    })?;
    let calm = it.waits.map(|waits| (waits.median, ""));
    let in_faults = it.waits_in_faults.map(|waits| (waits.median, " during faults"));
    let headline = match calm.into_iter().chain(in_faults).max() {
        Some((took, when)) if median < u64::MAX => {
            let part = run.accounts.queued(run.scene, &it.client, took);
            let part = part.map_or(String::new(), |part| format!(": {part}"));
            format!("acknowledgements for {} took {}{when}{part}", it.client, brief(took))
        }
        _ => format!("most records of {} were refused", it.client),
    };
    Some(Violation::new(Finding::AcknowledgementsTooLate, headline))
}

/// How long all records of a producer waited.
fn waits_of(run: Outcome<'_>, it: &ProducerTotal) -> Option<Waits> {
    Waits::of(run.accounts.waits(run.scene, &it.client))
}

pub(super) fn look(it: &Requirement, run: Outcome<'_>, _: &dyn EventNames) -> Option<Violation> {
    let Requirement::Wait(limits) = it else { return None };
    let is_meant = |it: &&ProducerTotal| limits.client.as_ref().is_none_or(|client| it.client == *client);
    run.clients.producers.iter().filter(is_meant).find_map(|it| {
        let waits = waits_of(run, it)?;
        let broken = compare(limits, run, it, waits)?;
        if waits.longest == u64::MAX {
            // The slowest acknowledgement does not explain why others were refused.
            let clients = run.scene.setup.clients.iter().filter(|client| client.application == it.client);
            return Some(broken.naming(clients.map(|client| client.node)));
        }
        Some(about(broken, run, run.accounts.slowest(run.scene, &it.client)))
    })
}

/// In which way a producer's waits break the limits.
fn compare(limits: &WaitLimits, run: Outcome<'_>, it: &ProducerTotal, waits: Waits) -> Option<Violation> {
    let compared = [
        ("the median", waits.median, limits.median),
        ("99 %", waits.p99, limits.p99),
        ("the longest", waits.longest, limits.longest),
    ];
    let is_broken =
        |(_, took, limit): &&(&str, u64, Option<Span>)| limit.is_some_and(|it| *took > it.nanos());
    let (what, took, limit) = compared.iter().find(is_broken)?;
    let time = |nanos: u64| if nanos == u64::MAX { "for ever".into() } else { brief(nanos) };
    let limit = limit.map_or(String::new(), |limit| limit.to_string());
    let headline = match *took {
        u64::MAX => refusals(it),
        took => {
            let client = &it.client;
            format!("{client} waits too long for acknowledgements: {what} {}, at most {limit}", brief(took))
        }
    };
    let figures = compared.map(|(what, took, _)| format!("{what} {}", time(took))).join(", ");
    let mut violation =
        Violation::new(Finding::AcknowledgementsTooLate, headline).line(Label::Waited, figures);
    if let Some(part) = run.accounts.queued(run.scene, &it.client, *took) {
        violation = violation.line(Label::Queued, format!("{}: {part}", brief(*took)));
    }
    if waits.longest == u64::MAX {
        let refused = "an application got an error in place of an acknowledgement".into();
        violation = violation.line(Label::Wrong, refused);
    }
    Some(violation)
}
