//! Finds mistakes in `properties` and `expect`: can each check run, and can each goal be reached?

use trial_sim::{
    check::{CATALOGUE, Kind},
    judge::require::REQUIREMENTS,
};

use super::{Checker, Problem};
use crate::scenario::{
    file::{CheckWhen, Property},
    text::JsonLocation,
    values::CheckName,
};
use trial_sim::judge::require::Required;

pub fn check(it: &mut Checker<'_>) {
    let properties = &it.scenario.properties;
    for (i, entry) in properties.iter().enumerate() {
        let at = it.root.key("properties").nth(i);
        if let Some(topic) = &entry.topic {
            it.needs_topic(topic, at.key("topic"), &format!("`{}` cannot run: ", entry.check));
        }
        if REQUIREMENTS.iter().any(|info| info.name == entry.check.0) {
            let title = format!("`{}` is a requirement, not a check", entry.check);
            let problem = Problem::new(title, at.key("check").bytes(), "not in `properties`");
            let help = format!("write `\"require\": [\"{}\"]` next to `properties`", entry.check);
            it.report(problem.with_help(help));
        } else if entry.check == CheckName::SOMETIMES {
            goal(it, entry, at)
        } else {
            named_check(it, entry, at)
        }
        if let Some(before) = properties[..i].iter().position(|other| other == entry) {
            let problem = Problem::new(
                format!("`{}` is listed twice", entry.check),
                at.key("check").bytes(),
                "second time",
            );
            let first = it.root.key("properties").nth(before).key("check");
            it.report(problem.with_context(first.bytes(), "first time"));
        }
    }
    expectation(it);
}

fn goal(it: &mut Checker<'_>, entry: &Property, at: JsonLocation<'_>) {
    if entry.event.is_none() {
        let title = "`sometimes` must name the event that should occur";
        it.report(Problem::new(title, at.key("check").bytes(), "needs `event`"));
    }
    if entry.at_least == Some(0) {
        it.report_at(
            at.key("at_least"),
            "`at_least` is 0, so the goal is always reached",
            "must be at least 1",
        );
    }
    for (key, given) in [("within", entry.within.is_some()), ("when", entry.when.is_some())] {
        if given {
            let title = format!("`sometimes` has no `{key}`: the event may occur at any time");
            it.report(Problem::new(title, at.key(key).name(), "remove it"));
        }
    }
}

fn named_check(it: &mut Checker<'_>, entry: &Property, at: JsonLocation<'_>) {
    for (key, given) in [("event", entry.event.is_some()), ("at_least", entry.at_least.is_some())] {
        if given {
            let title = format!("`{}` has no `{key}`", entry.check);
            let problem = Problem::new(title, at.key(key).name(), "only `sometimes` counts events");
            it.report(problem);
        }
    }
    let settle = it.scenario.phases.settle;
    let liveness = is_liveness(entry.check);
    let settled = liveness || entry.when == Some(CheckWhen::Settled);
    if settled && settle.0.is_zero() && it.root.key("phases").key("settle").exists() {
        let title = format!("`{}` can never run: the settle phase has no length", entry.check);
        let problem = Problem::new(title, at.key("check").bytes(), "runs once the cluster has settled");
        it.report(problem.with_context(it.root.key("phases").key("settle").bytes(), "set here"));
    }
    if entry.when == Some(CheckWhen::Always) && liveness {
        let title = format!("`{}` cannot always hold: faults may break it for a while", entry.check);
        it.report_at(at.key("when"), title, "use \"settled\"");
    }
    if let Some(within) = entry.within {
        if !liveness {
            let title = format!("`{}` must hold at all times, so it has no `within`", entry.check);
            it.report(Problem::new(title, at.key("within").name(), "remove it"));
        } else if within > settle {
            let title = format!("`within` of `{}` is longer than the settle phase", entry.check);
            let problem = Problem::new(title, at.key("within").bytes(), "too long");
            let settle_at = it.root.key("phases").key("settle");
            it.report(problem.with_context(settle_at.bytes(), format!("the settle phase takes {settle}")));
        }
    }
}

fn expectation(it: &mut Checker<'_>) {
    let at = it.root.key("expect").key("violates");
    let checks = it.scenario.expect.violated().to_vec();
    let properties = &it.scenario.properties;
    let named: Vec<CheckName> =
        properties.iter().map(|entry| entry.check).filter(|check| *check != CheckName::SOMETIMES).collect();
    for (nth, check) in checks.iter().enumerate() {
        let at = if checks.len() == 1 { at } else { at.nth(nth) };
        let is_required = || it.scenario.require.iter().any(|required| required.info().name == check.0);
        if *check == CheckName::SOMETIMES {
            it.report_at(at, "`sometimes` is a goal and cannot be violated", "expected a check");
        } else if REQUIREMENTS.iter().any(|info| info.name == check.0) {
            let is_implied = check.0 == "no_crash_loop" && it.scenario.topology.pods.is_some();
            if !is_required() && !is_implied {
                let title = format!("`{check}` is not required, so it cannot be violated");
                let help = format!("add `\"require\": [\"{check}\"]`");
                it.report(Problem::new(title, at.bytes(), "expected here").with_help(help));
            }
        } else if !named.is_empty() && !named.contains(check) {
            let problem = Problem::new(
                format!("`{check}` does not run, so it cannot be violated"),
                at.bytes(),
                "expected here",
            );
            let list = it.root.key("properties");
            it.report(problem.with_context(list.bytes(), "not in this list"));
        }
    }
}

/// Whether the check is about liveness (something good happens in time), not safety (something bad never
/// happens).
fn is_liveness(check: CheckName) -> bool {
    CATALOGUE.iter().any(|info| info.name == check.0 && info.kind == Kind::Liveness)
}
