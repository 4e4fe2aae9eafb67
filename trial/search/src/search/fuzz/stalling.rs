//! Lets the background threads of clients stand still in some drawn clusters, while their applications go on.
//!
//! Other clusters are drawn exactly as if this file did not exist.

use serde_json::{Value, json};

use super::{
    area::Drawing,
    dice::Dice,
    typed::{ANY_CLIENT, CLIENTS, at, fault},
};
use crate::scenario::{
    Scenario,
    file::{Action, OnNode},
};

/// One in this many clusters has such faults.
const ONE_IN: u64 = 8;

/// Adds the faults, if the seed says so.
pub fn add_faults(scenario: &mut Scenario, drawing: &Drawing<'_>, dice: &mut Dice) {
    if !dice.one_in(ONE_IN) {
        return;
    }
    for nth in 1..=dice.between(1, 4) {
        let act = Action::StallThread(OnNode { node: dice.one(&[ANY_CLIENT, ANY_CLIENT, CLIENTS]) });
        // The longest outlasts a drawn session, and often the last `send`.
        let lasts = dice.one(&[5, 50, 500, 2_000, 8_000]);
        scenario.faults.push(fault(format!("stalled{nth}"), at(drawing.time(dice)), act, lasts));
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
