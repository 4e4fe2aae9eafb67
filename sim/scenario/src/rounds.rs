//! Runs with several rounds of faults. A run with programs has fixed costs: the fork, the settle phase and `verify`.
//!
//! A round is one pass through `nemesis.between`. The seed says how many a run has. Short runs remain, because a later kill
//! can cure a stall.

use std::time::Duration;

use crate::{
    Scenario,
    family::{self, LIMB, nth_seed},
    file::{Actor, Expect},
};

/// The limit of `nemesis.rounds`.
pub const MOST_ROUNDS: u32 = 16;
/// A round of `explore` stretches to a minute or more.
const ROUNDS_OF_EXPLORE: u32 = 3;
/// By default, the chaos phase of other runs grows by at most this.
const LONGEST: Duration = Duration::from_secs(360);
/// By default, a run has no further round if the load then sends more.
const MOST_INPUTS: u32 = 20_000;
/// A campaign begins with so many short runs. A failure in one of them is cheaper to replay and to shrink.
const FIRST_SHORT: u64 = 8;
/// The same with `explore`, whose first runs try each opening on programs that have just started.
const FIRST_SHORT_OF_EXPLORE: u64 = 32;

/// The seed that draws each round of a run, in order.
pub fn seeds_of_rounds(scenario: &Scenario, seed: u64) -> impl Iterator<Item = u64> + use<> {
    let shared = if scenario.has_families() { family::shared_rounds(seed) } else { 0 };
    (0..shared.into()).map(move |round| nth_seed(family::limb_seed(seed), round + 1)).chain([seed])
}

/// The seed of a campaign's `nth` run with its rounds. The runs of a limb share none, a quarter, half and all of them.
pub(crate) fn lengthened(scenario: &Scenario, seed: u64, nth: u64) -> u64 {
    if nth < if scenario.explores() { FIRST_SHORT_OF_EXPLORE } else { FIRST_SHORT } {
        return seed;
    }
    let quarters = [0, 1, 2, 4][(family::place_of(seed) % LIMB) as usize];
    family::with_shared_rounds(seed, (most_rounds(scenario) - 1) * quarters / 4)
}

fn most_rounds(scenario: &Scenario) -> u32 {
    let Some(nemesis) = &scenario.nemesis else { return 1 };
    let by_default = || {
        let window = nemesis.between[1].0.saturating_sub(nemesis.between[0].0);
        let further = longest_addition(scenario)?.as_nanos().checked_div(window.as_nanos())?;
        let most = if nemesis.explores() { ROUNDS_OF_EXPLORE } else { MOST_ROUNDS };
        Some((further + 1).min(most.into()) as u32)
    };
    nemesis.rounds.or_else(by_default).unwrap_or(1).max(1)
}

/// How much longer the chaos phase may be. `None` if the scenario counts on its length, or further faults may meet no work.
fn longest_addition(scenario: &Scenario) -> Option<Duration> {
    let ends_early = |actor: &Actor| match actor {
        Actor::Producer(it) => it.records.is_some() || it.until.is_some(),
        Actor::HttpClient(it) => it.requests.is_some() || it.until.is_some(),
        Actor::Program(it) => it.until.is_some(),
        _ => false,
    };
    let is_open_ended = scenario.faults.is_empty()
        && scenario.ranges.is_empty()
        && scenario.require.is_empty()
        && scenario.expect == Expect::Pass
        && scenario.kafka.is_none()
        && !scenario.workload.iter().any(ends_early);
    let inputs_in = |actor: &Actor| {
        Some(LONGEST.as_micros() * u128::from(actor.count()) / actor.rate()?.interval().as_micros())
    };
    let inputs = scenario
        .workload
        .iter()
        .filter_map(inputs_in)
        .reduce(|sum, it| sum + it)
        .filter(|_| is_open_ended)?;
    let inputs = u32::try_from(inputs).unwrap_or(u32::MAX);
    Some(LONGEST * MOST_INPUTS / inputs.max(MOST_INPUTS))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::{Value, json};

    use super::*;
    use crate::family::{branch_time, campaign_seed, limb_seed, shared_rounds, sibling, trunk_seed};

    fn scenario(change: impl FnOnce(&mut Value)) -> Scenario {
        let mut value = json!({
            "version": 1,
            "name": "it",
            "topology": { "controllers": 1, "brokers": 1, "topics": [{ "name": "t", "replication": 1 }] },
            "workload": [
                { "producer": { "name": "feed", "topic": "t", "rate": "20/s" } },
                { "program": { "name": "app", "run": ["app"] } },
            ],
            "nemesis": { "between": ["3s", "25s"], "every": "4s", "weights": { "client_restart": 1 } },
            "phases": { "chaos": "30s" },
        });
        change(&mut value);
        Scenario::from_json(&value).unwrap()
    }

    fn rounds_of(scenario: &Scenario, runs: std::ops::Range<u64>) -> Vec<usize> {
        runs.map(|nth| seeds_of_rounds(scenario, campaign_seed(scenario, 1, nth)).count()).collect()
    }

    #[test]
    fn a_campaign_begins_with_short_runs_and_keeps_some() {
        assert_eq!(rounds_of(&scenario(|_| ()), 4..16), [1, 1, 1, 1, 1, 4, 8, 16, 1, 4, 8, 1]);
    }

    #[test]
    fn the_load_and_the_user_limit_the_rounds() {
        let most = |change: fn(&mut Value)| rounds_of(&scenario(change), 32..36)[3];
        assert_eq!(most(|it| it["nemesis"]["rounds"] = json!(1)), 1);
        assert_eq!(most(|it| it["nemesis"]["rounds"] = json!(5)), 5);
        assert_eq!(most(|it| it["nemesis"] = json!({ "between": ["3s", "25s"], "explore": true })), 3);
        assert_eq!(most(|it| it["workload"][0]["producer"]["rate"] = json!("400/s")), 3);
        assert_eq!(most(|it| it["workload"][0]["producer"]["records"] = json!(500)), 1);
        assert_eq!(most(|it| it["workload"][1]["program"]["until"] = json!("28s")), 1);
        assert_eq!(most(|it| drop(it["workload"].as_array_mut().unwrap().remove(0))), 1);
    }

    #[test]
    fn the_runs_of_a_limb_share_their_trunk_and_their_first_rounds() {
        let scenario = scenario(|_| ());
        let seeds = [8, 9, 10, 11, 13].map(|nth| campaign_seed(&scenario, 1, nth));
        assert_eq!(BTreeSet::from(seeds.map(trunk_seed)).len(), 1);
        assert_eq!(seeds.map(branch_time), [Some(Duration::from_secs(3)); 5]);
        let [_, short, _, long, other] = seeds.map(|it| Vec::from_iter(seeds_of_rounds(&scenario, it)));
        assert_eq!(short[..3], long[..3]);
        assert!(short[3] != long[3] && other[0] != long[0]);
        let rival = sibling(seeds[3], 5);
        assert_eq!((limb_seed(rival), shared_rounds(rival)), (limb_seed(seeds[3]), 15));
    }
}
