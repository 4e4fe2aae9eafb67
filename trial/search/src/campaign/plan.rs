//! A campaign with its limits, and the failures that it knows.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use super::{
    corpus_dir::CorpusDir,
    failures::list::{FailureList, Standing, State},
    pool::WorkerCommand,
};
use crate::{
    report::campaign::CampaignSettings,
    scenario::{
        Scenario,
        file::{Kafka, Requirement},
    },
    search::fuzz::{Campaign, KafkaClusters, Search, Series, Shard},
};

/// A campaign and everything else that the arguments ask for.
pub struct Plan {
    /// The campaign.
    pub campaign: Campaign,
    /// How to start worker processes.
    pub worker_command: WorkerCommand,
    /// What every scenario requires, also a drawn one.
    pub required: Vec<Requirement>,
    /// How to start worker processes without the canary. `None` if no canary is planted.
    pub worker_without_canary: Option<WorkerCommand>,
    /// The settings as the summary records them.
    pub what: CampaignSettings,
    /// Stop after this many kinds of failure, not counting known ones.
    pub stop_after: Option<usize>,
    /// Time to shrink each kind of failure.
    pub shrink: Duration,
    /// The failures that this repository keeps. Open ones do not count, and fixed ones must not come back.
    pub kept: FailureList,
    /// The failures that were known at the place of `--new-since`. They do not count either.
    pub known: Option<FailureList>,
    /// Path and text of each scenario file, by name of the scenario.
    pub files: BTreeMap<String, (String, String)>,
    /// Search for a canary before the campaign starts.
    pub canary_first: bool,
    /// The directory for runs that reach something new. `None` if they are not kept.
    pub corpus_dir: Option<CorpusDir>,
    /// The Kafka of random clusters, and the oldest version with which servers start. `None` for the model.
    pub kafka: Option<(Kafka, (u32, u32))>,
    /// The version or folder of a Kafka on which each run is repeated.
    pub baseline: Option<String>,
}

impl Plan {
    /// The proposals for this shard without the scenarios of these names. The others keep their seeds.
    pub(crate) fn search_without(&self, names: &BTreeSet<String>) -> Search {
        if names.is_empty() {
            return self.search();
        }
        let mut campaign = self.campaign.clone();
        campaign.scenarios.retain(|it| !names.contains(&it.name));
        if let Some(runs) = self.what.runs {
            campaign.limits.runs =
                runs / self.campaign.scenarios.len() as u64 * campaign.scenarios.len() as u64;
        }
        campaign.search()
    }

    /// Whether the campaign has scenarios, and all of them are among these.
    pub(crate) fn has_only(&self, names: &BTreeSet<String>) -> bool {
        !names.is_empty() && self.campaign.scenarios.iter().all(|it| names.contains(&it.name))
    }

    /// The limit of the campaign's CPU time.
    pub fn cpu_time(&self) -> Option<Duration> {
        self.what.cpu_time_ms.map(Duration::from_millis)
    }

    /// Whether the CPU time allows another run. Up to half of it is kept for shrinking so many kinds of failure.
    pub(crate) fn has_cpu_time(&self, kinds: usize) -> bool {
        let kept = self.shrink.saturating_mul(u32::try_from(kinds).unwrap_or(u32::MAX));
        self.cpu_time().is_none_or(|limit| !super::meter::has_reached(limit - kept.min(limit / 2)))
    }

    /// The proposals for this shard.
    pub fn search(&self) -> Search {
        let Some((kafka, first_version)) = self.kafka.clone() else { return self.campaign.search() };
        let Campaign { base, shard, limits, areas, .. } = self.campaign;
        let series = Series { base, shard, runs: limits.runs };
        Search::new(series, Box::new(KafkaClusters { kafka, first_version, areas, series }))
    }

    /// True if no run has other faults than those of its scenario.
    pub fn varies_only_seeds(&self) -> bool {
        let given = &self.campaign.scenarios;
        let is_fixed = |it: &Scenario| it.nemesis.is_none() && !it.faults.is_empty();
        !given.is_empty() && given.iter().all(is_fixed)
    }

    /// A proposed scenario with what the command line requires.
    pub(crate) fn with_requirements(&self, scenario: &Arc<Scenario>) -> Arc<Scenario> {
        let mut scenario = Arc::clone(scenario);
        self.required.iter().for_each(|it| Arc::make_mut(&mut scenario).require_once(it.clone()));
        scenario
    }

    /// The number of runs in this shard. `None` if only time limits the campaign.
    pub fn runs_here(&self) -> Option<u64> {
        let Shard { nth, of } = self.campaign.shard;
        let runs = self.campaign.limits.runs;
        (runs != u64::MAX).then(|| (runs + of - nth) / of)
    }

    /// What a kind of failure is, compared with those that are known. `noticed` is what the checks have reported about it.
    pub fn standing(&self, kind: &str, noticed: &BTreeSet<String>) -> Standing<'_> {
        match self.kept.standing(kind, noticed) {
            Standing::New => match self.known.as_ref().map(|known| known.standing(kind, noticed)) {
                Some(Standing::Known) => Standing::Known,
                _ => Standing::New,
            },
            known => known,
        }
    }

    /// True if a kind of failure is new or back. `None` if there are no known failures to compare with.
    pub fn is_new(&self, kind: &str, noticed: &BTreeSet<String>) -> Option<bool> {
        let compares = self.known.is_some() || !self.kept.0.is_empty();
        compares.then(|| self.standing(kind, noticed) != Standing::Known)
    }

    /// The failures of the repository, and those that were known at the place of `--new-since`.
    pub(crate) fn all_kept(&self) -> FailureList {
        FailureList(self.kept.0.iter().chain(self.known.iter().flat_map(|it| &it.0)).cloned().collect())
    }

    /// The number of open failures that are known.
    pub fn known_count(&self) -> usize {
        let open = |list: &FailureList| list.in_state(State::Open).count();
        open(&self.kept) + self.known.as_ref().map_or(0, open)
    }
}
