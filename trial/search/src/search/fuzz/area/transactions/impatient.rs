//! Lets some drawn applications wait only briefly for calls about transactions: `max.block.ms`.
//!
//! A call that takes longer ends with a `TimeoutException`, although the coordinator may still do what it was asked for. The
//! application repeats the call, or starts a new producer.

use trial_model::config::ProducerConfig;

use crate::{
    scenario::{
        Scenario,
        file::{Actor, Guarantee},
    },
    search::fuzz::{dice::Dice, typed::Settings},
};

/// One in this many clusters with transactions has such applications.
const ONE_IN: u64 = 4;

/// Sets `max.block.ms` for the producers with transactions, if the seed says so.
pub fn add(scenario: &mut Scenario, dice: &mut Dice) {
    if !dice.one_in(ONE_IN) {
        return;
    }
    for actor in &mut scenario.workload {
        let config = match actor {
            Actor::Producer(it) if it.transactions.is_some() => &mut it.config,
            Actor::Processor(it) if it.guarantee == Guarantee::ExactlyOnce => &mut it.producer_config,
            _ => continue,
        };
        config.draw(ProducerConfig::KEYS, "max.block.ms", dice);
    }
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use crate::{
        scenario::file::Actor,
        search::fuzz::draw::{DrawOptions, draw},
    };

    #[test]
    fn only_campaigns_with_transactions_shorten_calls() {
        let waits = |actor: &Actor| match actor {
            Actor::Producer(it) => it.config.contains_key("max.block.ms"),
            Actor::Processor(it) => it.producer_config.contains_key("max.block.ms"),
            _ => false,
        };
        for (transactions, expected) in [(false, 0..=0), (true, 30..=80)] {
            let options = DrawOptions::default().with_area_if("transactions", transactions);
            let drawn = (0..200).map(|index| draw(nth_seed(1, index), options));
            let impatient = drawn.filter(|it| it.workload.iter().any(waits)).count();
            assert!(expected.contains(&impatient), "{impatient} of 200");
        }
    }
}
