//! Checks triggers: can every fault fire?

use trial_model::event::EventKind;

use super::{Checker, Problem};
use crate::scenario::{
    file::{EventPattern, Fault, Trigger},
    text::JsonLocation,
    values::{Selector, TriggerKind},
};

pub fn check(it: &mut Checker<'_>) {
    let faults = &it.scenario.faults;
    for (i, fault) in faults.iter().enumerate() {
        let at = it.root.key("faults").nth(i);
        one_trigger(it, fault, at);
        if let Some(event) = &fault.when.event {
            pattern(it, fault, event, at.key("when").key("event"));
        }
        if let Some(step) = &fault.when.step {
            let title = format!("`{}` can never fire: ", fault.id);
            it.needs_fault(step, at.key("when").key("step"), &title);
        }
        timing(it, fault, at);
        how_often(it, fault, at);
    }
    cycles(it, faults);
}

fn one_trigger(it: &mut Checker<'_>, fault: &Fault, at: JsonLocation<'_>) {
    let when = at.key("when");
    let given: Vec<_> = ["at", "event", "step"].into_iter().filter(|key| when.key(key).exists()).collect();
    if fault.when.trigger().is_some() {
        return;
    }
    let title = format!("fault `{}` needs exactly one of `at`, `event`, `step`", fault.id);
    it.report(match given.as_slice() {
        [first, second, ..] => Problem::new(title, when.key(second).name(), "and this")
            .with_context(when.key(first).name(), "this"),
        _ => Problem::new(title, when.own_key("\0"), "none given"),
    });
}

/// Reports a fault whose time is after the chaos phase.
fn timing(it: &mut Checker<'_>, fault: &Fault, at: JsonLocation<'_>) {
    let (time, at) = match fault.when.trigger() {
        Some(Trigger::At(time)) => (time, at.key("when").key("at")),
        Some(Trigger::Event(EventPattern { from: Some(from), .. })) => {
            (from.0, at.key("when").key("event").key("from"))
        }
        _ => return,
    };
    let chaos = it.scenario.phases.chaos;
    if time + fault.when.delay() >= chaos.0 {
        let title = format!("`{}` can never fire: the chaos phase is over by then", fault.id);
        let problem = Problem::new(title, at.bytes(), "too late");
        let ends = it.root.key("phases").key("chaos");
        it.report(problem.with_context(ends.bytes(), format!("the chaos phase ends at {chaos}")));
    }
}

fn pattern(it: &mut Checker<'_>, fault: &Fault, event: &EventPattern, at: JsonLocation<'_>) {
    let title = format!("`{}` can never fire: ", fault.id);
    if let Some(partition) = &event.partition {
        it.needs_partition(partition, at.key("partition"), &title);
        if !about_partitions(event.kind) {
            let problem = Problem::new(
                format!("{title}the event `{}` has no partition", event.kind),
                at.key("partition").name(),
                "remove it",
            );
            it.report(problem.with_context(at.key("kind").bytes(), "event"));
        }
    }
    if let Some(node) = &event.node {
        if *node == Selector::Rest {
            it.report_at(
                at.key("node"),
                format!("{title}`rest` has a meaning only in a network partition"),
                "selects no node",
            );
        } else {
            it.needs_node(node, at.key("node"), &title);
        }
    }
    for (key, count) in [("nth", event.nth), ("every", event.every)] {
        if count == Some(0) {
            it.report_at(at.key(key), format!("{title}events are counted from 1"), "must be at least 1");
        }
    }
    if event.nth.is_some() && event.every.is_some() {
        let problem = Problem::new(
            format!("`{}` has both `nth` and `every`", fault.id),
            at.key("every").name(),
            "and this",
        );
        it.report(problem.with_context(at.key("nth").name(), "this"));
    }
    if let Some(after) = &event.after {
        it.needs_fault(after, at.key("after"), &title);
        if event.from.is_some() {
            let problem = Problem::new(
                format!("`{}` has both `after` and `from`", fault.id),
                at.key("from").name(),
                "and this",
            );
            it.report(problem.with_context(at.key("after").name(), "this"));
        }
    }
    content(it, event, at, &title);
}

/// Reports an `api`, an `error` or a `text` that events of this kind lack.
fn content(it: &mut Checker<'_>, event: &EventPattern, at: JsonLocation<'_>, title: &str) {
    let keys: [(&str, bool, &[EventKind]); 3] = [
        ("api", event.api.is_some(), &[EventKind::ProgramRequest, EventKind::ProgramResponse]),
        ("error", event.error.is_some(), &[EventKind::ProgramResponse]),
        ("text", event.text.is_some(), &EventPattern::WITH_TEXT),
    ];
    for (key, is_set, kinds) in keys {
        if is_set && !kinds.iter().any(|kind| event.kind == TriggerKind::Node(*kind)) {
            let names: Vec<String> = kinds.iter().map(|kind| format!("`{}`", kind.name())).collect();
            let title = format!("{title}the event `{}` has no `{key}`", event.kind);
            let problem = Problem::new(title, at.key(key).name(), "remove it");
            it.report(problem.with_help(format!("`{key}` is for {}", names.join(", "))));
        }
    }
}

/// Whether events of this kind name a partition.
fn about_partitions(kind: TriggerKind) -> bool {
    let name = kind.name();
    let family = name.split('.').next().unwrap_or_default();
    let of_nodes = [
        "broker",
        "controller",
        "quorum",
        "zk",
        "snapshot",
        "topic",
        "producer",
        "metadata",
        "admin",
        "disk",
        "node",
    ];
    !of_nodes.contains(&family) && name != "consume.assign"
}

/// Reports `times` for a trigger that occurs only once.
fn how_often(it: &mut Checker<'_>, fault: &Fault, at: JsonLocation<'_>) {
    let times = at.key("times");
    match fault.times {
        Some(0) => it.report_at(times, format!("`{}` can never fire", fault.id), "must be at least 1"),
        Some(many) if many > 1 => {
            let when = at.key("when");
            let once = match fault.when.trigger() {
                Some(Trigger::At(_)) => when.key("at"),
                Some(Trigger::Event(event)) if event.nth.is_some() => when.key("event").key("nth"),
                _ => return,
            };
            let problem = Problem::new(
                format!("`{}` can fire only once", fault.id),
                times.bytes(),
                format!("not {many} times"),
            );
            let problem = problem.with_context(once.bytes(), "occurs only once");
            it.report(
                problem.with_help("an event with `every` can trigger a fault several times".to_string()),
            );
        }
        _ => {}
    }
}

/// Reports faults that wait for each other in a circle.
fn cycles(it: &mut Checker<'_>, faults: &[Fault]) {
    let waits_for = |fault: &Fault| -> Option<usize> {
        let after = || fault.when.event.as_ref().and_then(|event| event.after.as_ref());
        it.index.faults.get(fault.when.step.as_ref().or_else(after)?.as_str()).copied()
    };
    // Each fault waits for at most one other fault. So the loop follows a path until it meets itself or an earlier
    // path.
    let mut path_of = vec![usize::MAX; faults.len()];
    let mut circles = Vec::new();
    for start in 0..faults.len() {
        let (mut path, mut next) = (Vec::new(), Some(start));
        while let Some(at) = next.filter(|at| path_of[*at] == usize::MAX) {
            path_of[at] = start;
            path.push(at);
            next = waits_for(&faults[at]);
        }
        if let Some(from) = next.and_then(|met| path.iter().position(|at| *at == met)) {
            circles.push(path.split_off(from));
        }
    }
    circles.iter().for_each(|circle| report_cycle(it, faults, circle));
}

fn report_cycle(it: &mut Checker<'_>, faults: &[Fault], circle: &[usize]) {
    let id = |at: usize| format!("`{}`", faults[at].id);
    let location = |at: usize| {
        let when = it.root.key("faults").nth(at).key("when");
        if when.key("step").exists() { when.key("step") } else { when.key("event").key("after") }
    };
    let first = circle[0];
    let problem = if let [only] = circle {
        Problem::new(
            format!("{} can never fire: it waits for itself", id(*only)),
            location(*only).bytes(),
            "itself",
        )
    } else {
        let chain: Vec<_> = circle.iter().chain([&first]).map(|at| id(*at)).collect();
        let title =
            format!("these faults can never fire, because each waits for the next: {}", chain.join(" → "));
        let problem = Problem::new(title, location(first).bytes(), format!("{} waits here", id(first)));
        problem.with_context(location(circle[1]).bytes(), format!("{} waits here", id(circle[1])))
    };
    it.report(problem);
}
