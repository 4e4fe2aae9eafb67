//! Checks pods, their faults, and the data that brokers recover.

use trial_model::units::NodeId;
use trial_sim::scenario::{
    log_recovery::LogRecovery,
    pods::{Pod, PodOperator, ProbeCheck},
};

use super::Checker;
use crate::scenario::{
    file::Fault,
    text::JsonLocation,
    values::{NodeKind, Selector, Span},
};

/// A run waits for a recovery and for a grace period, so neither may take more seconds.
const LONGEST: u64 = 86_400;

pub(super) fn check(it: &mut Checker<'_>) {
    let (topology, at) = (&it.scenario.topology, it.root.key("topology"));
    if let Some(recovery) = topology.log_recovery {
        check_recovery(it, recovery, at.key("log_recovery"));
    }
    let (Some(pods), at) = (&topology.pods, at.key("pods")) else { return };
    if pods.brokers.is_none() && pods.controllers.is_none() {
        it.report_at(
            at,
            "no server has a pod",
            "needs `brokers` or `controllers`; `{}` is a pod without probes",
        );
    }
    if pods.controllers.is_some() && topology.combined > 0 && topology.combined >= topology.controllers {
        it.report_at(
            at.key("controllers"),
            "there is no dedicated controller",
            "a combined node has the pod of `brokers`",
        );
    }
    for (role, pod) in [("brokers", pods.brokers), ("controllers", pods.controllers)] {
        let Some(pod) = pod else { continue };
        check_pod(it, pod, role == "brokers", at.key(role));
        let of_stateful_set = [
            ("min_ready", !pod.min_ready.0.is_zero()),
            ("pod_management_policy", pod.pod_management_policy.is_some()),
        ];
        for (key, is_set) in of_stateful_set {
            if is_set && pods.operator == PodOperator::Strimzi {
                let title = format!("Strimzi has no `{key}`");
                it.report_at(at.key(role).key(key), title, "only for the operator \"statefulset\"");
            }
        }
    }
}

fn check_time(it: &mut Checker<'_>, key: &str, time: Span, least: u64, at: JsonLocation<'_>) {
    if !(least..=LONGEST).contains(&time.0.as_secs()) {
        it.report_at(at.key(key), format!("`{key}` cannot be {time}"), format!("from {least}s to 24h"));
    }
}

fn check_recovery(it: &mut Checker<'_>, recovery: LogRecovery, at: JsonLocation<'_>) {
    check_time(it, "clean_start", recovery.clean_start, 0, at);
    check_time(it, "clean_shutdown", recovery.clean_shutdown, 0, at);
    let rate = recovery.thread_rate.min(recovery.disk_rate);
    if recovery.data.0 > rate.0.saturating_mul(LONGEST) {
        let title = format!("one thread would recover {} for more than 24h, at {rate}", recovery.data);
        it.report_at(
            at.key("data"),
            title,
            "only the segments from the recovery points on, not the whole disk",
        );
    }
}

fn check_pod(it: &mut Checker<'_>, pod: Pod, is_broker: bool, at: JsonLocation<'_>) {
    check_time(it, "termination_grace_period", pod.termination_grace_period, 0, at);
    check_time(it, "min_ready", pod.min_ready, 0, at);
    for (key, probe) in [
        ("startup_probe", pod.startup_probe),
        ("liveness_probe", pod.liveness_probe),
        ("readiness_probe", pod.readiness_probe),
    ] {
        let (Some(probe), at) = (probe, at.key(key)) else { continue };
        check_time(it, "initial_delay", probe.initial_delay, 0, at);
        check_time(it, "period", probe.period, 1, at);
        check_time(it, "timeout", probe.timeout, 1, at);
        for (name, value) in
            [("failure_threshold", probe.failure_threshold), ("success_threshold", probe.success_threshold)]
        {
            if value == 0 {
                it.report_at(at.key(name), format!("`{name}` cannot be 0"), "at least 1");
            }
        }
        if probe.success_threshold > 1 && key != "readiness_probe" {
            it.report_at(
                at.key("success_threshold"),
                format!("Kubernetes rejects this `{key}`"),
                "must be 1",
            );
        }
        match probe.termination_grace_period {
            Some(_) if key == "readiness_probe" => it.report_at(
                at.key("termination_grace_period"),
                "Kubernetes rejects this `readiness_probe`",
                "only a startup or liveness probe has a grace period",
            ),
            Some(grace) => check_time(it, "termination_grace_period", grace, 1, at),
            None => {}
        }
        if probe.check == ProbeCheck::InSync && !is_broker {
            it.report_at(at.key("check"), "a controller is in no ISR", "use \"request\" or \"tcp\"");
        }
        if probe.check == ProbeCheck::ControllerTcp && is_broker && it.scenario.topology.combined == 0 {
            it.report_at(
                at.key("check"),
                "these brokers have no controller port",
                "use \"tcp\", or set `combined`",
            );
        }
    }
}

/// Reports a fault of pods whose nodes have none.
pub(super) fn check_fault(it: &mut Checker<'_>, fault: &Fault, node: &Selector, at: JsonLocation<'_>) {
    let topology = &it.scenario.topology;
    let has_pod = |node| topology.pod_of(node).is_some();
    let advice = match node {
        Selector::Client(_) | Selector::All(NodeKind::Clients) | Selector::Any(NodeKind::Clients) => {
            "only servers have pods; `roll` restarts clients"
        }
        Selector::Broker(_)
        | Selector::Leader(_)
        | Selector::Rack(_)
        | Selector::All(NodeKind::Brokers)
        | Selector::Any(NodeKind::Brokers)
            if !has_pod(NodeId::broker(1)) =>
        {
            "needs `topology.pods.brokers`"
        }
        Selector::Controller(_)
        | Selector::ActiveController
        | Selector::All(NodeKind::Controllers)
        | Selector::Any(NodeKind::Controllers)
            if !has_pod(NodeId::controller(1))
                && topology.pods.as_ref().is_none_or(|it| it.controllers.is_none()) =>
        {
            "needs `topology.pods.controllers`"
        }
        _ if topology.pods.is_none() => "needs `topology.pods`",
        _ => return,
    };
    it.report_at(at, format!("`{}` hits no pod", fault.id), advice);
}
