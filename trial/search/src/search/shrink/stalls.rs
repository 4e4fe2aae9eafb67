//! Shrinking pass: replaces the random stalls of `preempt` by the one that matters.
//!
//! A run stays the same until its stalls end, so a bisection finds the last one that the failure needs. Without the earlier
//! ones the threads have another order. So that stall is named by its place in the code, and tried at several times.
//!
//! Threads get to some places only after an earlier stall, such as the end of a wait for a lock. Then other random stalls are tried.

use std::time::Duration;

use trial_sim::{Scenario, guests::stall::Stall, scenario::faults::preempt::Preempt};

use super::{facts::RunFacts, mend, shrinker::Shrinker};
use crate::scenario::{
    file::{Action, Fault, When},
    values::{Selector, Span},
};

/// At how many times a stall is tried.
const ATTEMPTS: u64 = 8;
/// How many other series of random stalls are tried.
const DRAWS: u64 = 16;
const MILLISECOND: u64 = 1_000_000;

fn is_random(fault: &Fault) -> bool {
    matches!(&fault.act, Action::Preempt(it) if it.only.is_none())
}

fn others(scenario: &Scenario) -> Vec<Fault> {
    scenario.faults.iter().filter(|it| !is_random(it)).cloned().collect()
}

fn random_stalls(run: &RunFacts) -> Vec<&Stall> {
    run.stalls.iter().filter(|it| !it.is_only).collect()
}

/// Only the first pass tries other stalls.
pub fn pass(shrinker: &mut Shrinker<'_>, now: &mut Scenario, is_first: bool) {
    let Some(id) = now.faults.iter().find(|it| is_random(it)).map(|it| it.id.clone()) else { return };
    shrinker.doing("stalls");
    let original = now.clone();
    if shrinker.adopt(now, with(now, others(now))) {
        return;
    }
    let Some(run) = &shrinker.facts(now) else { return };
    let Some(stall) = last_needed(shrinker, now, run) else { return };
    if keep_only(shrinker, now, &id, run, stall, ATTEMPTS) || !is_first {
        return;
    }
    // A failure that ends the stalls needs no bisection, so each draw takes only two runs.
    let needs_last = random_stalls(run).last() == Some(&stall);
    for nth in 1..=if needs_last { DRAWS } else { DRAWS / 4 } {
        let mut other = redrawn(&original, nth);
        let Some(run) = shrinker.facts(&other).filter(|it| it.violation.is_some()) else {
            continue;
        };
        let stall =
            if needs_last { random_stalls(&run).pop() } else { last_needed(shrinker, &mut other, &run) };
        if stall.is_some_and(|it| keep_only(shrinker, &mut other, &id, &run, it, 1)) {
            *now = other;
            return;
        }
    }
}

/// Ends the random stalls as early as the failure allows. Returns the last one.
fn last_needed<'a>(shrinker: &mut Shrinker<'_>, now: &mut Scenario, run: &'a RunFacts) -> Option<&'a Stall> {
    let stalls = random_stalls(run);
    if let Some(shorter) = stalls.last().and_then(|last| without_rest(now, run, last)) {
        shrinker.adopt(now, shorter);
    }
    let (mut too_few, mut enough) = (0, stalls.len());
    while enough - too_few > 1 {
        let middle = too_few.midpoint(enough);
        match shrinker.adopt(now, ending_after(now, run, stalls[middle - 1])) {
            true => enough = middle,
            false => too_few = middle,
        }
    }
    stalls[..enough].last().copied()
}

/// Replaces the random stalls by this one, if the failure stays.
fn keep_only(
    shrinker: &mut Shrinker<'_>,
    now: &mut Scenario,
    id: &str,
    run: &RunFacts,
    stall: &Stall,
    attempts: u64,
) -> bool {
    let alone = |now: &Scenario, attempt| with(now, vec![only(id, run, stall, attempt)]);
    let beside =
        |now: &Scenario, attempt| with(now, [others(now), vec![only(id, run, stall, attempt)]].concat());
    let is_reached = |run: RunFacts| run.stalls.iter().any(|it| it.point == stall.point);
    for attempt in 0..attempts {
        // The last attempt begins first. If it never gets to the place, no other does.
        if attempt == 1 && !shrinker.facts(&beside(now, attempts - 1)).is_some_and(is_reached) {
            break;
        }
        if shrinker.adopt(now, alone(now, attempt)) || shrinker.adopt(now, beside(now, attempt)) {
            return true;
        }
    }
    false
}

/// The scenario with slightly shorter random stalls, which then come at other places.
fn redrawn(scenario: &Scenario, nth: u64) -> Scenario {
    let mut other = scenario.clone();
    for fault in &mut other.faults {
        if let Action::Preempt(Preempt { by, only: None, .. }) = &mut fault.act {
            let micros = by.0.as_micros() as u64 * (100 - nth) / 100;
            *by = Span(Duration::from_micros(micros)).max(Preempt::SHORTEST);
        }
    }
    other
}

fn with(scenario: &Scenario, faults: Vec<Fault>) -> Scenario {
    let mut candidate = Scenario { faults, ..scenario.clone() };
    mend::drop_dangling(&mut candidate);
    candidate
}

/// The scenario without all that follows `last`, if that makes its runs much cheaper.
fn without_rest(scenario: &Scenario, run: &RunFacts, last: &Stall) -> Option<Scenario> {
    let chaos = Duration::from_secs(run.time(last.at).as_secs() + 3);
    let has_begun = |fault: &&Fault| run.faults.iter().any(|it| it.id == fault.id && it.at <= last.at);
    let mut shorter = with(scenario, scenario.faults.iter().filter(has_begun).cloned().collect());
    shorter.phases.chaos = Span(chaos);
    (chaos * 4 < scenario.phases.chaos.0 * 3).then_some(shorter)
}

/// The scenario without the random stalls after `last`.
fn ending_after(scenario: &Scenario, run: &RunFacts, last: &Stall) -> Scenario {
    let end = last.at + MILLISECOND;
    let ending = |fault: &Fault| {
        if !is_random(fault) {
            return Some(fault.clone());
        }
        let began = run.faults.iter().find(|it| it.id == fault.id && it.at < end)?.at;
        let most = Span(Duration::from_nanos(end - began));
        Some(Fault { lasts: Some(fault.lasts.map_or(most, |it| it.min(most))), ..fault.clone() })
    };
    with(scenario, scenario.faults.iter().filter_map(ending).collect())
}

/// A fault with only this stall. Later attempts meet earlier records, and last longer: earlier stalls may have left a backlog.
fn only(id: &str, run: &RunFacts, stall: &Stall, attempt: u64) -> Fault {
    let at = stall.at.saturating_sub(run.ready + 2 * MILLISECOND + attempt * attempt * stall.length / 3);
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
