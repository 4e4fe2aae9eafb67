//! One pod: its probes, its signals, and the restarts of its container with `restartPolicy: Always`.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    command::NodeCommand,
    event::{Event, HaltReason},
    time::Instant,
    units::{NodeId, TopicPartition},
};
use trial_scenario::pods::{Pod, PodProbe};
use trial_trace::{acted::ActedSetting, world_event::Stop};

use super::{
    TICK, acted,
    container::{Container, ProbeFailure, Prober},
};
use crate::{
    director::{Control, view::ClusterView},
    slot::Slot,
};

/// The kubelet notices the end of a container within a second.
const RESTART: Duration = Duration::from_secs(1);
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

struct Termination {
    why: Ending,
    /// When SIGTERM is due. A signal follows its event by a microsecond, so that a trace has the cause first.
    sigterm: Option<Instant>,
    grace_ends: Instant,
}

/// A server, and its pod if it has one.
pub(super) struct Server {
    pub(super) node: NodeId,
    pub(super) pod: Option<Pod>,
    pub(super) container: Option<Container>,
    /// The startup probe until it has passed, then the liveness probe.
    guard: Option<Prober>,
    has_started_up: bool,
    readiness: Option<Prober>,
    pub(super) ready_since: Option<Instant>,
    termination: Option<Termination>,
    /// No container starts earlier.
    restart_at: Instant,
    /// The delay of the next restart.
    back_off: Duration,
    has_power: bool,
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
            container: None,
            guard: None,
            has_started_up: false,
            readiness: None,
            ready_since: None,
            termination: None,
            restart_at: Instant::ZERO,
            back_off: Duration::ZERO,
            has_power: true,
            needs_volume: false,
            volume_faults: 0,
            awaits_volume: false,
            failures: 0,
            last_failure: String::new(),
            calm_failures: 0,
            late_starts: 0,
            min_isr: BTreeMap::new(),
            closes_port: false,
            ended_role: None,
            events: Vec::new(),
            acted: Vec::new(),
        }
    }

    /// Returns whether a process may start now. Either way, the machine runs again.
    pub(super) fn asked_to_start(&mut self, now: Instant) -> bool {
        self.has_power = true;
        self.container.is_some() || now >= self.restart_at && !self.lacks_volume()
    }

    fn lacks_volume(&self) -> bool {
        self.needs_volume && self.volume_faults > 0
    }

    pub(super) fn started(&mut self, now: Instant, is_late: bool) {
        let container = Container::new(now);
        self.guard = self.pod.and_then(|it| it.startup_probe).map(|it| Prober::new(it, &container, now));
        self.container = Some(container);
        (self.has_started_up, self.needs_volume, self.awaits_volume) = (false, false, false);
        self.late_starts += u32::from(is_late);
    }

    pub(super) fn stopped(&mut self, now: Instant, how: Stop, lost_disk: bool, calm_since: Option<Instant>) {
        let (container, ending) = (self.container.take(), self.termination.take().map(|it| it.why));
        self.stop_probes();
        self.end_episodes(now);
        if self.pod.is_none() {
            return;
        }
        self.has_power &= how != Stop::PowerLoss;
        let failure = match (ending, how) {
            (Some(Ending::Deleted(down)), _) => return self.replace(now + down),
            _ if how == Stop::PowerLoss || lost_disk => return self.replace(now + RESTART),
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

    /// A recovery ends with its process, and with the run.
    pub(super) fn end_episodes(&mut self, now: Instant) {
        for it in self.acted.iter_mut().filter(|it| it.last > now.0) {
            (it.last, it.longest) = (now.0, now.0 - it.first);
        }
    }

    /// A new pod takes the place of this one.
    fn replace(&mut self, at: Instant) {
        (self.restart_at, self.back_off, self.needs_volume, self.failures) = (at, Duration::ZERO, true, 0);
    }

    fn stop_probes(&mut self) {
        (self.guard, self.readiness, self.ready_since) = (None, None, None);
    }

    /// The process has got SIGTERM.
    pub(super) fn signalled(&mut self, now: Instant) {
        if self.container.is_some() && self.termination.is_none() {
            self.terminate(now, Ending::Deleted(RESTART), None);
        }
    }

    /// Deletes the pod. Its successor starts `down` after its end.
    pub(super) fn delete(&mut self, now: Instant, down: Duration, by: String) {
        self.events.push(Event::PodDeleted { by });
        match &mut self.termination {
            Some(it) => it.why = Ending::Deleted(down),
            None if self.container.is_none() => self.replace(now + down),
            None => self.terminate(now, Ending::Deleted(down), Some(now + TICK)),
        }
    }

    fn terminate(&mut self, now: Instant, why: Ending, sigterm: Option<Instant>) {
        self.stop_probes();
        let grace_ends = |pod: Pod| now + pod.termination_grace_period.0.max(TICK * 2);
        self.termination = self.pod.map(|pod| Termination { why, sigterm, grace_ends: grace_ends(pod) });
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
            (None, _) if now < self.restart_at || !self.has_power || is_held() => {}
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
                let grace = pod.termination_grace_period;
                self.events.push(Event::PodKilled {
                    why: format!("the grace period of {grace} is over, {}", container.activity(slot)),
                });
                self.acted.push(ActedSetting {
                    value: grace.to_string(),
                    is_default: grace == Pod::default().termination_grace_period,
                    what: "ended a shutdown with SIGKILL".into(),
                    ..acted(node, "terminationGracePeriodSeconds", "termination_grace_period", now)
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
            [self.guard, self.readiness] =
                [pod.liveness_probe, pod.readiness_probe].map(|it| Some(Prober::new(it?, container, now)));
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
                self.ready_since = Some(now);
                self.events.push(Event::PodReady {});
            }
        }
    }

    /// The startup or the liveness probe has failed.
    fn kill(&mut self, now: Instant, kind: &str, probe: PodProbe, failure: ProbeFailure) {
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
        self.terminate(now, Ending::Unhealthy(why), Some(now + TICK));
    }

    /// Whether the kubelet is ending the container, or has yet to start one.
    pub(super) fn is_restarting(&self) -> bool {
        self.pod.is_some() && (self.container.is_none() || self.termination.is_some())
    }

    /// Whether the probe that can kill the container would fail now.
    pub(super) fn is_failing(&self, slot: &Slot, view: &ClusterView) -> bool {
        self.container
            .as_ref()
            .zip(self.guard.as_ref())
            .is_some_and(|(it, guard)| it.failure(&guard.probe, slot, view).is_some())
    }
}
