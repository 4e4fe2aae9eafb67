//! Notes about settings that a scenario may have, but that do not do what their author probably wants.

use std::collections::BTreeSet;

use trial_model::{
    config::{BrokerConfig, KafkaRange},
    protocol::quotas::EntityName,
    units::NodeId,
};
use trial_sim::simulate::broker_config;

use super::{
    Scenario,
    file::{Action, Actor, Fault, TRANSACTIONAL_ID, Topology, Trigger},
    min_insync,
    values::Span,
};

/// The notes about a scenario, one sentence each.
pub fn notes(scenario: &Scenario) -> Vec<String> {
    let topology = &scenario.topology;
    let mut notes: Vec<String> = min_insync::note(topology).into_iter().collect();
    notes.extend(min_insync_above_replicas(scenario));
    notes.extend(impossible_times(topology));
    notes.extend(impossible_share_limits(topology));
    notes.extend(small_segments(scenario));
    notes.extend(short_sessions(topology));
    notes.extend(slow_network(topology));
    notes.extend(imbalance(topology));
    notes.extend(threads_without_costs(topology));
    notes.extend(threads_without_data(topology));
    notes.extend(quota_without_effect(scenario));
    notes.extend(flush_ms(scenario));
    notes.extend(late_flusher(scenario));
    notes.extend(offsets_topic(scenario));
    notes.extend(shared_transactional_id(scenario));
    notes.extend(super::client_notes::notes(scenario));
    notes
}

/// Kafka would not start, but the simulation does: older scenarios have such values.
fn impossible_times(topology: &Topology) -> Option<String> {
    let nodes = (1..=topology.brokers).map(NodeId::broker);
    let orders = nodes.flat_map(|node| broker_config(topology, node).broken_orders());
    let wrong = orders.into_iter().find(|order| order.noted.is_some())?;
    Some(format!("Kafka does not start with these settings. {wrong}"))
}

/// The same for the ranges of share groups.
fn impossible_share_limits(topology: &Topology) -> Option<String> {
    BrokerConfig::KEYS.iter().find_map(|row| {
        let (key, Some(KafkaRange::Within(least, most))) = (row.name, row.in_kafka) else { return None };
        let configs = topology.node_config.values().chain([&topology.broker_config]);
        let mut values = configs.filter_map(|config| config.get(key)?.0.trim().parse::<u64>().ok());
        let value = values.find(|it| !(least..=most).contains(it))?;
        Some(format!(
            "Kafka does not start with these settings. `{key}` ({value}) must be from {least} to {most}"
        ))
    })
}

/// A topic whose `segment.bytes` an upgrade makes invalid.
fn small_segments(scenario: &Scenario) -> Option<String> {
    let topology = &scenario.topology;
    let first = (1..=topology.brokers).map(|nth| topology.release_of(NodeId::broker(nth))).min()?;
    let upgrade = |fault: &Fault| if let Action::Upgrade(it) = &fault.act { it.release() } else { None };
    let last = scenario.faults.iter().filter_map(upgrade).max()?;
    let (least, altered) = (last.least_segment_bytes(), scenario.altered_topics());
    topology.topics.iter().chain(scenario.created_topics()).chain(&altered).find_map(|topic| {
        let (name, bytes) = (&topic.name, topic.config.get("segment.bytes")?.0.trim().parse::<u64>().ok()?);
        (first.least_segment_bytes()..least).contains(&bytes).then(|| {
            format!(
                "`segment.bytes` of `{name}` is {bytes}. A broker with this topic does not start after the upgrade to {last} \
                 (KAFKA-19080). Raise it to {least} first"
            )
        })
    })
}

/// Clients authenticate again after 85 % of a session at the earliest.
fn short_sessions(topology: &Topology) -> Option<String> {
    const KEY: &str = "connections.max.reauth.ms";
    let millis: u64 = topology.security.as_ref()?.config.get(KEY)?.0.trim().parse().ok()?;
    (1..=1_000 * 100 / 85).contains(&millis).then(|| {
        format!("`{KEY}` is {millis}, but a connection may authenticate again only once a second. Busy clients will be rejected")
    })
}

/// Brokers give up a registration or a heartbeat that is not answered within `broker.heartbeat.interval.ms`.
fn slow_network(topology: &Topology) -> Option<String> {
    let way = topology.network.latency.mean.0;
    let interval = |node| broker_config(topology, node).broker_heartbeat_interval_ms;
    let node = (1..=topology.brokers).map(NodeId::broker).find(|node| interval(*node) <= way * 2)?;
    Some(format!(
        "{node} cannot register in the simulated network: it waits {} ms for a response (`broker.heartbeat.interval.ms`), \
         and a message takes {} ms to the controller and as long back",
        interval(node).as_millis(),
        way.as_millis()
    ))
}

/// A topic that asks for more replicas in sync than it has.
fn min_insync_above_replicas(scenario: &Scenario) -> Option<String> {
    const KEY: &str = "min.insync.replicas";
    let mut topics = scenario.topology.topics.iter().chain(scenario.created_topics());
    let (name, min, replicas) = topics.find_map(|topic| {
        let min: u32 = topic.config.get(KEY)?.0.trim().parse().ok()?;
        let assigned = topic.assignment.as_ref().and_then(|all| all.first());
        let replicas = assigned.map_or(topic.replication as usize, Vec::len);
        (min as usize > replicas).then_some((&topic.name, min, replicas))
    })?;
    Some(format!("`{KEY}` of `{name}` is {min} and counts as {replicas}, as many replicas as the topic has"))
}

fn imbalance(topology: &Topology) -> Option<String> {
    const KEY: &str = "leader.imbalance.per.broker.percentage";
    let mut configs = topology.node_config.values().chain([&topology.controller_config]);
    configs
        .any(|config| config.contains_key(KEY))
        .then(|| format!("`{KEY}` has no effect: the controller moves every leadership back, as Kafka does"))
}

fn threads_without_data(topology: &Topology) -> Option<String> {
    const KEY: &str = "num.recovery.threads.per.data.dir";
    let is_set =
        topology.node_config.values().chain([&topology.broker_config]).any(|it| it.contains_key(KEY));
    (is_set && topology.log_recovery.is_none())
        .then(|| format!("`{KEY}` has no effect without `log_recovery` in the topology"))
}

/// Threads that the scenario counts, but does not simulate.
fn threads_without_costs(topology: &Topology) -> Option<String> {
    let shared = [&topology.broker_config, &topology.controller_config];
    let mut configs = topology.node_config.values().chain(shared);
    let key = configs.find_map(|config| {
        ["num.io.threads", "num.network.threads"].into_iter().find(|key| config.contains_key(*key))
    })?;
    topology.request_costs.is_none().then(|| {
        format!("`{key}` has no effect without `request_costs` in the topology: servers work on every request at once")
    })
}

/// A quota for clients that the scenario does not have, or for threads that it does not simulate.
fn quota_without_effect(scenario: &Scenario) -> Option<String> {
    let setup = scenario.quota_setup()?;
    if scenario.topology.request_costs.is_none()
        && scenario.quotas().any(|it| it.request_percentage.is_some())
    {
        return Some(
            "`request_percentage` has no effect in a simulation without `request_costs` in the topology"
                .into(),
        );
    }
    let clients = || setup.clients.values().flat_map(|names| [&names.producing, &names.otherwise]);
    let is_for = |wanted: &Option<String>, name: &str| {
        wanted.as_deref().is_none_or(|it| it == name || it == EntityName::DEFAULT)
    };
    let unused = scenario.quotas().find(|it| {
        !clients().any(|client| is_for(&it.user, &client.user) && is_for(&it.client_id, &client.client_id))
    })?;
    // A scenario without clients is one for `trial serve`.
    (!setup.clients.is_empty()).then(|| {
        format!("the quota of {} applies to no client of the workload: a client id is the name of a process, unless `client.id` sets it", unused.entity())
    })
}

/// `flush.ms` without the interval at which the log flusher looks at the logs.
fn flush_ms(scenario: &Scenario) -> Option<String> {
    let topology = &scenario.topology;
    let configs = (1..=topology.brokers).map(|nth| broker_config(topology, NodeId::broker(nth)));
    let configs: Vec<_> = configs.collect();
    if configs.iter().any(|config| config.log_flush_scheduler_interval().is_some()) {
        return None;
    }
    let topics = topology.topics.iter().chain(scenario.created_topics());
    let mut keys: BTreeSet<&str> =
        topics.filter(|topic| topic.config.contains_key("flush.ms")).map(|_| "flush.ms").collect();
    keys.extend(
        configs.iter().filter(|it| it.log_flush_interval_ms.is_some()).map(|_| "log.flush.interval.ms"),
    );
    let key = keys.first()?;
    Some(format!(
        "`{key}` flushes at most once, `log.initial.task.delay.ms` after the start of a broker. Set \
         `log.flush.scheduler.interval.ms`, too"
    ))
}

/// A log flusher that begins its work after a fault that takes what is not flushed.
fn late_flusher(scenario: &Scenario) -> Option<String> {
    let loses = |fault: &&Fault| {
        matches!(&fault.act, Action::Crash(crash) if crash.lose_unsynced) && fault.when.trigger().is_some()
    };
    let at = |fault: &Fault| match fault.when.trigger() {
        Some(Trigger::At(time)) => Some(time + fault.when.delay()),
        _ => None,
    };
    let first = scenario.faults.iter().filter(loses).filter_map(at).min()?;
    let topology = &scenario.topology;
    let late =
        (1..=topology.brokers).map(|nth| broker_config(topology, NodeId::broker(nth))).find(|config| {
            config.log_flush_scheduler_interval().is_some() && config.log_initial_task_delay_ms > first
        })?;
    Some(format!(
        "the log flusher begins {} after its broker (`log.initial.task.delay.ms`), and the first power loss comes at {}",
        Span(late.log_initial_task_delay_ms),
        Span(first)
    ))
}

/// Several clients of one entry with the same `transactional.id`.
fn shared_transactional_id(scenario: &Scenario) -> Option<String> {
    let (producer, id) = scenario.workload.iter().find_map(|actor| match actor {
        Actor::Producer(it) if it.count > 1 && it.transactions.is_some() => {
            Some((it, it.config.get(TRANSACTIONAL_ID)?))
        }
        _ => None,
    })?;
    Some(format!(
        "the {} clients of `{}` share the `{TRANSACTIONAL_ID}` `{}`: the last one that starts fences the others, which \
         send nothing more. Without this key, each has its own",
        producer.count, producer.name, id.0
    ))
}

/// `__consumer_offsets` cannot have more replicas than there are brokers.
fn offsets_topic(scenario: &Scenario) -> Option<String> {
    let topology = &scenario.topology;
    let has_group = |actor: &Actor| matches!(actor, Actor::Consumer(consumer) if consumer.group.is_some());
    if !scenario.workload.iter().any(has_group) {
        return None;
    }
    let brokers = (1..=topology.brokers).map(NodeId::broker);
    let factors = brokers.map(|node| broker_config(topology, node).offsets_topic_replication_factor);
    let least = factors.min().filter(|least| u32::from(*least) > topology.brokers)?;
    let there = match topology.brokers {
        1 => "there is 1 broker".to_owned(),
        brokers => format!("there are {brokers} brokers"),
    };
    Some(format!(
        "`offsets.topic.replication.factor` is {least}, but {there}. So `__consumer_offsets` cannot be created, and no \
         group gets a coordinator. Set the key in `broker_config`"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn threads_without_costs_are_noted() {
        for (costs, noted) in [("", true), (r#""request_costs": {},"#, false)] {
            let text = format!(
                r#"{{ "version": 1, "name": "threads",
                  "topology": {{ "controllers": 1, "brokers": 1, {costs} "broker_config": {{ "num.io.threads": 2 }} }},
                  "phases": {{ "chaos": "1s" }} }}"#
            );
            let scenario = crate::scenario::load(&text, &[]).expect("the scenario is valid");
            let is_noted =
                notes(&scenario).iter().any(|note| note.starts_with("`num.io.threads` has no effect"));
            assert_eq!(is_noted, noted, "{costs}");
        }
    }
}
