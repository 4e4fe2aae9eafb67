//! Lets the background threads of clients stand still in some drawn clusters, while their applications go on.
//!
//! Other clusters are drawn exactly as if this file did not exist.

use serde_json::{Value, json};

use super::dice::Dice;

/// One in this many clusters has such faults.
const ONE_IN: u64 = 8;

/// Adds the faults, if the seed says so. They begin between the two times, in milliseconds.
pub fn add_faults(scenario: &mut Value, between: (u64, u64), dice: &mut Dice) {
    if !dice.one_in(ONE_IN) {
        return;
    }
    for nth in 1..=dice.between(1, 4) {
        let node = dice.one(&["any:client", "any:client", "all:clients"]);
        // The longest outlasts a drawn session, and often the last `send`.
        let lasts = format!("{}ms", dice.one(&[5, 50, 500, 2_000, 8_000]));
        let at = format!("{}ms", dice.between(between.0, between.1));
        let act = json!({ "stall_thread": { "node": node } });
        let fault = json!({ "id": format!("stalled{nth}"), "when": { "at": at }, "for": lasts, "do": act });
        match scenario["faults"].as_array_mut() {
            Some(faults) => faults.push(fault),
            None => scenario["faults"] = json!([fault]),
        }
    }
}

/// In half of the calm clusters, the threads of all clients lose the processor for a moment whenever something of one kind
/// happens. Races are decided in such moments.
pub fn hiccups(dice: &mut Dice) -> Option<Value> {
    let kind = dice.one(&["group.state", "group.state", "member.own", "leader.elected"]);
    dice.one_in(2).then(|| {
        json!({
            "id": "hiccup",
            "when": { "event": { "kind": kind, "every": 1 } },
            "times": 50,
            "for": "20ms",
            "do": { "stall_thread": { "node": "all:clients" } },
        })
    })
}
