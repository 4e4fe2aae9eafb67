//! What a process hears from the others between its turns, and how it answers their questions.

use alloc::vec::Vec;

use super::{counters, decoded};
use crate::{
    abi::errno::*,
    line::{Field, Notice, ProcessMessage, Question, Turn, to_data},
    program::{Process, clocks::result_of, io::descriptors::Kind},
};

impl Process {
    /// `jump` is by how much the wall clock was set forward.
    pub fn take_notices(&mut self, notices: Vec<Notice>, jump: i64) {
        if jump != 0 {
            self.move_wall_timers(jump);
        }
        for notice in notices {
            match notice {
                Notice::Timer { id, due, interval } => self.timers.update(id, due, interval),
                Notice::Reseed { seed } => self.seed(seed),
                Notice::Ended { process } => {
                    let pidfds = self.descriptors.all().filter(|it| it.1 == Kind::Pidfd(process));
                    pidfds.for_each(|(descriptor, _)| counters::add(descriptor, 1));
                }
                Notice::FutexWake { offset } => self.wake_shared(offset),
                Notice::Asked { .. } | Notice::Ordered { .. } => {}
            }
        }
        self.update_signal_descriptors();
    }

    /// Asks any process of the machine. 0 is this one.
    pub(super) fn ask_process<T: Field>(&mut self, process: i32, question: Question) -> Result<T, Stop> {
        decoded(&match process == 0 || self.is_own(process) {
            true => self.answer_to(&question)?,
            false => self.line.reply_to(ProcessMessage::Ask { process, question }, None)?.data,
        })
    }

    /// Answers if the turn is only for a question or an order. Returns whether it is.
    pub fn answers(&mut self, turn: &Turn) -> bool {
        let [notice @ (Notice::Asked { .. } | Notice::Ordered { .. })] = &turn.notices[..] else {
            return false;
        };
        // A new process may be asked before its first turn, and the current thread may just have ended.
        if self.id != turn.process {
            (self.id, self.threads[0].id) = (turn.process, turn.process);
        }
        match notice {
            Notice::Asked { question } => self.tell_answer(question),
            Notice::Ordered { order } => self.obey(order),
            _ => {}
        }
        true
    }

    fn tell_answer(&mut self, question: &Question) {
        self.current = self.current.min(self.threads.len() - 1);
        let (error, data) = match self.answer_to(question) {
            Ok(data) => (0, data),
            Err(error) => (result_of(Err(error)) as i32, Vec::new()),
        };
        self.line.tell(ProcessMessage::Answer { error, data });
    }

    fn answer_to(&mut self, question: &Question) -> Result<Vec<u8>, Stop> {
        Ok(match question {
            Question::Proc { path } => to_data(&self.entry_for_other(path)?),
            Question::Limit { resource, new } => to_data(&self.swap_limit(*resource, new)?.to_vec()),
            Question::Scheduling { thread, new } => {
                let it = &mut self.threads.iter_mut().find(|it| it.id == *thread).ok_or(ESRCH)?.scheduling;
                let old = to_data(it);
                new.iter().for_each(|new| it.clone_from(new));
                old
            }
        })
    }
}
