//! Adds faults to a scenario in code, for tests that use this crate as a library.

use std::time::Duration;

use super::{
    file::{Action, Crash, Cut, Fault, OnNode, Scenario, When},
    names::Selector,
    values::Span,
};

impl Scenario {
    /// Adds a fault that begins at a time of the run and lasts for a while. Returns it, so that a test can change more
    /// of it, such as its trigger.
    pub fn add_fault(&mut self, at: Duration, act: Action, lasts: Duration) -> &mut Fault {
        let mut ids = (1..).map(|nth: u64| format!("added-{nth}"));
        let free = ids.find(|id| self.faults.iter().all(|fault| fault.id != *id));
        let id = free.expect("there is always another number");
        let when = When::at(Span(at));
        self.faults.push(Fault { id, when, act, lasts: Some(Span(lasts)), times: None });
        self.faults.last_mut().expect("one was added")
    }
}

/// The most common faults. Each takes nodes as scenario files name them: `broker-1`, `leader:orders-0`, `any:broker`.
/// Panics if the name has another form.
impl Action {
    /// Kills processes. They start again when the fault ends.
    pub fn crash(node: &str) -> Action {
        Action::Crash(Crash { node: selector(node), lose_unsynced: false })
    }

    /// Cuts the power of machines, so that data that was not flushed may be lost. They start again when the fault ends.
    pub fn power_loss(node: &str) -> Action {
        Action::Crash(Crash { node: selector(node), lose_unsynced: true })
    }

    /// Stops processes without ending them, as a long garbage collection does.
    pub fn pause(node: &str) -> Action {
        Action::Pause(OnNode { node: selector(node) })
    }

    /// Cuts nodes off from all others.
    pub fn cut_off(node: &str) -> Action {
        Action::Cut(Cut { sides: vec![vec![selector(node)], vec![Selector::Rest]], one_way: false })
    }
}

fn selector(text: &str) -> Selector {
    text.parse().unwrap_or_else(|why| panic!("{why}"))
}
