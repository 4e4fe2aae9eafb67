//! Shrinking pass: lets faults wait for events instead of fixed times.

use std::time::Duration;

use trial_model::time::Instant;
use trial_sim::Scenario;

use super::{
    reading::{self, ObservedEvent},
    roles::stronger,
    shrinker::{SEEDS, Shrinker},
};
use crate::scenario::{
    file::{EventPattern, Fault, When},
    values::Span,
};

/// How long before a fault its trigger may lie.
const BEFORE: Duration = Duration::from_secs(2);
/// How many events are tried for one fault.
const TRIED: usize = 16;
/// A fault may wait for the third event of a kind, but for no later event. The tenth event, for example, comes at quite
/// another moment under another seed.
const NTH: u32 = 3;
/// The delays between an event and its fault that are tried, in milliseconds.
const DELAYS: [u64; 9] = [0, 1, 2, 5, 10, 20, 50, 100, 200];

/// Lets faults wait for events instead of fixed times, wherever at least as many of the other seeds then fail. Returns
/// how many of the other seeds make `now` fail.
pub fn pass(shrinker: &mut Shrinker<'_>, now: &mut Scenario, mut strength: usize) -> usize {
    let Some((run, mut observed)) = reading::read(shrinker, now) else { return strength };
    observed.retain(|it| Some(it.at) >= run.programs.ready);
    let mut order: Vec<(Instant, String)> =
        run.faults.iter().map(|fault| (fault.at, fault.id.clone())).collect();
    order.dedup_by(|a, b| a.1 == b.1);
    for nth in 0..order.len() {
        let (at, id) = &order[nth];
        let timed = now.faults.iter().any(|fault| fault.id == *id && fault.when.at.is_some());
        // A fault that waits for another fault may do better with an event.
        let follows = now.faults.iter().any(|fault| fault.id == *id && fault.when.step.is_some());
        if !(timed || follows) || shrinker.stopped() {
            continue;
        }
        let before = nth.checked_sub(1).map(|before| &order[before]);
        let base = now.clone();
        let mut found = None;
        for when in causes(&observed, *at, before) {
            let candidate = waiting(&base, &order[nth..], &when);
            // If the fault has a fixed time, its first new trigger is accepted if the scenario gets no weaker. Every
            // other trigger must make the scenario stronger.
            let than = if found.is_none() && timed { strength.saturating_sub(1) } else { strength };
            if strength == SEEDS && found.is_some() {
                break;
            }
            if let Some(better) = stronger(shrinker, &candidate, than) {
                (*now, strength, found) = (candidate, better, Some(when));
            }
        }
        if found.is_some() {
            strength = delays(shrinker, now, id, strength);
        }
    }
    strength
}

/// The triggers that a fault at `at` could have. The first is a delay after the earlier fault `before`, if there is
/// one. Events follow, those of rare kinds and with low counts first.
fn causes(observed: &[ObservedEvent], at: Instant, before: Option<&(Instant, String)>) -> Vec<When> {
    let from = before.map_or(Instant::ZERO, |(at, _)| *at);
    let counted: Vec<&ObservedEvent> =
        observed.iter().filter(|it| it.at > from || before.is_none()).take_while(|it| it.at < at).collect();
    let mut found: Vec<(bool, u32, Duration, When)> = Vec::new();
    for it in counted.iter().rev() {
        let back = Duration::from_nanos(at.0 - it.at.0);
        if back > BEFORE {
            break;
        }
        let like = |other: &&&ObservedEvent| other.kind == it.kind && other.partition == it.partition;
        let nth = counted.iter().filter(like).filter(|other| other.at <= it.at).count() as u32;
        let event = EventPattern {
            partition: it.partition.clone().filter(|partition| partition.topic != "__cluster_metadata"),
            nth: (nth > 1).then_some(nth),
            after: before.map(|(_, id)| id.clone()),
            ..EventPattern::of(it.kind)
        };
        let delay = Some(Span(Duration::from_micros(back.as_micros() as u64))).filter(|it| !it.0.is_zero());
        let when = When { at: None, event: Some(event), step: None, delay };
        if nth <= NTH && !found.iter().any(|(.., known)| known.event == when.event) {
            found.push((it.chatter, nth, back, when));
        }
    }
    found.sort_by_key(|(chatter, nth, back, _)| (*chatter, *nth, *back));
    let mut found: Vec<When> = found.into_iter().map(|(.., when)| when).collect();
    found.truncate(TRIED);
    if let Some((from, id)) = before {
        let delay = Some(Span(Duration::from_micros((at.0 - from.0) / 1_000))).filter(|it| !it.0.is_zero());
        found.insert(0, When { at: None, event: None, step: Some(id.clone()), delay });
    }
    found
}

/// The scenario with a new trigger for the first of `faults`. Later faults that had a fixed time now follow the first
/// one at the same distance as before.
fn waiting(scenario: &Scenario, faults: &[(Instant, String)], when: &When) -> Scenario {
    let mut candidate = scenario.clone();
    let (first, id) = &faults[0];
    for fault in &mut candidate.faults {
        if fault.id == *id {
            fault.when = when.clone();
        } else if fault.when.at.is_some()
            && let Some((at, _)) = faults.iter().find(|(_, other)| *other == fault.id)
        {
            let delay = Some(Span(Duration::from_micros((at.0 - first.0) / 1_000)));
            let delay = delay.filter(|it| !it.0.is_zero());
            fault.when = When { step: Some(id.clone()), delay, ..When::default() };
        }
    }
    candidate
}

/// Tries other delays between the event and the fault.
fn delays(shrinker: &mut Shrinker<'_>, now: &mut Scenario, id: &str, mut strength: usize) -> usize {
    let base = now.clone();
    for delay in DELAYS {
        if strength == SEEDS {
            break;
        }
        let mut candidate = base.clone();
        let delayed = |fault: &mut Fault| fault.when.delay = (delay > 0).then_some(Span::millis(delay));
        candidate.faults.iter_mut().filter(|fault| fault.id == id).for_each(delayed);
        if let Some(better) = stronger(shrinker, &candidate, strength) {
            (*now, strength) = (candidate, better);
        }
    }
    strength
}
