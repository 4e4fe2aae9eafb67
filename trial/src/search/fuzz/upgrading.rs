//! Lets an operator raise and lower `transaction.version` in some drawn clusters with transactions.
//!
//! Clusters without such an operator are drawn exactly as if this file did not exist.

use serde_json::{Value, json};
use trial_model::protocol::features::TRANSACTION_VERSION;

use super::dice::Dice;

/// One in this many clusters with transactions has such an operator.
const CHANGED_ONE_IN: u64 = 4;

/// Adds the operator, if the seed says so. The first level is drawn, too: a cluster may start with the old rules.
pub fn add_upgrading(scenario: &mut Value, dice: &mut Dice) {
    if !dice.one_in(CHANGED_ONE_IN) {
        return;
    }
    scenario["topology"]["broker_config"][TRANSACTION_VERSION] = dice.one(&[0, 1, 1, 2]).into();
    let to = |level: u64| json!({ "feature": TRANSACTION_VERSION, "level": level });
    // Not to 0: the producers that have followed level 2 can then write no more, as in Kafka.
    let ops = json!([{ "upgrade_feature": to(2) }, { "downgrade_feature": to(1) }]);
    let every = dice.one(&["700ms", "2s", "5s"]);
    if let Some(workload) = scenario["workload"].as_array_mut() {
        workload.push(json!({ "admin": { "name": "upgrader", "every": every, "ops": ops } }));
    }
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use crate::search::fuzz::draw::{DrawOptions, draw, is_sound};

    #[test]
    fn only_campaigns_with_transactions_have_this_operator() {
        for (transactions, expected) in [(false, 0..=0), (true, 30..=80)] {
            let options = DrawOptions { transactions, ..DrawOptions::default() };
            let drawn = (0..200).map(|index| draw(nth_seed(1, index), options));
            let changed = drawn
                .filter(|it| it.workload.iter().any(|actor| actor.name() == "upgrader"))
                .inspect(|it| assert!(is_sound(it), "{it:?}"));
            let changed = changed.count();
            assert!(expected.contains(&changed), "{changed} of 200");
        }
    }
}
