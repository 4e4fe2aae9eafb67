//! One pod: its probes, its signals, and the restarts of its container with `restartPolicy: Always`.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    command::NodeCommand,
    event::{Event, HaltReason},
    protocol::quorum::DescribeQuorumResponse,
    rng::Rng,
    time::Instant,
    units::{NodeId, TopicPartition},
};
use trial_scenario::{
    pods::{Pod, PodProbe},
    values::Span,
};
use trial_trace::{acted::ActedSetting, world_event::Stop};

use super::{
    TICK, acted,
    container::{Container, ProbeFailure, Prober, Ticker, part_of},
};
use crate::{
    director::{Control, view::ClusterView},
    slot::Slot,
};

/// The kubelet notices the start or the end of a container within a second.
const RESTART: Duration = Duration::from_secs(1);
/// The kubelet gives each container at least this grace period.
const SHORTEST_GRACE: Duration = Duration::from_secs(2);
/// The pods of a machine are deleted when it has been silent for this long: `node-monitor-grace-period` of 50 s, and the default
/// toleration of 300 s. After a shorter power loss they still exist.
const EVICTION: Duration = Duration::from_secs(350);
/// The first restart is immediate. The second waits this long, and each further one twice as long as the last.
const FIRST_BACK_OFF: Duration = Duration::from_secs(10);
const LONGEST_BACK_OFF: Duration = Duration::from_secs(300);
/// A container that has run for this long resets the back-off.
const BACK_OFF_RESET: Duration = Duration::from_secs(600);
/// So many failures in a row are a crash loop.
pub(super) const CRASH_LOOP: u32 = 3;

/// Why a container is being ended.
enum Ending {
    /// Its pod is deleted, and the next one starts so much later.
    Deleted(Duration),
    /// A probe has failed.
    Unhealthy(String),
}

/// Whether a pod exists.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Existence {
    /// It was created at this time.
    Since(Instant),
    /// It is gone, and its controller has not looked at that yet.
    Gone,
    /// Its StatefulSet waits for an earlier pod.
    HeldBack,
}

/// The time from SIGTERM to SIGKILL.
#[derive(Clone, Copy)]
struct Grace {
    period: Span,
    /// The kind of the probe, if this is a probe's own grace period.
    of_probe: Option<&'static str>,
}

struct Termination {
    why: Ending,
    /// When SIGTERM is due. A signal follows its event by a microsecond, so that a trace has the cause first.
    sigterm: Option<Instant>,
    grace: Grace,
    grace_ends: Instant,
}

/// The tickers of the startup and the liveness probe. They belong to the pod, and go on through restarts of its container.
#[derive(Clone, Copy)]
struct Tickers {
    startup: Option<Ticker>,
    liveness: Option<Ticker>,
}

/// A server, and its pod if it has one.
pub(super) struct Server {
    pub(super) node: NodeId,
    pub(super) pod: Option<Pod>,
    pub(super) existence: Existence,
    pub(super) container: Option<Container>,
    /// When the last container ended.
    ended: Option<Instant>,
    tickers: Option<Tickers>,
    /// When the kubelet has noticed the start of the container.
    noticed: Instant,
    /// The startup probe until it has passed, then the liveness probe.
    guard: Option<Prober>,
    has_started_up: bool,
    readiness: Option<Prober>,
    pub(super) ready_since: Option<Instant>,
    has_been_ready: bool,
    termination: Option<Termination>,
    /// No container starts earlier.
    restart_at: Instant,
    /// The delay of the next restart.
    back_off: Duration,
    /// Since when its machine has no power.
    dark_since: Option<Instant>,
    needs_volume: bool,
    pub(super) volume_faults: u32,
    pub(super) awaits_volume: bool,
    /// How many containers in a row have ended without a fault.
    pub(super) failures: u32,
    /// Why the last of them ended.
    pub(super) last_failure: String,
    /// How many of them had started when nothing else was in their way.
    pub(super) calm_failures: u32,
    /// How many processes have started since the faults are over.
    pub(super) late_starts: u32,
    /// `min.insync.replicas` of a broker's partitions.
    pub(super) min_isr: BTreeMap<TopicPartition, usize>,
    /// The last response of its controller to Strimzi's DescribeQuorum, if that leads the quorum.
    pub(super) quorum: Option<DescribeQuorumResponse>,
    pub(super) closes_port: bool,
    /// How one role of a combined node has ended, while the other still runs.
    pub(super) ended_role: Option<Stop>,
    /// Events that are not reported yet.
    pub(super) events: Vec<Event>,
    pub(super) acted: Vec<ActedSetting>,
}

impl Server {
    pub(super) fn new(node: NodeId, pod: Option<Pod>) -> Server {
        Server {
            node,
            pod,
            existence: Existence::Since(Instant::ZERO),
            container: None,
            ended: None,
            tickers: None,
            noticed: Instant::ZERO,
            guard: None,
            has_started_up: false,
            readiness: None,
            ready_since: None,
            has_been_ready: false,
            termination: None,
            restart_at: Instant::ZERO,
            back_off: Duration::ZERO,
            dark_since: None,
            needs_volume: false,
            volume_faults: 0,
            awaits_volume: false,
            failures: 0,
            last_failure: String::new(),
            calm_failures: 0,
            late_starts: 0,
            min_isr: BTreeMap::new(),
            quorum: None,
            closes_port: false,
            ended_role: None,
            events: Vec::new(),
            acted: Vec::new(),
        }
    }

    /// Returns whether a process may start now. Either way, the machine runs again.
    pub(super) fn asked_to_start(&mut self, now: Instant) -> bool {
        if self.dark_since.take().is_some_and(|it| now.since(it) >= EVICTION) && self.exists() {
            self.existence = Existence::Gone;
        }
        self.container.is_some() || self.exists() && now >= self.restart_at && !self.lacks_volume()
    }

    fn exists(&self) -> bool {
        matches!(self.existence, Existence::Since(_))
    }

    /// Its controller creates the pod.
    pub(super) fn create(&mut self, now: Instant) {
        let takes = if self.existence == Existence::HeldBack { RESTART } else { TICK };
        (self.existence, self.restart_at) = (Existence::Since(now), self.restart_at.max(now + takes));
        self.end_episodes(now);
    }

    fn lacks_volume(&self) -> bool {
        self.needs_volume && self.volume_faults > 0
    }

    pub(super) fn started(&mut self, now: Instant, is_late: bool, mut rng: Rng) {
        let (container, pod) = (Container::new(now), self.pod.unwrap_or_default());
        self.noticed = now + part_of(RESTART, &mut rng);
        let mut draw = |probe: Option<PodProbe>| probe.map(|it| Ticker::drawn(it.period.0, &mut rng));
        let drawn = Tickers { startup: draw(pod.startup_probe), liveness: draw(pod.liveness_probe) };
        let startup = pod.startup_probe.zip(self.tickers.get_or_insert(drawn).startup);
        self.guard = startup.map(|(probe, ticker)| Prober::new(probe, ticker, &container, now));
        self.container = Some(container);
        (self.has_started_up, self.needs_volume, self.awaits_volume) = (false, false, false);
        self.late_starts += u32::from(is_late);
    }

    pub(super) fn stopped(&mut self, now: Instant, how: Stop, lost_disk: bool, calm_since: Option<Instant>) {
        let (container, ending) = (self.container.take(), self.termination.take().map(|it| it.why));
        self.stop_probes();
        if container.is_some() {
            self.end_episodes(now);
            (self.ended, self.quorum) = (Some(now), None);
        }
        if self.pod.is_none() {
            return;
        }
        if how == Stop::PowerLoss {
            self.dark_since.get_or_insert(now);
        }
        let failure = match (ending, how) {
            (Some(Ending::Deleted(down)), _) => return self.replace(now + down),
            _ if lost_disk => return self.replace(now + RESTART),
            _ if how == Stop::PowerLoss => return self.start_afresh(now + RESTART),
            (Some(Ending::Unhealthy(why)), _) => Some(why),
            (None, Stop::Halted(HaltReason::Shutdown))
                if container.as_ref().is_some_and(|it| !it.has_served) =>
            {
                Some(
                    "the broker exited: it could not register within initial.broker.registration.timeout.ms"
                        .into(),
                )
            }
            (None, Stop::Halted(why)) => Some(format!("the process exited: {why}")),
            (None, _) => None,
        };
        let Some(container) = container else { return };
        if now.since(container.started) >= BACK_OFF_RESET {
            self.back_off = Duration::ZERO;
            if container.has_served {
                self.failures = 0;
            }
        }
        self.restart_at = now + self.back_off.max(RESTART);
        if !self.back_off.is_zero() {
            self.events.push(Event::PodBackOff { delay: self.back_off });
        }
        self.back_off = (self.back_off * 2).clamp(FIRST_BACK_OFF, LONGEST_BACK_OFF);
        if let Some(why) = failure {
            (self.failures, self.last_failure) = (self.failures + 1, why);
            self.calm_failures += u32::from(calm_since.is_some_and(|it| it <= container.started));
            if self.failures >= CRASH_LOOP {
                self.events.push(self.crash_loop(false));
            }
        }
    }

    pub(super) fn crash_loop(&self, is_lasting: bool) -> Event {
        Event::PodCrashLoop { failures: self.failures, why: self.last_failure.clone(), is_lasting }
    }

    /// A recovery ends with its process, and the wait for a pod with its creation. Both end with the run.
    pub(super) fn end_episodes(&mut self, now: Instant) {
        for it in self.acted.iter_mut().filter(|it| it.last > now.0) {
            (it.last, it.longest) = (now.0, now.0 - it.first);
        }
    }

    /// A new pod takes the place of this one.
    fn replace(&mut self, at: Instant) {
        if self.exists() {
            self.existence = Existence::Gone;
        }
        self.start_afresh(at);
    }

    /// The kubelet knows nothing of earlier containers, and starts none before `at`.
    fn start_afresh(&mut self, at: Instant) {
        self.tickers = None;
        (self.restart_at, self.back_off, self.needs_volume, self.failures) = (at, Duration::ZERO, true, 0);
    }

    fn stop_probes(&mut self) {
        (self.guard, self.readiness, self.ready_since) = (None, None, None);
    }

    /// The process has got SIGTERM.
    pub(super) fn signalled(&mut self, now: Instant) {
        if self.container.is_some() && self.termination.is_none() {
            self.terminate(now, Ending::Deleted(RESTART), None, None);
        }
    }

    /// Deletes the pod. Its successor starts `down` after its end.
    pub(super) fn delete(&mut self, now: Instant, down: Duration, by: String) {
        self.events.push(Event::PodDeleted { by });
        match &mut self.termination {
            Some(it) => it.why = Ending::Deleted(down),
            None if self.container.is_none() => self.replace(now + down),
            None => self.terminate(now, Ending::Deleted(down), Some(now + TICK), None),
        }
    }

    /// `own` replaces the grace period of the pod.
    fn terminate(&mut self, now: Instant, why: Ending, sigterm: Option<Instant>, own: Option<Grace>) {
        self.stop_probes();
        self.termination = self.pod.map(|pod| {
            let grace = own.unwrap_or(Grace { period: pod.termination_grace_period, of_probe: None });
            Termination { why, sigterm, grace, grace_ends: now + grace.period.0.max(SHORTEST_GRACE) }
        });
    }

    /// The times at which [`Server::sync`] may have work. Some may have passed.
    pub(super) fn times(&self) -> impl Iterator<Item = Instant> {
        let signals = self
            .termination
            .iter()
            .flat_map(|it| it.sigterm.into_iter().chain([it.grace_ends, it.grace_ends + TICK]));
        self.guard
            .iter()
            .chain(&self.readiness)
            .flat_map(Prober::times)
            .chain(signals)
            .chain([self.restart_at])
            .chain(self.available_from())
    }

    /// Does what is due. `is_held` tells whether a fault keeps the process down.
    pub(super) fn sync(
        &mut self,
        now: Instant,
        slot: &Slot,
        view: &ClusterView,
        is_held: impl Fn() -> bool,
    ) -> Option<Control> {
        let (pod, node) = (self.pod?, self.node);
        match (&self.container, &mut self.termination) {
            (None, _) if matches!(self.existence, Existence::Gone | Existence::HeldBack) => {}
            (None, _) if now < self.restart_at || self.dark_since.is_some() || is_held() => {}
            (None, _) => {
                if !self.lacks_volume() {
                    return Some(Control::Start(node));
                }
                if !std::mem::replace(&mut self.awaits_volume, true) {
                    self.events.push(Event::PodPending {});
                }
            }
            (Some(_), None) => self.probe(now, pod, slot, view),
            (Some(_), Some(it)) if now > it.grace_ends => {
                return Some(Control::Crash { node, power: false, lose_disk: false });
            }
            (Some(container), Some(it)) if now == it.grace_ends => {
                let Grace { period: grace, of_probe } = it.grace;
                let (key, field) = ("terminationGracePeriodSeconds", "termination_grace_period");
                let setting = match of_probe {
                    Some(kind) => {
                        acted(node, &format!("{kind}Probe.{key}"), &format!("{kind}_probe.{field}"), now)
                    }
                    None => acted(node, key, field, now),
                };
                self.events.push(Event::PodKilled {
                    why: format!("the grace period of {grace} is over, {}", container.activity(slot)),
                });
                self.acted.push(ActedSetting {
                    value: grace.to_string(),
                    is_default: of_probe.is_none() && grace == Pod::default().termination_grace_period,
                    what: "ended a shutdown with SIGKILL".into(),
                    ..setting
                });
            }
            (Some(_), Some(it)) => {
                return it
                    .sigterm
                    .take_if(|at| *at <= now)
                    .map(|_| Control::Tell(node, NodeCommand::Shutdown));
            }
        }
        None
    }

    fn probe(&mut self, now: Instant, pod: Pod, slot: &Slot, view: &ClusterView) {
        let Some(container) = &self.container else { return };
        let failure = |probe: &PodProbe| container.failure(probe, slot, view);
        let run = |prober: &mut Option<Prober>| {
            prober.as_mut().and_then(|it| Some((it.probe, it.run(now, failure)?)))
        };
        if !self.has_started_up {
            match run(&mut self.guard) {
                Some((probe, Err(why))) => return self.kill(now, "startup", probe, why),
                None if self.guard.is_some() => return,
                _ => self.has_started_up = true,
            }
            let liveness = pod.liveness_probe.zip(self.tickers.and_then(|it| it.liveness));
            self.guard = liveness.map(|(probe, ticker)| Prober::new(probe, ticker, container, now));
            // The kubelet triggers the readiness probe of a container that has started up, and that resets its ticker.
            let from = now.max(self.noticed);
            self.readiness = pod
                .readiness_probe
                .map(|it| Prober::new(it, Ticker::through(from, it.period.0), container, from));
        }
        if let Some((probe, Err(why))) = run(&mut self.guard) {
            return self.kill(now, "liveness", probe, why);
        }
        match run(&mut self.readiness) {
            Some((probe, Err(why))) => {
                self.events.extend(
                    self.ready_since.take().map(|_| Event::PodUnready { why: why.of("readiness", &probe) }),
                );
            }
            None if self.readiness.is_some() => {}
            _ if self.ready_since.is_some() => {}
            _ => {
                (self.ready_since, self.has_been_ready) = (Some(now), true);
                self.events.push(Event::PodReady {});
            }
        }
    }

    /// The startup or the liveness probe has failed.
    fn kill(&mut self, now: Instant, kind: &'static str, probe: PodProbe, failure: ProbeFailure) {
        let usual = PodProbe::of(probe.check);
        let threshold = probe.failure_threshold;
        let mut fields = vec![(
            "failureThreshold",
            "failure_threshold",
            threshold.to_string(),
            threshold == usual.failure_threshold,
        )];
        if matches!(failure, ProbeFailure::Silent) {
            fields.push((
                "timeoutSeconds",
                "timeout",
                probe.timeout.to_string(),
                probe.timeout == usual.timeout,
            ));
        }
        for (key, field, value, is_default) in fields {
            let setting =
                acted(self.node, &format!("{kind}Probe.{key}"), &format!("{kind}_probe.{field}"), now);
            self.acted.push(ActedSetting {
                value,
                is_default,
                what: "killed the container".into(),
                ..setting
            });
        }
        let why = failure.of(kind, &probe);
        self.events.push(Event::PodUnhealthy { why: why.clone() });
        let own = probe.termination_grace_period.map(|period| Grace { period, of_probe: Some(kind) });
        self.terminate(now, Ending::Unhealthy(why), Some(now + TICK), own);
    }

    fn available_from(&self) -> Option<Instant> {
        Some(self.ready_since? + self.pod?.min_ready.0)
    }

    /// Whether the pod has been ready for `minReadySeconds`.
    pub(super) fn is_available(&self, now: Instant) -> bool {
        self.available_from().is_some_and(|it| it <= now)
    }

    /// Whether the pod is not available only because the run has just begun. It stands for a pod that has run for long.
    pub(super) fn is_warming_up(&self, now: Instant) -> bool {
        let has_been_unready = self.has_been_ready && self.ready_since.is_none();
        self.ended.is_none() && !has_been_unready && !self.is_available(now)
    }

    /// Whether a deleted pod is still there. On a machine without power, no kubelet confirms its end.
    pub(super) fn is_terminating(&self) -> bool {
        self.is_deleted() || self.dark_since.is_some()
    }

    fn is_deleted(&self) -> bool {
        self.termination.as_ref().is_some_and(|it| matches!(it.why, Ending::Deleted(_)))
    }

    /// Whether the pod has stayed since `then`, and is not being deleted.
    pub(super) fn is_older_than(&self, then: Instant) -> bool {
        !self.is_deleted() && matches!(self.existence, Existence::Since(created) if created <= then)
    }

    /// Whether the pod shows Pending, ContainerCreating or CrashLoopBackOff.
    pub(super) fn is_stuck(&self, now: Instant) -> bool {
        let is_late = self.ended.is_some_and(|it| now > it + RESTART);
        self.container.is_none() && self.dark_since.is_none() && (self.needs_volume || is_late)
    }

    /// Whether the kubelet is ending the container, or has yet to start one.
    pub(super) fn is_restarting(&self) -> bool {
        self.pod.is_some() && (self.container.is_none() || self.termination.is_some())
    }

    /// Why a pod whose container runs is not available.
    pub(super) fn why_unready(&self, slot: &Slot, view: &ClusterView) -> String {
        let (kind, prober) =
            if self.has_started_up { ("readiness", &self.readiness) } else { ("startup", &self.guard) };
        let failing = self.container.as_ref().zip(prober.as_ref()).and_then(|(container, prober)| {
            Some(container.failure(&prober.probe, slot, view)?.of(kind, &prober.probe))
        });
        failing.unwrap_or_else(|| "the pod does not stay ready".into())
    }

    /// Whether the probe that can kill the container would fail now.
    pub(super) fn is_failing(&self, slot: &Slot, view: &ClusterView) -> bool {
        self.container
            .as_ref()
            .zip(self.guard.as_ref())
            .is_some_and(|(it, guard)| it.failure(&guard.probe, slot, view).is_some())
    }
}
