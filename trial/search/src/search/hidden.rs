//! Which bugs does a campaign see only behind another one?
//!
//! A run counts for its first violation. A bug that shows in most runs would hide all others, if the later violations of its
//! runs did not count.

use std::collections::{BTreeMap, BTreeSet};

use super::fuzz::{BestRun, FinishedRun};
use crate::explain::{LaterFailure, is_decision, is_requirement};

/// How many runs of a kind are kept. A run may fail to show it when one check alone judges it.
const KEPT: usize = 4;
/// A wrong decision that so many runs show is a bug of its own, however many runs pass.
const OFTEN: u64 = 8;

/// What the runs of a campaign show beside their first violation.
#[derive(Clone, Debug, Default)]
pub struct HiddenKinds {
    /// The number of runs, and how many of them failed.
    runs: u64,
    failing: u64,
    kinds: BTreeMap<String, HiddenKind>,
}

/// A kind of failure that runs show after another one, and that does not follow from it.
#[derive(Clone, Debug, Default)]
pub struct HiddenKind {
    /// The number of runs that show it.
    pub runs: u64,
    /// Those with the fewest faults, each with its kind of violation. The best is first.
    pub best: Vec<(BestRun, LaterFailure)>,
    /// Whether one run is enough to count it: see [`is_independent`].
    pub is_independent: bool,
    /// The kinds of failure that these runs show first.
    pub behind: BTreeSet<String>,
}

/// Whether a later failure counts by itself in a run that fails the check `first`. A bug of the cluster has many effects,
/// so statistics decide about those. Each failure of the user's programs and requirements counts, and excuses no other.
pub fn is_independent(first: &str, later: &LaterFailure) -> bool {
    let is_of_program = |check| trial_sim::check::info(check).is_some_and(|it| it.of_programs);
    !later.follows
        && (is_of_program(later.signature.check()) || is_of_program(first) || is_requirement(first))
}

impl HiddenKinds {
    /// Adds a run.
    pub fn add(&mut self, run: &FinishedRun) {
        self.runs += 1;
        self.failing += u64::from(run.failure.is_some());
        let mut causes: BTreeSet<&String> = run.cause.iter().collect();
        for it in run.later.iter().flatten().filter(|it| !it.follows && causes.insert(&it.cause)) {
            let kind = self.kinds.entry(it.cause.clone()).or_default();
            kind.runs += 1;
            kind.behind.extend(run.kind());
            kind.best.push((BestRun::of(run), it.clone()));
            kind.is_independent |=
                run.failure.as_ref().is_some_and(|first| is_independent(first.check(), it));
            kind.best.sort_by_key(|(run, _)| (run.faults(), run.index));
            kind.best.truncate(KEPT);
        }
    }

    /// The kinds that no run shows first, though only because most runs fail in another way before. If most runs pass and a
    /// kind is still never alone, it follows from the other one in a way that the tables do not list.
    pub fn alone<'a>(
        &'a self,
        is_found: impl Fn(&str) -> bool + 'a,
    ) -> impl Iterator<Item = (&'a String, &'a HiddenKind)> {
        let passing = self.runs - self.failing;
        // Once is enough only if hardly any run could have shown it first.
        let fewest = if passing * 10 <= self.runs { 1 } else { 2 };
        let is_hidden = move |kind: &HiddenKind| kind.runs >= fewest && passing <= self.failing;
        let is_own = |cause: &str, kind: &HiddenKind| is_decision(cause) || !self.is_rare_effect(kind);
        let is_often = |cause: &str, kind: &HiddenKind| is_decision(cause) && kind.runs >= OFTEN;
        self.kinds.iter().filter(move |(cause, kind)| {
            !is_found(cause)
                && (kind.is_independent || is_often(cause, kind) || is_hidden(kind) && is_own(cause, kind))
        })
    }

    /// Whether few failing runs show a kind, and yet so many that chance would have put one of them among the other runs.
    fn is_rare_effect(&self, kind: &HiddenKind) -> bool {
        const CERTAIN: u128 = 1 << 32;
        let (failing, runs) = (u128::from(self.failing), u128::from(self.runs));
        let all_among_failing = (0..kind.runs).fold(CERTAIN, |chance, _| chance * failing / runs);
        kind.runs * 20 <= self.failing && all_among_failing < CERTAIN / 20
    }
}

#[cfg(test)]
mod tests {
    use std::{
        sync::{Arc, LazyLock},
        time::Duration,
    };

    use super::*;
    use crate::{
        scenario::file::Scenario,
        search::bucket::Signature,
        search::fuzz::{DrawOptions, Failure, draw},
    };

    static SCENARIO: LazyLock<Arc<Scenario>> = LazyLock::new(|| Arc::new(draw(1, DrawOptions::default())));

    /// A run that fails first as `first`, and later because of `behind`.
    fn run(index: u64, first: Option<&str>, behind: Option<&str>) -> FinishedRun {
        let signature: Signature = "isr_members_agree/e708".parse().expect("it is a kind of violation");
        let later = behind.map(|cause| LaterFailure {
            signature,
            identity: signature.check().into(),
            headline: String::new(),
            cause: cause.into(),
            related: false,
            follows: false,
        });
        FinishedRun {
            index,
            seed: index,
            by: "",
            scenario: Arc::clone(&SCENARIO),
            steps: 0,
            simulated: Duration::ZERO,
            took: Duration::ZERO,
            cpu: Duration::ZERO,
            hits: Vec::new(),
            start: None,
            digest: String::new(),
            events: BTreeMap::new(),
            coverage: None,
            met: None,
            against: Vec::new(),
            not_held: Default::default(),
            assertions: Default::default(),
            requests: Default::default(),
            failure: first.map(|_| Failure::Broken { signature, headline: String::new() }),
            cause: first.map(str::to_string),
            later: first.map(|_| later.into_iter().collect()),
        }
    }

    fn alone(runs: &[FinishedRun]) -> Vec<(String, u64)> {
        let mut hidden = HiddenKinds::default();
        runs.iter().for_each(|run| hidden.add(run));
        hidden.alone(|cause| cause == "found").map(|(cause, kind)| (cause.clone(), kind.runs)).collect()
    }

    #[test]
    fn a_bug_behind_one_that_every_run_shows_is_found() {
        let behind = |nth: u64, cause| run(nth, Some("always"), (nth < 3).then_some(cause));
        let runs: Vec<FinishedRun> = (0..20).map(|nth| behind(nth, "rare")).collect();
        assert_eq!(alone(&runs), [("rare".into(), 3)]);
        let runs: Vec<FinishedRun> = (0..20).map(|nth| behind(nth, "found")).collect();
        assert_eq!(alone(&runs), []);
    }

    #[test]
    fn a_bug_is_hidden_also_if_another_one_needs_the_same_faults() {
        let runs =
            (0..40).map(|nth| run(nth, (nth < 28).then_some("frequent"), (nth < 12).then_some("rare")));
        assert_eq!(alone(&runs.collect::<Vec<_>>()), [("rare".into(), 12)]);
    }

    #[test]
    fn a_rare_effect_that_no_passing_run_shows_follows_from_the_frequent_failure() {
        let runs = |failing: u64, cause| -> Vec<FinishedRun> {
            (0..400)
                .map(|nth| run(nth, (nth < failing).then_some("frequent"), (nth < 6).then_some(cause)))
                .collect()
        };
        assert_eq!(alone(&runs(200, "effect")), []);
        assert_eq!(alone(&runs(380, "effect")), [("effect".into(), 6)]);
        assert_eq!(alone(&runs(200, "appended-twice")), [("appended-twice".into(), 6)]);
    }

    #[test]
    fn a_wrong_decision_that_many_runs_show_is_a_bug_although_most_runs_pass() {
        let runs = |shown: u64, cause| -> Vec<FinishedRun> {
            (0..100)
                .map(|nth| run(nth, (nth < 40).then_some("frequent"), (nth < shown).then_some(cause)))
                .collect()
        };
        assert_eq!(alone(&runs(8, "appended-twice")), [("appended-twice".into(), 8)]);
        assert_eq!(alone(&runs(7, "appended-twice")), []);
        assert_eq!(alone(&runs(8, "effect")), []);
    }

    #[test]
    fn what_is_seen_only_behind_a_rare_failure_follows_from_it() {
        let runs = (0..20).map(|nth| run(nth, (nth < 4).then_some("rare"), Some("effect")));
        assert_eq!(alone(&runs.collect::<Vec<_>>()), []);
    }
}
