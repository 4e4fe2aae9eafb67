//! Where does a failing run differ from one that passes?
//!
//! This is used if no wrong decision is found. The failing run is compared with runs without one of its faults and with
//! runs under other seeds. The nearest passing run is the one that stays the same for longest.

use trial_sim::{Scenario, nth_seed};

use super::{
    recorded, setup_of,
    variants::{until_violation, violates},
};
use crate::{
    explain::diff::{Parting, Side, parting},
    runner::Runner,
    scenario::fault_changes::{FaultChange, fault_ids, with_drawn_faults},
};

/// The nearest run that passes, and the first difference.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parts {
    /// How it differs from the failing one: `without the fault ID` or `under seed SEED`.
    pub how: String,
    /// The same as options of `trial run`.
    pub options: String,
    /// The first difference; side A is the run that passes.
    pub parting: Parting,
}

/// How many faults are left out in turn, from the last on, and how many other seeds are tried.
const FAULTS: usize = 12;
const SEEDS: u64 = 4;

/// The nearest passing run to one that breaks `check`.
pub fn parts(scenario: &Scenario, seed: u64, check: &str) -> Option<Parts> {
    parts_with(scenario, seed, check, &mut Runner::default())
}

/// [`parts`], with `runner`. If that is stopped, the nearest run so far is returned.
pub fn parts_with(scenario: &Scenario, seed: u64, check: &str, runner: &mut Runner) -> Option<Parts> {
    let written = with_drawn_faults(scenario, seed);
    let mut variants: Vec<(String, String, Scenario, u64)> = Vec::new();
    for id in fault_ids(&written).into_iter().rev().take(FAULTS) {
        let (how, change) = (format!("without the fault {id}"), FaultChange::Without(vec![id]));
        variants.extend(change.apply(&written).ok().map(|fewer| (how, change.to_string(), fewer, seed)));
    }
    variants.extend((1..=SEEDS).map(|nth| {
        let other = nth_seed(seed, nth);
        (format!("under seed {other:#x}"), format!("--seed {other:#x}"), scenario.clone(), other)
    }));
    let failing = side(&written, seed);
    let mut best: Option<Parts> = None;
    for (how, options, variant, seed) in variants {
        let Some(fails) = runner.run(|| until_violation(&variant, seed), |run| violates(&run, check)) else {
            break;
        };
        if fails {
            continue;
        }
        let other = side(&variant, seed);
        let Some(parting) = parting(&other, &failing).filter(|_| other.violation.is_none()) else { continue };
        if best.as_ref().is_none_or(|best| best.parting.same < parting.same) {
            best = Some(Parts { how, options, parting });
        }
    }
    best
}

fn side(scenario: &Scenario, seed: u64) -> Side {
    let (run, record) = recorded(scenario, seed, None);
    Side {
        clients: run.clients,
        record,
        names: run.names,
        setup: setup_of(scenario),
        violation: run.violations.first().cloned(),
        digest: run.digest.to_string(),
        wrong_at: None,
    }
}
