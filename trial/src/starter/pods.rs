//! Writes the `pods` and the `disk` of a scenario for a cluster that runs on Kubernetes.

use serde_json::json;
use trial_serve::existing::{ExistingCluster, ExistingPod, ExistingProbe};

use super::existing::{fields, line};

fn of_role(cluster: &ExistingCluster, is_broker: bool) -> impl Iterator<Item = &ExistingPod> {
    cluster.pods.iter().filter(move |it| it.is_broker == is_broker)
}

/// A scenario has one size for all disks: that of the smallest volume of a broker.
fn smallest_volume(cluster: &ExistingCluster) -> Option<u64> {
    of_role(cluster, true).flat_map(|it| &it.volumes).copied().min()
}

fn size(bytes: u64) -> String {
    let units = [("GiB", 1 << 30), ("GB", 1_000_000_000), ("MiB", 1 << 20), ("MB", 1_000_000)];
    let (unit, factor) = units.into_iter().find(|it| bytes.is_multiple_of(it.1)).unwrap_or(("B", 1));
    format!("{}{unit}", bytes / factor)
}

fn max_unavailable(cluster: &ExistingCluster) -> Option<u32> {
    of_role(cluster, true).next()?.max_unavailable
}

fn policy(pod: &ExistingPod) -> &'static str {
    if pod.is_ordered { "OrderedReady" } else { "Parallel" }
}

/// The parts of the summary.
pub(super) fn summary(cluster: &ExistingCluster) -> impl Iterator<Item = String> {
    let pods = (!cluster.pods.is_empty()).then(|| "pods".to_owned());
    pods.into_iter().chain(smallest_volume(cluster).map(|it| format!("disks of {}", size(it))))
}

/// Remarks on pods that differ, where a scenario has one value.
pub(super) fn notes(cluster: &ExistingCluster) -> Vec<String> {
    let mut notes = Vec::new();
    let mut note = |what: String, names: Vec<String>| {
        notes.extend((!names.is_empty()).then(|| format!("{what} {}", names.join(", "))));
    };
    let name = |it: &ExistingPod| format!("`{}`", trial_model::printable::printable(&it.name));
    for is_broker in [true, false] {
        let Some(first) = of_role(cluster, is_broker).next() else { continue };
        // On a broker without that role, `controller_tcp` is `tcp`.
        let plain =
            |it: ExistingProbe| ExistingProbe { check: it.check.trim_start_matches("controller_"), ..it };
        let facts =
            |it: &ExistingPod| (it.probes.map(|it| it.map(plain)), it.grace_seconds, it.min_ready_seconds);
        let others = of_role(cluster, is_broker).filter(|it| facts(it) != facts(first));
        note(
            format!("the probes and the grace period of {} stand for those of", name(first)),
            others.map(name).collect(),
        );
    }
    for is_broker in [true, false] {
        let Some(first) = of_role(cluster, is_broker).next() else { continue };
        let others = of_role(cluster, is_broker).skip(1).filter(|it| it.is_ordered || first.is_ordered);
        note(
            format!(
                "one StatefulSet with podManagementPolicy {} stands for {} and for",
                policy(first),
                name(first)
            ),
            others.map(name).collect(),
        );
    }
    let others = cluster.pods.iter().filter(|it| it.max_unavailable != max_unavailable(cluster));
    note(
        "the disruption budget of the first brokers, or its absence, also holds for".into(),
        others.map(name).collect(),
    );
    if let Some(smallest) = smallest_volume(cluster) {
        let other = |pod: &ExistingPod| {
            Some(format!("{} in {}", size(*pod.volumes.iter().find(|it| **it != smallest)?), name(pod)))
        };
        note(
            format!("all disks have {}, as the smallest one of a broker, in place of", size(smallest)),
            cluster.pods.iter().filter_map(other).collect(),
        );
    }
    notes
}

pub(super) fn write(out: &mut String, cluster: &ExistingCluster, has_dedicated_controllers: bool) {
    if let Some(bytes) = smallest_volume(cluster) {
        line(out, 2, &format!("\"disk\": {{ \"capacity\": \"{}\" }},", size(bytes)));
    }
    let Some(first) = cluster.pods.first() else { return };
    line(
        out,
        2,
        "// No file tells how much a broker reads after a crash. Add it to see whether the probes allow for that:",
    );
    line(out, 2, "// \"log_recovery\": { \"data\": \"5GB\" },");
    line(out, 2, "\"pods\": {");
    line(
        out,
        3,
        &format!("\"operator\": \"{}\",", if first.is_strimzis { "strimzi" } else { "statefulset" }),
    );
    if let Some(count) = max_unavailable(cluster) {
        line(out, 3, &format!("\"max_unavailable\": {count},"));
    }
    for (role, is_broker) in [("brokers", true), ("controllers", false)] {
        let Some(pod) = of_role(cluster, is_broker).next().filter(|_| is_broker || has_dedicated_controllers)
        else {
            continue;
        };
        line(out, 3, &format!("\"{role}\": {{"));
        for (key, probe) in ["startup_probe", "liveness_probe", "readiness_probe"].into_iter().zip(pod.probes)
        {
            let Some(probe) = probe else { continue };
            line(out, 4, &format!("\"{key}\": {{ {} }},", probe_fields(probe)));
        }
        if !first.is_strimzis {
            line(out, 4, &format!("\"pod_management_policy\": \"{}\",", policy(pod)));
        }
        if let Some(seconds) = pod.min_ready_seconds.filter(|it| *it > 0) {
            line(out, 4, &format!("\"min_ready\": \"{seconds}s\","));
        }
        line(out, 4, &format!("\"termination_grace_period\": \"{}s\",", pod.grace_seconds.unwrap_or(30)));
        line(out, 3, "},");
    }
    line(out, 2, "},");
}

fn probe_fields(probe: ExistingProbe) -> String {
    let seconds = |count: u32| json!(format!("{count}s"));
    let all = [
        ("check", json!(probe.check)),
        ("initial_delay", seconds(probe.initial_delay)),
        ("period", seconds(probe.period)),
        ("timeout", seconds(probe.timeout)),
        ("failure_threshold", json!(probe.failure_threshold)),
    ];
    let successes =
        (probe.success_threshold > 1).then(|| ("success_threshold", json!(probe.success_threshold)));
    let grace = probe.grace_seconds.map(|it| ("termination_grace_period", seconds(it)));
    fields(all.into_iter().chain(successes).chain(grace))
}
