//! Runs the scenarios of a campaign in worker processes.

use std::{borrow::BorrowMut, collections::BTreeMap, time::Duration};

use trial_sim::{
    family,
    simulate::branches::{BRANCH_DIFFERED, RunStart},
};

use super::{
    causes::KnownCauses,
    failures::list::kind_in,
    lengths::KnownLengths,
    pool::{WorkerCommand, WorkerDeath, WorkerReply, WorkerSlot},
    replays::KnownReplays,
    wire::{BranchRequest, Explanation, JudgeEngine, WorkerRequest, WorkerResponse},
};
use crate::{
    report::{Summary, campaign::starts::TESTS_THE_START},
    scenario::{Scenario, values::Seed},
    search::{
        explore::planner::own_round_begins,
        fuzz::{Campaign, Failure, FinishedRun, Proposal},
    },
};

/// Runs scenarios of a campaign. All threads of the campaign share it.
pub struct RunExecutor<'a> {
    /// The campaign.
    pub campaign: &'a Campaign,
    /// How to start worker processes.
    pub worker_command: WorkerCommand,
    /// How to start worker processes without the canary. `None` if no canary is planted.
    pub worker_without_canary: Option<WorkerCommand>,
    /// Time to shrink each kind of failure.
    pub shrink: Duration,
    /// Whether to wait for a response. After an interruption, returns true only during the few seconds in which the
    /// failures are confirmed and saved.
    pub keeps_waiting: &'a (dyn Fn() -> bool + Sync),
    /// Path and text of each scenario file, by name of the scenario.
    pub files: BTreeMap<String, (String, String)>,
    /// The causes of the failures so far.
    pub causes: KnownCauses,
    /// The replays that also confirm a kind of failure.
    pub replays: KnownReplays,
    /// Which runs fail only because they are long.
    pub lengths: KnownLengths,
    /// When the campaign began.
    pub began: std::time::SystemTime,
}

impl RunExecutor<'_> {
    /// A slot for one worker process.
    pub fn worker(&self) -> WorkerSlot {
        WorkerSlot::new(self.worker_command.clone())
    }

    /// Whether this is a random cluster on Kafka. Its run is costly, so a kind of failure is repeated only once, at the end.
    pub(super) fn is_costly(&self, scenario: &Scenario) -> bool {
        self.campaign.scenarios.is_empty() && scenario.kafka.is_some()
    }

    /// Returns a function that runs scenarios as `try_one` does. If a canary is planted, a run that also fails without
    /// it counts as passed.
    pub fn tries(&self) -> impl FnMut(&Proposal) -> Result<Option<FinishedRun>, String> {
        self.tries_in(self.worker())
    }

    /// The same in a given worker, which may have a trunk.
    pub(crate) fn tries_in(
        &self,
        mut slot: impl BorrowMut<WorkerSlot>,
    ) -> impl FnMut(&Proposal) -> Result<Option<FinishedRun>, String> {
        let mut worker_without_canary = self.worker_without_canary.clone().map(WorkerSlot::new);
        let mut forks = true;
        move |proposal| {
            let worker: &mut WorkerSlot = slot.borrow_mut();
            let Some((mut tried, findings)) = self.try_within_length(worker, proposal, &mut forks)? else {
                return Ok(None);
            };
            if let Some(worker_without_canary) = &mut worker_without_canary
                && tried.failure.is_some()
                && self.try_one(worker_without_canary, proposal)?.is_none_or(|(it, _)| it.failure.is_some())
            {
                tried.failure = None;
            }
            // Programs can escape the seed. A failing run is repeated anyway, and so is a first branch.
            if proposal.nth == 0
                && tried.start != Some(RunStart::Branch)
                && tried.failure.is_none()
                && proposal.scenario.starts_commands()
                && let Some((again, _)) = self.try_one(worker, proposal)?
                && matches!(again.failure, None | Some(Failure::Broken { .. }))
                && again.digest != tried.digest
            {
                tried.failure = Some(Failure::Differs(again.digest));
            }
            self.name_cause(worker, &mut tried, &findings);
            Ok(Some(tried))
        }
    }

    /// Like `try_one`, as a branch if the seed is of a family. A failing branch, or the first of programs, is replayed without a
    /// fork, and the replay counts. If the two differ, `forks` becomes false.
    pub(super) fn try_confirmed(
        &self,
        worker: &mut WorkerSlot,
        proposal: &Proposal,
        forks: &mut bool,
    ) -> Result<Option<(FinishedRun, String)>, String> {
        if !proposal.scenario.has_real_processes() {
            return self.request_run(worker, proposal, false);
        }
        let why_fresh = match family::branch_time(proposal.seed) {
            Some(_) if proposal.by == "corpus" => Some("runs of the corpus have their own starts"),
            Some(_) => (!*forks).then_some(BRANCH_DIFFERED),
            None => {
                self.given(proposal).and_then(|it| family::shared_start(it).err()).or(Some(TESTS_THE_START))
            }
        };
        let Some(mut tried) = self.request_run(worker, proposal, why_fresh.is_none())? else {
            return Ok(None);
        };
        let fresh = RunStart::Fresh(why_fresh.unwrap_or("the worker was lost").into());
        let (mut start, digest) = (tried.0.start.take().unwrap_or(fresh), tried.0.digest.clone());
        let needs_replay = match tried.0.failure {
            Some(Failure::TooLong) => false,
            Some(_) => !self.is_costly(&proposal.scenario) || RunStart::is_checked(),
            None => proposal.nth == 0 && proposal.scenario.starts_commands() || RunStart::is_checked(),
        };
        // After an interruption or a timeout the branch stands. Its bucket is confirmed at the end.
        if start == RunStart::Branch
            && needs_replay
            && let Some(plain) = match self.replay_branch(proposal, &tried) {
                None => self.try_one(worker, proposal)?.filter(|it| it.0.failure != Some(Failure::TooLong)),
                same => same,
            }
        {
            start.print_check(proposal.seed, &digest, &plain.0.digest);
            if (&plain.0.digest, &plain.1, &plain.0.against) != (&digest, &tried.1, &tried.0.against) {
                (start, *forks) = (RunStart::Fresh(BRANCH_DIFFERED.into()), false);
            }
            // A program that escapes its seed may fail only once.
            let is_lost = tried.0.failure.as_ref().is_some_and(|it| matches!(it, Failure::Broken { .. }))
                && plain.0.failure.is_none();
            tried = plain;
            if is_lost {
                tried.0.failure = Some(Failure::Differs(digest));
            }
        } else if start != RunStart::Branch {
            start.print_check(proposal.seed, &digest, &digest);
        }
        tried.0.start = Some(start);
        Ok(Some(tried))
    }

    /// The user's scenario from which a run was drawn.
    pub(super) fn given(&self, proposal: &Proposal) -> Option<&Scenario> {
        self.campaign.scenarios.iter().find(|it| it.name == proposal.scenario.name)
    }

    /// Finds the cause of a run that failed a check.
    fn name_cause(&self, worker: &mut WorkerSlot, tried: &mut FinishedRun, findings: &str) {
        let obvious = tried.cause.take();
        let Some(Failure::Broken { signature, .. }) = &tried.failure else { return };
        let named = self.causes.name(&format!("{signature} {findings}"), || {
            if let Some(cause) = obvious {
                return Some((cause, Vec::new()));
            }
            let explained = self.explain(worker, &tried.scenario, Seed(tried.seed))?;
            // Several checks may have noticed the same cause. But an explanation knows nothing of checks that are off.
            let is_it = self.campaign.without.is_empty() || explained.check == signature.check();
            let mut later = explained.later;
            later.retain(|it| !self.campaign.without.contains(it.signature.check()));
            is_it.then_some((explained.cause, later))
        });
        if let Some((cause, mut later)) = named {
            later
                .iter_mut()
                .for_each(|it| it.cause = self.kind_of(it.signature.check(), &it.cause, &tried.scenario));
            (tried.cause, tried.later) =
                (Some(self.kind_of(signature.check(), &cause, &tried.scenario)), Some(later));
        }
    }

    /// The name of the bucket for a cause. What a given scenario requires is a failure of that scenario alone.
    pub fn kind_of(&self, check: &str, cause: &str, scenario: &Scenario) -> String {
        if self.campaign.scenarios.is_empty() { cause.into() } else { kind_in(check, cause, scenario) }
    }

    /// Explains a failing run. `None` if that takes too long.
    pub fn explain(&self, worker: &mut WorkerSlot, scenario: &Scenario, seed: Seed) -> Option<Explanation> {
        if self.is_costly(scenario) {
            return None;
        }
        let ask = WorkerRequest::Explain(Box::new(scenario.clone()), seed);
        match worker.ask(&ask, self.limit(seed), self.keeps_waiting) {
            WorkerReply::Response(WorkerResponse::Explained(found)) => found,
            _ => None,
        }
    }

    /// How long to wait for the response to a run. The worker should notice its own time limit earlier.
    pub(super) fn limit(&self, seed: Seed) -> Duration {
        let run = self.campaign.limits.of_run(seed.0);
        run + (run / 10).max(Duration::from_millis(500))
    }

    /// Replays a run of the campaign. Returns the run and all that its checks have found, or `None` after an interruption.
    /// Fails if no worker can be started.
    pub fn try_one(
        &self,
        worker: &mut WorkerSlot,
        proposal: &Proposal,
    ) -> Result<Option<(FinishedRun, String)>, String> {
        worker.replaying(|worker| self.request_run(worker, proposal, false))
    }

    pub(super) fn request_run(
        &self,
        worker: &mut WorkerSlot,
        proposal: &Proposal,
        as_branch: bool,
    ) -> Result<Option<(FinishedRun, String)>, String> {
        let began = std::time::Instant::now();
        let (scenario, seed, watched) =
            (Box::new(Scenario::clone(&proposal.scenario)), Seed(proposal.seed), proposal.watched);
        let ask = if as_branch {
            let leaves_limb = self.given(proposal).and_then(|given| own_round_begins(given, seed.0));
            WorkerRequest::Branch(BranchRequest { scenario, seed, watched, leaves_limb })
        } else {
            WorkerRequest::Try(scenario, seed, watched)
        };
        let failure = match worker.ask(&ask, self.limit(seed), self.keeps_waiting) {
            WorkerReply::Response(WorkerResponse::Tried(outcome)) => {
                // Traces and explanations are about the first cluster. So a drawn target that fails takes this place.
                if outcome.is_in_second_cluster
                    && self.campaign.scenarios.is_empty()
                    && let Some(target) = proposal.scenario.of_other_cluster().filter(Scenario::is_target)
                {
                    let proposal = Proposal { scenario: target.into(), ..proposal.clone() };
                    return self.request_run(worker, &proposal, false);
                }
                let findings = outcome.findings.clone();
                return Ok(Some((outcome.tried(proposal)?, findings)));
            }
            WorkerReply::Response(other) => return Err(unexpected(&other)),
            WorkerReply::Interrupted => return Ok(None),
            WorkerReply::TooLong => Failure::TooLong,
            WorkerReply::Died(WorkerDeath::Memory(why)) => Failure::Memory(why),
            WorkerReply::Died(WorkerDeath::Other(why)) => Failure::Crashed(why),
            WorkerReply::Broken(why) => return Err(why),
        };
        let tried = FinishedRun {
            index: proposal.index,
            seed: proposal.seed,
            by: proposal.by,
            scenario: proposal.scenario.clone(),
            steps: 0,
            simulated: Duration::ZERO,
            took: began.elapsed(),
            cpu: Duration::ZERO,
            hits: Vec::new(),
            start: None,
            digest: String::new(),
            events: BTreeMap::new(),
            coverage: None,
            met: None,
            against: Vec::new(),
            not_held: Default::default(),
            assertions: Default::default(),
            requests: Default::default(),
            failure: Some(failure),
            cause: None,
            later: None,
        };
        Ok(Some((tried, String::new())))
    }

    /// Runs a scenario with all reports. Returns its summary and the kind of its failure, if it fails.
    pub fn judge(
        &self,
        worker: &mut WorkerSlot,
        scenario: &Scenario,
        seed: Seed,
        engine: JudgeEngine,
    ) -> Result<(Summary, Option<String>), String> {
        match worker.ask(
            &WorkerRequest::Judge(Box::new(scenario.clone()), seed, engine),
            self.limit(seed),
            self.keeps_waiting,
        ) {
            WorkerReply::Response(WorkerResponse::Judged(summary, kind)) => Ok((*summary, kind)),
            WorkerReply::Response(other) => Err(unexpected(&other)),
            WorkerReply::TooLong => Err("the run did not end in time".into()),
            WorkerReply::Interrupted => Err("interrupted".into()),
            WorkerReply::Died(WorkerDeath::Memory(why) | WorkerDeath::Other(why))
            | WorkerReply::Broken(why) => Err(why),
        }
    }
}

fn unexpected(answer: &WorkerResponse) -> String {
    match answer {
        WorkerResponse::Refused(why) => why.clone(),
        _ => "a worker process sent the response to another request".into(),
    }
}
