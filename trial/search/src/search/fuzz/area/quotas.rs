//! Gives the clients quotas, which an operator may change.

use trial_model::config::{BrokerConfig, ControllerConfig};
use trial_sim::scenario::quotas::Limit;

use super::{Area, Drawing, Stage};
use crate::{
    museum,
    scenario::{
        Scenario,
        file::{Actor, AdminAction, Quota},
    },
    search::fuzz::{
        dice::Dice,
        typed::{Settings, admin, setting},
    },
};

pub static AREA: Area = Area {
    name: "quotas",
    title: "quotas",
    help: "Quotas of clients.",
    one_in: 8,
    excludes: &[],
    dice: "quotas",
    stage: Stage::Cluster,
    applies: |_, drawing| drawing.usually(),
    is_needed: museum::need_quotas,
    fits: |scenario| !scenario.topology.quotas.is_empty(),
    add,
};

const DEFAULT: &str = "<default>";
const USERS: [&str; 2] = ["ann", "bob"];

fn add(scenario: &mut Scenario, drawing: &Drawing<'_>, dice: &mut Dice) {
    for user in scenario.workload.iter_mut().filter_map(|actor| actor.parts().user) {
        if !dice.one_in(4) {
            *user = Some(dice.one(&USERS).into());
        }
    }
    let single = scenario.workload.iter().filter(|actor| actor.count() == 1).map(Actor::name);
    let ids: Vec<&str> = [DEFAULT].into_iter().chain(single).collect();
    let topology = &mut scenario.topology;
    let has_threads = topology.request_costs.is_some();
    let mut entities =
        vec![dice.one(&[(None, Some(DEFAULT)), (Some(DEFAULT), None), (Some(DEFAULT), Some(DEFAULT))])];
    for _ in 0..dice.between(0, 2) {
        let (user, id) = (Some(dice.one(&[USERS[0], DEFAULT])), Some(dice.one(&ids)));
        entities.push(dice.one(&[(user, None), (None, id), (user, id)]));
    }
    entities.sort_unstable();
    entities.dedup();
    topology.quotas = entities.iter().map(|entity| quota(*entity, has_threads, dice)).collect();
    // Runs are short. With Kafka's eleven windows, clients seldom use up what they may send at once.
    topology.broker_config.draw(BrokerConfig::KEYS, "quota.window.num", dice);
    topology.controller_config.draw(ControllerConfig::KEYS, "controller.quota.window.num", dice);
    if dice.one_in(2) {
        let steps = (0..dice.between(1, 3)).map(|_| step(dice.one(&entities), has_threads, drawing, dice));
        let operator = admin("quota-ops", steps);
        scenario.workload.push(operator);
    }
}

/// A user and a client id.
type Entity<'a> = (Option<&'a str>, Option<&'a str>);

/// Limits near what drawn clients use. The largest drawn batch fits into one window, or no consumer could fetch it.
fn quota((user, client_id): Entity<'_>, has_threads: bool, dice: &mut Dice) -> Quota {
    let limit = |of: &[&str], dice: &mut Dice| -> Limit { Some(Some(setting(dice.one(of)))) };
    let mut quota =
        Quota { user: user.map(String::from), client_id: client_id.map(String::from), ..Quota::default() };
    quota.producer_byte_rate = limit(&["3000", "8000", "20000", "60000"], dice);
    if !dice.one_in(3) {
        quota.consumer_byte_rate = limit(&["20000", "30000", "100000"], dice);
    }
    if has_threads && !dice.one_in(3) {
        quota.request_percentage = limit(&["0.2", "1", "5"], dice);
    }
    if dice.one_in(2) {
        quota.controller_mutation_rate = limit(&["0.25", "1"], dice);
    }
    quota
}

/// An operator sets other limits, or removes some.
fn step(entity: Entity<'_>, has_threads: bool, drawing: &Drawing<'_>, dice: &mut Dice) -> (u64, AdminAction) {
    let mut quota = quota(entity, has_threads, dice);
    if dice.one_in(3) {
        (quota.producer_byte_rate, quota.consumer_byte_rate) = (Some(None), Some(None));
    }
    (drawing.time(dice), AdminAction::AlterQuota(quota))
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use crate::search::fuzz::draw::{DrawOptions, draw, is_sound};

    #[test]
    fn some_clusters_have_quotas() {
        let (mut with_quotas, mut altered) = (0, 0);
        for index in 0..400 {
            let scenario = draw(nth_seed(5, index), DrawOptions::default());
            assert!(is_sound(&scenario), "{scenario:?}");
            with_quotas += u32::from(!scenario.topology.quotas.is_empty());
            altered += u32::from(scenario.quotas().count() > scenario.topology.quotas.len());
        }
        assert!(
            (25..=80).contains(&with_quotas) && altered > 8,
            "{with_quotas} have quotas, {altered} alter them"
        );
    }

    #[test]
    fn every_cluster_has_what_the_options_ask_for() {
        for index in 0..100 {
            let options = DrawOptions::default()
                .with_area("costs")
                .with_area("racks")
                .with_area("quotas")
                .with_area_if("transactions", index % 2 == 0);
            let scenario = draw(nth_seed(6, index), options);
            let topology = &scenario.topology;
            assert!(is_sound(&scenario), "{scenario:?}");
            assert!(
                topology.request_costs.is_some() && topology.racks.is_some() && !topology.quotas.is_empty()
            );
        }
    }
}
