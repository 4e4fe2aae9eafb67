//! Gives the clients of some drawn clusters quotas, which an operator may change.
//!
//! Clusters without quotas are drawn exactly as if this file did not exist.

use serde_json::{Value, json};

use super::dice::Dice;

/// One in this many clusters has quotas.
const ONE_IN: u64 = 8;
const DEFAULT: &str = "<default>";
const USERS: [&str; 2] = ["ann", "bob"];

/// Adds quotas, if `always` or the seed says so. An operator acts at some time between `times`, in milliseconds.
pub fn add_quotas(scenario: &mut Value, always: bool, times: (u64, u64), dice: &mut Dice) {
    if !dice.one_in(ONE_IN) && !always {
        return;
    }
    let mut ids = vec![DEFAULT.to_owned()];
    let actors = scenario["workload"].as_array_mut().into_iter().flatten();
    for actor in actors.filter_map(Value::as_object_mut).flat_map(|actor| actor.values_mut()) {
        if !dice.one_in(4) {
            actor["user"] = dice.one(&USERS).into();
        }
        if actor["count"].as_u64().is_none_or(|count| count == 1) {
            ids.extend(actor["name"].as_str().map(String::from));
        }
    }
    let ids: Vec<&str> = ids.iter().map(String::as_str).collect();
    let has_threads = !scenario["topology"]["request_costs"].is_null();
    let mut entities =
        vec![dice.one(&[(None, Some(DEFAULT)), (Some(DEFAULT), None), (Some(DEFAULT), Some(DEFAULT))])];
    for _ in 0..dice.between(0, 2) {
        let (user, id) = (Some(dice.one(&[USERS[0], DEFAULT])), Some(dice.one(&ids)));
        entities.push(dice.one(&[(user, None), (None, id), (user, id)]));
    }
    entities.sort_unstable();
    entities.dedup();
    let quotas: Vec<Value> = entities.iter().map(|entity| quota(*entity, has_threads, dice)).collect();
    // Runs are short. With Kafka's eleven windows, clients seldom use up what they may send at once.
    scenario["topology"]["broker_config"]["quota.window.num"] = dice.one(&[2, 3, 3, 11]).into();
    scenario["topology"]["controller_config"]["controller.quota.window.num"] = dice.one(&[1, 11]).into();
    if dice.one_in(2) {
        let steps: Vec<Value> =
            (0..dice.between(1, 3)).map(|_| step(dice.one(&entities), has_threads, times, dice)).collect();
        let operator = json!({ "admin": { "name": "quota-ops", "steps": steps } });
        scenario["workload"].as_array_mut().into_iter().for_each(|all| all.push(operator.clone()));
    }
    scenario["topology"]["quotas"] = quotas.into();
}

/// A user and a client id.
type Entity<'a> = (Option<&'a str>, Option<&'a str>);

/// Limits near what drawn clients use. The largest drawn batch fits into one window, or no consumer could fetch it.
fn quota((user, client_id): Entity<'_>, has_threads: bool, dice: &mut Dice) -> Value {
    let mut quota = json!({ "user": user, "client_id": client_id, "producer_byte_rate": dice.one(&[3_000, 8_000, 20_000, 60_000]) });
    if !dice.one_in(3) {
        quota["consumer_byte_rate"] = dice.one(&[20_000, 30_000, 100_000]).into();
    }
    if has_threads && !dice.one_in(3) {
        quota["request_percentage"] = dice.one(&[0.2, 1.0, 5.0]).into();
    }
    if dice.one_in(2) {
        quota["controller_mutation_rate"] = dice.one(&[0.25, 1.0]).into();
    }
    quota
}

/// An operator sets other limits, or removes some.
fn step(entity: Entity<'_>, has_threads: bool, times: (u64, u64), dice: &mut Dice) -> Value {
    let mut quota = quota(entity, has_threads, dice);
    if dice.one_in(3) {
        (quota["producer_byte_rate"], quota["consumer_byte_rate"]) = (Value::Null, Value::Null);
    }
    json!({ "at": format!("{}ms", dice.between(times.0, times.1)), "do": { "alter_quota": quota } })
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
            let options = DrawOptions {
                costs: true,
                racks: true,
                quotas: true,
                transactions: index % 2 == 0,
                ..DrawOptions::default()
            };
            let scenario = draw(nth_seed(6, index), options);
            let topology = &scenario.topology;
            assert!(is_sound(&scenario), "{scenario:?}");
            assert!(
                topology.request_costs.is_some() && topology.racks.is_some() && !topology.quotas.is_empty()
            );
        }
    }
}
