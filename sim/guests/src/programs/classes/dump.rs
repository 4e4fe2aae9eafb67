//! Lets the JVM write an archive on a simulated machine, and tests that it accepts the archive.

use std::{fs, io, net::Ipv4Addr, path::Path, time::Duration};

use trial_programs::{Exit, Launch, Machine, Report, Stage};
use trial_scenario::file::Program;

use super::command::{JavaCommand, OPTION_VARIABLES};

const LIST: &str = "/tmp/classes.list";
const ARCHIVE: &str = "/tmp/classes.jsa";
/// 1 January 2026, in nanoseconds.
const WALL_CLOCK: u64 = 1_767_225_600_000_000_000;
/// How long a command may take, in simulated nanoseconds.
const LONGEST: u64 = 600_000_000_000;

/// The JVM with the program's options and jars.
pub fn launch(java: &JavaCommand) -> Launch {
    let own = [format!("-XX:SharedArchiveFile={ARCHIVE}"), "-cp".into(), java.jars.join(":")];
    let mut environment = java.environment.clone();
    environment.retain(|name, _| name == "PATH" || OPTION_VARIABLES.contains(&name.as_str()));
    Launch {
        name: "localhost".into(),
        address: Ipv4Addr::new(10, 3, 0, 1),
        run: [&java.program.run[..1], &java.options[..], &own[..]].concat(),
        environment,
        may_lose_power: false,
        memory_limit: 1 << 40,
        output_limit: 1 << 30,
        patience: Duration::from_secs(600),
        server: None,
    }
}

/// The bytes of the archive. There are none if the JVM cannot write it, or would warn about it in the program's output.
pub fn run(launch: Launch, program: &Program, folder: &Path, classes: &str) -> io::Result<Vec<u8>> {
    let mut stage = Stage::new(folder, &[])?;
    let mut machine = Machine::new(&stage, launch.clone());
    machine.cpus = program.cpus.unwrap_or(1);
    machine.container.workdir = program.workdir.as_ref().map(Into::into);
    fs::create_dir_all(machine.real_path(Path::new("/tmp")))?;
    fs::write(machine.real_path(Path::new(LIST)), classes)?;
    let mut java = |options: [&str; 2]| {
        machine.launch_mut().run = launch.run.iter().cloned().chain(options.map(String::from)).collect();
        output_of(&mut machine, &mut stage)
    };
    let is_usable = java(["-Xshare:dump", &format!("-XX:SharedClassListFile={LIST}")])?.is_some()
        && java(["-Xshare:on", "-version"])?
            .is_some_and(|it| !it.contains("[warning") && !it.contains("[error"));
    if is_usable { fs::read(machine.real_path(Path::new(ARCHIVE))) } else { Ok(Vec::new()) }
}

/// What the machine's command prints, if it succeeds. An error is one of the real machine.
fn output_of(machine: &mut Machine, stage: &mut Stage) -> io::Result<Option<String>> {
    let mut output = String::new();
    machine.start(stage, 1);
    loop {
        for report in machine.take_reports() {
            match report {
                Report::Printed(line) => output.push_str(&line),
                Report::Ended(exit) => return Ok((exit == Exit::Code(0)).then_some(output)),
                Report::Broken(trouble) => return Err(io::Error::other(format!("{trouble:?}"))),
                _ => {}
            }
        }
        let Some(due) = machine.due().filter(|it| *it < LONGEST) else { return Ok(None) };
        machine.run(stage, due, WALL_CLOCK);
    }
}
