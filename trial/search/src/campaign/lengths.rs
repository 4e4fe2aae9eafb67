//! Does a run with several rounds fail only because it is longer than its scenario?
//!
//! Suppose a program exits after a minute, and the chaos phase lasts 30 s. The user has not asked for more. So a run with one
//! round takes the place of the long one.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, PoisonError},
};

use trial_sim::family::{shared_rounds, with_shared_rounds};

use super::{desk::RunExecutor, pool::WorkerSlot};
use crate::{
    report::failure::paragraph,
    scenario::Scenario,
    search::{
        fuzz::{FinishedRun, Proposal},
        written_out,
    },
};

/// What the long runs without faults have shown. All threads of a campaign share it.
#[derive(Default)]
pub struct KnownLengths(Mutex<Lengths>);

#[derive(Default)]
struct Lengths {
    /// The scenarios that have a note.
    noted: BTreeSet<String>,
    notes: Vec<String>,
}

impl KnownLengths {
    /// The notes since the last call. A scenario gets at most one.
    pub(super) fn take_notes(&self) -> Vec<String> {
        self.with(|it| std::mem::take(&mut it.notes))
    }

    fn with<T>(&self, look: impl FnOnce(&mut Lengths) -> T) -> T {
        look(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl RunExecutor<'_> {
    /// Like `try_confirmed`. If the checks find the same in a long run without its faults, its last round alone counts.
    pub(super) fn try_within_length(
        &self,
        worker: &mut WorkerSlot,
        proposal: &Proposal,
        forks: &mut bool,
    ) -> Result<Option<(FinishedRun, String)>, String> {
        let tried = self.try_confirmed(worker, proposal, forks)?;
        let given = self.given(proposal).filter(|it| it.has_families() && it.nemesis.is_some());
        let is_long = proposal.by == "given" && shared_rounds(proposal.seed) > 0;
        let (Some(given), Some((long, findings))) = (given.filter(|_| is_long), &tried) else {
            return Ok(tried);
        };
        let Some(failure) = &long.failure else { return Ok(tried) };
        let mut calm = Scenario { faults: Vec::new(), ..Scenario::clone(&proposal.scenario) };
        calm.remove_stub_faults();
        let calm =
            self.request_run(worker, &Proposal { scenario: calm.into(), ..proposal.clone() }, *forks)?;
        let fails_alike = |(calm, found): &(FinishedRun, String)| {
            calm.failure.as_ref().is_some_and(|it| it.kind() == failure.kind()) && found == findings
        };
        if !calm.as_ref().is_some_and(fails_alike) {
            return Ok(tried);
        }
        let seed = with_shared_rounds(proposal.seed, 0);
        let scenario =
            Arc::new(Scenario { require: proposal.scenario.require.clone(), ..written_out(given, seed) });
        let short = self.try_confirmed(worker, &Proposal { seed, scenario, ..proposal.clone() }, forks)?;
        let passes = short.as_ref().is_some_and(|it| it.0.failure.is_none());
        if passes && self.lengths.with(|it| it.noted.insert(given.name.clone())) {
            let then =
                r#"Short runs take the place of such runs. `"rounds": 1` in `nemesis` makes all runs short"#;
            let lines =
                [paragraph("error", failure.headline(), 5), paragraph("then", then, 2)].concat().join("\n");
            let length = proposal.scenario.phases.chaos;
            let note =
                format!("{} fails without faults if its chaos phase lasts {length}\n{lines}\n\n", given.name);
            self.lengths.with(|it| it.notes.push(note));
        }
        Ok(short)
    }
}
