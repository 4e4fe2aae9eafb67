//! A command of the user beside a machine's program. The run cannot go on afterwards.

use std::{
    collections::BTreeMap,
    io::{self, PipeReader, PipeWriter},
    os::fd::{AsRawFd, OwnedFd},
    time::Duration,
};

use rustix::io::ioctl_fionbio;
use trial_loader::line::NEVER;

use super::Machine;
use crate::{Exit, Launch, Stage, Trouble, process::Process};

pub(super) struct UserCommand {
    first: i32,
    /// Its living processes, and whether each waits for the user's input.
    pub processes: BTreeMap<i32, bool>,
    exit: Option<Exit>,
    /// The command's ends of the pipes.
    _ends: [OwnedFd; 3],
}

/// The user's ends of a command's standard streams. They never block.
pub struct CommandPipes {
    /// Standard input.
    pub input: PipeWriter,
    /// Standard output and standard error.
    pub outputs: [PipeReader; 2],
}

/// What a command needs next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommandState {
    /// The machine's next turn is its own.
    Runs,
    /// It waits for a timer, or for the program.
    Waits,
    /// It waits for nothing but the user's input.
    AwaitsInput,
    /// It has ended.
    Ended(Exit),
    /// The machine has stopped.
    Lost,
}

impl UserCommand {
    pub fn ended(&mut self, id: i32, exit: Exit) {
        self.processes.remove(&id);
        self.exit = self.exit.or((id == self.first).then_some(exit));
    }
}

impl Machine {
    /// Whether the machine has ever started.
    pub fn has_started(&self) -> bool {
        self.first != 0
    }

    /// Starts a command with the program's variables and the user's `PATH`, on a machine that [has
    /// started](Machine::has_started). From now on the program gets a turn only while the command waits.
    pub fn start_command(&mut self, stage: &mut Stage, run: Vec<String>) -> Result<CommandPipes, Trouble> {
        let (input, output, errors) = (io::pipe()?, io::pipe()?, io::pipe()?);
        let unblocked = ioctl_fionbio(&input.1, true).and(ioctl_fionbio(&output.0, true));
        unblocked.and(ioctl_fionbio(&errors.0, true)).map_err(io::Error::from)?;
        let ends: [OwnedFd; 3] = [input.0.into(), output.1.into(), errors.1.into()];
        let mut launch = Launch { run, patience: Duration::MAX, ..self.launch.clone() };
        if self.container.image.is_none() {
            launch
                .environment
                .insert("PATH".into(), self.launch.path_with_that_of_user(&stage.folder, &self.container));
        }
        self.files_of(stage, 0);
        let mut setup = launch.setup(stage, &self.own, None, &self.container)?;
        let path =
            |end: &OwnedFd| format!("/proc/{}/fd/{}", std::process::id(), end.as_raw_fd()).into_bytes();
        (setup.cpus, setup.streams) = (self.cpus, ends.iter().map(path).collect());
        let mut process = Process::start()?;
        process.send(&setup)?;
        let first = self.add_leader(process);
        self.command =
            Some(UserCommand { first, processes: [(first, false)].into(), exit: None, _ends: ends });
        Ok(CommandPipes { input: input.1, outputs: [output.0, errors.0] })
    }

    /// Call it after a transfer on one of the [`CommandPipes`].
    pub fn wake_command(&mut self) {
        for id in self.command.iter().flat_map(|it| it.processes.keys()) {
            self.processes.entry(*id).and_modify(|it| it.has_news = true);
        }
    }

    /// `now` is as in [`run_ahead`](Machine::run_ahead).
    pub fn command_state(&self, now: u64) -> CommandState {
        let Some(command) = &self.command else { return CommandState::Lost };
        let own = self.wishes().filter(|it| command.processes.contains_key(&it.0));
        let next = self.next_turn().unwrap_or(0).max(now + self.debugging.ahead);
        match (command.exit, own.map(|it| it.1).min().unwrap_or(NEVER)) {
            (Some(exit), _) => CommandState::Ended(exit),
            _ if !self.is_running() => CommandState::Lost,
            (_, NEVER) if command.processes.values().any(|it| *it) => CommandState::AwaitsInput,
            (_, due) if due <= next => CommandState::Runs,
            _ => CommandState::Waits,
        }
    }

    /// Leaves only the command's processes in `due`, if it has any.
    pub(super) fn prefer_command(&self, due: &mut Vec<i32>) {
        if let Some(UserCommand { processes, .. }) = &self.command
            && due.iter().any(|id| processes.contains_key(id))
        {
            due.retain(|id| processes.contains_key(id));
        }
    }

    pub(super) fn note_wait_for_input(&mut self, id: i32, waits: bool) {
        if let Some(command) = &mut self.command {
            command.processes.entry(id).and_modify(|it| *it = waits);
        }
    }
}
