//! Strategies that take turns.
//!
//! One planted bug needs ZooKeeper, and another one KRaft. No cluster can show both, so each gets its share of the runs.

use trial_model::museum::Museum;

use super::{
    draw::DrawOptions,
    strategy::{Proposed, RunFeedback, Strategy},
};
use crate::museum;

impl DrawOptions {
    /// These options with the parts that a planted bug needs, once for each different need. Never empty.
    pub(crate) fn for_each_need(self, planted: Museum) -> Vec<DrawOptions> {
        let mut all: Vec<DrawOptions> = Vec::new();
        for bug in planted.bugs().map(|bug| Museum::CLOSED.with(bug)) {
            let options = DrawOptions {
                groups: self.groups || museum::need_groups(bug),
                transactions: self.transactions || museum::need_transactions(bug),
                damage: self.damage || museum::need_damage(bug),
                quotas: self.quotas || museum::need_quotas(bug),
                zookeeper: self.zookeeper || museum::need_zookeeper(bug),
                operators: self.operators || museum::need_operators(bug),
                ..self
            };
            if !all.contains(&options) {
                all.push(options);
            }
        }
        if all.is_empty() { vec![self] } else { all }
    }
}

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

#[cfg(test)]
mod tests {
    use trial_model::museum::Bug;

    use super::*;

    #[test]
    fn each_need_of_the_planted_bugs_has_one_turn() {
        let asked = DrawOptions { racks: true, ..DrawOptions::default() };
        assert_eq!(asked.for_each_need(Museum::CLOSED), [asked]);
        let bugs = [Bug::TruncateToLocalHw, Bug::HwGoesBack, Bug::DiffWithoutTrunc];
        let turns = asked.for_each_need(bugs.into_iter().fold(Museum::CLOSED, Museum::with));
        assert_eq!(turns, [asked, DrawOptions { zookeeper: true, ..asked }]);
        for bug in [Bug::RejoinNotRetried, Bug::WaitingMemberExpires] {
            assert_eq!(
                asked.for_each_need(Museum::CLOSED.with(bug)),
                [DrawOptions { groups: true, ..asked }]
            );
        }
    }
}
