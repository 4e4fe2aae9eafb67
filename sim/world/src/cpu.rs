//! The processor time of a thread. It measures the cost of a run. The simulation never depends on it.

use std::time::Duration;

/// Measures the processor time of the current thread from now on.
pub struct ThreadClock {
    #[cfg(not(target_family = "wasm"))]
    began: Option<cpu_time::ThreadTime>,
}

impl ThreadClock {
    /// Begins to measure.
    pub fn start() -> ThreadClock {
        ThreadClock {
            #[cfg(not(target_family = "wasm"))]
            began: cpu_time::ThreadTime::try_now().ok(),
        }
    }

    /// The processor time since the start; zero where it cannot be measured, as in browsers.
    pub fn elapsed(&self) -> Duration {
        #[cfg(not(target_family = "wasm"))]
        return self.began.and_then(|began| began.try_elapsed().ok()).unwrap_or_default();
        #[cfg(target_family = "wasm")]
        Duration::ZERO
    }
}
