//! What a debugger can do to a machine: change and halt its programs, talk to them, and run them while the world stands.

use std::{
    collections::BTreeMap,
    io,
    net::SocketAddrV4,
    path::PathBuf,
    sync::{Arc, Mutex, PoisonError},
};

use trial_loader::line::{Halt, Order, Reply, Resumption, Setup, Turn, to_data};

use super::Machine;
use crate::{
    ProcessView, Report, SocketId, Stage,
    files::{Mount, Source},
    process::Process,
};

/// A call of `execve`. For a script, it is that of the interpreter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Execution {
    /// The program, without symlinks.
    pub path: Vec<u8>,
    /// Its arguments, with its own name first.
    pub arguments: Vec<Vec<u8>>,
}

/// Callbacks for the processes of a machine, by their simulated ids. The calls themselves do not change the run.
pub trait Debugger: Send {
    /// May change the arguments. Returns whether the program is traced, and halts before its first instruction.
    fn executes(&mut self, process: i32, execution: &mut Execution) -> bool;

    /// Whether a printed line is one of a debug agent, and is dropped.
    fn hides(&self, _line: &str) -> bool {
        false
    }

    /// A process gets a turn.
    fn takes_turn(&mut self, _process: i32) {}

    /// A traced process waits until this returns.
    fn halted(&mut self, _process: Tracee<'_>, _why: Halt) -> io::Result<()> {
        Ok(())
    }

    /// A child has not run yet. It is not traced.
    fn forked(&mut self, _parent: i32, _child: Tracee<'_>) {}

    /// A process has ended with this status of `wait4`.
    fn ended(&mut self, _process: i32, _status: i32) {}
}

/// A process that stands.
pub struct Tracee<'a> {
    /// Its simulated id.
    pub id: i32,
    process: &'a mut Process,
}

impl Tracee<'_> {
    /// Its threads and its memory.
    pub fn view(&mut self) -> io::Result<ProcessView> {
        self.process.view(self.id)
    }

    /// Sets how it goes on.
    pub fn resume(&mut self, resumption: Resumption) -> io::Result<()> {
        self.process.order::<u8>(self.id, Order::Trace { resumption }, |_| false).map(drop)
    }
}

/// What a machine has for a debugger.
#[derive(Default)]
pub(super) struct Debugging {
    debugger: Option<Arc<Mutex<dyn Debugger>>>,
    mounts: Vec<Mount>,
    is_patient: bool,
    /// How far its clocks have gone on while the world stood.
    pub ahead: u64,
    /// Whether such turns have left reports.
    pub has_reports: bool,
    /// Whether a tap has had bytes since the last turn.
    pub has_sent: bool,
    /// What each connection of the debugger has sent, and whether it is closed.
    taps: BTreeMap<SocketId, (Vec<u8>, bool)>,
}

impl Debugging {
    pub fn call<T>(&self, work: impl FnOnce(&mut dyn Debugger) -> T) -> Option<T> {
        Some(work(&mut *self.debugger.as_ref()?.lock().unwrap_or_else(PoisonError::into_inner)))
    }

    pub fn prepare(&self, stage: &mut Stage, setup: &mut Setup) -> io::Result<()> {
        setup.has_debugger = self.debugger.is_some();
        if self.is_patient {
            setup.patience = u64::MAX;
        }
        self.mounts.iter().try_for_each(|it| stage.files.mount(it))
    }
}

impl Machine {
    /// Call it before the machine starts.
    pub fn set_debugger(&mut self, debugger: Arc<Mutex<dyn Debugger>>) {
        self.debugging.debugger = Some(debugger);
    }

    /// Lifts [`Launch::patience`](crate::Launch::patience) from the next start on.
    pub fn allow_endless_turns(&mut self) {
        self.debugging.is_patient = true;
    }

    /// Shows a real Python package at `seen` from the next start on.
    pub fn show_package(&mut self, seen: PathBuf, real: PathBuf) {
        self.debugging.mounts.push(Mount(seen, Source::Environment(real)));
    }

    /// A living process, between two turns.
    pub fn tracee(&mut self, id: i32) -> Option<Tracee<'_>> {
        Some(Tracee { id, process: self.processes.get_mut(&id)?.process.as_mut().ok()? })
    }

    fn with_tracee<T>(
        &mut self,
        id: i32,
        work: impl FnOnce(&mut dyn Debugger, Tracee<'_>) -> T,
    ) -> Option<T> {
        let process = self.processes.get_mut(&id)?.process.as_mut().ok()?;
        self.debugging.call(|it| work(it, Tracee { id, process }))
    }

    pub(super) fn hear_of_execution(&mut self, id: i32, mut execution: Execution) -> io::Result<()> {
        let is_traced = self.debugging.call(|it| it.executes(id, &mut execution)) == Some(true);
        self.reply(id, Ok(Reply { result: is_traced.into(), status: 0, data: to_data(&execution.arguments) }))
    }

    pub(super) fn hear_of_halt(&mut self, id: i32, why: Halt) -> io::Result<()> {
        self.with_tracee(id, |it, process| it.halted(process, why)).transpose()?;
        self.process(id).send(&Turn::default())
    }

    pub(super) fn tell_of_fork(&mut self, parent: i32, child: i32) {
        self.with_tracee(child, |it, child| it.forked(parent, child));
        if let Some(command) = self.command.as_mut().filter(|it| it.processes.contains_key(&parent)) {
            command.processes.insert(child, false);
        }
    }

    /// Connects to a port from outside the simulation. The reports of this socket go to [`read_tap`](Machine::read_tap).
    pub fn tap(&mut self, port: u16) -> Option<SocketId> {
        let from = SocketAddrV4::new(self.launch.address, 1024 + (self.debugging.taps.len() % 4096) as u16);
        let socket = self.sockets.incoming(port, from)?;
        self.debugging.taps.insert(socket, Default::default());
        Some(socket)
    }

    /// Takes what the program has sent on a tap. The flag says that it sends no more.
    pub fn read_tap(&mut self, socket: SocketId) -> (Vec<u8>, bool) {
        self.divert_taps();
        let (bytes, is_closed) = self.debugging.taps.entry(socket).or_default();
        self.debugging.has_sent |= !bytes.is_empty();
        (std::mem::take(bytes), *is_closed || self.sockets.address(socket).is_none())
    }

    pub(super) fn divert_taps(&mut self) {
        if self.debugging.taps.is_empty() {
            return;
        }
        self.debugging.call(|debugger| {
            self.reports.retain(|it| !matches!(it, Report::Printed(line) if debugger.hides(line)))
        });
        let taps = &mut self.debugging.taps;
        for reports in [&mut self.reports, &mut self.sockets.reports] {
            reports.retain_mut(|report| match report {
                Report::Sent(id, bytes) => taps.get_mut(id).map(|it| it.0.append(bytes)).is_none(),
                Report::StoppedSending(id) | Report::Closed(id) | Report::Resets(id) => {
                    taps.get_mut(id).map(|it| it.1 = true).is_none()
                }
                _ => true,
            });
        }
    }

    /// How long after `now` the next turn is due.
    pub fn time_to_next_turn(&self, now: u64) -> Option<u64> {
        self.next_turn().map(|due| due.saturating_sub(now + self.debugging.ahead))
    }

    /// Gives the next turn while the caller's time stands at `now`. The machine's clocks stay ahead by the wait for it.
    pub fn run_ahead(&mut self, stage: &mut Stage, (now, wall_offset): (u64, u64)) {
        self.debugging.ahead += self.time_to_next_turn(now).unwrap_or(0);
        self.run(stage, now, wall_offset);
        self.debugging.has_reports = true;
    }
}
