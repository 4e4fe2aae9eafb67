//! Makes the start of a JVM cheap, wherever a program executes `java`: C1, the serial collector, an extracted Spring Boot
//! jar, and an archive of parsed and verified classes. The user's own options win.
//!
//! All of that changes the run. So it depends only on the scenario and its files, and never on what the cache has. An
//! archive is made in the simulation, and has the same bytes whenever it is made.
//!
//! - `command`: the options of a `java` command, and what it starts.
//! - `spring`: Spring Boot without its launcher.
//! - `class_path`: the jars that an archive can serve.
//! - `training`: which classes the JVMs load.
//! - `dump`: the archive of those classes.

mod command;
mod spring;
mod class_path;
mod training;
mod dump;

use std::{
    any::Any,
    fmt::Debug,
    fs, io,
    path::{Path, PathBuf},
};

use trial_programs::{Invocation, Rewriter, SeenFiles, Stage};
use trial_scenario::{Scenario, family::branch_time, file::Program};

pub(super) use self::training::TrainingStep;
use self::{
    class_path::ClassPath,
    command::{JavaCommand, Main},
    dump::ArchivedJvm,
    training::Trainee,
};
use super::guest::Guest;
use crate::{
    ProgramOutcome, WarmUpWorld,
    cache::{self, Cache, Entry},
    tuning::{JvmTuning, tunes_jvm},
};

/// Where programs see what Trial has made for their JVMs.
const PLACE: &str = "/trial/jvm";
/// Where the JVMs of a training write their lists.
const LISTS: &str = "/trial/classes";
/// The file of an AOT cache, whose classes are loaded and linked, and that of a plain class archive.
const ARCHIVES: [&str; 2] = ["classes.aot", "classes.jsa"];
/// From this release on, HotSpot archives the classes of applications.
const ARCHIVES_SINCE: u32 = 11;
/// From this release on, it has the log tag `aot` for that.
const AOT_TAG_SINCE: u32 = 25;
/// Until this release, it chooses the serial collector for one CPU by itself.
const SERIAL_UNTIL: u32 = 25;
/// With this many files in its jars, a program gets an archive in every run. Kafka's clients have about 5,000. Their
/// archive costs five starts, and saves half of one. So smaller programs get it only in the families of a campaign.
const LARGE: u64 = 12_000;

/// Makes the class archives of a scenario, so that no run of a campaign spends its time limit on them. `tell` gets a
/// sentence before each long step. Errors are left to the runs, and so are JVMs that the scenario does not show.
pub fn prepare_archives(scenario: &Scenario, build: WarmUpWorld, tell: &mut dyn FnMut(&str)) {
    let programs = scenario.programs().cloned().collect();
    let verify = scenario.verify.iter().map(|it| it.program()).collect();
    for (trainee, all) in [(Trainee::Programs, programs), (Trainee::Verify, verify)] {
        let jvms =
            Vec::into_iter(all).filter(|it| tunes_jvm(scenario, it) && seems_to_run_jars(it, scenario));
        let names: Vec<String> = jvms.map(|it: Program| it.name).collect();
        if !names.is_empty()
            && let Ok(stage) = cache::stage_of(scenario)
        {
            let sentence =
                format!("training the JVM of {}, so that it starts faster from now on", names.join(", "));
            let _ = archives(scenario, trainee, &stage, build, || tell(&sentence));
        }
    }
}

/// A guess from the command, its scripts and its image.
fn seems_to_run_jars(program: &Program, scenario: &Scenario) -> bool {
    let folder = scenario.real_folder().join(program.workdir.as_deref().unwrap_or("."));
    let image =
        program.image.as_ref().and_then(|it| trial_image::Image::open(it, &scenario.real_folder()).ok());
    let mut text = Vec::from_iter(program.words().map(String::as_str)).join(" ");
    let scripts = text
        .split(' ')
        .map(|it| folder.join(it))
        .filter(|it| it.metadata().is_ok_and(|it| it.len() < 1 << 16));
    text += &scripts.flat_map(fs::read_to_string).filter(|it| it.starts_with("#!")).collect::<String>();
    if let Some(image) = image {
        if image.config.env.contains_key("JAVA_HOME") {
            return true;
        }
        text += &format!(" {}", [&image.config.entrypoint[..], &image.config.cmd].concat().join(" "));
    }
    text.split(|it: char| !it.is_alphanumeric()).any(|it| it == "java")
        && (text.contains(".jar") || text.contains('*'))
}

/// The entry with the archives of a training. `announce` is called if they have to be made.
fn archives(
    users: &Scenario,
    trainee: Trainee,
    stage: &Stage,
    build: WarmUpWorld,
    announce: impl FnOnce(),
) -> io::Result<Entry> {
    let scenario = training::scenario(users, trainee)?;
    Cache::open(stage)?.entry(&cache::key_of("training", &scenario), |to| {
        announce();
        // The caller may be in the midst of a run, whose thread has its state and counts its CPU time.
        let trained = std::thread::scope(|scope| scope.spawn(|| training::run(&scenario, build, to)).join());
        trained.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

fn short_hash(value: &impl Debug) -> String {
    blake3::hash(format!("{value:?}").as_bytes()).to_hex()[..16].into()
}

/// Tunes the JVMs of one machine.
pub struct JvmTuner {
    program: String,
    cpus: u32,
    /// `None` in a training.
    source: Option<ArchiveSource>,
    /// The JVMs of a training.
    trained: Vec<TrainedJvm>,
    added: JvmTuning,
}

/// Where the JVMs of a run get their archives.
struct ArchiveSource {
    scenario: Scenario,
    trainee: Trainee,
    build: WarmUpWorld,
    is_in_family: bool,
    /// Known from the first JVM on that needs it.
    entry: Option<Entry>,
}

struct TrainedJvm {
    process: i32,
    jvm: ArchivedJvm,
    /// The real file with its classes.
    list: PathBuf,
}

impl JvmTuner {
    /// `None` if the program's JVMs stay as they are.
    pub fn new(
        program: &Program,
        is_verify: bool,
        scenario: &Scenario,
        seed: u64,
        build: WarmUpWorld,
    ) -> Option<JvmTuner> {
        let source = ArchiveSource {
            scenario: scenario.clone(),
            trainee: if is_verify { Trainee::Verify } else { Trainee::Programs },
            build,
            is_in_family: branch_time(seed).is_some(),
            entry: None,
        };
        Some(JvmTuner {
            source: Some(source),
            ..JvmTuner::training(program).filter(|_| tunes_jvm(scenario, program))?
        })
    }

    fn training(program: &Program) -> Option<JvmTuner> {
        (program.tune_jvm != Some(false)).then(|| JvmTuner {
            program: program.name.clone(),
            cpus: program.cpus.unwrap_or(1),
            source: None,
            trained: Vec::new(),
            added: JvmTuning::default(),
        })
    }

    fn of(guest: &Guest) -> Option<&JvmTuner> {
        (guest.machine.rewriter.as_deref()? as &dyn Any).downcast_ref()
    }

    /// Adds what a guest's JVMs have got, and the paths on which that depends.
    pub fn report(guest: &Guest, outcome: &mut ProgramOutcome) {
        let Some(it) = JvmTuner::of(guest) else { return };
        if it.added != JvmTuning::default() {
            outcome.tuned_jvms.entry(it.program.clone()).or_default().add(&it.added);
        }
        let entry = it.source.iter().flat_map(|it| &it.entry);
        outcome.paths_sought.extend(entry.flat_map(|it| &it.inputs).cloned());
    }

    /// The options for the compiler and the collector.
    fn cheap_options(&self, java: &JavaCommand) -> Vec<String> {
        let needs_c1 = !java.chooses_compiler();
        let is_serial =
            self.cpus == 1 && java.release <= SERIAL_UNTIL && !java.has(&["-XX:ActiveProcessorCount"]);
        let options = [
            ("-XX:TieredStopAtLevel=1", needs_c1),
            // C1 alone would get 48 MiB, and the JVM warns when that is full.
            (
                "-XX:ReservedCodeCacheSize=240m",
                needs_c1 && !java.has(&["-XX:ReservedCodeCacheSize", "-Xmaxjitcodesize"]),
            ),
            ("-XX:+UseSerialGC", !is_serial && !java.chooses_collector()),
        ];
        options.into_iter().filter(|it| it.1).map(|it| it.0.into()).collect()
    }

    /// Changes what the JVM starts, and returns the options for its archive.
    fn load_cheaply(
        &mut self,
        java: &JavaCommand,
        main: &mut Main,
        invocation: &Invocation,
        files: &mut SeenFiles<'_>,
    ) -> io::Result<Vec<String>> {
        let mut extracted = None;
        if let Main::Jar(jar) = main
            && let Some(real) = files.original(&jar)
            && let Some(real) = spring::extracted(&real, files.stage)?
        {
            let seen = Path::new(PLACE).join(short_hash(&(&self.program, files.directory.join(&jar))));
            files.show(&seen, &real)?;
            *jar = seen.join(spring::APPLICATION).to_string_lossy().into();
            extracted = Some((seen, real));
        } else if let Some(application) = spring::unpacked(main, files) {
            *main = application;
        }
        let is_spring = *main != java.main;
        self.added.without_spring_launcher |= is_spring;
        let (Main::Jar(text) | Main::Class { class_path: text, .. }) = main else { return Ok(Vec::new()) };
        let can_share = java.release >= ARCHIVES_SINCE && !java.has_agent();
        let Some(class_path) = can_share.then(|| ClassPath::of(text, files)).flatten() else {
            return Ok(Vec::new());
        };
        let (program, directory) = (self.program.clone(), files.directory.clone());
        let (path, options) = (invocation.path.clone(), java.layout_options());
        let jvm = ArchivedJvm {
            program,
            java: path,
            release: java.release,
            directory,
            options,
            class_path,
            extracted,
        };
        let Some(source) = &mut self.source else {
            let name =
                format!("{}-{}", jvm.name(), short_hash(&(&invocation.environment, invocation.process)));
            let list = files.share(LISTS.as_ref())?.join(&name);
            *text = jvm.class_path.text();
            self.trained.push(TrainedJvm { process: invocation.process, jvm, list });
            return Ok(vec![format!("-XX:DumpLoadedClassList={LISTS}/{name}")]);
        };
        if !source.is_in_family && !is_spring && jvm.class_path.size() < LARGE {
            return Ok(Vec::new());
        }
        let entry = match &mut source.entry {
            Some(entry) => entry,
            unknown => {
                unknown.insert(archives(&source.scenario, source.trainee, files.stage, source.build, || ())?)
            }
        };
        let directory = entry.directory.join(jvm.name());
        let Some(name) = ARCHIVES.into_iter().find(|it| directory.join(it).exists()) else {
            return Ok(Vec::new());
        };
        let seen = Path::new(PLACE).join(format!("{}-{name}", jvm.name()));
        files.show(&seen, &directory.join(name))?;
        *text = jvm.class_path.text();
        let option = if name == ARCHIVES[0] { "-XX:AOTCache" } else { "-XX:SharedArchiveFile" };
        // A JVM that rejects the archive, as under a debugger, starts without it and must not say so.
        let silence =
            if java.release >= AOT_TAG_SINCE { "-Xlog:cds*=off,aot*=off" } else { "-Xlog:cds*=off" };
        let silence = (!java.logs_sharing()).then(|| silence.into());
        Ok([format!("{option}={}", seen.display())].into_iter().chain(silence).collect())
    }
}

impl Rewriter for JvmTuner {
    fn program(&self) -> &'static str {
        "java"
    }

    fn rewrite(&mut self, invocation: &mut Invocation, files: &mut SeenFiles<'_>) -> io::Result<()> {
        let Some(java) = JavaCommand::of(invocation, files) else { return Ok(()) };
        let (mut options, mut main) = (self.cheap_options(&java), java.main.clone());
        if !java.decides_loading() {
            options.extend(self.load_cheaply(&java, &mut main, invocation, files).map_err(|error| {
                io::Error::other(format!(
                    "its JVM cannot be prepared: {error}; `\"tune_jvm\": false` needs no preparation"
                ))
            })?);
        }
        if let Some(arguments) = java.arguments_with(&main).filter(|_| main != java.main) {
            invocation.arguments.splice(1.., arguments);
        }
        self.added.add(&JvmTuning { options: options.clone(), without_spring_launcher: false });
        invocation.arguments.splice(1..1, options);
        Ok(())
    }
}
