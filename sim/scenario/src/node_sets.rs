//! Nodes that belong together for the whole run: a consumer group, an application, a zone.

use std::collections::BTreeMap;

use trial_model::units::NodeId;

use super::{
    file::{Actor, Scenario},
    names::Selector,
};

/// What makes nodes a set. A selector writes it before the set's name: `zone:a`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SetKind {
    /// The built-in members of a consumer group.
    Group,
    /// The processes of an entry of the workload.
    App,
    /// The brokers of a rack, with the controllers and clients that stand there.
    Zone,
}

impl SetKind {
    /// The word before the colon.
    pub const fn word(self) -> &'static str {
        match self {
            SetKind::Group => "group",
            SetKind::App => "app",
            SetKind::Zone => "zone",
        }
    }
}

/// The nodes of each set, in order.
pub type NodeSets = BTreeMap<(SetKind, String), Vec<NodeId>>;

impl Scenario {
    /// All groups, applications and zones.
    pub fn node_sets(&self) -> NodeSets {
        let (mut sets, clients) = (NodeSets::new(), self.all_clients());
        for client in &clients {
            let actor = &self.workload[client.actor];
            let names = actor.group().map(|it| (SetKind::Group, it.to_owned())).into_iter();
            names
                .chain([(SetKind::App, actor.name().into())])
                .for_each(|it| sets.entry(it).or_default().push(client.id));
        }
        let mut racks: Vec<String> = Vec::new();
        for (_, rack) in self.topology.racks() {
            racks.extend((!racks.contains(&rack)).then_some(rack));
        }
        // Later entries win: the racks in turn, then `broker.rack` and `client.rack`, then `zones`.
        let in_turn = |node: NodeId, nth: u32| {
            Some((node, racks.get((nth as usize).checked_rem(racks.len())?)?.clone()))
        };
        let voters = self.topology.voters().zip(0..).filter_map(|(node, nth)| in_turn(node, nth));
        let working = clients.iter().filter(|it| !matches!(self.workload[it.actor], Actor::Admin(_)));
        let mut zones: BTreeMap<NodeId, String> =
            voters.chain(working.filter_map(|it| in_turn(it.id, it.nth))).collect();
        for (rack, nodes) in self.nodes_by_rack() {
            zones.extend(nodes.iter().map(|node| (node, rack.clone())));
        }
        for (zone, selector) in
            self.topology.zones.iter().flat_map(|(zone, all)| all.iter().map(move |it| (zone, it)))
        {
            let nodes = match selector {
                Selector::Controller(nth) | Selector::ZooKeeper(nth) => {
                    vec![self.topology.coordination.voter(*nth)]
                }
                Selector::Client(name) => {
                    clients.iter().filter(|it| it.name == *name).map(|it| it.id).collect()
                }
                Selector::Set(kind, name) => sets.get(&(*kind, name.clone())).cloned().unwrap_or_default(),
                _ => Vec::new(),
            };
            zones.extend(nodes.into_iter().map(|node| (node, zone.clone())));
        }
        zones.into_iter().for_each(|(node, zone)| sets.entry((SetKind::Zone, zone)).or_default().push(node));
        sets
    }
}
