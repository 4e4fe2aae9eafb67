//! The home directory that `prepare` fills, such as an initialised database.
//!
//! The command runs alone, with a fixed seed and clock. So its result depends only on its words and on the files that it has
//! used, and is cached. It gets no variable and sees no file of secrets, so none of them reaches the cache.

use std::{
    collections::{BTreeMap, BTreeSet},
    env, io,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    time::Duration,
};

use trial_model::printable::printable;
use trial_programs::{Exit, Launch, Machine, Stage, Trouble};
use trial_scenario::{Scenario, containers::VolumeEntry, file::Program};

use super::alone::{self, AloneEnd};
use crate::{
    ProgramOutcome,
    cache::{self, Cache, Entry, InputPaths},
};

/// The name of the home directory in an entry of the cache.
const HOME: &str = "home";
/// So many lines of a failed command's output are shown.
const LAST_LINES: usize = 3;

/// The prepared home directories of a run, by the names of their programs.
pub struct Homes {
    entries: BTreeMap<String, Entry>,
    folder: PathBuf,
}

impl Homes {
    /// `announce` gets the name of a program before its command runs. Fails with a sentence.
    pub fn of(scenario: &Scenario, stage: &Stage, announce: &mut dyn FnMut(&str)) -> Result<Homes, String> {
        let folder = scenario.real_folder().canonicalize().unwrap_or_default();
        let mut entries = BTreeMap::new();
        for program in scenario.programs().filter(|it| !it.prepare.is_empty()) {
            let hidden = secret_files(scenario, &folder);
            let key = (&program.prepare, &program.workdir, &folder, &hidden, env::var_os("PATH"));
            let make = |to: &Path| {
                announce(&program.name);
                fill(program, scenario, &hidden, &to.join(HOME))
            };
            let entry = Cache::open(stage).and_then(|it| it.entry(&format!("home {key:?}"), make));
            let entry = entry.map_err(|why| format!("{} cannot start: `prepare` fails: {why}", program.name));
            entries.insert(program.name.clone(), entry.map_err(|why| String::from(printable(&why)))?);
        }
        Ok(Homes { entries, folder })
    }

    /// The real directory with which the home of a program begins.
    pub fn directory_of(&self, program: &Program) -> Option<PathBuf> {
        Some(self.entries.get(&program.name)?.directory.join(HOME))
    }

    /// The run depends on what the commands have read, and not on the files of the cache.
    pub fn report(&self, outcome: &mut ProgramOutcome) {
        let counted = |path: &Path| path.strip_prefix(&self.folder).unwrap_or(path).to_owned();
        for Entry { directory, inputs } in self.entries.values() {
            outcome.files_read.retain(|it| !self.folder.join(it).starts_with(directory));
            outcome.files_read.extend(inputs.iter().filter(|it| it.is_file()).map(|it| counted(it)));
            outcome.paths_sought.retain(|it| !it.starts_with(directory));
            outcome.paths_sought.extend(inputs.iter().cloned());
        }
    }
}

/// The real files from which the scenario takes secrets.
fn secret_files(scenario: &Scenario, folder: &Path) -> BTreeSet<PathBuf> {
    let volumes = scenario.programs().flat_map(|it| &it.volumes).map(|it| VolumeEntry::of(it));
    let mounted = volumes.filter(|it| Path::new(it.target).starts_with("/run/secrets"));
    let all = scenario.env_files().map(String::as_str).chain(mounted.filter_map(|it| it.bound()));
    all.flat_map(|it| folder.join(it).canonicalize()).collect()
}

/// Runs the command, and saves its home directory at `to`.
fn fill(
    program: &Program,
    scenario: &Scenario,
    hidden: &BTreeSet<PathBuf>,
    to: &Path,
) -> io::Result<InputPaths> {
    let mut stage = cache::stage_of(scenario)?;
    hidden.iter().for_each(|it| stage.hide(it));
    let launch = Launch {
        name: "localhost".into(),
        address: Ipv4Addr::new(10, 3, 0, 1),
        run: program.prepare.clone(),
        environment: BTreeMap::new(),
        may_lose_power: false,
        memory_limit: program.memory.map_or(4 << 30, |it| it.0),
        output_limit: 16 << 20,
        patience: program.computes.map_or(Duration::from_secs(60), |it| it.0),
        server: None,
    };
    let mut machine = Machine::new(&stage, launch);
    machine.container.workdir = program.workdir.as_ref().map(Into::into);
    machine.start(&mut stage, alone::SEED);
    let (end, lines) = alone::finish(&mut machine, &mut stage);
    if let Some(why) = failure(end, &program.prepare[0]) {
        let last = &lines[lines.len().saturating_sub(LAST_LINES)..];
        let printed = if last.is_empty() { String::new() } else { format!(", after `{}`", last.join(" / ")) };
        return Err(io::Error::other(why + &printed));
    }
    machine.save_home(&stage, to)?;
    let folder = scenario.real_folder().canonicalize()?;
    // A server that is installed later may be the one that the command would choose.
    let path = env::var_os("PATH").unwrap_or_default();
    let searched =
        stage.system_directories().into_iter().chain(env::split_paths(&path).filter(|it| it.is_absolute()));
    let read = stage.files_read().into_iter().map(|it| folder.join(it));
    Ok(read.chain(stage.paths_sought()).chain(searched.map(|it| it.join("*"))).collect())
}

fn failure(end: AloneEnd, command: &str) -> Option<String> {
    Some(match end {
        AloneEnd::Exited(Exit::Code(0)) => return None,
        AloneEnd::Exited(Exit::Code(code)) => format!("it ends with exit code {code}"),
        AloneEnd::Exited(Exit::Signal(signal)) => format!("it is killed by signal {signal}"),
        AloneEnd::TimedOut => {
            format!("it does not end within {} simulated minutes", alone::LONGEST.as_secs() / 60)
        }
        AloneEnd::Broken(Trouble::NoCommand) => format!("there is no command `{command}`"),
        AloneEnd::Broken(Trouble::CannotExecute(why)) => format!("`{command}` cannot be executed: {why}"),
        AloneEnd::Broken(Trouble::NeverRests) => {
            "it computes for too long without a wait; raise `computes`".into()
        }
        AloneEnd::Broken(Trouble::TooMuchMemory) => "it uses too much memory; raise `memory`".into(),
        AloneEnd::Broken(Trouble::TooMuchOutput) => "it prints too much".into(),
        AloneEnd::Broken(Trouble::OldKernel) => "programs need Linux 5.11 or newer".into(),
        AloneEnd::Broken(Trouble::Failed(why) | Trouble::BadContainer(why)) => why,
    })
}
