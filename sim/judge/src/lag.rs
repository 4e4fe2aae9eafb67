//! Remembers the state of a while ago. A check compares nodes with that state, because the newest records are always
//! still on their way to some nodes.

use std::{collections::VecDeque, time::Duration};

use trial_model::time::Instant;

const EVERY: Duration = Duration::from_secs(1);

/// The last few samples of a value, one per second.
pub(crate) struct Lag<T> {
    seen: VecDeque<(Instant, T)>,
}

impl<T> Default for Lag<T> {
    fn default() -> Self {
        Lag { seen: VecDeque::new() }
    }
}

impl<T> Lag<T> {
    /// Takes a sample if the last one is a second old.
    pub fn look(&mut self, at: Instant, lag: Duration, look: impl FnOnce() -> T) {
        if self.seen.back().is_some_and(|(last, _)| at.since(*last) < EVERY) {
            return;
        }
        self.seen.push_back((at, look()));
        while self.seen.get(1).is_some_and(|(second, _)| at.since(*second) >= lag + EVERY) {
            self.seen.pop_front();
        }
    }

    /// The newest sample that is at least `lag` old; `None` if there is none.
    pub fn then(&self, at: Instant, lag: Duration) -> Option<&T> {
        self.seen.iter().rev().find(|(then, _)| at.since(*then) >= lag).map(|(_, seen)| seen)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_returns_a_sample_from_a_while_ago() {
        let (mut lag, second) = (Lag::default(), Duration::from_secs(1));
        for at in 0..10u64 {
            lag.look(Instant(at * 1_000_000_000), second * 3, || at);
        }
        assert_eq!(lag.then(Instant(9_000_000_000), second * 3), Some(&6));
        assert!(lag.seen.len() <= 5);
        assert_eq!(Lag::<u64>::default().then(Instant(9), second), None);
    }
}
