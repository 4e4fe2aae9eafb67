//! Checks the entries of `verify.arrives`.

use std::{collections::BTreeMap, time::Duration};

use trial_sim::scenario::arrival::{Arrives, Destination};

use super::{Checker, Problem, programs::command};
use crate::scenario::{file::Actor, text::JsonLocation};

const LONGEST_WAIT: Duration = Duration::from_secs(3_600);

pub fn check(it: &mut Checker<'_>, entry: &Arrives, at: JsonLocation<'_>) {
    let scenario = it.scenario;
    let senders: Vec<&str> = scenario.senders().collect();
    match (&entry.from, &senders[..]) {
        (_, []) => it.report_at(
            at,
            "no client sends inputs with ids",
            "add an `http_client`, or give a producer `input`",
        ),
        (Some(name), _) => known(it, "client with input", name, &senders, at.key("from")),
        (None, [_]) => {}
        (None, _) => {
            it.report_at(at, "several clients send inputs", format!("set `from`: {}", senders.join(", ")))
        }
    }
    if entry.within.is_some_and(|it| it.0 > LONGEST_WAIT) {
        it.report_at(at.key("within"), "the wait for an arrival is too long", "at most 3600s");
    }
    ending(it, entry, at);
    for (nth, (other, whole)) in entry.or.iter().zip(&entry.endings()[1..]).enumerate() {
        let at = at.key("or").nth(nth);
        if other.has_destination() {
            ending(it, whole, at);
        } else if other.containing.is_none() && other.id.is_none() && other.on.is_none() {
            let label = "expected `topic`, `file`, `url`, `run`, `stub` or `containing`";
            it.report_at(at, "this ending does not differ from its entry", label);
        } else if other.id.is_some() || other.on.is_some() {
            ending(it, whole, at);
        }
    }
}

fn ending(it: &mut Checker<'_>, entry: &Arrives, at: JsonLocation<'_>) {
    let scenario = it.scenario;
    if let Some(name) = &entry.on {
        let clients = scenario.clients();
        let programs = clients.iter().filter(|it| scenario.workload[it.actor].is_program());
        let names: Vec<&str> = programs.map(|it| it.name.as_str()).collect();
        known(it, "instance of a program", name, &names, at.key("on"));
        if entry.command().is_none() {
            it.report_at(at.key("on"), "only `run` and `file` have a machine", "remove this");
        }
    }
    if let Some(pointer) = entry.id.as_ref().filter(|it| !it.is_empty() && !it.starts_with('/')) {
        it.report_at(at.key("id"), format!("`{pointer}` is no JSON pointer"), format!("write `/{pointer}`"));
    }
    destination(it, entry, at);
}

fn destination(it: &mut Checker<'_>, entry: &Arrives, at: JsonLocation<'_>) {
    let workload = &it.scenario.workload;
    match entry.destination() {
        None => it.report_at(
            at,
            "an entry of `arrives` needs exactly one destination",
            "one of `topic`, `file`, `url`, `run` and `stub`",
        ),
        Some(Destination::Command(run)) => command(it, "arrives", run, &BTreeMap::new(), &[], at),
        Some(Destination::File(path)) if path.is_empty() || path.contains('\0') => {
            it.report_at(at.key("file"), "this names no file", "expected a path")
        }
        Some(Destination::List(url) | Destination::Lookup(url)) if !url.starts_with("http://") => it
            .report_at(
                at.key("url"),
                format!("`{url}` is no URL of plain HTTP"),
                "expected http://HOST:PORT/PATH",
            ),
        Some(Destination::Lookup(_)) if entry.in_order || entry.id.is_some() => {
            let key = if entry.in_order { "in_order" } else { "id" };
            it.report_at(
                at.key(key),
                format!("`{key}` needs a list, and this URL asks for one id"),
                "remove this",
            );
        }
        Some(Destination::Stub(name)) => {
            let stubs: Vec<&str> = workload.iter().filter(|it| it.about().is_stub).map(Actor::name).collect();
            known(it, &Actor::stub_keys(), name, &stubs, at.key("stub"));
        }
        // Programs may create the topic, so only a run shows whether it exists.
        Some(Destination::Topic(topic)) => {
            let writer = workload.iter().find(|actor| actor.output_topic() == Some(topic));
            if let Some(writer) = writer {
                let title = format!("the built-in client `{}` writes `{topic}`", writer.name());
                it.report_at(at.key("topic"), title, "name a topic that only your programs write");
            }
        }
        Some(_) => {}
    }
}

fn known(it: &mut Checker<'_>, kind: &str, name: &str, names: &[&str], at: JsonLocation<'_>) {
    if !names.contains(&name) {
        let label = if names.is_empty() {
            "the workload has none".into()
        } else {
            format!("expected {}", names.join(", "))
        };
        let help = it.suggest(name, names.iter().copied());
        it.report(Problem::new(format!("`{name}` is no {kind}"), at.bytes(), label).with_help(help));
    }
}
