//! Lets the callback `progress` end a run while a real process computes, and simulated time stands still.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use trial_programs::Stage;

use crate::world::World;

impl World {
    /// Shares the callback with the machines of a stage. They repeat its last call during a long turn.
    pub(in crate::world) fn let_interrupt(&mut self, stage: &mut Stage) {
        let Some(progress) = self.progress.take() else { return };
        let shared = Arc::new(Mutex::new((progress, None, true)));
        let goes_on = move |now| {
            let (progress, last, goes_on) = &mut *shared.lock().unwrap_or_else(PoisonError::into_inner);
            *last = Option::or(now, *last);
            *goes_on = *goes_on && last.is_none_or(progress);
            *goes_on
        };
        let of_stage = goes_on.clone();
        stage.keeps_waiting = Some(Box::new(move || of_stage(None)));
        self.progress = Some(Box::new(move |now| goes_on(Some(now))));
        // A millisecond of a program's start can take a real second.
        self.progress_interval = Duration::from_millis(1);
    }
}
