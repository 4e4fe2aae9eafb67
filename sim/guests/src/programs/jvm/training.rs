//! Which classes the JVMs of a scenario load, and the archives of those classes.
//!
//! The training is a short run of the user's programs with their load. It has a cluster, a seed and a fault of its own, so
//! all seeds, faults and variants of a scenario share it. `verify` has a training without the programs.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::Path,
    time::Duration,
};

use serde_json::{Value, json};
use trial_model::time::Instant;
use trial_programs::SeenFiles;
use trial_scenario::{
    Scenario,
    file::{Actor, Program, Verify},
    readiness::RestartPolicy,
    values::Span,
};
use trial_world::{World, engine};

use super::{JvmTuner, dump::ArchivedJvm};
use crate::{
    WarmUpWorld, add_inputs,
    cache::{self, Cache, InputPaths},
    programs::{Programs, guest::Guest, host_programs},
};

/// The JVMs get SIGTERM so long after the stack is ready.
const WORK: Duration = Duration::from_secs(10);
/// They have this long to exit.
const GRACE: Duration = Duration::from_secs(90);
/// The run ends then at the latest.
const LONGEST: Duration = Duration::from_secs(1800);
const SIGTERM: i32 = 15;

/// Whose JVMs a training is for.
#[derive(Clone, Copy)]
pub enum Trainee {
    Programs,
    Verify,
}

/// The scenario of the training. It has nothing that a seed, a campaign or `shrink` changes.
pub fn scenario(users: &Scenario, trainee: Trainee) -> io::Result<Scenario> {
    let (topology, brokers) = (&users.topology, users.topology.brokers);
    let replication = brokers.min(3);
    let names: BTreeSet<&str> =
        topology.topics.iter().map(|it| it.name.as_str()).filter(|it| !it.starts_with("__")).collect();
    let topics: Vec<Value> =
        names.iter().map(|it| json!({ "name": it, "partitions": 3, "replication": replication })).collect();
    let config = json!({
        "offsets.topic.num.partitions": 1,
        "offsets.topic.replication.factor": replication,
        "transaction.state.log.num.partitions": 1,
        "transaction.state.log.replication.factor": replication,
        "transaction.state.log.min.isr": 1,
        "group.initial.rebalance.delay.ms": 0,
    });
    let load = users.workload.iter().filter_map(|actor| match (actor, trainee) {
        (Actor::Producer(it), _) => Some(json!({ "producer": {
            "name": it.name, "user": it.user, "topic": it.topic, "input": it.input, "rate": "2/s",
        } })),
        (Actor::HttpClient(it), Trainee::Programs) => Some(json!({ "http_client": {
            "name": it.name, "method": it.method, "url": it.url, "input": it.input, "id_from": it.id_from, "rate": "2/s",
            "login": it.login,
        } })),
        _ => None,
    });
    let mut training = Scenario::from_json(&json!({
        "version": 1,
        "name": "training",
        "folder": users.folder,
        "topology": { "controllers": 1, "brokers": brokers, "broker_config": config, "topics": topics },
        "workload": Vec::from_iter(load),
        "faults": [{ "id": "stop", "when": { "at": "6s" }, "do": { "shutdown": { "node": "broker-1" } }, "for": "1s" }],
        "phases": { "chaos": Span(WORK + GRACE) },
    }))?;
    training.topology.listeners.clone_from(&topology.listeners);
    training.topology.security.clone_from(&topology.security);
    let services = users.workload.iter().filter(|it| it.is_service() && !it.is_load());
    training.workload.extend(services.cloned());
    let programs: Vec<Program> = match trainee {
        Trainee::Programs => users.programs().cloned().collect(),
        Trainee::Verify => {
            users.verify.iter().map(|it| Program { localhost: None, ..it.program() }).collect()
        }
    };
    let texts = format!("{programs:?} {:?}", training.workload);
    for it in programs {
        // One JVM shows the classes of all, unless the instances have to find each other.
        let is_alike = it.words().next().is_some_and(|it| Path::new(it).ends_with("java"))
            && !texts.contains(&format!("{}-", it.name));
        training.workload.push(Actor::Program(Program {
            count: if is_alike { it.count.min(1) } else { it.count },
            max_count: None,
            // `verify` finds some records.
            from: Span(if it.name == Verify::NAME { WORK / 5 } else { Duration::ZERO }),
            until: None,
            cpus: None,
            computes: Some(Span(Duration::from_secs(600))),
            retry_start: true,
            tune_jvm: Some(super::tunes_jvm(users, &it)),
            ..it
        }));
    }
    training.remove_stub_faults();
    Ok(training)
}

/// Runs a training, and puts each archive into a directory of `to` that has its [name](ArchivedJvm::name).
pub fn run(scenario: &Scenario, build: WarmUpWorld, to: &Path) -> io::Result<InputPaths> {
    let mut world = build(scenario, Instant::ZERO + LONGEST);
    let inputs = if scenario.has_input() { add_inputs(&mut world, scenario, 1) } else { Default::default() };
    host_programs(&mut world, scenario, 1, &inputs, None, &|program, _| JvmTuner::training(program));
    if let Some(programs) = world.guests::<Programs>() {
        programs.training = Some(TrainingStep::Working);
    }
    engine::direct::run(&mut world);
    let trouble = world.take_trouble().map(|it| it.1);
    let Some(mut programs) = world.take_guests::<Programs>() else {
        return Err(io::Error::other(trouble.unwrap_or_default()));
    };
    if programs.guests.iter().any(|it| it.has_host_failed) {
        return Err(io::Error::other(trouble.unwrap_or_default()));
    }
    let mut outcome = programs.finish(&mut world);
    inputs.report(&mut outcome);
    let mut all = cache::inputs_of(scenario, outcome)?;
    // Where a limit of CPU time or memory ends a program differs between runs.
    if trouble.is_some() {
        return Ok(all);
    }
    let Programs { guests, stage, .. } = &mut *programs;
    let mut jvms: BTreeMap<String, (&Guest, &ArchivedJvm, ClassList)> = BTreeMap::new();
    for guest in guests.iter() {
        for it in JvmTuner::of(guest).into_iter().flat_map(|it| &it.trained) {
            let list = fs::read(&it.list).unwrap_or_default();
            let known = &mut jvms.entry(it.jvm.name()).or_insert((guest, &it.jvm, ClassList::default())).2;
            let mut files = guest.machine.seen_files(stage, it.jvm.directory.clone());
            known.add(&String::from_utf8_lossy(&list), &it.jvm.class_path.rest, &mut files);
        }
    }
    for (name, (guest, jvm, classes)) in jvms.into_iter().filter(|it| !it.1.2.0.is_empty()) {
        let (container, classes) = (&guest.machine.container, classes.text());
        let image = container.image.as_ref().map(|it| &it.digest);
        let key = format!("archive {name} {:?} {classes}", (image, &container.volumes, &jvm.class_path.jars));
        let entry = Cache::open(stage)?.entry(&key, |to| jvm.dump(container, scenario, &classes, to))?;
        for archive in fs::read_dir(&entry.directory)? {
            let (archive, directory) = (archive?, to.join(&name));
            fs::create_dir_all(&directory)?;
            let (from, to) = (archive.path(), directory.join(archive.file_name()));
            fs::hard_link(&from, &to).or_else(|_| fs::copy(from, to).map(drop))?;
        }
        all.extend(entry.inputs);
    }
    Ok(all)
}

/// How far a training has come.
#[derive(Clone, Copy)]
pub enum TrainingStep {
    Working,
    Stopping { until: Instant },
}

impl Programs {
    /// Ends the JVMs of a training, and then the run. Their databases go on, and so does a shell that would not pass
    /// the signal on.
    pub(in crate::programs) fn advance_training(&mut self, world: &mut World, step: TrainingStep) {
        let living = |guest: &Guest| -> Vec<i32> {
            let all = JvmTuner::of(guest).into_iter().flat_map(|it| &it.trained).map(|it| it.process);
            all.filter(|it| guest.machine.has_process(*it)).collect()
        };
        let waits = self.guests.iter().any(|it| it.readiness.is_some());
        let (now, ready) = (world.now(), self.outcome.ready.unwrap_or_default());
        match step {
            TrainingStep::Working if !waits && now.since(ready) >= WORK => {
                for guest in &mut self.guests {
                    guest.restarts.policy = RestartPolicy::No;
                    for process in living(guest) {
                        guest.machine.signal_process(process, SIGTERM);
                        guest.wake(world);
                    }
                }
                self.training = Some(TrainingStep::Stopping { until: now + GRACE });
            }
            TrainingStep::Stopping { until }
                if now >= until || self.guests.iter().all(|it| living(it).is_empty()) =>
            {
                world.end_run()
            }
            _ => {}
        }
    }
}

/// The lines for `-XX:SharedClassListFile`. They are sorted and have no ids, so most edits of a program whose classes are
/// in a directory leave its archive as it is. Lines about lambdas and constants begin with `@`, and come last.
#[derive(Default)]
struct ClassList(BTreeSet<(bool, String)>);

impl ClassList {
    /// Adds the whole lines of a list, without the classes of these directories and of custom loaders.
    fn add(&mut self, list: &str, directories: &[String], files: &mut SeenFiles<'_>) {
        for line in list.rsplit_once('\n').unwrap_or_default().0.lines() {
            let class = line.split(' ').find(|word| !word.starts_with('@')).unwrap_or_default();
            let is_in =
                |directory: &String| files.is_directory(format!("{directory}/{class}.class")).is_some();
            if !line.starts_with('#') && !line.contains(" source: ") && !directories.iter().any(is_in) {
                self.0
                    .insert((line.starts_with('@'), line.split_once(" id: ").map_or(line, |it| it.0).into()));
            }
        }
    }

    fn text(&self) -> String {
        self.0.iter().flat_map(|it| [&it.1[..], "\n"]).collect()
    }
}
