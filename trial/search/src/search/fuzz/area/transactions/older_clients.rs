//! Lets some drawn producers follow the older rules of transactions, as clients before Kafka 4.0 do.
//!
//! Under these rules a producer keeps its epoch from one transaction to the next. So a late message of one transaction
//! can look like a message of the next one.

use trial_model::config::ProducerConfig;

use crate::{
    scenario::{Scenario, file::Actor},
    search::fuzz::{dice::Dice, typed::Settings},
};

/// One in this many clusters with transactions has older producers.
const ONE_IN: u64 = 3;

/// Sets `transaction.version` for the producers with transactions, if the seed says so.
pub fn add(scenario: &mut Scenario, dice: &mut Dice) {
    if !dice.one_in(ONE_IN) {
        return;
    }
    for actor in &mut scenario.workload {
        let config = match actor {
            Actor::Producer(it) if it.transactions.is_some() => &mut it.config,
            Actor::Processor(it) => &mut it.producer_config,
            _ => continue,
        };
        config.draw(ProducerConfig::KEYS, "transaction.version", dice);
    }
}
