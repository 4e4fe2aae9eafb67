//! Runs the checks that look into a node's memory, right after its steps.

use trial_model::{
    event::{Event, EventKind, EventNames},
    time::Instant,
};

use super::{
    found::{EarlyViolation, Found},
    scene::{CheckInfo, Inside, Inspect, Watch},
    setup::JudgeSetup,
};
use crate::trace::world_event::WorldEvent;

/// Runs the enabled checks that look into a node's memory.
///
/// An inspector sees one node at a time and nothing of the cluster, so it need not wait for the judge. The judge takes
/// over its violations.
pub struct Inspector {
    found: Found,
    checks: Vec<Box<dyn Inspect>>,
    /// For each kind of event, the checks that it concerns: a bit for each.
    of_kind: Vec<u64>,
}

impl Inspector {
    /// An inspector for a cluster that has not started yet. Of the checks in `all`, it runs those that `setup` enables.
    pub(crate) fn by(
        all: Vec<(CheckInfo, Watch)>,
        setup: &JudgeSetup,
        names: Box<dyn EventNames>,
    ) -> Inspector {
        let mut checks = Vec::new();
        let mut of_kind = vec![0; EventKind::ALL.len()];
        for (info, watch) in all {
            let Watch::Inside(check) = watch else { continue };
            if setup.enables(info.name) && info.applies_under(setup.coordination) {
                check.inspects().iter().for_each(|kind| of_kind[*kind as usize] |= 1 << checks.len());
                checks.push(check);
                assert!(checks.len() <= 64, "the set of checks of a step has 64 bits");
            }
        }
        Inspector { found: Found::new(names, setup.keep), checks, of_kind }
    }

    /// The checks that want to see a node after a step with these events, a bit for each.
    pub fn concerned(&self, events: &[Event]) -> u64 {
        events.iter().fold(0, |concerned, event| concerned | self.of_kind[event.kind() as usize])
    }

    /// Runs the `concerned` checks on a node right after its step. The nodes of one instant may be inspected in any
    /// order. The steps of one node must come in the order in which they happened.
    pub fn inspect(&mut self, at: Instant, concerned: u64, inside: Inside<'_>) {
        self.found.aside(at, inside.node);
        let mut asked = concerned;
        while asked != 0 {
            self.checks[asked.trailing_zeros() as usize].inspect(inside, &mut self.found);
            asked &= asked - 1;
        }
    }

    /// Takes an event of the simulated world.
    pub fn world(&mut self, event: &WorldEvent) {
        self.checks.iter_mut().for_each(|check| check.world(event));
    }

    /// Takes the violations found since the last call.
    pub(crate) fn take_asides(&mut self) -> Vec<EarlyViolation> {
        self.found.take_asides()
    }
}
