//! Which kinds of failure of a campaign may come from one bug? The answer is a hint for people. It never joins buckets, and
//! never makes a failure known.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use trial_sim::judge::failure::without_origin;
use trial_sim::scenario::aliases::check_names;

use super::fuzz::FinishedRun;
use crate::explain::is_program_failure;

/// What the runs of a campaign say about each kind of failure.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KindsSeen {
    /// The number of runs, also of those that passed.
    runs: u64,
    kinds: BTreeMap<String, KindSeen>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
struct KindSeen {
    /// The number of runs that show it first.
    first: u64,
    /// The number of runs that show it after a failure from which it does not follow.
    later: u64,
    /// What the checks have reported about it, as `CHECK/HASH`, and in how many runs.
    noticed: BTreeMap<String, u64>,
    /// How many of its runs fail each other check afterwards.
    #[serde(deserialize_with = "check_names")]
    with: BTreeMap<String, u64>,
}

impl KindsSeen {
    /// Whether no run has failed.
    pub fn is_empty(&self) -> bool {
        self.kinds.is_empty()
    }

    /// Adds a run.
    pub fn add(&mut self, run: &FinishedRun) {
        self.runs += 1;
        let (Some(failure), Some(kind)) = (&run.failure, run.kind()) else { return };
        let later = run.later.as_deref().unwrap_or_default();
        let mut causes = BTreeSet::new();
        for it in later.iter().filter(|it| it.cause != kind) {
            let seen = self.kinds.entry(it.cause.clone()).or_default();
            if causes.insert(&it.cause) {
                seen.later += 1;
                *seen.noticed.entry(it.signature.to_string()).or_default() += 1;
            } else {
                *seen.with.entry(it.signature.check().into()).or_default() += 1;
            }
        }
        let seen = self.kinds.entry(kind).or_default();
        seen.first += 1;
        *seen.noticed.entry(failure.kind()).or_default() += 1;
        for it in later {
            *seen.with.entry(it.signature.check().into()).or_default() += 1;
        }
    }

    /// Adds what the `runs` runs of a shard say.
    pub(crate) fn add_shard(&mut self, shard: &KindsSeen, runs: u64) {
        let add = |sum: &mut u64, more: u64| *sum = sum.saturating_add(more);
        add(&mut self.runs, runs);
        for (kind, there) in &shard.kinds {
            let seen = self.kinds.entry(kind.clone()).or_default();
            add(&mut seen.first, there.first);
            add(&mut seen.later, there.later);
            for (here, there) in [(&mut seen.noticed, &there.noticed), (&mut seen.with, &there.with)] {
                there.iter().for_each(|(name, runs)| add(here.entry(name.clone()).or_default(), *runs));
            }
        }
    }

    /// The most frequent kind that probably comes from the same bug as this rarer one: a check reports both in the same way,
    /// or most runs of this one show the other's check, too.
    pub(crate) fn probably_with(&self, kind: &str) -> Option<&str> {
        let seen = self.kinds.get(kind)?;
        let comes_with = |other: &KindSeen, noticed: &str| {
            let with = seen.with.get(trial_library::bucket::check_of(noticed)).copied().unwrap_or(0);
            // What many runs show comes with every other kind by chance.
            with > seen.first / 2 && other.first < self.runs / 3
        };
        let is_like = |other: &KindSeen| {
            other.noticed.keys().any(|it| seen.noticed.contains_key(it) || comes_with(other, it))
        };
        let others = self
            .kinds
            .iter()
            // Failures of programs that differ in their origin alone are reported in the same way.
            .filter(|(name, _)| !(is_program_failure(kind) && without_origin(name) == without_origin(kind)))
            .filter(|(name, it)| (it.first, name.as_str()) > (seen.first, kind) && is_like(it));
        others.max_by_key(|(_, it)| it.first).map(|(name, _)| name.as_str())
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// A kind of failure: its runs, the check that noticed it, and the checks that fail later in its runs.
    pub struct Kind<'a>(pub &'a str, pub u64, pub &'a str, pub &'a [(&'a str, u64)]);

    pub fn campaign(runs: u64, kinds: &[Kind<'_>]) -> KindsSeen {
        let seen = |Kind(kind, runs, check, with): &Kind<'_>| {
            let with = with.iter().map(|(other, runs)| (other.to_string(), *runs)).collect();
            let noticed = [(format!("{check}/0000"), *runs)].into();
            (kind.to_string(), KindSeen { first: *runs, later: 0, noticed, with })
        };
        KindsSeen { runs, kinds: kinds.iter().map(seen).collect() }
    }

    #[test]
    fn a_rare_kind_points_to_a_frequent_one_that_is_noticed_alike_or_comes_with_it() {
        let hint = |check, with, frequent| {
            let seen = campaign(
                100,
                &[Kind("rare", 4, check, with), Kind("frequent", frequent, "isr_is_full", &[])],
            );
            assert_eq!(seen.probably_with("frequent"), None);
            seen.probably_with("rare").is_some()
        };
        assert!(hint("isr_is_full", &[], 20));
        assert!(hint("no_panics", &[("isr_is_full", 3)], 20));
        assert!(!hint("no_panics", &[("isr_is_full", 2)], 20));
        assert!(!hint("no_panics", &[("isr_is_full", 4)], 70));
    }
}
