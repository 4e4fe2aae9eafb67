//! Which classes a program loads. It runs alone on a fixed cluster, so seeds, faults and `shrink` do not change them.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
};

use serde_json::{Value, json};
use trial_model::time::Instant;
use trial_scenario::{Scenario, readiness::RestartPolicy};
use trial_world::engine;

use super::command::JavaCommand;
use crate::{
    WarmUpWorld,
    programs::{Programs, add_programs},
};

const LIST: &str = "/tmp/classes.list";

pub struct Training {
    /// For `-XX:SharedClassListFile`.
    pub classes: String,
    /// The real files and directories on which they depend.
    pub inputs: Vec<PathBuf>,
}

/// Records in each topic of `users`, and then the loss of a broker.
pub fn scenario(java: &JavaCommand, users: &Scenario) -> Value {
    let names: BTreeSet<&str> =
        users.topology.topics.iter().map(|it| it.name.as_str()).filter(|it| !it.starts_with("__")).collect();
    let topics: Vec<Value> =
        names.iter().map(|it| json!({ "name": it, "partitions": 3, "replication": 3 })).collect();
    let feed = |(nth, topic): (usize, &&str)| json!({ "producer": { "name": format!("feed{nth}"), "topic": topic, "rate": "3/s" } });
    let mut workload: Vec<Value> = names.iter().enumerate().map(feed).collect();
    workload.push(json!({ "program": {
        "name": "training",
        "run": java.with_option(&format!("-XX:DumpLoadedClassList={LIST}")),
        "env": java.environment,
        "workdir": java.program.workdir,
        "cpus": java.program.cpus,
        "memory": java.program.memory,
        "computes": "10m",
    } }));
    let config = json!({
        "offsets.topic.num.partitions": 1,
        "transaction.state.log.num.partitions": 1,
        "group.initial.rebalance.delay.ms": 0,
    });
    json!({
        "version": 1,
        "name": "training",
        "topology": { "controllers": 1, "brokers": 3, "broker_config": config, "topics": topics },
        "workload": workload,
        "faults": [{ "id": "stop", "when": { "at": "7s" }, "do": { "shutdown": { "node": "broker-1" } } }],
        "phases": { "chaos": "10s" },
    })
}

pub fn run(java: &JavaCommand, scenario: &Scenario, build: WarmUpWorld) -> io::Result<Training> {
    let mut world = build(scenario, Instant::ZERO + scenario.phases.chaos.0);
    add_programs(&mut world, scenario, 1, &Default::default(), None, build);
    world
        .guests::<Programs>()
        .into_iter()
        .flat_map(|it| &mut it.guests)
        .for_each(|it| it.restarts.policy = RestartPolicy::No);
    engine::direct::run(&mut world);
    let programs = world.take_guests::<Programs>();
    let trouble = world.take_trouble().map(|it| it.1);
    let Some(programs) = programs.filter(|it| !it.guests[0].has_host_failed) else {
        return Err(io::Error::other(trouble.unwrap_or_default()));
    };
    // Where a limit of CPU time or memory ends a program differs between runs.
    let list =
        fs::read(programs.guests[0].machine.real_path(Path::new(LIST))).ok().filter(|_| trouble.is_none());
    let folder = scenario.real_folder().canonicalize()?;
    let is_users =
        |it: &PathBuf| java.class_directories.iter().chain([&folder]).any(|top| it.starts_with(top));
    let directories = programs.stage.directories_searched().into_iter().filter(is_users);
    Ok(Training {
        classes: archivable(&String::from_utf8_lossy(&list.unwrap_or_default()), &java.class_directories),
        inputs: programs.stage.files_read().iter().map(|it| folder.join(it)).chain(directories).collect(),
    })
}

/// The whole lines of a list, without the classes of directories and of custom loaders. They are sorted and lose their
/// ids, so most edits of the program leave the archive as it is. Lines about lambdas begin with `@`, and come last.
fn archivable(list: &str, directories: &[PathBuf]) -> String {
    let is_in_directory = |line: &str| {
        let class = line.split(' ').find(|word| !word.starts_with('@')).unwrap_or_default();
        directories.iter().any(|it| it.join(format!("{class}.class")).exists())
    };
    let lines = list.rsplit_once('\n').unwrap_or_default().0.lines();
    let kept = lines.filter(|it| !it.starts_with('#') && !it.contains(" source: ") && !is_in_directory(it));
    let sorted: BTreeSet<(bool, &str)> =
        kept.map(|it| (it.starts_with('@'), it.split_once(" id: ").map_or(it, |it| it.0))).collect();
    sorted.into_iter().flat_map(|it| [it.1, "\n"]).collect()
}
