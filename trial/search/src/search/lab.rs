//! Runs scenarios on all cores.

use std::{
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    thread,
};

use trial_sim::{Options, Run, Scenario};

use crate::search::simulate;

/// How far a search has come.
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    /// What it does.
    pub step: &'static str,
    /// How many runs of this step are done.
    pub done: usize,
    /// How many runs this step takes.
    pub of: usize,
}

/// Takes the progress now and then, and returns whether to go on.
pub type Tell = Arc<dyn Fn(Progress) -> bool + Send + Sync>;

/// Runs scenarios on several cores.
pub struct Lab {
    jobs: usize,
    tell: Tell,
    stopped: Arc<AtomicBool>,
    acted: bool,
}

impl Lab {
    /// `jobs` runs go on at once. Default: one for each core.
    pub fn new(jobs: Option<usize>, tell: Tell) -> Lab {
        let jobs = jobs.unwrap_or_else(|| thread::available_parallelism().map_or(1, std::num::NonZero::get));
        Lab { jobs: jobs.max(1), tell, stopped: Arc::default(), acted: false }
    }

    /// Lets the runs with a timeline also record which settings acted.
    #[must_use]
    pub(crate) fn with_acted_settings(self) -> Lab {
        Lab { acted: true, ..self }
    }

    /// Runs each scenario with its seed. The result has the same order, and `None` for a run that was stopped or never
    /// began. `keep` gets the place of a run in `work`, and the run.
    pub fn run<T: Send>(
        &self,
        step: &'static str,
        work: &[(&Scenario, u64)],
        timeline: bool,
        keep: impl Fn(usize, Run) -> T + Sync,
    ) -> Vec<Option<T>> {
        let (next, done) = (AtomicUsize::new(0), Arc::new(AtomicUsize::new(0)));
        let results: Vec<Mutex<Option<T>>> = work.iter().map(|_| Mutex::new(None)).collect();
        let worker = || {
            loop {
                let nth = next.fetch_add(1, Ordering::Relaxed);
                let Some(((scenario, seed), slot)) = work.get(nth).zip(results.get(nth)) else { return };
                let (tell, stopped) = (self.tell.clone(), self.stopped.clone());
                let (finished, of) = (done.clone(), work.len());
                let goes_on = move || {
                    if !tell(Progress { step, done: finished.load(Ordering::Relaxed), of }) {
                        stopped.store(true, Ordering::Relaxed);
                    }
                    !stopped.load(Ordering::Relaxed)
                };
                if !goes_on() {
                    return;
                }
                let watched = goes_on.clone();
                let options = Options {
                    timeline,
                    acted: timeline && self.acted,
                    progress: Some(Box::new(move |_| watched())),
                    ..Options::default()
                };
                let run = simulate(scenario, *seed, options);
                done.fetch_add(1, Ordering::Relaxed);
                // A panic of a node ends a run early, too. Such a run counts.
                if run.complete || goes_on() {
                    *slot.lock().unwrap_or_else(PoisonError::into_inner) = Some(keep(nth, run));
                }
            }
        };
        thread::scope(|scope| {
            for _ in 0..self.jobs.min(work.len()) {
                scope.spawn(worker);
            }
        });
        results.into_iter().map(|slot| slot.into_inner().unwrap_or_else(PoisonError::into_inner)).collect()
    }

    /// Whether the user or a limit has ended a run.
    pub fn is_stopped(&self) -> bool {
        self.stopped.load(Ordering::Relaxed)
    }
}
