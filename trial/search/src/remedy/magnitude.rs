//! The faults whose size is not their length: how wrong a clock is, and how slow a node, a disk or a link.

use trial_sim::scenario::faults::Part;

use crate::scenario::{self, Scenario, values::Span};

/// What is multiplied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Magnitude {
    /// Offsets, jumps and drifts of clocks.
    ClockErrors,
    /// The time that a fault adds to each operation or message.
    Delays,
}

impl Magnitude {
    /// Its name in a sentence.
    pub fn name(self) -> &'static str {
        match self {
            Magnitude::ClockErrors => "clock errors",
            Magnitude::Delays => "delays",
        }
    }

    /// The scenario with so many times as much. `None` if it has nothing of this kind, or would be invalid.
    pub(super) fn scaled(self, scenario: &Scenario, factor: u16) -> Option<Scenario> {
        let mut changed = scenario.clone();
        let span = |it: &mut Span| it.0 = it.0.saturating_mul(u32::from(factor));
        let drift = |it: &mut i32| *it = it.saturating_mul(i32::from(factor));
        let mut clusters = vec![(&mut changed.faults, &mut changed.topology.clocks)];
        if let Some(second) = changed.second_cluster.as_deref_mut() {
            clusters.push((&mut second.faults, &mut second.topology.clocks));
        }
        for (faults, clocks) in clusters {
            for (_, part) in faults.iter_mut().flat_map(|it| it.act.parts()) {
                match (self, part) {
                    (Magnitude::ClockErrors, Part::Shift(it)) => span(&mut it.by),
                    (Magnitude::ClockErrors, Part::Drift(it)) => drift(it),
                    (Magnitude::Delays, Part::Delay(it)) => {
                        [&mut it.min, &mut it.mean, &mut it.max].into_iter().for_each(span);
                    }
                    _ => {}
                }
            }
            for clock in clocks.iter_mut().filter(|_| self == Magnitude::ClockErrors) {
                clock.offset.iter_mut().for_each(|it| span(&mut it.by));
                drift(&mut clock.drift_ppm);
            }
        }
        if changed == *scenario {
            return None;
        }
        scenario::load(&serde_json::to_string(&changed).ok()?, &[]).ok()
    }
}

/// Which multiple of a magnitude a cure has withstood.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MagnitudeMargin {
    /// What was multiplied.
    pub of: Magnitude,
    /// The greatest factor that was tried and holds.
    pub holds: u16,
    /// The least factor that was tried and fails.
    pub fails: Option<u16>,
}

impl MagnitudeMargin {
    /// `holds for delays 2 times as large, fails at 4 times`.
    pub fn text(self) -> String {
        let what = self.of.name();
        match (self.holds, self.fails) {
            (1, Some(fails)) => format!("little margin: fails for {what} {fails} times as large"),
            (holds, Some(fails)) => {
                format!("holds for {what} {holds} times as large, fails at {fails} times")
            }
            (holds, None) => format!("holds for {what} {holds} times as large, the largest tried"),
        }
    }
}
