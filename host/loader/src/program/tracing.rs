//! Halts a process for a debugger: at a breakpoint or a fault, and after a single step. A halt takes no time, and switches
//! no thread.

use alloc::vec::Vec;

use super::{Process, arch::Frame, simulator::send_at_once, vdso::VDSO};
use crate::line::{Field, Halt, Message, Resumption};

#[derive(Default)]
pub struct Tracing {
    pub is_on: bool,
    /// The thread that halts after its next instruction, or 0.
    steps: i32,
    /// Whether that thread was let run.
    has_stepped: bool,
    delivers_signal: bool,
}

impl Tracing {
    /// Whether the debugger has set the trap flag of a thread.
    fn is_stepping(&self, thread: i32) -> bool {
        self.steps == thread && self.has_stepped
    }
}

impl Process {
    /// Lets the simulator change the arguments of a new program. A debugger may halt it before its first instruction.
    pub fn announce_program(&mut self, path: &[u8], arguments: &mut Vec<Vec<u8>>, environment: &[Vec<u8>]) {
        let is_rewritten =
            path.rsplit(|byte| *byte == b'/').next() == Some(&self.setup.rewritten_program[..]);
        let (directory, environment) = match is_rewritten {
            true => (self.working_directory().unwrap_or_default(), environment.into()),
            false if self.setup.has_debugger => Default::default(),
            false => return,
        };
        let message =
            Message::Executes { path: path.into(), arguments: arguments.clone(), directory, environment };
        let Ok(reply) = self.line.reply_to(message, None) else { return };
        *arguments = Field::read(&mut &reply.data[..]).unwrap_or_default();
        self.tracing = match reply.result {
            0 => Tracing::default(),
            _ => Tracing { is_on: true, steps: self.id, has_stepped: true, delivers_signal: false },
        };
    }

    /// Takes orders until the debugger lets the process go on. Returns whether the program gets the signal.
    pub fn halt(&mut self, why: Halt) -> bool {
        self.tracing.delivers_signal = true;
        if self.tracing.is_on {
            self.take_orders_after(Message::Halted { why });
        }
        self.tracing.delivers_signal
    }

    pub fn take_resumption(&mut self, it: &Resumption) {
        let Resumption { is_traced: is_on, steps, delivers_signal, .. } = *it;
        self.tracing = Tracing { is_on, steps, has_stepped: false, delivers_signal };
        for thread in &mut self.threads {
            if let Some(new) = it.changed.iter().find(|it| it.id == thread.id) {
                thread.context.set_values(&new.registers, &new.vectors);
            }
        }
        send_at_once(Message::Obeyed { data: [0].into() }, None);
    }

    /// Goes on with the current thread of a traced process. A step does not end in the vDSO, which has no symbols.
    pub fn resume_traced(&mut self, frame: &mut Frame) {
        let thread = self.thread().id;
        if self.tracing.is_stepping(thread) && self.thread().context.address() < VDSO {
            self.halt(Halt::Stepped);
        }
        self.thread().context.restore(frame);
        frame.set_single_step(self.tracing.steps == thread);
        self.tracing.has_stepped |= self.tracing.steps == thread;
    }

    /// Lets the debugger interrupt a thread that computes.
    pub fn offer_halt(&mut self, frame: &mut Frame) {
        if self.tracing.is_on && self.tracing.steps == 0 && !self.spins.is_looking() {
            self.thread().context.save(frame, false);
            self.halt(Halt::Computes);
            self.resume_traced(frame);
        }
    }
}
