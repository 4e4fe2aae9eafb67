//! The pods of an existing cluster: probes, grace period, disruption budget and volumes.

use crate::{ExistingCluster, ExistingNode, PropertiesError, shown, yaml::Value};

/// Kubernetes' names, in the order of [`ExistingPod::probes`].
pub(crate) const PROBES: [&str; 3] = ["startupProbe", "livenessProbe", "readinessProbe"];
const GRACE: &str = "terminationGracePeriodSeconds";
const LARGEST_NUMBER: u32 = i32::MAX as u32;

/// The pods of a StatefulSet or a node pool.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ExistingPod {
    /// The name of the set.
    pub name: String,
    /// False for dedicated controllers and for ZooKeeper.
    pub is_broker: bool,
    /// Whether Strimzi's operator rolls them.
    pub is_strimzis: bool,
    /// The startup, liveness and readiness probes.
    pub probes: [Option<ExistingProbe>; 3],
    /// `terminationGracePeriodSeconds`.
    pub grace_seconds: Option<u32>,
    /// `minReadySeconds`.
    pub min_ready_seconds: Option<u32>,
    /// Whether a pod is created only when the earlier ones of the set are ready, as with `podManagementPolicy: OrderedReady`.
    pub is_ordered: bool,
    /// What its PodDisruptionBudget allows.
    pub max_unavailable: Option<u32>,
    /// The bytes of each data volume whose size is known.
    pub volumes: Vec<u64>,
}

/// A probe. Times are in seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExistingProbe {
    /// What it tests, as a scenario names it.
    pub check: &'static str,
    /// `initialDelaySeconds`.
    pub initial_delay: u32,
    /// `periodSeconds`.
    pub period: u32,
    /// `timeoutSeconds`.
    pub timeout: u32,
    /// `failureThreshold`.
    pub failure_threshold: u32,
    /// `successThreshold`.
    pub success_threshold: u32,
    /// Its own `terminationGracePeriodSeconds`.
    pub grace_seconds: Option<u32>,
}

/// A field with seconds or a count.
pub(crate) fn number(of: Option<&Value>, key: &str) -> Result<Option<u32>, PropertiesError> {
    of.and_then(|it| it.get(key)).map_or(Ok(None), |it| it.count(&format!("`{key}`"), 0, LARGEST_NUMBER))
}

impl ExistingProbe {
    pub(crate) fn new(check: &'static str, initial_delay: u32, timeout: u32, failure_threshold: u32) -> Self {
        ExistingProbe {
            check,
            initial_delay,
            period: 10,
            timeout,
            failure_threshold,
            success_threshold: 1,
            grace_seconds: None,
        }
    }

    /// Takes the numbers that are written. As in Kubernetes, 0 stands for its default.
    pub(crate) fn with(mut self, written: Option<&Value>) -> Result<Self, PropertiesError> {
        for (key, field, default) in [
            ("initialDelaySeconds", &mut self.initial_delay, 0),
            ("periodSeconds", &mut self.period, 10),
            ("timeoutSeconds", &mut self.timeout, 1),
            ("failureThreshold", &mut self.failure_threshold, 3),
            ("successThreshold", &mut self.success_threshold, 1),
        ] {
            if let Some(number) = number(written, key)? {
                *field = if number == 0 { default } else { number };
            }
        }
        if let Some(grace) = written.and_then(|it| it.get(GRACE)) {
            self.grace_seconds = grace.count(&format!("`{GRACE}` of a probe"), 1, LARGEST_NUMBER)?;
        }
        Ok(self)
    }

    /// A probe with its handler. `check_of_port` tells what a connection to a port's name or number tests.
    pub(crate) fn read(
        written: &Value,
        check_of_port: &dyn Fn(&str) -> Option<&'static str>,
        cluster: &mut ExistingCluster,
    ) -> Result<Self, PropertiesError> {
        let words = written.at(&["exec", "command"]).map(Value::one_or_more).unwrap_or_default();
        let command = Vec::from_iter(words.into_iter().filter_map(Value::text)).join(" ");
        let has = |parts: &[&str]| parts.iter().any(|it| command.contains(it));
        let words = || command.split(|c: char| !c.is_ascii_alphanumeric());
        let runs = |programs: &[&str]| words().any(|it| programs.contains(&it));
        let check = match written.text_at(&["tcpSocket", "port"]) {
            Some(port) => check_of_port(port).unwrap_or("tcp"),
            // Kafka has no HTTP server. A metrics agent responds as soon as the JVM runs.
            None if written.get("httpGet").is_some() => "process",
            None if has(&["under-replicated", "UnderReplicated"]) => "in_sync",
            None if has(&[
                "--bootstrap-",
                "kafka-ready",
                "kcat",
                "kafkacat",
                "ruok",
                "srvr",
                "zkServer",
                "zkOk",
            ]) =>
            {
                "request"
            }
            None if runs(&["nc", "ncat", "netstat", "ss", "tcp", "telnet"]) => {
                words().find_map(check_of_port).unwrap_or("tcp")
            }
            None if runs(&["pgrep", "jps", "ps", "pidof"]) => "process",
            None => {
                cluster.note(format!(
                    "{}: the command of this probe is not known. Here it sends a request",
                    written.place()
                ));
                "request"
            }
        };
        ExistingProbe::new(check, 0, 1, 3).with(Some(written))
    }
}

impl ExistingPod {
    pub(crate) fn of(node: &ExistingNode) -> ExistingPod {
        ExistingPod { name: node.name.clone(), is_broker: node.is_broker, ..ExistingPod::default() }
    }

    /// Takes the `podManagementPolicy` of a StatefulSet with the pods of `node`. `is_ordered` is its default.
    pub(crate) fn take_policy(
        &mut self,
        node: &ExistingNode,
        policy: Option<&Value>,
        is_ordered: bool,
    ) -> Result<(), PropertiesError> {
        let is_ordered = match policy.and_then(|it| Some((it, it.text_at(&[])?))) {
            None => is_ordered,
            Some((_, "OrderedReady")) => true,
            Some((_, "Parallel")) => false,
            Some((value, other)) => {
                let why = format!(
                    "`{}` is no podManagementPolicy: expected OrderedReady or Parallel",
                    shown(other)
                );
                return Err(value.place().error(why));
            }
        };
        // Sets of one pod each do not wait for each other.
        self.is_ordered = is_ordered && node.count > 1;
        Ok(())
    }

    /// Adds a volume whose size is a quantity of Kubernetes.
    pub(crate) fn add_volume(&mut self, size: Option<&Value>) -> Result<(), PropertiesError> {
        let Some((size, text)) = size.and_then(|it| Some((it, it.text_at(&[])?))) else { return Ok(()) };
        let wrong = || {
            size.place()
                .error(format!("`{}` is no size of a volume: expected one such as 100Gi", shown(text)))
        };
        self.volumes.push(bytes(text).filter(|it| *it > 0).ok_or_else(wrong)?);
        Ok(())
    }
}

fn bytes(quantity: &str) -> Option<u64> {
    let end = quantity.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(quantity.len());
    let (number, unit) = quantity.split_at(end);
    let power =
        |base: u128, units: [&str; 6]| Some(base.pow(units.iter().position(|it| *it == unit)? as u32));
    let factor = power(1000, ["", "k", "M", "G", "T", "P"])
        .or_else(|| power(1024, ["", "Ki", "Mi", "Gi", "Ti", "Pi"]))
        .or_else(|| 10_u128.checked_pow(unit.strip_prefix(['e', 'E'])?.parse().ok()?))?;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits: u128 = format!("{whole}{fraction}").parse().ok()?;
    u64::try_from(digits.checked_mul(factor)? / 10_u128.checked_pow(fraction.len() as u32)?).ok()
}

/// How many of `pods` a budget with `minAvailable` or `maxUnavailable` lets go. Kubernetes rounds percentages up.
pub(crate) fn max_unavailable(budget: Option<&Value>, pods: u32) -> Result<Option<u32>, PropertiesError> {
    let count = |key: &str| {
        let percent = budget.and_then(|it| it.text_at(&[key])?.strip_suffix('%')?.parse::<u8>().ok());
        percent
            .map_or_else(|| number(budget, key), |it| Ok(Some(pods.saturating_mul(it.into()).div_ceil(100))))
    };
    Ok(count("minAvailable")?.map(|least| pods.saturating_sub(least)).or(count("maxUnavailable")?))
}

impl ExistingCluster {
    /// Notes where a StatefulSet updates its pods in another way than a scenario. `strategy` is its `updateStrategy`.
    pub(crate) fn note_updates(&mut self, node: &ExistingNode, strategy: Option<&Value>) {
        let field = |path: &[&str]| strategy.and_then(|it| it.text_at(path));
        let all = [
            ("updateStrategy", field(&["type"]).or(field(&[])), "RollingUpdate"),
            ("partition", field(&["rollingUpdate", "partition"]), "0"),
            ("maxUnavailable", field(&["rollingUpdate", "maxUnavailable"]), "1"),
        ];
        let others = all.into_iter().filter_map(|(key, value, simulated)| {
            value.filter(|it| *it != simulated).map(|it| format!("{key}={it}"))
        });
        let what = format!(
            "`rolling_update` replaces all pods of `{}`, one at a time. Not simulated",
            shown(&node.name)
        );
        self.note_all(&what, others);
    }

    pub(crate) fn note_ephemeral(&mut self, nodes: &str) {
        self.note(format!(
            "`{}` has no persistent volumes: a new pod has an empty disk. Here that takes the fault `lose_disk`",
            shown(nodes)
        ));
    }
}
