//! How long the end of a run waits for servers.
//!
//! A recovery or a back-off can take longer than the settle phase, and is no failure of Kafka. So that phase counts from when the
//! servers are back. A pod that keeps failing although the faults are over never comes back: the run ends with its crash loop.
//! It also ends if a StatefulSet keeps waiting for a pod that does not get ready.

use std::time::Duration;

use trial_model::{event::Event, time::Instant, units::NodeId};

use super::kubelet::{CRASH_LOOP, Existence, Server};
use crate::World;

/// A crash loop lasts if so many containers have failed with nothing else in their way.
const CALM_FAILURES: u32 = 2;
/// The run waits for so many processes of a server.
const LATE_STARTS: u32 = 8;
/// How long after its start the run waits for a probe to kill a container that has no logs to load.
const PROBE_PATIENCE: Duration = Duration::from_secs(3_600);
/// How long the run waits for a pod that holds up its StatefulSet, beyond the delays of the pod's own settings.
const READINESS_PATIENCE: Duration = Duration::from_secs(600);

impl Server {
    /// Whether the pod has had all the time that it can need to become available.
    fn is_overdue(&self, calm_since: Instant, now: Instant) -> bool {
        let (Some(pod), Some(container)) = (self.pod, &self.container) else { return false };
        let probes = [pod.startup_probe, pod.readiness_probe].into_iter().flatten();
        let delays: Duration =
            probes.map(|it| it.initial_delay.0 + it.period.0.saturating_mul(it.success_threshold)).sum();
        self.late_starts > LATE_STARTS
            || now.since(calm_since.max(container.started)) > READINESS_PATIENCE + delays + pod.min_ready.0
    }

    fn has_lasting_loop(&self) -> bool {
        self.failures >= CRASH_LOOP && (self.calm_failures >= CALM_FAILURES || self.late_starts > LATE_STARTS)
    }
}

impl World {
    fn is_away(&self, server: &Server) -> bool {
        let is_failing = || server.is_failing(&self.slots[self.index_of(server.node)], self.director.view());
        server.is_restarting()
            || server.container.as_ref().is_some_and(|it| {
                it.work.is_some() || self.now.since(it.started) < PROBE_PATIENCE && is_failing()
            })
    }

    /// Ends the run with these events about the pods that do not come back. Returns true.
    fn give_up(&mut self, events: Vec<(NodeId, Event)>) -> bool {
        events.into_iter().for_each(|(node, event)| self.report_for_pod(node, vec![event]));
        let end = self.director.end();
        self.apply(end);
        true
    }

    /// Returns true if it is too early to ask whether the cluster has settled, or if it never will.
    pub(crate) fn waits_for_servers(&mut self) -> bool {
        let Some(pods) = &self.pods else { return false };
        let (held, others): (Vec<&Server>, Vec<&Server>) =
            pods.servers.values().partition(|it| it.existence == Existence::HeldBack);
        let away = others.into_iter().filter(|it| self.is_away(it));
        let (looping, mut awaited): (Vec<&Server>, Vec<&Server>) = away.partition(|it| it.has_lasting_loop());
        awaited.retain(|it| it.late_starts <= LATE_STARTS);
        if awaited.is_empty() && looping.is_empty() && held.is_empty() {
            return false;
        }
        // A container that runs gets its chance.
        if awaited.is_empty() && looping.iter().any(|it| it.container.is_none()) {
            let events = looping.iter().map(|it| (it.node, it.crash_loop(true))).collect();
            return self.give_up(events);
        }
        let (now, calm_since) = (self.now, pods.calm_since.unwrap_or(self.now));
        let overdue =
            held.iter().filter_map(|it| pods.blocker_of(it, now)).find(|it| it.is_overdue(calm_since, now));
        if let Some(blocker) = overdue.filter(|_| awaited.is_empty()) {
            let (node, view) = (blocker.node, self.director.view());
            let why = blocker.why_unready(&self.slots[self.index_of(node)], view);
            self.pods.iter_mut().for_each(|it| it.blame_order_for(node));
            return self.give_up(vec![(node, Event::PodCrashLoop { failures: 0, why, is_lasting: true })]);
        }
        if awaited.iter().any(|it| it.failures == 0) {
            self.pods.iter_mut().for_each(|it| it.calm_since = Some(self.now));
        }
        for control in self.director.postpone_settling(self.now) {
            self.apply(control);
        }
        true
    }
}
