//! Adds faults to some drawn clusters that the other draws spare a node: a client is closed in order, is slow, or has a wrong
//! clock, and the disk of a server is full.
//!
//! Other clusters are drawn exactly as if this file did not exist. A controller loses its disk only in `calm.rs`, because a
//! quorum survives that only without other faults.

use serde_json::{Value, json};

use super::{dice::Dice, draw::Shape};

/// One in this many clusters has such faults.
const ONE_IN: u64 = 6;

/// Adds the faults, if the seed says so. They begin between the two times, in milliseconds.
pub fn add_faults(scenario: &mut Value, shape: &Shape, between: (u64, u64), dice: &mut Dice) {
    if !dice.one_in(ONE_IN) {
        return;
    }
    let has_quorum = scenario["topology"]["coordination"].is_null();
    for nth in 1..=dice.between(1, 3) {
        let node = "any:client";
        let lasts = format!("{}ms", dice.one(&[50, 300, 1_000]));
        let (act, lasts) = match dice.below(6) {
            0..=2 => (json!({ "shutdown": { "node": node } }), Some(lasts)),
            3 => (json!({ "slow_node": { "node": node, "by": dice.one(&["5ms", "100ms"]) } }), Some(lasts)),
            4 => (
                json!({ "clock_jump": { "node": node, "by": dice.one(&["-30s", "-1s", "1s", "30s"]) } }),
                None,
            ),
            _ if has_quorum && dice.one_in(2) => {
                (json!({ "full_disk": { "node": "any:controller" } }), Some(lasts))
            }
            _ => (
                json!({ "full_disk": { "node": format!("broker-{}", dice.between(1, shape.brokers().into())) } }),
                Some(lasts),
            ),
        };
        let at = format!("{}ms", dice.between(between.0, between.1));
        let mut fault = json!({ "id": format!("spared{nth}"), "when": { "at": at }, "do": act });
        if let Some(lasts) = lasts {
            fault["for"] = lasts.into();
        }
        match scenario["faults"].as_array_mut() {
            Some(faults) => faults.push(fault),
            None => scenario["faults"] = json!([fault]),
        }
    }
}
