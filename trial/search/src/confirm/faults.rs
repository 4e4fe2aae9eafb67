//! The faults for Kafka: those that the model's run has had, on the same victims.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    time::Instant,
    units::{NodeId, NodeRole},
};
use trial_sim::{
    Run, Scenario,
    run::FaultRecord,
    scenario::{
        faults::{Action, Fault, When},
        file::{ClusterStart, Kafka},
        values::{NodeKind, Selector, Span, TriggerKind},
    },
};

use super::victims::{FaultStart, Hit, beginnings};
use crate::{report::words::trigger, scenario::fault_changes::drop_dangling};

/// The faults of one cluster in a run of the model.
pub(super) struct ModelFaults<'a> {
    pub run: &'a Run,
    pub starts: Vec<FaultStart>,
    /// The winner of the first election. Kafka has the same one, but may choose other successors.
    pub first_controller: Option<NodeId>,
    /// When each topic was first created.
    pub created: BTreeMap<String, Instant>,
}

impl ModelFaults<'_> {
    /// Rewrites the faults of the scenario, and their ids in `hits`. Returns what is left out, each with the reason.
    pub fn stage(&self, scenario: &mut Scenario, hits: &mut [Hit]) -> Vec<String> {
        let (mut staged, mut left_out) = (Vec::<Fault>::new(), Vec::<String>::new());
        let all: Vec<_> = beginnings(&self.starts, self.run).collect();
        for fault in &scenario.faults {
            let (id, when) = (&fault.id, trigger(fault));
            let began: Vec<_> = all.iter().copied().filter(|it| it.0.id == *id).collect();
            let effective: Vec<_> = began.iter().copied().filter(|it| it.0.hit).collect();
            if effective.is_empty() && !self.is_needed(id, scenario) {
                let why = if began.is_empty() { "never came" } else { "hit nothing" };
                left_out.push(format!("the fault `{id}` ({when}): it {why} in the model"));
            } else if effective.iter().all(|it| self.only_delays_topics(it.0, it.1, scenario))
                && !self.is_needed(id, scenario)
            {
                left_out.push(format!(
                    "the fault `{id}` ({when}): it hit only the setup, and Kafka's topics are created at the model's times"
                ));
            } else if has_hidden_trigger(fault)
                && (began.len() == 1 && effective.len() == 1 || !self.is_needed(id, scenario))
            {
                let mut hits = hits.iter_mut().filter(|it| it.id == *id && !it.roles.is_empty());
                let mut times: Vec<String> = Vec::new();
                for (nth, (record, start)) in effective.into_iter().enumerate() {
                    let at = Span(self.time_of(record));
                    let own = self.on_same_victims(fault, record, start, scenario);
                    let id = if nth == 0 { id.clone() } else { unused_id(id, &scenario.faults, &staged) };
                    if let Some(hit) = hits.next() {
                        hit.id.clone_from(&id);
                    }
                    staged.push(Fault { id, when: When::at(at), times: None, ..own });
                    times.push(at.to_string());
                }
                left_out.push(format!(
                    "the trigger of `{id}` ({when}): Kafka does not show it, so the fault begins as in the model, at {}",
                    times.join(", ")
                ));
            } else if let [(record, start)] = began[..] {
                staged.push(self.on_same_victims(fault, record, start, scenario));
            } else {
                staged.push(fault.clone());
            }
        }
        scenario.faults = staged;
        left_out
    }

    /// Whether a fault has hit only the setup client, before its first topic. On Kafka that client does not run yet, so `any:`
    /// would draw another one.
    fn only_delays_topics(&self, record: &FaultRecord, start: &FaultStart, scenario: &Scenario) -> bool {
        let first = scenario.topology.topics.iter().filter_map(|it| self.created.get(&it.name)).min();
        let is_setup = |node: NodeId| self.run.names.node_name(node) == "setup";
        scenario.phases.start == ClusterStart::UnderLoad
            && first.is_some_and(|at| record.at < *at)
            && start.sides(record).iter().all(|side| side.len() == 1 && side.iter().all(is_setup))
    }

    fn time_of(&self, record: &FaultRecord) -> Duration {
        record.at.since(self.run.programs.ready.unwrap_or(Instant::ZERO))
    }

    /// Whether another fault that has hit something depends on this one.
    fn is_needed(&self, id: &str, scenario: &Scenario) -> bool {
        let mut rest = scenario.clone();
        rest.faults.retain(|it| it.id != id);
        drop_dangling(&mut rest);
        self.run
            .faults
            .iter()
            .any(|it| it.hit && it.id != id && rest.faults.iter().all(|kept| kept.id != it.id))
    }

    /// Replaces each `any:` by the node that it has drawn. The draw depends on which nodes are up. `any:node` stays:
    /// not every fault may name a client.
    fn on_same_victims(
        &self,
        fault: &Fault,
        record: &FaultRecord,
        start: &FaultStart,
        scenario: &Scenario,
    ) -> Fault {
        let (mut fault, sides) = (fault.clone(), start.sides(record));
        // These draw their delays after the node, from the same random numbers.
        let draws_more = matches!(fault.act, Action::SlowNode(_) | Action::Preempt(_));
        let selectors = fault.act.nodes();
        if selectors.len() == sides.len() && !draws_more {
            for (selector, side) in selectors.into_iter().zip(sides) {
                let node = side.iter().next().filter(|_| {
                    side.len() == 1 && matches!(*selector, Selector::Any(kind) if kind != NodeKind::Nodes)
                });
                if let Some(same) = node.and_then(|it| self.selector_of(it, start, scenario)) {
                    *selector = same;
                }
            }
        }
        fault
    }

    fn selector_of(&self, node: NodeId, start: &FaultStart, scenario: &Scenario) -> Option<Selector> {
        let has_successor = start.controller.is_some() && start.controller != self.first_controller;
        Some(match node.role() {
            NodeRole::Client => {
                Selector::Client(scenario.all_clients().into_iter().find(|it| it.id == node)?.name)
            }
            NodeRole::Controller if start.controller == Some(node) => Selector::ActiveController,
            NodeRole::Controller if has_successor => Selector::StandbyController,
            _ => Selector::of_server(node),
        })
    }
}

fn has_hidden_trigger(fault: &Fault) -> bool {
    fault
        .when
        .event
        .as_ref()
        .is_some_and(|it| matches!(it.kind, TriggerKind::Node(kind) if !Kafka::shows(kind)))
}

/// `kill-2`, `kill-3` and so on.
fn unused_id(id: &str, given: &[Fault], staged: &[Fault]) -> String {
    let mut names = (2..u32::MAX).map(|nth| format!("{id}-{nth}"));
    names.find(|name| given.iter().chain(staged).all(|it| it.id != *name)).unwrap_or_default()
}
