//! New input after the faults. HTTP clients send requests until their services have recovered, and producers with `input`
//! send some more records. `verify.arrives` then expects these inputs like all others.
//!
//! A client that `requests`, `records` or `until` has ended sends nothing, so a `verify` command can count its inputs.
//!
//! - `health`: the probes after the faults.
//! - `crash_loops`: programs without a probe that keep exiting.
//! - `topics`: the programs that new records need.
//! - `outages`: when faults were active, and how long requests failed after that.
//! - `verdict`: what the requests show, in words.

mod crash_loops;
mod health;
mod topics;
mod outages;
mod verdict;

use std::time::Duration;

use trial_model::{time::Instant, units::NodeId};
use trial_scenario::{
    Scenario,
    file::{Actor, Requirement},
};
use trial_services::{client::ServiceResult, recovery::RecoveryTest};
use trial_trace::names::VERIFY;
use trial_world::{Life, World};

pub use self::{crash_loops::CrashLoop, health::Health, topics::UsedTopics};
use self::{outages::Outages, topics::consumers_of, verdict::ServiceVerdict};
use super::{Programs, services::LoadClient};
use crate::ProgramOutcome;

/// How long a service may take to recover once the cluster has, unless `time_to_recover` allows more. It is the longest
/// back-off with which Kubernetes restarts a container.
const PATIENCE: Duration = Duration::from_secs(300);
/// How long producers wait for the cluster to recover.
const RECORDS_WAIT: Duration = Duration::from_secs(60);
/// New requests have the client's rate at most. After one that was not accepted, the pause is at least this part of the time
/// so far, so a broken service gets few requests.
const BACKOFF: u32 = 30;

pub struct NewInput {
    loads: Vec<LoadRecovery>,
    /// The topics of the producers that have `input`, and no limit that ends them.
    fed_topics: Vec<String>,
    /// The longest patience with any service.
    patience: Duration,
    /// The jobs. They end by design.
    jobs: Vec<NodeId>,
    /// The latest `until` of the other programs.
    latest_until: Option<Duration>,
    /// `None` until the faults have healed.
    progress: Option<Progress>,
}

struct Progress {
    began: Instant,
    /// The patience counts from here.
    healed: Instant,
    /// Whether the cluster has been at rest.
    has_settled: bool,
    /// Whether producers have more records to send.
    has_records: bool,
    is_over: bool,
}

/// One `http_client`.
struct LoadRecovery {
    node: NodeId,
    client: String,
    /// The program that gets the requests. `None` for a stub.
    service: Option<String>,
    /// Whether that program has an `until`.
    is_temporary: bool,
    pause: Duration,
    patience: Duration,
    /// The strictest `time_to_recover`.
    limit: Option<Duration>,
    test: Option<RecoveryTest>,
    /// Why it sends no more.
    end: Option<TestEnd>,
    verdict: ServiceVerdict,
}

#[derive(Clone, Copy, PartialEq)]
enum TestEnd {
    /// There was no fault to recover from, and the last requests show all that new ones would.
    Needless,
    Passed,
    OutOfPatience,
    /// The same while the cluster has not recovered.
    ClusterUnsettled,
    /// This key of the client has ended it.
    ClientEnded(&'static str),
    /// The `until` of a program would leave new input unprocessed.
    ProgramEnds,
    ClientDown,
}

impl NewInput {
    pub fn of(scenario: &Scenario) -> NewInput {
        let clients = scenario.clients();
        let loads = clients.iter().filter_map(|node| {
            let Actor::HttpClient(client) = &scenario.workload[node.actor] else { return None };
            let limits = scenario.require.iter().filter_map(|required| match required {
                Requirement::TimeToRecover(limit) if limit.applies_to(&client.name) => Some(limit.max.0),
                _ => None,
            });
            let (longest, service) = (limits.clone().max(), scenario.program_behind(client));
            Some(LoadRecovery {
                node: node.id,
                client: client.name.clone(),
                service: service.map(|program| program.name.clone()),
                is_temporary: service.is_some_and(|program| program.until.is_some()),
                pause: client.rate.interval(),
                patience: PATIENCE.max(longest.unwrap_or_default()),
                limit: limits.min(),
                test: None,
                end: None,
                verdict: ServiceVerdict::default(),
            })
        });
        let loads: Vec<LoadRecovery> = loads.collect();
        let fed_topics = scenario.workload.iter().filter_map(|actor| match actor {
            Actor::Producer(it) if it.input.is_some() && it.records.is_none() && it.until.is_none() => {
                Some(it.topic.clone())
            }
            _ => None,
        });
        NewInput {
            patience: loads.iter().map(|it| it.patience).fold(PATIENCE, Duration::max),
            loads,
            fed_topics: fed_topics.collect(),
            jobs: clients.iter().filter(|it| scenario.workload[it.actor].is_job()).map(|it| it.id).collect(),
            latest_until: scenario.programs().filter(|it| !it.job).filter_map(|it| Some(it.until?.0)).max(),
            progress: None,
        }
    }

    /// Adds the verdicts to an outcome that has the counts of the clients.
    pub fn report(&mut self, outcome: &mut ProgramOutcome) {
        for load in self.loads.drain(..) {
            load.verdict.report(&load.client, outcome);
        }
    }
}

impl LoadRecovery {
    /// Goes on with the test of a client that is idle. Returns whether its next request is due.
    fn advance(&mut self, load: &LoadClient, progress: &Progress, now: Instant, ready: Instant) -> bool {
        let (Some(test), sent) = (&self.test, &load.client.sent) else { return false };
        let is_late = now.since(progress.healed) >= self.patience && !test.is_promising(sent);
        self.end = match load.ended_by(now.since(ready)) {
            _ if test.is_passed(sent) => Some(TestEnd::Passed),
            Some(key) => Some(TestEnd::ClientEnded(key)),
            None if is_late && progress.has_settled => Some(TestEnd::OutOfPatience),
            None => is_late.then_some(TestEnd::ClusterUnsettled),
        };
        let due = sent.last().map_or(now, |last| {
            let backoff = Instant(last.sent).since(progress.began) / BACKOFF;
            let is_accepted = last.result() == ServiceResult::Accepted;
            Instant(last.sent) + if is_accepted { self.pause } else { self.pause.max(backoff) }
        });
        self.end.is_none() && now >= due
    }
}

impl Programs {
    /// Goes on with the new input. Returns whether there is more. Called at each look of the settle phase.
    pub(super) fn sends_new_input(&mut self, world: &mut World) -> bool {
        let (now, Programs { new_input, guests, services, ending, outcome, .. }) = (world.now(), &mut *self);
        if new_input.progress.as_ref().is_some_and(|it| it.is_over) {
            return false;
        }
        let ready = world.director.stack_ready().unwrap_or_default();
        let of_faults = world.director.faults().iter().find(|it| it.hit).map(|it| it.at);
        let of_stubs = services.first_stub_fault();
        let first_fault = of_faults.into_iter().chain(of_stubs).min();
        let ends_soon = new_input.latest_until.is_some_and(|until| until >= services.chaos.0);
        let progress = new_input.progress.get_or_insert_with(|| Progress {
            began: now,
            healed: ending.healed().max(now),
            has_settled: false,
            has_records: first_fault.is_some(),
            is_over: false,
        });
        let settles = !progress.has_settled && world.director.was_at_rest();
        let awaiting = guests.iter_mut().map(|guest| guest.awaits_timeout(now)).filter(|it| *it).count();
        if settles || awaiting > 0 {
            (progress.healed, progress.has_settled) =
                (progress.healed.max(now), progress.has_settled || settles);
        }
        if progress.has_records && (progress.has_settled || now.since(progress.began) >= RECORDS_WAIT) {
            // A consumer may end by itself when its input does. The records have not needed one that a living one has overtaken.
            let fed = new_input.fed_topics.iter().filter_map(|it| world.names.topic_named(it));
            let mut consumers = consumers_of(fed.collect(), guests);
            consumers.retain(|it| it.node != VERIFY && !new_input.jobs.contains(&it.node));
            let has_ended = consumers.iter().filter(|it| it.has_finished()).any(|ended| {
                !consumers
                    .iter()
                    .any(|other| !other.has_finished() && other.topics.has_overtaken(&ended.topics))
            });
            let why = ends_soon
                .then_some("a program has an `until`")
                .or(has_ended.then_some("a consumer has ended"));
            let note = why.filter(|_| !new_input.fed_topics.is_empty());
            outcome.notes.extend(note.map(|why| format!("no new records follow the faults, because {why}")));
            progress.has_records = why.is_none() && world.director.send_new_input(now, &world.names);
        }
        for it in new_input.loads.iter_mut().filter(|it| it.end.is_none()) {
            let (index, Some(load)) = (world.index_of(it.node), services.load(it.node)) else { continue };
            if world.slots[index].life != Life::Up {
                it.end = Some(TestEnd::ClientDown);
                continue;
            }
            if !load.is_idle() {
                continue;
            }
            if it.test.is_none() {
                let sent = &load.client.sent;
                let faults_began = first_fault.unwrap_or(Instant::FOREVER).0;
                let ends =
                    world.director.faults().iter().filter(|it| it.hit).map(|it| it.ended.unwrap_or(it.at));
                let faults_ended = ends.max().filter(|_| of_stubs.is_none()).unwrap_or(now).0;
                let test = RecoveryTest::new(sent, faults_began..faults_ended, load.client.instance_count());
                let has_worked = sent.iter().any(|request| request.result() == ServiceResult::Accepted);
                let is_needless = first_fault.is_none() && (!has_worked || test.is_needless(sent));
                if is_needless || it.service.is_none() {
                    it.end = Some(TestEnd::Needless);
                } else if ends_soon || it.is_temporary {
                    it.end = Some(TestEnd::ProgramEnds);
                } else {
                    it.test = Some(test);
                }
            }
            if it.advance(load, progress, now, ready) {
                load.send_new_request(now);
                world.wake(index);
            }
        }
        let has_input = progress.has_records || new_input.loads.iter().any(|it| it.end.is_none());
        let awaits_probes =
            health::awaits_probes(world, outcome, guests, new_input, ends_soon, first_fault.is_some());
        let awaits_loops = first_fault.is_some()
            && crash_loops::awaits_crash_loops(world, outcome, guests, new_input, ends_soon);
        if !awaits_probes && !awaits_loops && !has_input {
            new_input.progress.iter_mut().for_each(|it| it.is_over = true);
            guests.iter_mut().for_each(|it| it.health = None);
            self.judge_recovery(world);
            return false;
        }
        ending.await_input(now);
        true
    }

    fn judge_recovery(&mut self, world: &mut World) {
        let mut loads = std::mem::take(&mut self.new_input.loads);
        let Some(outages) = (!loads.is_empty()).then(|| Outages::of(world, self)).flatten() else {
            return;
        };
        for it in &mut loads {
            let Some(load) = self.services.load(it.node) else { continue };
            it.verdict = ServiceVerdict::of(it, &load.client.sent, &outages, world);
        }
        self.new_input.loads = loads;
    }
}
