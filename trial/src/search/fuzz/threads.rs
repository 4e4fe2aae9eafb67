//! Gives the servers of some drawn clusters threads and queues, so that requests wait for each other.
//!
//! Clusters without them are drawn exactly as if this file did not exist.

use serde_json::{Value, json};

use super::dice::Dice;

/// One in this many clusters has servers with threads.
const ONE_IN: u64 = 8;

/// Adds what requests cost, and how many threads there are, if `always` or the seed says so.
pub fn add_threads(scenario: &mut Value, always: bool, dice: &mut Dice) {
    if !dice.one_in(ONE_IN) && !always {
        return;
    }
    scenario["topology"]["request_costs"] = json!({
        "network": { "each": dice.one(&["0us", "5us", "50us"]), "per_mb": dice.one(&["0us", "1ms"]) },
        "handlers": { "PRODUCE": { "each": dice.one(&["10us", "100us", "1ms"]), "per_mb": "2ms" } },
        "others": { "each": dice.one(&["0us", "50us", "200us"]) },
    });
    let counts = [
        ("num.network.threads", dice.one(&[1, 1, 3])),
        ("num.io.threads", dice.one(&[1, 2, 8])),
        ("queued.max.requests", dice.one(&[1, 5, 500])),
    ];
    for (key, count) in counts {
        scenario["topology"]["broker_config"][key] = count.into();
    }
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
