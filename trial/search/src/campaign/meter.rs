//! The phase of this process's campaign, and where its CPU time goes. No run depends on it.

use std::{
    process,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use super::{process_tree, wire::RunCpu};
use crate::report::campaign::cost::CpuTime;

/// A process has one CPU time, and so one meter. `None` until a campaign begins.
static METER: Mutex<Option<Meter>> = Mutex::new(None);

/// What a campaign does, in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// It reads the scenarios, and fills the caches of images, JVMs and Kafka.
    Preparation,
    /// It runs past failures again.
    Regressions,
    /// It searches for a planted bug.
    Canary,
    /// It runs each scenario with programs without faults.
    FirstRun,
    /// It learns what the programs of `explore` do.
    Learning,
    /// It makes the runs that count.
    Search,
    /// It confirms and shrinks the failures.
    Examination,
}

/// The state of the campaign, for a display of its progress.
#[derive(Clone, Copy, Debug)]
pub struct Reading {
    /// The present phase.
    pub phase: Phase,
    /// The real time since it began.
    pub took: Duration,
    /// Its CPU time. Zero where that cannot be measured.
    pub cpu: Duration,
    /// That of the whole campaign.
    pub total_cpu: Duration,
    /// Whether a worker replays a run of the search.
    pub is_replaying: bool,
}

struct Meter {
    phase: Phase,
    phase_began: Instant,
    /// The total when the phase began.
    before_phase: Duration,
    total: Duration,
    measured: Instant,
    cores: u32,
    preparation: Duration,
    runs: RunCpu,
    replays: Duration,
    active_replays: usize,
}

impl Meter {
    /// The figure that gets the whole time of the phase. `None` if each request to a worker is counted by itself.
    fn account(&mut self) -> Option<&mut Duration> {
        match self.phase {
            Phase::Preparation | Phase::Canary | Phase::Learning => Some(&mut self.preparation),
            Phase::Regressions | Phase::Examination => Some(&mut self.replays),
            Phase::FirstRun | Phase::Search => None,
        }
    }

    /// Measures, and adds the new time to the figure of the phase.
    fn update(&mut self) {
        let new = process_tree::cpu_time(process::id()).unwrap_or_default().saturating_sub(self.total);
        (self.total, self.measured) = (self.total + new, Instant::now());
        self.account().into_iter().for_each(|account| *account += new);
    }
}

fn with_meter<T>(look: impl FnOnce(&mut Meter) -> T) -> Option<T> {
    METER.lock().unwrap_or_else(PoisonError::into_inner).as_mut().map(look)
}

/// Starts the meter. All that the process has done so far counts as preparation.
pub fn begin() {
    process_tree::adopt_orphans();
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    *METER.lock().unwrap_or_else(PoisonError::into_inner) = Some(Meter {
        phase: Phase::Preparation,
        phase_began: Instant::now(),
        before_phase: Duration::ZERO,
        total: Duration::ZERO,
        measured: Instant::now(),
        cores: u32::try_from(cores).unwrap_or(u32::MAX),
        preparation: Duration::ZERO,
        runs: RunCpu::default(),
        replays: Duration::ZERO,
        active_replays: 0,
    });
}

/// Whether this system shows the CPU time of living processes.
pub fn can_measure() -> bool {
    process_tree::cpu_time(process::id()).is_some()
}

/// Begins the next phase.
pub fn enter(phase: Phase) {
    with_meter(|it| {
        it.update();
        (it.phase, it.phase_began, it.before_phase) = (phase, Instant::now(), it.total);
    });
}

/// Reaps the programs of workers that were lost earlier.
pub(super) fn reap_orphans() {
    with_meter(|_| process_tree::reap_orphans());
}

/// Ends the processes that killed workers have left. Call it when no worker exists.
pub(super) fn finish() {
    with_meter(|_| process_tree::end_orphans());
}

/// The state now, with CPU times that are at most `age` old.
pub fn reading(age: Duration) -> Option<Reading> {
    with_meter(|it| {
        if it.measured.elapsed() >= age {
            it.update();
        }
        let (took, cpu) = (it.phase_began.elapsed(), it.total - it.before_phase);
        Reading { phase: it.phase, took, cpu, total_cpu: it.total, is_replaying: it.active_replays > 0 }
    })
}

/// Whether the campaign has used so much CPU time. It measures only if the cores can have got that far.
pub(super) fn has_reached(limit: Duration) -> bool {
    let has_reached = |it: &mut Meter| {
        if it.total < limit && it.total + it.measured.elapsed().saturating_mul(it.cores) >= limit {
            it.update();
        }
        it.total >= limit
    };
    with_meter(has_reached).unwrap_or(false)
}

/// Counts a run that is no replay.
pub(super) fn count_run(cpu: RunCpu) {
    with_meter(|it| {
        if it.account().is_none() {
            it.runs.starts += cpu.starts;
            it.runs.programs += cpu.programs;
            it.runs.cluster += cpu.cluster;
        }
    });
}

/// Counts all that this worker and its descendants use during `work` as a replay.
pub(super) fn count_replay<T>(worker: u32, work: impl FnOnce() -> T) -> T {
    if with_meter(|it| it.account().is_none()) != Some(true) {
        return work();
    }
    let before = process_tree::cpu_time(worker).unwrap_or_default();
    with_meter(|it| it.active_replays += 1);
    let result = work();
    let used = process_tree::cpu_time(worker).unwrap_or_default().saturating_sub(before);
    with_meter(|it| (it.replays, it.active_replays) = (it.replays + used, it.active_replays - 1));
    result
}

/// The CPU time so far. `None` where it cannot be measured.
pub(super) fn cpu_time() -> Option<CpuTime> {
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let time = with_meter(|it| {
        it.update();
        CpuTime {
            total_ms: millis(it.total),
            preparation_ms: millis(it.preparation),
            starts_ms: millis(it.runs.starts),
            programs_ms: millis(it.runs.programs),
            cluster_ms: millis(it.runs.cluster),
            replays_ms: millis(it.replays),
        }
    });
    time.filter(|it| it.total_ms > 0)
}
