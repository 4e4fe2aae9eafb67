//! Changes the probes of pods, and the pace of a rolling update.

use std::time::Duration;

use serde_json::Value;
use trial_sim::scenario::pods::{Pod, PodProbe, ProbeCheck};

use super::{editing::Edit, places::plain};
use crate::scenario::{file::Action, values::Span};

impl Edit<'_> {
    /// The pods whose liveness probe has killed a container.
    fn killed_pods(&mut self) -> Vec<&mut Pod> {
        let acted = &self.concern.acted;
        let Some(pods) = self.scenario.topology.pods.as_deref_mut() else { return Vec::new() };
        [("brokers.liveness_probe", &mut pods.brokers), ("controllers.liveness_probe", &mut pods.controllers)]
            .into_iter()
            .filter(|(probe, _)| acted.iter().any(|it| it.owner.contains(*probe)))
            .filter_map(|(_, pod)| pod.as_mut())
            .collect()
    }

    /// Holds the liveness probe back until its check has succeeded once, for up to an hour.
    pub(super) fn add_startup_probe(&mut self) {
        for pod in self.killed_pods() {
            if let (None, Some(liveness)) = (&pod.startup_probe, &pod.liveness_probe) {
                pod.startup_probe = Some(PodProbe { failure_threshold: 360, ..PodProbe::of(liveness.check) });
            }
        }
    }

    pub(super) fn probe_only_the_process(&mut self) {
        let probes = self.killed_pods().into_iter().filter_map(|it| it.liveness_probe.as_mut());
        probes.for_each(|it| it.check = ProbeCheck::Process);
    }

    /// Lets a broker be ready only when it is in sync. The chaos phase grows, so that rolling updates and drains can end.
    pub(super) fn pace_pods(&mut self) {
        const TURN: Duration = Duration::from_secs(20);
        let scenario = &mut *self.scenario;
        let rolls =
            scenario.faults.iter().any(|it| matches!(it.act, Action::RollingUpdate(_) | Action::Drain(_)));
        let Some(pods) = scenario.topology.pods.as_deref_mut().filter(|_| rolls) else { return };
        let before = pods.clone();
        if let Some(pod) = &mut pods.brokers {
            pod.readiness_probe.get_or_insert(PodProbe::of(ProbeCheck::InSync)).check = ProbeCheck::InSync;
        }

        if *pods != before {
            scenario.phases.chaos.0 += TURN * scenario.topology.brokers;
        }
    }
}

/// A field of a pod under the name that Kubernetes has for it: `livenessProbe.periodSeconds=10`.
pub(super) fn in_manifest(path: &[&str], value: &Value) -> String {
    let mut words: Vec<String> = path.join(".").split('_').map(String::from).collect();
    words.iter_mut().skip(1).filter_map(|it| it.get_mut(..1)).for_each(str::make_ascii_uppercase);
    let name = words.concat();
    if let Value::Object(fields) = value {
        let fields = ["check", "period", "failure_threshold"]
            .into_iter()
            .filter_map(|key| Some(in_manifest(&[key], fields.get(key)?)));
        return format!("{name} with {}", fields.collect::<Vec<_>>().join(", "));
    }
    match value.as_str().and_then(|it| it.parse::<Span>().ok()) {
        Some(time) => format!("{name}Seconds={}", time.0.as_millis().div_ceil(1_000)),
        None => format!("{name}={}", plain(value)),
    }
}
