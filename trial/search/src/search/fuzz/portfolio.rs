//! The `portfolio` strategy: divides the runs among the other strategies by what they find.
//!
//! No strategy is best for every bug. Each strategy gets one run in every round. The rest of the round goes to the
//! strategy that recently found the most new features and failures for its cost. The cost is counted in steps rather
//! than in time, so that the same series comes out on every machine.

use std::collections::BTreeMap;

use super::{
    corpus::Corpus,
    draw::DrawOptions,
    guided::Guided,
    search::Series,
    strategy::{Proposed, RunFeedback, Strategy, StrategyKind},
};

/// The number of runs in a round: one for each strategy, the others for the best.
const ROUND: u64 = 8;
/// A new kind of failure counts as much as this many new features. Its second failure counts half as much, its third a
/// third.
const FAILURE: u64 = 200;

/// Divides runs among other strategies.
pub struct Portfolio {
    members: Vec<PortfolioMember>,
    guided: Guided,
    /// How often each kind of failure was seen.
    failures: BTreeMap<String, u64>,
    /// The member that proposed each run whose result is still missing, by the run's position.
    by: BTreeMap<u64, usize>,
}

struct PortfolioMember {
    /// `None` for the `guided` strategy. The portfolio holds `guided` itself, because `guided` learns from the runs of
    /// all members.
    strategy: Option<Box<dyn Strategy>>,
    /// What its runs found: new features, and failures weighted by `FAILURE`. Older results fade.
    found: u64,
    /// The steps that its runs took. Older runs fade.
    cost: u64,
}

impl Portfolio {
    /// A portfolio without any results.
    pub fn new(options: DrawOptions, corpus: &Corpus, series: Series) -> Portfolio {
        let member = |manner: StrategyKind| PortfolioMember {
            strategy: (manner != StrategyKind::Guided).then(|| manner.begin(options, corpus, series)),
            found: 0,
            cost: 0,
        };
        let all = [
            StrategyKind::Swarm,
            StrategyKind::Story,
            StrategyKind::Pct,
            StrategyKind::Guided,
            StrategyKind::Ambush,
        ];
        let calm = (!options.are_troubled()).then_some(StrategyKind::Calm);
        let kept = (!corpus.is_empty()).then_some(StrategyKind::Corpus);
        Portfolio {
            members: all.into_iter().chain(calm).chain(kept).map(member).collect(),
            guided: Guided::new(options),
            failures: BTreeMap::new(),
            by: BTreeMap::new(),
        }
    }

    fn member_for(&self, nth: u64) -> usize {
        let turn = (nth % ROUND) as usize;
        if turn < self.members.len() {
            return turn;
        }
        // Findings for a million steps. A member without any runs goes first.
        let worth = |member: &PortfolioMember| match member.cost {
            0 => u64::MAX,
            cost => member.found.saturating_mul(1_000_000) / cost,
        };
        let best = (0..self.members.len()).max_by_key(|nth| (worth(&self.members[*nth]), usize::MAX - nth));
        best.unwrap_or(0)
    }
}

impl Strategy for Portfolio {
    fn propose(&mut self, nth: u64, seed: u64) -> Proposed {
        let member = self.member_for(nth);
        self.by.insert(nth, member);
        let proposed = match &mut self.members[member].strategy {
            Some(strategy) => strategy.propose(nth, seed),
            None => self.guided.propose(nth, seed),
        };
        Proposed { watched: true, ..proposed }
    }

    fn learn(&mut self, nth: u64, learned: &RunFeedback) {
        let new = self.guided.note(learned) as u64;
        let failure = learned.failed.as_ref().map_or(0, |kind| {
            let times = self.failures.entry(kind.clone()).or_default();
            *times += 1;
            FAILURE / *times
        });
        let Some(member) = self.by.remove(&nth) else { return };
        let member = &mut self.members[member];
        member.found += new + failure;
        member.cost += learned.steps;
        // Every fourth round, older results lose a quarter of their weight.
        if nth.is_multiple_of(4 * ROUND) {
            for member in &mut self.members {
                member.found -= member.found / 4;
                member.cost -= member.cost / 4;
            }
        }
    }

    fn listens(&self) -> bool {
        true
    }
}
