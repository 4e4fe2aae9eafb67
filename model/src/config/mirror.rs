//! The settings of MirrorMaker 2, for one flow from a source cluster to a target cluster.

use super::*;

fn text(text: &str) -> TextSetting {
    TextSetting(text.into())
}

/// The topic settings that are not copied by default.
const KEPT_APART: &str = "follower.replication.throttled.replicas, leader.replication.throttled.replicas, \
    message.timestamp.difference.max.ms, log.message.timestamp.before.max.ms, log.message.timestamp.after.max.ms, \
    message.timestamp.type, unclean.leader.election.enable, min.insync.replicas";

config! {
    /// The settings of MirrorMaker 2.
    MirrorConfig {
        source_cluster_alias: TextSetting, "source.cluster.alias", text("source"), 0, 0, "the name of the cluster that is read";
        target_cluster_alias: TextSetting, "target.cluster.alias", text("target"), 0, 0, "the name of the cluster that is written";
        topics: TextSetting, "topics", text(".*"), 0, 0, "the topics that are copied: regular expressions, separated by commas";
        topics_exclude: TextSetting, "topics.exclude", text(r"mm2.*\.internal, .*\.replica, __.*"), 0, 0, "the topics that are not copied, although topics names them";
        groups: TextSetting, "groups", text(".*"), 0, 0, "the groups whose offsets are translated: regular expressions, separated by commas";
        groups_exclude: TextSetting, "groups.exclude", text("console-consumer-.*, connect-.*, __.*"), 0, 0, "the groups whose offsets are not translated, although groups names them";
        config_properties_exclude: TextSetting, "config.properties.exclude", text(KEPT_APART), 0, 0, "the topic settings that are not copied";
        replication_policy_class: ReplicationPolicy, "replication.policy.class", ReplicationPolicy::Default, 0, 0, "whether a copy is called source.orders or orders";
        replication_factor: u16, "replication.factor", 2, 1, 32_767, "how many replicas the copy of a topic has";
        refresh_topics_enabled: bool, "refresh.topics.enabled", true, 0, 0, "whether new topics and partitions are looked for";
        refresh_topics_interval_seconds: u64, "refresh.topics.interval.seconds", 600, 1, INT, "how often new topics and partitions are looked for";
        sync_topic_configs_enabled: bool, "sync.topic.configs.enabled", true, 0, 0, "whether changed topic settings are copied";
        sync_topic_configs_interval_seconds: u64, "sync.topic.configs.interval.seconds", 600, 1, INT, "how often changed topic settings are copied";
        offset_flush_interval_ms: Duration, "offset.flush.interval.ms", ms(60_000), 1, LONG, "how often the mirror stores how far it has copied. After a crash it copies the rest again",
            drawn [100, 1_000] in Base(1);
        offset_flush_timeout_ms: Duration, "offset.flush.timeout.ms", ms(5_000), 0, LONG, "how long a shutdown waits for acknowledgements";
        offset_lag_max: u64, "offset.lag.max", 100, 0, LONG, "after how many records the mirror notes which offsets belong together. A group may read so many again after a failover",
            drawn [0, 5, 20] in Base(2);
        refresh_groups_enabled: bool, "refresh.groups.enabled", true, 0, 0, "whether new groups are looked for";
        refresh_groups_interval_seconds: u64, "refresh.groups.interval.seconds", 600, 1, INT, "how often new groups are looked for. A group counts once it has committed an offset";
        emit_checkpoints_enabled: bool, "emit.checkpoints.enabled", true, 0, 0, "whether the committed offsets of groups are translated";
        emit_checkpoints_interval_seconds: u64, "emit.checkpoints.interval.seconds", 60, 1, INT, "how often the committed offsets of groups are translated";
        sync_group_offsets_enabled: bool, "sync.group.offsets.enabled", false, 0, 0, "whether translated offsets are committed in the target, for groups without members there";
        sync_group_offsets_interval_seconds: u64, "sync.group.offsets.interval.seconds", 60, 1, INT, "how often translated offsets are committed in the target";
        offset_syncs_topic_replication_factor: u16, "offset-syncs.topic.replication.factor", 3, 1, 32_767, "how many replicas the topic of offset syncs has, in the source";
        checkpoints_topic_replication_factor: u16, "checkpoints.topic.replication.factor", 3, 1, 32_767, "how many replicas the topic of checkpoints has, in the target";
        offset_storage_replication_factor: u16, "offset.storage.replication.factor", 3, 1, 32_767, "how many replicas the topic of the mirror's own offsets has, in the target";
    }
}
