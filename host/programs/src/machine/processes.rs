//! The process table of a machine: parents, groups and sessions, signals between processes, and `wait`.

use rustix::io::Errno;
use trial_loader::{
    abi::process::*,
    line::{
        Credentials, INIT, NEVER, Notice, Patch, ProcessMessage, ProcessRow, Question, Reply, Signal, Turn,
        W_CONTINUED, W_STOPPED, to_data,
    },
};

use super::Machine;
use crate::{Exit, Refusal, Report, Stage, Trouble, process::Process};

/// How many living processes a machine can have.
const MOST_PROCESSES: usize = 256;

/// A process of a machine, or a zombie.
pub(super) struct Member {
    /// `Err` has the status of a process that has ended.
    pub process: Result<Process, i32>,
    pub row: ProcessRow,
    pub due: u64,
    pub has_news: bool,
    pub signals: Vec<Signal>,
    pub notices: Vec<Notice>,
    /// Its answer to the last question.
    pub answer: Reply,
    family: Family,
}

/// What matters between a process and its relatives. A child inherits only `reaps_at_once`.
#[derive(Default)]
struct Family {
    /// The status of a stop or a continuation that the parent has not waited for.
    change: Option<i32>,
    has_executed: bool,
    reaps_at_once: bool,
    is_subreaper: bool,
    death_signal: i32,
    /// The process that waits for it in `vfork`, if any does.
    creator: i32,
    /// What its children of `vfork` have written.
    written: Vec<(i32, Vec<Patch>)>,
}

fn number(result: i32) -> Reply {
    Reply { result: result.into(), ..Reply::default() }
}

fn data(data: Vec<u8>) -> Reply {
    Reply { data, ..Reply::default() }
}

impl Machine {
    pub(super) fn handle_processes(
        &mut self,
        stage: &mut Stage,
        turn: &Turn,
        message: ProcessMessage,
    ) -> Result<(), Trouble> {
        let id = turn.process;
        let answer = match message {
            ProcessMessage::Fork { real_id, exit_signal, is_sibling, limit } => {
                let child = Process::adopt(real_id, self.process(id).descriptor()?)?;
                let ProcessRow { parent, group, session, .. } = self.member(id).row;
                let parent = if is_sibling { parent } else { id };
                let credentials = self.member(id).row.credentials.clone();
                let row =
                    ProcessRow { parent, group, session, exit_signal, credentials, ..ProcessRow::default() };
                self.fork(id, child, ProcessRow { started: turn.now, ..row }, limit)
                    .inspect(|child| self.files_of(stage, id).forked(*child))
                    .map(number)
            }
            ProcessMessage::NewThread => {
                self.stalls.has_threads = true;
                self.last_id += 1;
                Ok(number(self.last_id))
            }
            ProcessMessage::Kill { process, signal } => self.kill(id, process, &signal).map(number),
            ProcessMessage::Wait { process, options } => self.wait(id, process, options),
            ProcessMessage::Rows { process } => {
                let (name, credentials) = (b"init".into(), Credentials::root());
                let init = ProcessRow {
                    id: INIT,
                    group: INIT,
                    session: INIT,
                    name,
                    credentials,
                    ..ProcessRow::default()
                };
                let init = matches!(process, INIT | -1).then_some(init);
                let rows = init.into_iter().chain(self.meant(id, process).map(|it| it.row.clone()));
                Ok(data(to_data(&rows.collect::<Vec<_>>())))
            }
            ProcessMessage::SetGroup { process, group } => self.set_group(id, process, group).map(number),
            ProcessMessage::NewSession if self.rows().any(|it| it.group == id) => Err(Errno::PERM),
            ProcessMessage::NewSession => {
                let row = &mut self.member(id).row;
                (row.group, row.session) = (id, id);
                Ok(number(id))
            }
            ProcessMessage::Stop { signal } => {
                if signal == SIGSTOP || !self.is_orphaned(self.processes[&id].row.group) {
                    self.change_state(id, signal << 8 | W_STOPPED);
                }
                Ok(number(0))
            }
            ProcessMessage::Ask { process, question } => self.ask(stage, turn, process, question)?,
            ProcessMessage::AwaitVfork { child } => {
                let written = self.member(id).family.written.extract_if(.., |it| it.0 == child).next();
                written.map(|it| data(to_data(&it.1))).ok_or(Errno::AGAIN)
            }
            ProcessMessage::Boot => Ok(data(to_data(&vec![self.seed, self.busy, self.last_id as u64]))),
            ProcessMessage::Ipc { kind, id: object, request } => {
                let answer = self.ipc.handle(turn, kind, object, request);
                if answer.is_ok() {
                    for waiter in std::mem::take(&mut self.ipc.blocked) {
                        self.processes.entry(waiter).and_modify(|it| it.has_news = true);
                    }
                }
                answer
            }
            told => {
                self.hear_of_process(turn, told);
                return Ok(());
            }
        };
        Ok(self.reply(id, answer)?)
    }

    /// Handles a message that has no reply.
    fn hear_of_process(&mut self, turn: &Turn, message: ProcessMessage) {
        let Member { row, family, .. } = self.member(turn.process);
        match message {
            ProcessMessage::Executed => (family.has_executed, row.exit_signal) = (true, SIGCHLD),
            ProcessMessage::Ending { name, usage } => (row.name, row.usage) = (name, usage),
            ProcessMessage::Becomes { credentials } => row.credentials = credentials,
            ProcessMessage::Reaps { at_once } => family.reaps_at_once = at_once,
            ProcessMessage::Orphans { is_subreaper, death_signal } => {
                (family.is_subreaper, family.death_signal) = (is_subreaper, death_signal);
            }
            ProcessMessage::EndVfork { written } => {
                let creator = family.creator;
                if let Some(creator) = self.processes.get_mut(&creator) {
                    creator.family.written.push((turn.process, written));
                    creator.has_news = true;
                }
            }
            ProcessMessage::Timer { id, due, interval } => {
                for other in self.processes.values_mut().filter(|it| it.row.id != turn.process) {
                    other.notices.retain(|it| !matches!(it, Notice::Timer { id: older, .. } if *older == id));
                    other.notices.push(Notice::Timer { id, due, interval });
                }
            }
            ProcessMessage::FutexWake { offset } => {
                let notice = Notice::FutexWake { offset };
                for other in self.processes.values_mut().filter(|it| it.row.id != turn.process) {
                    other.notices.extend((!other.notices.contains(&notice)).then(|| notice.clone()));
                    other.due = 0;
                }
            }
            ProcessMessage::Attached { segments } => self.ipc.attach(turn, segments),
            _ => {}
        }
    }

    fn ask(
        &mut self,
        stage: &mut Stage,
        turn: &Turn,
        process: i32,
        question: Question,
    ) -> Result<Result<Reply, Errno>, Trouble> {
        if process == turn.process || self.processes.get(&process).is_none_or(|it| it.row.is_zombie) {
            return Ok(Err(if process == INIT { Errno::PERM } else { Errno::SRCH }));
        }
        // The process may hear of its sockets while it answers, but its threads cannot run then.
        self.member(process).has_news |= self.sockets.woken.contains(&process);
        let (now, wall_offset, notices) = (turn.now, turn.wall_offset, vec![Notice::Asked { question }]);
        self.give_turn(stage, &Turn { now, wall_offset, process, notices, ..Turn::default() })?;
        Ok(Ok(std::mem::take(&mut self.member(process).answer)))
    }

    /// Adds a process that runs a command. It leads a group, like a job of a shell, and starts at its first turn.
    pub(super) fn add_leader(&mut self, process: Process) -> i32 {
        let row = ProcessRow { parent: INIT, session: INIT, exit_signal: SIGCHLD, ..ProcessRow::default() };
        self.add(process, ProcessRow { group: self.last_id + 1, started: NEVER, ..row }, Family::default())
    }

    fn add(&mut self, process: Process, row: ProcessRow, family: Family) -> i32 {
        self.last_id += 1;
        let (process, row) = (Ok(process), ProcessRow { id: self.last_id, ..row });
        let (due, has_news, signals, notices, answer) = Default::default();
        self.processes
            .insert(row.id, Member { process, row, due, has_news, signals, notices, answer, family });
        self.last_id
    }

    fn fork(&mut self, parent: i32, child: Process, row: ProcessRow, limit: u64) -> Result<i32, Errno> {
        if self.processes.len() as u64 >= limit {
            return Err(Errno::AGAIN);
        }
        if self.rows().filter(|it| !it.is_zombie).count() >= MOST_PROCESSES {
            self.reports
                .push(Report::Refused(Refusal::Feature(format!("more than {MOST_PROCESSES} processes"))));
            return Err(Errno::AGAIN);
        }
        let reaps_at_once = self.member(parent).family.reaps_at_once;
        let child = self.add(child, row, Family { reaps_at_once, creator: parent, ..Family::default() });
        self.ipc.inherit(parent, child);
        self.sockets.inherit(parent, child);
        self.execs.forked(parent, child);
        self.tell_of_fork(parent, child);
        Ok(child)
    }

    fn rows(&self) -> impl Iterator<Item = &ProcessRow> {
        self.processes.values().map(|it| &it.row)
    }

    /// The processes that the first argument of `kill` or `wait4` means.
    fn meant(&self, caller: i32, process: i32) -> impl Iterator<Item = &Member> {
        let group = if process == 0 { self.processes[&caller].row.group } else { process.wrapping_neg() };
        self.processes.values().filter(move |it| [it.row.id, -1].contains(&process) || it.row.group == group)
    }

    fn set_group(&mut self, caller: i32, process: i32, group: i32) -> Result<i32, Errno> {
        let id = if process == 0 { caller } else { process };
        let (group, session) = (if group == 0 { id } else { group }, self.member(caller).row.session);
        if group < 0 {
            return Err(Errno::INVAL);
        }
        let it = self
            .processes
            .get(&id)
            .filter(|it| id == caller || it.row.parent == caller)
            .ok_or(Errno::SRCH)?;
        if it.row.session == session && id != caller && it.family.has_executed {
            return Err(Errno::ACCESS);
        }
        let exists = group == id || self.rows().any(|it| it.group == group && it.session == session);
        if it.row.session != session || id == session || !exists {
            return Err(Errno::PERM);
        }
        self.member(id).row.group = group;
        Ok(0)
    }

    /// Whether no member of a group has a parent in another group of its session, which could continue it.
    fn is_orphaned(&self, group: i32) -> bool {
        !self.rows().filter(|it| it.group == group && !it.is_zombie).any(|it| {
            let parent = self.processes.get(&it.parent);
            parent.is_some_and(|parent| parent.row.group != group && parent.row.session == it.session)
        })
    }

    /// Returns 1 if the caller is meant, too.
    fn kill(&mut self, caller: i32, process: i32, signal: &Signal) -> Result<i32, Errno> {
        let meant = self.meant(caller, process).map(|it| it.row.id);
        let mut meant: Vec<i32> = meant.filter(|id| process != -1 || *id != caller).collect();
        meant.first().ok_or(if process == INIT { Errno::PERM } else { Errno::SRCH })?;
        let sender = &self.processes[&caller].row;
        meant.retain(|id| {
            let it = &self.processes[id].row;
            sender.credentials.may_signal(&it.credentials)
                || signal.number == SIGCONT && it.session == sender.session
        });
        if meant.is_empty() && process != -1 {
            return Err(Errno::PERM);
        }
        meant.iter().filter(|id| **id != caller).for_each(|id| self.send_signal(*id, signal.clone()));
        Ok(meant.contains(&caller).into())
    }

    /// A process acts on a signal at the start of its next turn, even on SIGKILL.
    pub(super) fn send_signal(&mut self, id: i32, mut signal: Signal) {
        if let Some(sender) = self.processes.get(&signal.sender) {
            signal.user = sender.row.credentials.user.real;
        }
        let number = signal.number;
        let is_signal = (1..=_NSIG).contains(&number);
        let Some(member) = self.processes.get_mut(&id).filter(|it| is_signal && !it.row.is_zombie) else {
            return;
        };
        member.signals.push(signal);
        match number {
            SIGKILL => (member.row.is_stopped, member.family.change) = (false, None),
            SIGCONT if member.row.is_stopped => self.change_state(id, W_CONTINUED),
            _ => {}
        }
    }

    /// Stops or continues a process.
    fn change_state(&mut self, id: i32, status: i32) {
        let member = self.member(id);
        (member.row.is_stopped, member.family.change) = (status != W_CONTINUED, Some(status));
        let parent = member.row.parent;
        self.processes.entry(parent).and_modify(|it| it.has_news = true);
        self.send_signal(parent, Signal::of_child(SIGCHLD, id, status));
    }

    fn wait(&mut self, caller: i32, process: i32, options: u32) -> Result<Reply, Errno> {
        let has = |option: u32| options & option != 0;
        let is_child = |it: &&Member| {
            let is_of_kind = has(__WALL) || has(__WCLONE) == (it.row.exit_signal != SIGCHLD);
            it.row.parent == caller && is_of_kind && (has(WEXITED) || !it.row.is_zombie)
        };
        let event = |it: &Member| {
            let change =
                it.family.change.filter(|it| has(if *it == W_CONTINUED { WCONTINUED } else { WSTOPPED }));
            Some((it.row.clone(), it.process.as_ref().err().copied().or(change)?))
        };
        self.meant(caller, process).find(is_child).ok_or(Errno::CHILD)?;
        let (row, status) = self.meant(caller, process).filter(is_child).find_map(event).unwrap_or_default();
        if !has(WNOWAIT) && row.is_zombie {
            self.processes.remove(&row.id);
        } else if !has(WNOWAIT) {
            self.processes.entry(row.id).and_modify(|it| it.family.change = None);
        }
        Ok(Reply { status, data: to_data(&row.usage), ..number(row.id) })
    }

    /// Ends a process with a status of `wait4`.
    pub(super) fn end(&mut self, stage: &mut Stage, id: i32, status: i32) {
        let stopped = self.rows().filter(|it| it.is_stopped).map(|it| it.group);
        let stopped: Vec<i32> = stopped.filter(|group| !self.is_orphaned(*group)).collect();
        let member = self.member(id);
        member.row.is_zombie = true;
        let ended = std::mem::replace(&mut member.process, Err(status));
        ended.into_iter().for_each(|mut process| self.count_cpu(stage, process.take_cpu()));
        self.ipc.release(id);
        self.sockets.release_all(id);
        self.files_of(stage, id).ended(id);
        let Signal { code, value, .. } = Signal::of_child(SIGCHLD, id, status);
        let exit = if code == CLD_EXITED { Exit::Code(value as u8) } else { Exit::Signal(value as u8) };
        self.debugging.call(|it| it.ended(id, status));
        self.command.iter_mut().for_each(|it| it.ended(id, exit));
        if let Exit::Signal(signal) = exit
            && matches!(i32::from(signal), SIGILL | SIGABRT | SIGBUS | SIGFPE | SIGSEGV)
            && (id != self.first && !self.execs.has(id) && self.command.is_none())
        {
            self.crashes.push(signal);
        }
        self.end_process_of_exec(id, exit);
        if id == self.first {
            self.stop(stage);
            self.reports.append(&mut self.sockets.reports);
            return self.reports.push(Report::Ended(exit));
        }
        for member in self.processes.values_mut().filter(|it| !it.row.is_zombie) {
            member.has_news = true;
            member.notices.push(Notice::Ended { process: id });
        }
        self.give_away_children(id);
        self.tell_parent_of_end(id);
        let orphaned = self.rows().filter(|it| stopped.contains(&it.group) && self.is_orphaned(it.group));
        for id in orphaned.map(|it| it.id).collect::<Vec<_>>() {
            for number in [SIGHUP, SIGCONT] {
                self.send_signal(id, Signal { number, code: SI_KERNEL, ..Signal::default() });
            }
        }
    }

    fn give_away_children(&mut self, id: i32) {
        let ancestors =
            std::iter::successors(self.processes.get(&id), |it| self.processes.get(&it.row.parent));
        let reaper = ancestors.skip(1).find(|it| it.family.is_subreaper).map_or(INIT, |it| it.row.id);
        for child in self.rows().filter(|it| it.parent == id).map(|it| it.id).collect::<Vec<_>>() {
            let member = self.member(child);
            (member.row.parent, member.row.exit_signal) = (reaper, SIGCHLD);
            let number = member.family.death_signal;
            self.send_signal(child, Signal { number, sender: id, ..Signal::default() });
            self.tell_parent_of_end(child);
        }
    }

    /// Does nothing unless the process is a zombie.
    fn tell_parent_of_end(&mut self, id: i32) {
        let Member { process: Err(status), row: ProcessRow { parent, exit_signal, .. }, .. } =
            *self.member(id)
        else {
            return;
        };
        self.send_signal(parent, Signal::of_child(exit_signal, id, status));
        if self.processes.get(&parent).is_none_or(|it| it.family.reaps_at_once && exit_signal == SIGCHLD) {
            self.processes.remove(&id);
        }
    }
}
