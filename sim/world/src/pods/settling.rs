//! How long the end of a run waits for servers.
//!
//! A recovery or a back-off can take longer than the settle phase, and is no failure of Kafka. So that phase counts from when the
//! servers are back. A pod that keeps failing although the faults are over never comes back: the run ends with its crash loop.

use std::time::Duration;

use super::kubelet::{CRASH_LOOP, Server};
use crate::World;

/// A crash loop lasts if so many containers have failed with nothing else in their way.
const CALM_FAILURES: u32 = 2;
/// The run waits for so many processes of a server.
const LATE_STARTS: u32 = 8;
/// How long after its start the run waits for a probe to kill a container that has no logs to load.
const PROBE_PATIENCE: Duration = Duration::from_secs(3_600);

impl Server {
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

    /// Returns true if it is too early to ask whether the cluster has settled, or if it never will.
    pub(crate) fn waits_for_servers(&mut self) -> bool {
        let Some(pods) = &self.pods else { return false };
        let away = pods.servers.values().filter(|it| self.is_away(it));
        let (looping, mut awaited): (Vec<&Server>, Vec<&Server>) = away.partition(|it| it.has_lasting_loop());
        awaited.retain(|it| it.late_starts <= LATE_STARTS);
        if awaited.is_empty() && looping.is_empty() {
            return false;
        }
        // A container that runs gets its chance.
        if awaited.is_empty() && looping.iter().any(|it| it.container.is_none()) {
            let events: Vec<_> = looping.iter().map(|it| (it.node, it.crash_loop(true))).collect();
            events.into_iter().for_each(|(node, event)| self.report_for_pod(node, vec![event]));
            let end = self.director.end();
            self.apply(end);
            return true;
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
