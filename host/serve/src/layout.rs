//! The layout of a cluster: its nodes, their settings and their ports.

use std::{collections::BTreeMap, net::SocketAddr, path::Path, sync::Arc};

use trial_model::{
    config::{BrokerConfig, ControllerConfig, ZooKeeperConfig},
    node::Role,
    protocol::topics::NewTopic,
    units::{NodeId, NodeSet},
};
use trial_secure::{Secure, Security};
use trial_wire::{ClusterBook, Endpoint};

use crate::{files::home::StartError, limits::Limits, net::streams::AddressBook};

/// The description of a cluster, for [`Cluster::start`](crate::Cluster::start).
#[derive(Clone, Debug)]
pub struct Layout {
    /// The cluster's name. A data directory belongs to one cluster. Clients see an id, which a new cluster draws at
    /// random and keeps in its data directories.
    pub cluster: String,
    /// The host name or address that all nodes listen on, and that clients are given.
    pub host: String,
    /// The port of the first broker. The other brokers and then the controllers use the ports after it. With 0 every
    /// node gets a free port.
    pub port: u16,
    /// The brokers and their settings.
    pub brokers: BTreeMap<NodeId, BrokerConfig>,
    /// The controllers and their settings.
    pub controllers: BTreeMap<NodeId, ControllerConfig>,
    /// ZooKeeper, in place of `controllers`. Its servers use their ports.
    pub zookeeper: Option<Ensemble>,
    /// The model's own clients. They run in this process, start only when [`Act::Restart`](crate::Act::Restart) asks
    /// for it, and then wait for commands.
    pub clients: BTreeMap<NodeId, Role>,
    /// The topics to create once all brokers serve requests.
    pub topics: Vec<NewTopic>,
    /// The limits of every broker and controller whose own settings do not change them.
    pub limits: Limits,
    /// The address of the metrics server; port 0 is any free port. Without an address no metrics are collected.
    pub metrics: Option<SocketAddr>,
    /// TLS, SASL and ACLs. [`secure`](Layout::secure) sets it.
    pub security: Option<Arc<Security>>,
}

/// The ZooKeeper of a cluster. One of the brokers is the controller then.
#[derive(Clone, Debug)]
pub struct Ensemble {
    /// The servers and their settings.
    pub servers: BTreeMap<NodeId, ZooKeeperConfig>,
    /// The settings of the broker that is the controller.
    pub controller: ControllerConfig,
}

impl Ensemble {
    /// Servers with ZooKeeper's default settings.
    pub fn of(servers: u32) -> Ensemble {
        let servers = (1..=servers).map(|nth| (NodeId::zookeeper(nth), ZooKeeperConfig::default()));
        Ensemble { servers: servers.collect(), controller: ControllerConfig::default() }
    }
}

impl Layout {
    /// Brokers and controllers with Kafka's default settings, on free ports of 127.0.0.1. [`SERVED`] makes the
    /// first election faster, and one or two brokers have the [`internal_topic_defaults`].
    pub fn of(brokers: u32, controllers: u32) -> Layout {
        let mut broker = BrokerConfig::default();
        for (key, value) in internal_topic_defaults(brokers) {
            broker.set(key, &value.to_string()).expect("these keys accept 1 and 2");
        }
        Layout {
            cluster: "trial".into(),
            host: "127.0.0.1".into(),
            port: 0,
            brokers: (1..=brokers).map(|nth| (NodeId::broker(nth), broker.clone())).collect(),
            controllers: (1..=controllers).map(|nth| (NodeId::controller(nth), served())).collect(),
            zookeeper: None,
            clients: BTreeMap::new(),
            topics: Vec::new(),
            limits: Limits::default(),
            metrics: None,
            security: None,
        }
    }

    /// Fails if a broker has settings that contradict each other, so that Kafka would not start it. Returns a sentence
    /// that names the broker, the keys and their values.
    ///
    /// Nodes start with such settings nevertheless: scenarios may have them.
    pub fn check_settings(&self) -> Result<(), String> {
        for (id, config) in &self.brokers {
            if let Some(order) = config.broken_orders().first() {
                return Err(format!("{id} cannot start: {order}"));
            }
        }
        Ok(())
    }

    /// Gives the cluster TLS, SASL or ACLs. What is made for that goes into the folder `security` below `data`. Call it
    /// after `host` is set. Fails with a sentence.
    pub fn secure(&mut self, wanted: &Secure, data: &Path) -> Result<(), String> {
        if self.zookeeper.is_some() {
            return Err("a cluster on ZooKeeper cannot be secure here: use controllers".into());
        }
        self.security = Some(Arc::new(Security::open(wanted, data, &self.host)?));
        Ok(())
    }

    pub(crate) fn secured(&self, book: ClusterBook) -> AddressBook {
        AddressBook { book, security: self.security.clone() }
    }

    /// A sentence for each internal topic that needs more brokers than there are. It says what will not work.
    pub fn missing_coordinators(&self) -> Vec<String> {
        let least = |of: fn(&BrokerConfig) -> u16| self.brokers.values().map(of).min().unwrap_or_default();
        let topics = [
            (
                "consumer groups and committed offsets",
                OFFSETS_REPLICAS,
                least(|it| it.offsets_topic_replication_factor),
            ),
            ("transactions", TRANSACTIONS_REPLICAS, least(|it| it.transaction_state_log_replication_factor)),
        ];
        let brokers = self.brokers.len();
        let there = if brokers == 1 { "is 1 broker".into() } else { format!("are {brokers} brokers") };
        let missing = topics.into_iter().filter(|(.., replicas)| usize::from(*replicas) > brokers);
        let note = |(what, key, replicas)| {
            format!(
                "{what} will not work: `{key}` is {replicas}, but there {there}. Set it to {brokers}, or leave it out"
            )
        };
        missing.map(note).collect()
    }

    /// All brokers, then all controllers or servers of ZooKeeper.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + '_ {
        let zookeepers = self.zookeeper.iter().flat_map(|it| it.servers.keys());
        self.brokers.keys().chain(self.controllers.keys()).chain(zookeepers).copied()
    }

    /// The voters of the metadata quorum, or the servers of ZooKeeper.
    pub(crate) fn voters(&self) -> NodeSet {
        self.nodes().skip(self.brokers.len()).collect()
    }

    /// The cluster as its data directories name it. Under the other way of coordination, a broker would take all its logs
    /// for those of deleted topics.
    pub(crate) fn owner_of_data(&self) -> String {
        format!("{}{}", self.cluster, if self.zookeeper.is_some() { " on ZooKeeper" } else { "" })
    }

    /// The addresses of all nodes, which follow from a fixed `port`. The cluster's id is not known here: its name
    /// stands in its place.
    ///
    /// Fails if `port` is 0, or leaves no room for the ports of all nodes.
    pub fn book(&self) -> Result<ClusterBook, StartError> {
        let mut endpoints = BTreeMap::new();
        for (node, nth) in self.nodes().zip(0u16..) {
            let port = self.port.checked_add(nth).filter(|_| self.port != 0).ok_or(StartError::Port)?;
            endpoints.insert(node, Endpoint { host: self.host.clone(), port });
        }
        Ok(self.book_of(endpoints))
    }

    pub(crate) fn book_of(&self, endpoints: BTreeMap<NodeId, Endpoint>) -> ClusterBook {
        let keeps = |config: &ControllerConfig| config.eligible_leader_replicas_enable;
        let racks = self.brokers.iter().filter_map(|(id, config)| Some((*id, config.broker_rack.filled()?)));
        ClusterBook {
            cluster: self.cluster.clone(),
            eligible_leader_replicas: self.zookeeper.is_none() && self.controllers.values().all(keeps),
            endpoints,
            racks: racks.collect(),
            ..ClusterBook::default()
        }
    }
}

/// The default of a controller setting in served clusters, as key and value: how long a voter waits before the very
/// first election. The time is short because the other controllers start quickly on the same machine, and users wait
/// for the cluster.
pub const SERVED: (&str, &str) = ("controller.quorum.first.election.timeout.ms", "50");

const OFFSETS_REPLICAS: &str = "offsets.topic.replication.factor";
const TRANSACTIONS_REPLICAS: &str = "transaction.state.log.replication.factor";

/// The defaults of broker settings in a served cluster with one or two brokers, as keys and values. Kafka's defaults ask
/// for three replicas of the internal topics, so groups and transactions would get no coordinator. Empty for more brokers.
pub fn internal_topic_defaults(brokers: u32) -> Vec<(&'static str, u32)> {
    match brokers {
        // As with Kafka's defaults, transactions go on while one of several brokers is down.
        1 | 2 => vec![
            (OFFSETS_REPLICAS, brokers),
            (TRANSACTIONS_REPLICAS, brokers),
            ("transaction.state.log.min.isr", 1),
            ("share.coordinator.state.topic.replication.factor", brokers),
            ("share.coordinator.state.topic.min.isr", 1),
        ],
        _ => Vec::new(),
    }
}

fn served() -> ControllerConfig {
    let mut config = ControllerConfig::default();
    config.set(SERVED.0, SERVED.1).expect("controller.quorum.first.election.timeout.ms accepts the default");
    config
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_election_is_early_unless_set_otherwise() {
        let mut layout = Layout::of(1, 3);
        for config in layout.controllers.values_mut() {
            let set = config.controller_quorum_first_election_timeout_ms;
            assert!(
                set.is_some_and(|first| first * 4 < config.controller_quorum_election_timeout_ms),
                "the first election timeout must be much shorter than the later ones: {set:?}"
            );
            config
                .set(SERVED.0, "-1")
                .expect("controller.quorum.first.election.timeout.ms accepts -1, Kafka's behaviour");
            assert_eq!(config.controller_quorum_first_election_timeout_ms, None);
        }
    }

    #[test]
    fn internal_topics_fit_the_brokers_unless_set_otherwise() {
        assert!((1..=4).all(|brokers| Layout::of(brokers, 1).missing_coordinators().is_empty()));
        assert_eq!(Layout::of(3, 1).brokers[&NodeId::broker(1)], BrokerConfig::default());
        let mut layout = Layout::of(2, 1);
        layout.set(TRANSACTIONS_REPLICAS, "3").expect("the value alone is valid");
        let notes = layout.missing_coordinators();
        assert!(notes.len() == 1 && notes[0].starts_with("transactions will not work"), "{notes:?}");
    }

    #[test]
    fn settings_that_kafka_refuses_together_are_found() {
        let mut layout = Layout::of(2, 1);
        assert_eq!(layout.check_settings(), Ok(()));
        let broker = layout.brokers.get_mut(&NodeId::broker(2)).expect("there are two brokers");
        broker.set("replica.lag.time.max.ms", "400").expect("the value alone is valid");
        let refused = layout.check_settings().expect_err("an idle fetch waits for 500 ms");
        assert!(refused.starts_with("broker-2 cannot start: `replica.fetch.wait.max.ms` (500)"), "{refused}");
    }
}
