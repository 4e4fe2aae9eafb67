//! Shrinking pass: guesses from the failing run which faults matter. It comes first, because each guess that holds makes
//! all later runs cheaper.

use std::time::Duration;

use trial_sim::Scenario;

use super::{
    facts::{Damage, RunFacts},
    faults::other_seeds,
    idle,
    length::{SLACK, round_up},
    shrinker::Shrinker,
};
use crate::scenario::{
    file::{Fault, When},
    values::Span,
};

/// More faults than this are halved by their times, before single ones are removed.
const MANY: usize = 8;
/// A smaller move of the faults is not worth a run.
const LEAST_MOVE: Duration = Duration::from_secs(10);
/// The same with real processes, whose start and `verify` are much of each run.
const LEAST_MOVE_OF_PROCESSES: Duration = Duration::from_secs(60);
/// Faults move to the time of the run's first fault. If that is later than this, they move to half of this.
const WARM: Duration = Duration::from_secs(20);

/// Tries the likeliest fault alone, then all that hit before the decisive moment, then the likeliest few, then halves.
pub fn pass(shrinker: &mut Shrinker<'_>, now: &mut Scenario, early: Duration) {
    let Some(failing) = FailingRun::of(shrinker, now) else { return };
    let suspects = failing.suspects();
    let guess = |shrinker: &mut Shrinker<'_>, now: &mut Scenario, ids: Option<&[&str]>| {
        ids.is_some_and(|ids| failing.adopt_only(shrinker, now, ids, early))
    };
    if guess(shrinker, now, suspects.get(..1)) {
        return move_forward(shrinker, now, early);
    }
    if !guess(shrinker, now, Some(&suspects)) {
        shrinker.adopt(now, idle::without(now, &failing.run));
    }
    for few in [1..2, 0..2, 0..4] {
        if few.len() < now.faults.len() && guess(shrinker, now, suspects.get(few)) {
            return;
        }
    }
    while now.faults.len() > MANY
        && let Some(failing) = FailingRun::of(shrinker, now)
    {
        let all = failing.begun();
        let (first, second) = all.split_at(all.len() / 2);
        if ![first, second].iter().any(|half| failing.adopt_only(shrinker, now, half, early)) {
            return;
        }
    }
}

/// Moves all faults to the time `early`. A failure may depend on who leads by then, or on the phase of a timer. So other
/// seeds follow, if they need no start of real processes, and then later times.
pub fn move_forward(shrinker: &mut Shrinker<'_>, now: &mut Scenario, early: Duration) {
    let Some(failing) = FailingRun::of(shrinker, now) else { return };
    let (short, own) = (failing.shortened(now.clone()), now.seed);
    let others = other_seeds(now, if now.has_real_processes() { 0 } else { 3 });
    let at_once = [own].into_iter().chain(others.into_iter().map(Some)).map(|seed| (0, seed));
    let moved =
        |(later, seed)| failing.moved(Scenario { seed, ..short.clone() }, early + Duration::from_secs(later));
    at_once.chain([1, 8, 32].map(|later| (later, own))).map_while(moved).any(|it| shrinker.adopt(now, it));
}

/// A time at which the cluster and its clients are likely to work.
pub fn early_time(run: &RunFacts) -> Duration {
    run.faults.first().map(|it| run.time(it.at)).filter(|it| *it <= WARM).unwrap_or(WARM / 2)
}

struct FailingRun {
    scenario: Scenario,
    run: RunFacts,
    damage: Damage,
}

impl FailingRun {
    fn of(shrinker: &mut Shrinker<'_>, scenario: &Scenario) -> Option<FailingRun> {
        let run = shrinker.facts(scenario)?;
        Some(FailingRun { scenario: scenario.clone(), damage: run.violation.as_ref()?.damage, run })
    }

    /// The faults that hit, in the order in which they began.
    fn begun(&self) -> Vec<&str> {
        let first_hit = |it: &Fault| self.run.starts(&it.id).find(|it| it.hit).map(|it| it.at);
        let mut all: Vec<_> =
            self.scenario.faults.iter().filter_map(|it| Some((first_hit(it)?, &*it.id))).collect();
        all.sort_by_key(|it| it.0);
        all.into_iter().map(|it| it.1).collect()
    }

    /// The faults that hit before the decisive moment. The nearer one was to the damage, the earlier it stands.
    fn suspects(&self) -> Vec<&str> {
        let Damage { began, showed, decided } = self.damage;
        let distance = |fault: &Fault| {
            let lasts = fault.lasts.map_or(0, Span::nanos);
            let hits = self.run.starts(&fault.id).filter(|it| it.hit && it.at <= decided);
            let gap = |at: u64| began.saturating_sub(at + lasts).max(at.saturating_sub(showed));
            hits.map(|it| (gap(it.at), it.at.abs_diff(began))).min()
        };
        let mut all: Vec<_> =
            self.scenario.faults.iter().filter_map(|it| Some((distance(it)?, &*it.id))).collect();
        all.sort_by_key(|it| it.0);
        all.into_iter().map(|it| it.1).collect()
    }

    /// Tries these faults alone: first at the time `early`, which is cheaper, and then in their place.
    fn adopt_only(
        &self,
        shrinker: &mut Shrinker<'_>,
        now: &mut Scenario,
        ids: &[&str],
        early: Duration,
    ) -> bool {
        let fewer = self.shortened(idle::keeping(&self.scenario, &self.run, |it| ids.contains(&&*it.id)));
        !fewer.faults.is_empty()
            && (self.moved(fewer.clone(), early).is_some_and(|it| shrinker.adopt(now, it))
                || shrinker.adopt(now, fewer))
    }

    /// Ends the chaos phase soon after the faults and the damage.
    fn shortened(&self, mut scenario: Scenario) -> Scenario {
        let chaos = scenario.phases.chaos.0;
        let end = |fault: &Fault| {
            let last = self.run.starts(&fault.id).last()?;
            Some(self.run.time(last.at) + fault.lasts.unwrap_or_default().0)
        };
        let showed = Some(self.run.time(self.damage.showed)).filter(|it| *it < chaos);
        if let Some(last) = scenario.faults.iter().filter_map(end).chain(showed).max() {
            scenario.phases.chaos = Span(chaos.min(round_up(last) + SLACK));
        }
        scenario
    }

    /// Moves the faults and the end of the chaos phase by whole seconds, so that the first fault begins at about `early`.
    fn moved(&self, mut scenario: Scenario, early: Duration) -> Option<Scenario> {
        let start = |fault: &Fault| self.run.starts(&fault.id).next().map(|it| self.run.time(it.at));
        let first = scenario.faults.iter().filter_map(start).min()?;
        let least = if scenario.has_real_processes() { LEAST_MOVE_OF_PROCESSES } else { LEAST_MOVE };
        let by =
            Some(Duration::from_secs(first.saturating_sub(early).as_secs())).filter(|it| *it >= least)?;
        let earlier = |time: Span| time.0.checked_sub(by).map(Span);
        for fault in &mut scenario.faults {
            let began = start(fault).map(Span);
            match &mut fault.when {
                When { at: Some(at), .. } if earlier(*at).is_some() => *at = earlier(*at)?,
                When { step: Some(_), .. } => {}
                When { event: Some(event), .. }
                    if event.after.is_some() || event.from.and_then(earlier).is_some() =>
                {
                    event.from = event.from.and_then(earlier);
                }
                // Its events are counted from the beginning of the run.
                when => *when = When::at(earlier(began?)?),
            }
        }
        scenario.phases.chaos = earlier(scenario.phases.chaos)?;
        Some(scenario)
    }
}
