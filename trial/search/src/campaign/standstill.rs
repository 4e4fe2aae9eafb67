//! Ends a worker whose simulated time stands still, as in a step that never returns.
//!
//! Such a run never gets to look at its own time limit. Processor time decides, so a busy machine ends no run.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    thread,
    time::Duration,
};

use cpu_time::ProcessTime;

use crate::search::fuzz::ADVANCES;

/// The exit code of a worker that has ended itself so.
pub(crate) const EXIT_CODE: i32 = 75;
/// The processor time for a tenth of a simulated second. Drawn clusters need some milliseconds.
const MOST: Duration = Duration::from_secs(3);

/// Watches the runs of this process from a thread of its own.
pub struct Watchdog {
    is_on: Arc<AtomicBool>,
}

impl Watchdog {
    pub fn start() -> Watchdog {
        let is_on = Arc::new(AtomicBool::new(false));
        let seen = Arc::clone(&is_on);
        // Without the thread, only the campaign's time limit ends such a run.
        let _ = thread::Builder::new().stack_size(64 << 10).spawn(move || {
            let mut last = LastAdvance::default();
            while let Ok(now) = ProcessTime::try_now() {
                if last.stands_still(seen.load(Relaxed).then(|| ADVANCES.load(Relaxed)), now.as_duration()) {
                    std::process::exit(EXIT_CODE);
                }
                thread::sleep(MOST / 12);
            }
        });
        Watchdog { is_on }
    }

    /// Does some work, and watches it if `is_watched`.
    pub fn during<T>(&self, is_watched: bool, work: impl FnOnce() -> T) -> T {
        ADVANCES.fetch_add(1, Relaxed);
        self.is_on.store(is_watched, Relaxed);
        let done = work();
        self.is_on.store(false, Relaxed);
        done
    }
}

/// The number of advances, and the processor time at which it was first seen.
#[derive(Default)]
struct LastAdvance(Option<(u64, Duration)>);

impl LastAdvance {
    /// `advances` is `None` while no run is watched.
    fn stands_still(&mut self, advances: Option<u64>, used: Duration) -> bool {
        self.0 = advances.map(|now| self.0.filter(|(last, _)| *last == now).unwrap_or((now, used)));
        self.0.is_some_and(|(_, since)| used.saturating_sub(since) >= MOST)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_processor_time_without_an_advance_counts() {
        let mut last = LastAdvance::default();
        let looks = [(Some(1), 0), (Some(2), 5), (Some(2), 7), (None, 20), (Some(2), 30), (Some(2), 33)];
        let ends = looks.map(|(advances, used)| last.stands_still(advances, Duration::from_secs(used)));
        assert_eq!(ends, [false, false, false, false, false, true]);
    }
}
