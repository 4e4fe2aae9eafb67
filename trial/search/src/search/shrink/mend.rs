//! Removes a node, topic or fault from a scenario together with everything that names it.

use trial_sim::scenario::operations;

pub use crate::scenario::fault_changes::{drop_dangling, selectors};
use crate::scenario::{
    Scenario,
    file::{Actor, AdminAction, ConsumerAction, Part, Topic},
    values::{PartitionName, Selector},
};

/// Renames nodes everywhere. If `name` returns `None`, the node is gone: faults that name it are removed, and
/// in a cut the node is removed from its side.
pub(crate) fn rename_nodes(scenario: &mut Scenario, name: impl Fn(&Selector) -> Option<Selector>) {
    scenario.faults.retain_mut(|fault| {
        for (_, part) in fault.act.parts() {
            if let Part::Sides(sides, _) = part {
                sides.iter_mut().for_each(|side| side.retain(|selector| renamed(selector, &name).is_some()));
                if sides.iter().any(Vec::is_empty) {
                    return false;
                }
            }
        }
        selectors(fault).into_iter().all(|selector| rename(selector, &name))
    });
    let topology = &mut scenario.topology;
    topology.network.links.retain_mut(|link| rename(&mut link.from, &name) && rename(&mut link.to, &name));
    topology.network.machines.retain_mut(|machine| rename(&mut machine.node, &name));
    topology.clocks.retain_mut(|clock| rename(&mut clock.node, &name));
    let configs = std::mem::take(&mut topology.node_config);
    topology.node_config = configs
        .into_iter()
        .filter_map(|(node, config)| Some((name(&node.parse().ok()?)?.to_string(), config)))
        .collect();
    drop_dangling(scenario);
}

/// The new name of a node, also within the selector of its rack.
fn renamed(selector: &Selector, name: &impl Fn(&Selector) -> Option<Selector>) -> Option<Selector> {
    match selector {
        Selector::RackOf(of) => Some(Selector::RackOf(Box::new(renamed(of, name)?))),
        other => name(other),
    }
}

fn rename(selector: &mut Selector, name: &impl Fn(&Selector) -> Option<Selector>) -> bool {
    let Some(new) = renamed(selector, name) else { return false };
    *selector = new;
    true
}

/// Removes everything that names a partition for which `exists` is false.
pub(crate) fn drop_partitions(scenario: &mut Scenario, exists: impl Fn(&PartitionName) -> bool) {
    scenario.faults.retain_mut(|fault| {
        let named = fault.when.event.as_ref().and_then(|event| event.partition.clone());
        let hit = fault.act.parts().into_iter().filter_map(|(_, part)| match part {
            Part::Partition(partition) => partition.clone(),
            _ => None,
        });
        named.into_iter().chain(hit).all(|partition| exists(&partition))
            && selectors(fault).iter().all(|it| it.partition().is_none_or(&exists))
    });
    for actor in &mut scenario.workload {
        match actor {
            Actor::Producer(it) => {
                if let Some(partition) = it.partition
                    && !exists(&PartitionName { topic: it.topic.clone(), partition })
                {
                    it.partition = None;
                }
            }
            Actor::Consumer(it) => {
                if let Some(partitions) = &mut it.partitions {
                    partitions.retain(&exists);
                }
                it.steps.retain(|step| partitions_of(&step.act).iter().all(&exists));
            }
            Actor::Admin(it) => {
                it.steps.retain_mut(|step| has_its_partitions(&mut step.act, &exists));
                it.ops.retain_mut(|act| has_its_partitions(act, &exists));
            }
            _ => {}
        }
    }
    drop_dangling(scenario);
}

fn partitions_of(action: &ConsumerAction) -> Vec<PartitionName> {
    match action {
        ConsumerAction::Seek(it) => vec![it.partition.clone()],
        ConsumerAction::SeekToTime(it) => it.partitions.clone().unwrap_or_default(),
        ConsumerAction::Assign(it) => it.partitions.clone(),
        ConsumerAction::SeekToBeginning(it)
        | ConsumerAction::SeekToEnd(it)
        | ConsumerAction::Pause(it)
        | ConsumerAction::Resume(it)
        | ConsumerAction::EndOffset(it) => it.partitions.clone().unwrap_or_default(),
        ConsumerAction::Commit(_)
        | ConsumerAction::Stall(_)
        | ConsumerAction::Unsubscribe(_)
        | ConsumerAction::Subscribe(_) => Vec::new(),
    }
}

fn has_its_partitions(action: &mut AdminAction, exists: impl Fn(&PartitionName) -> bool) -> bool {
    action.parts().iter().all(|(_, part)| match part {
        operations::Part::Partition(it) => exists(it),
        operations::Part::Partitions(named) => named.iter().all(&exists),
        _ => true,
    })
}

/// Removes a topic with everything that names it.
pub fn drop_topic(scenario: &mut Scenario, topic: &str) {
    scenario.topology.topics.retain(|it| it.name != topic);
    scenario.workload.retain_mut(|actor| match actor {
        Actor::Admin(it) => {
            it.steps.retain_mut(|step| !is_about(&mut step.act, topic));
            it.ops.retain_mut(|act| !is_about(act, topic));
            true
        }
        other => other.drop_topic(topic),
    });
    scenario.properties.retain(|it| it.topic.as_deref() != Some(topic));
    let hits = |part: &Part<'_>| matches!(part, Part::Topic(Some(hit)) if hit == topic);
    scenario.faults.retain_mut(|it| !it.act.parts().iter().any(|(_, part)| hits(part)));
    drop_partitions(scenario, |partition| partition.topic != topic);
}

/// Removes the actions of operators that name a group without clients. Returns the groups that have some.
pub(crate) fn drop_groups(scenario: &mut Scenario) -> Vec<String> {
    let groups: Vec<String> =
        scenario.workload.iter().filter_map(|actor| actor.group()).map(String::from).collect();
    let is_there = |action: &mut AdminAction| {
        let parts = action.parts();
        !parts.iter().any(|(_, part)| matches!(part, operations::Part::Group(it) if !groups.contains(it)))
    };
    for actor in &mut scenario.workload {
        if let Actor::Admin(it) = actor {
            it.steps.retain_mut(|step| is_there(&mut step.act));
            it.ops.retain_mut(is_there);
        }
    }
    groups
}

/// The topics that operators create.
pub fn created_topics(scenario: &mut Scenario) -> impl Iterator<Item = &mut Topic> {
    let admins = scenario.workload.iter_mut().filter_map(|actor| match actor {
        Actor::Admin(admin) => Some(admin),
        _ => None,
    });
    let actions =
        admins.flat_map(|admin| admin.steps.iter_mut().map(|step| &mut step.act).chain(&mut admin.ops));
    actions.flat_map(AdminAction::parts).filter_map(|(_, part)| match part {
        operations::Part::NewTopic(topic) => Some(topic),
        _ => None,
    })
}

/// Whether an operator's action is about a whole topic with this name.
fn is_about(action: &mut AdminAction, topic: &str) -> bool {
    action.parts().iter().any(|(_, part)| match part {
        operations::Part::Topic(name) => *name == topic,
        operations::Part::NewTopic(new) => new.name == topic,
        _ => false,
    })
}

/// The scenario with its second cluster in the place of the first. Unlike `Scenario::of_other_cluster` it writes out no
/// clients, so a second swap restores the scenario.
pub(crate) fn swapped(scenario: &Scenario) -> Scenario {
    let mut other = scenario.clone();
    if let Some(second) = &mut other.second_cluster {
        std::mem::swap(&mut other.topology, &mut second.topology);
        std::mem::swap(&mut other.workload, &mut second.workload);
        std::mem::swap(&mut other.faults, &mut second.faults);
        std::mem::swap(&mut other.nemesis, &mut second.nemesis);
        second.is_source = !second.is_source;
    }
    other
}

/// The number of faults in all clusters of a scenario.
pub(crate) fn count_faults(scenario: &Scenario) -> usize {
    scenario.faults.len() + scenario.second_cluster.as_ref().map_or(0, |second| second.faults.len())
}
