//! Shrinking pass: changes a scenario so that it fails with more seeds.

use std::time::Duration;

use trial_sim::Scenario;

use super::{roles::stronger, shrinker::SEEDS, shrinker::Shrinker};
use crate::scenario::{
    file::{Actor, Trigger},
    values::{Rate, Span},
};

/// How many more of the other seeds must fail to justify a change that does not simplify the scenario.
const WORTH: usize = 4;
/// Once this many of the other seeds fail, the scenario is strong enough.
pub const STRONG: usize = 45;

/// Repeats or prolongs faults, makes producers send more, places replicas explicitly, and prolongs the chaos phase,
/// wherever clearly more of the other seeds then fail. Returns how many of the other seeds make `now` fail.
pub fn pass(shrinker: &mut Shrinker<'_>, now: &mut Scenario, mut strength: usize) -> usize {
    let ways: [fn(&Scenario) -> Vec<Scenario>; 5] = [placed, repeated, longer, busier, later];
    for way in ways {
        for candidate in way(now) {
            if strength >= STRONG || shrinker.stopped() {
                return strength;
            }
            if shrinker.in_time(&candidate)
                && let Some(better) = stronger(shrinker, &candidate, (strength + WORTH - 1).min(SEEDS - 1))
            {
                (*now, strength) = (candidate, better);
            }
        }
    }
    strength
}

/// Candidates in which another broker is the first leader.
fn placed(scenario: &Scenario) -> Vec<Scenario> {
    let brokers = scenario.topology.brokers;
    let mut candidates = Vec::new();
    for (at, topic) in scenario.topology.topics.iter().enumerate() {
        if topic.assignment.is_some() || topic.partitions > 3 || brokers == 1 {
            continue;
        }
        candidates.extend((0..brokers).map(|first| {
            let mut candidate = scenario.clone();
            let replicas =
                (0..topic.replication.min(brokers)).map(|nth| (first + nth) % brokers + 1).collect();
            candidate.topology.topics[at].assignment = Some(vec![replicas; topic.partitions as usize]);
            candidate
        }));
    }
    candidates
}

/// Candidates in which a fault that waits for an event strikes at every such event.
fn repeated(scenario: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    for (at, fault) in scenario.faults.iter().enumerate() {
        if !matches!(fault.when.trigger(), Some(Trigger::Event(_))) || fault.times.is_some() {
            continue;
        }
        candidates.extend([3, 20].map(|times| {
            let mut candidate = scenario.clone();
            candidate.faults[at].times = Some(times);
            if let Some(event) = &mut candidate.faults[at].when.event {
                (event.nth, event.every) = (None, Some(1));
            }
            candidate
        }));
    }
    candidates
}

/// Candidates in which a fault lasts longer.
fn longer(scenario: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    for (at, fault) in scenario.faults.iter().enumerate() {
        let Some(own) = fault.lasts else { continue };
        candidates.extend([2, 4, 10].map(|times| {
            let mut candidate = scenario.clone();
            candidate.faults[at].lasts = Some(Span(own.0 * times));
            // The chaos phase grows by the same time.
            candidate.phases.chaos = Span(scenario.phases.chaos.0 + round_up(own.0 * (times - 1)));
            candidate
        }));
    }
    candidates
}

/// Rounds up to a tenth of a second.
fn round_up(time: Duration) -> Duration {
    Duration::from_millis((time.as_millis() as u64).div_ceil(100) * 100)
}

/// Candidates in which producers send more.
fn busier(scenario: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    for rate in ["100/s", "300/s", "1000/s"] {
        let Ok(rate) = rate.parse::<Rate>() else { continue };
        let mut candidate = scenario.clone();
        for actor in &mut candidate.workload {
            if let Actor::Producer(it) = actor
                && it.rate.interval() > rate.interval()
            {
                it.rate = rate;
            }
        }
        candidates.push(candidate);
    }
    candidates
}

/// Candidates with a longer chaos phase, for failures that come about by themselves sooner or later.
fn later(scenario: &Scenario) -> Vec<Scenario> {
    let candidates = [2, 5, 15].map(|seconds| {
        let mut candidate = scenario.clone();
        candidate.phases.chaos = Span(scenario.phases.chaos.0 + Duration::from_secs(seconds));
        candidate
    });
    candidates.into()
}
