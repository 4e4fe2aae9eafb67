//! Checks the user's programs and the command `verify`.

use std::collections::BTreeMap;

use trial_sim::scenario::placeholders;

use super::{Checker, Problem};
use crate::scenario::{
    file::{Program, Verify},
    text::JsonLocation,
};

const MOST_INSTANCES: u32 = Program::MOST_INSTANCES;

pub fn check(it: &mut Checker<'_>, program: &Program, at: JsonLocation<'_>) {
    let name = &program.name;
    if program.image.is_none() && program.entrypoint.as_ref().is_none_or(Vec::is_empty) {
        command(it, name, &program.run, &program.env, &program.pass_env, at);
    } else {
        arguments(it, name, &program.run, &program.env, &program.pass_env, at);
    }
    super::containers::check(it, program, at);
    host_names(it, name, &program.hosts, at);
    program.hostname.iter().for_each(|host| host_name(it, host, at.key("hostname")));
    super::readiness::check(it, program, at);
    super::localhost::check(it, program.localhost.as_ref(), at);
    if program.count > MOST_INSTANCES {
        it.report_at(
            at.key("count"),
            format!("`{name}` has too many instances"),
            format!("at most {MOST_INSTANCES}"),
        );
    }
    match program.max_count {
        Some(_) if program.job => {
            it.report_at(at.key("max_count"), format!("the job `{name}` runs once"), "remove this")
        }
        Some(most) if !(program.count..=MOST_INSTANCES).contains(&most) => it.report_at(
            at.key("max_count"),
            format!("`max_count` of `{name}` cannot be {most}"),
            format!("from `count` ({}) to {MOST_INSTANCES}", program.count),
        ),
        _ => {}
    }
    if program.from.0 > it.scenario.phases.chaos.0 {
        it.report_at(
            at.key("from"),
            format!("`{name}` starts after the chaos phase"),
            format!("at most {}", it.scenario.phases.chaos),
        );
    }
    if program.until.is_some_and(|until| until.0 <= program.from.0) {
        it.report_at(at.key("until"), format!("`{name}` would never run"), "must be later than `from`");
    }
    if let Some(cpus @ (0 | 65..)) = program.cpus {
        it.report_at(at.key("cpus"), format!("`{name}` cannot have {cpus} CPUs"), "from 1 to 64");
    }
    if program.computes.is_some_and(|computes| computes.0.as_secs() == 0) {
        it.report_at(at.key("computes"), format!("`{name}` has no time to compute"), "at least 1s");
    }
}

/// Checks what concerns all commands of a scenario.
pub fn check_whole(it: &mut Checker<'_>) {
    let (scenario, root) = (it.scenario, it.root);
    if let Some(verify) = &scenario.verify {
        command(it, Verify::NAME, &verify.run, &verify.env, &verify.pass_env, root.key("verify"));
        for (nth, entry) in verify.arrives.iter().enumerate() {
            super::arrivals::check(it, entry, root.key("verify").key("arrives").nth(nth));
        }
        super::localhost::check(it, verify.localhost.as_ref(), root.key("verify"));
        if let Some(nth) = scenario.workload.iter().position(|actor| actor.name() == Verify::NAME) {
            it.report_at(
                root.key("workload").nth(nth),
                "`verify` is the name of the command that judges the run",
                "choose another name",
            );
        }
    }
    if scenario.starts_commands() && scenario.second_cluster.is_some() {
        it.report_at(
            root.key("second_cluster"),
            "programs reach only one cluster",
            "remove this, or the programs",
        );
    }
    if scenario.starts_commands() && scenario.phases.settle.0.is_zero() {
        it.report_at(
            root.key("phases").key("settle"),
            "programs have no time to become idle",
            "more than 0s",
        );
    }
}

/// Checks the `name` and the `hosts` of a node.
pub fn host_names(it: &mut Checker<'_>, name: &str, hosts: &[String], at: JsonLocation<'_>) {
    let hosts = hosts.iter().enumerate().map(|(nth, host)| (host.as_str(), at.key("hosts").nth(nth)));
    for (host, at) in [(name, at.key("name"))].into_iter().chain(hosts) {
        host_name(it, host, at);
    }
}

fn host_name(it: &mut Checker<'_>, host: &str, at: JsonLocation<'_>) {
    let is_name = host.len() < 60 && host.starts_with(|it: char| it.is_ascii_alphabetic());
    if !is_name || !host.chars().all(|it| it.is_ascii_alphanumeric() || "._-".contains(it)) {
        it.report_at(
            at,
            format!("`{host}` is no host name"),
            "a letter, then at most 58 letters, digits, `.`, `_` and `-`",
        );
    } else if ["kafka", "localhost", Verify::NAME].contains(&host) || host.starts_with("broker-") {
        it.report_at(at, format!("the host name `{host}` is taken"), "choose another");
    }
}

pub(super) fn command(
    it: &mut Checker<'_>,
    name: &str,
    run: &[String],
    env: &BTreeMap<String, String>,
    pass_env: &[String],
    at: JsonLocation<'_>,
) {
    match run {
        [] if name == Verify::NAME && !it.scenario.arrives().is_empty() => {}
        [] => it.report_at(
            at.key("run"),
            format!("`{name}` runs nothing"),
            r#"expected a command, such as ["python", "app.py"]"#,
        ),
        [only] if only.contains(' ') && !only.starts_with(['/', '.']) => {
            it.report_at(
                at.key("run").nth(0),
                format!("there is no command `{only}`"),
                r#"each word by itself, or ["sh", "-c", "..."]"#,
            );
        }
        _ => {}
    }
    arguments(it, name, run, env, pass_env, at);
}

fn arguments(
    it: &mut Checker<'_>,
    name: &str,
    run: &[String],
    env: &BTreeMap<String, String>,
    pass_env: &[String],
    at: JsonLocation<'_>,
) {
    let starts_elsewhere =
        it.scenario.programs().any(|it| it.name == name && (it.image.is_some() || it.workdir.is_some()));
    let passed = pass_env.iter().enumerate().map(|(nth, key)| (key, at.key("pass_env").nth(nth)));
    let keys = env.keys().map(|key| (key, at.key("env").key(key))).chain(passed);
    for (key, at) in keys.filter(|(key, _)| key.is_empty() || key.contains(['=', '\0'])) {
        it.report_at(at, format!("`{key}` cannot name a variable"), "no `=`, and not empty");
    }
    let words = run.iter().enumerate().map(|(nth, word)| (word, at.key("run").nth(nth)));
    for (text, at) in words.chain(env.iter().map(|(key, value)| (value, at.key("env").key(key)))) {
        if text.starts_with("../") && !starts_elsewhere {
            let title = format!(
                "`{name}` cannot reach `{text}`: its working directory shows only the scenario's folder"
            );
            it.report_at(at, title, r#"set "folder": ".." in the scenario, and let paths count from there"#);
        }
        if text.contains('\0') {
            it.report_at(at, "a command cannot have the character 0", "remove it");
        }
        if placeholders::named_in(text).any(|name| name == "security")
            && it.scenario.topology.security.is_none()
        {
            it.report_at(at, "there is no folder `{security}`", "needs `topology.security`");
        }
        if let Some(help) =
            placeholders::misspelled(text).and_then(|word| it.suggest(word, placeholders::COMMON))
        {
            let problem = Problem::new(
                format!("there is no placeholder `{text}`"),
                at.bytes(),
                "expected {bootstrap}, {name} or {nth}",
            );
            it.report(problem.with_help(Some(help)));
        }
    }
}
