//! Class data sharing for the user's JVM: an archive of parsed and verified classes makes each start cheaper.
//!
//! An archive changes the run, so the seed decides: those of a family have one. The archive depends only on the program,
//! its files and the names of the topics. It is made in the simulation, so it has the same bytes whenever it is made.
//!
//! - `command`: the options and the class path of a `java` command.
//! - `training`: which classes the program loads.
//! - `dump`: the archive of those classes.
//! - `cache`: both between runs.

mod command;
mod training;
mod dump;
mod cache;

use std::{io, path::PathBuf};

use trial_programs::Stage;
use trial_scenario::{Scenario, file::Program, results};

use self::{cache::Cache, command::JavaCommand};
use crate::WarmUpWorld;

/// Makes the class archives of a scenario, so that no run of a campaign spends its time limit on them. `tell` gets a
/// sentence before each long step. Errors are left to the runs.
pub fn prepare_programs(scenario: &Scenario, build: WarmUpWorld, tell: &mut dyn FnMut(&str)) {
    for program in scenario.programs().cloned().chain(scenario.verify.iter().map(|it| it.program())) {
        if let Some(java) = JavaCommand::of(&program, scenario)
            && let Ok(mut stage) = Stage::new(&scenario.real_folder(), &[])
        {
            results::paths().for_each(|it| stage.hide(&it));
            let _ = archive(&java, scenario, &stage, build, tell);
        }
    }
}

/// Adds an archive to the command, if it is a JVM that can use one. Fails with a sentence.
pub fn share_classes(
    program: &mut Program,
    scenario: &Scenario,
    stage: &mut Stage,
    build: WarmUpWorld,
) -> Result<(), String> {
    let Some(java) = JavaCommand::of(program, scenario) else { return Ok(()) };
    let archive = archive(&java, scenario, stage, build, &mut |_| ()).map_err(|error| {
        format!(
            "the class archive of {} cannot be made: {error}; `java -Xshare:auto` needs none",
            program.name
        )
    })?;
    if let Some(real) = archive {
        let seen = format!("/trial/classes/{}.jsa", program.name);
        program.run = java.with_option(&format!("-XX:SharedArchiveFile={seen}"));
        stage.show(seen.into(), real);
    }
    Ok(())
}

fn archive(
    java: &JavaCommand,
    scenario: &Scenario,
    stage: &Stage,
    build: WarmUpWorld,
    tell: &mut dyn FnMut(&str),
) -> io::Result<Option<PathBuf>> {
    let (cache, folder) = (Cache::open(stage)?, scenario.real_folder().canonicalize()?);
    let mut about = training::scenario(java, scenario);
    about["folder"] = folder.to_string_lossy().into();
    let training = cache.training(&format!("{about} {:?}", java.executables()), || {
        tell(&format!("{} runs once, so that its JVM starts faster from now on", java.program.name));
        training::run(
            java,
            &Scenario { folder: scenario.folder.clone(), ..Scenario::from_json(&about)? },
            build,
        )
    })?;
    if training.classes.is_empty() {
        return Ok(None);
    }
    let is_archived = |it: &&PathBuf| {
        it.ends_with("libjvm.so")
            || it.ends_with("lib/modules")
            || it.extension().is_some_and(|it| it == "jar")
    };
    let mut inputs: Vec<PathBuf> = training.inputs.iter().filter(is_archived).cloned().collect();
    inputs.extend(java.jars.iter().map(|it| java.directory.join(it)));
    let launch = dump::launch(java);
    let key = format!("{launch:?} {:?} {}", (&java.program.workdir, java.program.cpus), training.classes);
    cache.archive(&key, &inputs, || dump::run(launch, &java.program, &folder, &training.classes))
}
