//! The broker sessions of the active controller: which brokers are alive.
//!
//! Sessions are not replicated. A new active controller starts a fresh session for every unfenced broker. All
//! times are on the controller's monotonic clock.

use core::time::Duration;

use crate::{
    flat::{FlatMap, FlatSet},
    time::{Deadlines, Instant},
    units::{BrokerEpoch, NodeId, Offset},
};

/// How long the controller waits after it has ended a session, before it looks for the next expired one. Kafka:
/// `PeriodicTask.DEFAULT_IMMEDIATE_PERIOD_NS`.
const NEXT_LOOK: Duration = Duration::from_millis(10);

/// The sessions of all brokers.
///
/// A session belongs to a broker epoch, so to one process of the broker. It lasts for `broker.session.timeout.ms` after
/// the last heartbeat, and nothing ends it sooner: neither fencing nor a controlled shutdown (Kafka:
/// `BrokerHeartbeatTracker`).
#[derive(Clone, Debug, Default)]
pub struct Sessions {
    timeout: Duration,
    brokers: FlatMap<NodeId, BrokerState>,
    /// The last instant of each session.
    ends: Deadlines<(NodeId, BrokerEpoch)>,
    /// The earliest time of the next look for expired sessions.
    next_look: Instant,
    /// The brokers that are neither fenced nor in controlled shutdown, by the end of the metadata that they
    /// have applied.
    active: FlatSet<(Offset, NodeId)>,
}

/// What heartbeats have told about a registered broker (Kafka: `BrokerHeartbeatState`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct BrokerState {
    /// One past the last metadata record that the broker has applied.
    metadata_end: Offset,
    fenced: bool,
    /// Set during controlled shutdown: all active brokers must have applied the metadata before this offset.
    controlled_shutdown_end: Option<Offset>,
}

impl Sessions {
    /// Starts without sessions. Each later session lasts for `timeout` after the last heartbeat.
    pub fn new(now: Instant, timeout: Duration) -> Sessions {
        let sessions = Sessions { timeout, ..Sessions::default() };
        Sessions { next_look: now + sessions.look_interval(), ..sessions }
    }

    /// Takes over a registered broker when this controller becomes active. Only an unfenced broker gets a
    /// session.
    pub fn adopt(&mut self, now: Instant, broker: NodeId, epoch: BrokerEpoch, fenced: bool) {
        self.register(broker, fenced);
        if !fenced {
            // Kafka starts these sessions a moment before its looks. So the eighth look finds them expired.
            self.ends.set(now + self.timeout.saturating_sub(Duration::from_nanos(1)), (broker, epoch));
        }
    }

    /// Notes the registration of a new process, which has sent no heartbeat yet. Its session begins with the first one.
    pub fn register(&mut self, broker: NodeId, fenced: bool) {
        self.forget(broker);
        self.update(broker, fenced, Offset::ZERO);
    }

    /// A heartbeat has arrived: the session of this broker epoch begins, or lasts longer.
    pub fn hear(&mut self, now: Instant, broker: NodeId, epoch: BrokerEpoch) {
        self.ends.set(now + self.timeout, (broker, epoch));
    }

    /// Notes the result of a heartbeat. `fenced` is the broker's state from now on, and the broker has applied the
    /// metadata before `metadata_end`. Fencing ends a controlled shutdown.
    pub fn update(&mut self, broker: NodeId, fenced: bool, metadata_end: Offset) {
        let before = self.forget(broker);
        // Kafka forgets the offset when it replays the unfencing (`BrokerHeartbeatManager.register`). So controlled shutdowns
        // wait for the next heartbeat of this broker.
        let metadata_end = if before.is_some_and(|state| state.fenced) { Offset::ZERO } else { metadata_end };
        let controlled_shutdown_end =
            before.and_then(|state| state.controlled_shutdown_end).filter(|_| !fenced);
        self.brokers.insert(broker, BrokerState { metadata_end, fenced, controlled_shutdown_end });
        if !fenced && controlled_shutdown_end.is_none() {
            self.active.insert((metadata_end, broker));
        }
    }

    /// Starts the controlled shutdown of a broker. The broker may stop once every active broker has applied
    /// the metadata before `end`. A repeated call keeps the first `end`. Ignores fenced brokers.
    pub fn begin_controlled_shutdown(&mut self, broker: NodeId, end: Offset) {
        if let Some(state) = self.brokers.get_mut(&broker).filter(|state| !state.fenced) {
            self.active.remove(&(state.metadata_end, broker));
            state.controlled_shutdown_end.get_or_insert(end);
        }
    }

    /// As `begin_controlled_shutdown`, but a repeated call replaces `end`. Only the planted bug
    /// `controlled-shutdown-offset-moves` uses it.
    pub fn restart_controlled_shutdown(&mut self, broker: NodeId, end: Offset) {
        self.begin_controlled_shutdown(broker, end);
        if let Some(state) = self.brokers.get_mut(&broker).filter(|state| !state.fenced) {
            state.controlled_shutdown_end = Some(end);
        }
    }

    /// Notes that a broker was fenced because its session has expired.
    pub fn fence(&mut self, broker: NodeId) {
        if let Some(state) = self.forget(broker) {
            self.brokers.insert(broker, BrokerState { fenced: true, controlled_shutdown_end: None, ..state });
        }
    }

    fn forget(&mut self, broker: NodeId) -> Option<BrokerState> {
        let state = self.brokers.remove(&broker)?;
        self.active.remove(&(state.metadata_end, broker));
        Some(state)
    }

    /// True if the process with this broker epoch has sent a heartbeat within the session timeout. It may be fenced, and
    /// it may have stopped since.
    ///
    /// Suppose a fenced broker had no session, and a delayed registration of its former process arrives. The former
    /// process would take over the id, and the controller would refuse all heartbeats of the live process as stale.
    pub fn has_valid_session(&self, now: Instant, broker: NodeId, epoch: BrokerEpoch) -> bool {
        self.ends.get(&(broker, epoch)).is_some_and(|end| end >= now)
    }

    /// The metadata end that all active brokers must reach before the broker may stop. `None` outside a
    /// controlled shutdown.
    pub fn controlled_shutdown_end(&self, broker: NodeId) -> Option<Offset> {
        self.brokers.get(&broker)?.controlled_shutdown_end
    }

    /// The lowest metadata end among the active brokers. If there are none, the greatest possible offset.
    pub fn lowest_active_end(&self) -> Offset {
        self.active.first().map_or(Offset(u64::MAX), |(end, _)| *end)
    }

    /// When `pop_expired` finds the next expired session, unless a heartbeat arrives before.
    pub fn next_expiry(&self) -> Option<Instant> {
        // A session includes its last instant.
        let over = self.ends.next()? + Duration::from_nanos(1);
        let interval = self.look_interval();
        let looks = over.since(self.next_look).as_nanos().div_ceil(interval.as_nanos());
        Some(self.next_look + interval.saturating_mul(u32::try_from(looks).unwrap_or(u32::MAX)))
    }

    /// Removes the session that expired first, if any. The broker may have registered again since, with another epoch.
    ///
    /// Returns one session at a time: fencing the broker changes leaders, and the next decision must see these
    /// changes. The next session follows after 10 ms.
    pub fn pop_expired(&mut self, now: Instant) -> Option<(NodeId, BrokerEpoch)> {
        if self.next_expiry()? > now {
            return None;
        }
        self.next_look = now + NEXT_LOOK;
        self.ends.pop_due(now)
    }

    /// How often the controller looks for expired sessions: eight times in a session timeout. Kafka:
    /// `QuorumController.maybeFenceStaleBrokerPeriodNs`.
    fn look_interval(&self) -> Duration {
        (self.timeout / 8).max(Duration::from_millis(1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: NodeId = NodeId::broker(1);
    const TWO: NodeId = NodeId::broker(2);
    const EPOCH: BrokerEpoch = BrokerEpoch(5);

    fn at(millis: u64) -> Instant {
        Instant(millis * 1_000_000)
    }

    /// Sessions of 8 seconds, so the controller looks for expired ones every second.
    fn sessions(brokers: &[NodeId]) -> Sessions {
        let mut sessions = Sessions::new(at(0), Duration::from_secs(8));
        brokers.iter().for_each(|broker| sessions.adopt(at(0), *broker, EPOCH, false));
        sessions
    }

    #[test]
    fn a_session_lasts_from_the_last_heartbeat() {
        let mut sessions = sessions(&[ONE, TWO]);
        assert_eq!(sessions.next_expiry(), Some(at(8_000)), "these sessions began before the looks");
        sessions.hear(at(0), TWO, EPOCH);
        sessions.hear(at(2_500), ONE, EPOCH);
        assert!(sessions.has_valid_session(at(8_000), TWO, EPOCH));
        assert!(!sessions.has_valid_session(at(8_001), TWO, EPOCH));
        // The look at 8 seconds finds a session that is still valid.
        assert_eq!(sessions.next_expiry(), Some(at(9_000)));
        assert_eq!(sessions.pop_expired(at(8_999)), None);
        assert_eq!(sessions.pop_expired(at(9_000)), Some((TWO, EPOCH)));
        // The next looks follow 10 ms later, and then every second.
        assert_eq!(sessions.next_expiry(), Some(at(11_010)));
    }

    #[test]
    fn sessions_that_expire_together_end_one_after_the_other() {
        let mut sessions = sessions(&[ONE, TWO]);
        assert_eq!(sessions.pop_expired(at(9_000)), Some((ONE, EPOCH)));
        assert_eq!(sessions.pop_expired(at(9_000)), None);
        assert_eq!(sessions.next_expiry(), Some(at(9_010)));
        assert_eq!(sessions.pop_expired(at(9_010)), Some((TWO, EPOCH)));
        assert_eq!(sessions.next_expiry(), None);
    }

    #[test]
    fn a_fenced_broker_has_a_session_if_it_sends_heartbeats() {
        let mut sessions = sessions(&[]);
        sessions.adopt(at(0), ONE, EPOCH, true);
        sessions.register(TWO, true);
        assert!(![ONE, TWO].iter().any(|broker| sessions.has_valid_session(at(0), *broker, EPOCH)));
        sessions.hear(at(10), TWO, EPOCH);
        assert!(sessions.has_valid_session(at(8_010), TWO, EPOCH));
        assert!(
            !sessions.has_valid_session(at(10), TWO, BrokerEpoch(6)),
            "another process has another epoch"
        );
    }

    #[test]
    fn the_offset_of_an_unfenced_broker_counts_from_its_next_heartbeat() {
        let mut sessions = sessions(&[]);
        sessions.register(ONE, true);
        for expected in [Offset::ZERO, Offset(5)] {
            sessions.update(ONE, false, Offset(5));
            assert_eq!(sessions.lowest_active_end(), expected);
        }
    }

    #[test]
    fn a_controlled_shutdown_waits_for_the_other_brokers() {
        let mut sessions = sessions(&[]);
        sessions.update(ONE, false, Offset(5));
        sessions.update(TWO, false, Offset(5));
        sessions.begin_controlled_shutdown(ONE, Offset(8));
        sessions.update(TWO, false, Offset(7));
        sessions.begin_controlled_shutdown(ONE, Offset(9));
        assert_eq!(sessions.controlled_shutdown_end(ONE), Some(Offset(8)));
        assert_eq!(sessions.lowest_active_end(), Offset(7));
        sessions.update(ONE, true, Offset(5));
        assert_eq!(sessions.controlled_shutdown_end(ONE), None);
    }
}
