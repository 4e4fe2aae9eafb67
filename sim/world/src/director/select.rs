//! Finds the nodes that a selector means when a fault begins.

use std::collections::BTreeMap;

use trial_model::{
    group::{OFFSETS_TOPIC, partition_of},
    rng::Rng,
    transaction::TRANSACTIONS_TOPIC,
    units::{NodeId, NodeRole, TopicPartition},
};
use trial_scenario::{
    node_sets::{NodeSets, SetKind},
    values::{NodeKind, PartitionName, Selector},
};
use trial_trace::names::{RunNames, VERIFY};

use super::view::ClusterView;

/// Everything that `resolve` needs besides the selector.
pub struct SelectorContext<'a> {
    /// The current state of the cluster.
    pub view: &'a ClusterView,
    /// The names of nodes and topics.
    pub names: &'a RunNames,
    /// The rack of each broker that has one.
    pub racks: &'a BTreeMap<NodeId, String>,
    /// The groups, applications and zones.
    pub sets: &'a NodeSets,
    /// The nodes that each fault hit last.
    pub victims: &'a BTreeMap<String, Vec<NodeId>>,
    /// The random numbers of the fault.
    pub rng: &'a mut Rng,
}

/// The nodes that a selector means, in order. Empty if there is no such node: a partition may have no leader.
/// `taken` are the nodes that other selectors of the same fault mean. Random choices and `rest` leave them out.
pub fn resolve(selector: &Selector, context: &mut SelectorContext<'_>, taken: &[NodeId]) -> Vec<NodeId> {
    let view = context.view;
    let known = |node: NodeId| if view.all().contains(&node) { vec![node] } else { Vec::new() };
    let voter = |nth: u32| view.of_role(NodeRole::Controller).find(|node| node.nth() == nth);
    let of_kind = |kind: &NodeKind| -> Vec<NodeId> {
        view.all()
            .iter()
            .copied()
            .filter(|node| kind.has(*node) && Some(*node) != view.visitor && !view.absent.contains(*node))
            .collect()
    };
    match selector {
        Selector::Broker(nth) => known(NodeId::broker(*nth)),
        Selector::Controller(nth) => voter(*nth).into_iter().collect(),
        Selector::ZooKeeper(nth) => {
            context.names.node_named(&selector.to_string()).or_else(|| voter(*nth)).into_iter().collect()
        }
        Selector::ZooKeeperLeader => view.leading_voter().into_iter().collect(),
        Selector::Client(name) => context.names.node_named(name).into_iter().collect(),
        Selector::Leader(partition) => {
            state(partition, context).and_then(|state| state.leader).into_iter().collect()
        }
        Selector::Follower(partition) => {
            let followers = followers(partition, context);
            draw(followers, context, taken)
        }
        Selector::Followers(partition) => followers(partition, context),
        Selector::Isr(partition) => {
            state(partition, context).map_or(Vec::new(), |state| state.isr.iter().collect())
        }
        Selector::Coordinator(group) => coordinator(OFFSETS_TOPIC, group, context).into_iter().collect(),
        Selector::TransactionCoordinator(id) => {
            coordinator(TRANSACTIONS_TOPIC, id, context).into_iter().collect()
        }
        Selector::CoordinatorOf(name) => {
            let group = of_program(name, &view.groups, context);
            group.and_then(|it| coordinator(OFFSETS_TOPIC, it.as_str(), context)).into_iter().collect()
        }
        Selector::TransactionCoordinatorOf(name) => {
            let id = of_program(name, &view.transactional_ids, context);
            id.and_then(|it| coordinator(TRANSACTIONS_TOPIC, it.as_str(), context)).into_iter().collect()
        }
        Selector::ActiveController => view.controller().into_iter().collect(),
        Selector::StandbyController | Selector::ZooKeeperFollower => {
            let active = view.leading_voter();
            let standby = view.of_role(NodeRole::Controller).filter(|node| Some(*node) != active).collect();
            draw(standby, context, taken)
        }
        Selector::Any(kind) => draw(of_kind(kind), context, taken),
        Selector::All(kind) => of_kind(kind),
        Selector::Rack(rack) => in_racks(context, |it| it == rack),
        Selector::RackOf(of) => {
            let inside = resolve(of, context, taken);
            let racks: Vec<&String> = inside.iter().filter_map(|node| context.racks.get(node)).collect();
            let mut all = in_racks(context, |it| racks.contains(&it));
            all.extend(inside.iter().filter(|node| !context.racks.contains_key(node)));
            all
        }
        Selector::Set(kind, name) => {
            let all = context.sets.get(&(*kind, name.clone())).into_iter().flatten();
            all.copied().filter(|it| !view.absent.contains(*it)).collect()
        }
        Selector::Victim(fault) => context.victims.get(fault).cloned().unwrap_or_default(),
        Selector::Rest => view.all().iter().copied().filter(|node| !taken.contains(node)).collect(),
    }
}

/// All brokers in the racks for which `is_meant` holds, in order.
fn in_racks(context: &SelectorContext<'_>, is_meant: impl Fn(&String) -> bool) -> Vec<NodeId> {
    context.racks.iter().filter(|(_, rack)| is_meant(rack)).map(|(node, _)| *node).collect()
}

/// The entry of an instance, or of the first instance of a program that has one.
fn of_program<'a, T>(
    name: &str,
    all: &'a BTreeMap<NodeId, T>,
    context: &SelectorContext<'_>,
) -> Option<&'a T> {
    let instances = context.sets.get(&(SetKind::App, name.to_owned())).into_iter().flatten().copied();
    context.names.node_named(name).into_iter().chain(instances).find_map(|node| all.get(&node))
}

/// The coordinator of a group or a transactional id: the leader of its partition of an internal topic.
fn coordinator(topic: &str, key: &str, context: &SelectorContext<'_>) -> Option<NodeId> {
    let topic = context.names.topic_named(topic)?;
    let partitions = context.view.partitions().filter(|(partition, _)| partition.topic == topic).count();
    let at = partition_of(&key.into(), u32::try_from(partitions).ok()?);
    context.view.partition(TopicPartition::new(topic, at))?.leader
}

fn state<'a>(
    partition: &PartitionName,
    context: &SelectorContext<'a>,
) -> Option<&'a trial_model::event::PartitionState> {
    context.view.partition(context.names.partition_named(&partition.to_string())?)
}

fn followers(partition: &PartitionName, context: &SelectorContext<'_>) -> Vec<NodeId> {
    let Some(state) = state(partition, context) else { return Vec::new() };
    let mut followers: Vec<NodeId> =
        state.replicas.iter().copied().filter(|node| Some(*node) != state.leader).collect();
    followers.sort_unstable();
    followers
}

/// Draws one of the nodes that are not in `taken`, if possible one whose process exists.
fn draw(mut from: Vec<NodeId>, context: &mut SelectorContext<'_>, taken: &[NodeId]) -> Vec<NodeId> {
    from.retain(|node| !taken.contains(node) && *node != VERIFY);
    if from.iter().any(|node| context.view.is_alive(*node)) {
        from.retain(|node| context.view.is_alive(*node));
    }
    context.rng.pick(&from).copied().into_iter().collect()
}
