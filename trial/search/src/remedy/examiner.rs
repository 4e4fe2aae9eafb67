//! Does a candidate cure the failure? Runs it with one seed, with all seeds, and against worse faults.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use trial_library::runner::{Runner, Variant};
use trial_sim::{Scenario, judge::totals::timeline::Hindrance};

use super::{
    changes::{Changed, applied},
    cost::{Cost, Weight, compare},
    magnitude::{Magnitude, MagnitudeMargin},
    margin::{Margin, later, longer, longest_outage},
    outcome::{Gauge, Outcome},
    proposal::{Means, Proposal},
    search::Tried,
};
use crate::{
    scenario::values::Seed,
    search::{
        OtherSeeds,
        shrink::{RunFacts, idle},
    },
};

/// The delays of shifted faults. They are no multiples of Kafka's usual intervals.
const SHIFTS: [Duration; 2] = [Duration::from_millis(1_300), Duration::from_millis(7_700)];
/// The magnitudes of faults are multiplied by these.
const FACTORS: [u16; 2] = [2, 4];
/// So many seeds are enough for a cure that is not the best one.
const FEW: usize = 5;
/// A change helps if it leaves at most so many thousandths of the requirement's figure.
pub const HELPS: u64 = 667;

/// Changes that are tried together.
#[derive(Clone)]
pub struct Candidate {
    pub proposals: Vec<Proposal>,
    pub changed: Changed,
    /// The same for all candidates that lead to the same scenario.
    pub id: String,
}

/// Runs candidates, and remembers the outcomes. A run has the number of its seed.
pub struct Examiner<'a> {
    pub runner: Runner,
    pub series: OtherSeeds,
    pub scenario: &'a Scenario,
    /// The name of the broken requirement.
    pub name: &'static str,
    pub gauge: Option<Gauge>,
    /// The runs without any change, with their seeds.
    pub plain: &'a [(u64, Outcome)],
    /// The numbers of those that break the requirement. At least one.
    pub broken: Vec<usize>,
    pub outcomes: BTreeMap<String, BTreeMap<usize, Outcome>>,
}

impl Examiner<'_> {
    /// `None` if the proposals change nothing, or leave no valid scenario.
    pub fn candidate(&self, proposals: Vec<Proposal>) -> Option<Candidate> {
        let changed = applied(self.scenario, &proposals).ok()?;
        Some(Candidate { id: format!("{:?}", changed.changes), proposals, changed })
    }

    fn seed(&self, nth: usize) -> u64 {
        self.plain.get(nth).map_or_else(|| self.series.get(nth as u64), |it| it.0)
    }

    /// Makes those of the runs that were not made yet.
    pub fn run(&mut self, step: &'static str, runs: &[(&Candidate, usize)]) {
        let missing: Vec<_> = runs.iter().filter(|(it, nth)| self.outcome(it, *nth).is_none()).collect();
        let work: Vec<_> = missing.iter().map(|(it, nth)| (&it.changed.scenario, self.seed(*nth))).collect();
        let outcomes = Outcome::of_all(&mut self.runner, step, &work, true);
        for ((it, nth), outcome) in missing.into_iter().zip(outcomes) {
            self.outcomes.entry(it.id.clone()).or_default().extend(outcome.map(|it| (*nth, it)));
        }
    }

    pub fn outcome(&self, it: &Candidate, nth: usize) -> Option<&Outcome> {
        self.outcomes.get(&it.id)?.get(&nth)
    }

    fn runs(&self, it: &Candidate) -> Vec<(usize, &Outcome)> {
        self.outcomes.get(&it.id).into_iter().flatten().map(|(nth, run)| (*nth, run)).collect()
    }

    /// Whether a check fails without any change, too.
    fn is_old(&self, check: &str) -> bool {
        self.plain.iter().any(|(_, run)| run.violates(check))
    }

    /// The checks that fail with a candidate, each with the numbers of these runs.
    fn violations(&self, it: &Candidate) -> BTreeMap<&'static str, BTreeSet<usize>> {
        let mut all: BTreeMap<&'static str, BTreeSet<usize>> = BTreeMap::new();
        for (nth, run) in self.runs(it) {
            for (check, _) in &run.violated {
                all.entry(*check).or_default().insert(nth);
            }
        }
        all
    }

    /// What still stands in the way, and a run that shows it.
    pub fn obstacle(&self, it: &Candidate) -> Option<(&'static str, usize)> {
        let order = |check: &str| (check != self.name, !crate::report::commands::is_requirement(check));
        let (check, runs) = self.violations(it).into_iter().min_by_key(|it| order(it.0))?;
        Some((check, *runs.first()?))
    }

    /// Whether its runs so far meet the requirement, without hiding the failure or breaking something else.
    pub fn is_promising(&self, it: &Candidate) -> bool {
        !self.runs(it).is_empty()
            && !self.runs(it).iter().any(|(_, run)| run.leaves_open(self.name))
            && self.violations(it).keys().all(|check| *check != self.name && self.is_old(check))
            && self.cost(it).weight != Weight::Idle
    }

    /// The candidate without the changes and ACLs that the run `nth` does not need.
    pub fn reduced(&mut self, mut it: Candidate, nth: usize) -> Candidate {
        for place in (0..it.proposals.len()).rev() {
            let mut fewer = it.proposals.clone();
            fewer.remove(place);
            if self.replace(&mut it, fewer, nth) {
                continue;
            }
            let mut acl = 0;
            while let Some(narrower) = it.proposals[place].without_acl(acl) {
                let mut fewer = it.proposals.clone();
                fewer[place] = narrower;
                acl += usize::from(!self.replace(&mut it, fewer, nth));
            }
        }
        it
    }

    /// Takes other proposals if they do as well. Returns whether they do.
    fn replace(&mut self, it: &mut Candidate, proposals: Vec<Proposal>, nth: usize) -> bool {
        let Some(other) = self.candidate(proposals) else { return false };
        self.run("what is needed", &[(&other, nth)]);
        let is_enough =
            self.is_promising(&other) && self.violations(&other).len() <= self.violations(it).len();
        if is_enough {
            *it = other;
        }
        is_enough
    }

    /// So many runs a cure has to pass. A rare failure needs more than were asked for: a change without any effect is to
    /// pass them with a chance below 1 %.
    fn runs_needed(&self, asked: usize) -> usize {
        let (all, passing) = (self.plain.len() as u64, (self.plain.len() - self.broken.len()) as u64);
        let chances = std::iter::successors(Some(1_000_000_000), |chance: &u64| Some(chance * passing / all));
        chances.take_while(|it| *it >= 10_000_000).count().max(asked)
    }

    /// Tries more and more seeds, the broken ones first, until one fails. Returns whether all have passed.
    fn passes(&mut self, it: &Candidate, asked: usize) -> bool {
        let needed = self.runs_needed(asked);
        let others = (0..needed).filter(|nth| !self.broken.contains(nth));
        let all: Vec<_> =
            self.broken.iter().copied().chain(others).take(needed).map(|nth| (it, nth)).collect();
        let mut count = 1;
        while self.is_promising(it) && !self.runner.is_stopped() {
            count = all.len().min(count * 3);
            self.run("other seeds", &all[..count]);
            if count == all.len() {
                break;
            }
        }
        self.is_promising(it) && !self.runner.is_stopped()
    }

    /// Tries a few seeds, and then worse faults. A cure that beats `best` gets all seeds.
    pub fn examine(&mut self, it: &Candidate, best: Option<&Tried>) -> Tried {
        let all = self.plain.len();
        let margin = if self.passes(it, all.min(FEW)) { self.margin(it) } else { None };
        let Some((margin, is_luck)) = margin else { return self.tried(it) };
        let tried = Tried { margin: Some(margin), is_luck, ..self.tried(it) };
        if is_luck || best.is_some_and(|best| best.rank() <= tried.rank()) {
            return tried;
        }
        let passes = self.passes(it, all);
        Tried { margin: tried.margin.filter(|_| passes), ..self.tried(it) }
    }

    /// The margin, and whether shifted faults show that the candidate holds by luck. `None` if the search was stopped.
    fn margin(&mut self, it: &Candidate) -> Option<(Margin, bool)> {
        let plain = self.plain;
        let (seed, before) = &plain[self.broken[0]];
        let mut scenario = it.changed.scenario.with_drawn_times(*seed);
        let hit = &self.outcome(it, self.broken[0])?.faults;
        let idle_faults: Vec<String> =
            scenario.faults.iter().map(|it| it.id.clone()).filter(|id| !hit.contains(id)).collect();
        // A fault that does not happen is no outage that the cure has withstood.
        if !idle_faults.is_empty() {
            self.runner.doing("margin");
            let run = self.runner.run(|| Variant::whole(&scenario, *seed), |run| RunFacts::of(&run))?;
            scenario = idle::without(&scenario, &run);
        }
        let run = |runner: &mut Runner, all: &[Scenario]| -> Option<Vec<Outcome>> {
            let work: Vec<(&Scenario, u64)> = all.iter().map(|it| (it, *seed)).collect();
            Outcome::of_all(runner, "margin", &work, false).into_iter().collect()
        };
        let outage = longest_outage(&scenario);
        let length = outage.unwrap_or(scenario.phases.chaos.0);
        let mut margin = Margin {
            of_outages: outage.is_some(),
            length,
            holds: 100,
            fails: None,
            fails_later: None,
            magnitudes: Vec::new(),
            idle_faults,
        };
        let shifted: Vec<Scenario> = SHIFTS.into_iter().map_while(|by| later(&scenario, by)).collect();
        for (by, after) in SHIFTS.into_iter().zip(run(&mut self.runner, &shifted)?) {
            if after.violates(self.name) {
                // A latency may just miss its limit. A race for records that is merely lost less often is not cured.
                let is_gradual = matches!(self.name, "produce_latency" | "lag")
                    || it.proposals.iter().all(Proposal::restores_default);
                let is_luck = !(is_gradual && self.helps(before, &after));
                return Some((Margin { fails_later: Some(by), ..margin }, is_luck));
            }
        }
        // How many of the scenarios hold before the first one fails.
        let mut holding = |all: &[Scenario]| -> Option<usize> {
            Some(run(&mut self.runner, all)?.iter().take_while(|it| !it.violates(self.name)).count())
        };
        (margin.holds, margin.fails) = match holding(&[longer(&scenario, 200), longer(&scenario, 400)])? {
            0 if holding(&[longer(&scenario, 150)])? == 0 => (100, Some(150)),
            0 => (150, Some(200)),
            1 => (200, Some(400)),
            _ => (400, None),
        };
        for of in [Magnitude::ClockErrors, Magnitude::Delays] {
            let larger: Vec<Scenario> =
                FACTORS.into_iter().map_while(|by| of.scaled(&scenario, by)).collect();
            if !larger.is_empty() {
                let (held, failed) = FACTORS[..larger.len()].split_at(holding(&larger)?);
                let (holds, fails) = (held.last().copied().unwrap_or(1), failed.first().copied());
                margin.magnitudes.push(MagnitudeMargin { of, holds, fails });
            }
        }
        Some((margin, false))
    }

    /// Whether the second run is clearly better than the first.
    pub fn helps(&self, before: &Outcome, after: &Outcome) -> bool {
        let is_less = |before: u64, after: u64| before > 0 && share(before, after) <= HELPS;
        let (undone, left) = (before.undone(), after.undone());
        let has_less =
            self.gauge.as_ref().is_some_and(|it| is_less(it.read(&before.clients), it.read(&after.clients)));
        has_less && left <= undone || is_less(undone, left)
    }

    /// The runs with the candidate, each after the same run without it.
    fn compared(&self, it: &Candidate) -> Vec<(&Outcome, &Outcome)> {
        self.runs(it).into_iter().filter_map(|(nth, after)| Some((&self.plain.get(nth)?.1, after))).collect()
    }

    fn cost(&self, it: &Candidate) -> Cost {
        let new = self.violations(it).into_iter().filter(|it| !self.is_old(it.0));
        let new: Vec<(&str, usize)> = new.map(|(check, runs)| (check, runs.len())).collect();
        let runs = self.compared(it);
        let mut cost = compare(runs.iter().map(|(before, after)| (&before.clients, &after.clients)), &new);
        let mut hides = |how: String| {
            cost.told.insert(0, how);
            cost.weight = Weight::Idle;
        };
        let always = |holds: &dyn Fn(&Outcome, &Outcome) -> bool| {
            !runs.is_empty() && runs.iter().all(|it| holds(it.0, it.1))
        };
        let has_fewer =
            |kind: &str| runs.iter().any(|(before, after)| after.count(kind) < before.count(kind));
        let paces =
            |it: &Proposal| matches!(&it.means, Means::Row(row, _) if row.acts_on == [Hindrance::Roll]);
        if has_fewer("pod.delete") || it.proposals.iter().any(paces) && has_fewer("node.halt") {
            hides("the roll does not end".into());
        }
        if self.name == "lag" && always(&|before, after| before.refused() == 0 && after.refused() > 0) {
            hides("late records are never written".into());
        }
        for id in self.scenario.faults.iter().map(|it| &it.id) {
            if always(&|before, after| before.faults.contains(id) && !after.faults.contains(id)) {
                hides(format!("the fault `{id}` never happens"));
            }
        }
        cost
    }

    /// What the runs of a candidate have shown so far.
    pub fn tried(&self, it: &Candidate) -> Tried {
        let (runs, mut violations) = (self.runs(it), self.violations(it));
        let broken = violations.remove(self.name).unwrap_or_default();
        let (leaves, breaks) = violations.into_keys().partition(|check| self.is_old(check));
        let worst = |runs: Vec<&Outcome>| {
            let gauge = self.gauge.as_ref()?;
            runs.iter().map(|run| gauge.read(&run.clients)).max()
        };
        let figure = worst(runs.iter().map(|it| it.1).collect());
        let before = worst(self.compared(it).iter().map(|it| it.0).collect());
        let unjudged = runs.iter().filter(|(_, run)| run.leaves_open(self.name)).count();
        Tried {
            remedies: it.proposals.clone(),
            changes: it.changed.changes.clone(),
            scenario: it.changed.scenario.clone(),
            holds: runs.len() - broken.len() - unjudged,
            unjudged,
            in_doubt: runs.iter().flat_map(|(_, run)| run.in_doubt()).collect(),
            runs: runs.len(),
            broken_with: broken.first().map(|nth| Seed(self.seed(*nth))),
            figure,
            share: before.zip(figure).map_or(1_000, |(before, after)| share(before, after)),
            distance: it.proposals.iter().map(Proposal::distance_as_cure).max().unwrap_or(0),
            cost: self.cost(it),
            margin: None,
            is_luck: false,
            breaks,
            leaves,
        }
    }
}

/// `after` in thousandths of `before`.
fn share(before: u64, after: u64) -> u64 {
    u64::try_from(u128::from(after) * 1_000 / u128::from(before.max(1))).unwrap_or(u64::MAX)
}
