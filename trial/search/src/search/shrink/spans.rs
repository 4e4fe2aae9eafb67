//! Shrinking pass: makes faults shorter and simpler.

use trial_sim::Scenario;

use super::shrinker::Shrinker;
use crate::scenario::{
    file::{Fault, Part},
    values::{Chance, Selector, Span, Spread},
};

/// The durations to try, in milliseconds, shortest first. Round numbers show the reader of the result that the exact
/// duration has no meaning.
const LENGTHS: [u64; 14] = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, 20_000];

/// Makes each fault shorter, simpler and weaker.
pub fn pass(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    for at in 0..now.faults.len() {
        plainer(shrinker, now, at);
        sides(shrinker, now, at);
        shorter(shrinker, now, at, |fault| &mut fault.lasts);
        weaker(shrinker, now, at);
    }
}

/// A copy of the scenario in which `change` was made to the fault at the index `at`.
fn changed(now: &Scenario, at: usize, change: impl FnOnce(&mut Fault)) -> Scenario {
    let mut candidate = now.clone();
    change(&mut candidate.faults[at]);
    candidate
}

/// Replaces one duration of a fault by the shortest of [`LENGTHS`] with which the run still fails.
fn shorter(
    shrinker: &mut Shrinker<'_>,
    now: &mut Scenario,
    at: usize,
    length: fn(&mut Fault) -> &mut Option<Span>,
) {
    let Some(own) = *length(&mut now.faults[at].clone()) else { return };
    for millis in LENGTHS {
        let shorter = Span::millis(millis);
        if shorter >= own || shrinker.adopt(now, changed(now, at, |fault| *length(fault) = Some(shorter))) {
            return;
        }
    }
}

/// Simplifies a fault. It happens once instead of several times. It affects every message or disk operation instead of
/// a random part, and both directions of a link. A crash keeps unflushed data.
fn plainer(shrinker: &mut Shrinker<'_>, now: &mut Scenario, at: usize) {
    shrinker.adopt(now, changed(now, at, |fault| fault.times = None));
    for count in [1, 2, 5] {
        let mut candidate = now.clone();
        if let trial_sim::Action::FailRequest(it) = &mut candidate.faults[at].act
            && it.count.replace(count).is_none_or(|own| own > count)
        {
            shrinker.adopt(now, candidate);
        }
    }
    shrinker.adopt(
        now,
        changed(now, at, |fault| {
            for (_, part) in fault.act.parts() {
                match part {
                    Part::Chance(chance) => *chance = Chance::ALWAYS,
                    Part::Harder(harder) | Part::Sides(_, harder) => *harder = false,
                    _ => {}
                }
            }
        }),
    );
}

/// Removes nodes from the sides of a cut. Each side keeps at least one.
fn sides(shrinker: &mut Shrinker<'_>, now: &mut Scenario, at: usize) {
    let mut before = now.faults[at].clone();
    let Some(before) = sides_of(&mut before) else { return };
    for side in (0..before.len()).rev() {
        for node in (0..before[side].len()).rev() {
            let candidate = changed(now, at, |fault| {
                if let Some(side) = sides_of(fault).and_then(|sides| sides.get_mut(side))
                    && side.len() > 1
                {
                    side.remove(node);
                }
            });
            shrinker.adopt(now, candidate);
        }
    }
}

fn sides_of(fault: &mut Fault) -> Option<&mut Vec<Vec<Selector>>> {
    fault.act.parts().into_iter().find_map(|(_, part)| match part {
        Part::Sides(sides, _) => Some(sides),
        _ => None,
    })
}

/// Makes a delay shorter and constant.
fn weaker(shrinker: &mut Shrinker<'_>, now: &mut Scenario, at: usize) {
    let Some(own) = now.faults[at].act.clone().delay().map(|by| *by) else { return };
    for millis in LENGTHS {
        let less = Spread::fixed(Span::millis(millis));
        let candidate = changed(now, at, |fault| {
            if let Some(by) = fault.act.delay() {
                *by = less;
            }
        });
        if less.max >= own.max || shrinker.adopt(now, candidate) {
            return;
        }
    }
}
