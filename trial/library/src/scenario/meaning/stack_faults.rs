//! Checks the faults of instances, load, names and connections: can their nodes have them?

use trial_sim::scenario::{faults::break_connection::Breakage, node_sets::SetKind};

use super::{Checker, Problem, workload::PROCESSES};
use crate::scenario::{
    file::{Action, Actor, Fault},
    text::JsonLocation,
    values::{NodeKind, Selector},
};

/// A kind of node, and its description.
type Target = (fn(&Actor) -> bool, &'static str);

const PROGRAM: Target = (Actor::is_program, "a program");
const LOAD: Target = (|it| it.rate().is_some(), "a producer or an `http_client`");
const SERVICE: Target = (|it| !it.is_load(), "a program, a stub or a schema registry");

pub fn check(it: &mut Checker<'_>, fault: &Fault, at: JsonLocation<'_>) {
    match &fault.act {
        Action::Silence(own) => needs(it, fault, &own.node, LOAD, at.key("node")),
        Action::Burst(own) => {
            needs(it, fault, &own.node, LOAD, at.key("node"));
            if !(2..=1000).contains(&own.factor) {
                it.report_at(
                    at.key("factor"),
                    format!("a burst cannot have the factor {}", own.factor),
                    "from 2 to 1000",
                );
            }
        }
        Action::AddInstance(own) => spare(it, &own.node, at.key("node")),
        Action::ChangeAddress(own) => peer(it, fault, &own.node, at.key("node")),
        Action::HalfOpen(own) => {
            needs(it, fault, &own.from, PROGRAM, at.key("from"));
            peer(it, fault, &own.to, at.key("to"));
        }
        Action::DnsFailure(own) => {
            needs(it, fault, &own.node, PROGRAM, at.key("node"));
            own.host.iter().for_each(|name| host(it, name, at.key("host")));
        }
        Action::BreakConnection(own) => {
            needs(it, fault, &own.from, PROGRAM, at.key("from"));
            needs(it, fault, &own.to, SERVICE, at.key("to"));
            let mistakes = [
                (own.nth == Some(0), "nth", "the first request is 1"),
                (own.request.as_deref() == Some(""), "request", "leave it out for any request"),
                (matches!(own.how, Breakage::Delay(by) if by.0.is_zero()), "how", "more than 0s"),
            ];
            for (_, key, help) in mistakes.into_iter().filter(|it| it.0) {
                it.report_at(at.key(key), format!("`{}` does nothing", fault.id), help);
            }
        }
        _ => {}
    }
}

/// An unknown name is reported elsewhere.
fn needs(it: &mut Checker<'_>, fault: &Fault, node: &Selector, (fits, wanted): Target, at: JsonLocation<'_>) {
    let workload = &it.scenario.workload;
    let is_fine = match node {
        Selector::Client(name) => it.index.clients.get(name).is_none_or(|nth| fits(&workload[*nth])),
        Selector::Set(SetKind::App, name) => workload.iter().find(|it| it.name() == name).is_none_or(fits),
        Selector::Victim(_) | Selector::All(NodeKind::Clients) => workload.iter().any(fits),
        _ => false,
    };
    if !is_fine {
        it.report_at(at, format!("`{}` cannot hit `{node}`", fault.act.name()), format!("expected {wanted}"));
    }
}

/// A node that programs connect to.
fn peer(it: &mut Checker<'_>, fault: &Fault, node: &Selector, at: JsonLocation<'_>) {
    use Selector::{ActiveController, Client, Controller, Set, StandbyController};
    if it.scenario.programs().next().is_none() {
        it.report_at(at, format!("only programs notice `{}`", fault.act.name()), "the scenario has none");
    } else if matches!(
        node,
        Client(_) | Set(SetKind::App, _) | Controller(_) | ActiveController | StandbyController
    ) {
        needs(it, fault, node, (SERVICE.0, "a broker or a service"), at);
    }
}

fn spare(it: &mut Checker<'_>, node: &Selector, at: JsonLocation<'_>) {
    let spares = Vec::from_iter(
        it.scenario.workload.iter().flat_map(|it| it.spares().map(move |nth| it.process(nth))),
    );
    if !spares.contains(&node.to_string()) {
        let help = spares
            .first()
            .map_or("give a program a `max_count`".into(), |it| format!("expected one such as `{it}`"));
        it.report_at(at, format!("`{node}` is no spare instance"), help);
    }
}

fn host(it: &mut Checker<'_>, name: &str, at: JsonLocation<'_>) {
    let scenario = it.scenario;
    if scenario.workload.iter().any(|it| it.count() > PROCESSES) {
        return;
    }
    let mut all = Vec::from_iter(scenario.all_clients().iter().flat_map(|it| scenario.host_names(it)));
    all.extend(it.index.nodes().filter(|it| it.starts_with("broker-")).chain(["kafka"]).map(String::from));
    all.extend(scenario.topology.listeners.iter().map(|it| it.host.clone()));
    if !all.iter().any(|it| it.eq_ignore_ascii_case(name)) {
        let help = it.suggest(name, all.iter().map(String::as_str));
        it.report(
            Problem::new(format!("there is no host `{name}`"), at.bytes(), "not in the simulation's DNS")
                .with_help(help),
        );
    }
}
