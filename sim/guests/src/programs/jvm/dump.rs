//! Lets the JVM write an archive on a simulated machine, and tests that it accepts the archive.

use std::{
    fs::{self, File},
    io::{self, Write},
    net::Ipv4Addr,
    path::{Path, PathBuf},
    time::Duration,
};

use trial_programs::{Container, Exit, Launch, Machine, Stage, Trouble};
use trial_scenario::Scenario;

use super::{ARCHIVES, class_path::ClassPath};
use crate::{
    cache::{self, InputPaths},
    programs::alone::{self, AloneEnd},
};

const LIST: &str = "/trial/classes.list";
const OUTPUT: &str = "/trial/dump";
/// From this release on, an archive can have its classes loaded and linked (JEP 483).
const LINKS_SINCE: u32 = 25;

/// A JVM that can use an archive. Paths are those that it sees.
#[derive(Clone)]
pub struct ArchivedJvm {
    /// The name of its program in the scenario.
    pub program: String,
    pub java: PathBuf,
    pub release: u32,
    pub directory: PathBuf,
    pub options: Vec<String>,
    pub class_path: ClassPath,
    /// The seen and the real directory of its extracted jar.
    pub extracted: Option<(PathBuf, PathBuf)>,
}

impl ArchivedJvm {
    /// The name of its archive. It is the same in every checkout.
    pub fn name(&self) -> String {
        let jars = Vec::from_iter(self.class_path.jar_names());
        super::short_hash(&(&self.program, &self.java, &self.directory, &self.options, jars))
    }

    /// Writes the archive of a list of classes into `to`, under one of the [`ARCHIVES`]. Writes nothing if the JVM cannot
    /// make or use it.
    pub fn dump(
        &self,
        container: &Container,
        scenario: &Scenario,
        classes: &str,
        to: &Path,
    ) -> io::Result<InputPaths> {
        let mut stage = cache::stage_of(scenario)?;
        let list = stage.working_directory().with_file_name("classes.list");
        cache::write(&list, |file| file.write_all(classes.as_bytes()))?;
        stage.show(LIST.into(), list);
        self.extracted.iter().for_each(|(seen, real)| stage.show(seen.clone(), real.clone()));
        let mut machine = Machine::new(&stage, self.launch());
        let workdir = Some(self.directory.clone());
        machine.container =
            Container { replaces_entrypoint: true, memory_limit: None, workdir, ..container.clone() };
        // Only a JVM that has exited lists the constants that it has resolved. Without them, lambdas are not archived.
        let can_link = self.release >= LINKS_SINCE && classes.contains("\n@cp ");
        for (name, linking) in
            ARCHIVES.into_iter().zip([&["-XX:+AOTClassLinking"][..], &[]]).skip((!can_link).into())
        {
            let archive = format!("-XX:SharedArchiveFile={OUTPUT}/{name}");
            let mut java = |options: &[&str]| {
                let words = [&archive[..]].into_iter().chain(options.iter().copied()).map(String::from);
                machine.launch_mut().run = self.launch().run.into_iter().chain(words).collect();
                output_of(&mut machine, &mut stage)
            };
            // Without `-Xmixed`, the JVM only interprets while it dumps.
            let dump = [
                "-Xshare:dump",
                "-Xmixed",
                "-XX:TieredStopAtLevel=1",
                &format!("-XX:SharedClassListFile={LIST}"),
            ];
            if java(&[&dump[..], linking].concat())?.is_some()
                && let Some((output, printed)) = java(&["-Xshare:on", "-version"])?
                && !printed.contains("[warning")
                && !printed.contains("[error")
            {
                cache::write(&to.join(name), |file| {
                    io::copy(&mut File::open(output.join(name))?, file).map(drop)
                })?;
                break;
            }
        }
        let folder = fs::canonicalize(scenario.real_folder())?;
        Ok(stage.files_read().iter().map(|it| folder.join(it)).chain(stage.paths_sought()).collect())
    }

    fn launch(&self) -> Launch {
        let class_path = ["-cp".into(), Vec::from_iter(self.class_path.jar_names()).join(":")];
        Launch {
            name: "localhost".into(),
            address: Ipv4Addr::new(10, 3, 0, 1),
            run: [&[self.java.to_string_lossy().into()], &self.options[..], &class_path[..]].concat(),
            // An image may set these. What matters of them is among the options.
            environment: super::command::OPTION_VARIABLES.map(|it| (it.into(), String::new())).into(),
            may_lose_power: false,
            memory_limit: 1 << 40,
            output_limit: 1 << 30,
            patience: Duration::from_secs(600),
            server: None,
        }
    }
}

/// If the machine's command succeeds: the real place of [`OUTPUT`], and what it has printed. An error is one of the real machine.
fn output_of(machine: &mut Machine, stage: &mut Stage) -> io::Result<Option<(PathBuf, String)>> {
    machine.start(stage, alone::SEED);
    let output = machine.seen_files(stage, "/".into()).share(OUTPUT.as_ref()).ok();
    match alone::finish(machine, stage) {
        (AloneEnd::Exited(Exit::Code(0)), lines) => Ok(output.zip(Some(lines.concat()))),
        (AloneEnd::Broken(Trouble::Failed(why)), _) => Err(io::Error::other(why)),
        _ => Ok(None),
    }
}
