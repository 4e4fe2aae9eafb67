//! Which topics and groups a mirror takes, and what their copies and its own topics are called.

use alloc::{format, string::String, vec, vec::Vec};

use crate::{
    client::pattern::Pattern,
    config::{MirrorConfig, ReplicationPolicy, TextSetting},
    protocol::{NamedPartition, TopicName, topics::NewTopic},
};

/// The regular expressions of a list such as `orders.*, audit`.
pub fn patterns(list: &TextSetting) -> impl Iterator<Item = Pattern> + '_ {
    list.0.split(',').map(str::trim).filter(|it| !it.is_empty()).map(|it| Pattern(it.into()))
}

fn is_listed(list: &TextSetting, name: &str) -> bool {
    patterns(list).any(|pattern| pattern.fits(name))
}

impl MirrorConfig {
    /// Whether a topic of the source is copied. Internal topics never are, nor topics that came from the target.
    pub fn copies(&self, topic: &str) -> bool {
        let is_internal = topic.starts_with("__")
            || topic.starts_with('.')
            || topic.ends_with(".checkpoints.internal")
            || (topic.starts_with("mm2") && topic.ends_with(".internal"));
        let origins = topic.rsplit_once('.').map_or("", |(origins, _)| origins);
        let is_cycle = self.replication_policy_class == ReplicationPolicy::Default
            && origins.split('.').any(|alias| alias == &*self.target_cluster_alias.0);
        !is_internal && !is_cycle && is_listed(&self.topics, topic) && !is_listed(&self.topics_exclude, topic)
    }

    /// Whether the offsets of a group are translated.
    pub fn translates(&self, group: &str) -> bool {
        self.emit_checkpoints_enabled
            && is_listed(&self.groups, group)
            && !is_listed(&self.groups_exclude, group)
    }

    /// Whether a topic setting is copied.
    pub fn copies_setting(&self, key: &str) -> bool {
        !is_listed(&self.config_properties_exclude, key)
    }

    /// The name of a topic's copy in the target.
    pub fn copy_of(&self, topic: &str) -> String {
        match self.replication_policy_class {
            ReplicationPolicy::Default => format!("{}.{topic}", self.source_cluster_alias.0),
            ReplicationPolicy::Identity => topic.into(),
        }
    }

    /// The partition in the target that gets the records of one in the source.
    pub(super) fn target_of(&self, source: &NamedPartition) -> NamedPartition {
        NamedPartition {
            topic: self.copy_of(source.topic.as_str()).as_str().into(),
            partition: source.partition,
        }
    }

    /// The topic in the source that says which offsets of the two clusters belong together.
    pub fn syncs_topic(&self) -> NewTopic {
        let name = format!("mm2-offset-syncs.{}.internal", self.target_cluster_alias.0);
        compacted(&name, self.offset_syncs_topic_replication_factor)
    }

    /// The topic in the target that says how far the mirror has copied.
    pub fn offsets_topic(&self) -> NewTopic {
        let name = format!("mm2-offsets.{}.internal", self.source_cluster_alias.0);
        compacted(&name, self.offset_storage_replication_factor)
    }

    /// The topic in the target with the translated offsets of groups.
    pub fn checkpoints_topic(&self) -> NewTopic {
        let name = format!("{}.checkpoints.internal", self.source_cluster_alias.0);
        compacted(&name, self.checkpoints_topic_replication_factor)
    }
}

fn compacted(name: &str, replication_factor: u16) -> NewTopic {
    let config = vec![("cleanup.policy".into(), "compact".into())];
    NewTopic {
        name: TopicName::from(name),
        partitions: 1,
        replication_factor,
        assignment: Vec::new(),
        config,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn internal_topics_and_cycles_are_not_copied() {
        let config = MirrorConfig::default();
        let all =
            ["orders", "eu.orders", "__consumer_offsets", "target.orders", "eu.target.orders", "a.replica"];
        let copied: Vec<&str> = all.into_iter().filter(|topic| config.copies(topic)).collect();
        assert_eq!(copied, ["orders", "eu.orders"]);
        assert!(!config.copies(config.syncs_topic().name.as_str()));
        assert_eq!(config.copy_of("orders"), "source.orders");
    }

    #[test]
    fn lists_name_whole_names() {
        let mut config = MirrorConfig::default();
        config.set("topics", "orders, pay.*").expect("the key exists");
        config
            .set("replication.policy.class", "org.apache.kafka.connect.mirror.IdentityReplicationPolicy")
            .expect("the policy exists");
        assert_eq!(["orders", "orders-2", "payments"].map(|it| config.copies(it)), [true, false, true]);
        assert_eq!(config.copy_of("orders"), "orders");
        assert!(config.translates("billing") && !config.translates("console-consumer-7"));
        assert!(config.copies_setting("cleanup.policy") && !config.copies_setting("min.insync.replicas"));
    }
}
