//! Strategies that take turns.
//!
//! One planted bug needs ZooKeeper, and another one KRaft. No cluster can show both, so each gets its share of the runs.

use super::strategy::{Proposed, RunFeedback, Strategy};

/// Asks one strategy after the other. Each counts its own runs from 0, and learns only their results.
pub struct Turns(pub Vec<Box<dyn Strategy>>);

impl Turns {
    /// The strategy whose turn the `nth` run is, and how many runs it had before.
    fn of(&mut self, nth: u64) -> (&mut dyn Strategy, u64) {
        let many = self.0.len() as u64;
        (&mut *self.0[(nth % many) as usize], nth / many)
    }
}

impl Strategy for Turns {
    fn propose(&mut self, nth: u64, seed: u64) -> Proposed {
        let (strategy, nth) = self.of(nth);
        strategy.propose(nth, seed)
    }

    fn learn(&mut self, nth: u64, learned: &RunFeedback) {
        let (strategy, nth) = self.of(nth);
        strategy.learn(nth, learned);
    }

    fn listens(&self) -> bool {
        self.0.iter().any(|strategy| strategy.listens())
    }
}

/// Asks one strategy for the first runs, and another one for all later runs. Only the later one learns.
pub struct Opening {
    pub runs: u64,
    pub first: Box<dyn Strategy>,
    pub then: Box<dyn Strategy>,
}

impl Strategy for Opening {
    fn propose(&mut self, nth: u64, seed: u64) -> Proposed {
        match nth.checked_sub(self.runs) {
            None => self.first.propose(nth, seed),
            Some(nth) => self.then.propose(nth, seed),
        }
    }

    fn learn(&mut self, nth: u64, learned: &RunFeedback) {
        if let Some(nth) = nth.checked_sub(self.runs) {
            self.then.learn(nth, learned);
        }
    }

    fn listens(&self) -> bool {
        self.then.listens()
    }
}
