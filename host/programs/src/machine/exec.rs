//! A command beside a machine's program, as with `docker exec`. It is part of the run, and takes ordinary turns.
//!
//! Only its sockets have reports.

use std::collections::{BTreeMap, BTreeSet};

use trial_loader::{abi::process::SIGKILL, line::Signal};

use super::Machine;
use crate::{Exit, Launch, Report, SocketId, Stage, Trouble, process::Process};

/// A command of [`Machine::exec`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ExecId(i32);

/// The result of such a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExecOutput {
    /// SIGKILL if the machine has stopped, or the command has passed a limit. `stderr` then ends with that limit.
    pub exit: Exit,
    /// Its standard output.
    pub stdout: Vec<u8>,
    /// Its standard error.
    pub stderr: Vec<u8>,
}

#[derive(Default)]
pub(super) struct Execs {
    outputs: BTreeMap<ExecId, ExecOutput>,
    /// The living processes of all commands.
    processes: BTreeMap<i32, ExecId>,
    sockets: BTreeSet<SocketId>,
}

impl Execs {
    pub fn has(&self, process: i32) -> bool {
        self.processes.contains_key(&process)
    }

    pub fn forked(&mut self, parent: i32, child: i32) {
        self.processes.extend(self.processes.get(&parent).map(|exec| (child, *exec)));
    }

    pub fn machine_stopped(&mut self) {
        self.processes.clear();
    }

    fn output_of(&mut self, process: i32) -> Option<&mut ExecOutput> {
        self.outputs.get_mut(self.processes.get(&process)?)
    }
}

impl Machine {
    /// Starts a command with the program's variables. The program need not run. When the command's first process ends,
    /// its others are killed.
    pub fn exec(&mut self, stage: &mut Stage, run: Vec<String>) -> Result<ExecId, Trouble> {
        self.files_of(stage, 0);
        if !self.has_started() {
            crate::system_files::write_own(&self.own, &self.launch, &self.container)?;
        }
        let bell = (!self.has_started() && !self.is_running()).then(|| self.files.bell.clone());
        let mut setup =
            Launch { run, ..self.launch.clone() }.setup(stage, &self.own, bell, &self.container)?;
        (setup.cpus, setup.splits_output) = (self.cpus, true);
        setup.rewritten_program = self.rewritten_program();
        let mut process = Process::start()?;
        process.send(&setup)?;
        let id = ExecId(self.add_leader(process));
        let exit = Exit::Signal(SIGKILL as u8);
        self.execs.processes.insert(id.0, id);
        self.execs.outputs.insert(id, ExecOutput { exit, stdout: Vec::new(), stderr: Vec::new() });
        Ok(id)
    }

    /// The result of a command, once all its processes have ended.
    pub fn take_exec(&mut self, id: ExecId) -> Option<ExecOutput> {
        if self.execs.processes.values().any(|it| *it == id) { None } else { self.execs.outputs.remove(&id) }
    }

    /// Sends SIGKILL to all processes of a command. They end in their next turns.
    pub fn kill_exec(&mut self, id: ExecId) {
        for (process, _) in self.execs.processes.clone().into_iter().filter(|it| it.1 == id) {
            self.send_signal(process, Signal { number: SIGKILL, ..Signal::default() });
        }
    }

    /// Whether a command has connected this socket.
    pub fn is_of_exec(&self, socket: SocketId) -> bool {
        self.execs.sockets.contains(&socket)
    }

    pub(super) fn print_of_exec(
        &mut self,
        process: i32,
        is_error: bool,
        bytes: &[u8],
    ) -> Result<(), Trouble> {
        let Some(output) = self.execs.output_of(process) else { return Ok(()) };
        let stream = if is_error { &mut output.stderr } else { &mut output.stdout };
        stream.extend_from_slice(bytes);
        if stream.len() as u64 > self.launch.output_limit { Err(Trouble::TooMuchOutput) } else { Ok(()) }
    }

    pub(super) fn end_process_of_exec(&mut self, process: i32, exit: Exit) {
        if let Some(id) = self.execs.processes.remove(&process).filter(|it| it.0 == process) {
            self.execs.outputs.entry(id).and_modify(|it| it.exit = exit);
            self.kill_exec(id);
        }
    }

    /// Gives a process of a command its turn. Its trouble ends the command, and not the program.
    pub(super) fn give_turn_to_exec(
        &mut self,
        stage: &mut Stage,
        turn: &trial_loader::line::Turn,
    ) -> Result<(), Trouble> {
        let (own, of_sockets) = (self.reports.len(), self.sockets.reports.len());
        let id = self.execs.processes[&turn.process];
        let result = self.give_turn(stage, turn);
        self.reports.truncate(own);
        self.sockets.reports.extract_if(of_sockets.., |it| matches!(it, Report::Refused(_))).for_each(drop);
        for report in &self.sockets.reports[of_sockets..] {
            if let Report::Connects(socket, _) = report {
                self.execs.sockets.insert(*socket);
            }
        }
        let why = match result {
            Err(Trouble::CannotExecute(why)) => format!("it cannot be executed: {why}"),
            Err(Trouble::NeverRests) => "it computes for longer than `computes`".into(),
            Err(Trouble::TooMuchMemory) => "it uses more than `memory`".into(),
            Err(Trouble::TooMuchOutput) => format!("it prints more than {} bytes", self.launch.output_limit),
            other => return other,
        };
        self.execs.outputs.entry(id).and_modify(|it| it.stderr.extend(format!("\n{why}\n").bytes()));
        self.end(stage, turn.process, SIGKILL);
        self.kill_exec(id);
        Ok(())
    }
}
