//! Mutates the faults of a run that reached something new.
//!
//! Random draws belong to named streams, so the same seed with the same faults takes the same course up to
//! the first changed fault. Most mutants keep everything up to an interesting moment and change what happens
//! from there on.

use std::time::Duration;

use trial_model::event::EventKind;

use super::{coverage::Moment, dice::Dice, draw::with, faults::FaultTargets, kinds::FaultKind};
use crate::scenario::{
    Scenario,
    file::{Action, EventPattern, Fault, OnNode, Trigger, When},
    values::{Selector, Span},
};

/// Changes the faults of `parent` around a moment of its run. `other` lends faults.
pub fn mutant(parent: &Scenario, moment: Moment, other: &Scenario, dice: &mut Dice) -> Scenario {
    let targets = FaultTargets::of(parent);
    let bare = Scenario { faults: Vec::new(), ..parent.clone() };
    let at = (moment.at.0 / 1_000_000).clamp(1_500, targets.chaos().saturating_sub(500).max(1_500));
    let mut faults = parent.faults.clone();
    // Only voters that can change notice an empty disk. Others survive it only without further faults.
    if !parent.topology.controller_config.contains_key("controller.quorum.initial.controllers") {
        faults.retain(|fault| !empties_controller(fault));
    }
    let change = dice.below(8);
    match change {
        // Replaces the faults that begin at a fixed time after the moment. Earlier and triggered faults stay.
        0..=2 => {
            faults.retain(|fault| start_millis(fault).is_none_or(|start| start < at));
            for _ in 0..dice.between(1, 3) {
                let when = trigger_near(&targets, moment, at, 0, dice);
                faults.push(new_fault(&targets, &faults, when, dice));
            }
        }
        // Adds a fault around the moment, and sometimes delayed messages.
        3 | 4 => {
            let when = trigger_near(&targets, moment, at, 300, dice);
            faults.push(new_fault(&targets, &faults, when, dice));
            if dice.below(3) == 0 {
                let id = unused_id(&faults, "g");
                let when = trigger_near(&targets, moment, at, 300, dice);
                faults.push(targets.delayed_messages(id, when, dice));
            }
        }
        // Adds faults that are triggered by events.
        5 => {
            let mut more = targets.chain("c", dice.between(1, 2), &FaultKind::SINGLE, dice);
            let ids: Vec<String> = more.iter().map(|fault| fault.id.clone()).collect();
            if faults.iter().all(|fault| !ids.contains(&fault.id)) {
                faults.append(&mut more);
            }
        }
        // Changes the time and the length of one fault, and sometimes removes a fault.
        6 => {
            let nth = dice.below(faults.len() as u64) as usize;
            if let Some(fault) = faults.get_mut(nth) {
                if fault.when.at.is_some() {
                    fault.when.at = Some(Span::millis(dice.between(at.saturating_sub(200), at + 200)));
                }
                if let Some(lasts) = &mut fault.lasts {
                    let longer = if dice.below(2) == 0 { lasts.0 * 3 } else { lasts.0 / 3 };
                    *lasts = Span(whole(longer.clamp(Duration::from_millis(20), Duration::from_secs(6))));
                }
            }
            if dice.below(2) == 0 && faults.len() > 1 {
                faults.remove(dice.below(faults.len() as u64) as usize);
            }
        }
        // Adds faults of another run.
        _ => {
            let many = dice.between(1, 3);
            let borrowed =
                other.faults.iter().filter(|fault| fault.when.step.is_none() && !empties_controller(fault));
            let borrowed: Vec<Fault> = borrowed.cloned().collect();
            for _ in 0..many {
                if let Some(fault) = borrowed.get(dice.below(borrowed.len() as u64) as usize) {
                    let id = unused_id(&faults, "x");
                    faults.push(Fault { id, ..fault.clone() });
                }
            }
        }
    }
    // `with` also drops faults that waited for a removed fault.
    with(bare, faults)
}

/// Whether a controller loses its disk. That may take the majority of another cluster for good.
fn empties_controller(fault: &Fault) -> bool {
    matches!(fault.act, Action::LoseDisk(OnNode { node: Selector::Controller(_) }))
}

/// When a fault begins, in milliseconds; `None` if it waits for an event or another fault.
fn start_millis(fault: &Fault) -> Option<u64> {
    match fault.when.trigger() {
        Some(Trigger::At(at)) => u64::try_from(at.as_millis()).ok(),
        _ => None,
    }
}

/// Rounds down to a whole millisecond.
fn whole(time: Duration) -> Duration {
    Duration::from_millis(u64::try_from(time.as_millis()).unwrap_or(u64::MAX))
}

/// The trigger of a new fault: the event of `moment`, or a time from `before` ms earlier to 400 ms later than
/// `at`.
fn trigger_near(targets: &FaultTargets, moment: Moment, at: u64, before: u64, dice: &mut Dice) -> When {
    // More logging would move a fault that waits for a printed line.
    match moment.event.filter(|it| it.0 != trial_model::event::EventKind::ProgramPrinted) {
        Some((kind, nth)) if dice.below(2) == 0 && can_be_awaited(kind) => {
            When::on(EventPattern { nth: Some(nth), ..EventPattern::of(kind) }, targets.delay(dice))
        }
        _ => targets.time_between(at.saturating_sub(before), at + 400, dice),
    }
}

/// Whether a new fault may wait for the nth event of this kind. This excludes very frequent kinds: their nth event
/// comes at quite another moment under another seed.
fn can_be_awaited(kind: EventKind) -> bool {
    !matches!(
        kind,
        EventKind::Appended
            | EventKind::Written
            | EventKind::Flushed
            | EventKind::ReadServed
            | EventKind::Delivered
            | EventKind::RecordSent
            | EventKind::RecordAcked
            | EventKind::MetadataApplied
            | EventKind::ZooKeeperFlushed
            | EventKind::ZooKeeperApplied
            | EventKind::ZooKeeperAnswered
    )
}

/// A random fault with an unused id.
fn new_fault(targets: &FaultTargets, faults: &[Fault], when: When, dice: &mut Dice) -> Fault {
    let id = unused_id(faults, "g");
    targets.fault(id, when, &FaultKind::SINGLE, None, dice)
}

/// An id that no fault has yet.
fn unused_id(faults: &[Fault], prefix: &str) -> String {
    let free = |id: &String| faults.iter().all(|fault| fault.id != *id);
    (1..).map(|nth| format!("{prefix}{nth}")).find(free).expect("an unused number exists")
}

#[cfg(test)]
mod tests {
    use trial_model::time::Instant;
    use trial_sim::nth_seed;

    use super::*;
    use crate::search::fuzz::{
        draw::{DrawOptions, draw, is_sound},
        searched,
    };

    #[test]
    fn every_mutant_can_be_loaded_and_most_keep_the_earlier_faults() {
        let (mut kept, many) = (0, searched(50, 200));
        for nth in 0..many {
            let seed = nth_seed(3, nth);
            let (parent, other) = (draw(seed, DrawOptions::default()), draw(!seed, DrawOptions::default()));
            let at = Instant::ZERO + Duration::from_secs(4);
            let moment = Moment { feature: 1, at, event: Some((EventKind::LeaderElected, 3)) };
            let mutant = mutant(&parent, moment, &other, &mut Dice::new(seed, "test"));
            assert!(is_sound(&mutant));
            assert_eq!(mutant.topology, parent.topology);
            let early = |it: &Scenario| {
                it.faults
                    .iter()
                    .filter(|it| start_millis(it).is_some_and(|at| at < 3_700))
                    .cloned()
                    .collect::<Vec<_>>()
            };
            kept += u64::from(early(&mutant) == early(&parent));
        }
        assert!(kept * 2 > many, "the prefix mostly stays: {kept} of {many}");
    }
}
