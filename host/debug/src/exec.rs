//! Runs a command of the user on a machine, with Trial's own standard streams. All other machines stand.

use std::{
    collections::BTreeSet,
    io::{self, ErrorKind, PipeReader, PipeWriter, Read, Write},
    sync::mpsc::{self, Receiver, RecvTimeoutError},
    thread,
    time::{Duration, Instant},
};

use trial_programs::{CommandPipes, CommandState, Ending, Exit, Machine, Refusal, Report, Stage, Trouble};

use crate::{Console, console::POLL};

/// The shell finds the command in the machine's own files.
const START: &str = r#"command -v -- "$1" >/dev/null && exec "$@"
printf 'there is no command `%s`; install it, or give its path\n' "$1" >&2; exit 127"#;

/// Returns the exit status as a shell does. `clocks` are the arguments of [`Machine::run`].
///
/// The machine's clock stands while the command waits for input. In other waits it follows the real one, and the program
/// runs, too.
pub fn exec(
    machine: &mut Machine,
    stage: &mut Stage,
    clocks: (u64, u64),
    command: &[String],
    console: Console,
) -> Result<u8, String> {
    // An image may have no shell.
    let shell: &[&str] =
        if machine.container.image.is_some() { &[] } else { &["/bin/sh", "-c", START, "sh"] };
    let run = shell.iter().map(|it| it.to_string()).chain(command.iter().cloned());
    let CommandPipes { input, outputs } = match machine.start_command(stage, run.collect()) {
        Err(Trouble::BadContainer(why)) => {
            (console.tell)(&why);
            return Ok(127);
        }
        started => started.map_err(failure)?,
    };
    let (mut input, [mut output, mut errors]) = (Input::new(input), outputs.map(Some));
    let (name, mut told) = (machine.launch_mut().name.clone(), BTreeSet::new());
    // The machine has been let run up to this real time.
    let mut paced = Instant::now();
    while !(console.is_interrupted)() {
        if copy(&mut output, io::stdout()) | copy(&mut errors, io::stderr()) | input.pass_on(Duration::ZERO) {
            machine.wake_command();
        }
        let state = machine.command_state(clocks.0);
        let due = match state {
            CommandState::Ended(Exit::Code(code)) => return Ok(code),
            CommandState::Ended(Exit::Signal(signal)) => return Ok(128 + signal),
            CommandState::Lost => return Err(format!("{name} has ended, and with it the command")),
            CommandState::AwaitsInput => None,
            _ => machine.time_to_next_turn(clocks.0).map(|wait| paced + Duration::from_nanos(wait)),
        };
        let left = due.map_or(POLL, |due| due.saturating_duration_since(Instant::now()));
        if left >= Duration::from_millis(5) {
            if input.pass_on(left.min(POLL)) {
                machine.wake_command();
            }
            continue;
        }
        paced = Instant::now().max(due.unwrap_or(paced));
        machine.run_ahead(stage, clocks);
        for report in machine.take_reports() {
            let note = match report {
                Report::Printed(line) => {
                    (console.tell)(&format!("{name} | {line}"));
                    continue;
                }
                Report::Broken(trouble) => return Err(failure(trouble)),
                _ if state != CommandState::Runs => continue,
                Report::Connects(socket, to) => {
                    machine.sockets.end(socket, Ending::Refused);
                    format!("note: the connection to {to} is refused, because all machines but {name} stand")
                }
                Report::Refused(Refusal::Feature(what)) => format!("note: {what} is not simulated"),
                _ => continue,
            };
            if told.insert(note.clone()) {
                (console.tell)(&note);
            }
        }
    }
    Err("interrupted".into())
}

fn failure(trouble: Trouble) -> String {
    let why = match trouble {
        Trouble::Failed(why) | Trouble::CannotExecute(why) => why,
        Trouble::TooMuchMemory => "a process uses more memory than `memory` allows".into(),
        Trouble::NeverRests => "the program computes without an end".into(),
        other => format!("{other:?}"),
    };
    format!("the command cannot go on: {why}")
}

/// Copies what is there. Closes the pipe if the user's stream is closed. Returns whether the pipe has changed.
fn copy(from: &mut Option<PipeReader>, mut to: impl Write) -> bool {
    let mut bytes = Vec::new();
    // It ends with `WouldBlock`.
    let _ = from.as_mut().map(|it| it.read_to_end(&mut bytes));
    if to.write_all(&bytes).and_then(|()| to.flush()).is_err() {
        *from = None;
    }
    !bytes.is_empty()
}

/// Trial's standard input on its way to the command.
struct Input {
    typed: Receiver<Vec<u8>>,
    unsent: Vec<u8>,
    pipe: Option<PipeWriter>,
}

impl Input {
    fn new(pipe: PipeWriter) -> Input {
        let (sender, typed) = mpsc::sync_channel(1);
        thread::spawn(move || {
            let mut part = [0; 1 << 16];
            while let Ok(length @ 1..) = io::stdin().read(&mut part)
                && sender.send(part[..length].to_vec()).is_ok()
            {}
        });
        Input { typed, unsent: Vec::new(), pipe: Some(pipe) }
    }

    /// Returns whether the pipe has changed within `timeout`.
    fn pass_on(&mut self, timeout: Duration) -> bool {
        if self.pipe.is_some() && self.unsent.is_empty() {
            match self.typed.recv_timeout(timeout) {
                Ok(bytes) => self.unsent = bytes,
                Err(RecvTimeoutError::Timeout) => return false,
                Err(RecvTimeoutError::Disconnected) => return self.pipe.take().is_some(),
            }
        }
        let written =
            self.pipe.as_mut().map_or(Err(ErrorKind::BrokenPipe.into()), |it| it.write(&self.unsent));
        written
            .map(|length| drop(self.unsent.drain(..length)))
            .inspect_err(|_| thread::sleep(timeout))
            .is_ok()
    }
}
