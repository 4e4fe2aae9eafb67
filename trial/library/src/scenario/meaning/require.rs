//! Checks what a scenario requires: does each requirement have a limit, and name a client that exists?

use trial_sim::judge::client::is_client_requirement;

use super::{Checker, Problem};
use crate::scenario::{
    file::{Acks, Actor, LagLimits, Requirement, Scenario, WaitLimits},
    text::JsonLocation,
};
use trial_sim::judge::require::Required;

/// The largest number of requirements: one of each kind for every client.
const REQUIREMENTS: usize = 20_000;

pub fn check(it: &mut Checker<'_>) {
    let required = &it.scenario.require;
    if required.len() > REQUIREMENTS {
        let title = format!("a scenario has at most {REQUIREMENTS} requirements");
        return it.report(Problem::new(
            title,
            it.root.key("require").name(),
            format!("not {}", required.len()),
        ));
    }
    for (nth, requirement) in required.iter().enumerate() {
        let at = it.root.key("require").nth(nth);
        check_one(it, requirement, at);
        if required[..nth].contains(requirement) {
            let title = format!("`{}` is required twice", requirement.info().name);
            it.report_at(at, title, "second time");
        }
    }
}

/// Reports the mistakes of one requirement.
pub(super) fn check_one(it: &mut Checker<'_>, requirement: &Requirement, at: JsonLocation<'_>) {
    if it.scenario.phases.settle.0.is_zero() {
        let title =
            format!("`{}` can never be judged: the settle phase has no length", requirement.info().name);
        it.report_at(at, title, "is judged at the end, when everything is read again");
    }
    let is_of_programs = matches!(requirement, Requirement::NoRefusals | Requirement::NoRewinds)
        || is_client_requirement(requirement.info().name);
    match requirement {
        Requirement::Wait(limits) => wait(it, limits, at.key("produce_latency")),
        Requirement::Lag(limits) => lag(it, limits, at.key("lag")),
        Requirement::Availability(limit) => http(it, "availability", limit.client.as_deref(), at),
        Requirement::TimeToRecover(limit) => http(it, "time_to_recover", limit.client.as_deref(), at),
        Requirement::NoRepeats | Requirement::NoGaps
            if readers(it).next().is_none() && it.scenario.programs().next().is_none() =>
        {
            let title = format!("`{}` always holds: nothing reads in this scenario", requirement.info().name);
            it.report_at(at, title, "needs a consumer");
        }
        Requirement::NoFailedSteps if !actors(it.scenario).any(|actor| matches!(actor, Actor::Admin(_))) => {
            it.report_at(
                at,
                "`no_failed_steps` always holds: this scenario has no operator",
                "needs an `admin`",
            );
        }
        Requirement::NoCrashLoop
            if it.scenario.topology.pods.is_none()
                && it.scenario.second_cluster.as_ref().is_none_or(|it| it.topology.pods.is_none()) =>
        {
            it.report_at(
                at,
                "`no_crash_loop` always holds: this scenario has no pods",
                "needs `topology.pods`",
            );
        }
        _ if is_of_programs && !it.scenario.starts_commands() => {
            let title = format!("`{}` always holds: this scenario has no program", requirement.info().name);
            it.report_at(at, title, "needs a `program`");
        }
        _ => {}
    }
}

fn wait(it: &mut Checker<'_>, limits: &WaitLimits, at: JsonLocation<'_>) {
    let WaitLimits { client, median, p99, longest } = limits;
    if median.or(*p99).or(*longest).is_none() {
        let title = "`produce_latency` has no limit";
        it.report(Problem::new(title, at.name(), "needs `p50`, `p99` or `max`"));
    }
    let Some(name) = client else { return };
    let at = at.key("client");
    let scenario = it.scenario;
    let sends = |actor: &&Actor| actor.output_topic().is_some() || actor.is_program();
    let senders = || actors(scenario).filter(sends);
    match senders().find(|actor| actor.name() == name) {
        Some(Actor::Producer(producer)) if producer.acks == Acks::None => {
            let title = format!("`{name}` waits for no acknowledgement: it sends with acks=0");
            it.report_at(at, title, "never waits");
        }
        Some(_) => {}
        None => {
            let nearest = it.suggest(name, senders().map(Actor::name));
            let title = format!("there is no producer `{name}`");
            it.report(Problem::new(title, at.bytes(), "unknown producer").with_help(nearest));
        }
    }
}

fn lag(it: &mut Checker<'_>, limits: &LagLimits, at: JsonLocation<'_>) {
    let LagLimits { group, at_most, median, p99, longest } = limits;
    if at_most.is_none() && median.or(*p99).or(*longest).is_none() {
        let label = "needs `max_records`, `p50`, `p99` or `max`";
        it.report(Problem::new("`lag` has no limit", at.name(), label));
    }
    let Some(name) = group else { return };
    // Only a run shows the groups of programs.
    if !readers(it).any(|reader| reader == *name) && !it.scenario.starts_commands() {
        let names: Vec<String> = readers(it).collect();
        let nearest = it.suggest(name, names.iter().map(String::as_str));
        let title = format!("there is no consumer group `{name}`");
        it.report(Problem::new(title, at.key("group").bytes(), "unknown group").with_help(nearest));
    }
}

/// Checks the requirement `name` about the requests of `client`.
fn http(it: &mut Checker<'_>, name: &str, client: Option<&str>, at: JsonLocation<'_>) {
    let names: Vec<&str> = it.scenario.http_clients().map(|it| it.name.as_str()).collect();
    if names.is_empty() {
        let title = format!("`{name}` always holds: this scenario sends no HTTP request");
        it.report_at(at, title, "needs an `http_client`");
    } else if let Some(client) = client.filter(|client| !names.contains(client)) {
        let (title, nearest) = (format!("there is no `http_client` `{client}`"), it.suggest(client, names));
        it.report(
            Problem::new(title, at.key(name).key("client").bytes(), "unknown client").with_help(nearest),
        );
    }
}

/// The clients of both clusters. A requirement applies to both.
fn actors(scenario: &Scenario) -> impl Iterator<Item = &Actor> {
    scenario.workload.iter().chain(scenario.second_cluster.iter().flat_map(|second| &second.workload))
}

/// The consumer groups, and the consumers without a group.
fn readers<'a>(it: &Checker<'a>) -> impl Iterator<Item = String> + use<'a> {
    actors(it.scenario).flat_map(|actor| match actor {
        Actor::Consumer(consumer) if consumer.group.is_none() => {
            (0..consumer.count).map(|nth| actor.process(nth)).collect()
        }
        _ => Vec::from_iter(actor.group().map(String::from)),
    })
}
