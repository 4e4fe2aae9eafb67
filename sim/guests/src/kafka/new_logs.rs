//! In a planned start, the fetches of followers wait while brokers create logs.
//!
//! Kafka flushes files for each new log, and rejects fetches meanwhile. The follower then backs off for
//! `replica.fetch.backoff.ms`. The model creates a log at once, so its clients would be a second ahead at the first fault.

use std::time::Duration;

use trial_model::{
    event::Event,
    protocol::ApiKey,
    time::Instant,
    units::{LeaderEpoch, NodeRole},
};
use trial_scenario::{Scenario, file::Disk};
use trial_world::network::{Arrival, MessageSide, Segment};

/// A log is ready after at most so many mean flush times.
const FLUSHES: u32 = 6;

/// When the brokers create logs.
pub struct NewLogs {
    takes: Duration,
    /// When the newest log is ready.
    ready: Instant,
    /// No fetch waits beyond this time.
    until: Instant,
}

impl NewLogs {
    pub fn of(scenario: &Scenario) -> NewLogs {
        let until = scenario.planned_start().and_then(|it| it.fetches_wait_until).unwrap_or_default();
        let flush = scenario.topology.disk.flush.mean.0.max(Disk::default().flush.mean.0);
        NewLogs { takes: flush * FLUSHES, ready: Instant::ZERO, until: Instant::ZERO + until.0 }
    }

    /// Takes the events of a server's step.
    pub fn hear(&mut self, now: Instant, events: &[Event]) {
        let is_new = |event: &Event| match event {
            Event::LeaderStarted { epoch, .. } | Event::FollowerStarted { epoch, .. } => {
                *epoch == LeaderEpoch(0)
            }
            _ => false,
        };
        if now < self.until && events.iter().any(is_new) {
            self.ready = self.until.min(now + self.takes);
        }
    }

    /// How long fetches still wait.
    pub fn wait(&self, now: Instant) -> Duration {
        self.ready.since(now)
    }

    /// Whether a segment has to wait. A follower sends nothing more on its connection meanwhile.
    pub fn holds(&self, now: Instant, arrival: &Arrival) -> bool {
        now < self.ready
            && [arrival.from, arrival.to].iter().all(|it| it.role() == NodeRole::Broker)
            && matches!(arrival.segment, Segment::Frame(Some((ApiKey::Fetch, MessageSide::Request)), _))
    }
}
