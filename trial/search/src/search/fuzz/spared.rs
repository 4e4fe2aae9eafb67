//! Adds faults to some drawn clusters that the other draws spare a node: a client is closed in order, is slow, or has a wrong
//! clock, and the disk of a server is full.
//!
//! Other clusters are drawn exactly as if this file did not exist. A controller loses its disk only in `calm.rs`, because a
//! quorum survives that only without other faults.

use super::{
    area::Drawing,
    dice::Dice,
    typed::{ANY_CLIENT, ANY_CONTROLLER, at, shutdown, slow_node},
};
use crate::scenario::{
    Scenario,
    file::{Action, Fault, OnNode, ShiftClock},
    values::{Selector, Shift, Span},
};

/// One in this many clusters has such faults.
const ONE_IN: u64 = 6;

/// Adds the faults, if the seed says so.
pub fn add_faults(scenario: &mut Scenario, drawing: &Drawing<'_>, dice: &mut Dice) {
    if !dice.one_in(ONE_IN) {
        return;
    }
    let has_quorum = !scenario.topology.has_zookeeper();
    let full_disk = |node| Action::FullDisk(OnNode { node });
    for nth in 1..=dice.between(1, 3) {
        let lasts = Some(Span::millis(dice.one(&[50, 300, 1_000])));
        let (act, lasts) = match dice.below(6) {
            0..=2 => (shutdown(ANY_CLIENT), lasts),
            3 => (slow_node(ANY_CLIENT, dice.one(&[5, 100])), lasts),
            4 => {
                let (back, by) = dice.one(&[(true, 30_000), (true, 1_000), (false, 1_000), (false, 30_000)]);
                let by = Shift { back, by: Span::millis(by) };
                (Action::ClockJump(ShiftClock { node: ANY_CLIENT, by }), None)
            }
            _ if has_quorum && dice.one_in(2) => (full_disk(ANY_CONTROLLER), lasts),
            _ => (full_disk(Selector::Broker(dice.between(1, drawing.shape.brokers().into()) as u32)), lasts),
        };
        let when = at(drawing.time(dice));
        scenario.faults.push(Fault { id: format!("spared{nth}"), when, act, lasts, times: None });
    }
}
