//! Counts the faults of a campaign that have hit a node or a link.

use std::{collections::BTreeMap, time::Duration};

use trial_sim::{Run, family::limb_seed};

use crate::{
    scenario::Scenario,
    search::{explore::planner::own_round_begins, fuzz::FinishedRun},
};

/// The time of the scenario at which each fault of a run began, if it has hit.
pub(crate) fn of_run(run: &Run) -> Vec<Duration> {
    let ready = run.programs.ready.unwrap_or_default();
    run.faults.iter().filter(|it| it.hit).map(|it| it.at.since(ready)).collect()
}

/// The runs of a limb have the same first rounds. A fault of those counts once, whichever run ends first.
#[derive(Default)]
pub struct FaultHits {
    /// Those of the runs' own rounds.
    own: usize,
    /// The most that a run has shared with its limb, by the scenario's name and the limb's seed.
    shared: BTreeMap<(String, u64), usize>,
}

impl FaultHits {
    /// Adds the faults of a run. `given` are the scenarios of the campaign.
    pub fn add(&mut self, run: &FinishedRun, given: &[Scenario]) {
        let scenario = given.iter().find(|it| it.name == run.scenario.name && run.by == "given");
        let leaves_limb = scenario.and_then(|it| own_round_begins(it, run.seed)).unwrap_or_default();
        let shared = run.hits.iter().filter(|began| **began < leaves_limb).count();
        self.own += run.hits.len() - shared;
        if shared > 0 {
            let most = self.shared.entry((run.scenario.name.clone(), limb_seed(run.seed))).or_default();
            *most = shared.max(*most);
        }
    }

    /// Their number.
    pub fn count(&self) -> u64 {
        (self.own + self.shared.values().sum::<usize>()) as u64
    }
}
