//! What a scenario cannot have on Apache Kafka's own servers.

use trial_model::config::{BrokerConfig, KafkaRange};

use super::{
    Scenario,
    file::{Action, ClusterChange, ClusterStart, Config, DiskErrorKind, Expect, Kafka},
    values::{Setting, TriggerKind},
};

/// Keys that only the model has.
const KEYS_OF_THE_MODEL: [&str; 7] = [
    QUORUM_WAIT,
    "controller.quorum.first.election.timeout.ms",
    "log.cache.bytes",
    "log.cache.overhead.bytes",
    "metadata.log.cache.bytes",
    "producer.ids.block.size",
    "transaction.first.producer.epoch",
];

const QUORUM_WAIT: &str = "controller.quorum.fetch.max.wait.ms";
/// Kafka's `MAX_FETCH_WAIT_MS`.
const QUORUM_WAIT_OF_KAFKA: u64 = 500;

fn number(config: &Config, key: &str) -> Option<u64> {
    config.get(key).and_then(|it| it.0.trim().parse().ok())
}

/// A part of a scenario that real servers cannot have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused {
    /// Its place in the file: keys and positions.
    pub path: Vec<String>,
    /// The part, as the subject of a sentence.
    pub what: String,
    /// Why real servers cannot have it.
    pub why: String,
}

pub(super) fn refused(path: &[&str], what: impl Into<String>, why: impl Into<String>) -> Refused {
    Refused { path: path.iter().map(|it| (*it).into()).collect(), what: what.into(), why: why.into() }
}

fn in_second_cluster(mut it: Refused) -> Refused {
    it.path.insert(0, "second_cluster".into());
    it.what += " in the second cluster";
    it
}

fn is_hidden(kind: TriggerKind) -> bool {
    matches!(kind, TriggerKind::Node(kind) if !Kafka::shows(kind))
}

/// Gives the names of the checks that cannot judge real servers of this cluster.
pub type UnjudgedChecks = fn(&super::file::Topology) -> Vec<&'static str>;

const HIDDEN: &str = "Kafka's servers do not show this event";

fn fit_keys(config: &mut Config, start: ClusterStart, path: &[&str], left_out: &mut Vec<Refused>) {
    let mut note = |key: &str, what, why| left_out.push(refused(&[path, &[key]].concat(), what, why));
    // A timeout that only a shorter wait keeps from expiring gets the same margin over Kafka's wait.
    for key in ["controller.quorum.fetch.timeout.ms", "controller.quorum.request.timeout.ms"] {
        if let Some((wait, timeout)) = number(config, QUORUM_WAIT).zip(number(config, key))
            && (wait + 1..=QUORUM_WAIT_OF_KAFKA).contains(&timeout)
        {
            let fitting = timeout - wait + QUORUM_WAIT_OF_KAFKA;
            note(key, format!("{key}={timeout}"), format!("Kafka's longer idle fetch needs {fitting}"));
            config.insert(key.into(), Setting(fitting.to_string()));
        }
    }
    for key in KEYS_OF_THE_MODEL.into_iter().filter(|key| config.remove(*key).is_some()) {
        note(key, format!("the key {key}"), "only the model has it".into());
    }
    for row in BrokerConfig::KEYS {
        let (key, least) = match row.in_kafka {
            Some(KafkaRange::AtLeast(least)) => (row.name, least),
            Some(KafkaRange::AtLeastUnderLoad(least)) if start == ClusterStart::UnderLoad => {
                (row.name, least)
            }
            _ => continue,
        };
        if let Some(value) =
            config.get_mut(key).filter(|it| it.0.trim().parse::<u64>().is_ok_and(|it| it < least))
        {
            note(key, format!("{key}={}", value.0), format!("Kafka wants at least {least}"));
            *value = Setting(least.to_string());
        }
    }
    // The model starts with these in the wrong order, and Kafka does not.
    let mut broker = BrokerConfig::default();
    for (key, value) in &*config {
        // A key that only controllers have is in no such order.
        let _ = broker.set(key, &value.0);
    }
    for order in broker.broken_orders() {
        let (smaller, larger, most) = (order.smaller.key, order.larger.key, order.larger.value);
        if order.noted.is_some() && config.contains_key(larger) {
            note(larger, format!("a {smaller} above {most}"), format!("Kafka wants at most {larger}"));
            config.insert(smaller.into(), Setting(most.to_string()));
        }
    }
}

impl Scenario {
    /// Leaves out what only the model has, and what a run can do without. Returns these parts.
    pub fn fit_to_kafka(&mut self, unjudged: UnjudgedChecks) -> Vec<Refused> {
        let mut left_out = self.fit_first_cluster(unjudged);
        if self.swap_clusters().is_some() {
            left_out.extend(self.fit_first_cluster(unjudged).into_iter().map(in_second_cluster));
            self.swap_clusters();
        }
        left_out
    }

    fn fit_first_cluster(&mut self, unjudged: UnjudgedChecks) -> Vec<Refused> {
        let mut left_out = self.leave_out_tls();
        for bug in std::mem::take(&mut self.plant) {
            left_out.push(refused(
                &["plant"],
                format!("the planted bug {bug}"),
                "run a version that has it, with --kafka",
            ));
        }
        let (topology, start) = (&mut self.topology, self.phases.start);
        fit_keys(&mut topology.broker_config, start, &["topology", "broker_config"], &mut left_out);
        fit_keys(&mut topology.controller_config, start, &["topology", "controller_config"], &mut left_out);
        for (node, config) in &mut topology.node_config {
            fit_keys(config, start, &["topology", "node_config", node], &mut left_out);
        }
        if topology.request_costs.take().is_some() {
            left_out.push(refused(
                &["topology", "request_costs"],
                "request_costs",
                "a real server computes in no simulated time",
            ));
        }
        for goal in self.properties.extract_if(.., |it| it.event.is_some_and(is_hidden)) {
            left_out.extend(
                goal.event.map(|it| refused(&["properties"], format!("the goal {}", it.name()), HIDDEN)),
            );
        }
        let unjudged = unjudged(&self.topology);
        if let Some(check) = self.expect.violated().iter().find(|it| unjudged.contains(&it.0)) {
            left_out.push(refused(
                &["expect"],
                format!("the expected failure of {check}"),
                "that check must look into a server",
            ));
            self.expect = Expect::Pass;
        }
        left_out
    }

    /// What real servers cannot have, and a run cannot do without.
    pub fn impossible_on_kafka(&self) -> Vec<Refused> {
        let mut all = self.impossible_in_first_cluster();
        if self.second_cluster.is_some() {
            let mut other = self.clone();
            other.swap_clusters();
            all.extend(other.impossible_in_first_cluster().into_iter().map(in_second_cluster));
        }
        all
    }

    fn impossible_in_first_cluster(&self) -> Vec<Refused> {
        let topology = &self.topology;
        let mut all: Vec<Refused> = [
            topology
                .has_zookeeper()
                .then(|| refused(&["topology", "coordination"], "ZooKeeper", "Trial runs Kafka with KRaft")),
            topology.pods.as_ref().map(|_| {
                refused(
                    &["topology", "pods"],
                    "pods",
                    "only the model's servers run in pods: --set topology.pods=null",
                )
            }),
            topology.log_recovery.map(|_| {
                refused(
                    &["topology", "log_recovery"],
                    "log_recovery",
                    "a real broker recovers only its real files",
                )
            }),
            topology.disk.capacity.map(|_| {
                refused(
                    &["topology", "disk", "capacity"],
                    "a disk's capacity",
                    "use the fault full_disk, and --set topology.disk.capacity=null",
                )
            }),
        ]
        .into_iter()
        .flatten()
        .collect();
        all.extend(self.impossible_security());
        if self.admin_changes().any(|it| matches!(it, ClusterChange::Voter(nth) if nth <= topology.combined))
        {
            let why = "on Kafka, only a dedicated controller can be added, removed or replaced";
            all.push(refused(&["topology", "combined"], "a change of a combined voter", why));
        }
        for (nth, fault) in self.faults.iter().enumerate() {
            let (nth, id) = (nth.to_string(), &fault.id);
            if matches!(&fault.act, Action::DiskError(it) if it.kind == DiskErrorKind::Read && !self.names_program(&it.node))
            {
                all.push(refused(
                    &["faults", &nth, "do"],
                    format!("the read errors of `{id}`"),
                    "only writes and flushes can fail",
                ));
            }
            if matches!(fault.act, Action::FailRequest(_)) {
                let why = "Trial leaves the responses of real servers as they are; use drop, delay or reset";
                all.push(refused(&["faults", &nth, "do"], format!("the failed requests of `{id}`"), why));
            }
            let event = fault.when.event.as_ref().filter(|it| is_hidden(it.kind));
            all.extend(event.map(|it| {
                refused(
                    &["faults", &nth, "when"],
                    format!("the trigger {} of `{id}`", it.kind.name()),
                    HIDDEN,
                )
            }));
        }
        all
    }

    /// All that real servers cannot have.
    pub fn refused_by_kafka(&self, unjudged: UnjudgedChecks) -> Vec<Refused> {
        [self.impossible_on_kafka(), self.clone().fit_to_kafka(unjudged)].concat()
    }
}
