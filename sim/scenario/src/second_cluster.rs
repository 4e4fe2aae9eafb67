//! A second cluster, the mirror between the two, and a failover: how a scenario file writes them.
//!
//! Each cluster is simulated in a world of its own, by a scenario of its own: see [`Scenario::of_other_cluster`].

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::{config::MirrorConfig, protocol::topics::NewTopic, rng::Rng};

use super::{
    file::{Actor, Config, Fault, Nemesis, RackLinks, Scenario, Topic, Topology},
    values::{Setting, Span},
};

/// A second cluster in another region. MirrorMaker 2 runs there, and copies the topics of the first cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SecondCluster {
    /// Its nodes and topics, as for the first cluster. Its nodes are called broker-1, controller-1 …, too.
    pub topology: Topology,
    /// Its own clients. One with the name of a client of the first cluster replaces that client after a failover.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub workload: Vec<Actor>,
    /// Its faults. Their selectors mean its own nodes, and `mirror`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<Fault>,
    /// More faults of this cluster, chosen at random by the seed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nemesis: Option<Nemesis>,
    /// The settings of MirrorMaker 2. Default: Kafka's.
    #[serde(default)]
    pub mirror: Mirror,
    /// Moves the clients from the source cluster to the target cluster. If left out, they stay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failover: Option<Failover>,
    /// If true, the two change their parts: the mirror reads this cluster, and runs in the first one. `--cluster` writes
    /// this. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_source: bool,
}

/// MirrorMaker 2. Faults name it `mirror`, in both clusters.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Mirror {
    /// The links between the regions, over which the mirror reads, such as `{ "latency": "40ms" }`. Default: as within the
    /// source cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub link: Option<RackLinks>,
    /// MirrorMaker's configuration, such as `"sync.group.offsets.enabled": true`.
    pub config: Config,
    /// Kafka configs for the consumer that reads the source, such as `"isolation.level": "read_committed"`.
    #[serde(skip_serializing_if = "Config::is_empty")]
    pub consumer_config: Config,
    /// Kafka configs for the producer that writes the target.
    #[serde(skip_serializing_if = "Config::is_empty")]
    pub producer_config: Config,
}

/// The producers, consumers and processors of the source cluster stop, and start again in the target cluster.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Failover {
    /// When the clients are shut down, such as `"20s"`. They never return to the source.
    pub at: Span,
    /// How much later they start in the target. Processes that have not ended by then are killed. Default: `"0s"`.
    #[serde(default)]
    pub downtime: Span,
    /// If true, the mirror goes on, and copies the rest when the source is back. Default: false, it is stopped when the
    /// clients start in the target.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keep_mirror: bool,
}

impl Failover {
    /// When the clients start in the target.
    pub fn done(&self) -> Span {
        Span(self.at.0.saturating_add(self.downtime.0))
    }
}

impl Mirror {
    /// MirrorMaker's settings. Those that it refuses are left out; the loader reports them.
    pub fn settings(&self) -> MirrorConfig {
        let mut config = MirrorConfig::default();
        self.config.iter().for_each(|(key, setting)| drop(config.set(key, &setting.0)));
        config
    }
}

impl Scenario {
    /// Whether a mirror writes into the first cluster.
    pub fn is_target(&self) -> bool {
        self.second_cluster.as_ref().is_some_and(|second| second.is_source)
    }

    /// The aliases of the first and the second cluster, if there are two.
    pub fn aliases(&self) -> Option<[String; 2]> {
        let config = self.second_cluster.as_ref()?.mirror.settings();
        let [source, target] =
            [config.source_cluster_alias, config.target_cluster_alias].map(|it| it.0.to_string());
        Some(if self.is_target() { [target, source] } else { [source, target] })
    }

    /// The failover, if there is one.
    pub fn failover(&self) -> Option<Failover> {
        self.second_cluster.as_ref()?.failover
    }

    /// The seed of the first cluster's nodes, network and faults. A cluster keeps it if the two change their places.
    pub fn cluster_seed(&self, seed: u64) -> u64 {
        if self.is_target() { Rng::named(seed, "cluster/target").next_u64() } else { seed }
    }

    /// The same scenario with the second cluster in the place of the first. Its runs are the same, but traces, explanations
    /// and pages are about that cluster. The clients that a failover brings to it are written out.
    pub fn of_other_cluster(&self) -> Option<Scenario> {
        let mut other = self.clone();
        other.swap_clusters()?;
        if other.is_target() {
            super::failover::receive_clients(&mut other, self);
        }
        Some(other)
    }

    /// Puts each cluster in the place of the other, and adds nothing. `None` if there is only one.
    pub fn swap_clusters(&mut self) -> Option<()> {
        let second = self.second_cluster.as_mut()?;
        std::mem::swap(&mut self.topology, &mut second.topology);
        std::mem::swap(&mut self.workload, &mut second.workload);
        std::mem::swap(&mut self.faults, &mut second.faults);
        std::mem::swap(&mut self.nemesis, &mut second.nemesis);
        second.is_source = !second.is_source;
        if let Some(kafka) = &mut self.kafka {
            std::mem::swap(&mut kafka.first_election, &mut kafka.second_cluster_election);
            std::mem::swap(&mut kafka.start, &mut kafka.second_cluster_start);
        }
        Some(())
    }

    /// The topics that the mirror creates in the first cluster: its own, and in the target the copies.
    pub(crate) fn mirror_topics(&self) -> Vec<Topic> {
        let Some(second) = &self.second_cluster else { return Vec::new() };
        let config = second.mirror.settings();
        if !second.is_source {
            return vec![as_topic(config.syncs_topic())];
        }
        // Without a second cluster of its own, this scenario has only the topics that the source's clients create.
        let (topology, workload) = (second.topology.clone(), second.workload.clone());
        let source = Scenario { topology, workload, second_cluster: None, ..self.clone() };
        let made = source.topics_of_clients();
        let all = source.topology.topics.iter().chain(source.created_topics()).chain(&made);
        let copies = all.filter(|topic| config.copies(&topic.name)).map(|topic| {
            let mut copy = Topic { name: config.copy_of(&topic.name), assignment: None, ..topic.clone() };
            (copy.partitions, copy.replication) = (topic.partition_count(), config.replication_factor.into());
            copy.config.retain(|key, _| config.copies_setting(key));
            copy
        });
        copies.chain([config.offsets_topic(), config.checkpoints_topic()].map(as_topic)).collect()
    }

    /// The topics that processors and the mirror create by themselves.
    pub fn topics_of_clients(&self) -> Vec<Topic> {
        let mut topics = self.changelogs();
        topics.extend(self.mirror_topics());
        topics
    }
}

fn as_topic(topic: NewTopic) -> Topic {
    Topic {
        name: topic.name.to_string(),
        partitions: topic.partitions,
        replication: topic.replication_factor.into(),
        assignment: None,
        config: topic.config.into_iter().map(|(key, value)| (key, Setting(value))).collect(),
    }
}
