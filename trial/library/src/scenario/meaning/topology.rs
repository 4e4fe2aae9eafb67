//! Checks the cluster: its size, topics, network, disks and clocks.

use std::collections::HashMap;

use trial_model::{
    config::{BrokerConfig, TopicConfig},
    group::OFFSETS_TOPIC,
    transaction::TRANSACTIONS_TOPIC,
};

use trial_sim::scenario::node_sets::SetKind;

use super::{Checker, Problem, config};
use crate::report::words::counted;
use crate::scenario::{
    file::{Actor, Config, RackLinks, Racks, Topic},
    text::JsonLocation,
    values::{Ratio, Selector},
};

/// The help for an assignment that does not fit.
const UNASSIGN: &str = "remove `assignment`, and the controller places the replicas";

/// The largest number of brokers, and of controllers.
pub const SERVERS: u32 = 1_000;
/// The largest number of partitions of all topics together.
const PARTITIONS: u64 = 100_000;
/// The most records that the creation of a topic may cause: one for the topic, and one for each setting and partition.
/// Kafka: `QuorumController.MAX_RECORDS_PER_USER_OP`.
const RECORDS_OF_TOPIC: usize = 10_000;

pub fn check(it: &mut Checker<'_>) {
    let topology = &it.scenario.topology;
    let at = it.root.key("topology");
    super::zookeeper::voters(it, at);
    if !(1..=SERVERS).contains(&topology.brokers) {
        let title = format!("a cluster has 1 to {SERVERS} brokers");
        it.report_at(at.key("brokers"), title, format!("not {}", topology.brokers));
    }
    racks(it, at);
    super::combined::check(it, at);
    super::quotas::check(it);
    let broker = config::servers(it, topology, at);
    let mut metrics: HashMap<String, usize> = HashMap::new();
    for (i, topic) in topology.topics.iter().enumerate() {
        let here = at.key("topics").nth(i);
        check_topic(it, topic, here, &broker);
        check_size(it, topic, here);
        let before = *metrics.entry(name_in_metrics(&topic.name)).or_insert(i);
        let other = &topology.topics[before].name;
        if before < i {
            let title = if *other == topic.name {
                format!("two topics are called `{other}`")
            } else {
                format!("`{other}` and `{}` cannot both exist: {SAME_METRICS}", topic.name)
            };
            let problem = Problem::new(title, here.key("name").bytes(), "second");
            let problem = problem.with_context(at.key("topics").nth(before).key("name").bytes(), "first");
            it.report(problem);
        }
    }
    let total: u64 = topology.topics.iter().map(|topic| u64::from(topic.partition_count())).sum();
    check_partitions(it, total, at.key("topics"));
    internal_topics(it, &broker, at.key("broker_config"));
    surroundings(it, at);
}

/// Reports more partitions than a cluster can have.
pub fn check_partitions(it: &mut Checker<'_>, total: u64, at: JsonLocation<'_>) {
    if total > PARTITIONS {
        it.report_at(
            at,
            format!("a cluster has at most {PARTITIONS} partitions"),
            format!("these have {total}"),
        );
    }
}

/// Reports an internal topic that a client needs, and that is too large to be created. `at` is the configuration `broker`.
pub(super) fn internal_topics(it: &mut Checker<'_>, broker: &BrokerConfig, at: JsonLocation<'_>) {
    let workload = &it.scenario.workload;
    let has_group = |actor: &Actor| actor.group().is_some();
    let has_transactions = |actor: &Actor| actor.has_transactions();
    // The last number is that of the settings with which brokers create the topic.
    let topics = [
        (
            OFFSETS_TOPIC,
            "offsets.topic.num.partitions",
            workload.iter().any(has_group),
            broker.offsets_topic_num_partitions,
            3,
        ),
        (
            TRANSACTIONS_TOPIC,
            "transaction.state.log.num.partitions",
            workload.iter().any(has_transactions),
            broker.transaction_state_log_num_partitions,
            5,
        ),
        (
            trial_model::protocol::share::SHARE_STATE_TOPIC,
            "share.coordinator.state.topic.num.partitions",
            workload.iter().any(|it| matches!(it, Actor::ShareConsumer(_))),
            broker.share_coordinator_state_topic_num_partitions,
            5,
        ),
    ];
    for (topic, key, is_needed, count, settings) in topics {
        if is_needed && at.key(key).exists() {
            check_records(it, topic, (count, settings), at.key(key));
        }
    }
}

/// Reports a list with more replicas than any cluster has brokers. Its entries are not looked at then.
pub fn has_too_many_replicas(it: &mut Checker<'_>, replicas: &[u32], at: JsonLocation<'_>) -> bool {
    let is_too_long = replicas.len() > SERVERS as usize;
    if is_too_long {
        it.report_at(
            at,
            format!("a partition has at most {SERVERS} replicas"),
            format!("not {}", replicas.len()),
        );
    }
    is_too_long
}

/// Reports a number of racks, or a list of racks, that does not fit the brokers.
fn racks(it: &mut Checker<'_>, at: JsonLocation<'_>) {
    let brokers = it.scenario.topology.brokers;
    let here = at.key("racks");
    match &it.scenario.topology.racks {
        None => {}
        Some(Racks::Count(count)) if (1..=brokers).contains(count) => {}
        Some(Racks::Count(count)) => {
            let title = format!(
                "{} cannot be in {}",
                counted(brokers as usize, "broker"),
                counted(*count as usize, "rack")
            );
            let problem = Problem::new(title, here.bytes(), format!("expected 1 to {brokers}"));
            it.report(problem.with_context(at.key("brokers").bytes(), "brokers"));
        }
        Some(Racks::Names(names)) if names.len() == brokers as usize => {}
        Some(Racks::Names(names)) => {
            let named = counted(names.len(), "rack");
            let title = format!("`racks` names {named}, but there are {brokers} brokers");
            let problem = Problem::new(title, here.bytes(), "needs one rack for each broker");
            it.report(problem.with_context(at.key("brokers").bytes(), "brokers"));
        }
    }
}

/// Reports a topic that is too large to be created with one request.
fn check_size(it: &mut Checker<'_>, topic: &Topic, at: JsonLocation<'_>) {
    let key = if topic.assignment.is_some() { "assignment" } else { "partitions" };
    check_records(it, &topic.name, (topic.partition_count(), topic.config.len()), at.key(key));
}

/// The same for a topic with so many partitions and settings. `at` is the number of partitions.
fn check_records(it: &mut Checker<'_>, topic: &str, (count, settings): (u32, usize), at: JsonLocation<'_>) {
    let most = RECORDS_OF_TOPIC.saturating_sub(1 + settings);
    if count as usize <= most {
        return;
    }
    let title = format!("`{topic}` cannot be created with {count} partitions");
    let problem = Problem::new(title, at.bytes(), format!("at most {most}"));
    let help = format!(
        "Kafka writes at most {RECORDS_OF_TOPIC} records for it: one for each partition and setting, and one more"
    );
    it.report(problem.with_help(help));
}

/// Why Kafka refuses two topics whose names differ only in `.` and `_`.
pub const SAME_METRICS: &str = "Kafka's metrics do not tell `.` and `_` apart";

/// The topic's name as Kafka's metrics spell it. Kafka refuses a second topic with the same spelling.
pub fn name_in_metrics(topic: &str) -> String {
    topic.replace('.', "_")
}

/// Reports a topic that an admin client creates, if its name collides with a topic that is never deleted: one that is
/// declared, or one that an admin client creates earlier in the file.
pub fn check_created(it: &mut Checker<'_>, topic: &Topic, at: JsonLocation<'_>) {
    let name = name_in_metrics(&topic.name);
    let collides = |other: &&str| *other != topic.name && name_in_metrics(other) == name;
    let stays = |other: &&str| !it.index.deleted.contains(other);
    let earlier = it.index.created.iter().copied().take_while(|name| *name != topic.name);
    let before = it.index.declared.keys().copied().chain(earlier).filter(collides).filter(stays);
    let Some(other) = before.min() else { return };
    let title = format!("`{}` cannot be created, because `{other}` exists: {SAME_METRICS}", topic.name);
    if !it.index.declared.contains_key(other) {
        return it.report_at(at.key("name"), title, "second");
    }
    let first = it.topics().nth(it.index.declared[other]).key("name").bytes();
    it.report(Problem::new(title, at.key("name").bytes(), "second").with_context(first, "first"));
}

/// Whether Kafka accepts this as the name of a topic.
pub fn can_name_a_topic(name: &str) -> bool {
    let letter = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    (1..=249).contains(&name.len()) && name.chars().all(letter) && name != "." && name != ".."
}

/// Reports everything that keeps a topic from being created on this cluster.
pub fn check_topic(it: &mut Checker<'_>, topic: &Topic, at: JsonLocation<'_>, broker: &BrokerConfig) {
    let name = topic.name.as_str();
    if !can_name_a_topic(name) {
        it.report_at(
            at.key("name"),
            format!("`{name}` cannot name a topic"),
            "1 to 249 letters, digits, `.`, `_`, `-`",
        );
    } else if name == "__cluster_metadata" {
        it.report_at(
            at.key("name"),
            "`__cluster_metadata` is the controllers' own log",
            "choose another name",
        );
    } else if name != OFFSETS_TOPIC && name_in_metrics(name) == OFFSETS_TOPIC {
        it.report_at(
            at.key("name"),
            format!("`{name}` and `{OFFSETS_TOPIC}` cannot both exist: {SAME_METRICS}"),
            "choose another name",
        );
    }
    if topic.assignment.is_none() && topic.partitions == 0 {
        it.report_at(at.key("partitions"), format!("`{name}` has no partitions"), "at least 1");
    }
    replicas(it, topic, at);
    // `min.insync.replicas` may be above the number of replicas, which then counts: `Partition.effectiveMinIsr`.
    check_settings(it, &topic.config, at.key("config"), TopicConfig::of_broker(broker));
}

/// Reports the settings of a topic that Kafka refuses, alone or together. `onto` has the settings that the topic does
/// not set. Returns all settings.
pub fn check_settings(
    it: &mut Checker<'_>,
    config: &Config,
    at: JsonLocation<'_>,
    onto: TopicConfig,
) -> TopicConfig {
    config::check_with_relations(it, config, at, onto)
}

fn replicas(it: &mut Checker<'_>, topic: &Topic, at: JsonLocation<'_>) {
    let brokers = it.scenario.topology.brokers;
    let brokers_at = it.root.key("topology").key("brokers").bytes();
    let Some(assignment) = &topic.assignment else {
        if topic.replication == 0 {
            it.report_at(at.key("replication"), format!("`{}` has no replicas", topic.name), "at least 1");
        } else if topic.replication > brokers {
            let title = format!("`{}` cannot have {} replicas", topic.name, topic.replication);
            let problem = Problem::new(
                title,
                at.key("replication").bytes(),
                format!("more than the {brokers} brokers"),
            );
            it.report(problem.with_context(brokers_at, "brokers"));
        }
        return;
    };
    let at_list = at.key("assignment");
    if assignment.is_empty() {
        it.report_at(at_list, format!("`{}` has no partitions", topic.name), "at least one list of brokers");
    }
    if at.key("partitions").exists() && topic.partitions as usize != assignment.len() {
        let title = format!(
            "`{}` has {} partitions, but `assignment` has {} lists",
            topic.name,
            topic.partitions,
            assignment.len()
        );
        let problem = Problem::new(title, at_list.name(), "needs one list for each partition");
        it.report(
            problem.with_context(at.key("partitions").bytes(), "partitions").with_help(UNASSIGN.to_string()),
        );
    }
    for (i, replicas) in assignment.iter().enumerate() {
        if replicas.is_empty() {
            it.report_at(
                at_list.nth(i),
                format!("{}-{i} has no replicas", topic.name),
                "at least one broker",
            );
        }
        if has_too_many_replicas(it, replicas, at_list.nth(i)) {
            continue;
        }
        for (j, broker) in replicas.iter().enumerate() {
            if !(1..=brokers).contains(broker) {
                let problem = Problem::new(
                    format!("there is no broker {broker}; there are brokers 1 to {brokers}"),
                    at_list.nth(i).nth(j).bytes(),
                    "unknown broker",
                );
                it.report(
                    problem.with_context(brokers_at.clone(), "brokers").with_help(UNASSIGN.to_string()),
                );
            } else if replicas[..j].contains(broker) {
                let title = format!("broker {broker} is listed twice for {}-{i}", topic.name);
                it.report_at(at_list.nth(i).nth(j), title, "second time");
            }
        }
        let first = assignment[0].len();
        if replicas.len() != first && !replicas.is_empty() && !at.key("replication").exists() {
            let title = format!(
                "{name}-{i} has {}, but {name}-0 has {first}: Kafka rejects that",
                counted(replicas.len(), "replica"),
                name = topic.name
            );
            let problem = Problem::new(title, at_list.nth(i).bytes(), "needs as many brokers");
            it.report(problem.with_context(at_list.nth(0).bytes(), "as here"));
        }
        if at.key("replication").exists() && replicas.len() != topic.replication as usize {
            let title = format!(
                "{}-{i} has {} replicas, but `replication` is {}",
                topic.name,
                replicas.len(),
                topic.replication
            );
            let problem = Problem::new(title, at_list.nth(i).bytes(), "needs one broker for each replica");
            it.report(problem.with_context(at.key("replication").bytes(), "replicas"));
        }
    }
}

/// Checks the network and the clocks.
fn surroundings(it: &mut Checker<'_>, at: JsonLocation<'_>) {
    let topology = &it.scenario.topology;
    let network = at.key("network");
    check_loss(it, topology.network.loss.0, network.key("loss"));
    for (key, links) in
        [("within_racks", &topology.network.within_racks), ("between_racks", &topology.network.between_racks)]
    {
        let (Some(links), here) = (links, network.key(key)) else { continue };
        if let Some(loss) = links.loss {
            check_loss(it, loss.0, here.key("loss"));
        }
        if *links == RackLinks::default() {
            it.report_at(here, "these links have no settings", "needs `latency`, `bandwidth` or `loss`");
        } else if topology.racks().next().is_none() {
            it.report_at(here, "the brokers are in no racks", "needs `racks` in `topology`");
        }
    }
    for (i, link) in topology.network.links.iter().enumerate() {
        let here = network.key("links").nth(i);
        for (key, end) in [("from", &link.from), ("to", &link.to)] {
            needs_fixed_node(it, end, here.key(key));
        }
        if let Some(loss) = link.loss {
            check_loss(it, loss.0, here.key("loss"));
        }
        if link.latency.is_none() && link.bandwidth.is_none() && link.loss.is_none() {
            it.report_at(here, "this link has no settings", "needs `latency`, `bandwidth` or `loss`");
        }
    }
    for (i, machine) in topology.network.machines.iter().enumerate() {
        needs_fixed_node(it, &machine.node, network.key("machines").nth(i).key("node"));
    }
    for (i, clock) in topology.clocks.iter().enumerate() {
        let here = at.key("clocks").nth(i);
        needs_fixed_node(it, &clock.node, here.key("node"));
        drift(it, clock.drift_ppm, here.key("drift_ppm"));
    }
}

/// Reports a clock that would stop, run backwards or be far too fast.
pub fn drift(it: &mut Checker<'_>, ppm: i32, at: JsonLocation<'_>) {
    if !(-500_000..=1_000_000).contains(&ppm) {
        it.report_at(at, format!("a clock cannot drift by {ppm} ppm"), "expected -500000 to 1000000");
    }
}

fn check_loss(it: &mut Checker<'_>, loss: Ratio, at: JsonLocation<'_>) {
    if loss.0 >= loss.1 {
        let problem = Problem::new("this link would lose every message", at.bytes(), "must be less than 1");
        it.report(problem.with_help("use a `network_partition` to lose every message".to_string()));
    }
}

/// Reports a zone that is no rack, and nodes that `zones` cannot place.
pub fn zones(it: &mut Checker<'_>) {
    for (zone, nodes) in &it.scenario.topology.zones {
        let at = it.root.key("topology").key("zones").key(zone);
        it.needs_rack(zone, at, "");
        for (nth, node) in nodes.iter().enumerate() {
            match node {
                Selector::Controller(_)
                | Selector::ZooKeeper(_)
                | Selector::Client(_)
                | Selector::Set(SetKind::App | SetKind::Group, _) => it.needs_node(node, at.nth(nth), ""),
                _ => it.report_at(
                    at.nth(nth),
                    format!("`zones` cannot place `{node}`"),
                    "a controller, a client, app:NAME or group:NAME; `racks` places brokers",
                ),
            }
        }
    }
}

/// Reports a role where a setting needs fixed nodes: roles are known only during the run.
pub fn needs_fixed_node(it: &mut Checker<'_>, selector: &Selector, at: JsonLocation<'_>) {
    match selector {
        Selector::Broker(_)
        | Selector::Controller(_)
        | Selector::ZooKeeper(_)
        | Selector::Client(_)
        | Selector::All(_)
        | Selector::Set(..)
        | Selector::Rack(_) => {
            it.needs_node(selector, at, "");
        }
        _ => it.report_at(
            at,
            format!("`{selector}` is a role, but this setting needs fixed nodes"),
            "use a node's name, or a group such as all:brokers",
        ),
    }
}
