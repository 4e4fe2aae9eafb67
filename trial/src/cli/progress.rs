//! Progress bars on standard error, shown only on a terminal.

use std::{
    io::IsTerminal,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use trial_library::runner::{Progress, Runner};

use super::{Common, interrupt};
use crate::scenario::values::Span;

/// True if progress bars are wanted and standard error is a terminal.
pub fn shown(common: &Common) -> bool {
    let plain =
        common.no_progress || common.quiet || common.verbose > 0 || common.format != super::Format::Human;
    !plain && std::io::stderr().is_terminal()
}

/// A bar that counts up to `total`; hidden unless `shown`.
pub fn bar(total: u64, shown: bool) -> ProgressBar {
    let target = if shown { ProgressDrawTarget::stderr() } else { ProgressDrawTarget::hidden() };
    let bar = ProgressBar::with_draw_target(Some(total), target);
    if let Ok(style) = ProgressStyle::with_template("  {msg:<10} {bar:30} {pos}/{len}  {elapsed}") {
        bar.set_style(style.progress_chars("━╸─"));
    }
    bar
}

/// The progress bar of one run, in simulated milliseconds. A thread of its own draws it, because the simulation
/// must not depend on real time.
pub struct RunProgress {
    /// Simulated time, in milliseconds.
    at: Arc<AtomicU64>,
    over: Arc<AtomicBool>,
    drawer: Option<JoinHandle<()>>,
}

impl RunProgress {
    /// Starts the bar for a run of at most `total_ms`, the first `chaos_ms` of which are the chaos phase.
    pub fn start(total_ms: u64, chaos_ms: u64, shown: bool) -> RunProgress {
        let (at, over) = (Arc::new(AtomicU64::new(0)), Arc::new(AtomicBool::new(false)));
        let drawer = shown.then(|| {
            let (at, over) = (at.clone(), over.clone());
            thread::spawn(move || {
                let bar = bar(total_ms, true);
                if let Ok(style) = ProgressStyle::with_template("  {msg:<7} {bar:30} {prefix}") {
                    bar.set_style(style.progress_chars("━╸─"));
                }
                while !over.load(Ordering::Relaxed) {
                    let now = at.load(Ordering::Relaxed);
                    bar.set_message(if now < chaos_ms { "chaos" } else { "settle" });
                    bar.set_prefix(format!("{}.{} s", now / 1_000, now / 100 % 10));
                    bar.set_position(now);
                    thread::park_timeout(Duration::from_millis(80));
                }
                bar.finish_and_clear();
            })
        });
        RunProgress { at, over, drawer }
    }

    /// The counter that the run sets to its simulated time, in milliseconds.
    pub fn clock(&self) -> Arc<AtomicU64> {
        self.at.clone()
    }

    /// Stops the thread and removes the bar.
    pub fn stop(mut self) {
        self.over.store(true, Ordering::Relaxed);
        if let Some(drawer) = self.drawer.take() {
            drawer.thread().unpark();
            // A panic while drawing must not fail the run.
            let _ = drawer.join();
        }
    }
}

/// Shows how many runs are done: a bar on a terminal, otherwise a line every ten seconds. It also ends the runs at ctrl-c, or
/// when their time is over.
#[derive(Clone)]
pub struct ManyRuns {
    bar: ProgressBar,
    lines: bool,
    began: std::time::Instant,
    time: Option<Span>,
    last: Arc<AtomicU64>,
}

impl ManyRuns {
    pub fn start(common: &Common, time: Option<Span>) -> ManyRuns {
        interrupt::listen();
        let lines = !shown(common) && !common.quiet && !common.no_progress;
        ManyRuns {
            bar: bar(1, shown(common)),
            lines,
            began: std::time::Instant::now(),
            time,
            last: Arc::default(),
        }
    }

    /// The runner of a command that has no other thread.
    pub fn runner(&self, jobs: Option<u16>) -> Runner {
        let watch = self.clone();
        Runner::default().with_jobs(jobs.map(usize::from)).forking().telling(Arc::new(move |progress| {
            watch.draw(progress);
            !interrupt::interrupted() && watch.time.is_none_or(|time| watch.began.elapsed() < time.0)
        }))
    }

    pub fn stop(self) {
        self.bar.finish_and_clear();
    }

    fn draw(&self, Progress { step, done, of, .. }: Progress) {
        if self.bar.message() != step {
            self.bar.set_message(step);
        }
        self.bar.set_length(of as u64);
        self.bar.set_position(done as u64);
        let seconds = self.began.elapsed().as_secs();
        if self.lines && self.last.fetch_max(seconds / 10, Ordering::Relaxed) < seconds / 10 {
            eprintln!("  {step}  {done} of {of} runs, {seconds} s");
        }
    }
}
