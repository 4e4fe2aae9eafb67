//! What a machine does with the messages about processes.

use std::io;

use super::Member;
use crate::{Exit, Report, Stage, process::Process};
use rustix::io::Errno;
use trial_loader::line::Signal;
use trial_loader::line::{ProcessMessage, Reply, Turn};

use super::Machine;

impl Machine {
    pub(super) fn handle_processes(
        &mut self,
        stage: &mut Stage,
        turn: &Turn,
        message: ProcessMessage,
    ) -> io::Result<()> {
        let id = turn.process;
        let number = |result: i32| Reply { result: result.into(), ..Reply::default() };
        let or_caller = |process: i32| if process == 0 { id } else { process };
        let done = |()| Reply::default();
        let answer = match message {
            ProcessMessage::Fork { real_id } => {
                let child = Process::adopt(real_id, self.process(id).descriptor()?)?;
                self.fork(id, child).inspect(|child| self.files_of(stage, id).forked(*child)).map(number)
            }
            ProcessMessage::Kill { process, signal } => self.kill(stage, id, process, signal).map(number),
            ProcessMessage::Wait { process, keeps } => self.wait(id, process, keeps),
            ProcessMessage::Parent => Ok(number(self.member(id).parent)),
            ProcessMessage::Group { process } => {
                self.processes.get(&or_caller(process)).map(|it| number(it.group)).ok_or(Errno::SRCH)
            }
            ProcessMessage::SetGroup { process, group } => {
                let group = if group == 0 { or_caller(process) } else { group };
                self.processes
                    .get_mut(&or_caller(process))
                    .map(|it| it.group = group)
                    .map(done)
                    .ok_or(Errno::SRCH)
            }
        };
        self.reply(id, answer)
    }

    fn fork(&mut self, parent: i32, child: Process) -> Result<i32, Errno> {
        if self.processes.values().filter(|it| it.process.is_ok()).count() >= MOST_PROCESSES {
            return Err(Errno::AGAIN);
        }
        let group = self.member(parent).group;
        let child = self.add(Member::new(child, parent, group));
        self.sockets.inherit(parent, child);
        Ok(child)
    }

    /// The processes that the first argument of `kill` or `wait4` means.
    fn meant(&self, caller: i32, process: i32) -> impl Iterator<Item = (i32, &Member)> {
        let group = if process == 0 { self.processes[&caller].group } else { process.wrapping_neg() };
        let all = self.processes.iter().map(|(id, it)| (*id, it));
        all.filter(move |(id, it)| process == *id || process == -1 || process <= 0 && it.group == group)
    }

    /// Returns 1 if the caller is meant, too.
    fn kill(&mut self, stage: &mut Stage, caller: i32, process: i32, number: i32) -> Result<i32, Errno> {
        let meant: Vec<i32> = self.meant(caller, process).map(|(id, _)| id).collect();
        for &id in meant.iter().filter(|id| **id != caller && number != 0) {
            // The first process ends in its own turn, because all others end with it.
            if number == SIGKILL && id != self.first {
                self.end(stage, id, SIGKILL);
            } else if let Some(member) = self.processes.get_mut(&id) {
                member.signals.push(Signal { number, sender: caller, ..Signal::default() });
            }
        }
        if meant.is_empty() {
            Err(Errno::SRCH)
        } else {
            Ok((process != -1 && meant.contains(&caller)).into())
        }
    }

    fn wait(&mut self, caller: i32, process: i32, keeps: bool) -> Result<Reply, Errno> {
        let mut children = self.meant(caller, process).filter(|(_, it)| it.parent == caller).peekable();
        children.peek().ok_or(Errno::CHILD)?;
        let (id, status) =
            children.find_map(|(id, it)| Some((id, *it.process.as_ref().err()?))).unwrap_or_default();
        drop(children);
        if !keeps {
            self.processes.remove(&id);
        }
        Ok(Reply { result: id.into(), status, ..Reply::default() })
    }

    /// Ends a process with a status of `wait4`.
    pub(super) fn end(&mut self, stage: &mut Stage, id: i32, status: i32) {
        let Some(member) = self.processes.get_mut(&id).filter(|it| it.process.is_ok()) else { return };
        let (parent, ended) = (member.parent, std::mem::replace(&mut member.process, Err(status)));
        ended.into_iter().for_each(|process| stage.processor_time += process.processor_time());
        self.sockets.release_all(id);
self.files_of(stage, id).ended(id);
        let (code, value) = if status & 0x7f == 0 { (1, status >> 8) } else { (2, status & 0x7f) };
        if id == self.first {
            self.stop(stage);
            self.reports.append(&mut self.sockets.reports);
            let exit = if code == 1 { Exit::Code(value as u8) } else { Exit::Signal(value as u8) };
            return self.reports.push(Report::Ended(exit));
        }
        for member in self.processes.values_mut() {
            member.has_news = true;
            member.parent = if member.parent == id { 1 } else { member.parent };
        }
        if let Some(parent) = self.processes.get_mut(&parent) {
            parent.signals.push(Signal { number: SIGCHLD, code, sender: id, value: value.into() });
        }
        self.processes.retain(|_, it| it.process.is_ok() || it.parent != 1);
    }
}

const MOST_PROCESSES: usize = 256;
const SIGKILL: i32 = 9;
const SIGCHLD: i32 = 17;
