//! Checks operators and their actions.

use trial_model::{
    config::{BrokerConfig, TopicConfig},
    protocol::features::TRANSACTION_VERSION,
};
use trial_sim::scenario::operations::{ClusterChange, Part};

use super::{Checker, Problem, quotas, servers, topology, workload};
use crate::scenario::{
    file::{Admin, AdminAction, Config},
    text::JsonLocation,
    values::{Selector, Setting},
};

pub fn check(it: &mut Checker<'_>, admin: &Admin, at: JsonLocation<'_>) {
    let name = &admin.name;
    match (&admin.every, admin.ops.is_empty()) {
        (Some(every), false) if every.0.is_zero() => {
            it.report_at(at.key("every"), format!("`every` of `{name}` is zero"), "more than 0s");
        }
        (Some(_), true) => {
            it.report_at(at.key("every"), format!("`{name}` has no actions"), "needs `ops`, too");
        }
        (None, false) => {
            it.report(Problem::new(
                format!("`{name}` never does any of these `ops`"),
                at.key("ops").name(),
                "needs `every`, too",
            ));
        }
        (None, true) if admin.steps.is_empty() => {
            let title = format!("`{name}` has no actions");
            it.report(Problem::new(title, at.own_key("name"), "needs `steps`, or `every` and `ops`"));
        }
        _ => {}
    }
    for (i, step) in admin.steps.iter().enumerate() {
        let here = at.key("steps").nth(i);
        workload::late_step(it, here.key("at"), step.at);
        check_action(it, &step.act, here.key("do").variant(), name);
    }
    for (i, action) in admin.ops.iter().enumerate() {
        check_action(it, action, at.key("ops").nth(i).variant(), name);
    }
}

/// Reports names that do not exist, changes that the cluster refuses, and what the action itself calls a mistake.
fn check_action(it: &mut Checker<'_>, action: &AdminAction, at: JsonLocation<'_>, name: &str) {
    let title = format!("`{name}` cannot do this: ");
    for (key, part) in action.clone().parts() {
        let here = at.key(key);
        match part {
            Part::Topic(topic) => it.needs_topic(topic, here, &title),
            Part::Partition(partition) => it.needs_partition(partition, here, &title),
            Part::Partitions(partitions) => workload::all_partitions(it, partitions, here, &title),
            Part::Group(group) => it.needs_group(group, here, &title),
            Part::Broker(broker) => needs_broker(it, *broker, here),
            Part::NewTopic(_) => {}
        }
    }
    if it.scenario.topology.has_zookeeper() && action.name() == "cancel_reassignment" {
        return it.report_at(at, "`cancel_reassignment` needs KRaft", "not with ZooKeeper");
    }
    if let Some(change) = action.change() {
        if it.scenario.topology.has_zookeeper() && needs_kraft(change) {
            return it.report_at(at, format!("`{}` needs KRaft", action.name()), "not with ZooKeeper");
        }
        check_change(it, change, at);
    }
    if let Some(mistake) = action.mistake() {
        let help = mistake.unknown.and_then(|(wrong, names)| it.suggest(&wrong, names));
        let title = format!("{title}{}", mistake.title);
        it.report(Problem::new(title, at.key(mistake.key).bytes(), mistake.label).with_help(help));
    }
}

fn needs_kraft(change: ClusterChange<'_>) -> bool {
    use ClusterChange::{BrokerSettings, Brokers, Feature, GroupSettings, LogDir, Voter};
    matches!(change, Brokers | LogDir(..) | Voter(_) | BrokerSettings(_) | GroupSettings(_))
        || matches!(change, Feature(name) if name != TRANSACTION_VERSION)
}

fn needs_broker(it: &mut Checker<'_>, broker: u32, at: JsonLocation<'_>) {
    let brokers = it.scenario.topology.brokers;
    if !(1..=brokers).contains(&broker) {
        it.report_at(
            at,
            format!("there is no broker {broker}; there are brokers 1 to {brokers}"),
            "unknown broker",
        );
    }
}

/// Reports wanted replicas that the controller would refuse.
fn check_replicas(it: &mut Checker<'_>, replicas: &[u32], at: JsonLocation<'_>) {
    if replicas.is_empty() {
        it.report_at(at, "a partition needs at least one replica", "name a broker by its number");
    }
    if topology::has_too_many_replicas(it, replicas, at) {
        return;
    }
    for (nth, broker) in replicas.iter().enumerate() {
        needs_broker(it, *broker, at.nth(nth));
        if replicas[..nth].contains(broker) {
            it.report_at(at.nth(nth), format!("broker {broker} is listed twice"), "second time");
        }
    }
}

fn check_change(it: &mut Checker<'_>, change: ClusterChange<'_>, at: JsonLocation<'_>) {
    match change {
        ClusterChange::NewTopic(topic) => {
            // Errors in the brokers' configuration are reported there, not here.
            let mut broker = BrokerConfig::default();
            for (key, setting) in &it.scenario.topology.broker_config {
                let _ = broker.set(key, &setting.0);
            }
            topology::check_topic(it, topic, at, &broker);
            topology::check_created(it, topic, at);
        }
        ClusterChange::MorePartitions(name, total) => {
            topology::check_partitions(it, total.into(), at.key("total"));
            let Some((nth, topic)) = it.topic(name) else { return };
            let has = topic.partition_count();
            if total <= has {
                let title = format!("`{name}` already has {has} partitions");
                let problem = Problem::new(title, at.key("total").bytes(), "must be larger");
                it.report(problem.with_context(it.topics().nth(nth).key("partitions").bytes(), "set here"));
            }
        }
        ClusterChange::TopicSettings(name, config) => {
            let mut onto = TopicConfig::default();
            if let Some((_, topic)) = it.topic(name) {
                // Errors in these settings are reported where the topic is declared.
                topic.config.iter().for_each(|(key, setting)| drop(onto.set(key, &setting.0)));
            }
            // Without the setting, the topic has the default.
            let default = |key: &str| Setting(TopicConfig::default().get(key).unwrap_or_default());
            let settings = config.iter();
            let settings: Config = settings
                .map(|(key, value)| (key.clone(), value.clone().unwrap_or_else(|| default(key))))
                .collect();
            topology::check_settings(it, &settings, at.key("config"), onto);
        }
        ClusterChange::Replicas(replicas) => check_replicas(it, replicas, at.key("replicas")),
        ClusterChange::Quota(quota) => quotas::check_quota(it, quota, at),
        ClusterChange::Acl(acl) => super::security::check_change_of_acl(it, acl, at),
        ClusterChange::Password(set) => super::security::check_password(it, set, at),
        ClusterChange::LogDir(broker, dir) => {
            servers::needs_dir(it, &Selector::Broker(broker), dir, at.key("dir"))
        }
        ClusterChange::Voter(controller) => servers::needs_voter(it, controller, at.key("controller")),
        ClusterChange::BrokerSettings(config) => servers::dynamic_settings(it, config, at.key("config")),
        ClusterChange::GroupSettings(config) => servers::group_settings(it, config, at.key("config")),
        ClusterChange::NoTopic(_)
        | ClusterChange::UncleanLeaders(_)
        | ClusterChange::Feature(_)
        | ClusterChange::Brokers => {}
    }
}
