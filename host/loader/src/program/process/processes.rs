//! The start and the end of a process, and the wait for a child. The simulator has the process table.

use alloc::{collections::BTreeMap, format, vec::Vec};

use super::{
    counters, decoded, ensure,
    limits::{Rusage, line, with_spare_descriptors},
    signals::Siginfo,
    vfork::Snapshot,
};
use crate::{
    abi::{
        errno::*,
        files::{O_CLOEXEC, O_NONBLOCK},
        io::SOCK_SEQPACKET,
        process::*,
        threads::{
            CLONE_CHILD_CLEARTID, CLONE_CHILD_SETTID, CLONE_DETACHED, CLONE_PARENT_SETTID, CLONE_PIDFD,
            CLONE_SETTLS, CLONE_VM,
        },
    },
    line::{NEVER, ProcessMessage, ProcessRow, Signal, Usage},
    program::{
        Process,
        clones::CloneArgs,
        io::descriptors::{Kind, socket_pair},
        kernel::{Answer, syscall},
        user::UserPtr,
    },
};

/// What a process knows of its relatives. A child begins without any of it.
#[derive(Default)]
pub struct Family {
    /// What the children have used that it has waited for.
    pub children: Usage,
    pub is_subreaper: bool,
    pub death_signal: i32,
    /// The child that each thread waits for in `vfork`.
    pub vforked: BTreeMap<i32, i32>,
    /// Set while its parent waits in `vfork`.
    pub snapshot: Option<Snapshot>,
}

impl Process {
    pub fn clone_process(&mut self, it: &CloneArgs) -> Answer {
        const SIMULATED: u64 = CLONE_VFORK
            | CLONE_PIDFD
            | CLONE_PARENT
            | CLONE_SETTLS
            | CLONE_PARENT_SETTID
            | CLONE_CHILD_SETTID
            | CLONE_CHILD_CLEARTID
            | CLONE_CLEAR_SIGHAND;
        // Harmless: no process is traced, the disk has no I/O scheduler, and Linux ignores `CLONE_DETACHED`.
        const HARMLESS: u64 = CLONE_PTRACE | CLONE_UNTRACED | CLONE_IO | CLONE_DETACHED;
        let has = |flag: u64| it.flags & flag != 0;
        if self.call().is_repeated {
            return self.await_vfork();
        }
        if let other @ 1.. = it.flags & !(SIMULATED | HARMLESS | if has(CLONE_VFORK) { CLONE_VM } else { 0 })
        {
            return Err(self
                .refuse(&format!("clone of a process with shared state or namespaces ({other:#x})"), EPERM));
        }
        if has(CLONE_PIDFD) {
            ensure(!has(CLONE_PARENT_SETTID) || it.pidfd.address() != it.parent_tid.address(), EINVAL)?;
            // Neither may fail once there is a child.
            it.pidfd.write(it.pidfd.read()?)?;
            syscall!(close, counters::create(0)?)?;
        }
        let Some(child) = self.fork(it)? else { return Ok(0) };
        if has(CLONE_PIDFD) {
            it.pidfd.write(self.descriptors.set(counters::create(O_CLOEXEC)?, Kind::Pidfd(child)) as i32)?;
        }
        // Linux ignores a bad address here.
        let _ = has(CLONE_PARENT_SETTID).then(|| it.parent_tid.write(child));
        if has(CLONE_VFORK) {
            self.family.vforked.insert(self.threads[self.current].id, child);
            self.call().is_uninterruptible = true;
            return self.wait_for_news(NEVER, Ok(0));
        }
        Ok(child as u64)
    }

    /// Returns `None` in the child.
    fn fork(&mut self, it: &CloneArgs) -> Result<Option<i32>, Stop> {
        self.end_if_too_large();
        let pair = with_spare_descriptors(|| socket_pair(SOCK_SEQPACKET)).map_err(|_| EAGAIN)?;
        let close_pair = || pair.into_iter().try_fold(0, |_, end| syscall!(close, end));
        self.descriptors.share_all();
        self.timers.share();
        // Every process is a real child of the simulator, which can so wait for its end.
        let forked = syscall!(clone, CLONE_PARENT | SIGCHLD as u64, 0, 0, 0, 0);
        if forked == Ok(0) {
            let _ = (with_spare_descriptors(|| syscall!(dup3, pair[0], line(), 0)), close_pair());
            self.become_child(it);
            return Ok(None);
        }
        let (exit_signal, is_sibling) = (it.exit_signal as i32, it.flags & CLONE_PARENT != 0);
        let limit = self.limit(RLIMIT_NPROC);
        let reply = forked.and_then(|id| {
            self.line.reply_to(
                ProcessMessage::Fork { real_id: id as i32, exit_signal, is_sibling, limit },
                Some(pair[1]),
            )
        });
        let _ = close_pair();
        Ok(Some(reply?.result as i32))
    }

    fn become_child(&mut self, it: &CloneArgs) {
        let has = |flag: u64| it.flags & flag != 0;
        (self.line, self.family, self.tracing, self.clock.spent) = Default::default();
        self.keep_only_this_thread();
        self.signals.pending.clear();
        self.timers.after_fork();
        self.memory.after_fork();
        self.family.snapshot = has(CLONE_VFORK).then(|| self.snapshot(has(CLONE_VM)));
        let thread = self.thread();
        (thread.spent, thread.id_address) =
            (0, if has(CLONE_CHILD_CLEARTID) { it.child_tid.address() } else { 0 });
        thread.scheduling.policy &= !SCHED_RESET_ON_FORK;
        if it.stack != 0 {
            thread.context.set_stack_pointer(it.stack.wrapping_add(it.stack_size));
        }
        if has(CLONE_SETTLS) {
            thread.context.thread_pointer = it.tls;
        }
        self.take_over();
        self.take_first_turn();
        let _ = has(CLONE_CHILD_SETTID).then(|| it.child_tid.write(self.id));
        if has(CLONE_CLEAR_SIGHAND) {
            self.forget_handlers();
        }
    }

    pub fn before_exit(&mut self) {
        self.end_if_too_large();
        self.end_vfork();
        let (name, usage) = (self.threads[0].name.clone(), sum(&self.usage(), &self.family.children));
        self.line.tell(ProcessMessage::Ending { name, usage });
    }

    /// The rows of the process table that `kill` would mean.
    pub(super) fn rows(&mut self, process: i32) -> Result<Vec<ProcessRow>, Stop> {
        decoded(&self.line.reply_to(ProcessMessage::Rows { process }, None)?.data)
    }

    /// The row of a process. 0 is this one.
    pub fn row(&mut self, process: i32) -> Result<ProcessRow, Stop> {
        ensure(process >= 0, ESRCH)?;
        self.rows(if process == 0 || self.is_own(process) { self.id } else { process })?.pop().ok_or(ESRCH)
    }

    /// The id and the status of a child that has changed.
    fn wait(
        &mut self,
        process: i32,
        options: u32,
        usage: UserPtr<Rusage>,
    ) -> Result<Option<(i32, i32)>, Stop> {
        if options & __WNOTHREAD != 0 && self.threads.len() > 1 {
            return Err(self.refuse("wait with __WNOTHREAD", EINVAL));
        }
        ensure(
            options
                & !(WNOHANG | WSTOPPED | WEXITED | WCONTINUED | WNOWAIT | __WNOTHREAD | __WALL | __WCLONE)
                == 0,
            EINVAL,
        )?;
        let reply = self.line.reply_to(ProcessMessage::Wait { process, options }, None)?;
        if reply.result == 0 {
            return self.wait_for_news(if options & WNOHANG != 0 { 0 } else { NEVER }, Ok(0)).and(Ok(None));
        }
        let used = decoded(&reply.data)?;
        if options & WNOWAIT == 0 {
            self.family.children = sum(&self.family.children, &used);
        }
        usage.write_optional(Rusage::of(&used)).and(Ok(Some((reply.result as i32, reply.status))))
    }

    pub(super) fn wait4(
        &mut self,
        process: i32,
        to: UserPtr<i32>,
        options: u32,
        usage: UserPtr<Rusage>,
    ) -> Answer {
        ensure(options & (WEXITED | WNOWAIT) == 0, EINVAL)?;
        let changed = self.wait(process, options | WEXITED, usage)?;
        changed.map_or(Ok(0), |(child, status)| to.write_optional(status).and(Ok(child as u64)))
    }

    pub(super) fn waitid(
        &mut self,
        by: i32,
        id: i32,
        to: UserPtr<Siginfo>,
        options: u32,
        usage: UserPtr<Rusage>,
    ) -> Answer {
        ensure(options & (WEXITED | WSTOPPED | WCONTINUED) != 0, EINVAL)?;
        let process = match (by, id, self.descriptors.kind(id)) {
            (P_ALL, ..) => -1,
            (P_PID, 1.., _) => id,
            (P_PGID, crate::line::INIT, _) => return Err(ECHILD),
            (P_PGID, 0.., _) => -id,
            (P_PIDFD, _, Kind::Pidfd(process)) => process,
            (P_PIDFD, 0.., _) => return Err(EBADF),
            _ => return Err(EINVAL),
        };
        let signal = match self.wait(process, options, usage) {
            Err(Stop::Waits) if by == P_PIDFD && !counters::is_blocking(id)? => return Err(EAGAIN),
            changed => changed?.map(|(child, status)| Signal::of_child(SIGCHLD, child, status)),
        };
        to.write_optional(Siginfo::of(&Signal {
            user: self.credentials.user.real,
            ..signal.unwrap_or_default()
        }))
        .and(Ok(0))
    }

    pub(super) fn pidfd_open(&mut self, process: i32, flags: u64) -> Answer {
        ensure(process > 0 && flags & !O_NONBLOCK == 0, EINVAL)?;
        let row = self.row(process)?;
        ensure(row.id == process, EINVAL)?;
        let descriptor = counters::create(flags | O_CLOEXEC)?;
        counters::add(descriptor as i32, row.is_zombie.into());
        Ok(self.descriptors.set(descriptor, Kind::Pidfd(process)))
    }
}

fn sum(one: &Usage, other: &Usage) -> Usage {
    Usage { time: one.time + other.time, memory: one.memory.max(other.memory) }
}
