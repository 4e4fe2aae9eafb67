//! Gives the servers threads and queues, so that requests wait for each other.

use trial_model::{config::BrokerConfig, protocol::ApiKey};
use trial_sim::scenario::request_costs::Cost;

use super::{Area, Drawing, Stage};
use crate::{
    scenario::{
        Scenario,
        file::RequestCosts,
        values::{Api, Span},
    },
    search::fuzz::{dice::Dice, typed::Settings},
};

pub static AREA: Area = Area {
    name: "costs",
    title: "costs",
    help: "Threads, queues and costs of requests.",
    one_in: 8,
    excludes: &[],
    dice: "threads",
    stage: Stage::Cluster,
    applies: |_, drawing| drawing.usually(),
    is_needed: |_| false,
    fits: |scenario| scenario.topology.request_costs.is_some(),
    add,
};

fn add(scenario: &mut Scenario, _: &Drawing<'_>, dice: &mut Dice) {
    let mut micros = |of: &[u64]| Some(Span::micros(dice.one(of)));
    let network = Cost { each: micros(&[0, 5, 50]), per_mb: micros(&[0, 1_000]) };
    let produce = Cost { each: micros(&[10, 100, 1_000]), per_mb: Some(Span::millis(2)) };
    let others = Cost { each: micros(&[0, 50, 200]), per_mb: None };
    let handlers = [(Api(ApiKey::Produce), produce)].into();
    scenario.topology.request_costs = Some(RequestCosts { preset: None, network, handlers, others });
    let brokers = &mut scenario.topology.broker_config;
    brokers.draw(BrokerConfig::KEYS, "num.network.threads", dice);
    brokers.draw(BrokerConfig::KEYS, "num.io.threads", dice);
    brokers.draw(BrokerConfig::KEYS, "queued.max.requests", dice);
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use crate::search::fuzz::draw::{DrawOptions, draw, is_sound};

    #[test]
    fn some_clusters_have_threads() {
        let mut with_threads = 0;
        for index in 0..400 {
            let scenario = draw(nth_seed(4, index), DrawOptions::default());
            assert!(is_sound(&scenario), "{scenario:?}");
            with_threads += u32::from(scenario.topology.request_costs.is_some());
        }
        assert!((25..=80).contains(&with_threads), "{with_threads} of 400 clusters have threads");
    }
}
