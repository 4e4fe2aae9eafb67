//! Does a run with several rounds fail only because it is longer than its scenario?
//!
//! Suppose a program exits after a minute, and the chaos phase lasts 30 s. The user has not asked for more. So a run with one
//! round takes the place of the long one.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, PoisonError},
};

use trial_sim::family::{shared_rounds, with_shared_rounds};

use super::{desk::RunExecutor, pool::WorkerSlot};
use crate::{
    report::failure::paragraph,
    scenario::{Scenario, values::Span},
    search::{
        fuzz::{FinishedRun, Proposal},
        written_out,
    },
};

/// What the runs without faults have shown. All threads of a campaign share it.
#[derive(Default)]
pub struct KnownLengths(Mutex<Lengths>);

#[derive(Default)]
struct Lengths {
    /// The check that fails without faults, by the scenario's name and the length of its chaos phase.
    failures: BTreeMap<(String, Span), Option<String>>,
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
    /// Like `try_confirmed`. If a long run fails a check that it also fails without faults, its last round alone counts.
    pub(super) fn try_within_length(
        &self,
        worker: &mut WorkerSlot,
        proposal: &Proposal,
        forks: &mut bool,
    ) -> Result<Option<(FinishedRun, String)>, String> {
        let tried = self.try_confirmed(worker, proposal, forks)?;
        let given = self.given(proposal).filter(|it| it.has_families() && it.nemesis.is_some());
        let is_long = proposal.by == "given" && shared_rounds(proposal.seed) > 0;
        let failure = tried.as_ref().and_then(|it| it.0.failure.as_ref()).filter(|_| is_long);
        let (Some(given), Some(failure)) = (given, failure) else { return Ok(tried) };
        if self.check_without_faults(worker, proposal, *forks)?.as_deref() != Some(failure.check()) {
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

    /// The check that an equally long run fails without faults.
    fn check_without_faults(
        &self,
        worker: &mut WorkerSlot,
        long: &Proposal,
        forks: bool,
    ) -> Result<Option<String>, String> {
        let key = (long.scenario.name.clone(), long.scenario.phases.chaos);
        if let Some(known) = self.lengths.with(|it| it.failures.get(&key).cloned()) {
            return Ok(known);
        }
        let scenario = Arc::new(Scenario { faults: Vec::new(), ..Scenario::clone(&long.scenario) });
        let calm = self.request_run(worker, &Proposal { scenario, ..long.clone() }, forks)?;
        let check = calm.and_then(|it| Some(it.0.failure?.check().to_owned()));
        self.lengths.with(|it| it.failures.insert(key, check.clone()));
        Ok(check)
    }
}
