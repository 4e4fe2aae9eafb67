//! The pods that the charts make of their values and defaults.

use super::{
    Values,
    chart::{BUDGET_BY_DEFAULT, ChartVersion, LIVENESS_BY_PROCESS},
};
use crate::{
    ExistingCluster, ExistingNode, ExistingPod, ExistingProbe, PropertiesError,
    pods::{self, PROBES},
};

const CUSTOM_PROBES: [&str; 3] = ["customStartupProbe", "customLivenessProbe", "customReadinessProbe"];

/// Adds the pods of all nodes. `chart` is the version of Bitnami's chart, and `None` for the two others.
pub(super) fn add(
    values: &Values<'_>,
    chart: Option<ChartVersion>,
    cluster: &mut ExistingCluster,
) -> Result<(), PropertiesError> {
    for node in cluster.nodes.clone() {
        let path =
            |key: &str| if node.name == "kafka" { key.to_owned() } else { format!("{}.{key}", node.name) };
        let seconds = |key: &str| values.count(&path(key), 0, i32::MAX as u32);
        let mut pod = ExistingPod::of(&node);
        pod.grace_seconds = seconds("terminationGracePeriodSeconds")?;
        pod.min_ready_seconds = seconds("minReadySeconds")?;
        pod.take_policy(&node, values.get(&path("podManagementPolicy")), chart.is_none())?;
        cluster.note_updates(&node, values.get(&path("updateStrategy")));
        if let Some(chart) = chart {
            pod.probes = bitnamis_probes(values, &path, &node, chart, cluster)?;
            let budgets = values.all(&path("pdb"));
            if values.flag(&path("pdb.create")).unwrap_or(chart >= BUDGET_BY_DEFAULT) {
                pod.max_unavailable = Some(1);
                for budget in budgets {
                    pod.max_unavailable =
                        pods::max_unavailable(Some(budget), node.count)?.or(pod.max_unavailable);
                }
            }
        } else if values.get("replicas").is_some() {
            // This is `incubator/kafka`. `cp-kafka` has no probes.
            pod.probes[1] = Some(ExistingProbe::new("process", 30, 5, 3).with(values.get("livenessProbe"))?);
            pod.probes[2] = Some(ExistingProbe::new("tcp", 30, 5, 3).with(values.get("readinessProbe"))?);
            pod.grace_seconds = pod.grace_seconds.or(Some(60));
            pod.max_unavailable = pods::max_unavailable(values.get("podDisruptionBudget"), node.count)?;
        }
        let size = values.get(&path("persistence.size"));
        if values.flag(&path("persistence.enabled")) == Some(false) {
            cluster.note_ephemeral(&node.name);
        } else if values.text(&path("persistence.existingClaim")).is_some() {
            cluster.note(format!("the size of `{}` is not known", path("persistence.existingClaim")));
        } else if size.is_some() {
            pod.add_volume(size)?;
        } else {
            pod.volumes.push(if chart.is_some() { 8 << 30 } else { 1 << 30 });
        }
        cluster.pods.push(pod);
    }
    Ok(())
}

fn bitnamis_probes(
    values: &Values<'_>,
    path: &dyn Fn(&str) -> String,
    node: &ExistingNode,
    chart: ChartVersion,
    cluster: &mut ExistingCluster,
) -> Result<[Option<ExistingProbe>; 3], PropertiesError> {
    let port = if node.name == "controller" && node.is_broker { "controller_tcp" } else { "tcp" };
    let defaults = [
        (false, ExistingProbe::new(port, 30, 1, 15)),
        (true, ExistingProbe::new(if chart >= LIVENESS_BY_PROCESS { "process" } else { port }, 10, 5, 3)),
        (true, ExistingProbe::new(port, 5, 5, 6)),
    ];
    let mut probes = [None; 3];
    for (nth, (is_enabled, default)) in defaults.into_iter().enumerate() {
        let (key, custom) = (path(PROBES[nth]), values.get(&path(CUSTOM_PROBES[nth])));
        let written = values.all(&key);
        if let Some(custom) = custom.filter(|it| !it.entries().is_empty()) {
            probes[nth] = Some(ExistingProbe::read(
                custom,
                &|it| ["controller", "9093"].contains(&it).then_some(port),
                cluster,
            )?);
        } else if values.flag(&format!("{key}.enabled")).unwrap_or(is_enabled) {
            probes[nth] = Some(written.into_iter().try_fold(default, |probe, it| probe.with(Some(it)))?);
        }
    }
    Ok(probes)
}
