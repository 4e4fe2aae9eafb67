//! Adds a runtime's debug agent to the arguments of one program. Its parents and children run as before.

use std::{
    path::PathBuf,
    sync::{Arc, Mutex},
};

use trial_programs::{Debugger, Execution, Machine};

use super::{Debuggee, RUNTIMES, bridge::Protocol};

/// The agent's port on the simulated machine.
pub const AGENT_PORT: u16 = 15_005;

/// The files of an agent that its runtime lacks: the path that the program sees, and the real one.
pub type Package = Option<(PathBuf, PathBuf)>;

/// A runtime with a debug agent.
pub struct Runtime {
    /// The name of the agent.
    pub agent: &'static str,
    /// The names of its executables, without a version.
    pub commands: &'static [&'static str],
    pub usual_port: u16,
    /// How the lines begin that the agent prints. A report must not quote them as the program's.
    pub chatter: &'static [&'static str],
    pub package: fn(&Debuggee) -> Result<Package, String>,
    /// Changes the arguments. The flag makes the program wait for a debugger.
    pub add_agent: fn(&mut Vec<Vec<u8>>, bool),
    /// Follows one connection. The flag says whether the program waits for a debugger.
    pub protocol: fn(bool) -> Box<dyn Protocol>,
    /// How IDEs attach to a port.
    pub settings: fn(&Debuggee, u16) -> String,
}

/// The agent for one program.
#[derive(Clone)]
pub struct Agent {
    pub(super) runtime: &'static Runtime,
    execution: Execution,
    package: Package,
    /// Whether the next process waits for a debugger.
    pub(super) waits: bool,
    /// The process that has the agent, and whether it has waited.
    pub(super) process: Option<(i32, bool)>,
}

impl Runtime {
    pub fn of(path: &[u8]) -> Option<&'static Runtime> {
        let path = String::from_utf8_lossy(path);
        let name = path.rsplit('/').next()?.split(|it: char| it.is_ascii_digit()).next()?;
        RUNTIMES.into_iter().find(|it| it.commands.contains(&name))
    }
}

impl Agent {
    pub(super) fn new(runtime: &'static Runtime, debuggee: &Debuggee) -> Result<Agent, String> {
        let (execution, package) = (debuggee.execution.clone(), (runtime.package)(debuggee)?);
        Ok(Agent { runtime, execution, package, waits: false, process: None })
    }

    /// Such as "debugpy".
    pub fn name(&self) -> &'static str {
        self.runtime.agent
    }

    /// For a run without a debugger. Call it before the machine starts.
    pub fn install(self, machine: &mut Machine) {
        self.show_package(machine);
        machine.set_debugger(Arc::new(Mutex::new(self)));
    }

    pub(super) fn show_package(&self, machine: &mut Machine) {
        if let Some((seen, real)) = self.package.clone() {
            machine.show_package(seen, real);
        }
    }
}

impl Debugger for Agent {
    fn executes(&mut self, process: i32, execution: &mut Execution) -> bool {
        if self.process.is_none() && *execution == self.execution {
            (self.runtime.add_agent)(&mut execution.arguments, self.waits);
            self.process = Some((process, self.waits));
        }
        false
    }

    fn hides(&self, line: &str) -> bool {
        self.runtime.chatter.iter().any(|it| line.starts_with(it))
    }

    fn ended(&mut self, process: i32, _: i32) {
        self.process.take_if(|it| it.0 == process);
    }
}
