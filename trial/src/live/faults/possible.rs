//! Decides which faults of a scenario are possible on real sockets and files, and explains why the others are
//! not.

use std::collections::BTreeSet;

use trial_model::event::Reporter;

use crate::{
    scenario::{
        Scenario,
        file::{Action, Disturbed, EventPattern, Fault, Part, Trigger},
        values::{NodeKind, Selector, TriggerKind},
    },
    search::shrink::mend::selectors,
};

/// The possible part of a scenario.
#[derive(Debug, Default, PartialEq)]
pub struct PossibleFaults {
    /// The faults that will be carried out.
    pub faults: Vec<Fault>,
    /// What is left out or differs from a simulated run, with the reason: one line each.
    pub not_done: Vec<String>,
}

/// The possible part of `scenario`. `clients` says whether the scenario's own clients run, or only clients
/// that a user connects.
pub fn of(scenario: &Scenario, clients: bool) -> PossibleFaults {
    let mut possible = PossibleFaults::default();
    let mut left_out: BTreeSet<&str> = BTreeSet::new();
    for fault in &scenario.faults {
        if let Some(why) = why_not(fault, clients) {
            possible.not_done.push(format!("{}: {why}", fault.id));
            left_out.insert(&fault.id);
        }
    }
    // A fault that waits for a fault that is left out would never begin.
    while let Some((fault, other)) = scenario.faults.iter().find_map(|fault| {
        let other = prerequisites(fault).into_iter().find(|other| left_out.contains(other.as_str()))?;
        (!left_out.contains(fault.id.as_str())).then_some((fault, other))
    }) {
        possible.not_done.push(format!("{}: it waits for `{other}`, which is left out", fault.id));
        left_out.insert(&fault.id);
    }
    let done = scenario.faults.iter().filter(|fault| !left_out.contains(fault.id.as_str()));
    possible.faults = done.cloned().collect();
    let power =
        possible.faults.iter().filter(|fault| matches!(&fault.act, Action::Crash(it) if it.lose_unsynced));
    let power = power.map(|fault| {
        format!(
            "{}: only the process crashes, not the machine, so written data survives even if it was not flushed",
            fault.id
        )
    });
    possible.not_done.extend(power);
    possible.not_done.extend(ignored_settings(scenario, clients));
    possible
}

/// The settings of the scenario that have no effect on a real machine.
fn ignored_settings(scenario: &Scenario, clients: bool) -> Vec<String> {
    let topology = &scenario.topology;
    let mut lines = Vec::new();
    if topology.network != Default::default() {
        lines.push("topology.network: ignored, because the cluster uses the real network".into());
    }
    if topology.combined > 0 {
        lines.push("topology.combined: ignored, so a fault hits a broker without its controller".into());
    }
    if topology.disk != Default::default() {
        lines.push("topology.disk: ignored, because the cluster uses real disks".into());
    }
    if topology.request_costs.is_some() {
        lines.push("topology.request_costs: ignored, because requests cost what they cost".into());
    }
    if clients && scenario.quotas().next().is_some() {
        lines.push("the users and client ids of the workload: quotas know its clients as ANONYMOUS, with the ids client-1, client-2 …".into());
    }
    if topology.pods.is_some() {
        lines.push("topology.pods: ignored, because only the simulation has probes and restarts".into());
    }
    if topology.log_recovery.is_some() {
        lines.push("topology.log_recovery: ignored, because brokers recover their real files".into());
    }
    if !topology.clocks.is_empty() {
        lines.push("topology.clocks: ignored, because the cluster uses the machine's clock".into());
    }
    if !scenario.plant.is_empty() {
        lines.push("plant: ignored, because a cluster on real sockets has no planted bugs".into());
    }
    if !clients && !scenario.workload.is_empty() {
        lines.push(
            "workload: left out; connect your own clients, or start the scenario's with --workload".into(),
        );
    }
    lines
}

fn why_not(fault: &Fault, clients: bool) -> Option<String> {
    if let Err(why) = fault.act.about().on_sockets {
        return Some(why.into());
    }
    if matches!(&fault.act, crate::scenario::file::Action::Drop(it) if it.reset_after.is_some()) {
        return Some("`reset_after` needs the simulated network; use a fault `reset`".into());
    }
    if clients {
        return None;
    }
    if let Some(Trigger::Event(pattern)) = fault.when.trigger()
        && let TriggerKind::Node(kind) = pattern.kind
        && kind.reporter() == Reporter::Client
    {
        return Some(format!("it waits for the event `{}`, which real clients do not report", kind.name()));
    }
    let of_links = fault.act.about().disturbs == Disturbed::Network;
    let mut copy = fault.clone();
    for selector in selectors(&mut copy) {
        match selector {
            Selector::Client(name)
            | Selector::CoordinatorOf(name)
            | Selector::TransactionCoordinatorOf(name) => {
                return Some(format!("there is no client `{name}`, because real clients have no names"));
            }
            Selector::Set(..) => {
                return Some(format!("`{selector}` has clients, and real clients have no names"));
            }
            Selector::Any(NodeKind::Clients | NodeKind::Nodes) if of_links => {
                return Some("a single real client cannot be selected; use all:clients".into());
            }
            Selector::Any(NodeKind::Clients | NodeKind::Nodes)
            | Selector::All(NodeKind::Clients | NodeKind::Nodes)
                if !of_links =>
            {
                return Some("the processes of real clients cannot be stopped or paused".into());
            }
            _ => {}
        }
    }
    None
}

/// The faults that must begin before this one can begin or find its victim.
fn prerequisites(fault: &Fault) -> Vec<String> {
    let mut others = Vec::new();
    match fault.when.trigger() {
        Some(Trigger::Step(step)) => others.push(step.to_owned()),
        Some(Trigger::Event(EventPattern { after: Some(after), .. })) => others.push(after.clone()),
        _ => {}
    }
    let mut copy = fault.clone();
    others.extend(selectors(&mut copy).into_iter().filter_map(|selector| match selector.innermost() {
        Selector::Victim(other) => Some(other.clone()),
        _ => None,
    }));
    others.extend(copy.act.parts().into_iter().filter_map(|(_, part)| match part {
        Part::Fault(other) => other.clone(),
        _ => None,
    }));
    others
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scenario(faults: &str) -> Scenario {
        let text = format!(
            r#"{{ "version": 1, "name": "lab",
                "topology": {{ "controllers": 1, "brokers": 3,
                               "topics": [ {{ "name": "orders", "replication": 3 }} ] }},
                "workload": [ {{ "producer": {{ "name": "p1", "topic": "orders", "rate": "1/s" }} }} ],
                "faults": [ {faults} ],
                "phases": {{ "chaos": "10s", "settle": "10s" }}, "expect": "pass" }}"#
        );
        crate::scenario::load(&text, &[]).expect("the scenario is valid")
    }

    #[test]
    fn impossible_faults_are_named_with_the_faults_that_wait_for_them() {
        let scenario = scenario(
            r#"{ "id": "kill", "when": { "at": "1s" }, "do": { "crash": { "node": "leader:orders-0", "lose_unsynced": true } } },
               { "id": "back", "when": { "step": "kill" }, "do": { "restart": { "node": "victim:kill" } } },
               { "id": "rot", "when": { "at": "2s" }, "do": { "bit_rot": { "node": "broker-1" } } },
               { "id": "then", "when": { "step": "rot" }, "do": { "pause": { "node": "broker-2" } }, "for": "1s" },
               { "id": "later", "when": { "step": "then" }, "do": { "pause": { "node": "broker-2" } }, "for": "1s" },
               { "id": "jump", "when": { "at": "3s" }, "do": { "clock_jump": { "node": "broker-1", "by": "5s" } } },
               { "id": "told", "when": { "event": { "kind": "produce.ack", "nth": 3 } }, "do": { "network_partition": { "sides": [["broker-1"], ["rest"]] } } },
               { "id": "off", "when": { "at": "4s" }, "do": { "network_partition": { "sides": [["p1"], ["rest"]] } } },
               { "id": "away", "when": { "at": "4s" }, "do": { "network_partition": { "sides": [["broker-1"], ["all:clients"]] } } }"#,
        );
        let possible = of(&scenario, false);
        let done: Vec<&str> = possible.faults.iter().map(|fault| fault.id.as_str()).collect();
        assert_eq!(done, ["kill", "back", "away"]);
        let named: Vec<&str> =
            possible.not_done.iter().map(|line| line.split(':').next().unwrap_or("")).collect();
        assert_eq!(named, ["rot", "jump", "told", "off", "then", "later", "kill", "workload"]);
        assert_eq!(possible.not_done[4], "then: it waits for `rot`, which is left out");
        let with_clients = of(&scenario, true);
        let done: Vec<&str> = with_clients.faults.iter().map(|fault| fault.id.as_str()).collect();
        assert_eq!(done, ["kill", "back", "told", "off", "away"]);
    }
}
