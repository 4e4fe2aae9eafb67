//! A server's process as probes see it.

use std::time::Duration;

use trial_model::{
    event::{BrokerState, Event},
    rng::Rng,
    time::Instant,
    units::NodeRole,
};
use trial_scenario::{
    pods::{PodProbe, ProbeCheck},
    words::brief,
};

use crate::{Life, TICK, director::view::ClusterView, slot::Slot};

/// One process of a server.
#[derive(Default)]
pub(super) struct Container {
    pub(super) started: Instant,
    /// `None` for a controller.
    state: Option<BrokerState>,
    /// Whether the broker has reached the state RUNNING.
    pub(super) has_served: bool,
    /// While the broker loads or closes its stated data: that work, and how long it takes.
    pub(super) work: Option<(&'static str, Duration)>,
}

/// Why a probe fails.
pub(super) enum ProbeFailure {
    /// The process does not respond, so the probe waits for its timeout.
    Silent,
    /// The probe fails at once.
    Refused(String),
}

impl Container {
    pub(super) fn new(started: Instant) -> Container {
        Container { started, ..Container::default() }
    }

    pub(super) fn hear(&mut self, event: &Event) {
        match *event {
            Event::BrokerStateChanged { state } => {
                (self.state, self.work) = (Some(state), None);
                self.has_served |= state == BrokerState::Running;
            }
            Event::LogsLoading { bytes: 0, takes, .. } => self.work = Some(("loading the logs", takes)),
            Event::LogsLoading { takes, .. } => self.work = Some(("log recovery", takes)),
            Event::LogsClosing { takes } => self.work = Some(("closing the logs", takes)),
            _ => {}
        }
    }

    /// Whether the broker reports the state RECOVERY.
    pub(super) fn is_recovering(&self) -> bool {
        self.state == Some(BrokerState::Recovery)
    }

    /// What keeps the process from serving, or from ending.
    pub(super) fn activity(&self, slot: &Slot) -> String {
        match (self.work, self.state) {
            _ if slot.life == Life::Paused => "the process is paused".into(),
            (Some((work, takes)), _) => format!("{work} takes {}", brief(takes.as_nanos() as u64)),
            (_, Some(BrokerState::Starting)) => "the broker waits for a controller to unfence it".into(),
            (_, Some(BrokerState::PendingControlledShutdown)) => {
                "the controlled shutdown waits for a controller".into()
            }
            _ if self.has_served || slot.id.role() != NodeRole::Broker => {
                "the server is shutting down".into()
            }
            _ => "the broker is starting".into(),
        }
    }

    /// Why a probe would fail now.
    pub(super) fn failure(&self, probe: &PodProbe, slot: &Slot, view: &ClusterView) -> Option<ProbeFailure> {
        let is_broker = slot.id.role() == NodeRole::Broker;
        let is_closed = is_broker && (!self.has_served || self.state == Some(BrokerState::ShuttingDown));
        let is_silent = slot.life == Life::Paused || slot.slow >= probe.timeout.0;
        let refused = |what: &str| Some(ProbeFailure::Refused(format!("{what}, {}", self.activity(slot))));
        match probe.check {
            ProbeCheck::Process | ProbeCheck::ControllerTcp => None,
            ProbeCheck::Tcp | ProbeCheck::Request | ProbeCheck::InSync if is_closed => {
                refused("connection refused")
            }
            // The kernel accepts connections for a process that stands still.
            ProbeCheck::Tcp => None,
            ProbeCheck::BrokerState if !is_broker => None,
            _ if is_silent => Some(ProbeFailure::Silent),
            ProbeCheck::BrokerState if !self.has_served => refused("not RUNNING"),
            ProbeCheck::BrokerState | ProbeCheck::Request => None,
            ProbeCheck::InSync => view
                .partitions()
                .any(|(_, it)| it.replicas.contains(&slot.id) && !it.isr.contains(slot.id))
                .then(|| ProbeFailure::Refused("a replica is not in the ISR".into())),
        }
    }
}

/// A timer that fires once in each period.
#[derive(Clone, Copy)]
pub(super) struct Ticker {
    period: u64,
    /// The time of the first tick, which is below the period. Both are in nanoseconds.
    phase: u64,
}

impl Ticker {
    /// A ticker with a tick at `at`.
    pub(super) fn through(at: Instant, period: Duration) -> Ticker {
        let period = period.max(TICK).as_nanos() as u64;
        Ticker { period, phase: at.0 % period }
    }

    /// A ticker that has begun at an unknown time.
    pub(super) fn drawn(period: Duration, rng: &mut Rng) -> Ticker {
        Ticker::through(Instant::ZERO + part_of(period, rng), period)
    }

    /// The first tick at `at` or later.
    pub(super) fn next(self, at: Instant) -> Instant {
        Instant(self.phase + at.0.saturating_sub(self.phase).next_multiple_of(self.period))
    }
}

/// A random time below `whole`, in whole milliseconds.
pub(super) fn part_of(whole: Duration, rng: &mut Rng) -> Duration {
    Duration::from_millis(rng.below((whole.as_millis() as u64).max(1)))
}

/// Runs one probe of one container. Kubernetes: `pkg/kubelet/prober/worker.go`.
pub(super) struct Prober {
    pub(super) probe: PodProbe,
    ticker: Ticker,
    /// When the present or the next attempt begins.
    attempt: Instant,
    /// The last result, and how often it came in a row.
    streak: (bool, u32),
}

impl Prober {
    /// The initial delay does not move the ticker. Earlier ticks are only skipped.
    pub(super) fn new(probe: PodProbe, ticker: Ticker, container: &Container, from: Instant) -> Prober {
        let attempt = ticker.next(from.max(container.started + probe.initial_delay.0));
        Prober { probe, ticker, attempt, streak: (false, 0) }
    }

    /// When it may have a result.
    pub(super) fn times(&self) -> [Instant; 2] {
        [self.attempt, self.attempt + self.probe.timeout.0]
    }

    /// Ends an attempt if it is due. Returns its result if that has reached its threshold.
    pub(super) fn run(
        &mut self,
        now: Instant,
        failure: impl Fn(&PodProbe) -> Option<ProbeFailure>,
    ) -> Option<Result<(), ProbeFailure>> {
        if now < self.attempt {
            return None;
        }
        let failure = failure(&self.probe);
        if matches!(failure, Some(ProbeFailure::Silent)) && now < self.attempt + self.probe.timeout.0 {
            return None;
        }
        // A tick during a slow attempt is kept, so the next attempt then begins at once.
        self.attempt = self.ticker.next(self.attempt + TICK).max(now + TICK);
        let passes = failure.is_none();
        self.streak = (passes, if self.streak.0 == passes { self.streak.1 + 1 } else { 1 });
        let threshold = if passes { self.probe.success_threshold } else { self.probe.failure_threshold };
        (self.streak.1 >= threshold).then(|| failure.map_or(Ok(()), Err))
    }
}

impl ProbeFailure {
    /// `the liveness probe (tcp) failed 3 times: connection refused, log recovery takes 200 s`
    pub(super) fn of(&self, kind: &str, probe: &PodProbe) -> String {
        let times = if probe.failure_threshold > 1 {
            format!(" {} times", probe.failure_threshold)
        } else {
            String::new()
        };
        let why = match self {
            ProbeFailure::Silent => &format!("no response within {}", probe.timeout),
            ProbeFailure::Refused(why) => why,
        };
        format!("the {kind} probe ({}) failed{times}: {why}", probe.check.name())
    }
}
