//! Which roles did the faults of a run hit?

use std::collections::{BTreeMap, BTreeSet};

use trial_model::units::{NodeId, NodeRole, NodeSet, TopicPartition};
use trial_sim::{Run, Scenario, director::view::ClusterView, run::FaultRecord};

use super::staging::is_placed;
use crate::report::words::trigger;

/// A fault, and the roles in the cluster when it began.
#[derive(Clone)]
pub(super) struct FaultStart {
    id: String,
    nodes: NodeSet,
    pub controller: Option<NodeId>,
    leaders: Vec<(TopicPartition, NodeId)>,
}

/// What a fault has hit once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Hit {
    pub id: String,
    pub trigger: String,
    /// The roles on each side: `a leader of orders`. Empty if it hit nothing.
    pub roles: Vec<BTreeSet<String>>,
    /// The same by partition: `the leader of orders-2`.
    pub exact_roles: Vec<BTreeSet<String>>,
}

impl FaultStart {
    pub fn new(id: &str, nodes: NodeSet, view: &ClusterView) -> FaultStart {
        let leaders = view.partitions().filter_map(|(id, state)| Some((id, state.leader?))).collect();
        FaultStart { id: id.into(), nodes, controller: view.controller(), leaders }
    }

    /// The nodes on each side.
    pub fn sides<'a>(&'a self, record: &'a FaultRecord) -> Vec<&'a NodeSet> {
        let sides: Vec<&NodeSet> = record.sides.iter().chain(&record.ends).collect();
        if sides.is_empty() { vec![&self.nodes] } else { sides }
    }

    fn roles(&self, node: NodeId, is_exact: bool, scenario: &Scenario, run: &Run) -> Vec<String> {
        let led = self.leaders.iter().filter(|it| it.1 == node && is_placed(it.0, scenario, &run.names));
        let leads = led.filter_map(|(partition, _)| match is_exact {
            true => Some(format!("the leader of {}", run.names.partition_name(*partition))),
            false => Some(format!("a leader of {}", run.names.topic(partition.topic)?.as_str())),
        });
        match node.role() {
            NodeRole::Controller if self.controller == Some(node) => vec!["the active controller".into()],
            NodeRole::Controller => vec!["a standby controller".into()],
            NodeRole::Broker => leads.collect(),
            NodeRole::Client => vec![run.names.node_name(node)],
        }
    }
}

/// The faults of a run, in the order in which they began.
pub(super) fn beginnings<'a>(
    starts: &'a [FaultStart],
    run: &'a Run,
) -> impl Iterator<Item = (&'a FaultRecord, &'a FaultStart)> {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    run.faults.iter().filter_map(move |record| {
        let count = counts.entry(&record.id).or_default();
        *count += 1;
        Some((record, starts.iter().filter(|it| it.id == record.id).nth(*count - 1)?))
    })
}

/// What they have hit.
pub(super) fn hits(starts: &[FaultStart], scenario: &Scenario, run: &Run) -> Vec<Hit> {
    let hits = beginnings(starts, run).filter_map(|(record, start)| {
        let fault = scenario.faults.iter().find(|it| it.id == record.id)?;
        let sides = start.sides(record);
        let roles = |is_exact: bool| -> Vec<BTreeSet<String>> {
            let hit = sides.iter().filter(|_| record.hit);
            hit.map(|side| side.iter().flat_map(|it| start.roles(it, is_exact, scenario, run)).collect())
                .collect()
        };
        Some(Hit {
            id: record.id.clone(),
            trigger: trigger(fault),
            roles: roles(false),
            exact_roles: roles(true),
        })
    });
    hits.collect()
}

/// The first fault of the model that did not hit the same roles on Kafka, in a sentence. `is_exact` tells partitions
/// apart, and counts how often a fault repeats.
pub(super) fn mismatch(model: &[Hit], kafka: &[Hit], is_exact: bool) -> Option<String> {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for hit in model.iter().filter(|it| !it.roles.is_empty()) {
        let count = counts.entry(&hit.id).or_default();
        let same: Vec<&Hit> = kafka.iter().filter(|it| it.id == hit.id).collect();
        let what = match same.iter().filter(|it| !it.roles.is_empty()).nth(*count) {
            Some(other) if is_exact => other_role(&hit.exact_roles, &other.exact_roles),
            Some(other) => other_role(&hit.roles, &other.roles),
            None if same.is_empty() => Some("never came".into()),
            None if *count == 0 => Some("hit nothing".into()),
            None => is_exact.then(|| "came less often on Kafka".into()),
        };
        if let Some(what) = what {
            return Some(format!("the fault `{}` ({}) {what}", hit.id, hit.trigger));
        }
        *count += 1;
    }
    None
}

fn other_role(model: &[BTreeSet<String>], kafka: &[BTreeSet<String>]) -> Option<String> {
    model.iter().zip(kafka).find_map(|(model, kafka)| {
        let missed = model.difference(kafka).next().map(|it| format!("hit {it} only in the model"));
        missed.or_else(|| kafka.difference(model).next().map(|it| format!("hit {it} only on Kafka")))
    })
}
