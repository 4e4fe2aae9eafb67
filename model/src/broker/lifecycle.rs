//! The lifecycle of a broker: registration, heartbeats, fencing, controlled shutdown (KIP-631, KIP-841).
//!
//! This state machine decides what to send to the controller and when. `controller_channel.rs` sends it.

use alloc::sync::Arc;
use core::time::Duration;

use crate::{
    config::Release,
    disk::{DiskId, DiskSet},
    event::BrokerState,
    protocol::{
        ErrorCode, Rare, Request,
        broker_heartbeat::{BrokerHeartbeatRequest, BrokerStanding},
        broker_registration::BrokerRegistrationRequest,
    },
    time::Instant,
    units::{BrokerEpoch, Incarnation, NodeId, Offset},
};

/// How soon a request is sent again if its connection was lost, or if it went to a controller that is not active.
/// Kafka: `NodeToControllerChannelManagerImpl`, which reconnects after 50 ms.
const RECONNECT_BACKOFF: Duration = Duration::from_millis(50);
/// The heartbeat interval while the broker starts, so that it is unfenced soon.
const STARTING_INTERVAL: Duration = Duration::from_millis(10);
/// The interval between the first two heartbeats of a controlled shutdown.
const SHUTDOWN_INTERVAL: Duration = Duration::from_millis(50);
/// How long a controlled shutdown may take: five minutes, as in Kafka.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(300);

/// Where a broker is in its lifecycle, from the controller's point of view.
#[derive(Clone, Debug)]
pub struct Lifecycle {
    id: NodeId,
    incarnation: Incarnation,
    /// `broker.rack`
    rack: Option<Arc<str>>,
    /// `kafka.version`
    release: Release,
    /// The log directories that worked at the start, if there are several.
    log_dirs: DiskSet,
    /// The log directories that have failed.
    failed_dirs: DiskSet,
    /// Until then the controller has the replicas on disks that were replaced.
    assigns_at: Instant,
    /// The broker epoch of the previous process, if that process shut down cleanly (KIP-966).
    previous_epoch: Option<BrokerEpoch>,
    /// `broker.heartbeat.interval.ms`
    interval: Duration,
    state: BrokerState,
    /// The broker epoch, which the controller gives at registration.
    epoch: Option<BrokerEpoch>,
    /// Whether a request was rejected or has timed out.
    has_failed: bool,
    /// Whether the broker asks to be unfenced.
    ready_to_unfence: bool,
    /// Whether loading the logs takes so long that heartbeats have their usual interval meanwhile.
    loads_for_long: bool,
    /// When the next request is due. `None` while one is in flight.
    next: Option<Instant>,
    /// Since when the broker has tried to send the request that is due or in flight.
    tries_since: Option<Instant>,
    /// Whether to send the next request as soon as the one in flight is answered.
    next_at_once: bool,
    /// Whether a heartbeat has been answered since the controlled shutdown began.
    shutdown_heartbeat_answered: bool,
    /// `initial.broker.registration.timeout.ms`
    registration_timeout: Duration,
    /// When to give up registering, or to give up a controlled shutdown.
    gives_up_at: Instant,
}

/// What a response of the controller means for the broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LifecycleChange {
    /// Nothing special.
    None,
    /// The broker is registered, and has this broker epoch.
    Registered(BrokerEpoch),
    /// The broker has been unfenced for the first time and serves.
    Unfenced,
    /// The controller has moved all leaderships away, so the broker may close its logs.
    MayShutDown,
}

impl Lifecycle {
    /// The lifecycle of a process that has not started yet.
    pub fn new(
        id: NodeId,
        incarnation: Incarnation,
        interval: Duration,
        registration_timeout: Duration,
        rack: Option<Arc<str>>,
        release: Release,
    ) -> Lifecycle {
        Lifecycle {
            id,
            incarnation,
            rack,
            release,
            log_dirs: DiskSet::default(),
            failed_dirs: DiskSet::default(),
            assigns_at: Instant::ZERO,
            previous_epoch: None,
            interval,
            state: BrokerState::Recovery,
            epoch: None,
            has_failed: false,
            ready_to_unfence: false,
            loads_for_long: false,
            next: None,
            tries_since: None,
            next_at_once: false,
            shutdown_heartbeat_answered: false,
            registration_timeout,
            gives_up_at: Instant::FOREVER,
        }
    }

    /// The process has started.
    pub fn started(&mut self, now: Instant) {
        self.gives_up_at = now + self.registration_timeout;
    }

    /// The current state.
    pub fn state(&self) -> BrokerState {
        self.state
    }

    /// The broker epoch. `None` until the broker is registered.
    pub fn epoch(&self) -> Option<BrokerEpoch> {
        self.epoch
    }

    /// Whether a request was rejected or has timed out.
    pub fn has_failed(&self) -> bool {
        self.has_failed
    }

    /// The broker may register from now on, because the root of its log directory has been read.
    /// `previous_epoch` is the broker epoch of the previous process, if that process shut down cleanly.
    pub fn may_register(&mut self, previous_epoch: Option<BrokerEpoch>, now: Instant) {
        self.previous_epoch = previous_epoch;
        self.next = Some(now);
    }

    /// The broker has read the roots of these log directories.
    pub fn has_directories(&mut self, log_dirs: DiskSet) {
        self.log_dirs = log_dirs;
    }

    /// A log directory has failed. The next heartbeat says so, and is urgent.
    pub fn directory_failed(&mut self, disk: DiskId, now: Instant) {
        if self.log_dirs.contains(disk) && self.state != BrokerState::ShuttingDown {
            self.failed_dirs = self.failed_dirs.with(disk);
            self.send_at_once(now);
        }
    }

    /// The broker has new disks, and the controller learns of them only `at`. Directories have no ids here, so until then
    /// heartbeats name the first disk as offline. That never happens otherwise: its failure ends the process.
    pub fn assigns_new_disks_at(&mut self, at: Instant) {
        self.assigns_at = at;
    }

    /// The broker has begun to load its stated data.
    pub fn loads_for_long(&mut self) {
        self.loads_for_long = true;
    }

    /// All logs are loaded.
    pub fn recovered(&mut self) {
        if self.state == BrokerState::Recovery {
            self.state = BrokerState::Starting;
        }
    }

    /// The broker has applied the metadata up to its own registration and asks to be unfenced.
    pub fn ready_to_unfence(&mut self, now: Instant) {
        if !self.ready_to_unfence {
            self.ready_to_unfence = true;
            self.send_at_once(now);
        }
    }

    /// The broker has a znode in ZooKeeper, which gives it this broker epoch. Returns true if it begins to run with that.
    pub fn registered_in_zookeeper(&mut self, epoch: BrokerEpoch) -> bool {
        self.epoch = Some(epoch);
        let begins = self.state == BrokerState::Starting;
        if begins {
            self.state = BrokerState::Running;
        }
        begins
    }

    /// Begins a shutdown. Returns true if the broker may close its logs at once: it never served, or
    /// `controlled` (`controlled.shutdown.enable`) is off.
    pub fn begin_shutdown(&mut self, controlled: bool, now: Instant) -> bool {
        match self.state {
            BrokerState::Running if controlled => {
                self.state = BrokerState::PendingControlledShutdown;
                self.gives_up_at = now + SHUTDOWN_TIMEOUT;
                self.send_at_once(now);
                false
            }
            BrokerState::PendingControlledShutdown | BrokerState::ShuttingDown => false,
            _ => true,
        }
    }

    /// The broker closes its logs and sends no more heartbeats.
    pub fn shutting_down(&mut self) {
        self.state = BrokerState::ShuttingDown;
        self.next = None;
    }

    /// The earlier of two times: when the next request is due or given up for lack of a controller, and when the
    /// broker gives up registering or shutting down.
    pub fn deadline(&self, has_controller: bool) -> Option<Instant> {
        let next = match self.tries_since {
            Some(since) if !has_controller => self.next.map(|at| at.max(since + self.interval)),
            _ => self.next,
        };
        let waits = match self.state {
            BrokerState::ShuttingDown => return None,
            BrokerState::PendingControlledShutdown => Some(self.gives_up_at),
            _ => self.epoch.is_none().then_some(self.gives_up_at),
        };
        crate::time::earliest(next, waits)
    }

    /// Whether the broker has waited too long for its registration, or for the end of its controlled
    /// shutdown.
    pub fn gives_up(&self, now: Instant) -> bool {
        let waits = match self.state {
            BrokerState::ShuttingDown => false,
            BrokerState::PendingControlledShutdown => true,
            _ => self.epoch.is_none(),
        };
        waits && now >= self.gives_up_at
    }

    /// Gives up a request that the broker has tried to send for a whole heartbeat interval, with or without a controller.
    /// The next request follows an interval later. Call it before `due`.
    pub fn give_up_late_request(&mut self, now: Instant) {
        if self.next.is_some_and(|at| at <= now)
            && *self.tries_since.get_or_insert(now) + self.interval <= now
        {
            self.failed(now);
        }
    }

    /// The registration or heartbeat that is due now, if any.
    pub fn due(&self, now: Instant, metadata_end: Offset) -> Option<Request> {
        if self.state == BrokerState::ShuttingDown || self.next.is_none_or(|at| at > now) {
            return None;
        }
        Some(match self.epoch {
            None => Request::BrokerRegistration(BrokerRegistrationRequest {
                broker: self.id,
                incarnation: self.incarnation,
                previous_broker_epoch: self.previous_epoch,
                rack: self.rack.clone(),
                release: Rare(self.release),
                log_dirs: Rare(self.log_dirs),
            }),
            Some(broker_epoch) => Request::BrokerHeartbeat(BrokerHeartbeatRequest {
                broker: self.id,
                broker_epoch,
                metadata_end,
                want_fence: !self.ready_to_unfence,
                offline_log_dirs: Rare(if now < self.assigns_at {
                    self.failed_dirs.with(DiskId::FIRST)
                } else {
                    self.failed_dirs
                }),
                want_shutdown: self.state == BrokerState::PendingControlledShutdown,
            }),
        })
    }

    /// The request that was due is in flight.
    pub fn sent(&mut self) {
        self.next = None;
    }

    /// Takes the controller's response to a registration.
    pub fn on_registration(
        &mut self,
        now: Instant,
        result: Result<BrokerEpoch, ErrorCode>,
    ) -> LifecycleChange {
        match result {
            Ok(epoch) => {
                self.epoch = Some(epoch);
                (self.next, self.tries_since) = (Some(now), None);
                LifecycleChange::Registered(epoch)
            }
            Err(error) => {
                self.refused(now, error);
                LifecycleChange::None
            }
        }
    }

    /// Takes the controller's response to a heartbeat.
    pub fn on_heartbeat(
        &mut self,
        now: Instant,
        result: Result<BrokerStanding, ErrorCode>,
    ) -> LifecycleChange {
        let standing = match result {
            Ok(standing) => standing,
            Err(error) => {
                self.refused(now, error);
                return LifecycleChange::None;
            }
        };
        let (change, rest) = match self.state {
            BrokerState::Recovery if self.loads_for_long => (LifecycleChange::None, self.interval),
            BrokerState::Recovery => (LifecycleChange::None, STARTING_INTERVAL.min(self.interval)),
            BrokerState::Starting if self.ready_to_unfence && !standing.fenced => {
                self.state = BrokerState::Running;
                (LifecycleChange::Unfenced, self.interval)
            }
            BrokerState::Starting => (LifecycleChange::None, STARTING_INTERVAL.min(self.interval)),
            BrokerState::Running => (LifecycleChange::None, self.interval),
            BrokerState::PendingControlledShutdown if standing.may_shut_down => {
                (LifecycleChange::MayShutDown, self.interval)
            }
            BrokerState::PendingControlledShutdown => {
                let first = !core::mem::replace(&mut self.shutdown_heartbeat_answered, true);
                (
                    LifecycleChange::None,
                    if first { SHUTDOWN_INTERVAL.min(self.interval) } else { self.interval },
                )
            }
            BrokerState::ShuttingDown => return LifecycleChange::None,
        };
        self.schedule_next(now, rest);
        change
    }

    /// The request in flight is lost: sends it again soon, for up to a heartbeat interval.
    pub fn lost(&mut self, now: Instant) {
        if self.state != BrokerState::ShuttingDown {
            self.next = Some(now + RECONNECT_BACKOFF);
        }
    }

    fn refused(&mut self, now: Instant, error: ErrorCode) {
        match error {
            ErrorCode::NotController => self.lost(now),
            _ => self.failed(now),
        }
    }

    /// A request has failed for good. The next one is not urgent.
    fn failed(&mut self, now: Instant) {
        self.has_failed = true;
        if self.state != BrokerState::ShuttingDown {
            self.next_at_once = false;
            self.schedule_next(now, self.interval);
        }
    }

    /// Schedules the next request after `wait`, or now if it is urgent.
    fn schedule_next(&mut self, now: Instant, wait: Duration) {
        self.tries_since = None;
        let next_at_once = core::mem::replace(&mut self.next_at_once, false);
        self.next = Some(if next_at_once { now } else { now + wait });
    }

    /// Sends the next request now, or right after the one in flight.
    fn send_at_once(&mut self, now: Instant) {
        match self.next {
            Some(_) => (self.next, self.tries_since) = (Some(now), None),
            None => self.next_at_once = true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn at(millis: u64) -> Instant {
        Instant(millis * 1_000_000)
    }

    fn started() -> Lifecycle {
        let mut lifecycle =
            Lifecycle::new(NodeId::broker(1), Incarnation(9), 2 * SECOND, 60 * SECOND, None, Release::NEWEST);
        lifecycle.started(Instant::ZERO);
        lifecycle.may_register(Some(BrokerEpoch(3)), at(1));
        lifecycle
    }

    fn standing(fenced: bool, may_shut_down: bool) -> Result<BrokerStanding, ErrorCode> {
        Ok(BrokerStanding { caught_up: true, fenced, may_shut_down })
    }

    fn want_fence(request: Option<Request>) -> Option<bool> {
        match request? {
            Request::BrokerHeartbeat(heartbeat) => Some(heartbeat.want_fence),
            _ => None,
        }
    }

    #[test]
    fn registers_with_its_previous_epoch_and_then_sends_heartbeats() {
        let mut lifecycle = started();
        let Some(Request::BrokerRegistration(request)) = lifecycle.due(at(1), Offset::ZERO) else {
            panic!("the broker must send its registration")
        };
        assert_eq!(request.previous_broker_epoch, Some(BrokerEpoch(3)));
        lifecycle.sent();
        assert_eq!(
            lifecycle.due(at(99), Offset::ZERO),
            None,
            "no second registration is sent before the first is answered"
        );
        assert_eq!(
            lifecycle.on_registration(at(5), Ok(BrokerEpoch(8))),
            LifecycleChange::Registered(BrokerEpoch(8))
        );
        assert_eq!(want_fence(lifecycle.due(at(5), Offset::ZERO)), Some(true));
        lifecycle.sent();
        lifecycle.recovered();
        lifecycle.ready_to_unfence(at(6));
        assert_eq!(lifecycle.on_heartbeat(at(7), standing(true, false)), LifecycleChange::None);
        assert_eq!(
            want_fence(lifecycle.due(at(7), Offset::ZERO)),
            Some(false),
            "the broker asks to be unfenced without waiting for the heartbeat interval"
        );
        lifecycle.sent();
        assert_eq!(lifecycle.on_heartbeat(at(8), standing(false, false)), LifecycleChange::Unfenced);
        assert_eq!(lifecycle.state(), BrokerState::Running);
        assert_eq!(lifecycle.deadline(true), Some(at(2008)));
    }

    #[test]
    fn a_refused_registration_is_repeated_after_the_heartbeat_interval() {
        let mut lifecycle = started();
        for sent in [1, 2_002, 4_003] {
            lifecycle.give_up_late_request(at(sent));
            assert!(lifecycle.due(at(sent), Offset::ZERO).is_some(), "{sent}");
            lifecycle.sent();
            let refused = Err(ErrorCode::DuplicateBrokerRegistration);
            assert_eq!(lifecycle.on_registration(at(sent + 1), refused), LifecycleChange::None);
            assert_eq!(lifecycle.deadline(true), Some(at(sent + 2_001)));
        }
    }

    #[test]
    fn a_request_that_does_not_reach_the_active_controller_is_repeated_soon() {
        let mut lifecycle = started();
        lifecycle.give_up_late_request(at(1));
        lifecycle.sent();
        lifecycle.on_registration(at(10), Err(ErrorCode::NotController));
        assert_eq!(lifecycle.deadline(true), Some(at(60)));
        assert_eq!(
            lifecycle.deadline(false),
            Some(at(2_001)),
            "without a controller the request is given up"
        );
        lifecycle.give_up_late_request(at(60));
        lifecycle.sent();
        lifecycle.lost(at(1_990));
        lifecycle.give_up_late_request(at(2_040));
        assert_eq!(lifecycle.due(at(2_040), Offset::ZERO), None);
        assert_eq!(lifecycle.deadline(true), Some(at(4_040)));
    }

    #[test]
    fn gives_up_if_it_is_never_registered() {
        let mut lifecycle = started();
        lifecycle.sent();
        assert_eq!(lifecycle.deadline(true), Some(Instant::ZERO + 60 * SECOND));
        assert!(!lifecycle.gives_up(at(59_999)) && lifecycle.gives_up(at(60_000)));
    }

    #[test]
    fn a_controlled_shutdown_ends_when_the_controller_allows_it() {
        let mut lifecycle = started();
        lifecycle.sent();
        lifecycle.on_registration(at(5), Ok(BrokerEpoch(8)));
        lifecycle.recovered();
        lifecycle.ready_to_unfence(at(5));
        lifecycle.sent();
        lifecycle.on_heartbeat(at(6), standing(false, false));
        assert!(!lifecycle.begin_shutdown(true, at(50)));
        let Some(Request::BrokerHeartbeat(beat)) = lifecycle.due(at(50), Offset::ZERO) else {
            panic!("the broker must send a heartbeat")
        };
        assert!(beat.want_shutdown);
        lifecycle.sent();
        assert_eq!(lifecycle.on_heartbeat(at(51), standing(false, false)), LifecycleChange::None);
        assert_eq!(lifecycle.due(at(100), Offset::ZERO), None);
        assert!(
            lifecycle.due(at(101), Offset::ZERO).is_some(),
            "the next heartbeat of a controlled shutdown follows soon"
        );
        lifecycle.sent();
        assert_eq!(lifecycle.on_heartbeat(at(102), standing(true, true)), LifecycleChange::MayShutDown);
    }

    #[test]
    fn a_broker_that_never_served_may_stop_at_once() {
        assert!(started().begin_shutdown(true, at(5)));
    }
}
