//! Puts the brokers of some drawn clusters into racks. Consumers may then read from the nearest replica, and a whole rack
//! may fail.
//!
//! Clusters without racks are drawn exactly as if this file did not exist.

use serde_json::{Value, json};

use super::dice::Dice;

/// One in this many clusters with several brokers has racks.
const RACKS_ONE_IN: u64 = 8;
const SELECTOR: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

/// Adds racks, if `always` or the seed says so. A rack fails at some time between `times`, in milliseconds.
pub fn add_racks(scenario: &mut Value, always: bool, times: (u64, u64), dice: &mut Dice) {
    let brokers = scenario["topology"]["brokers"].as_u64().unwrap_or(1);
    if (!dice.one_in(RACKS_ONE_IN) || brokers < 2) && !always {
        return;
    }
    let racks = dice.one(&[2, 2, 3]).min(brokers);
    scenario["topology"]["racks"] = racks.into();
    let names = &["a", "b", "c"][..racks as usize];
    if !dice.one_in(3) {
        scenario["topology"]["broker_config"]["replica.selector.class"] = SELECTOR.into();
        for actor in scenario["workload"].as_array_mut().into_iter().flatten() {
            if let Some(consumer) = actor.get_mut("consumer").and_then(Value::as_object_mut) {
                let config = consumer.entry("config").or_insert_with(|| json!({}));
                config["client.rack"] = dice.one(names).into();
                // So the consumer asks its leader again a few times.
                config["metadata.max.age.ms"] = dice.one(&[700, 3_000, 300_000]).into();
            }
        }
    }
    if dice.one_in(2) && racks > 1 {
        scenario["faults"] = json!([failing_rack(dice.one(names), times, dice)]);
    }
}

/// A rack loses its power, is cut off, or is slow.
fn failing_rack(rack: &str, times: (u64, u64), dice: &mut Dice) -> Value {
    let rack = format!("rack:{rack}");
    let act = match dice.between(0, 3) {
        0 => json!({ "crash": { "node": rack, "lose_unsynced": true } }),
        1 => json!({ "crash": { "node": rack } }),
        2 => json!({ "cut": { "sides": [[rack], ["rest"]] } }),
        _ => json!({ "slow_node": { "node": rack, "by": "20ms" } }),
    };
    let at = format!("{}ms", dice.between(times.0, times.1));
    json!({ "id": "rack", "when": { "at": at }, "do": act, "for": dice.one(&["500ms", "2s", "4s"]) })
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use crate::{
        scenario::values::Selector,
        search::{
            fuzz::draw::{DrawOptions, draw, is_sound},
            shrink::mend,
        },
    };

    #[test]
    fn some_clusters_have_racks_that_fail() {
        let (mut with_racks, mut fail, mut nearest) = (0, 0, 0);
        for index in 0..400 {
            let scenario = draw(nth_seed(3, index), DrawOptions::default());
            assert!(is_sound(&scenario), "{scenario:?}");
            with_racks += u32::from(scenario.topology.racks.is_some());
            nearest += u32::from(scenario.topology.broker_config.contains_key("replica.selector.class"));
            let mut faults = scenario.faults;
            let mut hit = faults.iter_mut().flat_map(mend::selectors);
            fail += u32::from(hit.any(|selector| matches!(selector, Selector::Rack(_))));
        }
        assert!((20..=80).contains(&with_racks), "{with_racks} of 400 clusters have racks");
        assert!(fail > 5 && nearest > 10, "{fail} racks fail, {nearest} clusters have a selector");
    }
}
