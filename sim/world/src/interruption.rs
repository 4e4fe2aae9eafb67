//! Lets the callback `progress` end a run while a real process computes, and simulated time stands still.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use super::World;

impl World {
    /// Shares the callback, if the run has one. The result repeats its last call, and returns whether the run goes on.
    pub fn share_progress(&mut self) -> Option<Box<dyn Fn() -> bool + Send + Sync>> {
        let shared = Arc::new(Mutex::new((self.progress.take()?, None, true)));
        let goes_on = move |now| {
            let (progress, last, goes_on) = &mut *shared.lock().unwrap_or_else(PoisonError::into_inner);
            *last = Option::or(now, *last);
            *goes_on = *goes_on && last.is_none_or(progress);
            *goes_on
        };
        let repeated = goes_on.clone();
        self.progress = Some(Box::new(move |now| goes_on(Some(now))));
        // A millisecond of a program's start can take a real second.
        self.progress_interval = Duration::from_millis(1);
        Some(Box::new(move || repeated(None)))
    }
}
