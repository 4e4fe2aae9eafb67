//! Lets an operator raise and lower `transaction.version` in some clusters with transactions.

use trial_model::protocol::features::TRANSACTION_VERSION;

use crate::{
    scenario::{
        Scenario,
        file::{AdminAction, FeatureLevel},
    },
    search::fuzz::{
        dice::Dice,
        typed::{Settings, random_admin, setting},
    },
};

/// One in this many clusters with transactions has such an operator.
const CHANGED_ONE_IN: u64 = 4;

/// Adds the operator, if the seed says so. The first level is drawn, too: a cluster may start with the old rules.
pub fn add(scenario: &mut Scenario, dice: &mut Dice) {
    if !dice.one_in(CHANGED_ONE_IN) {
        return;
    }
    scenario.topology.broker_config.set(TRANSACTION_VERSION, dice.one(&[0, 1, 1, 2]));
    let to = |level: u64| FeatureLevel { feature: TRANSACTION_VERSION.into(), level: setting(level) };
    // Not to 0: the producers that have followed level 2 can then write no more, as in Kafka.
    let ops = vec![AdminAction::UpgradeFeature(to(2)), AdminAction::DowngradeFeature(to(1))];
    scenario.workload.push(random_admin("upgrader", dice.one(&[700, 2_000, 5_000]), ops));
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use crate::search::fuzz::draw::{DrawOptions, draw, is_sound};

    #[test]
    fn only_campaigns_with_transactions_have_this_operator() {
        for (transactions, expected) in [(false, 0..=0), (true, 30..=80)] {
            let options = DrawOptions::default().with_area_if("transactions", transactions);
            let drawn = (0..200).map(|index| draw(nth_seed(1, index), options));
            let changed = drawn
                .filter(|it| it.workload.iter().any(|actor| actor.name() == "upgrader"))
                .inspect(|it| assert!(is_sound(it), "{it:?}"));
            let changed = changed.count();
            assert!(expected.contains(&changed), "{changed} of 200");
        }
    }
}
