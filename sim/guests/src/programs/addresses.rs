//! The addresses and host names that programs know the nodes by. No real machine is reached by them.

use std::{
    collections::BTreeMap,
    net::{Ipv4Addr, SocketAddrV4},
};

use trial_model::units::{NodeId, NodeRole};
use trial_programs::Host;
use trial_scenario::{
    Scenario,
    broker_configs::broker_config,
    file::{Topology, Verify},
    services::BrokerListener,
};
use trial_trace::names::VERIFY;
use trial_wire::{ClusterBook, Endpoint};

/// The port of every broker.
pub const BROKER_PORT: u16 = 9092;
/// The name of all brokers together, unless a listener has it.
const KAFKA: &str = "kafka";

pub struct Addresses {
    nodes: BTreeMap<Ipv4Addr, NodeId>,
    pub hosts: Vec<Host>,
    /// The present address of each node that has moved. `nodes` keeps its former ones.
    moved: BTreeMap<NodeId, Ipv4Addr>,
    pub brokers: u32,
    listeners: Vec<BrokerListener>,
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

/// The broker or controller with this address.
pub fn server_at(address: Ipv4Addr) -> Option<NodeId> {
    let nth = address.to_bits() & 0xffff;
    [NodeId::broker(nth), NodeId::controller(nth)].into_iter().find(|node| address_of(*node) == address)
}

fn is_of(listener: &BrokerListener, broker: NodeId) -> bool {
    listener.broker.is_none_or(|nth| nth == broker.nth())
}

/// The address of a listener whose host needs no DNS record.
fn fixed_address(listener: &BrokerListener) -> Option<Ipv4Addr> {
    if listener.host == "localhost" { Some(Ipv4Addr::LOCALHOST) } else { listener.host.parse().ok() }
}

/// The names of a broker in DNS. `broker-2` stays with that broker, because the metadata has this name.
fn broker_names(broker: NodeId, Topology { brokers, listeners, .. }: &Topology) -> Vec<String> {
    let mut names = vec![broker.to_string()];
    names.extend(listeners.iter().all(|it| it.host != KAFKA).then(|| KAFKA.into()));
    for it in listeners.iter().filter(|it| is_of(it, broker) && fixed_address(it).is_none()) {
        if !names.contains(&it.host) && (1..=*brokers).all(|nth| NodeId::broker(nth).to_string() != it.host) {
            names.push(it.host.clone());
        }
    }
    names
}

impl Addresses {
    pub fn of(scenario: &Scenario) -> Addresses {
        let brokers = (1..=scenario.topology.brokers).map(NodeId::broker);
        let listeners = &scenario.topology.listeners;
        let brokers = brokers.map(|node| (node, broker_names(node, &scenario.topology)));
        let programs =
            scenario.all_clients().into_iter().map(|client| (client.id, scenario.host_names(&client)));
        let programs = programs.filter(|(_, names)| !names.is_empty());
        let all: Vec<_> = brokers.chain(programs).chain([(VERIFY, vec![Verify::NAME.into()])]).collect();
        let nodes = all.iter().filter(|(node, _)| *node != VERIFY || scenario.verify.is_some());
        Addresses {
            nodes: nodes.map(|(node, _)| (address_of(*node), *node)).collect(),
            hosts: all.into_iter().map(|(node, names)| Host { address: address_of(node), names }).collect(),
            moved: BTreeMap::new(),
            brokers: scenario.topology.brokers,
            listeners: listeners.clone(),
        }
    }

    pub fn present(&self, node: NodeId) -> Ipv4Addr {
        self.moved.get(&node).copied().unwrap_or(address_of(node))
    }

    /// Gives a node an unused address in the upper half of its network.
    pub(crate) fn renumber(&mut self, node: NodeId) {
        let old = self.present(node);
        let mut all = (0x8001..0xff00).map(|nth| Ipv4Addr::from_bits((old.to_bits() & !0xffff) | nth));
        if let Some(host) = self.hosts.iter_mut().find(|it| it.address == old)
            && let Some(new) = all.find(|it| !self.nodes.contains_key(it))
        {
            host.address = new;
            self.nodes.insert(new, node);
            self.moved.insert(node, new);
        }
    }

    pub(crate) fn node_at(&self, address: Ipv4Addr) -> Option<NodeId> {
        self.nodes.get(&address).copied()
    }

    /// The nodes with a host name.
    pub fn resolve(&self, name: &str) -> Vec<NodeId> {
        let named =
            self.hosts.iter().filter(|host| host.names.iter().any(|it| it.eq_ignore_ascii_case(name)));
        named.filter_map(|host| self.node_at(host.address)).collect()
    }

    /// The entries of a program's `localhost`: for each port, the address that it leads to.
    pub fn published(&self, ports: &BTreeMap<String, String>) -> BTreeMap<u16, SocketAddrV4> {
        let entry = |(port, target): (&String, &String)| {
            let (host, own) = target.split_once(':')?;
            let address = address_of(*self.resolve(host).first()?);
            Some((port.parse().ok()?, SocketAddrV4::new(address, own.parse().ok()?)))
        };
        ports.iter().filter_map(entry).collect()
    }

    /// The listeners with this address.
    pub(crate) fn listeners_at(&self, to: SocketAddrV4, is_own_machine: bool) -> Vec<&BrokerListener> {
        let node = self.node_at(*to.ip()).filter(|it| it.role() == NodeRole::Broker);
        let is_dialled = |it: &&BrokerListener| match fixed_address(it) {
            Some(address) if address.is_loopback() || address.is_unspecified() => is_own_machine,
            Some(address) => address == *to.ip(),
            None => node.is_some_and(|node| self.resolve(&it.host).contains(&node)),
        };
        self.listeners.iter().filter(|it| it.port == to.port()).filter(is_dialled).collect()
    }

    /// The broker that a connection reaches. Brokers that share an address take turns, as all do at `localhost:9092`.
    pub(crate) fn broker_at(&self, to: SocketAddrV4, is_own_machine: bool, turn: u32) -> Option<NodeId> {
        let node = self.node_at(*to.ip()).filter(|it| it.role() == NodeRole::Broker);
        let dialled = self.listeners_at(to, is_own_machine);
        let listens = |broker: &NodeId| {
            dialled.iter().any(|it| is_of(it, *broker))
                || (to.port() == BROKER_PORT
                    && (node == Some(*broker) || (is_own_machine && dialled.is_empty())))
        };
        let all: Vec<NodeId> = (1..=self.brokers).map(NodeId::broker).filter(listens).collect();
        node.filter(listens).or_else(|| Some(all[(turn as usize).checked_rem(all.len())?]))
    }

    /// The names by which a program may reach a broker. Its certificate has them all.
    pub(crate) fn certified_names(&self, broker: NodeId) -> Vec<String> {
        let usual = [
            broker.to_string(),
            KAFKA.into(),
            address_of(broker).to_string(),
            "localhost".into(),
            "127.0.0.1".into(),
        ];
        usual
            .into_iter()
            .chain(self.listeners.iter().filter(|it| is_of(it, broker)).map(|it| it.host.clone()))
            .collect()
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
