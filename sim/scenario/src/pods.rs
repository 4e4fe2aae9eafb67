//! Servers that run in pods of Kubernetes, with Kubernetes' defaults.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::units::{NodeId, NodeRole};

use super::{file::Topology, values::Span};

/// The pods of the servers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Pods {
    /// Who carries out a `rolling_update`: `"statefulset"` or `"strimzi"`. It sets no probes. Default: `"statefulset"`.
    pub operator: PodOperator,
    /// `maxUnavailable` of the PodDisruptionBudget, which limits a `drain`. Brokers and controllers have a budget each; under
    /// Strimzi with KRaft they share one. Default: no budget.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_unavailable: Option<u32>,
    /// The pod of each broker, and of each combined node. If left out, they run without pods.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub brokers: Option<Pod>,
    /// The pod of each dedicated controller, or server of ZooKeeper. If left out, they run without pods.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub controllers: Option<Pod>,
}

impl Topology {
    /// The pod in which a server runs.
    pub fn pod_of(&self, node: NodeId) -> Option<Pod> {
        let (pods, combined) = (self.pods.as_ref()?, self.combined_nodes());
        let mut pod = match combined.process_of(node).role() {
            NodeRole::Broker => pods.brokers?,
            NodeRole::Controller => pods.controllers?,
            NodeRole::Client => return None,
        };
        for probe in
            [&mut pod.startup_probe, &mut pod.liveness_probe, &mut pod.readiness_probe].into_iter().flatten()
        {
            if probe.check == ProbeCheck::ControllerTcp && combined.other_role(node).is_none() {
                probe.check = ProbeCheck::Tcp;
            }
        }
        Some(pod)
    }
}

/// Who replaces the pods in a rolling update.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum PodOperator {
    /// From the highest number down, as its `pod_management_policy` allows. Brokers and controllers roll side by side.
    #[default]
    StatefulSet,
    /// Controllers first, the active one last, then brokers. It keeps the quorum and `min.insync.replicas`.
    Strimzi,
}

/// `podManagementPolicy` of a StatefulSet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum PodManagementPolicy {
    /// A deleted pod is created again only when all pods before it are ready. A rolling update waits while any pod is not ready.
    #[default]
    OrderedReady,
    /// A deleted pod is created again at once. A rolling update begins with the pods that are not ready.
    Parallel,
}

/// A pod with one container.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Pod {
    /// The other probes begin when this one has passed. If it fails, the container is restarted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub startup_probe: Option<PodProbe>,
    /// If it fails, the container is restarted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub liveness_probe: Option<PodProbe>,
    /// Rolling updates and drains wait for it. Without one, a pod is ready once it has started.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub readiness_probe: Option<PodProbe>,
    /// `terminationGracePeriodSeconds`: the time from SIGTERM to SIGKILL. Default: `"30s"`.
    pub termination_grace_period: Span,
    /// `minReadySeconds`: a StatefulSet waits until the pod has been ready for so long. Default: `"0s"`.
    pub min_ready: Span,
    /// `podManagementPolicy` of the StatefulSet: `"OrderedReady"` or `"Parallel"`. Default: `"OrderedReady"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pod_management_policy: Option<PodManagementPolicy>,
}

impl Default for Pod {
    fn default() -> Pod {
        Pod {
            startup_probe: None,
            liveness_probe: None,
            readiness_probe: None,
            termination_grace_period: Span::millis(30_000),
            min_ready: Span::default(),
            pod_management_policy: None,
        }
    }
}

/// A probe of the kubelet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PodProbe {
    /// What it tests, such as `"tcp"`.
    pub check: ProbeCheck,
    /// `initialDelaySeconds`, from the start of the container. The first probe comes up to one period later. Default: `"0s"`.
    #[serde(default)]
    pub initial_delay: Span,
    /// `periodSeconds`. Default: `"10s"`.
    #[serde(default = "period")]
    pub period: Span,
    /// `timeoutSeconds`. Default: `"1s"`.
    #[serde(default = "timeout")]
    pub timeout: Span,
    /// `failureThreshold`: the probe has failed after so many failures in a row. Default: 3.
    #[serde(default = "failure_threshold")]
    pub failure_threshold: u32,
    /// `successThreshold`. Only a readiness probe may have more than 1. Default: 1.
    #[serde(default = "super::file::one")]
    pub success_threshold: u32,
    /// `terminationGracePeriodSeconds` after a startup or liveness probe has failed. Default: that of the pod.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub termination_grace_period: Option<Span>,
}

fn period() -> Span {
    Span::millis(10_000)
}

fn timeout() -> Span {
    Span::millis(1_000)
}

fn failure_threshold() -> u32 {
    3
}

impl PodProbe {
    /// A probe with Kubernetes' defaults.
    pub fn of(check: ProbeCheck) -> PodProbe {
        PodProbe {
            check,
            initial_delay: Span::default(),
            period: period(),
            timeout: timeout(),
            failure_threshold: failure_threshold(),
            success_threshold: 1,
            termination_grace_period: None,
        }
    }
}

/// What a probe tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProbeCheck {
    /// The process exists, as in Strimzi's liveness probe.
    Process,
    /// The port accepts connections. A broker opens it once it has loaded its logs and is unfenced. A paused process passes.
    Tcp,
    /// The controller's port of a combined node accepts connections. It is open during log recovery. On other nodes: `tcp`.
    ControllerTcp,
    /// The server responds on its port within the timeout, as for `kafka-broker-api-versions.sh`.
    Request,
    /// The broker reports the state RUNNING or a later one, as in Strimzi's readiness probe. A controller only has to listen.
    BrokerState,
    /// The broker responds, and all its replicas are in the ISR.
    InSync,
}

impl ProbeCheck {
    /// Its name in scenario files.
    pub const fn name(self) -> &'static str {
        match self {
            ProbeCheck::Process => "process",
            ProbeCheck::Tcp => "tcp",
            ProbeCheck::ControllerTcp => "controller_tcp",
            ProbeCheck::Request => "request",
            ProbeCheck::BrokerState => "broker_state",
            ProbeCheck::InSync => "in_sync",
        }
    }
}
