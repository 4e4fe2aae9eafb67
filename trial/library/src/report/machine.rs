//! What a run with programs takes from the real machine, besides files. A repro records it, to say why a trace differs.

use std::{collections::BTreeMap, env, fs, path::Path};

use trial_sim::guests::tuning::{TUNES_JVM, tunes_by_default};

use crate::{scenario::Scenario, shown::ShowPath};

/// Raise it when the loader changes the runs of ordinary programs.
const LOADER: &str = "2";
/// The CPU of a machine on which the loader answers `cpuid` in full.
const SIMULATED: &str = "simulated";
const IS_ARM64: bool = cfg!(target_arch = "aarch64");
/// The architecture of this machine's programs.
pub const ARCHITECTURE: &str = if IS_ARM64 { "arm64" } else { "x86-64" };

/// The CPU that programs see.
fn cpu(cpuinfo: &str) -> &str {
    let field = |name| {
        cpuinfo.lines().find_map(|it| Some(it.strip_prefix(name)?.split_once(": ")?.1)).unwrap_or("unknown")
    };
    let is_hidden = ["cpuid_fault", "avx2", "adx", "xsavec"]
        .iter()
        .all(|flag| field("flags").split(' ').any(|it| it == *flag));
    if is_hidden { SIMULATED } else { field("model name") }
}

fn this_cpu() -> String {
    let read = |path| fs::read_to_string(path).unwrap_or_default();
    let cpuinfo = read("/proc/cpuinfo");
    if IS_ARM64 { arm64_cpu(&(cpuinfo + &read("/proc/self/smaps"))) } else { cpu(&cpuinfo).into() }
}

/// On arm64, programs see the sizes of the real cache lines and pages.
fn arm64_cpu(cpuinfo_and_smaps: &str) -> String {
    let [maker, part, page] = ["CPU implementer", "CPU part", "KernelPageSize"].map(|name| {
        let value = cpuinfo_and_smaps.lines().find_map(|it| it.strip_prefix(name)?.split_once(':'));
        value.map_or("unknown", |it| it.1.trim())
    });
    format!("{maker}:{part} with pages of {page}")
}

/// The file that `PATH` gives for each command, from the scenario's folder.
fn commands(scenario: &Scenario) -> String {
    let (path, folder) = (env::var_os("PATH").unwrap_or_default(), scenario.real_folder());
    let folder = folder.canonicalize().unwrap_or(folder);
    let runs = scenario
        .programs()
        .filter(|it| it.image.is_none())
        .map(|it| &it.run)
        .chain(scenario.verify.iter().map(|it| &it.run));
    let found = runs.filter_map(|run| {
        let command = run.first().filter(|it| !it.contains('/'))?;
        let file = env::split_paths(&path).map(|it| it.join(command)).find(|it| it.is_file())?;
        Some(file.strip_prefix(&folder).unwrap_or(&file).to_string_lossy().into_owned())
    });
    Vec::from_iter(found.collect::<std::collections::BTreeSet<_>>()).join(", ")
}

/// More entries for `origin.build`.
pub fn entries(scenario: &Scenario) -> BTreeMap<String, String> {
    if !scenario.starts_commands() {
        return scenario.kafka.iter().map(|_| ("architecture".into(), ARCHITECTURE.into())).collect();
    }
    let defaults = [
        ("nemesis", scenario.nemesis_version().to_string()),
        (TUNES_JVM, tunes_by_default(scenario).to_string()),
    ];
    let all = [
        ("loader", LOADER.into()),
        ("architecture", ARCHITECTURE.into()),
        ("cpu", this_cpu()),
        ("commands", commands(scenario)),
    ];
    all.into_iter().chain(defaults).map(|(key, value)| (key.into(), value)).collect()
}

/// The architecture on which the programs or the Apache Kafka of a repro have run, unless it is this one.
pub fn other_architecture(scenario: &Scenario) -> Option<&'static str> {
    let build = &scenario.origin.as_ref()?.build;
    // Repros without the entry are older than the loader for arm64.
    let then = if build.get("architecture").is_some_and(|it| it == "arm64") { "arm64" } else { "x86-64" };
    let has_loader = scenario.starts_commands() || scenario.kafka.is_some();
    (has_loader && !build.is_empty() && then != ARCHITECTURE).then_some(then)
}

/// Why the programs of a repro run differently here than where it was made, as the end of a sentence.
pub fn difference(scenario: &Scenario) -> Option<String> {
    if let Some(then) = other_architecture(scenario) {
        return Some(format!("it was recorded on {then}, and this is {ARCHITECTURE}"));
    }
    let (then, now) = (&scenario.origin.as_ref()?.build, entries(scenario));
    if then.get("loader") != Some(now.get("loader")?) {
        return Some("this version of Trial schedules threads, files and sockets differently".into());
    }
    if had_former_archive(scenario) {
        return Some("its JVM had the class archive of an earlier version of Trial".into());
    }
    [("cpu", "the CPU was"), ("commands", "`PATH` led to")].into_iter().find_map(|(key, words)| {
        let (then, now) = then.get(key).zip(now.get(key)).filter(|(then, now)| then != now)?;
        Some(format!("{words} {}, and now {}", Path::new(then).shown(), Path::new(now).shown()))
    })
}

/// Before `tune_jvm`, a `java` command had an archive if the seed was that of a family.
fn had_former_archive(scenario: &Scenario) -> bool {
    let is_java = |run: &Vec<String>| run.first().is_some_and(|it| Path::new(it).ends_with("java"));
    let programs = scenario.programs().filter(|it| it.image.is_none() && it.volumes.is_empty());
    scenario.origin.as_ref().is_some_and(|it| !it.build.contains_key(TUNES_JVM))
        && scenario.seed.is_some_and(|it| trial_sim::scenario::family::branch_time(it.0).is_some())
        && programs.map(|it| &it.run).chain(scenario.verify.iter().map(|it| &it.run)).any(is_java)
}

/// The likely cause, if the same programs give two traces on this machine.
pub fn likely_cause() -> &'static str {
    if IS_ARM64 {
        "a program reads `rndr`, or `cntvct_el0`, which Linux hides only from 6.12 on; or it reads a real file that changes"
    } else if this_cpu() == SIMULATED {
        "a program runs `rdrand` without asking `cpuid`, or reads a real file or directory that changes"
    } else {
        "a program uses `rdrand`, as `random_device` of a static libstdc++ does, and this CPU cannot hide it; or it reads a real file that changes"
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_cpu_is_named_unless_the_loader_hides_it() {
        let text = "model\t: 1\nmodel name\t: EPYC\nflags\t\t: avx2 adx xsavec";
        assert_eq!(super::cpu(text), "EPYC");
        assert_eq!(super::cpu(&format!("{text} cpuid_fault")), "simulated");
    }
}
