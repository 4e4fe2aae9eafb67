//! The messages between a campaign and its worker processes: one line of JSON each.

use std::{collections::BTreeMap, ffi::OsString, time::Duration};

use serde::{Deserialize, Deserializer, Serialize, de::Error};
use serde_json::Value;
use trial_model::{event::EventKind, time::Instant};
use trial_sim::simulate::branches::RunStart;

use crate::{
    explain::LaterFailure,
    report::{Summary, summary::Decision},
    scenario::{
        Scenario,
        values::{Seed, WorldKind},
    },
    search::{
        fuzz::{Coverage, Failure, Findings, FinishedRun, Landmarks, Moment, Proposal},
        shrink::RunFacts,
    },
};

/// A request to a worker process.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WorkerRequest {
    /// Run a scenario of the campaign.
    Try(#[serde(deserialize_with = "scenario")] Box<Scenario>, Seed, Watched),
    /// The same as a branch of the trunk of its seed, if that is possible.
    Branch(BranchRequest),
    /// The same without a fork, on the second engine, and with all that the examination of a failure needs.
    Replay(#[serde(deserialize_with = "scenario")] Box<Scenario>, Seed, Watched),
    /// Run a scenario on the given engine, and return its whole summary.
    Judge(#[serde(deserialize_with = "scenario")] Box<Scenario>, Seed, JudgeEngine),
    /// Run a scenario with programs as `trial run` does, and write their logs into this bucket.
    Report(#[serde(deserialize_with = "scenario")] Box<Scenario>, Seed, OsString),
    /// Find the wrong decision in a failing run.
    Explain(#[serde(deserialize_with = "scenario")] Box<Scenario>, Seed),
    /// Shrink a failing scenario. With programs, the result has not had its plain run: that is `Report`.
    Shrink(ShrinkRequest),
}

/// A failing scenario to shrink.
#[derive(Debug, Serialize, Deserialize)]
pub struct ShrinkRequest {
    /// The scenario.
    #[serde(deserialize_with = "scenario")]
    pub scenario: Box<Scenario>,
    /// How long it may take.
    pub time: std::time::Duration,
    /// Its run, if that is known.
    pub first: Option<Box<RunFacts>>,
    /// See [`ShrinkOptions`](crate::search::shrink::ShrinkOptions).
    pub takes_shortcuts: bool,
}

/// A run that is to be a branch.
#[derive(Debug, Serialize, Deserialize)]
pub struct BranchRequest {
    /// Its scenario, with all faults.
    #[serde(deserialize_with = "scenario")]
    pub scenario: Box<Scenario>,
    /// Its seed.
    pub seed: Seed,
    /// Whether it records its coverage.
    pub watched: Watched,
    /// The time of the scenario at which it leaves its limb, if it has one.
    pub leaves_limb: Option<Duration>,
}

/// True if the run records its coverage.
pub type Watched = bool;

/// The engine of a run that confirms a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JudgeEngine {
    Direct,
    Tasks,
}

impl JudgeEngine {
    /// The name on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            JudgeEngine::Direct => "direct",
            JudgeEngine::Tasks => "tasks",
        }
    }
}

/// The response of a worker process.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WorkerResponse {
    /// The result of a run.
    Tried(Box<RunOutcome>),
    /// The summary of a run, and the kind of its failure if it failed.
    Judged(#[serde(deserialize_with = "summary")] Box<Summary>, Option<String>),
    /// The result of a run, and what else it has shown.
    Replayed(Box<RunOutcome>, Box<Replay>),
    /// The run of a report.
    Reported(Box<ReportedRun>),
    /// Why the run fails. `None` if it passes.
    Explained(Option<Explanation>),
    /// The shrunk scenario.
    Shrunk(Box<ShrunkScenario>),
    /// Why the request cannot be carried out.
    Refused(String),
}

/// A plain run on the second engine.
#[derive(Debug, Serialize, Deserialize)]
pub struct Replay {
    /// Its summary.
    #[serde(deserialize_with = "summary")]
    pub summary: Box<Summary>,
    /// The kind of its failure.
    pub kind: Option<String>,
    /// What the shrinker needs of it, if it can stand for the shrinker's first run.
    pub facts: Option<Box<RunFacts>>,
}

/// A run with programs, as `trial run` makes it.
#[derive(Debug, Serialize, Deserialize)]
pub struct ReportedRun {
    /// Its summary, with stacks and causes.
    #[serde(deserialize_with = "summary")]
    pub summary: Box<Summary>,
    /// The kind of its failure.
    pub kind: Option<String>,
    /// The scenario with the description and the origin that it has as the result of shrinking.
    #[serde(deserialize_with = "scenario")]
    pub described: Scenario,
}

/// Why a run fails.
#[derive(Debug, Serialize, Deserialize)]
pub struct Explanation {
    /// The check that failed.
    pub check: String,
    /// The name of the cause.
    pub cause: String,
    /// The wrong decision, if it is known.
    pub decision: Option<Decision>,
    /// The record that the failure names.
    pub record: Option<crate::explain::RecordSummary>,
    /// What else went wrong in the run.
    pub later: Vec<LaterFailure>,
}

/// The result of a run; times are in nanoseconds.
#[derive(Debug, Serialize, Deserialize)]
pub struct RunOutcome {
    steps: u64,
    simulated: u64,
    took: u64,
    /// Where its CPU time went.
    pub cpu: RunCpu,
    hits: Vec<Duration>,
    /// How it began, if a branch was requested.
    pub start: Option<RunStart>,
    /// The name of the failure's cause, if it needs no explanation.
    cause: Option<String>,
    digest: String,
    events: BTreeMap<String, u64>,
    coverage: Option<RunCoverage>,
    met: Option<crate::search::explore::met::Met>,
    /// What stands against a pass: the names of requirements, each with a headline.
    against: Vec<(String, String)>,
    not_held: BTreeMap<String, String>,
    #[serde(default)]
    assertions: BTreeMap<String, u64>,
    requests: trial_sim::judge::served::RequestCounts,
    /// Kind and headline of the failure, if a check found one.
    broken: Option<(String, String)>,
    /// All that the checks have found, in the order in which they first found it. Runs with the same text mostly have the
    /// same causes.
    pub findings: String,
    /// The first violation is in the second cluster.
    #[serde(default)]
    pub is_in_second_cluster: bool,
    /// The run exceeded its time limit.
    too_long: bool,
}

/// The parts of a run's CPU time. A branch also has what its trunk has used since the previous fork.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct RunCpu {
    /// The starts of its programs, and `verify`.
    pub starts: Duration,
    /// Its programs and Kafka's servers otherwise.
    pub programs: Duration,
    /// The simulation and the checks.
    pub cluster: Duration,
}

impl RunCpu {
    pub(crate) fn of(run: &trial_sim::Run) -> RunCpu {
        let (starts, of_processes) = (run.programs.start_cpu, run.programs.cpu);
        RunCpu {
            starts,
            programs: of_processes.saturating_sub(starts),
            cluster: run.cpu.saturating_sub(of_processes),
        }
    }
}

/// The coverage of a run.
#[derive(Debug, Serialize, Deserialize)]
struct RunCoverage {
    landmarks: Landmarks,
    /// For each feature: its number, the time at which it was reached, and the event that reached it. The event is
    /// given by its kind and its position among the events of that kind.
    moments: Vec<(u64, u64, Option<(u8, u32)>)>,
}

/// The result of shrinking.
#[derive(Debug, Serialize, Deserialize)]
pub struct ShrunkScenario {
    /// The shrunk scenario.
    #[serde(deserialize_with = "scenario")]
    pub scenario: Scenario,
    /// The number of runs that it took.
    pub runs: u64,
    /// The real time that it took, in milliseconds.
    pub took_ms: u64,
    /// The number of other seeds with which it fails, and the number that was tried.
    pub strength: (usize, usize),
    /// True if a limit stopped the search.
    pub cut_short: bool,
    /// Whether shortcuts may have chosen it.
    pub is_of_shortcuts: bool,
}

impl RunOutcome {
    /// Converts the result of a run in this process.
    pub fn of(tried: &FinishedRun, findings: &Findings) -> RunOutcome {
        let (broken, too_long) = match &tried.failure {
            Some(Failure::Broken { signature, headline }) => {
                (Some((signature.to_string(), headline.clone())), false)
            }
            Some(Failure::TooLong) => (None, true),
            // Only the parent process reports these two failures, because it sees the worker die.
            Some(Failure::Memory(_) | Failure::Crashed(_) | Failure::Differs(_)) | None => (None, false),
        };
        RunOutcome {
            steps: tried.steps,
            simulated: nanos(tried.simulated),
            took: nanos(tried.took),
            cpu: findings.cpu,
            hits: tried.hits.clone(),
            start: None,
            cause: findings.cause.clone(),
            digest: tried.digest.clone(),
            events: tried.events.iter().map(|(kind, count)| ((*kind).into(), *count)).collect(),
            coverage: tried.coverage.as_ref().map(RunCoverage::of),
            met: tried.met.clone(),
            against: tried.against.clone(),
            not_held: tried.not_held.clone(),
            assertions: tried.assertions.clone(),
            requests: tried.requests,
            broken,
            findings: format!("{:?}", findings.all),
            is_in_second_cluster: findings.is_in_second_cluster,
            too_long,
        }
    }

    /// Converts the result for the campaign. Refuses an unknown kind of event.
    pub fn tried(self, proposal: &Proposal) -> Result<FinishedRun, String> {
        let mut events = BTreeMap::new();
        for (kind, count) in self.events {
            let known = EventKind::ALL.iter().map(|kind| kind.name());
            let known = known.chain(WorldKind::ALL.iter().map(|kind| kind.name())).find(|name| *name == kind);
            events.insert(known.ok_or_else(|| format!("unknown event `{kind}`"))?, count);
        }
        let broken = match self.broken {
            Some((kind, headline)) => Some(Failure::Broken { signature: kind.parse()?, headline }),
            None => self.too_long.then_some(Failure::TooLong),
        };
        Ok(FinishedRun {
            index: proposal.index,
            seed: proposal.seed,
            by: proposal.by,
            scenario: proposal.scenario.clone(),
            steps: self.steps,
            simulated: Duration::from_nanos(self.simulated),
            took: Duration::from_nanos(self.took),
            cpu: self.cpu.starts + self.cpu.programs + self.cpu.cluster,
            hits: self.hits,
            start: self.start,
            digest: self.digest,
            events,
            coverage: self.coverage.map(RunCoverage::coverage),
            met: self.met,
            against: self.against,
            not_held: self.not_held,
            assertions: self.assertions,
            requests: self.requests,
            failure: broken,
            cause: self.cause,
            later: None,
        })
    }
}

impl RunCoverage {
    fn of(coverage: &Coverage) -> RunCoverage {
        let moment = |it: &Moment| (it.feature, it.at.0, it.event.map(|(kind, nth)| (kind as u8, nth)));
        RunCoverage { landmarks: coverage.landmarks, moments: coverage.moments.iter().map(moment).collect() }
    }

    fn coverage(self) -> Coverage {
        let event = |(kind, nth): (u8, u32)| Some((*EventKind::ALL.get(usize::from(kind))?, nth));
        let moments = self.moments.into_iter();
        let moments =
            moments.map(|(feature, at, of)| Moment { feature, at: Instant(at), event: of.and_then(event) });
        Coverage { moments: moments.collect(), landmarks: self.landmarks }
    }
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

// These two types are large. Read directly from the text, each would need its code a second time.
fn scenario<'de, D: Deserializer<'de>, T: From<Scenario>>(from: D) -> Result<T, D::Error> {
    Scenario::from_json(&Value::deserialize(from)?).map(T::from).map_err(D::Error::custom)
}

fn summary<'de, D: Deserializer<'de>>(from: D) -> Result<Box<Summary>, D::Error> {
    Summary::from_json(&Value::deserialize(from)?).map(Box::new).map_err(D::Error::custom)
}
