//! Shrinking pass: replaces the random stalls of `preempt` by the one that matters.
//!
//! A run stays the same until its stalls end, so a bisection finds the last one that the failure needs. Without the earlier
//! ones the threads have another order. So that stall is named by its place in the code, and tried at several times.

use std::time::Duration;

use trial_model::time::Instant;
use trial_sim::{Run, Scenario, scenario::faults::preempt::Preempt, world::stall::Stall};

use super::{lab::Lab, mend};
use crate::scenario::{
    file::{Action, Fault, When},
    values::{Selector, Span},
};

/// At how many times a stall is tried.
const ATTEMPTS: u64 = 8;
const MILLISECOND: u64 = 1_000_000;

fn is_random(fault: &Fault) -> bool {
    matches!(&fault.act, Action::Preempt(it) if it.only.is_none())
}

/// `run` is that of `now`, if it is known.
pub fn pass(lab: &mut Lab<'_>, now: &mut Scenario, run: Option<&Run>) {
    let Some(random) = now.faults.iter().find(|it| is_random(it)).cloned() else { return };
    lab.doing("stalls");
    let others =
        |it: &Scenario| -> Vec<Fault> { it.faults.iter().filter(|it| !is_random(it)).cloned().collect() };
    if lab.adopt(now, with(now, others(now))) {
        return;
    }
    let watched = if run.is_none() { lab.watch(now, Vec::new()) } else { None };
    let Some(run) = run.or(watched.as_ref()) else { return };
    let stalls: Vec<&Stall> = run.programs.stalls.iter().filter(|it| !it.is_only).collect();
    if let Some(shorter) = stalls.last().and_then(|last| without_rest(now, run, last)) {
        lab.adopt(now, shorter);
    }
    let (mut too_few, mut enough) = (0, stalls.len());
    while enough - too_few > 1 {
        let middle = too_few.midpoint(enough);
        match lab.adopt(now, ending_after(now, run, stalls[middle - 1])) {
            true => enough = middle,
            false => too_few = middle,
        }
    }
    let Some(stall) = stalls[..enough].last() else { return };
    for attempt in 0..ATTEMPTS {
        let only = vec![only(&random.id, run, stall, attempt)];
        if lab.adopt(now, with(now, only.clone())) || lab.adopt(now, with(now, [others(now), only].concat()))
        {
            return;
        }
    }
}

fn with(scenario: &Scenario, faults: Vec<Fault>) -> Scenario {
    let mut candidate = Scenario { faults, ..scenario.clone() };
    mend::drop_dangling(&mut candidate);
    candidate
}

/// The scenario without all that follows `last`, if that makes its runs much cheaper.
fn without_rest(scenario: &Scenario, run: &Run, last: &Stall) -> Option<Scenario> {
    let chaos =
        Duration::from_secs(Instant(last.at).since(run.programs.ready.unwrap_or_default()).as_secs() + 3);
    let has_begun = |fault: &&Fault| run.faults.iter().any(|it| it.id == fault.id && it.at.0 <= last.at);
    let mut shorter = with(scenario, scenario.faults.iter().filter(has_begun).cloned().collect());
    shorter.phases.chaos = Span(chaos);
    (chaos * 4 < scenario.phases.chaos.0 * 3).then_some(shorter)
}

/// The scenario without the random stalls after `last`.
fn ending_after(scenario: &Scenario, run: &Run, last: &Stall) -> Scenario {
    let end = Instant(last.at + MILLISECOND);
    let ending = |fault: &Fault| {
        if !is_random(fault) {
            return Some(fault.clone());
        }
        let began = run.faults.iter().find(|it| it.id == fault.id && it.at < end)?.at;
        let most = Span(end.since(began));
        Some(Fault { lasts: Some(fault.lasts.map_or(most, |it| it.min(most))), ..fault.clone() })
    };
    with(scenario, scenario.faults.iter().filter_map(ending).collect())
}

/// A fault with only this stall. Later attempts meet earlier records, and last longer: earlier stalls may have left a backlog.
fn only(id: &str, run: &Run, stall: &Stall, attempt: u64) -> Fault {
    let origin = run.programs.ready.unwrap_or_default().0;
    let at = stall.at.saturating_sub(origin + 2 * MILLISECOND + attempt * attempt * stall.length / 3);
    let by =
        Span(Duration::from_nanos(stall.length * (2 + attempt))).clamp(Preempt::SHORTEST, Preempt::LONGEST);
    let node = Selector::Client(stall.program.clone());
    Fault {
        id: id.into(),
        when: When::at(Span::millis(at / MILLISECOND)),
        act: Action::Preempt(Preempt { node, by, steps: None, only: Some(stall.point) }),
        lasts: None,
        times: None,
    }
}
