//! The system calls about processes, signals, timers and memory.
//!
//! - `processes`, `vfork`, `notices`: children, and what processes tell each other.
//! - `image`, `elf`: `execve`.
//! - `signals`, `kill`, `timers`, `counters`: signals and timers, and their descriptors.
//! - `memory`, `mappings`, `paging`, `ipc`: memory, and System V IPC.
//! - `credentials`: users, groups and capabilities.
//! - `identity`, `limits`, `scheduling`, `procfs/`: what a program learns of itself and its machine.

pub mod processes;
mod vfork;
mod notices;
pub mod image;
mod elf;
pub mod signals;
mod kill;
pub mod timers;
mod counters;
pub mod memory;
pub mod mappings;
mod paging;
mod ipc;
mod credentials;
pub mod identity;
pub mod limits;
mod scheduling;
pub mod procfs;

use self::timers::TimerId;
use super::{Process, clocks::Timespec, clones::CloneArgs, kernel::Answer, threads::SLICE, user::UserPtr};
use crate::{
    abi::{errno::*, files::AT_FDCWD, nr, process::*, threads::CLONE_VM},
    line::{Field, IpcKind, ProcessMessage},
};

const SIGSET_SIZE: u64 = size_of::<u64>() as u64;

fn ensure(condition: bool, error: Stop) -> Answer {
    if condition { Ok(0) } else { Err(error) }
}

/// The `data` of a reply.
fn decoded<T: Field>(mut data: &[u8]) -> Result<T, Stop> {
    T::read(&mut data).ok_or(EIO)
}

#[allow(non_upper_case_globals, reason = "system calls have the names of the manual")]
impl Process {
    pub fn process_call(&mut self, number: u64, arguments: [u64; 6]) -> Answer {
        use nr::*;
        let [a, b, c, d, e, _] = arguments;
        // The upper half of the register of an `int` means nothing.
        let [first, second, third, ..] = arguments.map(|it| it as i32);
        let flags = |register: u64| u64::from(register as u32);
        match number {
            // Processes.
            fork | vfork => {
                let flags = if number == vfork { CLONE_VFORK | CLONE_VM } else { 0 };
                self.clone_process(&CloneArgs { flags, exit_signal: SIGCHLD as u64, ..CloneArgs::default() })
            }
            execve => self.execveat(AT_FDCWD, a.into(), [b, c], 0),
            execveat => self.execveat(first, b.into(), [c, d], flags(e)),
            exit_group => self.exit((first & 0xff) << 8),
            wait4 => self.wait4(first, b.into(), c as u32, d.into()),
            waitid => self.waitid(first, second, c.into(), d as u32, e.into()),
            getpid => Ok(self.id as u64),
            getppid => Ok(self.row(0)?.parent as u64),
            getpgrp => Ok(self.row(0)?.group as u64),
            getpgid => Ok(self.row(first)?.group as u64),
            getsid => Ok(self.row(first)?.session as u64),
            setpgid => self.line.ask(ProcessMessage::SetGroup { process: first, group: second }),
            setsid => self.line.ask(ProcessMessage::NewSession),
            pidfd_open => self.pidfd_open(first, flags(b)),

            // Signals.
            rt_sigaction | rt_sigprocmask | rt_sigtimedwait if d != SIGSET_SIZE => Err(EINVAL),
            signalfd | signalfd4 if c != SIGSET_SIZE => Err(EINVAL),
            rt_sigsuspend if b != SIGSET_SIZE => Err(EINVAL),
            rt_sigaction => self.sigaction(first, b.into(), c.into()),
            rt_sigprocmask => self.sigprocmask(first, b.into(), c.into()),
            rt_sigreturn => self.sigreturn(),
            rt_sigpending => self.sigpending(a.into(), b),
            rt_sigtimedwait => self.sigtimedwait(a.into(), b.into(), c.into()),
            rt_sigsuspend => ensure(a != 0, EFAULT).and(self.mask_during_call(a)).and(Err(Stop::Waits)),
            pause => Err(Stop::Waits),
            sigaltstack => self.sigaltstack(a.into(), b.into()),
            kill => self.kill(first, second),
            tkill => self.tgkill(first, first, second),
            tgkill => self.tgkill(first, second, third),
            rt_sigqueueinfo => self.sigqueue(first, None, second, c.into()),
            rt_tgsigqueueinfo => self.sigqueue(first, Some(second), third, d.into()),
            pidfd_send_signal => self.pidfd_send_signal(first, second, c.into(), d as u32),
            signalfd => self.signalfd(first, b.into(), 0),
            signalfd4 => self.signalfd(first, b.into(), d as u32),

            // Timers.
            alarm => self.alarm(a as u32),
            getitimer => self.getitimer(first, b.into()),
            setitimer => self.setitimer(first, b.into(), c.into()),
            timer_create => self.timer_create(first, b.into(), c.into()),
            timer_settime => self.timer_settime(first, b, c.into(), d.into()),
            timer_gettime => self.timer_gettime(TimerId::Posix(first), b.into()),
            timer_getoverrun => self.timers.overrun(first),
            timer_delete => self.timers.delete(first),
            timerfd_create => self.timerfd_create(first, b as u32),
            timerfd_settime => self.timerfd_settime(first, flags(b), c.into(), d.into()),
            timerfd_gettime => self.timer_gettime(self.timer_of(first)?, b.into()),

            // Memory.
            mmap => self.mmap(arguments),
            munmap => self.munmap(a, b),
            mprotect => self.mprotect(a, b, c),
            mremap => self.mremap(arguments),
            brk => self.brk(a),
            madvise => self.memory.madvise(a, b, flags(c)),
            mincore => self.memory.mincore(a, b, c.into()),
            mlock2 if flags(c) & !MLOCK_ONFAULT != 0 => Err(EINVAL),
            mlock | mlock2 | munlock => self.lock_memory(a, b, number != munlock),
            mlockall => self.mlockall(flags(a)),
            munlockall => self.memory.munlockall(),
            mbind => self.mbind(arguments),
            set_mempolicy => self.set_mempolicy(first, b.into(), c),
            get_mempolicy => self.get_mempolicy(a.into(), b.into(), c, d, e),
            // The processor has no protection keys.
            pkey_alloc => Err(if a == 0 { ENOSPC } else { EINVAL }),

            // System V IPC.
            shmget => self.ipc_get(IpcKind::Segment, first, b, c as u32),
            shmat => self.shmat(first, b, c as u32),
            shmdt => self.shmdt(a),
            shmctl => self.ipc_control(IpcKind::Segment, first, second, c.into()),
            semget => self.ipc_get(IpcKind::Semaphores, first, second as u64, c as u32),
            semop => self.semtimedop(first, b.into(), c as u32, UserPtr::default()),
            semtimedop => self.semtimedop(first, b.into(), c as u32, d.into()),
            semctl => self.semctl(first, second, third, d),
            msgget => self.ipc_get(IpcKind::Queue, first, 0, b as u32),
            msgsnd => self.msgsnd(first, b.into(), c, d as u32),
            msgrcv => self.msgrcv(first, b.into(), c, d as i64, e as u32),
            msgctl => self.ipc_control(IpcKind::Queue, first, second, c.into()),

            // The user and the machine.
            getuid => Ok(self.credentials.user.real.into()),
            geteuid => Ok(self.credentials.user.effective.into()),
            getgid => Ok(self.credentials.group.real.into()),
            getegid => Ok(self.credentials.group.effective.into()),
            getresuid => credentials::write_ids(self.credentials.user, [a, b, c]),
            getresgid => credentials::write_ids(self.credentials.group, [a, b, c]),
            setuid | setreuid | setresuid | setfsuid => self.set_user(number, [a, b, c].map(|it| it as u32)),
            setgid | setregid | setresgid | setfsgid => self.set_group(number, [a, b, c].map(|it| it as u32)),
            getgroups => self.getgroups(first, b.into()),
            setgroups => self.setgroups(a as u32, b.into()),
            sethostname | setdomainname => Err(EPERM),
            capget => self.capget(a.into(), b.into()),
            capset => self.capset(a.into(), b.into()),
            prctl => self.prctl(arguments),
            personality => self.personality(a as u32),
            uname => self.uname(a.into()),
            sysinfo => self.sysinfo(a.into()),
            getrandom => self.getrandom(a.into(), b, flags(c)),

            // Limits.
            getrlimit => UserPtr::new(b).write(self.prlimit(0, a as u32, None)?).and(Ok(0)),
            setrlimit => self.prlimit(0, a as u32, Some(UserPtr::new(b).read()?)).and(Ok(0)),
            prlimit64 => {
                let former = self.prlimit(first, b as u32, UserPtr::new(c).read_optional()?)?;
                UserPtr::new(d).write_optional(former).and(Ok(0))
            }
            getrusage => self.getrusage(first, b.into()),
            times => self.times(a.into()),

            // Scheduling.
            sched_getscheduler | sched_getparam | sched_getattr | sched_rr_get_interval if first < 0 => {
                Err(EINVAL)
            }
            sched_setscheduler | sched_setparam | sched_setattr if first < 0 => Err(EINVAL),
            sched_getscheduler => self.with_scheduling(first, |it| Ok(it.policy as u64)),
            sched_setscheduler => self.set_scheduler(first, Some(second), c.into()),
            sched_getparam if b == 0 => Err(EINVAL),
            sched_getparam => self.with_scheduling(first, |_| UserPtr::new(b).write(0_i32).and(Ok(0))),
            sched_setparam => self.set_scheduler(first, None, b.into()),
            sched_getattr => self.sched_getattr(first, b.into(), c as u32, d as u32),
            sched_setattr => self.sched_setattr(first, b.into(), c as u32),
            sched_get_priority_min => Ok(scheduling::priorities(first)?[0]),
            sched_get_priority_max => Ok(scheduling::priorities(first)?[1]),
            sched_rr_get_interval => {
                self.with_scheduling(first, |_| UserPtr::new(b).write(Timespec::of(SLICE)).and(Ok(0)))
            }
            sched_getaffinity => self.sched_getaffinity(first, b as u32, c.into()),
            sched_setaffinity => self.sched_setaffinity(first, b as u32, c.into()),
            getpriority => self.getpriority(first, second),
            setpriority => self.setpriority(first, second, third),
            ioprio_get => self.io_priority(first, second, None),
            ioprio_set => self.io_priority(first, second, Some(third)),
            getcpu => self.getcpu(a.into(), b.into()),
            _ => self.missing_call(number),
        }
    }
}
