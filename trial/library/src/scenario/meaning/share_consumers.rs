//! Checks the members of share groups.

use trial_model::{config::ConsumerConfig, units::NodeId};
use trial_sim::simulate::broker_config;

use super::{Checker, config};
use crate::scenario::{
    file::{AcknowledgementMode, Actor, OnFailure, ShareConsumer},
    text::JsonLocation,
};

/// The keys of a consumer that have an effect in a share group.
const KEYS: [&str; 13] = [
    "allow.auto.create.topics",
    "client.id",
    "client.rack",
    "fetch.max.bytes",
    "fetch.max.wait.ms",
    "fetch.min.bytes",
    "max.poll.records",
    "metadata.max.age.ms",
    "reconnect.backoff.max.ms",
    "reconnect.backoff.ms",
    "request.timeout.ms",
    "retry.backoff.max.ms",
    "retry.backoff.ms",
];

pub fn check(it: &mut Checker<'_>, member: &ShareConsumer, at: JsonLocation<'_>) {
    let (scenario, name) = (it.scenario, &member.name);
    if scenario.topology.has_zookeeper() || scenario.second_cluster.is_some() {
        it.report_at(
            at,
            "share groups need a single cluster with KRaft",
            "not with ZooKeeper or `second_cluster`",
        );
    }
    it.needs_topic(&member.topic, at.key("topic"), &format!("`{name}` cannot read: "));
    let is_consumer_group =
        |actor: &Actor| actor.group() == Some(&*member.group) && !matches!(actor, Actor::ShareConsumer(_));
    if member.group.trim().is_empty() || member.group.len() > 249 {
        it.report_at(at.key("group"), format!("the group of `{name}` needs a name"), "1 to 249 characters");
    } else if scenario.workload.iter().any(is_consumer_group) {
        it.report_at(
            at.key("group"),
            format!("`{}` is a consumer group", member.group),
            "a share group needs a name of its own",
        );
    }
    let known = config::check(it, &member.config, at.key("config"), ConsumerConfig::default());
    for key in member.config.keys().filter(|key| known.get(key).is_some() && !KEYS.contains(&key.as_str())) {
        let label =
            "a share group takes its settings from the brokers: see `group.share.` in `trial settings`";
        it.report_at(at.key("config").key(key), format!("`{key}` has no effect in a share consumer"), label);
    }
    let acknowledges_itself = member.fails.is_some_and(|it| it.then != OnFailure::Restart);
    for (key, _) in
        [("renews", member.renews), ("fails", acknowledges_itself)].into_iter().filter(|(_, is_set)| *is_set)
    {
        if member.acknowledges == AcknowledgementMode::Implicit {
            it.report_at(
                at.key(key),
                format!("`{name}` can only accept records"),
                r#"needs "acknowledges": "explicit""#,
            );
        }
    }
    if member.fails.is_some_and(|it| it.every == 0) {
        it.report_at(at.key("fails").key("every"), "`every` counts offsets", "must be at least 1");
    }
    // `broker_config` needs valid settings.
    if !it.problems.is_empty() {
        return;
    }
    let (brokers, broker) = (scenario.topology.brokers, broker_config(&scenario.topology, NodeId::broker(1)));
    let factors = [
        ("offsets.topic.replication.factor", broker.offsets_topic_replication_factor),
        (
            "share.coordinator.state.topic.replication.factor",
            broker.share_coordinator_state_topic_replication_factor,
        ),
    ];
    if let Some((key, factor)) = factors.into_iter().find(|(_, factor)| u32::from(*factor) > brokers) {
        let title = format!("`{name}` gets no coordinator: `{key}` is {factor}");
        it.report_at(at.key("group"), title, format!("set it to at most {brokers} in `broker_config`"));
    } else if !broker.keeps_share_limits() {
        let label = "the count of deliveries and the record locks must lie between their `min` and `max`, and the reset cannot be `none`";
        it.report_at(at.key("group"), "the brokers reject their settings for share groups", label);
    }
}
