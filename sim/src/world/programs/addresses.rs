//! The addresses and host names that programs know the nodes by. No real machine is reached by them.

use std::{collections::BTreeMap, net::Ipv4Addr};

use trial_model::units::{NodeId, NodeRole};
use trial_programs::Host;
use trial_wire::{ClusterBook, Endpoint};

use crate::{
    scenario::{
        Scenario,
        file::{Actor, Verify},
    },
    simulate::broker_config,
    trace::names::VERIFY,
};

/// The port of every broker.
pub const BROKER_PORT: u16 = 9092;
/// The name of all brokers together.
const KAFKA: &str = "kafka";

pub struct Addresses {
    nodes: BTreeMap<Ipv4Addr, NodeId>,
    pub hosts: Vec<Host>,
    pub brokers: u32,
}

/// Brokers are in 10.1.0.0/16, clients in 10.2.0.0/16, and controllers in 10.3.0.0/16.
pub fn address_of(node: NodeId) -> Ipv4Addr {
    let net = match node.role() {
        NodeRole::Broker => 0x0a01_0000,
        NodeRole::Client => 0x0a02_0000,
        NodeRole::Controller => 0x0a03_0000,
    };
    Ipv4Addr::from_bits(net + node.nth())
}

/// The names by which a program may reach a broker. Its certificate has them all.
pub fn host_names(broker: NodeId) -> [String; 5] {
    [broker.to_string(), KAFKA.into(), address_of(broker).to_string(), "localhost".into(), "127.0.0.1".into()]
}

/// The broker or controller with this address.
pub fn server_at(address: Ipv4Addr) -> Option<NodeId> {
    let nth = address.to_bits() & 0xffff;
    [NodeId::broker(nth), NodeId::controller(nth)].into_iter().find(|node| address_of(*node) == address)
}

impl Addresses {
    pub fn of(scenario: &Scenario) -> Addresses {
        let brokers = (1..=scenario.topology.brokers).map(NodeId::broker);
        let brokers = brokers.map(|node| (node, vec![node.to_string(), KAFKA.into()]));
        let programs =
            scenario.clients().into_iter().filter_map(|client| match &scenario.workload[client.actor] {
                Actor::Program(it) => {
                    let shared = (it.count > 1).then(|| it.name.clone()).into_iter().chain(it.hosts.clone());
                    Some((client.id, [client.name].into_iter().chain(shared).collect()))
                }
                _ => None,
            });
        let all: Vec<_> = brokers.chain(programs).chain([(VERIFY, vec![Verify::NAME.into()])]).collect();
        let nodes = all.iter().filter(|(node, _)| *node != VERIFY || scenario.verify.is_some());
        Addresses {
            nodes: nodes.map(|(node, _)| (address_of(*node), *node)).collect(),
            hosts: all.into_iter().map(|(node, names)| Host { address: address_of(node), names }).collect(),
            brokers: scenario.topology.brokers,
        }
    }

    pub fn node_at(&self, address: Ipv4Addr) -> Option<NodeId> {
        self.nodes.get(&address).copied()
    }

    /// `bootstrap.servers`.
    pub fn bootstrap(&self) -> String {
        let all: Vec<String> =
            (1..=self.brokers).map(|nth| format!("{}:{BROKER_PORT}", NodeId::broker(nth))).collect();
        all.join(",")
    }

    /// What the brokers tell clients of each other.
    pub fn book(&self, scenario: &Scenario) -> ClusterBook {
        let brokers = || (1..=self.brokers).map(NodeId::broker);
        let servers = brokers().chain(scenario.topology.voters());
        let rack = |node| (node, broker_config(&scenario.topology, node).broker_rack.0);
        ClusterBook {
            cluster: "trial".into(),
            endpoints: servers
                .map(|node| (node, Endpoint { host: node.to_string(), port: BROKER_PORT }))
                .collect(),
            racks: brokers().map(rack).filter(|(_, rack)| !rack.is_empty()).collect(),
            ..ClusterBook::default()
        }
    }
}
