//! Replays a failing run with programs once, for several purposes.
//!
//! The replay has no fork, a fresh process and the second engine. If it has the digest of the campaign's run, none of the
//! three has changed the run. It also stands for the first run of the shrinker.

use std::{
    collections::BTreeMap,
    sync::{Mutex, PoisonError},
};

use super::{
    desk::RunExecutor,
    pool::WorkerReply,
    wire::{Replay, RunOutcome, WorkerRequest, WorkerResponse},
};
use crate::{
    scenario::{Scenario, values::Seed},
    search::fuzz::{BestRun, Failure, FinishedRun, Proposal},
};

/// The replay of the best run so far, by all that the checks have found in it.
#[derive(Default)]
pub struct KnownReplays(Mutex<BTreeMap<String, RankedReplay>>);

struct RankedReplay {
    /// The number of faults, and the run's index.
    rank: (usize, u64),
    replay: Replay,
}

impl RunExecutor<'_> {
    /// The replay of a failing branch. `None` without programs, or if it differs: a run on the first engine then decides.
    pub(super) fn replay_branch(
        &self,
        proposal: &Proposal,
        (branch, findings): &(FinishedRun, String),
    ) -> Option<(FinishedRun, String)> {
        matches!(branch.failure, Some(Failure::Broken { .. })).then_some(())?;
        let (outcome, replay) = self.replay(&proposal.scenario, proposal.seed, proposal.watched)?;
        let has_same_findings = outcome.findings == *findings;
        let plain = outcome.tried(proposal).ok()?;
        if !has_same_findings || (&plain.digest, &plain.against) != (&branch.digest, &branch.against) {
            return None;
        }
        let rank = (BestRun::of(&plain).faults(), plain.index);
        let mut known = self.replays.0.lock().unwrap_or_else(PoisonError::into_inner);
        if known.get(findings).is_none_or(|it| rank < it.rank) {
            known.insert(findings.clone(), RankedReplay { rank, replay });
        }
        Some((plain, findings.clone()))
    }

    /// A replay that confirms the run of a repro. `None` without programs, or if anything has changed.
    pub(super) fn confirming_replay(
        &self,
        repro: &Scenario,
        best: &BestRun,
        signature: &str,
    ) -> Option<Replay> {
        let known = {
            let mut all = self.replays.0.lock().unwrap_or_else(PoisonError::into_inner);
            all.extract_if(.., |_, it| it.replay.summary.digest == best.digest).next()
        };
        let replay = known.map(|it| it.1.replay).or_else(|| Some(self.replay(repro, best.seed, false)?.1))?;
        let is_same = replay.summary.digest == best.digest && replay.kind.as_deref() == Some(signature);
        let changed = crate::report::files::written_since(repro, &replay.summary.files_read, self.began);
        (is_same && changed.is_none()).then_some(replay)
    }

    fn replay(&self, scenario: &Scenario, seed: u64, watched: bool) -> Option<(RunOutcome, Replay)> {
        if !scenario.starts_commands() || self.is_costly(scenario) {
            return None;
        }
        let ask = WorkerRequest::Replay(Box::new(scenario.clone()), Seed(seed), watched);
        match self.worker().ask(&ask, self.limit(Seed(seed)), self.keeps_waiting) {
            WorkerReply::Response(WorkerResponse::Replayed(outcome, replay)) => Some((*outcome, *replay)),
            _ => None,
        }
    }
}
