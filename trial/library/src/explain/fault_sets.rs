//! Which sets of faults are enough for a failure, and which must be removed to end it?
//!
//! This is a hitting-set search. To end the failure, one fault of each cause has to go. If the run fails even so, the
//! remaining faults hold a further cause.

use std::collections::{BTreeSet, VecDeque};

use super::variants::{ChangedRun, FaultVariants};
use crate::scenario::fault_changes::{FaultChange, fault_ids, retained};

/// The search looks for at most so many causes.
const MOST_CAUSES: usize = 6;
/// It tries at most so many removals of several faults.
const MOST_REMOVALS: usize = 24;

/// The ids of some faults, and the run that shows something about them.
pub(super) type FaultSet = (Vec<String>, ChangedRun);

#[derive(Default)]
pub(super) struct FaultSets {
    /// The run fails with only these faults, and with none of them less.
    pub(super) causes: Vec<FaultSet>,
    /// The failure is gone without these faults. The smallest sets are first.
    pub(super) removals: Vec<FaultSet>,
    /// Whether the search came to its end.
    pub(super) is_complete: bool,
}

impl FaultSets {
    pub(super) fn search(variants: &mut FaultVariants) -> FaultSets {
        let all = fault_ids(&variants.whole);
        let mut found = FaultSets { is_complete: true, ..FaultSets::default() };
        let mut queue: VecDeque<Vec<String>> = VecDeque::from([Vec::new()]);
        let (mut seen, mut tried) = (BTreeSet::new(), 0);
        while let Some(removed) = queue.pop_front().filter(|_| !variants.stopped() && tried < MOST_REMOVALS) {
            if found.removals.iter().any(|it| it.0.iter().all(|id| removed.contains(id))) {
                continue;
            }
            let rest = fault_ids(&retained(&variants.whole, |id| !removed.contains(id)));
            let mut cause =
                found.causes.iter().map(|it| &it.0).find(|it| it.iter().all(|id| rest.contains(id))).cloned();
            // One fault can hide another. So a single removal is tried even if it leaves a known cause.
            if removed.len() == 1 || (removed.len() > 1 && cause.is_none()) {
                tried += usize::from(removed.len() > 1);
                let run = variants.change(&FaultChange::Without(removed.clone()));
                if !run.as_ref().is_some_and(ChangedRun::fails) {
                    found.is_complete &= run.is_some();
                    found.removals.extend(run.map(|run| (removed, run)));
                    continue;
                }
            }
            if cause.is_none()
                && found.causes.len() < MOST_CAUSES
                && let Some(new) = minimal(variants, rest, &all)
            {
                cause = Some(new.0.clone());
                found.causes.push(new);
            }
            found.is_complete &= cause.is_some();
            for id in cause.unwrap_or_default() {
                let more: Vec<String> =
                    all.iter().filter(|it| **it == id || removed.contains(it)).cloned().collect();
                if seen.insert(more.clone()) {
                    queue.push_back(more);
                }
            }
        }
        found.is_complete &= !variants.stopped() && tried < MOST_REMOVALS;
        let order = |set: &FaultSet| all.iter().map(|id| !set.0.contains(id)).collect::<Vec<bool>>();
        found.causes.sort_by_cached_key(order);
        found.removals.sort_by_cached_key(|it| (it.0.len(), order(it)));
        found
    }

    /// How the faults work together, in one sentence. Empty if no cause is known.
    pub(super) fn summary(&self) -> String {
        let is_needed = |id: &String| {
            self.removals.iter().any(|it| it.0.len() == 1 && it.0[0] == *id)
                && self.causes.iter().all(|it| it.0.contains(id))
        };
        let Some((first, _)) = self.causes.first() else { return String::new() };
        let needed: Vec<String> = first.iter().filter(|id| is_needed(id)).cloned().collect();
        let rest_of = |cause: &FaultSet| {
            let rest: Vec<String> = cause.0.iter().filter(|id| !is_needed(id)).cloned().collect();
            if rest.len() > 1 { format!("({})", listed(&rest, "and")) } else { listed(&rest, "and") }
        };
        let others: Vec<String> = self.causes.iter().map(rest_of).filter(|it| !it.is_empty()).collect();
        let (names, either) = (listed(&needed, "and"), others.join(" or "));
        let text = match (needed.len(), others.len()) {
            (0, 0) => "the run fails without any fault".into(),
            (1, 0) => format!("{names} is needed, and alone is enough"),
            (2, 0) => format!("{names} are both needed: neither alone is enough"),
            (_, 0) => format!("{names} are all needed"),
            (0, 1) => format!("{either} is enough"),
            (0, _) => format!("{either}: each alone is enough"),
            (1, _) => format!("{names} is needed, together with {either}"),
            _ => format!("{names} are needed, together with {either}"),
        };
        if self.is_complete { text } else { text + "; there may be more causes" }
    }
}

/// Ids in backquotes, with `word` before the last.
pub(super) fn listed(ids: &[String], word: &str) -> String {
    match ids {
        [] => String::new(),
        [one] => format!("`{one}`"),
        [first @ .., last] => format!("`{}` {word} `{last}`", first.join("`, `")),
    }
}

/// Removes faults while the run fails: first all at once, then ever smaller groups, until no single one can go.
fn minimal(variants: &mut FaultVariants, mut kept: Vec<String>, all: &[String]) -> Option<FaultSet> {
    let mut stretch = kept.len();
    while stretch > 0 && !variants.stopped() {
        let (mut at, before) = (0, kept.len());
        while at < kept.len() && !variants.stopped() {
            let gone = &kept[at..kept.len().min(at + stretch)];
            let fewer = fault_ids(&retained(&variants.whole, |id| kept.contains(id) && !gone.contains(id)));
            if variants.change(&FaultChange::keeping(&fewer, all)).is_some_and(|it| it.fails()) {
                kept = fewer;
            } else {
                at += stretch;
            }
        }
        if stretch > 1 || kept.len() == before {
            stretch /= 2;
        }
    }
    let run =
        variants.change(&FaultChange::keeping(&kept, all)).filter(|it| it.fails() && !variants.stopped())?;
    Some((kept, run))
}
