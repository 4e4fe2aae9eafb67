//! Removes or moves single faults of a run, also those that a seed draws. `explain` prints these changes, and `run` takes them.

use std::{fmt, str::FromStr};

use trial_model::printable::printable;
use trial_sim::world::director::nemesis;

use super::{
    Scenario,
    file::{Fault, Part},
    load,
    values::{Selector, Span},
};
use crate::names::{nearest, one_of};

/// Stands before the id of a fault of the second cluster.
const SECOND: &str = "second:";
/// The argument of `--only-fault` for no fault at all.
const NONE: &str = "none";

/// A change of a run's faults. Faults that refer to a removed one are removed with it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FaultChange {
    /// Removes these faults.
    Without(Vec<String>),
    /// Removes all other faults.
    Only(Vec<String>),
    /// Sets a time.
    Set(FaultTime),
}

/// A time of a fault: `nap.for=2s`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultTime {
    pub(crate) id: String,
    /// `at`, `delay` or `for`.
    pub(crate) key: &'static str,
    pub(crate) value: Span,
}

impl FromStr for FaultTime {
    type Err = String;
    fn from_str(text: &str) -> Result<FaultTime, String> {
        let expected = "expected ID.at=T, ID.delay=T or ID.for=T, such as nap.for=2s";
        let (path, value) = text.split_once('=').ok_or(expected)?;
        let (id, key) = path.rsplit_once('.').ok_or(expected)?;
        let key = ["at", "delay", "for"].into_iter().find(|it| *it == key).ok_or(expected)?;
        Ok(FaultTime { id: id.into(), key, value: value.parse()? })
    }
}

impl fmt::Display for FaultChange {
    /// The option of `trial run`. Valid ids need no quotes.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (option, value) = match self {
            FaultChange::Without(ids) => ("--without-fault", ids.join(",")),
            FaultChange::Only(ids) if ids.is_empty() => ("--only-fault", NONE.to_string()),
            FaultChange::Only(ids) => ("--only-fault", ids.join(",")),
            FaultChange::Set(it) => ("--set-fault", format!("{}.{}={}", it.id, it.key, it.value)),
        };
        write!(f, "{option}{}{}", if value.starts_with('-') { '=' } else { ' ' }, printable(&value))
    }
}

impl FaultChange {
    /// The change that keeps only these of `all` faults.
    pub(crate) fn keeping(kept: &[String], all: &[String]) -> FaultChange {
        match kept.is_empty() && all.iter().any(|it| it == NONE) {
            true => FaultChange::Without(all.to_vec()),
            false => FaultChange::Only(kept.to_vec()),
        }
    }

    /// Changes a scenario from [`with_drawn_faults`]. Fails if a fault is unknown, or if the result is invalid.
    pub fn apply(&self, whole: &Scenario) -> Result<Scenario, String> {
        let all = fault_ids(whole);
        let named: &[String] = match self {
            FaultChange::Only(ids) if ids.len() == 1 && ids[0] == NONE && !all.contains(&ids[0]) => &[],
            FaultChange::Without(ids) | FaultChange::Only(ids) => ids,
            FaultChange::Set(it) => std::slice::from_ref(&it.id),
        };
        if let Some(wrong) = named.iter().find(|it| !all.contains(it)) {
            let known: Vec<&str> = all.iter().map(String::as_str).collect();
            let expected =
                if known.is_empty() { "it has none".into() } else { format!("expected {}", one_of(&known)) };
            let hint = nearest(wrong, known.iter().copied()).unwrap_or(expected);
            return Err(format!("{self}: the run has no fault `{}`; {hint}", printable(wrong)));
        }
        let changed = match self {
            FaultChange::Without(_) => retained(whole, |id| !named.contains(id)),
            FaultChange::Only(_) => {
                let changed = retained(whole, |id| named.contains(id));
                let left = fault_ids(&changed);
                if let Some(id) = named.iter().find(|it| !left.contains(it)) {
                    return Err(format!("{self}: `{id}` refers to another fault; name that one too"));
                }
                changed
            }
            FaultChange::Set(FaultTime { id, key, value }) => {
                let mut changed = whole.clone();
                if let Some(fault) = fault_mut(&mut changed, id) {
                    match *key {
                        "for" => fault.lasts = Some(*value),
                        "at" => fault.when.at = Some(*value),
                        _ => fault.when.delay = Some(*value).filter(|it| !it.0.is_zero()),
                    }
                }
                changed
            }
        };
        let text = serde_json::to_string(&changed).map_err(|error| error.to_string())?;
        match load(&text, &[]).err().and_then(|all| all.into_iter().next()) {
            Some(problem) => Err(format!("{self}: {}", problem.title)),
            None => Ok(changed),
        }
    }
}

/// The scenario with the times and the faults that `seed` draws, in both clusters.
pub fn with_drawn_faults(scenario: &Scenario, seed: u64) -> Scenario {
    let mut whole = nemesis::written_out(scenario, seed);
    if let Some(other) = whole.of_other_cluster()
        && let Some(second) = &mut whole.second_cluster
    {
        (second.faults, second.nemesis) = (nemesis::written_out(&other, seed).faults, None);
    }
    whole
}

/// The ids of the faults of both clusters.
pub(crate) fn fault_ids(scenario: &Scenario) -> Vec<String> {
    let second =
        scenario.second_cluster.iter().flat_map(|it| &it.faults).map(|it| format!("{SECOND}{}", it.id));
    scenario.faults.iter().map(|it| it.id.clone()).chain(second).collect()
}

pub(crate) fn fault_mut<'a>(scenario: &'a mut Scenario, id: &str) -> Option<&'a mut Fault> {
    match id.strip_prefix(SECOND) {
        Some(id) => scenario.second_cluster.as_mut()?.faults.iter_mut().find(|it| it.id == id),
        None => scenario.faults.iter_mut().find(|it| it.id == id),
    }
}

/// The scenario with some of its faults, except for those that refer to others.
pub(crate) fn retained(whole: &Scenario, is_kept: impl Fn(&String) -> bool) -> Scenario {
    let mut rest = whole.clone();
    rest.faults.retain(|it| is_kept(&it.id));
    retain_resolved(&mut rest.faults);
    if let Some(second) = &mut rest.second_cluster {
        second.faults.retain(|it| is_kept(&format!("{SECOND}{}", it.id)));
        retain_resolved(&mut second.faults);
    }
    rest
}

/// Removes every fault that waits for a missing fault, heals it or names its victim.
pub fn drop_dangling(scenario: &mut Scenario) {
    retain_resolved(&mut scenario.faults);
}

fn retain_resolved(faults: &mut Vec<Fault>) {
    loop {
        let ids: Vec<String> = faults.iter().map(|fault| fault.id.clone()).collect();
        faults.retain_mut(|fault| refers_to(fault).iter().all(|id| ids.contains(id)));
        if faults.len() == ids.len() {
            return;
        }
    }
}

fn refers_to(fault: &mut Fault) -> Vec<String> {
    let mut ids: Vec<String> = fault.when.step.iter().cloned().collect();
    ids.extend(fault.when.event.as_ref().and_then(|event| event.after.clone()));
    ids.extend(fault.act.parts().into_iter().filter_map(|(_, part)| match part {
        Part::Fault(id) => id.clone(),
        _ => None,
    }));
    for selector in selectors(fault) {
        if let Selector::Victim(id) = selector.innermost() {
            ids.push(id.clone());
        }
    }
    ids
}

/// All places where a fault names a node, always in the same order.
pub fn selectors(fault: &mut Fault) -> Vec<&mut Selector> {
    let mut all: Vec<&mut Selector> =
        fault.when.event.iter_mut().filter_map(|event| event.node.as_mut()).collect();
    all.extend(fault.act.nodes());
    all
}
